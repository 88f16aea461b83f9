//! Looks up images in the catalog, and tracks which of them a node has pulled.

use std::collections::BTreeSet;

use parking_lot::Mutex;
use squall_platform::is_simulated;
use squall_proto::squall::cri::v1 as cri;
use tokio::time::Instant;
use tonic::Status;

use super::RuntimeConfig;
use crate::catalog::{Image, PROCESS_PREFIX, ResolvedProcess};

/// The reported size of each image.
const IMAGE_BYTES: i64 = 50_000_000;

/// The images that a node has pulled.
#[derive(Default)]
pub struct PulledImages {
    names: Mutex<BTreeSet<String>>,
    /// Held while an image is pulled.
    pulling: tokio::sync::Mutex<()>,
}

impl PulledImages {
    /// Returns the ID of an image and whether it is present. An image that runs a real program and has no pull time is
    /// present as soon as the program's file exists.
    pub fn status(&self, config: &RuntimeConfig, name: &str) -> cri::ImageStatusReply {
        let is_pulled = self.names.lock().contains(name);
        match find(config, name) {
            Ok((image, program)) => cri::ImageStatusReply {
                present: is_pulled || program.is_some() && image.pull_time.is_zero(),
                image_id: image_id(name, program.as_ref()),
            },
            Err(_) => cri::ImageStatusReply::default(),
        }
    }

    /// Pulls an image. As in Kubernetes, pulls run one at a time, and an image that is present is not fetched again.
    pub async fn pull(&self, config: &RuntimeConfig, name: &str) -> Result<cri::PullImageReply, Status> {
        let (image, program) = find(config, name)?;
        let _guard = self.pulling.lock().await;
        let start = Instant::now();
        if !self.names.lock().contains(name) {
            tokio::time::sleep(image.pull_time).await;
            self.names.lock().insert(name.to_owned());
        }
        let pull_nanos = i64::try_from(start.elapsed().as_nanos()).unwrap_or(i64::MAX);
        Ok(cri::PullImageReply { image_id: image_id(name, program.as_ref()), size_bytes: IMAGE_BYTES, pull_nanos })
    }

    /// Returns the names of the pulled images, in order.
    pub fn names(&self) -> Vec<String> {
        self.names.lock().iter().cloned().collect()
    }

    /// Removes all images.
    pub fn clear(&self) {
        self.names.lock().clear();
    }
}

/// Looks up an image. If the image runs a real program, also locates that program.
pub fn find(config: &RuntimeConfig, name: &str) -> Result<(Image, Option<ResolvedProcess>), Status> {
    let missing = |reason: &str| {
        Status::not_found(format!(
            "failed to pull and unpack image {name:?}: failed to resolve reference {name:?}: not found: {reason}"
        ))
    };
    let image = config.catalog.find(name).ok_or_else(|| missing("the image catalog does not have it"))?;
    let Some(process) = &image.process else { return Ok((image, None)) };
    let no_program = |reason: String| Status::not_found(format!("no program for image {name:?}: {reason}"));
    if is_simulated() {
        return Err(no_program("a simulation cannot run real programs; use --backend processes".to_owned()));
    }
    let supervisors = config.supervisors.as_ref().ok_or_else(|| missing("the cluster has --process-images off"))?;
    let program = process.find(&config.project.directory).map_err(no_program)?;
    if process.is_from_image_name && supervisors.confines_programs() {
        program.files.iter().try_for_each(|file| config.project.check_program(file)).map_err(no_program)?;
    }
    Ok((image, Some(program)))
}

fn image_id(name: &str, program: Option<&ResolvedProcess>) -> String {
    if let Some(path) = program.and_then(|program| program.command.first()) {
        return format!("{PROCESS_PREFIX}{path}");
    }
    let repository = name.split(':').next().unwrap_or(name);
    format!("docker.io/{repository}@sha256:{:064x}", fnv(name))
}

/// Hashes a name to a stable number (FNV-1a), which need not be unique.
fn fnv(text: &str) -> u128 {
    text.bytes().fold(0x6c62_272e_07bb_0142_62b8_2175_6295_c58d, |hash, byte| {
        (hash ^ u128::from(byte)).wrapping_mul(0x0000_0000_0100_0000_0000_0000_0000_013b)
    })
}
