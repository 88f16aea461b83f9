//! Compiles and checks the CEL expressions of admission policies and webhook match conditions (Kubernetes:
//! `k8s.io/apiserver/pkg/admission/plugin/cel`).

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use crate::cel::{Declaration, Field, ListKind, Program, Shape, Variable};

/// The variable for the new object, which is null on delete.
pub const OBJECT: &str = "object";
/// The variable for the old object, which is null on create.
pub const OLD_OBJECT: &str = "oldObject";
/// The variable for the admission request, without the objects.
pub const REQUEST: &str = "request";
/// The variable for the parameter object of a policy.
pub const PARAMS: &str = "params";
/// The variable for the object's namespace, which is null for a cluster-scoped object.
pub const NAMESPACE: &str = "namespaceObject";
/// The variable that holds the policy's own variables.
pub const VARIABLES: &str = "variables";

/// The prefix of the CEL types with which a mutation builds its fields, as in `Object.spec{replicas: 1}`.
const OBJECT_TYPE: &str = "Object";
/// The type of the operations of a JSON patch.
const JSON_PATCH_TYPE: &str = "JSONPatch";

/// The environment of an expression, which determines the variables available besides the objects and the request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Scope {
    /// A webhook match condition, which has no additional variables.
    Webhook,
    /// A policy expression.
    Policy {
        /// Whether the policy has a `paramKind`.
        has_params: bool,
    },
}

/// The required result type of an expression.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum ResultType {
    /// A boolean.
    Condition,
    /// A string.
    Text,
    /// Any value.
    Any,
}

/// Validates an expression before it is stored. Unlike [`compile`], this rejects the result type `dyn` if a boolean or
/// string is required. Expressions that use the policy's `variables` are exempt, because the types of those variables
/// are unknown here.
pub fn check(text: &str, scope: Scope, result_type: ResultType) -> Result<(), String> {
    let program = compile(text, scope, result_type)?;
    let (type_matches, name) = match result_type {
        ResultType::Condition => (program.is_condition(), "bool"),
        ResultType::Text => (program.is_text(), "string"),
        ResultType::Any => (true, ""),
    };
    if type_matches || program.uses(VARIABLES) {
        Ok(())
    } else {
        Err(format!("must evaluate to {name} but got {}", program.kind()))
    }
}

/// Compiles an expression. The error is the detail text for a field error.
pub fn compile(text: &str, scope: Scope, result_type: ResultType) -> Result<Program, String> {
    let mut variables = vec![Variable::any(OBJECT), Variable::any(OLD_OBJECT), Variable::of(REQUEST, &REQUEST_TYPE)];
    variables.push(Variable::any(NAMESPACE));
    if result_type != ResultType::Text {
        // As in Kubernetes, message expressions get no authorizer, so that a rejection reveals nothing about
        // permissions.
        variables.extend(Variable::authorizer());
    }
    if let Scope::Policy { has_params } = scope {
        variables.push(Variable::any(VARIABLES));
        variables.extend(has_params.then(|| Variable::any(PARAMS)));
        variables.extend([Variable::messages(OBJECT_TYPE), Variable::messages(JSON_PATCH_TYPE)]);
    }
    let program = Program::compile(text, variables).map_err(|problem| format!("compilation failed: {problem}"))?;
    let type_error = |name: &str| Err(format!("must evaluate to {name} but got {}", program.kind()));
    match result_type {
        ResultType::Condition if !program.is_condition() && !program.is_any() => type_error("bool"),
        ResultType::Text if !program.is_text() && !program.is_any() => type_error("string"),
        _ => Ok(program),
    }
}

/// The type of the `request` variable.
static REQUEST_TYPE: LazyLock<Arc<Declaration>> = LazyLock::new(|| {
    let text = || declared(Shape::String);
    let list = |of: Arc<Declaration>| declared(Shape::List(of, ListKind::Atomic));
    let kind = object([("group", text()), ("version", text()), ("kind", text())]);
    let resource = object([("group", text()), ("version", text()), ("resource", text())]);
    let user = object([
        ("username", text()),
        ("uid", text()),
        ("groups", list(text())),
        ("extra", declared(Shape::Map(list(text())))),
    ]);
    object([
        ("kind", kind.clone()),
        ("resource", resource.clone()),
        ("subResource", text()),
        ("requestKind", kind),
        ("requestResource", resource),
        ("requestSubResource", text()),
        ("name", text()),
        ("namespace", text()),
        ("operation", text()),
        ("userInfo", user),
        ("dryRun", declared(Shape::Bool)),
        // Each operation has its own options, so they have no declared type.
        ("options", declared(Shape::IntOrString)),
    ])
});

fn declared(shape: Shape) -> Arc<Declaration> {
    Arc::new(Declaration { shape, most: 0, least_bytes: 0 })
}

fn object<const N: usize>(fields: [(&str, Arc<Declaration>); N]) -> Arc<Declaration> {
    // As in Kubernetes, these field names are not escaped, although `namespace` is a reserved word in CEL.
    let field = |(name, declaration): (&str, _)| (Arc::from(name), Field { name: name.to_owned(), declaration });
    declared(Shape::Object(fields.into_iter().map(field).collect::<BTreeMap<_, _>>()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn check_enforces_scope_and_result_type() {
        let policy = |has_params| Scope::Policy { has_params };
        for (text, scope, result_type, expected) in [
            ("object.spec.replicas <= 5", Scope::Webhook, ResultType::Condition, ""),
            (
                "request.namespace == 'a' && request.userInfo.groups.exists(g, g == 'b')",
                Scope::Webhook,
                ResultType::Condition,
                "",
            ),
            (
                "!(request.resource.group == 'a') || has(object.metadata.labels)",
                Scope::Webhook,
                ResultType::Condition,
                "",
            ),
            ("variables.x > 1", policy(false), ResultType::Condition, ""),
            ("variables.x", policy(false), ResultType::Condition, ""),
            ("variables.x > 1", Scope::Webhook, ResultType::Condition, "undeclared reference to 'variables'"),
            ("object.spec.replicas <= params.most", policy(true), ResultType::Condition, ""),
            (
                "object.spec.replicas <= params.most",
                policy(false),
                ResultType::Condition,
                "undeclared reference to 'params'",
            ),
            ("request.nothing == 1", Scope::Webhook, ResultType::Condition, "undefined field 'nothing'"),
            ("object.spec.paused", policy(false), ResultType::Condition, "must evaluate to bool but got dyn"),
            ("1", policy(false), ResultType::Condition, "must evaluate to bool but got int"),
            ("authorizer.requestResource.check('get').allowed()", Scope::Webhook, ResultType::Condition, ""),
            ("authorizer.group('').resource('pods').check('get').allowed()", policy(true), ResultType::Condition, ""),
            (
                "authorizer.path('/').check('get').reason()",
                policy(true),
                ResultType::Text,
                "undeclared reference to 'authorizer'",
            ),
            ("[3, 1].sortBy(x, -x)[0] == 3", Scope::Webhook, ResultType::Condition, ""),
            ("'a' + string(object.spec.replicas)", policy(false), ResultType::Text, ""),
            ("1 + 1", policy(false), ResultType::Text, "must evaluate to string"),
            ("object.spec", policy(false), ResultType::Any, ""),
            ("Object{spec: Object.spec{replicas: 1 + 1}}", policy(false), ResultType::Any, ""),
            (
                "[JSONPatch{op: 'add', path: '/a/' + jsonpatch.escapeKey('b/c'), value: 1}]",
                policy(false),
                ResultType::Any,
                "",
            ),
            ("Other{a: 1}", policy(false), ResultType::Any, "undeclared reference to 'Other'"),
        ] {
            let found = check(text, scope, result_type).err().unwrap_or_default();
            assert!(found.contains(expected) && found.is_empty() == expected.is_empty(), "{text}: {found}");
        }
    }
}
