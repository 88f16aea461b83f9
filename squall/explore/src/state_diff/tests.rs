//! Compares small runs with their baselines.

use serde_json::{Value, json};
use squall_server::faults::taps::Stage;

use super::*;
use crate::trace::Trace;

/// Returns a run in which the controller creates three pods. The first has a `generateName`, the second has a
/// random name that the controller chose, and the third refers to both.
fn run(random: &str, edit: impl Fn(&mut Value)) -> Trace {
    let generated = format!("web-{random}");
    let uid = format!("{random}aaa-1111-2222-3333-444444444444");
    let mut last = json!({
        "metadata": {"name": "list", "creationTimestamp": "2026-01-31T10:00:00Z", "labels": {random: "made up"}},
        "spec": {
            "of": [format!("{generated}.default"), format!("pvc-{uid}"), format!("own{random}")],
            "secret": random,
            "size": 1,
        },
        "status": {"podIP": "127.64.1.1"},
    });
    edit(&mut last);
    let mut trace = Trace::started();
    trace.push_change("explored", json!({"metadata": {"name": generated, "generateName": "web-", "uid": uid}}));
    trace
        .push_change("explored", json!({"metadata": {"name": format!("own{random}")}}))
        .push_change("explored", last)
        .settle(1);
    trace
}

fn compared(trace: &Trace, ignored: &[&str]) -> Vec<String> {
    let ignored: Vec<String> = ignored.iter().map(|it| (*it).to_owned()).collect();
    let state_diff = StateDiff::from_traces(&[run("bcdfg", |_| {}), run("hjklm", |_| {})], &ignored);
    state_diff.compare(1, trace, &trace.state()).iter().map(Difference::to_string).collect()
}

#[test]
fn compare_ignores_what_the_cluster_assigns_but_not_the_order_of_a_list() {
    let later = run("npqrs", |last| last["metadata"]["creationTimestamp"] = "2026-01-31T10:00:07Z".into());
    assert_eq!(compared(&later, &[]), [""; 0]);
    let reversed = run("npqrs", |last| last["spec"]["of"].as_array_mut().unwrap().reverse());
    assert_eq!(compared(&reversed, &[])[0], "Pod list: .spec.of.0 is *, expected web-*.default");
}

#[test]
fn compare_reports_changed_value_and_object_count() {
    let mut other = run("npqrs", |last| last["spec"]["size"] = 2.into());
    assert_eq!(compared(&other, &[]), ["Pod list: .spec.size is 2, expected 1"]);
    other.push_change("explored", json!({"metadata": {"name": "web-tvwxz", "generateName": "web-"}}));
    assert_eq!(compared(&other, &["Pod.spec.size"]), ["found 2 of Pod web-*, expected 1"]);
    assert_eq!([compared(&other, &["pods"]).len(), compared(&other, &["pod.spec.siz"]).len()], [0, 2]);
    let with_message = run("npqrs", |last| last["spec"]["message"] = "at 127.64.0.9:80".into());
    assert_eq!(compared(&with_message, &[]), ["Pod list: .spec.message is at ADDRESS:80, expected unset"]);
}

#[test]
fn value_that_reads_unset_differs_from_missing_field() {
    assert_eq!(compared(&run("npqrs", |last| last["spec"]["mode"] = "unset".into()), &[]).len(), 1);
}

/// Returns a run in which step N makes the Nth of `specs` the spec of one pod. `random` replaces each `$`.
fn steps(specs: &Value, random: &str) -> Trace {
    let specs: Vec<Value> = serde_json::from_str(&specs.to_string().replace('$', random)).unwrap();
    let mut trace = Trace::started();
    let status = json!({"podIP": if random == "z" { "127.127.1.1" } else { "127.64.1.1" }});
    for (spec, number) in specs.iter().zip(1..) {
        trace
            .push_change("explored", json!({"metadata": {"name": "a"}, "spec": spec, "status": status}))
            .settle(number);
    }
    trace
}

/// Judges a run with a fault at the write of step 2.
fn verdict(baseline: &[Trace], trace: &Trace) -> String {
    let state_diff = StateDiff::from_traces(baseline, &[]);
    let unverified = state_diff.unverified(trace, 2, &state_diff.changed_fields(&baseline[0], 2));
    match (state_diff.compare(2, trace, &trace.state()).first(), unverified) {
        (Some(difference), _) => difference.to_string().replace("Pod a: .spec", ""),
        (None, Some(field)) => format!("unverified {}", field.ignore_entry()),
        (None, None) => "pass".to_owned(),
    }
}

#[test]
fn noise_is_judged_per_step_and_never_hides_the_effect_of_a_fault() {
    for (first, second, after_fault, expected) in [
        (json!({"a": "$"}), json!({"a": "done"}), json!({"a": "done"}), "pass"),
        (json!({"a": "$"}), json!({"a": "done"}), json!({"a": "$"}), ".a is z, expected done"),
        (json!({}), json!({"a": "$"}), json!({}), ".a is unset, expected p"),
        (json!({}), json!({"a": "$"}), json!({"a": "$"}), "unverified Pod.spec.a"),
        (json!({"a": "$"}), json!({"a": "$", "b": 1}), json!({"a": "$", "b": 1}), "pass"),
        (json!({"a": "$"}), json!({"a": "$", "b": 1}), json!({"a": "new", "b": 1}), "unverified Pod.spec.a"),
        (json!({}), json!({"ip": "127.64.0.9"}), json!({"ip": "127.127.0.9"}), "pass"),
        (json!({}), json!({"at": "2026-01-31T10:00:00Z"}), json!({}), ".at is unset, expected 2026-01-31T10:00:00Z"),
        (json!({}), json!({"tag": "0.127.1"}), json!({"tag": "0.127.0"}), ".tag is 0.127.0, expected 0.127.1"),
        (json!({}), json!({"a.$.$": 1, "b": 1}), json!({"a.$.$": 1, "b": 1}), "pass"),
        (json!({}), json!({"a.$.$": 1, "b": 1}), json!({"a.$.$": 1, "b": 2}), ".b is 2, expected 1"),
        (json!({}), json!({"a.$.$": 1, "b": 1}), json!({"b": 1}), ".* is unset, expected 1"),
        (json!({}), json!({"$": {"$": {"a": 1}}}), json!({"$": {"$": {"a": 2}}}), ".*.*.a is 2, expected 1"),
        (json!({}), json!({"peers": [{"name": "$"}]}), json!({}), ".peers.*.name is unset, expected p"),
    ] {
        let baseline = ["p", "q", "r"].map(|random| steps(&json!([first, second]), random));
        assert_eq!(verdict(&baseline, &steps(&json!([first, after_fault]), "z")), expected, "{second} {after_fault}");
    }
}

#[test]
fn additional_generated_key_needs_a_restart() {
    let baseline = ["p", "q", "r"].map(|random| steps(&json!([{}, {"$": 1}]), random));
    let mut trace = steps(&json!([{}, {"y": 1, "z": 1}]), "");
    assert_eq!(verdict(&baseline, &trace), "unverified Pod.spec");
    trace.push_request(1, Stage::Asked, "get", &json!({"kind": "Pod"}));
    assert_eq!(verdict(&baseline, &trace), "pass");
}

#[test]
fn field_with_few_values_must_have_one_of_them() {
    let run = |value| steps(&json!([{"a": "$"}, {"a": "$"}]), value);
    let baseline = ["p", "p", "q", "p", "q", "q"].map(run);
    let state_diff = StateDiff::from_traces(&baseline[..3], &[]);
    assert!(state_diff.may_agree_by_chance());
    assert_eq!(state_diff.masked(), ["Pod a .spec.a (after step 1, 2)"]);
    assert_eq!(["q", "z"].map(|value| verdict(&baseline, &run(value))), ["pass", "unverified Pod.spec.a"]);
}
