//! Decides what runs under an image name, and tracks which images a node has pulled.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use squall_image::PullPolicy;
use squall_platform::is_simulated;
use squall_proto::squall::cri::v1 as cri;
use tokio::time::Instant;
use tonic::Status;

use super::RuntimeConfig;
use super::process::{Fetched, Program, RealImage, fetch};
use crate::catalog::{Catalog, Image, PROCESS_PREFIX, RealSource, simulated_image_id};

/// The reported size of each image that is not a real one.
const IMAGE_BYTES: i64 = 50_000_000;

/// The images that a node has pulled.
#[derive(Default)]
pub struct PulledImages {
    names: Mutex<BTreeSet<String>>,
    /// The real image that each name last stood for. Holding an image protects it from `squall image prune`.
    real: Mutex<BTreeMap<String, Arc<RealImage>>>,
    /// Held while an image is pulled.
    pulling: tokio::sync::Mutex<()>,
}

/// What runs under an image name.
pub enum Runnable {
    /// A simulated container. If the user asked for the real image, `warning` says why that cannot run.
    Simulated { image: Box<Image>, warning: Option<String> },
    /// A real program or image, with the time that the catalog adds to its first pull.
    Real { program: Program, pull_time: Duration },
}

impl PulledImages {
    /// Returns the ID of an image and whether it is present. A real program or image without a pull time is present as
    /// soon as it exists on this host.
    pub async fn status(&self, config: &RuntimeConfig, name: &str) -> cri::ImageStatusReply {
        // The pull that follows reports the error.
        let Ok(found) = self.resolve(config, name, PullPolicy::Never).await else {
            return cri::ImageStatusReply::default();
        };
        let needs_no_pull = matches!(found, Runnable::Real { pull_time: Duration::ZERO, .. });
        cri::ImageStatusReply { present: needs_no_pull || self.names.lock().contains(name), image_id: found.id(name) }
    }

    /// Pulls an image. As in Kubernetes, an image that is present is not fetched again. Simulated pulls run one at a
    /// time.
    pub async fn pull(&self, config: &RuntimeConfig, name: &str) -> Result<cri::PullImageReply, Status> {
        let start = Instant::now();
        let found = self.resolve(config, name, PullPolicy::Always).await?;
        let fetch_time = start.elapsed();
        let _guard = self.pulling.lock().await;
        let start = Instant::now();
        if !self.names.lock().contains(name) {
            tokio::time::sleep(found.pull_time()).await;
            self.names.lock().insert(name.to_owned());
        }
        let pull_nanos = i64::try_from(start.elapsed().saturating_add(fetch_time).as_nanos()).unwrap_or(i64::MAX);
        Ok(cri::PullImageReply { image_id: found.id(name), size_bytes: found.size_bytes(), pull_nanos })
    }

    /// Returns what a new container with this image runs.
    pub async fn find(&self, config: &RuntimeConfig, name: &str) -> Result<Runnable, Status> {
        let known = self.real.lock().get(name).cloned();
        match known {
            Some(image) => Ok(Runnable::Real { program: Program::Image(image), pull_time: Duration::ZERO }),
            None => self.resolve(config, name, PullPolicy::Never).await,
        }
    }

    async fn resolve(&self, config: &RuntimeConfig, name: &str, policy: PullPolicy) -> Result<Runnable, Status> {
        let catalog = config.catalog.current().map_err(|error| Status::internal(format!("{error:#}")))?;
        let Some(source) = catalog.real_source(name) else { return find_described(config, &catalog, name, None) };
        let failed = |reason: &str| Status::not_found(format!("failed to pull and unpack image {name:?}: {reason}"));
        if is_simulated() {
            return Err(failed("a simulation cannot run real images; use --backend processes"));
        }
        let supervisors = config.supervisors.clone().ok_or_else(|| failed("the cluster has --process-images off"))?;
        let (reference, policy, pull_time) = match source {
            RealSource::Named(name) => (name, policy, Duration::ZERO),
            RealSource::Cached(cached) => {
                (cached, PullPolicy::Never, catalog.find(name).map(|image| image.pull_time).unwrap_or_default())
            }
        };
        let fetching = Box::pin(fetch(supervisors, catalog.image_cache.clone(), reference, policy));
        match fetching.await.map_err(|error| failed(&error.to_string()))? {
            Fetched::Image(image) => {
                let mut real = self.real.lock();
                let known = real.get(name).filter(|known| known.image.id() == image.id()).cloned();
                let image = known.unwrap_or_else(|| Arc::new(RealImage::new(image)));
                real.insert(name.to_owned(), image.clone());
                Ok(Runnable::Real { program: Program::Image(image), pull_time })
            }
            Fetched::NoNamespaces { reason } => {
                let warning = format!("The container is simulated, because a real image needs namespaces. {reason}");
                find_described(config, &catalog, name, Some(warning)).map_err(|_| failed(&reason))
            }
        }
    }

    /// Returns the names of the pulled images, in order.
    pub fn names(&self) -> Vec<String> {
        self.names.lock().iter().cloned().collect()
    }

    /// Removes all images.
    pub fn clear(&self) {
        self.names.lock().clear();
        self.real.lock().clear();
    }
}

/// Looks up the description of an image. If the image runs a real program, also locates that program.
fn find_described(
    config: &RuntimeConfig,
    catalog: &Catalog,
    name: &str,
    warning: Option<String>,
) -> Result<Runnable, Status> {
    let missing = |reason: &str| {
        Status::not_found(format!(
            "failed to pull and unpack image {name:?}: failed to resolve reference {name:?}: not found: {reason}"
        ))
    };
    let image = catalog.find(name).ok_or_else(|| missing("the image catalog does not have it"))?;
    let Some(process) = &image.process else { return Ok(Runnable::Simulated { image: Box::new(image), warning }) };
    let no_program = |reason: String| Status::not_found(format!("no program for image {name:?}: {reason}"));
    if is_simulated() {
        return Err(no_program("a simulation cannot run real programs; use --backend processes".to_owned()));
    }
    let supervisors = config.supervisors.as_ref().ok_or_else(|| missing("the cluster has --process-images off"))?;
    let program = process.find(&config.project.directory).map_err(no_program)?;
    if process.is_from_image_name && supervisors.confines_programs() {
        program.files.iter().try_for_each(|file| config.project.check_program(file)).map_err(no_program)?;
    }
    Ok(Runnable::Real { program: Program::Host(Box::new(program)), pull_time: image.pull_time })
}

impl Runnable {
    fn id(&self, name: &str) -> String {
        match self {
            Self::Simulated { .. } => simulated_image_id(name),
            Self::Real { program: Program::Host(process), .. } => {
                format!("{PROCESS_PREFIX}{}", process.command.first().map_or("", String::as_str))
            }
            Self::Real { program: Program::Image(real), .. } => real.image.id().to_owned(),
        }
    }

    fn size_bytes(&self) -> i64 {
        let Self::Real { program: Program::Image(real), .. } = self else { return IMAGE_BYTES };
        i64::try_from(real.image.size_bytes()).unwrap_or(i64::MAX)
    }

    fn pull_time(&self) -> Duration {
        match self {
            Self::Simulated { image, .. } => image.pull_time,
            Self::Real { pull_time, .. } => *pull_time,
        }
    }
}
