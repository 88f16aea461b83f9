//! The traits that the type of each kind implements.

use jiff::Timestamp;
use prost::Message;
use serde::Serialize;
use serde::de::DeserializeOwned;
use squall_proto::described::Described;
use squall_proto::meta::v1::ObjectMeta;

use super::{Kind, KindInfo};
use crate::field::Errors;
use crate::table::Column;
use crate::warnings::Warnings;

/// The metadata that every object has.
pub trait Meta {
    /// Returns the metadata.
    fn meta(&self) -> &ObjectMeta;
    /// Returns the metadata mutably.
    fn meta_mut(&mut self) -> &mut ObjectMeta;
}

/// A type whose objects are all of one kind.
pub trait OneKind: Meta {
    /// Returns the kind.
    fn kind() -> Kind;
}

impl<K: Resource> OneKind for K {
    fn kind() -> Kind {
        K::KIND
    }
}

/// The rules of one kind. Every function is pure.
pub trait Resource:
    Meta + Message + Described + Default + Clone + PartialEq + Serialize + DeserializeOwned + 'static
{
    /// The [`Kind`] of this type.
    const KIND: Kind;
    /// The fixed properties of the kind.
    const INFO: KindInfo;
    /// The columns of the kind's table.
    const COLUMNS: &'static [Column];

    /// Fills in the defaults of fields that the user left out.
    fn set_defaults(&mut self) {}

    /// Validates the object itself, without its metadata.
    fn validate(&self, _errors: &mut Errors) {}

    /// Like [`Resource::validate`], for an update. A kind overrides this to skip checks on parts that are unchanged
    /// from the old object.
    fn validate_again(&self, _old: &Self, errors: &mut Errors) {
        self.validate(errors);
    }

    /// Validates the change from the old object.
    fn validate_update(&self, _old: &Self, _errors: &mut Errors) {}

    /// Validates an update of the status subresource.
    fn validate_status(&self, _old: &Self, _errors: &mut Errors) {}

    /// Prepares a new object for storage: drops fields that only controllers may set, and adds fields that the server
    /// sets.
    fn prepare_create(&mut self) {}

    /// Prepares an update for storage: keeps the stored status and updates the generation.
    fn prepare_update(&mut self, _old: &Self) {}

    /// Prepares a status update for storage: everything except the status keeps its old value. Returns
    /// [`StatusUpdate::Unsupported`] if the kind has no status subresource.
    fn prepare_status_update(&mut self, _old: &Self) -> StatusUpdate {
        StatusUpdate::Unsupported
    }

    /// Adds warnings for a valid object on create, or on update if `old` is set.
    fn warn(&self, _old: Option<&Self>, _warnings: &mut Warnings) {}

    /// Returns the value of a field that field selectors can use, besides `metadata.name` and `metadata.namespace`.
    fn selectable(&self, _field: &str) -> Option<String> {
        None
    }

    /// Returns the desired number of replicas, if the kind has a scale.
    fn replicas_mut(&mut self) -> Option<&mut Option<i32>> {
        None
    }

    /// Returns the cells of the object's row, one for each of `COLUMNS`.
    fn row(&self, now: Timestamp) -> Vec<String>;
}

/// Whether a kind has a status subresource.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StatusUpdate {
    /// The new status was accepted.
    Taken,
    /// The kind has no status subresource.
    Unsupported,
}
