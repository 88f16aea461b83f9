//! Tests that the JSON Schemas in `docs/reference/schemas` are current. Run with `UPDATE_EXPECT=1` to write them.

use std::path::Path;

use expect_test::expect_file;
use schemars::Schema;
use schemars::generate::SchemaSettings;

use crate::project::Project;
use crate::report::Report;

#[test]
fn project_schema_is_current() {
    let generator = SchemaSettings::default().for_deserialize().into_generator();
    assert_current("project.json", &generator.into_root_schema_for::<Project>());
}

#[test]
fn result_schema_is_current() {
    let generator = SchemaSettings::default().for_serialize().into_generator();
    assert_current("test-result.json", &generator.into_root_schema_for::<Report>());
}

fn assert_current(name: &str, schema: &Schema) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs/reference/schemas").join(name);
    expect_file![path].assert_eq(&format!("{}\n", serde_json::to_string_pretty(schema).unwrap()));
}
