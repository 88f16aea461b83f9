//! Recognizes the writes at which a fault can strike. This module does no I/O.

use std::collections::BTreeMap;

use serde_json::Value;
use squall_server::faults::taps::{Call, Stage, Step};
use squall_server::identity::NODES;

use super::position::{Position, is_bookkeeping, is_write, without_generated_end};

/// Follows the steps of a tap, in their order.
#[derive(Debug, Default)]
pub struct AppliedWrites {
    /// The last known holder of each Lease that a client has written, by its namespace and its name.
    holders: BTreeMap<(String, String), Value>,
}

impl AppliedWrites {
    /// Returns the position of a write that has just succeeded, without the names that differ between runs. Leaves out a
    /// kubelet's removal of a pod that another client has deleted, and all bookkeeping, except that a client takes or
    /// releases a Lease.
    pub fn position(&mut self, step: &Step) -> Option<Position> {
        let call =
            step.call.as_ref().filter(|call| is_write(call) && step.stage() == Stage::Done && step.code < 400)?;
        let is_removal = call.verb == "delete" && call.groups.iter().any(|group| group == NODES);
        if is_removal || is_bookkeeping(call) && !self.changes_holder(call, step) {
            return None;
        }
        let mut position = Position::of(step)?;
        // The names of these kinds are random, or contain a hash of something that may contain a time.
        if matches!(call.kind.as_str(), "Pod" | "EndpointSlice" | "ReplicaSet" | "ControllerRevision") {
            position.name = without_generated_end(step.objects.first().map_or(&call.name, |object| &object.name));
        }
        Some(position)
    }

    fn changes_holder(&mut self, call: &Call, step: &Step) -> bool {
        if call.kind != "Lease" || call.user.starts_with("system:") {
            return false;
        }
        let key = (call.namespace.clone(), call.name.clone());
        let lease = step.objects.first().and_then(|object| serde_json::from_slice::<Value>(&object.json).ok());
        match lease.filter(|_| !call.verb.starts_with("delete")).map(|it| it["spec"]["holderIdentity"].clone()) {
            Some(holder) => self.holders.insert(key, holder.clone()) != Some(holder),
            None => {
                self.holders.remove(&key);
                true
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use squall_server::faults::taps::Sighting;

    use super::*;

    #[test]
    fn taking_and_releasing_a_lease_count_but_renewals_do_not() {
        let mut writes = AppliedWrites::default();
        for (user, verb, name, holder, counts) in [
            ("admin", "create", "lock", "one", true),
            ("admin", "patch", "lock", "one", false),
            ("admin", "create", "other", "one", true),
            ("admin", "update", "lock", "two", true),
            ("admin", "update", "lock", "two", false),
            ("admin", "patch", "lock", "", true),
            ("admin", "delete", "lock", "", true),
            ("admin", "create", "lock", "", true),
            ("system:serviceaccount:default:operator", "update", "lock", "three", false),
        ] {
            let [user, verb, name, group, kind] = [user, verb, name, "coordination.k8s.io", "Lease"].map(str::to_owned);
            let call = Call { user, verb, name, group, kind, ..Call::default() };
            let json = json!({"spec": {"holderIdentity": holder}}).to_string().into_bytes().into();
            let objects = vec![Sighting { json, ..Sighting::default() }];
            let step = Step { call: Some(call), stage: Stage::Done.into(), code: 200, objects, ..Step::default() };
            assert_eq!(writes.position(&step).is_some(), counts, "{step:?}");
        }
    }
}
