//! Finds deleted objects that no pod spec requires, but that the new version evidently still needs.

use squall_manifest_files::config;

use super::declaration::RULE;
use crate::finding::Finding;
use crate::rules::upgrade_case::UpgradeCase;
use crate::upgrade::{Fate, Item, Transition};

/// Other rules report the deletion of these kinds.
const KINDS_WITH_DATA: [&str; 4] =
    ["CustomResourceDefinition", "Namespace", "PersistentVolume", "PersistentVolumeClaim"];

/// Reports each deleted object that still seems to be needed. The finding is advice, because a program may create the
/// object again.
pub fn deleted(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let is_unreferenced = |old: &&Item<'_>| {
        old.pods().is_none()
            && !KINDS_WITH_DATA.contains(&old.kind())
            && transition.applied().flat_map(Item::needs).all(|need| need.object != old.key || need.is_optional)
    };
    let deleted = transition.old.items().filter(|old| transition.fate(old) == Fate::Deleted).filter(is_unreferenced);
    let findings = deleted.filter_map(|old| {
        let (reason, text) = match transition.new.get(&old.key) {
            // A Job that runs only at installation may have its own accounts and roles. Those objects are deleted on
            // purpose.
            Some(new) if new.is_install_only && new.data().is_empty() => return None,
            Some(new) if !transition.tool.leaves_in_place(new) => return None,
            Some(new) if new.is_install_only => (
                "because the chart renders it only in an installation".to_owned(),
                "Render it in upgrades too, and keep its content with `lookup`.",
            ),
            Some(_) => (
                "because it becomes a hook and so leaves the release".to_owned(),
                "Release it with `helm.sh/resource-policy: keep` first, and make it a hook afterwards.",
            ),
            None => {
                (format!("but {} still names it", naming_field(transition, old)?), "Keep it, or change that field.")
            }
        };
        let finding = case.finding(RULE, old, "/metadata/name", None, format!("{} it, {reason}", case.deletes(old)));
        Some(finding.caused_by(old.key.to_string()).advice_if(true).with_decision(text, Vec::new()))
    });
    findings.collect()
}

/// Describes a field, a variable or a flag that refers to the object `old`.
///
/// An example is `--tls-secret=web-tls`. The setting's name contains the object's kind, and the setting's value is the
/// object's name.
fn naming_field(transition: &Transition<'_>, old: &Item<'_>) -> Option<String> {
    if !(old.key.is("Secret") || old.key.is("ConfigMap")) || transition.new.generates_secret(&old.key) {
        return None;
    }
    let kind = old.kind().to_lowercase();
    let mut users = transition.applied().filter(|it| !it.is_task() && it.key.namespace == old.key.namespace);
    users.find_map(|user| {
        let mut texts = config::texts(user).into_iter().filter(|(_, text)| text.value.contains(&old.key.name));
        let (path, _) = texts.find(|(path, text)| {
            config::settings(&text.value).iter().any(|(name, value)| {
                value.rsplit('/').next() == Some(&old.key.name)
                    && format!("{path}{name}").to_lowercase().replace(['-', '_'], "").contains(&kind)
            })
        })?;
        // Report nothing if the pod spec marks the object as optional. Every reference here is optional, because
        // `deleted` skips the objects that a pod spec requires.
        let is_optional = user.needs().iter().any(|need| need.object == old.key && need.reaches_containers());
        (!is_optional).then(|| format!("`{path}` of {}", user.key))
    })
}
