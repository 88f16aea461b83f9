//! Gives schema-defined kinds the properties, columns and validation that every kind has.

use std::sync::LazyLock;

use squall_proto::meta::v1::ObjectMeta;
use squall_proto::schema::{self, KEPT, Kept, MESSAGES};

use super::kept::{KeptKind, KeptObject, rules};
use super::object::OfKind;
use super::{Kind, KindInfo, Meta, Object, Scope, StatusUpdate};
use crate::field::Errors;
use crate::names;
use crate::table::{Column, narrow, wide};

/// The properties and the columns of each kind, in the order of [`KEPT`].
static KINDS: LazyLock<Vec<(KindInfo, Vec<Column>)>> =
    LazyLock::new(|| KEPT.iter().map(|kept| (info(kept), columns(kept))).collect());

impl KeptKind {
    /// Returns the fixed properties of the kind.
    #[must_use]
    pub fn info(self) -> &'static KindInfo {
        &KINDS[self.place()].0
    }

    /// Returns the columns of the kind's table.
    #[must_use]
    pub fn columns(self) -> &'static [Column] {
        match Kind::Kept(self).stored() {
            Kind::Kept(kind) => &KINDS[kind.place()].1,
            kind => kind.columns(),
        }
    }
}

fn info(kept: &'static Kept) -> KindInfo {
    KindInfo {
        kind: kept.kind,
        group: kept.group,
        version: kept.version,
        plural: kept.plural,
        singular: kept.singular,
        short_names: kept.short_names,
        scope: if kept.cluster { Scope::Cluster } else { Scope::Namespaced },
        message: MESSAGES[kept.message].name,
        name_rule: match kept.kind {
            "StatefulSet" => names::dns1123_label,
            "IPAddress" => names::ip_address,
            _ => names::dns1123_subdomain,
        },
        create_on_update: kept.create_on_update,
        in_all: kept.in_all,
    }
}

fn columns(kept: &'static Kept) -> Vec<Column> {
    let column = |column: &'static schema::Column| {
        let text = if column.wide { wide(column.name) } else { narrow(column.name) };
        if column.integer { text.integer() } else { text }
    };
    std::iter::once(narrow("Name")).chain(kept.columns.iter().map(column)).collect()
}

impl Meta for KeptObject {
    fn meta(&self) -> &ObjectMeta {
        &self.metadata
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        &mut self.metadata
    }
}

impl OfKind for KeptObject {
    fn own_kind(&self) -> Kind {
        Kind::Kept(self.kind())
    }

    fn validate_replacement(&self, old: &Self, errors: &mut Errors) {
        rules::validate(self, Some(old), errors);
    }
}

impl From<KeptObject> for Object {
    fn from(object: KeptObject) -> Self {
        Self::Kept(Box::new(object))
    }
}

impl KeptObject {
    pub(super) fn validate(&self, errors: &mut Errors) {
        rules::validate(self, None, errors);
    }

    pub(super) fn prepare_status_update(&mut self, old: &Self) -> StatusUpdate {
        if !self.kind().description().status {
            return StatusUpdate::Unsupported;
        }
        self.take_status(old);
        StatusUpdate::Taken
    }
}
