//! The steps of an arm. An arm is one of a scenario's concurrent step lists, and its steps run in order. Each kind of
//! step has a type that defines its YAML form.

use std::fmt::{self, Display};
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use squall_api::duration;

use super::client_steps::{Client, Program};
use super::command_line;
use super::condition::Condition;
use super::fault_step::{ChaosMesh, FaultStep};
use super::load::Load;
use super::node_steps::{AddNodes, Drain, RemoveNode};

/// The `squall` commands that change nothing.
const READ_ONLY_COMMANDS: [&str; 14] = [
    "api-resources",
    "api-versions",
    "auth",
    "describe",
    "diff",
    "events",
    "explain",
    "get",
    "logs",
    "top",
    "version",
    "wait",
    "watch",
    "why",
];

/// Returns the default timeout of a condition.
pub const fn within() -> Duration {
    Duration::from_secs(60)
}

/// Returns the default time for which an expectation must keep holding.
const fn stays() -> Duration {
    Duration::from_secs(2)
}

/// One step of an arm.
// The `form` module implements `Deserialize`.
#[expect(clippy::large_enum_variant, reason = "a scenario has few steps")]
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[serde(untagged)]
pub enum Step {
    /// Runs a `squall` command.
    Ctl(Ctl),
    /// Runs a user-provided program in the background.
    Run(Run),
    /// Applies objects that are inline in the scenario.
    Apply(Apply),
    /// Evicts the arm's pods from a node.
    Drain(Drain),
    /// Starts further nodes.
    AddNodes(AddNodes),
    /// Removes a node.
    RemoveNode(RemoveNode),
    /// Waits until a condition holds.
    Await(Await),
    /// Waits for a fixed time.
    Sleep(Sleep),
    /// Waits for the other arms.
    Barrier(Barrier),
    /// Starts sending requests to a Service.
    Load(StartLoad),
    /// Injects a fault, immediately or when it is triggered.
    Fault(Box<FaultStep>),
    /// Injects the experiments in a Chaos Mesh file.
    ChaosMesh(Box<ChaosMesh>),
    /// Lists the following writes in the report.
    Record(StartRecording),
    /// Heals a fault.
    Heal(Heal),
    /// Resumes a suspended command.
    Resume(Resume),
    /// Deploys and disrupts a whole application.
    Application(Application),
    /// Runs steps as one client.
    Client(Client),
    /// Runs a user's program in a sandbox.
    Program(Program),
}

/// Runs a `squall` command in the arm's namespace.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Ctl {
    /// The arguments of the command, without `squall`.
    #[serde(rename = "ctl", with = "command_line")]
    #[schemars(with = "String")]
    pub args: Vec<String>,
    /// Runs the command in the background under this name. Without a name, the step waits until the command exits.
    #[serde(rename = "as")]
    pub background: Option<String>,
    /// The accepted exit code.
    #[serde(default)]
    pub exit: Exit,
}

impl Ctl {
    /// Returns the command as a user would type it, starting with `squall`. The `Display` output of [`Step`] starts
    /// with `ctl` instead.
    #[must_use]
    pub fn command_line(&self) -> String {
        format!("squall {}", command_line::join(&self.args))
    }

    fn is_mutating(&self) -> bool {
        match self.args.as_slice() {
            [command, action, ..] if command == "rollout" => !matches!(action.as_str(), "status" | "history"),
            [command, ..] => !READ_ONLY_COMMANDS.contains(&command.as_str()),
            [] => false,
        }
    }
}

/// Runs a user-provided program, such as a controller, in the background. If a fault kills the program, healing the
/// fault restarts it.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Run {
    /// The program and its arguments.
    #[serde(rename = "run", with = "command_line")]
    #[schemars(with = "String")]
    pub args: Vec<String>,
    /// The name by which conditions and faults refer to the program.
    #[serde(rename = "as")]
    pub name: String,
    /// The ServiceAccount in the arm's namespace that the program authenticates as. Defaults to the admin user.
    #[serde(rename = "serviceAccount", default, skip_serializing_if = "Option::is_none")]
    pub service_account: Option<String>,
}

/// Applies objects that are inline in the scenario, with `squall apply`.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Apply {
    /// The objects.
    #[serde(rename = "apply")]
    pub objects: Objects,
    /// Runs the command in the background under this name.
    #[serde(rename = "as", default, skip_serializing_if = "Option::is_none")]
    pub background: Option<String>,
}

/// One object or a list of objects.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum Objects {
    /// Several objects.
    Many(Vec<serde_json::Map<String, Value>>),
    /// One object.
    One(serde_json::Map<String, Value>),
}

impl Objects {
    /// Iterates over the objects.
    pub fn iter(&self) -> impl Iterator<Item = &serde_json::Map<String, Value>> {
        match self {
            Self::Many(objects) => objects.iter(),
            Self::One(object) => std::slice::from_ref(object).iter(),
        }
    }
}

/// Waits until a condition holds.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Await {
    /// The condition to wait for.
    #[serde(rename = "await")]
    pub condition: Condition,
    /// The timeout.
    #[serde(default = "within", with = "duration")]
    #[schemars(with = "String")]
    pub within: Duration,
    /// Whether the arm continues after a timeout.
    #[serde(default, skip_serializing_if = "is_false")]
    pub optional: bool,
    /// Whether to give up on a rollout as soon as its pods are rejected, unschedulable or unable to start.
    #[serde(default, rename = "failFast", skip_serializing_if = "is_false")]
    pub fail_fast: bool,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_false(value: &bool) -> bool {
    !value
}

/// Waits until every other arm that has a barrier with this name has reached it or has finished.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Barrier {
    /// The name of the barrier.
    #[serde(rename = "barrier")]
    pub name: String,
}

/// Waits for a fixed time.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Sleep {
    /// The time to sleep.
    #[serde(rename = "sleep", with = "duration")]
    #[schemars(with = "String")]
    pub time: Duration,
}

/// Sends requests to a Service until the arm ends.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StartLoad {
    /// The requests.
    pub load: Load,
    /// The timeout for the Service's first response.
    #[serde(default = "within", with = "duration")]
    #[schemars(with = "String")]
    pub within: Duration,
}

/// Adds something to the report, from this step on.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StartRecording {
    /// What to record.
    pub record: Recording,
}

/// What a step can record.
#[derive(Debug, Clone, Copy, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Recording {
    /// The writes in the arm's namespace, as a fault names them in `at`.
    Writes,
    /// Only those of commands and programs.
    ClientWrites,
}

/// Heals a fault early.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Heal {
    /// The fault's name.
    #[serde(rename = "heal")]
    pub fault: String,
}

/// Resumes a background command that is suspended by SIGSTOP.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Resume {
    /// The command's name.
    #[serde(rename = "resume")]
    pub command: String,
}

/// Deploys and disrupts a whole application, as the checks `application` and `cold-start` of `squall test` do. The step
/// fails if the application does. It needs a simulation with four nodes.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Application {
    /// A file from `squall test --export`, relative to the scenario's directory.
    #[serde(rename = "application")]
    pub file: String,
}

/// The accepted exit code of a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Exit {
    /// Exit code 0.
    #[default]
    Success,
    /// Any exit code except 0.
    Failure,
    /// Any exit code.
    Any,
}

/// A condition that must hold at the end.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Expectation {
    /// The expected condition.
    #[serde(rename = "that")]
    pub condition: Condition,
    /// The timeout for the condition to become true.
    #[serde(default = "within", with = "duration")]
    #[schemars(with = "String")]
    pub within: Duration,
    /// How long the condition must keep holding.
    #[serde(default = "stays", with = "duration")]
    #[schemars(with = "String")]
    pub stays: Duration,
}

impl Step {
    /// Returns a `ctl` step for `line`, which is split at spaces.
    #[must_use]
    pub fn ctl(line: &str, exit: Exit) -> Self {
        Self::Ctl(Ctl { args: line.split(' ').map(str::to_owned).collect(), background: None, exit })
    }

    /// Returns a step that waits until `condition` holds.
    #[must_use]
    pub fn until(condition: Condition, within: Duration) -> Self {
        Self::Await(Await { condition, within, optional: false, fail_fast: false })
    }

    /// Returns a step that sleeps for `time`.
    #[must_use]
    pub fn sleep(time: Duration) -> Self {
        Self::Sleep(Sleep { time })
    }

    /// Returns a step that heals the named fault.
    #[must_use]
    pub fn heal(fault: &str) -> Self {
        Self::Heal(Heal { fault: fault.to_owned() })
    }

    /// Returns the conditions that the step waits for.
    #[must_use]
    pub fn conditions(&self) -> Vec<&Condition> {
        match self {
            Self::Await(step) => vec![&step.condition],
            other => other.fault().map(FaultStep::conditions).unwrap_or_default(),
        }
    }

    /// Returns whether the arm continues if the step times out.
    #[must_use]
    pub fn is_optional(&self) -> bool {
        match self {
            Self::Await(step) => step.optional,
            Self::Drain(step) => step.optional,
            _ => false,
        }
    }

    /// Returns whether the step is a user action that changes the cluster. A fault is not a user action.
    #[must_use]
    pub fn is_mutating(&self) -> bool {
        match self {
            Self::Ctl(step) => step.is_mutating(),
            Self::Run(_)
            | Self::Apply(_)
            | Self::Drain(_)
            | Self::AddNodes(_)
            | Self::RemoveNode(_)
            | Self::Application(_)
            | Self::Client(_)
            | Self::Program(_) => true,
            Self::Await(_)
            | Self::Sleep(_)
            | Self::Barrier(_)
            | Self::Load(_)
            | Self::Fault(_)
            | Self::ChaosMesh(_)
            | Self::Record(_)
            | Self::Heal(_)
            | Self::Resume(_) => false,
        }
    }

    /// Returns the fault that the step injects, if any.
    #[must_use]
    pub fn fault(&self) -> Option<&FaultStep> {
        if let Self::Fault(fault) = self { Some(fault) } else { None }
    }
}

impl Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ctl(step) => write!(f, "ctl {}", command_line::join(&step.args)),
            Self::Run(step) => write!(f, "run {}", command_line::join(&step.args)),
            Self::Apply(step) => {
                let text = |object: &serde_json::Map<String, Value>, path: &str| {
                    Value::Object(object.clone()).pointer(path).and_then(Value::as_str).unwrap_or("?").to_owned()
                };
                let named = |object| format!("{}/{}", text(object, "/kind"), text(object, "/metadata/name"));
                write!(f, "apply {}", step.objects.iter().map(named).collect::<Vec<_>>().join(", "))
            }
            Self::Drain(step) => write!(f, "drain {}", step.node),
            Self::AddNodes(step) => write!(f, "add {} nodes", step.count),
            Self::RemoveNode(step) => write!(f, "remove {}", step.node),
            Self::ChaosMesh(step) => write!(f, "the experiments in {}", step.file),
            Self::Record(_) => f.write_str("record writes"),
            Self::Await(step) => write!(f, "await {}", step.condition),
            Self::Sleep(step) => write!(f, "sleep {}", duration::format(step.time)),
            Self::Barrier(step) => write!(f, "barrier {}", step.name),
            Self::Load(step) => write!(f, "load of {}", step.load),
            Self::Fault(step) => write!(f, "fault {} ({})", step.name, step.fault),
            Self::Heal(step) => write!(f, "heal {}", step.fault),
            Self::Resume(step) => write!(f, "resume {}", step.command),
            Self::Application(step) => write!(f, "application {}", step.file),
            Self::Client(step) => f.write_str(&Vec::from_iter(step.steps.iter().map(Self::to_string)).join("; ")),
            Self::Program(step) => f.write_str(&command_line::join(&step.args)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_steps_that_change_the_cluster_are_mutating() {
        for (yaml, expected) in [
            ("ctl: create -f app.yaml", true),
            ("ctl: rollout undo deployment web", true),
            ("ctl: rollout status deployment web", false),
            ("ctl: get pods", false),
            ("drain: node-0", true),
            ("sleep: 1s", false),
            ("fault: {kill: raft-leader}", false),
        ] {
            let step: Step = squall_api::manifest::typed(yaml).unwrap();
            assert_eq!(step.is_mutating(), expected, "{yaml}");
        }
    }
}
