//! Converts the fields that are common to several gRPC requests for objects.

use squall_api::Error;
use squall_api::author::Election;
use squall_api::decode::FieldValidation;
use squall_proto::squall::api::v1 as proto;

use crate::registry::Registry;
use crate::request::{ResourceRef, WriteOptions};
use crate::store::RequestId;

/// Resolves the resource of a request.
pub(super) async fn resource_of(registry: &Registry, resource: Option<proto::Resource>) -> Result<ResourceRef, Error> {
    let resource = resource.ok_or_else(|| Error::bad_request("the request does not specify a resource"))?;
    let served = registry.find_kind(&resource.group, &resource.version, &resource.plural).await?;
    ResourceRef::parse(resource, served)
}

pub(super) fn read_request_id(bytes: &[u8]) -> Result<Option<RequestId>, Error> {
    match bytes {
        [] => Ok(None),
        bytes => bytes.try_into().map(Some).map_err(|_| Error::bad_request("a request ID must be 16 bytes long")),
    }
}

pub(super) fn write_options(options: Option<proto::WriteOptions>) -> Result<WriteOptions, Error> {
    let options = options.unwrap_or_default();
    Ok(WriteOptions {
        request_id: read_request_id(&options.request_id)?,
        is_repeatable: !options.request_id.is_empty(),
        fence: options.fence.map(|fence| Election {
            namespace: fence.lease_namespace,
            lease: fence.lease_name,
            holder: fence.holder,
            transitions: fence.transitions,
        }),
        shown: options.shown,
        validation: FieldValidation::parse(&options.field_validation)?,
        dry_run: options.dry_run,
        field_manager: options.field_manager,
        ..WriteOptions::default()
    })
}
