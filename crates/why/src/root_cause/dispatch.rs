//! Selects the step for the kind of an object.

use squall_api::{Kind, Object};

use super::workload::{Children, Controller, Workload};
use super::{
    address, backend, budget, claim, conditions, cron_job, custom, daemon_set, deletion, deployment, drain, extension,
    job, operator, pod, release, replica_set, route, route_table, service, staleness, stateful_set, webhook,
};
use crate::finding::{Finding, Outlook};
use crate::helm;
use crate::reason::Reason;
use crate::snapshot::{Snapshot, typed};
use crate::walk::{Need, Step};

/// Examines one object for what its waiter needs.
pub fn step(snapshot: &Snapshot, object: &Object, need: &Need) -> Step {
    let found = match need {
        Need::Completion => by_kind(snapshot, object),
        Need::Address => address::without_address(snapshot, object),
        Need::Call(port) => typed(object).and_then(|service| service::of_call(snapshot, &service, *port)),
        Need::Backend(port, edge) => typed(object).map(|service| backend::of_route(snapshot, &service, *port, edge)),
        Need::Dependency => typed(object).and_then(|service| backend::behind(snapshot, &service)),
        Need::Requests(requests) => match (object, by_kind(snapshot, object)) {
            (_, own) if object.meta().deletion_timestamp.is_some() => own,
            (Object::Service(service), _) => {
                let path = backend::of_service(snapshot, service);
                Some(Finding { loss: path.loss, ..path.beside(address::without_address(snapshot, object)) })
            }
            (_, own) if route_table::is_route(object.kind()) => Some(route::diagnose(snapshot, object, requests, own)),
            (_, own) => own,
        },
    };
    snapshot.walk().end_step(found.unwrap_or_else(|| Finding::idle(object)))
}

fn by_kind(snapshot: &Snapshot, object: &Object) -> Option<Finding> {
    if helm::is_release(object) {
        return Some(release::diagnose(snapshot, object, &object.meta().namespace));
    }
    if object.meta().deletion_timestamp.is_some() && object.kind() != Kind::Pod {
        return Some(deletion::diagnose(snapshot, object));
    }
    let info = object.kind().info();
    match (object, info.kind) {
        (_, "APIService") => extension::of_api_service(snapshot, object),
        (Object::Custom(_), _) => Some(custom::diagnose(snapshot, object)),
        (Object::Node(node), _) => Some(drain::diagnose(snapshot, node)),
        (Object::Namespace(_), _) => Some(Finding::complete(object, "is active")),
        (Object::PodDisruptionBudget(budget), _) => Some(budget::diagnose(snapshot, budget)),
        (Object::Service(found), _) => {
            address::without_address(snapshot, object).or_else(|| service::without_endpoints(snapshot, found))
        }
        (Object::CustomResourceDefinition(_), _) => {
            extension::of_definition(snapshot, object).or_else(|| conditions::reported_problem(snapshot, object))
        }
        (_, "Ingress") => address::without_address(snapshot, object),
        (_, "CronJob") => Some(cron_job::diagnose(snapshot, object, &typed(object)?)),
        (_, "PersistentVolumeClaim") => {
            Some(release::with_role(snapshot, object, claim::diagnose(snapshot, object, &typed(object)?)))
        }
        (_, "Pod" | "Deployment" | "StatefulSet" | "DaemonSet" | "Job" | "ReplicaSet" | "ReplicationController") => {
            Some(of_workload(snapshot, object))
        }
        _ if webhook::CONFIGURATIONS.contains(&info.plural) => webhook::of_configuration(snapshot, object),
        _ => conditions::reported_problem(snapshot, object),
    }
}

fn of_workload(snapshot: &Snapshot, object: &Object) -> Finding {
    let alone = || snapshot.is_settled().then(|| Workload::of(snapshot, object))?;
    let Some(workload) = Workload::controlling(snapshot, object).or_else(alone) else {
        return without_pods(snapshot, object);
    };
    let mut finding = by_controller(&workload, object);
    if finding.outlook == Outlook::Complete
        && let Some(outdated) = staleness::of_workload(snapshot, object)
    {
        finding = Finding { evidence: finding.evidence, ..outdated };
    }
    let is_new_failing = finding.is_fault() && finding.reason != Reason::EarlierTemplate;
    if is_new_failing && finding.outlook != Outlook::NeedsPerson && finding.changes.is_empty() {
        finding.changes = workload.changes();
    }
    if matches!(finding.reason, Reason::OnDelete | Reason::Partition | Reason::Suspended) {
        finding = finding.because(operator::of_operand(snapshot, workload.object));
    }
    release::with_role(snapshot, workload.object, finding)
}

/// Diagnoses `object`, which is the workload itself, or one of its pods or ReplicaSets.
fn by_controller(workload: &Workload<'_>, object: &Object) -> Finding {
    if let Some(job) = typed(object) {
        return job::diagnose(workload, &job);
    }
    match (object, &workload.controller) {
        (Object::Pod(pod), _) => pod::diagnose_alone(workload, pod),
        (Object::Deployment(deployment), _) => deployment::diagnose(workload, deployment),
        (_, Controller::StatefulSet(set)) => stateful_set::diagnose(workload, set),
        (_, Controller::DaemonSet(set)) => daemon_set::diagnose(workload, set),
        _ => replica_set::diagnose(workload, object),
    }
}

/// Diagnoses a workload by its status alone, because its pods could not be read.
fn without_pods(snapshot: &Snapshot, object: &Object) -> Finding {
    let message = "is not complete, and the objects that it owns could not be read";
    let unreadable = match typed(object).is_some_and(|deployment| deployment::has_timed_out(&deployment)) {
        true => Finding::stuck(Reason::Unreadable, object, format!("{message}; its progress deadline has expired")),
        false => Finding::progressing(Reason::Unreadable, object, message),
    };
    if !snapshot.is_settled() {
        return unreadable;
    }
    let found = by_controller(&Workload::with_children(snapshot, object, Children::default()), object);
    match found.reason {
        // With no pods in view, every incomplete workload seems to wait for its controller.
        Reason::Controller | Reason::OverlappingSelector => Finding { evidence: found.evidence, ..unreadable },
        Reason::Paused => found,
        // The other remedies are computed from the pods.
        _ => Finding { remedies: Vec::new(), ..found },
    }
    .external()
}
