//! The syntax tree of a type-checked expression.

use std::sync::Arc;

use crate::ast::{Literal, MacroKind};
use crate::core_functions;
use crate::functions::Overload;
use crate::types::{Declaration, Type};
use crate::value::Value;

/// An expression and its type.
#[derive(Debug, Clone)]
pub struct Checked {
    pub at: usize,
    pub kind: Type,
    /// The declaration of the schema data that the expression refers to.
    pub declaration: Option<Arc<Declaration>>,
    pub node: Typed,
}

/// A kind of expression, with names resolved.
#[derive(Debug, Clone)]
pub enum Typed {
    Literal(Literal),
    /// A constant-folded expression and its value.
    Constant {
        value: Value,
        original: Box<Checked>,
    },
    Ident(String),
    TypeName(&'static str),
    Select {
        operand: Box<Checked>,
        field: String,
        is_optional: bool,
    },
    Has {
        operand: Box<Checked>,
        field: String,
    },
    Call {
        function: String,
        /// The matching overloads. There are several if the argument types are known only at run time.
        overloads: Vec<&'static Overload>,
        /// The arguments. For a method call, the first argument is the receiver.
        args: Vec<Checked>,
    },
    /// The elements, as `(element, is_optional)` pairs.
    List(Vec<(Checked, bool)>),
    Map(Vec<(Checked, Checked, bool)>),
    Macro {
        kind: MacroKind,
        range: Box<Checked>,
        variables: Vec<String>,
        filter: Option<Box<Checked>>,
        body: Box<Checked>,
    },
}

impl Checked {
    /// Returns a placeholder for an expression whose error has been reported.
    pub fn error(at: usize) -> Self {
        Self { at, kind: Type::Error, declaration: None, node: Typed::Literal(Literal::Null) }
    }

    /// Visits the direct children.
    pub fn for_each_child(&mut self, visit: &mut impl FnMut(&mut Self)) {
        match &mut self.node {
            Typed::Literal(_) | Typed::Ident(_) | Typed::TypeName(_) => {}
            Typed::Constant { original, .. } => visit(original),
            Typed::Select { operand, .. } | Typed::Has { operand, .. } => visit(operand),
            Typed::Call { args, .. } => args.iter_mut().for_each(visit),
            Typed::List(elements) => elements.iter_mut().for_each(|(element, _)| visit(element)),
            Typed::Map(entries) => {
                for (key, value, _) in entries {
                    visit(key);
                    visit(value);
                }
            }
            Typed::Macro { range, filter, body, .. } => {
                visit(range);
                filter.iter_mut().for_each(|filter| visit(filter));
                visit(body);
            }
        }
    }

    /// Returns the error of the first invalid literal conversion in this expression or its descendants.
    pub fn constant_error(&self) -> Option<String> {
        if let Typed::Call { function, args, .. } = &self.node
            && let [Self { node: Typed::Literal(literal), .. }] = args.as_slice()
            && matches!(function.as_str(), "bool" | "int" | "uint" | "double" | "bytes" | "string")
            && let Some(Err(problem)) = core_functions::call(function, &[literal.into()])
        {
            return Some(problem);
        }
        self.children().into_iter().find_map(Self::constant_error)
    }

    /// Returns whether the expression references the variable.
    pub fn uses(&self, variable: &str) -> bool {
        matches!(&self.node, Typed::Ident(name) if name == variable)
            || self.children().into_iter().any(|child| child.uses(variable))
    }

    /// Returns the direct children.
    pub fn children(&self) -> Vec<&Self> {
        match &self.node {
            Typed::Literal(_) | Typed::Ident(_) | Typed::TypeName(_) => Vec::new(),
            Typed::Constant { original, .. } => vec![original],
            Typed::Select { operand, .. } | Typed::Has { operand, .. } => vec![operand],
            Typed::Call { args, .. } => args.iter().collect(),
            Typed::List(elements) => elements.iter().map(|(element, _)| element).collect(),
            Typed::Map(entries) => entries.iter().flat_map(|(key, value, _)| [key, value]).collect(),
            Typed::Macro { range, filter, body, .. } => {
                [range, body].into_iter().chain(filter).map(AsRef::as_ref).collect()
            }
        }
    }
}
