//! CEL expressions of webhooks and policies: compiled once and evaluated per request. Pure except for the compilation
//! cache.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::Value as Json;
use squall_api::cel::{Failure, PER_CALL_COST_LIMIT, Program, Value};
use squall_api::policy_expressions::{NAMESPACE, OBJECT, OLD_OBJECT, REQUEST, ResultType, Scope, compile};
use squall_platform::process::ProcessLocal;

/// The maximum number of cached expressions.
const MAX_CACHED_EXPRESSIONS: usize = 4_096;

/// A named CEL expression: a match condition or a policy variable.
#[derive(Debug, Clone, Default, Deserialize)]
pub struct Condition {
    /// The name, used in errors.
    pub name: String,
    /// The CEL source.
    pub expression: String,
}

type Compiled = Result<Arc<Program>, String>;
type ProgramCache = HashMap<(String, Scope, ResultType), Compiled>;

static PROGRAM_CACHE: ProcessLocal<Mutex<ProgramCache>> = ProcessLocal::new(Mutex::default);

/// Compiles an expression, or returns the cached result.
fn compile_cached(expression: &str, scope: Scope, result_type: ResultType) -> Compiled {
    let mut cache = PROGRAM_CACHE.lock();
    if cache.len() >= MAX_CACHED_EXPRESSIONS {
        cache.clear();
    }
    let key = (expression.to_owned(), scope, result_type);
    cache.entry(key).or_insert_with(|| compile(expression, scope, result_type).map(Arc::new)).clone()
}

/// The CEL cost budget of a policy for one request and one parameter object (Kubernetes: `RuntimeCELCostBudget`). The
/// match conditions of a policy or webhook have the separate budget below (Kubernetes:
/// `RuntimeCELCostBudgetMatchConditions`).
const COST_BUDGET: u64 = 10_000_000;
const MATCH_CONDITIONS_COST_BUDGET: u64 = 2_500_000;

/// The variables available to expressions, and the remaining cost budget.
#[derive(Debug, Clone)]
pub struct EvalContext {
    variables: Vec<(&'static str, Value)>,
    remaining_budget: Arc<AtomicU64>,
}

impl EvalContext {
    /// Creates the variables that are available to every expression.
    pub fn new(object: &Json, old: &Json, request: &Json, namespace: &Json) -> Self {
        let value = |(name, json): (&'static str, &Json)| (name, Value::from(json));
        let all = [(OBJECT, object), (OLD_OBJECT, old), (REQUEST, request), (NAMESPACE, namespace)];
        Self { variables: all.map(value).to_vec(), remaining_budget: Arc::new(AtomicU64::new(COST_BUDGET)) }
    }

    /// Creates the variables of a request whose objects are unknown. An expression that uses the objects fails.
    pub fn of_request(request: &Json) -> Self {
        Self {
            variables: vec![(REQUEST, Value::from(request))],
            remaining_budget: Arc::new(AtomicU64::new(COST_BUDGET)),
        }
    }

    /// Returns the same variables with a fresh cost budget.
    #[must_use]
    pub fn with_fresh_budget(&self) -> Self {
        self.with_budget(COST_BUDGET)
    }

    fn with_budget(&self, budget: u64) -> Self {
        Self { variables: self.variables.clone(), remaining_budget: Arc::new(AtomicU64::new(budget)) }
    }

    /// Adds a variable.
    #[must_use]
    pub fn with(mut self, name: &'static str, value: Value) -> Self {
        self.variables.push((name, value));
        self
    }

    /// Evaluates an expression. The error is a message for the client.
    pub fn eval(&self, expression: &str, scope: Scope, result_type: ResultType) -> Result<Value, String> {
        let program = compile_cached(expression, scope, result_type)?;
        let remaining_budget = self.remaining_budget.load(Ordering::Relaxed);
        let (value, cost) = program.eval(self.variables.clone(), PER_CALL_COST_LIMIT);
        self.remaining_budget.store(remaining_budget.saturating_sub(cost), Ordering::Relaxed);
        if cost > remaining_budget {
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
    pub fn matches(&self, conditions: &[Condition], scope: Scope) -> Result<bool, String> {
        let mut problems = Vec::new();
        let values = self.with_budget(MATCH_CONDITIONS_COST_BUDGET);
        for condition in conditions {
            match values.eval(&condition.expression, scope, ResultType::Condition) {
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
    fn false_condition_takes_precedence_over_errors() {
        let values =
            EvalContext::new(&json!({"spec": {"a": 1}}), &Json::Null, &json!({"operation": "CREATE"}), &Json::Null);
        let matches = |expressions: &[&str]| {
            let condition = |text: &&str| Condition { name: "c".to_owned(), expression: (*text).to_owned() };
            values.matches(&expressions.iter().map(condition).collect::<Vec<_>>(), Scope::Webhook)
        };
        assert_eq!(matches(&[]), Ok(true));
        assert_eq!(matches(&["object.spec.a == 1", "request.operation == 'CREATE'", "oldObject == null"]), Ok(true));
        assert_eq!(matches(&["object.spec.b == 1", "object.spec.a == 2"]), Ok(false));
        assert_eq!(
            matches(&["object.spec.b == 1"]),
            Err("expression 'object.spec.b == 1' resulted in error: no such key: b".to_owned())
        );
    }
}
