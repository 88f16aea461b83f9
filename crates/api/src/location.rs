//! The source locations of manifests and their fields.

use std::sync::{Arc, OnceLock};

use crate::yaml;
pub use crate::yaml::DuplicateKey;

/// The location of a document in its file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SourceLocation {
    /// The section of the file, which is the text between two `---` separators. Its text is empty if it holds several
    /// concatenated JSON documents.
    section: Arc<Section>,
    /// The 1-based line on which the section starts.
    first_line: u64,
    /// The JSON pointer of the document in the section, if it is the item of a list.
    pointer: String,
}

/// The text of a section. The line numbers of its fields are computed on first use, and are shared by all items of a
/// `List`.
#[derive(Debug, Default)]
struct Section {
    text: Box<str>,
    lines: OnceLock<yaml::Lines>,
}

impl PartialEq for Section {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl Eq for Section {}

impl SourceLocation {
    /// Returns the location of a section that starts on line `first_line` and contains `documents` documents.
    pub(crate) fn of(section: &str, first_line: u64, documents: usize) -> Self {
        let text = if documents == 1 { section.into() } else { "".into() };
        Self { section: Arc::new(Section { text, lines: OnceLock::new() }), first_line, pointer: String::new() }
    }

    /// Returns the location of an item of a list.
    pub(crate) fn item(&self, number: usize) -> Self {
        Self { pointer: format!("{}/items/{number}", self.pointer), ..self.clone() }
    }

    /// If the document is an item of a `List`, returns the line on which that starts.
    #[must_use]
    pub fn list(&self) -> Option<u64> {
        (!self.pointer.is_empty()).then_some(self.first_line)
    }

    /// Returns the line of a field, given its JSON pointer in the document. For a missing field, returns the line of
    /// its nearest ancestor.
    #[must_use]
    pub fn line(&self, field: &str) -> u64 {
        let lines = self.section.lines.get_or_init(|| yaml::Lines::of(&self.section.text));
        self.first_line.saturating_add(lines.find(&format!("{}{field}", self.pointer))).saturating_sub(1)
    }

    /// Returns a key that the document has twice, preferably one with two different values. Its line is that in the file.
    ///
    /// The items of a `List` are not examined. Nor is a document with a merge (`<<`), which overrides keys on purpose.
    #[must_use]
    pub fn duplicate_key(&self) -> Option<DuplicateKey> {
        if !self.pointer.is_empty() || self.section.text.contains("<<:") {
            return None;
        }
        let (_, keys) = yaml::to_json_with_duplicates(&self.section.text).ok()?;
        let key = keys.into_iter().min_by_key(|key| !key.is_conflict)?;
        Some(DuplicateKey { line: self.first_line.saturating_add(key.line).saturating_sub(1), ..key })
    }
}

#[cfg(test)]
mod tests {
    use crate::manifest;

    const FILE: &str = "# the shop\napiVersion: v1\nkind: Service\nmetadata: {name: web}\n---\n\n# comment\n\
                        apiVersion: apps/v1\nkind: Deployment\nmetadata:\n  name: web\nspec:\n  template:\n    \
                        spec:\n      containers:\n      - name: app\n        image: web:1\n      - {name: \
                        side,\n         image: side:1}\n";

    #[test]
    fn line_finds_field_or_nearest_ancestor() {
        let documents = manifest::located_documents(FILE).unwrap();
        let lines = |number: usize, fields: &[&str]| -> Vec<u64> {
            fields.iter().map(|field| documents[number].1.line(field)).collect()
        };
        assert_eq!(lines(0, &["", "/kind", "/metadata/name", "/spec/ports"]), [2, 3, 4, 2]);
        let containers = "/spec/template/spec/containers";
        let of = |rest: &str| documents[1].1.line(&format!("{containers}{rest}"));
        assert_eq!(
            [of(""), of("/0"), of("/0/image"), of("/0/lifecycle/preStop"), of("/1/image")],
            [15, 16, 17, 16, 19]
        );
        assert_eq!(lines(1, &["/spec/minReadySeconds", "/metadata"]), [12, 10]);
    }

    #[test]
    fn list_items_have_own_locations() {
        let list = "apiVersion: v1\nkind: List\nitems:\n- kind: Pod\n  apiVersion: v1\n- kind: Secret\n  \
                    apiVersion: v1\n  data: {}\n";
        let documents = manifest::located_documents(list).unwrap();
        assert_eq!(documents.iter().map(|(_, location)| location.line("/data")).collect::<Vec<_>>(), [4, 8]);
        // Concatenated JSON documents share the location of the first.
        let row = manifest::located_documents("{\"kind\": \"A\"}\n{\"kind\": \"B\"}\n").unwrap();
        assert_eq!(row[1].1.line("/kind"), 1);
    }
}
