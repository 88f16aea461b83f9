//! Without fencing, a deposed leader writes beside its successor for a while, as in Kubernetes. Those writes are expected,
//! and an invariant that one of them breaks is the effect of the fault that deposed the leader.

use std::collections::BTreeSet;

use crate::evidence::FaultRecord;
use crate::invariants::deposed;
use crate::judge::ViolationRecord;

/// Removes the violations that only say that a deposed leader has written. Returns the revisions of those writes.
pub fn take_deposed_writes(violations: &mut Vec<ViolationRecord>) -> BTreeSet<u64> {
    let writes = violations.extract_if(.., |violation| violation.invariant == deposed::RULE.name);
    writes.map(|write| write.revision).collect()
}

/// Describes a violation by a deposed leader.
pub fn describe(violation: &ViolationRecord, faults: &[FaultRecord]) -> String {
    let latest = faults.iter().filter(|fault| fault.from <= violation.at).max_by_key(|fault| fault.from);
    let cause = latest.map(|fault| format!(" after {}", super::cause::describe_fault(fault))).unwrap_or_default();
    format!("{violation}; as in Kubernetes, a deposed leader went on writing{cause}")
}
