//! Checks that the published JSON Schemas are current. `UPDATE_EXPECT=1` regenerates them.

use expect_test::expect_file;
use schemars::JsonSchema;
use schemars::generate::SchemaSettings;

use crate::runner::Record;
use crate::scenario::ScenarioFile;

fn render<T: JsonSchema>(settings: SchemaSettings, title: &str) -> String {
    let mut schema = settings.into_generator().into_root_schema_for::<T>();
    schema.insert("title".to_owned(), title.into());
    // The descriptions come from doc comments, which use Rust's name for null.
    serde_json::to_string_pretty(&schema).unwrap().replace("`None`", "`null`") + "\n"
}

#[test]
fn scenario_schema_is_current() {
    let schema = render::<ScenarioFile>(SchemaSettings::draft2020_12(), "Squall scenario");
    expect_file!["../../../docs/reference/schemas/scenario.json"].assert_eq(&schema);
}

#[test]
fn chaos_result_schema_is_current() {
    let settings = SchemaSettings::draft2020_12().for_serialize();
    let schema = render::<Vec<Record>>(settings, "Output of squall chaos run -o json");
    expect_file!["../../../docs/reference/schemas/chaos-result.json"].assert_eq(&schema);
}
