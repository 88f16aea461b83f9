//! Encodes watch streams: one event per line or per frame, until the client disconnects.

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream;
use http::header::CONTENT_TYPE;
use http::{HeaderValue, StatusCode};
use prost::Message;
use serde_json::json;
use squall_api::kinds::Typed;
use squall_api::metav1::v1::WatchEvent;
use squall_api::runtime::RawExtension;
use squall_api::{Error, Object};

use super::accept::{Encoding, Shape};
use super::encode::{Layout, ResponseWriter, status_json, wrap_in_envelope};
use super::table::{self, Headings};
use crate::front::fairness::ResponseBytes;
use crate::handlers::Watch;
use crate::registry::{decode, stored_to_any};
use crate::request::ServedKind;
use crate::store::Revision;
use crate::watch::{Event, EventType};

/// The number of bytes that flow control reserves for a watch. It is small, because a watch is usually idle. A larger
/// event makes its own reservation (`flow_control.rs`).
const IDLE_WATCH_BYTES: ResponseBytes = ResponseBytes(1 << 10);
/// Annotation of the bookmark that ends the initial events.
const INITIAL_EVENTS_END: &str = "k8s.io/initial-events-end";

/// Encodes the events of one watch.
struct EventEncoder {
    served: ServedKind,
    writer: ResponseWriter,
    /// Whether the next table contains column definitions.
    headings: Headings,
}

/// Responds to a watch request.
pub fn respond(watcher: Watch, writer: &ResponseWriter) -> Result<Response, Error> {
    let encoder = EventEncoder { served: watcher.served().clone(), writer: writer.clone(), headings: Headings::Shown };
    let events = stream::unfold(Some((watcher, encoder)), |state| async move {
        let (mut watcher, mut encoder) = state?;
        match watcher.next().await {
            Ok(Some(events)) => {
                let texts: Result<Vec<Vec<u8>>, Error> = events.iter().map(|event| encoder.event(event)).collect();
                match texts {
                    Ok(texts) => Some((Bytes::from(texts.concat()), Some((watcher, encoder)))),
                    Err(error) => Some((error_event(&error, encoder.writer.format.encoding), None)),
                }
            }
            Ok(None) => None,
            Err(error) => Some((error_event(&error, encoder.writer.format.encoding), None)),
        }
    });
    stream_response(Body::from_stream(events.map(Ok::<_, std::convert::Infallible>)), writer)
}

/// Responds to a watch whose revision has been compacted. Kubernetes reports this as an `ERROR` event.
pub fn expired(error: &Error, writer: &ResponseWriter) -> Result<Response, Error> {
    stream_response(Body::from(error_event(error, writer.format.encoding)), writer)
}

fn stream_response(events: Body, writer: &ResponseWriter) -> Result<Response, Error> {
    if writer.format.encoding == Encoding::Yaml {
        return Err(Error::not_acceptable(&[Encoding::Json.content_type(), Encoding::Protobuf.content_type()]));
    }
    let mut response = writer.stream(events, StatusCode::OK);
    response.extensions_mut().insert(IDLE_WATCH_BYTES);
    if writer.format.encoding == Encoding::Protobuf {
        let framed = HeaderValue::from_static("application/vnd.kubernetes.protobuf;stream=watch");
        response.headers_mut().insert(CONTENT_TYPE, framed);
    }
    Ok(response)
}

impl EventEncoder {
    fn event(&mut self, event: &Event) -> Result<Vec<u8>, Error> {
        match event {
            Event::Object { event_type, value, revision } => {
                let type_name = match event_type {
                    EventType::Added => "ADDED",
                    EventType::Modified => "MODIFIED",
                    EventType::Deleted => "DELETED",
                };
                self.object(type_name, value, *revision)
            }
            Event::Bookmark { revision, initial_events_end } => self.bookmark(*revision, *initial_events_end),
        }
    }

    fn object(&mut self, type_name: &str, value: &[u8], revision: Revision) -> Result<Vec<u8>, Error> {
        let info = self.served.kind.info();
        if self.writer.format.encoding == Encoding::Protobuf {
            let bytes = stored_to_any(&self.served, value, revision).value;
            return Ok(frame(type_name, wrap_in_envelope(&bytes, info.kind, &info.api_version())));
        }
        Ok(line(type_name, &self.json(&decode(&self.served, value, revision)?)?))
    }

    fn json(&mut self, object: &Object) -> Result<Vec<u8>, Error> {
        let value = match self.writer.format.shape {
            Shape::Objects => return Ok(object.to_json_text(Typed::Yes)),
            Shape::Metadata => table::partial(object),
            Shape::Table => {
                let headings = std::mem::replace(&mut self.headings, Headings::Hidden);
                let rows = vec![table::row(object, self.writer.include, squall_platform::time::now())];
                let version = &object.meta().resource_version;
                table::table(&self.served, &json!({"resourceVersion": version}), rows, headings)
            }
        };
        serde_json::to_vec(&value).map_err(Error::internal)
    }

    /// Encodes a bookmark: an object of the right kind with nothing but its resource version.
    fn bookmark(&mut self, revision: Revision, initial_events_end: bool) -> Result<Vec<u8>, Error> {
        let info = self.served.kind.info();
        let mut object = Object::decode(self.served.kind, &[])?;
        object.meta_mut().resource_version = revision.to_string();
        if initial_events_end {
            object.meta_mut().annotations.insert(INITIAL_EVENTS_END.to_owned(), "true".to_owned());
        }
        match (self.writer.format.encoding, self.writer.format.shape) {
            (Encoding::Protobuf, _) => {
                Ok(frame("BOOKMARK", wrap_in_envelope(&object.encode(), info.kind, &info.api_version())))
            }
            (_, Shape::Objects) => Ok(line("BOOKMARK", &object.to_json_text(Typed::Yes))),
            (_, Shape::Metadata) => Ok(line("BOOKMARK", table::partial(&object).to_string().as_bytes())),
            (_, Shape::Table) => {
                let row = json!({"cells": [], "object": table::partial(&object)});
                let metadata = json!({"resourceVersion": revision.to_string()});
                let table = table::table(&self.served, &metadata, vec![row], Headings::Hidden);
                Ok(line("BOOKMARK", table.to_string().as_bytes()))
            }
        }
    }
}

/// Encodes the last event of a watch that cannot continue.
fn error_event(error: &Error, encoding: Encoding) -> Bytes {
    match encoding {
        Encoding::Protobuf => frame("ERROR", wrap_in_envelope(&error.status.encode_to_vec(), "Status", "v1")).into(),
        Encoding::Json | Encoding::Yaml => line("ERROR", &status_json(&error.status, Layout::Compact)).into(),
    }
}

fn line(type_name: &str, object: &[u8]) -> Vec<u8> {
    [b"{\"type\":\"", type_name.as_bytes(), b"\",\"object\":", object, b"}\n"].concat()
}

/// Encodes a protobuf event. As in Kubernetes, a four-byte length precedes it.
fn frame(type_name: &str, object: Vec<u8>) -> Vec<u8> {
    let event = WatchEvent { r#type: type_name.to_owned(), object: RawExtension { raw: object } }.encode_to_vec();
    let length = u32::try_from(event.len()).unwrap_or(u32::MAX).to_be_bytes();
    [&length[..], &event].concat()
}

#[cfg(test)]
mod tests {
    use http_body_util::BodyExt;
    use squall_api::metav1::v1::Status;
    use squall_api::runtime::Unknown;

    use super::super::accept::Format;
    use super::super::table::Include;
    use super::*;
    use crate::handlers::PROTOBUF_MAGIC;

    fn writer(encoding: Encoding) -> ResponseWriter {
        let format = Format { encoding, shape: Shape::Objects };
        ResponseWriter { format, layout: Layout::Compact, include: Include::None, version: None }
    }

    #[tokio::test]
    async fn expired_watch_sends_error_event_in_requested_encoding() {
        let error = Error::expired(3, 7);
        let json = expired(&error, &writer(Encoding::Json)).unwrap();
        let text = json.into_body().collect().await.unwrap().to_bytes();
        let event: serde_json::Value = serde_json::from_slice(&text).unwrap();
        assert_eq!((&event["type"], &event["object"]["code"]), (&json!("ERROR"), &json!(410)));

        let framed = expired(&error, &writer(Encoding::Protobuf)).unwrap();
        assert_eq!(framed.headers()[CONTENT_TYPE], "application/vnd.kubernetes.protobuf;stream=watch");
        let bytes = framed.into_body().collect().await.unwrap().to_bytes();
        let (length, event) = bytes.split_at(4);
        assert_eq!(u32::from_be_bytes(length.try_into().unwrap()) as usize, event.len());
        let event = WatchEvent::decode(event).unwrap();
        let unknown = Unknown::decode(event.object.raw.strip_prefix(PROTOBUF_MAGIC).unwrap()).unwrap();
        assert_eq!((event.r#type.as_str(), unknown.type_meta.kind.as_str()), ("ERROR", "Status"));
        assert_eq!(Status::decode(&*unknown.raw).unwrap().code, 410);
        assert_eq!(expired(&error, &writer(Encoding::Yaml)).unwrap_err().status.code, 406);
    }
}
