//! Evaluates expressions and tracks their cost as cel-go does (`interpreter/runtimecost.go`).
//!
//! `attributes` handles identifiers, field selection and conditionals, `loops` handles macros, and `calls` handles
//! functions.

use std::collections::BTreeMap;
use std::sync::Arc;

use regex::Regex;

use crate::accumulator::insert;
use crate::attributes::is_attribute_call;
use crate::functions::Overload;
use crate::patterns::Patterns;
use crate::scope::Local;
use crate::typed::{Checked, Typed};
use crate::types::Type;
use crate::value::Value;
use crate::{Failure, NO_OVERLOAD, calls};

pub type Outcome = Result<Value, Failure>;

/// The base costs of a new list, a new map and a new object of a named type.
pub const NEW_LIST: u64 = 10;
const NEW_MAP: u64 = 30;
const NEW_OBJECT: u64 = 40;
/// Maximum number of loop iterations per unit of budget. Some iterations cost nothing but still take time.
const ITERATIONS_PER_UNIT: u64 = 4;

/// The state of one evaluation.
pub struct Evaluator<'a, 'p> {
    /// The variables in scope, innermost last.
    pub(super) scope: Vec<Local<'a>>,
    /// The remaining cost budget.
    remaining_budget: u64,
    remaining_iterations: u64,
    patterns: &'p mut Patterns,
}

impl<'a, 'p> Evaluator<'a, 'p> {
    pub fn new(variables: Vec<(&'a str, Value)>, budget: u64, patterns: &'p mut Patterns) -> Self {
        let scope = variables.into_iter().map(|(name, value)| Local::known(name, value)).collect();
        Self {
            scope,
            remaining_budget: budget,
            remaining_iterations: budget.saturating_mul(ITERATIONS_PER_UNIT),
            patterns,
        }
    }

    pub fn remaining_budget(&self) -> u64 {
        self.remaining_budget
    }

    pub(super) fn spend(&mut self, cost: u64) -> Result<(), Failure> {
        self.remaining_budget = self.remaining_budget.checked_sub(cost).ok_or(Failure::OutOfBudget)?;
        Ok(())
    }

    pub(super) fn count_iteration(&mut self) -> Result<(), Failure> {
        self.remaining_iterations = self.remaining_iterations.checked_sub(1).ok_or(Failure::OutOfBudget)?;
        Ok(())
    }

    pub fn eval(&mut self, expr: &'a Checked) -> Outcome {
        match &expr.node {
            Typed::Literal(literal) => Ok(literal.into()),
            Typed::Constant { value, .. } => Ok(value.clone()),
            Typed::TypeName(name) => Ok(Value::Type((*name).into())),
            Typed::Ident(_) | Typed::Select { .. } | Typed::Has { .. } => self.eval_attribute(expr),
            Typed::Call { function, .. } if is_attribute_call(function) => self.eval_attribute(expr),
            Typed::Call { function, overloads, args } => self.call(function, overloads, args),
            Typed::List(elements) => self.list(elements),
            Typed::Map(entries) => self.map(entries, if let Type::Map(..) = expr.kind { NEW_MAP } else { NEW_OBJECT }),
            Typed::Macro { kind, range, variables, filter, body } => {
                self.macro_call(*kind, range, variables, filter.as_deref(), body)
            }
        }
    }

    fn call(&mut self, function: &str, overloads: &[&'static Overload], args: &'a [Checked]) -> Outcome {
        match (function, args) {
            ("_&&_", terms) => return self.logical(terms.iter(), false),
            ("_||_", terms) => return self.logical(terms.iter(), true),
            ("or" | "orValue", [optional, other]) => return self.alternative(function, optional, other),
            _ => {}
        }
        let values = args.iter().map(|arg| self.eval(arg)).collect::<Result<Vec<_>, _>>()?;
        let failed = |problem: String| error(&problem);
        let overload = calls::select_overload(function, overloads, &values).map_err(failed)?;
        let cost = calls::call_cost(function, overloads.len(), overload, args, &values);
        self.spend(cost)?;
        if let ("matches" | "find" | "findAll", [Value::String(text), Value::String(pattern), extra_args @ ..]) =
            (function, values.as_slice())
        {
            let pattern = self.pattern(pattern)?;
            return Ok(regex_search(function, &pattern, text, extra_args));
        }
        let declaration = args.iter().find_map(|arg| arg.declaration.as_deref());
        let result = calls::invoke(function, overload, declaration, &values).map_err(failed)?;
        self.spend(calls::result_cost(function, &result, cost))?;
        Ok(result)
    }

    /// Evaluates `&&` or `||`. `decisive_value` is `false` for `&&` and `true` for `||`. A term with that value
    /// determines the result, even if other terms fail.
    fn logical(&mut self, terms: impl Iterator<Item = &'a Checked>, decisive_value: bool) -> Outcome {
        let mut failure = None;
        for term in terms {
            match self.eval(term) {
                Ok(Value::Bool(value)) if value == decisive_value => return Ok(Value::Bool(decisive_value)),
                Ok(Value::Bool(_)) => {}
                Ok(_) => failure = failure.or_else(|| Some(error(NO_OVERLOAD))),
                Err(Failure::OutOfBudget) => return Err(Failure::OutOfBudget),
                Err(found) => failure = failure.or(Some(found)),
            }
        }
        failure.map_or(Ok(Value::Bool(!decisive_value)), Err)
    }

    /// Evaluates `or` or `orValue`, which cost nothing. The alternative is evaluated only if the optional is empty.
    fn alternative(&mut self, function: &str, optional: &'a Checked, other: &'a Checked) -> Outcome {
        match self.eval(optional)? {
            Value::Optional(None) => self.eval(other),
            Value::Optional(Some(inner)) if function == "orValue" => Ok(inner.as_ref().clone()),
            value => Ok(value),
        }
    }

    fn pattern(&mut self, text: &Arc<str>) -> Result<Regex, Failure> {
        self.spend(self.patterns.compile_cost(text))?;
        self.patterns.compiled(text).ok_or_else(|| error(&format!("error parsing regexp: `{text}`")))
    }

    fn list(&mut self, elements: &'a [(Checked, bool)]) -> Outcome {
        self.spend(NEW_LIST)?;
        let mut items = Vec::with_capacity(elements.len());
        for (element, is_optional) in elements {
            items.extend(present(self.eval(element)?, *is_optional));
        }
        Ok(Value::List(items.into()))
    }

    fn map(&mut self, entries: &'a [(Checked, Checked, bool)], cost: u64) -> Outcome {
        self.spend(cost)?;
        let mut map = BTreeMap::new();
        for (key, value, is_optional) in entries {
            let key = self.eval(key)?;
            let value = self.eval(value)?;
            let Some(value) = present(value, *is_optional) else { continue };
            insert(&mut map, &key, value)?;
        }
        Ok(Value::Map(Arc::new(map)))
    }
}

pub fn error(message: &str) -> Failure {
    Failure::Error(message.to_owned())
}

/// Unwraps an optional list element or map value. Returns `None` if the element must be omitted.
fn present(value: Value, is_optional: bool) -> Option<Value> {
    match value {
        Value::Optional(inner) if is_optional => inner.map(|inner| inner.as_ref().clone()),
        value => Some(value),
    }
}

fn regex_search(function: &str, pattern: &Regex, text: &str, limit: &[Value]) -> Value {
    match function {
        "matches" => Value::Bool(pattern.is_match(text)),
        "find" => Value::from(pattern.find(text).map_or("", |found| found.as_str())),
        _ => {
            let max = match limit.first() {
                Some(Value::Int(max)) => usize::try_from(*max).unwrap_or(usize::MAX),
                _ => usize::MAX,
            };
            Value::List(pattern.find_iter(text).take(max).map(|found| Value::from(found.as_str())).collect())
        }
    }
}
