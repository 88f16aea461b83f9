//! Finds the fields of an object that Squall ignores, and names them in one line.

use std::collections::BTreeSet;

use serde_json::Value;
use squall_api::Object;
use squall_api::schema::{Kind, MESSAGES, Message};

use super::table::{Effect, Pattern, TABLE, Values};

/// The parents that a warning omits, because the name of the field is clear without them.
const OBVIOUS_PARENTS: [&str; 6] =
    ["", "containers", "ephemeralContainers", "initContainers", "securityContext", "spec"];

/// The names of fields that do not work everywhere. The table bounds their number.
type Found = BTreeSet<(Effect, String)>;

/// Returns the warning about the ignored fields that `new` sets and `old` did not.
#[must_use]
pub fn warning(old: Option<&Object>, new: &Object) -> Option<String> {
    let found = Some(find(new)).filter(|found| !found.is_empty())?;
    let known = old.map(find).unwrap_or_default();
    let [ignored, real_only] = [Effect::Ignored, Effect::RealOnly].map(|wanted| {
        let added = found.difference(&known).filter(|(effect, _)| *effect == wanted);
        added.map(|(_, name)| name.as_str()).collect::<Vec<_>>().join(", ")
    });
    let fields = match (ignored.is_empty(), real_only.is_empty()) {
        (true, true) => return None,
        (false, true) => ignored,
        (true, false) => format!("{real_only} (in simulated containers only)"),
        (false, false) => format!("{ignored}; in simulated containers also {real_only}"),
    };
    Some(format!("Squall ignores fields of {} {:?}: {fields}", new.kind().info().kind, new.meta().name))
}

fn find(object: &Object) -> Found {
    let mut found = Found::new();
    let message = Message::find(object.kind().info().message);
    if let Some(message) = message.filter(|message| TABLE.contains_key(message.short_name())) {
        visit(message, "", &object.to_json(), &mut found);
    }
    // A headless Service without a selector has both IP families by default, and needs no address of either.
    if matches!(object, Object::Service(service) if service.spec.cluster_ip == "None" && service.spec.selector.is_empty())
    {
        found.retain(|(_, name)| !name.starts_with("ipFamil"));
    }
    found
}

/// Visits the value of the field `parent`, which is a `message` or a list of them.
fn visit(message: &Message, parent: &str, value: &Value, found: &mut Found) {
    let Some(rows) = TABLE.get(message.short_name()) else { return };
    if let Value::Array(items) = value {
        return items.iter().for_each(|item| visit(message, parent, item, found));
    }
    for row in rows.iter().filter(|row| row.effect != Effect::Works) {
        let is_used = |field: &&Pattern| value.get(field.name).is_some_and(|value| covers(field.values, value));
        found.extend(row.fields.iter().filter(is_used).map(|field| (row.effect, label(parent, field))));
    }
    for (name, child) in value.as_object().into_iter().flatten() {
        if let Some(Kind::Message(index)) = message.field(name).map(|field| field.kind) {
            visit(&MESSAGES[index], name, child, found);
        }
    }
}

fn label(parent: &str, field: &Pattern) -> String {
    let name = field.name;
    let path = if OBVIOUS_PARENTS.contains(&parent) { name.to_owned() } else { format!("{parent}.{name}") };
    match field.values {
        Values::Only(value) => format!("{path}={value}"),
        Values::Any | Values::Except(_) => path,
    }
}

fn covers(values: Values, value: &Value) -> bool {
    match values {
        Values::Any => is_set(value),
        Values::Only(text) => has(value, text),
        Values::Except(default) => is_set(value) && !has(value, default),
    }
}

fn is_set(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::Bool(is_on) => *is_on,
        Value::Number(number) => number.as_i64() != Some(0),
        Value::String(text) => !text.is_empty(),
        Value::Array(items) => !items.is_empty(),
        Value::Object(fields) => fields.values().any(is_set),
    }
}

fn has(value: &Value, text: &str) -> bool {
    match value {
        Value::Null => false,
        Value::Bool(is_on) => text.parse::<bool>() == Ok(*is_on),
        Value::Number(number) => text.parse::<i64>().ok() == number.as_i64(),
        Value::String(own) => own == text,
        Value::Array(items) => items.iter().any(|item| item == text),
        Value::Object(fields) => fields.contains_key(text),
    }
}
