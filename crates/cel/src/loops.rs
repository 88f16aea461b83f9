//! Evaluates macros: comprehensions over lists and maps, optional operations, and `cel.bind`.

use std::sync::Arc;

use crate::accumulator::{Accumulator, Next};
use crate::ast::MacroKind;
use crate::constants::is_constant;
use crate::eval::{Evaluator, NEW_LIST, Outcome, error};
use crate::scope::{Binding, Local};
use crate::typed::Checked;
use crate::value::Value;
use crate::{Failure, NO_OVERLOAD, calls, library};

/// The costs of a comprehension. cel-go expands a macro to a loop that reads and updates an accumulator (`accu`) in
/// each iteration. The comments in `LoopCosts::of` show the expansions that the costs come from.
struct LoopCosts {
    /// The cost of checking the loop condition before each iteration.
    condition: u64,
    /// The cost of an iteration that the filter does not skip.
    iteration: u64,
    /// The additional cost of an iteration whose body is true.
    on_match: u64,
    end: u64,
}

impl LoopCosts {
    fn of(kind: MacroKind, body: &Checked) -> Self {
        let (condition, iteration, on_match, end) = match kind {
            // The loop condition is `@not_strictly_false(accu)`, and the step is `accu && body`.
            MacroKind::All => (2, 1, 0, 1),
            // The loop condition is `@not_strictly_false(!accu)`, and the step is `accu || body`.
            MacroKind::Exists => (3, 1, 0, 1),
            // The step is `body ? accu + 1 : accu`, and the result is `accu == 1`.
            MacroKind::ExistsOne => (0, 0, 2, 2),
            // The step is `body ? accu + [x] : accu`.
            MacroKind::Filter => (0, 0, NEW_LIST.saturating_add(3), 1),
            // The step is `cel.@mapInsert(accu, key, body)`. `transformMapEntry` omits the key.
            MacroKind::TransformMap => (0, 3, 0, 1),
            MacroKind::TransformMapEntry => (0, 2, 0, 1),
            // The step is `accu + [body]`. Creating the list is free if the body is constant.
            _ if is_constant(body) => (0, 2, 0, 1),
            _ => (0, NEW_LIST.saturating_add(2), 0, 1),
        };
        Self { condition, iteration, on_match, end }
    }
}

impl<'a> Evaluator<'a, '_> {
    pub(super) fn macro_call(
        &mut self,
        kind: MacroKind,
        range: &'a Checked,
        variables: &'a [String],
        filter: Option<&'a Checked>,
        body: &'a Checked,
    ) -> Outcome {
        match (kind, variables) {
            (MacroKind::OptMap | MacroKind::OptFlatMap, [name]) => self.optional(kind, range, name, body),
            (MacroKind::Bind, [name]) => self.eval_with_local(Local { name, value: Binding::Lazy(range) }, body),
            (MacroKind::SortBy, _) => self.sort_by(range, variables, body),
            _ => {
                let range = self.eval(range)?;
                self.fold(kind, range, variables, filter, body)
            }
        }
    }

    /// Evaluates an expression with an additional variable in scope.
    fn eval_with_local(&mut self, variable: Local<'a>, body: &'a Checked) -> Outcome {
        self.scope.push(variable);
        let result = self.eval(body);
        self.scope.pop();
        result
    }

    fn fold(
        &mut self,
        kind: MacroKind,
        range: Value,
        variables: &'a [String],
        filter: Option<&'a Checked>,
        body: &'a Checked,
    ) -> Outcome {
        let costs = LoopCosts::of(kind, body);
        let mut result = Accumulator::new(kind);
        let mut iterations = iterations(range, variables.len())?.into_iter();
        while let Some(values) = iterations.next() {
            self.count_iteration()?;
            self.spend(costs.condition)?;
            let scope = self.scope.len();
            let first = values.first().cloned();
            self.scope.extend(variables.iter().zip(values).map(|(name, value)| Local::known(name, value)));
            let found = self.iteration(&costs, filter, body);
            self.scope.truncate(scope);
            match found {
                Ok(None) => {}
                Err(Failure::OutOfBudget) => return Err(Failure::OutOfBudget),
                found => {
                    if result.add(found.map(Option::unwrap_or_default), first)? == Next::Stop {
                        // cel-go checks the loop condition once more before it stops.
                        self.spend(if iterations.next().is_some() { costs.condition } else { 0 })?;
                        break;
                    }
                }
            }
        }
        self.spend(costs.end)?;
        result.finish()
    }

    /// Evaluates the body for one element, unless the filter skips the element.
    fn iteration(
        &mut self,
        costs: &LoopCosts,
        filter: Option<&'a Checked>,
        body: &'a Checked,
    ) -> Result<Option<Value>, Failure> {
        match filter.map(|filter| self.eval(filter)).transpose()? {
            Some(Value::Bool(false)) => return Ok(None),
            Some(Value::Bool(true)) | None => {}
            Some(_) => return Err(error(NO_OVERLOAD)),
        }
        self.spend(costs.iteration)?;
        let found = self.eval(body)?;
        if let Value::Bool(true) = found {
            self.spend(costs.on_match)?;
        }
        Ok(Some(found))
    }

    /// Evaluates `x.optMap(v, e)`, which expands to `x.hasValue() ? optional.of(e with v = x.value()) :
    /// optional.none()`. The expansion evaluates `x` twice, so the first use of `v` is charged the cost of `x` again.
    fn optional(&mut self, kind: MacroKind, range: &'a Checked, name: &'a str, body: &'a Checked) -> Outcome {
        let before = self.remaining_budget();
        let Value::Optional(inner) = self.eval(range)? else { return Err(error(NO_OVERLOAD)) };
        self.spend(1)?;
        let cost = before.saturating_sub(self.remaining_budget());
        let Some(inner) = inner else {
            self.spend(1)?;
            return Ok(Value::Optional(None));
        };
        let result =
            self.eval_with_local(Local { name, value: Binding::Uncharged(inner.as_ref().clone(), cost) }, body)?;
        if kind == MacroKind::OptFlatMap {
            return Ok(result);
        }
        self.spend(1)?;
        Ok(Value::Optional(Some(Arc::new(result))))
    }

    /// Evaluates `x.sortBy(v, e)`, which sorts `x` by `x.map(v, e)`.
    fn sort_by(&mut self, range: &'a Checked, variables: &'a [String], key: &'a Checked) -> Outcome {
        let range = self.eval(range)?;
        // The list is bound to a variable and read twice.
        self.spend(2)?;
        let keys = self.fold(MacroKind::Map, range.clone(), variables, None, key)?;
        let (Value::List(items), Value::List(keys)) = (&range, &keys) else { return Err(error(NO_OVERLOAD)) };
        self.spend(if key.kind.is_dyn() { calls::dynamic_sort_cost(keys) } else { calls::pairwise_cost(keys) })?;
        library::sorted(items, keys).map_err(|problem| error(&problem))
    }
}

/// Returns the values of the loop variables for each iteration.
fn iterations(range: Value, variables: usize) -> Result<Vec<Vec<Value>>, Failure> {
    Ok(match range {
        Value::List(items) if variables == 2 => {
            let index = |index: usize| Value::Int(i64::try_from(index).unwrap_or(i64::MAX));
            items.iter().enumerate().map(|(at, item)| vec![index(at), item.clone()]).collect()
        }
        Value::List(items) => items.iter().map(|item| vec![item.clone()]).collect(),
        Value::Map(map) if variables == 2 => {
            map.iter().map(|(key, value)| vec![key.clone().into(), value.clone()]).collect()
        }
        Value::Map(map) => map.keys().map(|key| vec![key.clone().into()]).collect(),
        _ => return Err(error(NO_OVERLOAD)),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value as Json, json};

    use crate::{Failure, Program, Value, Variable};

    fn evaluated(expression: &str) -> (Result<Value, Failure>, u64) {
        let data = [("l", json!([1, 2, 3, 4, 5])), ("m", json!({"a": {"b": 1}}))];
        let mut variables: Vec<Variable> = data.iter().map(|(name, _)| Variable::any(name)).collect();
        variables.push(Variable::bindings());
        let values = data.iter().map(|(name, value)| (*name, Value::from(value))).collect();
        Program::compile(expression, variables).unwrap().eval(values, 1_000_000)
    }

    /// The expected costs are those of cel-go's macro expansions (`parser/macro.go`), in which constants are free. For
    /// example, `l.map(x, x)` costs 1 for `l`, 1 for the result, and 13 for each of its five steps. A step is `accu +
    /// [x]`, which costs 1 for `accu`, 10 for the list, 1 for `x` and 1 for the addition.
    #[test]
    fn macro_costs_match_their_expansions() {
        for (expression, cost) in [
            ("l.all(x, true)", 1 + 5 * 3 + 1),
            ("l.all(x, x > 1)", 1 + 5 + 2 + 1),
            ("l.exists(x, x == 2)", 1 + 2 * 6 + 3 + 1),
            ("l.exists_one(x, x == 2)", 1 + 5 * 2 + 2 + 2),
            ("l.filter(x, x % 2 == 0)", 1 + 5 * 3 + 2 * 13 + 1),
            ("l.map(x, x)", 1 + 5 * 13 + 1),
            ("l.map(x, 1)", 1 + 5 * 2 + 1),
            ("l.map(x, x > 4, x)", 1 + 5 * 2 + 13 + 1),
            ("l.transformMap(k, v, v)", 1 + 5 * 4 + 1),
            ("[1, 2, 3, 4, 5].map(x, [x, x]).all(y, y.all(y, y == 1))", 151),
            ("[5, 4, 3].sortBy(x, -x)", 2 + 3 * 14 + 1 + 2 * 9 + 11),
            ("m.?a.optMap(v, v.b)", 2 + 1 + 3 + 2 + 1),
            ("m.?a.optMap(v, true)", 2 + 1 + 1),
            ("m.?c.optMap(v, v)", 1 + 1 + 1),
            ("cel.bind(n, l.size(), n + n)", 2 + 3),
            ("cel.bind(n, l[7], true)", 0),
        ] {
            let (found, spent) = evaluated(expression);
            assert!(found.is_ok() && spent == cost, "{expression}: {found:?}, {spent}");
        }
    }

    #[test]
    fn sort_by_orders_by_key() {
        for (expression, expected) in [
            ("[2, 3, 1].sortBy(x, -x)", json!([3, 2, 1])),
            ("[{'n': 'b'}, {'n': 'a'}].sortBy(x, x.n).map(x, x.n)", json!(["a", "b"])),
            ("l.sortBy(x, x % 2 == 0)", json!([1, 3, 5, 2, 4])),
            ("l.filter(x, x > 9).sortBy(x, x)", json!([])),
        ] {
            assert_eq!(evaluated(expression).0.map(|found| found.to_json()), Ok(Some(expected)), "{expression}");
        }
        let compile_error = |expression: &str| Program::compile(expression, vec![Variable::any("l")]).unwrap_err();
        for (expression, reason) in [
            (
                "[1].sortBy(x, [x])",
                "no matching overload for '@sortByAssociatedKeys' applied to 'list(int).(list(list(int)))'",
            ),
            ("'a'.sortBy(x, x)", "sortBy can only be applied to a list"),
            ("l.sortBy(1, 1)", "argument is not an identifier"),
            ("cel.bind(x, 1, x)", "undeclared reference to 'cel'"),
        ] {
            assert!(compile_error(expression).contains(reason), "{expression}: {}", compile_error(expression));
        }
    }

    #[test]
    fn zero_cost_iterations_are_bounded() {
        let data: Json = vec![0; 2_000].into();
        let expression = "l.exists_one(a, l.exists_one(b, l.exists_one(c, false)))";
        let program = Program::compile(expression, vec![Variable::any("l")]).unwrap();
        let (found, _) = program.eval(vec![("l", Value::from(&data))], 1_000_000);
        assert_eq!(found, Err(Failure::OutOfBudget));
    }
}
