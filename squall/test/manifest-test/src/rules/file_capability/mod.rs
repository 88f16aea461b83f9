//! The rule `file-capability`.

use serde_json::json;

use crate::finding::Finding;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use crate::rules::image_defects;
use squall_manifest_model::Defect;

pub const RULE: Rule = Rule(&Declaration {
    id: "file-capability",
    problem: "A container drops a capability that is set on its executable file.",
    remedy: "Add the capability to the container, or remove it from the file.",
    page: include_str!("page.md"),
    checks: &[],
    proof: Proof::Image,
    properties: &[Property::Harms(Harm::LastingOutage)],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Containers(dropped_capabilities)];

/// Reports each container that drops a file capability of its own executable.
fn dropped_capabilities(case: &Case<'_>) -> Vec<Finding> {
    let findings = image_defects::defects(case).into_iter().filter_map(|found| {
        let Defect::FileCapabilities { program, dropped } = found.defect else { return None };
        let message = format!(
            "the container cannot start: {program} has the file capability {}, which the container drops",
            dropped.join(", ")
        );
        let stated = found.container.security_context.iter().flat_map(|context| &context.capabilities);
        let added: Vec<&str> = stated.clone().flat_map(|stated| &stated.add).map(String::as_str).collect();
        // Adding a capability has no effect while `drop` names it.
        let can_add = stated.flat_map(|stated| &stated.drop).all(|name| name.eq_ignore_ascii_case("ALL"));
        let list = json!([&added[..], dropped].concat());
        let change = can_add.then(|| case.set(&format!("{}/securityContext/capabilities/add", found.pointer), list));
        Some(found.finding(RULE, "securityContext/capabilities", message).fatal().with_decision(
            "Remove the capability from the file with `setcap -r`, or let the container keep it.",
            Vec::from_iter(change),
        ))
    });
    findings.collect()
}
