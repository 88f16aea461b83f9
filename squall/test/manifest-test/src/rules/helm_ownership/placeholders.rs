//! Finds an empty `caBundle` in a chart, which a program fills in after the installation. Helm
//! patches the live object with every field of the manifest, so an upgrade restores the placeholder.

use squall_manifest_files::config;
use squall_manifest_files::deploy_order::Stage;

use super::declaration::RULE;
use crate::finding::Finding;
use crate::rules::upgrade_case::UpgradeCase;
use crate::upgrade::{Item, Transition};

/// Reports the first placeholder that the upgrade restores. The finding is only advice, because
/// the program may fill the field in again.
pub fn overwritten(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let (transition, tool) = (case.transition, case.transition.tool);

    let updated = transition.applied().filter(|it| tool.is_helm() && transition.old.get(&it.key).is_some());
    let findings = updated.filter_map(|item| {
        let pointer = empty_bundle(item)?;
        let message = match tool.applies_server_side(item) && !tool.is_hook(item) {
            true => "the upgrade applies the placeholder `caBundle` again, which conflicts with or replaces what a Job or a controller has stored there",
            false if is_refilled(transition, item) => return None,
            false => "the upgrade resets `caBundle` to its placeholder, which erases what a Job or a controller has stored there",
        };
        let finding = case.finding(RULE, item, &pointer, None, message.to_owned()).caused_by("caBundle").recurring().advice_if(true);
        let text = "Keep the installed content with `lookup`. Removing the field from the template erases it one last time.";
        Some(finding.with_decision(text, Vec::new()))
    });
    findings.take(1).collect()
}

/// Returns the pointer of an empty `caBundle`. The apiserver needs a CA to call the Service of a webhook or an API, so some
/// program must fill the field in.
fn empty_bundle(item: &Item<'_>) -> Option<String> {
    let texts = item.group().ends_with(".k8s.io").then(|| config::texts(item))?;
    let (_, bundle) = texts.iter().find(|(path, text)| {
        let Some(parent) = path.strip_suffix("caBundle") else { return false };
        text.value.trim().is_empty()
            && texts.contains_key(&format!("{parent}service.name"))
            && texts.get("spec.insecureSkipTLSVerify").is_none_or(|it| it.value != "true")
    })?;
    Some(bundle.pointer.clone())
}

/// Whether the upgrade runs a Job or a Pod after it has applied `item`. That may fill the placeholder in again.
fn is_refilled(transition: &Transition<'_>, item: &Item<'_>) -> bool {
    let tool = transition.tool;
    let runs_later = |task: &Item<'_>| match tool.is_hook(task) {
        true => tool.stage(task) >= tool.stage(item),
        false => transition.old.get(&task.key).is_none_or(|old| old.expires()) && tool.stage(item) <= Some(Stage::MAIN),
    };
    transition.applied().any(|it| it.is_task() && runs_later(it))
}
