//! The `quantity` functions, for resource quantities.

use std::sync::Arc;

use crate::library::{Outcome, comparison_result};
use crate::library_types::{LibraryValue, Quantity};
use crate::value::Value;

/// Calls a function that parses a quantity, or returns `None` for any other function.
pub fn call(function: &str, args: &[Value]) -> Option<Outcome> {
    match (function, args) {
        ("quantity", [Value::String(text)]) => Some(Quantity::parse(text).map(value)),
        ("isQuantity", [Value::String(text)]) => Some(Ok(Value::Bool(Quantity::parse(text).is_ok()))),
        _ => None,
    }
}

fn value(quantity: Quantity) -> Value {
    Value::Library(LibraryValue::Quantity(Arc::new(quantity)))
}

/// Calls a method of a quantity.
pub fn call_method(quantity: &Quantity, function: &str, args: &[Value]) -> Option<Outcome> {
    let other = match args {
        [] => return property(quantity, function),
        [Value::Int(other)] => &Quantity::from(*other),
        [Value::Library(LibraryValue::Quantity(other))] => other,
        _ => return None,
    };
    match function {
        "add" => Some(quantity.plus(other).map(value)),
        "sub" => Some(quantity.minus(other).map(value)),
        _ => comparison_result(function, quantity.cmp(other)),
    }
}

fn property(quantity: &Quantity, function: &str) -> Option<Outcome> {
    let integer = quantity.integer();
    Some(match function {
        "sign" => Ok(Value::Int(quantity.sign())),
        "isInteger" => Ok(Value::Bool(integer.is_some())),
        "asInteger" => integer.map(Value::Int).ok_or_else(|| "cannot convert value to integer".to_owned()),
        "asApproximateFloat" => Ok(Value::Double(quantity.double())),
        _ => return None,
    })
}
