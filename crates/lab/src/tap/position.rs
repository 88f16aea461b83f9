//! Identifies a request among the requests of a client, in a form that is stable across runs. This form is called a
//! *position*. For example, `POST pods web-* #2` is the second creation of a pod whose name starts with `web-`.

use std::fmt::{self, Display};
use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use squall_api::names::SUFFIX_ALPHABET;
use squall_server::faults::taps::{Call, Stage, Step};

/// The annotation that marks a ConfigMap as a leader election record.
pub const LEADER_ANNOTATION: &str = "control-plane.alpha.kubernetes.io/leader";
/// The pseudo-method of a watch event.
pub const EVENT: &str = "EVENT";
/// Pairs of `(method in a position, RBAC verb)`.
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

/// Identifies a request or a watch event by its method, resource, name and occurrence, such as `POST pods web-* #2`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
pub struct Position {
    /// The method, such as `POST`, `LIST` or `EVENT`.
    pub method: String,
    /// The resource and optional subresource, such as `pods` or `boxes/status`.
    pub resource: String,
    /// The object's name, or a prefix followed by `*`. An empty name matches any object.
    pub name: String,
    /// The occurrence, counting from 1. `None` matches every occurrence.
    pub number: Option<usize>,
}

impl Position {
    /// Returns the position of an intercepted request or event. The occurrence number is left unset.
    #[must_use]
    pub fn of(step: &Step) -> Option<Self> {
        let call = step.call.as_ref()?;
        let (method, name) = match (step.stage(), step.objects.first()) {
            (Stage::Event | Stage::Initial, Some(object)) => {
                (EVENT, name_pattern(&object.name, &generate_name(&object.json)))
            }
            _ => (
                METHODS.iter().find(|(_, verb)| *verb == call.verb)?.0,
                name_pattern(&call.name, &generate_name(&call.body)),
            ),
        };
        let resource = match call.subresource.as_str() {
            "" => call.plural.clone(),
            part => format!("{}/{part}", call.plural),
        };
        Some(Self { method: method.to_owned(), resource, name, number: None })
    }

    /// Returns whether `other` matches this position, ignoring the occurrence number.
    #[must_use]
    pub fn matches(&self, other: &Self) -> bool {
        (&self.method, &self.resource) == (&other.method, &other.resource) && name_matches(&self.name, &other.name)
    }
}

/// Returns whether `name` equals `pattern` or matches a prefix pattern like `web-*`. An empty pattern matches any name.
pub(super) fn name_matches(pattern: &str, name: &str) -> bool {
    match pattern.strip_suffix('*') {
        Some(prefix) => name.starts_with(prefix),
        None => pattern.is_empty() || pattern == name,
    }
}

/// Replaces the hash and the random suffix at the end of a name by `?`. What remains is the name of the workload.
pub(super) fn without_generated_end(name: &str) -> String {
    let is_generated = |part: &str| part.len() >= 5 && part.bytes().all(|letter| SUFFIX_ALPHABET.contains(&letter));
    let mut start = name;
    while let Some((rest, _)) = start.rsplit_once('-').filter(|(_, end)| is_generated(end)) {
        start = rest;
    }
    if start == name { name.to_owned() } else { format!("{start}-?") }
}

/// Returns the `generateName` of an object in JSON.
fn generate_name(json: &[u8]) -> String {
    let object: Value = serde_json::from_slice(json).unwrap_or_default();
    squall_api::manifest::meta(&object, "generateName").to_owned()
}

/// Returns `name` with its server-generated suffix replaced by `*`. `prefix` is the object's `generateName`.
#[must_use]
pub fn name_pattern(name: &str, prefix: &str) -> String {
    // Only a 5-character suffix is random. StatefulSet pods also have a `generateName`, but their suffix is an ordinal,
    // which must be kept.
    let is_generated = |end: &str| end.len() == 5;
    match !prefix.is_empty() && (name.is_empty() || name.strip_prefix(prefix).is_some_and(is_generated)) {
        true => format!("{prefix}*"),
        false => name.to_owned(),
    }
}

/// Returns whether a request may change the store.
#[must_use]
pub fn is_write(call: &Call) -> bool {
    !call.dry_run && !matches!(call.verb.as_str(), "get" | "list" | "watch")
}

/// Returns whether a request concerns leader election or an Event. The number of such requests depends on timing.
/// Counting them would give the other requests different numbers in each run.
#[must_use]
pub fn is_bookkeeping(call: &Call) -> bool {
    is_election(call) || call.kind == "Event" && ["", "events.k8s.io"].contains(&call.group.as_str())
}

/// Returns whether a request concerns a Lease, or writes the ConfigMap that older programs use for leader election.
#[must_use]
pub fn is_election(call: &Call) -> bool {
    match (call.group.as_str(), call.kind.as_str()) {
        ("coordination.k8s.io", "Lease") => true,
        ("", "ConfigMap") => String::from_utf8_lossy(&call.body).contains(LEADER_ANNOTATION),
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
        let syntax_error = || {
            let methods = "GET, LIST, WATCH, POST, PUT, PATCH, DELETE or EVENT";
            format!(
                "{text:?} is not a valid request: expected a form like \"POST pods #2\" or \"PATCH boxes/status one\", \
                 with the method {methods}"
            )
        };
        let (rest, number) = match text.rsplit_once('#') {
            Some((rest, number)) => {
                (rest, Some(number.trim().parse().ok().filter(|n| *n > 0).ok_or_else(syntax_error)?))
            }
            None => (text, None),
        };
        let (method, resource, name) = match rest.split_whitespace().collect::<Vec<_>>()[..] {
            [method, resource] => (method, resource, ""),
            [method, resource, name] => (method, resource, name),
            _ => return Err(syntax_error()),
        };
        let method = method.to_ascii_uppercase();
        let is_known = method == EVENT || METHODS.iter().any(|(known, _)| *known == method);
        is_known
            .then(|| Self { method, resource: resource.to_owned(), name: name.to_owned(), number })
            .ok_or_else(syntax_error)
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
    fn position_round_trips_through_string() {
        for text in ["POST pods #2", "PATCH boxes/status one", "EVENT pods web-* #10", "LIST pods"] {
            assert_eq!(text.parse::<Position>().unwrap().to_string(), text);
        }
        for text in ["", "POST", "SEND pods", "POST pods #0", "POST pods #x", "POST pods a b"] {
            assert!(text.parse::<Position>().is_err(), "{text}");
        }
    }

    #[test]
    fn write_is_known_by_the_name_of_its_workload() {
        for (name, expected) in [
            ("web-5f6c788d68-x7k2p", "web-?"),
            ("web-5f6c788d68", "web-?"),
            ("web-api-x7k2p", "web-api-?"),
            ("httpd-x7k2p", "httpd-?"),
            ("db-0", "db-0"),
            ("web-check", "web-check"),
            ("", ""),
        ] {
            assert_eq!(without_generated_end(name), expected);
        }
    }

    #[test]
    fn name_pattern_replaces_only_generated_suffix() {
        for (name, expected) in [("", "db-*"), ("db-x7k2p", "db-*"), ("db-0", "db-0"), ("other", "other")] {
            assert_eq!(name_pattern(name, "db-"), expected);
        }
        assert_eq!(name_pattern("db-x7k2p", &generate_name(b"[]")), "db-x7k2p");
    }
}
