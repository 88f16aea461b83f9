//! Finds the owners that cannot sync because of another object: a Flux object whose `dependsOn` is never satisfied, and an
//! `Application` that its `AppProject` restricts.

use std::collections::{HashMap, HashSet};

use serde_json::Value;
use squall_objects::ObjectId;

use super::gitops::{self, OwnerKind};
use super::undeployed::may_lack_owners;
use super::version::Version;
use super::workload::items;
use crate::target::{Document, Objection, ObjectionKind, Target, may_share_cluster};

/// The title of the object that `flux bootstrap` creates.
const BOOTSTRAP: &str = "Kustomization flux-system";

/// An object, and the index of the target that defines it.
type Placed<'a> = (usize, &'a Document);

/// The Flux `Kustomization` and `HelmRelease` objects of a version, by title.
struct FluxObjects<'a> {
    targets: &'a [Target],
    by_title: HashMap<String, Vec<Placed<'a>>>,
}

/// Adds the objections to the targets of a version. `old` is the version that it replaces.
pub fn check(version: &mut Version, old: Option<&Version>) {
    let found = [unsatisfied_dependencies(version, old), denials(version)].concat();
    for (index, objection) in found {
        version.targets[index].objections.push(objection);
    }
}

/// Returns the unrendered jobs that a change to a `HelmRelease` or an `AppProject` may keep from syncing.
pub fn affected_jobs(new: &Version, old: &Version) -> HashSet<String> {
    let [after, before] = [new, old].map(|version| {
        let all = placed(&version.targets).map(|(_, it)| it).filter(|it| it.kind() == "HelmRelease");
        HashSet::<_>::from_iter(all.map(|it| (it.id(""), it.json["spec"]["dependsOn"].to_string())))
    });
    let has_new_order = after != before;
    let old_projects = Vec::from_iter(projects(old).map(|(_, it)| &it.json));
    let changed = Vec::from_iter(projects(new).filter(|(_, it)| !old_projects.contains(&&it.json)));
    let restricted =
        new.owners.origins.iter().filter(|it| changed.iter().any(|one| it.spec["project"] == one.1.name()));
    let restricted = HashSet::<_>::from_iter(restricted.map(|origin| &origin.target));
    new.select(|job, record| {
        restricted.contains(&job.name)
            || (has_new_order && record.print.as_ref().is_some_and(|print| print.may_define_dependents()))
    })
}

fn placed(targets: &[Target]) -> impl Iterator<Item = Placed<'_>> {
    targets.iter().enumerate().flat_map(|(index, target)| target.all_documents().map(move |it| (index, it)))
}

fn projects(version: &Version) -> impl Iterator<Item = Placed<'_>> {
    placed(&version.targets).filter(|(_, it)| it.kind() == "AppProject" && it.group() == "argoproj.io")
}

/// Follows `checkDependencies` in `internal/controller/kustomization_controller.go` of fluxcd/kustomize-controller.
fn unsatisfied_dependencies(version: &Version, old: Option<&Version>) -> Vec<(usize, Objection)> {
    let (objects, former) = (FluxObjects::of(&version.targets), old.map(|old| FluxObjects::of(&old.targets)));
    // Another repository may define what this one does not, unless Flux starts from this one and all of it was read.
    let is_complete = objects.by_title.contains_key(BOOTSTRAP)
        && !may_lack_owners(version)
        && version.records.values().all(|it| it.unresolved.is_empty());
    let may_be_unrendered = |name: &str| {
        let jobs = version.jobs.iter().map(|job| &job.name).chain(version.unrendered.keys());
        let prints = jobs.filter_map(|job| version.records.get(job)?.print.as_ref());
        prints.filter(|print| print.may_define_releases()).any(|print| print.names(name))
    };
    let mut found = Vec::new();
    for (index, document) in placed(&version.targets).filter(|(_, it)| is_flux_owner(it)) {
        let environment = objects.environment(index);
        for reference in items(&document.json, "/spec/dependsOn") {
            let name = reference["name"].as_str().unwrap_or_default();
            let title = format!("{} {name}", document.kind());
            let (problem, is_error) = match objects.resolve(environment, document, reference) {
                Some(dependency) if objects.waits_for(dependency, document) => {
                    ("is part of a cycle in `dependsOn`", true)
                }
                None if !(name.contains('$') || (document.kind() == "HelmRelease" && may_be_unrendered(name))) => {
                    let existed = former.as_ref().and_then(|it| it.resolve(environment, document, reference)).is_some();
                    match is_complete || existed {
                        true => ("does not exist", true),
                        false => ("does not exist, unless another repository defines it", false),
                    }
                }
                Some(_) | None => continue,
            };
            let message = format!(
                "Flux waits forever for {title}, which {problem}\n{} has it in `dependsOn`, and is never applied again.",
                document.title()
            );
            let objection = Objection::at(ObjectionKind::Refused, document.location("/spec/dependsOn"), message);
            found.push((index, Objection { is_error, ..objection }));
        }
    }
    found
}

fn is_flux_owner(document: &Document) -> bool {
    matches!(OwnerKind::of(document), Some(OwnerKind::HelmRelease | OwnerKind::Kustomization))
}

impl<'a> FluxObjects<'a> {
    fn of(targets: &'a [Target]) -> Self {
        let mut by_title: HashMap<_, Vec<_>> = HashMap::new();
        placed(targets)
            .filter(|(_, it)| is_flux_owner(it))
            .for_each(|it| by_title.entry(it.1.title()).or_default().push(it));
        Self { targets, by_title }
    }

    fn environment(&self, index: usize) -> Option<&'a String> {
        self.targets[index].environment.as_ref()
    }

    /// Returns the object that an entry of `dependsOn` means. Environments that are named after directories may be one cluster,
    /// unless both define the dependent.
    fn resolve(&self, own: Option<&String>, dependent: &Document, reference: &Value) -> Option<Placed<'a>> {
        let environment = |index: usize| self.environment(index);
        let namespace = reference["namespace"].as_str().unwrap_or(dependent.namespace_or(""));
        let all = self.by_title.get(&format!("{} {}", dependent.kind(), reference["name"].as_str()?))?;
        let named = all.iter().filter(|(_, it)| namespace.is_empty() || it.namespace_or(namespace) == namespace);
        let twins = self.by_title.get(&dependent.title())?;
        let near = named.clone().find(|(other, _)| may_share_cluster(environment(*other), own));
        near.or_else(|| {
            named.clone().find(|(other, _)| twins.iter().all(|it| environment(it.0) != environment(*other)))
        })
        .copied()
    }

    /// Whether `start` is `goal`, or depends on it through any chain.
    fn waits_for(&self, start: Placed<'a>, goal: &Document) -> bool {
        let (mut pending, mut visited) = (vec![start], HashSet::new());
        while let Some((index, document)) = pending.pop() {
            if visited.insert(std::ptr::from_ref(document)) {
                let references = items(&document.json, "/spec/dependsOn").iter();
                pending.extend(references.filter_map(|it| self.resolve(self.environment(index), document, it)));
            }
        }
        visited.contains(&std::ptr::from_ref(goal))
    }
}

/// Returns what the `AppProject` objects in the manifests forbid. If several could apply to an `Application`, all must agree.
fn denials(version: &Version) -> Vec<(usize, Objection)> {
    let projects = Vec::from_iter(projects(version));
    let indexes = HashMap::<&String, usize>::from_iter(version.targets.iter().map(|target| &target.name).zip(0..));
    let mut deployed: HashMap<(&String, &ObjectId), Vec<&Target>> = HashMap::new();
    for origin in version.owners.origins.iter().filter(|_| !projects.is_empty()) {
        let target = indexes.get(&origin.target).map(|index| &version.targets[*index]);
        deployed.entry((&origin.parent, &origin.owner)).or_default().extend(target);
    }
    let mut found = Vec::new();
    for (index, application) in
        placed(&version.targets).filter(|it| OwnerKind::of(it.1) == Some(OwnerKind::Application))
    {
        let (holder, id) = (&version.targets[index], application.id(""));
        let targets = deployed.get(&(&holder.name, &id)).map(Vec::as_slice).unwrap_or_default();
        let own = projects.iter().filter(|(other, project)| {
            project.name() == application.text("/spec/project")
                && may_share_cluster(version.targets[*other].environment.as_ref(), holder.environment.as_ref())
        });
        let reasons = Vec::from_iter(own.map(|(_, project)| gitops::denials(project, application, targets)));
        for reason in reasons.first().into_iter().flatten().filter(|it| reasons.iter().all(|all| all.contains(*it))) {
            let message =
                format!("Argo CD does not sync it: its project {} {reason}", application.text("/spec/project"));
            found.push((index, Objection::to(ObjectionKind::Refused, application, "/spec/project", message)));
        }
    }
    found
}
