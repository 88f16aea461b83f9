//! An implementation of the Common Expression Language (CEL) as Kubernetes uses it: type checking, cost estimation and
//! evaluation.
//!
//! Parsing and type checking follow the rules and messages of cel-go, so an expression that Kubernetes rejects is
//! rejected here for the same reason. Evaluation is deterministic: it uses no clock, randomness or I/O.
//!
//! All input is untrusted. Length, depth and cost are bounded, and no input causes a panic.

#![warn(missing_docs)]
// This crate reads numbers from untrusted input.
#![cfg_attr(not(test), warn(clippy::arithmetic_side_effects))]

mod accumulator;
mod ast;
mod attributes;
mod calls;
mod check;
mod check_macros;
mod constants;
mod core_functions;
mod costs;
mod data;
mod equality;
mod error;
mod estimate;
mod eval;
mod functions;
#[doc(hidden)]
pub mod go;
#[doc(hidden)]
pub mod go_regex;
mod lexer;
mod library;
mod library_types;
mod literals;
mod loops;
mod nodes;
mod parser;
mod patterns;
mod range;
mod scope;
mod substitution;
mod time;
mod time_components;
mod typed;
mod types;
mod value;
mod variable;

use std::sync::Arc;

use crate::types::Type;

pub use crate::library_types::{AccessCheck, Authorizer};
pub use crate::patterns::Patterns;
pub use crate::types::{Declaration, Field, ListKind, Shape, escape, is_reserved};
pub use crate::value::{Key, Value};
pub use crate::variable::Variable;

/// The error for an operator or function that does not accept the given argument types.
const NO_OVERLOAD: &str = "no such overload";

/// The maximum cost of one evaluation (Kubernetes: `PerCallLimit`, about 0.1 s).
pub const PER_CALL_COST_LIMIT: u64 = 1_000_000;

/// A parsed and type-checked expression.
#[derive(Debug, Clone)]
pub struct Program(typed::Checked);

/// The reason why an evaluation failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Failure {
    /// An evaluation error, such as `no such key: x`.
    Error(String),
    /// The evaluation exceeded its cost budget.
    OutOfBudget,
}

impl Program {
    /// Parses and type-checks an expression. Errors match cel-go's, including the source line and a position marker.
    pub fn compile(text: &str, variables: Vec<Variable>) -> Result<Self, String> {
        let parsed = parser::parse(text).map_err(|problem| error::display(text, vec![problem]))?;
        check::check(parsed, variables).map(Self).map_err(|problems| error::display(text, problems))
    }

    /// Returns whether the result type is `bool`.
    #[must_use]
    pub fn is_condition(&self) -> bool {
        matches!(self.0.kind, Type::Bool)
    }

    /// Returns whether the result type is `dyn`, that is, known only at run time.
    #[must_use]
    pub fn is_any(&self) -> bool {
        self.0.kind.is_dyn()
    }

    /// Returns whether the result type is `string`.
    #[must_use]
    pub fn is_text(&self) -> bool {
        matches!(self.0.kind, Type::String)
    }

    /// Returns the name of the result type, such as `int` or `list(string)`.
    #[must_use]
    pub fn kind(&self) -> String {
        self.0.kind.to_string()
    }

    /// Returns whether the expression references a variable.
    #[must_use]
    pub fn uses(&self, variable: &str) -> bool {
        self.0.uses(variable)
    }

    /// Returns the error of an invalid constant conversion such as `int('x')`, if there is one. Kubernetes detects
    /// these before evaluation.
    #[must_use]
    pub fn constant_error(&self) -> Option<String> {
        self.0.constant_error()
    }

    /// Returns the estimated maximum cost of an evaluation, based on the size limits declared in `data`. Kubernetes
    /// uses this estimate to accept or reject rules.
    #[must_use]
    pub fn max_cost(&self, data: &Arc<Declaration>) -> u64 {
        estimate::max_cost(&self.0, data)
    }

    /// Evaluates the expression. Returns the value and the cost, which is at most `budget`.
    pub fn eval(&self, variables: Vec<(&str, Value)>, budget: u64) -> (Result<Value, Failure>, u64) {
        self.eval_with(variables, budget, &mut Patterns::default())
    }

    /// Like [`Self::eval`], but reuses the regular expressions that previous evaluations compiled.
    pub fn eval_with(
        &self,
        variables: Vec<(&str, Value)>,
        budget: u64,
        patterns: &mut Patterns,
    ) -> (Result<Value, Failure>, u64) {
        let mut evaluator = eval::Evaluator::new(variables, budget, patterns);
        let value = evaluator.eval(&self.0);
        let spent = if value == Err(Failure::OutOfBudget) {
            budget
        } else {
            budget.saturating_sub(evaluator.remaining_budget())
        };
        (value, spent)
    }
}
