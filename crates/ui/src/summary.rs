//! Describes one change from the journal, which is the apiserver's record of every write. The description has the
//! author and the changed fields.

use serde_json::Value as Json;
use squall_api::author::Author;
use squall_api::difference::{Difference, differences};
use squall_api::{Error, Kind, Object};
use squall_journal::{Change, Value};
use squall_why::masking::{ContainerOutput, Masker, masked_versions, with_quoted_output};

/// The maximum displayed length of a value, in characters.
const MAX_VALUE_LENGTH: usize = 60;
/// Fields that change with every write.
const NOISY_FIELDS: [&str; 2] = ["metadata.resourceVersion", "metadata.managedFields"];

/// A summary of a change. It never has the values of a changed Secret.
#[derive(Debug)]
pub struct Summary {
    /// `created`, `changed` or `deleted`.
    pub action: &'static str,
    /// The object after the change.
    pub after: Option<Json>,
    /// The changed fields, if the change was an update.
    pub fields: Vec<Difference>,
}

impl Summary {
    /// Compares the object before and after a change. Objects of an unknown kind are not compared. `output` says how
    /// much of a termination message, or of the output of a probe or a hook, is kept.
    pub fn of(kind: Option<Kind>, change: &Change, output: ContainerOutput) -> Result<Self, Error> {
        let json = |value: &Option<Value>| match (kind, value) {
            (Some(kind), Some(value)) => {
                Ok(Some(with_quoted_output(Object::decode(kind, &value.bytes)?, output).to_json()))
            }
            _ => Ok::<_, Error>(None),
        };
        let versions = [json(&change.previous)?, json(&change.value)?].map(Option::unwrap_or_default);
        let [before, after] = masked_versions(versions).map(|version| Some(version).filter(|it| !it.is_null()));
        let fields = match (&before, &after) {
            (Some(before), Some(after)) => differences(before, after),
            _ => Vec::new(),
        };
        let action = match (&change.previous, &change.value) {
            (None, _) => "created",
            (_, None) => "deleted",
            _ => "changed",
        };
        Ok(Self { action, after, fields })
    }

    /// Masks the values of Secrets that another object repeats, for example in an argument or a termination message.
    pub fn mask(&mut self, masker: &Masker) {
        let Some(after) = &mut self.after else { return };
        let object = after.clone();
        let fields = self.fields.iter_mut().flat_map(|field| field.before.iter_mut().chain(&mut field.after));
        fields.chain([after]).for_each(|field| masker.mask_field(field, &object));
    }

    /// Describes the changed fields, except those that change with every write.
    pub fn notable(&self) -> impl Iterator<Item = String> {
        self.fields.iter().filter(|field| !NOISY_FIELDS.contains(&field.path.as_str())).map(describe)
    }
}

/// Names the author of a change. For a write by an elected leader, this is the leader's process name. Otherwise it is
/// the user name.
#[must_use]
pub fn writer(author: &Author) -> String {
    let writer = author.elected.as_ref().map_or(&author.user, |election| &election.holder);
    match author.manager.as_str() {
        "" => writer.clone(),
        manager => format!("{writer} ({manager})"),
    }
}

fn describe(field: &Difference) -> String {
    let short = |value: &Option<Json>| {
        let text = match value {
            None => return "nothing".to_owned(),
            Some(Json::String(text)) => text.clone(),
            Some(other) => other.to_string(),
        };
        match text.char_indices().nth(MAX_VALUE_LENGTH) {
            Some((end, _)) => format!("{}…", text.get(..end).unwrap_or_default()),
            None => text,
        }
    };
    format!("{}: {} → {}", field.path, short(&field.before), short(&field.after))
}
