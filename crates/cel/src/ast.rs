//! The syntax tree of a parsed expression.

/// An expression and its position in the source.
#[derive(Debug, Clone)]
pub struct Expr {
    /// The character offset of the token that errors point to.
    pub at: usize,
    /// The nesting depth of the expression.
    pub depth: usize,
    pub node: Node,
}

impl Expr {
    /// Returns the expression as a qualified name, such as `Object.spec`, if it is one.
    pub fn name(&self) -> Option<String> {
        match &self.node {
            Node::Ident(name) => Some(name.clone()),
            Node::Select(Select { operand, field, is_test: false, is_optional: false }) => {
                Some(format!("{}.{field}", operand.name()?))
            }
            _ => None,
        }
    }
}

/// A kind of expression. Operators are represented as calls with CEL's operator names, such as `_+_`.
#[derive(Debug, Clone)]
pub enum Node {
    Literal(Literal),
    Ident(String),
    Select(Select),
    Call(Call),
    List(Vec<Element>),
    Map(Vec<Entry>),
    Message(Message),
    Macro(Box<Macro>),
}

#[derive(Debug, Clone, PartialEq)]
pub enum Literal {
    Null,
    Bool(bool),
    Int(i64),
    Uint(u64),
    Double(f64),
    String(String),
    Bytes(Vec<u8>),
}

/// A selection of an object's field or a map's value.
#[derive(Debug, Clone)]
pub struct Select {
    pub operand: Box<Expr>,
    pub field: String,
    /// Whether this is a presence test: `has(operand.field)`.
    pub is_test: bool,
    /// Whether this is an optional selection: `operand.?field`.
    pub is_optional: bool,
}

#[derive(Debug, Clone)]
pub struct Call {
    pub target: Option<Box<Expr>>,
    pub function: String,
    pub args: Vec<Expr>,
}

/// An element of a list: `x`, or `?x`, which is omitted if the optional is empty.
#[derive(Debug, Clone)]
pub struct Element {
    pub value: Expr,
    pub is_optional: bool,
}

/// An entry of a map: `k: v`, or `?k: v`.
#[derive(Debug, Clone)]
pub struct Entry {
    pub key: Expr,
    pub value: Element,
}

/// An object of a named type, for example `Object.spec{replicas: 1}`.
#[derive(Debug, Clone)]
pub struct Message {
    pub name: String,
    pub fields: Vec<(String, Element)>,
}

/// A macro: a comprehension over a list or map, or an operation on an optional value.
#[derive(Debug, Clone)]
pub struct Macro {
    pub kind: MacroKind,
    /// The list, map or optional value.
    pub range: Expr,
    /// The names of the loop variables. With two variables, the first is the index or key and the second is the value.
    pub variables: Vec<String>,
    /// The filter condition of `map` and the `transform…` macros, if present.
    pub filter: Option<Expr>,
    pub body: Expr,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MacroKind {
    All,
    Exists,
    ExistsOne,
    Map,
    Filter,
    TransformMap,
    TransformMapEntry,
    OptMap,
    OptFlatMap,
    SortBy,
    /// `cel.bind(name, value, body)`.
    Bind,
}

impl MacroKind {
    /// Returns the macro with this name and number of variables, and whether it accepts a filter before its body.
    pub fn named(name: &str, variables: usize) -> Option<(Self, bool)> {
        Some(match (name, variables) {
            ("all", _) => (Self::All, false),
            ("exists", _) => (Self::Exists, false),
            ("exists_one", 1) | ("existsOne", _) => (Self::ExistsOne, false),
            ("map", 1) | ("transformList", 2) => (Self::Map, true),
            ("filter", 1) => (Self::Filter, false),
            ("transformMap", 2) => (Self::TransformMap, true),
            ("transformMapEntry", 2) => (Self::TransformMapEntry, true),
            ("optMap", 1) => (Self::OptMap, false),
            ("optFlatMap", 1) => (Self::OptFlatMap, false),
            ("sortBy", 1) => (Self::SortBy, false),
            _ => return None,
        })
    }
}
