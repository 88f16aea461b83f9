//! The ways in which a run can end otherwise than it should, and the sentence for each.

use std::fmt::{self, Display};

use serde_json::json;
use squall_lab::objects::StaleEntry;
use squall_lab::objects::fields::OPAQUE;
use squall_why::masking::public_names;

use crate::services::ServiceName;

/// A longer value is not shown, and neither is one with several lines.
const MAX_VALUE_LEN: usize = 80;
/// A value of up to this length, such as `v2`, is no credential.
const MAX_TRIVIAL_LEN: usize = 3;
/// The mappings of labels and of quantities.
const PUBLIC_MAPPINGS: [&str; 5] = [".labels.", ".limits.", ".matchLabels.", ".requests.", ".selector."];

/// One thing that is wrong. The variants are in the order in which they are reported.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Difference {
    /// The state of a Helm release, which explains the other differences.
    Release {
        name: String,
        actual: String,
        expected: String,
    },
    /// A Service has no ready pod.
    Down(ServiceName),
    /// A Service has a ready pod with an image of the other version.
    Image(ServiceName, String),
    LeftOver(String),
    /// No counterpart of this Job has completed.
    WorkNotDone(String),
    Stale(StaleEntry),
    Missing(String),
    /// There are too many or too few objects with a made-up name.
    Count {
        name: String,
        actual: usize,
        expected: usize,
    },
    Value {
        name: String,
        path: String,
        actual: Option<String>,
        expected: Option<String>,
    },
    /// Two entries of Secrets should have the same random value.
    Unshared(String, String),
    /// A field whose value is new in every run should have changed.
    Unchanged {
        name: String,
        path: String,
    },
    /// Such a field should have kept its value.
    Changed {
        name: String,
        path: String,
    },
}

impl Difference {
    /// Returns whether a release is failed where it should be deployed, or the reverse. Neither state blocks an upgrade,
    /// so an update that is meant to fail may end in both.
    pub fn is_only_failure(&self) -> bool {
        let is_final = |state: &String| state == "failed" || state == "deployed";
        matches!(self, Self::Release { actual, expected, .. } if is_final(actual) && is_final(expected))
    }

    /// Returns whether an object that should exist has other contents.
    pub const fn is_of_value(&self) -> bool {
        matches!(self, Self::Value { .. } | Self::Unchanged { .. } | Self::Changed { .. })
    }
}

impl Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Release { name, actual, expected } => write!(f, "{name} is {actual}, not {expected}"),
            Self::Down(service) => write!(f, "service/{service} is down"),
            Self::Image(service, image) => write!(f, "service/{service} is served by {image}"),
            Self::LeftOver(name) => write!(f, "{name} is left over"),
            Self::WorkNotDone(name) => write!(f, "{name} has never completed"),
            Self::Stale(StaleEntry { workload, object, key }) => {
                write!(f, "{workload} runs with an older {key} of {object}")
            }
            Self::Missing(name) => write!(f, "{name} is missing"),
            Self::Count { name, actual, expected } => write!(f, "there are {actual} of {name}, not {expected}"),
            Self::Value { name, path, actual, expected } => match (actual, expected) {
                (Some(actual), Some(expected))
                    if kind(name) != "Secret" && is_shown(path, actual) && is_shown(path, expected) =>
                {
                    write!(f, "{name} has {path} {actual}, not {expected}")
                }
                (Some(_), Some(_)) => write!(f, "{name} has another {path}"),
                (None, _) => write!(f, "{name} lacks {path}"),
                (Some(_), None) => write!(f, "{name} still has {path}"),
            },
            Self::Unshared(one, other) => write!(f, "{one} no longer equals {other}"),
            Self::Unchanged { name, path } => write!(f, "{name} still has its old {path}"),
            Self::Changed { name, path } => write!(f, "{name} has lost its old {path}"),
        }
    }
}

/// Returns whether a report may show the value of a field. A client can derive any other text from a secret value, such as
/// a URL with an encoded password, and a sweep cannot see how it does that.
fn is_shown(path: &str, value: &str) -> bool {
    let key = path.rsplit('.').next().unwrap_or_default();
    let is_name = path.starts_with(".status")
        || PUBLIC_MAPPINGS.iter().any(|mapping| path.contains(mapping))
        || public_names(&json!({key: value})).iter().any(|name| name == value);
    let is_trivial = value.len() <= MAX_TRIVIAL_LEN || value.parse::<bool>().is_ok() || value.parse::<u16>().is_ok();
    let is_public = is_trivial || (is_name && !path.starts_with(".data."));
    is_public && value != OPAQUE && value.len() <= MAX_VALUE_LEN && !value.contains('\n')
}

/// Returns the kind in a name such as `Service default/web`.
pub fn kind(name: &str) -> &str {
    name.split(' ').next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_values_that_cannot_hold_a_password_are_shown() {
        for (path, value, is_expected) in [
            (".data.hook", "https://a.test/madeUp%2FValue", false),
            (".data.name", "MADEUP", false),
            (".data.pin", "48151623", false),
            (".metadata.annotations.sum", "9f86d081", false),
            (".spec.template.spec.containers.web.args.0", "--login=bWFkZVVw", false),
            (".spec.template.spec.containers.web.env.URL.value", "madeUp%2F", false),
            (".spec.template.spec.containers.web.image", "shop/web:1.27", true),
            (".spec.template.spec.containers.web.resources.limits.memory", "512Mi", true),
            (".metadata.labels.app.kubernetes.io/version", "1.27.0", true),
            (".spec.ports.http.port", "8080", true),
            (".spec.type", "NodePort", true),
            (".spec.paused", "true", true),
            (".status", "Succeeded", true),
        ] {
            let [actual, expected] = [value, "v2"].map(|text| Some(text.to_owned()));
            let text = Difference::Value { name: "Kind a/b".to_owned(), path: path.to_owned(), actual, expected };
            assert_eq!(text.to_string().contains(value), is_expected, "{text}");
        }
    }
}
