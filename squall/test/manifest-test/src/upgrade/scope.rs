//! Pairs the workloads of two versions of the manifests, and chooses which workloads to test after a change.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use squall_collections::CollectMap;
use squall_manifest_files::target::{OtherVersion, Target};
use squall_manifest_model::{Context, Model, Upgrade, Workload, repository_name};
use squall_objects::ObjectId;

use super::difference::{has_same_field, is_unchanged};
use super::needs;
use super::release::Release;
use super::transition::Transition;

/// An object of these kinds affects a workload only through a reference or a selector.
const LOCAL_KINDS: [&str; 10] = [
    "ConfigMap",
    "CronJob",
    "DaemonSet",
    "Deployment",
    "HorizontalPodAutoscaler",
    "Job",
    "PersistentVolumeClaim",
    "Secret",
    "ServiceAccount",
    "StatefulSet",
];

/// Builds the model of a target, with the upgrade from or to its other version.
#[must_use]
pub fn model_of(target: Target, context: &Context) -> Model {
    let mut model = Model::new(target, context);
    attach(&mut model, context);
    model
}

/// Sets `model.upgrade`, if the manifests have another version to compare with.
pub fn attach(model: &mut Model, context: &Context) {
    model.upgrade = paired(model, context);
    model.confirm_with_old_version();
    let Some(transition) = Transition::of(model) else { return };
    let affected = affected_workloads(&transition);
    let title = |index: usize| model.workloads[index].title.clone();
    let unaffected = (0..model.workloads.len()).filter(|index| !affected.contains(index)).map(title).collect();
    let upgraded = transition.pairs().filter(|(index, old, new)| {
        // If only the chart's version numbers change, and all names and selectors stay, the check `rollout` already
        // covers the upgrade.
        let is_news = !transition.is_version_bump || changes_structure(&transition, old, new);
        affected.contains(index) && is_news && old.hang().is_none()
    });
    let upgraded: BTreeSet<String> = upgraded.map(|(index, ..)| title(index)).collect();
    let can_roll_back =
        !transition.is_version_bump && transition.rejections.is_empty() && transition.reversed().rejections.is_empty();
    model.upgrade = model.upgrade.take().map(|upgrade| Upgrade { unaffected, upgraded, can_roll_back, ..upgrade });
}

/// Like [`attach`], but for a model with fixes applied. `fixed` gets the same checks as `original`, so that the results
/// are comparable.
pub fn attach_like(fixed: &mut Model, original: &Model, context: &Context) {
    fixed.upgrade = original.upgrade.clone().and_then(|upgrade| match &fixed.target.other_version {
        Some(OtherVersion::Next(_)) if upgrade.upgraded.is_empty() => None,
        Some(OtherVersion::Next(_)) => Some(Upgrade { other: paired(fixed, context)?.other, ..upgrade }),
        Some(OtherVersion::Previous(_) | OtherVersion::Running(_)) | None => Some(upgrade),
    });
    fixed.confirm_with_old_version();
}

/// Builds the model of the version that `model` is compared with. Each workload of that version gets the title of its
/// counterpart in `model`, so that the checks treat the old and the new pods as one workload.
fn paired(model: &Model, context: &Context) -> Option<Upgrade> {
    let version = model.target.other_version.as_ref()?;
    let (OtherVersion::Previous(target) | OtherVersion::Running(target) | OtherVersion::Next(target)) = version;
    let mut other = Model::new(Target::clone(target), context);
    let predecessors: BTreeMap<usize, usize> = match version {
        OtherVersion::Next(_) if other.workloads.len() != model.workloads.len() => return None,
        OtherVersion::Next(_) => (0..model.workloads.len()).map(|index| (index, index)).collect_map(),
        OtherVersion::Previous(_) | OtherVersion::Running(_) => {
            predecessors(&Release::new(&other), &Release::new(model))
        }
    };
    for (index, workload) in other.workloads.iter_mut().enumerate() {
        workload.spec_mut().title = format!("{}-removed-{index}", workload.title);
    }
    for (new, old) in &predecessors {
        other.workloads[*old].spec_mut().title.clone_from(&model.workloads[*new].title);
    }
    Some(Upgrade { other: Arc::new(other), predecessors, ..Upgrade::default() })
}

/// Pairs each new workload with its old version. A workload without an old version is paired with the most similar
/// removed workload.
fn predecessors(old: &Release<'_>, new: &Release<'_>) -> BTreeMap<usize, usize> {
    let mut pairs = BTreeMap::new();
    let mut candidates = Vec::new();
    for (new_index, after) in new.model.workloads.iter().enumerate() {
        let key = &new.of(after).key;
        let is_added = old.get(key).is_none();
        for (old_index, before) in old.model.workloads.iter().enumerate() {
            let old_key = &old.of(before).key;
            if old_key == key {
                pairs.insert(new_index, old_index);
            } else if is_added && old_key.namespace == key.namespace && new.get(old_key).is_none() {
                let service = |model: &Model, workload: &Workload| {
                    workload.entry.as_ref().map(|entry| model.services[entry.service].object.name.clone())
                };
                let (old_main, new_main) = (before.container(), after.container());
                let has_same_arguments = (&old_main.command, &old_main.args) == (&new_main.command, &new_main.args);
                // A worker is a workload without a Service or a disk. Different workers of an app often share one
                // image, so pair two workers by image only if their arguments match too.
                let is_worker = before.services.is_empty() && before.placement.disks.is_empty();
                let similarity = [
                    old_key.name == key.name,
                    before.entry.is_some() && service(old.model, before) == service(new.model, after),
                    repository_name(&old_main.image) == repository_name(&new_main.image)
                        && (has_same_arguments || !is_worker),
                ];

                candidates.extend(similarity.contains(&true).then_some((
                    similarity,
                    has_same_arguments,
                    new_index,
                    old_index,
                )));
            }
        }
    }
    candidates.sort_unstable();
    let mut taken = BTreeSet::new();
    for (.., new_index, old_index) in candidates.into_iter().rev() {
        if !pairs.contains_key(&new_index) && taken.insert(old_index) {
            pairs.insert(new_index, old_index);
        }
    }
    pairs
}

/// Returns the indexes of the new workloads that the change can affect.
fn affected_workloads(transition: &Transition<'_>) -> BTreeSet<usize> {
    let Transition { old, new, .. } = transition;
    let all = 0..new.model.workloads.len();
    let is_changed = |key: &&ObjectId| !is_unchanged(old.get(key), new.get(key));
    let changed: BTreeSet<&ObjectId> =
        old.items().chain(new.items()).map(|item| &item.key).filter(is_changed).collect();
    // If no object has changed, the change must be in a setting outside the manifests, so test every workload.
    if transition.is_version_bump || changed.is_empty() {
        return all.collect();
    }
    let related = |index: usize| {
        let mut keys = related_objects(new, &new.model.workloads[index]);
        keys.extend(transition.predecessor(index).into_iter().flat_map(|workload| related_objects(old, workload)));
        keys
    };
    let related: Vec<BTreeSet<ObjectId>> = all.clone().map(related).collect();
    let explained: BTreeSet<&ObjectId> = related.iter().flatten().collect();
    // Only the check `application` makes calls to other targets.
    let is_callee = |key: &ObjectId| new.get(key).or(old.get(key)).is_some_and(|item| item.is_callee());
    let global = changed
        .iter()
        .filter(|key| !is_callee(key) && !explained.contains(*key) && !LOCAL_KINDS.iter().any(|kind| key.is(kind)));
    let namespaces: BTreeSet<&str> = global.map(|key| key.namespace.as_str()).collect();
    all.filter(|index| {
        let workload = &new.model.workloads[*index];
        transition.predecessor(*index).is_none_or(|before| !has_same_field(&before.object, &workload.object, ""))
            || related[*index].iter().any(|key| changed.contains(key))
            || transition.recreated.contains(&new.of(workload).key)
            || namespaces.contains("")
            || namespaces.contains(workload.object.namespace.as_str())
            || new.model.quota_namespaces.contains(&workload.object.namespace)
            || workload.services.iter().any(|service| new.model.services[*service].selects_untested)
            // Always test a workload that runs the user's real program, because the manifests do not show whether the
            // program has changed.
            || workload.program().is_some()
    })
    .collect()
}

/// Returns the objects that decide how a workload behaves in the checks.
fn related_objects(release: &Release<'_>, workload: &Workload) -> BTreeSet<ObjectId> {
    let model = release.model;
    let services = workload.services.iter().map(|index| &model.services[*index]);
    let budgets = workload.budgets.iter().map(|index| &model.budgets[*index]);
    let peers = (services.clone().flat_map(|service| &service.workloads))
        .chain(budgets.clone().flat_map(|budget| &budget.workloads));
    let documents = [workload.object.document]
        .into_iter()
        .chain(services.map(|service| service.object.document))
        .chain(budgets.map(|budget| budget.object.document))
        .chain(peers.map(|peer| model.workloads[*peer].object.document))
        .chain(workload.autoscaler.as_ref().map(|autoscaler| autoscaler.document))
        .chain(workload.edge.as_ref().and_then(|edge| edge.route_document));
    let needed = needs::of_workload(workload).into_iter().map(|need| need.object);
    documents.map(|document| release.item(document).key.clone()).chain(needed).collect()
}

/// Whether the upgrade is more than an ordinary rollout: the workload is renamed or recreated, its update is rejected,
/// or one of its Services changes.
fn changes_structure(transition: &Transition<'_>, old: &Workload, new: &Workload) -> bool {
    let before = old.services.iter().map(|index| &transition.old.model.services[*index].object);
    let after = new.services.iter().map(|index| &transition.new.model.services[*index].object);
    let key = &transition.new.of(new).key;
    *key != transition.old.of(old).key
        || transition.rejections.contains_key(key)
        || transition.recreated.contains(key)
        || before.len() != after.len()
        || before.zip(after).any(|(old, new)| !has_same_field(old, new, "/spec"))
}

#[cfg(test)]
mod tests {
    use squall_manifest_files::deploy_tool::DeployTool;
    use squall_manifest_model::Evidence;

    use crate::fixtures::{GOOD, upgraded};

    #[test]
    fn old_version_confirms_guesses_about_the_same_program() {
        let unprobed = |image: &str| {
            let lines = GOOD.lines().filter(|line| !line.contains("Probe") && !line.contains("containerPort"));
            lines.collect::<Vec<_>>().join("\n").replace("replicas: 3", "replicas: 1").replace("shop/web:1", image)
        };
        for (image, expected) in [("shop/web:2", Evidence::OldVersion), ("shop/other:1", Evidence::Guessed)] {
            let model = upgraded(GOOD, &unprobed(image), DeployTool::default());
            let profile = &model.workloads[0].profile;
            assert_eq!([profile.allows_second_pod.evidence, profile.listens.as_ref().unwrap().evidence], [expected; 2]);
        }
    }
}
