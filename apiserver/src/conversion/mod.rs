//! Converts objects between API versions. Custom objects are converted by the webhook in their CRD, and built-in
//! objects in process.
//!
//! An object stays in the version that it was written in, even after the CRD changes its storage version. Objects are
//! converted in requests and responses (`handlers/versions.rs` and `watch`), and when the registry updates an object
//! stored in an older version. This module is not used if only the `apiVersion` of a custom object changes.

pub mod decoders;
mod review;

use std::time::Duration;

use futures_util::future::BoxFuture;
use squall_api::{Error, Kind, Object};
use uuid::Uuid;

use crate::registry::{Registry, decode_stored};
use crate::request::{ResourceRef, Served};
use crate::store::Entry;
use crate::{scan, webhook};

/// The maximum number of objects in one webhook request.
const BATCH: usize = 500;
/// The timeout of a webhook call (Kubernetes: 30 s).
const PATIENCE: Duration = Duration::from_secs(30);

/// Returns the same resource in its storage version, or `None` if the request needs no conversion.
pub fn stored(registry: &Registry, resource: &ResourceRef) -> Result<Option<ResourceRef>, Error> {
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

/// Converts objects to a version. Objects that already have that version are not sent to the webhook.
pub async fn convert(registry: &Registry, objects: Vec<Object>, to: &Served) -> Result<Vec<Object>, Error> {
    let Some(to) = &to.version else { return objects.into_iter().map(|object| object.shown_as(to.kind)).collect() };
    let by_rules = |mut object: Object| {
        object.follow(Some(to));
        object
    };
    let Some(service) = to.webhook() else { return Ok(objects.into_iter().map(by_rules).collect()) };
    let is_there = |object: &Object| object.kind() == Kind::Custom(to.kind());
    let places: Vec<bool> = objects.iter().map(is_there).collect();
    let (there, mut others): (Vec<_>, Vec<_>) = objects.into_iter().partition(is_there);
    for object in others.iter_mut().filter(|object| object.version().is_none()) {
        object.follow(Some(&registry.rules_of(object.kind())?));
    }
    let mut converted = Vec::with_capacity(others.len());
    for batch in others.chunks(BATCH) {
        let review = review::Review::of(batch, to, Uuid::new_v4());
        let answer = match &service.client_config {
            Some(client) => webhook::call(registry, client, PATIENCE, &review.request()).await,
            None => Err("the webhook has no client configuration".to_owned()),
        };
        let answer = answer.map_err(|problem| review.failed(&problem))?;
        converted.extend(review.results(&answer)?);
    }
    let (mut there, mut converted) = (there.into_iter().map(by_rules), converted.into_iter());
    Ok(places.into_iter().filter_map(|was_there| if was_there { there.next() } else { converted.next() }).collect())
}

/// Converts one object.
pub async fn convert_one(registry: &Registry, object: Object, to: &Served) -> Result<Object, Error> {
    let converted = convert(registry, vec![object], to).await?.pop();
    converted.ok_or_else(|| Error::internal("the conversion webhook returned no object"))
}

/// The conversion callback that the registry uses.
pub fn converter(registry: Registry, object: Object, to: Served) -> BoxFuture<'static, Result<Object, Error>> {
    Box::pin(async move { convert_one(&registry, object, &to).await })
}

/// Converts stored objects, and returns them as if they had been stored in this version.
pub async fn convert_entries(
    registry: &Registry,
    entries: Vec<Entry>,
    from: &Served,
    to: &Served,
) -> Result<Vec<Entry>, Error> {
    let is_there = |entry: &Entry| scan::version(&entry.value).is_ok_and(|version| version == to.kind.info().version);
    if to.kind.is_custom() && entries.iter().all(is_there) {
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
