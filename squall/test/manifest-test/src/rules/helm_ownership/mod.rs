//! The rule `helm-ownership`.

mod declaration;
mod placeholders;
mod suspects;

pub use self::declaration::RULE;
use crate::finding::Finding;
use crate::rules::detector::Detector;
use crate::rules::upgrade_case::UpgradeCase;
use crate::upgrade::deploy::{Deploy, Obstacle};
use squall_collections::Order;
use squall_manifest_files::deploy_tool::Settings;
use squall_manifest_files::target::{Input, TargetKind};
use squall_manifest_model::KindDefinition;
use squall_objects::escape::shell_word;

pub const DETECTORS: &[Detector] = &[
    Detector::Upgrade(foreign_objects),
    Detector::Upgrade(missing_definitions),
    Detector::Upgrade(same_release),
    Detector::Upgrade(placeholders::overwritten),
    Detector::Upgrade(suspects::existing_objects),
    Detector::Upgrade(suspects::removed_apis),
];

/// Reports the objects that Helm refuses to take over. In the old chart, such an object is a Helm hook or is in the
/// directory `crds`. In the new chart, it is an ordinary object. All of these objects share one finding.
fn foreign_objects(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let later = || Some(case.if_upgraded_before(foreign(case, &case.transition.after_earlier_upgrade())?));
    Vec::from_iter(foreign(case, case.transition).or_else(later))
}

fn foreign(case: &UpgradeCase<'_>, deploy: &Deploy) -> Option<Finding> {
    let transition = case.transition;
    let tool = transition.tool;
    let foreign = deploy.obstacles.iter().filter(|(_, obstacle)| matches!(obstacle, Obstacle::Foreign));
    let mut foreign = foreign.map(|(index, _)| transition.new.item(*index));
    let first = foreign.next()?;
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
    Some(finding.caused_by("foreign").with_decision(text, Vec::new()))
}

/// Reports the objects that Helm cannot add because of another object in the same upgrade. An example is a custom
/// object that is added together with its CRD.
fn same_release(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let obstacles = transition.obstacles.iter().filter(|_| transition.old.items().next().is_some());
    let findings = obstacles.filter_map(|(index, obstacle)| {
        let item = transition.new.item(*index);
        let is_in_crds = || {
            let mut definitions = transition.new.kind_definitions().filter(|it| transition.tool.installs_once(it));
            definitions.any(|it| it.content.definition().is_some_and(|it| it.kind == item.key.kind))
        };
        let (problem, text) = match obstacle {
            Obstacle::Unrecorded if transition.new.repeats(transition.tool, &item.key) => {
                ("the chart adds this object twice", "Remove one of the definitions.")
            }
            Obstacle::Unrecorded => (
                "a hook creates this object first, and Helm does not take it over",
                "Give the hook another name, or the deletion policy `hook-succeeded`.",
            ),
            Obstacle::UnknownKind if !is_in_crds() => (
                "Helm needs the definition of this kind before it applies anything",
                "Use two releases: add the definition in this one, and the object in the next.",
            ),
            Obstacle::UnknownKind | Obstacle::Invalid | Obstacle::Foreign | Obstacle::Exists | Obstacle::Lacks(_) => {
                return None;
            }
        };
        let finding = case.finding(RULE, item, "/kind", None, format!("the upgrade fails: {problem}"));
        Some(finding.caused_by("order").advice_if(has_several_releases(case)).with_decision(text, Vec::new()))
    });
    findings.collect()
}

/// Whether the manifests may belong to several Helm releases, as with helmfile. One release may then install the CRD
/// that a later release needs.
fn has_several_releases(case: &UpgradeCase<'_>) -> bool {
    matches!(case.transition.new.model.target.input, Input::Generated)
}

/// Reports the kinds and versions that the new chart adds to its directory `crds`, all in one finding. Helm does not
/// upgrade that directory.
fn missing_definitions(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let is_installed = transition.old.items().next().is_some();
    let mut missing = Vec::new();
    for new in transition.new.items().filter(|new| is_installed && transition.tool.installs_once(new)) {
        let Some(KindDefinition { kind, api_versions }) = new.content.definition() else { continue };
        let known = transition.old.get(&new.key).and_then(|old| old.content.definition());
        if known.is_none() && transition.tool.has(Settings::CREATE_DEFINITIONS) {
            continue;
        }
        for version in api_versions.iter().filter(|version| known.is_none_or(|old| !old.api_versions.contains(version)))
        {
            let user =
                transition.new.items().find(|one| one.key.kind == *kind && one.document.text("/apiVersion") == version);
            missing.push((new, format!("{kind} {version}"), user));
        }
    }
    missing.order_by_key(|(.., user)| user.is_none());
    let Some(((definition, name, user), others)) = missing.split_first() else { return Vec::new() };
    let problem = format!("Helm does not upgrade the directory `crds`, so the cluster lacks {name}");
    let message = match user {
        Some(user) => format!("the upgrade fails at {}: {problem}", user.key),
        None => problem,
    };
    let text = "Before the upgrade, run `helm show crds CHART | kubectl apply --server-side -f -`.";
    let details = others.iter().map(|(_, name, _)| format!("likewise {name}")).collect();
    let finding = Finding { details, ..case.finding(RULE, definition, "/spec/versions", None, message) };
    vec![
        finding
            .caused_by("definitions")
            .advice_if(user.is_none() || has_several_releases(case))
            .with_decision(text, Vec::new()),
    ]
}
