//! The functions that Kubernetes adds to CEL: `k8s.io/apiserver/pkg/cel/library` as of 1.36, and the cel-go extensions
//! that Kubernetes enables. Behavior and error messages match Kubernetes.

mod format;
mod format_check;
mod format_clause;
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

pub use crate::library::format_check::problem as format_problem;
pub use crate::library::lists::sorted;

use std::cmp::Ordering;

use crate::NO_OVERLOAD;
use crate::library_types::LibraryValue;
use crate::types::Type;
use crate::value::Value;

type Outcome = Result<Value, String>;

/// The maximum sizes of a string and of a list that a function can return.
const MAX_STRING_BYTES: usize = 1 << 24;
const MAX_LIST_ITEMS: usize = 1 << 20;

/// Calls a library function with result type `kind`. The first argument of a method call is its receiver.
pub fn call(function: &str, kind: &Type, args: &[Value]) -> Outcome {
    let found = match args {
        [Value::Library(receiver), args @ ..] => call_method(receiver, function, args),
        [Value::List(items)] if function == "sum" => Some(lists::sum(items, kind)),
        _ => {
            let libraries = [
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
            libraries.into_iter().find_map(|call| call(function, args))
        }
    };
    found.unwrap_or_else(|| Err(NO_OVERLOAD.to_owned()))
}

fn call_method(receiver: &LibraryValue, function: &str, args: &[Value]) -> Option<Outcome> {
    match receiver {
        LibraryValue::Ip(ip) => network::call_ip_method(*ip, function),
        LibraryValue::Cidr(range) => network::call_cidr_method(*range, function, args),
        LibraryValue::Url(url) => urls::call_method(url, function),
        LibraryValue::Semver(version) => versions::call_method(version, function, args),
        LibraryValue::Quantity(quantity) => quantities::call_method(quantity, function, args),
        LibraryValue::Format(format) => named_formats::call_method(*format, function, args),
        LibraryValue::Access(access) => permissions::call_method(access, function, args),
    }
}

/// Implements `isLessThan`, `isGreaterThan` and `compareTo`.
fn comparison_result(function: &str, order: Ordering) -> Option<Outcome> {
    Some(Ok(match function {
        "isLessThan" => Value::Bool(order.is_lt()),
        "isGreaterThan" => Value::Bool(order.is_gt()),
        "compareTo" => Value::Int(order as i64),
        _ => return None,
    }))
}
