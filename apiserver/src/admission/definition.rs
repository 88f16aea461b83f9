//! Reconciles CustomResourceDefinitions inside the apiserver: accepts their names, establishes them, and removes the
//! finalizer of a deleted CRD once its objects are gone (Kubernetes: the naming, establishing and finalizing
//! controllers).

use std::collections::BTreeSet;

use jiff::Timestamp;
use squall_api::apiextensions::v1::{CustomResourceDefinition, CustomResourceDefinitionNames};
use squall_api::kinds::{CUSTOM_RESOURCE_CLEANUP, condition, has_condition, set_condition};

/// Returns whether a deleted CRD is still waiting for its objects to be deleted.
#[must_use]
pub fn awaits_objects(definition: &CustomResourceDefinition) -> bool {
    let is_held = || definition.metadata.finalizers.iter().any(|finalizer| finalizer == CUSTOM_RESOURCE_CLEANUP);
    definition.metadata.deletion_timestamp.is_some() && is_held()
}

/// Returns whether [`reconcile_definition`] would change nothing, which is the common case.
#[must_use]
pub fn is_settled(definition: &CustomResourceDefinition) -> bool {
    if definition.metadata.deletion_timestamp.is_some() {
        return !awaits_objects(definition);
    }
    definition.status.accepted_names == definition.spec.names
        && ["NamesAccepted", "Established"].iter().all(|name| has_condition(definition, name))
}

/// Returns the CRD with an updated status, given the other CRDs of its group. `has_objects` only matters for a deleted
/// CRD.
#[must_use]
pub fn settle(
    definition: &CustomResourceDefinition,
    others: &[&CustomResourceDefinition],
    has_objects: bool,
    now: Timestamp,
) -> CustomResourceDefinition {
    let mut settled = definition.clone();
    if definition.metadata.deletion_timestamp.is_some() {
        let (status, reason, message) = match (has_condition(definition, "Established"), has_objects) {
            (false, _) => ("False", "NeverEstablished", "resource was never established"),
            (true, true) => ("True", "InstanceDeletionInProgress", "CustomResource deletion is in progress"),
            (true, false) => ("False", "InstanceDeletionCompleted", "removed all instances"),
        };
        set_condition(&mut settled, condition("Terminating", status, reason, message), now);
        if status == "False" {
            settled.metadata.finalizers.retain(|finalizer| finalizer != CUSTOM_RESOURCE_CLEANUP);
        }
        return settled;
    }
    accept_names(&mut settled, others, now);
    if !has_condition(&settled, "Established") {
        let (status, reason, message) = match has_condition(&settled, "NamesAccepted") {
            false => ("False", "NotAccepted", "not all names are accepted"),
            true if has_invalid_ca(definition) => {
                ("False", "InvalidCABundle", "The conversion webhook CABundle is invalid")
            }
            true => ("True", "InitialNamesAccepted", "the initial names have been accepted"),
        };
        set_condition(&mut settled, condition("Established", status, reason, message), now);
    }
    settled
}

/// Returns whether the conversion webhook's CA bundle is set but contains no certificate.
fn has_invalid_ca(definition: &CustomResourceDefinition) -> bool {
    let webhook = definition.spec.conversion.as_ref().and_then(|conversion| conversion.webhook.as_ref());
    let bundle = webhook.and_then(|webhook| Some(webhook.client_config.as_ref()?.ca_bundle.as_slice()));
    bundle.is_some_and(|ca| !ca.is_empty() && !String::from_utf8_lossy(ca).contains("-----BEGIN CERTIFICATE-----"))
}

/// The names already accepted for other CRDs of the group.
#[derive(Default)]
struct Taken<'a> {
    resources: BTreeSet<&'a str>,
    kinds: BTreeSet<&'a str>,
}

impl<'a> Taken<'a> {
    fn by(others: &[&'a CustomResourceDefinition]) -> Self {
        let mut taken = Self::default();
        for names in others.iter().map(|other| &other.status.accepted_names) {
            taken.resources.extend([names.plural.as_str(), &names.singular]);
            taken.resources.extend(names.short_names.iter().map(String::as_str));
            taken.kinds.extend([names.kind.as_str(), &names.list_kind]);
        }
        taken
    }
}

/// Accepts the names of a CRD that are not in use. As in Kubernetes, only the last conflict is reported.
fn accept_names(definition: &mut CustomResourceDefinition, others: &[&CustomResourceDefinition], now: Timestamp) {
    let (wanted, before) = (definition.spec.names.clone(), definition.status.accepted_names.clone());
    let taken = Taken::by(others);
    let mut accepted = before.clone();
    let mut conflict = None;
    let mut accept = |reason, wanted: &str, before: &str, taken: &BTreeSet<&str>, field: &mut String| {
        if wanted != before && taken.contains(wanted) {
            conflict = Some((reason, format!("{wanted:?} is already in use")));
        } else {
            wanted.clone_into(field);
        }
    };
    accept("PluralConflict", &wanted.plural, &before.plural, &taken.resources, &mut accepted.plural);
    accept("SingularConflict", &wanted.singular, &before.singular, &taken.resources, &mut accepted.singular);
    accept("KindConflict", &wanted.kind, &before.kind, &taken.kinds, &mut accepted.kind);
    accept("ListKindConflict", &wanted.list_kind, &before.list_kind, &taken.kinds, &mut accepted.list_kind);
    match short_names_in_use(&wanted, &before, &taken.resources) {
        Some(message) => conflict = Some(("ShortNamesConflict", message)),
        None => accepted.short_names.clone_from(&wanted.short_names),
    }
    accepted.categories = wanted.categories;
    definition.status.accepted_names = accepted;
    let condition = match conflict {
        Some((reason, message)) => condition("NamesAccepted", "False", reason, &message),
        None => condition("NamesAccepted", "True", "NoConflicts", "no conflicts found"),
    };
    set_condition(definition, condition, now);
}

fn short_names_in_use(
    wanted: &CustomResourceDefinitionNames,
    before: &CustomResourceDefinitionNames,
    taken: &BTreeSet<&str>,
) -> Option<String> {
    let in_use: Vec<String> = wanted
        .short_names
        .iter()
        .filter(|name| !before.short_names.contains(name) && taken.contains(name.as_str()))
        .map(|name| format!("{name:?} is already in use"))
        .collect();
    match in_use.as_slice() {
        [] => None,
        [one] => Some(one.clone()),
        many => Some(format!("[{}]", many.join(", "))),
    }
}

#[cfg(test)]
mod tests {
    use squall_api::apiextensions::v1::{CustomResourceConversion, WebhookClientConfig, WebhookConversion};
    use squall_api::metav1::v1::Time;

    use super::*;

    fn definition(plural: &str, kind: &str) -> CustomResourceDefinition {
        let mut definition = CustomResourceDefinition::default();
        definition.spec.group = "example.com".to_owned();
        definition.spec.names = CustomResourceDefinitionNames {
            plural: plural.to_owned(),
            singular: plural.trim_end_matches('s').to_owned(),
            kind: kind.to_owned(),
            list_kind: format!("{kind}List"),
            short_names: vec!["w".to_owned()],
            ..CustomResourceDefinitionNames::default()
        };
        definition
    }

    fn settled(
        definition: &CustomResourceDefinition,
        others: &[&CustomResourceDefinition],
    ) -> CustomResourceDefinition {
        settle(definition, others, false, Timestamp::UNIX_EPOCH)
    }

    fn conditions(definition: &CustomResourceDefinition) -> Vec<[&str; 3]> {
        let conditions = definition.status.conditions.iter();
        conditions.map(|found| [found.r#type.as_str(), found.status.as_str(), found.message.as_str()]).collect()
    }

    #[test]
    fn free_names_are_accepted_and_taken_ones_are_not() {
        let first = settled(&definition("widgets", "Widget"), &[]);
        assert_eq!(first.status.accepted_names, first.spec.names);
        let accepted = ["Established", "True", "the initial names have been accepted"];
        assert_eq!(conditions(&first), [["NamesAccepted", "True", "no conflicts found"], accepted]);
        assert!(is_settled(&first) && settled(&first, &[]) == first, "a second reconcile changes nothing");

        let second = settled(&definition("wadgets", "Widget"), &[&first]);
        let refused = ["Established", "False", "not all names are accepted"];
        assert_eq!(conditions(&second), [["NamesAccepted", "False", "\"w\" is already in use"], refused]);
        let names = &second.status.accepted_names;
        assert_eq!((names.plural.as_str(), names.kind.as_str()), ("wadgets", ""));
        assert!(!is_settled(&second) && settled(&second, &[&first]) == second, "the CRD waits for its names");
        assert_eq!(conditions(&settled(&second, &[]))[1], accepted, "established once the names are free");
    }

    #[test]
    fn a_kind_whose_converter_cannot_be_known_is_not_used() {
        let with_ca = |ca: &[u8]| {
            let client_config = Some(WebhookClientConfig { ca_bundle: ca.to_vec(), ..Default::default() });
            let webhook = Some(WebhookConversion { client_config, ..WebhookConversion::default() });
            let mut definition = definition("widgets", "Widget");
            definition.spec.conversion = Some(CustomResourceConversion { strategy: "Webhook".to_owned(), webhook });
            definition
        };
        let refused = settled(&with_ca(b"\n"), &[]);
        assert_eq!(conditions(&refused)[1], ["Established", "False", "The conversion webhook CABundle is invalid"]);
        for ca in [&b""[..], b"-----BEGIN CERTIFICATE-----"] {
            assert!(is_settled(&settled(&with_ca(ca), &[])));
        }
    }

    #[test]
    fn the_objects_go_before_the_definition() {
        let mut leaving = settled(&definition("widgets", "Widget"), &[]);
        leaving.metadata.deletion_timestamp = Some(Time { seconds: 1, nanos: 0 });
        assert!(is_settled(&leaving), "other finalizers are ignored");
        leaving.metadata.finalizers.push(CUSTOM_RESOURCE_CLEANUP.to_owned());
        assert!(awaits_objects(&leaving) && !is_settled(&leaving));
        let held = settle(&leaving, &[], true, Timestamp::UNIX_EPOCH);
        assert_eq!(conditions(&held)[2], ["Terminating", "True", "CustomResource deletion is in progress"]);
        assert!(awaits_objects(&held));
        let gone = settled(&held, &[]);
        assert_eq!(conditions(&gone)[2], ["Terminating", "False", "removed all instances"]);
        assert!(!awaits_objects(&gone));
    }
}
