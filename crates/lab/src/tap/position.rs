//! The position of a request among those of a client, in words that mean the same in every run: `POST pods web-* #2`.

use std::fmt::{self, Display};
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use squall_process::faults::taps::{Call, Stage, Step};

/// The annotation by which a config map is the record of an election.
pub const LEADER: &str = "control-plane.alpha.kubernetes.io/leader";
/// The method of an event of a watch.
pub const EVENT: &str = "EVENT";
/// The methods, each with its verb.
const METHODS: [(&str, &str); 8] = [
    ("GET", "get"),
    ("LIST", "list"),
    ("WATCH", "watch"),
    ("POST", "create"),
    ("PUT", "update"),
    ("PATCH", "patch"),
    ("DELETE", "delete"),
    ("DELETE", "deletecollection"),
];

/// A request, or an event of a watch.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Position {
    /// `POST`, `LIST`, `EVENT`.
    pub method: String,
    /// `pods`, `boxes/status`.
    pub resource: String,
    /// The object's name, or its beginning with `*`; empty for any.
    pub name: String,
    /// Which of these it is, from 1 on; `None` for each.
    pub number: Option<usize>,
}

impl Position {
    /// Returns the position of a step, without its number.
    #[must_use]
    pub fn of(step: &Step) -> Option<Self> {
        let call = step.call.as_ref()?;
        let (method, name) = match (step.stage(), step.objects.first()) {
            (Stage::Event | Stage::Initial, Some(object)) => (EVENT, stem(&object.name, &beginning(&object.json))),
            _ => (METHODS.iter().find(|(_, verb)| *verb == call.verb)?.0, stem(&call.name, &beginning(&call.body))),
        };
        let resource = match call.subresource.as_str() {
            "" => call.plural.clone(),
            part => format!("{}/{part}", call.plural),
        };
        Some(Self { method: method.to_owned(), resource, name, number: None })
    }

    /// Whether another position is one of those that this one counts.
    #[must_use]
    pub fn counts(&self, other: &Self) -> bool {
        (&self.method, &self.resource) == (&other.method, &other.resource) && is_named(&self.name, &other.name)
    }
}

/// Whether a name is the wanted one, or begins as `web-*` says. Nothing wanted fits all.
pub(super) fn is_named(wanted: &str, name: &str) -> bool {
    match wanted.strip_suffix('*') {
        Some(beginning) => name.starts_with(beginning),
        None => wanted.is_empty() || wanted == name,
    }
}

/// Returns how the name of an object begins, if the server is to generate it.
fn beginning(json: &[u8]) -> String {
    let object: Value = serde_json::from_slice(json).unwrap_or_default();
    squall_api::manifest::meta(&object, "generateName").to_owned()
}

/// Returns the name of an object with `*` for what the server has added to its beginning, the `generateName`.
#[must_use]
pub fn stem(name: &str, beginning: &str) -> String {
    // The pods of a StatefulSet say how their names begin, too, and end with their numbers.
    let is_generated = |end: &str| end.len() == 5;
    match !beginning.is_empty() && (name.is_empty() || name.strip_prefix(beginning).is_some_and(is_generated)) {
        true => format!("{beginning}*"),
        false => name.to_owned(),
    }
}

/// Whether a request may change something.
#[must_use]
pub fn is_write(call: &Call) -> bool {
    !call.dry_run && !matches!(call.verb.as_str(), "get" | "list" | "watch")
}

/// Whether a request is about an election or an event. These come by the clock, so they would shift the positions of all others.
#[must_use]
pub fn is_bookkeeping(call: &Call) -> bool {
    is_election(call) || call.kind == "Event" && ["", "events.k8s.io"].contains(&call.group.as_str())
}

/// Whether a request is about a Lease, or writes the config map that older programs have for one.
#[must_use]
pub fn is_election(call: &Call) -> bool {
    match (call.group.as_str(), call.kind.as_str()) {
        ("coordination.k8s.io", "Lease") => true,
        ("", "ConfigMap") => String::from_utf8_lossy(&call.body).contains(LEADER),
        _ => false,
    }
}

impl Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.method, self.resource)?;
        if !self.name.is_empty() {
            write!(f, " {}", self.name)?;
        }
        self.number.map_or(Ok(()), |number| write!(f, " #{number}"))
    }
}

impl FromStr for Position {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wrong = || {
            let methods = "GET, LIST, WATCH, POST, PUT, PATCH, DELETE or EVENT";
            format!(
                "{text:?} is no request: write it like \"POST pods #2\" or \"PATCH boxes/status one\", with {methods}"
            )
        };
        let (rest, number) = match text.rsplit_once('#') {
            Some((rest, number)) => (rest, Some(number.trim().parse().ok().filter(|n| *n > 0).ok_or_else(wrong)?)),
            None => (text, None),
        };
        let (method, resource, name) = match rest.split_whitespace().collect::<Vec<_>>()[..] {
            [method, resource] => (method, resource, ""),
            [method, resource, name] => (method, resource, name),
            _ => return Err(wrong()),
        };
        let method = method.to_ascii_uppercase();
        let is_known = method == EVENT || METHODS.iter().any(|(known, _)| *known == method);
        is_known
            .then(|| Self { method, resource: resource.to_owned(), name: name.to_owned(), number })
            .ok_or_else(wrong)
    }
}

impl From<Position> for String {
    fn from(position: Position) -> Self {
        position.to_string()
    }
}

impl TryFrom<String> for Position {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_are_read_as_they_are_written() {
        for text in ["POST pods #2", "PATCH boxes/status one", "EVENT pods web-* #10", "LIST pods"] {
            assert_eq!(text.parse::<Position>().unwrap().to_string(), text);
        }
        for text in ["", "POST", "SEND pods", "POST pods #0", "POST pods #x", "POST pods a b"] {
            assert!(text.parse::<Position>().is_err(), "{text}");
        }
    }

    #[test]
    fn only_what_the_server_generates_is_left_out_of_a_name() {
        for (name, expected) in [("", "db-*"), ("db-x7k2p", "db-*"), ("db-0", "db-0"), ("other", "other")] {
            assert_eq!(stem(name, "db-"), expected);
        }
        assert_eq!(stem("db-x7k2p", &beginning(b"[]")), "db-x7k2p");
    }
}
