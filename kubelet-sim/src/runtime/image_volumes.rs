//! Provides the files of image volumes. The directory of such a volume is a symbolic link to the files of its image, so
//! nothing is copied. A pod keeps the files that it first got, even if the image's tag moves.

use std::collections::BTreeMap;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use parking_lot::Mutex;
use squall_collections::CollectMap;
use squall_platform::task;
use squall_proto::squall::cri::v1 as cri;
use squall_sim_shell::volumes::bundle::normalize_path;
use squall_sim_shell::volumes::paths::pod_volume_dir;
use tonic::Status;

use super::RuntimeConfig;
use super::images::{PulledImages, Runnable};
use super::process::{Program, RealImage};
use crate::volumes::payload::{File, Payload};
use crate::volumes::writer;

/// The image volumes of a node's pods.
#[derive(Default)]
pub struct ImageVolumes {
    /// The real images in use, by pod UID and volume name. Holding an image protects it from `squall image prune`.
    in_use: Mutex<BTreeMap<(String, String), Arc<RealImage>>>,
}

/// The files of an image.
enum Contents {
    Directory(PathBuf),
    /// The `volumeFiles` of a catalog entry.
    Listed(BTreeMap<String, String>),
}

impl ImageVolumes {
    /// Provides the image volumes that a container mounts. Returns a warning for each image whose files are unknown.
    pub async fn provide(
        &self,
        config: &RuntimeConfig,
        images: &PulledImages,
        request: &cri::StartContainerRequest,
    ) -> Result<Vec<String>, Status> {
        let mut warnings = Vec::new();
        for cri::ImageMount { volume, image, sub_path } in &request.image_mounts {
            let contents = match images.find(config, image).await? {
                Runnable::Real { program: Program::Image(real), .. } => {
                    let key = (request.pod_uid.clone(), volume.clone());
                    let root = self.in_use.lock().entry(key).or_insert(real).image.root().to_owned();
                    Some(Contents::Directory(root))
                }
                Runnable::Real { program: Program::Host(program), .. } => program.root.map(Contents::Directory),
                Runnable::Simulated { image, .. } => image.volume_files.map(Contents::Listed),
            };
            let Some(contents) = contents else {
                warnings.push(format!(
                    "The volume {volume:?} is empty, because the files of {image:?} are unknown: select the image with \
                     --real-images, or give it a catalog entry with volumeFiles"
                ));
                continue;
            };
            let dir = config.paths.path(&pod_volume_dir(&request.pod_uid, volume));
            let sub_path = sub_path.clone();
            let linking =
                task::spawn_blocking(move || link(&dir, contents).and_then(|()| check_sub_path(dir, sub_path)));
            linking.await.map_err(io::Error::other).flatten().map_err(|error| {
                Status::failed_precondition(format!("failed to mount image {image:?} as volume {volume:?}: {error}"))
            })?;
        }
        Ok(warnings)
    }

    /// Releases the images of a pod.
    pub fn release(&self, pod_uid: &str) {
        self.in_use.lock().retain(|(uid, _), _| uid != pod_uid);
    }
}

/// Makes `dir` a link to the files of an image, unless it already leads somewhere.
fn link(dir: &Path, contents: Contents) -> io::Result<()> {
    if dir.exists() {
        return Ok(());
    }
    if dir.is_symlink() {
        // The image was removed while the node was down.
        fs::remove_file(dir)?;
    }
    let target = match contents {
        Contents::Directory(root) => root,
        Contents::Listed(files) => {
            let file = |(path, text): (String, String)| {
                (
                    normalize_path(&path).trim_start_matches('/').to_owned(),
                    File { data: text.into_bytes(), mode: 0o755 },
                )
            };
            // No volume has this name, because volume names have no dots.
            let target = dir.with_extension("files");
            writer::replace(&target, &files.into_iter().map(file).collect_map::<Payload>())?;
            target
        }
    };
    dir.parent().map_or(Ok(()), fs::create_dir_all)?;
    symlink(std::path::absolute(target)?, dir)
}

fn check_sub_path(dir: PathBuf, sub_path: String) -> io::Result<()> {
    let failed = |error| io::Error::other(format!("subPath {sub_path:?}: {error}"));
    squall_sandbox::check_image_path(dir, &sub_path).map_err(failed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn volume_keeps_its_first_files_and_gets_no_new_sub_path() {
        let home = tempfile::tempdir().unwrap();
        let dir = home.path().join("volumes/model");
        for text in ["first", "second"] {
            link(&dir, Contents::Listed([("/../etc/a".to_owned(), text.to_owned())].into())).unwrap();
            assert_eq!(fs::read_to_string(dir.join("etc/a")).unwrap(), "first");
        }
        check_sub_path(dir.clone(), "etc".to_owned()).unwrap();
        let error = check_sub_path(dir.clone(), "var".to_owned()).unwrap_err();
        assert!(error.to_string().starts_with("subPath \"var\": No such file") && !dir.join("var").exists(), "{error}");
    }
}
