//! A change of the journal in words: who did what to which fields.

use serde_json::Value as Json;
use squall_api::author::Author;
use squall_api::difference::{Difference, differences};
use squall_api::{Error, Kind, Object};
use squall_process::journal::{Change, Value};

/// The longest value that is shown.
const LONGEST: usize = 60;
/// Fields that change with every write.
const ALWAYS: [&str; 2] = ["metadata.resourceVersion", "metadata.managedFields"];

/// A change in words.
#[derive(Debug)]
pub struct Summary {
    /// `created`, `changed` or `deleted`.
    pub did: &'static str,
    /// The object after it.
    pub after: Option<Json>,
    /// The fields that it changed, if it changed an object.
    pub fields: Vec<Difference>,
}

impl Summary {
    /// Compares the objects before and after a change. It does not compare objects of an unknown kind.
    pub fn of(kind: Option<Kind>, change: &Change) -> Result<Self, Error> {
        let json = |value: &Option<Value>| match (kind, value) {
            (Some(kind), Some(value)) => Ok(Some(Object::decode(kind, &value.bytes)?.to_json())),
            _ => Ok::<_, Error>(None),
        };
        let (before, after) = (json(&change.previous)?, json(&change.value)?);
        let fields = match (&before, &after) {
            (Some(before), Some(after)) => differences(before, after),
            _ => Vec::new(),
        };
        let did = match (&change.previous, &change.value) {
            (None, _) => "created",
            (_, None) => "deleted",
            _ => "changed",
        };
        Ok(Self { did, after, fields })
    }

    /// Returns the fields that do not change with every write, in words.
    pub fn notable(&self) -> impl Iterator<Item = String> {
        self.fields.iter().filter(|field| !ALWAYS.contains(&field.path.as_str())).map(in_words)
    }
}

/// Names the writer: the process of an elected leader, or the user.
#[must_use]
pub fn writer(author: &Author) -> String {
    let writer = author.elected.as_ref().map_or(&author.user, |election| &election.holder);
    match author.manager.as_str() {
        "" => writer.clone(),
        manager => format!("{writer} ({manager})"),
    }
}

fn in_words(field: &Difference) -> String {
    let short = |value: &Option<Json>| {
        let text = match value {
            None => return "nothing".to_owned(),
            Some(Json::String(text)) => text.clone(),
            Some(other) => other.to_string(),
        };
        match text.char_indices().nth(LONGEST) {
            Some((end, _)) => format!("{}…", text.get(..end).unwrap_or_default()),
            None => text,
        }
    };
    format!("{}: {} → {}", field.path, short(&field.before), short(&field.after))
}
