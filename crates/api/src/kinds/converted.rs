//! Kinds that are served by converting another kind: an older API version, or events in another API group. Nothing is
//! stored under these kinds. Requests are served from the stored kind, and objects are converted in both directions.

use jiff::Timestamp;
use serde_json::{Map, Value};
use squall_proto::TYPE_PREFIX;

use super::autoscaler;
use super::{Kind, Object, SchemaDefinedObject};
use crate::error::Error;

/// The names of an event's fields in `events.k8s.io` and in the core group.
const EVENT_FIELD_NAMES: [(&str, &str); 8] = [
    ("deprecatedCount", "count"),
    ("deprecatedFirstTimestamp", "firstTimestamp"),
    ("deprecatedLastTimestamp", "lastTimestamp"),
    ("deprecatedSource", "source"),
    ("note", "message"),
    ("regarding", "involvedObject"),
    ("reportingController", "reportingComponent"),
    ("reportingInstance", "reportingInstance"),
];

impl Kind {
    /// Returns the kind under which objects of this kind are stored. For example, an `events.k8s.io` Event is stored as
    /// a core Event.
    #[must_use]
    pub fn stored(self) -> Self {
        match self {
            Self::Kept(kind) if !kind.description().stored_as.is_empty() => {
                Self::of_type_url(&format!("{TYPE_PREFIX}{}", kind.description().stored_as)).unwrap_or(self)
            }
            _ => self,
        }
    }

    /// Returns all built-in kinds that are stored without conversion.
    pub fn all_stored() -> impl Iterator<Item = Self> {
        Self::ALL.iter().copied().filter(|kind| kind.stored() == *kind)
    }

    /// Translates a field selector for this kind into a selector for the stored kind.
    #[must_use]
    pub fn stored_fields(self, selector: &str) -> String {
        if self.stored() != Self::Event || self == Self::Event {
            return selector.to_owned();
        }
        let term = |term: &str| {
            let end = term.find(['.', '!', '=']).unwrap_or(term.len());
            let (name, rest) = term.split_at(end);
            let renamed = EVENT_FIELD_NAMES.iter().find(|(served, _)| *served == name.trim_start());
            format!("{}{rest}", renamed.map_or(name, |(_, stored)| stored))
        };
        selector.split(',').map(term).collect::<Vec<_>>().join(",")
    }
}

impl Object {
    /// Converts the object to another kind that serves the same objects. Fails if a value cannot be represented in that
    /// kind.
    pub fn convert_to(self, kind: Kind) -> Result<Self, Error> {
        if self.kind() == kind {
            return Ok(self);
        }
        let to_served = kind.stored() != kind;
        let Value::Object(mut fields) = self.to_json() else { return Ok(self) };
        match kind.info().kind {
            "Event" => rename(&mut fields, to_served),
            _ if to_served => autoscaler::to_v1(&mut fields),
            _ => autoscaler::from_v1(&mut fields),
        }
        let problem = |error: serde_json::Error| Error::bad_request(format!("{}: {error}", kind.info().kind));
        let mut object = Self::from_json(kind, Value::Object(fields)).map_err(problem)?;
        if !to_served {
            object.set_defaults();
        }
        Ok(object)
    }
}

fn rename(event: &mut Map<String, Value>, to_served: bool) {
    for (served, stored) in EVENT_FIELD_NAMES {
        let (from, to) = if to_served { (stored, served) } else { (served, stored) };
        if let Some(value) = event.remove(from) {
            event.insert(to.to_owned(), value);
        }
    }
}

impl SchemaDefinedObject {
    /// Returns the cells of the object's row.
    pub fn row(&self, now: Timestamp) -> Vec<String> {
        let kind = Kind::Kept(self.kind());
        if kind.stored() == kind {
            return self.own_row(now);
        }
        let stored = Object::from(self.clone()).convert_to(kind.stored());
        stored.map(|object| object.row(now)).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn served(plural: &str, group: &str, json: Value) -> Object {
        Object::from_json(Kind::served(group, "v1", plural).unwrap(), json).unwrap()
    }

    #[test]
    fn event_round_trips_between_groups() {
        let event = served(
            "events",
            "events.k8s.io",
            json!({"metadata": {"name": "a", "namespace": "n"}, "eventTime": "2026-12-19T21:00:00.000000Z",
                "reportingController": "c", "reportingInstance": "c-0", "action": "Do", "reason": "Done", "note": "It is.",
                "regarding": {"kind": "Pod", "name": "p", "namespace": "n"}, "type": "Normal"}),
        );
        let stored = event.clone().convert_to(Kind::Event).unwrap();
        let Object::Event(found) = &stored else { panic!("{stored:?}") };
        assert_eq!((found.message.as_str(), found.involved_object.name.as_str()), ("It is.", "p"));
        assert_eq!(event.row(Timestamp::UNIX_EPOCH), stored.row(Timestamp::UNIX_EPOCH));
        assert_eq!(stored.convert_to(event.kind()).unwrap(), event);
        let selector = event.kind().stored_fields("regarding.name=p,reason!=regarding,metadata.name=note");
        assert_eq!(selector, "involvedObject.name=p,reason!=regarding,metadata.name=note");
    }

    #[test]
    fn lookup_prefers_stored_kind() {
        let autoscaler = Kind::from_user_name("hpa").unwrap();
        assert_eq!(autoscaler.info().version, "v2");
        assert_eq!(Kind::from_user_name("horizontalpodautoscalers.v1.autoscaling").unwrap().stored(), autoscaler);
        assert_eq!(Kind::from_user_name("ev"), Some(Kind::Event));
        assert_eq!(Kind::find("events.k8s.io", "events").unwrap().stored(), Kind::Event);
    }
}
