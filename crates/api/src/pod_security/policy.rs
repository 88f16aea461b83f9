//! Levels and versions of the standards, and the namespace labels that select them.

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::str::FromStr;

use serde::Deserialize;

use crate::field::{Errors, Path};

/// The prefix of all Pod Security labels.
pub const LABEL_PREFIX: &str = "pod-security.kubernetes.io/";
/// The label with the level that a namespace enforces.
pub const ENFORCE_LABEL: &str = "pod-security.kubernetes.io/enforce";

/// A level. Stricter levels compare as greater.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// Allows every pod.
    #[default]
    Privileged,
    /// Forbids known privilege escalations.
    Baseline,
    /// Also requires hardening, such as a user other than root.
    Restricted,
}

/// A level as one Kubernetes version defines it. Its text is like `baseline`, `baseline:latest` or `baseline:v1.30`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct Standard {
    /// The level.
    pub level: Level,
    /// The minor version of Kubernetes; `None` for the latest.
    pub minor: Option<u64>,
}

/// The standards of a namespace. The mode `audit` is absent, because Squall has no audit log.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Policy {
    /// Pods that violate this standard are rejected.
    pub enforce: Standard,
    /// Pods and pod templates that violate this standard cause a warning.
    pub warn: Standard,
}

impl Policy {
    /// Reads the labels of a namespace. As in Kubernetes, an invalid `enforce` level counts as `restricted`, and `warn`
    /// defaults to `enforce`.
    #[must_use]
    pub fn from_labels(labels: &BTreeMap<String, String>) -> Self {
        let label = |name: &str| labels.get(&format!("{LABEL_PREFIX}{name}"));
        let level = |name| label(name).map(|text| parse_level(text));
        let minor = |name| label(name).map(|text| parse_minor(text).unwrap_or_default());
        let enforced = level("enforce").unwrap_or(Ok(Level::Privileged));
        let enforce =
            Standard { level: enforced.unwrap_or(Level::Restricted), minor: minor("enforce-version").flatten() };
        let warn = match level("warn") {
            Some(level) => Standard { level: level.unwrap_or_default(), minor: minor("warn-version").flatten() },
            None => {
                Standard { level: enforced.unwrap_or_default(), minor: minor("warn-version").unwrap_or(enforce.minor) }
            }
        };
        Self { enforce, warn }
    }

    /// Returns the errors in the Pod Security labels of a namespace.
    #[must_use]
    pub fn label_errors(labels: &BTreeMap<String, String>) -> Errors {
        let mut errors = Errors::default();
        for name in ["enforce", "enforce-version", "audit", "audit-version", "warn", "warn-version"] {
            let Some((key, value)) = labels.get_key_value(&format!("{LABEL_PREFIX}{name}")) else { continue };
            let problem = if name.ends_with("-version") { parse_minor(value).err() } else { parse_level(value).err() };
            if let Some(problem) = problem {
                errors.invalid(&Path::new("metadata").child("labels").key(key), value, problem);
            }
        }
        errors
    }
}

impl Level {
    /// Returns the value of a label that selects this level.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Privileged => "privileged",
            Self::Baseline => "baseline",
            Self::Restricted => "restricted",
        }
    }
}

impl Display for Standard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.minor {
            Some(minor) => write!(f, "{}:v1.{minor}", self.level.as_str()),
            None => write!(f, "{}:latest", self.level.as_str()),
        }
    }
}

impl FromStr for Standard {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (level, version) = text.split_once(':').unwrap_or((text, "latest"));
        Ok(Self {
            level: parse_level(level).map_err(|problem| format!("the Pod Security level {level:?} {problem}"))?,
            minor: parse_minor(version).map_err(|problem| format!("the Pod Security version {version:?} {problem}"))?,
        })
    }
}

impl TryFrom<String> for Standard {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

fn parse_level(text: &str) -> Result<Level, &'static str> {
    let mut levels = [Level::Privileged, Level::Baseline, Level::Restricted].into_iter();
    levels.find(|level| level.as_str() == text).ok_or("must be one of privileged, baseline, restricted")
}

fn parse_minor(text: &str) -> Result<Option<u64>, &'static str> {
    if text == "latest" {
        return Ok(None);
    }
    let canonical = |digits: &str| digits.parse::<u64>().ok().filter(|minor| minor.to_string() == digits);
    text.strip_prefix("v1.").and_then(canonical).map(Some).ok_or(r#"must be "latest" or "v1.x""#)
}
