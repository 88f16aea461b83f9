//! The positions of the fields and items in a YAML text, from the lossless syntax tree of [`yaml_edit`].

use std::ops::Range;

use yaml_edit::{AsYaml, Lang, SyntaxKind, YamlFile, YamlNode};

type SyntaxNode = rowan::SyntaxNode<Lang>;

/// A value in the text.
#[derive(Debug)]
pub struct Node {
    pub kind: NodeKind,
    /// The bytes of the value, without its anchor and without the comments after it.
    pub range: Range<usize>,
    /// Whether the value is a collection in braces or brackets.
    pub is_flow: bool,
    pub entries: Vec<Entry>,
}

/// The type of a [`Node`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NodeKind {
    Mapping,
    Sequence,
    Scalar,
    /// An alias or a tagged value. `Editor::set` does not overwrite it.
    Opaque,
}

/// A field of a mapping, or an item of a sequence.
#[derive(Debug)]
pub struct Entry {
    /// The key, or the index.
    pub name: String,
    /// The position of the key or the dash.
    pub start: usize,
    pub value: Node,
}

impl Node {
    /// Returns the index of an entry. If a key is repeated, the last one wins, as in kubectl.
    pub fn position(&self, name: &str) -> Option<usize> {
        self.entries.iter().rposition(|entry| entry.name == name)
    }

    /// Returns the value at a path.
    pub fn find(&self, path: &[String]) -> Option<&Self> {
        path.iter().try_fold(self, |node, name| Some(&node.entries[node.position(name)?].value))
    }

    /// Whether the value is a collection with one entry per line.
    pub fn is_block(&self) -> bool {
        !self.is_flow && !self.entries.is_empty()
    }
}

/// Parses one document. Returns `None` unless it is a mapping.
pub fn parse(text: &str) -> Option<Node> {
    let file = YamlFile::parse(&mask_placeholders(text)).to_result().ok()?;
    convert(file.document()?.as_mapping()?.as_node()?)
}

/// Returns the objects of a document: the items of a `List`, or else the document itself.
pub fn objects<'a>(root: &'a Node, text: &str) -> Vec<&'a Node> {
    let field = |name: &str| root.find(&[name.to_owned()]);
    let is_list =
        field("kind").is_some_and(|kind| text[kind.range.clone()].trim_matches(['"', '\'']).ends_with("List"));
    match field("items").filter(|_| is_list) {
        Some(items) => items.entries.iter().flat_map(|item| objects(&item.value, text)).collect(),
        None => vec![root],
    }
}

/// Returns the position at which the line of `position` starts.
pub fn line_start(text: &str, position: usize) -> usize {
    text[..position].rfind('\n').map_or(0, |newline| newline + 1)
}

/// Returns the position of the next line break, or the end of the text.
pub fn line_end(text: &str, position: usize) -> usize {
    text[position..].find(['\r', '\n']).map_or(text.len(), |length| position + length)
}

/// Returns the number of bytes before `position` in its line.
pub fn column(text: &str, position: usize) -> usize {
    position - line_start(text, position)
}

/// Replaces the braces of each `${NAME}` with `_`, because `}` would end a flow mapping. All positions stay the same.
fn mask_placeholders(text: &str) -> String {
    let mut parts = text.split("${");
    let mut masked = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        masked.push_str("$_");
        let is_closed = part.lines().next().is_some_and(|line| line.contains('}'));
        masked.push_str(&part.replacen('}', "_", is_closed.into()));
    }
    masked
}

fn convert(syntax: &SyntaxNode) -> Option<Node> {
    let (kind, is_flow) = match YamlNode::from_syntax(syntax.clone())? {
        YamlNode::Mapping(mapping) => (NodeKind::Mapping, mapping.is_flow_style()),
        YamlNode::Sequence(sequence) => (NodeKind::Sequence, sequence.is_flow_style()),
        YamlNode::Scalar(_) => (NodeKind::Scalar, false),
        YamlNode::Alias(_) | YamlNode::TaggedNode(_) => (NodeKind::Opaque, false),
    };
    let is_entry = |child: &SyntaxNode| matches!(child.kind(), SyntaxKind::MAPPING_ENTRY | SyntaxKind::SEQUENCE_ENTRY);
    let entries = syntax.children().filter(is_entry).enumerate().map(|(index, child)| entry(index, &child));
    let entries: Vec<Entry> = entries.collect::<Option<_>>()?;
    let start = usize::from(syntax.text_range().start());
    let range = match entries.first().zip(entries.last()).filter(|_| !is_flow) {
        Some((first, last)) => first.start..last.value.range.end,
        None => start..start + syntax.to_string().trim_end().len(),
    };
    Some(Node { kind, range, is_flow, entries })
}

fn entry(index: usize, syntax: &SyntaxNode) -> Option<Entry> {
    let start = syntax.text_range().start().into();
    if syntax.kind() == SyntaxKind::SEQUENCE_ENTRY {
        return Some(Entry { name: index.to_string(), start, value: convert(&syntax.first_child()?)? });
    }
    let child = |kind| syntax.children().find(|child| child.kind() == kind)?.first_child();
    let key = YamlNode::from_syntax(child(SyntaxKind::KEY)?)?;
    let name = key.as_scalar().map(yaml_edit::Scalar::as_string).unwrap_or_default();
    Some(Entry { name, start, value: convert(&child(SyntaxKind::VALUE)?)? })
}
