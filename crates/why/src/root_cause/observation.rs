//! Collects signs of trouble when no definite cause was found. Otherwise the user might assume that all is well.

use squall_api::core::v1::{Event, Pod};
use squall_api::kinds::{is_pod_ready, is_pod_terminal};
use squall_api::{Kind, Object};
use squall_collections::Order;

use super::time_limits::RECENT_SECONDS;
use super::wait::{self, MAX_FOLLOWED};
use super::workload::{self, Workload};
use super::{conditions, connection, flux, gitops, graph, lease, operator, output, pod, reference, route_table};
use crate::finding::{Finding, Link, Outlook};
use crate::reason::Reason;
use crate::remedy::Target;
use crate::snapshot::{Snapshot, as_event, as_pod, event_time};
use crate::status;
use crate::text::{counted, detail, mentions, string};
use crate::walk::Need;

const MAX_SHOWN: usize = 10;
/// The additional kinds to read if nothing in a namespace is stuck. They are read only if the user may list nodes.
const FURTHER_KINDS: [&str; 6] =
    ["namespaces", "customresourcedefinitions", "horizontalpodautoscalers", "networkpolicies", "roles", "rolebindings"];

/// Adds signs of trouble, such as recent warnings, to the diagnosis of `object`.
pub fn extend(snapshot: &Snapshot, object: &Object, finding: Finding) -> Finding {
    if finding.outlook != Outlook::Complete {
        let is_vague =
            matches!(finding.reason, Reason::Unspecified | Reason::Controller | Reason::Running | Reason::Terminating);
        let root = finding.chain.first().filter(|_| is_vague).and_then(|root| snapshot.known(&root.target));
        return finding.also(root.and_then(|root| reference::last_warning(snapshot, root)));
    }
    if crate::helm::is_release(object) {
        return finding;
    }
    if object.kind() == Kind::Pod || matches!(object.kind().info().kind, "Deployment" | "StatefulSet" | "DaemonSet") {
        // A pod that runs to completion can be ready while it waits for something. If `of_pods` finds what the pod
        // waits for, report that cause instead of a healthy pod.
        let is_task = as_pod(object).is_some_and(|pod| pod.spec.restart_policy != "Always");
        return match Workload::of(snapshot, object).and_then(|workload| of_pods(&workload)) {
            Some(found) if is_task && found.chain.len() > 1 => found,
            found => finding.also(found),
        };
    }
    let warning = (!has_reliable_status(object.kind())).then(|| reference::last_warning(snapshot, object)).flatten();
    // The controller-manager writes the endpoints of a Service, and the status of these other kinds.
    let is_managed = matches!(object.kind().info().kind, "Service" | "CronJob" | "PodDisruptionBudget")
        || route_table::is_route(object.kind());
    let finding = finding.also(is_managed.then(|| lease::expired(snapshot, [])).flatten());
    if !object.kind().is_custom() {
        return finding.also(warning);
    }
    let members = [reference::objects(snapshot, object), flux::inventory(snapshot, object)].concat();
    let blocked = members.into_iter().filter_map(|it| wait::related(snapshot, it));
    finding
        .also(wait::worst(blocked.chain(flux::helm_release(snapshot, object))))
        .also(operator::blocker(snapshot, object, object.kind().info().group))
        .also(worrying_condition(object))
        .also(warning)
}

/// Returns the signs of trouble in a namespace. The caller has found no stuck object there.
pub fn in_namespace(snapshot: &Snapshot, namespace: &str) -> Vec<Link> {
    let mut objects =
        [snapshot.all("ingresses", namespace), crate::survey::custom_objects(snapshot, namespace)].concat();
    if snapshot.nodes().is_some() {
        objects.extend(FURTHER_KINDS.into_iter().flat_map(|kind| snapshot.all(kind, namespace)));
        objects.extend(gitops::deployers(snapshot, namespace));
        let global =
            snapshot.custom_kinds().iter().filter(|it| !it.kind.info().is_namespaced() && !namespace.is_empty());
        objects.extend(global.filter_map(|it| snapshot.list(it.kind, "")).flatten());
    }
    let blocked = objects.into_iter().filter_map(|it| {
        graph::visit(snapshot, it, &Need::Completion).unless_complete().or_else(|| worrying_condition(it))
    });
    let workloads = workload::workloads(snapshot, namespace)
        .into_iter()
        .filter_map(|object| workload::stopped(object).or_else(|| restarting(&Workload::of(snapshot, object)?)));
    let mut events: Vec<&Event> =
        snapshot.list(Kind::Event, namespace).into_iter().flatten().filter_map(as_event).collect();
    events.retain(|it| it.r#type == "Warning" && snapshot.seconds_since(event_time(it)) < RECENT_SECONDS);
    events.order_by_key(|it| std::cmp::Reverse(event_time(it)));
    let warnings = events.into_iter().filter_map(|event| unresolved_warning(snapshot, event));
    let tasks = snapshot.all("pods", namespace).into_iter().filter(|it| it.meta().owner_references.is_empty());
    let tasks = snapshot.at_most(MAX_FOLLOWED, "logs of pods without an owner", tasks).filter_map(|pod| {
        let workload = Workload::of(snapshot, pod)?;
        graph::examine(snapshot, || of_pods(&workload).unwrap_or_else(|| Finding::idle(pod))).unless_complete()
    });
    let pods = snapshot.all("pods", namespace).into_iter().filter_map(as_pod);
    let lease = snapshot.nodes().and_then(|_| lease::expired(snapshot, pods));
    let signs =
        lease.into_iter().chain(blocked).chain(workloads).chain(tasks).flat_map(|found| found.chain).chain(warnings);
    snapshot.at_most(MAX_SHOWN, "signs of trouble", signs).collect()
}

/// Returns whether the status of this kind can be trusted. If so, a healthy status supersedes earlier warnings.
fn has_reliable_status(kind: Kind) -> bool {
    crate::survey::explainable_kinds().any(|known| known == kind) && kind.info().kind != "CronJob"
}

fn unresolved_warning(snapshot: &Snapshot, event: &Event) -> Option<Link> {
    let about = &event.involved_object;
    let target = Target::new(snapshot.kind(&about.kind)?, &about.namespace, &about.name);
    let state = match has_reliable_status(target.kind) {
        // Skip `Unhealthy`, because probes fail whenever a pod starts or stops. Also skip an object that still exists,
        // because its healthy status supersedes the warning.
        true if event.reason == "Unhealthy" || snapshot.find(&target) != Some(None) => return None,
        true => "was deleted, but had",
        false => "has",
    };
    let message = reference::quote_warning(snapshot, None, event);
    Some(Link::new(target, &format!("{state} the warning {}: {message}", event.reason)))
}

fn worrying_condition(object: &Object) -> Option<Finding> {
    let json = object.kind().is_custom().then(|| object.to_json())?;
    let condition = conditions::all(&json["status"])
        .find(|it| it["status"] == "False" && mentions(&detail(it), &output::TROUBLE))?;
    let message = format!("reports {}=False{}", string(&condition["type"]), detail(condition));
    Some(Finding::progressing(Reason::Condition, object, message))
}

/// Finds a suspicious pod in a workload whose status is healthy. For example, the pod is unready or logs a problem.
fn of_pods(workload: &Workload<'_>) -> Option<Finding> {
    let is_odd = |pod: &&Pod| match pod.metadata.deletion_timestamp {
        Some(_) => !pod.metadata.finalizers.is_empty() || status::is_overdue(workload.snapshot, pod),
        None => !is_pod_terminal(pod) && (!is_pod_ready(pod) || pod.spec.restart_policy != "Always"),
    };
    let odd = workload.pods().find(is_odd).map(|pod| pod::diagnose(workload, pod));
    odd.or_else(|| workload::stopped(workload.object)).or_else(|| restarting(workload)).or_else(|| {
        let pod = workload.active_pods().next().filter(|_| workload.object.kind() == Kind::Pod)?;
        let log = status::log(workload.snapshot, pod, pod.status.container_statuses.first()?)?;
        let line = log.newest_first().next().filter(|line| mentions(line, &output::TROUBLE))?;
        let message = format!("last logged: {}", workload.snapshot.quoter(pod).quote_line(log, line));
        let own = Finding::progressing(Reason::Running, Target::of(pod), message);
        Some(connection::follow(workload, pod, own.with_log(Some(log))))
    })
}

/// Finds a container that is ready only between its crashes.
fn restarting(workload: &Workload<'_>) -> Option<Finding> {
    workload.active_pods().find_map(|pod| {
        let (status, end) = pod.status.container_statuses.iter().find_map(|status| {
            let end = status::last_exit(workload.snapshot, pod, status)?;
            (workload.snapshot.seconds_since(end.finished_at.timestamp()) < RECENT_SECONDS).then_some((status, end))
        })?;
        let restarts = counted(status.restart_count, "restart");
        let message = format!(
            "has a container {} that recently exited with {} ({}, {restarts})",
            status.name, end.exit_code, end.reason
        );
        Some(Finding::progressing(Reason::CrashLoop, Target::of(pod), message))
    })
}
