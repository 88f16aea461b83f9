//! Rules that apply to any controller. They are checked against the journal and the responses and events that the
//! controller received. Does no I/O.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use squall_api::cel;
use squall_process::faults::taps::{Call, Stage};

use super::likeness::{Difference, Likeness, STAYING};
use super::subject::{Rule, Subject};
use super::trace::{self, Trace, USERS};
use crate::objects::{Change, State};
use crate::tap::{Note, Position, is_bookkeeping, is_write};

/// A controller that exceeds this request rate while nothing changes is in a hot loop.
const HOT: f64 = 10.0;
/// A controller that changes one object more often than this in one phase is in a loop.
const CHANGES: usize = 100;
/// The maximum number of tap entries in a run.
const MOST: usize = 50_000;
/// A controller whose write is rejected this many times is in a loop.
const AGAIN: usize = 5;
/// The time that a controller is allowed for processing an event.
const GRACE: Duration = Duration::from_secs(1);
/// The maximum number of differences or names in a message.
const TOLD: usize = 3;

/// A violation of a rule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Breach {
    /// The rule's name.
    pub rule: String,
    /// The object or request concerned, named the same in every run. Violations with the same rule and `about` form one
    /// finding.
    pub about: String,
    /// A description of the violation.
    pub text: String,
}

impl Breach {
    pub fn of(rule: &str, about: &str, text: String) -> Self {
        Self { rule: rule.to_owned(), about: about.to_owned(), text }
    }
}

/// Rule `same-end`: a phase ends in the same state as in the baseline.
pub fn same_end(differences: &[Difference], waited: Duration) -> Option<Breach> {
    let mut texts: Vec<String> = differences.iter().take(TOLD).map(Difference::to_string).collect();
    texts.extend(differences.len().checked_sub(TOLD).filter(|more| *more > 0).map(|more| format!("{more} more")));
    Some(Breach::of(
        "same-end",
        &differences.first()?.who,
        format!("{} (still different after {waited:?} without changes)", texts.join("; ")),
    ))
}

/// Rule `rights`: no request is rejected for missing RBAC permissions.
pub fn rights(notes: &[Note]) -> Option<Breach> {
    let refused =
        notes.iter().map(|note| &note.step).filter(|step| step.code == 403 && step.message.contains(" cannot "));
    let refused: BTreeSet<&str> = refused.filter_map(|step| Some(step.message.split_once(" cannot ")?.1)).collect();
    let text = refused.iter().map(|what| format!("the controller is not allowed to {what}")).collect::<Vec<_>>().join("; ");
    Some(Breach::of("rights", refused.first()?, text))
}

/// Rule `rests`: the controller does not keep sending requests while nothing changes. Checks the period `time` before
/// `now`.
fn hot_loop(notes: &[Note], now: Instant, time: Duration) -> Option<Breach> {
    let latest = trace::at(notes, Stage::Asked).rev().take_while(|(note, _)| now.duration_since(note.at) <= time);
    let latest: Vec<Position> = latest.filter_map(|(note, _)| Position::of(&note.step)).collect();
    let rate = f64::from(u32::try_from(latest.len()).unwrap_or(u32::MAX)) / time.as_secs_f64();
    let (request, _) = most(latest.iter().map(Position::to_string)).filter(|_| rate > HOT)?;
    let text = format!("the controller never settles: {rate:.0} requests per second while nothing changes, mostly {request}");
    Some(Breach::of("rests", &request, text))
}

/// Rule `rests`: the controller does not keep retrying a rejected write. Checks the period `time` before `now`.
pub fn refused_again(notes: &[Note], now: Instant, time: Duration) -> Option<Breach> {
    let latest = trace::at(notes, Stage::Done).rev().take_while(|(note, _)| now.duration_since(note.at) <= time);
    let refused = latest.filter(|(note, call)| is_write(call) && note.step.code >= 400).map(|(note, _)| &note.step);
    let refused = refused.filter_map(|step| Some((Position::of(step)?, step.code, &step.message)));
    let ((write, code, message), count) = most(refused).filter(|(_, count)| *count >= AGAIN)?;
    let text = format!("the controller never settles: {write} was rejected {count} times in a row with {code}: {message}");
    Some(Breach::of("rests", &format!("{} {} {code}", write.method, write.resource), text))
}

/// Rule `rests`: checks for both [`repeated_rejection`] and [`hot_loop`] while nothing changes.
pub fn looping(notes: &[Note], now: Instant, quiet: Duration) -> Option<Breach> {
    refused_again(notes, now, quiet).or_else(|| hot_loop(notes, now, quiet / 2))
}

/// Rule `rests`: the controller does not keep changing one object, and stays within the size limits of a run.
pub fn endless(trace: &Trace, changes: &[Change]) -> Option<Breach> {
    if trace.notes.len() > MOST || changes.len() > MOST / 10 {
        let (requests, changes) = (trace::at(&trace.notes, Stage::Asked).count(), trace.latest_changes().len());
        return Some(Breach::of(
            "rests",
            "",
            format!("the controller never settles: {requests} requests and {changes} changes in one step"),
        ));
    }
    let (key, count) = most(changes.iter().filter(|change| change.user == trace.user).map(|change| &change.key))?;
    (count > CHANGES).then(|| Breach::of("rests", key, format!("the controller never settles: it changed {key} {count} times")))
}

/// Rule `rests`: returns the violation for a phase whose objects were still changing after `waited`.
pub fn restless(changes: &[Change], waited: Duration) -> Option<Breach> {
    let ((key, user), _) = most(changes.iter().rev().take(AGAIN * 2).map(|change| (&change.key, &change.user)))?;
    Some(Breach::of("rests", key, format!("the cluster never settles: {user} is still changing {key} after {waited:?}")))
}

/// Returns the most frequent item and its count.
fn most<T: Ord>(items: impl Iterator<Item = T>) -> Option<(T, usize)> {
    let mut counts: BTreeMap<T, usize> = BTreeMap::new();
    items.for_each(|item| *counts.entry(item).or_default() += 1);
    counts.into_iter().max_by_key(|(_, count)| *count)
}

/// The peak number of concurrent children in one group.
#[derive(Debug, Default)]
pub struct Peak {
    /// The number of children.
    pub children: usize,
    names: Vec<String>,
}

/// Returns the peak of each group. A group consists of the children with the same owner, generated name prefix and
/// labels.
pub fn peaks(trace: &Trace, likeness: &Likeness) -> BTreeMap<String, Peak> {
    let aliases = likeness.aliases(&trace.changes);
    let mut purposes: HashMap<&str, (String, String)> = HashMap::new();
    let mut living: HashMap<(String, String), BTreeSet<&str>> = HashMap::new();
    let mut peaks: BTreeMap<String, Peak> = BTreeMap::new();
    for change in trace.changes.iter().filter(|change| !likeness.ignores(change)) {
        let (who, meta) = (aliases.who(change), &change.object["metadata"]);
        if change.is_new && change.user == trace.user && who.contains('*') {
            // The pods of a DaemonSet differ only in their node affinity.
            let rest = format!("{} {} {}", meta["ownerReferences"], meta["labels"], change.object["spec"]["affinity"]);
            purposes.insert(&change.key, (who, rest));
        }
        let Some(purpose) = purposes.get(&*change.key) else { continue };
        let alive = living.entry(purpose.clone()).or_default();
        let has_ended = ["Succeeded", "Failed"].iter().any(|phase| change.object["status"]["phase"] == *phase);
        match change.is_gone || has_ended || !change.meta("deletionTimestamp").is_empty() {
            true => alive.remove(change.meta("name")),
            false => alive.insert(change.meta("name")),
        };
        let peak = peaks.entry(purpose.0.clone()).or_default();
        if alive.len() > peak.children {
            *peak = Peak { children: alive.len(), names: alive.iter().take(TOLD).map(|it| (*it).to_owned()).collect() };
        }
    }
    peaks
}

/// Rule `second-child`: a group that has one child in the baseline never has two at once.
pub fn second_child(peaks: BTreeMap<String, Peak>, usual: &BTreeMap<String, usize>) -> Option<Breach> {
    let (who, peak) = peaks.into_iter().find(|(who, peak)| peak.children > 1 && usual.get(who) == Some(&1))?;
    let text =
        format!("{} of {who} exist at once, expected 1: {}", peak.children, peak.names.join(", "));
    Some(Breach::of("second-child", &who, text))
}

/// The cumulative number of objects that the controller has deleted, by phase and object name.
pub type Deletions = BTreeMap<(usize, String), usize>;

/// Counts the deletions in a run. Skips objects with generated names, which are replaceable. Stops at the first phase
/// that did not settle, because the run diverges from the baseline there.
pub fn deletions(trace: &Trace, likeness: &Likeness) -> Deletions {
    let aliases = likeness.aliases(&trace.changes);
    let (mut uids, mut counts) = (BTreeMap::<String, BTreeSet<&str>>::new(), Deletions::new());
    let mut going = BTreeSet::new();
    for scene in trace.scenes.iter().take_while(|scene| scene.rest.is_some()) {
        for change in trace.changes_of(scene).iter().filter(|it| it.is_gone || !it.meta("deletionTimestamp").is_empty())
        {
            let (who, uid) = (aliases.who(change), change.meta("uid"));
            if going.insert(uid) && change.user == trace.user && !who.contains('*') && !likeness.ignores(change) {
                uids.entry(who).or_default().insert(uid);
            }
        }
        counts.extend(uids.iter().map(|(who, uids)| ((scene.number, who.clone()), uids.len())));
    }
    counts
}

/// Rule `destroys`: the controller deletes nothing that it keeps in the baseline, even if it recreates the object.
pub fn destroys(deletions: Deletions, usual: &Deletions) -> Option<Breach> {
    let ((_, who), _) = deletions.into_iter().find(|(key, count)| *count > usual.get(key).copied().unwrap_or(0))?;
    Some(Breach::of("destroys", &who, format!("the controller deleted {who}, which it keeps in the runs without faults")))
}

/// Rule `lease`: an instance stops writing once another instance has acquired its Lease.
pub fn lease(notes: &[Note]) -> Option<Breach> {
    let mut holders: HashMap<(&str, &str), &str> = HashMap::new();
    let mut lost: HashMap<&str, (&str, Instant)> = HashMap::new();
    for (note, call) in trace::leases(notes) {
        let life = trace::life(call);
        lost.remove(life);
        if let Some(before) = holders.insert((&call.namespace, &call.name), life).filter(|before| *before != life) {
            lost.insert(before, (&call.name, note.at));
        }
    }
    trace::writes(notes).find_map(|(note, call)| {
        let (lease, _) = lost.get(trace::life(call)).filter(|(_, since)| note.at >= *since)?;
        let text = format!("{} was sent after another instance had acquired the Lease {lease}", Position::of(&note.step)?);
        Some(Breach::of("lease", lease, text))
    })
}

/// The objects that one instance of the controller has observed.
#[derive(Default)]
struct Shown<'a> {
    /// The observed UIDs, by resource, namespace and name.
    uids: HashMap<(&'a str, &'a str, &'a str), BTreeSet<&'a str>>,
    /// When the deletion of each UID was observed.
    gone: HashMap<&'a str, Instant>,
}

/// Rule `shown`: no write contradicts what the instance had observed.
pub fn shown(notes: &[Note]) -> Option<Breach> {
    let mut lives: HashMap<&str, Shown<'_>> = HashMap::new();
    for note in notes {
        let Some(call) = note.step.call.as_ref().filter(|call| !is_bookkeeping(call)) else { continue };
        let shown = lives.entry(trace::life(call)).or_default();
        if note.step.stage() == Stage::Done
            && is_write(call)
            && let Some(text) = shown.contradiction(note, call)
        {
            return Some(Breach::of("shown", &format!("{} {}", call.verb, call.plural), text));
        }
        for object in note.step.objects.iter().filter(|_| note.verdict.is_none() || call.verb == "create") {
            shown.uids.entry((&call.plural, &object.namespace, &object.name)).or_default().insert(&object.uid);
            // A watch with a selector also reports an object as deleted when the object stops matching.
            if object.gone && call.labels.is_empty() && call.fields.is_empty() {
                shown.gone.entry(&object.uid).or_insert(note.at);
            }
        }
    }
    None
}

impl Shown<'_> {
    fn contradiction(&self, note: &Note, call: &Call) -> Option<String> {
        let (object, request) = (note.step.objects.first()?, Position::of(&note.step)?);
        match call.verb.as_str() {
            "create" => {
                let created: Value = serde_json::from_slice(&object.json).ok()?;
                let is_long_gone = |owner: &&Value| {
                    let gone = owner["uid"].as_str().and_then(|uid| self.gone.get(uid));
                    gone.is_some_and(|since| note.at.duration_since(*since) > GRACE)
                };
                let owner = created["metadata"]["ownerReferences"].as_array()?.iter().find(is_long_gone)?;
                Some(format!("{request} was sent for the owner {} after the controller had seen its deletion", owner["name"].as_str()?))
            }
            "delete" => {
                let known = self.uids.get(&(&call.plural, &object.namespace, &object.name))?;
                let text = format!("{request} deleted an object with a UID that the controller had never seen");
                (!known.contains(object.uid.as_str())).then_some(format!("{text}; set a UID precondition on the delete"))
            }
            _ => None,
        }
    }
}

/// Rule `left-over`: after users delete their objects, these objects and everything created for them are removed.
pub fn left_over(trace: &Trace, likeness: &Likeness) -> Option<Breach> {
    let (state, aliases) = (trace.scenes.last()?.rest.as_ref()?, likeness.aliases(&trace.changes));
    let made = trace.after_start().iter().filter(|it| it.is_new && [USERS, &trace.user].contains(&it.user.as_str()));
    let mut left = made.filter(|made| !likeness.ignores(made) && !STAYING.contains(&made.kind.info().kind));
    let left = left.find_map(|made| state.get(&made.key))?;
    let why = match &left.object["metadata"]["finalizers"] {
        held if !left.meta("deletionTimestamp").is_empty() => format!("it is blocked by the finalizers {held}"),
        _ => "set an owner reference, or list its kind under `ignore`".to_owned(),
    };
    let who = aliases.who(left);
    Some(Breach::of("left-over", &who, format!("{who} remains after the user's objects were deleted: {why}")))
}

/// Checks the user-defined CEL rules, starting at the first step.
pub fn own(trace: &Trace, subject: &Subject) -> Option<Breach> {
    let start = trace.scenes.first().filter(|_| !subject.rules.is_empty())?.changes.end;
    let rests: BTreeSet<usize> = trace.scenes.iter().filter(|it| it.rest.is_some()).map(|it| it.changes.end).collect();
    let (mut state, mut values, mut history) = (State::new(), BTreeMap::new(), Vec::new());
    for (change, count) in trace.changes.iter().zip(1..) {
        let old = state.get(&change.key).map_or(Value::Null, |old| Value::clone(&old.object));
        change.apply(&mut state);
        match change.is_gone {
            true => values.remove(&change.key),
            false => values.insert(change.key.clone(), cel::Value::from(&*change.object)),
        };
        if count <= start {
            continue;
        }
        let (revision, user, object) = (change.revision, &change.user, &*change.object);
        history.push(cel::Value::from(
            &json!({"revision": revision, "user": user, "object": object, "deleted": change.is_gone}),
        ));
        let variable = |name: &str| match name {
            "object" => cel::Value::from(object),
            "oldObject" => cel::Value::from(&old),
            "objects" => cel::Value::List(values.values().cloned().collect()),
            _ => cel::Value::List(history.as_slice().into()),
        };
        for Rule { name, always, at_rest } in &subject.rules {
            for expression in always.iter().chain(at_rest.iter().filter(|_| rests.contains(&count))) {
                let how = match expression.holds(variable) {
                    Ok(true) => continue,
                    Ok(false) => "is false".to_owned(),
                    Err(problem) => format!("cannot be evaluated ({problem})"),
                };
                let text = format!("{expression} {how} at revision {revision}, after a change to {} by {user}", change.key);
                return Some(Breach::of(name, "", text));
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pod(name: &str) -> Value {
        json!({"kind": "Pod", "metadata": {"name": name, "generateName": "web-", "uid": format!("uid-{name}")}})
    }

    fn rule(breach: Option<Breach>) -> String {
        breach.map(|breach| breach.rule).unwrap_or_default()
    }

    #[test]
    fn a_second_child_is_one_beside_the_first_and_not_after_it() {
        let usual = BTreeMap::from([("Pod web-*".to_owned(), 1)]);
        let mut going = pod("web-bcdfg");
        going["metadata"]["deletionTimestamp"] = "2026-01-31T10:00:00Z".into();
        for (between, expected) in [(pod("web-bcdfg"), "second-child"), (going, "")] {
            let mut trace = Trace::started();
            trace.stores("explored", pod("web-bcdfg")).stores("admin", between).stores("explored", pod("web-hjklm"));
            assert_eq!(rule(second_child(peaks(&trace, &Likeness::default()), &usual)), expected);
        }
    }

    #[test]
    fn only_a_deletion_by_the_program_that_is_not_usual_destroys() {
        let going = json!({"metadata": {"name": "db", "uid": "1", "deletionTimestamp": "2026-01-31T10:00:00Z"}});
        let run = |user| {
            let mut trace = Trace::started();
            trace.stores(user, going.clone()).stores("explored", going.clone()).rests(1);
            deletions(&trace, &Likeness::default())
        };
        for (user, usually, expected) in
            [("explored", "admin", "destroys"), ("admin", "admin", ""), ("explored", "explored", "")]
        {
            assert_eq!(rule(destroys(run(user), &run(usually))), expected);
        }
    }

    #[test]
    fn only_a_process_that_lost_its_lease_may_not_write() {
        let lock = json!({"kind": "Lease", "metadata": {"name": "lock"}});
        for (writer, expected) in [(0, "lease"), (1, "")] {
            let mut trace = Trace::started();
            trace.asks(0, Stage::Done, "update", &lock);
            trace.asks(0, Stage::Asked, "create", &pod("a")).at -= GRACE;
            trace.asks(1, Stage::Done, "update", &lock);
            trace.asks(writer, Stage::Asked, "create", &pod("b"));
            assert_eq!(rule(lease(&trace.notes)), expected);
        }
    }

    #[test]
    fn a_write_is_judged_by_what_its_own_process_was_shown() {
        let child =
            json!({"kind": "Pod", "metadata": {"name": "child", "ownerReferences": [{"name": "a", "uid": "uid-a"}]}});
        let namesake = json!({"kind": "Pod", "metadata": {"name": "a", "uid": "other"}});
        for (life, verb, object, ago, expected) in [
            (0, "create", &child, 2, "shown"),
            (0, "create", &child, 0, ""),
            (1, "create", &child, 2, ""),
            (0, "delete", &namesake, 0, "shown"),
            (0, "delete", &pod("a"), 0, ""),
        ] {
            let mut trace = Trace::started();
            let seen = trace.asks(0, Stage::Event, "watch", &pod("a"));
            (seen.at, seen.step.objects[0].gone) = (seen.at - GRACE * ago, true);
            let then = seen.at + GRACE * ago;
            trace.asks(life, Stage::Done, verb, object).at = then;
            assert_eq!(rule(shown(&trace.notes)), expected, "{life} {verb} {ago}");
        }
    }

    #[test]
    fn a_program_that_rests_may_ask_now_and_then() {
        for (requests, expected) in [(5, ""), (50, "rests")] {
            let mut trace = Trace::started();
            let now = Instant::now();
            (0..requests).for_each(|_| trace.asks(0, Stage::Asked, "get", &pod("a")).at = now);
            assert_eq!(rule(hot_loop(&trace.notes, now, Duration::from_secs(1))), expected);
            for _ in 0..requests * 3 {
                trace.stores("explored", pod("a"));
            }
            for _ in 0..requests / 5 {
                let refused = trace.asks(0, Stage::Done, "create", &pod("a"));
                (refused.at, refused.step.code) = (now, 409);
            }
            assert_eq!(rule(refused_again(&trace.notes, now, Duration::from_secs(1))), expected);
            assert_eq!(rule(endless(&trace, &trace.changes)), expected);
        }
    }

    #[test]
    fn own_rules_see_each_change_or_each_rest() {
        let mut trace = Trace::started();
        trace.stores("explored", pod("a")).stores("explored", pod("b")).rests(1);
        assert_eq!(rule(left_over(&trace, &Likeness::default())), "left-over");
        for (text, expected) in [
            ("always: size(objects) == 2", "mine"),
            ("whenSettled: size(objects) == 2", ""),
            ("atRest: 'history.all(change, change.user == \"admin\")'", "mine"),
            ("always: oldObject == null && object.kind == 'Pod'", ""),
            ("always: object.spec.size == 1", "mine"),
        ] {
            let subject = Subject::read(&format!("rules:\n- name: mine\n  {text}"), "").unwrap();
            assert_eq!(rule(own(&trace, &subject)), expected, "{text}");
        }
    }
}
