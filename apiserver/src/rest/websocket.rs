//! Watches and logs over a WebSocket, for browsers: one message per event or per log chunk.

use std::sync::Arc;

use axum::extract::Request;
use axum::extract::ws::{Message, WebSocket};
use axum::response::Response;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use futures_util::{SinkExt, StreamExt};
use http::header::CONTENT_TYPE;
use http::{HeaderValue, StatusCode};
use squall_api::Error;

use super::objects;
use super::query::Query;
use crate::front::fairness::Seat;
use crate::handlers::Handlers;
use crate::request::{ResourceRef, Subresource};
use crate::streams::{is_websocket, normal_close, websocket};

/// The format of the messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum MessageFormat {
    /// Each event is a text message.
    Events,
    /// Each chunk is a binary message.
    Binary,
    /// Each chunk is a base64 text message (Kubernetes: `base64.binary.k8s.io`).
    Base64,
}

/// Returns whether a request is served over a WebSocket. Kubernetes only does that for watches and logs.
pub fn is_requested(resource: &ResourceRef, request: &Request) -> bool {
    let watches = || Query::parse(request.uri()).is_ok_and(|query| query.flag("watch"));
    is_websocket(request.headers()) && (resource.subresource == Subresource::Log || watches())
}

/// Serves a watch or a log over a WebSocket.
pub async fn serve(handlers: Handlers, resource: ResourceRef, request: Request) -> Result<Response, Error> {
    let (mut parts, body) = request.into_parts();
    let mut upgrade = websocket(&mut parts).await?;
    let seat = parts.extensions.get::<Arc<Seat>>().cloned();
    // Kubernetes echoes the requested subprotocol, which does not affect a watch.
    let requested = upgrade.requested_protocols().next().cloned();
    let format = match (&resource.subresource, requested.as_ref().map(HeaderValue::as_bytes)) {
        (Subresource::Log, Some(b"base64.binary.k8s.io")) => MessageFormat::Base64,
        (Subresource::Log, _) => MessageFormat::Binary,
        _ => MessageFormat::Events,
    };
    let response = objects::serve(handlers, resource, Request::from_parts(parts, body)).await?;
    if response.status() != StatusCode::OK {
        return Ok(response);
    }
    if format == MessageFormat::Events
        && response.headers().get(CONTENT_TYPE).is_none_or(|format| format != "application/json")
    {
        return Err(Error::not_acceptable(&["application/json"]));
    }
    if let Some(protocol) = requested {
        upgrade.set_selected_protocol(protocol);
    }
    Ok(upgrade.on_upgrade(move |socket| send(socket, response, format, seat)))
}

/// Sends a response until it ends, the client disconnects, or the client has too much unread data.
async fn send(socket: WebSocket, response: Response, format: MessageFormat, seat: Option<Arc<Seat>>) {
    let (mut writer, mut reader) = socket.split();
    let sending = async {
        let mut chunks = response.into_body().into_data_stream();
        while let Some(Ok(chunk)) = chunks.next().await {
            let reservation = seat.as_ref().map(|seat| seat.reserve(chunk.len()));
            if matches!(reservation, Some(None)) {
                break;
            }
            for message in messages(format, chunk) {
                if writer.send(message).await.is_err() {
                    return;
                }
            }
        }
        drop(writer.send(normal_close()).await);
    };
    // Client messages are ignored, but reading is needed to respond to pings.
    let reading = async { while let Some(Ok(_)) = reader.next().await {} };
    tokio::select! {
        () = sending => {}
        () = reading => {}
    }
}

fn messages(format: MessageFormat, chunk: Bytes) -> Vec<Message> {
    match format {
        MessageFormat::Binary => vec![Message::binary(chunk)],
        MessageFormat::Base64 => vec![Message::text(BASE64_STANDARD.encode(chunk))],
        // Each event is one line, and a chunk contains only complete lines.
        MessageFormat::Events => {
            let lines = chunk.split_inclusive(|byte| *byte == b'\n');
            lines.map(|line| Message::text(String::from_utf8_lossy(line).into_owned())).collect()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_event_is_one_message() {
        let chunk = Bytes::from_static(b"{\"type\":\"ADDED\"}\n{\"type\":\"DELETED\"}\n");
        let texts: Vec<Message> = messages(MessageFormat::Events, chunk.clone());
        assert_eq!(texts, [Message::text("{\"type\":\"ADDED\"}\n"), Message::text("{\"type\":\"DELETED\"}\n")]);
        assert_eq!(messages(MessageFormat::Binary, chunk.clone()), [Message::binary(chunk)]);
        assert_eq!(messages(MessageFormat::Base64, Bytes::from_static(b"hi")), [Message::text("aGk=")]);
    }
}
