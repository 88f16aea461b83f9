//! Estimates the maximum cost of an expression from the size limits in the schema.
//!
//! This follows cel-go's estimator exactly, including its quirks, because Kubernetes accepts or rejects a rule based on
//! the result.

use std::sync::Arc;

use crate::ast::{Literal, MacroKind};
use crate::costs::{Arg, NEW_LIST, call_cost};
use crate::range::Range;
use crate::typed::{Checked, Typed};
use crate::types::{Declaration, Shape, Type};

/// The base costs of a new map, and of a new object of a named type.
const NEW_MAP: Range = Range::of(30);
const NEW_OBJECT: Range = Range::of(40);
const ONE: Range = Range::of(1);
const ZERO: Range = Range::of(0);

/// Returns the maximum cost of an expression. `root` is the declaration of the variable `self`.
pub fn max_cost(expr: &Checked, root: &Arc<Declaration>) -> u64 {
    Estimator { root, locals: Vec::new() }.estimate(expr).cost.max
}

/// The part of the schema that an expression refers to.
#[derive(Clone)]
enum SchemaPath<'a> {
    /// The expression does not refer to schema data.
    None,
    /// The expression refers to data without a declaration.
    Unknown,
    At(&'a Declaration),
}

/// The sizes of the keys and values of a list or map that an expression builds.
#[derive(Clone, Copy)]
struct EntrySize {
    key: Range,
    value: Range,
}

struct Estimate<'a> {
    cost: Range,
    path: SchemaPath<'a>,
    size: Option<Range>,
    entry: Option<EntrySize>,
}

impl Estimate<'_> {
    fn with_cost(cost: Range) -> Self {
        Self { cost, path: SchemaPath::None, size: None, entry: None }
    }
}

struct Local<'a> {
    name: &'a str,
    path: SchemaPath<'a>,
    size: Option<Range>,
    /// The entry sizes of a value bound with `cel.bind`.
    entry: Option<EntrySize>,
}

struct Estimator<'a> {
    root: &'a Declaration,
    locals: Vec<Local<'a>>,
}

/// The declaration of a map key.
static KEY: Declaration = Declaration { shape: Shape::String, most: 0, least_bytes: 2 };

impl<'a> Estimator<'a> {
    /// Follows one field or element `step` from `path`. If the expression has no path, the result is the root and the
    /// step is ignored. This matches cel-go, which takes the first path element for the variable's name and drops it.
    fn descend(
        &self,
        path: &SchemaPath<'a>,
        step: impl FnOnce(&'a Declaration) -> Option<&'a Declaration>,
    ) -> SchemaPath<'a> {
        match path {
            SchemaPath::None => SchemaPath::At(self.root),
            SchemaPath::Unknown => SchemaPath::Unknown,
            SchemaPath::At(declaration) => step(declaration).map_or(SchemaPath::Unknown, SchemaPath::At),
        }
    }

    fn estimate(&mut self, expr: &'a Checked) -> Estimate<'a> {
        let mut found = match &expr.node {
            Typed::Literal(literal) => {
                Estimate { size: Some(Range::of(literal_size(literal))), ..Estimate::with_cost(ZERO) }
            }
            // cel-go treats a type name as a variable.
            Typed::TypeName(_) => Estimate { path: SchemaPath::At(self.root), ..Estimate::with_cost(ONE) },
            Typed::Ident(name) => self.ident(name),
            Typed::Has { operand, .. } => Estimate::with_cost(self.estimate(operand).cost),
            Typed::Select { operand, field, is_optional } => self.select(operand, field, *is_optional),
            Typed::Constant { original: target, .. } => return self.estimate(target),
            Typed::Call { .. } => self.call(expr),
            Typed::List(elements) => self.list(elements),
            Typed::Map(entries) => self.map(entries, if let Type::Map(..) = expr.kind { NEW_MAP } else { NEW_OBJECT }),
            Typed::Macro { .. } => self.macro_call(expr),
        };
        if found.size.is_none() {
            found.size = match &found.path {
                SchemaPath::At(declaration) => Some(Range::up_to(declaration.most)),
                _ if expr.kind.is_scalar() => Some(ONE),
                _ => self.local_size(expr),
            };
        }
        found
    }

    fn local_size(&self, expr: &Checked) -> Option<Range> {
        let Typed::Ident(name) = &expr.node else { return None };
        self.locals.iter().rev().find(|local| local.name == name)?.size
    }

    fn ident(&self, name: &str) -> Estimate<'a> {
        let local = self.locals.iter().rev().find(|local| local.name == name);
        let path = local.map_or(SchemaPath::At(self.root), |local| local.path.clone());
        Estimate { path, entry: local.and_then(|local| local.entry), ..Estimate::with_cost(ONE) }
    }

    fn select(&mut self, operand: &'a Checked, field: &str, is_optional: bool) -> Estimate<'a> {
        let target = self.estimate(operand);
        if is_optional {
            return Estimate::with_cost(target.cost.plus(ONE));
        }
        let step = if matches!(operand.kind, Type::Map(..) | Type::Object(_)) { ONE } else { ZERO };
        let path = self.descend(&target.path, |declaration| match &declaration.shape {
            Shape::Object(fields) => fields.get(field).map(|field| field.declaration.as_ref()),
            _ => None,
        });
        Estimate { path, ..Estimate::with_cost(target.cost.plus(step)) }
    }

    fn call(&mut self, expr: &'a Checked) -> Estimate<'a> {
        let Typed::Call { function, overloads, args, .. } = &expr.node else { return Estimate::with_cost(ZERO) };
        let found: Vec<Estimate<'a>> = args.iter().map(|arg| self.estimate(arg)).collect();
        let all = found.iter().map(|arg| arg.cost).fold(ZERO, Range::plus);
        let first = found.first();
        match (function.as_str(), found.as_slice()) {
            ("_&&_" | "_||_", _) => {
                return Estimate::with_cost(Range { min: first.map_or(0, |first| first.cost.min), max: all.max });
            }
            ("_?_:_", [condition, one, other]) => return conditional(condition, one, other),
            ("dyn", [target]) => {
                return Estimate {
                    size: target.size,
                    entry: target.entry,
                    ..Estimate::with_cost(target.cost.plus(ONE))
                };
            }
            _ => {}
        }
        let sizes: Vec<Arg> = args.iter().zip(&found).map(|(arg, found)| self.arg(arg, found)).collect();
        let mut cost = None;
        let mut size = None;
        for overload in overloads {
            let overload_cost = call_cost(function, overload.text, &sizes);
            cost = Some(cost.map_or(overload_cost.cost, |before: Range| before.union(overload_cost.cost)));
            size = match (size, overload_cost.size) {
                (Some(one), Some(other)) => Some(Range::union(one, other)),
                (one, other) => one.or(other),
            };
        }
        let mut result = Estimate { size, ..Estimate::with_cost(all.plus(cost.unwrap_or(ONE))) };
        match (function.as_str(), found.as_slice()) {
            ("_[_]", [target, ..]) => {
                result.size = target.entry.map(|entry| entry.value);
                result.path = self.descend(&target.path, element);
            }
            ("_+_", [one, other]) => result.entry = merge_entries(one.entry, other.entry),
            _ => {}
        }
        result
    }

    fn arg(&self, arg: &Checked, found: &Estimate<'a>) -> Arg {
        let is_text = |kind: &Type| matches!(kind, Type::String | Type::Bytes);
        let element_size = match &arg.kind {
            Type::List(element_type) if is_text(element_type) => Some(match &found.path {
                SchemaPath::None => Range::UNKNOWN,
                path => match self.descend(path, element) {
                    SchemaPath::At(declaration) => Range::up_to(declaration.most),
                    _ => Range::UNKNOWN,
                },
            }),
            _ => None,
        };
        let literal = match &arg.node {
            Typed::Literal(Literal::Int(value)) => Some(u64::try_from(*value).unwrap_or(0)),
            _ => None,
        };
        Arg {
            size: found.size.unwrap_or(Range::UNKNOWN),
            element: element_size,
            is_collection: matches!(arg.kind, Type::List(_) | Type::Map(..)),
            library: if let Type::Library(name) = arg.kind { Some(name) } else { None },
            literal,
        }
    }

    fn list(&mut self, elements: &'a [(Checked, bool)]) -> Estimate<'a> {
        let mut cost = NEW_LIST;
        let mut value = None;
        for (element, _) in elements {
            let found = self.estimate(element);
            cost = cost.plus(found.cost);
            value = widen(value, found.size);
        }
        let entry = EntrySize { key: ONE, value: value.unwrap_or(ZERO) };
        Estimate { size: Some(Range::of(count(elements.len()))), entry: Some(entry), ..Estimate::with_cost(cost) }
    }

    fn map(&mut self, entries: &'a [(Checked, Checked, bool)], base: Range) -> Estimate<'a> {
        let mut cost = base;
        let mut keys = None;
        let mut values = None;
        for (key, value, _) in entries {
            let key = self.estimate(key);
            let value = self.estimate(value);
            cost = cost.plus(key.cost).plus(value.cost);
            keys = widen(keys, key.size);
            values = widen(values, value.size);
        }
        let entry = EntrySize { key: keys.unwrap_or(ZERO), value: values.unwrap_or(ZERO) };
        Estimate { size: Some(Range::of(count(entries.len()))), entry: Some(entry), ..Estimate::with_cost(cost) }
    }

    fn macro_call(&mut self, expr: &'a Checked) -> Estimate<'a> {
        let Typed::Macro { kind, range, variables, filter, body } = &expr.node else {
            return Estimate::with_cost(ZERO);
        };
        let target = self.estimate(range);
        match (kind, variables.as_slice()) {
            (MacroKind::OptMap | MacroKind::OptFlatMap, _) => return self.optional(*kind, target, variables, body),
            (MacroKind::Bind, [name]) => return self.bind(target, name, body),
            (MacroKind::SortBy, _) => return self.sort_by(range, &target, variables, body),
            _ => {}
        }
        let before = self.locals.len();
        self.declare(range, &target, variables);
        let element = self.locals.last().and_then(|element| size_of_element(range, element));
        let body = self.estimate(body);
        let filter = filter.as_deref().map(|filter| self.estimate(filter).cost);
        self.locals.truncate(before);
        let iterations = target.size.unwrap_or(Range::UNKNOWN);
        let loop_costs = LoopCosts::new(*kind, body.cost, filter);
        let cost = target.cost.plus(loop_costs.start).plus(iterations.times(loop_costs.each)).plus(loop_costs.end);
        let makes_list = matches!(kind, MacroKind::Map | MacroKind::Filter);
        let value = if *kind == MacroKind::Filter { element } else { body.size };
        let entry = EntrySize { key: ONE, value: Range::up_to(value.unwrap_or(Range::UNKNOWN).max) };
        let is_collection = makes_list || matches!(kind, MacroKind::TransformMap | MacroKind::TransformMapEntry);
        Estimate {
            size: Some(if is_collection { iterations } else { ONE }),
            entry: makes_list.then_some(entry),
            ..Estimate::with_cost(cost)
        }
    }

    fn declare(&mut self, range: &Checked, target: &Estimate<'a>, variables: &'a [String]) {
        let is_list = matches!(range.kind, Type::List(_));
        let key = |declaration: &'a Declaration| match declaration.shape {
            Shape::Map(_) => Some(&KEY),
            _ => None,
        };
        let keys = (self.descend(&target.path, key), target.entry.map(|entry| entry.key));
        let values = (self.descend(&target.path, element), target.entry.map(|entry| entry.value));
        let paths = match (variables.len(), is_list) {
            (1, true) => vec![values],
            (1, false) => vec![keys],
            _ => vec![keys, values],
        };
        self.locals.extend(variables.iter().zip(paths).map(|(name, (path, size))| Local {
            name,
            path,
            size,
            entry: None,
        }));
    }

    /// Estimates `cel.bind`. cel-go expands the macro to a comprehension over an empty list, and also charges for
    /// creating that list.
    fn bind(&mut self, target: Estimate<'a>, name: &'a str, body: &'a Checked) -> Estimate<'a> {
        self.locals.push(Local { name, path: target.path, size: target.size, entry: target.entry });
        let body = self.estimate(body);
        self.locals.pop();
        Estimate {
            size: body.size,
            entry: body.entry,
            ..Estimate::with_cost(NEW_LIST.plus(target.cost).plus(body.cost))
        }
    }

    /// Estimates `x.sortBy(v, e)`, which expands to `cel.bind(y, x, y.@sortByAssociatedKeys(y.map(v, e)))`.
    fn sort_by(
        &mut self,
        range: &'a Checked,
        target: &Estimate<'a>,
        variables: &'a [String],
        key: &'a Checked,
    ) -> Estimate<'a> {
        let before = self.locals.len();
        self.declare(range, target, variables);
        let keys = self.estimate(key);
        self.locals.truncate(before);
        let size = target.size.unwrap_or(Range::UNKNOWN);
        let loop_costs = LoopCosts::new(MacroKind::Map, keys.cost, None);
        let map = ONE.plus(loop_costs.start).plus(size.times(loop_costs.each)).plus(loop_costs.end);
        let sorting = |element| {
            let list = Arg { size, element, is_collection: true, library: None, literal: None };
            call_cost("@sortByAssociatedKeys", "", &[list])
        };
        let plain = sorting(None);
        let text = sorting(Some(Range::UNKNOWN));
        let sort_cost = match key.kind {
            Type::String | Type::Bytes => text.cost,
            _ if key.kind.is_dyn() => plain.cost.union(text.cost),
            _ => plain.cost,
        };
        Estimate {
            size: plain.size,
            ..Estimate::with_cost(NEW_LIST.plus(target.cost).plus(ONE).plus(map).plus(sort_cost))
        }
    }

    /// Estimates `x.optMap(v, e)`, which expands to `x.hasValue() ? optional.of(e with v = x.value()) :
    /// optional.none()`.
    fn optional(
        &mut self,
        kind: MacroKind,
        target: Estimate<'a>,
        variables: &'a [String],
        body: &'a Checked,
    ) -> Estimate<'a> {
        let local = variables.first().map(|name| Local { name, path: SchemaPath::None, size: None, entry: None });
        let before = self.locals.len();
        self.locals.extend(local);
        let body = self.estimate(body).cost;
        self.locals.truncate(before);
        let value = target.cost.plus(ONE);
        let wrapped = if kind == MacroKind::OptMap { ONE } else { ZERO };
        Estimate::with_cost(value.plus(NEW_LIST.plus(value).plus(body).plus(wrapped).union(ONE)))
    }
}

/// Returns the size of an element of a list, or of a key of a map.
fn size_of_element(range: &Checked, element: &Local<'_>) -> Option<Range> {
    match (&element.path, &range.kind) {
        (SchemaPath::At(declaration), _) => Some(Range::up_to(declaration.most)),
        (_, Type::List(kind) | Type::Map(kind, _)) if kind.is_scalar() => Some(ONE),
        _ => element.size,
    }
}

/// The costs of a comprehension: its initialization, each iteration, and its result.
struct LoopCosts {
    start: Range,
    each: Range,
    end: Range,
}

impl LoopCosts {
    /// Returns the costs of the comprehension that a macro expands to.
    fn new(kind: MacroKind, body: Range, filter: Option<Range>) -> Self {
        let filtered = |step: Range| filter.map_or(step, |filter| filter.plus(step.union(ONE)));
        let (start, each, end) = match kind {
            MacroKind::All => (ZERO, Range { min: 3, max: body.max.saturating_add(3) }, ONE),
            MacroKind::Exists => (ZERO, Range { min: 4, max: body.max.saturating_add(4) }, ONE),
            MacroKind::ExistsOne => (ZERO, body.plus(Range { min: 1, max: 2 }), Range::of(2)),
            MacroKind::Map => (NEW_LIST, filtered(body.plus(Range::of(12))), ONE),
            MacroKind::Filter => (NEW_LIST, body.plus(Range { min: 1, max: 13 }), ONE),
            MacroKind::TransformMap => (NEW_MAP, filtered(body.plus(Range::of(3))), ONE),
            _ => (NEW_MAP, filtered(body.plus(Range::of(2))), ONE),
        };
        Self { start, each, end }
    }
}

fn conditional<'a>(condition: &Estimate<'a>, one: &Estimate<'a>, other: &Estimate<'a>) -> Estimate<'a> {
    let size = |branch: &Estimate<'a>| branch.size.unwrap_or(Range::UNKNOWN);
    Estimate {
        size: Some(size(one).union(size(other))),
        entry: merge_entries(one.entry, other.entry),
        ..Estimate::with_cost(condition.cost.plus(one.cost.union(other.cost)))
    }
}

fn merge_entries(one: Option<EntrySize>, other: Option<EntrySize>) -> Option<EntrySize> {
    let (one, other) = one.zip(other)?;
    Some(EntrySize { key: one.key.union(other.key), value: one.value.union(other.value) })
}

fn element(declaration: &Declaration) -> Option<&Declaration> {
    declaration.element().map(AsRef::as_ref)
}

fn widen(before: Option<Range>, size: Option<Range>) -> Option<Range> {
    let size = size.unwrap_or(Range::UNKNOWN);
    Some(before.map_or(size, |before| before.union(size)))
}

fn count(length: usize) -> u64 {
    u64::try_from(length).unwrap_or(u64::MAX)
}

fn literal_size(literal: &Literal) -> u64 {
    match literal {
        Literal::String(text) => count(text.chars().count()),
        Literal::Bytes(bytes) => count(bytes.len()),
        _ => 1,
    }
}
