//! Detects writes that contradict the responses and watch events that the controller had received.

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use serde_json::Value;
use squall_lab::tap::{Position, TapEntry, is_bookkeeping, is_write};
use squall_platform::time::Instant;
use squall_server::faults::taps::{Call, Stage};

use super::violation::Violation;
use crate::trace;

/// The time that a controller is allowed for processing an event.
pub(super) const GRACE_PERIOD: Duration = Duration::from_secs(1);

/// The objects that one process (instance) of the controller has observed.
#[derive(Default)]
struct Observed<'a> {
    /// The observed UIDs, by resource, namespace and name.
    uids: HashMap<(&'a str, &'a str, &'a str), BTreeSet<&'a str>>,
    /// When the deletion of each UID was observed.
    gone: HashMap<&'a str, Instant>,
}

/// Rule `shown`: no write contradicts what the controller's process had observed. For example, it must not create a
/// child for an owner whose deletion it has seen. `slowdown` is the time that the run lost to a busy machine.
pub fn shown(entries: &[TapEntry], slowdown: Duration) -> Option<Violation> {
    let mut instances: HashMap<&str, Observed<'_>> = HashMap::new();
    for entry in entries {
        let Some(call) = entry.step.call.as_ref().filter(|call| !is_bookkeeping(call)) else { continue };
        let observed = instances.entry(trace::instance(call)).or_default();
        if entry.step.stage() == Stage::Done
            && is_write(call)
            && let Some(text) = observed.contradiction(entry, call, GRACE_PERIOD.saturating_add(slowdown))
        {
            return Some(Violation::new("shown", &format!("{} {}", call.verb, call.plural), text));
        }
        for object in entry.step.objects.iter().filter(|_| entry.verdict.is_none() || call.verb == "create") {
            observed.uids.entry((&call.plural, &object.namespace, &object.name)).or_default().insert(&object.uid);
            // Trust a deletion event only if the watch has no selector. With a selector, an object is also reported as
            // deleted when it stops matching.
            if object.gone && call.labels.is_empty() && call.fields.is_empty() {
                observed.gone.entry(&object.uid).or_insert(entry.at);
            }
        }
    }
    None
}

impl Observed<'_> {
    fn contradiction(&self, entry: &TapEntry, call: &Call, grace_period: Duration) -> Option<String> {
        let object = entry.step.objects.first()?;
        let request = Position::of(&entry.step)?;
        match call.verb.as_str() {
            "create" => {
                let created: Value = serde_json::from_slice(&object.json).ok()?;
                let is_long_gone = |owner: &&Value| {
                    let gone = owner["uid"].as_str().and_then(|uid| self.gone.get(uid));
                    gone.is_some_and(|since| entry.at.duration_since(*since) > grace_period)
                };
                let owner = created["metadata"]["ownerReferences"].as_array()?.iter().find(is_long_gone)?;
                Some(format!(
                    "{request} was sent for the owner {} after the controller had seen its deletion",
                    owner["name"].as_str()?
                ))
            }
            "delete" => {
                let known = self.uids.get(&(&call.plural, &object.namespace, &object.name))?;
                let text = format!("{request} deleted an object with a UID that the controller had never seen");
                (!known.contains(object.uid.as_str()))
                    .then_some(format!("{text}; set a UID precondition on the delete"))
            }
            _ => None,
        }
    }
}
