//! Estimates the maximum cost of an expression from the size limits in the schema.
//!
//! This follows cel-go's estimator exactly, including its quirks, because Kubernetes accepts or rejects a rule based on
//! the result.

use std::sync::Arc;

use crate::cel::ast::{Literal, MacroKind};
use crate::cel::prices::{Arg, NEW_LIST, price};
use crate::cel::range::Range;
use crate::cel::typed::{Checked, Typed};
use crate::cel::types::{Declaration, Shape, Type};

/// The base costs of a new map, and of a new object of a named type.
const NEW_MAP: Range = Range::of(30);
const NEW_OBJECT: Range = Range::of(40);
const ONE: Range = Range::of(1);
const NOTHING: Range = Range::of(0);

/// Returns the maximum cost of an expression. `root` is the declaration of the variable `self`.
pub fn most(expr: &Checked, root: &Arc<Declaration>) -> u64 {
    Estimator { root, locals: Vec::new() }.estimate(expr).cost.most
}

/// The part of the schema that an expression refers to.
#[derive(Clone)]
enum Place<'a> {
    /// The expression does not refer to schema data.
    None,
    /// The expression refers to data without a declaration.
    Unknown,
    At(&'a Declaration),
}

/// The sizes of the keys and values of a list or map that an expression builds.
#[derive(Clone, Copy)]
struct Entry {
    key: Range,
    value: Range,
}

struct Estimate<'a> {
    cost: Range,
    place: Place<'a>,
    size: Option<Range>,
    entry: Option<Entry>,
}

impl Estimate<'_> {
    fn of(cost: Range) -> Self {
        Self { cost, place: Place::None, size: None, entry: None }
    }
}

struct Local<'a> {
    name: &'a str,
    place: Place<'a>,
    size: Option<Range>,
    /// The entry sizes of a value bound with `cel.bind`.
    entry: Option<Entry>,
}

struct Estimator<'a> {
    root: &'a Declaration,
    locals: Vec<Local<'a>>,
}

/// The declaration of a map key.
static KEY: Declaration = Declaration { shape: Shape::String, most: 0, least_bytes: 2 };

impl<'a> Estimator<'a> {
    /// Follows one step from `path`. A step from an expression without a path starts at the root, because cel-go drops
    /// the first path element.
    fn beyond(&self, place: &Place<'a>, step: impl FnOnce(&'a Declaration) -> Option<&'a Declaration>) -> Place<'a> {
        match place {
            Place::None => Place::At(self.root),
            Place::Unknown => Place::Unknown,
            Place::At(declaration) => step(declaration).map_or(Place::Unknown, Place::At),
        }
    }

    fn estimate(&mut self, expr: &'a Checked) -> Estimate<'a> {
        let mut found = match &expr.node {
            Typed::Literal(literal) => Estimate { size: Some(Range::of(size_of(literal))), ..Estimate::of(NOTHING) },
            // cel-go treats a type name as a variable.
            Typed::TypeName(_) => Estimate { place: Place::At(self.root), ..Estimate::of(ONE) },
            Typed::Ident(name) => self.ident(name),
            Typed::Has { operand, .. } => Estimate::of(self.estimate(operand).cost),
            Typed::Select { operand, field, is_optional } => self.select(operand, field, *is_optional),
            Typed::Constant { of, .. } => return self.estimate(of),
            Typed::Call { .. } => self.call(expr),
            Typed::List(elements) => self.list(elements),
            Typed::Map(entries) => self.map(entries, if let Type::Map(..) = expr.kind { NEW_MAP } else { NEW_OBJECT }),
            Typed::Macro { .. } => self.macro_call(expr),
        };
        if found.size.is_none() {
            found.size = match &found.place {
                Place::At(declaration) => Some(Range::up_to(declaration.most)),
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
        let place = local.map_or(Place::At(self.root), |local| local.place.clone());
        Estimate { place, entry: local.and_then(|local| local.entry), ..Estimate::of(ONE) }
    }

    fn select(&mut self, operand: &'a Checked, field: &str, is_optional: bool) -> Estimate<'a> {
        let of = self.estimate(operand);
        if is_optional {
            return Estimate::of(of.cost.plus(ONE));
        }
        let step = if matches!(operand.kind, Type::Map(..) | Type::Object(_)) { ONE } else { NOTHING };
        let place = self.beyond(&of.place, |declaration| match &declaration.shape {
            Shape::Object(fields) => fields.get(field).map(|field| field.declaration.as_ref()),
            _ => None,
        });
        Estimate { place, ..Estimate::of(of.cost.plus(step)) }
    }

    fn call(&mut self, expr: &'a Checked) -> Estimate<'a> {
        let Typed::Call { function, overloads, args, .. } = &expr.node else { return Estimate::of(NOTHING) };
        let found: Vec<Estimate<'a>> = args.iter().map(|arg| self.estimate(arg)).collect();
        let all = found.iter().map(|arg| arg.cost).fold(NOTHING, Range::plus);
        let first = found.first();
        match (function.as_str(), found.as_slice()) {
            ("_&&_" | "_||_", _) => {
                return Estimate::of(Range { least: first.map_or(0, |first| first.cost.least), most: all.most });
            }
            ("_?_:_", [condition, one, other]) => return conditional(condition, one, other),
            ("dyn", [of]) => {
                return Estimate { size: of.size, entry: of.entry, ..Estimate::of(of.cost.plus(ONE)) };
            }
            _ => {}
        }
        let sizes: Vec<Arg> = args.iter().zip(&found).map(|(arg, found)| self.arg(arg, found)).collect();
        let (mut cost, mut size) = (None, None);
        for overload in overloads {
            let price = price(function, overload.text, &sizes);
            cost = Some(cost.map_or(price.cost, |before: Range| before.or(price.cost)));
            size = match (size, price.size) {
                (Some(one), Some(other)) => Some(Range::or(one, other)),
                (one, other) => one.or(other),
            };
        }
        let mut result = Estimate { size, ..Estimate::of(all.plus(cost.unwrap_or(ONE))) };
        match (function.as_str(), found.as_slice()) {
            ("_[_]", [of, ..]) => {
                result.size = of.entry.map(|entry| entry.value);
                result.place = self.beyond(&of.place, element);
            }
            ("_+_", [one, other]) => result.entry = both(one.entry, other.entry),
            _ => {}
        }
        result
    }

    fn arg(&self, arg: &Checked, found: &Estimate<'a>) -> Arg {
        let is_text = |kind: &Type| matches!(kind, Type::String | Type::Bytes);
        let element_size = match &arg.kind {
            Type::List(of) if is_text(of) => Some(match &found.place {
                Place::None => Range::UNKNOWN,
                place => match self.beyond(place, element) {
                    Place::At(declaration) => Range::up_to(declaration.most),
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
        let (mut cost, mut value) = (NEW_LIST, None);
        for (element, _) in elements {
            let found = self.estimate(element);
            cost = cost.plus(found.cost);
            value = widened(value, found.size);
        }
        let entry = Entry { key: ONE, value: value.unwrap_or(NOTHING) };
        Estimate { size: Some(Range::of(count(elements.len()))), entry: Some(entry), ..Estimate::of(cost) }
    }

    fn map(&mut self, entries: &'a [(Checked, Checked, bool)], base: Range) -> Estimate<'a> {
        let (mut cost, mut keys, mut values) = (base, None, None);
        for (key, value, _) in entries {
            let (key, value) = (self.estimate(key), self.estimate(value));
            cost = cost.plus(key.cost).plus(value.cost);
            keys = widened(keys, key.size);
            values = widened(values, value.size);
        }
        let entry = Entry { key: keys.unwrap_or(NOTHING), value: values.unwrap_or(NOTHING) };
        Estimate { size: Some(Range::of(count(entries.len()))), entry: Some(entry), ..Estimate::of(cost) }
    }

    fn macro_call(&mut self, expr: &'a Checked) -> Estimate<'a> {
        let Typed::Macro { kind, range, variables, filter, body } = &expr.node else { return Estimate::of(NOTHING) };
        let of = self.estimate(range);
        match (kind, variables.as_slice()) {
            (MacroKind::OptMap | MacroKind::OptFlatMap, _) => return self.optional(*kind, of, variables, body),
            (MacroKind::Bind, [name]) => return self.bind(of, name, body),
            (MacroKind::SortBy, _) => return self.sorted(range, &of, variables, body),
            _ => {}
        }
        let before = self.locals.len();
        self.declare(range, &of, variables);
        let element = self.locals.last().and_then(|element| size_of_element(range, element));
        let body = self.estimate(body);
        let filter = filter.as_deref().map(|filter| self.estimate(filter).cost);
        self.locals.truncate(before);
        let rounds = of.size.unwrap_or(Range::UNKNOWN);
        let steps = Steps::of(*kind, body.cost, filter);
        let cost = of.cost.plus(steps.start).plus(rounds.times(steps.each)).plus(steps.end);
        let makes_list = matches!(kind, MacroKind::Map | MacroKind::Filter);
        let value = if *kind == MacroKind::Filter { element } else { body.size };
        let entry = Entry { key: ONE, value: Range::up_to(value.unwrap_or(Range::UNKNOWN).most) };
        let is_collection = makes_list || matches!(kind, MacroKind::TransformMap | MacroKind::TransformMapEntry);
        Estimate {
            size: Some(if is_collection { rounds } else { ONE }),
            entry: makes_list.then_some(entry),
            ..Estimate::of(cost)
        }
    }

    fn declare(&mut self, range: &Checked, of: &Estimate<'a>, variables: &'a [String]) {
        let is_list = matches!(range.kind, Type::List(_));
        let key = |declaration: &'a Declaration| match declaration.shape {
            Shape::Map(_) => Some(&KEY),
            _ => None,
        };
        let keys = (self.beyond(&of.place, key), of.entry.map(|entry| entry.key));
        let values = (self.beyond(&of.place, element), of.entry.map(|entry| entry.value));
        let places = match (variables.len(), is_list) {
            (1, true) => vec![values],
            (1, false) => vec![keys],
            _ => vec![keys, values],
        };
        self.locals.extend(variables.iter().zip(places).map(|(name, (place, size))| Local {
            name,
            place,
            size,
            entry: None,
        }));
    }

    /// Estimates `cel.bind`. cel-go expands it to a comprehension over an empty list, and charges for that list too.
    fn bind(&mut self, of: Estimate<'a>, name: &'a str, body: &'a Checked) -> Estimate<'a> {
        self.locals.push(Local { name, place: of.place, size: of.size, entry: of.entry });
        let body = self.estimate(body);
        self.locals.pop();
        Estimate { size: body.size, entry: body.entry, ..Estimate::of(NEW_LIST.plus(of.cost).plus(body.cost)) }
    }

    /// Estimates `x.sortBy(v, e)`, which expands to `cel.bind(y, x, y.@sortByAssociatedKeys(y.map(v, e)))`.
    fn sorted(
        &mut self,
        range: &'a Checked,
        of: &Estimate<'a>,
        variables: &'a [String],
        key: &'a Checked,
    ) -> Estimate<'a> {
        let before = self.locals.len();
        self.declare(range, of, variables);
        let keys = self.estimate(key);
        self.locals.truncate(before);
        let size = of.size.unwrap_or(Range::UNKNOWN);
        let steps = Steps::of(MacroKind::Map, keys.cost, None);
        let map = ONE.plus(steps.start).plus(size.times(steps.each)).plus(steps.end);
        let sorting = |element| {
            let list = Arg { size, element, is_collection: true, library: None, literal: None };
            price("@sortByAssociatedKeys", "", &[list])
        };
        let (plain, text) = (sorting(None), sorting(Some(Range::UNKNOWN)));
        let price = match key.kind {
            Type::String | Type::Bytes => text.cost,
            _ if key.kind.is_dyn() => plain.cost.or(text.cost),
            _ => plain.cost,
        };
        Estimate { size: plain.size, ..Estimate::of(NEW_LIST.plus(of.cost).plus(ONE).plus(map).plus(price)) }
    }

    /// Estimates `x.optMap(v, e)`, which expands to `x.hasValue() ? optional.of(e with v = x.value()) :
    /// optional.none()`.
    fn optional(
        &mut self,
        kind: MacroKind,
        of: Estimate<'a>,
        variables: &'a [String],
        body: &'a Checked,
    ) -> Estimate<'a> {
        let local = variables.first().map(|name| Local { name, place: Place::None, size: None, entry: None });
        let before = self.locals.len();
        self.locals.extend(local);
        let body = self.estimate(body).cost;
        self.locals.truncate(before);
        let value = of.cost.plus(ONE);
        let wrapped = if kind == MacroKind::OptMap { ONE } else { NOTHING };
        Estimate::of(value.plus(NEW_LIST.plus(value).plus(body).plus(wrapped).or(ONE)))
    }
}

/// Returns the size of an element of a list, or of a key of a map.
fn size_of_element(range: &Checked, element: &Local<'_>) -> Option<Range> {
    match (&element.place, &range.kind) {
        (Place::At(declaration), _) => Some(Range::up_to(declaration.most)),
        (_, Type::List(kind) | Type::Map(kind, _)) if kind.is_scalar() => Some(ONE),
        _ => element.size,
    }
}

/// The costs of a comprehension: its initialization, each iteration, and its result.
struct Steps {
    start: Range,
    each: Range,
    end: Range,
}

impl Steps {
    /// Returns the costs of the comprehension that a macro expands to.
    fn of(kind: MacroKind, body: Range, filter: Option<Range>) -> Self {
        let filtered = |step: Range| filter.map_or(step, |filter| filter.plus(step.or(ONE)));
        let (start, each, end) = match kind {
            MacroKind::All => (NOTHING, Range { least: 3, most: body.most.saturating_add(3) }, ONE),
            MacroKind::Exists => (NOTHING, Range { least: 4, most: body.most.saturating_add(4) }, ONE),
            MacroKind::ExistsOne => (NOTHING, body.plus(Range { least: 1, most: 2 }), Range::of(2)),
            MacroKind::Map => (NEW_LIST, filtered(body.plus(Range::of(12))), ONE),
            MacroKind::Filter => (NEW_LIST, body.plus(Range { least: 1, most: 13 }), ONE),
            MacroKind::TransformMap => (NEW_MAP, filtered(body.plus(Range::of(3))), ONE),
            _ => (NEW_MAP, filtered(body.plus(Range::of(2))), ONE),
        };
        Self { start, each, end }
    }
}

fn conditional<'a>(condition: &Estimate<'a>, one: &Estimate<'a>, other: &Estimate<'a>) -> Estimate<'a> {
    let size = |of: &Estimate<'a>| of.size.unwrap_or(Range::UNKNOWN);
    Estimate {
        size: Some(size(one).or(size(other))),
        entry: both(one.entry, other.entry),
        ..Estimate::of(condition.cost.plus(one.cost.or(other.cost)))
    }
}

fn both(one: Option<Entry>, other: Option<Entry>) -> Option<Entry> {
    let (one, other) = one.zip(other)?;
    Some(Entry { key: one.key.or(other.key), value: one.value.or(other.value) })
}

fn element(declaration: &Declaration) -> Option<&Declaration> {
    declaration.element().map(AsRef::as_ref)
}

fn widened(before: Option<Range>, size: Option<Range>) -> Option<Range> {
    let size = size.unwrap_or(Range::UNKNOWN);
    Some(before.map_or(size, |before| before.or(size)))
}

fn count(length: usize) -> u64 {
    u64::try_from(length).unwrap_or(u64::MAX)
}

fn size_of(literal: &Literal) -> u64 {
    match literal {
        Literal::String(text) => count(text.chars().count()),
        Literal::Bytes(bytes) => count(bytes.len()),
        _ => 1,
    }
}
