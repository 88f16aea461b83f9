//! Replays the writes in `tests/strategies.yaml`, and compares the results with those recorded from Kubernetes.

use std::collections::BTreeSet;

use jiff::Timestamp;
use serde_json::{Value, json};

use super::{Kind, Object, StatusUpdate, validate_strict_event};
use crate::field::Errors;
use crate::{manifest, meta};

/// Admits one write as the apiserver does. `old` is the stored object, and `base` is the object to create.
fn write(kind: Kind, base: &Value, old: Option<&Object>, step: &Value) -> (Object, Errors) {
    let (verb, patch) = step.as_object().unwrap().iter().next().unwrap();
    let mut json = old.map_or_else(|| base.clone(), |old| old.clone().convert_to(kind).unwrap().to_json());
    let is_status = matches!(verb.as_str(), "status" | "approval");
    json_patch::merge(if is_status { &mut json["status"] } else { &mut json }, patch);
    let mut new = Object::from_json(kind, json).unwrap().convert_to(kind.stored()).unwrap();
    let mut errors = Errors::default();
    match (verb.as_str(), &mut new, old) {
        ("create", new, None) => {
            new.set_defaults();
            new.prepare_create();
            new.validate(&mut errors);
        }
        ("update", new, Some(old)) => {
            new.set_defaults();
            new.prepare_update(old);
            new.validate_update(old, &mut errors);
        }
        ("status", new, Some(old)) => {
            assert_eq!(new.prepare_status_update(old), StatusUpdate::Taken);
            if let (Object::Kept(new), Object::Kept(old)) = (new, old) {
                new.forbid_approval(old, &mut errors);
            }
        }
        ("approval", Object::Kept(new), Some(Object::Kept(old))) => new.take_approval(old),
        ("ephemeralcontainers", Object::Pod(new), Some(Object::Pod(old))) => {
            let desired = std::mem::replace(&mut new.spec.ephemeral_containers, old.spec.ephemeral_containers.clone());
            super::pod_spec::add_ephemeral(new, desired, &mut errors);
        }
        _ => panic!("unexpected step {step}"),
    }
    match (&new, old) {
        (Object::Event(new), Some(Object::Event(old))) => validate_strict_event(new, Some(old), &mut errors),
        (Object::Event(new), None) => validate_strict_event(new, None, &mut errors),
        (new, Some(old)) if is_status => new.validate_subresource_update(old, &mut errors),
        _ => {}
    }
    meta::validate(kind.stored(), new.meta(), &mut errors);
    new.set_status_times(old, Timestamp::from_second(1_000_000_000).unwrap());
    (new, errors)
}

/// Runs the steps of a case, and returns the result of the last one in the form of the table.
fn run(kind: Kind, base: &Value, case: &Value) -> Value {
    let mut steps = case["steps"].as_array().unwrap().clone();
    if steps[0].get("create").is_none() {
        steps.insert(0, json!({"create": {}}));
    }
    let mut stored = None;
    for step in &steps {
        let (new, errors) = write(kind, base, stored.as_ref(), step);
        if !errors.is_empty() {
            let causes = errors.iter().map(|error| error.cause());
            let causes: BTreeSet<String> = causes
                .map(|cause| format!("{} {}", cause.field, cause.reason.trim_start_matches("FieldValue")))
                .collect();
            return json!(causes);
        }
        stored = Some(new);
    }
    let stored = stored.unwrap().to_json();
    let value_at = |pointer: &String| match stored.pointer(pointer) {
        Some(Value::String(_)) if pointer.ends_with("Time") => json!("<time>"),
        value => json!(value),
    };
    case["result"].as_object().into_iter().flatten().map(|(pointer, _)| (pointer.clone(), value_at(pointer))).collect()
}

#[test]
fn writes_have_the_same_results_as_in_kubernetes() {
    let text = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/strategies.yaml")).unwrap();
    let tables = manifest::documents(&text).unwrap();
    assert!(tables.len() >= 20);
    let mut mismatches = Vec::new();
    for table in tables {
        let is_named =
            |kind: &Kind| table["kind"] == kind.info().kind && table["apiVersion"] == kind.info().api_version();
        let kind = Kind::ALL.iter().copied().find(is_named).unwrap();
        let namespace = if kind.info().is_namespaced() { "default" } else { "" };
        let mut base = json!({"metadata": {"name": "x", "namespace": namespace, "uid": "u"}});
        json_patch::merge(&mut base, &table["base"]);
        for case in table["cases"].as_array().unwrap() {
            let result = run(kind, &base, case);
            if result != case["result"] {
                mismatches.push(format!("{kind:?} {}\n  expected {}\n  got {result}", case["case"], case["result"]));
            }
        }
    }
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n"));
}
