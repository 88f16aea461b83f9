//! Diagnoses a node by its own status. The `drain` module examines its pods.

use squall_api::Kind;
use squall_api::coordination::v1::Lease;
use squall_api::core::v1::Node;

use crate::finding::{Finding, Outlook};
use crate::reason::Reason;
use crate::remedy::{Action, Remedy, Target};
use crate::snapshot::{Snapshot, typed};
use crate::status;
use crate::text::{format_duration, trimmed};

/// How long a node may take to restart.
pub const REBOOT_SECONDS: i64 = 120;

/// Says whether a node accepts pods, and if not, why.
pub fn state(snapshot: &Snapshot, node: &Node) -> Finding {
    let (target, name) = (Target::of(node), &node.metadata.name);
    let ready = node.status.conditions.iter().find(|condition| condition.r#type == "Ready");
    let (state, detail) = ready.map_or(("missing", ""), |ready| (&ready.status, &ready.message));
    let lease: Option<Lease> = snapshot.get(Kind::Lease, "kube-node-lease", name).and_then(typed);
    let renewed = lease.as_ref().and_then(|lease| lease.spec.renew_time);
    let silence = renewed.map(|time| format_duration(snapshot.now.duration_since(time.timestamp())));
    let pods = snapshot.pods_on(name).map_or(0, |pods| pods.len());
    let taints: Vec<String> = node.spec.taints.iter().map(|taint| format!("{}:{}", taint.key, taint.effect)).collect();
    let finding = match state {
        "True" if node.spec.unschedulable => {
            let uncordon = Remedy::new("make the node schedulable", [Action::Uncordon { target: target.clone() }]);
            let message = format!("is healthy but cordoned: it keeps its {pods} pods and accepts no new ones");
            Finding::held(Reason::Cordoned, target, message)
                .at(Reason::Cordoned)
                .remedies([uncordon.but("the node may be cordoned for maintenance")])
        }
        "True" if taints.is_empty() => Finding::complete(target, format!("is ready, and has {pods} pods")),
        "True" => {
            Finding::complete(target, format!("is healthy, and accepts only pods that tolerate {}", taints.join(", ")))
                .at(Reason::Tainted)
        }
        "Unknown" => {
            let time = silence.as_ref().map(|time| format!(" for {time}")).unwrap_or_default();
            let evicts = node.spec.taints.iter().any(|taint| taint.effect == "NoExecute");
            let next =
                if evicts { "its pods are evicted when their toleration expires" } else { "its pods stay for now" };
            let message = format!("has not reported{time}: is its kubelet running? It has {pods} pods; {next}");
            Finding::stuck(Reason::Silent, target, message).at(Reason::Silent).advise("restart its kubelet").external()
        }
        _ if ready.is_none() => Finding::progressing(Reason::Starting, target, "has never reported its status")
            .at(Reason::Starting)
            .external(),
        _ => dead_node(snapshot, name).at(Reason::Silent).external(),
    };
    let finding = finding.citing(node, format!("condition Ready is {state}: {detail}"));
    match (lease, silence) {
        (Some(lease), Some(time)) => finding.citing(&lease, format!("renewed {time} ago")),
        (Some(lease), None) => finding.citing(&lease, "never renewed"),
        (None, _) => finding,
    }
}

/// Reports an unready node as the root cause.
pub fn dead_node(snapshot: &Snapshot, name: &str) -> Finding {
    let node = snapshot.node(name);
    let target = Target::new(Kind::Node, "", name);
    let finding =
        match node.and_then(|node| node.status.conditions.iter().find(|condition| condition.r#type == "Ready")) {
            Some(ready) => {
                let time = snapshot.now.duration_since(ready.last_transition_time.timestamp());
                Finding::stuck(
                    Reason::DeadNode,
                    target,
                    format!("has not been ready for {}: {}", format_duration(time), trimmed(&ready.message)),
                )
                .only_if(time.unsigned_abs() > squall_api::timing::lasts(REBOOT_SECONDS, node))
            }
            None => Finding::stuck(Reason::DeadNode, target, "seems to be down: its kubelet does not respond"),
        };
    finding.advise(format!("repair {name}, or restart its kubelet"))
}

/// Returns whether a node's kubelet has not reported for longer than a restart takes.
pub fn is_lost(snapshot: &Snapshot, name: &str) -> bool {
    snapshot.node(name).is_some_and(status::is_silent) && dead_node(snapshot, name).outlook == Outlook::Stuck
}
