//! Applies changes to a file of YAML or JSON documents.

use std::ops::Range;

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Value, json};
use squall_objects::difference::differences;

use super::splice::Editor;
use super::style::Style;
use super::syntax;
use crate::change::{self, Change};
use crate::sources::parse_with_placeholders;
use crate::target::Document;

const BYTE_ORDER_MARK: &str = "\u{feff}";

/// The text of a file, and the objects in it.
#[derive(Debug)]
pub struct YamlText {
    pub text: String,
    /// The objects, with their `${VAR}` placeholders still in place. Each item of a `List` is an object.
    pub objects: Vec<Value>,
    sections: Vec<Section>,
}

/// The text between two `---` lines.
#[derive(Debug)]
struct Section {
    bytes: Range<usize>,
    /// The indexes of its objects.
    objects: Range<usize>,
}

/// A section while it is edited.
struct Draft {
    text: String,
    newline: &'static str,
}

impl YamlText {
    /// Parses a text. A document with a syntax error has no objects, and is never changed.
    pub fn new(text: String) -> Self {
        let mut objects = Vec::new();
        let mut sections = Vec::new();
        for bytes in section_ranges(&text) {
            let first = objects.len();
            objects.extend(parse(&text[bytes.clone()]));
            sections.push(Section { bytes, objects: first..objects.len() });
        }
        Self { text, objects, sections }
    }

    /// Returns the text with `changes` applied. Each change refers to one of [`Self::objects`] by index. A file without
    /// objects counts as one empty mapping. The new text is parsed again, and any difference from the intended objects
    /// is an error.
    pub fn apply(&self, changes: &[Change]) -> Result<String> {
        let mut text = self.text.clone();
        for section in self.sections.iter().rev() {
            let own = changes.iter().filter_map(|change| {
                let index = change.document().filter(|index| section.objects.contains(index))?;
                Some(change.for_document(index - section.objects.start))
            });
            let own: Vec<Change> = own.collect();
            if !own.is_empty() {
                let mut draft = Draft { text: self.text[section.bytes.clone()].to_owned(), newline: self.newline() };
                draft.apply(&self.objects[section.objects.clone()], &own)?;
                text.replace_range(section.bytes.clone(), &draft.text);
            }
        }
        if self.objects.is_empty() && changes.iter().any(|change| change.document().is_some()) {
            return self.add(without_empty_value(&text), &change::applied(&json!({}), changes));
        }
        changes.iter().filter_map(Change::added).try_fold(text, |text, object| self.add(text, object))
    }

    /// Appends an object to the edited text.
    fn add(&self, mut text: String, object: &Value) -> Result<String> {
        let before = Self::new(text.clone());
        let largest = before.sections.iter().filter(|section| !section.objects.is_empty());
        let largest = largest.map(|section| section.bytes.clone()).max_by_key(Range::len).unwrap_or_default();
        let sample = &before.text[largest.clone()];
        let style = syntax::parse(sample).map(|root| Style::of(sample, &root)).unwrap_or_default();
        if style.is_json && before.sections.len() == 1 {
            let root = syntax::parse(sample).context("its syntax is not supported")?;
            let editor = Editor { text: sample, object: &root, style, newline: self.newline() };
            let list = editor.set("/items/-", object).context("a JSON file has no room for another object")?;
            text.replace_range(largest, &list);
        } else {
            let is_line_open = !text.trim_start_matches(BYTE_ORDER_MARK).is_empty() && !text.ends_with('\n');
            let is_document_open = before.sections.last().is_some_and(|section| !section.objects.is_empty());
            let line_break = if is_line_open { "\n" } else { "" };
            let separator = if is_document_open { "---\n" } else { "" };
            text.push_str(&format!("{line_break}{separator}{}", style.document(object)).replace('\n', self.newline()));
        }
        let after = Self::new(text);
        ensure!(after.objects.split_last() == Some((object, &before.objects)), "its syntax is not supported");
        Ok(after.text)
    }

    /// Returns the line ending that most lines have.
    pub fn newline(&self) -> &'static str {
        if self.text.matches("\r\n").count() * 2 > self.text.matches('\n').count() { "\r\n" } else { "\n" }
    }
}

impl Draft {
    fn apply(&mut self, objects: &[Value], changes: &[Change]) -> Result<()> {
        let mut documents: Vec<Document> =
            objects.iter().map(|json| Document { json: json.clone(), ..Document::default() }).collect();
        change::apply_all(changes.iter().filter(|change| !matches!(change, Change::Move { .. })), &mut documents);
        for (index, (old, new)) in objects.iter().zip(&documents).enumerate() {
            self.rewrite(index, old, &new.json);
        }
        for (index, (old, new)) in objects.iter().zip(&documents).enumerate() {
            self.override_anchors(index, old, &new.json);
        }
        for change in change::moves_in_order(changes) {
            let Change::Move { document, from, index, to } = change else { continue };
            let old = &documents[*document].json;
            let item = format!("{from}/{index}");
            let value = old.pointer(&item).cloned().unwrap_or_default();
            let copy = Change::set(&format!("{to}/-"), value);
            self.rewrite(*document, old, &change::applied(old, &[copy]));
            self.edit(*document, |editor| editor.copy_text(&item, to));
            self.edit(*document, |editor| editor.remove(&item));
            change.apply(&mut documents);
        }
        if parse(&self.text).iter().eq(documents.iter().map(|document| &document.json)) {
            return Ok(());
        }
        if yaml_edit::lex(&self.text).iter().any(|(kind, _)| *kind == yaml_edit::SyntaxKind::REFERENCE) {
            bail!("a YAML anchor shares the field with another place");
        }
        bail!("its syntax is not supported")
    }

    fn rewrite(&mut self, object: usize, old: &Value, new: &Value) {
        for difference in differences(old, new) {
            self.edit(object, |editor| match &difference.value {
                Some(value) => editor.set(&difference.pointer, value),
                None => editor.remove(&difference.pointer),
            });
        }
    }

    /// Gives an explicit value to each changed field that still inherits its old value from a YAML anchor.
    fn override_anchors(&mut self, object: usize, old: &Value, new: &Value) {
        if !self.text.contains(['*', '<']) {
            return;
        }
        for difference in differences(old, new) {
            let field = difference.pointer.trim_end_matches("/-");
            // Try twice, because an alias first has to become a merge key (`<<: *x`) before it can get a field.
            for _ in 0..2 {
                if parse(&self.text).get(object).is_some_and(|current| current.pointer(field) != new.pointer(field)) {
                    self.edit(object, |editor| editor.detach(field, new));
                }
            }
        }
    }

    /// Makes an edit if it is possible.
    ///
    /// An impossible edit is not an error yet. If the field comes from an alias, an edit of the anchor may still give
    /// it the new value. At the end, [`Self::apply`] detects any edit that is really missing.
    fn edit(&mut self, object: usize, edit: impl FnOnce(&Editor<'_>) -> Option<String>) {
        let Self { text, newline } = self;
        let edited = syntax::parse(text).and_then(|root| {
            let object = *syntax::objects(&root, text).get(object)?;
            edit(&Editor { text, object, style: Style::of(text, &root), newline })
        });
        if let Some(edited) = edited {
            *text = edited;
        }
    }
}

/// Removes `null`, `~` and the end marker `...` from a file that has no other content.
fn without_empty_value(text: &str) -> String {
    let content = text.trim_start_matches(BYTE_ORDER_MARK);
    let lines = content.split_inclusive('\n').map(|line| {
        let (value, comment) = line.split_at(line.find('#').unwrap_or(line.len()));
        if ["null", "~", "..."].contains(&value.trim()) { comment } else { line }
    });
    [&text[..text.len() - content.len()]].into_iter().chain(lines).collect()
}

fn parse(section: &str) -> Vec<Value> {
    parse_with_placeholders(section).0.into_iter().map(|(object, _)| object).collect()
}

fn section_ranges(text: &str) -> Vec<Range<usize>> {
    let mut ranges = Vec::new();
    let mut start = if text.starts_with(BYTE_ORDER_MARK) { BYTE_ORDER_MARK.len() } else { 0 };
    let mut position = start;
    for line in text[start..].split_inclusive('\n') {
        if line.starts_with("---") {
            ranges.push(start..position);
            start = position + line.len();
        }
        position += line.len();
    }
    ranges.push(start..text.len());
    ranges
}
