//! Converts the OpenAPI 3 documents to one OpenAPI 2 (Swagger) document in JSON.

use serde_json::{Map, Value, json};
use squall_collections::CollectMap;

use super::{TITLE, VERSION};

/// Builds the OpenAPI 2 document from the OpenAPI 3 documents of all groups.
#[must_use]
pub fn document<'a>(documents: impl Iterator<Item = &'a Value>) -> Value {
    let mut paths = Map::new();
    let mut definitions = Map::new();
    for document in documents {
        for (path, item) in document["paths"].as_object().into_iter().flatten() {
            paths.insert(path.clone(), path_item(item));
        }
        for (name, schema) in document["components"]["schemas"].as_object().into_iter().flatten() {
            definitions.insert(name.clone(), definition(schema));
        }
    }
    json!({"swagger": "2.0", "info": {"title": TITLE, "version": VERSION}, "paths": paths, "definitions": definitions})
}

/// Converts a top-level schema. As in Kubernetes, a schema that preserves unknown fields loses its properties, because
/// OpenAPI 2 clients would reject fields that are not listed.
fn definition(schema: &Value) -> Value {
    if schema[PRESERVE_UNKNOWN_FIELDS] == true {
        let kind = "x-kubernetes-group-version-kind";
        return json!({"type": "object", kind: schema[kind]});
    }
    convert_schema(schema)
}

const PRESERVE_UNKNOWN_FIELDS: &str = "x-kubernetes-preserve-unknown-fields";

/// Removes what OpenAPI 2 cannot express, as Kubernetes does. That is `anyOf`, `oneOf`, `not`, `nullable`, and the
/// structure of a value that preserves unknown fields.
fn simplify(schema: &mut Map<String, Value>) {
    let alternatives = ["anyOf", "oneOf", "not"];
    let had_alternatives = alternatives.iter().filter(|name| schema.remove(**name).is_some()).count() > 0;
    if had_alternatives && schema.get("format").is_some_and(|format| format == "int-or-string") {
        schema.insert("type".to_owned(), "string".into());
    }
    let is_anything = schema.get(PRESERVE_UNKNOWN_FIELDS) == Some(&Value::Bool(true));
    if schema.remove("nullable") == Some(Value::Bool(true)) || is_anything {
        ["type", "items", "properties"].iter().for_each(|name| drop(schema.remove(*name)));
    }
}

/// Converts a schema and its references. OpenAPI 2 references point to `#/definitions` and may have sibling keys.
fn convert_schema(schema: &Value) -> Value {
    let Value::Object(fields) = schema else { return schema.clone() };
    let mut all: Map<String, Value> =
        fields.iter().map(|(name, value)| (name.clone(), convert_nested(name, value))).collect_map();
    simplify(&mut all);
    if let Some(reference) = all.get("$ref").and_then(Value::as_str) {
        let name = reference.trim_start_matches("#/components/schemas/").to_owned();
        all.insert("$ref".to_owned(), format!("#/definitions/{name}").into());
    }
    let single = all.get("allOf").and_then(Value::as_array).filter(|list| list.len() == 1);
    if let Some(reference) = single.and_then(|list| list[0].get("$ref")).cloned() {
        all.remove("allOf");
        all.insert("$ref".to_owned(), reference);
    }
    Value::Object(all)
}

/// Converts the schemas nested under the keyword `name`. The keys of `properties` are field names, even if they look
/// like keywords.
fn convert_nested(name: &str, value: &Value) -> Value {
    match (name, value) {
        ("properties", Value::Object(fields)) => {
            fields.iter().map(|(name, field)| (name.clone(), convert_schema(field))).collect_map::<Map<_, _>>().into()
        }
        ("items" | "additionalProperties", schema) => convert_schema(schema),
        ("allOf", Value::Array(schemas)) => schemas.iter().map(convert_schema).collect(),
        (_, other) => other.clone(),
    }
}

fn path_item(item: &Value) -> Value {
    let mut fields = Map::new();
    for (name, value) in item.as_object().into_iter().flatten() {
        let new = if name == "parameters" { parameters(value).into() } else { operation(value) };
        fields.insert(name.clone(), new);
    }
    Value::Object(fields)
}

/// Converts parameters. OpenAPI 2 inlines the schema of a parameter.
fn parameters(list: &Value) -> Vec<Value> {
    let flat = |parameter: &Value| {
        let mut fields = parameter.as_object().cloned().unwrap_or_default();
        if let Some(Value::Object(schema)) = fields.remove("schema") {
            fields.extend(schema);
        }
        Value::Object(fields)
    };
    list.as_array().into_iter().flatten().map(flat).collect()
}

fn operation(operation: &Value) -> Value {
    let mut fields = operation.as_object().cloned().unwrap_or_default();
    let mut all_parameters = parameters(&operation["parameters"]);
    if let Some(body) = fields.remove("requestBody") {
        fields.insert("consumes".to_owned(), media_types(&body["content"]));
        let required = body["required"].as_bool().unwrap_or(false);
        all_parameters
            .push(json!({"name": "body", "in": "body", "required": required, "schema": schema_of(&body["content"])}));
    }
    fields.insert("parameters".to_owned(), all_parameters.into());
    let v3_responses = operation["responses"].as_object();
    if let Some(content) =
        v3_responses.and_then(|v3_responses| v3_responses.get("200")).map(|v3_response| &v3_response["content"])
    {
        fields.insert("produces".to_owned(), media_types(content));
    }
    let response = |v3_response: &Value| {
        let mut new = json!({"description": v3_response["description"]});
        if v3_response["content"].is_object() {
            new["schema"] = schema_of(&v3_response["content"]);
        }
        new
    };
    let responses: Map<String, Value> = v3_responses
        .into_iter()
        .flatten()
        .map(|(code, v3_response)| (code.clone(), response(v3_response)))
        .collect_map();
    fields.insert("responses".to_owned(), responses.into());
    Value::Object(fields)
}

fn media_types(content: &Value) -> Value {
    content.as_object().into_iter().flat_map(Map::keys).cloned().collect::<Vec<String>>().into()
}

/// Returns the schema of a body, which is the same for all its media types.
fn schema_of(content: &Value) -> Value {
    let first = content.as_object().and_then(|types| types.values().next());
    first.map_or(Value::Null, |body| convert_schema(&body["schema"]))
}

#[cfg(test)]
mod tests {
    use super::super::definitions::GroupVersion;
    use super::*;

    #[test]
    fn v3_document_converts_to_v2() {
        let apps = GroupVersion { group: "apps", version: "v1" };
        let document = document([super::super::v3(apps)].iter());
        let deployment = &document["definitions"]["io.k8s.api.apps.v1.Deployment"];
        assert_eq!(deployment["properties"]["spec"]["$ref"], "#/definitions/io.k8s.api.apps.v1.DeploymentSpec");
        let create = &document["paths"]["/apis/apps/v1/namespaces/{namespace}/deployments"]["post"];
        let body = create["parameters"].as_array().unwrap().last().unwrap();
        assert_eq!(body["schema"]["$ref"], "#/definitions/io.k8s.api.apps.v1.Deployment");
        assert_eq!(create["responses"]["201"]["schema"]["$ref"], "#/definitions/io.k8s.api.apps.v1.Deployment");
        assert!(!document.to_string().contains("#/components/"));
    }

    #[test]
    fn property_may_be_named_like_keyword() {
        let schema = json!({"type": "object", "properties": {"not": {"type": "string"}, "nullable": {"type": "string",
            "nullable": true}, "any": {"anyOf": [{"type": "string"}]}}});
        let expected = json!({"type": "object", "properties": {"not": {"type": "string"}, "nullable": {}, "any": {}}});
        assert_eq!(definition(&schema), expected);
        assert_eq!(definition(&json!({"type": "object", PRESERVE_UNKNOWN_FIELDS: true}))["type"], "object");
    }
}
