//! Takes the manifests that nothing deploys out of a version, once its [owners](super::owners) are known.
//!
//! This happens only below a tested path that has roots, and only if those roots deploy files of this repository. In any
//! doubt, a manifest stays in the test. So does a workload that the tested change edits, because a script or another
//! repository may deploy it.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::{Path, PathBuf};

use super::gitops::OwnerKind;
use super::surroundings::Unlisted;
use super::version::{Record, Undeployed, Version};
use super::{appearance, generator, helm, markers, workload};
use crate::boundary;
use crate::files::FileUse;
use crate::target::Target;

const NOT_DEPLOYED: FileUse =
    FileUse::LeftOut("nothing deploys it; to test it anyway, name it or list it in squall.yaml");
const NOT_SELECTED: FileUse = FileUse::LeftOut("it is not in the selected environments");

/// Decides which of the found manifests stay in the test. All paths are canonical.
struct Survey {
    /// The tested directories whose manifests are deployed by owners.
    governed: Vec<PathBuf>,
    /// The paths on the command line and in `squall.yaml`.
    named: HashSet<PathBuf>,
    /// The overlays, charts and directories of plain files that someone applies by hand to set up Flux or Argo CD.
    bootstraps: HashSet<PathBuf>,
    uncertain: HashSet<PathBuf>,
}

/// The two versions of a change.
pub struct Change<'a> {
    pub old: &'a mut Version,
    /// Whether the change edits a file, which is given by its path in either version.
    pub edits: &'a dyn Fn(&Path) -> bool,
}

/// Sets [`Version::undeployed`], and keeps only the environments that the user has selected. The trees of owners must
/// be complete.
///
/// If one version keeps all its manifests, so does the other. An untouched file would otherwise look new or removed.
pub fn set_aside(new: &mut Version, change: Option<Change<'_>>) {
    let mut survey = Survey::of(new);
    let Some(Change { old, edits }) = change else { return apply(&survey, &HashSet::new(), new) };
    let mut old_survey = Survey::of(old);
    if survey.governed.is_empty() || old_survey.governed.is_empty() {
        (survey.governed, old_survey.governed) = (Vec::new(), Vec::new());
    }
    let [after, before] = [survey.idle_workloads(new), old_survey.idle_workloads(old)];
    let is_edited =
        |name: &String| [&after, &before].iter().filter_map(|it| it.get(name)).flatten().any(|it| edits(it));
    // A target that has lost its owner is removed, whatever else happens to its files.
    let kept =
        after.keys().filter(|name| is_edited(name) && !old.owners.lineages.contains_key(*name)).cloned().collect();
    apply(&survey, &kept, new);
    apply(&old_survey, &before.into_keys().filter(|name| kept.contains(name)).collect(), old);
}

/// `kept` has the names of the targets that stay although nothing deploys them.
fn apply(survey: &Survey, kept: &HashSet<String>, version: &mut Version) {
    version.separate_clusters();
    let installed: HashSet<PathBuf> =
        version.targets.iter().flat_map(|it| &it.installed_charts).map(|it| boundary::resolve(it)).collect();
    version.remove_found(|path, record, _| !record.is_named && path.ancestors().any(|it| installed.contains(it)));
    let mut undeployed = Undeployed { unlisted: survey.unlisted(version), ..Undeployed::default() };
    let kept_files = keep(kept, version);
    let is_idle = |path: &Path, record: &Record| !record.is_undeployed && survey.is_idle(path, record);
    for record in version.records.values() {
        if let Some(path) = record.found_at.as_ref().filter(|path| is_idle(path, record)) {
            undeployed.paths.insert(path.clone());
            let files =
                record.files().filter(|file| !helm::is_chart(path) || file.extension().is_none_or(|it| it != "md"));
            files.for_each(|file| version.files.insert(file, NOT_DEPLOYED));
        }
    }
    let is_left = |path: &Path| {
        !version.owners.is_deployed(path)
            && !path.ancestors().any(|it| installed.contains(it))
            && survey.is_undeployed(path)
            && !kept_files.contains(path)
    };
    let mut files = Vec::from_iter(version.found.plain_files.values().filter(|file| is_left(file)).cloned());
    version.skipped.retain(|skipped| {
        let file = Path::new(&skipped.location.file);
        let is_idle =
            file.is_file() && !file.is_symlink() && !generator::is_helmfile(file) && is_left(&boundary::resolve(file));
        files.extend(is_idle.then(|| boundary::resolve(file)));
        !is_idle
    });
    files.iter().for_each(|file| version.files.insert(file.clone(), NOT_DEPLOYED));
    undeployed.paths.extend(files);
    version.remove_found(|path, record, _| is_idle(path, record));
    version.remove(&version.owners.below(|root| undeployed.paths.contains(&root.holder)));
    version.undeployed = Some(undeployed);
    keep_selected(version);
    detach_lone_applications(version);
}

/// Gives each of these targets an environment of its own. Returns their plain files.
fn keep(names: &HashSet<String>, version: &mut Version) -> HashSet<PathBuf> {
    let environment = |name: &str| Some(format!("{name} (without an owner)"));
    for (name, record) in version.records.iter_mut().filter(|(name, _)| names.contains(*name)) {
        (record.is_undeployed, record.environment) = (true, environment(name));
    }
    let mut files = HashSet::new();
    for target in version.targets.iter_mut().filter(|target| names.contains(&target.name)) {
        (target.is_undeployed, target.environment) = (true, environment(&target.name));
        files.extend(target.source_files().iter().filter_map(|file| version.found.plain_files.get(*file)).cloned());
    }
    files
}

impl Survey {
    fn of(version: &Version) -> Self {
        let owners = &version.owners;
        let named: HashSet<PathBuf> =
            version.found.searches.iter().flat_map(|it| &it.paths).map(|it| boundary::resolve(it)).collect();
        let local =
            owners.origins.iter().filter(|it| it.directory.is_some()).filter_map(|it| owners.lineages.get(&it.target));
        let helmfiles = version.targets.iter().filter(|it| it.is_helmfile_release());
        let helmfiles = helmfiles.filter_map(|target| version.records.get(&target.name)?.found_at.as_ref());
        let roots = Vec::from_iter(
            local.filter(|it| it.root.owner.kind != "HelmRelease").map(|it| &it.root.holder).chain(helmfiles),
        );
        let has_roots = |path: &&PathBuf| roots.iter().any(|root| root.starts_with(path)) && !may_lack_owners(version);
        let uncertain = owners.uncertain.iter().filter(|(root, _)| !owners.is_superseded(root));
        Self {
            governed: named.iter().filter(has_roots).cloned().collect(),
            uncertain: uncertain.map(|(_, path)| path.clone()).collect(),
            bootstraps: bootstraps(version),
            named,
        }
    }

    /// Returns the files of each chart, overlay and group of manifests that may have a workload, but is not deployed.
    fn idle_workloads(&self, version: &Version) -> HashMap<String, Vec<PathBuf>> {
        let rendered = version.records.iter().filter(|(_, record)| {
            record.found_at.as_ref().is_some_and(|path| self.is_idle(path, record))
                && record.print.as_ref().is_some_and(|print| print.may_define_pods() && !print.may_define_syncs())
        });
        let mut all = HashMap::from_iter(rendered.map(|(name, record)| (name.clone(), record.files().collect())));
        for target in version.targets.iter().filter(|target| target.is_plain() && target.owners.is_empty()) {
            let files = target.source_files().into_iter().filter_map(|file| version.found.plain_files.get(file));
            let files = Vec::from_iter(files.cloned());
            let may_have_pods = target.documents.iter().any(workload::is_workload) || !target.errors.is_empty();
            if may_have_pods && !files.is_empty() && files.iter().all(|file| self.is_undeployed(file)) {
                all.insert(target.name.clone(), files);
            }
        }
        all
    }

    /// Returns the files that no tool applies.
    fn unlisted(&self, version: &Version) -> Unlisted {
        let is_idle = |record: &&Record| record.found_at.as_ref().is_some_and(|path| self.is_idle(path, record));
        let (idle, deployed): (Vec<&Record>, Vec<&Record>) = version.records.values().partition(is_idle);
        let overlays = idle.iter().filter(|it| it.found_at.as_ref().is_some_and(|path| !helm::is_chart(path)));
        let is_below_kustomization = |file: &Path| {
            let mut directories = file.ancestors().filter(|it| version.found.paths.contains(*it));
            !self.named.contains(file) && directories.any(Path::is_dir)
        };
        let plain = version.found.plain_files.values().filter(|file| {
            self.is_undeployed(file) || (version.owners.lineages.is_empty() && is_below_kustomization(file))
        });
        let mut files = BTreeSet::from_iter(overlays.flat_map(|record| record.files()).chain(plain.cloned()));
        if !files.is_empty() {
            let used = HashSet::<_>::from_iter(deployed.iter().flat_map(|record| record.files()));
            files.retain(|file| !used.contains(file) && !version.owners.is_deployed(file));
        }
        Unlisted::new(files, version.found.searches.first().cloned().unwrap_or_default())
    }

    fn is_idle(&self, path: &Path, record: &Record) -> bool {
        record.generator.is_none() && self.is_undeployed(path)
    }

    fn is_undeployed(&self, path: &Path) -> bool {
        let closest = path.ancestors().filter(|_| !self.governed.is_empty()).find(|it| self.named.contains(*it));
        closest.is_some_and(|named| named != path && self.governed.iter().any(|it| it == named))
            && !self.bootstraps.contains(path.parent().filter(|_| path.is_file()).unwrap_or(path))
            && !path.ancestors().any(|it| self.uncertain.contains(it))
    }
}

/// Returns whether something that may define owners could not be read.
pub fn may_lack_owners(version: &Version) -> bool {
    let broken = version.targets.iter().filter(|it| !it.errors.is_empty() && it.all_documents().next().is_none());
    let mut records =
        broken.map(|it| &it.name).chain(version.unrendered.keys()).filter_map(|name| version.records.get(name));
    records.any(|it| {
        it.generator.is_some() || (!it.is_optional() && it.print.as_ref().is_some_and(|it| it.may_define_syncs()))
    })
}

fn bootstraps(version: &Version) -> HashSet<PathBuf> {
    let mut paths = HashSet::new();
    for target in version.targets.iter().filter(|target| target.owners.is_empty()) {
        let found_at = version.records.get(&target.name).and_then(|record| record.found_at.clone());
        let has_releases = target.delegated.iter().any(|it| OwnerKind::of(it) == Some(OwnerKind::HelmRelease));
        let parts = target.all_documents().filter(|document| match OwnerKind::of(document) {
            Some(kind) => kind != OwnerKind::HelmRelease,
            None => !has_releases && document.group() == "source.toolkit.fluxcd.io",
        });
        let broken = target.errors.iter().map(|error| &error.location.file).filter(|file| is_broken_root(target, file));
        let directory = |file: &String| Some(version.found.plain_files.get(file)?.with_file_name(""));
        paths.extend(
            parts.map(|it| &it.file).chain(broken).filter_map(|file| found_at.clone().or_else(|| directory(file))),
        );
    }
    let has_sources =
        |record: &&Record| record.print.as_ref().is_some_and(|it| it.may_name_sources() && !it.may_define_releases());
    paths.extend(
        version
            .records
            .values()
            .filter(|it| it.found_at.is_some())
            .filter(has_sources)
            .filter_map(|it| it.found_at.clone()),
    );
    paths
}

fn is_broken_root(target: &Target, file: &str) -> bool {
    target.is_plain() && markers::mentions_syncs(&appearance::sample(Path::new(file)))
}

fn keep_selected(version: &mut Version) {
    let selected = &version.settings.environments;
    if selected.is_empty() {
        return;
    }
    let is_selected = |record: &Record| record.environment.as_ref().is_some_and(|it| selected.contains(it));
    let own = version.records.iter().filter(|(_, record)| is_selected(record)).map(|(name, _)| name);
    let parents: BTreeSet<&String> =
        own.filter_map(|name| version.owners.lineages.get(name)).flat_map(|it| &it.names).collect();
    // A root that cannot be read has no environment, but may be meant for a selected one.
    let has_errors = |name: &String| {
        version.targets.iter().any(|it| it.name == *name && it.environment.is_none() && !it.errors.is_empty())
    };
    let others =
        version.records.iter().filter(|(name, it)| !is_selected(it) && !parents.contains(name) && !has_errors(name));
    let names: HashSet<String> = others.map(|(name, _)| name.clone()).collect();
    names
        .iter()
        .flat_map(|name| version.records[name].files())
        .for_each(|file| version.files.insert(file, NOT_SELECTED));
    let files = version.targets.iter().filter(|it| names.contains(&it.name)).flat_map(Target::source_files);
    files.for_each(|file| version.files.record(Path::new(file), NOT_SELECTED));
    version.remove(&names);
}

/// Many teams keep each `Application` beside its manifests. A directory with only one therefore does not stand for a cluster.
fn detach_lone_applications(version: &mut Version) {
    let mut owners: HashMap<&String, HashSet<_>> = HashMap::new();
    for lineage in version.owners.lineages.values() {
        let Some(name) = &lineage.environment else { continue };
        owners.entry(name).or_default().extend(&lineage.owners);
    }
    let stated: HashSet<&String> =
        version.owners.lineages.values().filter(|it| it.is_environment_stated).flat_map(|it| &it.environment).collect();
    owners
        .retain(|name, all| !stated.contains(name) && all.len() == 1 && all.iter().all(|it| it.kind == "Application"));
    let records = version.records.values_mut().map(|record| &mut record.environment);
    for environment in records.chain(version.targets.iter_mut().map(|target| &mut target.environment)) {
        environment.take_if(|name| owners.contains_key(&*name));
    }
}
