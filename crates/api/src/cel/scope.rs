//! The variables in scope during an evaluation.

use crate::cel::eval::{Evaluator, Outcome, error};
use crate::cel::typed::Checked;
use crate::cel::value::Value;

/// A variable and its value.
pub struct Local<'a> {
    pub name: &'a str,
    pub value: Bound<'a>,
}

/// The value that a variable is bound to.
pub enum Bound<'a> {
    /// A value, or the error from computing it.
    Known(Outcome),
    /// A value and a cost, which is charged on first use.
    Unpaid(Value, u64),
    /// An expression that is evaluated on first use, in the scope where the variable was bound.
    Lazy(&'a Checked),
}

impl<'a> Local<'a> {
    pub fn known(name: &'a str, value: Value) -> Self {
        Self { name, value: Bound::Known(Ok(value)) }
    }
}

impl Evaluator<'_, '_> {
    /// Returns the value of a variable.
    pub(super) fn variable(&mut self, name: &str) -> Outcome {
        let found = self.scope.iter().enumerate().rev().find(|(_, local)| local.name == name);
        let Some((place, local)) = found else {
            return Err(error(&format!("no such attribute(s): {name}")));
        };
        let value = match &local.value {
            Bound::Known(value) => return value.clone(),
            Bound::Unpaid(value, price) => {
                let (value, price) = (value.clone(), *price);
                self.spend(price)?;
                Ok(value)
            }
            Bound::Lazy(of) => {
                let of = *of;
                let inner = self.scope.split_off(place);
                let value = self.eval(of);
                self.scope.extend(inner);
                value
            }
        };
        if let Some(local) = self.scope.get_mut(place) {
            local.value = Bound::Known(value.clone());
        }
        value
    }
}
