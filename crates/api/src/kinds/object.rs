//! The list of kinds, and the [`Object`] enum that holds an object of any kind.

use std::sync::Arc;

use jiff::Timestamp;
use prost_types::Any;
use serde::de::Error as _;
use serde_json::Value;

use squall_proto::TYPE_PREFIX;
use squall_proto::apiextensions::v1::CustomResourceDefinition;
use squall_proto::apps::v1::{Deployment, ReplicaSet};
use squall_proto::coordination::v1::Lease;
use squall_proto::core::v1::{
    ConfigMap, Endpoints, Event, Namespace, Node, Pod, ReplicationController, ResourceQuota, Secret, Service,
    ServiceAccount,
};
use squall_proto::described::Described;
use squall_proto::discovery::v1::EndpointSlice;
use squall_proto::meta::v1::ObjectMeta;
use squall_proto::policy::v1::PodDisruptionBudget;
use squall_proto::rbac::v1::{ClusterRole, ClusterRoleBinding, Role, RoleBinding};

use super::custom_kind::{CustomKind, CustomName};
use super::custom_object::CustomObject;
use super::definition::Version;
use super::schema_defined::{SchemaDefinedKind, SchemaDefinedObject};
use super::{KindInfo, Meta, Resource, StatusUpdate, ratchet};
use crate::field::Errors;
use crate::table::{Column, narrow};
use crate::warnings::Warnings;

/// The columns of a custom kind that defines none.
const CUSTOM_COLUMNS: &[Column] = &[narrow("Name"), narrow("Age")];
/// The prefix that follows [`TYPE_PREFIX`] in the type URL of a custom kind.
const CUSTOM_TYPE: &str = "custom/";

macro_rules! kinds {
    ($($kind:ident),* $(,)?) => {
        /// A kind of object.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
        #[expect(missing_docs, reason = "the names are Kubernetes' own")]
        pub enum Kind {
            $($kind,)*
            /// A schema-defined kind: a built-in kind without a Rust type, whose objects are held as JSON.
            Kept(SchemaDefinedKind),
            /// A custom resource kind.
            Custom(CustomKind),
        }

        impl Kind {
            /// The kinds that have their own Rust type and rules.
            const TYPED: &'static [Self] = &[$(Self::$kind),*];

            /// Returns the fixed properties of the kind.
            #[must_use]
            pub fn info(self) -> &'static KindInfo {
                match self {
                    $(Self::$kind => &<$kind as Resource>::INFO,)*
                    Self::Kept(kind) => kind.info(),
                    Self::Custom(kind) => kind.info(),
                }
            }

            /// Returns the columns of the kind's table. A version of a custom kind may define others.
            #[must_use]
            pub fn columns(self) -> &'static [Column] {
                match self {
                    $(Self::$kind => <$kind as Resource>::COLUMNS,)*
                    Self::Kept(kind) => kind.columns(),
                    Self::Custom(_) => CUSTOM_COLUMNS,
                }
            }

            pub(crate) fn decode_object(self, bytes: &[u8]) -> Result<Object, String> {
                match self {
                    $(Self::$kind => match <$kind as Described>::from_protobuf(bytes) {
                        Ok(object) => Ok(Object::$kind(Box::new(object))),
                        Err(error) => Err(error.to_string()),
                    },)*
                    Self::Kept(kind) => SchemaDefinedObject::decode(kind, bytes).map(Object::from),
                    Self::Custom(kind) => CustomObject::decode(kind, bytes).map(Object::from),
                }
            }

            fn object_from_json(self, json: Value) -> Result<Object, serde_json::Error> {
                match self {
                    $(Self::$kind => match <$kind as Described>::from_json(&json) {
                        Ok(object) => Ok(Object::$kind(Box::new(object))),
                        Err(problem) => Err(serde_json::Error::custom(problem)),
                    },)*
                    Self::Kept(kind) => SchemaDefinedObject::from_json(kind, json).map(Object::from),
                    Self::Custom(kind) => CustomObject::from_json(kind, json).map(Object::from),
                }
            }
        }

        /// An object of any kind.
        #[derive(Debug, Clone, PartialEq)]
        #[expect(missing_docs, reason = "the names are Kubernetes' own")]
        pub enum Object {
            $($kind(Box<$kind>),)*
            /// An object of a schema-defined kind, held as JSON.
            Kept(Box<SchemaDefinedObject>),
            /// An object of a custom kind.
            Custom(Box<CustomObject>),
        }

        macro_rules! each {
            ($self:expr, $object:ident => $body:expr) => {
                match $self {
                    $(Object::$kind($object) => $body,)*
                    Object::Kept($object) => $body,
                    Object::Custom($object) => $body,
                }
            };
        }

        macro_rules! each_pair {
            ($self:expr, $old:expr, ($new_object:ident, $old_object:ident) => $body:expr, else $other:expr) => {
                match ($self, $old) {
                    $((Object::$kind($new_object), Object::$kind($old_object)) => $body,)*
                    (Object::Kept($new_object), Object::Kept($old_object)) => $body,
                    (Object::Custom($new_object), Object::Custom($old_object)) => $body,
                    _ => $other,
                }
            };
        }

        $(
            impl AnyObject for $kind {
                fn own_kind(&self) -> Kind { Kind::$kind }
                fn validate_replacement(&self, old: &Self, errors: &mut Errors) {
                    self.validate_again(old, errors);
                    self.validate_update(old, errors);
                }
            }

            impl Meta for $kind {
                fn meta(&self) -> &ObjectMeta { &self.metadata }
                fn meta_mut(&mut self) -> &mut ObjectMeta { &mut self.metadata }
            }

            impl From<$kind> for Object {
                fn from(object: $kind) -> Self { Self::$kind(Box::new(object)) }
            }

            impl TryFrom<Object> for $kind {
                type Error = Kind;
                /// Returns the object if it is of this kind, otherwise its actual kind.
                fn try_from(object: Object) -> Result<Self, Kind> {
                    match object { Object::$kind(object) => Ok(*object), other => Err(other.kind()) }
                }
            }
        )*
    };
}

kinds! {
    Deployment, ReplicaSet, ReplicationController, Pod, Service, Endpoints, EndpointSlice, Node, Namespace, Event, Lease,
    ConfigMap, Secret, ServiceAccount, ResourceQuota, PodDisruptionBudget, Role, RoleBinding, ClusterRole,
    ClusterRoleBinding, CustomResourceDefinition,
}

impl TryFrom<Object> for CustomObject {
    type Error = Kind;
    /// Returns the object if it is of a custom kind, otherwise its actual kind.
    fn try_from(object: Object) -> Result<Self, Kind> {
        match object {
            Object::Custom(object) => Ok(*object),
            other => Err(other.kind()),
        }
    }
}

/// The operations that typed, schema-defined and custom objects have in common.
pub(super) trait AnyObject {
    fn own_kind(&self) -> Kind;
    fn validate_replacement(&self, old: &Self, errors: &mut Errors);
}

impl AnyObject for CustomObject {
    fn own_kind(&self) -> Kind {
        Kind::Custom(self.kind())
    }

    fn validate_replacement(&self, old: &Self, errors: &mut Errors) {
        self.validate_change(old, errors);
    }
}

impl CustomObject {
    fn validate_status(&self, old: &Self, errors: &mut Errors) {
        self.validate_change(old, errors);
    }
}

impl From<CustomObject> for Object {
    fn from(object: CustomObject) -> Self {
        Self::Custom(Box::new(object))
    }
}

const NAMESPACED: &str = "Namespaced";
const CLUSTER: &str = "Cluster";

/// Whether an object's JSON contains `kind` and `apiVersion`. List items omit them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Typed {
    /// Include `kind` and `apiVersion`.
    Yes,
    /// Omit `kind` and `apiVersion`.
    No,
}

/// Returns the text of a JSON object with `kind` and `apiVersion` before its fields.
#[must_use]
pub fn with_type(kind: &str, api_version: &str, fields: &[u8]) -> Vec<u8> {
    let head = format!("{{\"kind\":{kind:?},\"apiVersion\":{api_version:?}");
    let rest = fields.strip_prefix(b"{").unwrap_or(fields);
    let comma = if rest == b"}" { "" } else { "," };
    [head.as_bytes(), comma.as_bytes(), rest].concat()
}

impl Kind {
    /// All built-in kinds.
    pub const ALL: &'static [Self] = &Self::all();

    const fn all() -> [Self; Self::TYPED.len() + SchemaDefinedKind::COUNT] {
        let mut all = [Self::Kept(SchemaDefinedKind::at(0)); Self::TYPED.len() + SchemaDefinedKind::COUNT];
        let mut index = 0;
        while index < all.len() {
            all[index] = match index.checked_sub(Self::TYPED.len()) {
                None => Self::TYPED[index],
                Some(offset) => Self::Kept(SchemaDefinedKind::at(offset)),
            };
            index = index.saturating_add(1);
        }
        all
    }

    /// Returns the custom kind with this name, or `None` if the limit of custom kinds is reached.
    #[must_use]
    pub fn of_custom(name: &CustomName) -> Option<Self> {
        CustomKind::of(name).map(Self::Custom)
    }

    /// Returns whether this is a custom resource kind.
    #[must_use]
    pub const fn is_custom(self) -> bool {
        matches!(self, Self::Custom(_))
    }

    /// Returns the type URL for an `Any`. The URL of a custom kind contains the kind's full identity.
    #[must_use]
    pub fn type_url(self) -> String {
        let info = self.info();
        let Self::Custom(_) = self else { return format!("{TYPE_PREFIX}{}", info.message) };
        let KindInfo { group, version, kind, plural, singular, .. } = info;
        let scope = if info.is_namespaced() { NAMESPACED } else { CLUSTER };
        format!("{TYPE_PREFIX}{CUSTOM_TYPE}{group}/{version}/{kind}/{plural}/{singular}/{scope}")
    }

    /// Returns the kind for the type URL of an `Any`. Use this only for URLs from a server, because custom kinds are
    /// interned permanently.
    #[must_use]
    pub fn of_type_url(type_url: &str) -> Option<Self> {
        let message = type_url.strip_prefix(TYPE_PREFIX)?;
        if let Some(custom) = message.strip_prefix(CUSTOM_TYPE) {
            let parts: Vec<&str> = custom.split('/').collect();
            let [group, version, kind, plural, singular, scope @ (NAMESPACED | CLUSTER)] = parts.as_slice() else {
                return None;
            };
            let [group, version, kind, plural, singular] =
                [group, version, kind, plural, singular].map(|part| (*part).to_owned());
            let is_namespaced = *scope == NAMESPACED;
            return Self::of_custom(&CustomName { group, version, kind, plural, singular, is_namespaced });
        }
        Self::ALL.iter().copied().find(|kind| kind.info().message == message)
    }
}

impl Object {
    /// Encodes the object as an `Any`.
    #[must_use]
    pub fn to_any(&self) -> Any {
        Any { type_url: self.kind().type_url(), value: self.encode() }
    }

    /// Converts JSON, with or without `apiVersion` and `kind`. Ignores unknown fields, which [`crate::decode`] reports.
    pub fn from_json(kind: Kind, json: Value) -> Result<Self, serde_json::Error> {
        kind.object_from_json(json)
    }

    /// Converts the object to JSON, with `apiVersion` and `kind`.
    #[must_use]
    pub fn to_json(&self) -> Value {
        let info = self.kind().info();
        let mut json = each!(self, object => serde_json::to_value(object)).unwrap_or_default();
        if let Value::Object(fields) = &mut json {
            fields.insert("apiVersion".to_owned(), info.api_version().into());
            fields.insert("kind".to_owned(), info.kind.into());
        }
        json
    }

    /// Formats the object as JSON text, with the fields in declaration order. `typed` decides whether `kind` and
    /// `apiVersion` come first or are omitted.
    #[must_use]
    pub fn to_json_text(&self, typed: Typed) -> Vec<u8> {
        let info = self.kind().info();
        let fields = each!(self, object => serde_json::to_vec(object)).unwrap_or_default();
        match typed {
            Typed::No => fields,
            Typed::Yes => with_type(info.kind, &info.api_version(), &fields),
        }
    }

    /// Encodes the object to protobuf, in a buffer of exactly the right size.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        each!(self, object => object.to_protobuf())
    }

    /// Returns the kind of the object.
    #[must_use]
    pub fn kind(&self) -> Kind {
        each!(self, object => object.own_kind())
    }

    /// Attaches an API version of its `CustomResourceDefinition` to a custom resource, so that the version's schema
    /// applies. Does nothing for other objects.
    pub fn attach_version(&mut self, version: Option<&Arc<Version>>) {
        if let (Self::Custom(object), Some(version)) = (self, version) {
            object.attach_version(version);
        }
    }

    /// Returns the version that is attached to a custom resource.
    #[must_use]
    pub fn version(&self) -> Option<&Arc<Version>> {
        match self {
            Self::Custom(object) => object.version(),
            _ => None,
        }
    }

    /// Returns the metadata of the object.
    #[must_use]
    pub fn meta(&self) -> &ObjectMeta {
        each!(self, object => object.meta())
    }

    /// Returns the metadata of the object mutably.
    pub fn meta_mut(&mut self) -> &mut ObjectMeta {
        each!(self, object => object.meta_mut())
    }

    /// See [`Resource::set_defaults`].
    pub fn set_defaults(&mut self) {
        each!(self, object => object.set_defaults());
    }

    /// See [`Resource::validate`].
    pub fn validate(&self, errors: &mut Errors) {
        each!(self, object => object.validate(errors));
    }

    /// Validates an object that replaces an old one of the same kind. See [`Resource::validate_update`].
    pub fn validate_update(&self, old: &Self, errors: &mut Errors) {
        errors.append(ratchet::new_errors(self, old, |new, old, errors| {
            each_pair!(new, old, (new, old) => new.validate_replacement(old, errors), else {});
        }));
    }

    /// Validates an update of the status or metadata of an object. `old` must be of the same kind.
    pub fn validate_subresource_update(&self, old: &Self, errors: &mut Errors) {
        errors.append(ratchet::new_errors(self, old, |new, old, errors| {
            each_pair!(new, old, (new, old) => new.validate_status(old, errors), else {});
        }));
    }

    /// Returns the warnings for a valid object on create, or on update if `old` is set. See [`Resource::warn`].
    #[must_use]
    pub fn warnings(&self, old: Option<&Self>) -> Vec<String> {
        let mut warnings = Warnings::default();
        match old {
            None => each!(self, object => object.warn(None, &mut warnings)),
            Some(old) => each_pair!(self, old, (new, old) => new.warn(Some(old), &mut warnings), else {}),
        }
        warnings.into_texts()
    }

    /// See [`Resource::prepare_create`].
    pub fn prepare_create(&mut self) {
        each!(self, object => object.prepare_create());
    }

    /// See [`Resource::prepare_update`]; `old` must be of the same kind.
    pub fn prepare_update(&mut self, old: &Self) {
        each_pair!(self, old, (new, old) => new.prepare_update(old), else {});
    }

    /// See [`Resource::prepare_status_update`]; `old` must be of the same kind.
    pub fn prepare_status_update(&mut self, old: &Self) -> StatusUpdate {
        each_pair!(self, old, (new, old) => new.prepare_status_update(old), else StatusUpdate::Unsupported)
    }

    /// Sets the transition times that the apiserver records in the statuses of some kinds.
    pub fn set_status_times(&mut self, old: Option<&Self>, now: Timestamp) {
        match (self, old) {
            (Self::Kept(new), Some(Self::Kept(old))) => new.set_status_times(Some(old), now),
            (Self::Kept(new), None) => new.set_status_times(None, now),
            _ => {}
        }
    }

    /// See [`Resource::selectable`]; also supports the fields that every kind has.
    #[must_use]
    pub fn selectable(&self, field: &str) -> Option<String> {
        match field {
            "metadata.name" => Some(self.meta().name.clone()),
            "metadata.namespace" => Some(self.meta().namespace.clone()),
            _ => each!(self, object => object.selectable(field)),
        }
    }

    /// See [`Resource::replicas_mut`].
    pub fn replicas_mut(&mut self) -> Option<&mut Option<i32>> {
        each!(self, object => object.replicas_mut())
    }

    /// See [`Resource::row`].
    #[must_use]
    pub fn row(&self, now: Timestamp) -> Vec<String> {
        each!(self, object => object.row(now))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_has_message_and_complete_row() {
        for kind in Kind::ALL {
            let info = kind.info();
            assert!(squall_proto::schema::Message::find(info.message).is_some(), "{}", info.message);
            let object = Object::decode(*kind, &[]).unwrap();
            assert_eq!(object.kind(), *kind);
            assert_eq!(object.row(Timestamp::UNIX_EPOCH).len(), kind.columns().len(), "{}", info.kind);
            assert_eq!(Kind::of_type_url(&kind.type_url()), Some(*kind));
        }
    }

    #[test]
    fn json_text_starts_with_kind() {
        let text = |typed| String::from_utf8(Object::decode(Kind::Lease, &[]).unwrap().to_json_text(typed)).unwrap();
        assert!(text(Typed::Yes).starts_with(r#"{"kind":"Lease","apiVersion":"coordination.k8s.io/v1","metadata":{"#));
        assert!(text(Typed::No).starts_with(r#"{"metadata":{"#));
        assert_eq!(with_type("A", "v1", b"{}"), br#"{"kind":"A","apiVersion":"v1"}"#);
    }
}
