//! Validates the literal regular expressions, durations, timestamps and format strings in an expression at compile
//! time, as Kubernetes does.

use crate::ast::Literal;
use crate::error::{MAX_SHOWN, Problem};
use crate::patterns::MAX_PROGRAM;
use crate::typed::{Checked, Typed};
use crate::types::Type;
use crate::{go_regex, library, time};

/// Returns the problems with the literals of an expression.
pub fn problems(expr: &Checked) -> Vec<Problem> {
    let mut found = heterogeneous_literals(expr);
    found.extend(invalid_arguments(expr));
    found
}

fn invalid_arguments(expr: &Checked) -> Vec<Problem> {
    let own = if let Typed::Call { function, args, .. } = &expr.node { problem(expr.at, function, args) } else { None };
    own.into_iter().chain(expr.children().into_iter().flat_map(invalid_arguments)).collect()
}

/// Checks that the elements of each list, and the keys and values of each map, have a single type. Arguments of
/// `format` are exempt.
fn heterogeneous_literals(expr: &Checked) -> Vec<Problem> {
    let own = match &expr.node {
        Typed::Call { function, .. } if function == "format" => return Vec::new(),
        Typed::List(items) => {
            type_mismatches(items.iter().map(|(item, is_optional)| (item, *is_optional))).take(1).collect()
        }
        // Objects of a named type are exempt.
        Typed::Map(entries) if matches!(expr.kind, Type::Map(..)) => {
            let keys = type_mismatches(entries.iter().map(|(key, ..)| (key, false)));
            let values = type_mismatches(entries.iter().map(|(_, value, is_optional)| (value, *is_optional)));
            keys.take(MAX_SHOWN).chain(values.take(MAX_SHOWN)).collect()
        }
        _ => Vec::new(),
    };
    own.into_iter().chain(expr.children().into_iter().flat_map(heterogeneous_literals)).collect()
}

/// Returns a problem for each element whose type differs from that of the first element.
fn type_mismatches<'a>(parts: impl Iterator<Item = (&'a Checked, bool)>) -> impl Iterator<Item = Problem> {
    let kind = |(part, is_optional): (&'a Checked, bool)| {
        (part.at, if is_optional { part.kind.unwrapped().0 } else { &part.kind })
    };
    let mut parts = parts.map(kind);
    let first = parts.next();
    parts.filter_map(move |(at, kind)| {
        let (_, first) = first?;
        let is_same = first.covers(kind) && kind.covers(first);
        (!is_same).then(|| Problem::new(at, format!("expected type '{first}' but found '{kind}'")))
    })
}

fn problem(at: usize, function: &str, args: &[Checked]) -> Option<Problem> {
    let text = |position: usize| match args.get(position) {
        Some(Checked { at, node: Typed::Literal(Literal::String(text)), .. }) => Some((*at, text)),
        _ => None,
    };
    let (position, is_valid) = match (function, args) {
        ("matches", _) => text(1).map(|(at, text)| (at, go_regex::compile(text, MAX_PROGRAM).is_ok()))?,
        ("duration", _) => text(0).map(|(at, text)| (at, time::duration(text).is_some()))?,
        ("timestamp", _) => text(0).map(|(at, text)| (at, time::timestamp(text).is_some()))?,
        ("format", [_, Checked { node: Typed::List(items), .. }]) => {
            return library::format_problem(at, text(0)?.1, items);
        }
        _ => return None,
    };
    (!is_valid).then(|| Problem::new(position, format!("invalid {function} argument")))
}

#[cfg(test)]
mod tests {
    use crate::{Program, Variable};

    #[test]
    fn invalid_literal_fails_at_compile_time() {
        for (expression, problem) in [
            ("'a'.matches('[')", "1:13: invalid matches argument"),
            ("duration('1d') > duration('1h')", "1:10: invalid duration argument"),
            ("timestamp('now') == x", "1:11: invalid timestamp argument"),
            (
                "'%d'.format(['a'])",
                "1:14: error during formatting: decimal clause can only be used on integers, was given string",
            ),
            (
                "'%s'.format([[1, [ip('::1')]]])",
                "1:21: error during formatting: string clause can only be used on strings, bools, bytes, ints, \
                 doubles, maps, lists, types, durations, and timestamps, was given net.IP",
            ),
            ("[1, x]", "1:5: expected type 'int' but found 'dyn'"),
            ("[[1], [2, [3]]]", "1:7: expected type 'list(int)' but found 'list(dyn)'"),
            ("{'a': 1, 'b': 'c'}", "1:15: expected type 'int' but found 'string'"),
            ("'%s%s'.format([1])", "1:14: index 1 out of range"),
            ("'%s'.format([1, 2])", "1:12: too many arguments supplied to string.format (expected 1, got 2)"),
            ("'%q'.format([1])", "1:12: could not parse formatting clause: unrecognized formatting clause \"q\""),
            (
                "'%.f'.format([1.5])",
                "1:13: could not parse formatting clause: error while parsing precision: error while converting \
                 precision to integer: strconv.Atoi: parsing \"\": invalid syntax",
            ),
            ("'%'.format([1])", "1:11: unexpected end of string"),
        ] {
            let found = Program::compile(expression, vec![Variable::any("x")]).unwrap_err();
            assert_eq!(found.lines().next(), Some(format!("ERROR: <input>:{problem}").as_str()));
        }
        for expression in [
            "'%d%%'.format([x])",
            "'%.3f %s'.format(['NaN', null])",
            "x.format([])",
            "Object{a: 1, b: 'c'}",
            "[1, 2, int(x)]",
            "'%s'.format([[1, 'a']])",
            "'%q'.format(x)",
        ] {
            let variables = vec![Variable::any("x"), Variable::messages("Object")];
            assert!(Program::compile(expression, variables).is_ok(), "{expression}");
        }
    }
}
