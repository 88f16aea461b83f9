//! Finds the most likely cause of lost pods or requests: a fault that was active on the affected nodes, or the user's
//! last step.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::evidence::{ArmRecord, FaultRecord, StepRecord};

/// How long after its end a fault may still cause failures.
const FAULT_AFTEREFFECT: Duration = Duration::from_secs(3);

/// The description of a cause that was not found.
pub const UNKNOWN: &str = "an unknown cause";

/// A period of time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Span {
    pub from: Duration,
    pub to: Duration,
}

impl Span {
    /// Returns the span that consists of a single instant.
    pub const fn at(time: Duration) -> Self {
        Self { from: time, to: time }
    }
}

/// Returns the cause of losing pods on `nodes`. A fault on all of these nodes, or on pods, takes precedence over a
/// user's change, because such a fault is expected to lose pods.
pub fn pod_loss_cause(
    arm: Option<&ArmRecord>,
    faults: &[FaultRecord],
    during: Span,
    nodes: &BTreeSet<String>,
) -> String {
    let affects_nodes = |fault: &FaultRecord| fault.harm.nodes().is_some_and(|affected| nodes.is_subset(affected));
    let affects_pods = |fault: &FaultRecord| arm.is_some_and(|arm| fault.harm.aims_at(arm.namespace(), None));
    latest_fault(faults, during, |fault| affects_nodes(fault) || affects_pods(fault))
        .map_or_else(|| fallback(arm, faults, during), describe_fault)
}

/// Returns the cause when no node fault applies: the user's last change, or else any active fault.
pub fn fallback(arm: Option<&ArmRecord>, faults: &[FaultRecord], during: Span) -> String {
    let last_change = arm.and_then(|arm| last_change(&arm.steps, during.to));
    let fault = || latest_fault(faults, during, |_| true).map(describe_fault);
    last_change.or_else(fault).unwrap_or_else(|| UNKNOWN.to_owned())
}

/// Returns the most recently injected fault that matches `predicate` and was active during the span or shortly before.
pub fn latest_fault(
    faults: &[FaultRecord],
    during: Span,
    predicate: impl Fn(&FaultRecord) -> bool,
) -> Option<&FaultRecord> {
    let is_active = |fault: &&FaultRecord| {
        let was_injected = !fault.victims.is_empty() || fault.from < fault.to || fault.receipt.took_effect;
        was_injected && fault.from <= during.to && during.from <= fault.recovered_at() + FAULT_AFTEREFFECT
    };
    faults.iter().filter(is_active).filter(|fault| predicate(fault)).max_by_key(|fault| fault.from)
}

/// Describes a fault as a cause.
pub fn describe_fault(fault: &FaultRecord) -> String {
    format!("the fault {} ({})", fault.name, fault.text)
}

/// Describes the user's last change up to the time `until`. A change stays the likely cause until the next one.
fn last_change(steps: &[StepRecord], until: Duration) -> Option<String> {
    let last_change =
        steps.iter().filter(|step| step.is_mutating && step.from <= until).max_by_key(|step| step.from)?;
    Some(format!("the step \"{}\"", last_change.text))
}

#[cfg(test)]
mod tests {
    use super::super::fixtures::{arm, fault, nodes, seconds};
    use super::*;
    use crate::evidence::{Harm, Receipt};

    fn span(from: u64, to: u64) -> Span {
        Span { from: seconds(from), to: seconds(to) }
    }

    #[test]
    fn node_fault_takes_precedence_over_last_user_change() {
        let mut arm = arm(&[
            ("ctl create -f app.yaml", 0, 1),
            ("ctl drain node-0", 10, 14),
            ("ctl get pods", 15, 16),
            ("ctl rollout status deployment kubia", 16, 30),
            ("ctl drain node-1", 40, 50),
        ]);
        arm.steps[2].is_mutating = false;
        arm.steps[3].is_mutating = false;
        let faults = [fault("cut", 18..20, Harm::Stalls(nodes(&["node-1"])))];
        let cause = |from, to, node| pod_loss_cause(Some(&arm), &faults, span(from, to), &nodes(&[node]));
        assert_eq!(cause(12, 13, "node-0"), "the step \"ctl drain node-0\"", "while it runs");
        assert_eq!(cause(16, 17, "node-0"), "the step \"ctl drain node-0\"", "its effect lasts; reading has none");
        assert_eq!(cause(19, 20, "node-1"), "the fault cut (cut it)");
        assert_eq!(cause(22, 22, "node-1"), "the fault cut (cut it)", "its effect lasts a little");
        assert_eq!(cause(19, 20, "node-0"), "the step \"ctl drain node-0\"", "the fault broke another node");
        assert_eq!(cause(30, 45, "node-1"), "the step \"ctl drain node-1\"");
        assert_eq!(pod_loss_cause(None, &[], span(1, 2), &nodes(&[])), "an unknown cause");
    }

    #[test]
    fn control_plane_fault_is_cause_only_without_user_change() {
        let faults = [fault("dead", 5..9, Harm::ControlPlane)];
        let at = Span::at(seconds(6));
        assert_eq!(pod_loss_cause(None, &faults, at, &nodes(&["node-0"])), "the fault dead (dead it)");
        let arm = arm(&[("ctl scale deployment web --replicas=0", 4, 5)]);
        let last_change = "the step \"ctl scale deployment web --replicas=0\"";
        assert_eq!(pod_loss_cause(Some(&arm), &faults, at, &nodes(&["node-0"])), last_change);
    }

    #[test]
    fn untriggered_fault_is_not_a_cause() {
        let never = FaultRecord {
            victims: Vec::new(),
            receipt: Receipt {
                took_effect: false,
                failed: false,
                text: "the arm finished before the fault was due".to_owned(),
            },
            ..fault("cut", 5..5, Harm::ControlPlane)
        };
        assert_eq!(fallback(None, &[never], span(5, 6)), "an unknown cause");
    }
}
