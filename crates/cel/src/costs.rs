//! The cost of a call as a function of its argument sizes. The numbers must match Kubernetes and cel-go, because the
//! cost decides which validation rules are accepted.

use crate::range::Range;

/// The properties of an argument that affect the cost of a call.
#[derive(Debug, Clone, Copy)]
pub struct Arg {
    /// The number of characters in a string or elements in a list or map, or 1 for other values.
    pub size: Range,
    /// The size of an element, if the argument is a list of strings or bytes.
    pub element: Option<Range>,
    /// Whether the argument is a list or a map.
    pub is_collection: bool,
    /// The type name, if the argument has a Kubernetes library type such as `kubernetes.Quantity`.
    pub library: Option<&'static str>,
    /// The value, if the argument is an integer literal.
    pub literal: Option<u64>,
}

/// The cost of a call, excluding the cost of evaluating its arguments. Also holds the size of the result, if it can be
/// derived from the argument sizes.
#[derive(Debug, Clone, Copy)]
pub struct CallCost {
    pub cost: Range,
    pub size: Option<Range>,
}

/// The cost of traversing one character.
const CHARACTER_COST: f64 = 0.1;
/// The cost per character of a regular expression, assuming about four characters per term.
const PATTERN_COST: f64 = 0.25;
/// The base cost of a new list.
pub const NEW_LIST: Range = Range::of(10);
/// The cost of an authorization check, which limits an expression to two checks.
const AUTHORIZATION_COST: Range = Range::of(350_000);
/// The cost of one selector requirement, for which a list and an object are allocated. A requirement has at least two
/// characters, so a selector has at most half as many requirements as characters.
const REQUIREMENT_COST: f64 = 50.0;
/// The length of the longest regular expression of a named format.
const MAX_FORMAT_PATTERN_LENGTH: f64 = 128.0;

/// The maximum size that Kubernetes assumes for a named format.
const MAX_FORMAT_SIZE: u64 = 64;

const ONE: Range = Range::of(1);

fn cost(cost: Range) -> CallCost {
    CallCost { cost, size: None }
}

fn string_result_cost(size: Range, factor: f64) -> CallCost {
    CallCost { cost: size.scaled(factor), size: Some(size) }
}

/// Returns the cost of a call that builds a list of this size.
fn list_result_cost(size: Range, factor: f64) -> CallCost {
    CallCost { cost: size.scaled(factor).plus(ONE).plus(NEW_LIST), size: Some(size) }
}

/// Returns the cost of a call. The first argument of a method call is its receiver.
pub fn call_cost(function: &str, overload: &str, args: &[Arg]) -> CallCost {
    let unknown = Arg { size: Range::UNKNOWN, element: None, is_collection: false, library: None, literal: None };
    let arg = |index: usize| args.get(index).copied().unwrap_or(unknown);
    let size = |index: usize| arg(index).size;
    match function {
        "isSorted" | "sum" | "max" | "min" | "indexOf" | "lastIndexOf" => cost(traversal_cost(&arg(0))),
        "url" | "lowerAscii" | "upperAscii" | "substring" | "trim" | "jsonpatch.escapeKey" => {
            string_result_cost(size(0), CHARACTER_COST)
        }
        "replace" => CallCost {
            cost: size(0).scaled(2.0 * CHARACTER_COST),
            size: Some(replaced_size(size(0), size(1), size(2))),
        },
        "split" => {
            let max = arg(2).literal.filter(|_| args.len() > 2).unwrap_or(size(0).max);
            CallCost { cost: size(0).scaled(2.0 * CHARACTER_COST), size: Some(Range::up_to(max)) }
        }
        "join" => string_result_cost(joined_size(args), CHARACTER_COST),
        "find" | "findAll" => CallCost { cost: regex_cost(size(0), size(1)), size: Some(Range::up_to(size(0).max)) },
        "matches" if overload.starts_with("string.") => cost(regex_cost(size(0), size(1))),
        "ip" if overload.starts_with("CIDR") => cost(ONE),
        "cidr" | "isIP" | "isCIDR" | "ip" | "quantity" | "isQuantity" | "semver" | "isSemver" => {
            cost(size(0).scaled(CHARACTER_COST))
        }
        "_==_" if arg(0).library.is_some() && arg(0).library == arg(1).library => cost(match arg(0).library {
            Some("kubernetes.URL") => Range { min: 1, max: size(1).max }.scaled(CHARACTER_COST),
            Some("kubernetes.NamedFormat") => Range { min: 1, max: MAX_FORMAT_SIZE }.scaled(CHARACTER_COST),
            _ => ONE,
        }),
        "check" => cost(AUTHORIZATION_COST),
        "fieldSelector" | "labelSelector" => {
            cost(NEW_LIST.plus(size(1).scaled(CHARACTER_COST)).plus(size(1).scaled(0.5).scaled(REQUIREMENT_COST)))
        }
        "ip.isCanonical" => cost(size(0).scaled(2.0 * CHARACTER_COST)),
        "containsIP" | "containsCIDR" => cost(containment_cost(function, overload, size(1))),
        "validate" => cost(size(1).scaled(CHARACTER_COST).scaled(MAX_FORMAT_PATTERN_LENGTH * PATTERN_COST)),
        "sets.contains" | "sets.intersects" => cost(size(0).times(size(1)).plus(ONE)),
        "sets.equivalent" => cost(size(0).times(size(1)).scaled(2.0).plus(ONE)),
        "slice" => {
            let end = arg(2).literal.unwrap_or(size(0).max);
            // Kubernetes subtracts without an overflow check, so it rejects `slice(2, 1)` as too expensive.
            list_result_cost(Range::of(end.wrapping_sub(arg(1).literal.unwrap_or(0))), 1.0)
        }
        "lists.range" => list_result_cost(Range::of(arg(0).literal.unwrap_or(u64::MAX)), 1.0),
        "flatten" if args.len() > 1 => list_result_cost(size(0), depth(arg(1).literal)),
        "reverse" | "flatten" => list_result_cost(size(0), 1.0),
        "distinct" => list_result_cost(size(0).times(size(0)), 2.0),
        "sort" | "@sortByAssociatedKeys" => {
            list_result_cost(size(0).times(size(0)), if arg(0).element.is_some() { 2.0 + CHARACTER_COST } else { 2.0 })
        }
        _ => core_call_cost(function, overload, size(0), size(1)),
    }
}

/// Returns how many times `flatten` traverses its list.
#[expect(clippy::cast_precision_loss, reason = "as cel-go does")]
fn depth(literal: Option<u64>) -> f64 {
    literal.unwrap_or(u64::MAX) as f64
}

fn core_call_cost(function: &str, overload: &str, first: Range, second: Range) -> CallCost {
    match (function, overload) {
        ("format", _) => cost(first.scaled(CHARACTER_COST)),
        ("strings.quote", _) => {
            CallCost { cost: first.scaled(CHARACTER_COST), size: Some(first.scaled(2.0).plus(Range::of(2))) }
        }
        ("bytes", "bytes(string) -> bytes") => {
            CallCost { cost: first.scaled(CHARACTER_COST), size: Some(first.scaled(4.0)) }
        }
        ("string", "string(bytes) -> string") => string_result_cost(first, CHARACTER_COST),
        ("startsWith" | "endsWith", _) => cost(second.scaled(CHARACTER_COST)),
        ("contains", _) => cost(first.scaled(CHARACTER_COST).times(second.scaled(CHARACTER_COST))),
        ("@in", "@in(A, list<A>) -> bool") => cost(second),
        ("_+_", "_+_(list<A>, list<A>) -> list<A>") => CallCost { cost: ONE, size: Some(first.plus(second)) },
        ("_+_", "_+_(string, string) -> string" | "_+_(bytes, bytes) -> bytes") => {
            string_result_cost(first.plus(second), CHARACTER_COST)
        }
        ("_==_" | "_!=_", _) => cost(comparison_cost(first, second)),
        ("_<_" | "_<=_" | "_>_" | "_>=_", _) if overload.contains("(string") || overload.contains("(bytes") => {
            cost(comparison_cost(first, second))
        }
        _ => cost(ONE),
    }
}

/// Returns the cost of a comparison, which stops at the end of the shorter value.
fn comparison_cost(one: Range, other: Range) -> Range {
    let max = one.max.min(other.max);
    Range { min: u64::from(max > 0), max }.scaled(CHARACTER_COST)
}

fn traversal_cost(target: &Arg) -> Range {
    if !target.is_collection {
        return target.size.scaled(CHARACTER_COST);
    }
    let element = target.element.map_or(ONE, |element| ONE.plus(element.scaled(CHARACTER_COST)));
    target.size.times(element)
}

fn regex_cost(text: Range, pattern: Range) -> Range {
    text.plus(ONE).scaled(CHARACTER_COST).times(pattern.scaled(PATTERN_COST))
}

fn joined_size(args: &[Arg]) -> Range {
    let Some(list) = args.first() else { return Range::UNKNOWN };
    let texts = if list.is_collection { list.size.times(list.element.unwrap_or(Range::UNKNOWN)) } else { Range::of(0) };
    let between = Range { min: list.size.min.saturating_sub(1), max: list.size.max.saturating_sub(1) };
    args.get(1).map_or(texts, |separator| texts.plus(separator.size.times(between)))
}

/// Returns the cost of a CIDR containment check. The check traverses an address of 4 or 16 bytes twice. A string
/// argument adds the cost of parsing it.
fn containment_cost(function: &str, overload: &str, other: Range) -> Range {
    let address = Range { min: 4, max: 16 };
    let mut cost = address.plus(address).scaled(CHARACTER_COST);
    if function == "containsCIDR" {
        cost = cost.plus(address.scaled(CHARACTER_COST)).plus(ONE);
    }
    if overload.contains("(string)") { cost.plus(other.scaled(CHARACTER_COST)) } else { cost }
}

/// Returns the size of a string after `replace`. The maximum assumes the longest replacement for the shortest match.
fn replaced_size(text: Range, old: Range, new: Range) -> Range {
    let longest = if old.min == 0 {
        text.max.saturating_add(1).saturating_mul(new.max).saturating_add(text.max)
    } else if new.max <= old.min {
        text.max
    } else {
        text.max.div_ceil(old.min).saturating_mul(new.max)
    };
    let shortest = if old.max == 0 {
        text.min.saturating_add(1).saturating_mul(new.min).saturating_add(text.min)
    } else if old.max <= new.min {
        text.min
    } else {
        text.min.div_ceil(old.max).saturating_mul(new.min)
    };
    Range { min: shortest, max: longest }
}
