//! Deserializes a step. The step's key (`ctl`, `fault`, ...) selects the type that reads all its fields.

use std::fmt;
use std::vec;

use serde::de::value::MapAccessDeserializer;
use serde::de::{self, DeserializeSeed, Deserializer, IntoDeserializer, MapAccess, Visitor};
use serde::{Deserialize, de::Error as _};
use serde_json::Value;

use super::client_steps::{Client, Program};
use super::fault_step::{ChaosMesh, FaultStep};
use super::node_steps::{AddNodes, Drain, RemoveNode};
use super::step::{Application, Apply, Await, Barrier, Ctl, Heal, Resume, Run, Sleep, StartLoad, StartRecording, Step};

/// Generates the list of step keys, and the function that deserializes the step for a key.
macro_rules! forms {
    ($($head:literal => $variant:ident($type:ty)),* $(,)?) => {
        const STEP_KEYS: &[&str] = &[$($head),*];

        fn read<'de, M: MapAccess<'de>>(head: &str, fields: Fields<M>) -> Result<Step, M::Error> {
            match head {
                $($head => <$type>::deserialize(MapAccessDeserializer::new(fields)).map(Step::$variant),)*
                other => Err(M::Error::unknown_field(other, STEP_KEYS)),
            }
        }
    };
}

forms! {
    "ctl" => Ctl(Ctl),
    "run" => Run(Run),
    "apply" => Apply(Apply),
    "drain" => Drain(Drain),
    "await" => Await(Await),
    "sleep" => Sleep(Sleep),
    "barrier" => Barrier(Barrier),
    "load" => Load(StartLoad),
    "fault" => Fault(Box<FaultStep>),
    "heal" => Heal(Heal),
    "resume" => Resume(Resume),
    "application" => Application(Application),
    "addNodes" => AddNodes(AddNodes),
    "removeNode" => RemoveNode(RemoveNode),
    "chaosMesh" => ChaosMesh(Box<ChaosMesh>),
    "record" => Record(StartRecording),
    "client" => Client(Client),
    "program" => Program(Program),
}

impl<'de> Deserialize<'de> for Step {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(StepVisitor)
    }
}

struct StepVisitor;

impl<'de> Visitor<'de> for StepVisitor {
    type Value = Step;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a step: one of {}", STEP_KEYS.join(", "))
    }

    fn visit_map<M: MapAccess<'de>>(self, mut map: M) -> Result<Step, M::Error> {
        let mut before = Vec::new();
        while let Some(key) = map.next_key::<String>()? {
            if STEP_KEYS.contains(&key.as_str()) {
                let fields = Fields { before: before.into_iter(), step_key: Some(key.clone()), value: None, rest: map };
                return read(&key, fields);
            }
            before.push((key, map.next_value::<Value>()?));
        }
        let found_keys: Vec<String> = before.into_iter().map(|(key, _)| key).collect();
        let step_keys = STEP_KEYS.join(", ");
        Err(M::Error::custom(format!(
            "a step must have exactly one of {step_keys}; this one has {}",
            found_keys.join(", ")
        )))
    }
}

/// Presents all fields of a step as one map again, after some were read to find the step key. The order is: the
/// buffered fields `before` the step key, the step key itself, and the `rest`.
struct Fields<M> {
    before: vec::IntoIter<(String, Value)>,
    step_key: Option<String>,
    /// The value of the buffered field whose key was just read.
    value: Option<Value>,
    rest: M,
}

impl<'de, M: MapAccess<'de>> MapAccess<'de> for Fields<M> {
    type Error = M::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, M::Error> {
        if let Some((key, value)) = self.before.next() {
            self.value = Some(value);
            return seed.deserialize(key.into_deserializer()).map(Some);
        }
        match self.step_key.take() {
            Some(step_key) => seed.deserialize(step_key.into_deserializer()).map(Some),
            None => self.rest.next_key_seed(seed),
        }
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, M::Error> {
        match self.value.take() {
            Some(value) => seed.deserialize(value).map_err(de::Error::custom),
            None => self.rest.next_value_seed(seed),
        }
    }
}
