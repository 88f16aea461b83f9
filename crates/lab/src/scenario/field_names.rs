//! Finds misspelled fields in a CEL expression. Such an expression matches no object, so it would satisfy a count of 0.

use std::sync::Arc;

use serde_json::Value;
use squall_api::cel::{Declaration, Field, ListKind, Program, Shape, Variable};
use squall_api::schema::{self, MESSAGES, Message};

/// The depth below which any field is accepted. Some messages contain themselves.
const MAX_DEPTH: usize = 10;

/// Fails if an expression about `object` selects a field that this message does not have.
pub fn check_against_message(expression: &str, message: &'static Message) -> Result<(), String> {
    check(expression, &of_message(message, MAX_DEPTH))
}

/// Fails if an expression about `object` selects a field that this schema of a custom resource does not have.
pub fn check_against_schema(expression: &str, schema: &Value) -> Result<(), String> {
    let mut schema = schema.clone();
    if let Some(properties) = schema["properties"].as_object_mut() {
        properties.extend(["apiVersion", "kind", "metadata"].map(|name| (name.to_owned(), Value::Null)));
    }
    check(expression, &of_schema(&schema))
}

fn check(expression: &str, object: &Arc<Declaration>) -> Result<(), String> {
    let others = ["oldObject", "objects", "history"].map(Variable::any);
    match Program::compile(expression, [Variable::of("object", object)].into_iter().chain(others).collect()) {
        // Other errors come from types that the evaluation is not strict about.
        Err(error) if error.contains("undefined field") => Err(error),
        Ok(_) | Err(_) => Ok(()),
    }
}

fn of_message(message: &'static Message, depth: usize) -> Arc<Declaration> {
    if message.custom_json || depth == 0 {
        return any();
    }
    let mut fields = Vec::new();
    add_fields(message, depth, &mut fields);
    if depth == MAX_DEPTH {
        fields.extend([("apiVersion", any()), ("kind", any())]);
    }
    object(fields)
}

fn add_fields(message: &'static Message, depth: usize, fields: &mut Vec<(&'static str, Arc<Declaration>)>) {
    for field in message.fields {
        let element = match field.kind {
            schema::Kind::Message(index) if field.json.is_empty() => {
                add_fields(&MESSAGES[index], depth, fields);
                continue;
            }
            // A schema of a custom resource has too many ways to contain itself.
            schema::Kind::Message(index) if !MESSAGES[index].name.ends_with("JSONSchemaProps") => {
                of_message(&MESSAGES[index], depth - 1)
            }
            _ => any(),
        };
        fields.push((
            field.json,
            match field.shape {
                schema::Shape::Single => element,
                schema::Shape::List => declared(Shape::List(element, ListKind::Atomic)),
                schema::Shape::Map => declared(Shape::Map(element)),
            },
        ));
    }
}

fn of_schema(schema: &Value) -> Arc<Declaration> {
    match (schema["properties"].as_object(), schema.get("items")) {
        _ if schema["x-kubernetes-preserve-unknown-fields"] == true
            || schema["x-kubernetes-embedded-resource"] == true =>
        {
            any()
        }
        (Some(properties), _) => object(properties.iter().map(|(name, schema)| (name.as_str(), of_schema(schema)))),
        (None, Some(items)) => declared(Shape::List(of_schema(items), ListKind::Atomic)),
        (None, None) => any(),
    }
}

fn object<'a>(fields: impl IntoIterator<Item = (&'a str, Arc<Declaration>)>) -> Arc<Declaration> {
    let field = |(name, declaration): (&str, _)| (Arc::from(name), Field { name: name.to_owned(), declaration });
    declared(Shape::Object(fields.into_iter().map(field).collect()))
}

/// CEL treats an integer or string as a value of any type.
fn any() -> Arc<Declaration> {
    declared(Shape::IntOrString)
}

fn declared(shape: Shape) -> Arc<Declaration> {
    Arc::new(Declaration { shape, most: 0, least_bytes: 0 })
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use squall_api::Kind;

    use super::*;

    #[test]
    fn only_unknown_fields_are_refused() {
        let pod = Message::find(Kind::Pod.info().message).unwrap();
        for (expression, is_valid) in [
            ("object.kind == 'Pod' && object.metadata.namespace == 'a' && object.metadata.labels.app == 'b'", true),
            ("object.spec.containers.exists(c, has(c.readinessProbe.httpGet) && c.resources.limits.cpu == '1')", true),
            ("object.stauts.phase == 'Failed'", false),
            ("has(object.status.phsae)", false),
            ("object.status.containerStatuses.exists(c, c.restartCuont > 0)", false),
        ] {
            assert_eq!(check_against_message(expression, pod).is_ok(), is_valid, "{expression}");
        }
        let open = json!({"x-kubernetes-preserve-unknown-fields": true});
        let schema = json!({"properties": {"spec": open, "status": {"properties": {"phase": {}}}}});
        for (expression, is_valid) in [
            ("object.spec.anything == 1 && object.status.phase == 'a' && object.metadata.name == 'b'", true),
            ("object.status.phsae == 'a'", false),
        ] {
            assert_eq!(check_against_schema(expression, &schema).is_ok(), is_valid, "{expression}");
        }
    }
}
