//! CEL expressions about objects, and the `objects` condition, which counts the objects of any kind that match an
//! expression.

use std::collections::BTreeMap;
use std::fmt::{self, Display};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_api::Kind;
use squall_api::cel::{Failure, Program, Value, Variable};
use squall_api::schema::Message;

use super::count::Count;
use super::field_names::{check_against_message, check_against_schema};
use super::observation::{Observation, require};
use crate::objects::{Change, State};

/// The cost limit of one evaluation. It equals the Kubernetes limit for all validation rules of one object together.
const COST_LIMIT: u64 = 10_000_000;
/// The variables that an expression can use.
const VARIABLES: [&str; 4] = ["object", "oldObject", "objects", "history"];

/// A Boolean CEL expression.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
pub struct Expression {
    text: String,
    program: Program,
}

impl Expression {
    /// Evaluates the expression. `value` is called for each variable that the expression uses.
    pub fn holds(&self, value: impl Fn(&str) -> Value) -> Result<bool, String> {
        let used = VARIABLES.into_iter().filter(|name| self.program.uses(name));
        match self.program.eval(used.map(|name| (name, value(name))).collect(), COST_LIMIT).0 {
            Ok(Value::Bool(holds)) => Ok(holds),
            Ok(_) => Err("the result is not a Boolean".to_owned()),
            Err(Failure::Error(text)) => Err(text),
            Err(Failure::OutOfBudget) => Err("the cost limit was exceeded".to_owned()),
        }
    }
}

impl TryFrom<String> for Expression {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let program = Program::compile(&text, VARIABLES.map(Variable::any).to_vec())?;
        match program.is_condition() || program.is_any() {
            true => Ok(Self { text, program }),
            false => Err(format!("{text:?} is a {}, not true or false", program.kind())),
        }
    }
}

impl From<Expression> for String {
    fn from(expression: Expression) -> Self {
        expression.text
    }
}

impl PartialEq for Expression {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl Eq for Expression {}

impl Display for Expression {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// A condition on objects of any kind. It considers cluster-scoped objects, and objects in the namespace of the arm
/// (the list of steps) that uses the condition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ObjectsCondition {
    /// The kind or its plural, such as `Box` or `boxes`.
    kind: String,
    /// Counts only the object with this name.
    name: Option<String>,
    /// Counts only objects with these labels.
    #[serde(default)]
    labels: BTreeMap<String, String>,
    /// Counts only the objects for which this CEL expression is true. The expression refers to the object as `object`.
    #[serde(rename = "where")]
    test: Option<Expression>,
    /// The number of matching objects.
    #[serde(default = "at_least_one")]
    count: Count,
}

const fn at_least_one() -> Count {
    Count::AtLeast(1)
}

impl ObjectsCondition {
    /// Fails if the kind is built in, and lacks a field of the expression.
    pub(super) fn check_fields(&self) -> Result<(), String> {
        let message = self.built_in_kind().and_then(|kind| Message::find(kind.info().message));
        message.zip(self.test.as_ref()).map_or(Ok(()), |(message, test)| check_against_message(&test.text, message))
    }

    fn built_in_kind(&self) -> Option<Kind> {
        Kind::from_user_name(&self.kind.to_lowercase())
            .filter(|kind| !kind.is_custom() && self.names(kind.info().kind, kind.info().plural))
    }

    fn names(&self, kind: &str, plural: &str) -> bool {
        self.kind.eq_ignore_ascii_case(kind) || self.kind == plural
    }

    /// Fails if no object could ever match, because the kind or one of its fields does not exist.
    fn check_custom_kind(&self, state: &State) -> Result<(), String> {
        let definitions = state.values().filter(|change| change.kind.info().kind == "CustomResourceDefinition");
        let is_named = |names: &serde_json::Value| {
            self.names(names["kind"].as_str().unwrap_or_default(), names["plural"].as_str().unwrap_or_default())
        };
        let mut specs = definitions.map(|change| &change.object["spec"]).filter(|spec| is_named(&spec["names"]));
        let spec = specs.next().ok_or_else(|| format!("the cluster has no kind {}", self.kind))?;
        let stored = spec["versions"].as_array().into_iter().flatten().find(|version| version["storage"] == true);
        let schema = stored.map(|version| &version["schema"]["openAPIV3Schema"]);
        schema.zip(self.test.as_ref()).map_or(Ok(()), |(schema, test)| check_against_schema(&test.text, schema))
    }

    /// Checks the condition. The error describes the actual state.
    pub(super) fn holds(&self, observed: &Observation<'_>) -> Result<(), String> {
        let state = observed.objects.ok_or("the objects have not been read yet")?;
        let is_selected = |change: &&Change| {
            let info = change.kind.info();
            let labels = &change.object["metadata"]["labels"];
            self.names(info.kind, info.plural)
                && ["", observed.namespace].contains(&change.meta("namespace"))
                && self.name.as_ref().is_none_or(|name| name == change.meta("name"))
                && self.labels.iter().all(|(key, value)| labels[key].as_str() == Some(value))
        };
        // If the expression fails for an object, for example because it has no status yet, that object is not counted.
        let test =
            |change: &Change| self.test.as_ref().map_or(Ok(true), |it| it.holds(|_| Value::from(&*change.object)));
        let results: Vec<Result<bool, String>> = state.values().filter(is_selected).map(test).collect();
        let number = results.iter().filter(|result| **result == Ok(true)).count();
        if number == 0 && self.count.holds(0) && self.built_in_kind().is_none() {
            self.check_custom_kind(state)?;
            if let Some(Err(problem)) = results.first().filter(|_| results.iter().all(Result::is_err)) {
                return Err(format!(
                    "the expression fails for every {}: {problem}; test optional fields with has()",
                    self.kind
                ));
            }
        }
        require(self.count.holds(i64::try_from(number).unwrap_or(i64::MAX)), || {
            let problem = results.iter().find_map(|result| result.as_ref().err());
            let problem = problem.map(|problem| format!(" ({problem})")).unwrap_or_default();
            format!("{number} of {} {} objects match{problem}", results.len(), self.kind)
        })
    }
}

impl Display for ObjectsCondition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.count, self.kind)?;
        self.name.iter().try_for_each(|name| write!(f, " {name}"))?;
        self.labels.iter().try_for_each(|(key, value)| write!(f, " with {key}={value}"))?;
        self.test.iter().try_for_each(|test| write!(f, " where {test}"))
    }
}
