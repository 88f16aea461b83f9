//! Validates PriorityClasses and RuntimeClasses.

use std::collections::{BTreeMap, BTreeSet};

use squall_proto::core::v1::Toleration;
use squall_proto::resource::Quantity;

use super::super::object::SchemaDefinedObject;
use super::checks::{immutable, required_name, required_one_of};
use crate::field::{Errors, Path};
use crate::kinds::pod_spec::{validate_overhead, validate_tolerations};
use crate::{labels, names};

const SYSTEM_PREFIX: &str = "system-";
/// The priority classes reserved for system pods.
const SYSTEM_PRIORITIES: [(&str, i64); 2] =
    [("system-node-critical", 2_000_001_000), ("system-cluster-critical", 2_000_000_000)];
const MAX_USER_PRIORITY: i64 = 1_000_000_000;

pub(super) fn priority(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let value = new.field("value");
    let policy = new.field("preemptionPolicy");
    if let Some(old) = old {
        if value.number() != old.field("value").number() {
            errors.forbidden(&value.path, "may not be changed in an update.");
        }
        return immutable(&policy, &old.field("preemptionPolicy"), errors);
    }
    let name = &new.metadata.name;
    if name.starts_with(SYSTEM_PREFIX) {
        let problem = match SYSTEM_PRIORITIES.iter().find(|(known, _)| known == name) {
            None => Some(format!("{name} is not a known system priority class")),
            Some((_, expected)) if *expected != value.number() => {
                Some(format!("value of {name} PriorityClass must be {expected}"))
            }
            Some(_) if new.field("globalDefault").is_true() => {
                Some(format!("globalDefault of {name} PriorityClass must be false"))
            }
            Some(_) => None,
        };
        if let Some(problem) = problem {
            let detail = format!(
                "priority class names with '{SYSTEM_PREFIX}' prefix are reserved for system use only. error: {problem}"
            );
            errors.forbidden(&Path::new("metadata").child("name"), &detail);
        }
    } else if value.number() > MAX_USER_PRIORITY {
        let detail = format!("maximum allowed value of a user defined priority is {MAX_USER_PRIORITY}");
        errors.forbidden(&value.path, &detail);
    }
    if policy.is_set() {
        required_one_of(&policy, &["PreemptLowerPriority", "Never"], errors);
    }
}

pub(super) fn runtime(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let handler = new.field("handler");
    required_name(&handler, names::dns1123_label, errors);
    let fixed = new.field("overhead").child("podFixed");
    if let Some(overhead) = fixed.typed::<BTreeMap<String, Quantity>>() {
        validate_overhead(&overhead, &Path::new("overhead"), errors);
    }
    let scheduling = new.field("scheduling");
    let nodes = scheduling.child("nodeSelector");
    labels::validate(&nodes.typed().unwrap_or_default(), &nodes.path, errors);
    let field = scheduling.child("tolerations");
    let tolerations: Vec<Toleration> = field.typed().unwrap_or_default();
    validate_tolerations(&tolerations, &field.path, errors);
    let mut seen = BTreeSet::new();
    for (toleration, item) in tolerations.iter().zip(field.items()) {
        if !seen.insert((&toleration.key, &toleration.operator, &toleration.value, &toleration.effect)) {
            errors.duplicate_text(&item.path, item.to_go_string());
        }
    }
    if let Some(old) = old {
        immutable(&handler, &old.field("handler"), errors);
    }
}
