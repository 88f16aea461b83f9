//! The variables in scope during an evaluation.

use crate::eval::{Evaluator, Outcome, error};
use crate::typed::Checked;
use crate::value::Value;

/// A variable and its value.
pub struct Local<'a> {
    pub name: &'a str,
    pub value: Binding<'a>,
}

/// The value that a variable is bound to.
pub enum Binding<'a> {
    /// A value, or the error from computing it.
    Evaluated(Outcome),
    /// A value that is already computed, and the cost to charge when it is first used.
    Uncharged(Value, u64),
    /// An expression that is evaluated on first use, in the scope where the variable was bound.
    Lazy(&'a Checked),
}

impl<'a> Local<'a> {
    pub fn known(name: &'a str, value: Value) -> Self {
        Self { name, value: Binding::Evaluated(Ok(value)) }
    }
}

impl Evaluator<'_, '_> {
    /// Returns the value of a variable.
    pub(super) fn variable(&mut self, name: &str) -> Outcome {
        let found = self.scope.iter().enumerate().rev().find(|(_, local)| local.name == name);
        let Some((index, local)) = found else {
            return Err(error(&format!("no such attribute(s): {name}")));
        };
        let value = match &local.value {
            Binding::Evaluated(value) => return value.clone(),
            Binding::Uncharged(value, cost) => {
                let value = value.clone();
                let cost = *cost;
                self.spend(cost)?;
                Ok(value)
            }
            Binding::Lazy(expr) => {
                let expr = *expr;
                let inner = self.scope.split_off(index);
                let value = self.eval(expr);
                self.scope.extend(inner);
                value
            }
        };
        if let Some(local) = self.scope.get_mut(index) {
            local.value = Binding::Evaluated(value.clone());
        }
        value
    }
}
