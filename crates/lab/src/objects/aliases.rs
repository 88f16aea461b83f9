//! Replaces the generated names, UIDs and addresses of a run, so that its objects can be matched with those of other runs.

use std::collections::HashMap;
use std::net::Ipv4Addr;

use serde_json::Value;

use super::Change;
use crate::tap::name_pattern;

/// The length of a UID and the maximum length of a name.
const UID_LEN: usize = 36;
const MAX_NAME_LEN: usize = 253;

/// Maps the generated names, UIDs and addresses of a run to aliases that are the same in every run.
#[derive(Default)]
pub struct Aliases {
    names: HashMap<String, String>,
    /// How the addresses in the cluster's `/16` start, such as `127.64.`.
    network: Option<String>,
    /// The schema of each custom kind, which tells the times in its status.
    schemas: HashMap<String, Value>,
}

impl Aliases {
    /// Returns the aliases of the objects that `changes` create. `is_invented` gets a kind and a name, and says whether
    /// a client has made that name up for this run.
    pub fn of(changes: &[Change], is_invented: impl Fn(&'static str, &str) -> bool) -> Self {
        let mut aliases = Self { network: changes.iter().find_map(network), ..Self::default() };
        aliases.schemas.extend(changes.iter().filter_map(schema));
        for change in changes.iter().filter(|change| change.is_new) {
            let name = change.meta("name");
            let mut alias = aliases.apply_to(&name_pattern(name, change.meta("generateName")));
            if !alias.contains('*') && is_invented(change.kind.info().kind, &alias) {
                alias = "*".to_owned();
            }
            aliases.names.extend((alias != name).then(|| (name.to_owned(), alias)));
            aliases.names.insert(change.meta("uid").to_owned(), "*".to_owned());
        }
        aliases
    }

    /// Returns a name for the object that is the same in every run, such as `Pod default/web-*`.
    pub fn object_name(&self, change: &Change) -> String {
        let qualified_name = [change.meta("namespace"), change.meta("name")].map(|name| self.apply_to(name)).join("/");
        format!("{} {}", change.kind.info().kind, qualified_name.trim_start_matches('/'))
    }

    /// Replaces the names, UIDs and addresses in `text` with their aliases. This includes a name at the start of a longer
    /// word, and a UID at the end of one.
    pub fn apply_to(&self, text: &str) -> String {
        match self.network.as_deref().filter(|network| text.contains(network)) {
            Some(network) => self.replace_names(&replace_addresses(text, network)),
            None => self.replace_names(text),
        }
    }

    /// Returns the schema of a custom kind, or else null.
    pub(super) fn schema_of(&self, kind: &str) -> &Value {
        static NONE: Value = Value::Null;
        self.schemas.get(kind).unwrap_or(&NONE)
    }

    fn replace_names(&self, text: &str) -> String {
        let is_separator = |character: char| !character.is_ascii_alphanumeric() && character != '-';
        let replaced = text.split_inclusive(is_separator).map(|piece| {
            let (word, separator) = piece.split_at(piece.trim_end_matches(is_separator).len());
            let ends =
                word.match_indices('-').map(|(end, _)| end).chain([word.len()]).filter(|end| *end <= MAX_NAME_LEN);
            let prefix_replaced = ends.rev().find_map(|end| Some(self.names.get(&word[..end])?.clone() + &word[end..]));
            let suffix_replaced = || {
                let (prefix, uid) = word.split_at(word.len().checked_sub(UID_LEN)?);
                Some(format!("{prefix}{}", self.names.get(uid)?))
            };
            prefix_replaced.filter(|_| !word.is_empty()).or_else(suffix_replaced).unwrap_or_else(|| word.to_owned())
                + separator
        });
        replaced.collect()
    }
}

/// Returns the start of the address that the cluster has given to a Service or a pod.
fn network(change: &Change) -> Option<String> {
    let address = match change.kind.info().kind {
        "Service" => &change.object["spec"]["clusterIP"],
        "Pod" => &change.object["status"]["podIP"],
        _ => return None,
    };
    let [first, second, ..] = address.as_str()?.parse::<Ipv4Addr>().ok()?.octets();
    Some(format!("{first}.{second}."))
}

/// Returns the kind that a CustomResourceDefinition defines, and the schema of its stored version.
fn schema(change: &Change) -> Option<(String, Value)> {
    let spec = (change.kind.info().kind == "CustomResourceDefinition").then(|| &change.object["spec"])?;
    let stored = spec["versions"].as_array()?.iter().find(|version| version["storage"] == true)?;
    Some((spec["names"]["kind"].as_str()?.to_owned(), stored["schema"]["openAPIV3Schema"].clone()))
}

fn replace_addresses(text: &str, network: &str) -> String {
    let is_separator = |character: char| !character.is_ascii_alphanumeric() && character != '.';
    let replaced = text.split_inclusive(is_separator).flat_map(|piece| {
        let (word, rest) = piece.split_at(piece.trim_end_matches(is_separator).trim_end_matches('.').len());
        [if word.starts_with(network) && word.parse::<Ipv4Addr>().is_ok() { "ADDRESS" } else { word }, rest]
    });
    replaced.collect()
}
