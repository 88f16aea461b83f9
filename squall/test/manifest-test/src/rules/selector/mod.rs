//! The rule `selector`.

use squall_api::core::v1::ServicePort;
use squall_api::labels::Labels;

use crate::finding::{Finding, Symptom};
use crate::rule::{Declaration, Harm, Proof, Property, Rule};
use crate::rules::case::Case;
use crate::rules::detector::Detector;
use squall_manifest_files::change::{Change, escape};
use squall_manifest_model::{Service, Workload};
use squall_workload::selection::{has_typo, name_stem};

pub const RULE: Rule = Rule(&Declaration {
    id: "selector",
    problem: "A Service selects no pod, although it is meant for a workload.",
    remedy: "Make its selector match the labels of the pod template.",
    page: include_str!("page.md"),
    checks: &[],
    proof: Proof::Manifests,
    supersedes: &["service-change", "no-rollback", "no-users"],
    properties: &[Property::BreaksObject, Property::Harms(Harm::LastingOutage)],
    overwrites: &["/selector/app"],
    ..Declaration::STABLE
});

pub const DETECTORS: &[Detector] = &[Detector::Workload(selector)];

/// Reports a Service that selects no pod but is evidently meant for this workload. A workload that already has a
/// Service is skipped.
fn selector(case: &Case<'_>) -> Option<Finding> {
    let workload = case.workload;
    // Skip an app with write access to the Kubernetes API. Such an app may add the missing label to its pods at run
    // time. Some databases label their leader that way.
    if !workload.services.is_empty() || workload.permissions.writes {
        return None;
    }
    let service =
        case.model.services.iter().find(|service| service.selects_nothing && is_meant_for(service, workload))?;
    let labels = &workload.template.metadata.labels;
    let document = service.object.document;
    let (key, value) = service.spec.selector.iter().find(|(key, value)| labels.get(*key) != Some(value))?;
    let message = format!("the Service selects no pod: the pods of {} lack the label {key}={value}", workload.title);
    let finding =
        case.finding_in(document, RULE, "/spec/selector", message, Vec::new()).fatal().caused_by(&service.object.name);
    let corrected: Option<Labels> =
        service.spec.selector.keys().map(|key| Some((key.clone(), labels.get(key)?.clone()))).collect();
    // Propose a fix only for a one-letter typo. Any other mismatch may be intended: the label may be set at run time,
    // or may belong to pods that are deployed later.
    match corrected
        .filter(|corrected| has_typo(&service.spec.selector, labels) && !case.model.selects_others(corrected, workload))
    {
        Some(corrected) => {
            let pointer = format!("/spec/selector/{}", escape(key));
            let change = Change::Set { document, pointer, value: corrected.get(key)?.as_str().into() };
            Some(finding.with_fix(vec![change], Symptom::Unreachable, None))
        }
        None => {
            let text = "Add the label to the pod template, or change the selector. Make sure that it then selects no \
                        other pods, such as those of Jobs.";
            Some(
                Finding { assumption: Some("nothing adds the label at run time"), ..finding }
                    .with_decision(text, Vec::new()),
            )
        }
    }
}

/// Whether a Service is evidently meant for a workload, judging by their names or by a near match of the selector.
fn is_meant_for(service: &Service, workload: &Workload) -> bool {
    let is_misspelled = || {
        let declares = |port: &ServicePort| {
            workload.resolve_port(&port.target_port).is_some_and(|number| workload.owner_of_port(number).is_some())
        };
        has_typo(&service.spec.selector, &workload.template.metadata.labels) && service.spec.ports.iter().any(declares)
    };
    service.object.namespace == workload.object.namespace
        && (name_stem(&service.object.name) == name_stem(&workload.object.name) || is_misspelled())
}
