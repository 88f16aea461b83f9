//! Validating and mutating admission policies, based on CEL (Kubernetes: `admission/plugin/policy`). Pure functions.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::Deserialize;
use serde_json::Value as Json;
use squall_api::cel::{Key, Value};
use squall_api::metav1::v1::{LabelSelector, StatusCause};
use squall_api::patch::{Patch, PatchType, Problem};
use squall_api::policy_expressions::{OBJECT, PARAMS, ResultType, Scope, VARIABLES};
use squall_api::schema::Message;
use squall_api::{Error, Kind};

use super::conditions::{Condition, EvalContext};
use super::matcher::Matcher;

/// The maximum length of the result of a `messageExpression`.
const MAX_MESSAGE: usize = 5 * 1024;

/// The `failurePolicy`: what happens to a request when a webhook or policy fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize)]
pub enum FailurePolicy {
    #[default]
    Fail,
    Ignore,
}

/// The `reinvocationPolicy`: whether a webhook is called again if a later webhook changes the object.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Deserialize)]
pub enum Reinvocation {
    #[default]
    Never,
    IfNeeded,
}

/// The spec of a policy.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Policy {
    /// The kind of the policy's parameter objects.
    pub param_kind: Option<ParamKind>,
    #[serde(rename = "matchConstraints")]
    pub matcher: Matcher,
    #[serde(rename = "matchConditions")]
    conditions: Vec<Condition>,
    #[serde(rename = "failurePolicy")]
    pub on_failure: FailurePolicy,
    variables: Vec<Condition>,
    validations: Vec<Validation>,
    mutations: Vec<Mutation>,
    #[serde(rename = "reinvocationPolicy")]
    pub reinvocation: Reinvocation,
}

/// One mutation. Exactly one field is set.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Mutation {
    /// An expression that returns the fields to set.
    apply_configuration: Option<MutationExpression>,
    /// An expression that returns JSON patch operations.
    json_patch: Option<MutationExpression>,
}

#[derive(Debug, Clone, Default, Deserialize)]
struct MutationExpression {
    expression: String,
}

/// The kind of a policy's parameter objects.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ParamKind {
    pub api_version: String,
    pub kind: String,
}

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Validation {
    expression: String,
    message: String,
    message_expression: String,
    reason: String,
}

/// The spec of a policy binding.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Binding {
    pub policy_name: String,
    #[serde(rename = "paramRef")]
    pub params: Option<ParamRef>,
    #[serde(rename = "matchResources")]
    pub matcher: Option<Matcher>,
    #[serde(rename = "validationActions")]
    pub actions: Vec<String>,
}

/// Selects the parameter objects of a binding.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ParamRef {
    pub name: String,
    /// Empty for the namespace of the request.
    pub namespace: String,
    pub selector: Option<LabelSelector>,
    pub parameter_not_found_action: String,
}

/// A failed validation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    pub message: String,
    /// The `reason` of the error status. An empty string means `Invalid`.
    pub reason: String,
}

impl Policy {
    fn scope(&self) -> Scope {
        Scope::Policy { has_params: self.param_kind.is_some() }
    }

    /// Validates a request with one parameter object, which is null if the policy has no parameters.
    pub fn validate(&self, values: &EvalContext, params: Value) -> Vec<Violation> {
        match self.prepare(values, params) {
            Ok(Some(values)) => {
                self.validations.iter().flat_map(|validation| self.check(validation, &values)).collect()
            }
            Ok(None) => Vec::new(),
            Err(problem) => self.handle_error(problem),
        }
    }

    /// Applies the policy's mutations to `json`, using one parameter object. Each mutation sees the result of the
    /// previous ones.
    pub fn mutate(&self, mut json: Json, values: &EvalContext, params: Value, kind: Kind) -> Result<Json, String> {
        let Some(values) = self.prepare(values, params)? else { return Ok(json) };
        let schema = Message::find(kind.info().message);
        for mutation in &self.mutations {
            let patch = self.patch(mutation, &values.with_fresh_budget().with(OBJECT, Value::from(&json)), kind)?;
            patch.apply(&mut json, schema).map_err(|problem| match problem {
                Problem::Malformed(text) | Problem::Inapplicable(text) => text,
            })?;
        }
        Ok(json)
    }

    fn patch(&self, mutation: &Mutation, values: &EvalContext, kind: Kind) -> Result<Patch, String> {
        let evaluate = |source: &MutationExpression| {
            let found = values.eval(&source.expression, self.scope(), ResultType::Any);
            let found = found
                .and_then(|value| value.to_json().ok_or_else(|| "the result cannot be converted to JSON".to_owned()));
            let expression = source.expression.trim();
            found.map_err(|problem| format!("expression '{expression}' resulted in error: {problem}"))
        };
        if let Some(source) = &mutation.json_patch {
            let operations = evaluate(source)?.to_string();
            return Patch::parse(PatchType::Json, operations.as_bytes()).map_err(|problem| match problem {
                Problem::Malformed(text) | Problem::Inapplicable(text) => text,
            });
        }
        let fields =
            mutation.apply_configuration.as_ref().map(evaluate).ok_or("a mutation without an expression")??;
        // Custom objects do not support strategic merge, so their lists are replaced as a whole.
        Ok(if kind.is_custom() { Patch::Merge(fields) } else { Patch::Strategic(fields) })
    }

    /// Returns the evaluation context with the policy's variables added, or `None` if the match conditions are false.
    fn prepare(&self, values: &EvalContext, params: Value) -> Result<Option<EvalContext>, String> {
        let scope = self.scope();
        let values = values.with_fresh_budget().with(PARAMS, params);
        if !values.matches(&self.conditions, scope)? {
            return Ok(None);
        }
        let mut variables = BTreeMap::new();
        for variable in &self.variables {
            // A variable that fails to evaluate is left unset, so only an expression that uses the variable fails. This
            // matches Kubernetes, which evaluates variables lazily.
            let context = values.clone().with(VARIABLES, Value::Map(Arc::new(variables.clone())));
            if let Ok(value) = context.eval(&variable.expression, scope, ResultType::Any) {
                variables.insert(Key::String(variable.name.as_str().into()), value);
            }
        }
        Ok(Some(values.with(VARIABLES, Value::Map(Arc::new(variables)))))
    }

    fn check(&self, validation: &Validation, values: &EvalContext) -> Vec<Violation> {
        let expression = validation.expression.trim();
        match values.eval(&validation.expression, self.scope(), ResultType::Condition) {
            Ok(Value::Bool(true)) => Vec::new(),
            Ok(_) => {
                let text = match validation.message.trim() {
                    "" => format!("failed expression: {expression}"),
                    message => message.to_owned(),
                };
                let message = self.message(validation, values).unwrap_or(text);
                vec![Violation { message, reason: validation.reason.clone() }]
            }
            Err(problem) => self.handle_error(format!("expression '{expression}' resulted in error: {problem}")),
        }
    }

    /// Returns the result of the `messageExpression` if it is a non-empty single line within the length limit.
    fn message(&self, validation: &Validation, values: &EvalContext) -> Option<String> {
        if validation.message_expression.is_empty() {
            return None;
        }
        let found = values.eval(&validation.message_expression, self.scope(), ResultType::Text);
        let Ok(Value::String(text)) = found else { return None };
        let text = text.trim();
        (!text.is_empty() && text.len() <= MAX_MESSAGE && !text.contains('\n')).then(|| text.to_owned())
    }

    /// Applies the policy's `failurePolicy` to an evaluation error.
    pub fn handle_error(&self, message: String) -> Vec<Violation> {
        match self.on_failure {
            FailurePolicy::Fail => vec![Violation { message, reason: String::new() }],
            FailurePolicy::Ignore => Vec::new(),
        }
    }
}

impl Violation {
    /// Returns the error for the client.
    pub fn error(&self, kind: Kind, name: &str, policy: &str, binding: &str) -> Error {
        let message =
            format!("ValidatingAdmissionPolicy '{policy}' with binding '{binding}' denied request: {}", self.message);
        let mut error = Error::forbidden(kind, name, &message);
        let (reason, code) = match self.reason.as_str() {
            "Unauthorized" => ("Unauthorized", 401),
            "Forbidden" => ("Forbidden", 403),
            "RequestEntityTooLarge" => ("RequestEntityTooLarge", 413),
            _ => ("Invalid", 422),
        };
        reason.clone_into(&mut error.status.reason);
        error.status.code = code;
        if let Some(details) = &mut error.status.details {
            details.causes.push(StatusCause { message, ..StatusCause::default() });
        }
        error
    }

    /// Returns the error for a mutating policy that failed.
    pub fn mutation_error(&self, kind: Kind, name: &str, policy: &str, binding: &str) -> Error {
        let text =
            format!("MutatingAdmissionPolicy '{policy}' with binding '{binding}' denied request: {}", self.message);
        Error::forbidden(kind, name, &text)
    }

    /// Returns the warning for the client.
    pub fn warning(&self, policy: &str, binding: &str) -> String {
        format!("Validation failed for ValidatingAdmissionPolicy '{policy}' with binding '{binding}': {}", self.message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn policy_reports_violations_and_applies_mutations() {
        let object = json!({"spec": {"replicas": 7}});
        let nothing = json!(null);
        let values = EvalContext::new(&object, &nothing, &json!({"operation": "CREATE"}), &nothing);
        let validate = |spec: serde_json::Value| {
            let policy: Policy = serde_json::from_value(spec).unwrap();
            let params = Value::from(&json!({"most": 5}));
            policy
                .validate(&values, params)
                .into_iter()
                .map(|violation| violation.message)
                .collect::<Vec<_>>()
                .join("; ")
        };
        let kind = json!({"apiVersion": "v1", "kind": "ConfigMap"});
        let variables = json!([{"name": "n", "expression": "object.spec.replicas"}, {"name": "m", "expression": "variables.n * 2"}]);
        for (spec, expected) in [
            (
                json!({"validations": [{"expression": "object.spec.replicas <= 5"}]}),
                "failed expression: object.spec.replicas <= 5",
            ),
            (json!({"validations": [{"expression": "object.spec.replicas <= 5", "message": "too many"}]}), "too many"),
            (
                json!({"paramKind": kind, "validations": [{"expression": "object.spec.replicas <= params.most",
                    "messageExpression": "'at most ' + string(params.most)"}]}),
                "at most 5",
            ),
            (json!({"variables": variables, "validations": [{"expression": "variables.m == 14"}]}), ""),
            (
                json!({"matchConditions": [{"name": "a", "expression": "request.operation == 'UPDATE'"}],
                    "validations": [{"expression": "false"}]}),
                "",
            ),
            (
                json!({"validations": [{"expression": "object.x == 1"}]}),
                "expression 'object.x == 1' resulted in error: no such key: x",
            ),
            (json!({"failurePolicy": "Ignore", "validations": [{"expression": "object.x == 1"}]}), ""),
        ] {
            assert_eq!(validate(spec.clone()), expected, "{spec}");
        }
        let add = |text: &str| json!({"applyConfiguration": {"expression": text}});
        let mutating = json!({"mutations": [add("Object{spec: Object.spec{replicas: object.spec.replicas + 1}}"),
            add("Object{spec: Object.spec{replicas: object.spec.replicas * 2}}")]});
        let policy: Policy = serde_json::from_value(mutating).unwrap();
        let mutated = policy.mutate(object, &values, Value::Null, Kind::Deployment).unwrap();
        assert_eq!(mutated, json!({"spec": {"replicas": 16}}));
        let violation = Violation { message: "no".to_owned(), reason: String::new() };
        let error = violation.error(Kind::Deployment, "web", "p", "b");
        let text =
            "deployments.apps \"web\" is forbidden: ValidatingAdmissionPolicy 'p' with binding 'b' denied request: no";
        assert_eq!((error.to_string().as_str(), error.status.code), (text, 422));
    }
}
