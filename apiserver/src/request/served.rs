//! The kinds that the API serves, and their lookup by group, version and plural. A custom kind also carries its CRD
//! version.

use std::sync::Arc;

use serde_json::Value;
use squall_api::Kind;
use squall_api::decode::ExpectedKind;
use squall_api::kinds::Version;
use squall_api::table::{self, Column};

/// A kind and, for a custom kind, its CRD version.
#[derive(Debug, Clone)]
pub struct ServedKind {
    /// The built-in or custom kind.
    pub kind: Kind,
    /// The CRD version of a custom kind, with its schema.
    pub version: Option<Arc<Version>>,
}

impl From<Kind> for ServedKind {
    fn from(kind: Kind) -> Self {
        Self { kind, version: None }
    }
}

impl From<Arc<Version>> for ServedKind {
    fn from(version: Arc<Version>) -> Self {
        Self { kind: Kind::Custom(version.kind()), version: Some(version) }
    }
}

impl<'a> From<&'a ServedKind> for ExpectedKind<'a> {
    fn from(served: &'a ServedKind) -> Self {
        Self { kind: served.kind, version: served.version.as_ref() }
    }
}

impl ServedKind {
    /// Returns the `kind` field of a list of these objects, for example `PodList`.
    #[must_use]
    pub fn list_kind(&self) -> String {
        match &self.version {
            Some(version) => version.list_kind().to_owned(),
            None => format!("{}List", self.kind.info().kind),
        }
    }

    /// Returns the column definitions for a table of these objects.
    #[must_use]
    pub fn columns(&self) -> Vec<Value> {
        match self.version.as_ref().filter(|version| !version.columns().is_empty()) {
            Some(version) => {
                let own = version.columns().iter().map(|column| table::printer_definition(&column.column));
                std::iter::once(table::narrow("Name").definition()).chain(own).collect()
            }
            None => self.kind.columns().iter().map(Column::definition).collect(),
        }
    }
}

/// Looks up kinds by group, version and plural.
pub trait KindResolver {
    /// Returns the kind with this plural in a version of a group, if it is served.
    fn find(&self, group: &str, version: &str, plural: &str) -> Option<ServedKind>;
}

/// Looks up built-in kinds only.
#[derive(Debug, Clone, Copy)]
pub struct BuiltInKinds;

impl KindResolver for BuiltInKinds {
    fn find(&self, group: &str, version: &str, plural: &str) -> Option<ServedKind> {
        Kind::served(group, version, plural).map(ServedKind::from)
    }
}
