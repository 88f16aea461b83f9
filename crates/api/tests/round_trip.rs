//! Round-trips an object of every kind, with every field set: from YAML to the Rust type, to protobuf, back to the Rust
//! type, and to JSON.

#![expect(clippy::unwrap_used, reason = "tests may panic")]

mod filler;

use serde_json::{Map, Value, json};
use squall_api::decode::{FieldValidation, from_json};
use squall_api::{Kind, Object, manifest};

use filler::{MAX_DEPTH, full, pointers};

#[test]
fn every_field_round_trips_through_all_encodings() {
    for kind in Kind::ALL {
        let (json, filled) = full(*kind, MAX_DEPTH);
        assert!(filled > 15, "{kind:?} has only {filled} fields");
        let yaml = manifest::to_yaml(&json);
        let read = manifest::documents(&yaml).unwrap().remove(0);
        assert_eq!(read, json, "{kind:?} as YAML");
        let object = from_json(*kind, read, FieldValidation::Strict).unwrap().object;
        let decoded = Object::decode(*kind, &object.encode()).unwrap();
        assert_eq!(decoded, object, "{kind:?} as protobuf");
        let again = Object::from_any(&decoded.to_any()).unwrap().to_json();
        for (path, expected, got) in differences("", &json, &again) {
            assert_eq!(got, expected, "{kind:?}{path}");
        }
    }
}

#[test]
fn unknown_field_is_reported_for_every_kind() {
    for kind in Kind::ALL {
        let (mut json, _) = full(*kind, MAX_DEPTH);
        json["metadata"]["noSuchField"] = json!(1);
        let error = from_json(*kind, json, FieldValidation::Strict).unwrap_err().to_string();
        assert!(error.contains("unknown field \"metadata.noSuchField\""), "{error}");
    }
}

#[test]
fn unset_time_is_null_in_status_and_absent_in_metadata() {
    let json =
        json!({"apiVersion": "v1", "kind": "Pod", "status": {"conditions": [{"type": "Ready", "status": "True"}]}});
    let pod = from_json(Kind::Pod, json, FieldValidation::Strict).unwrap().object.to_json();
    assert_eq!(pod["status"]["conditions"][0].get("lastProbeTime"), Some(&Value::Null));
    assert_eq!(pod["metadata"].get("creationTimestamp"), None);
}

/// Returns the paths and values that differ, because whole objects are too long to read.
fn differences(path: &str, expected: &Value, got: &Value) -> Vec<(String, Value, Value)> {
    match (expected, got) {
        (Value::Object(one), Value::Object(other)) => {
            let keys: std::collections::BTreeSet<&String> = one.keys().chain(other.keys()).collect();
            let value = |map: &Map<String, Value>, key: &String| map.get(key).cloned().unwrap_or(json!("(absent)"));
            keys.iter()
                .flat_map(|key| differences(&format!("{path}.{key}"), &value(one, key), &value(other, key)))
                .collect()
        }
        (Value::Array(one), Value::Array(other)) if one.len() == other.len() => {
            let pairs = one.iter().zip(other).enumerate();
            pairs.flat_map(|(index, (one, other))| differences(&format!("{path}[{index}]"), one, other)).collect()
        }
        _ if expected == got => Vec::new(),
        _ => vec![(path.to_owned(), expected.clone(), got.clone())],
    }
}

/// Regression test from fuzzing: a time before 1970 with fractional seconds must survive a round trip.
#[test]
fn times_before_1970_read_back() {
    for time in ["0026-11-30T15:36:18.397780Z", "1969-12-31T23:59:59.999999Z", "1970-01-01T00:00:00.000001Z"] {
        let json = json!({"metadata": {"name": "a"}, "spec": {"renewTime": time}});
        let lease = from_json(Kind::Lease, json, FieldValidation::Strict).unwrap().object;
        assert_eq!(lease.to_json()["spec"]["renewTime"], time);
        assert_eq!(Object::from_json(Kind::Lease, lease.to_json()).unwrap(), lease);
    }
}

/// Regression test from fuzzing: a `Time` must drop fractional seconds on input, because its JSON output has whole
/// seconds only.
#[test]
fn fractions_of_whole_seconds_are_dropped() {
    let json = json!({"metadata": {"name": "a", "creationTimestamp": "2026-11-30T15:36:18.397780Z"}});
    let node = from_json(Kind::Node, json, FieldValidation::Strict).unwrap().object;
    assert_eq!(node.to_json()["metadata"]["creationTimestamp"], "2026-11-30T15:36:18Z");
    assert_eq!(Object::from_json(Kind::Node, node.to_json()).unwrap(), node);
}

#[test]
fn null_is_accepted_everywhere_and_errors_name_field() {
    let mut checked = 0;
    let mut errors = 0;
    for kind in Kind::ALL {
        let (mut document, _) = full(*kind, 3);
        document.as_object_mut().unwrap().retain(|field, _| field != "apiVersion" && field != "kind");
        let mut all = Vec::new();
        pointers(&document, "", &mut all);
        for pointer in all {
            checked += 1;
            let with = |value: Value| {
                let mut json = document.clone();
                *json.pointer_mut(&pointer).unwrap() = value;
                from_json(*kind, json, FieldValidation::Ignore)
            };
            if let Err(error) = with(Value::Null) {
                panic!("null at {pointer} of a {kind:?}: {error}");
            }
            // No field has this type.
            if let Err(error) = with(json!([[true]])) {
                errors += 1;
                let mut steps = pointer.rsplit('/').map(|step| step.replace("~1", "/"));
                let field = steps.find(|step| step.parse::<usize>().is_err()).unwrap();
                assert!(error.to_string().contains(&field), "{pointer} of a {kind:?}: {error}");
            }
        }
    }
    assert!(checked > 1_000 && errors > checked / 2, "only {checked} fields and {errors} errors");
}
