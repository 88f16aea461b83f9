//! Dispatches an object to the module that diagnoses its kind.

use std::sync::Arc;

use squall_api::core::v1::Pod;
use squall_api::kinds::is_pod_terminal;
use squall_api::{Kind, Object};

use super::finding::Finding;
use super::workload::{Controller, Workload};
use super::{
    budget, claim, controller, custom, daemon_set, deletion, deployment, drain, extension, graph, harm, job,
    known_errors, observation, operator, pod, release, rolling_update, service, stateful_set, webhook,
};
use crate::diagnosis::{Diagnosis, Outlook};
use crate::explanation::{Evidence, Explanation};
use crate::reason::Reason;
use crate::remedy::{Action, Remedy};
use crate::snapshot::{Snapshot, typed};
use crate::{helm, symptom};

/// Diagnoses an object. The caller fills in the result's fields `snapshot` and `unread`.
pub fn diagnose(snapshot: &Snapshot, object: &Object) -> Diagnosis {
    conclude(snapshot, object, graph::visit(snapshot, object))
}

/// Like [`diagnose`], for an object that the user named. If there is no definite cause, it also looks for weaker signs
/// of a problem.
pub fn diagnose_named(snapshot: &Snapshot, object: &Object) -> Diagnosis {
    conclude(snapshot, object, observation::extend(snapshot, object, graph::visit(snapshot, object)))
}

fn conclude(snapshot: &Snapshot, object: &Object, finding: Finding) -> Diagnosis {
    let mut explanation = symptom_of(snapshot, object).unwrap_or_else(|| {
        let evidence = Evidence::about(object.clone(), format!("generation {}", object.meta().generation));
        Explanation::default().with_evidence((object.meta().generation > 0).then_some(evidence))
    });
    let Finding {
        reason,
        outlook,
        chain,
        remedies,
        mut advice,
        last_resorts,
        other_causes,
        changes,
        log,
        is_reproducible,
    } = known_errors::explain(harm::review(snapshot, finding));
    advice.extend(last_resorts);
    let misses_cause = matches!(explanation.gate, None | Some(Reason::Controller))
        && !matches!(reason, Reason::Unspecified | Reason::Controller | Reason::Partition | Reason::Running);
    if let Some(last) = chain.last().filter(|_| misses_cause || explanation.message.is_empty()) {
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
        other_causes,
        changes,
        remedies,
        advice,
        log,
        is_reproducible,
        unread: Vec::new(),
        snapshot: Arc::default(),
    }
}

/// Diagnoses `object` with the module for its kind. Only [`graph::visit`] calls this.
pub fn by_kind(snapshot: &Snapshot, object: &Object) -> Finding {
    if helm::is_release(object) {
        return release::diagnose(snapshot, object, &object.meta().namespace);
    }
    if object.meta().deletion_timestamp.is_some() && object.kind() != Kind::Pod {
        return deletion::diagnose(snapshot, object);
    }
    let Some(explanation) = symptom_of(snapshot, object) else { return without_symptom(snapshot, object) };
    let own = from_symptom(object, &explanation);
    if let Some(cron_job) = typed(object) {
        return job::of_cron_job(snapshot, object, &cron_job, own);
    }
    if let Some(claim) = typed(object) {
        let found = claim::diagnose(snapshot, &claim, None).or_else(|| super::attachment::resizing(snapshot, object));
        return release::with_role(snapshot, object, found.unwrap_or(own));
    }
    match object {
        Object::Node(node) => drain::diagnose(snapshot, node, own),
        Object::Namespace(_) => own,
        Object::PodDisruptionBudget(budget) => budget::diagnose(snapshot, budget).unwrap_or(own),
        _ => {
            let Some(workload) = Workload::controlling(snapshot, object) else { return own };
            let mut finding = of_workload(&workload, object, &explanation).unwrap_or(own);
            let is_new_failing = finding.is_fault() && finding.reason != Reason::EarlierTemplate;
            if is_new_failing && finding.outlook != Outlook::NeedsPerson && finding.changes.is_empty() {
                finding.changes = workload.changes();
            }
            if matches!(finding.reason, Reason::OnDelete | Reason::Partition | Reason::Suspended) {
                finding = finding.because(operator::of_operand(snapshot, workload.object));
            }
            release::with_role(snapshot, workload.object, finding)
        }
    }
}

fn symptom_of(snapshot: &Snapshot, object: &Object) -> Option<Explanation> {
    crate::explainable_kinds().any(|kind| kind == object.kind()).then(|| symptom::explain(snapshot, object))?
}

fn without_symptom(snapshot: &Snapshot, object: &Object) -> Finding {
    let info = object.kind().info();
    let found = match (object, info.kind) {
        (_, "APIService") => extension::of_api_service(snapshot, object),
        (Object::Custom(_), _) => Some(custom::diagnose(snapshot, object)),
        (Object::Service(found), _) => {
            service::without_address(snapshot, object).or_else(|| service::without_endpoints(snapshot, found))
        }
        (Object::CustomResourceDefinition(_), _) => {
            extension::of_definition(snapshot, object).or_else(|| custom::reported_problem(snapshot, object))
        }
        (_, "Ingress") => service::without_address(snapshot, object),
        _ if webhook::CONFIGURATIONS.contains(&info.plural) => webhook::of_configuration(snapshot, object),
        _ => custom::reported_problem(snapshot, object),
    };
    found.unwrap_or_else(|| Finding::complete(object, "is waiting for nothing"))
}

/// Diagnoses a workload. Returns `None` if there is nothing to add to `explanation`.
fn of_workload(workload: &Workload<'_>, object: &Object, explanation: &Explanation) -> Option<Finding> {
    if let Object::Pod(pod) = object {
        return of_pod(workload, pod, explanation);
    }
    if let Some(job) = typed(object) {
        return Some(job::diagnose(workload, &job, from_symptom(object, explanation)));
    }
    if let Object::ReplicationController(controller) = object
        && let Some(finding) = rolling_update::diagnose(workload.snapshot, controller)
    {
        return Some(finding);
    }
    match &workload.controller {
        _ if explanation.gate.is_none() => stateful_set::held_by_partition(&typed(object)?),
        _ if object.kind() == Kind::ReplicaSet => controller::of_replicas(workload, object, explanation),
        Controller::Deployment(deployment) => Some(deployment::diagnose(workload, deployment)),
        Controller::StatefulSet(set) => Some(stateful_set::diagnose(workload, set)),
        Controller::DaemonSet(set) => Some(daemon_set::diagnose(workload, set, explanation)),
        Controller::Replicas | Controller::Other => controller::of_replicas(workload, object, explanation),
    }
}

fn of_pod(workload: &Workload<'_>, pod: &Pod, explanation: &Explanation) -> Option<Finding> {
    let is_deleted = pod.metadata.deletion_timestamp.is_some();
    if pod.status.phase == "Failed" && !is_deleted {
        return Some(job::failed_pod(workload, pod));
    }
    let must_end = !is_pod_terminal(pod) && pod.metadata.annotations.contains_key(release::HOOK);
    // A pod keeps its last status when its kubelet is gone.
    let is_stale =
        !is_pod_terminal(pod) && workload.snapshot.node(&pod.spec.node_name).is_some_and(super::termination::is_silent);
    (explanation.gate.is_some() || must_end || is_deleted || is_stale).then(|| pod::diagnose(workload, pod))
}

/// Converts an explanation to a [`Finding`] in which `object` is its own root cause.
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
