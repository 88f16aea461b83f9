//! Validates PriorityClasses and RuntimeClasses.

use std::collections::{BTreeMap, BTreeSet};

use squall_proto::core::v1::Toleration;
use squall_proto::resource::Quantity;

use super::super::object::KeptObject;
use super::checks::{immutable, one_of, required_name};
use crate::field::{Errors, Path};
use crate::kinds::pod_spec::{validate_overhead, validate_tolerations};
use crate::{labels, names};

const SYSTEM: &str = "system-";
/// The priority classes reserved for system pods.
const SYSTEM_PRIORITIES: [(&str, i64); 2] =
    [("system-node-critical", 2_000_001_000), ("system-cluster-critical", 2_000_000_000)];
const HIGHEST: i64 = 1_000_000_000;

pub(super) fn priority(new: &KeptObject, old: Option<&KeptObject>, errors: &mut Errors) {
    let (value, policy) = (new.place("value"), new.place("preemptionPolicy"));
    if let Some(old) = old {
        if value.number() != old.place("value").number() {
            errors.forbidden(&value.path, "may not be changed in an update.");
        }
        return immutable(&policy, &old.place("preemptionPolicy"), errors);
    }
    let name = &new.metadata.name;
    if name.starts_with(SYSTEM) {
        let problem = match SYSTEM_PRIORITIES.iter().find(|(known, _)| known == name) {
            None => Some(format!("{name} is not a known system priority class")),
            Some((_, wanted)) if *wanted != value.number() => {
                Some(format!("value of {name} PriorityClass must be {wanted}"))
            }
            Some(_) if new.place("globalDefault").is_true() => {
                Some(format!("globalDefault of {name} PriorityClass must be false"))
            }
            Some(_) => None,
        };
        if let Some(problem) = problem {
            let detail = format!(
                "priority class names with '{SYSTEM}' prefix are reserved for system use only. error: {problem}"
            );
            errors.forbidden(&Path::new("metadata").child("name"), &detail);
        }
    } else if value.number() > HIGHEST {
        let detail = format!("maximum allowed value of a user defined priority is {HIGHEST}");
        errors.forbidden(&value.path, &detail);
    }
    one_of(&policy, &["PreemptLowerPriority", "Never"], errors);
}

pub(super) fn runtime(new: &KeptObject, old: Option<&KeptObject>, errors: &mut Errors) {
    let handler = new.place("handler");
    required_name(&handler, names::dns1123_label, errors);
    let fixed = new.place("overhead").child("podFixed");
    if let Some(overhead) = fixed.typed::<BTreeMap<String, Quantity>>() {
        validate_overhead(&overhead, &Path::new("overhead"), errors);
    }
    let scheduling = new.place("scheduling");
    let nodes = scheduling.child("nodeSelector");
    labels::validate(&nodes.typed().unwrap_or_default(), &nodes.path, errors);
    let place = scheduling.child("tolerations");
    let tolerations: Vec<Toleration> = place.typed().unwrap_or_default();
    validate_tolerations(&tolerations, &place.path, errors);
    let mut seen = BTreeSet::new();
    for (toleration, item) in tolerations.iter().zip(place.items()) {
        if !seen.insert((&toleration.key, &toleration.operator, &toleration.value, &toleration.effect)) {
            errors.duplicate_text(&item.path, item.in_go());
        }
    }
    if let Some(old) = old {
        immutable(&handler, &old.place("handler"), errors);
    }
}
