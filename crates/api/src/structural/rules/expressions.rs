//! Validates the CEL rules of a CRD: each rule must compile and stay within the Kubernetes cost limits.

use std::cmp::Reverse;
use std::sync::Arc;

use serde::Serialize;
use squall_collections::Order;
use squall_proto::apiextensions::v1::{JsonSchemaProps, ValidationRule};

use super::super::Schema;
use super::super::compile::compile_without_rules;
use super::super::declaration::{MAX_REQUEST_BYTES, declare};
use super::super::expressions::{CompileError, Rule, nested_declaration};
use super::Accepted;
use crate::cel::Declaration;
use crate::field::{Errors, Path};

/// The limits on the estimated cost of one rule and of all rules together.
const RULE_COST_LIMIT: u64 = 10_000_000;
const TOTAL_COST_LIMIT: u64 = 100_000_000;
/// When the total limit is exceeded, the errors name the most expensive rules that cost at least this much.
const MIN_REPORTED_COST: u64 = TOTAL_COST_LIMIT / 100;
const MAX_REPORTED_RULES: usize = 4;

/// Validates the CEL rules of a structural schema.
pub(super) fn check(props: &JsonSchemaProps, accepted: Accepted, path: &Path, errors: &mut Errors) {
    if !super::has_rules(props) {
        return;
    }
    let Ok(schema) = compile_without_rules(props) else { return };
    let mut check = Check { accepted, cost: 0, contributors: Vec::new(), errors };
    let location = Location { path: path.clone(), cardinality: Some(1), uncorrelated: None };
    check.value(props, &schema, declare(&schema, true).as_ref(), &location);
    check.total(path);
}

/// The location of a schema.
#[derive(Clone)]
struct Location {
    path: Path,
    /// The maximum number of values at this location, or `None` if an enclosing list or map is unbounded.
    cardinality: Option<u64>,
    /// The path of the outermost enclosing list whose items have no keys. Such items cannot be matched with old items,
    /// so `oldSelf` is not available in them.
    uncorrelated: Option<Path>,
}

struct Check<'a> {
    accepted: Accepted,
    /// The total estimated cost of all rules.
    cost: u64,
    contributors: Vec<(u64, Path)>,
    errors: &'a mut Errors,
}

impl Check<'_> {
    fn value(
        &mut self,
        props: &JsonSchemaProps,
        schema: &Schema,
        data: Option<&Arc<Declaration>>,
        location: &Location,
    ) {
        let cardinality =
            location.cardinality.zip(max_children(props)).map(|(outside, inside)| outside.saturating_mul(inside));
        let nested = |path| Location { path, cardinality, uncorrelated: location.uncorrelated.clone() };
        for (name, field) in &props.properties {
            let Some(schema) = schema.properties.get(name) else { continue };
            let data = nested_declaration(schema, data.and_then(|data| data.field(name)));
            self.value(field, schema, data.as_ref(), &nested(location.path.child("properties").key(name)));
        }
        let element = data.and_then(|data| data.element());
        let more = props.additional_properties.as_ref().and_then(|more| more.schema.as_deref());
        if let Some((props, schema)) = more.zip(schema.additional.as_ref().and_then(|more| more.schema.as_deref())) {
            let data = nested_declaration(schema, element);
            self.value(props, schema, data.as_ref(), &nested(location.path.child("additionalProperties")));
        }
        let items = props.items.as_ref().and_then(|items| items.schema.as_deref());
        if let Some((items, schema)) = items.zip(schema.items.as_deref()) {
            let mut nested = nested(location.path.child("items"));
            if props.x_kubernetes_list_type.as_deref() != Some("map") {
                nested.uncorrelated = nested.uncorrelated.or_else(|| Some(location.path.clone()));
            }
            let data = nested_declaration(schema, element);
            self.value(items, schema, data.as_ref(), &nested);
        }
        self.rules(&props.x_kubernetes_validations, schema, data, location);
    }

    fn rules(
        &mut self,
        rules: &[ValidationRule],
        schema: &Schema,
        data: Option<&Arc<Declaration>>,
        location: &Location,
    ) {
        let path = location.path.child("x-kubernetes-validations");
        match data {
            _ if rules.is_empty() => {}
            Some(data) => {
                for (index, rule) in rules.iter().enumerate() {
                    self.rule(rule, schema, data, &path.index(index), location);
                }
            }
            None => self.errors.internal(
                &path,
                "internal error: failed to construct type information for x-kubernetes-validations rules: unable to \
                 convert structural schema to CEL declarations",
            ),
        }
    }

    fn rule(
        &mut self,
        rule: &ValidationRule,
        schema: &Schema,
        data: &Arc<Declaration>,
        path: &Path,
        location: &Location,
    ) {
        let compiled = self.compiled(rule, schema, data, path);
        if let Some(compiled) = &compiled {
            // If the number of values is unbounded, assume as many as fit into a request at their minimum size.
            let capacity = MAX_REQUEST_BYTES.checked_div(data.least_bytes.saturating_add(1)).unwrap_or(0);
            let cardinality = location.cardinality.unwrap_or(capacity);
            let cost = compiled.program.max_cost(data).saturating_mul(cardinality);
            self.spend("estimated rule cost", cost, path.child("rule"));
            if let Some(message) = &compiled.message {
                let cost = message.max_cost(data);
                self.spend("estimated messageExpression cost", cost, path.child("messageExpression"));
            }
        }
        let is_transition = compiled.is_some_and(|compiled| compiled.is_transition);
        match (is_transition, &location.uncorrelated, rule.optional_old_self) {
            (true, Some(list), _) => {
                let detail =
                    format!("oldSelf cannot be used on the uncorrelatable portion of the schema within {list}");
                self.errors.invalid(&path.child("rule"), &rule.rule, &detail);
            }
            (false, _, Some(optional)) => {
                let detail = "may not be set if oldSelf is not used in rule";
                self.errors.invalid(&path.child("optionalOldSelf"), &optional, detail);
            }
            _ => {}
        }
    }

    /// Compiles a rule. If only the `messageExpression` is invalid, returns the rule without that expression, so that
    /// the rule's cost still counts.
    fn compiled(
        &mut self,
        rule: &ValidationRule,
        schema: &Schema,
        data: &Arc<Declaration>,
        path: &Path,
    ) -> Option<Rule> {
        match Rule::of(rule, schema, data) {
            Ok(compiled) => Some(compiled),
            Err(CompileError::Rule(detail)) => {
                self.errors.invalid(&path.child("rule"), &DisplayedRule::from(rule), &detail);
                None
            }
            Err(CompileError::Message(detail)) => {
                self.errors.invalid(&path.child("messageExpression"), &DisplayedRule::from(rule), &detail);
                let without_message = ValidationRule { message_expression: String::new(), ..rule.clone() };
                Rule::of(&without_message, schema, data).ok()
            }
        }
    }

    fn spend(&mut self, what: &str, cost: u64, path: Path) {
        if cost > RULE_COST_LIMIT && self.accepted == Accepted::No {
            self.errors.forbidden(&path, &too_expensive(what, cost, RULE_COST_LIMIT));
        }
        self.cost = self.cost.saturating_add(cost);
        if cost >= MIN_REPORTED_COST {
            self.contributors.push((cost, path));
        }
    }

    fn total(mut self, path: &Path) {
        if self.cost <= TOTAL_COST_LIMIT {
            return;
        }
        self.contributors.order_by_key(|(cost, _)| Reverse(*cost));
        for (_, path) in self.contributors.iter().take(MAX_REPORTED_RULES) {
            let detail = "contributed to estimated rule cost total exceeding cost limit for entire OpenAPIv3 schema";
            self.errors.forbidden(path, detail);
        }
        let what = "x-kubernetes-validations estimated rule cost total for entire OpenAPIv3 schema";
        self.errors.forbidden(path, &too_expensive(what, self.cost, TOTAL_COST_LIMIT));
    }
}

/// Returns the maximum number of values directly within a schema, or `None` if it is unbounded.
fn max_children(props: &JsonSchemaProps) -> Option<u64> {
    let limit = match props.r#type.as_str() {
        "array" => props.max_items,
        "object" if props.additional_properties.is_some() => props.max_properties,
        _ => return Some(1),
    };
    limit.map(|limit| u64::try_from(limit).unwrap_or(0))
}

#[expect(clippy::cast_precision_loss, reason = "the factor is shown with one digit")]
fn too_expensive(what: &str, cost: u64, limit: u64) -> String {
    let factor = cost as f64 / limit as f64;
    let factor = match factor {
        factor if factor > 100.0 => "more than 100x".to_owned(),
        factor if factor < 1.5 => format!("{factor:.6}x"),
        factor => format!("{factor:.1}x"),
    };
    format!(
        "{what} exceeds budget by factor of {factor} (try simplifying the rule, or adding maxItems, maxProperties, and \
         maxLength where arrays, maps, and strings are declared)"
    )
}

/// A rule in the form that Kubernetes prints in errors.
#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
struct DisplayedRule<'a> {
    rule: &'a str,
    message: &'a str,
    message_expression: &'a str,
    reason: Option<&'a str>,
    field_path: &'a str,
    optional_old_self: Option<bool>,
}

impl<'a> From<&'a ValidationRule> for DisplayedRule<'a> {
    fn from(rule: &'a ValidationRule) -> Self {
        Self {
            rule: &rule.rule,
            message: &rule.message,
            message_expression: &rule.message_expression,
            reason: rule.reason.as_deref(),
            field_path: &rule.field_path,
            optional_old_self: rule.optional_old_self,
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn found(accepted: Accepted, rule: &serde_json::Value) -> Vec<String> {
        let schema = json!({"type": "object", "properties": {"l": {"type": "array", "items": {"type": "integer"}}},
            "x-kubernetes-validations": [rule]});
        let mut errors = Errors::default();
        check(&serde_json::from_value(schema).unwrap(), accepted, &Path::new("s"), &mut errors);
        errors.iter().map(ToString::to_string).collect()
    }

    /// A 3 MiB list holds at most 1,572,863 integers. `self.l.all(x, x + 1 > x)` costs 7 per item, plus 3.
    #[test]
    fn previously_accepted_rule_may_exceed_rule_cost_limit() {
        let rule = json!({"rule": "self.l.all(x, x + 1 > x)"});
        let expensive = "s.x-kubernetes-validations[0].rule: Forbidden: estimated rule cost exceeds budget by \
                         factor of 1.101004x (try simplifying the rule, or adding maxItems, maxProperties, and \
                         maxLength where arrays, maps, and strings are declared)";
        assert_eq!(found(Accepted::No, &rule), [expensive]);
        assert_eq!(found(Accepted::Before, &rule), [""; 0]);
    }

    #[test]
    fn rule_with_invalid_message_still_counts_toward_cost() {
        let rule = json!({"rule": "self.l.all(x, x + 1 > x)", "messageExpression": "1"});
        let found = found(Accepted::No, &rule);
        assert!(found.len() == 2 && found.iter().any(|error| error.contains("exceeds budget")), "{found:?}");
    }
}
