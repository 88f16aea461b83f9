//! The values that a chart has, according to its defaults, its schema and its templates.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use squall_manifest_files::change::escape;
use squall_manifest_files::sources::ChartParts;
use squall_manifest_model::{items, text};

use crate::edit::merge::merge;

/// The maximum number of schema nodes to visit. A limit is needed because `$ref`s can form cycles.
const MAX_SCHEMA_NODES: usize = 20_000;
/// The maximum number of charts that are visited. A subchart is visited once for each alias, so the number can grow
/// exponentially with nesting.
const MAX_CHARTS: usize = 500;
/// The maximum length of the JSON pointer of a value.
const MAX_POINTER_BYTES: usize = 200;

/// The values of a chart and its subcharts. Each value is identified by its JSON pointer.
#[derive(Debug, Default)]
pub struct Catalog {
    /// The defaults, merged with the user's values.
    pub values: Value,
    /// The JSON pointers of all known values.
    pub pointers: BTreeSet<String>,
    /// The templates, by a path such as `charts/redis/templates/service.yaml`.
    pub templates: BTreeMap<String, Template>,
    /// The fields that templates read from a variable or from the dot (`.`). An example is `lifecycle` in
    /// `$app.lifecycle`.
    pub relative_fields: BTreeSet<String>,
    /// The whole paths of the `relative_fields` as JSON pointers, such as `/pdb/enabled` for `$app.pdb.enabled`.
    pub relative_paths: BTreeSet<String>,
    charts: usize,
}

/// What a template reads.
#[derive(Debug, Default)]
pub struct Template {
    /// The JSON pointer of the values of the template's chart: `/redis` for the subchart redis, or empty for the root
    /// chart.
    pub scope: String,
    /// The values that the template reads by their full path, such as `.Values.a.b`.
    pub uses: BTreeSet<String>,
    pub has_budget: bool,
}

impl Catalog {
    /// Returns the catalog of a chart with the user's values.
    pub fn new(chart: &ChartParts, user_values: &Value) -> Self {
        let mut catalog = Self::default();
        let mut values = catalog.add_chart(chart, "", "");
        catalog.add_values(&values, "");
        catalog.add_values(user_values, "");
        merge(&mut values, user_values);
        Self { values, ..catalog }
    }

    /// Returns the key of a value. For a list item, returns the item's `name`.
    pub fn name_of<'a>(&'a self, pointer: &'a str) -> &'a str {
        let (parent, key) = pointer.rsplit_once('/').unwrap_or_default();
        let is_item = self.values.pointer(parent).is_some_and(Value::is_array);
        self.values.pointer(pointer).filter(|_| is_item).map_or(key, |item| text(item, "/name"))
    }

    /// Adds a chart, and returns its default values.
    fn add_chart(&mut self, chart: &ChartParts, scope: &str, directory: &str) -> Value {
        let mut values = json!({});
        self.charts += 1;
        if self.charts > MAX_CHARTS {
            return values;
        }
        for subchart in &chart.subcharts {
            for name in names_of(subchart, chart) {
                // The templates of a library chart read the values of the parent chart.
                let is_library = subchart.definition["type"] == "library";
                let scope = if is_library { scope.to_owned() } else { format!("{scope}/{}", escape(name)) };
                values[name] = self.add_chart(subchart, &scope, &format!("{directory}charts/{name}/"));
            }
        }
        if chart.values.is_object() {
            merge(&mut values, &chart.values);
        }
        self.add_schema(&chart.schema, scope);
        for (path, text) in &chart.templates {
            let template = self.scan(text, scope);
            self.templates.insert(format!("{directory}{path}"), template);
        }
        values
    }

    fn add_values(&mut self, values: &Value, parent: &str) {
        let fields = values.as_object().into_iter().flatten().map(|(name, value)| (escape(name), value));
        // Include the named items of lists, because a list often has one item for each workload.
        let named_items = items(values, "").enumerate().filter(|(_, item)| item["name"].is_string());
        let children = fields.chain(named_items.map(|(index, item)| (index.to_string(), item)));
        for (key, value) in children.filter(|_| parent.len() < MAX_POINTER_BYTES) {
            let pointer = format!("{parent}/{key}");
            self.add_values(value, &pointer);
            self.pointers.insert(pointer);
        }
    }

    fn add_schema(&mut self, root: &Value, scope: &str) {
        let mut nodes = vec![(scope.to_owned(), root)];
        let mut next = 0;
        while let Some((pointer, schema)) = nodes.get(next).filter(|_| nodes.len() < MAX_SCHEMA_NODES).cloned() {
            let referenced = text(schema, "/$ref").strip_prefix('#').and_then(|target| root.pointer(target));
            let parts = ["/allOf", "/anyOf", "/oneOf"].into_iter().flat_map(|list| items(schema, list));
            nodes.extend(parts.chain(referenced).map(|part| (pointer.clone(), part)));
            let properties = schema["properties"].as_object().filter(|_| pointer.len() < MAX_POINTER_BYTES);
            nodes.extend(
                properties.into_iter().flatten().map(|(name, part)| (format!("{pointer}/{}", escape(name)), part)),
            );
            next += 1;
        }
        self.pointers.extend(nodes.into_iter().map(|(pointer, _)| pointer));
    }

    fn scan(&mut self, text: &str, scope: &str) -> Template {
        let mut uses = BTreeSet::new();
        for action in text.split("{{").skip(1).filter_map(|rest| rest.split("}}").next()) {
            // `(.Values.a).b` is the same as `.Values.a.b`.
            let action = action.replace(").", ".");
            let words = action.split(|c: char| !c.is_ascii_alphanumeric() && c != '.' && c != '_');
            for word in words.filter(|word| word.len() < MAX_POINTER_BYTES) {
                let Some((_, path)) = word.split_once(".Values.") else {
                    self.relative_fields.extend(word.split('.').skip(1).map(str::to_owned));
                    self.relative_paths.extend(word.find('.').map(|start| word[start..].replace('.', "/")));
                    continue;
                };
                let mut pointer = scope.to_owned();
                for name in path.split('.') {
                    pointer = format!("{pointer}/{name}");
                    self.pointers.insert(pointer.clone());
                }
                uses.insert(pointer);
            }
        }
        Template { scope: scope.to_owned(), uses, has_budget: text.contains("PodDisruptionBudget") }
    }
}

/// Returns the keys under which the parent chart keeps a subchart's values. These keys are the subchart's aliases, or
/// else its name.
fn names_of<'a>(subchart: &'a ChartParts, parent: &'a ChartParts) -> BTreeSet<&'a str> {
    let name = text(&subchart.definition, "/name");
    let dependencies = items(&parent.definition, "/dependencies").filter(|dependency| dependency["name"] == name);
    let names: BTreeSet<&str> = dependencies.map(|dependency| dependency["alias"].as_str().unwrap_or(name)).collect();
    if names.is_empty() { BTreeSet::from([name]) } else { names }
}
