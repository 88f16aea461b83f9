//! The [`Target`]s of one version of the manifests (old or new), while they are being rendered.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::ensure;
use futures_util::FutureExt;
use squall_collections::Order;
use squall_objects::ObjectId;

use super::fingerprint::{Fingerprint, Fingerprints};
use super::git::Git;
use super::inventory::{Inventory, MAX_RENDERED, claim_name};
use super::job::{Job, Source};
use super::kustomize::Overlays;
use super::owners::Owners;
use super::rendered::Rendered;
use super::request::{Discovery, Request, Role, SharedSettings};
use super::surroundings::Unlisted;
use super::workspace::Workspace;
use super::{background, gitops, paths, tool};
use crate::base::Base;
use crate::boundary;
use crate::files::{FileUse, FileUses, has_target};
use crate::target::{Input, Skipped, Target, TargetKind};

/// Turns a path of a version into the name of a target.
pub type Naming<'a> = &'a (dyn Fn(&str) -> String + Sync);

/// One version of the manifests, while it is being rendered.
#[derive(Default)]
pub struct Version {
    /// What has not been rendered.
    pub jobs: Vec<Job>,
    /// What has been read or rendered.
    pub targets: Vec<Target>,
    /// The targets that cannot be rendered on this machine, by name.
    pub unrendered: HashMap<String, Skipped>,
    /// What is known about each job and target, by its name.
    pub records: HashMap<String, Record>,
    /// The files that cannot be tested.
    pub skipped: Vec<Skipped>,
    /// What became of each file.
    pub files: FileUses,
    pub owners: Owners,
    /// What the search for manifests found.
    pub found: Found,
    /// What nothing deploys; `None` until all owners of this repository's files are known.
    pub undeployed: Option<Undeployed>,
    pub settings: Arc<SharedSettings>,
    /// The names of the repositories that the checkout's git remotes point to.
    pub remotes: HashSet<String>,
    pub overlays: Overlays,
    fingerprints: Fingerprints,
    names: HashSet<String>,
}

/// What is known about a job or a target.
#[derive(Clone, Default)]
pub struct Record {
    pub request: Arc<Request>,
    /// The canonical path of a chart, an overlay or a helmfile that the search found.
    pub found_at: Option<PathBuf>,
    /// Whether the user named that chart or overlay.
    pub is_named: bool,
    /// The absolute directory of a helmfile or a command.
    pub generator: Option<PathBuf>,
    /// The summary of the input; `None` if the input cannot be read in advance.
    pub print: Option<Fingerprint>,
    /// The files that define it, such as `Chart.yaml`.
    pub definitions: Vec<PathBuf>,
    /// See [`Target::environment`].
    pub environment: Option<String>,
    /// The owners in the target whose manifests cannot be rendered as they are deployed.
    pub unresolved: HashSet<ObjectId>,
    /// See [`Target::is_undeployed`].
    pub is_undeployed: bool,
    pub is_scanned: bool,
}

/// The results of the search for manifests. All paths are canonical.
#[derive(Default)]
pub struct Found {
    /// The requests that search for manifests, rather than run a command.
    pub searches: Vec<Arc<Request>>,
    /// All files and kustomizations.
    pub paths: HashSet<PathBuf>,
    /// The names of the targets that each chart, overlay and plain file has if no owner deploys it.
    pub names: HashMap<PathBuf, BTreeSet<String>>,
    /// The path of each plain file, by its name in reports.
    pub plain_files: HashMap<String, PathBuf>,
}

/// The manifests that no owner deploys.
#[derive(Default)]
pub struct Undeployed {
    /// The canonical paths of the charts, overlays and plain files.
    pub paths: BTreeSet<PathBuf>,
    /// The files that no tool applies. These include the files below a kustomization that does not list them.
    pub unlisted: Unlisted,
}

impl Record {
    /// Whether this is a chart with its default values, which is also tested with its values files. Such a chart need not
    /// render.
    pub fn is_optional(&self) -> bool {
        self.request.helm.are_values_found && self.request.helm.values.is_empty()
    }

    /// Returns the canonical paths of the files that are read for it.
    pub fn files(&self) -> impl Iterator<Item = PathBuf> {
        let read = self.print.iter().flat_map(|print| &print.files).flat_map(|files| files.iter().cloned());
        read.chain(self.definitions.iter().map(|file| boundary::resolve(file)))
    }
}

impl Version {
    /// Lists the targets of the requests, without rendering anything.
    pub async fn list(requests: &[Request], naming: Naming<'_>) -> anyhow::Result<Self> {
        let mut version = Self::default();
        if let Some(git) =
            requests.iter().filter(|it| !it.is_tracked).flat_map(|it| &it.paths).find_map(|it| Git::containing(it).ok())
        {
            // Without git, the paths of a source decide whether it is this repository.
            version.remotes = git.remotes().await.unwrap_or_default();
        }
        for request in requests {
            let request = Arc::new(request.clone());
            let shared = Arc::clone(&request);
            let tracked = version.tracked_but_ignored(&request).await;
            let inventory = background::run(move || Inventory::take(&shared, &tracked)).await??;
            inventory.jobs.into_iter().for_each(|job| version.add_found_job(job, naming));
            for mut target in inventory.targets {
                target.name = version
                    .add_found(&naming(&target.name), Record { request: Arc::clone(&request), ..Record::default() });
                target.environment.clone_from(&request.environment);
                for file in target.source_files() {
                    let real = boundary::resolve(Path::new(file));
                    version.found.names.entry(real.clone()).or_default().insert(target.name.clone());
                    version.found.plain_files.insert(file.clone(), real);
                }
                version.targets.push(target);
            }
            version.settings = Arc::clone(&request.shared);
            version.found.searches.extend(request.command.is_none().then_some(request));
            version.found.paths.extend(inventory.paths);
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

    fn add_found_job(&mut self, job: Job, naming: Naming<'_>) {
        let (path, generator) = match &job.source {
            Source::Chart(chart) => (chart.real.clone(), None),
            Source::Overlay(overlay) => (overlay.real.clone(), None),
            Source::Generator(generator) => {
                (boundary::resolve(&generator.file), Some(paths::absolute(&generator.directory)))
            }
            Source::Release(_) | Source::Build(_) | Source::Refused(_) => return,
        };
        let (name, request) = (naming(&job.name), Arc::clone(&job.request));
        let record =
            Record { request, found_at: Some(path.clone()), is_named: job.is_named(), generator, ..Record::default() };
        let name = self.add_found(&name, record);
        self.found.names.entry(path).or_default().insert(name.clone());
        self.jobs.push(Job { name, ..job });
    }

    /// The name consists of `path` and the request's label. If that name is taken, the names of the request's values files
    /// are added.
    fn add_found(&mut self, path: &str, record: Record) -> String {
        let request = &record.request;
        let name = request.label.as_ref().map_or_else(|| path.to_owned(), |label| format!("{path} ({label})"));
        let values: Vec<&str> = request.helm.values.iter().filter_map(|file| file.file_name()?.to_str()).collect();
        let alternative = format!("{name} ({})", values.join(", "));
        self.register(&name, alternative, Record { environment: request.environment.clone(), ..record })
    }

    /// Stores a record under `name`, or under another name if that is taken. Returns the name.
    pub fn register(&mut self, name: &str, alternative: String, record: Record) -> String {
        let name = claim_name(name, Some(alternative), &mut self.names);
        self.records.insert(name.clone(), record);
        name
    }

    /// Reads the inputs of the new jobs. `prepare` is called with each job first.
    pub fn scan(&mut self, prepare: &mut dyn FnMut(&Job) -> anyhow::Result<()>) -> anyhow::Result<()> {
        for job in &self.jobs {
            let Some(record) = self.records.get_mut(&job.name).filter(|record| !record.is_scanned) else { continue };
            prepare(job)?;
            (record.print, record.definitions, record.is_scanned) =
                (self.fingerprints.of(job), job.definitions(), true);
        }
        Ok(())
    }

    /// Returns the names of the unrendered jobs that are selected.
    pub fn select(&self, is_selected: impl Fn(&Job, &Record) -> bool) -> HashSet<String> {
        let jobs = self.jobs.iter().filter(|job| self.records.get(&job.name).is_some_and(|it| is_selected(job, it)));
        jobs.map(|job| job.name.clone()).collect()
    }

    /// Runs the jobs with these names, and adds their results.
    pub async fn render(&mut self, names: &HashSet<String>, role: Role, workspace: &Workspace) -> anyhow::Result<()> {
        for (name, rendered) in self.run(names, role, workspace).await? {
            self.add_result(name, rendered);
        }
        Ok(())
    }

    /// Takes out the jobs with these names, and runs them.
    pub async fn run(
        &mut self,
        names: &HashSet<String>,
        role: Role,
        workspace: &Workspace,
    ) -> anyhow::Result<Vec<(String, Rendered)>> {
        let jobs = Vec::from_iter(self.jobs.extract_if(.., |job| names.contains(&job.name)));
        let count = jobs.iter().filter(|job| job.plain_files().is_none()).count();
        ensure!(
            count <= MAX_RENDERED,
            "found {count} releases, and the limit is {MAX_RENDERED}: name a subdirectory or an --environment, or exclude some"
        );
        let run = |job: Job| async move { Ok((job.name.clone(), job.run(role, workspace).await?)) }.boxed();
        tool::run_concurrently(jobs.into_iter().map(run).collect()).await.into_iter().collect()
    }

    /// Adds the result of the job `name`.
    pub fn add_result(&mut self, name: String, rendered: Rendered) {
        match rendered {
            Rendered::Target(target) => {
                let environment = self.records.get(&name).and_then(|record| record.environment.clone());
                let is_undeployed = self.records.get(&name).is_some_and(|record| record.is_undeployed);
                let lineage = self.owners.lineages.get(&name);
                let (owners, deployers) =
                    lineage.map(|it| (it.names.clone(), it.deployers.clone())).unwrap_or_default();
                self.targets.push(Target { name, environment, owners, deployers, is_undeployed, ..*target });
            }
            Rendered::Releases(releases) => {
                let mut record = self.records.get(&name).cloned().unwrap_or_default();
                record.environment.get_or_insert_with(|| name.clone());
                for target in releases {
                    let own = format!("{name} ({})", target.name);
                    let own = self.register(&own, own.clone(), record.clone());
                    self.targets.push(Target {
                        name: own,
                        environment: record.environment.clone(),
                        owners: vec![name.clone()],
                        ..target
                    });
                }
            }
            Rendered::NotInstalled(skipped) | Rendered::Skipped(skipped) => drop(self.unrendered.insert(name, skipped)),
            Rendered::Nothing => {}
        }
    }

    /// Returns the request whose search covers `directory`.
    pub fn request_for(&self, directory: &Path) -> Option<Arc<Request>> {
        let directory = paths::absolute(directory);
        let leaves_out =
            |request: &Request| request.left_out.iter().any(|it| directory.starts_with(paths::absolute(it)));
        self.found.searches.iter().find(|request| request.covers(&directory) && !leaves_out(request)).cloned()
    }

    /// Forgets the jobs and targets with these names.
    pub fn remove(&mut self, names: &HashSet<String>) {
        if names.is_empty() {
            return;
        }
        self.jobs.retain(|job| !names.contains(&job.name));
        self.targets.retain(|target| !names.contains(&target.name));
        self.owners.origins.retain(|origin| !names.contains(&origin.target));
        for name in names {
            self.unrendered.remove(name);
            self.records.remove(name);
            self.names.remove(name);
            self.owners.lineages.remove(name);
        }
    }

    /// Forgets the selected charts, overlays and plain files of the search.
    pub fn remove_found(&mut self, is_selected: impl Fn(&Path, &Record, &Owners) -> bool) {
        let is_dropped =
            |record: &Record| record.found_at.as_ref().is_some_and(|it| is_selected(it, record, &self.owners));
        let mut names: HashSet<String> =
            self.records.iter().filter(|it| is_dropped(it.1)).map(|it| it.0.clone()).collect();
        for target in self.targets.iter_mut().filter(|target| target.is_plain() && target.owners.is_empty()) {
            let Some(record) = self.records.get(&target.name) else { continue };
            let is_dropped = |file: &String| {
                self.found.plain_files.get(file).is_some_and(|it| is_selected(it, record, &self.owners))
            };
            let had_files = target.all_documents().next().is_some() || !target.errors.is_empty();
            target.documents.retain(|document| !is_dropped(&document.file));
            target.delegated.retain(|document| !is_dropped(&document.file));
            target.errors.retain(|error| !is_dropped(&error.location.file));
            let is_empty = target.all_documents().next().is_none() && target.errors.is_empty();
            names.extend((had_files && is_empty).then(|| target.name.clone()));
        }
        self.remove(&names);
    }

    /// Gives each of the [rival roots](Owners::rival_roots) an environment of its own.
    pub fn separate_clusters(&mut self) {
        for (root, shared) in self.owners.rival_roots() {
            let file = root.holder.file_name().unwrap_or_default().display();
            let own = Some(format!("{shared} ({file}: {})", root.owner.name));
            for (name, lineage) in &mut self.owners.lineages {
                if lineage.root == root && lineage.environment.as_ref() == Some(&shared) {
                    let record = self.records.get_mut(name).map(|it| &mut it.environment);
                    let target = self.targets.iter_mut().find(|it| it.name == *name).map(|it| &mut it.environment);
                    record
                        .into_iter()
                        .chain(target)
                        .chain([&mut lineage.environment])
                        .for_each(|it| it.clone_from(&own));
                }
            }
        }
    }

    /// Fails if the user has selected an environment that the version lacks.
    pub fn check_selection(&self) -> anyhow::Result<()> {
        let owned = || self.owners.lineages.values().map(|lineage| &lineage.environment);
        for name in &self.settings.environments {
            let mut all = self.records.values().map(|record| &record.environment).chain(owned()).flatten();
            ensure!(all.any(|it| it == name), "there is no environment {name:?}; list them with --environments");
        }
        Ok(())
    }

    /// Sets the deploy tool of each target that is not a chart.
    pub fn assign_tools(&mut self) -> Vec<gitops::UntestedSync> {
        let others = Vec::from_iter(self.records.values().filter_map(|record| record.found_at.clone()));
        let requests = self.records.iter().map(|(name, record)| (name.clone(), Arc::clone(&record.request))).collect();
        let untested = gitops::infer_tools(&mut self.targets, &requests, &others);
        for target in self
            .targets
            .iter_mut()
            .filter(|it| it.is_helmfile_release() || !matches!(it.kind, TargetKind::Chart { .. }))
        {
            target.tool = requests.get(&target.name).and_then(|request| request.tool).unwrap_or(target.tool);
        }
        for target in &mut self.targets {
            let is_named = requests.get(&target.name).is_some_and(|request| request.tool.is_some());
            target.is_tool_stated = is_named || !target.owners.is_empty();
        }
        untested
    }

    /// Records a [`FileUse`] for each source file of a target, and for each skipped file.
    pub fn record_targets(&mut self) {
        for target in &self.targets {
            target
                .source_files()
                .iter()
                .for_each(|file| self.files.record(Path::new(file), FileUse::read_by(&target.name)));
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
            target.assumptions.extend(target.is_undeployed.then(|| "it is deployed alone, and by hand".to_owned()));
        }
        self.unrendered.retain(|name, _| !self.records.get(name).is_some_and(Record::is_optional));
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
        let inputs = self.records.values().flat_map(|record| record.files().chain(record.generator.clone()));
        let inputs = inputs.chain(self.found.plain_files.into_values()).collect();
        let Self { targets, skipped, files, .. } = self;
        Discovery { targets, skipped, files, inputs, base, secrets: Vec::new(), workspace }
    }
}
