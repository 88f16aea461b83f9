//! Adds the facts from real images to a model. Adding them does not make the images run.
//! [`Model::with_real_containers`] returns a copy of the model that runs the images.

use std::collections::BTreeMap;
use std::sync::Arc;

use squall_api::core::v1::Container;

use super::assembly::Model;
use super::image_inspection::{ImageSet, Inspection};
use super::measured::Measurement;
use super::profile::app::App;

impl Model {
    /// Inspects the containers whose images are in `images`, in this model and in the version that it upgrades.
    pub fn attach_images(&mut self, images: &Arc<ImageSet>) {
        if let Some(old) = self.old_version_mut() {
            old.attach_images(images);
        }
        self.images = Some(images.clone());
        self.reanalyze(|model, _, workload| App { inspections: model.inspect(workload), ..workload.app.clone() });
    }

    /// Copies the images and the measurements from `original`, which is this model before fixes were applied. The
    /// measurements remain valid, because no fix changes what a container runs.
    pub fn inherit_images(&mut self, original: &Self) {
        let Some(images) = &original.images else { return };
        self.images = Some(images.clone());
        self.reanalyze(|model, index, workload| {
            let original = original.workloads.get(index).unwrap_or(workload);
            App {
                inspections: model.inspect(workload),
                measurement: original.measurement.clone(),
                runs_images: original.runs_images,
                ..workload.app.clone()
            }
        });
    }

    /// Records the measurements of workloads, by index.
    pub fn set_measurements(&mut self, measurements: impl IntoIterator<Item = (usize, Measurement)>) {
        let measurements: BTreeMap<usize, Measurement> = measurements.into_iter().collect();
        self.reanalyze(|_, index, workload| App {
            measurement: measurements.get(&index).or(workload.measurement.as_ref()).cloned(),
            ..workload.app.clone()
        });
    }

    /// Returns a copy of the model in which the workloads run their real images wherever possible.
    #[must_use]
    pub fn with_real_containers(&self) -> Self {
        let mut model = self.clone();
        if let Some(old) = model.old_version_mut() {
            *old = old.with_real_containers();
        }
        model.reanalyze(|_, _, workload| App {
            runs_images: workload.runs_images || workload.can_run_images(),
            ..workload.app.clone()
        });
        model
    }

    /// Whether any workload runs its real images.
    #[must_use]
    pub fn runs_images(&self) -> bool {
        self.workloads.iter().any(|workload| workload.runs_images)
    }

    /// Whether any container runs a local program or its real image. Such code may need any object in the manifests.
    #[must_use]
    pub fn has_real_containers(&self) -> bool {
        !self.programs.is_empty() || self.runs_images()
    }

    fn inspect(&self, app: &App) -> BTreeMap<String, Inspection> {
        let inspect = |container: &Container| {
            let image = self.images.as_ref()?.get(&container.image)?;
            Some((container.name.clone(), Inspection::new(self, app, container, image)?))
        };
        app.image_containers().filter_map(inspect).collect()
    }
}
