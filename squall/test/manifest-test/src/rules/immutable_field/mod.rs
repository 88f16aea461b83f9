//! The rule `immutable-field`.

use crate::check::Check;
use crate::finding::Finding;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::detector::Detector;
use crate::rules::upgrade_case::{UpgradeCase, changed_line, describe_changes};
use crate::upgrade::admission::{Reason, Rejection};
use crate::upgrade::difference::field_path;
use crate::upgrade::release::Item;

pub const RULE: Rule = Rule(&Declaration {
    id: "immutable-field",
    problem: "An upgrade changes a field that a cluster does not allow to change.",
    remedy: "Keep the old value, or replace the object in two steps.",
    page: include_str!("page.md"),
    checks: &[Check::Upgrade],
    proof: Proof::Manifests,
    supersedes: &["stuck", "lost-requests"],
    properties: &[Property::Harms(Harm::StuckRelease)],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Upgrade(rejected_updates)];

const CLAIM_SIZE: &str = "/resources/requests/storage";

/// Reports each object whose update changes an immutable field.
fn rejected_updates(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let findings = transition.new.items().filter_map(|new| {
        let rejection = transition.rejections.get(&new.key)?;
        let old = transition.old.get(&new.key)?;
        let problem = describe(rejection);
        let (message, alternative) =
            match transition.is_version_bump && rejection.reason == Reason::Immutable && new.regenerated.is_empty() {
                true => (
                    format!("every upgrade fails: {problem}, but it changes with the chart's version"),
                    "Keep the version out of this field. For a release that is installed already",
                ),
                false => (format!("the upgrade fails: {problem}"), "Keep the old value. If it has to change"),
            };
        let steps = safe_steps(new, rejection);
        let text = match rejection.reason {
            Reason::Owned => "Remove `replicas` from the manifest.".to_owned(),
            Reason::Leftover(_) => format!(
                "Use two releases. Write out the current value of `{}` in the first, so that the tool owns it. Make \
                 this change in the second.",
                field_path(&rejection.field)
            ),
            Reason::Immutable if !new.regenerated.is_empty() => {
                "Do not generate its values anew in an upgrade.".to_owned()
            }
            Reason::Immutable if transition.tool.is_hook(new) => {
                "Add `before-hook-creation` to the deletion policy.".to_owned()
            }
            Reason::Immutable if new.is_task() => format!("It can run only once under one name, so {steps}."),
            Reason::Immutable => format!("{alternative}, {steps}."),
        };
        let pointer =
            if rejection.changes.is_empty() { &rejection.field } else { changed_line(new, &rejection.changes) };
        let finding = case.finding(RULE, new, pointer, case.workload_of(new), message).recurring();
        let mut finding = Finding { details: describe_changes(old, new, &rejection.changes), ..finding };
        finding.details.extend(case.selector_hint().filter(|_| rejection.field == "/spec/selector"));
        Some(finding.caused_by(field_path(&rejection.field)).with_decision(text, Vec::new()))
    });
    findings.collect()
}

/// Describes why a cluster rejects the update.
pub fn describe(rejection: &Rejection) -> String {
    match &rejection.reason {
        Reason::Owned => {
            return "server-side apply conflicts with the autoscaler, which owns `spec.replicas`".to_owned();
        }
        Reason::Leftover(error) => return format!("a default of the live object stays, which gives \"{error}\""),
        Reason::Immutable => {}
    }
    match rejection.field.as_str() {
        "/spec/versions" => "a version in which objects are stored cannot be removed".to_owned(),
        "/immutable" => "an immutable object cannot become mutable".to_owned(),
        field if field.ends_with(CLAIM_SIZE) => "a claim cannot shrink".to_owned(),
        field => format!("`{}` is immutable", field_path(field)),
    }
}

/// Returns how to make a rejected change without an outage and without losing data.
fn safe_steps(item: &Item<'_>, rejection: &Rejection) -> String {
    let arguments = item.key.kubectl_arguments();
    let orphan = format!("run `kubectl delete {arguments} --cascade=orphan`, which keeps the pods, and upgrade");
    let changes = |suffix: &str| rejection.changes.iter().any(|pointer| pointer.ends_with(suffix));
    let changes_selector = rejection.field == "/spec/selector";
    match item.key.kind.as_str() {
        "Deployment" => "add the Deployment under a new name in one release. In the next, point the Service to its \
                         pods. Then remove the old Deployment"
            .to_owned(),
        "StatefulSet" if changes("/metadata/name") || changes("/volumeClaimTemplates") => {
            format!(
                "copy the data to claims with the new names first, because the old claims are not used. Then {orphan}"
            )
        }
        "StatefulSet" | "DaemonSet" | "ReplicaSet" if changes_selector => {
            format!("give the running pods the labels of the new selector with `kubectl label`. Then {orphan}")
        }
        "StatefulSet" if changes(CLAIM_SIZE) => {
            format!("resize each existing claim, which can only grow and needs `allowVolumeExpansion`. Then {orphan}")
        }
        "StatefulSet" => format!("{orphan}. The existing claims stay as they are"),
        "Job" | "Pod" => "give it a new name in each release, or make it a hook of your deploy tool".to_owned(),
        "PersistentVolumeClaim" | "PersistentVolume" => "add a new one under another name, copy the data, and switch \
                                                         the pods to it. Deleting the old one may delete its data"
            .to_owned(),
        "CustomResourceDefinition" if rejection.field == "/spec/versions" => {
            "release both versions first. Then rewrite every object, remove the old version from \
             `status.storedVersions`, and drop it in the next release"
                .to_owned()
        }
        "CustomResourceDefinition" => "define a new kind. Deleting the definition deletes all its objects".to_owned(),
        "RoleBinding" | "ClusterRoleBinding" => "give the binding a new name, and remove the old one".to_owned(),
        kind => format!(
            "add the {kind} under a new name and move its users to it in one release. Remove the old one in the next"
        ),
    }
}
