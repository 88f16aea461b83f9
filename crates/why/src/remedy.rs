//! Suggests a fix for an explanation, based on its gate and on the text of its message.

use crate::{Explanation, images};

/// The kinds of objects that a pod can depend on: each name in kubelet messages, with the name shown to the user.
const DEPENDENCY_KINDS: [(&str, &str); 5] = [
    ("configmap", "config map"),
    ("secret", "secret"),
    ("persistentvolumeclaim", "claim"),
    ("serviceaccount", "service account"),
    ("priorityclass", "priority class"),
];

impl Explanation {
    /// Returns a suggested fix, like `create the config map settings, or remove it from the pod`. Returns `None` if the
    /// user only needs to wait.
    #[must_use]
    pub fn remedy(&self) -> Option<String> {
        let message = self.message.as_str();
        // A message can name a missing object regardless of the gate.
        if let Some(remedy) = missing_dependency_remedy(message) {
            return Some(remedy);
        }
        if let Some(remedy) = self.workload_remedy() {
            return Some(remedy);
        }
        Some(match self.gate? {
            "Image" if message.contains("no program for image") => {
                "build the program, or correct its path or its entry in the image catalog".to_owned()
            }
            // The container never started, so it has no logs.
            "CrashLoop" if message.contains("(StartError") => {
                "correct its command, or add what the command needs to its image".to_owned()
            }
            "Image" => credentials_remedy(message).unwrap_or_else(|| image_remedy(message)),
            "CrashLoop" if message.contains("postStart hook failed") => "correct its postStart hook".to_owned(),
            "CrashLoop" if message.contains("(OOMKilled)") => {
                "raise its memory limit, or reduce its memory usage".to_owned()
            }
            "CrashLoop"
                if message.contains("liveness probe, will be") || message.contains("startup probe, will be") =>
            {
                "correct the probe, or the endpoint that it checks; a slow start needs a startupProbe".to_owned()
            }
            "CrashLoop" => {
                // Name the container, because `logs` defaults to the first regular container.
                let container = word_after(message, "has container ")?;
                format!("check its last output with \"logs {} -c {container} --previous\"", self.pod()?)
            }
            "Scheduling" => scheduling_remedy(message)?.to_owned(),
            "Volumes" => volume_remedy(message)?,
            "Probe" => "correct the probe, or the endpoint that it checks".to_owned(),
            "ReadinessGate" => "run the controller that sets the gate's condition, or remove the gate".to_owned(),
            "Paused" => "resume it with \"rollout resume\"".to_owned(),
            "Suspended" => "set spec.suspend to false".to_owned(),
            "Controller" if message.contains("elected?") => {
                "start a controller-manager; \"cluster status\" shows them".to_owned()
            }
            "ReplicaFailure" => admission_remedy(message)?,
            "SchedulingGates" => "run the controllers that remove these gates, or remove the gates yourself".to_owned(),
            "Unbegun" => format!("check its node with \"why node/{}\"", word_after(message, "to the node ")?),
            "Terminating" if message.contains("has not confirmed") => {
                "restart its kubelet, or delete the pod with --force --grace-period=0".to_owned()
            }
            "Cordoned" => "make it schedulable with \"uncordon\"".to_owned(),
            "Silent" | "Node" => "restart its kubelet".to_owned(),
            "Budget" => "add replicas, or relax the budget".to_owned(),
            "Finalizers" => "start the controllers that handle the finalizers, or remove the finalizers".to_owned(),
            _ => return None,
        })
    }

    /// Returns the kind and name of a missing object that a pod depends on, like `("config map", "settings")`.
    #[must_use]
    pub fn missing_dependency(&self) -> Option<(&'static str, &str)> {
        find_missing_dependency(&self.message)
    }

    /// Returns the fix for a StatefulSet, DaemonSet, Job, CronJob or claim.
    fn workload_remedy(&self) -> Option<String> {
        let message = self.message.as_str();
        Some(match self.gate? {
            "EarlierTemplate" => {
                format!("delete the pod {}: its controller does not replace it before it is ready", self.pod()?)
            }
            "NewTemplate" => format!(
                "correct or revert the template, and then delete the pod {}: its controller does not replace it \
                 before it is ready",
                self.pod()?
            ),
            "OnDelete" => "delete these pods one at a time".to_owned(),
            "NodeLabels" => "add the required labels to a node, or change the pods' node selector".to_owned(),
            "Taints" => "remove the taint, or add a toleration to the pods".to_owned(),
            "BackOff" => format!("check the output of its last pod with \"logs {}\"", self.pod()?),
            "BackoffLimit" | "FailedIndexes" | "FailurePolicy" => match self.pod() {
                Some(pod) => format!("check the output of its last pod with \"logs {pod}\", and recreate the Job"),
                None => "correct the command of its pods, and recreate the Job".to_owned(),
            },
            "Deadline" => "recreate the Job with a larger activeDeadlineSeconds, or with less work".to_owned(),
            "Schedule" => "correct spec.schedule".to_owned(),
            "TimeZone" => "correct spec.timeZone: it takes names such as Europe/Berlin".to_owned(),
            "Missed" => {
                "raise spec.startingDeadlineSeconds, or start a Job manually with \"create job --from\"".to_owned()
            }
            "Concurrency" => "delete that Job, or set spec.concurrencyPolicy to Replace".to_owned(),
            "Class" => "create the class, or recreate the claim with an existing class".to_owned(),
            "Consumer" => "create a pod that uses it".to_owned(),
            "Volume" => "create a matching volume, or use a class that has a provisioner".to_owned(),
            "Provisioner" => "start the provisioner of its class".to_owned(),
            "Claim" => format!("create the claim {}, or remove it from the pod", word_after(message, "claim ")?),
            "InUse" => "delete the pods that use it".to_owned(),
            "Lost" => "recreate the claim, and restore its data from a backup".to_owned(),
            _ => return None,
        })
    }

    /// Returns the name of the pod that the explanation is about.
    fn pod(&self) -> Option<&str> {
        self.evidence.iter().find_map(|fact| fact.object.strip_prefix("pod/"))
    }
}

/// Returns the text from `after` up to the next quote.
fn quoted<'a>(text: &'a str, after: &str) -> Option<&'a str> {
    text.split_once(after)?.1.split('"').next().filter(|name| !name.is_empty())
}

/// Returns the word that follows `before`, without a trailing comma.
fn word_after<'a>(text: &'a str, before: &str) -> Option<&'a str> {
    text.split_once(before)?.1.split([' ', ',']).next()
}

/// Returns the fix for a missing object or key that a pod depends on.
fn missing_dependency_remedy(message: &str) -> Option<String> {
    if let Some((_, rest)) = message.split_once("couldn't find key ") {
        let mut parts = rest.split([' ', ';']);
        let key = parts.next()?;
        let name = parts.nth(2)?.rsplit('/').next()?;
        let kind = if rest.contains(" in Secret ") { "secret" } else { "config map" };
        return Some(format!("add the key {key} to the {kind} {name}, or remove it from the pod"));
    }
    find_missing_dependency(message).map(|(kind, name)| format!("create the {kind} {name}, or remove it from the pod"))
}

fn find_missing_dependency(message: &str) -> Option<(&'static str, &str)> {
    DEPENDENCY_KINDS.iter().find_map(|(word, kind)| {
        let name = [format!("{word} \""), format!("{word}s \"")].iter().find_map(|start| quoted(message, start))?;
        message.contains(&format!("\"{name}\" not found")).then_some((*kind, name))
    })
}

/// Returns the fix if the registry rejects the pull for lack of credentials.
fn credentials_remedy(message: &str) -> Option<String> {
    if let Some(name) = word_after(message, "it has no pull secret ") {
        return Some(format!("create the secret {} with credentials for the registry", name.trim_end_matches(';')));
    }
    let markers = ["authoriz", "uthentication required", "access denied", "no basic auth", "403 Forbidden"];
    markers
        .iter()
        .any(|part| message.contains(part))
        .then(|| "add registry credentials to spec.imagePullSecrets, or correct the name of the image".to_owned())
}

/// Returns the fix if the apiserver rejects the pods of a workload.
fn admission_remedy(message: &str) -> Option<String> {
    if let Some(name) = quoted(message, "failed calling webhook \"") {
        return Some(format!("start the service of the webhook {name}, or delete its configuration"));
    }
    if let Some(name) = quoted(message, "admission webhook \"") {
        return Some(format!("change the template to satisfy the webhook {name}"));
    }
    if let Some(name) = word_after(message, "no PriorityClass with name ") {
        return Some(format!("create the priority class {name}, or remove it from the pod"));
    }
    let remedies = [
        ("exceeded quota", "raise the quota, or request fewer resources"),
        (
            "violates PodSecurity",
            "set the listed fields in the template's securityContext, or relax the namespace's label",
        ),
        ("usage per ", "set resources within the limit range, or change the limit range"),
        ("ValidatingAdmissionPolicy", "change the template to satisfy the policy"),
    ];
    remedies.into_iter().find(|(part, _)| message.contains(part)).map(|(_, remedy)| remedy.to_owned())
}

fn image_remedy(message: &str) -> String {
    let suggestion = quoted(message, "image \"").and_then(images::suggestion);
    let suggestion = suggestion.map_or_else(String::new, |suggestion| format!(" ({suggestion})"));
    format!("correct the name of the image{suggestion}, or publish it")
}

/// Returns the fix for a volume that is attached to another node.
fn volume_remedy(message: &str) -> Option<String> {
    if let Some((_, rest)) = message.split_once("already used by pod(s) ") {
        // In a Deployment's message, more text follows the pod's reason.
        let pods = rest.split(';').next().unwrap_or(rest);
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

/// Returns the fix for the reason that excludes the most nodes.
fn scheduling_remedy(message: &str) -> Option<&'static str> {
    let remedies = [
        ("-pressure", "free up resources on the nodes, or add a node"),
        ("node.kubernetes.io/unreachable", "restart the kubelets of these nodes"),
        ("node.kubernetes.io/not-ready", "restart the kubelets of these nodes"),
        ("Insufficient", "add a node, or reduce the pods' requests"),
        ("Too many pods", "add a node"),
        ("were unschedulable", "make a node schedulable with \"uncordon\""),
        ("untolerated taint", "remove the taint, or add a toleration to the pod"),
        ("node affinity", "add the required labels to a node, or change the pod's node selector"),
        ("node selector", "add the required labels to a node, or change the pod's node selector"),
        ("anti-affinity", "add a node, or relax the pod's anti-affinity"),
        ("free ports", "add a node, or remove the host port"),
    ];
    let remedy = |reason: &str| remedies.iter().find(|(part, _)| reason.contains(part)).map(|(_, remedy)| *remedy);
    // "0/4 nodes are available: 1 node(s) had untolerated taint(s), 3 Insufficient cpu"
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

    fn assert_remedy(gate: &'static str, message: &str, remedy: &str) {
        let evidence =
            vec![Evidence { object: "pod/p".to_owned(), resource_version: String::new(), message: String::new() }];
        let explanation = Explanation { gate: Some(gate), message: message.to_owned(), evidence };
        assert_eq!(explanation.remedy().unwrap_or_default(), remedy, "{message}");
    }

    #[test]
    fn each_gate_has_remedy() {
        let config = "has container c waiting (CreateContainerConfigError): ";
        for (gate, message, remedy) in [
            (
                "Config",
                format!("{config}configmap \"settings\" not found"),
                "create the config map settings, or remove it from the pod",
            ),
            (
                "Volumes",
                "is waiting for a volume: MountVolume.SetUp failed for volume \"v\" : secret \"key\" not found"
                    .to_owned(),
                "create the secret key, or remove it from the pod",
            ),
            (
                "Config",
                format!("{config}couldn't find key port in ConfigMap default/settings"),
                "add the key port to the config map settings, or remove it from the pod",
            ),
            (
                "Image",
                "has container c waiting (ImagePullBackOff): Back-off pulling image \"ngnix:1.161\"".to_owned(),
                "correct the name of the image (did you mean nginx:1.161?), or publish it",
            ),
            (
                "Image",
                "has container c waiting (ErrImagePull): no program for image \"process:./a\"".to_owned(),
                "build the program, or correct its path or its entry in the image catalog",
            ),
            (
                "CrashLoop",
                "has container c waiting (CrashLoopBackOff); its postStart hook failed".to_owned(),
                "correct its postStart hook",
            ),
            (
                "CrashLoop",
                "has container c waiting (CrashLoopBackOff)".to_owned(),
                "check its last output with \"logs p -c c --previous\"",
            ),
            (
                "Scheduling",
                "fits on no node: 0/3 nodes are available: 3 Insufficient cpu".to_owned(),
                "add a node, or reduce the pods' requests",
            ),
            (
                "EarlierTemplate",
                "cannot roll out its newest template until its pod p is ready".to_owned(),
                "delete the pod p: its controller does not replace it before it is ready",
            ),
            (
                "Claim",
                "is waiting for its claim data-p, which does not exist".to_owned(),
                "create the claim data-p, or remove it from the pod",
            ),
            (
                "Volumes",
                "is waiting for a volume: Multi-Attach error for volume \"v\" Volume is already used by pod(s) a; \
                 until then no old one may be deleted"
                    .to_owned(),
                "delete what uses the volume (a), since it attaches to one node at a time; a Deployment with such a \
             volume needs the Recreate strategy",
            ),
            ("Starting", "is starting its container c".to_owned(), ""),
        ] {
            assert_remedy(gate, &message, remedy);
        }
        assert_eq!(Explanation::unblocked("is ready").remedy(), None);
    }

    #[test]
    fn scheduling_remedy_addresses_most_common_reason() {
        let message =
            |reasons: &str| format!("fits on no node: 0/4 nodes are available: {reasons}; until then no old one");
        for (reasons, remedy) in [
            ("1 node(s) had untolerated taint(s), 3 Insufficient cpu", "add a node, or reduce the pods' requests"),
            (
                "3 node(s) had untolerated taint(s), 1 Insufficient cpu",
                "remove the taint, or add a toleration to the pod",
            ),
            ("2 Insufficient cpu, 2 node(s) had untolerated taint(s)", "add a node, or reduce the pods' requests"),
            (
                "4 node(s) had untolerated taint {node.kubernetes.io/disk-pressure: }",
                "free up resources on the nodes, or add a node",
            ),
        ] {
            assert_remedy("Scheduling", &message(reasons), remedy);
        }
    }

    #[test]
    fn failures_of_real_clusters_have_remedies() {
        for (gate, message, remedy) in [
            (
                "CrashLoop",
                "has container c waiting (CrashLoopBackOff); its last run ended with exit code 137 (OOMKilled)",
                "raise its memory limit, or reduce its memory usage",
            ),
            (
                "Image",
                "has container c waiting (ImagePullBackOff): pull access denied, insufficient_scope: authorization failed",
                "add registry credentials to spec.imagePullSecrets, or correct the name of the image",
            ),
            (
                "ReplicaFailure",
                "cannot create pods: Internal error occurred: failed calling webhook \"policy.example.com\": failed to \
                 call webhook: Post \"https://10.0.0.9/\": context deadline exceeded",
                "start the service of the webhook policy.example.com, or delete its configuration",
            ),
            (
                "ReplicaFailure",
                "cannot create pods: pods \"web-\" is forbidden: no PriorityClass with name gold was found",
                "create the priority class gold, or remove it from the pod",
            ),
            (
                "ReplicaFailure",
                "cannot create pods: pods \"web\" is forbidden: maximum memory usage per Container is 128Mi, but limit is 1Gi",
                "set resources within the limit range, or change the limit range",
            ),
        ] {
            assert_remedy(gate, message, remedy);
        }
    }
}
