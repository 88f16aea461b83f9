//! List functions: sorting, searching, slicing and aggregation.

use std::cmp::Ordering;
use std::sync::Arc;

use crate::library::{MAX_LIST_ITEMS, Outcome};
use crate::types::Type;
use crate::value::Value;
use crate::{NO_OVERLOAD, core_functions};

/// Calls a list function, or returns `None` for any other function.
pub fn call(function: &str, args: &[Value]) -> Option<Outcome> {
    if let ("lists.range", [Value::Int(end)]) = (function, args) {
        // The evaluator has already charged for each element, which bounds the size.
        return Some(Ok(Value::List((0..*end).map(Value::Int).collect())));
    }
    let [Value::List(items), args @ ..] = args else { return None };
    let index = |index: Option<usize>| Value::Int(index.and_then(|index| i64::try_from(index).ok()).unwrap_or(-1));
    let optional = |item: Option<&Value>| Value::Optional(item.cloned().map(Arc::new));
    Some(Ok(match (function, args) {
        ("isSorted", []) => {
            Value::Bool(items.iter().zip(items.iter().skip(1)).all(|(one, next)| !is_greater(one, next)))
        }
        ("min" | "max", []) => return Some(min_or_max(function, items)),
        ("indexOf", [item]) => index(items.iter().position(|other| other == item)),
        ("lastIndexOf", [item]) => index(items.iter().rposition(|other| other == item)),
        ("first", []) => optional(items.first()),
        ("last", []) => optional(items.last()),
        ("reverse", []) => Value::List(items.iter().rev().cloned().collect()),
        ("distinct", []) => distinct(items),
        ("sort", []) => return Some(sorted(items, items)),
        ("slice", [Value::Int(start), Value::Int(end)]) => return Some(slice(items, *start, *end)),
        ("flatten", []) => return Some(flattened(items, 1)),
        ("flatten", [Value::Int(depth)]) => return Some(flattened(items, *depth)),
        _ => return None,
    }))
}

fn is_greater(one: &Value, other: &Value) -> bool {
    one.compare(other) == Some(Ordering::Greater)
}

/// Returns the sum of the elements. The sum of an empty list is the zero value of `kind`.
pub fn sum(items: &[Value], kind: &Type) -> Outcome {
    let zero = match kind {
        Type::Uint => Value::Uint(0),
        Type::Double => Value::Double(0.0),
        Type::Duration => Value::Duration(jiff::SignedDuration::ZERO),
        _ => Value::Int(0),
    };
    items.iter().try_fold(zero, |sum, item| {
        core_functions::call("_+_", &[sum, item.clone()]).unwrap_or_else(|| Err(NO_OVERLOAD.to_owned()))
    })
}

/// Returns the first minimum or maximum element.
fn min_or_max(function: &str, items: &[Value]) -> Outcome {
    let better = |best: Value, item: &Value| {
        let is_better = if function == "min" { is_greater(&best, item) } else { is_greater(item, &best) };
        if is_better { item.clone() } else { best }
    };
    let (first, others) = items.split_first().ok_or_else(|| format!("{function} called on empty list"))?;
    Ok(others.iter().fold(first.clone(), better))
}

fn distinct(items: &[Value]) -> Value {
    let mut found: Vec<Value> = Vec::new();
    for item in items {
        if !found.contains(item) {
            found.push(item.clone());
        }
    }
    Value::List(found.into())
}

/// Sorts elements by their keys, which must all have the same type.
pub fn sorted(items: &[Value], keys: &[Value]) -> Outcome {
    let order = |one: &Value, other: &Value| match (one, other) {
        // NaN sorts last.
        (Value::Double(one), Value::Double(other)) => one.is_nan().cmp(&other.is_nan()).then(one.total_cmp(other)),
        _ => one.compare(other).unwrap_or(Ordering::Equal),
    };
    let has_order = |item: &Value| matches!(item, Value::Double(_)) || item.compare(item).is_some();
    if !keys.first().is_none_or(has_order) {
        return Err("list elements must be comparable".to_owned());
    }
    let kind = keys.first().map(Value::type_name);
    if keys.iter().any(|key| Some(key.type_name()) != kind) {
        return Err("list elements must have the same type".to_owned());
    }
    let mut pairs: Vec<_> = items.iter().zip(keys).collect();
    pairs.sort_by(|(_, one), (_, other)| order(one, other));
    Ok(Value::List(pairs.into_iter().map(|(item, _)| item.clone()).collect()))
}

fn slice(items: &[Value], start: i64, end: i64) -> Outcome {
    let reason = match usize::try_from(start).ok().zip(usize::try_from(end).ok()) {
        None => "negative indexes not supported".to_owned(),
        Some((first, last)) if first > last => "start index must be less than or equal to end index".to_owned(),
        Some((first, last)) => match items.get(first..last) {
            Some(part) => return Ok(Value::List(part.into())),
            None => format!("list is length {}", items.len()),
        },
    };
    Err(format!("cannot slice({start}, {end}), {reason}"))
}

/// Flattens nested lists, up to `depth` levels.
fn flattened(items: &[Value], depth: i64) -> Outcome {
    if depth < 0 {
        return Err("level must be non-negative".to_owned());
    }
    let mut found = Vec::new();
    flatten(items, depth, &mut found)?;
    Ok(Value::List(found.into()))
}

fn flatten(items: &[Value], depth: i64, found: &mut Vec<Value>) -> Result<(), String> {
    if found.len().saturating_add(items.len()) > MAX_LIST_ITEMS {
        return Err(format!("a list must have at most {MAX_LIST_ITEMS} elements"));
    }
    for item in items {
        match item {
            Value::List(inner) if depth > 0 => flatten(inner, depth.saturating_sub(1), found)?,
            item => found.push(item.clone()),
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use crate::library::lists::*;

    fn ints(items: &[i64]) -> Value {
        Value::List(items.iter().map(|item| Value::Int(*item)).collect())
    }

    fn call_ok(function: &str, args: &[Value]) -> Outcome {
        call(function, args).unwrap()
    }

    #[test]
    fn is_sorted_min_max_and_index_of() {
        for (items, is_sorted, min, max, first, last) in [
            (&[1, 2, 2, 3][..], true, 1, 3, 1, 2),
            (&[3, 1, 2], false, 1, 3, 2, 2),
            (&[2], true, 2, 2, 0, 0),
            (&[5, 4], false, 4, 5, -1, -1),
        ] {
            let list = ints(items);
            let all = |function: &str| call_ok(function, std::slice::from_ref(&list));
            assert_eq!(all("isSorted"), Ok(Value::Bool(is_sorted)), "{items:?}");
            assert_eq!((all("min"), all("max")), (Ok(Value::Int(min)), Ok(Value::Int(max))), "{items:?}");
            assert_eq!(call_ok("indexOf", &[list.clone(), Value::Int(2)]), Ok(Value::Int(first)), "{items:?}");
            assert_eq!(call_ok("lastIndexOf", &[list.clone(), Value::Int(2)]), Ok(Value::Int(last)), "{items:?}");
        }
        assert_eq!(call_ok("min", &[ints(&[])]), Err("min called on empty list".to_owned()));
    }

    #[test]
    fn list_transformations_return_expected_lists() {
        let nested = Value::List([ints(&[1]), Value::List([ints(&[2]), Value::Int(3)].into())].into());
        for (function, args, expected) in [
            ("sort", vec![ints(&[3, 1, 2])], ints(&[1, 2, 3])),
            ("reverse", vec![ints(&[3, 1, 2])], ints(&[2, 1, 3])),
            ("distinct", vec![ints(&[3, 1, 3, 1])], ints(&[3, 1])),
            ("slice", vec![ints(&[1, 2, 3]), Value::Int(1), Value::Int(3)], ints(&[2, 3])),
            ("slice", vec![ints(&[1]), Value::Int(1), Value::Int(1)], ints(&[])),
            ("flatten", vec![nested.clone()], Value::List([Value::Int(1), ints(&[2]), Value::Int(3)].into())),
            ("flatten", vec![nested.clone(), Value::Int(2)], ints(&[1, 2, 3])),
            ("flatten", vec![nested.clone(), Value::Int(0)], nested),
            ("lists.range", vec![Value::Int(3)], ints(&[0, 1, 2])),
            ("lists.range", vec![Value::Int(-3)], ints(&[])),
        ] {
            assert_eq!(call_ok(function, &args), Ok(expected), "{function}");
        }
    }

    #[test]
    fn invalid_arguments_return_errors() {
        for (function, args, expected) in [
            ("slice", vec![Value::Int(-1), Value::Int(1)], "cannot slice(-1, 1), negative indexes not supported"),
            (
                "slice",
                vec![Value::Int(2), Value::Int(1)],
                "cannot slice(2, 1), start index must be less than or equal to end index",
            ),
            ("slice", vec![Value::Int(1), Value::Int(4)], "cannot slice(1, 4), list is length 2"),
            ("flatten", vec![Value::Int(-1)], "level must be non-negative"),
        ] {
            let args = [vec![ints(&[1, 2])], args].concat();
            assert_eq!(call_ok(function, &args), Err(expected.to_owned()), "{function}");
        }
        let mixed = Value::List([Value::Int(1), Value::Double(0.5)].into());
        assert_eq!(call_ok("sort", &[mixed]), Err("list elements must have the same type".to_owned()));
        let large = Value::List(vec![Value::List(vec![Value::Null; 2048].into()); 2048].into());
        assert!(call_ok("flatten", &[large]).is_err());
    }

    #[test]
    fn sum_has_element_type() {
        assert_eq!(sum(&[Value::Int(1), Value::Int(3)], &Type::Int), Ok(Value::Int(4)));
        assert_eq!(sum(&[Value::Int(i64::MAX), Value::Int(1)], &Type::Int), Err("integer overflow".to_owned()));
        let zero_duration = Value::Duration(jiff::SignedDuration::ZERO);
        assert_eq!(sum(&[], &Type::Duration), Ok(zero_duration));
    }
}
