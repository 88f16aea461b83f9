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
use crate::streams::{goodbye, is_websocket, websocket};

/// The format of the messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Form {
    /// Each event is a text message.
    Events,
    /// Each chunk is a binary message.
    Pieces,
    /// Each chunk is a base64 text message (Kubernetes: `base64.binary.k8s.io`).
    Texts,
}

/// Returns whether a request is served over a WebSocket. Kubernetes only does that for watches and logs.
pub fn is_meant(resource: &ResourceRef, request: &Request) -> bool {
    let watches = || Query::parse(request.uri()).is_ok_and(|query| query.flag("watch"));
    is_websocket(request.headers()) && (resource.subresource == Subresource::Log || watches())
}

/// Serves a watch or a log over a WebSocket.
pub async fn serve(handlers: Handlers, resource: ResourceRef, request: Request) -> Result<Response, Error> {
    let (mut parts, body) = request.into_parts();
    let mut upgrade = websocket(&mut parts).await?;
    let seat = parts.extensions.get::<Arc<Seat>>().cloned();
    // Kubernetes echoes the requested subprotocol, which does not affect a watch.
    let wanted = upgrade.requested_protocols().next().cloned();
    let form = match (&resource.subresource, wanted.as_ref().map(HeaderValue::as_bytes)) {
        (Subresource::Log, Some(b"base64.binary.k8s.io")) => Form::Texts,
        (Subresource::Log, _) => Form::Pieces,
        _ => Form::Events,
    };
    let answer = objects::serve(handlers, resource, Request::from_parts(parts, body)).await?;
    if answer.status() != StatusCode::OK {
        return Ok(answer);
    }
    if form == Form::Events && answer.headers().get(CONTENT_TYPE).is_none_or(|form| form != "application/json") {
        return Err(Error::not_acceptable(&["application/json"]));
    }
    if let Some(protocol) = wanted {
        upgrade.set_selected_protocol(protocol);
    }
    Ok(upgrade.on_upgrade(move |socket| send(socket, answer, form, seat)))
}

/// Sends a response until it ends, the client disconnects, or the client has too much unread data.
async fn send(socket: WebSocket, answer: Response, form: Form, seat: Option<Arc<Seat>>) {
    let (mut writer, mut reader) = socket.split();
    let sending = async {
        let mut pieces = answer.into_body().into_data_stream();
        while let Some(Ok(piece)) = pieces.next().await {
            let room = seat.as_ref().map(|seat| seat.room(piece.len()));
            if matches!(room, Some(None)) {
                break;
            }
            for message in messages(form, piece) {
                if writer.send(message).await.is_err() {
                    return;
                }
            }
        }
        drop(writer.send(goodbye()).await);
    };
    // Client messages are ignored, but reading is needed to respond to pings.
    let reading = async { while let Some(Ok(_)) = reader.next().await {} };
    tokio::select! {
        () = sending => {}
        () = reading => {}
    }
}

fn messages(form: Form, piece: Bytes) -> Vec<Message> {
    match form {
        Form::Pieces => vec![Message::binary(piece)],
        Form::Texts => vec![Message::text(BASE64_STANDARD.encode(piece))],
        // Each event is one line, and a chunk contains only complete lines.
        Form::Events => {
            let lines = piece.split_inclusive(|byte| *byte == b'\n');
            lines.map(|line| Message::text(String::from_utf8_lossy(line).into_owned())).collect()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_event_is_a_message() {
        let piece = Bytes::from_static(b"{\"type\":\"ADDED\"}\n{\"type\":\"DELETED\"}\n");
        let texts: Vec<Message> = messages(Form::Events, piece.clone());
        assert_eq!(texts, [Message::text("{\"type\":\"ADDED\"}\n"), Message::text("{\"type\":\"DELETED\"}\n")]);
        assert_eq!(messages(Form::Pieces, piece.clone()), [Message::binary(piece)]);
        assert_eq!(messages(Form::Texts, Bytes::from_static(b"hi")), [Message::text("aGk=")]);
    }
}
