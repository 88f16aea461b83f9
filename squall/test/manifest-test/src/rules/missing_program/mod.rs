//! The rule `missing-program`.

use crate::finding::Finding;
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use crate::rules::image_defects;
use squall_manifest_model::Defect;

pub const RULE: Rule = Rule(&Declaration {
    id: "missing-program",
    problem: "A command or a probe runs a program that its image does not contain.",
    remedy: "Correct the command, or use a probe that needs no program.",
    page: include_str!("page.md"),
    checks: &[],
    proof: Proof::Image,
    properties: &[Property::Harms(Harm::LastingOutage)],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Containers(missing_programs)];

/// Reports the commands and probes whose program is not in the image.
fn missing_programs(case: &Case<'_>) -> Vec<Finding> {
    let findings = image_defects::defects(case).into_iter().filter_map(|found| {
        let Defect::MissingProgram { field, program } = found.defect else { return None };
        let (message, text) = match *field {
            "command" => (
                format!("the container cannot start: its image has no executable file `{program}`"),
                "Correct the command, or use an image that has the program.",
            ),
            _ => (
                format!("the {field} can never succeed: the image has no executable file `{program}`"),
                "Use an `httpGet`, `tcpSocket` or `grpc` probe, which needs no program, or add the program to the \
                 image.",
            ),
        };
        let finding = found.finding(RULE, field, message).with_decision(text, Vec::new());
        Some(Finding { is_fatal: *field != "livenessProbe", ..finding })
    });
    findings.collect()
}
