//! Objects that a deploy tool creates outside of a release, and that a later upgrade trips over.

use super::case::Case;
use crate::escape::shell_word;
use crate::finding::Finding;
use crate::model::{items, text};
use crate::rule::Rule;
use crate::target::TargetKind;
use crate::upgrade::needs;
use crate::upgrade::release::Item;
use crate::versions::DeployTool;

/// Reports the objects that move from a hook or from the directory `crds` into the release. They share one finding.
pub fn foreign_objects(case: &Case<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let tool = transition.tool;
    let is_foreign = |new: &&Item<'_>| {
        let mut old = transition.old.definitions(&new.key);
        old.retain(|old| old.document.lender.is_none());
        let is_adoptable =
            |old: &&Item<'_>| tool.manages(old) || !old.annotation("meta.helm.sh/release-name").is_empty();
        tool.manages(new) && old.iter().any(|old| tool.leaves_in_place(old)) && !old.iter().any(is_adoptable)
    };
    let mut foreign = transition.new.items().filter(is_foreign);
    let Some(first) = foreign.next().filter(|_| tool == DeployTool::Helm) else { return Vec::new() };
    let was_hook = transition.old.get(&first.key).is_some_and(|old| tool.is_hook(old));
    let origin = if was_hook { "as a hook" } else { "from the directory `crds`" };
    let message = format!("the upgrade fails: Helm created this object {origin}, and refuses to take it over");
    let target = &transition.new.model.target;
    let release = if let TargetKind::Chart { release } = &target.kind { release } else { "RELEASE" };
    let (object, release, namespace) =
        (first.key.kubectl_arguments(), shell_word(release), shell_word(&target.namespace));
    let text = format!(
        "Before the upgrade, run `kubectl label --overwrite {object} app.kubernetes.io/managed-by=Helm` and `kubectl \
         annotate {object} meta.helm.sh/release-name={release} meta.helm.sh/release-namespace={namespace}`."
    );
    let details = foreign.map(|other| format!("likewise {}", other.key)).collect();
    let finding = Finding { details, ..case.finding(Rule::HelmOwnership, first, "/metadata", None, message) };
    vec![finding.caused_by("foreign").with_decision(text, Vec::new())]
}

/// Reports the kinds and versions that only the new directory `crds` defines. They share one finding.
pub fn missing_definitions(case: &Case<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let is_installed = transition.old.items().next().is_some();
    let mut missing = Vec::new();
    for new in transition.new.items().filter(|new| is_installed && transition.tool.installs_once(new)) {
        let known = transition.old.get(&new.key).map(versions).unwrap_or_default();
        let kind = text(new.json(), "/spec/names/kind");
        for version in versions(new).into_iter().filter(|version| !known.contains(version)) {
            let user =
                transition.new.items().find(|one| one.key.kind == kind && one.document.text("/apiVersion") == version);
            missing.push((new, format!("{kind} {version}"), user));
        }
    }
    missing.sort_by_key(|(.., user)| user.is_none());
    let Some(((definition, name, user), others)) = missing.split_first() else { return Vec::new() };
    let problem = format!("Helm does not upgrade the directory `crds`, so the cluster lacks {name}");
    let message = match user {
        Some(user) => format!("the upgrade fails at {}: {problem}", user.key),
        None => problem,
    };
    let text = "Before the upgrade, run `helm show crds CHART | kubectl apply --server-side -f -`.";
    let details = others.iter().map(|(_, name, _)| format!("likewise {name}")).collect();
    let finding = Finding { details, ..case.finding(Rule::HelmOwnership, definition, "/spec/versions", None, message) };
    vec![finding.caused_by("definitions").advice_if(user.is_none()).with_decision(text, Vec::new())]
}

/// Returns the API versions that a definition serves.
fn versions(definition: &Item<'_>) -> Vec<String> {
    let json = definition.json();
    let listed = items(json, "/spec/versions").filter(|version| version["served"] != false);
    let names = listed.map(|version| text(version, "/name")).chain(json["spec"]["version"].as_str());
    names.map(|name| format!("{}/{name}", text(json, "/spec/group"))).collect()
}

/// Reports a hook that a workload depends on, and that the tool deletes as a part of the hook's life cycle.
pub fn short_lived_hooks(case: &Case<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let tool = transition.tool;
    let findings = transition.new.model.workloads.iter().enumerate().filter_map(|(index, workload)| {
        needs::of_workload(workload).iter().filter(|need| !need.is_optional).find_map(|need| {
            let [hook] = transition.new.definitions(&need.object)[..] else { return None };
            tool.stage(hook).filter(|_| tool.is_hook(hook))?;
            let name = &workload.object.name;
            let (rule, message) = if hook.key.is("PersistentVolumeClaim") && !tool.collides_with_old_hook(hook) {
                (
                    Rule::LostData,
                    format!("{} deletes this hook in each upgrade, and with it the data of {name}", tool.title()),
                )
            } else if !tool.leaves_in_place(hook) {
                (
                    Rule::RemovedConfig,
                    format!("{} deletes this hook after it has run, but the pods of {name} need it", tool.title()),
                )
            } else {
                return None;
            };
            let text = "Give the workload an ordinary object, or one that is a hook only at installation.";
            let finding = case.finding(rule, hook, "/metadata/annotations", Some(index), message);
            Some(finding.caused_by(hook.key.to_string()).with_decision(text, Vec::new()))
        })
    });
    findings.collect()
}
