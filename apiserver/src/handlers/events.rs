//! Applies the stricter validation of `events.k8s.io`. The registry cannot, because it sees only core events.

use squall_api::error::Reason;
use squall_api::field::Errors;
use squall_api::kinds::validate_strict_event;
use squall_api::{Error, Kind, Object, meta};

use super::Handlers;
use crate::request::ResourceRef;

impl Handlers {
    /// Validates `new`, which has been converted for storage, if the request is for an event in `events.k8s.io`.
    pub(super) async fn validate_event(&self, requested: &ResourceRef, new: &Object) -> Result<(), Error> {
        let mut event = match new {
            Object::Event(event) if requested.kind != Kind::Event => event.clone(),
            _ => return Ok(()),
        };
        event.metadata.namespace.clone_from(&requested.namespace);
        let old = self.stored_event(requested).await?;
        let version = &event.metadata.resource_version;
        let mut errors = Errors::default();
        match &old {
            // The registry rejects this update with a conflict.
            Some(old) if !version.is_empty() && *version != old.meta().resource_version => {}
            Some(Object::Event(old)) => validate_strict_event(&event, Some(old), &mut errors),
            _ => validate_strict_event(&event, None, &mut errors),
        }
        if errors.is_empty() {
            return Ok(());
        }
        meta::validate(Kind::Event, &event.metadata, &mut errors);
        Err(Error::invalid(requested.kind, &event.metadata.name, &errors))
    }

    /// Returns the event that a request replaces, if there is one.
    async fn stored_event(&self, requested: &ResourceRef) -> Result<Option<Object>, Error> {
        if requested.name.is_empty() {
            return Ok(None);
        }
        match self.registry.get(&ResourceRef::object(Kind::Event, &requested.namespace, &requested.name), "").await {
            Ok(any) => Object::from_any(&any).map(Some),
            Err(error) if error.is(Reason::NotFound) => Ok(None),
            Err(error) => Err(error),
        }
    }
}
