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
    let has_finalizer = || definition.metadata.finalizers.iter().any(|finalizer| finalizer == CUSTOM_RESOURCE_CLEANUP);
    definition.metadata.deletion_timestamp.is_some() && has_finalizer()
}

/// Returns whether [`reconcile_definition`] would change nothing, which is the common case.
#[must_use]
pub fn is_reconciled(definition: &CustomResourceDefinition) -> bool {
    if definition.metadata.deletion_timestamp.is_some() {
        return !awaits_objects(definition);
    }
    definition.status.accepted_names == definition.spec.names
        && ["NamesAccepted", "Established"].iter().all(|name| has_condition(definition, name))
}

/// Returns the CRD with an updated status. `others` are the other CRDs of its group. `has_objects` says whether objects
/// of the CRD still exist, and only matters if the CRD is being deleted.
#[must_use]
pub fn reconcile_definition(
    definition: &CustomResourceDefinition,
    others: &[&CustomResourceDefinition],
    has_objects: bool,
    now: Timestamp,
) -> CustomResourceDefinition {
    let mut reconciled = definition.clone();
    if definition.metadata.deletion_timestamp.is_some() {
        let (status, reason, message) = match (has_condition(definition, "Established"), has_objects) {
            (false, _) => ("False", "NeverEstablished", "resource was never established"),
            (true, true) => ("True", "InstanceDeletionInProgress", "CustomResource deletion is in progress"),
            (true, false) => ("False", "InstanceDeletionCompleted", "removed all instances"),
        };
        set_condition(&mut reconciled, condition("Terminating", status, reason, message), now);
        if status == "False" {
            reconciled.metadata.finalizers.retain(|finalizer| finalizer != CUSTOM_RESOURCE_CLEANUP);
        }
        return reconciled;
    }
    accept_names(&mut reconciled, others, now);
    if !has_condition(&reconciled, "Established") {
        let (status, reason, message) = match has_condition(&reconciled, "NamesAccepted") {
            false => ("False", "NotAccepted", "not all names are accepted"),
            true if has_invalid_ca(definition) => {
                ("False", "InvalidCABundle", "The conversion webhook CABundle is invalid")
            }
            true => ("True", "InitialNamesAccepted", "the initial names have been accepted"),
        };
        set_condition(&mut reconciled, condition("Established", status, reason, message), now);
    }
    reconciled
}

/// Returns whether the conversion webhook's CA bundle is set but contains no certificate.
fn has_invalid_ca(definition: &CustomResourceDefinition) -> bool {
    let webhook = definition.spec.conversion.as_ref().and_then(|conversion| conversion.webhook.as_ref());
    let bundle = webhook.and_then(|webhook| Some(webhook.client_config.as_ref()?.ca_bundle.as_slice()));
    bundle.is_some_and(|ca| !ca.is_empty() && !String::from_utf8_lossy(ca).contains("-----BEGIN CERTIFICATE-----"))
}

/// The names already accepted for other CRDs of the group.
#[derive(Default)]
struct UsedNames<'a> {
    resources: BTreeSet<&'a str>,
    kinds: BTreeSet<&'a str>,
}

impl<'a> UsedNames<'a> {
    fn collect(others: &[&'a CustomResourceDefinition]) -> Self {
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
    let desired = definition.spec.names.clone();
    let before = definition.status.accepted_names.clone();
    let taken = UsedNames::collect(others);
    let mut accepted = before.clone();
    let mut conflict = None;
    let mut accept = |reason, desired: &str, before: &str, taken: &BTreeSet<&str>, field: &mut String| {
        if desired != before && taken.contains(desired) {
            conflict = Some((reason, format!("{desired:?} is already in use")));
        } else {
            desired.clone_into(field);
        }
    };
    accept("PluralConflict", &desired.plural, &before.plural, &taken.resources, &mut accepted.plural);
    accept("SingularConflict", &desired.singular, &before.singular, &taken.resources, &mut accepted.singular);
    accept("KindConflict", &desired.kind, &before.kind, &taken.kinds, &mut accepted.kind);
    accept("ListKindConflict", &desired.list_kind, &before.list_kind, &taken.kinds, &mut accepted.list_kind);
    match short_names_in_use(&desired, &before, &taken.resources) {
        Some(message) => conflict = Some(("ShortNamesConflict", message)),
        None => accepted.short_names.clone_from(&desired.short_names),
    }
    accepted.categories = desired.categories;
    definition.status.accepted_names = accepted;
    let condition = match conflict {
        Some((reason, message)) => condition("NamesAccepted", "False", reason, &message),
        None => condition("NamesAccepted", "True", "NoConflicts", "no conflicts found"),
    };
    set_condition(definition, condition, now);
}

fn short_names_in_use(
    desired: &CustomResourceDefinitionNames,
    before: &CustomResourceDefinitionNames,
    taken: &BTreeSet<&str>,
) -> Option<String> {
    let in_use: Vec<String> = desired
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

    fn reconciled(
        definition: &CustomResourceDefinition,
        others: &[&CustomResourceDefinition],
    ) -> CustomResourceDefinition {
        reconcile_definition(definition, others, false, Timestamp::UNIX_EPOCH)
    }

    fn conditions(definition: &CustomResourceDefinition) -> Vec<[&str; 3]> {
        let conditions = definition.status.conditions.iter();
        conditions.map(|found| [found.r#type.as_str(), found.status.as_str(), found.message.as_str()]).collect()
    }

    #[test]
    fn only_unused_names_are_accepted() {
        let first = reconciled(&definition("widgets", "Widget"), &[]);
        assert_eq!(first.status.accepted_names, first.spec.names);
        let accepted = ["Established", "True", "the initial names have been accepted"];
        assert_eq!(conditions(&first), [["NamesAccepted", "True", "no conflicts found"], accepted]);
        assert!(is_reconciled(&first) && reconciled(&first, &[]) == first, "a second reconcile changes nothing");

        let second = reconciled(&definition("wadgets", "Widget"), &[&first]);
        let rejected = ["Established", "False", "not all names are accepted"];
        assert_eq!(conditions(&second), [["NamesAccepted", "False", "\"w\" is already in use"], rejected]);
        let names = &second.status.accepted_names;
        assert_eq!((names.plural.as_str(), names.kind.as_str()), ("wadgets", ""));
        assert!(!is_reconciled(&second) && reconciled(&second, &[&first]) == second, "the CRD waits for its names");
        assert_eq!(conditions(&reconciled(&second, &[]))[1], accepted, "established once the names are free");
    }

    #[test]
    fn crd_with_invalid_ca_bundle_is_not_established() {
        let with_ca = |ca: &[u8]| {
            let client_config = Some(WebhookClientConfig { ca_bundle: ca.to_vec(), ..Default::default() });
            let webhook = Some(WebhookConversion { client_config, ..WebhookConversion::default() });
            let mut definition = definition("widgets", "Widget");
            definition.spec.conversion = Some(CustomResourceConversion { strategy: "Webhook".to_owned(), webhook });
            definition
        };
        let rejected = reconciled(&with_ca(b"\n"), &[]);
        assert_eq!(conditions(&rejected)[1], ["Established", "False", "The conversion webhook CABundle is invalid"]);
        for ca in [&b""[..], b"-----BEGIN CERTIFICATE-----"] {
            assert!(is_reconciled(&reconciled(&with_ca(ca), &[])));
        }
    }

    #[test]
    fn deleted_crd_waits_for_its_objects() {
        let mut deleted = reconciled(&definition("widgets", "Widget"), &[]);
        deleted.metadata.deletion_timestamp = Some(Time { seconds: 1, nanos: 0 });
        assert!(is_reconciled(&deleted), "other finalizers are ignored");
        deleted.metadata.finalizers.push(CUSTOM_RESOURCE_CLEANUP.to_owned());
        assert!(awaits_objects(&deleted) && !is_reconciled(&deleted));
        let held = reconcile_definition(&deleted, &[], true, Timestamp::UNIX_EPOCH);
        assert_eq!(conditions(&held)[2], ["Terminating", "True", "CustomResource deletion is in progress"]);
        assert!(awaits_objects(&held));
        let gone = reconciled(&held, &[]);
        assert_eq!(conditions(&gone)[2], ["Terminating", "False", "removed all instances"]);
        assert!(!awaits_objects(&gone));
    }
}
