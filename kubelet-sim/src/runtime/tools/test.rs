//! `[ … ]`, `test` and `[[ … ]]`.

use regex::bytes::{Regex, RegexBuilder};

use super::Call;
use super::pattern::matches;
use crate::runtime::files::{Last, Nature, Problem, may_be_folder};
use crate::runtime::value::{Basis, Outcome, Value};

/// The names of this command.
pub const NAMES: &[&str] = &["[", "[[", "test"];

/// The maximum length of a regular expression and of the text that it searches.
const LONGEST: (usize, usize) = (1 << 10, 1 << 16);
/// The maximum number of `=~` capture groups that a script can read.
const MOST_PARTS: usize = 10;

/// Runs a test expression.
pub fn run(call: &Call<'_>) -> Outcome {
    let has_patterns = call.name() == "[[";
    let is_bracket = |text: &str| ["]", "]]"].contains(&text) || (has_patterns && ["(", ")"].contains(&text));
    let words: Vec<&Value> = call.arguments().iter().filter(|word| !is_bracket(&word.text)).collect();
    let mut any = Outcome::of(1);
    for all in words.split(|word| ["||", "-o"].contains(&word.text.as_str())) {
        let mut outcome = Outcome::of(0);
        for one in all.split(|word| ["&&", "-a"].contains(&word.text.as_str())) {
            if outcome.succeeded() {
                let next = compared(one, has_patterns, &|operator, path| asked(call, operator, path));
                outcome = Outcome { code: next.code, basis: outcome.basis.and(next.basis) };
            }
        }
        if !any.succeeded() {
            any = Outcome { code: outcome.code, basis: any.basis.and(outcome.basis) };
        }
    }
    if any.code == 2 { call.fail(2, "sh: bad number") } else { any }
}

/// Evaluates one comparison. If an operand is unknown, the result is the one that scripts usually wait for: a file
/// exists, a string is not empty, or a number has been reached.
fn compared(words: &[&Value], has_patterns: bool, ask: &dyn Fn(&str, &str) -> Outcome) -> Outcome {
    let is_known = words.iter().all(|word| word.basis == Basis::Simulated);
    let is_same = |left: &str, right: &str| if has_patterns { matches(right, left) } else { left == right };
    let texts: Vec<&str> = words.iter().map(|word| word.text.as_str()).collect();
    match texts.as_slice() {
        [] => of(false),
        ["!", _, ..] => {
            let outcome = compared(words.get(1..).unwrap_or_default(), has_patterns, ask);
            Outcome { code: if outcome.code == 2 { 2 } else { i32::from(outcome.succeeded()) }, ..outcome }
        }
        ["-z", text] if is_known => of(text.is_empty()),
        ["-n", text] | [text] if is_known => of(!text.is_empty()),
        ["-z" | "-t", _] => hoped(false),
        [_] => hoped(true),
        [operator, path] if operator.starts_with('-') => {
            if is_known {
                ask(operator, path)
            } else {
                hoped(true)
            }
        }
        [_, "=" | "==" | "=~" | "-eq" | "-ge" | "-gt" | ">", _] if !is_known => hoped(true),
        [_, _, _] if !is_known => hoped(false),
        [left, "=" | "==", right] => of(is_same(left, right)),
        [left, "!=", right] => of(!is_same(left, right)),
        [left, "=~", right] => of(search(right)(left)),
        [left, "<", right] => of(left < right),
        [left, ">", right] => of(left > right),
        [left, operator, right] => numbers(left, operator, right).map_or(Outcome::of(2), of),
        _ => Outcome::of(2),
    }
}

fn of(is_true: bool) -> Outcome {
    Outcome::of(i32::from(!is_true))
}

fn hoped(is_true: bool) -> Outcome {
    Outcome { basis: Basis::Assumed, ..of(is_true) }
}

/// Evaluates a file test such as `-f`. A file that may exist is assumed to exist. `-d` is more careful, because
/// `kubectl cp` uses it to check whether its target is a directory.
fn asked(call: &Call<'_>, operator: &str, path: &str) -> Outcome {
    let last = if matches!(operator, "-L" | "-h") { Last::Kept } else { Last::Followed };
    match call.files().info(path, last) {
        Err(Problem::Unknown) => hoped(operator != "-d" || may_be_folder(path)),
        Err(Problem::Refused(_)) => of(false),
        Ok(info) => match operator {
            "-f" => of(info.nature == Nature::File),
            "-d" => of(info.nature == Nature::Folder),
            "-L" | "-h" => of(info.nature == Nature::Link),
            "-s" if info.basis == Basis::Assumed => hoped(true),
            "-s" => of(info.bytes > 0),
            "-x" => of(info.nature == Nature::Folder || info.mode & 0o111 != 0),
            "-b" | "-c" | "-p" | "-S" => of(false),
            _ => of(true),
        },
    }
}

/// Returns the captures of a `=~` comparison: the whole match, then each group. Returns `None` if the command has no
/// `=~`.
pub fn searched(words: &[Value]) -> Option<[Value; MOST_PARTS]> {
    let place = words.iter().position(|word| word.text == "=~")?;
    let (left, right) = (words.get(place.checked_sub(1)?)?, words.get(place.saturating_add(1))?);
    let basis = left.basis.and(right.basis);
    let regex = compiled(&right.text).filter(|_| basis == Basis::Simulated && left.text.len() <= LONGEST.1);
    let captures = regex.as_ref().and_then(|regex| regex.captures(left.text.as_bytes()));
    Some(std::array::from_fn(|number| {
        let part = captures.as_ref().and_then(|captures| captures.get(number));
        Value { basis, ..part.map(|part| Value::of_bytes(part.as_bytes())).unwrap_or_default() }
    }))
}

/// Returns a matcher for a regular expression. An invalid expression is matched literally.
pub fn search(expression: &str) -> impl Fn(&str) -> bool {
    let regex = compiled(expression);
    move |text| match &regex {
        Some(regex) if text.len() <= LONGEST.1 => regex.is_match(text.as_bytes()),
        _ => text.contains(expression),
    }
}

/// Compiles a regular expression. Classes such as `\w` are ASCII-only, as in a container without a locale.
fn compiled(expression: &str) -> Option<Regex> {
    let text = Some(expression).filter(|text| text.len() <= LONGEST.0)?;
    RegexBuilder::new(text).unicode(false).build().ok()
}

fn numbers(left: &str, operator: &str, right: &str) -> Option<bool> {
    let (left, right): (i64, i64) = (left.trim().parse().ok()?, right.trim().parse().ok()?);
    Some(match operator {
        "-eq" => left == right,
        "-ne" => left != right,
        "-lt" => left < right,
        "-le" => left <= right,
        "-gt" => left > right,
        "-ge" => left >= right,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn code(line: &str, unknown: &str) -> (i32, Basis) {
        let value = |text: &str| match text {
            "?" => Value { text: unknown.to_owned(), basis: Basis::Assumed },
            "''" => Value::default(),
            text => Value::of(text),
        };
        let words: Vec<Value> = line.split(' ').map(value).collect();
        let ask = |_: &str, path: &str| if path.starts_with("/data") { hoped(true) } else { of(false) };
        let outcome = compared(&words.iter().collect::<Vec<_>>(), true, &ask);
        (outcome.code, outcome.basis)
    }

    #[test]
    fn texts_and_numbers_are_compared() {
        for (line, expected) in [
            ("a = a", 0),
            ("a != a", 1),
            ("abc == a*", 0),
            ("abc =~ ^a.c$", 0),
            ("10 -gt 9", 0),
            ("10 -le 9", 1),
            ("a -eq 1", 2),
            ("''", 1),
            ("! ''", 0),
            ("-z ''", 0),
            ("-n ''", 1),
            ("''  ''", 2),
            ("-f /none", 1),
            ("! -d /none", 0),
        ] {
            assert_eq!(code(line, ""), (expected, Basis::Simulated), "{line}");
        }
    }

    #[test]
    fn of_what_is_not_simulated_the_answer_is_what_scripts_wait_for() {
        for (line, expected) in
            [("-f /data/ready", 0), ("! -f /data/ready", 1), ("? = ok", 0), ("? != ok", 1), ("? -lt 3", 1), ("-z ?", 1)]
        {
            assert_eq!(code(line, ""), (expected, Basis::Assumed), "{line}");
        }
    }
}
