//! Evaluates attributes: identifiers, field selections, indexing, and conditionals that choose between attributes.
//!
//! Costs follow cel-go, which treats `a.b[c]` as one attribute with two qualifiers, `.b` and `[c]`. An attribute costs
//! 1, plus 1 for each qualifier. An attribute that is used as an index or as a conditional branch is charged only for
//! its qualifiers. A qualifier is free if it is skipped because an optional is empty.

use crate::eval::{Evaluator, Outcome, error};
use crate::functions::Overload;
use crate::typed::{Checked, Typed};
use crate::value::{Key, Value};
use crate::{NO_OVERLOAD, calls};

/// Returns whether a function is evaluated as part of an attribute.
pub fn is_attribute_call(function: &str) -> bool {
    matches!(function, "_[_]" | "_[?_]" | "_?_:_")
}

/// Returns the cost of an attribute, excluding its qualifiers.
fn base_cost(expr: &Checked) -> u64 {
    let mut target = expr;
    loop {
        target = match &target.node {
            // Kubernetes does not charge for a presence test.
            Typed::Has { .. } => return 0,
            Typed::Select { operand, .. } => operand.as_ref(),
            Typed::Call { function, args, .. } if is_attribute_call(function) => match args.as_slice() {
                [target, _] => target,
                _ => return 0,
            },
            _ => return 1,
        };
    }
}

impl<'a> Evaluator<'a, '_> {
    /// Evaluates an attribute.
    pub(super) fn eval_attribute(&mut self, expr: &'a Checked) -> Outcome {
        let found = self.resolve(expr);
        self.spend(base_cost(expr))?;
        found
    }

    /// Resolves an attribute and charges only for its qualifiers. Any other expression is evaluated normally.
    fn resolve(&mut self, expr: &'a Checked) -> Outcome {
        match &expr.node {
            Typed::Ident(name) => self.variable(name),
            Typed::Select { operand, field, is_optional } => {
                let target = self.resolve(operand)?;
                self.charge_qualifier(&target, *is_optional, select_field(&target, field, *is_optional))
            }
            Typed::Has { operand, field } => {
                let target = self.resolve(operand)?;
                self.spend(u64::from(!matches!(target, Value::Optional(None))))?;
                has(&target, field)
            }
            Typed::Call { function, overloads, args } => match (function.as_str(), args.as_slice()) {
                ("_?_:_", [condition, one, other]) => match self.eval(condition)? {
                    Value::Bool(holds) => self.resolve(if holds { one } else { other }),
                    _ => Err(error(NO_OVERLOAD)),
                },
                ("_[_]" | "_[?_]", [target, index]) => self.element(function, overloads, target, index),
                _ => self.eval(expr),
            },
            _ => self.eval(expr),
        }
    }

    fn element(
        &mut self,
        function: &str,
        overloads: &[&'static Overload],
        target: &'a Checked,
        index: &'a Checked,
    ) -> Outcome {
        let values = [self.resolve(target)?, self.resolve(index)?];
        let found = calls::select_overload(function, overloads, &values)
            .and_then(|overload| calls::invoke(function, overload, None, &values))
            .map_err(|problem| error(&problem));
        let [target, _] = &values;
        self.charge_qualifier(target, function == "_[?_]", found)
    }

    /// Charges for a qualifier, unless it is optional and yields no value.
    fn charge_qualifier(&mut self, target: &Value, is_optional: bool, found: Outcome) -> Outcome {
        let is_required = !is_optional && !matches!(target, Value::Optional(_));
        self.spend(u64::from(is_required || matches!(found, Ok(Value::Optional(Some(_))))))?;
        found
    }
}

fn select_field(target: &Value, field: &str, is_optional: bool) -> Outcome {
    match target {
        Value::Map(map) => match map.get(&Key::String(field.into())) {
            Some(value) if is_optional => Ok(Value::Optional(Some(value.clone().into()))),
            Some(value) => Ok(value.clone()),
            None if is_optional => Ok(Value::Optional(None)),
            None => Err(error(&format!("no such key: {field}"))),
        },
        Value::Optional(None) => Ok(Value::Optional(None)),
        Value::Optional(Some(inner)) => select_field(inner, field, true),
        _ => Err(error(NO_OVERLOAD)),
    }
}

fn has(target: &Value, field: &str) -> Outcome {
    match target {
        Value::Map(map) => Ok(Value::Bool(map.contains_key(&Key::String(field.into())))),
        Value::Optional(inner) => {
            Ok(Value::Bool(inner.as_ref().is_some_and(|inner| select_field(inner, field, false).is_ok())))
        }
        _ => Err(error(NO_OVERLOAD)),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::{Program, Value, Variable};

    /// `Observe` in cel-go's `runtimecost.go` charges 1 for an attribute and 1 for each qualifier. `evalWatchAttr`
    /// omits the first charge for an attribute that is used as an index or a branch.
    #[test]
    fn attribute_cost_counts_qualifiers() {
        let data = [("m", json!({"a": {"b": 1}})), ("l", json!([1, 2])), ("i", json!(1))];
        for (expression, cost) in [
            ("m.a.b", 3),
            ("m['a']", 2),
            ("m['a' + '']", 3),
            ("{'a': 1}.a", 2),
            ("l[i]", 2),
            ("l[m.a.b]", 4),
            ("has(m.a)", 1),
            ("has(m.a.b)", 2),
            ("true ? m : l", 0),
            ("(i > 0 ? l : m)[0]", 3),
            ("m.?a.b.hasValue()", 4),
            ("m.?c.d.hasValue()", 2),
            ("m.?c.orValue(l)", 2),
            ("m.?a.orValue(l[7])", 2),
        ] {
            let program = Program::compile(expression, data.iter().map(|(name, _)| Variable::any(name)).collect());
            let variables = data.iter().map(|(name, value)| (*name, Value::from(value))).collect();
            let (found, spent) = program.unwrap().eval(variables, 1_000);
            assert!(found.is_ok() && spent == cost, "{expression}: {found:?}, {spent}");
        }
    }
}
