//! Translates gRPC requests to REST paths, and REST responses to gRPC messages.

use futures_util::StreamExt;
use http_body_util::BodyExt;
use hyper::body::Bytes;
use prost::Message;
use prost_types::Any;
use serde_json::Value;
use squall_api::decode::{self, FieldValidation};
use squall_api::error::Reason;
use squall_api::{Error, Kind};
use squall_proto::squall::api::v1 as proto;
use squall_proto::squall::api::v1::watch_reply::Type;
use tokio::sync::mpsc;
use tonic::Status;

use super::server::Server;

/// The default page size of a list.
const PAGE_SIZE: &str = "500";
/// The maximum size of a watch event.
const MAX_EVENT_BYTES: usize = 16 << 20;

/// Converts an error to a gRPC status. The client reads the details, not the code.
pub fn status(error: Error) -> Status {
    Status::with_details(tonic::Code::Unknown, error.status.message.clone(), error.status.encode_to_vec().into())
}

/// Returns the path of a resource, with the non-empty query parameters.
pub fn path(resource: &proto::Resource, query: &[(&str, &str)]) -> String {
    let proto::Resource { group, version, plural, namespace, name, subresource } = resource;
    let mut path = if group.is_empty() { format!("/api/{version}") } else { format!("/apis/{group}/{version}") };
    if !namespace.is_empty() {
        path.push_str(&format!("/namespaces/{}", escaped(namespace)));
    }
    for part in [plural, name, subresource].into_iter().filter(|part| !part.is_empty()) {
        path.push_str(&format!("/{}", escaped(part)));
    }
    let query: Vec<String> = query
        .iter()
        .filter(|(_, value)| !value.is_empty())
        .map(|(name, value)| format!("{name}={}", escaped(value)))
        .collect();
    if query.is_empty() { path } else { format!("{path}?{}", query.join("&")) }
}

/// Escapes a part of a path or a query.
fn escaped(text: &str) -> String {
    let letter = |byte: u8| {
        let is_plain = byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
        if is_plain { char::from(byte).to_string() } else { format!("%{byte:02X}") }
    };
    text.bytes().map(letter).collect()
}

/// Decodes an object, ignoring fields that only newer clusters have.
pub fn object(kind: Kind, mut json: Value) -> Result<Any, Error> {
    // List items do not include `apiVersion` and `kind`.
    if let Some(fields) = json.as_object_mut() {
        fields.insert("apiVersion".to_owned(), kind.info().api_version().into());
        fields.insert("kind".to_owned(), kind.info().kind.into());
    }
    Ok(decode::from_json(kind, json, FieldValidation::Ignore)?.object.to_any())
}

/// Returns a page of a collection.
pub async fn list(server: &Server, kind: Kind, request: &proto::ListRequest) -> Result<proto::ListReply, Error> {
    let resource = request.resource.clone().unwrap_or_default();
    let limit = request.limit.to_string();
    let query = [
        ("labelSelector", request.label_selector.as_str()),
        ("fieldSelector", &request.field_selector),
        ("resourceVersion", &request.resource_version),
        ("resourceVersionMatch", &request.resource_version_match),
        ("continue", &request.continue_token),
        ("limit", if request.limit == 0 { PAGE_SIZE } else { &limit }),
    ];
    let mut page = server.read(&path(&resource, &query)).await?;
    if !page.get("kind").and_then(Value::as_str).is_some_and(|kind| kind.ends_with("List")) {
        return Err(Error::internal("the server's response is not a list"));
    }
    let items = page.get_mut("items").map(Value::take);
    let items = if let Some(Value::Array(items)) = items { items } else { Vec::new() };
    let text = |name: &str| page.pointer(&format!("/metadata/{name}")).and_then(Value::as_str).unwrap_or_default();
    Ok(proto::ListReply {
        resource_version: text("resourceVersion").to_owned(),
        items: items.into_iter().map(|item| object(kind, item)).collect::<Result<_, _>>()?,
        continue_token: text("continue").to_owned(),
        remaining_item_count: page.pointer("/metadata/remainingItemCount").and_then(Value::as_i64),
    })
}

/// The channel to a watch client.
pub type Watcher = mpsc::Sender<Result<proto::WatchReply, Status>>;

/// Sends the existing objects if the request asks for them, and then every change until the server ends the watch.
pub async fn watch(
    server: &Server,
    kind: Kind,
    mut request: proto::WatchRequest,
    watcher: &Watcher,
) -> Result<(), Error> {
    let needs_initial_events =
        ["", "0"].contains(&request.resource_version.as_str()) || request.send_initial_events == Some(true);
    if needs_initial_events {
        request.resource_version = send_initial_events(server, kind, &request, watcher).await?;
    }
    let seconds = request.timeout_seconds.to_string();
    let query = [
        ("watch", "true"),
        ("allowWatchBookmarks", "true"),
        ("labelSelector", &request.label_selector),
        ("fieldSelector", &request.field_selector),
        ("resourceVersion", &request.resource_version),
        ("timeoutSeconds", if request.timeout_seconds == 0 { "" } else { &seconds }),
    ];
    let response = server.open(&path(&request.resource.unwrap_or_default(), &query)).await?;
    let mut chunks = response.into_body().into_data_stream();
    let mut buffer: Vec<u8> = Vec::new();
    while let Some(chunk) = chunks.next().await {
        let chunk: Bytes = chunk.map_err(|error| Error::unavailable(error.to_string()))?;
        buffer.extend_from_slice(&chunk);
        while let Some(end) = buffer.iter().position(|byte| *byte == b'\n') {
            let line: Vec<u8> = buffer.drain(..=end).collect();
            if watcher.send(Ok(event(kind, &line)?)).await.is_err() {
                return Ok(());
            }
        }
        if buffer.len() > MAX_EVENT_BYTES {
            return Err(Error::internal("a watch event is too large"));
        }
    }
    Ok(())
}

/// Sends the existing objects, and returns the resource version of the list.
async fn send_initial_events(
    server: &Server,
    kind: Kind,
    request: &proto::WatchRequest,
    watcher: &Watcher,
) -> Result<String, Error> {
    let mut next = proto::ListRequest {
        resource: request.resource.clone(),
        label_selector: request.label_selector.clone(),
        field_selector: request.field_selector.clone(),
        ..proto::ListRequest::default()
    };
    loop {
        let page = list(server, kind, &next).await?;
        for object in page.items {
            let added = proto::WatchReply {
                r#type: Type::Added.into(),
                object: Some(object),
                resource_version: page.resource_version.clone(),
                initial_events_end: false,
            };
            // Ignore a closed channel here. The caller detects it when it sends the next watch event.
            watcher.send(Ok(added)).await.ok();
        }
        if page.continue_token.is_empty() {
            let complete = proto::WatchReply {
                r#type: Type::Bookmark.into(),
                object: None,
                resource_version: page.resource_version.clone(),
                initial_events_end: true,
            };
            watcher.send(Ok(complete)).await.ok();
            return Ok(page.resource_version);
        }
        next.continue_token = page.continue_token;
    }
}

/// Parses one line of a watch stream.
fn event(kind: Kind, line: &[u8]) -> Result<proto::WatchReply, Error> {
    let mut event: Value = serde_json::from_slice(line).map_err(|error| Error::internal(error.to_string()))?;
    let mut json = event.get_mut("object").map(Value::take).unwrap_or_default();
    let event_type = match event.get("type").and_then(Value::as_str) {
        Some("ADDED") => Type::Added,
        Some("MODIFIED") => Type::Modified,
        Some("DELETED") => Type::Deleted,
        Some("BOOKMARK") => Type::Bookmark,
        _ => {
            let message = json.get_mut("message").map(Value::take);
            let is_expired = json.get("code").and_then(Value::as_i64) == Some(410);
            let reason = if is_expired { Reason::Expired } else { Reason::InternalError };
            return Err(Error::new(
                reason,
                message.as_ref().and_then(Value::as_str).unwrap_or_default().to_owned(),
                None,
            ));
        }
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

    use super::*;

    #[test]
    fn request_converts_to_rest_path() {
        let pods = proto::Resource { version: "v1".to_owned(), plural: "pods".to_owned(), ..Default::default() };
        assert_eq!(
            path(&pods, &[("limit", ""), ("labelSelector", "a in (b, c)")]),
            "/api/v1/pods?labelSelector=a%20in%20%28b%2C%20c%29"
        );
        let web = proto::Resource {
            group: "apps".to_owned(),
            plural: "deployments".to_owned(),
            namespace: "shop".to_owned(),
            name: "web".to_owned(),
            ..pods
        };
        assert_eq!(path(&web, &[]), "/apis/apps/v1/namespaces/shop/deployments/web");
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
