//! Finds the most likely cause of lost pods or requests: a fault that was active on the affected nodes, or the user's
//! last step.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::evidence::{ArmRecord, FaultRecord, StepRecord};

/// How long after its end a fault may still cause failures.
const AFTERMATH: Duration = Duration::from_secs(3);
/// The `squall` commands that change nothing.
const READERS: [&str; 14] = [
    "api-resources",
    "api-versions",
    "auth",
    "describe",
    "diff",
    "events",
    "explain",
    "get",
    "logs",
    "top",
    "version",
    "wait",
    "watch",
    "why",
];

/// A period of time, as start and end.
pub type Span = (Duration, Duration);

/// Returns the cause of losing pods on `nodes`. A fault that affected all of these nodes takes precedence, because the
/// scenario intended it to do harm.
pub fn of(arm: Option<&ArmRecord>, faults: &[FaultRecord], during: Span, nodes: &BTreeSet<String>) -> String {
    let broke_them = |fault: &FaultRecord| fault.harm.nodes().is_some_and(|broken| nodes.is_subset(broken));
    latest(faults, during, broke_them).map_or_else(|| elsewhere(arm, faults, during), named)
}

/// Returns the cause when no node fault applies: the user's last change, or else any active fault.
pub fn elsewhere(arm: Option<&ArmRecord>, faults: &[FaultRecord], during: Span) -> String {
    let step = arm.and_then(|arm| step(&arm.steps, during));
    let fault = || latest(faults, during, |_| true).map(named);
    step.or_else(fault).unwrap_or_else(|| "an unknown cause".to_owned())
}

/// Returns the most recently injected fault that matches `predicate` and was active during the span or shortly before.
pub fn latest(
    faults: &[FaultRecord],
    (from, to): Span,
    is_meant: impl Fn(&FaultRecord) -> bool,
) -> Option<&FaultRecord> {
    let in_force = |fault: &&FaultRecord| {
        let has_begun = !fault.victims.is_empty() || fault.from < fault.to || fault.receipt.bit;
        has_begun && fault.from <= to && from <= fault.over() + AFTERMATH
    };
    faults.iter().filter(in_force).filter(|fault| is_meant(fault)).max_by_key(|fault| fault.from)
}

/// Describes a fault as a cause.
pub fn named(fault: &FaultRecord) -> String {
    format!("the fault {} ({})", fault.name, fault.text)
}

/// Describes the user's last change before the end of the span. A change stays the likely cause until the next one.
fn step(steps: &[StepRecord], (_, to): Span) -> Option<String> {
    let step = steps.iter().filter(|step| changes(&step.text) && step.from <= to).max_by_key(|step| step.from)?;
    Some(format!("the step \"{}\"", step.text))
}

/// Returns whether the step with this text changes the cluster.
fn changes(text: &str) -> bool {
    let mut words = text.split_whitespace();
    match (words.next(), words.next(), words.next()) {
        (Some("ctl"), Some("rollout"), Some(verb)) => !matches!(verb, "status" | "history"),
        (Some("ctl"), Some(verb), _) => !READERS.contains(&verb),
        (Some("run" | "drain" | "apply" | "create"), Some(_), _) => true,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::super::fixtures::{arm, fault, nodes, seconds};
    use super::*;
    use crate::evidence::{Harm, Receipt};

    #[test]
    fn a_users_last_change_is_a_cause_and_a_fault_of_the_node_a_likelier_one() {
        let arm = arm(&[
            ("ctl create -f app.yaml", 0, 1),
            ("ctl drain node-0", 10, 14),
            ("ctl get pods", 15, 16),
            ("ctl rollout status deployment kubia", 16, 30),
            ("ctl drain node-1", 40, 50),
        ]);
        let faults = [fault("cut", (18, 20), Harm::Silences(nodes(&["node-1"])))];
        let cause = |from, to, node| of(Some(&arm), &faults, (seconds(from), seconds(to)), &nodes(&[node]));
        assert_eq!(cause(12, 13, "node-0"), "the step \"ctl drain node-0\"", "while it runs");
        assert_eq!(cause(16, 17, "node-0"), "the step \"ctl drain node-0\"", "its effect lasts; reading has none");
        assert_eq!(cause(19, 20, "node-1"), "the fault cut (cut it)");
        assert_eq!(cause(22, 22, "node-1"), "the fault cut (cut it)", "its effect lasts a little");
        assert_eq!(cause(19, 20, "node-0"), "the step \"ctl drain node-0\"", "the fault broke another node");
        assert_eq!(cause(30, 45, "node-1"), "the step \"ctl drain node-1\"");
        assert_eq!(of(None, &[], (seconds(1), seconds(2)), &nodes(&[])), "an unknown cause");
    }

    #[test]
    fn a_fault_of_the_control_plane_is_a_cause_only_without_a_change_of_the_user() {
        let faults = [fault("dead", (5, 9), Harm::ControlPlane)];
        let at = (seconds(6), seconds(6));
        assert_eq!(of(None, &faults, at, &nodes(&["node-0"])), "the fault dead (dead it)");
        let arm = arm(&[("ctl scale deployment web --replicas=0", 4, 5)]);
        let step = "the step \"ctl scale deployment web --replicas=0\"";
        assert_eq!(of(Some(&arm), &faults, at, &nodes(&["node-0"])), step);
    }

    #[test]
    fn a_fault_that_never_began_caused_nothing() {
        let never = FaultRecord {
            victims: Vec::new(),
            receipt: Receipt { bit: false, failed: false, text: "the arm finished before the fault was due".to_owned() },
            ..fault("cut", (5, 5), Harm::ControlPlane)
        };
        assert_eq!(elsewhere(None, &[never], (seconds(5), seconds(6))), "an unknown cause");
    }
}
