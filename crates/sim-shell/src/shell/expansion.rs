//! Word expansion: variables, `$(…)`, `$((…))` and `{1..9}`.
//!
//! A value is assumed if it depends on a command that is not simulated, so that its real text is unknown.

use std::sync::Arc;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;

use super::arithmetic::evaluate;
use super::runner::{Shell, Unwind, subshell_result};
use super::syntax::{
    Channel, Command, CommandKind, Item, List, Modifier, Piece, Redirect, Simple, Target, Variable, Word,
};
use crate::streams::Sink;
use crate::tools::pattern::matches;
use crate::value::{Outcome, Provenance, Value, text};

/// The maximum length of a range such as `{1..9}`.
const MAX_RANGE_LEN: usize = 10_000;
/// The largest value of `$RANDOM`.
const MAX_RANDOM: u16 = 32_767;
/// The maximum length of a value from which a prefix or suffix pattern is removed. For a longer value, the result is
/// only assumed.
const MAX_TRIM_LEN: usize = 256;

impl Shell<'_> {
    /// Expands words into fields. An unquoted word may produce any number of fields. Fails if the script requires a
    /// variable that is not set.
    pub async fn fields(&mut self, words: &[Word]) -> Result<Vec<Value>, Unwind> {
        let mut fields = Vec::new();
        // Inside `[[`, patterns match strings instead of file names.
        let is_test = words.first().is_some_and(|word| word.as_text().as_deref() == Some("[["));
        for word in words {
            match word.as_text().as_deref().and_then(expand_range) {
                Some(numbers) => fields.extend(numbers),
                None if is_test => self.split(word, &mut fields).await,
                None => {
                    let mut texts = Vec::new();
                    self.split(word, &mut texts).await;
                    fields.extend(self.expand_globs(word, texts));
                }
            }
        }
        if self.has_unset_error { Err(Unwind::Exit(Outcome::from_code(1))) } else { Ok(fields) }
    }

    async fn split(&mut self, word: &Word, fields: &mut Vec<Value>) {
        let mut field: Option<Value> = None;
        for part in &word.parts {
            let value = self.piece(&part.piece).await;
            let is_list = matches!(&part.piece, Piece::Variable(variable) if variable.name == "@");
            let is_unsplit = matches!(part.piece, Piece::Text(_)) || (part.is_quoted && !is_list);
            // An assumed value is not split, because its number of words is unknown.
            if is_unsplit || value.provenance == Provenance::Assumed {
                field.get_or_insert_default().append(&value);
                continue;
            }
            if value.text.starts_with(char::is_whitespace) {
                fields.extend(field.take());
            }
            for (index, text) in value.text.split_whitespace().enumerate() {
                if index > 0 {
                    fields.extend(field.take());
                }
                field.get_or_insert_default().push(text);
            }
            if value.text.ends_with(char::is_whitespace) {
                fields.extend(field.take());
            }
        }
        fields.extend(field);
    }

    /// Expands a word to a single string, without field splitting.
    pub fn value<'s>(&'s mut self, word: &'s Word) -> BoxFuture<'s, Value> {
        async move {
            let mut joined = Value::default();
            for part in &word.parts {
                joined.append(&self.piece(&part.piece).await);
            }
            joined
        }
        .boxed()
    }

    async fn piece(&mut self, piece: &Piece) -> Value {
        match piece {
            Piece::Text(text) => Value::known(text),
            Piece::Variable(variable) => self.variable(variable).await,
            Piece::Output(list) => self.output(list).await,
            Piece::Arithmetic(word) => {
                let text = self.value(word).await;
                Value { text: evaluate(&text.text, &mut self.variables).to_string(), provenance: text.provenance }
            }
        }
    }

    async fn output(&mut self, list: &List) -> Value {
        let written = Arc::new(Mutex::new(Value::default()));
        let mut shell = self.clone();
        shell.streams.output = Sink::Buffer(written.clone());
        if let Some(file) = only_file(list) {
            let argv = [Value::known("cat"), self.value(file).await];
            self.substituted = Some(subshell_result(shell.call(&argv).await).unwrap_or(Outcome::ASSUMED));
            return trimmed(&written);
        }
        // If the substitution runs a server, it never exits, so there is no real outcome. Use an assumed one.
        self.substituted = Some(subshell_result(shell.list(list).await).unwrap_or(Outcome::ASSUMED));
        trimmed(&written)
    }

    async fn variable(&mut self, variable: &Variable) -> Value {
        let set = self.parameter(&variable.name);
        let is_set =
            set.as_ref().is_some_and(|value| !value.text.is_empty() || value.provenance == Provenance::Assumed);
        let value = set.unwrap_or_default();
        let Some((modifier, word)) = &variable.modifier else {
            let length = || Value { text: value.text.chars().count().to_string(), provenance: value.provenance };
            return if variable.is_length { length() } else { value };
        };
        match modifier {
            Modifier::Default | Modifier::Assign | Modifier::Require if is_set => value,
            Modifier::Alternative if !is_set => value,
            Modifier::Default | Modifier::Alternative => self.value(word).await,
            Modifier::Assign => {
                let value = self.value(word).await;
                self.variables.set(&variable.name, value.clone());
                value
            }
            Modifier::Require => {
                let mut message = self.value(word).await.text;
                if message.is_empty() {
                    "parameter not set".clone_into(&mut message);
                }
                self.streams.errors.print(&format!("{}: {}: {message}\n", self.name(), variable.name));
                self.has_unset_error = true;
                value
            }
            Modifier::TrimPrefix | Modifier::TrimLongestPrefix | Modifier::TrimSuffix | Modifier::TrimLongestSuffix => {
                let pattern = self.value(word).await;
                trim_pattern(value, *modifier, &pattern.text)
            }
            Modifier::Other => Value { provenance: Provenance::Assumed, ..value },
        }
    }

    /// Returns the name that the shell uses in its messages (`$0`).
    pub fn name(&self) -> &str {
        self.arguments.first().map_or("sh", text)
    }

    /// Returns the value of a variable or of a special parameter such as `$?`.
    fn parameter(&self, name: &str) -> Option<Value> {
        let listed = || self.arguments.iter().skip(1).map(text).collect::<Vec<&str>>().join(" ");
        match name {
            "?" => Some(Value { text: self.last.code.to_string(), provenance: self.last.provenance }),
            "@" | "*" => Some(Value::known(listed())),
            "#" => Some(Value::known(self.arguments.len().saturating_sub(1).to_string())),
            "$" | "!" => Some(Value::known("1")),
            "-" => None,
            "PWD" => Some(Value::known(self.tool_call(&[]).files().dir())),
            "SECONDS" => Some(Value::known(self.environment.age().as_secs().to_string())),
            "RANDOM" => Some(Value::known(fastrand::u16(..=MAX_RANDOM).to_string())),
            name => match name.parse::<usize>() {
                Ok(index) => self.arguments.get(index).cloned(),
                Err(_) => self.variables.get(name),
            },
        }
    }
}

/// Returns the captured output without trailing newlines.
fn trimmed(written: &Mutex<Value>) -> Value {
    let mut value = std::mem::take(&mut *written.lock());
    value.text.truncate(value.text.trim_end_matches('\n').len());
    value
}

/// Returns the file name if the list consists only of an input redirection, as in `$(<file)`.
fn only_file(list: &List) -> Option<&Word> {
    let [Item { first, then, .. }] = list.items.as_slice() else { return None };
    let [Command { kind: CommandKind::Simple(simple), redirects }] = first.commands.as_slice() else { return None };
    let [Redirect { channel: Channel::Input, target: Target::File(file, _) }] = redirects.as_slice() else {
        return None;
    };
    (then.is_empty() && *simple == Simple::default()).then_some(file)
}

/// Removes the shortest or longest prefix or suffix that matches `pattern`.
fn trim_pattern(value: Value, modifier: Modifier, pattern: &str) -> Value {
    let text = value.text.as_str();
    if text.len() > MAX_TRIM_LEN {
        return Value { provenance: Provenance::Assumed, ..value };
    }
    let mut offsets: Vec<usize> = text.char_indices().map(|(at, _)| at).chain([text.len()]).collect();
    // With the offsets in ascending order, the first match is the shortest prefix or the longest suffix. The other two
    // modifiers need descending order.
    if matches!(modifier, Modifier::TrimLongestPrefix | Modifier::TrimSuffix) {
        offsets.reverse();
    }
    let is_front = matches!(modifier, Modifier::TrimPrefix | Modifier::TrimLongestPrefix);
    let rest = offsets.into_iter().filter_map(|at| text.split_at_checked(at)).find_map(|(front, back)| {
        let (removed, rest) = if is_front { (front, back) } else { (back, front) };
        matches(pattern, removed).then_some(rest)
    });
    match rest {
        Some(rest) => Value { text: rest.to_owned(), ..value },
        None => value,
    }
}

/// Expands a range such as `{1..9}`.
fn expand_range(word: &str) -> Option<Vec<Value>> {
    let (first, last) = word.strip_prefix('{')?.strip_suffix('}')?.split_once("..")?;
    let first: i64 = first.parse().ok()?;
    let last: i64 = last.parse().ok()?;
    Some((first..=last).take(MAX_RANGE_LEN).map(|number| Value::known(number.to_string())).collect())
}
