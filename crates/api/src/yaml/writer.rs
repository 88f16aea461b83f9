//! Writes YAML like kubectl: lists are not indented below their keys, and long strings are folded.

use serde_json::{Map, Value};
use squall_collections::Order;

use super::scalar_style::{ScalarStyle, escaped};
use super::{order, whole_number};
use crate::cel::go;

/// A line ends at the first space after this column.
const FOLD_WIDTH: usize = 80;

/// The maximum length of an ordinary key. A longer key is written on its own line after a `?`.
const MAX_SIMPLE_KEY_BYTES: usize = 128;

/// Formats a document.
pub fn write(value: &Value) -> String {
    let mut writer = Writer::default();
    writer.value(value, 0, Before::Nothing);
    writer.end_line();
    writer.text
}

fn number(value: f64) -> String {
    match whole_number(value) {
        Value::Number(whole) if !whole.is_f64() => whole.to_string(),
        _ => go::number(value),
    }
}

/// What precedes a value on its line.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Before {
    Nothing,
    Key,
    /// The dash of a list item, or the colon after a `?` key. A nested value can continue on the same line.
    Dash,
}

#[derive(Default)]
struct Writer {
    text: String,
    /// The number of characters on the current line.
    column: usize,
}

impl Writer {
    /// Writes the value of a field or list item that starts at `indent`.
    fn value(&mut self, value: &Value, indent: usize, before: Before) {
        let deeper = indent.saturating_add(2);
        match value {
            Value::Object(fields) if !fields.is_empty() => {
                self.fields(fields, if before == Before::Nothing { indent } else { deeper }, before);
            }
            Value::Array(items) if !items.is_empty() => {
                self.items(items, if before == Before::Dash { deeper } else { indent }, before);
            }
            value => {
                if before != Before::Nothing {
                    self.put(" ");
                }
                match value {
                    Value::String(text) => self.string(text, deeper, true),
                    Value::Number(value) if value.is_f64() => self.put(&number(value.as_f64().unwrap_or_default())),
                    other => self.put(&other.to_string()),
                }
            }
        }
    }

    fn fields(&mut self, fields: &Map<String, Value>, indent: usize, before: Before) {
        let mut fields: Vec<_> = fields.iter().collect();
        fields.order_by(|(first, _), (second, _)| order::compare(first, second));
        let mut continues = before == Before::Dash;
        for (key, value) in fields {
            self.start_line(indent, std::mem::take(&mut continues));
            if key.len() > MAX_SIMPLE_KEY_BYTES || key.contains(['\n', '\r']) {
                self.put("? ");
                self.string(key, indent.saturating_add(2), true);
                self.start_line(indent, false);
                self.put(":");
                self.value(value, indent, Before::Dash);
            } else {
                self.string(key, indent, false);
                self.put(":");
                self.value(value, indent, Before::Key);
            }
        }
    }

    fn items(&mut self, items: &[Value], indent: usize, before: Before) {
        let mut continues = before == Before::Dash;
        for item in items {
            self.start_line(indent, std::mem::take(&mut continues));
            self.put("-");
            self.value(item, indent, Before::Dash);
        }
    }

    /// Writes a string. Continuation lines start at `indent`.
    fn string(&mut self, text: &str, indent: usize, may_fold: bool) {
        let quote = match ScalarStyle::of(text) {
            ScalarStyle::Literal => return self.literal(text, indent),
            ScalarStyle::Quoted(quote) => Some(quote),
            ScalarStyle::Plain => None,
        };
        quote.into_iter().for_each(|quote| self.push(quote));
        let mut last = ' ';
        let mut characters = text.chars().peekable();
        while let Some(character) = characters.next() {
            let next = characters.peek().copied();
            // Only in double quotes can a line begin with a space.
            let is_between = last != ' ' && next.is_some_and(|next| next != ' ' || quote == Some('"'));
            last = character;
            if character == ' ' && may_fold && is_between && self.column > FOLD_WIDTH {
                self.start_line(indent, false);
                if next == Some(' ') {
                    self.put("\\");
                }
                continue;
            }
            match quote.filter(|quote| *quote == '"').and_then(|_| escaped(character)) {
                Some(escaped) => self.put(&escaped),
                None if quote == Some(character) => self.put("''"),
                None => self.push(character),
            }
        }
        quote.into_iter().for_each(|quote| self.push(quote));
    }

    /// Writes a string as a literal block scalar.
    fn literal(&mut self, text: &str, indent: usize) {
        // A string that starts with white space needs an explicit indentation indicator.
        let depth = if text.starts_with([' ', '\n']) { "2" } else { "" };
        let end = match text.strip_suffix('\n') {
            None => "-",
            Some(rest) if rest.is_empty() || rest.ends_with('\n') => "+",
            Some(_) => "",
        };
        self.put(&format!("|{depth}{end}"));
        for line in text.split('\n') {
            self.text.push('\n');
            self.column = 0;
            if !line.is_empty() {
                self.start_line(indent, false);
                self.put(line);
            }
        }
    }

    /// Starts a new line, or continues the current line after a dash.
    fn start_line(&mut self, indent: usize, continues: bool) {
        if continues {
            self.put(" ");
        } else {
            self.end_line();
            self.put(&" ".repeat(indent));
        }
    }

    fn end_line(&mut self) {
        if self.column > 0 {
            self.text.push('\n');
            self.column = 0;
        }
    }

    fn put(&mut self, text: &str) {
        self.text.push_str(text);
        self.column = self.column.saturating_add(text.chars().count());
    }

    fn push(&mut self, character: char) {
        self.text.push(character);
        self.column = self.column.saturating_add(1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::manifest::parse;
    use serde_json::json;

    const PLAIN: &str = "\
        <<¦=¦.¦--¦-a¦1e999¦inf¦nan¦NaN¦80:8080¦12:60¦2024-13-02¦2024-02-30¦2024-01-02T03:04¦\
        2024-01-02T03:04:05¦2024-01-02x¦10.0.0.1¦a:b¦a :b¦:a¦?a¦a#b¦a b¦a*¦it's¦a,b¦a\\b¦été¦\u{a0}¦\\";

    const IN_DOUBLE_QUOTES: &str = "\
        ¦~¦null¦yes¦no¦Y¦on¦off¦true¦True¦1¦010¦0x1f¦0o17¦0b11¦1_000¦1.5¦1.¦.5¦+1¦-1¦1e3¦.inf¦.nan¦1:30¦\
        1:2:3¦1:30.5¦2024-01-02¦2024-1-2¦2024-01-02T03:04:05Z¦2024-01-02T03:04:05+01:00¦2024-01-02 03:04:05";

    const IN_SINGLE_QUOTES: &str = "\
        -¦---¦--- a¦...¦....¦- a¦a: b¦a:¦: a¦:¦?¦? a¦a #b¦#a¦*a¦&a¦!a¦|¦|a¦>¦%a¦@a¦`a`¦\"a\"¦say \"x\": y¦\
        [a]¦{a}¦,a¦a\\b: c¦ a¦a ¦  ";

    fn check(text: &str, expected: &str) {
        let document = json!({"k": text});
        let written = write(&document);
        assert_eq!(written, format!("k: {expected}\n"));
        assert_eq!(parse(&written).unwrap(), document, "{written}");
    }

    /// The expected values are the results of kubectl 1.37.
    #[test]
    fn string_quoting_matches_kubectl() {
        PLAIN.split('¦').for_each(|text| check(text, text));
        IN_DOUBLE_QUOTES.split('¦').for_each(|text| check(text, &format!("\"{text}\"")));
        IN_SINGLE_QUOTES.split('¦').for_each(|text| check(text, &format!("'{text}'")));
        for (text, expected) in [
            ("'a'", "'''a'''"),
            ("it's: so", "'it''s: so'"),
            ("\t", "\"\\t\""),
            ("a\tb", "\"a\\tb\""),
            ("a\n", "|\n  a"),
            ("\n", "|2+\n"),
            ("a\n\n", "|+\n  a\n"),
            ("\na", "|2-\n\n  a"),
            ("a\nb", "|-\n  a\n  b"),
            ("a \nb", "\"a \\nb\""),
            ("a\n b", "|-\n  a\n   b"),
            ("a\n b\n", "|\n  a\n   b"),
            (" a\nb\n", "|2\n   a\n  b"),
            ("a\nb ", "\"a\\nb \""),
            ("a\r\nb\r\n", "\"a\\r\\nb\\r\\n\""),
            ("\r", "\"\\r\""),
            ("\x01", "\"\\x01\""),
            ("😀", "\"\\U0001F600\""),
            ("😀 é", "\"\\U0001F600 é\""),
            ("é\t\u{a0}", "\"é\\t\u{a0}\""),
        ] {
            check(text, expected);
        }
    }

    #[test]
    fn list_and_fold_layout_matches_kubectl() {
        let words = "word ".repeat(18);
        let document = json!({"data": {
            "a": {"empty": {}, "none": [], "nothing": null, "numbers": [80, 1.5, 1_234_567.5, -1, true]},
            "lists": [[["b"], "c"], {"d": ["e"], "f": {"g": "h"}}, "i\nj\n"],
            "long": [words.clone() + "- word", words.clone() + "a: b", words.replace("word word", "word  word") + "\t"],
            "k".repeat(129): {"l": "m"},
            "n".repeat(129): ["o"],
        }});
        let written = write(&document);
        let expected = "\
data:
  a:
    empty: {}
    none: []
    nothing: null
    numbers:
    - 80
    - 1.5
    - 1.2345675e+06
    - -1
    - true
  ? KEY
  : l: m
  lists:
  - - - b
    - c
  - d:
    - e
    f:
      g: h
  - |
    i
    j
  long:
  - word word word word word word word word word word word word word word word word
    word word - word
  - 'word word word word word word word word word word word word word word word word
    word word a: b'
  - \"word  word word  word word  word word  word word  word word  word word  word
    word  word word  word \\t\"
  ? OTHER
  : - o
";
        assert_eq!(written, expected.replace("KEY", &"k".repeat(129)).replace("OTHER", &"n".repeat(129)));
        assert_eq!(parse(&written).unwrap(), document);
    }

    #[test]
    fn strings_round_trip() {
        let signs = "a0e.-:, \n\t#'\"~?&";
        let one: Vec<String> = signs.chars().map(String::from).collect();
        let more = |texts: &[String]| -> Vec<String> {
            texts.iter().flat_map(|text| one.iter().map(move |sign| format!("{text}{sign}"))).collect()
        };
        let two = more(&one);
        for text in one.iter().chain(&two).chain(&more(&two)) {
            let long = format!("{text} ").repeat(30) + "a";
            let document = json!({"k": text, "l": [text, [text], long], text.as_str(): {"m": text}});
            let written = write(&document);
            assert_eq!(parse(&written).as_ref(), Ok(&document), "{text:?}: {written}");
        }
    }
}
