//! A NetworkPolicy as a cache holds it.

use serde_json::Value;
use squall_api::kinds::Meta;
use squall_api::metav1::v1::ObjectMeta;
use squall_api::{Kind, Object};

use crate::policy::Policy;

/// A parsed policy with its metadata.
pub struct WatchedPolicy {
    metadata: ObjectMeta,
    /// The policy.
    pub policy: Policy,
}

impl Meta for WatchedPolicy {
    fn meta(&self) -> &ObjectMeta {
        &self.metadata
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        &mut self.metadata
    }
}

impl TryFrom<Object> for WatchedPolicy {
    type Error = Kind;

    fn try_from(object: Object) -> Result<Self, Kind> {
        let Object::Kept(object) = object else { return Err(object.kind()) };
        let metadata = object.metadata.clone();
        let policy = Policy::from_spec(&metadata.name, &metadata.namespace, object.at(".spec").unwrap_or(&Value::Null));
        Ok(Self { metadata, policy })
    }
}
