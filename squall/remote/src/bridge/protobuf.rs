//! Reads lists in Kubernetes' protobuf encoding. Squall's messages use Kubernetes' field numbers, so the items are
//! passed on without being decoded.

use prost::Message;
use prost_types::Any;
use squall_api::metav1::v1::ListMeta;
use squall_api::runtime::Unknown;
use squall_api::{Error, Kind};
use squall_proto::squall::api::v1 as proto;

/// The kinds that are requested as protobuf. A cluster may have thousands of objects of these kinds. Other kinds use
/// JSON, because their API group may have no protobuf encoding.
pub const KINDS: [Kind; 5] = [Kind::Pod, Kind::Node, Kind::ReplicaSet, Kind::Deployment, Kind::Event];
pub const ACCEPT: &str = "application/vnd.kubernetes.protobuf, application/json";

#[derive(Message)]
struct List {
    #[prost(message, required, tag = "1")]
    metadata: ListMeta,
    #[prost(bytes = "vec", repeated, tag = "2")]
    items: Vec<Vec<u8>>,
}

/// Converts a page of a list. `envelope` is the response body without the magic bytes at its start.
pub fn page(kind: Kind, envelope: &[u8]) -> Result<proto::ListReply, Error> {
    let envelope = Unknown::decode(envelope).map_err(Error::internal)?;
    if envelope.type_meta.kind.strip_suffix("List") != Some(kind.info().kind) {
        return Err(Error::internal("the server's response is not a list"));
    }
    let List { metadata, items } = List::decode(&envelope.raw[..]).map_err(Error::internal)?;
    let type_url = kind.type_url();
    Ok(proto::ListReply {
        resource_version: metadata.resource_version,
        items: items.into_iter().map(|value| Any { type_url: type_url.clone(), value }).collect(),
        continue_token: metadata.r#continue,
        remaining_item_count: metadata.remaining_item_count,
    })
}
