//! Events as plain values, which the decision logic of a controller can produce without a client. An event recorder
//! turns these records into `Event` objects.

use crate::kinds::OneKind;
use crate::metav1::v1::ObjectMeta;
use crate::{KindInfo, Object};

/// The type of an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum EventType {
    /// Normal operation.
    Normal,
    /// A problem that may need attention.
    Warning,
}

/// An event to be recorded for an object.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct EventRecord {
    /// The object that the event is about.
    pub object: ObjectId,
    /// The event's type.
    pub event_type: EventType,
    /// The reason in one word, such as `ScalingReplicaSet`.
    pub reason: &'static str,
    /// A human-readable message.
    pub message: String,
}

/// The identity of the object that an event is about.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Default)]
pub struct ObjectId {
    /// The API version, such as `apps/v1`.
    pub api_version: String,
    /// The kind, such as `Deployment`.
    pub kind: &'static str,
    /// The namespace; empty for cluster-scoped kinds.
    pub namespace: String,
    /// The name.
    pub name: String,
    /// The UID, which distinguishes objects with the same name.
    pub uid: String,
    /// The part of the object that the event is about, such as `spec.containers{nodejs}`. Empty for the whole object.
    pub field_path: String,
}

impl ObjectId {
    /// Returns the identity of an object.
    #[must_use]
    pub fn of<K: OneKind>(object: &K) -> Self {
        Self::of_kind(K::kind().info(), object.meta())
    }

    /// Returns the identity of an object of any kind.
    #[must_use]
    pub fn of_object(object: &Object) -> Self {
        Self::of_kind(object.kind().info(), object.meta())
    }

    fn of_kind(info: &KindInfo, meta: &ObjectMeta) -> Self {
        Self {
            api_version: info.api_version(),
            kind: info.kind,
            namespace: meta.namespace.clone(),
            name: meta.name.clone(),
            uid: meta.uid.clone(),
            field_path: String::new(),
        }
    }
}
