//! A `CustomResourceDefinition` that is compiled for serving: its schemas and printer column paths are parsed once, for
//! each API version of its kind.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;

use jiff::Timestamp;
use serde_json::{Map, Value};
use squall_proto::apiextensions::v1::{
    CustomResourceColumnDefinition, CustomResourceDefinition, CustomResourceDefinitionNames,
    CustomResourceDefinitionVersion, CustomResourceSubresourceScale, WebhookConversion,
};
use squall_proto::meta::v1::Time;

use super::custom_kind::{CustomKind, CustomName};
use super::custom_resource_definition::has_condition;
use super::definition_rules::printer_path;
use crate::age;
use crate::jsonpath;
use crate::structural::{self, Root, Schema};

/// A `CustomResourceDefinition` with parsed schemas.
#[derive(Debug)]
pub struct Definition {
    revision: u64,
    group: String,
    names: CustomResourceDefinitionNames,
    is_namespaced: bool,
    is_established: bool,
    versions: Vec<Arc<Version>>,
}

/// One version of a custom kind.
#[derive(Debug)]
pub struct Version {
    kind: CustomKind,
    /// The kind of a list of objects.
    list_kind: String,
    /// The revision at which the definition was written.
    revision: u64,
    served: bool,
    storage: bool,
    deprecation: Option<String>,
    schema: Arc<Schema>,
    has_defaults: bool,
    has_status: bool,
    scale: Option<CustomResourceSubresourceScale>,
    columns: Vec<PrinterColumn>,
    /// The paths that field selectors can use, without their leading dot.
    selectable: BTreeSet<String>,
    is_terminating: bool,
    /// The conversion webhook, if conversion needs more than a change of `apiVersion`.
    webhook: Option<Arc<WebhookConversion>>,
    storage_history: Arc<StorageHistory>,
}

/// The versions in which the objects of a kind are stored.
#[derive(Debug, Default)]
struct StorageHistory {
    /// The current storage version.
    current: &'static str,
    /// All versions in which objects may be stored, oldest first.
    all: Vec<(&'static str, Arc<Schema>)>,
}

impl StorageHistory {
    fn of(versions: &[Version], stored: &[String]) -> Self {
        let named = |name: &String| versions.iter().find(|version| version.kind.info().version == name);
        Self {
            current: versions.iter().find(|version| version.storage).map_or("", |version| version.kind.info().version),
            all: stored
                .iter()
                .filter_map(named)
                .map(|version| (version.kind.info().version, version.schema.clone()))
                .collect(),
        }
    }
}

/// A column of a custom kind's table.
#[derive(Debug)]
pub struct PrinterColumn {
    /// The column as it was defined.
    pub column: CustomResourceColumnDefinition,
    /// The parsed JSONPath, or `None` if the path is malformed or too costly. The column's cells are then empty.
    path: Option<jsonpath::Path>,
}

impl PrinterColumn {
    fn of(column: &CustomResourceColumnDefinition) -> Self {
        Self { column: column.clone(), path: printer_path(&column.json_path).ok() }
    }

    /// Returns the text of the column for an object; empty if the object has no such value.
    #[must_use]
    pub fn cell(&self, object: &Value, now: Timestamp) -> String {
        let found = self.path.as_ref().and_then(|path| path.find(object).ok()?.into_iter().next());
        let Some(found) = found else { return String::new() };
        match (self.column.r#type.as_str(), found) {
            (_, Value::Null) => String::new(),
            ("date", Value::String(text)) => match text.parse::<Timestamp>() {
                Ok(time) => age::since(&Time::from_timestamp(time), now),
                Err(_) => "<invalid>".to_owned(),
            },
            (_, Value::String(text)) => text.clone(),
            (_, other) => other.to_string(),
        }
    }
}

impl Definition {
    /// Compiles a definition that was written at this revision. The error explains why the definition cannot be served.
    pub fn of(definition: &CustomResourceDefinition, revision: u64) -> Result<Self, String> {
        let spec = &definition.spec;
        let is_terminating = definition.metadata.deletion_timestamp.is_some();
        let conversion = spec.conversion.as_ref().filter(|conversion| conversion.strategy == "Webhook");
        let webhook = conversion.and_then(|conversion| conversion.webhook.clone()).map(Arc::new);
        let version = |version: &CustomResourceDefinitionVersion| {
            let name = CustomName {
                group: spec.group.clone(),
                version: version.name.clone(),
                kind: spec.names.kind.clone(),
                plural: spec.names.plural.clone(),
                singular: spec.names.singular.clone(),
                is_namespaced: spec.scope == "Namespaced",
            };
            let webhook = webhook.clone();
            let list_kind = spec.names.list_kind.clone();
            Version::of(version, &name, revision, is_terminating).map(|version| Version {
                webhook,
                list_kind,
                ..version
            })
        };
        let versions: Vec<Version> = spec.versions.iter().map(version).collect::<Result<_, _>>()?;
        let history = Arc::new(StorageHistory::of(&versions, &definition.status.stored_versions));
        let with_history = |version: Version| Arc::new(Version { storage_history: history.clone(), ..version });
        Ok(Self {
            revision,
            group: spec.group.clone(),
            names: spec.names.clone(),
            is_namespaced: spec.scope == "Namespaced",
            is_established: has_condition(definition, "Established"),
            versions: versions.into_iter().map(with_history).collect(),
        })
    }

    /// Returns the revision at which the definition was written.
    #[must_use]
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// Returns the API group.
    #[must_use]
    pub fn group(&self) -> &str {
        &self.group
    }

    /// Returns the names of the kind.
    #[must_use]
    pub fn names(&self) -> &CustomResourceDefinitionNames {
        &self.names
    }

    /// Whether objects live in a namespace.
    #[must_use]
    pub fn is_namespaced(&self) -> bool {
        self.is_namespaced
    }

    /// Returns whether the definition has the `Established` condition.
    #[must_use]
    pub fn is_established(&self) -> bool {
        self.is_established
    }

    /// Returns the version with this name if it is served.
    #[must_use]
    pub fn version(&self, name: &str) -> Option<&Arc<Version>> {
        self.served().find(|version| version.kind.info().version == name)
    }

    /// Returns the served versions in the order of their definition.
    pub fn served(&self) -> impl Iterator<Item = &Arc<Version>> {
        self.versions.iter().filter(|version| version.served)
    }

    /// Returns the version with this name even if it is not served, because objects may be stored in it.
    #[must_use]
    pub fn any_version(&self, name: &str) -> Option<&Arc<Version>> {
        self.versions.iter().find(|version| version.kind.info().version == name)
    }

    /// Returns the version in which objects are stored.
    #[must_use]
    pub fn storage(&self) -> Option<&Arc<Version>> {
        self.versions.iter().find(|version| version.storage)
    }
}

impl Version {
    fn of(
        version: &CustomResourceDefinitionVersion,
        name: &CustomName,
        revision: u64,
        is_terminating: bool,
    ) -> Result<Self, String> {
        let schema = version.schema.as_ref().and_then(|schema| schema.open_apiv3_schema.as_ref());
        let schema = structural::compile(schema.ok_or("there is no schema")?)?;
        let subresources = version.subresources.as_ref();
        let kind = CustomKind::of(name).ok_or("this process has reached its limit of custom kinds; restart it")?;
        let warning = || format!("{}/{} {} is deprecated", name.group, name.version, name.kind);
        Ok(Self {
            kind,
            list_kind: String::new(),
            revision,
            served: version.served,
            storage: version.storage,
            deprecation: version.deprecated.then(|| version.deprecation_warning.clone().unwrap_or_else(warning)),
            has_defaults: schema.has_defaults(),
            schema: Arc::new(schema),
            has_status: subresources.is_some_and(|subresources| subresources.status.is_some()),
            scale: subresources.and_then(|subresources| subresources.scale.clone()),
            columns: version.additional_printer_columns.iter().map(PrinterColumn::of).collect(),
            selectable: version
                .selectable_fields
                .iter()
                .map(|field| field.json_path.trim_start_matches('.').to_owned())
                .collect(),
            is_terminating,
            webhook: None,
            storage_history: Arc::default(),
        })
    }

    /// Returns the conversion webhook, if there is one.
    #[must_use]
    pub fn webhook(&self) -> Option<&Arc<WebhookConversion>> {
        self.webhook.as_ref()
    }

    /// Returns the version name to store with an object of this version. With a conversion webhook, that is this
    /// version's own name. Without one, all versions have the same format, so it is the name of the storage version.
    pub(super) fn written_as(&self) -> &'static str {
        if self.webhook.is_some() { self.kind.info().version } else { self.storage_history.current }
    }

    /// Guesses the version of an object that an earlier Squall release stored without a version. Picks the version
    /// whose schema knows the most of the object's fields. On a tie, the oldest version wins.
    pub(super) fn guess_stored_version(&self, fields: &Map<String, Value>) -> &'static str {
        let unknown = |(_, schema): &&(&'static str, Arc<Schema>)| {
            structural::prune(&mut Value::Object(fields.clone()), schema, Root::Resource).len()
        };
        match self.storage_history.all.as_slice() {
            [] => self.kind.info().version,
            [(only, _)] => only,
            several => several.iter().min_by_key(unknown).map_or("", |(version, _)| *version),
        }
    }

    /// Returns whether a write would store an object in a version other than `stored`. An empty `stored` means unknown.
    pub(super) fn is_outdated(&self, stored: &str) -> bool {
        match stored {
            "" => self.storage_history.all.len() > 1,
            stored => stored != self.storage_history.current,
        }
    }

    /// Returns the kind of objects in this version.
    #[must_use]
    pub fn kind(&self) -> CustomKind {
        self.kind
    }

    /// Returns the kind of a list of objects.
    #[must_use]
    pub fn list_kind(&self) -> &str {
        &self.list_kind
    }

    /// Returns the revision at which the definition was written.
    #[must_use]
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// Returns the priority of this version among the versions of its kind.
    #[must_use]
    pub fn rank(&self) -> Rank<'static> {
        version_rank(self.kind.info().version)
    }

    /// Returns the warning for clients that use the version, if it is deprecated.
    #[must_use]
    pub fn deprecation(&self) -> Option<&str> {
        self.deprecation.as_deref()
    }

    /// Returns the schema of objects.
    #[must_use]
    pub fn schema(&self) -> &Schema {
        &self.schema
    }

    /// Returns whether the schema has any defaults.
    #[must_use]
    pub fn has_defaults(&self) -> bool {
        self.has_defaults
    }

    /// Returns whether the version has the `status` subresource.
    #[must_use]
    pub fn has_status(&self) -> bool {
        self.has_status
    }

    /// Returns the field paths of the `scale` subresource, if the version has one.
    #[must_use]
    pub fn scale(&self) -> Option<&CustomResourceSubresourceScale> {
        self.scale.as_ref()
    }

    /// Returns the printer columns that follow the name. If this is empty, the default columns apply.
    #[must_use]
    pub fn columns(&self) -> &[PrinterColumn] {
        &self.columns
    }

    /// Returns whether field selectors can use this field.
    #[must_use]
    pub fn can_select(&self, field: &str) -> bool {
        self.selectable.contains(field)
    }

    /// Returns whether the definition is being deleted, in which case no new objects are accepted.
    #[must_use]
    pub fn is_terminating(&self) -> bool {
        self.is_terminating
    }
}

/// The rank of a version, for comparison only.
pub type Rank<'a> = (u8, u64, u64, Reverse<&'a str>);

/// Returns the priority of a version name. As in Kubernetes, v2 > v1 > v1beta2 > v1alpha1 > any other name.
#[must_use]
pub fn version_rank(version: &str) -> Rank<'_> {
    let other = (0, 0, 0, Reverse(version));
    let Some(rest) = version.strip_prefix('v') else { return other };
    let end = rest.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(rest.len());
    let (major, suffix) = rest.split_at(end);
    let Ok(major) = major.parse() else { return other };
    let (level, minor) = match suffix {
        "" => return (3, major, 0, Reverse(version)),
        suffix if suffix.starts_with("beta") => (2, suffix.trim_start_matches("beta")),
        suffix if suffix.starts_with("alpha") => (1, suffix.trim_start_matches("alpha")),
        _ => return other,
    };
    minor.parse().map_or(other, |minor| (level, major, minor, Reverse(version)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_priority_matches_kubernetes() {
        let mut versions = ["foo1", "v1alpha1", "v10", "v1", "v1beta2", "v2", "v1beta1", "foo", "v11alpha2"];
        versions.sort_by_key(|version| Reverse(version_rank(version)));
        assert_eq!(versions, ["v10", "v2", "v1", "v1beta2", "v1beta1", "v11alpha2", "v1alpha1", "foo", "foo1"]);
    }
}
