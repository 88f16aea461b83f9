//! Tracks which manager owns which fields in `metadata.managedFields`, and updates the ownership on each write.

use serde_json::{Map, Value, json};
use squall_proto::meta::v1::ManagedFieldsEntry;

use super::conflict::{Conflict, OnConflict};
use super::entries::{Manager, Operation, Owner, cap_updaters, initial_entries, parse_entries, to_entries};
use super::fields::FieldSet;
use super::form::Schema;
use super::last_applied::{self, inherited_fields};
use super::merge::{merge, remove};
use super::scope::ownable;
use super::walk::{Difference, difference, fields_of};
use crate::kinds::Object;

/// The fields of the metadata that have no owner.
const SERVER_FIELDS: [&str; 10] = [
    "name",
    "namespace",
    "uid",
    "resourceVersion",
    "generation",
    "creationTimestamp",
    "deletionTimestamp",
    "deletionGracePeriodSeconds",
    "selfLink",
    "managedFields",
];

/// Converts an object to JSON without the fields that cannot be owned.
fn owned_part(object: &Object) -> Map<String, Value> {
    let Value::Object(json) = object.to_json() else { return Map::new() };
    let mut json = strip_server_fields(json);
    // Every object has metadata, so no write adds it.
    json.entry("metadata").or_insert_with(|| json!({}));
    json
}

/// Returns what a new object is compared with: the fields that every object of its kind has.
fn blank_part(object: &Object) -> Map<String, Value> {
    Object::decode(object.kind(), &[]).as_ref().map(owned_part).unwrap_or_default()
}

/// Removes the server-managed fields, which have no owner in Kubernetes.
fn strip_server_fields(mut json: Map<String, Value>) -> Map<String, Value> {
    for field in ["apiVersion", "kind"] {
        json.remove(field);
    }
    if let Some(Value::Object(metadata)) = json.get_mut("metadata") {
        metadata.retain(|field, _| !SERVER_FIELDS.contains(&field.as_str()));
        if metadata.is_empty() {
            json.remove("metadata");
        }
    }
    json
}

/// Returns the difference between two states of `object`, in the fields that a write to the subresource can own.
fn changes(object: &Object, before: &Map<String, Value>, after: &Map<String, Value>, subresource: &str) -> Difference {
    let found = difference(before, after, Schema::of(object.kind(), object.version().map(AsRef::as_ref)));
    Difference { set: ownable(found.set, object, subresource), removed: ownable(found.removed, object, subresource) }
}

/// Records a write that was not an apply: the manager becomes the only owner of the fields that it changed.
///
/// An existing object without `managedFields` is not tracked until its first apply.
pub fn updated(old: Option<&Object>, new: &mut Object, manager: &Manager<'_>) {
    let requested = std::mem::take(&mut new.meta_mut().managed_fields);
    let stored = old.map(|old| old.meta().managed_fields.as_slice()).unwrap_or_default();
    let entries = initial_entries(stored, requested, manager.subresource);
    let exists = old.is_some_and(|old| !old.meta().uid.is_empty());
    if entries.is_empty() && (exists || manager.name.is_empty()) {
        return;
    }
    let kind = new.kind();
    let before = old.map_or_else(|| blank_part(new), owned_part);
    let found = changes(new, &before, &owned_part(new), manager.subresource);
    if found.set.is_empty() && found.removed.is_empty() {
        new.meta_mut().managed_fields = entries;
        return;
    }
    let api_version = kind.info().api_version();
    let mut owners = parse_entries(&entries).unwrap_or_default();
    for owner in &mut owners {
        let own = owner.belongs_to(manager, Operation::Update, &api_version);
        let lost = if own { found.removed.clone() } else { found.removed.clone().union(&found.set) };
        owner.fields = owner.fields.without(&lost);
    }
    if !manager.name.is_empty() && !found.set.is_empty() {
        if !owners.iter().any(|owner| owner.belongs_to(manager, Operation::Update, &api_version)) {
            owners.push(Owner::new(manager, Operation::Update, api_version.clone()));
        }
        for owner in owners.iter_mut().filter(|owner| owner.belongs_to(manager, Operation::Update, &api_version)) {
            owner.fields = owner.fields.clone().union(&found.set);
            owner.entry.time = Some(manager.timestamp());
        }
    }
    new.meta_mut().managed_fields = to_entries(cap_updaters(owners));
}

/// Applies a configuration to an object. Returns the object's JSON with the new `managedFields`, or the conflicts with
/// other managers.
pub fn applied(
    live: &Object,
    config: &Value,
    manager: &Manager<'_>,
    on_conflict: OnConflict,
) -> Result<Value, Vec<Conflict>> {
    let kind = live.kind();
    let version = live.version().map(AsRef::as_ref);
    let schema = Schema::of(kind, version);
    let api_version = kind.info().api_version();
    let full_config = config;
    let config = strip_server_fields(config.as_object().cloned().unwrap_or_default());
    let desired = ownable(fields_of(&config, schema), live, manager.subresource);
    let before = owned_part(live);
    let mut merged = before.clone();
    merge(&mut merged, &config, schema);
    let changed = changes(live, &before, &merged, manager.subresource).set;

    let mut owners = parse_entries(&live.meta().managed_fields).unwrap_or_default();
    owners.extend(before_first_apply_owner(live, &before, manager));
    let own = owners.iter().position(|owner| owner.belongs_to(manager, Operation::Apply, &api_version));
    let is_other = |index: usize| Some(index) != own;
    let inherited = inherited_fields(live, &before, manager, schema, strip_server_fields);
    let conflicts = conflicts(&owners, &changed.without(&inherited), is_other);
    if on_conflict == OnConflict::Refuse && !conflicts.is_empty() {
        return Err(conflicts);
    }
    let others = owners.iter().enumerate().filter(|(index, _)| is_other(*index));
    let owned_by_others = others.fold(FieldSet::default(), |all, (_, owner)| all.union(&owner.fields));
    let released = own.map(|own| owners[own].fields.without(&desired).without(&owned_by_others)).unwrap_or_default();
    remove(&mut merged, &released, &desired.clone().union(&owned_by_others), schema);
    merged.entry("metadata").or_insert_with(|| json!({}));
    let removed = changes(live, &before, &merged, manager.subresource).removed;

    for (index, owner) in owners.iter_mut().enumerate() {
        if is_other(index) {
            owner.fields = owner.fields.without(&changed).without(&removed);
        }
    }
    let mut owner =
        own.map_or_else(|| Owner::new(manager, Operation::Apply, api_version.clone()), |own| owners.remove(own));
    owner.fields = desired;
    owner.entry.api_version = api_version;
    // As in Kubernetes, an apply that changes nothing does not update the time.
    if merged != before {
        owner.entry.time = Some(manager.timestamp());
    }
    owners.push(owner);
    let mut object = with_server_fields(live, full_config, merged, &to_entries(owners));
    last_applied::update_annotation(&mut object, full_config, manager);
    Ok(object)
}

/// Returns the `before-first-apply` owner, which Kubernetes assigns to all fields of an existing object without
/// `managedFields`.
fn before_first_apply_owner(live: &Object, before: &Map<String, Value>, manager: &Manager<'_>) -> Option<Owner> {
    let meta = live.meta();
    let kind = live.kind();
    let exists = !meta.uid.is_empty() && meta.managed_fields.is_empty();
    let earlier = Manager { name: "before-first-apply", subresource: "", ..*manager };
    let mut owner = Owner::new(&earlier, Operation::Update, kind.info().api_version());
    owner.entry.time = Some(earlier.timestamp());
    exists.then(|| Owner { fields: changes(live, &blank_part(live), before, "").set, ..owner })
}

fn conflicts(owners: &[Owner], changed: &FieldSet, is_other: impl Fn(usize) -> bool) -> Vec<Conflict> {
    let others = owners.iter().enumerate().filter(|(index, _)| is_other(*index));
    others
        .flat_map(|(_, owner)| {
            let paths = owner.fields.intersection(changed).paths().into_iter();
            paths.map(|path| Conflict { manager: owner.display_name(), path }).collect::<Vec<_>>()
        })
        .collect()
}

/// Returns the merged object with its server-managed fields and the new `managedFields`. A server-managed field in
/// `config` wins, so that admission sees an attempt to change it.
fn with_server_fields(
    live: &Object,
    config: &Value,
    mut merged: Map<String, Value>,
    entries: &[ManagedFieldsEntry],
) -> Value {
    let live = live.to_json();
    for field in ["apiVersion", "kind"] {
        merged.insert(field.to_owned(), live[field].clone());
    }
    if let Some(Value::Object(metadata)) = merged.get_mut("metadata") {
        for field in SERVER_FIELDS {
            let value =
                [config, &live].into_iter().map(|source| &source["metadata"][field]).find(|value| !value.is_null());
            metadata.extend(value.map(|value| (field.to_owned(), value.clone())));
        }
        match entries {
            [] => metadata.remove("managedFields"),
            entries => metadata.insert("managedFields".to_owned(), json!(entries)),
        };
    }
    Value::Object(merged)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kinds::Kind;
    use squall_proto::apps::v1::Deployment;
    use squall_proto::meta::v1::Time;

    fn manager(name: &str) -> Manager<'_> {
        Manager { name, subresource: "", now: Time { seconds: 1, nanos: 0 } }
    }

    fn object(json: Value) -> Object {
        Object::from_json(Kind::Deployment, json).unwrap()
    }

    fn apply(live: &Object, name: &str, config: Value, on_conflict: OnConflict) -> Result<Object, Vec<Conflict>> {
        applied(live, &config, &manager(name), on_conflict).map(object)
    }

    fn config(replicas: Option<i32>, labels: Value, containers: Value) -> Value {
        let mut config = json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "kubia", "labels": labels},
            "spec": {"template": {"spec": {"containers": containers}}}});
        // An applied `{}` would be a field of its own, on which two managers conflict.
        config["metadata"].as_object_mut().unwrap().retain(|_, value| *value != json!({}));
        if let Some(replicas) = replicas {
            config["spec"]["replicas"] = replicas.into();
        }
        config
    }

    fn deployment(object: &Object) -> Deployment {
        Deployment::try_from(object.clone()).unwrap()
    }

    #[test]
    fn apply_removes_released_fields_and_keeps_fields_of_others() {
        let live = object(json!({"metadata": {"name": "kubia"}}));
        let first = config(Some(3), json!({"a": "1", "b": "2"}), json!([{"name": "c", "image": "i:1"}]));
        let live = apply(&live, "one", first, OnConflict::Refuse).unwrap();
        let live = apply(
            &live,
            "two",
            config(None, json!({"b": "2"}), json!([{"name": "d", "image": "j:1"}])),
            OnConflict::Refuse,
        )
        .unwrap();
        let second = config(None, json!({}), json!([{"name": "c", "image": "i:2"}]));
        let live = deployment(&apply(&live, "one", second, OnConflict::Refuse).unwrap());
        assert_eq!(live.spec.replicas, None);
        assert_eq!(live.metadata.labels.into_iter().collect::<Vec<_>>(), [("b".to_owned(), "2".to_owned())]);
        let images: Vec<&str> = live.spec.template.spec.containers.iter().map(|c| c.image.as_str()).collect();
        assert_eq!(images, ["i:2", "j:1"]);
    }

    /// Returns the containers of a Deployment as JSON.
    fn containers(object: &Object) -> Value {
        object.to_json()["spec"]["template"]["spec"]["containers"].clone()
    }

    #[test]
    fn released_object_is_removed_with_its_defaults() {
        let probe = |probe: Value| config(None, json!({}), json!([{"name": "c", "readinessProbe": probe}]));
        let mut live = object(json!({"metadata": {"name": "kubia"}}));
        live = apply(&live, "one", probe(json!({"tcpSocket": {"port": 80}})), OnConflict::Refuse).unwrap();
        live.set_defaults();
        assert_eq!(containers(&live)[0]["readinessProbe"]["periodSeconds"], 10);
        let none = config(None, json!({}), json!([{"name": "c"}]));
        let gone = apply(&live, "one", none.clone(), OnConflict::Refuse).unwrap();
        assert_eq!(containers(&gone)[0].get("readinessProbe"), None);
        let other = probe(json!({"httpGet": {"path": "/", "port": 80}}));
        let switched = apply(&live, "one", other, OnConflict::Refuse).unwrap();
        assert_eq!(containers(&switched)[0]["readinessProbe"].get("tcpSocket"), None);
        assert_eq!(containers(&switched)[0]["readinessProbe"]["periodSeconds"], 10, "the probe is still applied");
        // Another manager owns part of the probe, so only the released part is removed.
        let part = probe(json!({"periodSeconds": 7}));
        let shared = apply(&live, "two", part, OnConflict::TakeOver).unwrap();
        let partial = apply(&shared, "one", none, OnConflict::Refuse).unwrap();
        assert_eq!(containers(&partial)[0]["readinessProbe"]["periodSeconds"], 7);
        assert_eq!(containers(&partial)[0]["readinessProbe"].get("tcpSocket"), None);
    }

    #[test]
    fn unowned_labels_and_lists_are_kept() {
        let live = object(json!({"metadata": {"name": "kubia", "labels": {"old": "1"}, "annotations": {"older": "2"}},
            "spec": {"template": {"spec": {"containers": [{"name": "c"}]}}}}));
        let mine = config(Some(3), json!({"mine": "3"}), json!([{"name": "d"}]));
        let with = apply(&live, "one", mine, OnConflict::Refuse).unwrap();
        let without = apply(&with, "one", json!({}), OnConflict::Refuse).unwrap();
        assert_eq!(without.meta().labels.keys().collect::<Vec<_>>(), ["old"]);
        assert_eq!(without.meta().annotations.keys().collect::<Vec<_>>(), ["older"]);
        assert_eq!(containers(&without).as_array().map(Vec::len), Some(1));
    }

    #[test]
    fn apply_uses_order_of_applied_list() {
        let named = |names: &[&str]| -> Value { names.iter().map(|name| json!({"name": name})).collect() };
        let mut live = object(json!({"metadata": {"name": "kubia"}}));
        for (order, expected) in
            [(&["a", "b"][..], &["a", "b"][..]), (&["b", "a"], &["b", "a"]), (&["b", "c", "a"], &["b", "c", "a"])]
        {
            live = apply(&live, "one", config(None, json!({}), named(order)), OnConflict::Refuse).unwrap();
            let found: Vec<String> =
                containers(&live).as_array().unwrap().iter().map(|c| c["name"].as_str().unwrap().to_owned()).collect();
            assert_eq!(found, expected);
        }
    }

    #[test]
    fn status_is_owned_only_through_status_subresource() {
        let live = object(json!({"metadata": {"name": "kubia"}}));
        let full_config =
            json!({"spec": {"replicas": 2}, "status": {"replicas": 9}, "metadata": {"labels": {"a": "1"}}});
        let owned_fields = |subresource| {
            let manager = Manager { subresource, ..manager("one") };
            let applied = object(applied(&live, &full_config, &manager, OnConflict::Refuse).unwrap());
            String::from_utf8(applied.meta().managed_fields[0].fields_v1.clone().unwrap().raw).unwrap()
        };
        assert_eq!(owned_fields(""), r#"{"f:metadata":{"f:labels":{"f:a":{}}},"f:spec":{"f:replicas":{}}}"#);
        assert_eq!(owned_fields("status"), r#"{"f:status":{"f:replicas":{}}}"#);
    }

    #[test]
    fn ambiguities_reports_items_without_key() {
        let containers = json!([{"image": "x"}, null, {"name": "c", "ports": [{"hostPort": 1}]}, 5]);
        let mut config = config(None, json!({}), containers);
        config["metadata"]["finalizers"] = json!(["a", null]);
        assert_eq!(
            crate::apply::ambiguities(Kind::Deployment, None, &config),
            [
                ".metadata.finalizers: element 1: associative list without keys has an element that's an explicit null",
                ".spec.template.spec.containers: element 1: associative list with keys may not have a null element",
                ".spec.template.spec.containers: element 3: associative list with keys may not have non-map elements",
            ]
        );
    }

    #[test]
    fn ambiguities_reports_duplicate_keys() {
        let ports = json!([{"name": "c", "ports": [{"containerPort": 80}, {"containerPort": 80, "protocol": "TCP"}]}]);
        let mut config = config(None, json!({}), ports);
        config["metadata"]["finalizers"] = json!(["a", "a"]);
        assert_eq!(
            crate::apply::ambiguities(Kind::Deployment, None, &config),
            [
                ".metadata.finalizers: duplicate entries for key [=\"a\"]",
                ".spec.template.spec.containers[name=\"c\"].ports: duplicate entries for key \
                 [containerPort=80,protocol=\"TCP\"]",
            ]
        );
    }

    #[test]
    fn different_value_for_owned_field_is_conflict() {
        let live = object(json!({"metadata": {"name": "kubia"}}));
        let live = apply(&live, "one", config(Some(3), json!({}), json!([])), OnConflict::Refuse).unwrap();
        let same = apply(&live, "two", config(Some(3), json!({}), json!([])), OnConflict::Refuse).unwrap();
        assert_eq!(same.meta().managed_fields.len(), 2, "both own it");
        let desired = config(Some(5), json!({}), json!([]));
        let conflicts = apply(&live, "two", desired.clone(), OnConflict::Refuse).unwrap_err();
        assert_eq!(conflicts, [Conflict { manager: "\"one\"".to_owned(), path: ".spec.replicas".to_owned() }]);
        let forced = apply(&live, "two", desired, OnConflict::TakeOver).unwrap();
        assert_eq!(deployment(&forced).spec.replicas, Some(5));
        assert!(
            apply(&forced, "one", config(Some(3), json!({}), json!([])), OnConflict::Refuse).is_err(),
            "the other owns it now"
        );
    }

    #[test]
    fn update_takes_ownership_of_changed_fields() {
        let live = object(json!({"metadata": {"name": "kubia"}}));
        let live = apply(&live, "one", config(Some(3), json!({"a": "1"}), json!([])), OnConflict::Refuse).unwrap();
        let mut scaled = deployment(&live);
        scaled.spec.replicas = Some(7);
        let mut scaled = Object::from(scaled);
        updated(Some(&live), &mut scaled, &Manager { subresource: "scale", ..manager("kubectl") });
        let conflicts =
            apply(&scaled, "one", config(Some(3), json!({"a": "1"}), json!([])), OnConflict::Refuse).unwrap_err();
        assert_eq!(conflicts[0].manager, "\"kubectl\" with subresource \"scale\" using apps/v1");
        let relaxed = apply(&scaled, "one", config(None, json!({"a": "1"}), json!([])), OnConflict::Refuse).unwrap();
        assert_eq!(deployment(&relaxed).spec.replicas, Some(7), "the first manager no longer owns it");
    }

    /// Client-side apply writes as a separate manager. The last-applied annotation shows which fields are unchanged
    /// since that apply.
    #[test]
    fn kubectl_takes_over_from_client_side_apply() {
        const LAST: &str = "kubectl.kubernetes.io/last-applied-configuration";
        let mut desired = config(Some(3), json!({"a": "1"}), json!([]));
        desired["metadata"]["annotations"] = json!({LAST: desired.to_string()});
        let mut live = object(desired.clone());
        updated(None, &mut live, &manager("kubectl-client-side-apply"));
        let next = config(Some(5), json!({"a": "1"}), json!([]));
        assert!(apply(&live, "other", next.clone(), OnConflict::Refuse).is_err());
        let migrated = apply(&live, "kubectl", next, OnConflict::Refuse).unwrap();
        assert_eq!(deployment(&migrated).spec.replicas, Some(5));
        let last: Value = serde_json::from_str(&migrated.meta().annotations[LAST]).unwrap();
        assert_eq!((&last["spec"]["replicas"], last["metadata"].get("annotations")), (&json!(5), None));
        // Another manager has changed the field since.
        let mut scaled = deployment(&live);
        scaled.spec.replicas = Some(7);
        let mut scaled = Object::from(scaled);
        updated(Some(&live), &mut scaled, &manager("hand"));
        let conflicts =
            apply(&scaled, "kubectl", config(Some(5), json!({}), json!([])), OnConflict::Refuse).unwrap_err();
        assert_eq!(conflicts[0].manager, "\"hand\" using apps/v1");
    }

    #[test]
    fn applier_matches_across_versions_and_gets_time_only_on_change() {
        let containers = json!([{"name": "c"}]);
        let mut live = object(json!({"metadata": {"name": "kubia"}}));
        live = apply(&live, "one", config(Some(3), json!({}), containers.clone()), OnConflict::Refuse).unwrap();
        live.meta_mut().managed_fields[0].api_version = "apps/v1beta1".to_owned();
        let released =
            apply(&live, "one", config(None, json!({"a": "1"}), containers.clone()), OnConflict::Refuse).unwrap();
        assert_eq!(deployment(&released).spec.replicas, None);
        assert_eq!(released.meta().managed_fields.len(), 1);
        let shared = apply(&released, "two", config(None, json!({"a": "1"}), containers), OnConflict::Refuse).unwrap();
        let entries = shared.meta().managed_fields.iter();
        let times: Vec<(&str, bool)> = entries.map(|entry| (entry.manager.as_str(), entry.time.is_some())).collect();
        assert_eq!(times, [("two", false), ("one", true)]);
    }

    #[test]
    fn no_op_apply_and_update_change_nothing() {
        let live = object(json!({"metadata": {"name": "kubia"}}));
        let desired = config(Some(3), json!({"a": "1"}), json!([{"name": "c", "ports": [{"containerPort": 80}]}]));
        let live = apply(&live, "one", desired.clone(), OnConflict::Refuse).unwrap();
        let later = Manager { now: Time { seconds: 99, nanos: 0 }, ..manager("one") };
        assert_eq!(object(applied(&live, &desired, &later, OnConflict::Refuse).unwrap()), live);
        let mut same = live.clone();
        updated(Some(&live), &mut same, &later);
        assert_eq!(same, live);
    }

    /// The expected sets are those of Kubernetes 1.36.
    #[test]
    fn create_owns_the_collections_that_it_adds() {
        for (given, expected) in [
            (json!({"data": {"a": "1"}}), json!({"f:data": {".": {}, "f:a": {}}})),
            (
                json!({"metadata": {"ownerReferences": [{"uid": "u", "name": "n"}]}}),
                json!({"f:metadata": {"f:ownerReferences": {".": {}, "k:{\"uid\":\"u\"}": {}}}}),
            ),
        ] {
            let mut new = Object::from_json(Kind::ConfigMap, given).unwrap();
            updated(None, &mut new, &manager("one"));
            assert_eq!(new.to_json()["metadata"]["managedFields"][0]["fieldsV1"], expected);
        }
    }

    #[test]
    fn applied_null_keeps_the_entries_of_others() {
        let live = object(json!({"metadata": {"name": "kubia"}}));
        let live = apply(&live, "one", config(None, json!({"a": "1"}), json!([])), OnConflict::Refuse).unwrap();
        let live = apply(&live, "two", config(None, Value::Null, json!([])), OnConflict::Refuse).unwrap();
        assert_eq!(live.meta().labels["a"], "1");
    }

    #[test]
    fn applied_item_replaces_items_with_a_repeated_key() {
        let with_env = |env: Value| config(None, json!({}), json!([{"name": "c", "env": env}]));
        let live = object(with_env(json!([{"name": "A", "value": "1"}, {"name": "A", "value": "2"}])));
        let live = apply(&live, "one", with_env(json!([{"name": "A"}])), OnConflict::TakeOver).unwrap();
        assert_eq!(containers(&live)[0]["env"], json!([{"name": "A"}]));
    }
}
