//! Keeps objects updatable that were stored before a validation rule or a default existed (Kubernetes: ratcheting).

use super::Object;
use crate::field::Errors;

/// Validates an update with `rule`, and returns the errors that the stored object does not already have.
pub(super) fn new_errors(new: &Object, old: &Object, rule: fn(&Object, &Object, &mut Errors)) -> Errors {
    let validate = |new: &Object, old: &Object| {
        let mut errors = Errors::default();
        rule(new, old, &mut errors);
        errors
    };
    let errors = validate(new, old);
    // The schema of a custom kind does its own ratcheting.
    if errors.is_empty() || new.kind().is_custom() {
        return errors;
    }
    // Otherwise a new default would count as a change to an immutable field.
    let mut old = old.clone();
    old.set_defaults();
    let mut errors = validate(new, &old);
    errors.remove_known(&validate(&old, &old));
    errors
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::field::Errors;
    use crate::{Kind, Object};

    fn rejected_fields(kind: Kind, old: Value, new: Value) -> Vec<String> {
        let [old, mut new] = [old, new].map(|json| Object::from_json(kind, json).unwrap());
        new.set_defaults();
        let mut errors = Errors::default();
        new.validate_update(&old, &mut errors);
        errors.iter().map(|error| error.cause().field).collect()
    }

    #[test]
    fn only_new_errors_reject_an_update() {
        let old = json!({"data": {"a/b": "1"}});
        let new = json!({"data": {"a/b": "2", "c/d": "3"}});
        assert_eq!(rejected_fields(Kind::ConfigMap, old, new), ["data[c/d]"]);
    }

    #[test]
    fn missing_divisor_survives_a_round_trip_through_json() {
        let variable = json!({"name": "A", "valueFrom": {"resourceFieldRef": {"resource": "limits.cpu"}}});
        let pod = json!({"spec": {"containers": [{"name": "a", "image": "a", "env": [variable]}]}});
        let read = Object::from_json(Kind::Pod, pod.clone()).unwrap().to_json();
        let [one, other] = [&pod, &read].map(|json| serde_json::from_value(json!({"spec": json["spec"]})).unwrap());
        assert!(crate::revision::same_template(&one, &other));
        assert!(rejected_fields(Kind::Pod, pod, read).is_empty());
    }

    #[test]
    fn new_default_is_not_a_change() {
        let pod = json!({"spec": {"containers": [{"name": "a", "image": "a"}], "overhead": {"cpu": "1u"}}});
        assert!(rejected_fields(Kind::Pod, pod.clone(), pod).is_empty());
    }
}
