//! The rule `stale-config`.

use crate::check::Check;
use crate::finding::Finding;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::detector::Detector;
use crate::rules::upgrade_case::{UpgradeCase, changes_after, describe_changes};
use crate::upgrade::difference::changed_fields;
use crate::upgrade::is_restarted_otherwise;
use crate::upgrade::needs::{self, Need};
use crate::upgrade::release::Item;
use crate::upgrade::transition::Transition;
use squall_manifest_files::target::TargetKind;
use squall_manifest_model::Workload;
use squall_manifest_model::knowledge::COMMANDS;

pub const RULE: Rule = Rule(&Declaration {
    id: "stale-config",
    problem: "An upgrade changes a ConfigMap or a Secret, but restarts no pod that reads it.",
    remedy: "Change the pod template together with the configuration.",
    page: include_str!("page.md"),
    checks: &[Check::Upgrade],
    proof: Proof::Manifests,
    properties: &[Property::Harms(Harm::StuckRelease), Property::OnlyDelays],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[
    Detector::Upgrade(stale),
    Detector::Upgrade(early_hooks),
    Detector::Upgrade(not_applied),
    Detector::Upgrade(frozen_hooks),
];

/// Reports each workload that keeps its pods although its configuration changes.
fn stale(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let findings = transition.pairs().filter(|_| !transition.is_version_bump).filter_map(|(index, old, workload)| {
        let is_rolled = transition.replaces_pods(old, workload);
        let reloads = reloads_files(workload);
        let needs = needs::of_workload(workload);
        let missed = needs.iter().filter(|need| !is_rolled || changes_after(transition, &need.object, workload));
        let relevant = missed.filter(|need| need.reaches_containers() && (need.is_read_once || !reloads));
        let changed = relevant.filter_map(|need| Some((need, changed_entry(transition, need)?)));
        let (need, entry) = changed.min_by_key(|(need, entry)| (!entry.is_in_both, !need.is_read_once))?;
        if is_restarted_otherwise(transition.new.of(workload), workload) {
            return None;
        }
        let ChangedEntry { item, key, is_in_both } = entry;
        let change = if is_in_both { "changes" } else { "is added or removed" };
        let exception = if need.is_read_once { "" } else { " unless the app reads its files again" };
        let message = format!(
            "`{key}` {change}, but nothing restarts the pods of {} afterwards, so they do not notice{exception}",
            workload.object.name
        );
        let finding = case.finding(RULE, item, &item.data_pointer(key), Some(index), message);
        let text = match is_rolled {
            true => "Move it to the sync wave of the workload, or to an earlier one.",
            false => restart_advice(&transition.new.model.target.kind),
        };
        let is_certain = need.is_read_once && is_in_both;
        Some(finding.caused_by(item.key.to_string()).advice_if(!is_certain).with_decision(text, Vec::new()))
    });
    findings.collect()
}

/// Reports each deploy hook, such as a migration Job, that runs before its configuration is updated. If a hook cannot
/// start at all, the rule `blocked-upgrade` reports it.
fn early_hooks(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let (transition, tool) = (case.transition, case.transition.tool);
    let is_tested = !transition.is_version_bump && !transition.fails;
    let hooks = transition.new.items().filter(|item| is_tested && item.is_task() && tool.is_hook(item));
    let findings = hooks.filter_map(|hook| {
        let stage = tool.stage(hook)?;
        let is_later =
            |need: &&Need| transition.new.definitions(&need.object).iter().all(|it| tool.stage(it) > Some(stage));
        let needs = hook.needs();
        let ChangedEntry { item, key, .. } =
            needs.iter().filter(is_later).find_map(|need| changed_entry(transition, need))?;
        let message = format!("`{key}` changes only after the hook {} has run with the old content", hook.key.name);
        let finding = case.finding(RULE, item, &item.data_pointer(key), None, message).caused_by(hook.key.to_string());
        Some(finding.advice_if(true).with_decision("Give the hook a copy of its own, as an earlier hook.", Vec::new()))
    });
    findings.collect()
}

/// Reports a changed ConfigMap or Secret that is an install-only Helm hook. An upgrade skips such a hook, so the pods
/// read the old content.
fn not_applied(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let is_skipped = |it: &&Item<'_>| {
        transition
            .new
            .definitions(&it.key)
            .iter()
            .all(|it| transition.tool.is_hook(it) && transition.tool.stage(it).is_none())
    };
    let findings =
        transition.new.items().filter(|it| !transition.is_version_bump && is_skipped(it)).filter_map(|new| {
            let before = Some(transition.old.get(&new.key)?.data()).filter(|data| !data.is_empty())?;
            let needs =
                Vec::from_iter(transition.applied().flat_map(Item::needs).filter(|need| need.object == new.key));
            // Skip a key that a pod names but the old object lacks. The rule `removed-config` reports that key.
            let is_read = |key: &str| {
                needs.iter().any(|need| need.key.as_deref().is_none_or(|it| it == key && before.contains_key(key)))
            };
            let (key, _) = new
                .data()
                .texts()
                .find(|(key, text)| before.get(key).and_then(|it| it.text()).as_ref() != Some(text) && is_read(key))?;
            let message = format!(
                "`{key}` is new or changed, but only an installation applies this hook, so the pods get the old content"
            );
            let finding = case.finding(RULE, new, &new.data_pointer(key), None, message).caused_by("hook");
            Some(finding.advice_if(true).with_decision("Make it a `pre-upgrade` hook too.", Vec::new()))
        });
    findings.collect()
}

/// Reports a change to an install-only Helm hook, such as a Deployment or a Role. An upgrade skips the hook, so the
/// cluster keeps the old version.
fn frozen_hooks(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let (transition, tool) = (case.transition, case.transition.tool);
    let is_frozen = |it: &Item<'_>| {
        tool.is_hook(it)
            && tool.stage(it).is_none()
            && tool.installation_stage(it).is_some()
            && tool.leaves_in_place(it)
    };
    let hooks = transition.new.items().filter(|it| !transition.is_version_bump && !it.is_task());
    let findings =
        hooks.filter(|it| transition.new.definitions(&it.key).into_iter().all(is_frozen)).filter_map(|new| {
            let old = transition.old.get(&new.key).filter(|old| is_frozen(old) && !old.is_from_cluster())?;
            let mut changes = ["/spec", "/rules", "/subjects"].map(|field| changed_fields(old, new, field)).concat();
            changes.retain(|pointer| !pointer.contains("/metadata/"));
            let message = "only an installation applies this hook, so the upgrade leaves out its changes".to_owned();
            let finding = case.finding(RULE, new, changes.first()?, None, message).caused_by("hook").advice_if(true);
            let text = "Apply the changes with kubectl, or make it an ordinary object and let Helm take it over.";
            Some(Finding { details: describe_changes(old, new, &changes), ..finding }.with_decision(text, Vec::new()))
        });
    findings.collect()
}

/// A changed entry of a ConfigMap or a Secret.
struct ChangedEntry<'a> {
    item: &'a Item<'a>,
    key: &'a str,
    /// Whether both versions have the key. An added or removed key is often harmless: it may be unused in this release,
    /// and needed only by the next or the previous one.
    is_in_both: bool,
}

/// Returns a changed entry that a pod reads.
fn changed_entry<'a>(transition: &'a Transition<'_>, need: &Need) -> Option<ChangedEntry<'a>> {
    let (old, new) = (transition.old.get(&need.object)?, transition.new.get(&need.object)?);
    let (before, after) = (old.data(), new.data());
    let is_unknown = (old.key.is("Secret") && before.is_empty()) || (old.is_from_cluster() && after.is_empty());
    if is_unknown || transition.rejections.contains_key(&new.key) || transition.tool.stage(new).is_none() {
        return None;
    }
    let keys = after.keys().chain(before.keys()).filter(|key| need.key.as_deref().is_none_or(|read| read == *key));
    let keys = keys.filter(|key| new.regenerated.iter().all(|other| other != key));
    let changed = keys.filter(|key| before.get(key).map(|it| &it.written) != after.get(key).map(|it| &it.written));
    let entries = changed.map(|key| ChangedEntry {
        item: new,
        key,
        is_in_both: before.contains_key(key) && after.contains_key(key),
    });
    // A value that moves between `stringData` and `data` changes its encoding, so the old and the new text cannot be
    // compared.
    let is_comparable =
        |entry: &ChangedEntry<'_>| !entry.is_in_both || old.data_pointer(entry.key) == new.data_pointer(entry.key);
    entries.filter(is_comparable).min_by_key(|entry| !entry.is_in_both)
}

/// Whether a sidecar or a flag suggests that the app reloads its files.
fn reloads_files(workload: &Workload) -> bool {
    // Match whole words, so that `--preload` is not taken for `reload`. Also exclude `--no-reload`.
    let suggests_it = |text: &String| {
        let words: Vec<&str> = text.split(|c: char| !c.is_ascii_alphanumeric()).collect();
        words.iter().any(|word| COMMANDS.reload_words.contains(word))
            && !words.contains(&"no")
            && !text.ends_with("=false")
    };
    workload
        .running_containers()
        .any(|container| [&container.name, &container.image].into_iter().chain(&container.args).any(suggests_it))
}

const fn restart_advice(kind: &TargetKind) -> &'static str {
    match kind {
        TargetKind::Chart { .. } => {
            "Give the pod template an annotation with the `sha256sum` of this template, so that each change rolls the \
             pods. Until then, run `kubectl rollout restart` after the upgrade."
        }
        TargetKind::Kustomization => {
            "Create it with a `configMapGenerator` or a `secretGenerator`, whose name suffix rolls the pods on each \
             change. Until then, run `kubectl rollout restart` after the upgrade."
        }
        TargetKind::Manifests => {
            "Change an annotation of the pod template in the same release, or run `kubectl rollout restart` after it."
        }
    }
}
