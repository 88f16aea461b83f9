//! Replaces the calls of a function in a Go template. Line numbers stay the same.

use std::ops::Range;

/// A function, and what to write in place of each call.
pub struct Replacement<'a> {
    /// The name of the function.
    pub function: &'a str,
    /// The text in place of the name.
    pub head: &'a str,
    /// The text after the last argument.
    pub tail: &'a str,
}

impl Replacement<'_> {
    /// Returns a template with all calls replaced. Text, comments, strings, fields and variables stay as they are.
    pub fn apply(&self, mut template: &str) -> String {
        let mut result = String::new();
        while let Some((text, action)) = template.split_once("{{") {
            result.extend([text, "{{"]);
            template = self.copy_action(action, &mut result);
        }
        result + template
    }

    /// Copies `rest` to `result` up to the `}}` that ends the current action, and returns what follows.
    fn copy_action<'t>(&self, mut rest: &'t str, result: &mut String) -> &'t str {
        // There is one entry for each level of parentheses. True means that a replaced call still needs its `tail`.
        let mut open_calls = vec![false];
        while !rest.is_empty() {
            let token;
            (token, rest) = rest.split_at(token_len(rest));
            let Some(is_open) = open_calls.last_mut() else { return rest };
            if [")", "|", "}}", "-}}"].contains(&token) && std::mem::take(is_open) {
                result.push_str(self.tail);
            }
            *is_open |= token == self.function;
            result.push_str(if token == self.function { self.head } else { token });
            match token {
                "(" => open_calls.push(false),
                ")" if open_calls.len() > 1 => drop(open_calls.pop()),
                "}}" | "-}}" => break,
                _ => {}
            }
        }
        rest
    }
}

/// Returns the position of each action in a template, including its braces.
pub fn positions(template: &str) -> Vec<Range<usize>> {
    let (mut found, mut end) = (Vec::new(), 0);
    while let Some(start) = template[end..].find("{{").map(|offset| end + offset) {
        end = start + 2;
        while end < template.len() {
            let token = &template[end..end + token_len(&template[end..])];
            end += token.len();
            if ["}}", "-}}"].contains(&token) {
                break;
            }
        }
        found.push(start..end);
    }
    found
}

/// Returns the length of the first token of an action.
fn token_len(text: &str) -> usize {
    let is_in_name = |c: char| c.is_alphanumeric() || "_.$".contains(c);
    let end = match text.chars().next() {
        _ if text.starts_with("/*") => text.find("*/").map(|end| end + 2),
        _ if text.starts_with("}}") => Some(2),
        _ if text.starts_with("-}}") => Some(3),
        Some(quote @ ('"' | '\'' | '`')) => {
            let mut is_escaped = false;
            let closes = |c: char| {
                let was_escaped = is_escaped;
                is_escaped = c == '\\' && quote != '`' && !was_escaped;
                c == quote && !was_escaped
            };
            text[1..].find(closes).map(|end| end + 2)
        }
        Some(first) if is_in_name(first) => text.find(|c| !is_in_name(c)),
        first => first.map(char::len_utf8),
    };
    end.unwrap_or(text.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    const WRAP: Replacement<'_> = Replacement { function: "f", head: "<", tail: ">" };

    #[test]
    fn only_calls_are_replaced() {
        for (template, expected) in [
            ("f {{ f 1 2 }} f", "f {{ < 1 2 >}} f"),
            ("{{- $a := f 1 | g -}}{{f 2 -}}", "{{- $a := < 1 >| g -}}{{< 2 >-}}"),
            ("{{ (f (g | h) (f 1)).data }}", "{{ (< (g | h) (< 1>)>).data }}"),
            (r#"{{ f "f)\"}}" `\` '|' }}"#, r#"{{ < "f)\"}}" `\` '|' >}}"#),
            ("{{/* f's }} */}}{{ .f $f (a).f ff }}", "{{/* f's }} */}}{{ .f $f (a).f ff }}"),
        ] {
            assert_eq!(WRAP.apply(template), expected);
        }
    }

    proptest::proptest! {
        #[test]
        fn malformed_template_keeps_its_text(template in r#"(\{\{|\}\}|[-f ()|"`\\/*é€]){0,30}"#) {
            assert_eq!(WRAP.apply(&template).replace('<', "f").replace('>', ""), template);
        }
    }
}
