//! Makes one edit in the text of a document. The result is not checked here.

use std::ops::Range;

use serde_json::Value;
use squall_objects::pointer::segments;

use super::style::{Style, indent};
use super::syntax::{Entry, Node, NodeKind, column, line_end, line_start};

const MERGE_KEY: &str = "<<";

/// Edits one object in the text of a document. Each method returns the whole new text, or `None` if the field to edit
/// is not written out in the object. For example, the field may come from a YAML alias.
pub struct Editor<'a> {
    pub text: &'a str,
    pub object: &'a Node,
    pub style: Style<'a>,
    /// The line ending of new lines.
    pub newline: &'a str,
}

impl Editor<'_> {
    /// Sets a field whose parent exists, or appends an item.
    pub fn set(&self, pointer: &str, value: &Value) -> Option<String> {
        let path = segments(pointer);
        let Some((name, parents)) = path.split_last() else {
            return Some(self.splice(self.object.range.clone(), self.style.document(value).trim_end()));
        };
        let parent = self.object.find(parents)?;
        match parent.position(name).map(|index| &parent.entries[index]) {
            Some(entry) => (entry.value.kind != NodeKind::Opaque).then(|| self.replace(parent, entry, value)),
            None => self.append(parent, name, value),
        }
    }

    /// Gives an explicit value to the field at `pointer`, which inherits its value from a YAML anchor.
    ///
    /// `new` is the whole object after the edit. An alias `*x` of a mapping becomes the merge key `<<: *x`, so that the
    /// other fields still inherit from the anchor.
    pub fn detach(&self, pointer: &str, mut new: &Value) -> Option<String> {
        let mut parent = self.object;
        for name in segments(pointer) {
            new = new.get(&name).or_else(|| new.get(name.parse::<usize>().ok()?))?;
            let Some(entry) = parent.position(&name).map(|index| &parent.entries[index]) else {
                return parent.position(MERGE_KEY).and_then(|_| self.append(parent, &name, new));
            };
            let (range, old) = (entry.value.range.clone(), &self.text[entry.value.range.clone()]);
            if entry.value.kind == NodeKind::Opaque && old.starts_with('*') {
                let merge = format!("{MERGE_KEY}: {old}");
                return Some(match parent.kind {
                    _ if !new.is_object() => self.replace(parent, entry, new),
                    _ if parent.is_flow => self.splice(range, &format!("{{{merge}}}")),
                    NodeKind::Sequence => self.splice(range, &merge),
                    NodeKind::Mapping | NodeKind::Scalar | NodeKind::Opaque => {
                        let spaces = " ".repeat(column(self.text, entry.start) + self.style.mapping_indent);
                        self.splice(self.text[..range.start].trim_end().len()..range.end, &format!("\n{spaces}{merge}"))
                    }
                });
            }
            parent = &entry.value;
        }
        None
    }

    /// Removes a field or an item.
    pub fn remove(&self, pointer: &str) -> Option<String> {
        let path = segments(pointer);
        let (name, parents) = path.split_last()?;
        let parent = self.object.find(parents)?;
        let index = parent.position(name)?;
        if parent.entries.len() == 1 {
            let empty = if parent.kind == NodeKind::Mapping { serde_json::json!({}) } else { serde_json::json!([]) };
            return self.set(pointer.rsplit_once('/')?.0, &empty);
        }
        let entry = &parent.entries[index];
        let end = entry.value.range.end;
        let range = match parent.entries.get(index + 1) {
            Some(next) if parent.is_flow || self.indentation(entry).is_none() => entry.start..next.start,
            None if parent.is_flow => parent.entries[index - 1].value.range.end..end,
            _ => line_start(self.text, entry.start)..self.next_line(end),
        };
        Some(self.splice(range, ""))
    }

    /// Copies the text and comments of the item `from`. The copy replaces the last item of the block sequence `to`.
    pub fn copy_text(&self, from: &str, to: &str) -> Option<String> {
        let source = self.object.find(&segments(from)).filter(|source| source.is_block())?;
        let copy = &self.object.find(&segments(to)).filter(|list| list.is_block())?.entries.last()?.value;
        let spaces = |node: &Node| " ".repeat(column(self.text, node.range.start));
        let old_spaces = spaces(source);
        let lines = self.text[source.range.start..line_end(self.text, source.range.end)].lines();
        let lines: Vec<&str> = lines.map(|line| line.strip_prefix(&old_spaces).unwrap_or(line.trim_start())).collect();
        Some(self.splice(copy.range.clone(), &indent(&lines.join("\n"), &spaces(copy))))
    }

    fn replace(&self, parent: &Node, entry: &Entry, value: &Value) -> String {
        let range = entry.value.range.clone();
        let old = &self.text[range.clone()];
        let spaces = " ".repeat(column(self.text, entry.start));
        let is_simple = |text: &&str| text.chars().all(|c| c.is_ascii_alphanumeric() || " -_./%".contains(c));
        if let Some(text) = value.as_str().filter(is_simple)
            && let Some(quote) = old.chars().next().filter(|first| ['"', '\''].contains(first))
        {
            return self.splice(range, &format!("{quote}{text}{quote}"));
        }
        if parent.is_flow {
            return self.splice(range, &self.in_flow(entry, value));
        }
        if parent.kind == NodeKind::Sequence {
            return self.splice(entry.start..range.end, &indent(&self.style.item(value), &spaces));
        }
        let new = indent(&self.style.after_colon(value), &spaces);
        let (first_line, other_lines) = new.split_at(new.find('\n').unwrap_or(new.len()));
        let key_line_end = line_end(self.text, entry.start);
        if other_lines.is_empty() && !old.is_empty() && range.start < key_line_end {
            return self.splice(range, first_line.trim_start());
        }
        // Keep the comments around the old value. The first comment goes on the key's line.
        let key = &self.text[entry.start..range.start.min(key_line_end)];
        let key_end = entry.start + key.split(" #").next().unwrap_or(key).trim_end().len();
        let end = line_end(self.text, range.end);
        let before = &self.text[key_end..range.start];
        let after = if entry.value.is_block() { "" } else { &self.text[range.end..end] };
        let before = if old.is_empty() { before } else { before.trim_end() };
        let comments = format!("{before}{after}").trim_end().replace('\r', "");
        self.splice(key_end..end, &format!("{first_line}{comments}{other_lines}"))
    }

    fn append(&self, parent: &Node, name: &str, value: &Value) -> Option<String> {
        let last = parent.entries.last()?;
        let is_mapping = parent.kind == NodeKind::Mapping;
        if parent.is_flow {
            let key = if is_mapping { format!("{}: ", self.style.string(name)) } else { String::new() };
            let separator = self.indentation(last).map_or(" ".to_owned(), |spaces| format!("\n{spaces}"));
            let end = last.value.range.end;
            return Some(self.splice(end..end, &format!(",{separator}{key}{}", self.in_flow(last, value))));
        }
        let new = if is_mapping { self.style.field(name, value) } else { self.style.item(value) };
        let new = indent(&format!("\n{new}"), &" ".repeat(column(self.text, last.start)));
        let end = self.end_with_comments(last);
        // A literal block (`|`) needs a final line break, even at the end of the file.
        let ending = if end == self.text.len() && new.contains(" |\n") { "\n" } else { "" };
        Some(self.splice(end..end, &format!("{new}{ending}")))
    }

    /// Formats a value for a flow collection (`{...}` or `[...]`). `sibling` is an existing entry of that collection.
    fn in_flow(&self, sibling: &Entry, value: &Value) -> String {
        match self.indentation(sibling).filter(|_| self.style.is_json) {
            Some(spaces) => indent(&self.style.expanded_json(value), spaces),
            None => self.style.inline(value),
        }
    }

    /// Returns the end of an entry's last line. Indented comments below the entry count as part of it.
    fn end_with_comments(&self, entry: &Entry) -> usize {
        let mut end = line_end(self.text, entry.value.range.end);
        if self.keeps_empty_lines(&entry.value) {
            let lines = self.text[self.next_line(end)..].split_inclusive('\n');
            for _ in lines.take_while(|line| line.trim().is_empty() && line.ends_with('\n')) {
                end = line_end(self.text, self.next_line(end));
            }
        }
        loop {
            let start = self.next_line(end);
            let line = &self.text[start..line_end(self.text, start)];
            let content = line.trim_start();
            if !content.starts_with('#') || line.len() - content.len() <= column(self.text, entry.start) {
                return end;
            }
            end = start + line.len();
        }
    }

    /// Whether a value ends in a block scalar such as `|+`, which includes the empty lines that follow it.
    fn keeps_empty_lines(&self, mut value: &Node) -> bool {
        while let Some(last) = value.entries.last() {
            value = &last.value;
        }
        let header = self.text[value.range.clone()].split_whitespace().next().unwrap_or_default();
        header.starts_with(['|', '>']) && header.contains('+')
    }

    /// Returns the white space before an entry; `None` unless the entry is the first thing on its line.
    fn indentation(&self, entry: &Entry) -> Option<&str> {
        Some(&self.text[line_start(self.text, entry.start)..entry.start]).filter(|before| before.trim().is_empty())
    }

    fn next_line(&self, position: usize) -> usize {
        self.text[position..].find('\n').map_or(self.text.len(), |length| position + length + 1)
    }

    fn splice(&self, range: Range<usize>, new: &str) -> String {
        [&self.text[..range.start], &new.replace('\n', self.newline), &self.text[range.end..]].concat()
    }
}
