//! Expands `forEach`, which repeats an arm (a list of steps) for each value of a key. In each copy, `${key}` is
//! replaced by the value in all strings.

use std::collections::BTreeMap;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// The values by key.
pub type Matrix = BTreeMap<String, Vec<String>>;

/// The most text that the arms of a scenario may have after `forEach` is expanded.
const MAX_BYTES: usize = 16 << 20;

/// The text that the arms of a scenario have so far. A few lines of `forEach` can describe billions of arms.
#[derive(Default)]
pub struct Expansion {
    bytes: usize,
}

impl Expansion {
    /// Counts text that is about to be copied, and fails if the scenario becomes too large.
    pub fn add(&mut self, bytes: usize) -> Result<(), String> {
        self.bytes = self.bytes.saturating_add(bytes);
        if self.bytes > MAX_BYTES {
            return Err(format!("the arms expand to more than {} MiB; give `forEach` fewer values", MAX_BYTES >> 20));
        }
        Ok(())
    }
}

/// Returns the number of [`combinations`].
pub fn count(matrix: &Matrix) -> usize {
    matrix.values().map(Vec::len).fold(1, usize::saturating_mul)
}

/// Returns every combination of the values. The last key changes fastest. An empty matrix has one empty combination.
pub fn combinations(matrix: &Matrix) -> impl Iterator<Item = Vec<(&str, &str)>> {
    (0..count(matrix)).map(move |mut number| {
        let mut combination = Vec::new();
        for (key, values) in matrix.iter().rev() {
            combination.push((key.as_str(), values[number % values.len()].as_str()));
            number /= values.len();
        }
        combination.reverse();
        combination
    })
}

/// Returns `item` with `${key}` substituted in every string. Fails if a key has no value.
pub fn substitute<T: Serialize + DeserializeOwned>(
    item: &T,
    values: &[(&str, &str)],
    expansion: &mut Expansion,
) -> Result<T, String> {
    let mut tree = serde_json::to_value(item).map_err(|error| error.to_string())?;
    substitute_in_tree(&mut tree, values, expansion)?;
    serde_json::from_value(tree).map_err(|error| error.to_string())
}

fn substitute_in_tree(tree: &mut Value, values: &[(&str, &str)], expansion: &mut Expansion) -> Result<(), String> {
    match tree {
        Value::String(text) => {
            for (key, value) in values {
                let reference = format!("${{{key}}}");
                expansion.add(text.matches(&reference).count().saturating_mul(value.len()))?;
                *text = text.replace(&reference, value);
            }
            match text.split_once("${").and_then(|(_, rest)| rest.split_once('}')) {
                Some((key, _)) => Err(format!("no value for ${{{key}}}: it is not defined in `forEach`")),
                None => Ok(()),
            }
        }
        Value::Array(items) => items.iter_mut().try_for_each(|item| substitute_in_tree(item, values, expansion)),
        Value::Object(fields) => fields.values_mut().try_for_each(|field| substitute_in_tree(field, values, expansion)),
        Value::Null | Value::Bool(_) | Value::Number(_) => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn substitute_fills_in_every_combination() {
        let matrix = BTreeMap::from([
            ("a".to_owned(), vec!["1".to_owned(), "2".to_owned()]),
            ("b".to_owned(), vec!["x".to_owned()]),
        ]);
        let all = Vec::from_iter(combinations(&matrix));
        let expansion = &mut Expansion::default();
        let texts: Vec<String> =
            all.iter().map(|values| substitute(&"${a}-${b}".to_owned(), values, expansion).unwrap()).collect();
        assert_eq!(texts, ["1-x", "2-x"]);
        assert!(substitute(&"${c}".to_owned(), &all[0], expansion).unwrap_err().contains("${c}"));
        assert_eq!(Vec::from_iter(combinations(&BTreeMap::new())), [vec![]]);
    }
}
