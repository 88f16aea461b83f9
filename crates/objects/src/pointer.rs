//! JSON pointers, such as `/spec/ports/0/port`.

/// Escapes a field name for use in a JSON pointer.
#[must_use]
pub fn escape(name: &str) -> String {
    name.replace('~', "~0").replace('/', "~1")
}

/// Converts a JSON pointer segment back to a field name.
#[must_use]
pub fn unescape(part: &str) -> String {
    part.replace("~1", "/").replace("~0", "~")
}

/// Splits a JSON pointer into field names and list indexes.
#[must_use]
pub fn segments(pointer: &str) -> Vec<String> {
    pointer.split('/').skip(1).map(unescape).collect()
}

/// Whether a JSON pointer is `parent` or is below it.
#[must_use]
pub fn is_within(pointer: &str, parent: &str) -> bool {
    pointer.strip_prefix(parent).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Returns a JSON pointer as a field path, such as `spec.ports[0].port`.
#[must_use]
pub fn field_path(pointer: &str) -> String {
    let parts = pointer.split('/').skip(1).map(unescape).map(|part| {
        let needs_brackets = part.parse::<usize>().is_ok() || part.contains(['.', '/']);
        if needs_brackets { format!("[{part}]") } else { format!(".{part}") }
    });
    parts.collect::<String>().trim_start_matches('.').to_owned()
}
