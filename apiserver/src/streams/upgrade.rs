//! Negotiates a streaming protocol with the client, and upgrades the connection.

use std::pin::pin;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::extract::ws::{Message, WebSocket, WebSocketUpgrade};
use axum::response::Response;
use futures_util::{SinkExt, StreamExt};
use http::header::{CONNECTION, UPGRADE};
use http::request::Parts;
use http::{HeaderMap, HeaderValue, StatusCode};
use hyper::upgrade::OnUpgrade;
use hyper_util::rt::TokioIo;
use squall_api::Error;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::mpsc;

use super::channels::{self, Form};
use super::{PARTING, PIECE, Streams, WAITING, spdy};
use crate::front::fairness::{Room, Seat};

/// The header in which SPDY clients list their stream protocols.
const STREAM_PROTOCOL: &str = "x-stream-protocol-version";
/// The SPDY protocol name. It is also the prefix of the WebSocket subprotocols that tunnel SPDY.
const SPDY: &str = "SPDY/3.1";
/// The maximum length of a message. Clients send chunks of 32 KiB.
const MOST_MESSAGE: usize = 1 << 20;
/// The bytes reserved for the queued chunks in both directions.
const ROOM: usize = 2 * WAITING * PIECE;

/// Returns whether a client requests a WebSocket.
pub fn is_websocket(headers: &HeaderMap) -> bool {
    asks_for(headers, "websocket")
}

fn asks_for(headers: &HeaderMap, protocol: &str) -> bool {
    headers.get(UPGRADE).is_some_and(|value| value.as_bytes().eq_ignore_ascii_case(protocol.as_bytes()))
}

/// A negotiated connection upgrade.
pub struct Upgrade {
    protocol: &'static str,
    way: Way,
    /// The seat and byte reservation, held while the streams are open.
    share: Option<(Arc<Seat>, Room)>,
}

enum Way {
    WebSocket(WebSocketUpgrade),
    Spdy(OnUpgrade),
}

impl Upgrade {
    /// Negotiates the protocol. `web` and `spdy` list the supported WebSocket and SPDY protocols, the preferred one
    /// first.
    pub async fn choose(parts: &mut Parts, web: &[&'static str], spdy: &[&'static str]) -> Result<Self, Error> {
        let seat: Option<Arc<Seat>> = parts.extensions.get().cloned();
        let room = |seat: Arc<Seat>| seat.room(ROOM).map(|room| (seat, room));
        let too_many = || Error::too_many_requests("too many streams are open, please try again later");
        let share = seat.map(|seat| room(seat).ok_or_else(too_many)).transpose()?;
        if is_websocket(&parts.headers) {
            let (protocol, upgrade) = speaking(parts, web).await?;
            return Ok(Self { protocol, way: Way::WebSocket(upgrade), share });
        }
        let connection = asks_for(&parts.headers, SPDY).then(|| parts.extensions.remove::<OnUpgrade>()).flatten();
        let connection = connection.ok_or_else(|| Error::bad_request("Upgrade request required"))?;
        let wanted = parts.headers.get_all(STREAM_PROTOCOL).iter().filter_map(|value| value.to_str().ok());
        let wanted: Vec<&str> = wanted.flat_map(|names| names.split(',')).map(str::trim).collect();
        let protocol = agreed(&wanted, spdy)?;
        Ok(Self { protocol, way: Way::Spdy(connection), share })
    }

    /// Returns the name of the protocol; empty if the client requested none.
    pub fn protocol(&self) -> &'static str {
        self.protocol
    }

    /// Returns whether the client opens the streams, and identifies each in its headers.
    pub fn has_headers(&self) -> bool {
        matches!(self.way, Way::Spdy(_)) || self.protocol.starts_with(SPDY)
    }

    /// Returns the upgrade response, and runs `session` on the upgraded connection.
    pub fn accept<F, Session>(self, session: F) -> Response
    where
        F: FnOnce(Streams) -> Session,
        Session: Future<Output = ()> + Send + 'static,
    {
        let (receiving, received) = mpsc::channel(WAITING);
        let (sending, sent) = mpsc::channel(WAITING);
        let (session, protocol, share) = (session(Streams { received, sent: sending }), self.protocol, self.share);
        match self.way {
            Way::WebSocket(upgrade) => upgrade.on_upgrade(move |socket| async move {
                let _share = share;
                if protocol.starts_with(SPDY) {
                    let (near, far) = tokio::io::duplex(PIECE);
                    let carrying = spdy::carry(near, receiving, sent);
                    told(tokio::join!(session, carrying, tunnel(socket, far)).1);
                } else {
                    tokio::join!(session, channels::carry(socket, Form::of(protocol), receiving, sent));
                }
            }),
            Way::Spdy(upgrade) => {
                tokio::spawn(async move {
                    let _share = share;
                    match upgrade.await {
                        Ok(connection) => {
                            told(tokio::join!(session, spdy::carry(TokioIo::new(connection), receiving, sent)).1);
                        }
                        Err(error) => tracing::debug!(%error, "connection upgrade failed"),
                    }
                });
                let mut response = Response::default();
                *response.status_mut() = StatusCode::SWITCHING_PROTOCOLS;
                let headers = response.headers_mut();
                headers.insert(CONNECTION, HeaderValue::from_static("Upgrade"));
                headers.insert(UPGRADE, HeaderValue::from_static(SPDY));
                if !protocol.is_empty() {
                    headers.insert(STREAM_PROTOCOL, HeaderValue::from_static(protocol));
                }
                response
            }
        }
    }
}

fn told(ended: std::io::Result<()>) {
    if let Err(error) = ended {
        tracing::debug!(%error, "streaming connection failed");
    }
}

/// Accepts a WebSocket with the first supported protocol that the client requests.
async fn speaking(parts: &mut Parts, known: &[&'static str]) -> Result<(&'static str, WebSocketUpgrade), Error> {
    let upgrade = websocket(parts).await?;
    if upgrade.requested_protocols().next().is_none() {
        return Ok((agreed(&[], known)?, upgrade));
    }
    let is_named = |known: &&str| upgrade.requested_protocols().any(|name| name.as_bytes() == known.as_bytes());
    let protocol = known.iter().copied().find(is_named).ok_or_else(|| not_spoken(known))?;
    Ok((protocol, upgrade.protocols([protocol])))
}

/// Accepts a WebSocket with limits on its messages and buffers.
pub async fn websocket(parts: &mut Parts) -> Result<WebSocketUpgrade, Error> {
    let upgrade = WebSocketUpgrade::from_request_parts(parts, &()).await;
    let upgrade = upgrade.map_err(|rejection| Error::bad_request(rejection.body_text()))?;
    Ok(upgrade.max_message_size(MOST_MESSAGE).max_frame_size(MOST_MESSAGE).read_buffer_size(PIECE).write_buffer_size(0))
}

/// Returns the first requested protocol that is supported. Kubernetes: a client that requests none gets the oldest
/// protocol, whose name is empty.
fn agreed(wanted: &[&str], known: &[&'static str]) -> Result<&'static str, Error> {
    if wanted.is_empty() && known.contains(&"") {
        return Ok("");
    }
    let mut both = wanted.iter().filter_map(|wanted| known.iter().find(|known| *known == wanted));
    both.next().copied().ok_or_else(|| not_spoken(known))
}

fn not_spoken(known: &[&str]) -> Error {
    let known: Vec<&str> = known.iter().copied().filter(|name| !name.is_empty()).collect();
    Error::bad_request(format!("requested protocol(s) are not supported; supports [{}]", known.join(" ")))
}

/// Tunnels SPDY bytes in WebSocket messages until either side closes the connection.
async fn tunnel(socket: WebSocket, spdy: tokio::io::DuplexStream) {
    let (mut messages, mut incoming) = socket.split();
    let (mut reader, mut writer) = tokio::io::split(spdy);
    let mut receiving = pin!(async {
        while let Some(Ok(message)) = incoming.next().await {
            if let Some(bytes) = channels::content(message) {
                // Data that arrives after the SPDY connection has closed is dropped.
                drop(writer.write_all(&bytes).await);
            }
        }
        drop(writer.shutdown().await);
    });
    let sending = async {
        let mut piece = vec![0; PIECE];
        while let Ok(length @ 1..) = reader.read(&mut piece).await {
            let bytes = piece.get(..length).unwrap_or_default().to_vec();
            if messages.send(Message::binary(bytes)).await.is_err() {
                return;
            }
        }
        drop(messages.send(channels::goodbye()).await);
    };
    tokio::select! {
        () = &mut receiving => return,
        () = sending => {}
    }
    drop(tokio::time::timeout(PARTING, receiving).await);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_sides_speak_the_first_protocol_that_they_share() {
        let known = ["v5", "v4", ""];
        assert_eq!(agreed(&["v9", "v4", "v5"], &known), Ok("v4"));
        assert_eq!(agreed(&[], &known), Ok(""));
        assert!(agreed(&[], &["v5"]).is_err());
        let refused = agreed(&["v9"], &known).unwrap_err().to_string();
        assert_eq!(refused, "requested protocol(s) are not supported; supports [v5 v4]");
    }
}
