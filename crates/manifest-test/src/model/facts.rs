//! Facts: what the user states about an app, in annotations of its pod template or in the project file (`squall.yaml`).

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, de};
use serde_json::Value;
use squall_api::{duration, manifest};

/// The prefix of an image name that refers to a real program on the host, for example `process:./web`.
pub const PROCESS_IMAGE: &str = "process:";
/// The maximum duration in a fact.
const MAX_DURATION: Duration = Duration::from_secs(30 * 60);

/// Facts about an app. Squall assumes or infers what is absent.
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
    /// How long a request takes, such as `50ms`. At most 30 minutes.
    #[serde(deserialize_with = "read_duration")]
    #[schemars(schema_with = "duration_schema", skip_serializing_if = "Option::is_none")]
    pub answers_in: Option<Duration>,
    /// What the app does on SIGTERM.
    pub on_sigterm: Option<Shutdown>,
    /// The Services that the app's HTTP probes depend on, such as `db:5432`.
    pub probes_need: Vec<String>,
    /// Whether the app's Services carry user traffic.
    pub users: Option<bool>,
    /// Whether two of the app's pods must never run at once.
    pub singleton: Option<bool>,
}

/// What an app does on SIGTERM.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Shutdown {
    /// The app exits immediately.
    Immediate,
    /// The app serves until no new requests arrive.
    Drain,
    /// The app runs until it is killed.
    Ignore,
}

/// A real program, with the same fields as `process` in an image catalog.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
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
}

impl Program {
    /// Returns the program at a path.
    #[must_use]
    pub fn from_path(path: &str) -> Self {
        Self { command: vec![path.trim().into()], ..Self::default() }
    }

    /// Returns the program that an image `process:PATH[:TAG]` names; `None` for any other image.
    #[must_use]
    pub fn from_image(image: &str) -> Option<Self> {
        let rest = image.strip_prefix(PROCESS_IMAGE)?;
        Some(Self::from_path(
            rest.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).map_or(rest, |(path, _)| path),
        ))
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
        match annotation {
            "process" if text.trim_start().starts_with('{') => {
                self.process = Some(manifest::typed(text).map_err(|problem| problem.to_string())?);
            }
            "process" => self.process = Some(Program::from_path(text)),
            "starts-in" => self.starts_in = Some(parse_duration(text)?),
            "answers-in" => self.answers_in = Some(parse_duration(text)?),
            "on-sigterm" => {
                let shutdown = Shutdown::deserialize(Value::from(text));
                self.on_sigterm = Some(shutdown.map_err(|_| format!("{text:?} is none of immediate, drain, ignore"))?);
            }
            "probes-need" => {
                let services = text.split(',').map(str::trim).filter(|service| !service.is_empty());
                self.probes_need = services.map(str::to_owned).collect();
            }
            "users" => self.users = Some(boolean()?),
            "singleton" => self.singleton = Some(boolean()?),
            _ => {}
        }
        Ok(())
    }

    /// Returns these facts, with missing ones taken from `fallback`.
    #[must_use]
    pub fn or(self, fallback: Self) -> Self {
        Self {
            process: self.process.or(fallback.process),
            starts_in: self.starts_in.or(fallback.starts_in),
            answers_in: self.answers_in.or(fallback.answers_in),
            on_sigterm: self.on_sigterm.or(fallback.on_sigterm),
            probes_need: if self.probes_need.is_empty() { fallback.probes_need } else { self.probes_need },
            users: self.users.or(fallback.users),
            singleton: self.singleton.or(fallback.singleton),
        }
    }
}

fn parse_duration(text: &str) -> Result<Duration, String> {
    let time = duration::parse(text)?;
    if time > MAX_DURATION { Err(format!("{text} is longer than the limit of 30 minutes")) } else { Ok(time) }
}

fn read_duration<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Duration>, D::Error> {
    parse_duration(&String::deserialize(deserializer)?).map(Some).map_err(de::Error::custom)
}

fn read_program<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Program>, D::Error> {
    match Value::deserialize(deserializer)? {
        Value::String(path) => Ok(Some(Program::from_path(&path))),
        fields => Program::deserialize(fields).map(Some).map_err(de::Error::custom),
    }
}

/// Returns the schema of the values that [`read_duration`] accepts.
fn duration_schema(_: &mut SchemaGenerator) -> Schema {
    json_schema!({"type": "string", "pattern": r"^(0|(([0-9]+\.?[0-9]*|\.[0-9]+)(ns|us|ms|s|m|h))+)$"})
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
            ("probes-need", "db:5432, cache"),
            ("users", "false"),
            ("singleton", "true"),
        ];
        let file = "{process: ./web, startsIn: 20s, answersIn: 50ms, onSigterm: drain, probesNeed: ['db:5432', cache], \
                    users: false, singleton: true}";
        assert_eq!(annotated(&annotations).unwrap(), manifest::typed::<Facts>(file).unwrap());
        assert_eq!(annotated(&annotations).unwrap().starts_in, Some(Duration::from_secs(20)));
    }

    #[test]
    fn error_names_the_invalid_annotation() {
        for (key, value) in [("on-sigterm", "die"), ("starts-in", "soon"), ("starts-in", "9h"), ("process", "{x: 1}")] {
            assert!(annotated(&[(key, value)]).unwrap_err().starts_with(&format!("squall.dev/{key}: ")), "{value}");
        }
    }
}
