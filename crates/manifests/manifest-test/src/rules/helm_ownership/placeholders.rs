//! Finds placeholders in a chart, such as an empty `caBundle`, that a program fills in after the installation. Helm
//! patches the live object with every field of the manifest, so an upgrade restores the placeholder.

use std::collections::BTreeSet;

use squall_manifest_files::config;
use squall_manifest_files::deploy_order::Stage;
use squall_manifest_model::knowledge::COMMANDS;

use super::declaration::RULE;
use crate::finding::Finding;
use crate::rules::upgrade_case::UpgradeCase;
use crate::upgrade::release::mentions;
use crate::upgrade::{Item, Transition};

/// A field whose content in a cluster probably differs from the manifest.
struct Placeholder {
    pointer: String,
    name: String,
    writer: String,
}

/// Reports the placeholders that the upgrade restores, once for each field name. The finding is only advice, because
/// the program may fill the field in again.
pub fn overwritten(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let (transition, tool) = (case.transition, case.transition.tool);
    let mut seen = BTreeSet::new();
    let updated = transition.applied().filter(|it| tool.is_helm() && transition.old.get(&it.key).is_some());
    let findings = updated.filter_map(|item| {
        let Placeholder { pointer, name, writer } = ca_bundle(item).or_else(|| entry(transition, item))?;
        let message = match tool.applies_server_side(item) && !tool.is_hook(item) {
            true => format!("the upgrade applies the placeholder `{name}` again, which conflicts with or replaces what {writer} has stored there"),
            false if is_refilled(transition, item) => return None,
            false => format!("the upgrade resets `{name}` to its placeholder, which erases what {writer} has stored there"),
        };
        let finding = case.finding(RULE, item, &pointer, None, message).caused_by(&name).recurring().advice_if(true);
        let text = "Keep the installed content with `lookup`. Removing the field from the template erases it one last time.";
        seen.insert(name).then(|| finding.with_decision(text, Vec::new()))
    });
    findings.collect()
}

/// Finds an empty `caBundle`. The apiserver needs a CA to call the Service of a webhook or an API, so some program must
/// fill the field in.
fn ca_bundle(item: &Item<'_>) -> Option<Placeholder> {
    let texts = item.group().ends_with(".k8s.io").then(|| config::texts(item))?;
    let (_, bundle) = texts.iter().find(|(path, text)| {
        let Some(parent) = path.strip_suffix("caBundle") else { return false };
        text.value.trim().is_empty()
            && texts.contains_key(&format!("{parent}service.name"))
            && texts.get("spec.insecureSkipTLSVerify").is_none_or(|it| it.value != "true")
    })?;
    let writer = "a Job or a controller".to_owned();
    Some(Placeholder { pointer: bundle.pointer.clone(), name: "caBundle".to_owned(), writer })
}

/// Finds a blank ConfigMap or Secret entry that a pod probably fills in. A pod counts as the writer only if it names or
/// mounts the object, and also has permission to update the object.
fn entry(transition: &Transition<'_>, item: &Item<'_>) -> Option<Placeholder> {
    let old = &transition.old;
    let is_blank = |text: &str| {
        let mut lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
        lines.all(|line| COMMANDS.placeholder_values.contains(&line.to_lowercase()))
    };
    let (name, pointer) = match item.data().texts().find(|(_, text)| is_blank(text)) {
        Some((key, _)) => (key, item.data_pointer(key)),
        None if item.is_null("/data") && !item.has("/stringData") => ("data", "/data".to_owned()),
        None => return None,
    };
    let is_all_blank = item.data().texts().all(|(_, text)| is_blank(&text));
    let writes = |pod: &&Item<'_>| {
        let is_named = || mentions(&old.instructions(pod), &item.key.name);
        // Skip a blank Secret that is named after its app. It usually holds optional settings, and is not a
        // placeholder.
        let is_empty_secret = || item.key.is("Secret") && is_all_blank && item.key.name != pod.key.name;
        let is_mounted = || pod.needs().iter().any(|it| it.object == item.key && it.pointer.contains("/volumes/"));
        old.may_update(pod, &item.key)
            && if pod.is_task() { is_named() } else { is_empty_secret() && (is_named() || is_mounted()) }
    };
    Some(Placeholder { pointer, name: name.to_owned(), writer: old.items().find(writes)?.key.to_string() })
}

/// Whether a later Job or Pod in the same upgrade mentions `item`. That Job or Pod probably fills the placeholder in
/// again.
fn is_refilled(transition: &Transition<'_>, item: &Item<'_>) -> bool {
    let tool = transition.tool;
    let runs_later = |task: &&Item<'_>| match tool.is_hook(task) {
        true => tool.stage(task) >= tool.stage(item),
        false => transition.old.get(&task.key).is_none_or(|old| old.expires()) && tool.stage(item) <= Some(Stage::MAIN),
    };
    let mut tasks = transition.applied().filter(|it| it.is_task()).filter(runs_later);
    tasks.any(|task| mentions(&transition.new.instructions(task), &item.key.name))
}
