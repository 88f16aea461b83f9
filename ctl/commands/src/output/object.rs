//! Output of whole objects: JSON, YAML, names, templates, custom columns.

use std::sync::atomic::{AtomicBool, Ordering};

use serde_json::{Value, json};
use squall_api::jsonpath::{Path, Template};
use squall_api::{Object, manifest};
use squall_client::files;
use squall_platform::process::{self, ProcessLocal};

use super::values::{cell_of, indented, text_of};
use super::{line, print_cells, text};
use crate::failure::Failure;

/// The formats of `-o` that every command has, as kubectl lists them before `yaml`, without Go templates.
const FORMATS: &str = "json,jsonpath,jsonpath-as-json,jsonpath-file,name";
const GAP: usize = 3;

/// Whether this command has printed a YAML document, from which the next one must be separated.
static HAS_PRINTED_YAML: ProcessLocal<AtomicBool> = ProcessLocal::new(AtomicBool::default);

/// The formats of `-o`.
#[derive(Debug, Clone)]
pub enum Format {
    /// A table with the kind's default columns.
    Table,
    /// A table with all of the kind's columns.
    Wide,
    Json,
    Yaml,
    /// `kind/name`.
    Name,
    /// The output of a template.
    JsonPath(Template),
    /// The values at each path of a template, as a JSON array.
    JsonPathAsJson(Template),
    /// Custom columns: heading and path.
    Columns(Vec<(String, Path)>),
}

impl Format {
    /// Parses the value of `-o` for a command that has tables; without one, it is a table.
    pub fn parse(output: Option<&str>) -> Result<Self, Failure> {
        let output = output.unwrap_or_default();
        match output.split_once('=').unwrap_or((output, "")) {
            ("wide", "") => Ok(Self::Wide),
            ("custom-columns" | "custom-columns-file", "") => {
                Err(Failure::error("custom-columns format specified but no custom columns given"))
            }
            ("custom-columns", columns) => columns_of(columns).map(Self::Columns),
            ("custom-columns-file", file) => columns_of_file(&read(file)?).map(Self::Columns),
            _ => Self::parse_among(output, &format!("custom-columns,custom-columns-file,{FORMATS},wide,yaml")),
        }
    }

    /// Like [`Self::parse`], for a command that prints a message unless it prints objects.
    pub fn parse_without_tables(output: Option<&str>) -> Result<Self, Failure> {
        Self::parse_among(output.unwrap_or_default(), &format!("{FORMATS},yaml"))
    }

    fn parse_among(output: &str, allowed: &str) -> Result<Self, Failure> {
        let (name, argument) = output.split_once('=').unwrap_or((output, ""));
        match (name.to_lowercase().as_str(), argument) {
            ("", "") => Ok(Self::Table),
            ("json", "") => Ok(Self::Json),
            ("yaml", "") => Ok(Self::Yaml),
            ("name", "") => Ok(Self::Name),
            ("jsonpath" | "jsonpath-as-json" | "jsonpath-file", "") => {
                Err(Failure::error("template format specified but no template given"))
            }
            ("jsonpath", template) => jsonpath(template).map(Self::JsonPath),
            ("jsonpath-file", file) => jsonpath(&read(file)?).map(Self::JsonPath),
            ("jsonpath-as-json", template) => jsonpath(template).map(Self::JsonPathAsJson),
            _ => Err(Failure::error(format!(
                "unable to match a printer suitable for the output format {output:?}, allowed formats are: {allowed}"
            ))),
        }
    }

    /// Whether the output is a table whose columns depend on the kind.
    pub const fn is_table(&self) -> bool {
        matches!(self, Self::Table | Self::Wide)
    }
}

fn read(file: &str) -> Result<String, Failure> {
    files::text(process::resolve(file)).map_err(|error| Failure::error(format!("reading {file}: {error}")))
}

fn jsonpath(template: &str) -> Result<Template, Failure> {
    Template::parse(template).map_err(|problem| Failure::error(format!("error parsing jsonpath {template}, {problem}")))
}

fn columns_of(spec: &str) -> Result<Vec<(String, Path)>, Failure> {
    let columns = spec.split(',').map(|column| match column.split_once(':') {
        Some((heading, path)) => Ok((heading.to_owned(), Path::relaxed(path).map_err(Failure::error)?)),
        None => {
            Err(Failure::error(format!("unexpected custom-columns spec: {column}, expected <header>:<json-path-expr>")))
        }
    });
    columns.collect()
}

/// Parses two lines: headings, and the paths below them.
fn columns_of_file(text: &str) -> Result<Vec<(String, Path)>, Failure> {
    let mut lines = text.lines();
    let headings = lines.next().unwrap_or_default().split_whitespace();
    let paths: Vec<&str> = lines.next().unwrap_or_default().split_whitespace().collect();
    let columns: Vec<(&str, &str)> = headings.zip(paths.iter().copied()).collect();
    if columns.len() != paths.len() || columns.is_empty() {
        return Err(Failure::error("custom-columns-file must have a line of headings and a line with as many paths"));
    }
    let columns = columns
        .into_iter()
        .map(|(heading, path)| Ok((heading.to_owned(), Path::relaxed(path).map_err(Failure::error)?)));
    columns.collect()
}

/// Returns an object's name with its type, like `deployment.apps/kubia`.
pub fn named(object: &Object) -> String {
    format!("{}/{}", object.kind().info().singular_group(), object.meta().name)
}

/// Options for output that is not a table.
#[derive(Debug, Clone, Copy, Default)]
pub struct PrintOptions {
    /// Print a single object by itself instead of in a `List`. This is set when the object was requested by name.
    pub single: bool,
    /// Include `metadata.managedFields`.
    pub managed_fields: bool,
    /// Omit the column headings.
    pub no_headers: bool,
}

/// Prints objects in a format that is not a table.
pub fn print_objects(objects: &[Object], options: PrintOptions, format: &Format) -> Result<(), Failure> {
    let managed_fields = ManagedFields::of(options.managed_fields);
    match (format, objects) {
        (Format::Name, _) => objects.iter().for_each(|object| line(&named(object))),
        (Format::Columns(columns), _) => {
            let heading = columns.iter().map(|(heading, _)| heading.clone()).collect();
            let rows = objects.iter().map(|object| row(&object.to_json(), columns));
            let cells = (!options.no_headers).then_some(Ok(heading)).into_iter().chain(rows);
            print_cells(&cells.collect::<Result<Vec<_>, _>>()?, GAP);
        }
        (_, [object]) if options.single => print_document(object.to_json(), managed_fields, format)?,
        _ => print_document(list_of(objects.iter().map(Object::to_json).collect()), managed_fields, format)?,
    }
    Ok(())
}

/// Prints an object or a `List` as YAML, as JSON or through a template. All commands print objects with this function.
pub fn print_document(mut document: Value, managed_fields: ManagedFields, format: &Format) -> Result<(), Failure> {
    let failed = |problem| Failure::error(format!("error executing jsonpath: {problem}"));
    if matches!(format, Format::Json | Format::Yaml) {
        managed_fields.apply(&mut document);
        let items = document.get_mut("items").and_then(Value::as_array_mut);
        items.into_iter().flatten().for_each(|item| managed_fields.apply(item));
    }
    match format {
        Format::Yaml => {
            let separator = if HAS_PRINTED_YAML.swap(true, Ordering::Relaxed) { "---\n" } else { "" };
            text(&format!("{separator}{}", manifest::to_yaml(&document)));
        }
        Format::JsonPath(template) => {
            let results = template.find(&document).map_err(failed)?.into_iter();
            text(&results.map(|values| Vec::from_iter(values.into_iter().map(text_of)).join(" ")).collect::<String>());
        }
        Format::JsonPathAsJson(template) => {
            for values in template.find(&document).map_err(failed)? {
                line(&indented(&values)?);
            }
        }
        Format::Json | Format::Name | Format::Columns(_) | Format::Table | Format::Wide => line(&indented(&document)?),
    }
    Ok(())
}

fn row(json: &Value, columns: &[(String, Path)]) -> Result<Vec<String>, Failure> {
    let cell = |path: &Path| match path.find(json).map_err(Failure::error)?.as_slice() {
        [] => Ok("<none>".to_owned()),
        found => Ok(Vec::from_iter(found.iter().copied().map(cell_of)).join(",")),
    };
    columns.iter().map(|(_, path)| cell(path)).collect()
}

/// Combines several objects into a `List`, as kubectl does.
pub fn list_of(items: Vec<Value>) -> Value {
    json!({"apiVersion": "v1", "items": items, "kind": "List", "metadata": {"resourceVersion": ""}})
}

/// Whether output includes `metadata.managedFields`. As in kubectl, they are left out unless requested.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ManagedFields {
    /// Left out.
    Hidden,
    /// Included.
    Shown,
}

impl ManagedFields {
    /// Converts the value of `--show-managed-fields`.
    pub const fn of(shown: bool) -> Self {
        if shown { Self::Shown } else { Self::Hidden }
    }

    fn apply(self, json: &mut Value) {
        if self == Self::Hidden
            && let Some(metadata) = json.get_mut("metadata").and_then(Value::as_object_mut)
        {
            metadata.remove("managedFields");
        }
    }
}

/// The object as JSON.
pub fn json_of(object: &Object, managed_fields: ManagedFields) -> Value {
    let mut json = object.to_json();
    managed_fields.apply(&mut json);
    json
}
