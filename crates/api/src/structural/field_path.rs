//! Parses the `fieldPath` of a CEL rule, such as `.spec.replicas` or `.labels['a.b']`.

use super::Schema;

/// Returns the path as shown in errors, or `None` if it does not name a field of the schema. A path cannot refer to
/// list items.
pub(super) fn field_path(path: &str, schema: &Schema) -> Option<String> {
    let mut rest = path;
    let mut schema = schema;
    let mut formatted = String::new();
    while !rest.is_empty() {
        let (name, after) = match rest.strip_prefix("['") {
            Some(quoted) => unquoted(quoted)?,
            None => {
                let named = rest.strip_prefix('.')?;
                let end = named.find(['.', '[', ']']).unwrap_or(named.len());
                let (name, after) = named.split_at_checked(end)?;
                (name.to_owned(), after)
            }
        };
        if name.is_empty() {
            return None;
        }
        if schema.properties.is_empty() {
            schema = schema.additional.as_ref()?.schema.as_deref()?;
            formatted = format!("{formatted}[{name}]");
        } else {
            schema = schema.properties.get(&name)?;
            formatted = if formatted.is_empty() { name } else { format!("{formatted}.{name}") };
        }
        rest = after;
    }
    Some(formatted)
}

/// Parses a quoted name up to the closing `']`. Returns the name and the remaining text.
fn unquoted(text: &str) -> Option<(String, &str)> {
    let mut name = String::new();
    let mut characters = text.char_indices();
    loop {
        match characters.next()? {
            (end, '\'') => return Some((name, text.get(end..)?.strip_prefix("']")?)),
            (_, '\\') => name.push(match characters.next()?.1 {
                'a' => '\u{7}',
                'b' => '\u{8}',
                'f' => '\u{c}',
                'n' => '\n',
                'r' => '\r',
                't' => '\t',
                'v' => '\u{b}',
                character @ ('\'' | '\\') => character,
                _ => return None,
            }),
            (_, character) => name.push(character),
        }
    }
}
