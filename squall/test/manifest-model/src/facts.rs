//! Facts: what the user states about an app, in annotations of its pod template or in the project file (`squall.yaml`).

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, de};
use serde_json::Value;
use squall_api::manifest;

use squall_api::names::image::process_path_and_tag;
pub use squall_workload::behavior::{ContainerRole, ReadyWhen, Shutdown};

use super::durations::{duration_schema, parse_duration, read_duration};
use super::requests::Traffic;

/// The signals with which a real program can be stopped.
pub const STOP_SIGNALS: [&str; 9] =
    ["SIGTERM", "SIGQUIT", "SIGINT", "SIGHUP", "SIGUSR1", "SIGUSR2", "SIGWINCH", "SIGABRT", "SIGKILL"];

/// Facts about an app. Squall assumes or infers the facts that you leave out.
#[derive(Debug, Clone, Default, PartialEq, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Facts {
    /// The real program that runs in the app's pods.
    #[serde(deserialize_with = "read_program")]
    #[schemars(schema_with = "program_schema", skip_serializing_if = "Option::is_none")]
    pub process: Option<Program>,
    /// The time until the app listens, such as `20s`. At most 30 minutes.
    #[serde(deserialize_with = "read_duration")]
    #[schemars(schema_with = "duration_schema", skip_serializing_if = "Option::is_none")]
    pub starts_in: Option<Duration>,
    /// How long a node takes to pull the app's image, such as `20s`. The default is 3 s.
    #[serde(deserialize_with = "read_duration")]
    #[schemars(schema_with = "duration_schema", skip_serializing_if = "Option::is_none")]
    pub pulls_in: Option<Duration>,
    /// How long a request takes, such as `50ms`. At most 30 minutes.
    #[serde(deserialize_with = "read_duration")]
    #[schemars(schema_with = "duration_schema", skip_serializing_if = "Option::is_none")]
    pub answers_in: Option<Duration>,
    /// What the app does on SIGTERM.
    pub on_sigterm: Option<Shutdown>,
    /// How long the app keeps serving after SIGTERM, such as `10s`. Implies `onSigterm: delay`.
    #[serde(deserialize_with = "read_duration")]
    #[schemars(schema_with = "duration_schema", skip_serializing_if = "Option::is_none")]
    pub shutdown_delay: Option<Duration>,
    /// Facts about single containers of the app's pods, by container name.
    pub containers: BTreeMap<String, ContainerFacts>,
    /// The requests that the app's users send.
    pub traffic: Traffic,
    /// The ingress controller or load balancer in front of the app.
    pub edge: squall_edge::Settings,
    /// The Services that the app's HTTP probes depend on, such as `db:5432`.
    pub probes_need: Vec<String>,
    /// Whether the app's Services carry user traffic.
    pub users: Option<bool>,
    /// Whether two of the app's pods must never run at once.
    pub singleton: Option<bool>,
    /// Whether the app is a database, a cache or a queue that you run but do not develop.
    pub data_store: Option<bool>,
    /// The directories of the main container whose files must outlive the pod.
    pub data_directories: Vec<String>,
    /// How long the longest task of a worker or a Job takes, such as `17m`. At most 30 minutes.
    #[serde(deserialize_with = "read_duration")]
    #[schemars(schema_with = "duration_schema", skip_serializing_if = "Option::is_none")]
    pub longest_task: Option<Duration>,
    /// What a pod needs to become ready.
    pub ready_when: Option<ReadyWhen>,
}

/// Facts about one container. They take precedence over the facts about its app.
#[derive(Debug, Clone, Default, PartialEq, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct ContainerFacts {
    /// The part that the container plays in serving a request.
    pub role: Option<ContainerRole>,
    /// What the container does on its stop signal.
    pub on_sigterm: Option<Shutdown>,
    /// How long the container keeps serving after its stop signal, such as `10s`. Implies `onSigterm: delay`.
    #[serde(deserialize_with = "read_duration")]
    #[schemars(schema_with = "duration_schema", skip_serializing_if = "Option::is_none")]
    pub shutdown_delay: Option<Duration>,
    /// The time until the container listens, such as `20s`. At most 30 minutes.
    #[serde(deserialize_with = "read_duration")]
    #[schemars(schema_with = "duration_schema", skip_serializing_if = "Option::is_none")]
    pub starts_in: Option<Duration>,
    /// Whether the container's image has a shell and a `sleep` program.
    pub shell: Option<bool>,
}

/// A real program that runs instead of a simulated container. It has the same fields as `process` in an image catalog.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Program {
    /// The entry point. Items may be strings or numbers.
    pub command: Vec<Value>,
    /// The arguments.
    #[serde(default)]
    pub args: Vec<Value>,
    /// The environment variables.
    #[serde(default)]
    pub env: BTreeMap<String, Value>,
    /// The working directory.
    pub workdir: Option<PathBuf>,
    /// Other files and directories that the program may read.
    #[serde(default)]
    pub files: Vec<PathBuf>,
    /// A directory with the root file system of an image.
    pub root: Option<PathBuf>,
    /// The signal that stops the program, such as `SIGQUIT`. The default is the stop signal of the container's image if
    /// Squall knows the image, and otherwise SIGTERM.
    #[serde(default, deserialize_with = "read_signal", skip_serializing_if = "Option::is_none")]
    pub stop_signal: Option<String>,
}

impl Program {
    /// Returns the program at `path`.
    #[must_use]
    pub fn from_path(path: &str) -> Self {
        Self { command: vec![path.trim().into()], ..Self::default() }
    }

    /// Returns the program for an image of the form `process:PATH[:TAG]`; `None` for any other image.
    #[must_use]
    pub fn from_image(image: &str) -> Option<Self> {
        process_path_and_tag(image).map(|(path, _)| Self::from_path(path))
    }

    /// Returns the path or the name of the executable.
    #[must_use]
    pub fn executable(&self) -> &str {
        self.command.first().and_then(Value::as_str).unwrap_or_default()
    }
}

impl Facts {
    /// Reads the annotations of a pod template.
    ///
    /// # Errors
    /// If a value is invalid. The message names the annotation.
    pub fn from_annotations(annotations: &BTreeMap<String, String>) -> Result<Self, String> {
        let mut facts = Self::default();
        for (key, value) in annotations {
            let Some(name) = key.strip_prefix("squall.dev/") else { continue };
            facts.set(name, value).map_err(|problem| format!("{key}: {problem}"))?;
        }
        Ok(facts)
    }

    fn set(&mut self, annotation: &str, text: &str) -> Result<(), String> {
        let boolean = || text.parse().map_err(|_| format!("{text:?} is neither true nor false"));
        let list = || text.split(',').map(str::trim).filter(|item| !item.is_empty()).map(str::to_owned).collect();
        match annotation {
            "process" if text.trim_start().starts_with('{') => self.process = Some(parse_yaml(text)?),
            "process" => self.process = Some(Program::from_path(text)),
            "starts-in" => self.starts_in = Some(parse_duration(text)?),
            "pulls-in" => self.pulls_in = Some(parse_duration(text)?),
            "answers-in" => self.answers_in = Some(parse_duration(text)?),
            "on-sigterm" => {
                let shutdown = Shutdown::deserialize(Value::from(text));
                let problem = |_| format!("{text:?} is none of immediate, finish, linger, delay, drain, ignore");
                self.on_sigterm = Some(shutdown.map_err(problem)?);
            }
            "shutdown-delay" => self.shutdown_delay = Some(parse_duration(text)?),
            "containers" => self.containers = parse_yaml(text)?,
            "traffic" => self.traffic = parse_yaml(text)?,
            "edge" if text.contains(':') => self.edge = parse_yaml(text)?,
            "edge" => {
                let profile = squall_edge::ProfileName::deserialize(Value::from(text.trim()));
                self.edge.profile = Some(profile.map_err(|problem| problem.to_string())?);
            }
            "probes-need" => self.probes_need = list(),
            "data-directories" => self.data_directories = list(),
            "longest-task" => self.longest_task = Some(parse_duration(text)?),
            "ready-when" => self.ready_when = Some(parse_yaml(text)?),
            "users" => self.users = Some(boolean()?),
            "singleton" => self.singleton = Some(boolean()?),
            "data-store" => self.data_store = Some(boolean()?),
            _ => {}
        }
        Ok(())
    }

    /// Returns these facts, with missing ones taken from `fallback`.
    #[must_use]
    pub fn or(self, fallback: Self) -> Self {
        let mut containers = fallback.containers;
        for (name, stated) in self.containers {
            let other = containers.remove(&name).unwrap_or_default();
            containers.insert(name, stated.or(&other));
        }
        Self {
            process: self.process.or(fallback.process),
            starts_in: self.starts_in.or(fallback.starts_in),
            pulls_in: self.pulls_in.or(fallback.pulls_in),
            answers_in: self.answers_in.or(fallback.answers_in),
            on_sigterm: self.on_sigterm.or(fallback.on_sigterm),
            shutdown_delay: self.shutdown_delay.or(fallback.shutdown_delay),
            containers,
            traffic: self.traffic.or(fallback.traffic),
            edge: self.edge.or(fallback.edge),
            probes_need: if self.probes_need.is_empty() { fallback.probes_need } else { self.probes_need },
            users: self.users.or(fallback.users),
            singleton: self.singleton.or(fallback.singleton),
            data_store: self.data_store.or(fallback.data_store),
            data_directories: Some(self.data_directories)
                .filter(|all| !all.is_empty())
                .unwrap_or(fallback.data_directories),
            longest_task: self.longest_task.or(fallback.longest_task),
            ready_when: self.ready_when.or(fallback.ready_when),
        }
    }
}

impl ContainerFacts {
    fn or(self, fallback: &Self) -> Self {
        Self {
            role: self.role.or(fallback.role),
            on_sigterm: self.on_sigterm.or(fallback.on_sigterm),
            shutdown_delay: self.shutdown_delay.or(fallback.shutdown_delay),
            starts_in: self.starts_in.or(fallback.starts_in),
            shell: self.shell.or(fallback.shell),
        }
    }
}

fn parse_yaml<T: DeserializeOwned>(text: &str) -> Result<T, String> {
    manifest::typed(text).map_err(|problem| problem.to_string())
}

fn read_signal<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    let name = String::deserialize(deserializer)?;
    if !STOP_SIGNALS.contains(&name.as_str()) {
        return Err(de::Error::custom(format!("{name:?} is none of {}", STOP_SIGNALS.join(", "))));
    }
    Ok(Some(name))
}

fn read_program<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Program>, D::Error> {
    match Value::deserialize(deserializer)? {
        Value::String(path) => Ok(Some(Program::from_path(&path))),
        fields => Program::deserialize(fields).map(Some).map_err(de::Error::custom),
    }
}

/// Returns the schema of the values that [`read_program`] accepts: a path, or a [`Program`].
fn program_schema(generator: &mut SchemaGenerator) -> Schema {
    json_schema!({"anyOf": [{"type": "string"}, generator.subschema_for::<Program>()]})
}

#[cfg(test)]
mod tests {
    use super::*;

    fn annotated(annotations: &[(&str, &str)]) -> Result<Facts, String> {
        Facts::from_annotations(
            &annotations.iter().map(|(key, value)| (format!("squall.dev/{key}"), (*value).into())).collect(),
        )
    }

    #[test]
    fn annotations_and_the_project_file_state_the_same_facts() {
        let annotations = [
            ("process", "./web"),
            ("starts-in", "20s"),
            ("answers-in", "50ms"),
            ("on-sigterm", "drain"),
            ("shutdown-delay", "8s"),
            ("containers", "{sql: {role: backend, startsIn: 3s, shell: false}}"),
            ("edge", "aws-alb"),
            ("probes-need", "db:5432, cache"),
            ("users", "false"),
            ("singleton", "true"),
            ("data-store", "false"),
        ];
        let file = "{process: ./web, startsIn: 20s, answersIn: 50ms, onSigterm: drain, probesNeed: ['db:5432', cache], \
                    users: false, singleton: true, shutdownDelay: 8s, edge: {profile: aws-alb}, \
                    dataStore: false, containers: {sql: {role: backend, startsIn: 3s, shell: false}}}";
        assert_eq!(annotated(&annotations).unwrap(), manifest::typed::<Facts>(file).unwrap());
        assert_eq!(annotated(&annotations).unwrap().starts_in, Some(Duration::from_secs(20)));
    }

    #[test]
    fn error_names_the_invalid_annotation() {
        for (key, value) in [
            ("on-sigterm", "die"),
            ("starts-in", "soon"),
            ("starts-in", "9h"),
            ("process", "{x: 1}"),
            ("containers", "{a: {role: boss}}"),
            ("edge", "moat"),
            ("process", "{command: [a], stopSignal: STOP}"),
        ] {
            assert!(annotated(&[(key, value)]).unwrap_err().starts_with(&format!("squall.dev/{key}: ")), "{value}");
        }
    }
}
