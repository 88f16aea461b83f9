//! The untested workloads and other untested objects of a chart, an overlay or a group of manifests.

use std::collections::{BTreeMap, BTreeSet};

use squall_application::Gap;
use squall_manifest_files::downloads::NOT_CACHED;
use squall_manifest_files::quoted_input::without_url_credentials;
use squall_manifest_files::target::{Document, Skipped};
use squall_manifest_model::Workload;
use squall_objects::escape::visible;

use super::containers::ran_real_task;
use super::data::SkippedReport;
use super::omission::{Omission, merged};
use super::workload::fatal_finding;
use crate::engine::TargetOutcome;
use crate::observation::StartFailure;
use crate::upgrade::policies;

/// The kinds that affect API requests on a real cluster, but have no effect on the test cluster.
const UNENFORCED_KINDS: [&str; 3] = ["APIService", "MutatingAdmissionPolicy", "ValidatingAdmissionPolicy"];
/// The custom kinds that configure the edge (an ingress controller, a gateway or a load balancer). The test cluster
/// imitates their settings.
const EDGE_KINDS: [&str; 7] =
    ["BackendConfig", "GRPCRoute", "Gateway", "GatewayClass", "HTTPRoute", "ReferenceGrant", "TargetGroupBinding"];

const NO_CHECK: &str = "no selected check applies to it, or none finished";

/// Converts a skipped item into its entry in the report.
pub fn skipped_report(skipped: &Skipped) -> SkippedReport {
    let reason = visible(&Vec::from_iter(without_url_credentials(&skipped.reason).split_whitespace()).join(" "));
    SkippedReport {
        file: visible(&skipped.location.file),
        line: skipped.location.line,
        what: visible(&without_url_credentials(&skipped.what)),
        reason,
    }
}

pub fn omission(SkippedReport { file, line, what, reason }: &SkippedReport) -> Omission {
    // Each failed download has its own name in the reason, but all have one remedy.
    let cause = if reason.ends_with(NOT_CACHED) { NOT_CACHED } else { reason };
    Omission {
        sentence: format!("{what} ({file}:{line}: {reason})"),
        names: vec![what.clone()],
        reason: cause.to_owned(),
    }
}

/// Describes skipped items, in one sentence for each cause.
#[must_use]
pub fn describe_skipped(all: &[&Skipped]) -> Vec<String> {
    let omissions = Vec::from_iter(all.iter().map(|skipped| omission(&skipped_report(skipped))));
    merged(&Vec::from_iter(omissions.iter().map(|omission| omission.sentence.clone())), &omissions)
}

/// Whether a Job has run, although the checks of single workloads skip it.
pub fn has_run(target: &TargetOutcome, skipped: &Skipped) -> bool {
    let is_job = skipped.what.split(' ').next().is_some_and(|kind| kind.ends_with("Job"));
    ran_real_task(&target.model, &skipped.what) || (is_job && target.ran_in_application(&skipped.what))
}

/// Returns the workloads that were planned but finished no check.
pub fn unfinished(target: &TargetOutcome) -> Vec<Skipped> {
    let workloads = target.model.workloads.iter().zip(&target.behaviors).enumerate();
    let unfinished = workloads
        .filter(|(_, (workload, _))| !target.model.is_unaffected(workload))
        .filter(|(index, (_, behavior))| behavior.observations.is_empty() && fatal_finding(target, *index).is_none());
    let skipped = unfinished.map(|(_, (workload, behavior))| {
        let reason = match &behavior.start_failure {
            Some(failure @ StartFailure::NotReady(obstacle)) if failure.is_test_cluster_too_small(workload) => {
                format!(
                    "the test nodes cannot schedule its pods: {}",
                    obstacle.diagnosis.first().unwrap_or(&obstacle.state)
                )
            }
            Some(_) => "its pods do not start".to_owned(),
            None => NO_CHECK.to_owned(),
        };
        let document = target.model.document(workload.object.document);
        Skipped { what: document.title(), location: document.location(""), reason }
    });
    skipped.filter(|skipped| !target.ran_in_application(&skipped.what) || skipped.reason != NO_CHECK).collect()
}

/// Describes the untested objects, except workloads.
pub fn untested_objects(target: &TargetOutcome) -> Vec<Omission> {
    let model = &target.model;
    let reported: BTreeSet<&str> =
        target.findings.iter().filter(|finding| finding.is_fatal).map(|finding| &*finding.object).collect();
    let mut omissions = Vec::from_iter(target.application.gaps.iter().map(|Gap { what, reason, .. }| Omission {
        sentence: format!("{what} ({reason})"),
        names: vec![format!("{what} in {}", model.target.name)],
        reason: reason.clone(),
    }));
    for service in &model.services {
        let document = model.document(service.object.document);
        let is_udp = !service.workloads.is_empty() && service.spec.ports.iter().any(|port| port.protocol != "TCP");
        let has_labels = |workload: &Workload| {
            service.spec.selector.iter().all(|(key, value)| workload.template.metadata.labels.get(key) == Some(value))
        };
        let reason = match service.selects_nothing {
            true if reported.contains(&*document.title()) => continue,
            true if model.workloads.iter().any(has_labels) => {
                "it selects pods only in another namespace, so they get no requests; if you apply these files with a \
                 namespace, pass --namespace"
            }
            true => "it selects no pod of these files; test it together with its workload",
            false if is_udp => "only TCP is tested",
            false => continue,
        };
        let sentence = format!("{} ({}: {reason})", document.title(), document.location("/spec/selector"));
        omissions.push(Omission { sentence, names: vec![document.title()], reason: reason.to_owned() });
    }
    let skipped: BTreeSet<&str> = model.skipped.iter().map(|skipped| skipped.what.as_str()).collect();
    let custom = model.uninterpreted();
    let custom = custom
        .filter(|document| !is_followed(target, document) && !skipped.contains(document.title().as_str()))
        .map(Document::kind);
    let unevaluated = model.objects.iter().filter(|it| model.old_version().is_none() || !policies::is_evaluated(it));
    let policies = unevaluated.map(|object| object.kind_name()).filter(|kind| UNENFORCED_KINDS.contains(kind));
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    custom.chain(policies).for_each(|kind| *counts.entry(kind).or_default() += 1);
    let kinds: Vec<String> = counts.iter().map(|(kind, count)| format!("{count} {kind}")).collect();
    let is_unknown = |it: &Document| {
        counts.contains_key(it.kind()) && !model.target.has_products_of(&it.id(&model.target.namespace))
    };
    let remedy = "; if your pods need what they create, list that under `operators` in squall.yaml";
    let remedy = if model.uninterpreted().any(is_unknown) { remedy } else { "" };
    let reason = format!("nothing acts on these kinds in the test cluster{remedy}");
    omissions.extend((!kinds.is_empty()).then(|| Omission {
        sentence: format!("{} ({reason})", kinds.join(", ")),
        names: counts.into_keys().map(str::to_owned).collect(),
        reason,
    }));
    omissions
}

/// Returns whether the test cluster acts on an object of a custom kind.
pub fn is_followed(target: &TargetOutcome, document: &Document) -> bool {
    match document.group() {
        "networking.istio.io" => {
            ["DestinationRule", "VirtualService"].contains(&document.kind())
                && !target.application.components.is_empty()
        }
        "cilium.io" => {
            document.kind() == "CiliumNetworkPolicy"
                && !target.application.components.is_empty()
                && squall_application::enforces_cilium_policies(&target.model)
        }
        _ => {
            let own = &target.model.target;
            EDGE_KINDS.contains(&document.kind())
                || (document.kind().ends_with("Secret") && own.has_products_of(&document.id(&own.namespace)))
        }
    }
}
