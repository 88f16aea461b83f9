//! The type checker, which follows the rules and messages of cel-go's checker.

use std::sync::Arc;

use crate::ast::{Call, Element, Entry, Expr, Literal, Message, Node, Select};
use crate::error::Problem;
use crate::functions::{self, Overload};
use crate::substitution::Substitution;
use crate::typed::{Checked, Typed};
use crate::types::{Declaration, Shape, Type, escape};
use crate::variable::{MESSAGES, Variable};
use crate::{constants, literals};

/// Type-checks an expression. On failure, returns at least one problem.
pub fn check(expr: Expr, variables: Vec<Variable>) -> Result<Checked, Vec<Problem>> {
    let mut checker = Checker { scope: variables, substitution: Substitution::default(), problems: Vec::new() };
    let mut checked = checker.expr(expr);
    if checker.problems.is_empty() {
        checker.resolve(&mut checked);
        checker.problems.extend(literals::problems(&checked));
    }
    if !checker.problems.is_empty() {
        return Err(checker.problems);
    }
    constants::fold(&mut checked);
    Ok(checked)
}

pub(super) struct Checker {
    /// The variables in scope, innermost last.
    pub(super) scope: Vec<Variable>,
    substitution: Substitution,
    problems: Vec<Problem>,
}

impl Checker {
    pub(super) fn report(&mut self, at: usize, message: String) {
        self.problems.push(Problem::new(at, message));
    }

    pub(super) fn substitute(&self, kind: &Type) -> Type {
        self.substitution.substitute(kind)
    }

    pub(super) fn assign(&mut self, types: &[(Type, Type)]) -> bool {
        self.substitution.assign(types)
    }

    pub(super) fn expr(&mut self, expr: Expr) -> Checked {
        let Expr { at, node, .. } = expr;
        match node {
            Node::Literal(literal) => {
                let kind = type_of_literal(&literal);
                Checked { at, kind, declaration: None, node: Typed::Literal(literal) }
            }
            Node::Ident(name) => self.ident(at, name),
            Node::Select(select) => self.select(at, select),
            Node::Call(call) => self.call(at, call),
            Node::List(elements) => self.list(at, elements),
            Node::Map(entries) => self.map(at, entries),
            Node::Message(message) => self.message(at, message),
            Node::Macro(call) => self.macro_call(at, *call),
        }
    }

    fn ident(&mut self, at: usize, name: String) -> Checked {
        if let Some(variable) = self.scope.iter().rev().find(|variable| variable.name == name) {
            let kind = variable.kind.clone();
            let declaration = variable.declaration.clone();
            return Checked { at, kind, declaration, node: Typed::Ident(name) };
        }
        if let Some(kind) = type_named(&name) {
            return Checked { at, kind: Type::Metatype, declaration: None, node: Typed::TypeName(kind) };
        }
        self.report(at, format!("undeclared reference to '{name}' (in container '')"));
        Checked::error(at)
    }

    fn select(&mut self, at: usize, select: Select) -> Checked {
        if let Some(name) = qualified(&select) {
            if self.scope.iter().any(|variable| variable.name == name) {
                return self.ident(at, name);
            }
            if !self.is_variable(&name)
                && let Some(kind) = type_named(&name)
            {
                return Checked { at, kind: Type::Metatype, declaration: None, node: Typed::TypeName(kind) };
            }
        }
        let Select { operand, field, is_test, is_optional } = select;
        let operand = self.expr(*operand);
        let kind = self.substitute(&operand.kind);
        let (target, was_optional) = kind.unwrapped();
        let field = declared_name(target, field);
        let (result, declaration) = self.field(at, target, &operand, &field);
        let kind = match () {
            () if is_test => Type::Bool,
            () if is_optional || was_optional => Type::optional(result),
            () => result,
        };
        let node = if is_test {
            Typed::Has { operand: Box::new(operand), field }
        } else {
            Typed::Select { operand: Box::new(operand), field, is_optional }
        };
        Checked { at, kind, declaration, node }
    }

    /// Returns whether a qualified name such as `a.b.c` starts with a variable.
    fn is_variable(&self, name: &str) -> bool {
        let first = name.split('.').next().unwrap_or_default();
        self.scope.iter().any(|variable| variable.name == first)
    }

    fn field(&mut self, at: usize, target: &Type, operand: &Checked, field: &str) -> (Type, Option<Arc<Declaration>>) {
        match target {
            Type::Map(_, value) => {
                let declared = operand.declaration.as_ref().and_then(|operand| operand.element().cloned());
                ((**value).clone(), declared)
            }
            Type::Object(object) => {
                let Shape::Object(fields) = &object.shape else { return (Type::Error, None) };
                match fields.get(field) {
                    Some(field_declaration) => (
                        crate::types::type_of(&field_declaration.declaration),
                        Some(field_declaration.declaration.clone()),
                    ),
                    None => {
                        self.report(at, format!("undefined field '{field}'"));
                        (Type::Error, None)
                    }
                }
            }
            Type::Variable(_) => {
                self.assign(&[(Type::Dyn, target.clone())]);
                (Type::Dyn, None)
            }
            other => {
                if !other.is_dyn() {
                    self.report(at, format!("type '{other}' does not support field selection"));
                }
                (Type::Dyn, None)
            }
        }
    }

    fn call(&mut self, at: usize, call: Call) -> Checked {
        let Call { target, function, args } = call;
        if matches!(function.as_str(), "_&&_" | "_||_") {
            return self.logical(at, &function, args);
        }
        if function == "bind" && args.len() == 3 && self.is_bindings(target.as_deref()) {
            return self.bind(at, args);
        }
        let mut name = function;
        let mut checked = Vec::new();
        let mut is_member = false;
        if let Some(target) = target {
            match self.namespaced_function(&target, &name) {
                Some(qualified) => name = qualified,
                None => {
                    is_member = true;
                    checked.push(self.expr(*target));
                }
            }
        }
        checked.extend(args.into_iter().map(|arg| self.expr(arg)));
        let Some(overloads) = functions::find(&name) else {
            self.report(at, format!("undeclared reference to '{name}' (in container '')"));
            return Checked::error(at);
        };
        self.overload(at, name, overloads, checked, is_member)
    }

    /// Returns the qualified name of a namespaced function such as `sets.contains`, or `None` if the call is a method
    /// call.
    fn namespaced_function(&self, target: &Expr, name: &str) -> Option<String> {
        let Node::Ident(namespace) = &target.node else { return None };
        let qualified = format!("{namespace}.{name}");
        // As in Kubernetes, `jsonpatch` is available only to expressions that build patches.
        if namespace == "jsonpatch"
            && !self.scope.iter().any(|variable| matches!(variable.kind, Type::Library(MESSAGES)))
        {
            return None;
        }
        (!self.is_variable(namespace) && functions::find(&qualified).is_some()).then_some(qualified)
    }

    fn logical(&mut self, at: usize, name: &str, args: Vec<Expr>) -> Checked {
        let args: Vec<Checked> = args.into_iter().map(|arg| self.expr(arg)).collect();
        for arg in &args {
            if !self.assign(&[(arg.kind.clone(), Type::Bool)]) {
                let kind = self.substitute(&arg.kind);
                self.report(arg.at, format!("expected type 'bool' but found '{kind}'"));
            }
        }
        let node = Typed::Call { function: name.to_owned(), overloads: Vec::new(), args };
        Checked { at, kind: Type::Bool, declaration: None, node }
    }

    fn overload(
        &mut self,
        at: usize,
        name: String,
        overloads: &'static [Overload],
        args: Vec<Checked>,
        is_member: bool,
    ) -> Checked {
        let mut result: Option<Type> = None;
        let mut matching = Vec::new();
        for overload in overloads.iter().filter(|overload| overload.is_member == is_member) {
            let Some(kind) = self.match_overload(overload, &args) else { continue };
            matching.push(overload);
            result = Some(match result {
                None => kind,
                Some(before) if before.is_dyn() || before.to_string() == kind.to_string() => before,
                Some(_) => Type::Dyn,
            });
        }
        let Some(kind) = result else {
            self.no_overload(at, &name, &args, is_member);
            return Checked::error(at);
        };
        let declaration = element_declaration(&name, &args).filter(|_| name.starts_with("_["));
        let node = Typed::Call { function: name, overloads: matching, args };
        Checked { at, kind, declaration, node }
    }

    /// Returns the result type of an overload, if the arguments match it.
    fn match_overload(&mut self, overload: &Overload, args: &[Checked]) -> Option<Type> {
        if overload.args.len() != args.len() {
            return None;
        }
        let variables = [self.substitution.fresh(), self.substitution.fresh()];
        let instantiated = |kind: &Type| instantiate(kind, &variables);
        let types: Vec<_> = args
            .iter()
            .zip(&overload.args)
            .map(|(arg, parameter)| (arg.kind.clone(), instantiated(parameter)))
            .collect();
        self.assign(&types).then(|| self.substitute(&instantiated(&overload.result)))
    }

    fn no_overload(&mut self, at: usize, name: &str, args: &[Checked], is_member: bool) {
        let types: Vec<String> = args.iter().map(|arg| self.display_type(&arg.kind)).collect();
        let applied = match types.split_first() {
            Some((target, others)) if is_member => format!("{target}.({})", others.join(", ")),
            _ => format!("({})", types.join(", ")),
        };
        self.report(at, format!("found no matching overload for '{name}' applied to '{applied}'"));
    }

    pub(super) fn display_type(&self, kind: &Type) -> String {
        let mut kind = self.substitute(kind);
        unresolved_to_dyn(&mut kind);
        kind.to_string()
    }

    fn element(&mut self, element: Element) -> (Checked, Type) {
        let value = self.expr(element.value);
        let kind = self.substitute(&value.kind);
        if !element.is_optional {
            return (value, kind);
        }
        let (inner, is_optional) = kind.unwrapped();
        let inner = inner.clone();
        if !is_optional && !inner.is_dyn() {
            self.report(value.at, format!("expected type 'optional_type({inner})' but found '{inner}'"));
        }
        (value, inner)
    }

    /// Returns the common type of the previous elements and a new element.
    fn join(&mut self, before: Option<Type>, kind: Type) -> Type {
        match before {
            None => kind,
            Some(before) if !self.assign(&[(before.clone(), kind.clone())]) => Type::Dyn,
            Some(before) if before.covers(&kind) => before,
            Some(_) => kind,
        }
    }

    fn list(&mut self, at: usize, elements: Vec<Element>) -> Checked {
        let mut element_type = None;
        let mut checked = Vec::new();
        for element in elements {
            let is_optional = element.is_optional;
            let (value, kind) = self.element(element);
            element_type = Some(self.join(element_type, kind));
            checked.push((value, is_optional));
        }
        let element_type = element_type.unwrap_or_else(|| self.substitution.fresh());
        Checked { at, kind: Type::list(element_type), declaration: None, node: Typed::List(checked) }
    }

    fn map(&mut self, at: usize, entries: Vec<Entry>) -> Checked {
        let mut keys = None;
        let mut values = None;
        let mut checked = Vec::new();
        for Entry { key, value } in entries {
            let key = self.expr(key);
            keys = Some(self.join(keys, key.kind.clone()));
            let is_optional = value.is_optional;
            let (value, kind) = self.element(value);
            values = Some(self.join(values, kind));
            checked.push((key, value, is_optional));
        }
        let key = keys.unwrap_or_else(|| self.substitution.fresh());
        let value = values.unwrap_or_else(|| self.substitution.fresh());
        Checked { at, kind: Type::map(key, value), declaration: None, node: Typed::Map(checked) }
    }

    /// Checks an object of a named type, such as `Object.spec{replicas: 1}`. The object is treated as a map. Its fields
    /// are validated later, by the code that uses the value.
    fn message(&mut self, at: usize, Message { name, fields }: Message) -> Checked {
        let root_type = name.split('.').next().unwrap_or_default();
        let is_known =
            |variable: &Variable| variable.name == root_type && matches!(variable.kind, Type::Library(MESSAGES));
        if !self.scope.iter().any(is_known) {
            self.report(at, format!("undeclared reference to '{name}' (in container '')"));
            return Checked::error(at);
        }
        let mut entries = Vec::new();
        for (field, element) in fields {
            let literal = Literal::String(field);
            let key = Checked { at, kind: Type::String, declaration: None, node: Typed::Literal(literal) };
            let is_optional = element.is_optional;
            entries.push((key, self.element(element).0, is_optional));
        }
        Checked { at, kind: Type::Dyn, declaration: None, node: Typed::Map(entries) }
    }

    /// Replaces all type variables in the tree with their inferred types.
    fn resolve(&self, checked: &mut Checked) {
        checked.kind = self.substitute(&checked.kind);
        unresolved_to_dyn(&mut checked.kind);
        checked.for_each_child(&mut |child| self.resolve(child));
    }
}

/// Returns the declared name of a field. As in Kubernetes, a field named after a CEL keyword can be accessed by its
/// name or as `__name__`.
fn declared_name(target: &Type, field: String) -> String {
    let Type::Object(object) = target else { return field };
    let Shape::Object(fields) = &object.shape else { return field };
    match escape(&field).filter(|escaped| !fields.contains_key(&*field) && fields.contains_key(&**escaped)) {
        Some(escaped) => escaped,
        None => field,
    }
}

fn element_declaration(name: &str, args: &[Checked]) -> Option<Arc<Declaration>> {
    let container = args.first()?.declaration.as_ref()?;
    matches!(name, "_[_]" | "_[?_]").then(|| container.element().cloned()).flatten()
}

fn instantiate(kind: &Type, variables: &[Type; 2]) -> Type {
    let inner = |kind: &Type| Arc::new(instantiate(kind, variables));
    match kind {
        Type::Variable(index) => variables.get(*index).cloned().unwrap_or(Type::Dyn),
        Type::List(element) => Type::List(inner(element)),
        Type::Map(key, value) => Type::Map(inner(key), inner(value)),
        Type::Optional(element) => Type::Optional(inner(element)),
        other => other.clone(),
    }
}

/// Replaces unresolved type variables with `dyn`.
fn unresolved_to_dyn(kind: &mut Type) {
    match kind {
        Type::Variable(_) => *kind = Type::Dyn,
        Type::List(element) | Type::Optional(element) => unresolved_to_dyn(Arc::make_mut(element)),
        Type::Map(key, value) => {
            unresolved_to_dyn(Arc::make_mut(key));
            unresolved_to_dyn(Arc::make_mut(value));
        }
        _ => {}
    }
}

fn type_of_literal(literal: &Literal) -> Type {
    match literal {
        Literal::Null => Type::Null,
        Literal::Bool(_) => Type::Bool,
        Literal::Int(_) => Type::Int,
        Literal::Uint(_) => Type::Uint,
        Literal::Double(_) => Type::Double,
        Literal::String(_) => Type::String,
        Literal::Bytes(_) => Type::Bytes,
    }
}

/// Returns the type that a type name refers to.
fn type_named(name: &str) -> Option<&'static str> {
    const NAMES: [&str; 13] = [
        "bool",
        "int",
        "uint",
        "double",
        "string",
        "bytes",
        "list",
        "map",
        "null_type",
        "type",
        "google.protobuf.Timestamp",
        "google.protobuf.Duration",
        "optional_type",
    ];
    // Of the library types, only the two `net` types (IP and CIDR) can be referred to by name in an expression.
    let libraries = functions::LIBRARY_TYPES.iter().map(|(_, name)| name).filter(|name| name.starts_with("net."));
    NAMES.iter().chain(libraries).find(|known| **known == name).copied()
}

/// Returns a selection as a qualified name such as `a.b.c`, if it is one.
fn qualified(select: &Select) -> Option<String> {
    if select.is_test || select.is_optional {
        return None;
    }
    let before = match &select.operand.node {
        Node::Ident(name) => name.clone(),
        Node::Select(inner) => qualified(inner)?,
        _ => return None,
    };
    Some(format!("{before}.{}", select.field))
}
