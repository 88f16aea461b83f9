//! The functions that Kubernetes adds to CEL, with matching behavior and messages: `k8s.io/apiserver/pkg/cel/library`
//! as of 1.36, and the cel-go extensions that it enables.

mod format;
mod format_check;
mod format_number;
mod format_value;
mod lists;
mod named_formats;
mod network;
mod permissions;
mod quantities;
mod sets;
mod strings;
mod urls;
mod versions;

pub use format_check::problem as format_problem;
pub use lists::sorted;

use std::cmp::Ordering;

use crate::cel::NO_OVERLOAD;
use crate::cel::special::Special;
use crate::cel::types::Type;
use crate::cel::value::Value;

type Outcome = Result<Value, String>;

/// The maximum sizes of a string and of a list that a function can return.
const MOST_BYTES: usize = 1 << 24;
const MOST_ITEMS: usize = 1 << 20;

/// Calls a library function with result type `kind`. The first argument of a method call is its receiver.
pub fn call(function: &str, kind: &Type, args: &[Value]) -> Outcome {
    let found = match args {
        [Value::Library(of), args @ ..] => call_of(of, function, args),
        [Value::List(items)] if function == "sum" => Some(lists::sum(items, kind)),
        _ => {
            let subjects = [
                strings::call,
                format::call,
                lists::call,
                sets::call,
                network::call,
                urls::call,
                versions::call,
                quantities::call,
                named_formats::call,
            ];
            subjects.into_iter().find_map(|call| call(function, args))
        }
    };
    found.unwrap_or_else(|| Err(NO_OVERLOAD.to_owned()))
}

fn call_of(of: &Special, function: &str, args: &[Value]) -> Option<Outcome> {
    match of {
        Special::Ip(ip) => network::of_address(*ip, function),
        Special::Cidr(range) => network::of_range(*range, function, args),
        Special::Url(url) => urls::of(url, function),
        Special::Semver(version) => versions::of(version, function, args),
        Special::Quantity(quantity) => quantities::of(quantity, function, args),
        Special::Format(format) => named_formats::of(*format, function, args),
        Special::Access(access) => permissions::of(access, function, args),
    }
}

/// Implements `isLessThan`, `isGreaterThan` and `compareTo`.
fn compared(function: &str, order: Ordering) -> Option<Outcome> {
    Some(Ok(match function {
        "isLessThan" => Value::Bool(order.is_lt()),
        "isGreaterThan" => Value::Bool(order.is_gt()),
        "compareTo" => Value::Int(order as i64),
        _ => return None,
    }))
}
