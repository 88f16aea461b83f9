//! Writes changes as YAML that can be pasted: strategic merge patches for existing objects, and whole new objects.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};
use squall_collections::Order;
use squall_manifest_files::change::{self, Change, unescape};
use squall_manifest_files::inline_yaml::{quote_if_needed, to_inline_yaml};
use squall_manifest_files::target::{Document, Target};
use squall_manifest_model::items;
use squall_objects::escape::visible;

/// The fields that identify an item of a list in a strategic merge patch, in order of precedence.
const MERGE_KEYS: [&str; 2] = ["port", "name"];
/// The lists in these kinds have no merge key. A patch therefore replaces such a list as a whole.
const UNMERGED_KINDS: [&str; 4] = ["GRPCRoute", "HTTPRoute", "Ingress", "NetworkPolicy"];
/// The fields that conventionally come first in a mapping.
const LEADING_FIELDS: [&str; 5] = ["apiVersion", "kind", "metadata", "name", "port"];

/// Formats `changes` as YAML documents. Each patch begins with a comment that names its object.
pub fn yaml(target: &Target, changes: &[Change]) -> String {
    let patches = merge_patches(target, changes).into_iter();
    let patches =
        patches.map(|(index, patch)| format!("# {}\n{}", visible(&target.documents[index].title()), block(&patch, 0)));
    let added = changes.iter().filter_map(Change::added).map(|object| block(object, 0));
    patches.chain(added).collect::<Vec<_>>().join("---\n")
}

/// Formats `changes` as a diff. Each patched object gets a header, such as
/// `@@ Deployment.spec.template.spec.containers[web]`.
pub fn excerpt(target: &Target, changes: &[Change]) -> String {
    let added = |value: &Value| String::from_iter(block(value, 0).lines().flat_map(|line| ["+", line, "\n"]));
    let patches = merge_patches(target, changes).into_iter().map(|(index, patch)| {
        let document = &target.documents[index];
        let (path, fields) = innermost(patch, &document.json);
        format!("@@ {}\n{}", visible(&format!("{}{path}", document.kind())), added(&fields))
    });
    let objects = Vec::from_iter(changes.iter().filter_map(Change::added).map(added)).join("+---\n");
    let patches = String::from_iter(patches);
    let header = if patches.is_empty() || objects.is_empty() { "" } else { "@@ new object\n" };
    format!("{patches}{header}{objects}")
}

/// Shortens a patch for display. Finds the innermost existing field that contains all changes. Returns that field's
/// path, and the part of the patch below the field.
fn innermost(patch: Value, original: &Value) -> (String, Value) {
    let only = patch.as_object().filter(|fields| fields.len() == 1).and_then(|fields| fields.iter().next());
    let step = only.and_then(|(key, field)| match (field, &original[key]) {
        (Value::Object(_), old @ Value::Object(_)) => Some((format!(".{key}"), field.clone(), old)),
        (Value::Array(items), Value::Array(old)) if items.len() == 1 => {
            let mut item = items[0].as_object()?.clone();
            let (merge_key, id) = item.remove_entry("name").or_else(|| item.remove_entry("port"))?;
            let old = old.iter().find(|old| old[&merge_key] == id)?;
            let label = id.as_str().map_or_else(|| format!("{merge_key} {id}"), str::to_owned);
            Some((format!(".{key}[{label}]"), item.into(), old))
        }
        _ => None,
    });
    let Some((step, field, old)) = step else { return (String::new(), patch) };
    let (path, rest) = innermost(field, old);
    (step + &path, rest)
}

/// Returns a strategic merge patch for each changed document. The keys are the indices of the documents.
pub fn merge_patches(target: &Target, changes: &[Change]) -> BTreeMap<usize, Value> {
    let mut patches: BTreeMap<usize, Value> = BTreeMap::new();
    for change in changes {
        let (document, pointer, value) = match change {
            Change::Add(_) | Change::Move { .. } => continue,
            Change::Set { document, pointer, value } => (*document, pointer.as_str(), value.clone()),
            Change::Remove { document, pointer } => (*document, pointer.as_str(), Value::Null),
        };
        let original = &target.documents[document];
        let patch = patches.entry(document).or_default();
        match replaced_list(original, pointer) {
            Some(list) => insert(patch, &original.json, list, changed_field(target, changes, document, list)),
            None => insert(patch, &original.json, pointer, value),
        }
    }
    for change in changes {
        if let Change::Move { document, from, index, to } = change {
            let item = changed_field(target, changes, *document, &format!("{from}/{index}"));
            let original = &target.documents[*document].json;
            let patch = patches.entry(*document).or_default();
            insert(patch, original, &format!("{from}/{index}"), json!({"name": item["name"], "$patch": "delete"}));
            // List the existing items in the patch too. Otherwise, the new item would be placed before them.
            for (position, other) in items(original, to).enumerate() {
                insert(patch, original, &format!("{to}/{position}/name"), other["name"].clone());
            }
            insert(patch, original, &format!("{to}/-"), item);
        }
    }
    patches
}

/// Returns the JSON pointer of the list that a patch must replace as a whole to change the field at `pointer`. Returns
/// `None` if a patch can merge into the document's lists.
fn replaced_list<'a>(document: &Document, pointer: &'a str) -> Option<&'a str> {
    let mut parents = pointer.match_indices('/').map(|(end, _)| &pointer[..end]);
    let is_list = |parent: &&str| document.json.pointer(parent).is_some_and(Value::is_array);
    parents.find(is_list).filter(|_| UNMERGED_KINDS.contains(&document.kind()))
}

/// Applies the `Set` and `Remove` changes to a copy of a document, and returns the field at `pointer`. The field keeps
/// the user's expressions, such as `${APP}`.
fn changed_field(target: &Target, changes: &[Change], document: usize, pointer: &str) -> Value {
    let original = &target.documents[document];
    let written = original.symbolic.as_ref().filter(|symbolic| symbolic.pointer(pointer).is_some());
    let edits = changes.iter().filter(|change| matches!(change, Change::Set { .. } | Change::Remove { .. }));
    let own = edits.filter(|change| change.document() == Some(document));
    change::applied(written.unwrap_or(&original.json), own).pointer(pointer).cloned().unwrap_or_default()
}

/// Inserts a value into a patch, adding the merge key to each list item along the pointer.
fn insert(patch: &mut Value, original: &Value, pointer: &str, value: Value) {
    let Some(rest) = pointer.strip_prefix('/') else { return *patch = value };
    let (part, rest) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    if part != "-" && !original.is_array() {
        let name = unescape(part);
        return insert(&mut patch[&name], &original[&name], rest, value);
    }
    let item = part.parse::<usize>().map_or(&Value::Null, |index| &original[index]);
    let key = MERGE_KEYS.iter().find_map(|key| Some(((*key).to_owned(), item.get(key)?.clone())));
    let mut items = patch.as_array().cloned().unwrap_or_default();
    let position = key.as_ref().and_then(|(key, value)| items.iter().position(|item| item[key] == *value));
    let position = position.unwrap_or_else(|| {
        items.push(Map::from_iter(key).into());
        items.len() - 1
    });
    insert(&mut items[position], item, rest, value);
    *patch = items.into();
}

/// Returns a mapping in block style, indented by `indentation` spaces.
fn block(value: &Value, indentation: usize) -> String {
    let mut fields: Vec<(&String, &Value)> = value.as_object().into_iter().flatten().collect();
    fields.order_by_key(|(name, _)| {
        LEADING_FIELDS.iter().position(|leading| leading == name).unwrap_or(LEADING_FIELDS.len())
    });
    let spaces = " ".repeat(indentation);
    let is_mapping = |value: &Value| value.as_object().is_some_and(|fields| !fields.is_empty());
    let line = |(name, field): (&String, &Value)| {
        let name = quote_if_needed(name);
        match field {
            Value::Array(items) if !items.is_empty() && items.iter().all(is_mapping) => {
                let items = items.iter().map(|item| format!("{spaces}- {}", block(item, indentation + 2).trim_start()));
                format!("{spaces}{name}:\n{}", items.collect::<String>())
            }
            _ if is_mapping(field) => format!("{spaces}{name}:\n{}", block(field, indentation + 2)),
            _ => format!("{spaces}{name}: {}\n", to_inline_yaml(field)),
        }
    };
    fields.into_iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use squall_api::manifest;

    use super::*;

    fn target() -> Target {
        let json =
            json!({"kind": "Pod", "metadata": {"name": "a"}, "spec": {"containers": [{"name": "x"}, {"name": "y1"}]}});
        Target { documents: vec![Document { json, ..Document::default() }], ..Target::default() }
    }

    #[test]
    fn changes_to_one_object_form_one_patch_with_merge_keys() {
        let set = |pointer: &str, value| Change::Set { document: 0, pointer: pointer.to_owned(), value };
        let changes = [
            set("/spec/containers/1/lifecycle/preStop", json!({"sleep": {"seconds": 5}})),
            set("/spec/containers/1/args", json!(["a b"])),
            set("/spec/list/-", json!({"key": "1"})),
            Change::Remove { document: 0, pointer: "/spec/a~1b".to_owned() },
        ];
        let target = target();
        let container = json!({"name": "y1", "args": ["a b"], "lifecycle": {"preStop": {"sleep": {"seconds": 5}}}});
        let expected = json!({"spec": {"containers": [container], "list": [{"key": "1"}], "a/b": null}});
        assert_eq!(manifest::parse(&yaml(&target, &changes)).unwrap(), expected);
    }

    #[test]
    fn moved_container_is_deleted_and_repeated_after_the_init_containers() {
        let mut target = target();
        target.documents[0].json["spec"]["initContainers"] = json!([{"name": "first", "image": "a"}]);
        target.documents[0].json["spec"]["containers"][1]["image"] = "sql".into();
        let changes = [
            Change::Set { document: 0, pointer: "/spec/containers/1/restartPolicy".into(), value: "Always".into() },
            Change::Move { document: 0, from: "/spec/containers".into(), index: 1, to: "/spec/initContainers".into() },
        ];
        let expected = json!({"spec": {
            "containers": [{"name": "y1", "$patch": "delete"}],
            "initContainers": [{"name": "first"}, {"name": "y1", "image": "sql", "restartPolicy": "Always"}],
        }});
        assert_eq!(manifest::parse(&yaml(&target, &changes)).unwrap(), expected);
    }

    #[test]
    fn excerpt_adds_no_list_that_exists() {
        let ports = json!([{"name": "http", "port": 80, "targetPort": "web"}]);
        let json = json!({"kind": "Service", "spec": {"ports": ports, "containers": [{"name": "x"}]}});
        let target = Target { documents: vec![Document { json, ..Document::default() }], ..Target::default() };
        for (pointer, expected) in [
            ("/spec/ports/0/targetPort", "@@ Service.spec.ports[port 80]\n+targetPort: http\n"),
            ("/spec/containers/0/image", "@@ Service.spec.containers[x]\n+image: http\n"),
        ] {
            let change = Change::Set { document: 0, pointer: pointer.to_owned(), value: "http".into() };
            assert_eq!(excerpt(&target, &[change]), expected);
        }
    }

    #[test]
    fn list_without_a_merge_key_is_repeated_as_a_whole() {
        let json = json!({"kind": "Ingress", "spec": {"rules": [{"host": "a"}, {"host": "b", "port": 1}]}});
        let target = Target { documents: vec![Document { json, ..Document::default() }], ..Target::default() };
        let change = Change::Set { document: 0, pointer: "/spec/rules/1/port".to_owned(), value: 2.into() };
        let expected = json!({"spec": {"rules": [{"host": "a"}, {"host": "b", "port": 2}]}});
        assert_eq!(manifest::parse(&yaml(&target, &[change])).unwrap(), expected);
    }
}
