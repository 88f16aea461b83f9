//! `[ … ]`, `test` and `[[ … ]]`.

use regex::bytes::{Regex, RegexBuilder};

use super::Call;
use super::pattern::matches;
use crate::files::{FileError, FileKind, LastLink, may_be_dir};
use crate::value::{Outcome, Provenance, Value};

/// The names of this command.
pub const NAMES: &[&str] = &["[", "[[", "test"];

/// The maximum lengths of a regular expression and of the text that it searches, in that order.
const MAX_LENGTHS: (usize, usize) = (1 << 10, 1 << 16);
/// The maximum number of `=~` capture groups that a script can read.
const MAX_CAPTURES: usize = 10;

/// Runs a test expression.
pub fn run(call: &Call<'_>) -> Outcome {
    let has_patterns = call.name() == "[[";
    let is_bracket = |text: &str| ["]", "]]"].contains(&text) || (has_patterns && ["(", ")"].contains(&text));
    let args: Vec<&Value> = call.arguments().iter().filter(|word| !is_bracket(&word.text)).collect();
    let mut any = Outcome::from_code(1);
    for all in args.split(|word| ["||", "-o"].contains(&word.text.as_str())) {
        let mut outcome = Outcome::from_code(0);
        for one in all.split(|word| ["&&", "-a"].contains(&word.text.as_str())) {
            if outcome.succeeded() {
                let next = compare(one, has_patterns, &|operator, path| test_file(call, operator, path));
                outcome = Outcome { code: next.code, provenance: outcome.provenance.and(next.provenance) };
            }
        }
        if !any.succeeded() {
            any = Outcome { code: outcome.code, provenance: any.provenance.and(outcome.provenance) };
        }
    }
    if any.code == 2 { call.fail(2, "sh: bad number") } else { any }
}

/// Evaluates one comparison. An operand is unknown if it comes from a command that is not simulated. The result is then
/// assumed to be the one that scripts usually wait for: a file exists, a string is not empty, or a number has been
/// reached.
fn compare(args: &[&Value], has_patterns: bool, file_test: &dyn Fn(&str, &str) -> Outcome) -> Outcome {
    let is_known = args.iter().all(|word| word.provenance == Provenance::Simulated);
    let is_same = |left: &str, right: &str| if has_patterns { matches(right, left) } else { left == right };
    let texts: Vec<&str> = args.iter().map(|word| word.text.as_str()).collect();
    match texts.as_slice() {
        [] => known(false),
        ["!", _, ..] => {
            let outcome = compare(args.get(1..).unwrap_or_default(), has_patterns, file_test);
            Outcome { code: if outcome.code == 2 { 2 } else { i32::from(outcome.succeeded()) }, ..outcome }
        }
        ["-z", text] if is_known => known(text.is_empty()),
        ["-n", text] | [text] if is_known => known(!text.is_empty()),
        ["-z" | "-t", _] => assumed(false),
        [_] => assumed(true),
        [operator, path] if operator.starts_with('-') => {
            if is_known {
                file_test(operator, path)
            } else {
                assumed(true)
            }
        }
        [_, "=" | "==" | "=~" | "-eq" | "-ge" | "-gt" | ">", _] if !is_known => assumed(true),
        [_, _, _] if !is_known => assumed(false),
        [left, "=" | "==", right] => known(is_same(left, right)),
        [left, "!=", right] => known(!is_same(left, right)),
        [left, "=~", right] => known(search(right)(left)),
        [left, "<", right] => known(left < right),
        [left, ">", right] => known(left > right),
        [left, operator, right] => compare_numbers(left, operator, right).map_or(Outcome::from_code(2), known),
        _ => Outcome::from_code(2),
    }
}

fn known(is_true: bool) -> Outcome {
    Outcome::from_code(i32::from(!is_true))
}

fn assumed(is_true: bool) -> Outcome {
    Outcome { provenance: Provenance::Assumed, ..known(is_true) }
}

/// Evaluates a file test such as `-f`. If the simulation does not know whether a file exists, it is assumed to exist.
/// For `-d`, this is assumed only where a directory is plausible, because `kubectl cp` uses `-d` to check whether its
/// target is a directory.
fn test_file(call: &Call<'_>, operator: &str, path: &str) -> Outcome {
    let last = if matches!(operator, "-L" | "-h") { LastLink::NoFollow } else { LastLink::Follow };
    match call.files().info(path, last) {
        Err(FileError::Unknown) => assumed(operator != "-d" || may_be_dir(path)),
        Err(FileError::Os(_)) => known(false),
        Ok(info) => match operator {
            "-f" => known(info.kind == FileKind::File),
            "-d" => known(info.kind == FileKind::Directory),
            "-L" | "-h" => known(info.kind == FileKind::Link),
            "-s" if info.provenance == Provenance::Assumed => assumed(true),
            "-s" => known(info.bytes > 0),
            "-x" => known(info.kind == FileKind::Directory || info.mode & 0o111 != 0),
            "-b" | "-c" | "-p" | "-S" => known(false),
            _ => known(true),
        },
    }
}

/// Returns the captures of a `=~` comparison: the whole match, then each group. Returns `None` if the command has no
/// `=~`.
pub fn regex_captures(args: &[Value]) -> Option<[Value; MAX_CAPTURES]> {
    let index = args.iter().position(|word| word.text == "=~")?;
    let left = args.get(index.checked_sub(1)?)?;
    let right = args.get(index.saturating_add(1))?;
    let provenance = left.provenance.and(right.provenance);
    let regex =
        compile_regex(&right.text).filter(|_| provenance == Provenance::Simulated && left.text.len() <= MAX_LENGTHS.1);
    let captures = regex.as_ref().and_then(|regex| regex.captures(left.text.as_bytes()));
    Some(std::array::from_fn(|number| {
        let part = captures.as_ref().and_then(|captures| captures.get(number));
        Value { provenance, ..part.map(|part| Value::of_bytes(part.as_bytes())).unwrap_or_default() }
    }))
}

/// Returns a matcher for a regular expression. An invalid expression is matched literally.
pub fn search(expression: &str) -> impl Fn(&str) -> bool {
    let regex = compile_regex(expression);
    move |text| match &regex {
        Some(regex) if text.len() <= MAX_LENGTHS.1 => regex.is_match(text.as_bytes()),
        _ => text.contains(expression),
    }
}

/// Compiles a regular expression. Classes such as `\w` are ASCII-only, as in a container without a locale.
fn compile_regex(expression: &str) -> Option<Regex> {
    let text = Some(expression).filter(|text| text.len() <= MAX_LENGTHS.0)?;
    RegexBuilder::new(text).unicode(false).build().ok()
}

fn compare_numbers(left: &str, operator: &str, right: &str) -> Option<bool> {
    let left: i64 = left.trim().parse().ok()?;
    let right: i64 = right.trim().parse().ok()?;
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

    fn code(line: &str, unknown: &str) -> (i32, Provenance) {
        let value = |text: &str| match text {
            "?" => Value { text: unknown.to_owned(), provenance: Provenance::Assumed },
            "''" => Value::default(),
            text => Value::known(text),
        };
        let args: Vec<Value> = line.split(' ').map(value).collect();
        let file_test = |_: &str, path: &str| if path.starts_with("/data") { assumed(true) } else { known(false) };
        let outcome = compare(&args.iter().collect::<Vec<_>>(), true, &file_test);
        (outcome.code, outcome.provenance)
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
            assert_eq!(code(line, ""), (expected, Provenance::Simulated), "{line}");
        }
    }

    #[test]
    fn unknown_operands_yield_awaited_result() {
        for (line, expected) in
            [("-f /data/ready", 0), ("! -f /data/ready", 1), ("? = ok", 0), ("? != ok", 1), ("? -lt 3", 1), ("-z ?", 1)]
        {
            assert_eq!(code(line, ""), (expected, Provenance::Assumed), "{line}");
        }
    }
}
