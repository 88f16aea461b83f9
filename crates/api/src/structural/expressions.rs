//! Compiles the CEL rules (`x-kubernetes-validations`) of a schema.

use std::sync::Arc;

use crate::cel::{Declaration, Program, Variable};
use squall_proto::apiextensions::v1::{JsonSchemaProps, ValidationRule};

use super::Schema;
use super::declaration::declare;
use super::field_path::field_path;

/// The variable names of the new value and the old value.
pub(super) const SELF: &str = "self";
pub(super) const OLD_SELF: &str = "oldSelf";

/// The rules for one value.
#[derive(Debug, Clone)]
pub(super) struct Rules {
    /// The CEL declaration of the value.
    pub(super) declaration: Arc<Declaration>,
    pub(super) all: Vec<Rule>,
}

/// A compiled rule.
#[derive(Debug, Clone)]
pub(super) struct Rule {
    pub(super) program: Program,
    /// The compiled `messageExpression`.
    pub(super) message: Option<Program>,
    /// Whether this is a transition rule, which uses `oldSelf` and normally applies only if there is an old value.
    pub(super) is_transition: bool,
    pub(super) is_about_missing: bool,
    /// The field path for errors, relative to the value.
    pub(super) field: String,
    pub(super) definition: ValidationRule,
}

/// The error from compiling a rule or its `messageExpression`.
#[derive(Debug)]
pub(super) enum Wrong {
    Rule(String),
    Message(String),
}

impl Rule {
    /// Compiles a rule for the values of `schema`.
    pub(super) fn of(rule: &ValidationRule, schema: &Schema, data: &Arc<Declaration>) -> Result<Self, Wrong> {
        let is_about_missing = rule.optional_old_self == Some(true);
        let old = if is_about_missing { Variable::optional(OLD_SELF, data) } else { Variable::of(OLD_SELF, data) };
        let variables = vec![Variable::of(SELF, data), old];
        let failed = |error| Wrong::Rule(format!("compilation failed: {error}"));
        let program = Program::compile(&rule.rule, variables.clone()).map_err(failed)?;
        if !program.is_condition() {
            return Err(Wrong::Rule("cel expression must evaluate to a bool".to_owned()));
        }
        if let Some(problem) = program.wrong_constant() {
            return Err(Wrong::Rule(format!("program instantiation failed: {problem}")));
        }
        Ok(Self {
            is_transition: program.uses(OLD_SELF),
            program,
            message: message(&rule.message_expression, variables)?,
            is_about_missing,
            field: field_path(&rule.field_path, schema).unwrap_or_default(),
            definition: rule.clone(),
        })
    }
}

fn message(text: &str, variables: Vec<Variable>) -> Result<Option<Program>, Wrong> {
    if text.is_empty() {
        return Ok(None);
    }
    let failed = |error| Wrong::Message(format!("messageExpression compilation failed: {error}"));
    let program = Program::compile(text, variables).map_err(failed)?;
    if program.is_text() {
        Ok(Some(program))
    } else {
        Err(Wrong::Message("messageExpression must evaluate to a string".to_owned()))
    }
}

/// Returns the declaration of a nested value. A value that its parent's declaration does not expose may still have its
/// own rules.
pub(super) fn declared_below(schema: &Schema, known: Option<&Arc<Declaration>>) -> Option<Arc<Declaration>> {
    known.cloned().or_else(|| declare(schema, schema.is_resource))
}

/// Adds the CEL rules to a compiled schema. Fails if a stored rule does not compile, because values cannot be validated
/// without it.
pub(super) fn attach(schema: &mut Schema, props: &JsonSchemaProps) -> Result<(), String> {
    attach_below(schema, props, declare(schema, true).as_ref())
}

fn attach_below(
    schema: &mut Schema,
    props: &JsonSchemaProps,
    declaration: Option<&Arc<Declaration>>,
) -> Result<(), String> {
    for (name, field) in &mut schema.properties {
        let Some(props) = props.properties.get(name) else { continue };
        let declared = declared_below(field, declaration.and_then(|declaration| declaration.field(name)));
        attach_below(field, props, declared.as_ref())?;
    }
    let element = declaration.and_then(|declaration| declaration.element());
    let items = props.items.as_ref().and_then(|items| items.schema.as_deref());
    if let Some((schema, props)) = schema.items.as_deref_mut().zip(items) {
        let declared = declared_below(schema, element);
        attach_below(schema, props, declared.as_ref())?;
    }
    let more = schema.additional.as_mut().and_then(|more| more.schema.as_deref_mut());
    let props_of_more = props.additional_properties.as_ref().and_then(|more| more.schema.as_deref());
    if let Some((schema, props)) = more.zip(props_of_more) {
        let declared = declared_below(schema, element);
        attach_below(schema, props, declared.as_ref())?;
    }
    if !props.x_kubernetes_validations.is_empty() {
        let declaration = declaration.cloned().ok_or("there are rules for a value without a type")?;
        let rule = |rule: &ValidationRule| {
            Rule::of(rule, schema, &declaration).map_err(|wrong| match wrong {
                Wrong::Rule(problem) | Wrong::Message(problem) => problem,
            })
        };
        let all = props.x_kubernetes_validations.iter().map(rule).collect::<Result<_, _>>()?;
        schema.rules = Some(Arc::new(Rules { declaration, all }));
    }
    schema.has_rules = schema.rules.is_some() || schema.below().any(|schema| schema.has_rules);
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::super::compile;
    use super::*;

    /// Rules with the cost estimates that Kubernetes' own code computes for them. `tests/expressions.rs` compares the
    /// errors.
    const CASES: &str = include_str!("../../tests/expressions.jsonl");

    fn estimates(schema: &Schema) -> Vec<u64> {
        let own = schema.rules.iter().flat_map(|rules| {
            let programs = rules.all.iter().flat_map(|rule| [Some(&rule.program), rule.message.as_ref()]);
            programs.flatten().map(|program| program.most_cost(&rules.declaration))
        });
        own.chain(schema.below().flat_map(estimates)).collect()
    }

    #[test]
    fn a_rule_is_estimated_as_kubernetes_does() {
        let mut cases = CASES.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
        let common = cases.next().unwrap();
        let mut wrong = Vec::new();
        let mut count = 0;
        for case in cases.filter(|case| case.get("costs").is_some()) {
            let schema = case.get("schema").cloned().unwrap_or_else(|| {
                let mut spec = common["spec"].clone();
                spec["x-kubernetes-validations"] = json!([case["rule"]]);
                json!({"type": "object", "properties": {"spec": spec}})
            });
            let Ok(schema) = compile(&serde_json::from_value(schema).unwrap()) else { continue };
            let mut theirs: Vec<u64> = serde_json::from_value(case["costs"].clone()).unwrap();
            let mut ours = estimates(&schema);
            theirs.sort_unstable();
            ours.sort_unstable();
            count += 1;
            if ours != theirs {
                wrong.push(format!("{case}: ours {ours:?}, theirs {theirs:?}"));
            }
        }
        assert!(count > 300 && wrong.is_empty(), "{} of {count} differ:\n{}", wrong.len(), wrong.join("\n"));
    }
}
