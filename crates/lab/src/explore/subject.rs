//! What is explored: a program, what it needs before it starts, and what users do then. It is also the form of a file.

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use squall_api::{duration, manifest};
use squall_cluster::Part;

use crate::scenario::{Expression, words};

/// The most steps, and the most nodes.
const MOST_STEPS: usize = 100;
const MOST_NODES: usize = 100;
/// The longest time that is waited for a program.
const LONGEST: Duration = Duration::from_secs(3_600);

/// A program under the lab.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Subject {
    /// The program with its arguments; nothing for Squall's own controllers.
    #[serde(with = "words")]
    pub run: Vec<String>,
    /// Variables that it gets.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, String>,
    /// The namespace of its kubeconfig, and of the steps.
    pub namespace: String,
    /// The service account whose rights it has, as `NAME` or `NAMESPACE/NAME`; without one, it may do everything.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service_account: Option<String>,
    /// The number of nodes.
    pub nodes: usize,
    /// The parts of the cluster whose place it takes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub without: Vec<Part>,
    /// What is done before it starts.
    pub before: Vec<Act>,
    /// What users do. Each step waits until everything rests.
    pub steps: Vec<Act>,
    /// So long without a change is rest.
    #[serde(with = "duration")]
    pub quiet: Duration,
    /// So long it may do nothing though something is left to do, as when it backs off.
    #[serde(with = "duration")]
    pub patience: Duration,
    /// What may differ from run to run, or stay in the end: `Secret`, `Box.status.attempts`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ignore: Vec<String>,
    /// The user's own rules.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rules: Vec<Rule>,
    /// The folder in which the program and the commands run.
    #[serde(skip)]
    pub folder: PathBuf,
    /// The numbers of the steps that are taken; `None` for all.
    #[serde(skip)]
    pub only: Option<Vec<usize>>,
}

/// Something that a user does.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(
    untagged,
    expecting = "expected a command of squall, like \"apply -f box.yaml\", or a list of objects to apply"
)]
pub enum Act {
    /// A command of `squall`, without that word.
    Command(#[serde(with = "words")] Vec<String>),
    /// Objects to apply.
    Objects(Vec<serde_json::Map<String, Value>>),
}

/// A rule in CEL.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Rule {
    /// Names it in reports.
    pub name: String,
    /// Holds after each change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub always: Option<Expression>,
    /// Holds whenever everything rests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_rest: Option<Expression>,
}

/// A part of a run, which ends when everything rests.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Scene<'a> {
    /// The program starts.
    Start,
    /// A user does something.
    Step(&'a Act),
    /// All that users have created is deleted.
    End,
}

impl Default for Subject {
    fn default() -> Self {
        Self {
            run: Vec::new(),
            env: BTreeMap::new(),
            namespace: "default".to_owned(),
            service_account: None,
            nodes: 3,
            without: Vec::new(),
            before: Vec::new(),
            steps: Vec::new(),
            quiet: Duration::from_secs(1),
            patience: Duration::from_secs(10),
            ignore: Vec::new(),
            rules: Vec::new(),
            folder: PathBuf::from("."),
            only: None,
        }
    }
}

impl Subject {
    /// Reads a file's text. The error names the file and the line.
    pub fn read(text: &str, file: &str) -> Result<Self, String> {
        manifest::typed(text).map_err(|mistake| mistake.in_file(file))
    }

    /// Adds a command that a user types.
    pub fn then(&mut self, line: &str) -> Result<(), String> {
        let words = shlex::split(line).ok_or_else(|| format!("unbalanced quotes in {line:?}"))?;
        self.steps.push(Act::Command(words));
        Ok(())
    }

    /// Refuses what cannot be played.
    pub fn check(&self) -> Result<(), String> {
        let is_empty = |act: &Act| matches!(act, Act::Command(words) if words.is_empty());
        let unknown = self.only.iter().flatten().find(|number| !(0..=self.steps.len()).contains(number));
        let idle = self.rules.iter().find(|rule| rule.always.is_none() && rule.at_rest.is_none());
        Err(match (unknown, idle) {
            (Some(number), _) => format!("there is no step {number}: there are {}", self.steps.len()),
            (_, Some(rule)) => format!("the rule {} says nothing: give it `always` or `atRest`", rule.name),
            _ if self.before.iter().chain(&self.steps).any(is_empty) => "a step is empty".to_owned(),
            _ if self.steps.len() > MOST_STEPS => format!("there may be {MOST_STEPS} steps at most"),
            _ if !(1..=MOST_NODES).contains(&self.nodes) => format!("there may be 1 to {MOST_NODES} nodes"),
            _ if self.quiet.is_zero() || self.patience < self.quiet.saturating_mul(2) || self.patience > LONGEST => {
                "quiet is more than 0, and patience is from twice that to 1h".to_owned()
            }
            _ if self.run.is_empty() && !self.without.is_empty() => "`run` names no program".to_owned(),
            _ => return Ok(()),
        })
    }

    /// Returns the scenes of a run with their numbers: 0 for the start, and those of the steps from 1 on.
    pub(super) fn scenes(&self) -> Vec<(usize, Scene<'_>)> {
        let is_taken = |(number, _): &(usize, Scene<'_>)| self.only.as_ref().is_none_or(|only| only.contains(number));
        let steps = (1..).zip(self.steps.iter().map(Scene::Step)).filter(is_taken);
        [(0, Scene::Start)].into_iter().chain(steps).chain([(self.end(), Scene::End)]).collect()
    }

    /// The number of the last scene.
    pub(super) const fn end(&self) -> usize {
        self.steps.len().saturating_add(1)
    }

    /// Says what happens in a scene.
    pub(super) fn title(&self, number: usize) -> String {
        match number.checked_sub(1).map(|place| self.steps.get(place)) {
            None => "the start".to_owned(),
            Some(Some(act)) => format!("step {number} ({act})"),
            Some(None) => "the end, where users delete all that they have created".to_owned(),
        }
    }

    /// The namespace and the name of its service account.
    pub(super) fn account(&self) -> Option<(&str, &str)> {
        self.service_account.as_deref().map(|name| name.split_once('/').unwrap_or((&self.namespace, name)))
    }

    /// The user that the program is.
    pub(super) fn user(&self) -> String {
        match self.account() {
            _ if self.run.is_empty() => "system:kube-controller-manager".to_owned(),
            Some((namespace, name)) => format!("system:serviceaccount:{namespace}:{name}"),
            None => "explored".to_owned(),
        }
    }

    /// Names the program.
    pub(super) fn name(&self) -> String {
        if self.run.is_empty() { "Squall's own controllers".to_owned() } else { words::join(&self.run) }
    }
}

impl Display for Act {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Command(line) => f.write_str(&words::join(line)),
            Self::Objects(objects) => {
                f.write_str("apply")?;
                objects.iter().try_for_each(|object| {
                    let object = Value::Object(object.clone());
                    write!(f, " {}/{}", object["kind"].as_str().unwrap_or_default(), manifest::meta(&object, "name"))
                })
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_read_or_refused_with_its_reason() {
        let read = |text: &str| Subject::read(text, "e.yaml").and_then(|subject| subject.check().map(|()| subject));
        let subject = read("run: ./op 'a b'\nsteps: [apply -f a.yaml, [{kind: Box, metadata: {name: one}}]]").unwrap();
        assert_eq!(subject.run, ["./op", "a b"]);
        assert_eq!([1, 2].map(|step| subject.title(step)), ["step 1 (apply -f a.yaml)", "step 2 (apply Box/one)"]);
        let some = Subject { only: Some(vec![2]), ..subject };
        assert_eq!(some.scenes().iter().map(|(number, _)| *number).collect::<Vec<_>>(), [0, 2, 3]);
        for (text, expected) in [
            ("run: a\nstep: []", "e.yaml:2"),
            ("steps: [{ctl: get pods}]", "a command of squall"),
            ("steps: ['']", "empty"),
            ("quiet: 20s", "patience"),
            ("rules: [{name: a}]", "says nothing"),
            ("rules: [{name: a, always: '1 +'}]", "Syntax error"),
            ("rules: [{name: a, atRest: 'size(objects)'}]", "not true or false"),
        ] {
            assert!(read(text).unwrap_err().contains(expected), "{text}: {:?}", read(text));
        }
    }
}
