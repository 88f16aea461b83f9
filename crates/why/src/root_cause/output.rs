//! Recognizes causes that only a container's log shows.

use serde_json::json;
use squall_api::core::v1::Pod;
use squall_api::kinds::is_pod_ready;
use squall_api::labels::Selector;
use squall_api::{Kind, Object};

use super::workload::{Workload, uses_host_path};
use crate::finding::{Finding, Link};
use crate::log::Log;
use crate::masking::MASK;
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::Snapshot;
use crate::status::claims_of;
use crate::text::{between, mentions};

/// In a log line, these words mean that something went wrong.
pub const TROUBLE: [&str; 11] = [
    "err",
    "fail",
    "forbidden",
    "denied",
    "cannot",
    "unable",
    "not found",
    "waiting",
    "refus",
    "blocked",
    "unauthorized",
];
/// In a log, each of these phrases is enough to show that another process holds a lock.
const RIVAL_PHRASES: [&str; 5] =
    ["attempting to acquire leader lease", "not the leader", "another instance", "another process", "already running"];
const LOCK_WORDS: [&str; 8] = ["flock", "leadership", "lease", "lock", "locked", "lockfile", "locking", "locks"];
/// These words indicate a held lock if the log line also has one of the `LOCK_WORDS`.
const CONTENTION: [&str; 10] =
    ["acquire", "already", "can't", "could not", "held", "in use", "is locked", "obtain", "timeout", "unavailable"];
const VERBS: [&str; 8] = ["get", "list", "watch", "create", "update", "patch", "delete", "deletecollection"];
const SUBRESOURCES: [&str; 9] =
    ["status", "scale", "finalizers", "log", "exec", "eviction", "binding", "proxy", "token"];

/// Searches the log of an unready pod for a known cause, starting from the last line.
pub fn known_cause(workload: &Workload<'_>, pod: &Pod, log: Option<&Log>) -> Option<Finding> {
    log?.lines.iter().rev().find_map(|line| {
        missing_permission(workload, pod, line)
            .or_else(|| own_service(workload, pod, line))
            .or_else(|| service_link(workload, pod, line))
    })
}

/// Searches the log for a fatal error, and adds it as the cause of `own`, the pod's diagnosis so far. If a probe fails
/// after a fatal error, the probe itself is not at fault.
pub fn with_fatal_error(snapshot: &Snapshot, pod: &Pod, mut own: Finding) -> Finding {
    let Some(log) = &own.log else { return own };
    let is_fatal = |line: &&str| {
        !line.trim_start().starts_with("at ")
            && (mentions(line, &["fatal", "panic:", "[emerg]"])
                || line.contains("Exception:")
                || line.contains("Error:"))
    };
    let last_error = || log.newest_first().next().filter(|line| mentions(line, &["error", "failed", "cannot"]));
    let is_probe = matches!(own.reason, Reason::Probe | Reason::ProbeKills);
    // For a crash, do not repeat a line that the log excerpt already shows.
    let found = log.newest_first().find(is_fatal).or_else(last_error);
    let Some(line) = found.filter(|line| is_probe || !log.lines.iter().any(|shown| shown == line)) else { return own };
    if is_probe {
        if is_fatal(&line) {
            own.remedies.retain(Remedy::is_rollback);
        }
        own.advice = vec!["correct the error in the container's log before you change the probe".to_owned()];
    }
    let message = format!("logs an error in {}: {}", log.container, snapshot.quoter(pod).quote_line(log, line));
    own.chain.insert(0, Link::new(Target::of(pod), &message));
    own
}

fn missing_permission(workload: &Workload<'_>, pod: &Pod, line: &str) -> Option<Finding> {
    let request = between(line.split_once("system:serviceaccount:")?.1, " cannot ", "\n")?;
    let request = denied_request(workload.snapshot, pod, &request.replace("\\\"", "\""));
    let account = workload.neighbor(Kind::ServiceAccount, &pod.spec.service_account_name);
    let finding = Finding::stuck(Reason::Permission, account, format!("may not {request}"))
        .so(Target::of(pod), "logs this denial");
    Some(finding.advise("if the app should have this permission, add it to the role of its service account"))
}

/// Rebuilds a request like `list resource "pods" in API group "" in the namespace "shop"` from the terms of the API.
fn denied_request(snapshot: &Snapshot, pod: &Pod, request: &str) -> String {
    let quoter = snapshot.quoter(pod);
    let shown = |word, is_known: bool| if is_known || quoter.may_show(word) { word } else { MASK };
    let verb = request.split(' ').next().unwrap_or_default();
    let mut text = shown(verb, VERBS.contains(&verb)).to_owned();
    if let Some(resource) = between(request, "resource \"", "\"") {
        let (plural, part) = resource.split_once('/').map_or((resource, None), |(plural, part)| (plural, Some(part)));
        let group = between(request, "API group \"", "\"");
        let name = group.map_or_else(|| plural.to_owned(), |group| format!("{plural}.{group}"));
        let is_served = snapshot.kind(&name).is_some();
        let part = part.map(|part| format!("/{}", shown(part, SUBRESOURCES.contains(&part)))).unwrap_or_default();
        text.extend([format!(" resource \"{}{part}\"", shown(plural, is_served))]);
        text.extend(group.map(|group| format!(" in API group \"{}\"", shown(group, is_served))));
    }
    let namespace = between(request, "in the namespace \"", "\"");
    // The quoter knows the name of a namespace only if that namespace is read.
    if namespace.is_some_and(|name| name != pod.metadata.namespace) {
        snapshot.all("namespaces", "");
    }
    text.extend(namespace.map(|name| format!(" in the namespace \"{}\"", shown(name, false))));
    text.extend(request.contains("at the cluster scope").then_some(" at the cluster scope"));
    text
}

/// Recognizes a pod that waits for the endpoints of its own Service. The wait can also show as a failed DNS lookup,
/// because a headless Service has no DNS records until one of its pods is ready.
fn own_service(workload: &Workload<'_>, pod: &Pod, line: &str) -> Option<Finding> {
    let lacks_endpoints = mentions(line, &["no endpoints", "no ready endpoints", "waiting for endpoints"]);
    let fails_lookup = mentions(line, &["no such host", "unknownhost", "nxdomain", "not known", "enotfound"]);
    if !(lacks_endpoints || fails_lookup) || workload.pods().any(is_pod_ready) {
        return None;
    }
    let is_own = |object: &&Object| {
        let Object::Service(service) = object else { return false };
        let selector = Selector::from_map(&service.spec.selector);
        let mut words = line.split(|character: char| !character.is_alphanumeric() && character != '-');
        words.any(|word| word == service.metadata.name)
            && (lacks_endpoints || service.spec.cluster_ip == "None")
            && !service.spec.publish_not_ready_addresses
            && !selector.is_everything()
            && selector.matches(&pod.metadata.labels)
    };
    let service = workload.snapshot.list(Kind::Service, &pod.metadata.namespace)?.into_iter().find(is_own)?;
    let set = |value: bool| Action::merge(service, json!({"spec": {"publishNotReadyAddresses": value}}));
    let publish = Remedy::new("list unready pods as endpoints", [set(true)])
        .but("unready pods get traffic")
        .until("the pods are ready", set(false));
    let finding = Finding::stuck(Reason::OwnService, service, "has no endpoints until one of its pods is ready");
    Some(finding.so(Target::of(pod), "is not ready until this Service has endpoints").remedies([publish]))
}

/// Recognizes an app that mistakes a service link for its own setting. A service link is a variable like
/// `WEB_PORT=tcp://10.96.0.7:80`, which the kubelet sets for each Service in the namespace.
fn service_link(workload: &Workload<'_>, pod: &Pod, line: &str) -> Option<Finding> {
    let is_about_value = pod.spec.enable_service_links != Some(false)
        && !mentions(line, &["connect", "refused", "timeout", "timed out"]);
    let address = between(line, "tcp://", ":").filter(|_| is_about_value)?;
    let mut services = workload.snapshot.list(Kind::Service, &pod.metadata.namespace)?.into_iter();
    let service = services.find(|it| matches!(it, Object::Service(service) if service.spec.cluster_ip == address))?;
    let variable = format!("{}_PORT", service.meta().name.to_uppercase().replace('-', "_"));
    let remedy = workload
        .edit("turn off these variables (enableServiceLinks false)", |spec| spec.enable_service_links = Some(false));
    let finding =
        Finding::stuck(Reason::Config, service, format!("makes the kubelet set {variable} to a URL in each pod"))
            .so(Target::of(pod), "logs that URL, so it probably reads the variable as its own setting")
            .remedies(remedy.map(|remedy| remedy.but("the app must find other Services through DNS")));
    Some(finding.advise(format!("set {variable} in the container, or rename the Service")))
}

/// Recognizes a new pod that cannot get a lock or a port, according to the end of its log. A running old pod is the
/// likely holder.
pub fn held_by_old_pod(workload: &Workload<'_>, pod: &Pod, log: Option<&Log>) -> Option<Finding> {
    let output = log?.lines.iter().rev().take(5).cloned().collect::<Vec<_>>().join("\n");
    let needs_port = pod.spec.host_network && mentions(&output, &["address already in use", "address in use"]);
    let is_about_data = |line: &str| {
        let mut mounts = pod.spec.containers.iter().flat_map(|it| &it.volume_mounts).filter(|it| !it.read_only);
        claims_of(pod).next().is_some()
            && mentions(line, &["in use", "busy", "temporarily unavailable"])
            && mounts.any(|it| line.contains(&it.mount_path))
    };
    let needs_lock = output.lines().any(|line| reports_held_lock(line) || is_about_data(line))
        && !mentions(
            &output,
            &["acquired", "became the leader", "permission denied", "read-only", "no such file", "forbidden"],
        );
    let mut ready = workload.old_pods().filter(|old| is_pod_ready(old));
    // An app with several replicas is unlikely to need a cluster-wide lock. For such an app, blame an old pod only if
    // it may hold a port or a lock file on the same node.
    let holder = ready.find(|old| {
        (needs_lock && workload.desired == 1)
            || ((needs_port || (needs_lock && uses_host_path(workload))) && old.spec.node_name == pod.spec.node_name)
    })?;
    let remedy = workload.recreate().filter(|_| workload.desired == 1).or_else(|| workload.stop_old_pod_first())?;
    let what = if needs_port { "port" } else { "lock" };
    let finding = Finding::stuck(
        Reason::Lock,
        Target::of(holder),
        format!("(an old pod) probably holds a {what} until it stops"),
    )
    .so(Target::of(pod), format!("is not ready, and its log says that it cannot get the {what}"));
    Some(finding.remedies([remedy]).only_if(workload.has_waited(pod, 60) && !workload.is_freeing_room()))
}

fn reports_held_lock(line: &str) -> bool {
    let has_lock = line.to_lowercase().split(|c: char| !c.is_alphabetic()).any(|word| LOCK_WORDS.contains(&word));
    mentions(line, &RIVAL_PHRASES) || (has_lock && (mentions(line, &CONTENTION) || mentions(line, &TROUBLE)))
}
