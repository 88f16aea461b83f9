//! The project to explore: a controller, its setup, and the steps that users take. This is the schema of
//! `explore.yaml`.

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::num::NonZeroU16;
use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use squall_api::{duration, manifest};
use squall_cluster::{Part, SandboxFlags, refuse_other_clusters};
use squall_lab::scenario::{Expression, command_line};

#[cfg(test)]
use crate::schema;

/// Placeholders in the controller's arguments and environment: a free port, and the directory of its certificate.
pub const PORT_VARIABLE: &str = "$WEBHOOK_PORT";
pub const CERT_DIR_VARIABLE: &str = "$WEBHOOK_CERT_DIR";
/// The port on which controller-runtime serves webhooks.
const DEFAULT_WEBHOOK_PORT: u16 = 9443;
/// Program names that a step's command may start with. They are stripped from the command line.
pub const COMMAND_PREFIXES: [&str; 2] = ["squall", "kubectl"];
/// The maximum numbers of steps and nodes.
const MAX_STEPS: usize = 100;
const MAX_NODES: usize = 100;
const MAX_IDLE_TIMEOUT: Duration = Duration::from_secs(3_600);

/// The configuration of a controller under test.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Project {
    /// The controller's command line. If empty, Squall's built-in controllers are tested.
    #[serde(with = "command_line")]
    #[cfg_attr(test, schemars(with = "String"))]
    pub run: Vec<String>,
    /// The controller's environment variables.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    #[cfg_attr(test, schemars(with = "BTreeMap<String, schema::Scalar>"))]
    pub env: BTreeMap<String, String>,
    /// The default namespace of the controller's kubeconfig and of the steps.
    pub namespace: String,
    /// The controller's ServiceAccount, as `NAME` or `NAMESPACE/NAME`. Without one, the controller has admin
    /// permissions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service_account: Option<String>,
    /// The number of nodes.
    #[cfg_attr(test, schemars(range(min = 1, max = MAX_NODES)))]
    pub nodes: usize,
    /// The built-in cluster components that are disabled because the controller replaces them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(test, schemars(with = "Vec<schema::Component>"))]
    pub without: Vec<Part>,
    /// The setup actions that run before the controller starts.
    pub before: Vec<UserAction>,
    /// The user actions. After each step, the run waits until the cluster has settled.
    #[cfg_attr(test, schemars(length(max = MAX_STEPS)))]
    pub steps: Vec<UserAction>,
    /// The cluster counts as settled after this long without a change.
    #[serde(rename = "settleTime", with = "duration")]
    #[cfg_attr(test, schemars(with = "schema::Duration"))]
    pub settle_time: Duration,
    /// How long the controller may be idle while work remains, for example during a backoff.
    #[serde(rename = "idleTimeout", with = "duration")]
    #[cfg_attr(test, schemars(with = "schema::Duration"))]
    pub idle_timeout: Duration,
    /// Kinds and fields to exclude from the checks, such as `Secret` or `Box.status.attempts`. They may differ between
    /// runs, and such objects may remain after the cleanup.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ignore: Vec<String>,
    /// User-defined rules.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rules: Vec<Rule>,
    /// The files with the controller's webhook configurations and CRD conversion patches. The default is Kubebuilder's
    /// files. An empty list disables the webhooks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub webhooks: Option<Vec<String>>,
    /// The port on which the controller serves webhooks, unless it is given `$WEBHOOK_PORT`. The default is 9443.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub webhook_port: Option<NonZeroU16>,
    /// The objects in the webhook files, or `None` unless the controller is known to serve webhooks.
    #[serde(skip)]
    pub served_webhooks: Option<Vec<Value>>,
    /// The working directory of the controller and the commands.
    #[serde(skip)]
    pub dir: PathBuf,
    /// The numbers of the steps to run, or `None` for all steps.
    #[serde(skip)]
    pub only: Option<Vec<usize>>,
    /// Whether the controller keeps the network of the host. Only the command line can allow that.
    #[serde(skip)]
    pub sandbox: SandboxFlags,
}

/// A user action.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(untagged, expecting = "expected a squall command, like \"apply -f box.yaml\", or a list of objects to apply")]
pub enum UserAction {
    /// The arguments of a `squall` command.
    Command(
        #[serde(with = "command_line")]
        #[cfg_attr(test, schemars(with = "String"))]
        Vec<String>,
    ),
    /// Objects to apply.
    Objects(Vec<serde_json::Map<String, Value>>),
}

/// A user-defined rule in CEL.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[cfg_attr(test, schemars(transform = schema::complete_rule))]
pub struct Rule {
    /// The name of the rule in reports.
    pub name: String,
    /// An expression that must hold after every change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "Option<String>"))]
    pub always: Option<Expression>,
    /// An expression that must hold whenever the cluster has settled.
    #[serde(rename = "whenSettled", default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, schemars(with = "Option<String>"))]
    pub when_settled: Option<Expression>,
}

/// A part of a run that ends when the cluster has settled.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Phase<'a> {
    /// The controller starts.
    Start,
    /// A user action runs.
    Step(&'a UserAction),
    /// All objects that users created are deleted.
    End,
}

impl Default for Project {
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
            settle_time: Duration::from_secs(1),
            idle_timeout: Duration::from_secs(10),
            ignore: Vec::new(),
            rules: Vec::new(),
            webhooks: None,
            webhook_port: None,
            served_webhooks: None,
            dir: PathBuf::from("."),
            only: None,
            sandbox: SandboxFlags::default(),
        }
    }
}

impl Project {
    /// Parses the contents of a project file. The error includes the file name and line.
    pub fn read(text: &str, file: &str) -> Result<Self, String> {
        manifest::typed(text).map_err(|error| error.in_file(file))
    }

    /// Appends a step that runs the command `line`.
    pub fn add_step(&mut self, line: &str) -> Result<(), String> {
        let args = shlex::split(line).ok_or_else(|| format!("unbalanced quotes in {line:?}"))?;
        self.steps.push(UserAction::Command(args));
        Ok(())
    }

    /// Validates the project.
    pub fn validate(&self) -> Result<(), String> {
        let words = Vec::from_iter(self.run.iter().chain(self.env.values()).cloned());
        refuse_other_clusters(&words, &self.dir).map_err(|error| error.to_string())?;
        let is_empty = |action: &UserAction| matches!(action, UserAction::Command(args) if args.is_empty());
        let unknown = self.only.iter().flatten().find(|number| !(0..=self.steps.len()).contains(number));
        let empty_rule = self.rules.iter().find(|rule| rule.always.is_none() && rule.when_settled.is_none());
        Err(match (unknown, empty_rule) {
            (Some(number), _) => format!("step {number} does not exist: the number of steps is {}", self.steps.len()),
            (_, Some(rule)) => format!("rule {} has no expression: set `always` or `whenSettled`", rule.name),
            _ if self.before.iter().chain(&self.steps).any(is_empty) => "a step is empty".to_owned(),
            _ if self.steps.len() > MAX_STEPS => format!("at most {MAX_STEPS} steps are allowed"),
            _ if !(1..=MAX_NODES).contains(&self.nodes) => format!("`nodes` must be between 1 and {MAX_NODES}"),
            _ if self.settle_time.is_zero()
                || self.idle_timeout < self.settle_time.saturating_mul(2)
                || self.idle_timeout > MAX_IDLE_TIMEOUT =>
            {
                "`settleTime` must be positive, and `idleTimeout` must be between twice `settleTime` and 1h".to_owned()
            }
            _ if self.run.is_empty() && !self.without.is_empty() => {
                "`without` requires a controller command in `run`".to_owned()
            }
            _ => return Ok(()),
        })
    }

    /// Returns the phases of a run with their numbers. The controller's startup is phase 0, the steps count from 1, and
    /// the cleanup comes last.
    pub(super) fn phases(&self) -> Vec<(usize, Phase<'_>)> {
        let is_selected =
            |(number, _): &(usize, Phase<'_>)| self.only.as_ref().is_none_or(|only| only.contains(number));
        let steps = (1..).zip(self.steps.iter().map(Phase::Step)).filter(is_selected);
        [(0, Phase::Start)].into_iter().chain(steps).chain([(self.final_phase(), Phase::End)]).collect()
    }

    /// Returns the number of the final phase.
    pub(super) const fn final_phase(&self) -> usize {
        self.steps.len().saturating_add(1)
    }

    /// Describes phase `number` for a report.
    pub(super) fn title(&self, number: usize) -> String {
        match number.checked_sub(1).map(|index| self.steps.get(index)) {
            None => "startup".to_owned(),
            Some(Some(action)) => format!("step {number} ({action})"),
            Some(None) => "the final cleanup (all user objects are deleted)".to_owned(),
        }
    }

    /// Returns the namespace and name of the controller's ServiceAccount.
    pub(super) fn account(&self) -> Option<(&str, &str)> {
        self.service_account.as_deref().map(|name| name.split_once('/').unwrap_or((&self.namespace, name)))
    }

    /// Returns the user name under which the controller authenticates.
    pub(super) fn user(&self) -> String {
        match self.account() {
            _ if self.run.is_empty() => "system:kube-controller-manager".to_owned(),
            Some((namespace, name)) => format!("system:serviceaccount:{namespace}:{name}"),
            None => "explored".to_owned(),
        }
    }

    /// Returns whether the controller's arguments or environment contain the placeholder `variable`.
    pub(super) fn uses(&self, variable: &str) -> bool {
        self.run.iter().chain(self.env.values()).any(|text| text.contains(variable))
    }

    /// Returns the controller's webhook port, or `None` if each instance is given its own port.
    pub(super) fn fixed_webhook_port(&self) -> Option<u16> {
        (!self.uses(PORT_VARIABLE)).then(|| self.webhook_port.map_or(DEFAULT_WEBHOOK_PORT, NonZeroU16::get))
    }

    /// Returns the advice for a controller that may have failed because it cannot reach other servers.
    pub(super) fn isolation_hint(&self) -> String {
        let hint = squall_cluster::isolation_hint(self.sandbox).filter(|_| !self.run.is_empty());
        hint.map(|hint| format!("\nhint: {hint}")).unwrap_or_default()
    }

    /// Returns the controller's name for messages.
    pub(super) fn name(&self) -> String {
        if self.run.is_empty() { "Squall's built-in controllers".to_owned() } else { command_line::join(&self.run) }
    }
}

impl UserAction {
    /// Returns whether the action is a client-side `apply`.
    pub(super) fn is_apply(&self) -> bool {
        let Self::Command(line) = self else { return true };
        line.iter().find(|word| !COMMAND_PREFIXES.contains(&word.as_str())).is_some_and(|word| word == "apply")
            && !line.iter().any(|word| word.starts_with("--server-side"))
    }
}

impl Display for UserAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Command(line) => f.write_str(&command_line::join(line)),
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
    fn read_parses_valid_file_and_explains_invalid_ones() {
        let read = |text: &str| Project::read(text, "e.yaml").and_then(|project| project.validate().map(|()| project));
        let project = read("run: ./op 'a b'\nsteps: [apply -f a.yaml, [{kind: Box, metadata: {name: one}}]]").unwrap();
        assert_eq!(project.run, ["./op", "a b"]);
        assert_eq!([1, 2].map(|step| project.title(step)), ["step 1 (apply -f a.yaml)", "step 2 (apply Box/one)"]);
        let selected = Project { only: Some(vec![2]), ..project };
        assert_eq!(selected.phases().iter().map(|(number, _)| *number).collect::<Vec<_>>(), [0, 2, 3]);
        for (text, expected) in [
            ("run: a\nstep: []", "e.yaml:2"),
            ("steps: [{ctl: get pods}]", "a squall command"),
            ("steps: ['']", "empty"),
            ("settleTime: 20s", "twice `settleTime`"),
            ("idleTimeout: 2h", "twice `settleTime`"),
            ("rules: [{name: a}]", "has no expression"),
            ("rules: [{name: a, always: '1 +'}]", "Syntax error"),
            ("rules: [{name: a, whenSettled: 'size(objects)'}]", "not true or false"),
        ] {
            assert!(read(text).unwrap_err().contains(expected), "{text}: {:?}", read(text));
        }
    }

    #[test]
    fn env_accepts_unquoted_scalars() {
        let project = Project::read("env: {WORKERS: 2, DEBUG: true}", "e.yaml").unwrap();
        assert_eq!([&project.env["WORKERS"], &project.env["DEBUG"]], ["2", "true"]);
    }

    #[test]
    fn json_schema_is_current() {
        let schema = schema::generate::<Project>("explore.yaml", schemars::generate::Contract::Deserialize);
        for key in ["settleTime", "idleTimeout"] {
            assert_eq!(schema["properties"][key]["$ref"], "#/$defs/Duration", "{key}");
        }
        assert!(schema["properties"]["dir"].is_null());
        expect_test::expect_file![schema::path("explore.json")].assert_eq(&format!("{schema:#}\n"));
    }
}
