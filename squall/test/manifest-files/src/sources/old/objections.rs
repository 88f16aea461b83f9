//! Finds the [objections](Objection) that take both versions to see, and drops those that the old version has too.

use std::collections::{BTreeSet, HashMap, HashSet};

use super::pairing::{Pair, Previous, TargetKey};
use crate::deploy_tool::Program;
use crate::operators;
use crate::sources::contents::Contents;
use crate::sources::identity::have_same_objects;
use crate::sources::kustomize::OverlayFiles;
use crate::sources::version::Version;
use crate::sources::{helm, paths, prerequisites};
use crate::target::{Disposal, Input, Objection, ObjectionKind, Target, may_share_cluster};

/// The identities of the old version's objections, each with its environment.
pub type Lasting = Vec<(Option<String>, String)>;

/// Adds the objections that compare all changed targets of two versions. Returns those of the old version.
pub async fn raise(new: &mut Version, old: &mut Version, twins: &HashMap<String, String>) -> Lasting {
    prerequisites::check(new, Some(old));
    prerequisites::check(old, None);
    let old_twins: HashSet<&String> = twins.values().collect();
    let earlier = old.targets.iter().filter(|it| !old_twins.contains(&it.name));
    let selectors =
        earlier.filter_map(overlay_files).flat_map(|it| it.targeted_patches()).map(|it| it.selector).collect();
    let options: BTreeSet<&str> = old.targets.iter().flat_map(|target| target.build_options.clone()).collect();
    leave_departed_releases(new, &mut old.targets);
    let mut changed =
        Vec::from_iter(new.targets.iter_mut().filter(|it| !twins.contains_key(&it.name) && it.errors.is_empty()));
    unmatched_patches(&mut changed, &selectors).await;
    for target in changed {
        let seals = operators::unreadable_seals(target, &old.targets);
        let options =
            Vec::from_iter(target.build_options.difference(&options).filter_map(|option| new_option(target, option)));
        target.objections.extend(seals.into_iter().chain(options));
    }
    let environments = HashSet::<_>::from_iter(new.records.values().filter_map(|record| record.environment.as_ref()));
    let mut lasting = Lasting::new();
    for Target { environment, objections, .. } in &mut old.targets {
        // An environment that is gone may have been renamed.
        let environment = environment.as_ref().filter(|name| environments.contains(name));
        lasting.extend(objections.drain(..).map(|objection| (environment.cloned(), objection.identity())));
    }
    lasting
}

/// Adds the objections to one pair, whose targets have borrowed what they need. Keeps only those that are new in its environment.
pub fn settle(Pair { new, previous }: &mut Pair, version: &Version, lasting: &Lasting) {
    let near = lasting.iter().filter(|(it, _)| may_share_cluster(it.as_ref(), new.environment.as_ref()));
    new.objections.retain(|objection| near.clone().all(|(_, identity)| *identity != objection.identity()));
    let Previous::Known(old) = previous else {
        return new.objections.iter_mut().for_each(|objection| objection.is_error = false);
    };
    if !have_same_objects(new, old) {
        let unlisted = version.undeployed.iter().flat_map(|it| it.unlisted.needed_by(new, Some(old)));
        let added = Vec::from_iter(unlisted.chain(unversioned_chart(new, old)));
        new.objections.extend(added);
    }
}

fn overlay_files(target: &Target) -> Option<OverlayFiles> {
    if let Input::Overlay(directory) = &target.input { Some(OverlayFiles::new(directory, target)) } else { None }
}

/// Reports each new selector of a patch that selects nothing in any of the targets that use it.
async fn unmatched_patches(targets: &mut [&mut Target], old_selectors: &HashSet<String>) {
    let (mut matched, mut unmatched) = (HashSet::new(), Vec::new());
    for (index, target) in targets.iter_mut().enumerate() {
        let Some(files) = overlay_files(target) else { continue };
        let patches = files.targeted_patches();
        if patches.iter().all(|patch| old_selectors.contains(&patch.selector)) {
            continue;
        }
        let results = files.probe(&patches).await.unwrap_or_else(|error| {
            target.assumptions.push(format!("each new patch selects an object: {error:#}"));
            vec![true; patches.len()]
        });
        for (patch, selects) in patches.into_iter().zip(results).filter(|(it, _)| !old_selectors.contains(&it.selector))
        {
            match selects || target.unknown.iter().any(|part| patch.may_select(part)) {
                true => drop(matched.insert(patch.selector)),
                false => unmatched.push((index, patch)),
            }
        }
    }
    for (index, patch) in unmatched.into_iter().filter(|(_, patch)| !matched.contains(&patch.selector)) {
        targets[index].objections.push(patch.objection());
    }
}

/// Flux has no options for kustomize. Other tools may have been given them.
fn new_option(target: &Target, option: &str) -> Option<Objection> {
    let location = paths::first_line(&overlay_files(target)?.file);
    let objection = |message| Objection::at(ObjectionKind::Refused, location, message);
    Some(match target.tool.program {
        Program::Flux => objection(format!("kustomize builds this only with {option}, which Flux does not offer")),
        Program::Argocd | Program::Helm | Program::Kubectl => {
            objection(format!("kustomize builds this only with {option}; check that your deploy tool passes it"))
                .into_advice()
        }
    })
}

/// A release that leaves a helmfile stays installed, and keeps its objects from any other release.
fn leave_departed_releases(new: &mut Version, old: &mut [Target]) {
    let installed = Vec::from_iter(
        new.targets.iter().filter(|it| it.is_helmfile_release()).map(|it| (it.kind.clone(), it.namespace.clone())),
    );
    for departed in old
        .iter_mut()
        .filter(|it| it.is_helmfile_release() && !installed.contains(&(it.kind.clone(), it.namespace.clone())))
    {
        departed.documents.iter_mut().for_each(|document| document.disposal = Some(Disposal::Orphaned));
        let owned: HashSet<_> = departed.ids().collect();
        let helmfile = |target: &Target| target.owners.first().map(|name| TargetKey::of(name));
        for target in new.targets.iter_mut().filter(|it| it.is_helmfile_release() && helmfile(it) == helmfile(departed))
        {
            let taken =
                target.documents.iter().find(|it| target.tool.manages(it) && owned.contains(&it.id(&target.namespace)));
            let message = format!(
                "Helm fails with \"invalid ownership metadata\", because the object belongs to {}\n\
                 A release that leaves a helmfile stays installed. Keep its name, or uninstall it first.",
                departed.name
            );
            target.objections.extend(taken.map(|it| Objection::to(ObjectionKind::Refused, it, "", message)));
        }
    }
}

/// See `ReconcileStrategy` in `api/v2/helmrelease_types.go` of fluxcd/helm-controller.
fn unversioned_chart(new: &Target, old: &Target) -> Option<Objection> {
    let (Input::Chart(after), Input::Chart(before)) = (&new.input, &old.input) else { return None };
    let release = after.release_object.as_ref().filter(|it| {
        after.path.is_dir() && it.has("/spec/chart/spec") && it.text("/spec/chart/spec/reconcileStrategy") != "Revision"
    })?;
    let (after, before) = (Contents::read_copy(&after.copy).ok()?, Contents::read_copy(&before.copy).ok()?);
    let version = |chart: &Contents| helm::parsed(chart, helm::CHART_FILE)["version"].clone();
    let message = "Flux does not deploy the edit of this chart, because its version stays the same\n\
                   Raise the version in Chart.yaml, or set `reconcileStrategy: Revision`.";
    (after.files != before.files && version(&after) == version(&before))
        .then(|| Objection::to(ObjectionKind::NotDeployed, release, "/spec/chart", message.to_owned()).into_advice())
}
