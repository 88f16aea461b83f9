//! Recognizes causes that only a container's log shows.

use serde_json::json;
use squall_api::core::v1::Pod;
use squall_api::labels::Selector;
use squall_api::{Kind, Object};

use super::finding::Finding;
use super::workload::Workload;
use crate::diagnosis::Link;
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::Log;
use crate::text::{between, mentions, trimmed};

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
pub fn with_fatal_error(pod: &Pod, mut own: Finding) -> Finding {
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
    own.chain.insert(0, Link::new(Target::of(pod), &format!("logs an error in {}: {}", log.container, trimmed(line))));
    own
}

fn missing_permission(workload: &Workload<'_>, pod: &Pod, line: &str) -> Option<Finding> {
    let request = between(line.split_once("system:serviceaccount:")?.1, " cannot ", "\n")?;
    let account = workload.neighbor(Kind::ServiceAccount, &pod.spec.service_account_name);
    let finding = Finding::stuck(Reason::Permission, account, format!("may not {request}"))
        .so(Target::of(pod), "logs this denial");
    Some(finding.advise("if the app should have this permission, add it to the role of its service account"))
}

/// Recognizes a pod that waits for the endpoints of its own Service. The wait can also show as a failed DNS lookup,
/// because a headless Service has no DNS records until one of its pods is ready.
fn own_service(workload: &Workload<'_>, pod: &Pod, line: &str) -> Option<Finding> {
    let lacks_endpoints = mentions(line, &["no endpoints", "no ready endpoints", "waiting for endpoints"]);
    let fails_lookup = mentions(line, &["no such host", "unknownhost", "nxdomain", "not known", "enotfound"]);
    if !(lacks_endpoints || fails_lookup) || workload.pods().any(squall_api::kinds::is_pod_ready) {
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
    let patch = Action::merge(service, json!({"spec": {"publishNotReadyAddresses": true}}));
    let publish = Remedy::new("list unready pods as endpoints", [patch])
        .but("unready pods get traffic, so revert this once the pods are ready");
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
