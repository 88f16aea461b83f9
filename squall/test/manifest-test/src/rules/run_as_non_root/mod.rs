//! The rule `run-as-non-root`.

use crate::finding::Finding;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use crate::rules::image_defects;
use squall_manifest_model::Defect;

pub const RULE: Rule = Rule(&Declaration {
    id: "run-as-non-root",
    problem: "A container has `runAsNonRoot`, but its image's user is root or not a number.",
    remedy: "Give the image a numeric user, or set `runAsUser`.",
    page: include_str!("page.md"),
    checks: &[],
    proof: Proof::Image,
    properties: &[Property::BreaksObject, Property::Harms(Harm::LastingOutage)],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Containers(forbidden_users)];

/// Reports the containers whose user fails the `runAsNonRoot` check. The kubelet refuses to start them.
fn forbidden_users(case: &Case<'_>) -> Vec<Finding> {
    let findings = image_defects::defects(case).into_iter().filter_map(|found| {
        let finding = |why: &str| {
            let message = format!("the kubelet refuses to start the container: `runAsNonRoot` is set, but {why}");
            found.finding(RULE, "securityContext", message).fatal()
        };
        match found.defect {
            Defect::RootUser => Some(finding("its image runs as root").with_decision(
                "Use an image with a numeric `USER`, or set `runAsUser`. An image that was built for root may need \
                 writable volumes and another port then.",
                Vec::new(),
            )),
            Defect::NamedUser { name, uid } => {
                let change = uid.map(|uid| case.set(&format!("{}/securityContext/runAsUser", found.pointer), uid));
                Some(finding(&format!("its image's user `{name}` is not a number")).with_decision(
                    "Give the number in the image's `USER`, or set `runAsUser` and keep it equal to the image's user.",
                    Vec::from_iter(change),
                ))
            }
            Defect::MissingProgram { .. } | Defect::FileCapabilities { .. } => None,
        }
    });
    findings.collect()
}
