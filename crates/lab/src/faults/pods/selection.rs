//! Names the victims of a fault on pods:
//!
//! ```text
//! [AMOUNT of] [existing] pods|pod/NAME|KIND/NAME [revision R] [in NAMESPACE] [on NODE] [container NAME] [with SELECTOR]
//! ```

use std::fmt::{self, Display};
use std::str::FromStr;

use fastrand::Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_api::Kind;
use squall_api::labels::Selector;

const KINDS_WITH_REVISIONS: [&str; 3] = ["Deployment", "StatefulSet", "DaemonSet"];
const OTHER_KINDS: [&str; 3] = ["ReplicaSet", "ReplicationController", "Job"];

/// Pods, such as `pod/web-0`, `1 of deployment/web revision new` or `50% of pods with app=web`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
pub struct Pods {
    /// How many of the matching pods are victims.
    pub amount: Amount,
    /// Whether the victims are chosen only once, instead of following new pods.
    pub is_fixed: bool,
    /// The pods that the other fields narrow down.
    pub source: Source,
    /// The revision of the workload.
    pub revision: Option<Revision>,
    /// If empty, the namespace of the command or the arm.
    pub namespaces: Vec<String>,
    /// If empty, any node.
    pub nodes: Vec<String>,
    /// If empty, all running containers.
    pub containers: Vec<String>,
    /// A label selector.
    pub labels: String,
}

/// How many pods are victims. Percentages are rounded up.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Amount {
    #[default]
    All,
    Count(usize),
    Percent(u8),
    /// A random percentage from 0 to this one.
    UpToPercent(u8),
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Source {
    #[default]
    Any,
    Named(Vec<String>),
    Workload(Kind, String),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Revision {
    /// As in `rollout history`.
    Number(i64),
    /// The highest revision at any time.
    New,
    /// All others.
    Old,
}

impl Pods {
    /// Returns whether `text` is meant to name pods, and not members.
    #[must_use]
    pub fn is_meant_by(text: &str) -> bool {
        text.contains('/') || text.split_whitespace().any(|word| word == "pods")
    }

    /// Generates victims for a random run.
    pub fn generate(random: &mut Rng) -> Self {
        let amounts = [Amount::All, Amount::Count(1), Amount::Percent(50)];
        Self { amount: amounts[random.usize(..amounts.len())], is_fixed: random.bool(), ..Self::default() }
    }

    fn parse(text: &str) -> Result<Self, String> {
        let (head, labels) = text.split_once(" with ").unwrap_or((text, ""));
        Selector::parse(labels)?;
        let words: Vec<&str> = head.split_whitespace().collect();
        let (amount, words) = match &words[..] {
            ["up", "to", share, "of", rest @ ..] => (Amount::UpToPercent(percentage(share)?), rest),
            [amount, "of", rest @ ..] => (amount.parse()?, rest),
            rest => (Amount::All, rest),
        };
        let rest = words.strip_prefix(&["existing"]);
        let (source, filters) = rest.unwrap_or(words).split_first().ok_or("no pods are named")?;
        let labels = labels.trim().to_owned();
        let mut pods = Self { amount, is_fixed: rest.is_some(), source: source.parse()?, labels, ..Self::default() };
        let has_revisions =
            matches!(&pods.source, Source::Workload(kind, _) if KINDS_WITH_REVISIONS.contains(&kind.info().kind));
        for filter in filters.chunks(2) {
            match filter {
                ["revision", revision] if has_revisions => pods.revision = Some(revision.parse()?),
                ["revision", _] => {
                    return Err("only a Deployment, a StatefulSet or a DaemonSet has revisions".to_owned());
                }
                ["in", list] => pods.namespaces.extend(names(list)?),
                ["on", list] => pods.nodes.extend(names(list)?),
                ["container", list] => pods.containers.extend(names(list)?),
                other => {
                    return Err(format!(
                        "expected revision, in, on, container or with, and its value, at {:?}",
                        other.join(" ")
                    ));
                }
            }
        }
        Ok(pods)
    }
}

fn names(list: &str) -> Result<Vec<String>, String> {
    let name = |name: &str| if name.is_empty() { Err("a name is empty".to_owned()) } else { Ok(name.to_owned()) };
    list.split(',').map(name).collect()
}

fn percentage(text: &str) -> Result<u8, String> {
    let number = text.strip_suffix('%').and_then(|number| number.parse().ok());
    number.filter(|number| (1..=100).contains(number)).ok_or_else(|| format!("{text} is not between 1% and 100%"))
}

impl FromStr for Amount {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match (text, text.parse()) {
            ("all", _) => Ok(Self::All),
            ("one", _) => Ok(Self::Count(1)),
            (_, Ok(count @ 1..)) => Ok(Self::Count(count)),
            _ if text.ends_with('%') => percentage(text).map(Self::Percent),
            _ => Err(format!("{text:?} is neither a positive number nor a percentage")),
        }
    }
}

impl FromStr for Source {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let is_workload = |kind: Kind| [KINDS_WITH_REVISIONS, OTHER_KINDS].as_flattened().contains(&kind.info().kind);
        match text.split_once('/').map(|(kind, name)| (Kind::from_user_name(kind), name)) {
            None if text == "pods" => Ok(Self::Any),
            Some((Some(Kind::Pod), list)) => names(list).map(Self::Named),
            Some((Some(kind), name)) if is_workload(kind) && !name.is_empty() => {
                Ok(Self::Workload(kind, name.to_owned()))
            }
            _ => Err(format!("expected pods, pod/NAME or a workload such as deployment/NAME, not {text:?}")),
        }
    }
}

impl FromStr for Revision {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match (text, text.parse()) {
            ("new", _) => Ok(Self::New),
            ("old", _) => Ok(Self::Old),
            (_, Ok(number @ 1..)) => Ok(Self::Number(number)),
            _ => Err(format!("a revision is a positive number, new or old, not {text:?}")),
        }
    }
}

impl FromStr for Pods {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Self::parse(text).map_err(|problem| format!("invalid pods {text:?}: {problem}"))
    }
}

impl Display for Pods {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.amount {
            Amount::All => {}
            Amount::Count(count) => write!(f, "{count} of ")?,
            Amount::Percent(share) => write!(f, "{share}% of ")?,
            Amount::UpToPercent(share) => write!(f, "up to {share}% of ")?,
        }
        f.write_str(if self.is_fixed { "existing " } else { "" })?;
        match &self.source {
            Source::Any => f.write_str("pods")?,
            Source::Named(names) => write!(f, "pod/{}", names.join(","))?,
            Source::Workload(kind, name) => write!(f, "{}/{name}", kind.info().singular)?,
        }
        match self.revision {
            None => {}
            Some(Revision::Number(number)) => write!(f, " revision {number}")?,
            Some(Revision::New) => f.write_str(" revision new")?,
            Some(Revision::Old) => f.write_str(" revision old")?,
        }
        let lists = [("in", &self.namespaces), ("on", &self.nodes), ("container", &self.containers)];
        for (word, names) in lists.into_iter().filter(|(_, names)| !names.is_empty()) {
            write!(f, " {word} {}", names.join(","))?;
        }
        if self.labels.is_empty() { Ok(()) } else { write!(f, " with {}", self.labels) }
    }
}

impl From<Pods> for String {
    fn from(pods: Pods) -> Self {
        pods.to_string()
    }
}

impl TryFrom<String> for Pods {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_combination_is_printed_as_it_was_written() {
        for amount in ["", "2 of ", "50% of existing ", "up to 10% of "] {
            for source in ["pods", "pod/a,b", "job/in", "deployment/web revision 2", "statefulset/db revision old"] {
                for filters in ["", " in a,b", " on node-1 container app", " with a in (b, c),!d"] {
                    let text = format!("{amount}{source}{filters}");
                    assert!(Pods::is_meant_by(&text));
                    assert_eq!(text.parse::<Pods>().unwrap().to_string(), text);
                }
            }
        }
        assert_eq!("one of deploy/web".parse::<Pods>(), "1 of deployment/web".parse());
    }

    #[test]
    fn mistakes_are_named() {
        for (text, problem) in [
            ("0 of pods", "positive number"),
            ("101% of pods", "between 1% and 100%"),
            ("2 of", "no pods"),
            ("service/web", "a workload"),
            ("pod/", "empty"),
            ("job/a revision 1", "has revisions"),
            ("deploy/a revision next", "new or old"),
            ("pods on", "its value"),
            ("pods with a in", "invalid pods"),
        ] {
            let error = text.parse::<Pods>().unwrap_err();
            assert!(error.contains(problem), "{error}");
        }
    }
}
