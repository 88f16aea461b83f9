//! CEL expressions of webhooks and policies: compiled once and evaluated per request. Pure except for the compilation
//! cache.

use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};

use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::Value as Json;
use squall_api::cel::{Failure, MOST_FOR_A_CALL, Program, Value};
use squall_api::policy_expressions::{NAMESPACE, OBJECT, OLD_OBJECT, REQUEST, Scope, Wanted, compile};

/// The maximum number of cached expressions.
const REMEMBERED: usize = 4_096;

/// A named CEL expression: a match condition or a policy variable.
#[derive(Debug, Clone, Default, Deserialize)]
pub struct Condition {
    /// The name, used in errors.
    pub name: String,
    /// The CEL source.
    pub expression: String,
}

type Compiled = Result<Arc<Program>, String>;
type Known = HashMap<(String, Scope, Wanted), Compiled>;

static KNOWN: LazyLock<Mutex<Known>> = LazyLock::new(Mutex::default);

/// Compiles an expression, or returns the cached result.
fn compiled(expression: &str, scope: Scope, wanted: Wanted) -> Compiled {
    let mut known = KNOWN.lock();
    if known.len() >= REMEMBERED {
        known.clear();
    }
    let key = (expression.to_owned(), scope, wanted);
    known.entry(key).or_insert_with(|| compile(expression, scope, wanted).map(Arc::new)).clone()
}

/// The CEL cost budget of a policy for one request and one parameter object. The match conditions of a policy or
/// webhook have a separate budget (Kubernetes: `RuntimeCELCostBudget`, `RuntimeCELCostBudgetMatchConditions`).
const BUDGET: u64 = 10_000_000;
const BUDGET_OF_CONDITIONS: u64 = 2_500_000;

/// The variables available to expressions, and the remaining cost budget.
#[derive(Debug, Clone)]
pub struct Values {
    variables: Vec<(&'static str, Value)>,
    left: Arc<AtomicU64>,
}

impl Values {
    /// Creates the variables that are available to every expression.
    pub fn of(object: &Json, old: &Json, request: &Json, namespace: &Json) -> Self {
        let value = |(name, json): (&'static str, &Json)| (name, Value::from(json));
        let all = [(OBJECT, object), (OLD_OBJECT, old), (REQUEST, request), (NAMESPACE, namespace)];
        Self { variables: all.map(value).to_vec(), left: Arc::new(AtomicU64::new(BUDGET)) }
    }

    /// Returns the same variables with a fresh cost budget.
    #[must_use]
    pub fn renewed(&self) -> Self {
        self.within(BUDGET)
    }

    fn within(&self, budget: u64) -> Self {
        Self { variables: self.variables.clone(), left: Arc::new(AtomicU64::new(budget)) }
    }

    /// Adds a variable.
    #[must_use]
    pub fn with(mut self, name: &'static str, value: Value) -> Self {
        self.variables.push((name, value));
        self
    }

    /// Evaluates an expression. The error is a message for the client.
    pub fn eval(&self, expression: &str, scope: Scope, wanted: Wanted) -> Result<Value, String> {
        let program = compiled(expression, scope, wanted)?;
        let left = self.left.load(Ordering::Relaxed);
        let (value, cost) = program.eval(self.variables.clone(), MOST_FOR_A_CALL);
        self.left.store(left.saturating_sub(cost), Ordering::Relaxed);
        if cost > left {
            return Err("validation failed due to running out of cost budget, no further validation rules will be run"
                .to_owned());
        }
        value.map_err(|failure| match failure {
            Failure::Error(text) => text,
            Failure::OutOfBudget => "operation cancelled: actual cost limit exceeded".to_owned(),
        })
    }

    /// Returns whether all conditions are true. As in Kubernetes, a false condition takes precedence over errors in
    /// other conditions.
    pub fn meet(&self, conditions: &[Condition], scope: Scope) -> Result<bool, String> {
        let mut problems = Vec::new();
        let values = self.within(BUDGET_OF_CONDITIONS);
        for condition in conditions {
            match values.eval(&condition.expression, scope, Wanted::Condition) {
                Ok(Value::Bool(true)) => {}
                Ok(_) => return Ok(false),
                Err(problem) => {
                    problems.push(format!("expression '{}' resulted in error: {problem}", condition.expression));
                }
            }
        }
        if problems.is_empty() { Ok(true) } else { Err(problems.join("; ")) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_condition_that_does_not_hold_decides() {
        let values = Values::of(&json!({"spec": {"a": 1}}), &Json::Null, &json!({"operation": "CREATE"}), &Json::Null);
        let meet = |expressions: &[&str]| {
            let condition = |text: &&str| Condition { name: "c".to_owned(), expression: (*text).to_owned() };
            values.meet(&expressions.iter().map(condition).collect::<Vec<_>>(), Scope::Webhook)
        };
        assert_eq!(meet(&[]), Ok(true));
        assert_eq!(meet(&["object.spec.a == 1", "request.operation == 'CREATE'", "oldObject == null"]), Ok(true));
        assert_eq!(meet(&["object.spec.b == 1", "object.spec.a == 2"]), Ok(false));
        assert_eq!(
            meet(&["object.spec.b == 1"]),
            Err("expression 'object.spec.b == 1' resulted in error: no such key: b".to_owned())
        );
    }
}
