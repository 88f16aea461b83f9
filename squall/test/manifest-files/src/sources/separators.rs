//! Finds two objects that share one YAML document, because the `---` between them is missing.
//!
//! kubectl and Helm accept such a document, and let the keys of the second object replace those of the first.

use squall_api::manifest::SyntaxError;

/// The top-level keys that start the description of an object.
const HEADER_KEYS: [&str; 3] = ["apiVersion", "kind", "metadata"];

/// Returns an error for each missing `---` between two objects.
pub fn missing(text: &str) -> Vec<SyntaxError> {
    let mut errors = Vec::new();
    // For each header key, the lines of its first and its second occurrence in this document.
    let mut first = [None::<u64>; HEADER_KEYS.len()];
    let mut again = [None; HEADER_KEYS.len()];
    for (number, line) in (1_u64..).zip(text.lines()) {
        if line.starts_with("---") {
            (first, again) = Default::default();
        }
        let key = line.split_once(':').map(|(key, _)| key.trim_end().trim_matches(['"', '\'']));
        let Some(index) = HEADER_KEYS.iter().position(|header| Some(*header) == key) else { continue };
        let seen = if first[index].is_none() { &mut first[index] } else { &mut again[index] };
        seen.get_or_insert(number);
        // One repeated key is a harmless slip. A second object repeats at least its kind and its metadata.
        if let [_, Some(_), Some(_)] = again {
            let message = "a `---` is missing before this object, so it overwrites the object above it".to_owned();
            errors.push(SyntaxError { line: again.into_iter().flatten().min().unwrap_or(number), message });
            first = std::mem::take(&mut again);
        }
    }
    errors
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn second_object_in_a_document_is_found() {
        const OBJECT: &str = "apiVersion: v1\nkind: Service\nmetadata:\n  name: a\n";
        for (text, expected) in [
            (format!("{OBJECT}---\n{OBJECT}"), vec![]),
            (format!("{OBJECT}kind: Service\n"), vec![]),
            (format!("{OBJECT}data:\n  a: |\n    kind: Pod\n    metadata: {{}}\n"), vec![]),
            (format!("{OBJECT}{OBJECT}"), vec![5]),
            (format!("{OBJECT}# ---\n{OBJECT}{OBJECT}").replace('\n', "\r\n"), vec![6, 10]),
            (format!("{OBJECT}\"metadata\": {{}}\n\"kind\": Pod\n"), vec![5]),
        ] {
            assert_eq!(missing(&text).iter().map(|error| error.line).collect::<Vec<_>>(), expected, "{text}");
        }
    }
}
