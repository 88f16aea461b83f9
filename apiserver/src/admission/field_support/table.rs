//! Reads `fields.txt`, whose first lines describe its format.

use std::collections::BTreeMap;
use std::sync::LazyLock;

/// The rows, by the short name of their message.
pub static TABLE: LazyLock<BTreeMap<&str, Vec<Row>>> = LazyLock::new(|| {
    let mut table: BTreeMap<&str, Vec<Row>> = BTreeMap::new();
    for (messages, row) in lines().filter_map(parse) {
        for message in messages.split(' ') {
            table.entry(message).or_default().push(row.clone());
        }
    }
    table
});

/// Where a field takes effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Effect {
    /// Nowhere.
    Ignored,
    /// In containers that run a real image or program.
    RealOnly,
    /// Everywhere.
    Works,
}

/// Fields that have the same effect for the same reason.
#[derive(Debug, Clone)]
pub struct Row {
    pub effect: Effect,
    pub fields: Vec<Pattern>,
    #[cfg_attr(not(test), expect(dead_code, reason = "only the generated page has the notes"))]
    pub note: &'static str,
}

/// A field, or some of its values.
#[derive(Debug, Clone, Copy)]
pub struct Pattern {
    pub name: &'static str,
    pub values: Values,
}

/// The values that a pattern covers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Values {
    /// Anything but an empty value, zero or `false`.
    Any,
    /// This value, or a list or map that has it as an item or key.
    Only(&'static str),
    /// Anything but this default.
    Except(&'static str),
}

pub fn lines() -> impl Iterator<Item = &'static str> {
    include_str!("fields.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#'))
}

/// Returns the messages and the row of a line. A test ensures that every line is valid.
pub fn parse(line: &'static str) -> Option<(&'static str, Row)> {
    let mut columns = line.split(" | ");
    let messages = columns.next()?;
    let effect = match columns.next()? {
        "ignored" => Effect::Ignored,
        "real" => Effect::RealOnly,
        "works" => Effect::Works,
        _ => return None,
    };
    let fields = columns.next()?.split(' ').map(|word| match (word.split_once("!="), word.split_once('=')) {
        (Some((name, default)), _) => Pattern { name, values: Values::Except(default) },
        (None, Some((name, value))) => Pattern { name, values: Values::Only(value) },
        (None, None) => Pattern { name: word, values: Values::Any },
    });
    Some((messages, Row { effect, fields: fields.collect(), note: columns.next().unwrap_or_default() }))
}
