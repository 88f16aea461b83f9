//! Suggests a fix for an explanation, based on its gate and its [`Cause`]. The gate is a one-word name for what blocks
//! the object, such as `Scheduling`.
//!
//! This module never parses the explanation's own message. It parses only messages from cluster components, such as the
//! scheduler.

use crate::cause::{Cause, Termination};
use crate::explanation::Explanation;
use crate::images;
use crate::reason::Reason;
use crate::text::{between, mentions, printable};

/// The kinds of objects that a pod can depend on, as `(name in kubelet messages, name shown to the user)`.
const DEPENDENCY_KINDS: [(&str, &str); 5] = [
    ("configmap", "config map"),
    ("secret", "secret"),
    ("persistentvolumeclaim", "claim"),
    ("serviceaccount", "service account"),
    ("priorityclass", "priority class"),
];

/// What registries say when credentials are missing or wrong.
pub const PULL_DENIALS: [&str; 5] = ["authoriz", "authentication required", "denied", "no basic auth", "403 forbidden"];

impl Explanation {
    /// Returns a suggested fix, like `create the config map settings, or remove it from the pod`. Returns `None` if the
    /// user only needs to wait.
    #[must_use]
    pub fn remedy(&self) -> Option<String> {
        self.hint().map(|hint| printable(&hint))
    }

    fn hint(&self) -> Option<String> {
        let message = self.cause.reported_message();
        // Check for a missing object first, because it can be the cause whatever the gate is.
        if let Some(remedy) = missing_dependency_remedy(message) {
            return Some(remedy);
        }
        if let Some(remedy) = self.workload_remedy() {
            return Some(remedy);
        }
        Some(match self.gate? {
            Reason::Image
            | Reason::CrashLoop
            | Reason::Claim
            | Reason::Controller
            | Reason::Unbegun
            | Reason::Terminating => self.cause_remedy()?,
            Reason::Scheduling => scheduling_remedy(message)?.to_owned(),
            Reason::Volumes => volume_remedy(message)?,
            Reason::Probe => "correct the probe, or the endpoint that it checks".to_owned(),
            Reason::ReadinessGate => "run the controller that sets the gate's condition, or remove the gate".to_owned(),
            Reason::Paused => "resume it with \"rollout resume\"".to_owned(),
            Reason::Suspended => "set spec.suspend to false".to_owned(),
            Reason::ReplicaFailure => admission_remedy(message)?,
            Reason::SchedulingGates => {
                "run the controllers that remove these gates, or remove the gates yourself".to_owned()
            }
            Reason::Cordoned => "make it schedulable with \"uncordon\"".to_owned(),
            Reason::Silent | Reason::Node => "restart its kubelet".to_owned(),
            Reason::Budget => "add replicas, or relax the budget".to_owned(),
            Reason::Finalizers => {
                "start the controllers that handle the finalizers, or remove the finalizers".to_owned()
            }
            _ => return None,
        })
    }

    /// Returns the kind and name of a missing object that a pod depends on, like `("config map", "settings")`.
    #[must_use]
    pub fn missing_dependency(&self) -> Option<(&'static str, &str)> {
        find_missing_dependency(self.cause.reported_message())
    }

    /// Returns the fix for the explanation's [`Cause`]. It is used when the gate alone does not determine the fix.
    fn cause_remedy(&self) -> Option<String> {
        Some(match &self.cause {
            Cause::ImagePull { message, missing_secrets } => image_remedy(message, missing_secrets),
            Cause::CrashLoop { container, termination } => self.crash_remedy(container, *termination)?,
            Cause::MissingClaim(name) => format!("create the claim {name}, or remove it from the pod"),
            Cause::NotStarted { node } => format!("check its node with \"why node/{node}\""),
            Cause::TerminationUnconfirmed => {
                "restart its kubelet, or delete the pod with --force --grace-period=0".to_owned()
            }
            Cause::ControllerInactive => "start a controller-manager; \"cluster status\" shows them".to_owned(),
            Cause::Unspecified | Cause::Reported(_) => return None,
        })
    }

    fn crash_remedy(&self, container: &str, termination: Termination) -> Option<String> {
        Some(match termination {
            // The container never started, so it has no logs.
            Termination::StartError => "correct its command, or add what the command needs to its image".to_owned(),
            Termination::PostStartHookFailed => "correct its postStart hook".to_owned(),
            Termination::OutOfMemory => "raise its memory limit, or reduce its memory usage".to_owned(),
            Termination::ProbeFailed => {
                "correct the probe, or the endpoint that it checks; a slow start needs a startupProbe".to_owned()
            }
            // Name the container, because `logs` defaults to the first regular container.
            Termination::Exited => {
                format!("check its last output with \"logs {} -c {container} --previous\"", self.pod()?)
            }
        })
    }

    /// Returns the fix for a StatefulSet, DaemonSet, Job, CronJob or claim.
    fn workload_remedy(&self) -> Option<String> {
        Some(match self.gate? {
            Reason::EarlierTemplate => {
                format!("delete the pod {}: its controller does not replace it before it is ready", self.pod()?)
            }
            Reason::NewTemplate => format!(
                "correct or revert the template, and then delete the pod {}: its controller does not replace it \
                 before it is ready",
                self.pod()?
            ),
            Reason::OnDelete => "delete these pods one at a time".to_owned(),
            Reason::NodeLabels => "add the required labels to a node, or change the pods' node selector".to_owned(),
            Reason::Taints => "add a toleration if the tainted nodes are meant for these pods".to_owned(),
            Reason::BackOff => format!("check the output of its last pod with \"logs {}\"", self.pod()?),
            Reason::BackoffLimit | Reason::FailedIndexes | Reason::FailurePolicy => match self.pod() {
                Some(pod) => format!("check the output of its last pod with \"logs {pod}\", and recreate the Job"),
                None => "correct the command of its pods, and recreate the Job".to_owned(),
            },
            Reason::Deadline => "recreate the Job with a larger activeDeadlineSeconds, or with less work".to_owned(),
            Reason::Schedule => "correct spec.schedule".to_owned(),
            Reason::TimeZone => "correct spec.timeZone: it takes names such as Europe/Berlin".to_owned(),
            Reason::Missed => {
                "raise spec.startingDeadlineSeconds, or start a Job manually with \"create job --from\"".to_owned()
            }
            Reason::Concurrency => "wait for that Job, or find out why it does not end".to_owned(),
            Reason::Class => "create the class, or recreate the claim with an existing class".to_owned(),
            Reason::Consumer => "create a pod that uses it".to_owned(),
            Reason::Volume => "create a matching volume, or use a class that has a provisioner".to_owned(),
            Reason::Provisioner => "start the provisioner of its class".to_owned(),
            Reason::InUse => "delete the pods that use it".to_owned(),
            Reason::Lost => "recreate the claim, and restore its data from a backup".to_owned(),
            _ => return None,
        })
    }
}

/// Returns the word that follows `before`, without a trailing comma.
fn word_after<'a>(text: &'a str, before: &str) -> Option<&'a str> {
    text.split_once(before)?.1.split([' ', ',']).next()
}

/// Returns the fix for a missing object or key that a pod depends on.
fn missing_dependency_remedy(message: &str) -> Option<String> {
    if let Some((_, rest)) = message.split_once("couldn't find key ") {
        let mut parts = rest.split(' ');
        let key = parts.next()?;
        let name = parts.nth(2)?.rsplit('/').next()?;
        let kind = if rest.contains(" in Secret ") { "secret" } else { "config map" };
        return Some(format!("add the key {key} to the {kind} {name}, or remove it from the pod"));
    }
    find_missing_dependency(message).map(|(kind, name)| format!("create the {kind} {name}, or remove it from the pod"))
}

fn find_missing_dependency(message: &str) -> Option<(&'static str, &str)> {
    DEPENDENCY_KINDS.iter().find_map(|(word, kind)| {
        let name =
            [format!("{word} \""), format!("{word}s \"")].iter().find_map(|start| between(message, start, "\""))?;
        message.contains(&format!("\"{name}\" not found")).then_some((*kind, name))
    })
}

/// Returns the fix if the apiserver rejects the pods of a workload.
fn admission_remedy(message: &str) -> Option<String> {
    if let Some(name) = between(message, "failed calling webhook \"", "\"") {
        return Some(format!("start the service of the webhook {name}"));
    }
    if let Some(name) = between(message, "admission webhook \"", "\"") {
        return Some(format!("change the template to satisfy the webhook {name}"));
    }
    if let Some(name) = word_after(message, "no PriorityClass with name ") {
        return Some(format!("create the priority class {name}, or remove it from the pod"));
    }
    let remedies = [
        ("exceeded quota", "raise the quota, or request fewer resources"),
        ("violates PodSecurity", "set the listed fields in the template's securityContext"),
        ("usage per ", "set resources within the limit range, or change the limit range"),
        ("ValidatingAdmissionPolicy", "change the template to satisfy the policy"),
    ];
    remedies.into_iter().find(|(part, _)| message.contains(part)).map(|(_, remedy)| remedy.to_owned())
}

/// Returns the fix for an image that cannot be pulled.
pub fn image_remedy(message: &str, missing_secrets: &[String]) -> String {
    // Squall's kubelet reports this text when the program of an image such as `process:./web` is missing. The container
    // status has no field for this case, so match the text.
    if message.contains("no program for image") {
        return "build the program, or correct its path or its entry in the image catalog".to_owned();
    }
    if let Some(name) = missing_secrets.first() {
        return format!("create the secret {name} with credentials for the registry");
    }
    if mentions(message, &PULL_DENIALS) {
        return "add registry credentials to spec.imagePullSecrets, or correct the name of the image".to_owned();
    }
    let suggestion = between(message, "image \"", "\"").and_then(images::suggestion);
    let suggestion = suggestion.map_or_else(String::new, |suggestion| format!(" ({suggestion})"));
    format!("correct the name of the image{suggestion}, or publish it")
}

/// Returns the fix for a volume that is attached to another node.
fn volume_remedy(message: &str) -> Option<String> {
    if let Some((_, pods)) = message.split_once("already used by pod(s) ") {
        return Some(format!(
            "delete what uses the volume ({pods}), since it attaches to one node at a time; a Deployment with such a \
             volume needs the Recreate strategy"
        ));
    }
    message.contains("already exclusively attached").then(|| {
        "start the kubelet of the node that has it, or taint that node with \
         node.kubernetes.io/out-of-service=nodeshutdown:NoExecute if it will not come back"
            .to_owned()
    })
}

/// Returns the fix for the most common reason in the scheduler's message.
fn scheduling_remedy(message: &str) -> Option<&'static str> {
    let remedies = [
        ("-pressure", "free up resources on the nodes, or add a node"),
        ("node.kubernetes.io/unreachable", "restart the kubelets of these nodes"),
        ("node.kubernetes.io/not-ready", "restart the kubelets of these nodes"),
        ("topology spread", "add a node, or relax the pod's topology spread constraints"),
        ("Insufficient", "add a node, or reduce the pods' requests"),
        ("Too many pods", "add a node"),
        ("were unschedulable", "make a node schedulable with \"uncordon\""),
        ("untolerated taint", "add a node, or a toleration if the tainted nodes are meant for this pod"),
        ("node affinity", "add the required labels to a node, or change the pod's node selector"),
        ("node selector", "add the required labels to a node, or change the pod's node selector"),
        ("anti-affinity", "add a node, or relax the pod's anti-affinity"),
        ("free ports", "add a node, or remove the host port"),
    ];
    let remedy = |reason: &str| remedies.iter().find(|(part, _)| reason.contains(part)).map(|(_, remedy)| *remedy);
    // An example message is "0/4 nodes are available: 1 node(s) had untolerated taint(s), 3 Insufficient cpu".
    let reasons = message.split_once("nodes are available: ").map_or("", |(_, reasons)| reasons).split(", ");
    let counted = reasons.filter_map(|reason| {
        let (count, reason) = reason.split_once(' ')?;
        Some((std::cmp::Reverse(count.parse::<usize>().ok()?), remedy(reason)?))
    });
    counted.min_by_key(|(count, _)| *count).map(|(_, found)| found).or_else(|| remedy(message))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Evidence;

    fn assert_remedy(gate: Reason, cause: Cause, remedy: &str) {
        let evidence =
            vec![Evidence { object: "pod/p".to_owned(), resource_version: String::new(), message: String::new() }];
        let explanation = Explanation { gate: Some(gate), cause, evidence, ..Explanation::default() };
        assert_eq!(explanation.remedy().unwrap_or_default(), remedy, "{explanation:?}");
    }

    fn reported(message: &str) -> Cause {
        Cause::Reported(message.to_owned())
    }

    fn image(message: &str) -> Cause {
        Cause::ImagePull { message: message.to_owned(), missing_secrets: Vec::new() }
    }

    fn crash(termination: Termination) -> Cause {
        Cause::CrashLoop { container: "c".to_owned(), termination }
    }

    #[test]
    fn each_gate_has_remedy() {
        for (gate, cause, remedy) in [
            (
                Reason::Config,
                reported("configmap \"settings\" not found"),
                "create the config map settings, or remove it from the pod",
            ),
            (
                Reason::Volumes,
                reported("MountVolume.SetUp failed for volume \"v\" : secret \"key\" not found"),
                "create the secret key, or remove it from the pod",
            ),
            (
                Reason::Config,
                reported("couldn't find key port in ConfigMap default/settings"),
                "add the key port to the config map settings, or remove it from the pod",
            ),
            (
                Reason::Image,
                image("Back-off pulling image \"ngnix:1.161\""),
                "correct the name of the image (did you mean nginx:1.161?), or publish it",
            ),
            (
                Reason::Image,
                image("no program for image \"process:./a\""),
                "build the program, or correct its path or its entry in the image catalog",
            ),
            (Reason::CrashLoop, crash(Termination::PostStartHookFailed), "correct its postStart hook"),
            (Reason::CrashLoop, crash(Termination::Exited), "check its last output with \"logs p -c c --previous\""),
            (
                Reason::Scheduling,
                reported("0/3 nodes are available: 3 Insufficient cpu"),
                "add a node, or reduce the pods' requests",
            ),
            (
                Reason::EarlierTemplate,
                Cause::Unspecified,
                "delete the pod p: its controller does not replace it before it is ready",
            ),
            (
                Reason::Claim,
                Cause::MissingClaim("data-p".to_owned()),
                "create the claim data-p, or remove it from the pod",
            ),
            (
                Reason::Volumes,
                reported("Multi-Attach error for volume \"v\" Volume is already used by pod(s) a"),
                "delete what uses the volume (a), since it attaches to one node at a time; a Deployment with such a \
             volume needs the Recreate strategy",
            ),
            (Reason::Unbegun, Cause::NotStarted { node: "n".to_owned() }, "check its node with \"why node/n\""),
            (
                Reason::Controller,
                Cause::ControllerInactive,
                "start a controller-manager; \"cluster status\" shows them",
            ),
            (Reason::Controller, Cause::Unspecified, ""),
            (Reason::Starting, Cause::Unspecified, ""),
        ] {
            assert_remedy(gate, cause, remedy);
        }
        assert_eq!(Explanation::unblocked("is ready").remedy(), None);
    }

    #[test]
    fn scheduling_remedy_addresses_most_common_reason() {
        let cause = |reasons: &str| Cause::Reported(format!("0/4 nodes are available: {reasons}"));
        for (reasons, remedy) in [
            ("1 node(s) had untolerated taint(s), 3 Insufficient cpu", "add a node, or reduce the pods' requests"),
            (
                "3 node(s) had untolerated taint(s), 1 Insufficient cpu",
                "add a node, or a toleration if the tainted nodes are meant for this pod",
            ),
            ("2 Insufficient cpu, 2 node(s) had untolerated taint(s)", "add a node, or reduce the pods' requests"),
            (
                "4 node(s) had untolerated taint {node.kubernetes.io/disk-pressure: }",
                "free up resources on the nodes, or add a node",
            ),
        ] {
            assert_remedy(Reason::Scheduling, cause(reasons), remedy);
        }
    }

    #[test]
    fn failures_of_real_clusters_have_remedies() {
        for (gate, cause, remedy) in [
            (Reason::CrashLoop, crash(Termination::OutOfMemory), "raise its memory limit, or reduce its memory usage"),
            (
                Reason::Image,
                image("pull access denied, insufficient_scope: authorization failed"),
                "add registry credentials to spec.imagePullSecrets, or correct the name of the image",
            ),
            (
                Reason::ReplicaFailure,
                reported(
                    "Internal error occurred: failed calling webhook \"policy.example.com\": failed to \
                 call webhook: Post \"https://10.0.0.9/\": context deadline exceeded",
                ),
                "start the service of the webhook policy.example.com",
            ),
            (
                Reason::ReplicaFailure,
                reported("pods \"web-\" is forbidden: no PriorityClass with name gold was found"),
                "create the priority class gold, or remove it from the pod",
            ),
            (
                Reason::ReplicaFailure,
                reported("pods \"web\" is forbidden: maximum memory usage per Container is 128Mi, but limit is 1Gi"),
                "set resources within the limit range, or change the limit range",
            ),
        ] {
            assert_remedy(gate, cause, remedy);
        }
    }
}
