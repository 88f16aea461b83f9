//! Converts objects between API versions. A custom object is converted by the webhook that its CRD names. A built-in
//! object is converted inside the apiserver.
//!
//! A stored object stays in the version that it was written in, even after the CRD changes its storage version. Objects
//! are converted in requests and responses (`handlers/versions.rs` and `watch`). They are also converted when the
//! registry updates an object that is stored in an older version. This module is not used for a CRD without a
//! conversion webhook, because only the `apiVersion` of the object changes then.

pub mod decoders;
mod review;

use std::time::Duration;

use futures_util::future::BoxFuture;
use squall_api::{Error, Kind, Object};
use uuid::Uuid;

use crate::registry::{Registry, decode_stored};
use crate::request::{ResourceRef, ServedKind};
use crate::store::Entry;
use crate::{scan, webhook};

/// The maximum number of objects in one webhook request.
const MAX_BATCH_SIZE: usize = 500;
/// The timeout of a webhook call (Kubernetes: 30 s).
const TIMEOUT: Duration = Duration::from_secs(30);

/// Returns the same resource in its storage version, or `None` if the request needs no conversion.
pub fn storage_resource(registry: &Registry, resource: &ResourceRef) -> Result<Option<ResourceRef>, Error> {
    let kind = resource.kind.stored();
    if kind != resource.kind {
        return Ok(Some(ResourceRef { kind, ..resource.clone() }));
    }
    if resource.version.as_ref().is_none_or(|version| version.webhook().is_none()) {
        return Ok(None);
    }
    let version = registry.storage_version(resource.kind).ok_or_else(Error::no_such_path)?;
    let kind = Kind::Custom(version.kind());
    Ok(Some(ResourceRef { kind, version: Some(version), ..resource.clone() }))
}

/// Converts objects to the version `to`. Objects that already have that version are not sent to the webhook.
pub async fn convert(registry: &Registry, objects: Vec<Object>, to: &ServedKind) -> Result<Vec<Object>, Error> {
    let Some(to) = &to.version else { return objects.into_iter().map(|object| object.convert_to(to.kind)).collect() };
    let apply_schema = |mut object: Object| {
        object.attach_version(Some(to));
        object
    };
    let Some(service) = to.webhook() else { return Ok(objects.into_iter().map(apply_schema).collect()) };
    let has_target_version = |object: &Object| object.kind() == Kind::Custom(to.kind());
    let is_unchanged: Vec<bool> = objects.iter().map(has_target_version).collect();
    let (unchanged, mut others): (Vec<_>, Vec<_>) = objects.into_iter().partition(has_target_version);
    for object in others.iter_mut().filter(|object| object.version().is_none()) {
        object.attach_version(Some(&registry.schema_of(object.kind())?));
    }
    let mut converted = Vec::with_capacity(others.len());
    for batch in others.chunks(MAX_BATCH_SIZE) {
        let review = review::Review::new(batch, to, Uuid::new_v4());
        let response = match &service.client_config {
            Some(client) => webhook::call(registry, client, TIMEOUT, &review.request()).await,
            None => Err("the webhook has no client configuration".to_owned()),
        };
        let response = response.map_err(|problem| review.error(&problem))?;
        converted.extend(review.results(&response)?);
    }
    let mut unchanged = unchanged.into_iter().map(apply_schema);
    let mut converted = converted.into_iter();
    Ok(is_unchanged
        .into_iter()
        .filter_map(|was_unchanged| if was_unchanged { unchanged.next() } else { converted.next() })
        .collect())
}

/// Converts one object.
pub async fn convert_one(registry: &Registry, object: Object, to: &ServedKind) -> Result<Object, Error> {
    let converted = convert(registry, vec![object], to).await?.pop();
    converted.ok_or_else(|| Error::internal("the conversion webhook returned no object"))
}

/// The conversion callback that the registry uses.
pub fn converter(registry: Registry, object: Object, to: ServedKind) -> BoxFuture<'static, Result<Object, Error>> {
    Box::pin(async move { convert_one(&registry, object, &to).await })
}

/// Converts stored entries, and returns them as if they had been stored in the version `to`.
pub async fn convert_entries(
    registry: &Registry,
    entries: Vec<Entry>,
    from: &ServedKind,
    to: &ServedKind,
) -> Result<Vec<Entry>, Error> {
    let has_target_version =
        |entry: &Entry| scan::version(&entry.value).is_ok_and(|version| version == to.kind.info().version);
    if to.kind.is_custom() && entries.iter().all(has_target_version) {
        return Ok(entries);
    }
    let objects = entries.iter().map(|entry| decode_stored(from, entry)).collect::<Result<Vec<_>, _>>()?;
    let converted = convert(registry, objects, to).await?;
    Ok(entries
        .into_iter()
        .zip(converted)
        .map(|(entry, mut object)| {
            object.meta_mut().resource_version.clear();
            Entry { value: object.encode().into(), ..entry }
        })
        .collect())
}
