//! Set operations on lists, such as `sets.contains`.

use crate::library::Outcome;
use crate::value::Value;

/// Calls a set function, or returns `None` for any other function. The evaluator has already charged for comparing all
/// pairs.
pub fn call(function: &str, args: &[Value]) -> Option<Outcome> {
    let [Value::List(one), Value::List(other)] = args else { return None };
    let contains = |one: &[Value], other: &[Value]| other.iter().all(|item| one.contains(item));
    Some(Ok(Value::Bool(match function {
        "sets.contains" => contains(one, other),
        "sets.equivalent" => contains(one, other) && contains(other, one),
        "sets.intersects" => one.iter().any(|item| other.contains(item)),
        _ => return None,
    })))
}

#[cfg(test)]
mod tests {
    use crate::library::sets::*;

    #[test]
    fn set_functions_ignore_order_and_duplicates() {
        let list = |items: &[i64]| Value::List(items.iter().map(|item| Value::Int(*item)).collect());
        for (one, other, contains, equivalent, intersects) in [
            (&[][..], &[][..], true, true, false),
            (&[1], &[], true, false, false),
            (&[], &[1], false, false, false),
            (&[1, 2, 3], &[3, 2, 2], true, false, true),
            (&[1, 2], &[2, 1, 1], true, true, true),
            (&[1, 2], &[2, 3], false, false, true),
        ] {
            for (function, expected) in
                [("sets.contains", contains), ("sets.equivalent", equivalent), ("sets.intersects", intersects)]
            {
                let found = call(function, &[list(one), list(other)]);
                assert_eq!(found, Some(Ok(Value::Bool(expected))), "{function} {one:?} {other:?}");
            }
        }
    }
}
