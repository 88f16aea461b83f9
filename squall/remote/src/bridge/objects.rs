//! Translates gRPC requests to REST paths, and REST responses to gRPC messages.

use prost::Message;
use prost_types::Any;
use serde_json::Value;
use squall_api::decode::{self, FieldValidation};
use squall_api::url::percent_encode;
use squall_api::{Error, Kind};
use squall_proto::squall::api::v1 as proto;
use squall_proto::squall::api::v1::watch_reply::Type;
use tonic::Status;

use crate::transport::from_status;

/// The limit for a path with its query. The `http` crate rejects a whole URL above 64 KiB.
const MAX_PATH_BYTES: usize = 48 << 10;
/// The limit for an error message, which must fit into the headers of a gRPC response.
const MAX_MESSAGE_BYTES: usize = 2 << 10;

/// Converts an error to a gRPC status. The gRPC code is always `Unknown`, because Squall's client reads the error from
/// the details.
pub fn status(Error { mut status }: Error) -> Status {
    status.message.truncate(status.message.floor_char_boundary(MAX_MESSAGE_BYTES));
    Status::with_details(tonic::Code::Unknown, status.message.clone(), status.encode_to_vec().into())
}

/// Returns the path of a resource, with the non-empty query parameters.
pub fn path(resource: &proto::Resource, query: &[(&str, &str)]) -> Result<String, Error> {
    let proto::Resource { group, version, plural, namespace, name, subresource } = resource;
    // Reject these names instead of escaping them. The server decodes a path before it routes the request, so an
    // escaped `/` would still change the route.
    let is_invalid = |part: &&String| [".", ".."].contains(&part.as_str()) || part.contains(['/', '%']);
    if let Some(part) = [group, version, plural, namespace, name].into_iter().find(is_invalid) {
        return Err(Error::bad_request(format!(
            "invalid name {part:?}: it may not be '.' or '..', or contain '/' or '%'"
        )));
    }
    let version = percent_encode(version);
    let mut path =
        if group.is_empty() { format!("/api/{version}") } else { format!("/apis/{}/{version}", percent_encode(group)) };
    if !namespace.is_empty() {
        path.push_str(&format!("/namespaces/{}", percent_encode(namespace)));
    }
    for part in [plural, name, subresource].into_iter().filter(|part| !part.is_empty()) {
        path.push_str(&format!("/{}", percent_encode(part)));
    }
    let query: Vec<String> = query
        .iter()
        .filter(|(_, value)| !value.is_empty())
        .map(|(name, value)| format!("{name}={}", percent_encode(value)))
        .collect();
    let path = if query.is_empty() { path } else { format!("{path}?{}", query.join("&")) };
    if path.len() > MAX_PATH_BYTES { Err(Error::url_too_long(MAX_PATH_BYTES)) } else { Ok(path) }
}

/// Decodes an object. Ignores unknown fields, because a newer cluster may send them.
pub fn object(kind: Kind, mut json: Value) -> Result<Any, Error> {
    // The items of a list do not include `apiVersion` and `kind`.
    if let Some(fields) = json.as_object_mut() {
        fields.insert("apiVersion".to_owned(), kind.info().api_version().into());
        fields.insert("kind".to_owned(), kind.info().kind.into());
    }
    Ok(decode::from_json(kind, json, FieldValidation::Ignore)?.object.to_any())
}

/// Parses one line of a watch stream.
pub fn event(kind: Kind, line: &[u8]) -> Result<proto::WatchReply, Error> {
    let mut event: Value = serde_json::from_slice(line).map_err(|error| Error::internal(error.to_string()))?;
    let json = event.get_mut("object").map(Value::take).unwrap_or_default();
    let event_type = match event.get("type").and_then(Value::as_str) {
        Some("ADDED") => Type::Added,
        Some("MODIFIED") => Type::Modified,
        Some("DELETED") => Type::Deleted,
        Some("BOOKMARK") => Type::Bookmark,
        _ => return Err(from_status(&json)),
    };
    let resource_version =
        json.pointer("/metadata/resourceVersion").and_then(Value::as_str).unwrap_or_default().to_owned();
    let object = if event_type == Type::Bookmark { None } else { Some(object(kind, json)?) };
    Ok(proto::WatchReply { r#type: event_type.into(), object, resource_version, initial_events_end: false })
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use squall_api::Object;
    use squall_api::error::Reason;

    use super::*;

    #[test]
    fn request_converts_to_rest_path() {
        let pods = proto::Resource { version: "v1".to_owned(), plural: "pods".to_owned(), ..Default::default() };
        assert_eq!(
            path(&pods, &[("limit", ""), ("labelSelector", "a in (b, c)")]).unwrap(),
            "/api/v1/pods?labelSelector=a%20in%20%28b%2C%20c%29"
        );
        let web = proto::Resource {
            group: "apps".to_owned(),
            plural: "deployments".to_owned(),
            namespace: "shop".to_owned(),
            name: "web".to_owned(),
            ..pods
        };
        assert_eq!(path(&web, &[]).unwrap(), "/apis/apps/v1/namespaces/shop/deployments/web");
        for name in ["..", "web/exec", "web%2Fexec", &"a".repeat(MAX_PATH_BYTES)] {
            assert!(path(&proto::Resource { name: name.to_owned(), ..web.clone() }, &[]).is_err());
        }
    }

    #[test]
    fn watch_events_parse_and_ignore_unknown_fields() {
        let line = |value: Value| format!("{value}\n").into_bytes();
        let pod =
            json!({"metadata": {"name": "a", "resourceVersion": "7", "new": 1}, "spec": {"newer": {"than": "this"}}});
        let read = event(Kind::Pod, &line(json!({"type": "MODIFIED", "object": pod}))).unwrap();
        assert_eq!((read.r#type(), read.resource_version.as_str()), (Type::Modified, "7"));
        assert_eq!(Object::from_any(&read.object.unwrap()).unwrap().meta().name, "a");
        let bookmark = json!({"type": "BOOKMARK", "object": {"metadata": {"resourceVersion": "9"}}});
        assert_eq!(event(Kind::Pod, &line(bookmark)).unwrap().object, None);
        let gone = json!({"type": "ERROR", "object": {"kind": "Status", "code": 410, "message": "too old"}});
        assert!(event(Kind::Pod, &line(gone)).unwrap_err().is(Reason::Expired));
        assert!(event(Kind::Pod, b"{").is_err());
    }
}
