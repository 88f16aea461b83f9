//! Dispatches an object to the module that diagnoses its kind.

use std::sync::Arc;

use squall_api::batch::v1::{CronJob, Job};
use squall_api::kinds::OneKind;
use squall_api::{Kind, Object};

use super::finding::Finding;
use super::workload::{Controller, Workload};
use super::{claim, controller, custom, daemon_set, deployment, pod, rolling_update, stateful_set, termination};
use crate::diagnosis::{Diagnosis, Outlook};
use crate::explanation::{Evidence, Explanation};
use crate::reason::Reason;
use crate::remedy::{Action, Remedy};
use crate::snapshot::{Snapshot, typed};
use crate::symptom;

/// Diagnoses an object. The caller fills in the snapshot, and what could not be read.
pub fn diagnose(snapshot: &Snapshot, object: &Object) -> Diagnosis {
    let (mut explanation, finding) = if object.kind().is_custom() {
        let finding = custom::diagnose(snapshot, object);
        let evidence = Evidence::about(object.clone(), format!("generation {}", object.meta().generation));
        (Explanation::default().with_evidence([evidence]), finding)
    } else {
        built_in(snapshot, object)
    };
    let Finding { reason, outlook, chain, remedies, advice, log, is_reproducible } = finding;
    let misses_cause = matches!(explanation.gate, None | Some(Reason::Controller))
        && !matches!(reason, Reason::Unspecified | Reason::Controller | Reason::Partition);
    if let Some(last) = chain.last().filter(|_| misses_cause || object.kind().is_custom()) {
        let root = chain.first().filter(|root| *root != last).map(|root| format!(", because {root}"));
        explanation = Explanation {
            gate: (outlook != Outlook::Complete).then_some(reason),
            message: format!("{}{}", last.message, root.unwrap_or_default()),
            evidence: explanation.evidence,
            ..Explanation::default()
        };
    }
    Diagnosis {
        object: object.clone(),
        explanation: explanation.printable(),
        reason,
        chain,
        outlook,
        remedies,
        advice,
        log,
        is_reproducible,
        unread: Vec::new(),
        snapshot: Arc::default(),
    }
}

/// Returns the symptom and the root cause of a built-in object.
pub fn built_in(snapshot: &Snapshot, object: &Object) -> (Explanation, Finding) {
    let explanation = symptom::explain(snapshot, object).unwrap_or_default();
    let finding = root_cause(snapshot, object, &explanation).unwrap_or_else(|| from_symptom(object, &explanation));
    (explanation, finding)
}

/// Returns `None` if nothing more than the symptom is known.
fn root_cause(snapshot: &Snapshot, object: &Object, explanation: &Explanation) -> Option<Finding> {
    if let Some(claim) = typed(object) {
        return claim::diagnose(snapshot, &claim, None);
    }
    match object {
        Object::Node(_) | Object::Namespace(_) | Object::PodDisruptionBudget(_) => return None,
        Object::Pod(pod) if pod.status.phase == "Failed" && pod.metadata.deletion_timestamp.is_none() => {
            return Some(
                Finding::stuck(Reason::Failed, object, &explanation.message).with_log(pod::last_output(snapshot, pod)),
            );
        }
        Object::Pod(pod) => {
            explanation.gate?;
            return Some(pod::diagnose(&Workload::controlling(snapshot, object)?, pod));
        }
        _ if object.meta().deletion_timestamp.is_some() => return Some(termination::of_owner(snapshot, object)),
        Object::ReplicationController(controller) => {
            if let Some(finding) = rolling_update::diagnose(snapshot, controller) {
                return Some(finding);
            }
        }
        _ if object.kind() == CronJob::kind() => return None,
        _ => {}
    }
    if explanation.gate.is_none() {
        if typed::<Job>(object).is_some_and(|job| job.status.conditions.iter().all(|one| one.r#type != "Complete")) {
            return Some(Finding::progressing(Reason::Unspecified, object, &explanation.message));
        }
        return stateful_set::held_by_partition(&typed(object)?);
    }
    let workload = Workload::controlling(snapshot, object)?;
    match &workload.controller {
        _ if object.kind() == Kind::ReplicaSet => controller::of_replicas(&workload, object, explanation),
        Controller::Deployment(deployment) => Some(deployment::diagnose(&workload, deployment)),
        Controller::StatefulSet(set) => Some(stateful_set::diagnose(&workload, set)),
        Controller::DaemonSet(set) => Some(daemon_set::diagnose(&workload, set, explanation)),
        Controller::Replicas | Controller::Other => controller::of_replicas(&workload, object, explanation),
    }
}

/// Makes a finding whose only link is the symptom.
pub fn from_symptom(object: &Object, explanation: &Explanation) -> Finding {
    let message = explanation.message_without_countdown();
    let Some(gate) = explanation.gate else { return Finding::complete(object, message) };
    let finding = match gate {
        Reason::Cordoned => {
            let uncordon = Remedy::new("make the node schedulable", [Action::Uncordon { target: object.into() }]);
            return Finding::held(gate, object, message)
                .remedies([uncordon.but("the node may be cordoned for maintenance")]);
        }
        Reason::Unreadable if typed(object).is_some_and(|one| deployment::has_timed_out(&one)) => {
            Finding::stuck(gate, object, format!("{message}; its progress deadline has expired"))
        }
        Reason::Tainted => Finding::complete(object, message),
        Reason::Paused | Reason::Suspended | Reason::OnDelete | Reason::Consumer => {
            Finding::held(gate, object, message)
        }
        Reason::BackOff
        | Reason::Concurrency
        | Reason::Content
        | Reason::Controller
        | Reason::MinReadySeconds
        | Reason::Starting
        | Reason::Unhealthy
        | Reason::Unreadable => Finding::progressing(gate, object, message),
        _ => Finding::stuck(gate, object, message),
    };
    explanation.remedy().into_iter().fold(finding.external(), Finding::advise)
}
