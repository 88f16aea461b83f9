//! Validates a `CustomResourceDefinition`, with Kubernetes' messages. Schemas are validated in `structural`.

use std::collections::BTreeSet;

use squall_proto::apiextensions::v1::{
    CustomResourceColumnDefinition, CustomResourceDefinition, CustomResourceDefinitionNames,
    CustomResourceDefinitionSpec, CustomResourceDefinitionVersion, SelectableField,
};

use super::Kind;
use super::conversion_rules::validate_conversion;
use super::definition_label::validate_label;
use super::definition_subresources::{validate_path, validate_root_with_status, validate_subresources};
use crate::field::{Errors, Path};
use crate::structural::Accepted;
use crate::{jsonpath, names, structural};

const COLUMN_TYPES: [&str; 5] = ["boolean", "date", "integer", "number", "string"];
const COLUMN_FORMATS: [&str; 8] = ["byte", "date", "date-time", "double", "float", "int32", "int64", "password"];
/// The API groups of built-in types that are never stored.
const RESERVED_GROUPS: [&str; 4] =
    ["authentication.k8s.io", "authorization.k8s.io", "apidiscovery.k8s.io", "meta.k8s.io"];
const MAX_VERSIONS: usize = 100;
const MAX_SELECTABLE_FIELDS: usize = 8;
/// The maximum length of a column's path, in bytes.
const MAX_PATH_BYTES: usize = 1024;

/// The facts about a stored definition that decide which changes are allowed.
#[derive(Debug, Clone, Copy)]
pub(super) struct Update {
    /// Whether the definition is established, so that objects may exist.
    pub(super) is_established: bool,
}

/// Validates a definition. On update, `old` is the definition that it replaces.
pub(super) fn validate(
    definition: &CustomResourceDefinition,
    old: Option<&CustomResourceDefinition>,
    errors: &mut Errors,
) {
    let spec = &definition.spec;
    let path = Path::new("spec");
    let expected_name = format!("{}.{}", spec.names.plural, spec.group);
    if old.is_none() && !definition.metadata.name.is_empty() && definition.metadata.name != expected_name {
        let detail = "must be spec.names.plural+\".\"+spec.group";
        errors.invalid(&Path::new("metadata").child("name"), &definition.metadata.name, detail);
    }
    validate_group(&spec.group, &path.child("group"), errors);
    errors.required_one_of(&path.child("scope"), &spec.scope, &["Cluster", "Namespaced"]);
    validate_versions(spec, old.map(|old| &old.spec), &path.child("versions"), errors);
    for (field, _) in main_names(&spec.names).into_iter().filter(|(_, name)| name.is_empty()) {
        errors.required(&path.child("names").child(field), "");
    }
    validate_names(&spec.names, &path.child("names"), errors);
    if let Some(conversion) = &spec.conversion {
        validate_conversion(conversion, &path.child("conversion"), errors);
    }
    if spec.preserve_unknown_fields {
        let detail =
            "cannot set to true, set x-kubernetes-preserve-unknown-fields to true in spec.versions[*].schema instead";
        errors.invalid(&path.child("preserveUnknownFields"), &true, detail);
    }
    validate_stored(definition, &Path::new("status").child("storedVersions"), errors);
    validate_approval(definition, errors);
}

/// Checks a change of a definition.
pub(super) fn validate_update(
    new: &CustomResourceDefinition,
    old: &CustomResourceDefinition,
    update: Update,
    errors: &mut Errors,
) {
    let spec = &new.spec;
    let before = &old.spec;
    let path = Path::new("spec");
    let mut immutable = vec![
        (path.child("group"), &spec.group, &before.group),
        (path.child("names").child("plural"), &spec.names.plural, &before.names.plural),
    ];
    if update.is_established {
        immutable.push((path.child("scope"), &spec.scope, &before.scope));
        immutable.push((path.child("names").child("kind"), &spec.names.kind, &before.names.kind));
    }
    for (path, new, _) in immutable.into_iter().filter(|(_, new, old)| new != old) {
        errors.invalid(&path, new, "field is immutable");
    }
}

/// Validates an update of the status subresource.
pub(super) fn validate_status(definition: &CustomResourceDefinition, errors: &mut Errors) {
    validate_names(&definition.status.accepted_names, &Path::new("status.acceptedNames"), errors);
}

fn validate_group(group: &str, path: &Path, errors: &mut Errors) {
    let problems = names::dns1123_subdomain(group);
    if group.is_empty() {
        errors.required(path, "");
    } else if !problems.is_empty() {
        errors.invalid(path, &group, &problems.join(","));
    } else if !group.contains('.') {
        errors.invalid(path, &group, "should be a domain with at least one dot");
    } else if RESERVED_GROUPS.contains(&group) || Kind::ALL.iter().any(|kind| kind.info().group == group) {
        // Kubernetes accepts a definition in a built-in group. In Squall, its objects would be stored among the
        // built-in objects, and the built-in controllers would delete them.
        errors.forbidden(path, "must not be a group of this cluster's own kinds");
    }
}

fn main_names(names: &CustomResourceDefinitionNames) -> [(&'static str, &String); 4] {
    [("plural", &names.plural), ("singular", &names.singular), ("kind", &names.kind), ("listKind", &names.list_kind)]
}

fn validate_names(names: &CustomResourceDefinitionNames, path: &Path, errors: &mut Errors) {
    for (field, name) in main_names(names) {
        let path = path.child(field);
        let problems = names::dns1035_label(&name.to_lowercase());
        match field {
            _ if name.is_empty() => {}
            "kind" | "listKind" if !problems.is_empty() => {
                let detail = format!("may have mixed case, but should otherwise match: {}", problems.join(","));
                errors.invalid(&path, name, &detail);
            }
            "kind" | "listKind" => {}
            _ => validate_label(name, &path, errors),
        }
    }
    if !names.kind.is_empty() && names.kind == names.list_kind {
        errors.invalid(&path.child("listKind"), &names.list_kind, "kind and listKind may not be the same");
    }
    for (field, list) in [("shortNames", &names.short_names), ("categories", &names.categories)] {
        for (index, name) in list.iter().enumerate() {
            validate_label(name, &path.child(field).index(index), errors);
        }
    }
}

fn validate_versions(
    spec: &CustomResourceDefinitionSpec,
    old: Option<&CustomResourceDefinitionSpec>,
    path: &Path,
    errors: &mut Errors,
) {
    if spec.versions.len() > MAX_VERSIONS {
        return errors.too_many(path, spec.versions.len(), MAX_VERSIONS);
    }
    let mut seen = BTreeSet::new();
    for (index, version) in spec.versions.iter().enumerate() {
        validate_label(&version.name, &path.index(index).child("name"), errors);
        if index == 0 && !version.name.is_empty() {
            // Kubernetes' internal type repeats the first version in `spec.version`.
            validate_label(&version.name, &Path::new("spec").child("version"), errors);
        }
        seen.insert(&version.name);
    }
    for (index, version) in spec.versions.iter().enumerate() {
        let is_same = |old: &CustomResourceDefinitionVersion| old.name == version.name && old.schema == version.schema;
        let is_unchanged = old.is_some_and(|old| old.versions.iter().any(is_same));
        let accepted = if is_unchanged { Accepted::Before } else { Accepted::No };
        validate_version(version, accepted, &ErrorPaths::for_version(spec, index), index == 0, errors);
    }
    if seen.len() < spec.versions.len() {
        errors.invalid(path, &names_of(spec), "must contain unique version names");
    }
    if spec.versions.iter().filter(|version| version.storage).count() != 1 {
        errors.invalid(path, &names_of(spec), "must have exactly one version marked as storage version");
    }
}

/// Returns the version names to show in an error. Kubernetes instead prints the full versions, including their schemas.
fn names_of(spec: &CustomResourceDefinitionSpec) -> Vec<&str> {
    spec.versions.iter().map(|version| version.name.as_str()).collect()
}

/// The paths at which errors in a version are reported. Kubernetes' internal type moves a setting to the top level of
/// the spec if all versions share it, which is always the case with a single version.
struct ErrorPaths {
    version: Path,
    schema: SettingPath,
    subresources: SettingPath,
    columns: SettingPath,
    fields: SettingPath,
}

/// The error path of a setting, and whether all versions share the setting.
struct SettingPath {
    path: Path,
    is_shared: bool,
}

impl ErrorPaths {
    fn for_version(spec: &CustomResourceDefinitionSpec, index: usize) -> Self {
        let spec_path = Path::new("spec");
        let version = Path::new("spec").child("versions").index(index);
        let setting_path = |name: &str, shared: &str, is_shared: bool| SettingPath {
            path: if is_shared { spec_path.child(shared) } else { version.child(name) },
            is_shared,
        };
        let first = spec.versions.first();
        let same = |is_same: fn(&CustomResourceDefinitionVersion, &CustomResourceDefinitionVersion) -> bool| {
            first.is_some_and(|first| spec.versions.iter().all(|version| is_same(first, version)))
        };
        Self {
            schema: setting_path("schema", "validation", same(|one, other| one.schema == other.schema)),
            subresources: setting_path(
                "subresources",
                "subresources",
                same(|one, other| one.subresources == other.subresources),
            ),
            columns: setting_path(
                "additionalPrinterColumns",
                "additionalPrinterColumns",
                same(|one, other| one.additional_printer_columns == other.additional_printer_columns),
            ),
            fields: setting_path(
                "selectableFields",
                "selectableFields",
                same(|one, other| one.selectable_fields == other.selectable_fields),
            ),
            version,
        }
    }
}

/// Validates a version. Settings that all versions share are validated only for the first version.
fn validate_version(
    version: &CustomResourceDefinitionVersion,
    accepted: Accepted,
    paths: &ErrorPaths,
    is_first: bool,
    errors: &mut Errors,
) {
    validate_warning(version, &paths.version.child("deprecationWarning"), errors);
    let should_validate = |setting: &SettingPath| is_first || !setting.is_shared;
    let schema = version.schema.as_ref().and_then(|schema| schema.open_apiv3_schema.as_ref());
    match schema {
        None => errors.required(&paths.version.child("schema").child("openAPIV3Schema"), ""),
        Some(schema) if should_validate(&paths.schema) => {
            let path = paths.schema.path.child("openAPIV3Schema");
            structural::validate_again(schema, accepted, &path, errors);
        }
        Some(_) => {}
    }
    if let Some(schema) = schema
        && version.subresources.as_ref().is_some_and(|subresources| subresources.status.is_some())
    {
        validate_root_with_status(schema, &paths.schema.path.child("openAPIV3Schema"), errors);
    }
    if let Some(subresources) = version.subresources.as_ref().filter(|_| should_validate(&paths.subresources)) {
        validate_subresources(subresources, &paths.subresources.path, errors);
    }
    for (index, column) in
        version.additional_printer_columns.iter().enumerate().filter(|_| should_validate(&paths.columns))
    {
        validate_column(column, &paths.columns.path.index(index), errors);
    }
    if should_validate(&paths.fields) && !version.selectable_fields.is_empty() {
        let compiled = schema.and_then(|schema| structural::compile(schema).ok());
        validate_selectable(&version.selectable_fields, compiled.as_ref(), &paths.fields.path, errors);
    }
}

fn validate_warning(version: &CustomResourceDefinitionVersion, path: &Path, errors: &mut Errors) {
    let Some(warning) = &version.deprecation_warning else { return };
    let control = warning.chars().position(char::is_control);
    let problems = [
        (!version.deprecated).then(|| "can only be set for deprecated versions".to_owned()),
        (warning.len() > 256).then(|| "must be <= 256 characters long".to_owned()),
        warning.is_empty().then(|| "must not be an empty string".to_owned()),
        control.map(|at| {
            format!("must only contain printable UTF-8 characters; non-printable character found at index {at}")
        }),
    ];
    for problem in problems.into_iter().flatten() {
        errors.invalid(path, warning, &problem);
    }
}

fn validate_column(column: &CustomResourceColumnDefinition, path: &Path, errors: &mut Errors) {
    if column.name.is_empty() {
        errors.required(&path.child("name"), "");
    }
    let types = format!("must be one of {}", COLUMN_TYPES.join(","));
    if column.r#type.is_empty() {
        errors.required(&path.child("type"), &types);
    } else if !COLUMN_TYPES.contains(&column.r#type.as_str()) {
        errors.invalid(&path.child("type"), &column.r#type, &types);
    }
    if !column.format.is_empty() && !COLUMN_FORMATS.contains(&column.format.as_str()) {
        let formats = format!("must be one of {}", COLUMN_FORMATS.join(","));
        errors.invalid(&path.child("format"), &column.format, &formats);
    }
    let json_path_field = path.child("JSONPath");
    let mut found = Errors::default();
    validate_path(&column.json_path, &json_path_field, &mut found);
    if found.is_empty()
        && let Err(problem) = check_cost(&column.json_path)
    {
        found.invalid(&json_path_field, &column.json_path, &problem);
    }
    errors.append(found);
}

/// Parses the path of a printer column. As in Kubernetes, a definition is valid even if this fails to parse it.
pub(super) fn printer_path(text: &str) -> Result<jsonpath::Path, String> {
    check_cost(text)?;
    jsonpath::Path::relaxed(text)
}

/// Rejects paths whose evaluation could take more than linear time, such as repeated recursive descent.
fn check_cost(text: &str) -> Result<(), String> {
    if text.len() > MAX_PATH_BYTES || !jsonpath::is_simple(text) {
        // Baselines of `squall test` store this message, so its wording must not change.
        return Err(format!(
            "must be of names, indexes, at most two \"*\", one \"..\" and one filter, and have at most \
             {MAX_PATH_BYTES} bytes"
        ));
    }
    Ok(())
}

fn validate_selectable(
    fields: &[SelectableField],
    schema: Option<&structural::Schema>,
    path: &Path,
    errors: &mut Errors,
) {
    let mut seen = BTreeSet::new();
    for (index, field) in fields.iter().enumerate() {
        let text = field.json_path.as_str();
        let path = path.index(index).child("jsonPath");
        let names: Vec<&str> = text.trim_start_matches('.').split('.').collect();
        let found = schema.and_then(|schema| schema.at(&names));
        if text.is_empty() {
            errors.required(&path, "");
            continue;
        }
        let Some(found) = found else {
            errors.invalid(&path, &text, "is an invalid path: does not refer to a valid field");
            continue;
        };
        if names.first() == Some(&"metadata") {
            errors.invalid(&path, &text, "must not point to fields in metadata");
        }
        if !found.is_selectable() {
            let detail = "must point to a field of type string, boolean or integer. Enum string fields and strings \
                          with formats are allowed.";
            errors.invalid(&path, &text, detail);
        }
        if !seen.insert(names) {
            errors.duplicate(&path, &text);
        }
    }
    if seen.len() > MAX_SELECTABLE_FIELDS {
        errors.too_many(path, seen.len(), MAX_SELECTABLE_FIELDS);
    }
}

/// Validates `status.storedVersions`. Objects may be stored in each listed version, so none may be removed from the
/// spec.
fn validate_stored(definition: &CustomResourceDefinition, path: &Path, errors: &mut Errors) {
    let stored = &definition.status.stored_versions;
    if stored.is_empty() {
        // Kubernetes prints a missing list as null.
        return errors.invalid(path, &serde_json::Value::Null, "must have at least one stored version");
    }
    for version in definition.spec.versions.iter().filter(|version| version.storage) {
        if !stored.contains(&version.name) {
            errors.invalid(path, stored, &format!("must have the storage version {}", version.name));
        }
    }
    for (index, name) in stored.iter().enumerate() {
        if !definition.spec.versions.iter().any(|version| version.name == *name) {
            let detail = format!(
                "missing from spec.versions; {name} was previously a storage version, and must remain in \
                 spec.versions until a storage migration ensures no data remains persisted in {name} and removes \
                 {name} from status.storedVersions"
            );
            errors.invalid(&path.index(index), name, &detail);
        }
    }
}

const APPROVAL_ANNOTATION: &str = "api-approved.kubernetes.io";

/// Requires the approval annotation for Kubernetes' protected groups.
fn validate_approval(definition: &CustomResourceDefinition, errors: &mut Errors) {
    let group = &definition.spec.group;
    let is_protected = ["k8s.io", "kubernetes.io"]
        .iter()
        .any(|domain| group == domain || group.strip_suffix(domain).is_some_and(|rest| rest.ends_with('.')));
    if !is_protected {
        return;
    }
    let path = Path::new("metadata").child("annotations").key(APPROVAL_ANNOTATION);
    match definition.metadata.annotations.get(APPROVAL_ANNOTATION).map(String::as_str) {
        None | Some("") => {
            let detail = "protected groups must have approval annotation \"api-approved.kubernetes.io\", see \
                          https://github.com/kubernetes/enhancements/pull/1111";
            errors.required(&path, detail);
        }
        Some(text) if text.starts_with("unapproved") => {}
        Some(text) if text.contains("://") => {}
        Some(text) => {
            let detail = "protected groups must have approval annotation \"api-approved.kubernetes.io\" with either \
                          a URL or a reason starting with \"unapproved\", see \
                          https://github.com/kubernetes/enhancements/pull/1111";
            errors.invalid(&path, &text, detail);
        }
    }
}
