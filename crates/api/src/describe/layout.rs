//! Aligns columns as `kubectl describe` does. Within a block of adjacent lines, each column is two characters wider
//! than its widest cell.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::io::Write;

use squall_collections::Order;
use squall_proto::core::v1::Toleration;
use squall_proto::meta::v1::{ObjectMeta, Time};
use tabwriter::TabWriter;

use crate::meta;
use crate::table::NONE;

const PADDING: usize = 2;
/// The maximum length of an annotation on one line. A longer value is printed below its key.
const MAX_ANNOTATION_LEN: usize = 140;
/// An internal annotation of kubectl, which descriptions hide.
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// A description under construction.
#[derive(Debug, Default)]
pub struct Layout {
    output: String,
    /// Lines that are not aligned yet; cells end with a tab.
    pending: String,
}

impl Layout {
    /// Adds a line; tabs separate its cells.
    pub fn line(&mut self, text: impl Display) {
        self.pending.push_str(&format!("{text}\n"));
    }

    /// Adds `Label:` and a value.
    pub fn field(&mut self, label: &str, value: impl Display) {
        self.line(format_args!("{label}:\t{value}"));
    }

    /// Adds a field, unless its value is empty.
    pub fn field_if_set(&mut self, label: &str, value: &str) {
        if !value.is_empty() {
            self.field(label, value);
        }
    }

    /// Adds a field with one `key=value` pair per line, such as `Labels:`.
    pub fn pairs(&mut self, label: &str, pairs: &BTreeMap<String, String>) {
        let lines: Vec<String> = pairs.iter().map(|(key, value)| format!("{key}={value}")).collect();
        self.list(label, &lines);
    }

    /// Adds a field with one value per line.
    pub fn list(&mut self, label: &str, lines: &[String]) {
        match lines.split_first() {
            None => self.field(label, NONE),
            Some((first, rest)) => {
                self.field(label, first);
                rest.iter().for_each(|line| self.line(format_args!("\t{line}")));
            }
        }
    }

    /// Adds annotations, one per line. Long values are printed below their key.
    pub fn annotations(&mut self, label: &str, annotations: &BTreeMap<String, String>) {
        let mut lines = Vec::new();
        for (key, value) in annotations.iter().filter(|(key, _)| *key != LAST_APPLIED) {
            let value = value.strip_suffix('\n').unwrap_or(value);
            if key.len().saturating_add(value.len()).saturating_add(2) > MAX_ANNOTATION_LEN || value.contains('\n') {
                lines.push(format!("{key}:"));
                lines.extend(value.split('\n').map(|line| format!("  {}", shortened(line, MAX_ANNOTATION_LEN - 2))));
            } else {
                lines.push(format!("{key}: {value}"));
            }
        }
        self.list(label, &lines);
    }

    /// Adds tolerations, one per line, sorted by key.
    pub fn tolerations(&mut self, label: &str, tolerations: &[Toleration]) {
        let mut sorted: Vec<&Toleration> = tolerations.iter().collect();
        sorted.order_by(|one, other| one.key.cmp(&other.key));
        let lines: Vec<String> = sorted.into_iter().map(toleration_text).collect();
        self.list(label, &lines);
    }

    /// Adds the name, namespace, labels and annotations, which start most descriptions.
    pub fn head(&mut self, meta: &ObjectMeta) {
        self.identity(meta);
        self.pairs("Labels", &meta.labels);
        self.annotations("Annotations", &meta.annotations);
    }

    /// Adds the name and namespace.
    pub fn identity(&mut self, meta: &ObjectMeta) {
        self.field("Name", &meta.name);
        if !meta.namespace.is_empty() {
            self.field("Namespace", &meta.namespace);
        }
    }

    /// Adds a line such as `Controlled By: ReplicaSet/kubia-59d857b444`, if the object has a controller.
    pub fn controller(&mut self, meta: &ObjectMeta) {
        if let Some(owner) = meta::controller_of(meta) {
            self.field("Controlled By", format_args!("{}/{}", owner.kind, owner.name));
        }
    }

    /// Aligns the lines so far. Later lines are aligned separately.
    pub fn flush(&mut self) {
        let mut writer = TabWriter::new(Vec::new()).minwidth(0).padding(PADDING);
        // Writing to memory cannot fail. The input is valid UTF-8, so the lossy conversion changes nothing.
        let aligned = writer.write_all(self.pending.as_bytes()).ok().and_then(|()| writer.into_inner().ok());
        self.output.push_str(&String::from_utf8_lossy(&aligned.unwrap_or_default()));
        self.pending.clear();
    }

    /// Returns the lines that are not aligned yet, with their tabs.
    #[must_use]
    pub fn unaligned(self) -> String {
        self.pending
    }

    /// Returns the whole text, aligned.
    #[must_use]
    pub fn finish(mut self) -> String {
        self.flush();
        self.output
    }
}

fn shortened(text: &str, max: usize) -> String {
    match text.char_indices().nth(max) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}

fn toleration_text(toleration: &Toleration) -> String {
    let mut text = toleration.key.clone();
    if !toleration.value.is_empty() {
        text.push_str(&format!("={}", toleration.value));
    }
    if !toleration.effect.is_empty() {
        text.push_str(&format!(":{}", toleration.effect));
    }
    if toleration.operator == "Exists" && toleration.value.is_empty() {
        text.push_str(if text.is_empty() { "op=Exists" } else { " op=Exists" });
    }
    if let Some(seconds) = toleration.toleration_seconds {
        text.push_str(&format!(" for {seconds}s"));
    }
    text
}

/// Formats a time in UTC with Go's `RFC1123Z` layout, for example `Mon, 23 Nov 2026 21:30:07 +0000`.
#[must_use]
pub fn format_time(time: &Time) -> String {
    if time.is_zero() {
        return "Mon, 01 Jan 0001 00:00:00 +0000".to_owned();
    }
    time.timestamp().strftime("%a, %d %b %Y %H:%M:%S +0000").to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_without_tab_ends_column_block() {
        let mut layout = Layout::default();
        layout.field("Name", "kubia");
        layout.field("CreationTimestamp", "now");
        layout.line("Pod Template:");
        layout.field("  Labels", "app=kubia");
        assert_eq!(
            layout.finish(),
            "Name:               kubia\nCreationTimestamp:  now\nPod Template:\n  Labels:  app=kubia\n"
        );
    }

    #[test]
    fn long_annotations_wrap_and_last_applied_is_hidden() {
        let mut layout = Layout::default();
        let long = "x".repeat(200);
        let annotations = [("a", "1"), ("b", long.as_str()), ("c", "two\nlines\n"), (LAST_APPLIED, "{}")]
            .map(|(k, v)| (k.to_owned(), v.to_owned()));
        layout.annotations("Annotations", &annotations.into());
        let expected = format!(
            "Annotations:  a: 1\n              b:\n                {}...\n              c:\n                \
             two\n                lines\n",
            "x".repeat(138)
        );
        assert_eq!(layout.finish(), expected);
    }

    #[test]
    fn tolerations_are_formatted_like_kubectl() {
        let toleration = |key: &str, operator: &str, value: &str, seconds| Toleration {
            key: key.to_owned(),
            operator: operator.to_owned(),
            value: value.to_owned(),
            effect: if key.is_empty() { String::new() } else { "NoExecute".to_owned() },
            toleration_seconds: seconds,
        };
        assert_eq!(toleration_text(&toleration("a/b", "Exists", "", Some(300))), "a/b:NoExecute op=Exists for 300s");
        assert_eq!(toleration_text(&toleration("a", "Equal", "v", None)), "a=v:NoExecute");
        assert_eq!(toleration_text(&toleration("", "Exists", "", None)), "op=Exists");
    }
}
