//! Rules that apply to any controller. They are checked against the journal and the responses and events that the
//! controller received. Does no I/O.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use squall_api::cel;
use squall_lab::objects::{Change, State};
use squall_lab::tap::{Position, TapEntry, is_bookkeeping, is_write};
use squall_server::faults::taps::{Call, Stage};

use super::project::{Project, Rule};
use super::state_diff::{Difference, RETAINED_KINDS, StateDiff};
use super::trace::{self, STEP_USER, Trace};

/// A controller that exceeds this request rate while nothing changes is in a hot loop.
const MAX_IDLE_REQUESTS_PER_SECOND: f64 = 10.0;
/// A controller that changes one object more often than this in one phase is in a loop.
const MAX_CHANGES_PER_OBJECT: usize = 100;
/// The maximum number of tap entries in a run.
const MAX_TAP_ENTRIES: usize = 50_000;
/// A controller whose write is rejected this many times is in a loop.
const REJECTION_LOOP_THRESHOLD: usize = 5;
/// The time that a controller is allowed for processing an event.
const GRACE_PERIOD: Duration = Duration::from_secs(1);
/// The maximum number of differences or names in a message.
const MAX_LISTED: usize = 3;

/// A violation of a rule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    /// The rule's name.
    pub rule: String,
    /// The object or request concerned, named the same in every run. Violations with the same rule and `about` form one
    /// finding.
    pub about: String,
    /// A description of the violation.
    pub text: String,
}

impl Violation {
    pub fn new(rule: &str, about: &str, text: String) -> Self {
        Self { rule: rule.to_owned(), about: about.to_owned(), text }
    }
}

/// Rule `same-end`: a phase ends in the same state as in the baseline.
pub fn same_end(differences: &[Difference], waited: Duration) -> Option<Violation> {
    let mut texts: Vec<String> = differences.iter().take(MAX_LISTED).map(Difference::to_string).collect();
    texts.extend(differences.len().checked_sub(MAX_LISTED).filter(|more| *more > 0).map(|more| format!("{more} more")));
    Some(Violation::new(
        "same-end",
        &differences.first()?.object_name,
        format!("{} (still different after {waited:?} without changes)", texts.join("; ")),
    ))
}

/// Rule `rights`: no request is rejected for missing RBAC permissions.
pub fn rights(entries: &[TapEntry]) -> Option<Violation> {
    let rejected =
        entries.iter().map(|entry| &entry.step).filter(|step| step.code == 403 && step.message.contains(" cannot "));
    let rejected: BTreeSet<&str> = rejected.filter_map(|step| Some(step.message.split_once(" cannot ")?.1)).collect();
    let text =
        rejected.iter().map(|what| format!("the controller is not allowed to {what}")).collect::<Vec<_>>().join("; ");
    Some(Violation::new("rights", rejected.first()?, text))
}

/// Rule `rests`: the controller does not keep sending requests while nothing changes. Checks the period `time` before
/// `now`.
fn hot_loop(entries: &[TapEntry], now: Instant, time: Duration) -> Option<Violation> {
    let latest =
        trace::requests_at(entries, Stage::Asked).rev().take_while(|(entry, _)| now.duration_since(entry.at) <= time);
    let latest: Vec<Position> = latest.filter_map(|(entry, _)| Position::of(&entry.step)).collect();
    let rate = f64::from(u32::try_from(latest.len()).unwrap_or(u32::MAX)) / time.as_secs_f64();
    let (request, _) =
        most_frequent(latest.iter().map(Position::to_string)).filter(|_| rate > MAX_IDLE_REQUESTS_PER_SECOND)?;
    let text =
        format!("the controller never settles: {rate:.0} requests per second while nothing changes, mostly {request}");
    Some(Violation::new("rests", &request, text))
}

/// Rule `rests`: the controller does not keep retrying a rejected write. Checks the period `time` before `now`.
pub fn repeated_rejection(entries: &[TapEntry], now: Instant, time: Duration) -> Option<Violation> {
    let latest =
        trace::requests_at(entries, Stage::Done).rev().take_while(|(entry, _)| now.duration_since(entry.at) <= time);
    let rejected =
        latest.filter(|(entry, call)| is_write(call) && entry.step.code >= 400).map(|(entry, _)| &entry.step);
    let rejected = rejected.filter_map(|step| Some((Position::of(step)?, step.code, &step.message)));
    let ((write, code, message), count) =
        most_frequent(rejected).filter(|(_, count)| *count >= REJECTION_LOOP_THRESHOLD)?;
    let text =
        format!("the controller never settles: {write} was rejected {count} times in a row with {code}: {message}");
    Some(Violation::new("rests", &format!("{} {} {code}", write.method, write.resource), text))
}

/// Rule `rests`: checks for both [`repeated_rejection`] and [`hot_loop`] while nothing changes.
pub fn looping(entries: &[TapEntry], now: Instant, settle_time: Duration) -> Option<Violation> {
    repeated_rejection(entries, now, settle_time).or_else(|| hot_loop(entries, now, settle_time / 2))
}

/// Rule `rests`: the controller does not keep changing one object, and stays within the size limits of a run.
pub fn endless_changes(trace: &Trace, changes: &[Change]) -> Option<Violation> {
    if trace.entries.len() > MAX_TAP_ENTRIES || changes.len() > MAX_TAP_ENTRIES / 10 {
        let requests = trace::requests_at(&trace.entries, Stage::Asked).count();
        let changes = trace.current_changes().len();
        return Some(Violation::new(
            "rests",
            "",
            format!("the controller never settles: {requests} requests and {changes} changes in one step"),
        ));
    }
    let (key, count) =
        most_frequent(changes.iter().filter(|change| change.user == trace.user).map(|change| &change.key))?;
    (count > MAX_CHANGES_PER_OBJECT)
        .then(|| Violation::new("rests", key, format!("the controller never settles: it changed {key} {count} times")))
}

/// Rule `rests`: returns the violation for a phase whose objects were still changing after `waited`.
pub fn not_settled(changes: &[Change], waited: Duration) -> Option<Violation> {
    let ((key, user), _) = most_frequent(
        changes.iter().rev().take(REJECTION_LOOP_THRESHOLD * 2).map(|change| (&change.key, &change.user)),
    )?;
    Some(Violation::new(
        "rests",
        key,
        format!("the cluster never settles: {user} is still changing {key} after {waited:?}"),
    ))
}

/// Returns the most frequent item and its count.
fn most_frequent<T: Ord>(items: impl Iterator<Item = T>) -> Option<(T, usize)> {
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
pub fn peaks(trace: &Trace, state_diff: &StateDiff) -> BTreeMap<String, Peak> {
    let aliases = state_diff.aliases(&trace.changes);
    let mut groups: HashMap<&str, (String, String)> = HashMap::new();
    let mut alive_by_group: HashMap<(String, String), BTreeSet<&str>> = HashMap::new();
    let mut peaks: BTreeMap<String, Peak> = BTreeMap::new();
    for change in trace.changes.iter().filter(|change| !state_diff.ignores(change)) {
        let object_name = aliases.object_name(change);
        let meta = &change.object["metadata"];
        if change.is_new && change.user == trace.user && object_name.contains('*') {
            // The pods of a DaemonSet differ only in their node affinity.
            let identity =
                format!("{} {} {}", meta["ownerReferences"], meta["labels"], change.object["spec"]["affinity"]);
            groups.insert(&change.key, (object_name, identity));
        }
        let Some(group) = groups.get(&*change.key) else { continue };
        let alive = alive_by_group.entry(group.clone()).or_default();
        let has_ended = ["Succeeded", "Failed"].iter().any(|phase| change.object["status"]["phase"] == *phase);
        match change.is_deleted || has_ended || !change.meta("deletionTimestamp").is_empty() {
            true => alive.remove(change.meta("name")),
            false => alive.insert(change.meta("name")),
        };
        let peak = peaks.entry(group.0.clone()).or_default();
        if alive.len() > peak.children {
            *peak = Peak {
                children: alive.len(),
                names: alive.iter().take(MAX_LISTED).map(|it| (*it).to_owned()).collect(),
            };
        }
    }
    peaks
}

/// Rule `second-child`: a group that has one child in the baseline never has two at once.
pub fn second_child(peaks: BTreeMap<String, Peak>, baseline: &BTreeMap<String, usize>) -> Option<Violation> {
    let (object_name, peak) =
        peaks.into_iter().find(|(object_name, peak)| peak.children > 1 && baseline.get(object_name) == Some(&1))?;
    let text = format!("{} of {object_name} exist at once, expected 1: {}", peak.children, peak.names.join(", "));
    Some(Violation::new("second-child", &object_name, text))
}

/// The cumulative number of objects that the controller has deleted, by phase and object name.
pub type Deletions = BTreeMap<(usize, String), usize>;

/// Counts the deletions in a run. Skips objects with generated names, which are replaceable. Stops at the first phase
/// that did not settle, because the run diverges from the baseline there.
pub fn deletions(trace: &Trace, state_diff: &StateDiff) -> Deletions {
    let aliases = state_diff.aliases(&trace.changes);
    let mut uids = BTreeMap::<String, BTreeSet<&str>>::new();
    let mut counts = Deletions::new();
    let mut terminating = BTreeSet::new();
    for phase in trace.phases.iter().take_while(|phase| phase.settled.is_some()) {
        for change in
            trace.changes_of(phase).iter().filter(|it| it.is_deleted || !it.meta("deletionTimestamp").is_empty())
        {
            let object_name = aliases.object_name(change);
            let uid = change.meta("uid");
            if terminating.insert(uid)
                && change.user == trace.user
                && !object_name.contains('*')
                && !state_diff.ignores(change)
            {
                uids.entry(object_name).or_default().insert(uid);
            }
        }
        counts.extend(uids.iter().map(|(object_name, uids)| ((phase.number, object_name.clone()), uids.len())));
    }
    counts
}

/// Rule `destroys`: the controller deletes nothing that it keeps in the baseline, even if it recreates the object.
pub fn destroys(deletions: Deletions, baseline: &Deletions) -> Option<Violation> {
    let ((_, object_name), _) =
        deletions.into_iter().find(|(key, count)| *count > baseline.get(key).copied().unwrap_or(0))?;
    Some(Violation::new(
        "destroys",
        &object_name,
        format!("the controller deleted {object_name}, which it keeps in the runs without faults"),
    ))
}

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

/// The objects that one instance of the controller has observed.
#[derive(Default)]
struct Observed<'a> {
    /// The observed UIDs, by resource, namespace and name.
    uids: HashMap<(&'a str, &'a str, &'a str), BTreeSet<&'a str>>,
    /// When the deletion of each UID was observed.
    gone: HashMap<&'a str, Instant>,
}

/// Rule `shown`: no write contradicts what the instance had observed.
pub fn shown(entries: &[TapEntry]) -> Option<Violation> {
    let mut instances: HashMap<&str, Observed<'_>> = HashMap::new();
    for entry in entries {
        let Some(call) = entry.step.call.as_ref().filter(|call| !is_bookkeeping(call)) else { continue };
        let observed = instances.entry(trace::instance(call)).or_default();
        if entry.step.stage() == Stage::Done
            && is_write(call)
            && let Some(text) = observed.contradiction(entry, call)
        {
            return Some(Violation::new("shown", &format!("{} {}", call.verb, call.plural), text));
        }
        for object in entry.step.objects.iter().filter(|_| entry.verdict.is_none() || call.verb == "create") {
            observed.uids.entry((&call.plural, &object.namespace, &object.name)).or_default().insert(&object.uid);
            // A watch with a selector also reports an object as deleted when the object stops matching.
            if object.gone && call.labels.is_empty() && call.fields.is_empty() {
                observed.gone.entry(&object.uid).or_insert(entry.at);
            }
        }
    }
    None
}

impl Observed<'_> {
    fn contradiction(&self, entry: &TapEntry, call: &Call) -> Option<String> {
        let object = entry.step.objects.first()?;
        let request = Position::of(&entry.step)?;
        match call.verb.as_str() {
            "create" => {
                let created: Value = serde_json::from_slice(&object.json).ok()?;
                let is_long_gone = |owner: &&Value| {
                    let gone = owner["uid"].as_str().and_then(|uid| self.gone.get(uid));
                    gone.is_some_and(|since| entry.at.duration_since(*since) > GRACE_PERIOD)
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

/// Rule `left-over`: after users delete their objects, these objects and everything created for them are removed.
pub fn left_over(trace: &Trace, state_diff: &StateDiff) -> Option<Violation> {
    let state = trace.phases.last()?.settled.as_ref()?;
    let aliases = state_diff.aliases(&trace.changes);
    let created =
        trace.after_start().iter().filter(|it| it.is_new && [STEP_USER, &trace.user].contains(&it.user.as_str()));
    let mut remaining =
        created.filter(|created| !state_diff.ignores(created) && !RETAINED_KINDS.contains(&created.kind.info().kind));
    let remaining = remaining.find_map(|created| state.get(&created.key))?;
    let hint = match &remaining.object["metadata"]["finalizers"] {
        finalizers if !remaining.meta("deletionTimestamp").is_empty() => {
            format!("it is blocked by the finalizers {finalizers}")
        }
        _ => "set an owner reference, or list its kind under `ignore`".to_owned(),
    };
    let object_name = aliases.object_name(remaining);
    Some(Violation::new(
        "left-over",
        &object_name,
        format!("{object_name} remains after the user's objects were deleted: {hint}"),
    ))
}

/// Checks the user-defined CEL rules, starting at the first step.
pub fn custom_rules(trace: &Trace, project: &Project) -> Option<Violation> {
    let start = trace.phases.first().filter(|_| !project.rules.is_empty())?.changes.end;
    let settled_at: BTreeSet<usize> =
        trace.phases.iter().filter(|it| it.settled.is_some()).map(|it| it.changes.end).collect();
    let mut state = State::new();
    let mut values = BTreeMap::new();
    let mut history = Vec::new();
    for (change, count) in trace.changes.iter().zip(1..) {
        let old = state.get(&change.key).map_or(Value::Null, |old| Value::clone(&old.object));
        change.apply(&mut state);
        match change.is_deleted {
            true => values.remove(&change.key),
            false => values.insert(change.key.clone(), cel::Value::from(&*change.object)),
        };
        if count <= start {
            continue;
        }
        let revision = change.revision;
        let user = &change.user;
        let object = &*change.object;
        history.push(cel::Value::from(
            &json!({"revision": revision, "user": user, "object": object, "deleted": change.is_deleted}),
        ));
        let variable = |name: &str| match name {
            "object" => cel::Value::from(object),
            "oldObject" => cel::Value::from(&old),
            "objects" => cel::Value::List(values.values().cloned().collect()),
            _ => cel::Value::List(history.as_slice().into()),
        };
        for Rule { name, always, when_settled } in &project.rules {
            for expression in always.iter().chain(when_settled.iter().filter(|_| settled_at.contains(&count))) {
                let problem_text = match expression.holds(variable) {
                    Ok(true) => continue,
                    Ok(false) => "is false".to_owned(),
                    Err(problem) => format!("cannot be evaluated ({problem})"),
                };
                let text = format!(
                    "{expression} {problem_text} at revision {revision}, after a change to {} by {user}",
                    change.key
                );
                return Some(Violation::new(name, "", text));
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

    fn rule(violation: Option<Violation>) -> String {
        violation.map(|violation| violation.rule).unwrap_or_default()
    }

    #[test]
    fn second_child_counts_only_concurrent_children() {
        let baseline = BTreeMap::from([("Pod web-*".to_owned(), 1)]);
        let mut terminating = pod("web-bcdfg");
        terminating["metadata"]["deletionTimestamp"] = "2026-01-31T10:00:00Z".into();
        for (between, expected) in [(pod("web-bcdfg"), "second-child"), (terminating, "")] {
            let mut trace = Trace::started();
            trace
                .push_change("explored", pod("web-bcdfg"))
                .push_change("admin", between)
                .push_change("explored", pod("web-hjklm"));
            assert_eq!(rule(second_child(peaks(&trace, &StateDiff::default()), &baseline)), expected);
        }
    }

    #[test]
    fn destroys_reports_only_controller_deletions_absent_from_baseline() {
        let terminating = json!({"metadata": {"name": "db", "uid": "1", "deletionTimestamp": "2026-01-31T10:00:00Z"}});
        let run = |user| {
            let mut trace = Trace::started();
            trace.push_change(user, terminating.clone()).push_change("explored", terminating.clone()).settle(1);
            deletions(&trace, &StateDiff::default())
        };
        for (user, baseline_user, expected) in
            [("explored", "admin", "destroys"), ("admin", "admin", ""), ("explored", "explored", "")]
        {
            assert_eq!(rule(destroys(run(user), &run(baseline_user))), expected);
        }
    }

    #[test]
    fn lease_rule_reports_only_writes_of_former_holder() {
        let lock = json!({"kind": "Lease", "metadata": {"name": "lock"}});
        for (writer, expected) in [(0, "lease"), (1, "")] {
            let mut trace = Trace::started();
            trace.push_request(0, Stage::Done, "update", &lock);
            trace.push_request(0, Stage::Asked, "create", &pod("a")).at -= GRACE_PERIOD;
            trace.push_request(1, Stage::Done, "update", &lock);
            trace.push_request(writer, Stage::Asked, "create", &pod("b"));
            assert_eq!(rule(lease(&trace.entries)), expected);
        }
    }

    #[test]
    fn shown_rule_uses_observations_of_same_instance() {
        let child =
            json!({"kind": "Pod", "metadata": {"name": "child", "ownerReferences": [{"name": "a", "uid": "uid-a"}]}});
        let same_name = json!({"kind": "Pod", "metadata": {"name": "a", "uid": "other"}});
        for (instance, verb, object, ago, expected) in [
            (0, "create", &child, 2, "shown"),
            (0, "create", &child, 0, ""),
            (1, "create", &child, 2, ""),
            (0, "delete", &same_name, 0, "shown"),
            (0, "delete", &pod("a"), 0, ""),
        ] {
            let mut trace = Trace::started();
            let seen = trace.push_request(0, Stage::Event, "watch", &pod("a"));
            (seen.at, seen.step.objects[0].gone) = (seen.at - GRACE_PERIOD * ago, true);
            let then = seen.at + GRACE_PERIOD * ago;
            trace.push_request(instance, Stage::Done, verb, object).at = then;
            assert_eq!(rule(shown(&trace.entries)), expected, "{instance} {verb} {ago}");
        }
    }

    #[test]
    fn rests_rule_allows_occasional_requests() {
        for (requests, expected) in [(5, ""), (50, "rests")] {
            let mut trace = Trace::started();
            let now = Instant::now();
            (0..requests).for_each(|_| trace.push_request(0, Stage::Asked, "get", &pod("a")).at = now);
            assert_eq!(rule(hot_loop(&trace.entries, now, Duration::from_secs(1))), expected);
            for _ in 0..requests * 3 {
                trace.push_change("explored", pod("a"));
            }
            for _ in 0..requests / 5 {
                let rejected = trace.push_request(0, Stage::Done, "create", &pod("a"));
                (rejected.at, rejected.step.code) = (now, 409);
            }
            assert_eq!(rule(repeated_rejection(&trace.entries, now, Duration::from_secs(1))), expected);
            assert_eq!(rule(endless_changes(&trace, &trace.changes)), expected);
        }
    }

    #[test]
    fn custom_rules_run_on_each_change_or_settled_state() {
        let mut trace = Trace::started();
        trace.push_change("explored", pod("a")).push_change("explored", pod("b")).settle(1);
        assert_eq!(rule(left_over(&trace, &StateDiff::default())), "left-over");
        for (text, expected) in [
            ("always: size(objects) == 2", "mine"),
            ("whenSettled: size(objects) == 2", ""),
            ("atRest: 'history.all(change, change.user == \"admin\")'", "mine"),
            ("always: oldObject == null && object.kind == 'Pod'", ""),
            ("always: object.spec.size == 1", "mine"),
        ] {
            let project = Project::read(&format!("rules:\n- name: mine\n  {text}"), "").unwrap();
            assert_eq!(rule(custom_rules(&trace, &project)), expected, "{text}");
        }
    }
}
