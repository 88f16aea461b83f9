//! Gets the selected images from an [`ImageSource`], the cache, a local container engine or a registry.

use std::collections::BTreeMap;

use anyhow::{Context as _, ensure};
use squall_image::{Image, ProgressCallback, PullPolicy, Selection, Store};
use squall_manifest_model::{ImageSet, Model, Pods, Program, SIMULATED_PROGRAM, SelectedImage};

use super::settings::{ImageSource, RealImages};
use crate::plan::Task;

/// Shows the progress of reading an image or a source.
pub trait ProgressView {
    /// Runs `work`, and shows its progress with the label `name`.
    fn show<T>(&self, name: &str, work: impl FnOnce(ProgressCallback<'_>) -> T) -> T;
}

/// The images of the tested containers, each with its pull policy.
#[derive(Debug, Default)]
pub struct UsedImages(BTreeMap<String, PullPolicy>);

/// The images to get.
#[derive(Debug)]
pub struct ImageRequest {
    /// What the user asks for.
    pub settings: RealImages,
    /// What the manifests use.
    pub used: UsedImages,
    /// Whether access to registries is forbidden.
    pub is_offline: bool,
    /// Whether the flags and the host let images run.
    pub may_run: bool,
}

/// The result of an [`ImageRequest`].
#[derive(Debug, Default)]
pub struct LoadedImages {
    /// The selected images.
    pub images: ImageSet,
    /// Why images could not be read, one sentence each.
    pub failures: Vec<String>,
    /// The patterns and the sources that match no image, one sentence each.
    pub unused: Vec<String>,
}

impl UsedImages {
    /// Lists the images of the workloads and Jobs, including those of an upgrade's old version. Jobs are included
    /// because an app may depend on their work.
    #[must_use]
    pub fn of(models: &[Model]) -> Self {
        let mut used = BTreeMap::new();
        for model in models.iter().flat_map(|model| model.old_version().into_iter().chain([model])) {
            let of_jobs = Task::all(model).flat_map(|task| &task.object.content.pods).flat_map(Pods::images);
            for image in of_jobs.filter(|image| Program::from_image(image).is_none()) {
                used.entry(image.to_owned()).or_insert(PullPolicy::IfNotPresent);
            }
            for container in model.workloads.iter().flat_map(|workload| workload.image_containers()) {
                let policy = match container.image_pull_policy.as_str() {
                    "Always" => PullPolicy::Always,
                    "Never" => PullPolicy::Never,
                    _ => PullPolicy::IfNotPresent,
                };
                used.insert(container.image.clone(), policy);
            }
        }
        used.remove(SIMULATED_PROGRAM);
        Self(used)
    }

    /// Returns the images that a pattern or a full name matches.
    fn matching(&self, pattern: &str) -> impl Iterator<Item = &String> + use<'_> {
        let selection = Selection::new([pattern]).unwrap_or_default();
        self.0.keys().filter(move |image| selection.contains(image))
    }

    fn describe(&self) -> String {
        const LISTED: usize = 5;
        let names: Vec<&str> = self.0.keys().take(LISTED).map(String::as_str).collect();
        match self.0.len() {
            0 => "the tested workloads have no images".to_owned(),
            1..=LISTED => format!("the tested workloads use {}", names.join(", ")),
            all => format!("the tested workloads use {} and {} more", names.join(", "), all - LISTED),
        }
    }
}

impl ImageRequest {
    /// Gets the images. This call blocks the thread.
    ///
    /// # Errors
    /// If the cache or a source cannot be read. A registry might have another image of the same name, so an unreadable
    /// source does not fall back to a registry.
    pub fn load(&self, view: &impl ProgressView) -> anyhow::Result<LoadedImages> {
        let Self { settings, used, .. } = self;
        let store = Store::open_default()?;
        let mut loaded = LoadedImages::default();
        let mut provided = BTreeMap::new();
        for source in &settings.sources {
            let path = source.path.display();
            let images = self.read(&store, source, view).with_context(|| format!("reading the image source {path}"))?;
            if images.is_empty() {
                loaded.unused.push(format!("the image source {path} provides no tested image; {}", used.describe()));
            }
            provided.extend(images);
        }
        for pattern in settings.run.patterns().iter().chain(settings.facts.patterns()) {
            if pattern != "*" && used.matching(pattern).next().is_none() {
                loaded.unused.push(format!("the image pattern {pattern} matches nothing; {}", used.describe()));
            }
        }
        for (name, policy) in &used.0 {
            let image = match provided.remove(name) {
                Some(image) if settings.run.is_empty() => Ok(image),
                _ if !settings.run.contains(name) && !settings.facts.contains(name) => continue,
                Some(image) => Ok(image),
                None => {
                    let policy = if self.is_offline { PullPolicy::Never } else { *policy };
                    view.show(name, |progress| store.get(name, policy, progress))
                }
            };
            let selected = match image {
                Ok(image) if self.may_run && !settings.wants_only_facts(name) => SelectedImage::Run(image),
                Ok(image) => SelectedImage::Facts(image),
                Err(error) => {
                    let offline = if self.is_offline { " with --offline" } else { "" };
                    loaded.failures.push(format!("the image {name} is unavailable{offline}: {error}"));
                    SelectedImage::Unavailable
                }
            };
            loaded.images.insert(name.clone(), selected);
        }
        Ok(loaded)
    }

    /// Reads a source, and returns only the images that the manifests use. The keys are the names in the manifests.
    fn read(
        &self,
        store: &Store,
        source: &ImageSource,
        view: &impl ProgressView,
    ) -> anyhow::Result<BTreeMap<String, Image>> {
        let used_as = |names: &[String]| -> Vec<String> {
            let patterns = if source.image.is_some() { source.image.as_slice() } else { names };
            patterns.iter().flat_map(|pattern| self.used.matching(pattern)).cloned().collect()
        };
        let is_wanted = |names: &[String], images: usize| match source.image {
            Some(_) => images == 1,
            None => !used_as(names).is_empty(),
        };
        let found =
            view.show(&source.path.to_string_lossy(), |progress| store.import(&source.path, &is_wanted, progress))?;
        ensure!(
            source.image.is_none() || !found.is_empty(),
            "it does not have exactly one image; omit the name, so that the names in the source apply"
        );
        let named = found.iter().flat_map(|one| used_as(&one.names).into_iter().map(|name| (name, one.image.clone())));
        Ok(named.collect())
    }
}
