//! Discovers the targets of one version of the manifests.
//!
//! Rendering happens in rounds, because a rendered target may contain `HelmRelease` and `Application` objects, whose
//! charts are rendered in turn.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::ensure;
use futures_util::FutureExt;

use super::git::Git;
use super::inventory::{Inventory, MAX_RENDERED, claim_name};
use super::job::{Job, Source};
use super::rendered::Rendered;
use super::request::{Discovery, Request, Role};
use super::workspace::Workspace;
use super::{background, gitops, kustomize, paths, surroundings, tool};
use crate::base::Base;
use crate::boundary::{Boundary, NamedPaths};
use crate::files::{FileUse, FileUses, has_target};
use crate::target::{Input, Skipped, Target, TargetKind};

/// How deeply releases may install other releases. Deeper ones are reported as not tested.
pub const MAX_RELEASE_DEPTH: usize = 3;

/// Returns the boundary of a command. If a named kustomization belongs to no project, its bases are permitted too.
#[must_use]
pub fn boundary(working_directory: &Path, named: &NamedPaths) -> Boundary {
    let boundary = Boundary::new(working_directory, named);
    boundary.with(boundary.loose_directories().iter().flat_map(|directory| kustomize::bases_of(directory)))
}

/// Finds, renders and groups the manifests of the requests. Dropping the future kills the processes that it started.
///
/// # Errors
///
/// Fails on a usage error, such as a path that does not exist, and when a limit is exceeded. Errors in a manifest are
/// reported in [`Target::errors`] instead.
pub async fn discover(requests: &[Request], role: Role) -> anyhow::Result<Discovery> {
    let workspace = Workspace::default();
    let mut version = Version::list(requests).await?;
    version.render(role, &workspace).await?;
    for _ in 0..MAX_RELEASE_DEPTH {
        version.queue_releases()?;
        version.render(role, &workspace).await?;
    }
    let untested = version.assign_tools(&[]);
    version.skipped.extend(untested.into_iter().map(|sync| sync.skipped));
    version.record_targets();
    surroundings::share(&mut version.targets);
    Ok(version.finish(None, workspace))
}

/// One version of the manifests, while it is being rendered.
#[derive(Default)]
pub struct Version {
    /// What is still to be rendered.
    pub jobs: Vec<Job>,
    /// What has been read or rendered.
    pub targets: Vec<Target>,
    /// The request that found each target, by the name of the target.
    pub requests: HashMap<String, Arc<Request>>,
    /// The files that cannot be tested.
    pub skipped: Vec<Skipped>,
    /// The jobs that cannot be rendered here, by name.
    pub unrendered: HashMap<String, Skipped>,
    /// What became of each file.
    pub files: FileUses,
    /// The absolute path of each chart that the user did not name, by the name of its target.
    unnamed_charts: HashMap<String, PathBuf>,
    /// The absolute paths of the charts that a release installs.
    installed_charts: HashSet<PathBuf>,
    /// The release objects of earlier rounds, as JSON. An `Application` may install itself.
    earlier_releases: HashSet<String>,
    names: HashSet<String>,
}

impl Version {
    /// Lists the targets of the requests, without rendering anything.
    pub async fn list(requests: &[Request]) -> anyhow::Result<Self> {
        Self::list_renamed(requests, str::to_owned).await
    }

    /// Like [`Self::list`], but names each target after the result of `rename` for its path.
    pub async fn list_renamed(requests: &[Request], rename: impl Fn(&str) -> String) -> anyhow::Result<Self> {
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
                if let Source::Chart(chart) = &job.source
                    && !chart.is_named
                {
                    version.unnamed_charts.insert(job.name.clone(), paths::absolute(&chart.path));
                }
            }
            version.jobs.extend(inventory.jobs);
            version.targets.extend(inventory.targets);
            version.skipped.extend(inventory.skipped);
            version.files.merge(inventory.files);
        }
        Ok(version)
    }

    /// Returns the files below the paths of a request that git tracks although they match `.gitignore`, and their
    /// directories.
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

    /// Returns a unique name for a target. Several requests for one path differ by their label or their values files.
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

    /// Takes the objects that install a chart out of their targets, and adds a job for each.
    pub fn queue_releases(&mut self) -> anyhow::Result<()> {
        let mut releases = gitops::take_releases(&mut self.targets, &self.requests);
        releases.retain(|release| !self.earlier_releases.contains(&release.object.json.to_string()));
        ensure!(
            releases.len() <= MAX_RENDERED,
            "found {} releases, and the limit is {MAX_RENDERED}: name a subdirectory, or exclude some",
            releases.len()
        );
        for release in &releases {
            let chart = release.local_chart().map(paths::absolute);
            self.installed_charts.extend(chart.filter(|chart| self.unnamed_charts.get(&release.parent) != Some(chart)));
        }
        for release in releases {
            let Some(request) = self.requests.get(&release.parent).cloned() else { continue };
            if !self.is_replaced_by_release(&release.parent) {
                self.earlier_releases.insert(release.object.json.to_string());
                let name = claim_name(&release.target_name(), Some(release.qualified_name()), &mut self.names);
                self.jobs.push(Job::new(name.clone(), Source::Release(Box::new(release)), &request));
                self.requests.insert(name, request);
            }
        }
        let replaced: HashSet<String> =
            self.unnamed_charts.keys().filter(|name| self.is_replaced_by_release(name)).cloned().collect();
        self.targets.retain(|target| !replaced.contains(&target.name));
        self.unrendered.retain(|name, _| !replaced.contains(name));
        Ok(())
    }

    /// Returns whether a target is a chart that is tested with the values of its releases instead of its defaults.
    pub fn is_replaced_by_release(&self, name: &str) -> bool {
        self.unnamed_charts.get(name).is_some_and(|chart| self.installed_charts.contains(chart))
    }

    /// Sets the deploy tool of each target that is not a chart. `unchanged` names the targets that were not rendered.
    pub fn assign_tools(&mut self, unchanged: &[String]) -> Vec<gitops::UntestedSync> {
        let others: Vec<PathBuf> = unchanged.iter().map(|name| paths::absolute(Path::new(name))).collect();
        let untested = gitops::infer_tools(&mut self.targets, &self.requests, &others);
        for target in self.targets.iter_mut().filter(|target| !matches!(target.kind, TargetKind::Chart { .. })) {
            target.tool = self.requests.get(&target.name).and_then(|request| request.tool).unwrap_or(target.tool);
        }
        untested
    }

    /// Records the use of the files that the targets were read from, and of those that were skipped.
    pub fn record_targets(&mut self) {
        for target in &self.targets {
            let documents = target.documents.iter().chain(&target.delegated).map(|document| &document.file);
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
            // A refused link is not followed, even to name its target.
            let file = paths::absolute(Path::new(&skipped.location.file));
            self.files.insert(file, FileUse::Skipped(skipped.reason.clone()));
        }
    }

    /// Returns the result in a stable order.
    pub fn finish(mut self, base: Option<Base>, workspace: Workspace) -> Discovery {
        self.targets.sort_by(|left, right| left.name.cmp(&right.name));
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
        self.skipped.sort_by_cached_key(|it| (it.location.clone(), it.what.clone(), it.reason.clone()));
        Discovery { targets: self.targets, skipped: self.skipped, files: self.files, base, workspace }
    }
}
