//! Implements the properties, columns and validation that every kind has for the schema-defined kinds, which are
//! built-in kinds without a Rust type.

use std::sync::LazyLock;

use squall_proto::meta::v1::ObjectMeta;
use squall_proto::schema::{self, KEPT, Kept, MESSAGES};

use super::object::AnyObject;
use super::schema_defined::{SchemaDefinedKind, SchemaDefinedObject, rules};
use super::{Kind, KindInfo, Meta, Object, Scope, StatusUpdate};
use crate::field::Errors;
use crate::names;
use crate::table::{Column, narrow, wide};

/// The properties and the columns of each kind, in the order of [`KEPT`].
static KINDS: LazyLock<Vec<(KindInfo, Vec<Column>)>> =
    LazyLock::new(|| KEPT.iter().map(|description| (info(description), columns(description))).collect());

impl SchemaDefinedKind {
    /// Returns the fixed properties of the kind.
    #[must_use]
    pub fn info(self) -> &'static KindInfo {
        &KINDS[self.index()].0
    }

    /// Returns the columns of the kind's table.
    #[must_use]
    pub fn columns(self) -> &'static [Column] {
        match Kind::Kept(self).stored() {
            Kind::Kept(kind) => &KINDS[kind.index()].1,
            kind => kind.columns(),
        }
    }
}

fn info(description: &'static Kept) -> KindInfo {
    KindInfo {
        kind: description.kind,
        group: description.group,
        version: description.version,
        plural: description.plural,
        singular: description.singular,
        short_names: description.short_names,
        scope: if description.cluster { Scope::Cluster } else { Scope::Namespaced },
        message: MESSAGES[description.message].name,
        name_rule: match description.kind {
            "APIService" | "CertificateSigningRequest" => names::path_segment,
            "StatefulSet" => names::dns1123_label,
            "IPAddress" => names::ip_address,
            _ => names::dns1123_subdomain,
        },
        create_on_update: description.create_on_update,
        in_all: description.in_all,
    }
}

fn columns(description: &'static Kept) -> Vec<Column> {
    let column = |column: &'static schema::Column| {
        let text = if column.wide { wide(column.name) } else { narrow(column.name) };
        if column.integer { text.integer() } else { text }
    };
    std::iter::once(narrow("Name")).chain(description.columns.iter().map(column)).collect()
}

impl Meta for SchemaDefinedObject {
    fn meta(&self) -> &ObjectMeta {
        &self.metadata
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        &mut self.metadata
    }
}

impl AnyObject for SchemaDefinedObject {
    fn own_kind(&self) -> Kind {
        Kind::Kept(self.kind())
    }

    fn validate_replacement(&self, old: &Self, errors: &mut Errors) {
        rules::validate(self, Some(old), errors);
    }
}

impl From<SchemaDefinedObject> for Object {
    fn from(object: SchemaDefinedObject) -> Self {
        Self::Kept(Box::new(object))
    }
}

impl SchemaDefinedObject {
    pub(super) fn validate(&self, errors: &mut Errors) {
        rules::validate(self, None, errors);
    }

    pub(super) fn validate_status(&self, old: &Self, errors: &mut Errors) {
        rules::validate_status(self, old, errors);
    }

    /// Rejects a status update that approves or denies a `CertificateSigningRequest`. Only the `approval` subresource
    /// may do that.
    pub fn forbid_approval(&self, old: &Self, errors: &mut Errors) {
        if self.kind().name() == "CertificateSigningRequest" {
            rules::forbid_approval(self, old, errors);
        }
    }

    pub(super) fn prepare_status_update(&mut self, old: &Self) -> StatusUpdate {
        if !self.kind().description().status {
            return StatusUpdate::Unsupported;
        }
        self.take_status(old);
        StatusUpdate::Taken
    }
}
