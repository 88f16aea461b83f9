//! Function calls: selects the overload for the argument values, and computes the call's cost and result.

use crate::costs::{self, Arg, NEW_LIST};
use crate::functions::Overload;
use crate::library_types::{Cidr, LibraryValue};
use crate::range::Range;
use crate::typed::{Checked, Typed};
use crate::types::{Declaration, Type};
use crate::value::{Key, Value};
use crate::{NO_OVERLOAD, core_functions, equality, library};

/// Returns the overload that matches the argument values.
pub fn select_overload(
    function: &str,
    overloads: &[&'static Overload],
    values: &[Value],
) -> Result<&'static Overload, String> {
    // These functions check their list elements themselves.
    let takes_any = matches!(function, "flatten" | "sort");
    let fits = |overload: &&&Overload| {
        overload.args.len() == values.len()
            && overload.args.iter().zip(values).all(|(kind, value)| takes_any || has_type(value, kind))
    };
    overloads.iter().find(fits).copied().ok_or_else(|| no_overload(function, values))
}

/// Returns the error for a call without a matching overload. cel-go's message includes the function name and the
/// argument types, except for operators and a few old functions.
fn no_overload(function: &str, values: &[Value]) -> String {
    match function {
        "contains" | "startsWith" | "endsWith" | "matches" | "find" | "findAll" => NO_OVERLOAD.to_owned(),
        operator if !operator.starts_with(|c: char| c.is_ascii_alphabetic()) => NO_OVERLOAD.to_owned(),
        "size" => format!("{NO_OVERLOAD}: size"),
        _ => {
            let types: Vec<_> = values.iter().map(Value::type_name).collect();
            format!("{NO_OVERLOAD}: {function}({})", types.join(", "))
        }
    }
}

/// Returns whether a value has the given type. For a list or map, only the first element is checked.
fn has_type(value: &Value, kind: &Type) -> bool {
    match (kind, value) {
        (Type::Variable(_) | Type::Dyn, _) => true,
        (Type::List(element_type), Value::List(items)) => items.first().is_none_or(|item| has_type(item, element_type)),
        (Type::Map(_, element_type), Value::Map(entries)) => {
            entries.values().next().is_none_or(|value| has_type(value, element_type))
        }
        (Type::Library(name), Value::Library(value)) => value.type_name() == *name,
        _ => matches!(
            (kind, value),
            (Type::Bool, Value::Bool(_))
                | (Type::Null, Value::Null)
                | (Type::Int, Value::Int(_))
                | (Type::Uint, Value::Uint(_))
                | (Type::Double, Value::Double(_))
                | (Type::String, Value::String(_))
                | (Type::Bytes, Value::Bytes(_))
                | (Type::Duration, Value::Duration(_))
                | (Type::Timestamp, Value::Timestamp(_))
                | (Type::Metatype, Value::Type(_))
                | (Type::Optional(_), Value::Optional(_))
        ),
    }
}

/// Functions whose cost depends on the overload. cel-go charges only 1 for them if the overload is not known at compile
/// time.
const COST_DEPENDS_ON_OVERLOAD: [&str; 9] = ["_+_", "_<_", "_<=_", "_>_", "_>=_", "@in", "bytes", "sort", "string"];

/// Returns the cost that is charged before a call (Kubernetes' `CallCost` and cel-go's `costCall`). `candidates` is the
/// number of overloads that matched at compile time.
pub fn call_cost(function: &str, candidates: usize, overload: &Overload, args: &[Checked], values: &[Value]) -> u64 {
    match (function, args, values) {
        ("sort", _, [Value::List(items)]) if candidates > 1 => dynamic_sort_cost(items),
        _ if candidates > 1 && COST_DEPENDS_ON_OVERLOAD.contains(&function) => {
            values.iter().map(min_cost).fold(1, u64::max)
        }
        // `in` with a constant list is cheap, because cel-go uses a hash table for it.
        ("@in", [_, Checked { node: Typed::Constant { .. }, .. }], [_, list]) => list.size() / COMPARISONS_PER_UNIT,
        // These functions are charged after the call, in `result_cost`.
        ("join" | "slice", ..) => 0,
        ("isSorted" | "sum" | "max" | "min" | "indexOf" | "lastIndexOf", _, [target, ..]) => traversal_cost(target),
        ("_==_", _, [Value::Library(_), _]) => 1,
        // The runtime cost uses the receiver's length, whereas the static estimate uses the argument's length.
        ("startsWith" | "endsWith", _, [text, _]) => text.size().div_ceil(10),
        ("sort" | "distinct", _, [Value::List(items)]) => pairwise_cost(items),
        ("containsIP" | "containsCIDR", _, [Value::Library(LibraryValue::Cidr(range)), other]) => {
            containment_cost(function, *range, other)
        }
        ("validate", _, [Value::Library(LibraryValue::Format(format)), text]) => format.validation_cost(text.size()),
        _ => costs::call_cost(function, overload.text, &values.iter().map(arg).collect::<Vec<_>>()).cost.max,
    }
}

/// Returns the cost of visiting every part of a value. A string costs 1 per 10 bytes.
fn traversal_cost(part: &Value) -> u64 {
    let bytes = |length: usize| u64::try_from(length / 10).unwrap_or(u64::MAX);
    match part {
        Value::String(text) => bytes(text.len()),
        Value::Bytes(text) => bytes(text.len()),
        Value::List(items) => items.iter().map(traversal_cost).fold(0, u64::saturating_add),
        Value::Map(map) => {
            let entry = |(key, value): (&Key, &Value)| {
                traversal_cost(&key.clone().into()).saturating_add(traversal_cost(value))
            };
            map.iter().map(entry).fold(0, u64::saturating_add)
        }
        _ => 1,
    }
}

/// Returns the cost of comparing all pairs of elements and building a new list.
pub fn pairwise_cost(items: &[Value]) -> u64 {
    let size = u64::try_from(items.len()).unwrap_or(u64::MAX);
    let pairs = size.saturating_mul(size);
    let string_cost = if let Some(Value::String(_) | Value::Bytes(_)) = items.first() { pairs / 10 } else { 0 };
    pairs.saturating_mul(2).saturating_add(string_cost).saturating_add(NEW_LIST.max).saturating_add(1)
}

/// Returns the cost of sorting a list whose type was unknown at compile time. The cost is the list's length, whereas
/// cel-go charges only 1.
pub fn dynamic_sort_cost(items: &[Value]) -> u64 {
    u64::try_from(items.len()).unwrap_or(u64::MAX).max(1)
}

/// Returns the minimum cost of processing a value, which applies even where cel-go charges less.
fn min_cost(value: &Value) -> u64 {
    if let Value::List(_) = value { value.size() / COMPARISONS_PER_UNIT } else { value.size() / BYTES_PER_UNIT }
}

/// Returns the cost of a CIDR containment check: comparing the prefix bytes, and parsing the argument if it is a
/// string.
fn containment_cost(function: &str, range: Cidr, other: &Value) -> u64 {
    let tenth = |size: u64| size.div_ceil(10);
    let bytes = u64::from(range.length.div_ceil(8));
    let parsing = if let Value::String(_) = other { tenth(other.size()) } else { 0 };
    let masking = if function == "containsCIDR" { tenth(bytes).saturating_add(1) } else { 0 };
    tenth(bytes.saturating_mul(2)).saturating_add(parsing).saturating_add(masking)
}

/// The number of values that can be compared for one unit of cost. The next two constants do the same for copied
/// elements and written bytes.
const COMPARISONS_PER_UNIT: u64 = 32;
const COPIES_PER_UNIT: u64 = 32;
const BYTES_PER_UNIT: u64 = 256;

/// Returns the additional cost of a call's result, beyond what was already `paid`. Kubernetes charges only `join` for
/// its result, so other cheap calls can build a string of gigabytes in Kubernetes.
pub fn result_cost(function: &str, result: &Value, paid: u64) -> u64 {
    match (function, result) {
        ("join", text) => Range::of(text.size()).scaled(0.2).max,
        ("slice", list) => list.size().saturating_add(NEW_LIST.max).saturating_add(1),
        ("_+_" | "replace" | "format", Value::String(_)) => (result.size() / BYTES_PER_UNIT).saturating_sub(paid),
        ("getQuery", Value::Map(parameters)) => {
            parameters.values().map(Value::size).fold(0, u64::saturating_add) / COPIES_PER_UNIT
        }
        ("_+_" | "flatten", Value::List(_)) => (result.size() / COPIES_PER_UNIT).saturating_sub(paid),
        _ => 0,
    }
}

fn arg(value: &Value) -> Arg {
    let element = match value {
        Value::List(items) => items.first().filter(|item| matches!(item, Value::String(_) | Value::Bytes(_))),
        _ => None,
    };
    Arg {
        size: Range::of(value.size()),
        element: element.map(|element| Range::of(element.size())),
        is_collection: matches!(value, Value::List(_) | Value::Map(_)),
        library: if let Value::Library(value) = value { Some(value.type_name()) } else { None },
        literal: if let Value::Int(value) = value { Some(u64::try_from(*value).unwrap_or(0)) } else { None },
    }
}

/// Calls a function. Values with a schema are compared and concatenated according to their list type.
pub fn invoke(
    function: &str,
    overload: &Overload,
    declaration: Option<&Declaration>,
    values: &[Value],
) -> Result<Value, String> {
    match (function, values, declaration) {
        ("_==_" | "_!=_", [one, other], _) => {
            let is_equal = match declaration {
                Some(declared) => Some(declared.equal(one, other)),
                None => equality::equal(one, other),
            };
            match function {
                "_==_" => is_equal.map(Value::Bool).ok_or_else(|| NO_OVERLOAD.to_owned()),
                _ => Ok(Value::Bool(is_equal != Some(true))),
            }
        }
        ("_+_", [Value::List(one), Value::List(other)], Some(declared)) => {
            Ok(Value::List(declared.concat(one, other).into()))
        }
        _ => {
            core_functions::call(function, values).unwrap_or_else(|| library::call(function, &overload.result, values))
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::{Failure, Program, Value, Variable};

    fn evaluated(expression: &str) -> (Result<Value, Failure>, u64) {
        let x = Value::List([Value::Int(1), Value::Int(2)].into());
        Program::compile(expression, vec![Variable::any("x")]).unwrap().eval(vec![("x", x)], 1_000_000)
    }

    #[test]
    fn call_costs_match_kubernetes() {
        for (expression, cost) in [
            ("1 in [1, 2]", 0),
            ("x == [1, 2]", 2),
            ("string(1) == 'a'", 1),
            ("['ab', 'cd'].join('-').size()", 2),
            ("x.slice(0, 1).size()", 14),
            ("x.sum()", 3),
            ("cidr('10.0.0.0/8').containsIP('10.0.0.1')", 3),
            ("cidr('10.0.0.0/8').containsCIDR('10.0.0.0/9')", 5),
            ("format.uuid().validate('a')", 19),
            ("format.uuid() == format.uri()", 3),
            // The cost depends on the length of the string, not of the prefix.
            ("'0123456789a'.startsWith('0')", 2),
            ("['0123456789', 'b'].distinct().size()", 20),
            ("['0123456789', 'b'].max()", 1),
            // The operand types of `+` are unknown at compile time, so it costs 1.
            ("[1, 2].all(i, x + x != [])", 2 * 6 + 1),
        ] {
            assert_eq!(evaluated(expression).1, cost, "{expression}");
        }
    }

    #[test]
    fn no_matching_overload_error_names_argument_types() {
        for (expression, reason) in [
            ("x.isLessThan(x)", "no such overload: isLessThan(list, list)"),
            ("x.lowerAscii()", "no such overload: lowerAscii(list)"),
            ("x + 'a'", "no such overload"),
            ("x.startsWith('a')", "no such overload"),
        ] {
            assert_eq!(evaluated(expression).0, Err(Failure::Error(reason.to_owned())), "{expression}");
        }
    }

    #[test]
    fn large_results_of_cheap_calls_are_charged() {
        for (expression, fits_budget) in [
            ("lists.range(1000).all(i, text.replace('a', text) != '')", false),
            ("lists.range(100).all(i, text.replace('a', text) != '')", true),
            ("lists.range(1000).all(i, [lists.range(10000)].all(l, [l, l, l, l].flatten() != []))", false),
        ] {
            let program = Program::compile(expression, vec![Variable::any("text")]).unwrap();
            let (found, _) = program.eval(vec![("text", Value::from("a".repeat(1_000).as_str()))], 1_000_000);
            assert_eq!(
                found,
                if fits_budget { Ok(Value::Bool(true)) } else { Err(Failure::OutOfBudget) },
                "{expression}"
            );
        }
    }
}
