//! Finds the values of templates and paths. The errors have the wording of kubectl.

use std::cmp::Ordering;

use serde_json::Value;

use super::{Path, Step};

const MAX_NESTED_RANGES: usize = 32;

type Found<'a> = Result<Vec<&'a Value>, String>;

pub fn template<'a>(mut paths: &'a [Path], value: &'a Value, depth: usize) -> Result<Vec<Vec<&'a Value>>, String> {
    let mut results = Vec::new();
    while let [path, rest @ ..] = paths {
        paths = rest;
        match keyword(path) {
            Some(("end", _)) => return Err("not in range, nothing to end".to_owned()),
            Some(("range", _)) if depth == MAX_NESTED_RANGES => {
                return Err("the ranges are nested too deeply".to_owned());
            }
            Some(("range", over)) => {
                // A range without an end takes the whole rest, which is then printed once more.
                let body;
                (body, paths) = split_at_end(rest).unwrap_or((rest, rest));
                for item in steps(over, vec![value])? {
                    results.extend(template(body, item, depth.saturating_add(1))?);
                }
            }
            _ => results.push(path.find(value)?),
        }
    }
    Ok(results)
}

fn keyword(path: &Path) -> Option<(&str, &[Step])> {
    match path.0.as_slice() {
        [Step::Word(word), rest @ ..] => Some((word, rest)),
        _ => None,
    }
}

/// Returns the body of a range, and what follows its end.
fn split_at_end(paths: &[Path]) -> Option<(&[Path], &[Path])> {
    let mut open = 1_usize;
    let end = paths.iter().position(|path| {
        open = match keyword(path) {
            Some(("range", _)) => open.saturating_add(1),
            Some(("end", _)) => open.saturating_sub(1),
            _ => open,
        };
        open == 0
    })?;
    Some((&paths[..end], &paths[end..][1..]))
}

pub fn steps<'a>(steps: &'a [Step], values: Vec<&'a Value>) -> Found<'a> {
    steps.iter().try_fold(values, |values, one| step(one, values))
}

fn step<'a>(step: &'a Step, values: Vec<&'a Value>) -> Found<'a> {
    let mut found = Vec::new();
    match step {
        Step::Field(name) => found.extend(values.into_iter().filter_map(|value| value.get(name))),
        Step::Wildcard => found.extend(values.into_iter().flat_map(children)),
        Step::Descend => values.into_iter().for_each(|value| descend(value, &mut found)),
        Step::Index(index) => return slice(values, *index, index.checked_add(1).filter(|end| *end != 0), 1),
        Step::Slice { start, end, stride } => return slice(values, *start, *end, *stride),
        Step::Union(members) => {
            for member in members {
                found.extend(steps(&member.0, values.clone())?);
            }
        }
        Step::Filter(left, comparison) => {
            for value in values {
                for item in value.as_array().ok_or_else(|| format!("{} and cannot be filtered", no_list(value)))? {
                    found.extend(passes(item, left, comparison.as_ref())?.then_some(item));
                }
            }
        }
        Step::Literal(value) => found.push(value),
        Step::Word(word) => return Err(format!("unrecognized identifier {word}")),
    }
    Ok(found)
}

fn children(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten().chain(value.as_object().into_iter().flat_map(|fields| fields.values()))
}

fn descend<'a>(value: &'a Value, found: &mut Vec<&'a Value>) {
    found.extend(children(value).next().map(|_| value));
    children(value).for_each(|child| descend(child, found));
}

fn slice(values: Vec<&Value>, start: i64, end: Option<i64>, stride: i64) -> Found<'_> {
    let mut found = Vec::new();
    for value in values.into_iter().filter(|value| !value.is_null()) {
        let items = value.as_array().ok_or_else(|| no_list(value))?;
        let length = i64::try_from(items.len()).unwrap_or(i64::MAX);
        let [start, end] = [start, end.unwrap_or(length)].map(|it| if it < 0 { it.saturating_add(length) } else { it });
        if start == end {
            // Kubernetes also skips the lists that follow.
            break;
        }
        if let Some(index) = [start, end.saturating_sub(1)].into_iter().find(|index| !(0..length).contains(index)) {
            return Err(format!("array index out of bounds: index {index}, length {length}"));
        }
        let range = usize::try_from(start).unwrap_or(0)..usize::try_from(end).unwrap_or(0);
        let items =
            items.get(range).ok_or_else(|| format!("starting index {start} is greater than ending index {end}"))?;
        found
            .extend(items.iter().step_by(usize::try_from(stride).ok().filter(|it| *it > 0).ok_or("step must be > 0")?));
    }
    Ok(found)
}

fn no_list(value: &Value) -> String {
    format!("{} is not array or slice", if value.is_object() { "an object" } else { "a scalar" })
}

fn passes(item: &Value, left: &Path, comparison: Option<&(String, Path)>) -> Result<bool, String> {
    let Some((operator, right)) = comparison else { return Ok(left.find(item).map_or(true, |it| !it.is_empty())) };
    let order = match (&left.find(item)?[..], &right.find(item)?[..]) {
        ([], _) | (_, []) => return Ok(false),
        ([left], [right]) => compare(left, right).ok_or("incompatible types for comparison")?,
        _ => return Err("can only compare one element at a time".to_owned()),
    };
    Ok(match operator.as_str() {
        "==" => order.is_eq(),
        "!=" => order.is_ne(),
        "<" => order.is_lt(),
        "<=" => order.is_le(),
        ">" => order.is_gt(),
        ">=" => order.is_ge(),
        _ => return Err(format!("unrecognized filter operator {operator}")),
    })
}

fn compare(left: &Value, right: &Value) -> Option<Ordering> {
    match (left, right) {
        (Value::String(left), Value::String(right)) => Some(left.cmp(right)),
        (Value::Bool(left), Value::Bool(right)) => Some(left.cmp(right)),
        _ if left.is_f64() && right.is_f64() => left.as_f64().partial_cmp(&right.as_f64()),
        _ => Some(left.as_i64()?.cmp(&right.as_i64()?)),
    }
}
