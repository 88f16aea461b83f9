//! The variables of a command: the container's environment, and the variables that a script sets.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::environment::{Environment, LazyVariables};
use super::value::Value;

/// The maximum number of variables that a script may set. Further ones are dropped.
const MAX_VARIABLES: usize = 1_000;

/// The array in which bash stores the captures of `=~`: the whole match, then each group.
pub const REMATCH: &str = "BASH_REMATCH";

/// Returns the variable name for one element of [`REMATCH`]. In bash, the bare name refers to element 0.
pub fn rematch_name(index: &str) -> String {
    if index == "0" { REMATCH.to_owned() } else { format!("{REMATCH}[{index}]") }
}

/// The variables of a command. Clones are cheap, and independent of each other.
#[derive(Clone)]
pub struct Variables {
    environment: LazyVariables,
    pod: String,
    assigned: Arc<BTreeMap<String, Value>>,
}

impl Variables {
    /// Returns the initial variables of a container.
    pub fn from_environment(environment: &Environment) -> Self {
        Self {
            environment: environment.variables.clone(),
            pod: environment.network.pod().name.clone(),
            assigned: Arc::default(),
        }
    }

    /// Returns the value of a variable; `None` if it is not set.
    pub fn get(&self, name: &str) -> Option<Value> {
        if let Some(value) = self.assigned.get(name) {
            return Some(value.clone());
        }
        let found = self.environment.iter().find(|variable| variable.name == name);
        match (found, name) {
            (Some(found), _) => Some(Value::known(&found.value)),
            // As in Kubernetes, the host name defaults to the pod name.
            (None, "HOSTNAME") => Some(Value::known(&self.pod)),
            (None, _) => None,
        }
    }

    /// Sets a variable.
    pub fn set(&mut self, name: &str, value: Value) {
        if self.assigned.len() < MAX_VARIABLES || self.assigned.contains_key(name) {
            Arc::make_mut(&mut self.assigned).insert(name.to_owned(), value);
        }
    }

    /// Returns all variables as `env` prints them.
    pub fn format_env(&self) -> String {
        let given = self.environment.iter().filter(|variable| !self.assigned.contains_key(&variable.name));
        let given = given.map(|variable| format!("{}={}\n", variable.name, variable.value));
        // Bash does not export arrays.
        let assigned = self.assigned.iter().filter(|(name, _)| !name.starts_with(REMATCH));
        given.chain(assigned.map(|(name, value)| format!("{name}={}\n", value.text))).collect()
    }
}
