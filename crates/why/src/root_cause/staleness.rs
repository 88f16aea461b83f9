//! Recognizes a status that the live objects contradict. The responsible controller has missed a change, or is down.

use serde_json::json;
use squall_api::Object;
use squall_api::batch::v1::{CronJob, Job};
use squall_api::kinds::{OneKind, is_pod_active, is_pod_ready};
use squall_api::patch::PatchType;
use squall_api::policy::v1::PodDisruptionBudget;

use super::lease::{self, CHECK_CONTROLLER};
use super::reference::{self, is_remote};
use super::wait::{self, MAX_FOLLOWED};
use super::workload::{Controller, Workload, count};
use super::{conditions, flux, pod};
use crate::finding::{Finding, Outlook};
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::{Snapshot, as_pod, typed};
use crate::text::{counted, mentions};
use crate::walk::Need;

/// In a status, these phrases mean that the object waits for another object.
const WAITS: [&str; 6] = ["not ready", "notready", "waiting", "not found", "in progress", "health check"];

/// Diagnoses a workload whose status says that it is complete, although it has too few ready pods.
pub fn of_workload(snapshot: &Snapshot, object: &Object) -> Option<Finding> {
    let workload = Workload::of(snapshot, object)?;
    snapshot.note_examined(workload.pods().map(Target::of));
    let ready = count(workload.active_pods().filter(|pod| is_pod_ready(pod)));
    if ready >= workload.desired || matches!(workload.controller, Controller::Other) {
        return None;
    }
    let (claimed, actual) = (counted(workload.desired, "available pod"), counted(ready, "ready pod"));
    let message = format!("has an outdated status: it reports {claimed}, but has {actual}");
    let finding = Finding::progressing(Reason::Controller, object, message).advise(CHECK_CONTROLLER);
    let unready = workload.worst_new_pod().map(|pod| pod::diagnose(&workload, pod));
    Some(finding.because(lease::expired(snapshot, workload.pods())).also(unready).external())
}

/// Diagnoses a custom object whose status `message` says that it waits for objects that are already ready.
pub fn of_custom(snapshot: &Snapshot, object: &Object, message: &str) -> Option<Finding> {
    if !mentions(message, &WAITS) || is_remote(&object.to_json()) {
        return None;
    }
    let named = reference::named_in(snapshot, &object.meta().namespace, message);
    let mut awaited: Vec<&Object> = named.iter().map(|it| snapshot.find(it)?).collect::<Option<_>>()?;
    let dependencies = flux::dependencies(snapshot, object).into_iter().filter(|_| mentions(message, &["dependenc"]));
    awaited.extend(dependencies.filter_map(|it| snapshot.find(&it)?));
    awaited
        .extend(reference::objects(snapshot, object).into_iter().filter(|it| message.contains(it.kind().info().kind)));
    // Skip objects without a status, such as Secrets. They always look ready, but may lack a key that is needed.
    awaited.retain(|it| it.meta().uid != object.meta().uid && !it.to_json()["status"].is_null());
    let states: Vec<Finding> = awaited.into_iter().map(|it| wait::on(snapshot, it, Need::Completion)).collect();
    let ready = states.first().filter(|_| states.iter().all(|it| it.outlook == Outlook::Complete))?.chain.last()?;
    let message = format!("has an outdated status, because its controller has not noticed that {ready}");
    let finding = Finding::stuck(Reason::Controller, object, message)
        .remedies(flux::reconcile(snapshot, object))
        .advise("make its controller reconcile it again, and check the controller's log and timeout");
    Some(finding.only_if(conditions::seconds_since_change(snapshot, object) > conditions::REACTION_SECONDS))
}

/// Diagnoses a CronJob whose `status.active` lists a Job that has ended or is gone.
pub fn of_cron_job(snapshot: &Snapshot, cron_job: &CronJob) -> Option<Finding> {
    snapshot.at_most(MAX_FOLLOWED, "active Jobs", &cron_job.status.active).enumerate().find_map(|(index, entry)| {
        let target = Target::new(Job::kind(), &cron_job.metadata.namespace, &entry.name);
        let (state, since) = match snapshot.find(&target)?.and_then(typed::<Job>) {
            None => ("no longer exists", cron_job.status.last_schedule_time.unwrap_or_default()),
            Some(job) => {
                let mut conditions = job.status.conditions.iter().filter(|it| it.status == "True");
                ("has ended", conditions.find(|it| matches!(&*it.r#type, "Complete" | "Failed"))?.last_transition_time)
            }
        };
        let path = format!("/status/active/{index}");
        let test = json!({"op": "test", "path": format!("{path}/name"), "value": entry.name});
        let patch = json!([test, {"op": "remove", "path": path}]);
        let patch =
            Action::Patch { target: Target::of(cron_job), patch_type: PatchType::Json, patch, subresource: "status" };
        let effect = match cron_job.spec.concurrency_policy.as_str() {
            "Forbid" => "has an outdated status, and so starts no other Job (concurrencyPolicy Forbid)",
            _ => "has an outdated status",
        };
        let message = format!("{state}, but is still listed in status.active");
        let finding = Finding::stuck(Reason::Controller, target, message)
            .so(Target::of(cron_job), effect)
            .remedies([Remedy::new("remove the outdated entry", [patch]).but("a missed run may start at once")])
            .advise(CHECK_CONTROLLER);
        Some(finding.only_if(snapshot.seconds_since(since.timestamp()) > conditions::REACTION_SECONDS).external())
    })
}

/// Diagnoses a PodDisruptionBudget that blocks evictions only because its status counts too few of its ready `pods`.
pub fn of_budget(budget: &PodDisruptionBudget, pods: &[Object]) -> Option<Finding> {
    let status = &budget.status;
    let ready = count(pods.iter().filter_map(as_pod).filter(|pod| is_pod_ready(pod) && is_pod_active(pod)));
    (ready > status.desired_healthy).then(|| {
        let message = format!(
            "allows no eviction, but its status is outdated: it has {} and needs {}, yet counts {} and lists {}",
            counted(ready, "ready pod"),
            status.desired_healthy,
            status.current_healthy,
            counted(status.disrupted_pods.len(), "unconfirmed eviction")
        );
        Finding::progressing(Reason::Controller, Target::of(budget), message).advise(CHECK_CONTROLLER).external()
    })
}
