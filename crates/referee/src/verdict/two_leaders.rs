//! Without fencing, a deposed leader writes beside its successor for a while, as in Kubernetes. Those writes are expected.
//! Either leader can then break an invariant, which is the effect of the fault that deposed the first.

use crate::evidence::FaultRecord;
use crate::judge::ViolationRecord;

/// Describes a violation by a deposed leader.
pub fn describe(violation: &ViolationRecord, faults: &[FaultRecord]) -> String {
    let latest = faults.iter().filter(|fault| fault.from <= violation.at).max_by_key(|fault| fault.from);
    let cause = latest.map(|fault| format!(" after {}", super::cause::describe_fault(fault))).unwrap_or_default();
    format!("{violation}; as in Kubernetes, a deposed leader went on writing{cause}")
}
