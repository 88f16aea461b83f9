//! The accumulator of a comprehension: a boolean, a count, a list or a map.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::ast::MacroKind;
use crate::value::{Key, Value};
use crate::{Failure, NO_OVERLOAD};

type Outcome = Result<Value, Failure>;

/// Whether a comprehension continues after an iteration.
#[derive(PartialEq, Eq)]
pub enum Next {
    Continue,
    Stop,
}

/// The partial result of a comprehension.
pub enum Accumulator {
    /// For `all` and `exists`. `decisive_value` is the value that ends the loop early.
    Decision {
        decisive_value: bool,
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
            MacroKind::All => Self::Decision { decisive_value: false, is_decided: false, failure: None },
            MacroKind::Exists => Self::Decision { decisive_value: true, is_decided: false, failure: None },
            MacroKind::ExistsOne => Self::Count(0),
            MacroKind::Filter => Self::List { keeps_element: true, items: Vec::new() },
            MacroKind::TransformMap => Self::Map { merges: false, map: BTreeMap::new() },
            MacroKind::TransformMapEntry => Self::Map { merges: true, map: BTreeMap::new() },
            // `map` collects its results in a list. The other macros here either do the same or do not loop at all.
            MacroKind::Map | MacroKind::OptMap | MacroKind::OptFlatMap | MacroKind::SortBy | MacroKind::Bind => {
                Self::List { keeps_element: false, items: Vec::new() }
            }
        }
    }

    /// Adds the result of one iteration. `first` is the value of the first loop variable: an element or a key.
    pub fn add(&mut self, result: Outcome, first: Option<Value>) -> Result<Next, Failure> {
        match self {
            Self::Decision { decisive_value, is_decided, failure } => match result {
                Ok(Value::Bool(value)) if value == *decisive_value => {
                    *is_decided = true;
                    return Ok(Next::Stop);
                }
                Ok(Value::Bool(_)) => {}
                Ok(_) => *failure = failure.take().or_else(|| Some(Failure::Error(NO_OVERLOAD.to_owned()))),
                Err(result) => *failure = failure.take().or(Some(result)),
            },
            Self::Count(count) => *count = count.saturating_add(u64::from(as_bool(result?)?)),
            Self::List { keeps_element: true, items } => {
                if as_bool(result?)? {
                    items.extend(first);
                }
            }
            Self::List { items, .. } => items.push(result?),
            Self::Map { merges: false, map } => insert(map, &first.unwrap_or_default(), result?)?,
            Self::Map { map, .. } => {
                let Value::Map(entries) = result? else { return Err(Failure::Error(NO_OVERLOAD.to_owned())) };
                for (key, value) in entries.iter() {
                    insert(map, &key.clone().into(), value.clone())?;
                }
            }
        }
        Ok(Next::Continue)
    }

    pub fn finish(self) -> Outcome {
        match self {
            Self::Decision { decisive_value, is_decided: true, .. } => Ok(Value::Bool(decisive_value)),
            Self::Decision { failure: Some(failure), .. } => Err(failure),
            Self::Decision { decisive_value, .. } => Ok(Value::Bool(!decisive_value)),
            Self::Count(count) => Ok(Value::Bool(count == 1)),
            Self::List { items, .. } => Ok(Value::List(items.into())),
            Self::Map { map, .. } => Ok(Value::Map(Arc::new(map))),
        }
    }
}

fn as_bool(value: Value) -> Result<bool, Failure> {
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
