//! The rule `helm-ownership`.

use crate::check::Check;
use crate::finding::Finding;
use crate::rule::{Declaration, Proof, Rule};
use crate::rules::detector::Detector;
use crate::rules::upgrade_case::UpgradeCase;
use crate::upgrade::release::Item;
use squall_manifest_files::deploy_tool::DeployTool;
use squall_manifest_files::target::TargetKind;
use squall_manifest_model::KindDefinition;
use squall_objects::escape::shell_word;

pub const RULE: Rule = Rule(&Declaration {
    id: "helm-ownership",
    problem: "An upgrade depends on an object that Helm does not manage.",
    remedy: "Apply or adopt the object with kubectl before the upgrade.",
    page: include_str!("page.md"),
    checks: &[Check::Upgrade],
    proof: Proof::Manifests,
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Upgrade(foreign_objects), Detector::Upgrade(missing_definitions)];

/// Reports the objects that move from a hook or from the directory `crds` into the release. They share one finding.
fn foreign_objects(case: &UpgradeCase<'_>) -> Vec<Finding> {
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
    let finding = Finding { details, ..case.finding(RULE, first, "/metadata", None, message) };
    vec![finding.caused_by("foreign").with_decision(text, Vec::new())]
}

/// Reports the kinds and versions that only the new directory `crds` defines. They share one finding.
fn missing_definitions(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let is_installed = transition.old.items().next().is_some();
    let mut missing = Vec::new();
    for new in transition.new.items().filter(|new| is_installed && transition.tool.installs_once(new)) {
        let Some(KindDefinition { kind, api_versions }) = new.content.definition() else { continue };
        let known = transition.old.get(&new.key).and_then(|old| old.content.definition());
        for version in api_versions.iter().filter(|version| known.is_none_or(|old| !old.api_versions.contains(version)))
        {
            let user =
                transition.new.items().find(|one| one.key.kind == *kind && one.document.text("/apiVersion") == version);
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
    let finding = Finding { details, ..case.finding(RULE, definition, "/spec/versions", None, message) };
    vec![finding.caused_by("definitions").advice_if(user.is_none()).with_decision(text, Vec::new())]
}
