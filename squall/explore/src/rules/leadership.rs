//! Detects writes from a process (instance) of the controller that has lost its leadership.

use std::collections::HashMap;

use squall_lab::tap::{Position, TapEntry};
use squall_platform::time::Instant;

use super::violation::Violation;
use crate::trace;

/// Rule `lease`: an instance stops writing once another instance has acquired its Lease.
pub fn lease(entries: &[TapEntry]) -> Option<Violation> {
    let mut holders: HashMap<(&str, &str), &str> = HashMap::new();
    let mut lost: HashMap<&str, (&str, Instant)> = HashMap::new();
    for (entry, call) in trace::leases(entries) {
        let instance = trace::instance(call);
        lost.remove(instance);
        if let Some(before) =
            holders.insert((&call.namespace, &call.name), instance).filter(|before| *before != instance)
        {
            lost.insert(before, (&call.name, entry.at));
        }
    }
    trace::writes(entries).find_map(|(entry, call)| {
        let (lease, _) = lost.get(trace::instance(call)).filter(|(_, since)| entry.at >= *since)?;
        let text =
            format!("{} was sent after another instance had acquired the Lease {lease}", Position::of(&entry.step)?);
        Some(Violation::new("lease", lease, text))
    })
}
