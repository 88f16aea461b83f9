//! Checks each rule against small traces.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value, json};
use squall_platform::time::Instant;
use squall_server::faults::taps::Stage;

use super::loops::hot_loop;
use super::observations::GRACE_PERIOD;
use super::*;
use crate::project::Project;
use crate::state_diff::StateDiff;
use crate::trace::Trace;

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
        assert_eq!(rule(shown(&trace.entries, Duration::ZERO)), expected, "{instance} {verb} {ago}");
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
        ("whenSettled: 'history.all(change, change.user == \"admin\")'", "mine"),
        ("always: oldObject == null && object.kind == 'Pod'", ""),
        ("always: object.spec.size == 1", "mine"),
    ] {
        let project = Project::read(&format!("rules:\n- name: mine\n  {text}"), "").unwrap();
        assert_eq!(rule(custom_rules(&trace, &project)), expected, "{text}");
    }
}
