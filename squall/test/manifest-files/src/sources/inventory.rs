//! Searches for manifests, and lists the resulting [targets](crate::target) by name. This step comes before Helm or
//! kustomize runs.

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::ensure;

use super::generator::Generator;
use super::job::{Job, Source};
use super::request::Request;
use super::{helm, kustomize, paths, plain, walk, workload};
use crate::files::{FileUse, FileUses};
use crate::target::{Skipped, Target};

/// The maximum number of charts and kustomizations in one search.
pub const MAX_RENDERED: usize = 1_000;
/// The maximum number of its own values files that a chart is tested with.
const MAX_VARIANTS: usize = 64;

/// The charts, overlays and plain manifests that were found.
#[derive(Default)]
pub struct Inventory {
    /// The charts and overlays.
    pub jobs: Vec<Job>,
    /// The targets of plain manifests.
    pub targets: Vec<Target>,
    /// The files and directories that may contain workloads but cannot be tested.
    pub skipped: Vec<Skipped>,
    /// The files that no target reads.
    pub files: FileUses,
    /// The canonical paths of all files and kustomizations that the search found.
    pub paths: HashSet<PathBuf>,
}

impl Inventory {
    /// Walks the paths of a request, and reads the plain manifests. See [`walk::walk`] for `tracked`.
    pub fn take(request: &Arc<Request>, tracked: &HashSet<PathBuf>) -> anyhow::Result<Self> {
        ensure!(
            !request.paths.is_empty(),
            "name the manifests to test: a file, a directory, a chart, or - for standard input"
        );
        let job =
            |generator: Generator| Job::new(paths::display(generator.path()), Source::Generator(generator), request);
        if let Some(command) = Generator::of(request) {
            return Ok(Self { jobs: vec![job(command)], ..Self::default() });
        }
        let mut found = walk::walk(request, tracked)?;
        let paths = found.files.iter().chain(&found.kustomizations).map(|entry| entry.real.clone()).collect();
        let helmfiles = request.boundary.allows_commands.then(|| Generator::take_helmfiles(&mut found.files));
        let selection = kustomize::select(&found.kustomizations, &request.boundary);
        let count = found.charts.len() + selection.overlays.len();
        ensure!(
            count <= MAX_RENDERED,
            "found {count} charts and kustomizations, and the limit is {MAX_RENDERED}: name a subdirectory, or \
             exclude some"
        );
        if !found.charts.is_empty() {
            helm::check_values_files(request)?;
        }
        let values: HashSet<PathBuf> = request.helm.values.iter().filter_map(|file| file.canonicalize().ok()).collect();
        found.files.retain(|file| !selection.uses(file) && (file.is_named || !values.contains(&file.real)));
        for file in found.files.extract_if(.., |file| selection.disables(file)) {
            found.left_out.insert(file.real, FileUse::LeftOut("its kustomization has it commented out"));
        }
        let plain::Manifests { targets, named, mut skipped, mut files } = plain::read(&found, request)?;
        skipped.extend(found.skipped);
        skipped.extend(selection.skipped);
        files.merge(found.left_out);
        files.merge(selection.files);

        let mut inventory =
            Self { jobs: helmfiles.into_iter().flatten().map(job).collect(), targets, skipped, files, paths };
        let inflated: HashSet<&PathBuf> =
            selection.overlays.iter().flat_map(kustomize::Overlay::local_charts).collect();
        for chart in found.charts.into_iter().filter(|chart| chart.is_named || !inflated.contains(&chart.real)) {
            inventory.jobs.push(Job::new(paths::display(&chart.path), Source::Chart(chart), request));
        }
        for overlay in selection.overlays {
            inventory.jobs.push(Job::new(paths::display(&overlay.path), Source::Overlay(overlay), request));
        }
        if let [only] = &mut inventory.jobs[..] {
            only.is_alone = only.is_named() && request.paths.len() == 1 && inventory.targets.is_empty();
        }
        if let Some(named) = named {
            inventory.add_named_files(named);
        }
        inventory.make_names_unique();
        inventory.leave_out(&request.left_out);
        inventory.add_variants();
        Ok(inventory)
    }

    /// Adds a job for each values file of a chart that is given no values.
    fn add_variants(&mut self) {
        let mut added = Vec::new();
        for job in self.jobs.iter_mut().filter(|it| it.request.finds_values && !it.request.helm.has_given_values()) {
            let Source::Chart(chart) = &job.source else { continue };
            for (index, file) in helm::variants(&chart.path, &job.request.boundary).iter().enumerate() {
                let path = paths::normalize(&chart.path.join(file));
                if index >= MAX_VARIANTS {
                    let reason = format!(
                        "its chart has more than {MAX_VARIANTS} values files; list the important ones in squall.yaml"
                    );
                    self.skipped.push(paths::skipped("file", &path, reason));
                } else if job.request.exclude.is_empty() || job.request.covers(&paths::absolute(&path)) {
                    Arc::make_mut(&mut job.request).helm.are_values_found = true;
                    let mut request = Request { label: Some(paths::display(file)), ..Request::clone(&job.request) };
                    request.helm.values.push(path);
                    let variant = Job::new(job.name.clone(), Source::Chart(chart.clone()), &Arc::new(request));
                    added.push(Job { supplement: job.supplement.clone(), ..variant });
                }
            }
        }
        self.jobs.extend(added);
    }

    /// Adds the manifest files that the user named on the command line. If the files have no workloads, their objects
    /// are added to each chart or kustomization that the user named.
    fn add_named_files(&mut self, mut named: Target) {
        if named.documents.iter().any(workload::is_workload) || !self.jobs.iter().any(Job::is_named) {
            self.targets.push(named);
            return;
        }
        if !named.errors.is_empty() {
            let errors = std::mem::take(&mut named.errors);
            self.targets.push(Target { name: named.name.clone(), errors, ..Target::default() });
        }
        let supplement = Arc::new(named);
        for job in self.jobs.iter_mut().filter(|job| job.is_named()) {
            job.supplement = Some(Arc::clone(&supplement));
        }
    }

    /// Gives each target a unique name. Names collide when targets share a directory. An example is a kustomization and
    /// the plain manifests next to it. Charts and kustomizations keep their names.
    fn make_names_unique(&mut self) {
        let mut taken = HashSet::new();
        for job in &mut self.jobs {
            job.name = claim_name(&job.name, None, &mut taken);
        }
        for target in &mut self.targets {
            let file = workload::main_document(target).map(|document| &document.file);
            let file = file.or(target.errors.first().map(|error| &error.location.file));
            target.name = claim_name(&target.name, file.cloned(), &mut taken);
        }
    }

    fn leave_out(&mut self, left_out: &[PathBuf]) {
        if left_out.is_empty() {
            return;
        }
        let left_out: HashSet<PathBuf> = left_out.iter().map(|path| paths::absolute(path)).collect();
        let is_kept = |path: &str| !paths::absolute(Path::new(path)).ancestors().any(|it| left_out.contains(it));
        self.jobs.retain(|job| is_kept(&job.name));
        self.targets.retain(|target| is_kept(&target.name));
        self.skipped.retain(|skipped| is_kept(&skipped.location.file));
    }
}

/// Returns the first unused name, and adds that name to `taken`. Tries `name`, `alternative`, `name (2)` and so on.
pub fn claim_name(name: &str, alternative: Option<String>, taken: &mut HashSet<String>) -> String {
    let numbered = (2..).map(|number| format!("{name} ({number})"));
    let mut candidates = [name.to_owned()].into_iter().chain(alternative).chain(numbered);
    candidates.find(|name| taken.insert(name.clone())).unwrap_or_default()
}
