//! Adds the targets of owners to a version, in place of the files, overlays and charts that those owners deploy.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::fingerprint::Fingerprint;
use super::gitops::{self, Catalog, OwnerKind, Roots, Scope};
use super::job::{Job, Source};
use super::owners::{Lineage, Origin, Root};
use super::rendered::Rendered;
use super::request::Request;
use super::version::{Naming, Record, Version};
use super::workspace::Workspace;
use super::{helm, paths};
use crate::boundary;
use crate::target::{DEFAULT_NAMESPACE, Deployer, Document, Input, Target};

/// Owners that are nested more deeply are reported as not tested.
const MAX_DEPTH: usize = 12;

/// The indexes of a target in its version, and of an owner in that target.
#[derive(Clone, Copy)]
pub struct Place {
    pub target: usize,
    pub document: usize,
}

/// An owner with what it deploys.
struct Adoptee {
    object: Document,
    /// The name of the target that defines the owner.
    parent: String,
    namespace: String,
    request: Arc<Request>,
    lineage: Lineage,
    /// Each job, without a name yet, and the canonical paths that it deploys.
    parts: Vec<(Job, Vec<PathBuf>)>,
    /// The directories that the owner may deploy if its parts are incomplete.
    possible: Vec<PathBuf>,
}

/// Reads the owners at `places`, and moves them to [`Target::delegated`].
pub async fn adopt(
    version: &mut Version,
    places: &[Place],
    own_sources: &HashSet<String>,
    naming: Naming<'_>,
    workspace: &Workspace,
) {
    let mut adoptees = Vec::new();
    let mut seen = HashSet::new();
    let all = read_all(version, places, own_sources, naming);
    for group in all.chunk_by(|one, other| one.0.target == other.0.target) {
        let (resolved, unresolved): (Vec<_>, Vec<_>) = group.iter().map(|(_, it)| it).partition(|it| it.is_resolved());
        let target = &mut version.targets[group[0].0.target];
        let resolved: HashSet<_> = resolved.iter().map(|it| it.object.id("")).collect();
        target.delegate(|document| OwnerKind::of(document).is_some() && resolved.contains(&document.id("")));
        let record = version.records.entry(target.name.clone()).or_default();
        record.unresolved.extend(unresolved.iter().map(|it| it.object.id("")));
        // The other objects of a root's target are in the same cluster as the root.
        let local =
            group.iter().map(|(_, it)| it).filter(|it| it.is_resolved() && gitops::destination(&it.object).is_none());
        let environments = BTreeSet::from_iter(local.filter_map(|it| it.lineage.environment.clone()));
        if target.environment.is_none() && environments.len() == 1 {
            target.environment = environments.into_iter().next();
            record.environment.clone_from(&target.environment);
        }
    }
    for (place, adoptee) in all {
        // Several groups of plain manifests may have the same file.
        let target = &version.targets[place.target];
        let is_repeated =
            target.is_plain() && target.owners.is_empty() && !seen.insert(Arc::clone(&adoptee.lineage.root));
        if !is_repeated
            && !version.owners.close_cycle(&adoptee.parent, &adoptee.lineage)
            && (target.owners.is_empty() || version.owners.visit(&adoptee.object, &adoptee.lineage))
        {
            adoptee.parts.iter().for_each(|(_, paths)| version.owners.cover(&adoptee.lineage.root, paths));
            adoptees.push(adoptee);
        }
    }
    // A chart that the user names is also tested without its owners.
    version.remove_found(|path, record, owners| owners.is_deployed(path) && !(record.is_named && helm::is_chart(path)));
    version.remove(&version.owners.below(|root| version.owners.is_superseded(root)));
    adoptees.retain(|it| !version.owners.is_superseded(&it.lineage.root));
    let mut uses: HashMap<PathBuf, usize> = HashMap::new();
    let directories = adoptees.iter().flat_map(|it| &it.parts).filter_map(|(job, _)| verbatim_directory(job));
    directories.for_each(|directory| *uses.entry(directory.to_owned()).or_default() += 1);
    for mut adoptee in adoptees {
        if adoptee.is_set() && adoptee.is_resolved() {
            adoptee.expand(version, workspace).await;
        }
        adoptee.queue(version, &uses, naming);
    }
}

fn read_all(
    version: &Version,
    places: &[Place],
    own_sources: &HashSet<String>,
    naming: Naming<'_>,
) -> Vec<(Place, Adoptee)> {
    let catalog = Catalog::new(&version.targets, &version.remotes);
    let mut all = Vec::new();
    for group in places.chunk_by(|one, other| one.target == other.target) {
        let target = &version.targets[group[0].target];
        let Some(record) = version.records.get(&target.name) else { continue };
        let scope = Scope { catalog: &catalog, target, roots: Roots::of(&record.request), own_sources };
        // The values that Squall chose for the parent's chart do not apply to what the owners in that chart deploy.
        let mut request = Arc::clone(&record.request);
        if request.helm.are_values_found {
            let helm = &mut Arc::make_mut(&mut request).helm;
            (helm.values, helm.are_values_found) = (Vec::new(), false);
        }
        for place in group {
            let object = &target.documents[place.document];
            let mut adoptee = Adoptee {
                object: object.clone(),
                parent: target.name.clone(),
                namespace: target.namespace.clone(),
                request: Arc::clone(&request),
                lineage: lineage(object, target, record, version, naming),
                parts: Vec::new(),
                possible: Vec::new(),
            };
            adoptee.read_parts(&scope, version);
            all.push((*place, adoptee));
        }
    }
    all
}

/// A root is named after the directory, overlay or chart that defines it, and so is the cluster that it is applied to. A
/// `HelmRelease` alone says nothing about that cluster.
fn lineage(owner: &Document, parent: &Target, record: &Record, version: &Version, naming: Naming<'_>) -> Lineage {
    let mut lineage = version.owners.lineages.get(&parent.name).cloned().unwrap_or_else(|| {
        let file = Path::new(&owner.file);
        let (holder, name) = match &record.found_at {
            Some(path) => (path.clone(), parent.name.clone()),
            None => (boundary::resolve(file), naming(&paths::display(&file.with_file_name("")))),
        };
        let stated =
            record.request.environment.clone().or_else(|| record.found_at.as_ref().and(record.environment.clone()));
        let environment = stated.or_else(|| (OwnerKind::of(owner) != Some(OwnerKind::HelmRelease)).then_some(name));
        Lineage {
            root: Arc::new(Root { holder, owner: owner.id("") }),
            owners: Vec::new(),
            names: Vec::new(),
            deployers: Vec::new(),
            environment,
            is_environment_stated: record.request.environment.is_some(),
        }
    });
    lineage.environment = gitops::destination(owner).map(str::to_owned).or(lineage.environment);
    lineage.is_environment_stated |= gitops::destination(owner).is_some();
    lineage.owners.push(owner.id(""));
    lineage.names.extend([parent.name.clone(), gitops::release_name(&parent.name, owner)]);
    lineage
}

/// Returns the directory of a job that applies it without any settings.
fn verbatim_directory(job: &Job) -> Option<&Path> {
    let Source::Build(build) = &job.source else { return None };
    build.synced.customization.is_empty().then_some(&build.synced.path)
}

impl Adoptee {
    fn is_set(&self) -> bool {
        OwnerKind::of(&self.object) == Some(OwnerKind::ApplicationSet)
    }

    fn is_resolved(&self) -> bool {
        !self.parts.is_empty() || (self.is_set() && self.lineage.owners.len() <= MAX_DEPTH)
    }

    fn read_parts(&mut self, scope: &Scope<'_>, version: &Version) {
        let job = |source, request: &Arc<Request>| Job::new(String::new(), source, request);
        let mut jobs =
            Vec::from_iter(gitops::refusal(&self.object, scope).map(|it| job(Source::Refused(it), &self.request)));
        let mut is_complete = false;
        if jobs.is_empty() && self.lineage.owners.len() <= MAX_DEPTH {
            let releases = gitops::releases(&self.object, scope);
            is_complete = releases.iter().all(|release| release.installation.is_ok());
            jobs.extend(releases.into_iter().map(|release| job(Source::Release(Box::new(release)), &self.request)));
            for synced in gitops::synced_directories(&self.object, scope) {
                let Some(request) = version.request_for(&synced.path) else {
                    // An overlay outside the tested paths may have its bases inside them.
                    let builds = synced.into_builds(&self.request, &version.found.paths, &version.overlays).into_iter();
                    self.possible
                        .extend(builds.flat_map(|it| job(Source::Build(Box::new(it)), &self.request).deployed_paths()));
                    continue;
                };
                let builds = synced.into_builds(&request, &version.found.paths, &version.overlays);
                jobs.extend(builds.into_iter().map(|build| job(Source::Build(Box::new(build)), &request)));
            }
        }
        if !is_complete || jobs.is_empty() {
            self.possible.extend(gitops::possible_directories(&self.object, scope));
        }
        self.parts.extend(jobs.into_iter().map(|job| {
            let paths = job.deployed_paths();
            (job, paths)
        }));
    }

    /// Adds a target with the `Application` objects of an `ApplicationSet`.
    async fn expand(&mut self, version: &mut Version, workspace: &Workspace) {
        let mut record = Record { request: Arc::clone(&self.request), ..Record::default() };
        let expanded = gitops::expand(&self.object, &self.request, workspace, &mut record.definitions).await;
        record.print = Some(Fingerprint::of_expansion(
            &self.object,
            &record.definitions,
            expanded.as_ref().ok(),
            &self.request.boundary,
        ));
        record.definitions.push(PathBuf::from(&self.object.file));
        let name = self.register(&gitops::release_name(&self.parent, &self.object), None, &[], record, version);
        self.possible.retain(|_| !expanded.as_ref().is_ok_and(|target| target.errors.is_empty()));
        let rendered = match expanded {
            Ok(it) => {
                Rendered::Target(Box::new(Target { namespace: self.namespace.clone(), input: Input::Generated, ..it }))
            }
            Err(error) => Rendered::Skipped(gitops::skipped(&self.object, &self.parent, format!("{error:#}"))),
        };
        version.add_result(name, rendered);
    }

    /// Names the jobs, and adds them. A directory that only one owner applies, and without settings, is known by its path.
    fn queue(mut self, version: &mut Version, uses: &HashMap<PathBuf, usize>, naming: Naming<'_>) {
        let root = &self.lineage.root;
        version.owners.uncertain.extend(self.possible.iter().map(|path| (Arc::clone(root), boundary::resolve(path))));
        let has_several = self.parts.len() > 1;
        for (job, paths) in std::mem::take(&mut self.parts) {
            let mut name = gitops::release_name(&self.parent, &self.object);
            if let Some(directory) = verbatim_directory(&job) {
                let path = naming(&paths::display(directory));
                if uses.get(directory) == Some(&1) && !version.records.contains_key(&path) {
                    name = path;
                } else if has_several {
                    name = format!("{name} ({path})");
                }
            }
            let record = Record { request: Arc::clone(&job.request), ..Record::default() };
            let directory =
                if let Source::Build(build) = &job.source { Some(&*build.synced.path) } else { job.local_chart() };
            let name = self.register(&name, directory, &paths, record, version);
            version.jobs.push(Job { name, ..job });
        }
    }

    /// Registers a target that consists of the canonical `paths`, and returns its name.
    fn register(
        &self,
        name: &str,
        directory: Option<&Path>,
        paths: &[PathBuf],
        record: Record,
        version: &mut Version,
    ) -> String {
        let record = Record { environment: self.lineage.environment.clone(), ..record };
        let id = self.object.id(DEFAULT_NAMESPACE);
        let qualified =
            format!("{} ({} in {})", self.parent, self.object.title(), self.object.namespace_or(DEFAULT_NAMESPACE));
        let name = version.register(name, qualified, record);
        let (target, directory) = (name.clone(), directory.map(Path::to_owned));
        version.owners.origins.push(Origin {
            target,
            parent: self.parent.clone(),
            owner: self.object.id(""),
            spec: self.object.json["spec"].clone(),
            directory,
        });
        let sources = paths.iter().filter_map(|path| version.found.names.get(path)).flatten().cloned().collect();
        let mut lineage = self.lineage.clone();
        lineage.deployers.push(Arc::new(Deployer { id, parent: self.parent.clone(), sources }));
        version.owners.lineages.insert(name.clone(), lineage);
        name
    }
}
