//! Explains what a DaemonSet is waiting for, or why its pods fit on no node.

use jiff::Timestamp;
use squall_api::apps::v1::DaemonSet;
use squall_api::core::v1::{Node, Taint};
use squall_api::node_affinity;
use squall_scheduling::taints::untolerated;

use super::facts::Facts;
use super::rollout::{Replicas, explain_replicas};
use crate::explanation::{Evidence, Explanation};
use crate::reason::Reason;

/// Explains the state of a DaemonSet.
pub fn explain_daemon_set(set: &DaemonSet, facts: &Facts, now: Timestamp) -> Explanation {
    let status = &set.status;
    if set.metadata.generation > status.observed_generation {
        return Explanation::unobserved(set.metadata.generation, status.observed_generation)
            .with_evidence([Evidence::about(set.clone(), "its status is out of date")]);
    }
    if status.desired_number_scheduled == 0 && !facts.nodes.is_empty() {
        return no_eligible_node(set, &facts.nodes);
    }
    let replicas = Replicas {
        desired: status.desired_number_scheduled,
        current: status.current_number_scheduled,
        available: status.number_available,
        failure: None,
        min_ready_seconds: set.spec.min_ready_seconds,
    };
    let explanation = explain_replicas(&set.clone().into(), &replicas, facts, now);
    let old = status.desired_number_scheduled.saturating_sub(status.updated_number_scheduled);
    if explanation.gate.is_none() && old > 0 {
        let message = match set.spec.update_strategy.r#type.as_str() {
            "OnDelete" => {
                format!("has {old} pods with an earlier template, which are replaced only when deleted (OnDelete)")
            }
            _ => format!("has {old} pods with an earlier template: its controller has not replaced the next one"),
        };
        let gate = if set.spec.update_strategy.r#type == "OnDelete" { Reason::OnDelete } else { Reason::Controller };
        return Explanation { gate: Some(gate), message, ..explanation };
    }
    explanation
}

/// Explains why no node is eligible: a missing label, or a taint that the pods do not tolerate.
fn no_eligible_node(set: &DaemonSet, nodes: &[Node]) -> Explanation {
    let spec = &set.spec.template.spec;
    let count = nodes.len();
    let evidence = Evidence::about(set.clone(), format!("desired on 0 of {count} nodes"));
    let matching: Vec<&Node> = nodes.iter().filter(|node| node_affinity::allows(spec, node)).collect();
    let labels: Vec<String> = spec.node_selector.iter().map(|(key, value)| format!("{key}={value}")).collect();
    // The controller adds these tolerations to each pod.
    let is_tolerated = |taint: &Taint| match taint.key.strip_prefix("node.kubernetes.io/") {
        Some("not-ready" | "unreachable") => taint.effect == "NoExecute",
        Some("disk-pressure" | "memory-pressure" | "pid-pressure" | "unschedulable") => taint.effect == "NoSchedule",
        Some("network-unavailable") => spec.host_network,
        _ => false,
    };
    let (gate, reason) = match (matching.first(), labels.is_empty()) {
        (None, false) => (Reason::NodeLabels, format!("none has the labels {}", labels.join(","))),
        (None, true) => (Reason::NodeLabels, "none matches its node affinity".to_owned()),
        (Some(node), _) => match untolerated(spec, node).find(|taint| !is_tolerated(taint)) {
            Some(taint) => {
                let taint = [taint.key.as_str(), "=", &taint.value, ":", &taint.effect].concat().replace("=:", ":");
                (Reason::Taints, format!("its pods do not tolerate the taint {taint} of {}", node.metadata.name))
            }
            None => {
                return Explanation::blocked(Reason::Controller, "has no pods yet: its controller has not acted")
                    .with_evidence([evidence]);
            }
        },
    };
    Explanation::blocked(gate, format!("fits none of the {count} nodes: {reason}")).with_evidence([evidence])
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn explain(spec: Value, status: Value) -> (Option<Reason>, String) {
        let json = json!({"metadata": {"name": "agent"}, "spec": {"template": {"spec": spec}}, "status": status});
        let node = json!({"metadata": {"name": "node-0", "labels": {"disk": "hdd"}},
            "spec": {"taints": [{"key": "gpu", "value": "yes", "effect": "NoSchedule"}]}});
        let facts = Facts { nodes: vec![serde_json::from_value(node).unwrap()], ..Facts::default() };
        let explanation = explain_daemon_set(&serde_json::from_value(json).unwrap(), &facts, Timestamp::UNIX_EPOCH);
        (explanation.gate, explanation.message)
    }

    #[test]
    fn daemon_set_without_eligible_node_reports_reason() {
        let labels = Some(Reason::NodeLabels);
        let taints = Some(Reason::Taints);
        let message = "fits none of the 1 nodes: none has the labels disk=ssd";
        assert_eq!(explain(json!({"nodeSelector": {"disk": "ssd"}}), json!({})), (labels, message.to_owned()));
        let message = "fits none of the 1 nodes: its pods do not tolerate the taint gpu=yes:NoSchedule of node-0";
        assert_eq!(explain(json!({}), json!({})), (taints, message.to_owned()));
    }

    #[test]
    fn daemon_set_counts_come_from_status() {
        let status = |current: i32, available: i32, updated: i32| {
            json!({"desiredNumberScheduled": 3, "currentNumberScheduled": current, "numberAvailable": available,
                "updatedNumberScheduled": updated})
        };
        assert_eq!(explain(json!({}), status(3, 3, 3)).0, None);
        assert_eq!(explain(json!({}), status(2, 2, 2)).0, Some(Reason::Controller));
        assert_eq!(explain(json!({}), status(3, 3, 1)).0, Some(Reason::Controller));
    }
}
