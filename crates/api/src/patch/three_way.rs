//! Computes the strategic merge patch for client-side `apply` (Kubernetes: `CreateThreeWayMergePatch`). The inputs are
//! the last applied configuration, the new configuration and the live object.
//!
//! The patch preserves fields that only the live object has, such as defaults, the status, and fields set by other
//! clients.

use serde_json::{Map, Value, json};
use squall_proto::schema::{Field, Message};

use crate::kinds::Kind;

use super::strategic::{
    DELETE_FROM, ListMerge, Object, PATCH, RETAIN_KEYS, SET_ORDER, Schema, element, list_merge, replaces,
};

/// Returns the patch to apply to `current`, the live object. `original` is the last applied configuration, and
/// `modified` is the new configuration.
///
/// The patch deletes the fields that are in `original` but not in `modified`, and those that are null in `modified`. It
/// sets the fields of `modified` that are missing or different in `current`. It is an empty object if there is nothing to
/// do.
#[must_use]
pub fn three_way(kind: Kind, original: &Value, modified: &Value, current: &Value) -> Value {
    let schema = Message::find(kind.info().message);
    let empty = Map::new();
    let object = |value| Value::as_object(value).unwrap_or(&empty);
    Value::Object(objects(object(original), object(modified), object(current), schema))
}

fn objects(original: &Object, modified: &Object, current: &Object, schema: Schema) -> Object {
    let mut patch = Map::new();
    for key in original.keys().chain(modified.keys()).filter(|key| !is_set(modified, key) && current.contains_key(*key))
    {
        patch.insert(key.clone(), Value::Null);
    }
    for (key, value) in modified.iter().filter(|(_, value)| !value.is_null()) {
        let field = schema.and_then(|message| message.field(key));
        let original = original.get(key).unwrap_or(&Value::Null);
        match (value, current.get(key)) {
            (Value::Object(value), Some(Value::Object(live))) if !replaces(field) => {
                let inner = nested(original, value, live, field);
                if !inner.is_empty() {
                    patch.insert(key.clone(), Value::Object(inner));
                }
            }
            (Value::Array(value), Some(Value::Array(live))) => {
                let original = original.as_array().map(Vec::as_slice).unwrap_or_default();
                lists(&mut patch, key, Lists { original, modified: value, current: live }, field);
            }
            (value, live) if live != Some(value) => {
                patch.insert(key.clone(), value.clone());
            }
            _ => {}
        }
    }
    patch
}

/// Whether a field is set; an explicit `null` counts as unset.
fn is_set(object: &Object, key: &str) -> bool {
    object.get(key).is_some_and(|value| !value.is_null())
}

/// Returns the patch of a nested object. If the object is a union, such as a Deployment strategy, the patch includes
/// `$retainKeys`, so that only the applied fields remain.
fn nested(original: &Value, modified: &Object, current: &Object, field: Option<&'static Field>) -> Object {
    let empty = Map::new();
    let mut patch = objects(original.as_object().unwrap_or(&empty), modified, current, element(field));
    let is_union = field.is_some_and(|field| field.patch_strategy.contains(&"retainKeys"));
    if is_union && !patch.is_empty() {
        let keys = modified.keys().filter(|key| is_set(modified, key));
        patch.insert(RETAIN_KEYS.to_owned(), keys.map(String::as_str).collect());
    }
    patch
}

/// The three versions of a list.
#[derive(Clone, Copy)]
struct Lists<'a> {
    original: &'a [Value],
    modified: &'a [Value],
    current: &'a [Value],
}

/// Adds the patch of a list.
fn lists(patch: &mut Object, key: &str, lists: Lists<'_>, field: Option<&'static Field>) {
    let Lists { original, modified, current } = lists;
    match list_merge(field) {
        ListMerge::ByKey(name) if [original, modified, current].iter().all(|list| are_distinct(list, name)) => {
            by_key(patch, key, lists, name, field);
        }
        ListMerge::ByKey(_) if !is_up_to_date(original, modified, current) => {
            // The merge keys are not unique, so replace the whole list.
            let directive = json!({PATCH: "replace"});
            patch.insert(key.to_owned(), modified.iter().cloned().chain([directive]).collect());
        }
        ListMerge::ByValue => values(patch, key, lists),
        ListMerge::Replace if !is_up_to_date(original, modified, current) => {
            patch.insert(key.to_owned(), modified.into());
        }
        ListMerge::ByKey(_) | ListMerge::Replace => {}
    }
}

fn are_distinct(list: &[Value], name: &str) -> bool {
    let mut keys: Vec<String> = list.iter().filter_map(|item| item.get(name)).map(Value::to_string).collect();
    keys.sort();
    keys.dedup();
    keys.len() == list.len()
}

/// Returns whether the live value of an atomic list (a list that is replaced as a whole) is already up to date. If the
/// same list was applied before, the live elements may have additional fields that the server defaulted.
fn is_up_to_date(original: &[Value], modified: &[Value], current: &[Value]) -> bool {
    modified == current || (original == modified && covers(&current.into(), &modified.into()))
}

fn covers(live: &Value, desired: &Value) -> bool {
    match (live, desired) {
        (Value::Object(live), Value::Object(desired)) => {
            desired.iter().all(|(key, value)| live.get(key).map_or(value.is_null(), |live| covers(live, value)))
        }
        (Value::Array(live), Value::Array(desired)) => {
            live.len() == desired.len() && live.iter().zip(desired).all(|(live, desired)| covers(live, desired))
        }
        (live, desired) => live == desired,
    }
}

fn by_key(patch: &mut Object, key: &str, lists: Lists<'_>, name: &'static str, field: Option<&'static Field>) {
    let Lists { original, modified, current } = lists;
    let empty = Map::new();
    let find = |list: &'_ [Value], item: &Value| list.iter().position(|other| other.get(name) == item.get(name));
    let object = |list: &[Value], item: &Value| {
        find(list, item).and_then(|at| list[at].as_object().cloned()).unwrap_or_else(|| empty.clone())
    };
    let identity = |item: &Value| json!({name: item.get(name)});
    let mut changes = Vec::new();
    for item in modified {
        if find(current, item).is_none() {
            changes.push(item.clone());
            continue;
        }
        let mut inner =
            objects(&object(original, item), &object(modified, item), &object(current, item), element(field));
        if !inner.is_empty() {
            inner.insert(name.to_owned(), item.get(name).cloned().unwrap_or_default());
            changes.push(Value::Object(inner));
        }
    }
    let removed = original.iter().filter(|item| find(modified, item).is_none() && find(current, item).is_some());
    changes.extend(removed.map(|item| json!({name: item.get(name), PATCH: "delete"})));
    let positions: Vec<usize> = modified.iter().filter_map(|item| find(current, item)).collect();
    if !changes.is_empty() || !positions.is_sorted() {
        patch.insert(format!("{SET_ORDER}{key}"), modified.iter().map(identity).collect());
    }
    if !changes.is_empty() {
        patch.insert(key.to_owned(), changes.into());
    }
}

/// Adds the patch of a list of strings or numbers, which merges by value.
fn values(patch: &mut Object, key: &str, Lists { original, modified, current }: Lists<'_>) {
    let new: Vec<Value> = modified.iter().filter(|value| !current.contains(value)).cloned().collect();
    let is_removed = |value: &&Value| !modified.contains(value) && current.contains(value);
    let removed: Vec<Value> = original.iter().filter(is_removed).cloned().collect();
    if !new.is_empty() || !removed.is_empty() {
        patch.insert(format!("{SET_ORDER}{key}"), modified.into());
    }
    if !new.is_empty() {
        patch.insert(key.to_owned(), new.into());
    }
    if !removed.is_empty() {
        patch.insert(format!("{DELETE_FROM}{key}"), removed.into());
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::{btree_map, vec};
    use proptest::prelude::*;

    use super::super::strategic;
    use super::*;

    /// Returns the patch, and the result of applying it to `current`.
    fn applied(original: &Value, modified: &Value, current: &Value) -> (Value, Value) {
        let patch = three_way(Kind::Deployment, original, modified, current);
        let mut result = current.clone();
        strategic::apply(&mut result, &patch, Message::find("apps.v1.Deployment")).unwrap();
        (patch, result)
    }

    fn pod(spec: Value) -> Value {
        json!({"spec": {"template": {"spec": spec}}})
    }

    #[test]
    fn foreign_container_is_kept_and_unapplied_container_is_deleted() {
        let original = pod(json!({"containers": [{"name": "a", "image": "a:1"}, {"name": "b"}]}));
        let modified = pod(json!({"containers": [{"name": "a", "image": "a:2"}]}));
        let current = pod(
            json!({"containers": [{"name": "sidecar"}, {"name": "a", "image": "a:1", "stdin": true}, {"name": "b"}]}),
        );
        let (patch, result) = applied(&original, &modified, &current);
        assert_eq!(
            patch,
            pod(json!({"$setElementOrder/containers": [{"name": "a"}],
                "containers": [{"image": "a:2", "name": "a"}, {"$patch": "delete", "name": "b"}]}))
        );
        let expected = pod(json!({"containers": [{"name": "sidecar"}, {"name": "a", "image": "a:2", "stdin": true}]}));
        assert_eq!(result, expected);
    }

    #[test]
    fn union_retains_only_applied_fields() {
        let current = json!({"spec": {"strategy": {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": 1}}}});
        let modified = json!({"spec": {"strategy": {"type": "Recreate"}}});
        let (patch, result) = applied(&json!({}), &modified, &current);
        assert_eq!(patch, json!({"spec": {"strategy": {"$retainKeys": ["type"], "type": "Recreate"}}}));
        assert_eq!(result, modified);
    }

    #[test]
    fn finalizers_are_added_and_deleted_one_by_one() {
        let finalizers = |list: Value| json!({"metadata": {"finalizers": list}});
        let (patch, result) =
            applied(&finalizers(json!(["a"])), &finalizers(json!(["b"])), &finalizers(json!(["a", "server"])));
        assert_eq!(patch["metadata"]["$deleteFromPrimitiveList/finalizers"], json!(["a"]));
        assert_eq!(result, finalizers(json!(["b", "server"])));
    }

    #[test]
    fn atomic_list_is_unchanged_only_if_applied_before() {
        let tolerations = |list: Value| pod(json!({"tolerations": list}));
        let long = json!([{"key": "x", "operator": "Exists"}]);
        let short = json!([{"key": "x"}]);
        let (patch, _) = applied(&tolerations(short.clone()), &tolerations(short.clone()), &tolerations(long.clone()));
        assert_eq!(patch, json!({}), "the server's default");
        let (_, result) = applied(&tolerations(long.clone()), &tolerations(short.clone()), &tolerations(long));
        assert_eq!(result, tolerations(short), "a field was taken out of the manifest");
    }

    #[test]
    fn list_with_duplicate_keys_is_replaced() {
        let ports =
            |list: Value| json!({"spec": {"template": {"spec": {"containers": [{"name": "a", "ports": list}]}}}});
        let modified =
            ports(json!([{"containerPort": 53, "protocol": "TCP"}, {"containerPort": 53, "protocol": "UDP"}]));
        let (_, result) = applied(&json!({}), &modified, &ports(json!([{"containerPort": 53, "protocol": "TCP"}])));
        assert_eq!(result, modified);
    }

    #[test]
    fn unapplied_field_is_deleted_only_if_present() {
        let original = json!({"metadata": {"labels": {"a": "1", "gone": "1", "b": "1"}}});
        let modified = json!({"metadata": {"labels": {"a": "1", "b": null}}});
        let current = json!({"metadata": {"labels": {"a": "1", "b": "1"}}});
        let (patch, result) = applied(&original, &modified, &current);
        assert_eq!(patch, json!({"metadata": {"labels": {"b": null}}}));
        assert_eq!(result, json!({"metadata": {"labels": {"a": "1"}}}));
    }

    #[test]
    fn null_deletes_a_field_that_another_client_set() {
        let modified = json!({"metadata": {"labels": {"a": null, "absent": null}}});
        let (patch, _) = applied(&json!({}), &modified, &json!({"metadata": {"labels": {"a": "1", "b": "1"}}}));
        assert_eq!(patch, json!({"metadata": {"labels": {"a": null}}}));
    }

    fn containers() -> impl Strategy<Value = Value> {
        let env = vec("[XYZ]", 0..4).prop_map(|names| {
            let distinct: std::collections::BTreeSet<String> = names.into_iter().collect();
            distinct.into_iter().map(|name| json!({"name": name, "value": "1"})).collect::<Value>()
        });
        let container = (proptest::option::of("[uv]"), env);
        btree_map("[abc]", container, 0..4).prop_shuffle_list()
    }

    /// Turns the elements of a map into a list in random order.
    trait Shuffled {
        fn prop_shuffle_list(self) -> BoxedStrategy<Value>;
    }

    impl<S> Shuffled for S
    where
        S: Strategy<Value = std::collections::BTreeMap<String, (Option<String>, Value)>> + 'static,
    {
        fn prop_shuffle_list(self) -> BoxedStrategy<Value> {
            let list = self.prop_map(|map| {
                let containers = map.into_iter().map(|(name, (image, env))| match image {
                    Some(image) => json!({"name": name, "image": image, "env": env}),
                    None => json!({"name": name, "env": env}),
                });
                containers.collect::<Vec<Value>>()
            });
            list.prop_shuffle().prop_map(Value::from).boxed()
        }
    }

    fn by_name(list: &Value) -> std::collections::BTreeMap<String, Value> {
        list.as_array().unwrap().iter().map(|item| (item["name"].as_str().unwrap().to_owned(), item.clone())).collect()
    }

    proptest! {
            #[test]
            fn apply_sets_all_fields_and_preserves_others(
                original in containers(), modified in containers(), current in containers(),
            ) {
                let spec = |list: &Value| pod(json!({"containers": list}));
                let (_, result) = applied(&spec(&original), &spec(&modified), &spec(&current));
                let list = &result["spec"]["template"]["spec"]["containers"];
                let original = by_name(&original);
    let desired = by_name(&modified);
    let live = by_name(&current);
    let result = by_name(list);
                for (name, container) in &desired {
                    let found = &result[name];
                    if let Some(image) = container.get("image") {
                        prop_assert_eq!(&found["image"], image);
                    } else if original.get(name).is_some_and(|before| before.get("image").is_some()) {
                        prop_assert_eq!(found.get("image"), None);
                    }
                    let env = by_name(&found["env"]);
                    prop_assert!(by_name(&container["env"]).keys().all(|variable| env.contains_key(variable)));
                }
                for name in live.keys().filter(|name| !desired.contains_key(*name)) {
                    prop_assert_eq!(result.contains_key(name), !original.contains_key(name), "{}", name);
                }
                let names = |list: &Value| list.as_array().unwrap().iter().map(|item| item["name"].clone()).collect::<Vec<_>>();
                let kept: Vec<Value> = names(list).into_iter().filter(|name| names(&modified).contains(name)).collect();
                prop_assert_eq!(kept, names(&modified), "the order is that of the manifest");
                let again = three_way(Kind::Deployment, &spec(&modified), &spec(&modified), &spec(list));
                prop_assert_eq!(again, json!({}), "applying twice changes nothing");
            }
        }
}
