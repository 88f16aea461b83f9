//! Evaluates the CEL rules of a schema on a value, with the messages of Kubernetes
//! (`apiextensions-apiserver/pkg/apiserver/schema/cel`).

use std::sync::Arc;

use serde_json::Value as Json;

use super::expressions::{OLD_SELF, Rule, Rules, SELF};
use super::{OldItems, Schema, Type};
use crate::cel::{Failure, PER_CALL_COST_LIMIT, Patterns, Value};
use crate::field::{Errors, Path};

/// The cost budget for all rules of one object. It corresponds to about one second of evaluation. Kubernetes calls it
/// `RuntimeCELCostBudget`.
const OBJECT_COST_BUDGET: u64 = 10_000_000;
/// The maximum length of the result of a `messageExpression`, in bytes.
const MAX_MESSAGE_LEN: usize = 5 * 1024;

/// Evaluates the CEL rules on a value that may replace `old`. The value must already conform to the schema.
pub fn check_rules(value: &Json, old: Option<&Json>, schema: &Schema, path: &Path, errors: &mut Errors) {
    if schema.has_rules {
        let mut evaluator = Evaluator { remaining_budget: OBJECT_COST_BUDGET, patterns: Patterns::default(), errors };
        // The result can be ignored. If the budget ran out, the error is already in `errors`.
        let _ = evaluator.value(value, Old { value: old, is_unchanged: false }, schema, path);
    }
}

/// The old value at the same path.
#[derive(Clone, Copy)]
struct Old<'a> {
    value: Option<&'a Json>,
    /// Whether the value is unchanged. If so, only transition rules (those that use `oldSelf`) are evaluated. An object
    /// that violates a newer rule can then still be changed elsewhere.
    is_unchanged: bool,
}

/// The cost budget is exhausted.
struct Exhausted;

struct Evaluator<'a> {
    remaining_budget: u64,
    patterns: Patterns,
    errors: &'a mut Errors,
}

impl Evaluator<'_> {
    fn value(&mut self, value: &Json, old: Old<'_>, schema: &Schema, path: &Path) -> Result<(), Exhausted> {
        if value.is_null() || !schema.has_rules {
            return Ok(());
        }
        let old = Old { is_unchanged: old.is_unchanged || old.value == Some(value), ..old };
        if let Some(rules) = &schema.rules {
            self.rules(rules, value, old, schema, path)?;
        }
        match value {
            Json::Array(items) => {
                let Some(element) = schema.items.as_deref() else { return Ok(()) };
                let before = OldItems::of(old.value, &schema.list);
                for (index, item) in items.iter().enumerate() {
                    let old = Old { value: before.find_match(item), is_unchanged: old.is_unchanged };
                    self.value(item, old, element, &path.index(index))?;
                }
            }
            Json::Object(fields) => {
                for (name, field) in fields {
                    let old = Old { value: old.value.and_then(|old| old.get(name)), is_unchanged: old.is_unchanged };
                    if let Some(schema) = schema.properties.get(name) {
                        self.value(field, old, schema, &path.child(name))?;
                    } else if let Some(schema) = schema.field(name) {
                        self.value(field, old, schema, &path.key(name))?;
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn rules(
        &mut self,
        rules: &Rules,
        value: &Json,
        old: Old<'_>,
        schema: &Schema,
        path: &Path,
    ) -> Result<(), Exhausted> {
        if self.remaining_budget == 0 {
            return self.exhausted(path, schema);
        }
        let current = rules.declaration.value(value);
        let before = old.value.filter(|old| !old.is_null()).map(|old| rules.declaration.value(old));
        for rule in &rules.all {
            let before = match (rule.is_transition, &before) {
                (false, _) if old.is_unchanged => continue,
                (false, _) => Value::Null,
                (true, before) if rule.has_optional_old_self => Value::Optional(before.clone().map(Arc::new)),
                (true, Some(before)) => before.clone(),
                (true, None) => continue,
            };
            let variables = vec![(SELF, current.clone()), (OLD_SELF, before)];
            self.rule(rule, variables, value, schema, path)?;
        }
        Ok(())
    }

    fn rule(
        &mut self,
        rule: &Rule,
        variables: Vec<(&str, Value)>,
        value: &Json,
        schema: &Schema,
        path: &Path,
    ) -> Result<(), Exhausted> {
        let text = if rule.definition.message.is_empty() { &rule.definition.rule } else { &rule.definition.message };
        let text = text.trim();
        let kind = schema.type_name();
        let (found, cost) = rule.program.eval_with(variables.clone(), PER_CALL_COST_LIMIT, &mut self.patterns);
        let Some(remaining_budget) = self.remaining_budget.checked_sub(cost) else {
            return self.exhausted(path, schema);
        };
        self.remaining_budget = remaining_budget;
        match found {
            Ok(Value::Bool(true)) => {}
            Ok(_) => {
                let path = if rule.field.is_empty() { path.clone() } else { path.child(&rule.field) };
                let message = match self.message(rule, variables) {
                    Ok(message) => message,
                    Err(detail) => {
                        self.errors.invalid(&path, &kind, &detail);
                        return Err(Exhausted);
                    }
                };
                let default = || {
                    if rule.definition.message.is_empty() { format!("failed rule: {text}") } else { text.to_owned() }
                };
                self.report_failure(rule, &message.unwrap_or_else(default), value, schema, &path);
            }
            Err(Failure::Error(error)) if error.starts_with("no such overload") => {
                let detail = format!(
                    "'{error}': call arguments did not match a supported operator, function or macro signature for \
                     rule: {text}"
                );
                self.errors.invalid(path, &kind, &detail);
            }
            Err(Failure::Error(error)) => self.errors.invalid(path, &kind, &format!("{error} evaluating rule: {text}")),
            Err(Failure::OutOfBudget) => {
                let detail = format!(
                    "'operation cancelled: actual cost limit exceeded': no further validation rules will be run due to \
                     call cost exceeds limit for rule: {text}"
                );
                self.errors.invalid(path, &kind, &detail);
                return Err(Exhausted);
            }
        }
        Ok(())
    }

    fn exhausted(&mut self, path: &Path, schema: &Schema) -> Result<(), Exhausted> {
        let detail = "validation failed due to running out of cost budget, no further validation rules will be run";
        self.errors.invalid(path, &schema.type_name(), detail);
        Err(Exhausted)
    }

    /// Evaluates a rule's `messageExpression`. Returns `None` if the result is not a usable message, and an error if
    /// the budget is exhausted.
    fn message(&mut self, rule: &Rule, variables: Vec<(&str, Value)>) -> Result<Option<String>, String> {
        let Some(message) = &rule.message else { return Ok(None) };
        let (found, cost) = message.eval_with(variables, PER_CALL_COST_LIMIT, &mut self.patterns);
        self.remaining_budget = self.remaining_budget.checked_sub(cost).ok_or(
            "messageExpression evaluation failed due to running out of cost budget, no further validation rules \
             will be run",
        )?;
        let text = match found {
            Ok(Value::String(text)) => text,
            Err(Failure::OutOfBudget) => {
                let expression = &rule.definition.message_expression;
                return Err(format!(
                    "no further validation rules will be run due to call cost exceeds limit for messageExpression: \
                     {expression:?}"
                ));
            }
            _ => return Ok(None),
        };
        let text = text.trim();
        let is_usable = !text.is_empty() && text.len() <= MAX_MESSAGE_LEN && !text.contains('\n');
        Ok(is_usable.then(|| text.to_owned()))
    }

    fn report_failure(&mut self, rule: &Rule, message: &str, value: &Json, schema: &Schema, path: &Path) {
        let is_composite = matches!(schema.types.as_slice(), [Type::Object | Type::Array]);
        match rule.definition.reason.as_deref() {
            Some("FieldValueForbidden") => self.errors.forbidden(path, message),
            Some("FieldValueRequired") => self.errors.required(path, message),
            Some("FieldValueDuplicate") if is_composite => self.errors.duplicate_whole(path),
            Some("FieldValueDuplicate") => self.errors.duplicate(path, value),
            _ if is_composite => self.errors.invalid_whole(path, message),
            _ => self.errors.invalid(path, value, message),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::compile;
    use super::*;

    fn errors_for(rules: &Json, length: usize) -> Vec<String> {
        let schema = json!({"type": "array", "items": {"type": "integer"}, "x-kubernetes-validations": rules});
        let schema = compile(&serde_json::from_value(schema).unwrap()).unwrap();
        let mut errors = Errors::default();
        check_rules(&vec![1; length].into(), None, &schema, &Path::new("l"), &mut errors);
        errors.iter().map(ToString::to_string).collect()
    }

    /// `self.all(x, x > 0)` costs 5 per item, plus 1 for the list and 1 for the result. `PerCallLimit` therefore allows
    /// 199,999 items, and `RuntimeCELCostBudget` allows ten such rules.
    #[test]
    fn cost_budgets_match_kubernetes() {
        let rule = json!({"rule": "self.all(x, x > 0)"});
        assert_eq!(errors_for(&json!([rule]), 199_999), [""; 0]);
        let cancelled = "l: Invalid value: \"array\": 'operation cancelled: actual cost limit exceeded': no further \
                         validation rules will be run due to call cost exceeds limit for rule: self.all(x, x > 0)";
        assert_eq!(errors_for(&json!([rule]), 200_000), [cancelled]);
        assert_eq!(errors_for(&json!(vec![&rule; 10]), 199_999), [""; 0]);
        let exhausted = "l: Invalid value: \"array\": validation failed due to running out of cost budget, no further \
                         validation rules will be run";
        assert_eq!(errors_for(&json!(vec![&rule; 11]), 199_999), [exhausted]);
        let with_message = json!([{"rule": "self.size() == 0", "messageExpression": "string(self.all(x, x > 0))"}]);
        let message_cancelled = "l: Invalid value: \"array\": no further validation rules will be run due to call \
                                 cost exceeds limit for messageExpression: \"string(self.all(x, x > 0))\"";
        assert_eq!(errors_for(&with_message, 200_000), [message_cancelled]);
    }
}
