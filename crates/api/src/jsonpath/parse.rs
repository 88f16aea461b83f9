//! Parses templates and paths. The errors have the wording of kubectl.

use serde_json::Value;

use super::{Path, Step, outside_quotes};

/// The characters that end a name.
const TERMINATORS: [char; 12] = [' ', '\t', '\r', '\n', '.', ',', '[', ']', '$', '@', '{', '}'];
const OPERATORS: [char; 4] = ['!', '<', '>', '='];

pub fn template(mut text: &str) -> Result<Vec<Path>, String> {
    let mut paths = Vec::new();
    while !text.is_empty() {
        let (path, rest) = match text.strip_prefix('{') {
            Some(inside) => action(inside)?,
            None => {
                let (literal, rest) = text.split_at(text.find('{').unwrap_or(text.len()));
                (Path(vec![Step::Literal(literal.into())]), rest)
            }
        };
        paths.push(path);
        text = rest;
    }
    Ok(paths)
}

/// Parses a path without braces.
pub fn path(text: &str) -> Result<Path, String> {
    Ok(action(&format!("{text}}}"))?.0)
}

/// Parses up to the closing brace, and returns the text after it.
fn action(mut text: &str) -> Result<(Path, &str), String> {
    let mut steps = Vec::new();
    loop {
        let mut characters = text.chars();
        let (first, rest) = (characters.next().unwrap_or('\n'), characters.as_str());
        let (found, after) = match first {
            '}' => return Ok((Path(steps), rest)),
            '\n' | '\r' => return Err("unclosed action".to_owned()),
            ' ' | '@' | '$' => (Vec::new(), rest),
            '.' if rest.starts_with('.') && matches!(steps.last(), Some(Step::Descend)) => {
                return Err("invalid multiple recursive descent".to_owned());
            }
            '.' => match rest.strip_prefix('.') {
                // The second dot also starts the field.
                Some(name) => (vec![Step::Descend], if name.starts_with(is_word) { rest } else { name }),
                None => field(rest),
            },
            '[' => rest.strip_prefix("?(").map_or_else(|| brackets(rest), filter)?,
            '"' | '\'' => quoted(rest, first)?,
            '+' | '-' | '0'..='9' => {
                let (number, after) = split(text, |at, it| at > 0 && it != '.' && !it.is_ascii_digit());
                let value = number.parse::<i64>().map(Value::from).or_else(|_| number.parse::<f64>().map(Value::from));
                (vec![Step::Literal(value.map_err(|_| format!("cannot parse number {number}"))?)], after)
            }
            _ if is_word(first) => {
                let (word, after) = split(text, |_, it| TERMINATORS.contains(&it));
                (
                    vec![
                        word.parse::<bool>()
                            .map_or_else(|_| Step::Word(word.to_owned()), |it| Step::Literal(it.into())),
                    ],
                    after,
                )
            }
            _ => return Err(format!("unrecognized character in action: U+{:04X} '{first}'", u32::from(first))),
        };
        steps.extend(found);
        text = after;
    }
}

fn is_word(character: char) -> bool {
    character == '_' || character.is_alphanumeric()
}

/// Splits a text before the first character that is an end, and that has no backslash before it.
fn split(text: &str, is_end: impl Fn(usize, char) -> bool) -> (&str, &str) {
    let mut is_escaped = false;
    let end = text.char_indices().find(|&(at, character)| {
        let was_escaped = is_escaped;
        is_escaped = character == '\\' && !was_escaped;
        !was_escaped && is_end(at, character)
    });
    text.split_at(end.map_or(text.len(), |(at, _)| at))
}

fn field(text: &str) -> (Vec<Step>, &str) {
    let (name, rest) = split(text, |_, it| TERMINATORS.contains(&it));
    (vec![if name == "*" { Step::Wildcard } else { Step::Field(name.replace('\\', "")) }], rest)
}

fn quoted(text: &str, quote: char) -> Result<(Vec<Step>, &str), String> {
    let (inside, rest) = split(text, |_, it| it == quote || it == '\n');
    let rest = rest.strip_prefix(quote).ok_or("unterminated quoted string")?;
    // JSON has the usual escapes, but no other quotes.
    let json = if quote == '"' { inside.to_owned() } else { inside.replace("\\'", "'").replace('"', "\\\"") };
    let value = serde_json::from_str(&format!("\"{}\"", json.replace('\t', "\\t")));
    Ok((vec![Step::Literal(value.map_err(|_| format!("unquote string {quote}{inside}{quote} error"))?)], rest))
}

fn brackets(text: &str) -> Result<(Vec<Step>, &str), String> {
    let (inside, rest) = text.split_once(']').ok_or("unterminated array")?;
    if inside.contains(',') {
        let members = inside.split(',').map(|member| subscript(member.trim_matches(' ')).map(Path));
        return Ok((vec![Step::Union(members.collect::<Result<_, _>>()?)], rest));
    }
    Ok((subscript(inside)?, rest))
}

fn subscript(text: &str) -> Result<Vec<Step>, String> {
    if let Some(key) = text.strip_prefix('\'').and_then(|it| it.strip_suffix('\'')).filter(|it| !it.contains('\'')) {
        return Ok(path(&format!(".{key}"))?.0);
    }
    let invalid = || format!("invalid array index {text}");
    let bounds =
        if text == "*" { ":" } else { text }.split(':').map(|it| (!it.is_empty()).then(|| it.parse()).transpose());
    let slice = |start: Option<i64>, end, stride: Option<i64>| Step::Slice {
        start: start.unwrap_or(0),
        end,
        stride: stride.unwrap_or(1),
    };
    Ok(vec![match bounds.collect::<Result<Vec<Option<i64>>, _>>().map_err(|_| invalid())?[..] {
        [index] => Step::Index(index.unwrap_or(0)),
        [start, end] => slice(start, end, None),
        [start, end, stride] => slice(start, end, stride),
        _ => return Err(invalid()),
    }])
}

fn filter(text: &str) -> Result<(Vec<Step>, &str), String> {
    let (end, _) = outside_quotes(text).find(|(_, it)| *it == ')').ok_or("unterminated filter")?;
    let (condition, rest) = text.split_at(end);
    let rest = rest.strip_prefix(")]").ok_or("unclosed array expect ]")?;
    let (left, remainder) = split(condition, |_, it| OPERATORS.contains(&it));
    let (operator, right) = split(remainder, |_, it| !OPERATORS.contains(&it));
    let step = match left.is_empty() || right.is_empty() {
        true => Step::Filter(path(condition)?, None),
        false => Step::Filter(path(left)?, Some((operator.to_owned(), path(right)?))),
    };
    Ok((vec![step], rest))
}
