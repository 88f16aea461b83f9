//! Transfers field ownership from client-side apply to server-side apply, as kubectl does. Without the transfer, fields
//! dropped from the manifest would never be removed.

use serde_json::{Map, Value, json};

use super::LAST_APPLIED;

/// Returns the `managedFields` entries with all client-side fields transferred to the manager `to`. A manager is
/// client-side if it wrote the last-applied annotation. Returns `None` if there is no such manager.
pub fn transfer_ownership(entries: &[Value], to: &str) -> Option<Vec<Value>> {
    let (client_side_entries, mut others): (Vec<&Value>, Vec<&Value>) =
        entries.iter().partition(|entry| is_client_side(entry));
    let newest = (*client_side_entries.first()?).clone();
    let own = others.iter().position(|entry| is_entry_of(entry, to, "Apply"));
    let mut new_owner = own.map_or(newest, |own| others.remove(own).clone());
    let mut fields = Map::new();
    for entry in client_side_entries.into_iter().chain([&new_owner]) {
        union(&mut fields, entry.get("fieldsV1"));
    }
    new_owner["manager"] = to.into();
    new_owner["operation"] = "Apply".into();
    new_owner["fieldsV1"] = Value::Object(fields);
    Some(std::iter::once(new_owner).chain(others.into_iter().cloned()).collect())
}

/// Returns a JSON patch that stores `entries` if the object still has `resource_version`.
pub fn patch(entries: &[Value], resource_version: &str) -> Value {
    json!([
        {"op": "replace", "path": "/metadata/managedFields", "value": entries},
        {"op": "replace", "path": "/metadata/resourceVersion", "value": resource_version},
    ])
}

fn is_entry_of(entry: &Value, manager: &str, operation: &str) -> bool {
    entry["manager"] == manager && entry["operation"] == operation && entry.get("subresource").is_none()
}

/// Returns whether a manager owns the last-applied annotation of an object through server-side apply.
pub fn applies_annotation(object: &Value) -> bool {
    let entries = object["metadata"]["managedFields"].as_array().into_iter().flatten();
    entries.filter(|entry| entry["operation"] == "Apply").any(owns_annotation)
}

fn is_client_side(entry: &Value) -> bool {
    owns_annotation(entry) && entry["operation"] == "Update" && entry.get("subresource").is_none()
}

fn owns_annotation(entry: &Value) -> bool {
    entry["fieldsV1"]["f:metadata"]["f:annotations"].get(format!("f:{LAST_APPLIED}")).is_some()
}

/// Adds the field set `more`, in `FieldsV1` format, to `fields`.
fn union(fields: &mut Map<String, Value>, more: Option<&Value>) {
    for (key, inner) in more.and_then(Value::as_object).into_iter().flatten() {
        match fields.entry(key).or_insert_with(|| json!({})) {
            Value::Object(fields) => union(fields, Some(inner)),
            other => *other = inner.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(manager: &str, operation: &str, fields: Value) -> Value {
        json!({"manager": manager, "operation": operation, "apiVersion": "v1", "fieldsV1": fields})
    }

    fn client_side(manager: &str, data: Value) -> Value {
        let annotation = format!("f:{LAST_APPLIED}");
        entry(manager, "Update", json!({"f:metadata": {"f:annotations": {".": {}, annotation: {}}}, "f:data": data}))
    }

    #[test]
    fn client_side_fields_transfer_to_apply_manager() {
        let other = entry("controller", "Update", json!({"f:status": {}}));
        let old = client_side("kubectl-client-side-apply", json!({"f:legacy": {}, "f:keep": {}}));
        assert_eq!(transfer_ownership(std::slice::from_ref(&other), "ctl"), None);
        let alone = transfer_ownership(&[old.clone(), other.clone()], "ctl").unwrap();
        assert!(is_entry_of(&alone[0], "ctl", "Apply") && alone[1] == other);
        assert_eq!(alone[0]["fieldsV1"], old["fieldsV1"]);
        let own = entry("ctl", "Apply", json!({"f:data": {"f:keep": {}, "f:new": {}}}));
        let both = transfer_ownership(&[other, own, old], "ctl").unwrap();
        assert_eq!((both.len(), &both[0]["operation"]), (2, &json!("Apply")));
        assert_eq!(both[0]["fieldsV1"]["f:data"], json!({"f:keep": {}, "f:legacy": {}, "f:new": {}}));
    }
}
