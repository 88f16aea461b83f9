//! Compiles the CEL rules (`x-kubernetes-validations`) of a schema.

use std::sync::Arc;

use squall_proto::apiextensions::v1::{JsonSchemaProps, ValidationRule};

use super::Schema;
use super::declaration::declare;
use super::field_path::field_path;
use crate::cel::{Declaration, Program, Variable};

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
    pub(super) has_optional_old_self: bool,
    /// The field path for errors, relative to the value.
    pub(super) field: String,
    pub(super) definition: ValidationRule,
}

/// The error from compiling a rule or its `messageExpression`.
#[derive(Debug)]
pub(super) enum CompileError {
    Rule(String),
    Message(String),
}

impl Rule {
    /// Compiles a rule for the values of `schema`.
    pub(super) fn of(rule: &ValidationRule, schema: &Schema, data: &Arc<Declaration>) -> Result<Self, CompileError> {
        let has_optional_old_self = rule.optional_old_self == Some(true);
        let old = if has_optional_old_self { Variable::optional(OLD_SELF, data) } else { Variable::of(OLD_SELF, data) };
        let variables = vec![Variable::of(SELF, data), old];
        let failed = |error| CompileError::Rule(format!("compilation failed: {error}"));
        let program = Program::compile(&rule.rule, variables.clone()).map_err(failed)?;
        if !program.is_condition() {
            return Err(CompileError::Rule("cel expression must evaluate to a bool".to_owned()));
        }
        if let Some(problem) = program.constant_error() {
            return Err(CompileError::Rule(format!("program instantiation failed: {problem}")));
        }
        Ok(Self {
            is_transition: program.uses(OLD_SELF),
            program,
            message: message(&rule.message_expression, variables)?,
            has_optional_old_self,
            field: field_path(&rule.field_path, schema).unwrap_or_default(),
            definition: rule.clone(),
        })
    }
}

fn message(text: &str, variables: Vec<Variable>) -> Result<Option<Program>, CompileError> {
    if text.is_empty() {
        return Ok(None);
    }
    let failed = |error| CompileError::Message(format!("messageExpression compilation failed: {error}"));
    let program = Program::compile(text, variables).map_err(failed)?;
    if program.is_text() {
        Ok(Some(program))
    } else {
        Err(CompileError::Message("messageExpression must evaluate to a string".to_owned()))
    }
}

/// Returns the declaration of a nested value. `known` is the declaration from the parent, if the parent exposes the
/// value. Otherwise a new declaration is built, because the value may still have its own rules.
pub(super) fn nested_declaration(schema: &Schema, known: Option<&Arc<Declaration>>) -> Option<Arc<Declaration>> {
    known.cloned().or_else(|| declare(schema, schema.is_resource))
}

/// Adds the CEL rules to a compiled schema. Fails if a stored rule does not compile, because values cannot be validated
/// without it.
pub(super) fn attach(schema: &mut Schema, props: &JsonSchemaProps) -> Result<(), String> {
    attach_nested(schema, props, declare(schema, true).as_ref())
}

fn attach_nested(
    schema: &mut Schema,
    props: &JsonSchemaProps,
    declaration: Option<&Arc<Declaration>>,
) -> Result<(), String> {
    for (name, field) in &mut schema.properties {
        let Some(props) = props.properties.get(name) else { continue };
        let declared = nested_declaration(field, declaration.and_then(|declaration| declaration.field(name)));
        attach_nested(field, props, declared.as_ref())?;
    }
    let element = declaration.and_then(|declaration| declaration.element());
    let items = props.items.as_ref().and_then(|items| items.schema.as_deref());
    if let Some((schema, props)) = schema.items.as_deref_mut().zip(items) {
        let declared = nested_declaration(schema, element);
        attach_nested(schema, props, declared.as_ref())?;
    }
    let additional = schema.additional.as_mut().and_then(|additional| additional.schema.as_deref_mut());
    let additional_props = props.additional_properties.as_ref().and_then(|additional| additional.schema.as_deref());
    if let Some((schema, props)) = additional.zip(additional_props) {
        let declared = nested_declaration(schema, element);
        attach_nested(schema, props, declared.as_ref())?;
    }
    if !props.x_kubernetes_validations.is_empty() {
        let declaration = declaration.cloned().ok_or("there are rules for a value without a type")?;
        let rule = |rule: &ValidationRule| {
            Rule::of(rule, schema, &declaration).map_err(|error| match error {
                CompileError::Rule(problem) | CompileError::Message(problem) => problem,
            })
        };
        let all = props.x_kubernetes_validations.iter().map(rule).collect::<Result<_, _>>()?;
        schema.rules = Some(Arc::new(Rules { declaration, all }));
    }
    schema.has_rules = schema.rules.is_some() || schema.children().any(|schema| schema.has_rules);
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
            programs.flatten().map(|program| program.max_cost(&rules.declaration))
        });
        own.chain(schema.children().flat_map(estimates)).collect()
    }

    #[test]
    fn cost_estimates_match_kubernetes() {
        let mut cases = CASES.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
        let common = cases.next().unwrap();
        let mut mismatches = Vec::new();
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
                mismatches.push(format!("{case}: ours {ours:?}, theirs {theirs:?}"));
            }
        }
        assert!(
            count > 300 && mismatches.is_empty(),
            "{} of {count} differ:\n{}",
            mismatches.len(),
            mismatches.join("\n")
        );
    }
}
