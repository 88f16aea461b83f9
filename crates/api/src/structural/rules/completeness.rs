//! Checks that every field that a logical junctor (`allOf`, `anyOf`, `oneOf` or `not`) restricts is also defined
//! outside the junctor.

use squall_proto::apiextensions::v1::JsonSchemaProps;

use crate::field::{Errors, Path};

/// The schema that defines a value, if it exists, and the path where it is expected.
#[derive(Clone, Copy)]
struct Definition<'a> {
    schema: Option<&'a JsonSchemaProps>,
    path: &'a Path,
}

/// Checks the junctors of the root schema: each field and list item that they restrict must be defined. As in
/// Kubernetes, junctors below the root are not checked.
pub(super) fn check(schema: &JsonSchemaProps, path: &Path, errors: &mut Errors) {
    check_logic(schema, Definition { schema: Some(schema), path }, path, errors);
}

fn check_logic(logic: &JsonSchemaProps, defined: Definition<'_>, path: &Path, errors: &mut Errors) {
    if let Some(not) = logic.not.as_deref() {
        check_nested(not, defined, &path.child("not"), errors);
    }
    for (name, schemas) in [("allOf", &logic.all_of), ("anyOf", &logic.any_of), ("oneOf", &logic.one_of)] {
        for (index, schema) in schemas.iter().enumerate() {
            check_nested(schema, defined, &path.child(name).index(index), errors);
        }
    }
}

fn check_nested(logic: &JsonSchemaProps, defined: Definition<'_>, path: &Path, errors: &mut Errors) {
    let Some(schema) = defined.schema else {
        return errors.required(defined.path, &format!("because it is defined in {path}"));
    };
    check_logic(logic, defined, path, errors);
    if let Some(items) = logic.items.as_ref().and_then(|items| items.schema.as_deref()) {
        let item_schema = schema.items.as_ref().and_then(|items| items.schema.as_deref());
        let definition_path = defined.path.child("items");
        check_nested(items, Definition { schema: item_schema, path: &definition_path }, &path.child("items"), errors);
    }
    for (name, field) in &logic.properties {
        let definition_path = defined.path.child("properties").key(name);
        let below = Definition { schema: schema.properties.get(name), path: &definition_path };
        check_nested(field, below, &path.child("properties").key(name), errors);
    }
}
