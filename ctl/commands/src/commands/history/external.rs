//! The history of objects in an external cluster, reconstructed from managed fields and events. Unlike Squall, such a
//! cluster keeps no journal of its changes.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use serde_json::{Value, json};
use squall_api::Object;
use squall_api::core::v1::Event;
use squall_api::error::Reason;
use squall_api::kinds::last_seen;
use squall_api::metav1::v1::Time;
use squall_client::Api;
use squall_collections::Order;
use squall_why::masking::Quoter;

use crate::cli::HistoryArgs;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::{line, line_error, named};
use crate::selection::{self, Namespaces, Target};

/// The maximum number of fields shown for a change.
const MAX_FIELDS: usize = 8;

/// One entry in an object's history.
#[derive(Debug, PartialEq, Eq)]
struct Entry {
    time: Option<Timestamp>,
    /// The object's type and name, such as `deployment.apps/web`.
    object: String,
    text: String,
    fields: Vec<String>,
}

/// Prints the known history of each object, oldest first.
pub async fn run(context: &Context, args: &HistoryArgs) -> Result<(), Failure> {
    if args.resource.is_empty() || args.watch || args.since > 0 {
        let text = "only Squall clusters keep a journal; for other clusters, specify the objects, like \"history \
                    deployment web\"";
        return Err(Failure::error(text));
    }
    let namespaces = Namespaces::of(args.all_namespaces);
    let mut entries = Vec::new();
    for Target { kind, names } in selection::targets(context, &args.resource).await? {
        let namespace = selection::namespace_of(kind, context, namespaces);
        let mut objects = Vec::new();
        if names.is_empty() {
            objects = selection::list(context, kind, &namespace, None, None).await?;
        }
        for name in names {
            objects.push(selection::get(&context.client, kind, &namespace, &name).await?);
        }
        let events = Api::<Event>::new(context.client.clone(), &namespace);
        let events = match events.list("", &format!("involvedObject.kind={}", kind.info().kind)).await {
            Err(error) if error.is(Reason::Forbidden) => {
                line_error(&format!("left out: {error}"));
                Vec::new()
            }
            events => events?,
        };
        entries.extend(objects.iter().flat_map(|object| entries_for(object, &events)));
    }
    if entries.is_empty() {
        return Err(Failure::error("no matching objects found"));
    }
    entries.order_by_key(|entry| entry.time);
    for Entry { time, object, text, fields } in &entries {
        if args.output.is_some() {
            let time = time.map(|time| time.to_string());
            line(&json!({"time": time, "object": object, "change": text, "fields": fields}).to_string());
            continue;
        }
        let clock =
            time.map(|time| time.to_zoned_datetime(TimeZone::system()).strftime("%Y-%m-%d %H:%M:%S").to_string());
        line(&format!("{}  {object} {text}", clock.unwrap_or_else(|| "-".to_owned())));
        fields.iter().take(MAX_FIELDS).for_each(|field| line(&format!("        {field}")));
        if fields.len() > MAX_FIELDS {
            line(&format!("        and {} more", fields.len() - MAX_FIELDS));
        }
    }
    line_error("This cluster keeps no journal, so only the last change by each field manager is shown.");
    Ok(())
}

/// Returns the history entries derived from an object's metadata and events.
fn entries_for(object: &Object, events: &[Event]) -> Vec<Entry> {
    let meta = object.meta();
    let name = named(object);
    let new_entry = |time: Option<Timestamp>, text: String, fields| Entry { time, object: name.clone(), text, fields };
    let created = new_entry(Some(meta.creation_timestamp.timestamp()), "created".to_owned(), Vec::new());
    let writes = meta.managed_fields.iter().map(|entry| {
        let verb = if entry.operation == "Apply" { "applied" } else { "updated" };
        let subresource =
            if entry.subresource.is_empty() { String::new() } else { format!(" ({})", entry.subresource) };
        let fields = entry.fields_v1.as_ref().and_then(|fields| serde_json::from_slice(&fields.raw).ok());
        let mut paths = Vec::new();
        walk(&fields.unwrap_or(Value::Null), "", &mut paths);
        new_entry(entry.time.as_ref().map(Time::timestamp), format!("{verb} by {}{subresource}", entry.manager), paths)
    });
    let from_events = events.iter().filter(|event| event.involved_object.uid == meta.uid).map(|event| {
        let count = event.series.as_ref().map_or(event.count, |series| series.count);
        let times = if count > 1 { format!(" ({count} times)") } else { String::new() };
        let message = if let Object::Pod(pod) = object {
            Quoter::of(pod).quote_event(&event.reason, &event.message)
        } else {
            event.message.clone()
        };
        new_entry(Some(last_seen(event).timestamp()), format!("{}: {message}{times}", event.reason), Vec::new())
    });
    std::iter::once(created).chain(writes).chain(from_events).collect()
}

/// Collects the field paths of a `fieldsV1` value, like `spec.template.spec.containers[name=web].image`.
fn walk(fields: &Value, path: &str, paths: &mut Vec<String>) {
    let inner = fields.as_object().into_iter().flatten().filter(|(key, _)| *key != ".");
    let mut is_leaf = true;
    for (key, field) in inner {
        is_leaf = false;
        let next = match key.split_once(':') {
            Some(("f", name)) if path.is_empty() => name.to_owned(),
            Some(("f", name)) => format!("{path}.{name}"),
            Some((_, item)) => format!("{path}[{}]", item.trim_matches(['{', '}']).replace('"', "").replace(':', "=")),
            None => continue,
        };
        walk(field, &next, paths);
    }
    if is_leaf && !path.is_empty() {
        paths.push(path.to_owned());
    }
}

#[cfg(test)]
mod tests {
    use squall_api::Kind;

    use super::*;

    #[test]
    fn scheduler_events_are_dated_by_event_time_or_series() {
        let pod = Object::from_json(Kind::Pod, json!({"metadata": {"name": "web"}})).unwrap();
        let mut event =
            json!({"reason": "FailedScheduling", "message": "full", "eventTime": "2026-01-02T00:00:00.000000Z"});
        let entry = |event: &Value| {
            let entry = entries_for(&pod, &[serde_json::from_value(event.clone()).unwrap()]).pop().unwrap();
            format!("{} {}", entry.time.unwrap(), entry.text)
        };
        assert_eq!(entry(&event), "2026-01-02T00:00:00Z FailedScheduling: full");
        event["series"] = json!({"count": 3, "lastObservedTime": "2026-01-03T00:00:00.000000Z"});
        assert_eq!(entry(&event), "2026-01-03T00:00:00Z FailedScheduling: full (3 times)");
    }

    #[test]
    fn history_lists_field_managers_and_paths() {
        let fields = json!({"f:spec": {"f:replicas": {}, "f:template": {"f:spec": {"f:containers": {
            "k:{\"name\":\"web\"}": {".": {}, "f:image": {}}}}}}});
        let deployment = json!({"metadata": {"name": "web", "creationTimestamp": "2026-01-01T00:00:00Z", "managedFields": [
            {"manager": "helm", "operation": "Update", "apiVersion": "apps/v1", "time": "2026-01-02T00:00:00Z",
             "fieldsType": "FieldsV1", "fieldsV1": fields}]}});
        let object = Object::from_json(Kind::Deployment, deployment).unwrap();
        let entries = entries_for(&object, &[]);
        assert_eq!(entries.iter().map(|entry| entry.text.as_str()).collect::<Vec<_>>(), ["created", "updated by helm"]);
        assert_eq!(entries[1].fields, ["spec.replicas", "spec.template.spec.containers[name=web].image"]);
        assert!(entries[0].time < entries[1].time);
    }
}
