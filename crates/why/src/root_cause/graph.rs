//! Walks from a blocked object to its root cause, through a graph of objects that wait for each other.
//!
//! An edge leads from a waiting object to the object that it waits for. A [`Step`] names the edges of one object, and
//! only this module follows them. It also finds cycles, and bounds the walk.

use squall_api::Object;

use super::dispatch;
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::Target;
use crate::snapshot::Snapshot;
use crate::walk::{Need, Step, Walk};

const MAX_DEPTH: usize = 16;
const MAX_DEPENDENCIES: usize = 20;
/// The most objects that one walk visits.
const MAX_VISITS: usize = 2_000;

/// Diagnoses an object. The finding's chain leads from the root cause to this object.
pub fn visit(snapshot: &Snapshot, object: &Object, need: &Need) -> Finding {
    let target = Target::from(object);
    snapshot.note_examined([target.clone()]);
    let mut walk = snapshot.walk();
    if walk.path.is_empty() {
        walk.dependencies.clear();
    }
    if *need == Need::Dependency && !is_new_dependency(&mut walk, &target) {
        return Finding::idle(target);
    }
    if walk.path.contains(&target) {
        let finding = Finding::stuck(Reason::Deadlock, target, "is in a deadlock, because it waits for itself");
        return finding.advise("remove one of the waits in this cycle").external();
    }
    walk.visits = if walk.path.is_empty() { 0 } else { walk.visits.saturating_add(1) };
    if walk.path.len() >= MAX_DEPTH || walk.visits > MAX_VISITS {
        let (what, limit) =
            if walk.visits > MAX_VISITS { ("involved objects", MAX_VISITS) } else { ("links of a chain", MAX_DEPTH) };
        walk.omissions.insert(what, limit);
        let message = "was not examined, because too many objects are involved; name it to continue";
        return Finding::progressing(Reason::Unreadable, target, message);
    }
    walk.path.push(target);
    drop(walk);
    let found = finish(snapshot, &|| dispatch::step(snapshot, object, need));
    snapshot.walk().path.pop();
    found
}

/// Ready pods may call each other without a deadlock, so each Service is simply examined once.
fn is_new_dependency(walk: &mut Walk, service: &Target) -> bool {
    if walk.path.contains(service) || walk.dependencies.contains(service) {
        return false;
    }
    if walk.dependencies.len() == MAX_DEPENDENCIES {
        walk.omissions.insert("dependencies of ready pods", MAX_DEPENDENCIES);
        return false;
    }
    walk.dependencies.push(service.clone());
    true
}

/// Runs an examination that is not the step of a kind, and follows its waits.
pub fn examine(snapshot: &Snapshot, examination: impl Fn() -> Finding) -> Finding {
    finish(snapshot, &|| {
        let finding = examination();
        snapshot.walk().end_step(finding)
    })
}

/// Repeats a step until all its waits have been followed.
fn finish(snapshot: &Snapshot, step: &dyn Fn() -> Step) -> Finding {
    let of_waiter = std::mem::take(&mut snapshot.walk().followed);
    loop {
        let waits = match step() {
            Step::WaitsFor(waits) => waits,
            Step::Done(finding) | Step::Cause(finding) => {
                snapshot.walk().followed = of_waiter;
                return finding;
            }
        };
        for (wait, object) in waits {
            if snapshot.walk().followed.contains_key(&wait) {
                continue;
            }
            // The gate, the countdown and the evidence describe one object, so its waiter does not inherit them.
            let found =
                Finding { gate: None, countdown: None, evidence: Vec::new(), ..visit(snapshot, &object, &wait.need) };
            snapshot.walk().followed.insert(wait, found);
        }
    }
}
