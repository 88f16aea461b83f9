//! Finds syntax flaws in a text. Most formats are only checked by heuristics, so a flaw is reported only if the old
//! version of the text does not have it.

use std::collections::HashSet;

use serde_json::Value;
use squall_api::manifest;

use super::texts::{code_lines, is_comment, is_name};

/// A pattern that rarely occurs in well-formed text, with a description for messages.
pub struct Flaw {
    pub problem: &'static str,
    pub is_in: fn(&str) -> bool,
}

/// The flaws that Go's templates produce when a value is missing or has the wrong type.
pub const TEMPLATE_FLAWS: &[Flaw] = &[
    Flaw {
        problem: "has a template action that was not rendered",
        is_in: |text| {
            text.contains("{{") && [".Values.", ".Release.", "{{ include \""].iter().any(|it| text.contains(it))
        },
    },
    Flaw {
        problem: "has a map in Go's own notation",
        is_in: |text| {
            let is_map = |rest: &str| rest.split(']').next().is_some_and(|it| it.is_empty() || it.contains(':'));
            text.split([' ', '"', '=', '\n'])
                .filter_map(|it| it.trim_start_matches('[').strip_prefix("map["))
                .any(is_map)
        },
    },
    Flaw {
        problem: "has a number in exponent notation",
        is_in: |text| {
            text.split([' ', '"', '=', '\n', ';', ',']).any(|it| it.contains("e+0") && it.parse::<f64>().is_ok())
        },
    },
    Flaw { problem: "has the error message of `b64dec`", is_in: |text| text.contains("illegal base64 data") },
    Flaw { problem: "has an address with an empty or a repeated part", is_in: has_broken_address },
    Flaw { problem: "has a URL whose password is not escaped", is_in: has_unescaped_password },
];

/// The flaws that are checked in every file format.
pub const GENERAL_FLAWS: &[Flaw] = &[
    Flaw {
        problem: "has unbalanced brackets",
        is_in: |text| {
            // Ignore parentheses if the script uses `case`. A `case` pattern has no opening parenthesis.
            let mut pairs = [('(', ')'), ('{', '}'), ('[', ']')].into_iter().skip(text.contains("esac").into());
            pairs.any(|(open, close)| count(text, open) != count(text, close))
        },
    },
    Flaw {
        problem: "has unbalanced quotes",
        is_in: |text| count(&text.replace("\\\"", "").replace("'\"'", ""), '"') % 2 == 1,
    },
    Flaw {
        problem: "has a shell block without its start or its end",
        is_in: |text| {
            let count = |word| {
                code_lines(text)
                    .flat_map(|it| it.split(';'))
                    .filter(|it| it.split_whitespace().next() == Some(word))
                    .count()
            };
            count("then") != count("fi") + count("elif") || count("do") != count("done")
        },
    },
    Flaw { problem: "has a command that ends before its remaining flags", is_in: has_broken_continuation },
    Flaw {
        problem: "has text before its opening tag",
        is_in: |text| ["<?", "#!"].iter().any(|tag| !text.starts_with(tag) && text.trim_start().starts_with(tag)),
    },
    Flaw {
        problem: "has an XML element without its start or its end",
        is_in: |text| {
            let starts = text.split('<').skip(1).filter(|tag| tag.starts_with(char::is_alphabetic)).count();
            text.trim_start().starts_with('<') && starts != text.matches("</").count() + text.matches("/>").count()
        },
    },
    Flaw {
        problem: "has a directive without a semicolon",
        is_in: |text| {
            let lines = || code_lines(text).filter_map(|line| line.split(" #").next()).map(str::trim_end);
            lines().any(|it| it.ends_with(';'))
                && lines().any(|it| it.ends_with('{'))
                && !text.contains("() {")
                && lines().any(|it| !it.ends_with([';', '{', '}', '\'', ',']))
        },
    },
    Flaw { problem: "repeats a section or a key", is_in: has_repetition },
];

/// Describes a JSON, TOML or YAML syntax error in `text`. The format is inferred from the file name `name`, or else
/// from the previous text `old`.
pub fn of_format(name: &str, text: &str, old: Option<&str>) -> Option<String> {
    let is_json = |text: &str| serde_json::from_str::<serde::de::IgnoredAny>(text).is_ok();
    let format = match name.rsplit_once('.').map(|(_, extension)| extension) {
        Some(extension @ ("json" | "toml" | "yaml" | "yml")) => extension,
        _ if old.is_some_and(|old| old.trim_start().starts_with(['{', '[']) && is_json(old)) => "json",
        _ if old.is_some_and(|old| tree(old).is_some()) => "yaml",
        _ if old.is_some_and(|old| code_lines(old).any(|it| it.starts_with('[')) && old.contains(" = \"")) => "toml",
        _ => return None,
    };
    let error = |text: &str| match format {
        "json" => Some(format!("is not valid JSON at its line {}", serde_json::from_str::<Value>(text).err()?.line())),
        "toml" => Some(format!("is not valid TOML at its line {}", text.lines().position(has_bare_value)? + 1)),
        _ => match manifest::located_documents_lenient(text).1.first() {
            Some(error) if manifest::parse(text).is_err() => {
                Some(format!("is not valid YAML at its line {}", error.line))
            }
            _ => Some(format!("has a duplicate key ({})", manifest::duplicate_keys(text).first()?)),
        },
    };
    // If the file is a template that the app renders later, it does not have to be valid yet.
    let is_template = ["{{", "{%", "<%", "${"].iter().any(|mark| text.contains(mark));
    error(text).filter(|_| !text.trim().is_empty() && old.map_or(!is_template, |old| error(old).is_none()))
}

/// Parses a text that is evidently YAML or JSON.
pub fn tree(text: &str) -> Option<Value> {
    let first = code_lines(text).find(|line| *line != "---")?.trim_start_matches("- ");
    let has_key = first.split_once(':').is_some_and(|(key, _)| is_name(key.trim_matches('"'))) && text.contains('\n');
    let parsed = (has_key || first.starts_with('{')).then(|| manifest::parse(text).ok())?;
    parsed.filter(|value| value.is_object() || value.is_array())
}

/// Finds two lines that were joined by accident, for example by `{{-` or `-}}`. Returns the line number in `new`.
pub fn joined_line(old: &str, new: &str) -> Option<usize> {
    /// The line lengths to consider. A very short line may match the start or the end of another line by chance.
    const LENGTHS: std::ops::Range<usize> = 6..256;
    let [before, after] = [old, new].map(|text| text.lines().map(str::trim).collect::<HashSet<_>>());
    let is_joined = |line: &str| {
        line.char_indices().map(|(index, _)| line.split_at(index)).any(|(start, end)| {
            let is_lost = |part: &str| LENGTHS.contains(&part.len()) && before.contains(part) && !after.contains(part);
            let is_assignment = |part: &str| {
                [": ", "="].iter().filter_map(|sign| part.split_once(sign)).any(|(name, _)| is_name(name.trim_end()))
            };
            !start.ends_with([' ', ',', ';', '{', '='])
                && ((is_lost(start) && (before.contains(end) || is_assignment(end)))
                    || (is_lost(end) && is_assignment(start)))
        })
    };
    let index = new
        .lines()
        .map(str::trim)
        .position(|it| LENGTHS.contains(&it.len()) && !before.contains(it) && is_joined(it))?;
    Some(index + 1)
}

fn count(text: &str, character: char) -> usize {
    code_lines(text).map(|line| line.matches(character).count()).sum()
}

fn has_broken_address(text: &str) -> bool {
    text.split([' ', '\n', ',']).filter_map(|word| word.split_once("://")).any(|(scheme, rest)| {
        let host = rest.split('/').next().and_then(|it| it.rsplit('@').next()).unwrap_or_default();
        let is_literal = host.chars().all(|c| c.is_ascii_alphanumeric() || "-.:".contains(c));
        let is_web = scheme.ends_with("http") || scheme.ends_with("https");
        let is_partial = host.starts_with([':', '.', '-']) || host.ends_with(':') || host.contains("..");
        is_literal && (is_partial || host.matches(':').count() > 1 || (is_web && host.is_empty()))
    })
}

fn has_unescaped_password(text: &str) -> bool {
    let mut logins =
        text.split([' ', '\n', ',']).filter_map(|it| it.split_once("://")?.1.rsplit_once('@')?.0.split_once(':'));
    logins.any(|(user, password)| {
        let is_port = password.split('/').next().is_some_and(|start| start.parse::<u16>().is_ok());
        !user.contains('/') && !is_port && password.contains(['/', '#', '?', '@'])
    })
}

/// Whether a multi-line command lacks a backslash, so that the flags on the next line are cut off.
fn has_broken_continuation(text: &str) -> bool {
    let mut is_in_command = false;
    text.lines().zip(text.lines().skip(1)).any(|(line, next)| {
        let is_flag = |line: &str| line.starts_with(' ') && line.trim_start().starts_with("--");
        let is_filler = line.trim().is_empty() || is_comment(line) || is_flag(line);
        is_in_command = line.trim_end().ends_with('\\') || (is_in_command && is_filler);
        is_in_command && !line.ends_with('\\') && next.trim_start().starts_with("--")
    })
}

/// Whether an INI or TOML file has a section twice, or a key twice in one section.
fn has_repetition(text: &str) -> bool {
    let (mut sections, mut keys) = (HashSet::new(), HashSet::new());
    code_lines(text).any(|line| line.starts_with('[') && is_name(line.trim_matches(['[', ']'])))
        && text.contains(" = ")
        && code_lines(text).any(|line| {
            if line.starts_with('[') {
                keys.clear();
                // Each `[[item]]` of a TOML array may repeat the sections of the previous item.
                if line.starts_with("[[") {
                    sections.clear();
                }
                return !sections.insert(line);
            }
            line.split_once('=').is_some_and(|(key, _)| is_name(key.trim()) && !keys.insert(key.trim()))
        })
}

/// Whether a TOML assignment has an empty value or an unquoted string.
fn has_bare_value(line: &str) -> bool {
    let Some((_, value)) = line.split_once('=').filter(|(key, _)| is_name(key.trim())) else { return false };
    let value = value.split('#').next().unwrap_or_default().trim();
    let first = value.trim_start_matches(['[', ' ']);
    let is_word = first.starts_with(|c: char| c.is_alphabetic() || "/:<".contains(c));
    let has_unit = value.starts_with(|c: char| c.is_ascii_digit()) && value.ends_with(['s', 'm', 'h', 'i']);
    value.is_empty() || has_unit || (is_word && !first.starts_with("true") && !first.starts_with("false"))
}
