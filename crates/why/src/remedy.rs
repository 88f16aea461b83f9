//! The remedy for a gate: the order that an answer ends with.

use crate::{Answer, images};

/// The names that kubelets' messages have for the objects that a pod needs.
const NEEDED: [(&str, &str); 5] = [
    ("configmap", "config map"),
    ("secret", "secret"),
    ("persistentvolumeclaim", "claim"),
    ("serviceaccount", "service account"),
    ("priorityclass", "priority class"),
];

impl Answer {
    /// Says what to do: `create the config map settings, or remove it from the pod`. `None` if it only takes time.
    #[must_use]
    pub fn remedy(&self) -> Option<String> {
        let says = self.says.as_str();
        // A message may name what is missing whatever it holds up.
        if let Some(remedy) = missing(says) {
            return Some(remedy);
        }
        if let Some(remedy) = self.of_workload() {
            return Some(remedy);
        }
        Some(match self.gate? {
            "Image" if says.contains("no program for image") => {
                "build the program, or correct its path or its entry in the catalogue".to_owned()
            }
            // It has written nothing.
            "CrashLoop" if says.contains("(StartError") => {
                "correct its command, or what its image lacks for that".to_owned()
            }
            "Image" => login(says).unwrap_or_else(|| image(says)),
            "CrashLoop" if says.contains("postStart hook failed") => "correct its postStart hook".to_owned(),
            "CrashLoop" if says.contains("(OOMKilled)") => {
                "raise its memory limit, or find out what it keeps in memory".to_owned()
            }
            "CrashLoop" if says.contains("liveness probe, will be") || says.contains("startup probe, will be") => {
                "correct the probe, or what it asks; a slow start needs a startupProbe".to_owned()
            }
            "CrashLoop" => {
                // Without its name, the logs are those of the pod's first container after the init containers.
                let container = word_after(says, "has container ")?;
                format!("read what it said last, with \"logs {} -c {container} --previous\"", self.pod()?)
            }
            "Scheduling" => scheduling(says)?.to_owned(),
            "Volumes" => volume(says)?,
            "Probe" => "correct the probe, or what it asks".to_owned(),
            "ReadinessGate" => {
                "have its condition set by the controller that the gate is for, or remove the gate".to_owned()
            }
            "Paused" => "resume it, with \"rollout resume\"".to_owned(),
            "Suspended" => "set spec.suspend to false".to_owned(),
            "Controller" if says.contains("elected?") => {
                "start a controller-manager; \"cluster status\" shows them".to_owned()
            }
            "ReplicaFailure" => refusal(says)?,
            "SchedulingGates" => "have the controllers of the gates remove them, or remove them yourself".to_owned(),
            "Unbegun" => format!("see what keeps its node, with \"why node/{}\"", word_after(says, "to the node ")?),
            "Terminating" if says.contains("has not confirmed") => {
                "start its kubelet again, or delete the pod with --force --grace-period=0".to_owned()
            }
            "Cordoned" => "let it take pods again, with \"uncordon\"".to_owned(),
            "Silent" | "Node" => "start its kubelet again".to_owned(),
            "Budget" => "run more pods than the budget needs, or let it need fewer".to_owned(),
            "Finalizers" => "start the controllers of the finalizers, or remove the finalizers".to_owned(),
            _ => return None,
        })
    }

    /// Returns the kind and the name of an object that a pod needs and that does not exist: `config map`, `settings`.
    #[must_use]
    pub fn lacks(&self) -> Option<(&'static str, &str)> {
        absent(&self.says)
    }

    /// The remedies for StatefulSets, DaemonSets, Jobs, CronJobs and claims.
    fn of_workload(&self) -> Option<String> {
        let says = self.says.as_str();
        Some(match self.gate? {
            "EarlierTemplate" => {
                format!("delete the pod {}: its controller does not replace it before it is ready", self.pod()?)
            }
            "NewTemplate" => format!(
                "correct the template or take it back, and then delete the pod {} too: its controller waits for it all \
                 the same",
                self.pod()?
            ),
            "OnDelete" => "delete these pods, one after the other".to_owned(),
            "NodeLabels" => "label a node as the pods want it, or change their selector".to_owned(),
            "Taints" => "remove the taint, or let the pods tolerate it".to_owned(),
            "BackOff" => format!("read what its last pod said, with \"logs {}\"", self.pod()?),
            "BackoffLimit" | "FailedIndexes" | "FailurePolicy" => match self.pod() {
                Some(pod) => format!("read what its last pod said, with \"logs {pod}\", and create the Job anew"),
                None => "correct what its pods run, and create the Job anew".to_owned(),
            },
            "Deadline" => "create the Job anew with a larger activeDeadlineSeconds, or with less to do".to_owned(),
            "Schedule" => "correct spec.schedule".to_owned(),
            "TimeZone" => "correct spec.timeZone: it takes names such as Europe/Berlin".to_owned(),
            "Missed" => {
                "raise spec.startingDeadlineSeconds, or start a Job by hand, with \"create job --from\"".to_owned()
            }
            "Concurrency" => "end that Job, or set spec.concurrencyPolicy to Replace".to_owned(),
            "Class" => "create the class, or a claim that names one that exists".to_owned(),
            "Consumer" => "create a pod that uses it".to_owned(),
            "Volume" => "create a volume that fits, or a claim of a class that makes them".to_owned(),
            "Provisioner" => "start the provisioner of its class".to_owned(),
            "Claim" => format!("create the claim {}, or remove it from the pod", word_after(says, "claim ")?),
            "InUse" => "delete the pods that use it".to_owned(),
            "Lost" => "create the claim anew, and its data from a copy".to_owned(),
            _ => return None,
        })
    }

    /// The name of the pod that the answer is about.
    fn pod(&self) -> Option<&str> {
        self.evidence.iter().find_map(|fact| fact.object.strip_prefix("pod/"))
    }
}

/// The text between the first quotes after a word.
fn quoted<'a>(text: &'a str, after: &str) -> Option<&'a str> {
    text.split_once(after)?.1.split('"').next().filter(|name| !name.is_empty())
}

/// The word that follows another one, without the comma behind it.
fn word_after<'a>(text: &'a str, before: &str) -> Option<&'a str> {
    text.split_once(before)?.1.split([' ', ',']).next()
}

/// The remedy for an object or a key that a pod needs and that does not exist.
fn missing(says: &str) -> Option<String> {
    if let Some((_, rest)) = says.split_once("couldn't find key ") {
        let mut words = rest.split([' ', ';']);
        let (key, name) = (words.next()?, words.nth(2)?.rsplit('/').next()?);
        let kind = if rest.contains(" in Secret ") { "secret" } else { "config map" };
        return Some(format!("add the key {key} to the {kind} {name}, or remove it from the pod"));
    }
    absent(says).map(|(kind, name)| format!("create the {kind} {name}, or remove it from the pod"))
}

fn absent(says: &str) -> Option<(&'static str, &str)> {
    NEEDED.iter().find_map(|(word, kind)| {
        let name = [format!("{word} \""), format!("{word}s \"")].iter().find_map(|start| quoted(says, start))?;
        says.contains(&format!("\"{name}\" not found")).then_some((*kind, name))
    })
}

/// Returns the remedy if the registry refuses to give an image to the cluster.
fn login(says: &str) -> Option<String> {
    if let Some(name) = word_after(says, "it has no pull secret ") {
        return Some(format!("create the secret {} with a login for the registry", name.trim_end_matches(';')));
    }
    let refused = ["authoriz", "uthentication required", "access denied", "no basic auth", "403 Forbidden"];
    refused.iter().any(|part| says.contains(part)).then(|| {
        "give the pods a login for the registry in spec.imagePullSecrets, or correct the name of the image".to_owned()
    })
}

/// Returns the remedy if the apiserver refuses the pods of a workload.
fn refusal(says: &str) -> Option<String> {
    if let Some(name) = quoted(says, "failed calling webhook \"") {
        return Some(format!("start the service of the webhook {name}, or take its configuration away"));
    }
    if let Some(name) = quoted(says, "admission webhook \"") {
        return Some(format!("change the template as the webhook {name} wants it"));
    }
    if let Some(name) = word_after(says, "no PriorityClass with name ") {
        return Some(format!("create the priority class {name}, or remove it from the pod"));
    }
    let remedies = [
        ("exceeded quota", "raise the quota, or ask for less"),
        (
            "violates PodSecurity",
            "set in the template's securityContext what the message names, or relax the namespace's label",
        ),
        ("usage per ", "ask for what the limit range allows, or change the limit range"),
        ("ValidatingAdmissionPolicy", "change the template as the policy wants it"),
    ];
    remedies.into_iter().find(|(part, _)| says.contains(part)).map(|(_, remedy)| remedy.to_owned())
}

fn image(says: &str) -> String {
    let meant = quoted(says, "image \"").and_then(images::suggestion);
    let meant = meant.map_or_else(String::new, |meant| format!(" ({meant})"));
    format!("correct the name of the image{meant}, or publish it")
}

/// What to do about a volume that another node has.
fn volume(says: &str) -> Option<String> {
    if let Some((_, rest)) = says.split_once("already used by pod(s) ") {
        // What a Deployment waits for goes on after its pod's reason.
        let pods = rest.split(';').next().unwrap_or(rest);
        return Some(format!(
            "delete what uses the volume ({pods}), as one node has it at a time; a Deployment needs the strategy Recreate \
             for such a volume"
        ));
    }
    says.contains("already exclusively attached").then(|| {
        "start the kubelet of the node that has it, or taint that node with \
         node.kubernetes.io/out-of-service=nodeshutdown:NoExecute if it will not come back"
            .to_owned()
    })
}

/// Returns the remedy for the reason that keeps most nodes from taking the pod.
fn scheduling(says: &str) -> Option<&'static str> {
    let remedies = [
        ("-pressure", "free what the nodes lack, or add a node"),
        ("node.kubernetes.io/unreachable", "start the kubelets of these nodes again"),
        ("node.kubernetes.io/not-ready", "start the kubelets of these nodes again"),
        ("Insufficient", "add a node, or let the pods request less"),
        ("Too many pods", "add a node"),
        ("were unschedulable", "let a node take pods again, with \"uncordon\""),
        ("untolerated taint", "remove the taint, or let the pod tolerate it"),
        ("node affinity", "label a node as the pod wants it, or change the pod's selector"),
        ("node selector", "label a node as the pod wants it, or change the pod's selector"),
        ("anti-affinity", "add a node, or relax the pod's anti-affinity"),
        ("free ports", "add a node, or remove the host port"),
    ];
    let remedy = |reason: &str| remedies.iter().find(|(part, _)| reason.contains(part)).map(|(_, remedy)| *remedy);
    // "0/4 nodes are available: 1 node(s) had untolerated taint(s), 3 Insufficient cpu"
    let reasons = says.split_once("nodes are available: ").map_or("", |(_, reasons)| reasons).split(", ");
    let counted = reasons.filter_map(|reason| {
        let (count, reason) = reason.split_once(' ')?;
        Some((std::cmp::Reverse(count.parse::<usize>().ok()?), remedy(reason)?))
    });
    counted.min_by_key(|(count, _)| *count).map(|(_, found)| found).or_else(|| remedy(says))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Evidence;

    fn assert_remedy(gate: &'static str, says: &str, remedy: &str) {
        let evidence =
            vec![Evidence { object: "pod/p".to_owned(), resource_version: String::new(), says: String::new() }];
        let answer = Answer { gate: Some(gate), says: says.to_owned(), evidence };
        assert_eq!(answer.remedy().unwrap_or_default(), remedy, "{says}");
    }

    #[test]
    fn an_answer_ends_with_what_to_do() {
        let config = "has container c waiting (CreateContainerConfigError): ";
        for (gate, says, remedy) in [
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
                "build the program, or correct its path or its entry in the catalogue",
            ),
            (
                "CrashLoop",
                "has container c waiting (CrashLoopBackOff); its postStart hook failed".to_owned(),
                "correct its postStart hook",
            ),
            (
                "CrashLoop",
                "has container c waiting (CrashLoopBackOff)".to_owned(),
                "read what it said last, with \"logs p -c c --previous\"",
            ),
            (
                "Scheduling",
                "fits on no node: 0/3 nodes are available: 3 Insufficient cpu".to_owned(),
                "add a node, or let the pods request less",
            ),
            (
                "EarlierTemplate",
                "waits for its pod p, but p has an earlier one and is not ready".to_owned(),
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
                "delete what uses the volume (a), as one node has it at a time; a Deployment needs the strategy Recreate \
                 for such a volume",
            ),
            ("Starting", "is starting its container c".to_owned(), ""),
        ] {
            assert_remedy(gate, &says, remedy);
        }
        assert_eq!(Answer::free("is ready").remedy(), None);
    }

    #[test]
    fn the_reason_of_most_nodes_is_mended() {
        let says =
            |reasons: &str| format!("fits on no node: 0/4 nodes are available: {reasons}; until then no old one");
        for (reasons, remedy) in [
            ("1 node(s) had untolerated taint(s), 3 Insufficient cpu", "add a node, or let the pods request less"),
            ("3 node(s) had untolerated taint(s), 1 Insufficient cpu", "remove the taint, or let the pod tolerate it"),
            ("2 Insufficient cpu, 2 node(s) had untolerated taint(s)", "add a node, or let the pods request less"),
            (
                "4 node(s) had untolerated taint {node.kubernetes.io/disk-pressure: }",
                "free what the nodes lack, or add a node",
            ),
        ] {
            assert_remedy("Scheduling", &says(reasons), remedy);
        }
    }

    #[test]
    fn what_only_real_clusters_lack_has_its_remedy() {
        for (gate, says, remedy) in [
            (
                "CrashLoop",
                "has container c waiting (CrashLoopBackOff); its last run ended with exit code 137 (OOMKilled)",
                "raise its memory limit, or find out what it keeps in memory",
            ),
            (
                "Image",
                "has container c waiting (ImagePullBackOff): pull access denied, insufficient_scope: authorization failed",
                "give the pods a login for the registry in spec.imagePullSecrets, or correct the name of the image",
            ),
            (
                "ReplicaFailure",
                "cannot create pods: Internal error occurred: failed calling webhook \"policy.example.com\": failed to \
                 call webhook: Post \"https://10.0.0.9/\": context deadline exceeded",
                "start the service of the webhook policy.example.com, or take its configuration away",
            ),
            (
                "ReplicaFailure",
                "cannot create pods: pods \"web-\" is forbidden: no PriorityClass with name gold was found",
                "create the priority class gold, or remove it from the pod",
            ),
            (
                "ReplicaFailure",
                "cannot create pods: pods \"web\" is forbidden: maximum memory usage per Container is 128Mi, but limit is 1Gi",
                "ask for what the limit range allows, or change the limit range",
            ),
        ] {
            assert_remedy(gate, says, remedy);
        }
    }
}
