//! Type-checks macros: comprehensions over lists and maps, and operations on optional values.

use std::sync::Arc;

use crate::ast::{Expr, Macro, MacroKind, Node};
use crate::check::Checker;
use crate::typed::{Checked, Typed};
use crate::types::{Declaration, Type};
use crate::variable::Variable;

impl Checker {
    pub(super) fn macro_call(&mut self, at: usize, call: Macro) -> Checked {
        let Macro { kind, range, variables, filter, body } = call;
        let range = self.expr(range);
        let types = self.variable_types(&range, kind, variables.len());
        let before = self.scope.len();
        for (name, (kind, declaration)) in variables.iter().zip(types) {
            self.scope.push(Variable { name: name.clone(), kind, declaration });
        }
        let filter = filter.map(|filter| self.condition(filter));
        let is_condition =
            matches!(kind, MacroKind::All | MacroKind::Exists | MacroKind::ExistsOne | MacroKind::Filter);
        let body = if is_condition { self.condition(body) } else { self.expr(body) };
        self.scope.truncate(before);
        let result = self.macro_type(at, kind, &range, &body);
        let declaration = if kind == MacroKind::Filter { range.declaration.clone() } else { None };
        let node = Typed::Macro {
            kind,
            range: Box::new(range),
            variables,
            filter: filter.map(Box::new),
            body: Box::new(body),
        };
        Checked { at, kind: result, declaration, node }
    }

    /// Returns whether a call of `bind` on `target` is the `cel.bind` macro.
    pub(super) fn is_bindings(&self, target: Option<&Expr>) -> bool {
        let is_cel_namespace = matches!(target, Some(Expr { node: Node::Ident(name), .. }) if name == "cel");
        is_cel_namespace && self.scope.iter().any(Variable::is_bindings)
    }

    /// Checks `cel.bind(name, value, body)`.
    pub(super) fn bind(&mut self, at: usize, args: Vec<Expr>) -> Checked {
        let Ok([Expr { at: name_at, node: name, .. }, value, body]) = <[Expr; 3]>::try_from(args) else {
            return Checked::error(at);
        };
        let Node::Ident(name) = name else {
            self.report(name_at, "cel.bind() variable names must be simple identifiers".to_owned());
            return Checked::error(at);
        };
        let value = self.expr(value);
        let kind = value.kind.clone();
        let declaration = value.declaration.clone();
        self.scope.push(Variable { name: name.clone(), kind, declaration });
        let body = self.expr(body);
        self.scope.pop();
        let kind = body.kind.clone();
        let declaration = body.declaration.clone();
        let node = Typed::Macro {
            kind: MacroKind::Bind,
            range: Box::new(value),
            variables: vec![name],
            filter: None,
            body: Box::new(body),
        };
        Checked { at, kind, declaration, node }
    }

    fn condition(&mut self, expr: Expr) -> Checked {
        let checked = self.expr(expr);
        if !self.assign(&[(checked.kind.clone(), Type::Bool)]) {
            let kind = self.substitute(&checked.kind);
            self.report(checked.at, format!("expected type 'bool' but found '{kind}'"));
        }
        checked
    }

    fn variable_types(
        &mut self,
        range: &Checked,
        kind: MacroKind,
        variables: usize,
    ) -> Vec<(Type, Option<Arc<Declaration>>)> {
        let found = self.substitute(&range.kind);
        let inner = range.declaration.as_ref().and_then(|element| element.element().cloned());
        if matches!(kind, MacroKind::OptMap | MacroKind::OptFlatMap) {
            return match found {
                Type::Optional(element) => vec![((*element).clone(), range.declaration.clone())],
                other if other.is_dyn() => vec![(Type::Dyn, None)],
                other => {
                    let name = if kind == MacroKind::OptMap { "optMap" } else { "optFlatMap" };
                    self.report(range.at, format!("found no matching overload for '{name}' applied to '{other}.()'"));
                    vec![(Type::Error, None)]
                }
            };
        }
        let is_pair = variables == 2;
        match found {
            Type::List(element) if is_pair => vec![(Type::Int, None), ((*element).clone(), inner)],
            Type::List(element) => vec![((*element).clone(), inner)],
            Type::Map(key, value) if is_pair => vec![((*key).clone(), None), ((*value).clone(), inner)],
            Type::Map(key, _) => vec![((*key).clone(), None)],
            Type::Variable(_) | Type::Dyn | Type::Error => {
                self.assign(&[(Type::Dyn, found)]);
                vec![(Type::Dyn, None); variables]
            }
            other => {
                self.report(
                    range.at,
                    format!(
                        "expression of type '{other}' cannot be range of a comprehension (must be list, map, or \
                         dynamic)"
                    ),
                );
                vec![(Type::Error, None); variables]
            }
        }
    }

    fn macro_type(&mut self, at: usize, kind: MacroKind, range: &Checked, body: &Checked) -> Type {
        let body_type = self.substitute(&body.kind);
        match kind {
            MacroKind::All | MacroKind::Exists | MacroKind::ExistsOne => Type::Bool,
            MacroKind::Map => Type::list(body_type),
            MacroKind::Filter => match self.substitute(&range.kind) {
                Type::Map(key, _) => Type::List(key),
                list @ Type::List(_) => list,
                _ => Type::list(Type::Dyn),
            },
            MacroKind::TransformMap => match self.substitute(&range.kind) {
                Type::Map(key, _) => Type::map((*key).clone(), body_type),
                Type::List(_) => Type::map(Type::Int, body_type),
                _ => Type::map(Type::Dyn, body_type),
            },
            MacroKind::TransformMapEntry => match body_type {
                map @ Type::Map(..) => map,
                other if other.is_dyn() => Type::map(Type::Dyn, Type::Dyn),
                other => {
                    self.report(
                        at,
                        format!(
                            "found no matching overload for 'cel.@mapInsert' applied to '(map(_var0, _var1), \
                                 {other})'"
                        ),
                    );
                    Type::Error
                }
            },
            MacroKind::SortBy => self.sorted_type(at, range, &body_type),
            MacroKind::Bind => body_type,
            MacroKind::OptMap => Type::optional(body_type),
            MacroKind::OptFlatMap => match body_type {
                kind @ Type::Optional(_) => kind,
                other if other.is_dyn() => Type::Dyn,
                other => {
                    self.report(
                        at,
                        format!(
                            "found no matching overload for '_?_:_' applied to '(bool, {other}, optional_type(_var0))'"
                        ),
                    );
                    Type::Error
                }
            },
        }
    }

    /// Returns the result type of `sortBy` with keys of type `key`.
    fn sorted_type(&mut self, at: usize, range: &Checked, key: &Type) -> Type {
        let found = self.substitute(&range.kind);
        if !key.is_dyn() && !key.is_ordered() || !found.is_dyn() && !matches!(found, Type::List(_)) {
            let [target, key] = [&found, key].map(|kind| self.display_type(kind));
            let applied = format!("{target}.(list({key}))");
            self.report(at, format!("found no matching overload for '@sortByAssociatedKeys' applied to '{applied}'"));
            return Type::Error;
        }
        if found.is_dyn() { Type::list(Type::Dyn) } else { found }
    }
}
