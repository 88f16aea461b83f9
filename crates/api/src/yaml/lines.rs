//! Maps the fields of a YAML document to their line numbers.

use std::collections::BTreeMap;
use std::fmt;

use serde::de::{Deserialize, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::Value;
use serde_saphyr::{DuplicateKeyPolicy, Spanned};

use super::{read_with, scalars};

/// Returns the 1-based line of each field and item by its JSON pointer, such as `/spec/containers/0`. Returns an empty
/// map if the text cannot be parsed.
pub fn lines(text: &str) -> BTreeMap<String, u64> {
    let mut lines = BTreeMap::new();
    if let Ok(tree) = read_with(text, DuplicateKeyPolicy::LastWins) {
        collect(&tree, &mut String::new(), &mut lines);
    }
    lines
}

/// The fields and items of a node, each with its line.
struct Tree(Vec<(String, u64, Tree)>);

fn collect(Tree(parts): &Tree, pointer: &mut String, lines: &mut BTreeMap<String, u64>) {
    for (name, line, part) in parts {
        let before = pointer.len();
        pointer.push('/');
        pointer.push_str(&name.replace('~', "~0").replace('/', "~1"));
        lines.insert(pointer.clone(), *line);
        collect(part, pointer, lines);
        pointer.truncate(before);
    }
}

impl<'de> Deserialize<'de> for Tree {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(TreeVisitor)
    }
}

struct TreeVisitor;

/// Implements the visitor methods for scalars, which have no children.
macro_rules! leaves {
    ($($visit:ident: $type:ty),* $(,)?) => {
        $(fn $visit<E>(self, _: $type) -> Result<Tree, E> {
            Ok(Tree(Vec::new()))
        })*
    };
}

impl<'de> Visitor<'de> for TreeVisitor {
    type Value = Tree;

    leaves! { visit_bool: bool, visit_i64: i64, visit_u64: u64, visit_f64: f64, visit_str: &str }

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value")
    }

    fn visit_unit<E>(self) -> Result<Tree, E> {
        Ok(Tree(Vec::new()))
    }

    fn visit_none<E>(self) -> Result<Tree, E> {
        Ok(Tree(Vec::new()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Tree, A::Error> {
        let mut parts = Vec::new();
        while let Some(item) = items.next_element::<Spanned<Tree>>()? {
            parts.push((parts.len().to_string(), item.referenced.line(), item.value));
        }
        Ok(Tree(parts))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Tree, A::Error> {
        let mut parts = Vec::new();
        while let Some(key) = entries.next_key::<Spanned<Value>>()? {
            let name = scalars::key(key.value).map_err(A::Error::custom)?;
            parts.push((name, key.referenced.line(), entries.next_value()?));
        }
        Ok(Tree(parts))
    }
}
