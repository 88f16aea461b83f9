//! Function calls: selects the overload for the argument values, and computes the call's cost and result.

use crate::cel::functions::Overload;
use crate::cel::prices::{self, Arg, NEW_LIST};
use crate::cel::range::Range;
use crate::cel::special::{Cidr, Special};
use crate::cel::typed::{Checked, Typed};
use crate::cel::types::{Declaration, Type};
use crate::cel::value::{Key, Value};
use crate::cel::{NO_OVERLOAD, core_functions, equality, library};

/// Returns the overload that matches the argument values.
pub fn overload(
    function: &str,
    overloads: &[&'static Overload],
    values: &[Value],
) -> Result<&'static Overload, String> {
    // These functions check their list elements themselves.
    let takes_any = matches!(function, "flatten" | "sort");
    let fits = |overload: &&&Overload| {
        overload.args.len() == values.len()
            && overload.args.iter().zip(values).all(|(kind, value)| takes_any || is(value, kind))
    };
    overloads.iter().find(fits).copied().ok_or_else(|| no_overload(function, values))
}

/// Returns the error for a call without a matching overload. cel-go includes the function and argument types, except
/// for its oldest functions.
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
fn is(value: &Value, kind: &Type) -> bool {
    match (kind, value) {
        (Type::Variable(_) | Type::Dyn, _) => true,
        (Type::List(of), Value::List(items)) => items.first().is_none_or(|item| is(item, of)),
        (Type::Map(_, of), Value::Map(entries)) => entries.values().next().is_none_or(|value| is(value, of)),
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
                | (Type::OfTypes, Value::Type(_))
                | (Type::Optional(_), Value::Optional(_))
        ),
    }
}

/// Functions whose cost depends on the overload. cel-go charges 1 if the overload is not known at compile time.
const BY_OVERLOAD: [&str; 9] = ["_+_", "_<_", "_<=_", "_>_", "_>=_", "@in", "bytes", "sort", "string"];

/// Returns the cost that is charged before a call (Kubernetes' `CallCost` and cel-go's `costCall`). `candidates` is the
/// number of overloads that matched at compile time.
pub fn price(function: &str, fitting: usize, overload: &Overload, args: &[Checked], values: &[Value]) -> u64 {
    match (function, args, values) {
        ("sort", _, [Value::List(items)]) if fitting > 1 => sorting_unknown(items),
        _ if fitting > 1 && BY_OVERLOAD.contains(&function) => values.iter().map(effort).fold(1, u64::max),
        // cel-go looks up constants in a hash table.
        ("@in", [_, Checked { node: Typed::Constant { .. }, .. }], [_, list]) => list.size() / SEARCHED,
        // These functions are charged for their result instead.
        ("join" | "slice", ..) => 0,
        ("isSorted" | "sum" | "max" | "min" | "indexOf" | "lastIndexOf", _, [of, ..]) => traversal(of),
        ("_==_", _, [Value::Library(_), _]) => 1,
        // The runtime cost uses the receiver's length, whereas the static estimate uses the argument's length.
        ("startsWith" | "endsWith", _, [text, _]) => text.size().div_ceil(10),
        ("sort" | "distinct", _, [Value::List(items)]) => comparing_all(items),
        ("containsIP" | "containsCIDR", _, [Value::Library(Special::Cidr(range)), other]) => {
            contained(function, *range, other)
        }
        ("validate", _, [Value::Library(Special::Format(format)), text]) => format.price(text.size()),
        _ => prices::price(function, overload.text, &values.iter().map(arg).collect::<Vec<_>>()).cost.most,
    }
}

/// Returns the cost of visiting every part of a value. A string costs 1 per 10 bytes.
fn traversal(of: &Value) -> u64 {
    let bytes = |length: usize| u64::try_from(length / 10).unwrap_or(u64::MAX);
    match of {
        Value::String(text) => bytes(text.len()),
        Value::Bytes(text) => bytes(text.len()),
        Value::List(items) => items.iter().map(traversal).fold(0, u64::saturating_add),
        Value::Map(map) => {
            let entry = |(key, value): (&Key, &Value)| traversal(&key.clone().into()).saturating_add(traversal(value));
            map.iter().map(entry).fold(0, u64::saturating_add)
        }
        _ => 1,
    }
}

/// Returns the cost of comparing all pairs of elements and building a new list.
pub fn comparing_all(items: &[Value]) -> u64 {
    let size = u64::try_from(items.len()).unwrap_or(u64::MAX);
    let pairs = size.saturating_mul(size);
    let more = if let Some(Value::String(_) | Value::Bytes(_)) = items.first() { pairs / 10 } else { 0 };
    pairs.saturating_mul(2).saturating_add(more).saturating_add(NEW_LIST.most).saturating_add(1)
}

/// Returns the cost of sorting a list whose type was unknown at compile time. cel-go charges 1 regardless of the
/// length.
pub fn sorting_unknown(items: &[Value]) -> u64 {
    u64::try_from(items.len()).unwrap_or(u64::MAX).max(1)
}

/// Returns the minimum cost of processing a value, which applies even where cel-go charges less.
fn effort(of: &Value) -> u64 {
    if let Value::List(_) = of { of.size() / SEARCHED } else { of.size() / WRITTEN }
}

/// Returns the cost of a CIDR containment check: comparing the prefix bytes, and parsing the argument if it is a
/// string.
fn contained(function: &str, range: Cidr, other: &Value) -> u64 {
    let tenth = |size: u64| size.div_ceil(10);
    let bytes = u64::from(range.length.div_ceil(8));
    let reading = if let Value::String(_) = other { tenth(other.size()) } else { 0 };
    let masking = if function == "containsCIDR" { tenth(bytes).saturating_add(1) } else { 0 };
    tenth(bytes.saturating_mul(2)).saturating_add(reading).saturating_add(masking)
}

/// How many values can be compared, elements copied, or bytes written for one unit of cost.
const SEARCHED: u64 = 32;
const COPIED: u64 = 32;
const WRITTEN: u64 = 256;

/// Returns the additional cost of a call's result, beyond what was already `paid`. Kubernetes charges for the result of
/// `join` only, so a cheap call can build a string of gigabytes there.
pub fn surplus(function: &str, result: &Value, paid: u64) -> u64 {
    match (function, result) {
        ("join", text) => Range::of(text.size()).scaled(0.2).most,
        ("slice", list) => list.size().saturating_add(NEW_LIST.most).saturating_add(1),
        ("_+_" | "replace" | "format", Value::String(_)) => (result.size() / WRITTEN).saturating_sub(paid),
        ("getQuery", Value::Map(parameters)) => {
            parameters.values().map(Value::size).fold(0, u64::saturating_add) / COPIED
        }
        ("_+_" | "flatten", Value::List(_)) => (result.size() / COPIED).saturating_sub(paid),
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
pub fn result(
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
            Ok(Value::List(declared.plus(one, other).into()))
        }
        _ => {
            core_functions::call(function, values).unwrap_or_else(|| library::call(function, &overload.result, values))
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::cel::{Failure, Program, Value, Variable};

    fn evaluated(expression: &str) -> (Result<Value, Failure>, u64) {
        let x = Value::List([Value::Int(1), Value::Int(2)].into());
        Program::compile(expression, vec![Variable::any("x")]).unwrap().eval(vec![("x", x)], 1_000_000)
    }

    #[test]
    fn calls_cost_what_they_cost_in_kubernetes() {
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
    fn a_call_that_no_overload_fits_names_the_types() {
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
    fn cheap_calls_that_make_much_are_paid() {
        for (expression, is_paid) in [
            ("lists.range(1000).all(i, text.replace('a', text) != '')", false),
            ("lists.range(100).all(i, text.replace('a', text) != '')", true),
            ("lists.range(1000).all(i, [lists.range(10000)].all(l, [l, l, l, l].flatten() != []))", false),
        ] {
            let program = Program::compile(expression, vec![Variable::any("text")]).unwrap();
            let (found, _) = program.eval(vec![("text", Value::from("a".repeat(1_000).as_str()))], 1_000_000);
            assert_eq!(found, if is_paid { Ok(Value::Bool(true)) } else { Err(Failure::OutOfBudget) }, "{expression}");
        }
    }
}
