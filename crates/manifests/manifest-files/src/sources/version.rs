//! The [`Target`]s of one version of the manifests (old or new), while they are being rendered.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures_util::FutureExt;
use serde_json::Value;
use squall_collections::Order;
use squall_objects::ObjectId;

use super::git::Git;
use super::inventory::{Inventory, claim_name};
use super::job::{Job, Source};
use super::rendered::Rendered;
use super::request::{Discovery, Request, Role};
use super::workspace::Workspace;
use super::{background, gitops, paths, tool};
use crate::base::Base;
use crate::files::{FileUse, FileUses, has_target};
use crate::target::{Document, Input, Skipped, Target, TargetKind};

/// One version of the manifests, while it is being rendered.
#[derive(Default)]
pub struct Version {
    /// What is still to be rendered.
    pub jobs: Vec<Job>,
    /// The overlays whose rendering is postponed, because a Flux or Argo CD object may still build them with
    /// *settings*, such as patches. If no object does, the overlay is rendered later without settings.
    pub postponed: Vec<Job>,
    /// What has been read or rendered.
    pub targets: Vec<Target>,
    /// The request that found each target, by the name of the target.
    pub requests: HashMap<String, Arc<Request>>,
    /// The files that cannot be tested.
    pub skipped: Vec<Skipped>,
    /// The targets that cannot be rendered in this environment, by name.
    pub unrendered: HashMap<String, Skipped>,
    /// What became of each file.
    pub files: FileUses,
    /// Which Flux or Argo CD object deploys which target.
    pub origins: Vec<Origin>,
    /// The directories and files that are built with the settings of a Flux or Argo CD object. Each path is the
    /// canonical path in the new version.
    pub built_inputs: HashSet<PathBuf>,
    /// Each `ApplicationSet`, by the name of its target.
    pub sets: HashMap<String, Value>,
    /// The absolute directory of each helmfile and of each command in `squall.yaml`, by the name of its target.
    pub generators: HashMap<String, PathBuf>,
    /// The [`Target::former_names`], by the name of the target.
    pub former_names: HashMap<String, BTreeSet<String>>,
    /// The plain manifest files that the directory search found, by the name of their target.
    plain_files: HashMap<String, HashSet<PathBuf>>,
    /// The requests that search for manifests, rather than run a command.
    searches: Vec<Arc<Request>>,
    /// The directory of each overlay that the search found, by the name of its target.
    overlays: HashMap<String, PathBuf>,
    /// The names of the overlays that are tested only with Flux or Argo CD settings.
    replaced_overlays: HashSet<String>,
    /// The absolute path of each chart that the user did not name, by the name of its target.
    unnamed_charts: HashMap<String, PathBuf>,
    /// The absolute paths of the charts that are installed by a release, such as a Flux `HelmRelease`.
    installed_charts: HashSet<PathBuf>,
    /// The releases that were queued in earlier rounds, each as the JSON of its Flux or Argo CD object. They are not
    /// queued again, because an `Application` may install itself.
    earlier_releases: HashSet<String>,
    names: HashSet<String>,
}

/// The Flux or Argo CD object that deploys a target.
pub struct Origin {
    /// The name of the target.
    pub target: String,
    /// The name of the target that contains the object.
    pub parent: String,
    /// The ID of the object. Its namespace is empty if the manifest does not specify one.
    pub owner: ObjectId,
    /// The directory that the object deploys, if kustomize builds the target.
    pub directory: Option<PathBuf>,
}

impl Version {
    /// Lists the targets of the requests, without rendering anything. `rename` turns a target's path into its name.
    pub async fn list(requests: &[Request], rename: impl Fn(&str) -> String) -> anyhow::Result<Self> {
        let mut version = Self::default();
        for request in requests {
            let request = Arc::new(request.clone());
            let shared = Arc::clone(&request);
            let tracked = version.tracked_but_ignored(&request).await;
            let mut inventory = background::run(move || Inventory::take(&shared, &tracked)).await??;
            for name in inventory.names_mut() {
                *name = version.register(&rename(name), &request);
            }
            for job in &inventory.jobs {
                let (all, path) = match &job.source {
                    Source::Chart(chart) if !chart.is_named => (&mut version.unnamed_charts, &chart.path),
                    Source::Overlay(overlay) => (&mut version.overlays, &overlay.path),
                    Source::Generator(generator) => (&mut version.generators, &generator.directory),
                    Source::Chart(_) | Source::Release(_) | Source::Build(_) => continue,
                };
                all.insert(job.name.clone(), paths::absolute(path));
            }
            for target in &inventory.targets {
                let files = target.documents.iter().map(|document| PathBuf::from(&document.file));
                version.plain_files.insert(target.name.clone(), files.collect());
            }
            version.searches.extend(request.command.is_none().then_some(request));
            version.postponed.extend(inventory.jobs.extract_if(.., |job| job.can_wait()));
            version.jobs.extend(inventory.jobs);
            version.targets.extend(inventory.targets);
            version.skipped.extend(inventory.skipped);
            version.files.merge(inventory.files);
        }
        Ok(version)
    }

    /// Returns the files that git tracks although they match `.gitignore`, and their parent directories. Looks in the
    /// git repository of each directory in `request`.
    async fn tracked_but_ignored(&mut self, request: &Request) -> HashSet<PathBuf> {
        let directories = request.paths.iter().filter(|path| path.is_dir() && !request.is_tracked);
        let roots: BTreeSet<PathBuf> = directories.filter_map(|path| Some(Git::containing(path).ok()?.root)).collect();
        let mut tracked = HashSet::new();
        for git in roots.into_iter().map(|root| Git { root }).filter(Git::has_index) {
            match git.tracked_but_ignored().await {
                Ok(files) => tracked.extend(files.iter().flat_map(|file| file.ancestors()).map(Path::to_owned)),
                Err(_) if !git.root.join(".gitignore").exists() => {}
                Err(error) => self.skipped.push(Skipped {
                    what: "the files that match .gitignore".to_owned(),
                    location: paths::first_line(&paths::shorten(&git.root.join(".gitignore"))),
                    reason: format!("git cannot say which of them it tracks: {error:#}"),
                }),
            }
        }
        tracked
    }

    /// Returns a unique name for a target. The name consists of `path` and the request's label. If that name is taken,
    /// the names of the request's values files are added.
    fn register(&mut self, path: &str, request: &Arc<Request>) -> String {
        let name = request.label.as_ref().map_or_else(|| path.to_owned(), |label| format!("{path} ({label})"));
        let values: Vec<&str> = request.helm.values.iter().filter_map(|file| file.file_name()?.to_str()).collect();
        let name = claim_name(&name, Some(format!("{name} ({})", values.join(", "))), &mut self.names);
        self.requests.insert(name.clone(), Arc::clone(request));
        name
    }

    /// Runs all jobs.
    pub async fn render(&mut self, role: Role, workspace: &Workspace) -> anyhow::Result<()> {
        let names: Vec<String> = self.jobs.iter().map(|job| job.name.clone()).collect();
        for job in &self.jobs {
            job.definitions().iter().for_each(|file| self.files.record(file, FileUse::read_by(&job.name)));
        }
        let runs = self.jobs.drain(..).map(|job| job.run(role, workspace).boxed()).collect();
        for (result, name) in tool::run_concurrently(runs).await.into_iter().zip(names) {
            match result? {
                Rendered::Target(target) => self.targets.push(*target),
                Rendered::NotInstalled(skipped) | Rendered::Skipped(skipped) => {
                    self.unrendered.insert(name, skipped);
                }
                Rendered::Nothing => {}
            }
        }
        Ok(())
    }

    /// Returns a name for the target that `object` deploys, and records that target's [`Origin`]. `parent` is the
    /// target that contains `object`.
    pub fn adopt(
        &mut self,
        parent: &str,
        object: &Document,
        directory: Option<&Path>,
        request: &Arc<Request>,
    ) -> String {
        let qualified = |parent: &str| format!("{parent} ({} in {})", object.title(), object.namespace_or("default"));
        let name = claim_name(&gitops::release_name(parent, object), Some(qualified(parent)), &mut self.names);
        let parents = self.former_names.get(parent).into_iter().flatten().filter(|_| directory.is_none());
        let former = parents.flat_map(|parent| [gitops::release_name(parent, object), qualified(parent)]).collect();
        self.former_names.insert(name.clone(), former);
        let directory = directory.map(Path::to_owned);
        self.origins.push(Origin { target: name.clone(), parent: parent.to_owned(), owner: object.id(""), directory });
        self.requests.insert(name.clone(), Arc::clone(request));
        name
    }

    /// Returns whether the directory of `synced` was already built with the settings of its Flux or Argo CD object.
    pub fn has_built(&self, synced: &gitops::Synced) -> bool {
        let mut builds = self.origins.iter().filter(|origin| origin.directory.as_ref() == Some(&synced.path));
        builds.any(|origin| origin.parent == synced.parent && origin.owner == synced.object.id(""))
    }

    /// Returns the directories of the overlays that are tested without Flux or Argo CD settings.
    pub fn plain_overlays(&self) -> impl Iterator<Item = &Path> {
        self.overlays.iter().filter(|(name, _)| !self.is_replaced(name)).map(|(_, directory)| directory.as_path())
    }

    /// Returns each overlay and plain file that the search found, with the name of its target.
    pub fn found_inputs(&self) -> impl Iterator<Item = (&String, &PathBuf)> {
        let files = self.plain_files.iter().flat_map(|(name, files)| files.iter().map(move |file| (name, file)));
        files.chain(&self.overlays)
    }

    /// Returns the request whose search covers `directory`.
    pub fn request_for(&self, directory: &Path) -> Option<Arc<Request>> {
        let directory = paths::absolute(directory);
        let leaves_out =
            |request: &Request| request.left_out.iter().any(|it| directory.starts_with(paths::absolute(it)));
        self.searches.iter().find(|request| request.covers(&directory) && !leaves_out(request)).cloned()
    }

    /// Queues a job for each Flux or Argo CD object that installs a chart. The object is removed from its target.
    pub fn queue_releases(&mut self) {
        let mut releases = gitops::take_releases(&mut self.targets, &self.requests);
        releases.retain(|release| !self.earlier_releases.contains(&release.object.json.to_string()));
        for release in releases {
            let Some(request) = self.requests.get(&release.parent).cloned() else { continue };
            self.earlier_releases.insert(release.object.json.to_string());
            let name = self.adopt(&release.parent, &release.object, None, &request);
            self.jobs.push(Job::new(name, Source::Release(Box::new(release)), &request));
        }
    }

    /// Drops the target that tests a chart with its default values, if a release installs the chart. The release has
    /// its own target, with its own values. A chart that the user named keeps both targets.
    pub fn drop_installed_charts(&mut self) {
        let mut releases = gitops::read_releases(&self.targets, &self.requests);
        releases.retain(|release| !self.earlier_releases.contains(&release.object.json.to_string()));
        for release in releases {
            let chart = release.local_chart().map(paths::absolute);
            self.installed_charts.extend(chart.filter(|chart| self.unnamed_charts.get(&release.parent) != Some(chart)));
        }
        self.installed_charts.extend(self.targets.iter().flat_map(|target| &target.installed_charts).cloned());
        self.drop_replaced();
    }

    /// Drops each overlay and plain file for which `is_dropped` returns true.
    pub fn drop_inputs(&mut self, is_dropped: impl Fn(&Path) -> bool) {
        let overlays = self.overlays.iter().filter(|(_, directory)| is_dropped(directory));
        self.replaced_overlays.extend(overlays.map(|(name, _)| name.clone()));
        self.drop_replaced();
        self.targets.retain_mut(|target| {
            if !target.is_plain() {
                return true;
            }
            target.documents.retain(|document| !is_dropped(Path::new(&document.file)));
            target.errors.retain(|error| !is_dropped(Path::new(&error.location.file)));
            target.all_documents().next().is_some() || !target.errors.is_empty()
        });
    }

    fn drop_replaced(&mut self) {
        let replaced: HashSet<String> = self.names.iter().filter(|name| self.is_replaced(name)).cloned().collect();
        self.targets.retain(|target| !replaced.contains(&target.name));
        self.postponed.retain(|job| !replaced.contains(&job.name));
        self.unrendered.retain(|name, _| !replaced.contains(name));
    }

    /// Returns whether a chart or an overlay is tested only with the settings of the objects that deploy it.
    pub fn is_replaced(&self, name: &str) -> bool {
        self.replaced_overlays.contains(name)
            || self.unnamed_charts.get(name).is_some_and(|chart| self.installed_charts.contains(chart))
    }

    /// Sets the deploy tool of each target that is not a chart. `unchanged` names the targets that were not rendered.
    pub fn assign_tools(&mut self, unchanged: &[String]) -> Vec<gitops::UntestedSync> {
        let others: Vec<PathBuf> = unchanged.iter().map(|name| paths::absolute(Path::new(name))).collect();
        let built = self.origins.iter().map(|origin| (origin.parent.clone(), origin.owner.clone())).collect();
        let untested = gitops::infer_tools(&mut self.targets, &self.requests, &others, &built);
        for target in self.targets.iter_mut().filter(|target| !matches!(target.kind, TargetKind::Chart { .. })) {
            target.tool = self.requests.get(&target.name).and_then(|request| request.tool).unwrap_or(target.tool);
        }
        untested
    }

    /// Records a [`FileUse`] for each source file of a target, and for each skipped file.
    pub fn record_targets(&mut self) {
        for target in &self.targets {
            let documents = target.all_documents().map(|document| &document.file);
            let files: BTreeSet<&String> = documents.chain(target.errors.iter().map(|it| &it.location.file)).collect();
            files.iter().for_each(|file| self.files.record(Path::new(file), FileUse::read_by(&target.name)));
            let Input::Chart(chart) = &target.input else { continue };
            for file in chart.manifest_files.iter().filter(|_| target.errors.is_empty()) {
                let reason = match file.strip_prefix(&chart.path).unwrap_or(file).starts_with("templates") {
                    true => "with these values, it renders nothing that an upgrade applies",
                    false => "it is not among the templates of its chart",
                };
                self.files.record(file, FileUse::NoEffect(reason));
            }
        }
        for skipped in &self.skipped {
            // Do not resolve the path. It may link to a file that the test is not allowed to read, and the report must
            // not reveal that file's path.
            let file = paths::absolute(Path::new(&skipped.location.file));
            self.files.insert(file, FileUse::Skipped(skipped.reason.clone()));
        }
    }

    /// Returns the result in a stable order.
    pub fn finish(mut self, base: Option<Base>, workspace: Workspace) -> Discovery {
        self.targets.order_by(|left, right| left.name.cmp(&right.name));
        for target in &mut self.targets {
            let chart = if let Input::Chart(chart) = &target.input { Some(paths::absolute(&chart.path)) } else { None };
            let Some(mut names) = self.former_names.remove(&target.name) else { continue };
            let charts = self.unnamed_charts.iter().filter(|(_, path)| chart.as_ref() == Some(*path));
            names.extend(charts.map(|(name, _)| name.clone()));
            target.former_names = Vec::from_iter(names);
        }
        let rendered: BTreeSet<&str> = self.targets.iter().map(|target| target.name.as_str()).collect();
        let is_change = base.is_some();
        for usage in self.files.uses_mut() {
            let FileUse::Read(names) = usage else { continue };
            if let Some(skipped) = names.iter().find_map(|name| self.unrendered.get(name)) {
                *usage = FileUse::Skipped(skipped.reason.clone());
            } else if !names.iter().any(|name| has_target(&rendered, name)) {
                *usage = FileUse::NoEffect(match is_change {
                    true => "the rendered objects stay the same",
                    false => "its chart is tested only through the charts and releases that use it",
                });
            }
        }
        self.skipped.extend(self.unrendered.into_values());
        self.skipped.order_by_key(|it| (it.location.clone(), it.what.clone(), it.reason.clone()));
        Discovery { targets: self.targets, skipped: self.skipped, files: self.files, base, workspace }
    }
}

/// Returns the overlay or the plain file that `document` comes from. Returns `None` if `target` was rendered with Flux
/// or Argo CD settings.
pub fn input_of<'a>(target: &'a Target, document: &'a Document) -> Option<&'a Path> {
    match &target.input {
        _ if target.customization.is_some() => None,
        Input::Overlay(directory) => Some(directory),
        Input::Files => Some(Path::new(&document.file)),
        Input::Chart(_) | Input::Generated => None,
    }
}
