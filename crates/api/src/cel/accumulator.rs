//! The accumulator of a comprehension: a boolean, a count, a list or a map.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::cel::ast::MacroKind;
use crate::cel::value::{Key, Value};
use crate::cel::{Failure, NO_OVERLOAD};

type Outcome = Result<Value, Failure>;

/// Whether a comprehension continues after an iteration.
#[derive(PartialEq, Eq)]
pub enum Next {
    Round,
    Stop,
}

/// The partial result of a comprehension.
pub enum Accumulator {
    /// For `all` and `exists`. `decisive_value` is the value that ends the loop early.
    Decision {
        decides: bool,
        is_decided: bool,
        failure: Option<Failure>,
    },
    /// For `exists_one`.
    Count(u64),
    List {
        keeps_element: bool,
        items: Vec<Value>,
    },
    Map {
        merges: bool,
        map: BTreeMap<Key, Value>,
    },
}

impl Accumulator {
    pub fn new(kind: MacroKind) -> Self {
        match kind {
            MacroKind::All => Self::Decision { decides: false, is_decided: false, failure: None },
            MacroKind::Exists => Self::Decision { decides: true, is_decided: false, failure: None },
            MacroKind::ExistsOne => Self::Count(0),
            MacroKind::Filter => Self::List { keeps_element: true, items: Vec::new() },
            MacroKind::TransformMap => Self::Map { merges: false, map: BTreeMap::new() },
            MacroKind::TransformMapEntry => Self::Map { merges: true, map: BTreeMap::new() },
            // The other macros are not loops, or they loop like `map`.
            MacroKind::Map | MacroKind::OptMap | MacroKind::OptFlatMap | MacroKind::SortBy | MacroKind::Bind => {
                Self::List { keeps_element: false, items: Vec::new() }
            }
        }
    }

    /// Adds the result of one iteration. `first` is the value of the first loop variable: an element or a key.
    pub fn add(&mut self, found: Outcome, first: Option<Value>) -> Result<Next, Failure> {
        match self {
            Self::Decision { decides, is_decided, failure } => match found {
                Ok(Value::Bool(value)) if value == *decides => {
                    *is_decided = true;
                    return Ok(Next::Stop);
                }
                Ok(Value::Bool(_)) => {}
                Ok(_) => *failure = failure.take().or_else(|| Some(Failure::Error(NO_OVERLOAD.to_owned()))),
                Err(found) => *failure = failure.take().or(Some(found)),
            },
            Self::Count(count) => *count = count.saturating_add(u64::from(truth(found?)?)),
            Self::List { keeps_element: true, items } => {
                if truth(found?)? {
                    items.extend(first);
                }
            }
            Self::List { items, .. } => items.push(found?),
            Self::Map { merges: false, map } => insert(map, &first.unwrap_or_default(), found?)?,
            Self::Map { map, .. } => {
                let Value::Map(entries) = found? else { return Err(Failure::Error(NO_OVERLOAD.to_owned())) };
                for (key, value) in entries.iter() {
                    insert(map, &key.clone().into(), value.clone())?;
                }
            }
        }
        Ok(Next::Round)
    }

    pub fn end(self) -> Outcome {
        match self {
            Self::Decision { decides, is_decided: true, .. } => Ok(Value::Bool(decides)),
            Self::Decision { failure: Some(failure), .. } => Err(failure),
            Self::Decision { decides, .. } => Ok(Value::Bool(!decides)),
            Self::Count(count) => Ok(Value::Bool(count == 1)),
            Self::List { items, .. } => Ok(Value::List(items.into())),
            Self::Map { map, .. } => Ok(Value::Map(Arc::new(map))),
        }
    }
}

fn truth(value: Value) -> Result<bool, Failure> {
    if let Value::Bool(value) = value { Ok(value) } else { Err(Failure::Error(NO_OVERLOAD.to_owned())) }
}

/// Adds an entry to a map. Fails if the key already exists or has an unsupported type.
pub fn insert(map: &mut BTreeMap<Key, Value>, key: &Value, value: Value) -> Result<(), Failure> {
    let key = key.key().ok_or_else(|| Failure::Error(format!("unsupported key type: {}", key.type_name())))?;
    if map.contains_key(&key) {
        return Err(Failure::Error("insert failed: key already exists".to_owned()));
    }
    map.insert(key, value);
    Ok(())
}
