//! Support for generating the JSON Schemas in `docs/reference/schemas`. This module adds what `#[derive(JsonSchema)]`
//! cannot infer: types with custom serialization. To update the files, run the tests with `UPDATE_EXPECT=1`.

use std::borrow::Cow;
use std::path::{Path, PathBuf};

use schemars::generate::{Contract, SchemaSettings};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde_json::{Value, json};
use squall_cluster::Part;

/// The schema of a field that uses [`squall_api::duration`].
pub enum Duration {}

/// The schema of a [`Part`].
pub enum Component {}

/// The schema of a string that is often written without quotes. The YAML parser reads any scalar as a string.
pub enum Scalar {}

/// Returns the path of a published schema.
pub fn path(file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/reference/schemas").join(file)
}

/// Returns the schema of `T`, as input or as output.
pub fn generate<T: JsonSchema>(title: &str, contract: Contract) -> Value {
    let settings = SchemaSettings::draft2020_12().with(|settings| settings.contract = contract);
    let mut schema = settings.into_generator().into_root_schema_for::<T>();
    schema.insert("title".to_owned(), title.into());
    schema.to_value()
}

/// Requires at least one expression in a rule.
pub fn complete_rule(schema: &mut Schema) {
    schema.insert("anyOf".to_owned(), json!(["always", "whenSettled"].map(|key| json!({"required": [key]}))));
}

impl JsonSchema for Duration {
    fn schema_name() -> Cow<'static, str> {
        "Duration".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "description": "A duration, such as `300ms`, `1.5s` or `1m30s`.",
            "type": "string",
            "pattern": r"^(0|(([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|ms|s|m|h))+)$",
        })
    }
}

impl JsonSchema for Scalar {
    fn schema_name() -> Cow<'static, str> {
        "Scalar".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({"type": ["string", "number", "boolean"]})
    }
}

impl JsonSchema for Component {
    fn schema_name() -> Cow<'static, str> {
        "Component".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "description": "A built-in cluster component.",
            "type": "string",
            "enum": <Part as clap::ValueEnum>::value_variants(),
        })
    }
}
