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
use squall_platform::task;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::mpsc;

use super::channels::{self, ChannelFormat};
use super::{CLOSE_TIMEOUT, MAX_CHUNK_BYTES, QUEUE_CAPACITY, Streams, spdy};
use crate::front::fairness::{ByteReservation, Seat};

/// The header in which SPDY clients list their stream protocols.
const STREAM_PROTOCOL: &str = "x-stream-protocol-version";
/// The SPDY protocol name. It is also the prefix of the WebSocket subprotocols that tunnel SPDY.
const SPDY: &str = "SPDY/3.1";
/// The maximum length of a message. Clients send chunks of 32 KiB.
const MAX_MESSAGE_BYTES: usize = 1 << 20;
/// The bytes reserved for the queued chunks in both directions.
const RESERVED_BYTES: usize = 2 * QUEUE_CAPACITY * MAX_CHUNK_BYTES;

/// Returns whether a client requests a WebSocket.
pub fn is_websocket(headers: &HeaderMap) -> bool {
    requests_upgrade(headers, "websocket")
}

fn requests_upgrade(headers: &HeaderMap, protocol: &str) -> bool {
    headers.get(UPGRADE).is_some_and(|value| value.as_bytes().eq_ignore_ascii_case(protocol.as_bytes()))
}

/// A negotiated connection upgrade.
pub struct Upgrade {
    protocol: &'static str,
    transport: Transport,
    /// The request's share of the flow control limits (see `front::fairness`), held while the streams are open.
    share: Option<(Arc<Seat>, ByteReservation)>,
}

enum Transport {
    WebSocket(WebSocketUpgrade),
    Spdy(OnUpgrade),
}

impl Upgrade {
    /// Negotiates the protocol. `web` lists the supported WebSocket protocols, and `spdy` lists the supported SPDY
    /// protocols. Each list starts with the preferred protocol.
    pub async fn negotiate(parts: &mut Parts, web: &[&'static str], spdy: &[&'static str]) -> Result<Self, Error> {
        let seat: Option<Arc<Seat>> = parts.extensions.get().cloned();
        let reserve = |seat: Arc<Seat>| seat.reserve(RESERVED_BYTES).map(|reserve| (seat, reserve));
        let too_many = || Error::too_many_requests("too many streams are open, please try again later");
        let share = seat.map(|seat| reserve(seat).ok_or_else(too_many)).transpose()?;
        if is_websocket(&parts.headers) {
            let (protocol, upgrade) = negotiate_websocket(parts, web).await?;
            return Ok(Self { protocol, transport: Transport::WebSocket(upgrade), share });
        }
        let connection =
            requests_upgrade(&parts.headers, SPDY).then(|| parts.extensions.remove::<OnUpgrade>()).flatten();
        let connection = connection.ok_or_else(|| Error::bad_request("Upgrade request required"))?;
        let requested = parts.headers.get_all(STREAM_PROTOCOL).iter().filter_map(|value| value.to_str().ok());
        let requested: Vec<&str> = requested.flat_map(|names| names.split(',')).map(str::trim).collect();
        let protocol = select_protocol(&requested, spdy)?;
        Ok(Self { protocol, transport: Transport::Spdy(connection), share })
    }

    /// Returns the name of the protocol; empty if the client requested none.
    pub fn protocol(&self) -> &'static str {
        self.protocol
    }

    /// Returns whether the client opens the streams itself and identifies each stream by its headers, as in SPDY.
    /// Otherwise the streams are fixed WebSocket channels.
    pub fn has_headers(&self) -> bool {
        matches!(self.transport, Transport::Spdy(_)) || self.protocol.starts_with(SPDY)
    }

    /// Returns the upgrade response, and runs `session` on the upgraded connection.
    pub fn accept<F, Session>(self, session: F) -> Response
    where
        F: FnOnce(Streams) -> Session,
        Session: Future<Output = ()> + Send + 'static,
    {
        let (receiving, received) = mpsc::channel(QUEUE_CAPACITY);
        let (sending, sent) = mpsc::channel(QUEUE_CAPACITY);
        let session = session(Streams { received, sent: sending });
        let protocol = self.protocol;
        let share = self.share;
        match self.transport {
            Transport::WebSocket(upgrade) => upgrade.on_upgrade(move |socket| async move {
                let _share = share;
                if protocol.starts_with(SPDY) {
                    let (near, far) = tokio::io::duplex(MAX_CHUNK_BYTES);
                    let relay = spdy::relay(near, receiving, sent);
                    log_failure(tokio::join!(session, relay, tunnel(socket, far)).1);
                } else {
                    tokio::join!(
                        session,
                        channels::relay(socket, ChannelFormat::for_protocol(protocol), receiving, sent)
                    );
                }
            }),
            Transport::Spdy(upgrade) => {
                task::spawn(async move {
                    let _share = share;
                    match upgrade.await {
                        Ok(connection) => {
                            log_failure(
                                tokio::join!(session, spdy::relay(TokioIo::new(connection), receiving, sent)).1,
                            );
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

fn log_failure(result: std::io::Result<()>) {
    if let Err(error) = result {
        tracing::debug!(%error, "streaming connection failed");
    }
}

/// Accepts a WebSocket with the first supported protocol that the client requests.
async fn negotiate_websocket(
    parts: &mut Parts,
    supported: &[&'static str],
) -> Result<(&'static str, WebSocketUpgrade), Error> {
    let upgrade = websocket(parts).await?;
    if upgrade.requested_protocols().next().is_none() {
        return Ok((select_protocol(&[], supported)?, upgrade));
    }
    let is_named = |supported: &&str| upgrade.requested_protocols().any(|name| name.as_bytes() == supported.as_bytes());
    let protocol = supported.iter().copied().find(is_named).ok_or_else(|| unsupported_protocol(supported))?;
    Ok((protocol, upgrade.protocols([protocol])))
}

/// Accepts a WebSocket with limits on its messages and buffers.
pub async fn websocket(parts: &mut Parts) -> Result<WebSocketUpgrade, Error> {
    let upgrade = WebSocketUpgrade::from_request_parts(parts, &()).await;
    let upgrade = upgrade.map_err(|rejection| Error::bad_request(rejection.body_text()))?;
    Ok(upgrade
        .max_message_size(MAX_MESSAGE_BYTES)
        .max_frame_size(MAX_MESSAGE_BYTES)
        .read_buffer_size(MAX_CHUNK_BYTES)
        .write_buffer_size(0))
}

/// Returns the first requested protocol that is supported. Kubernetes: a client that requests none gets the oldest
/// protocol, whose name is empty.
fn select_protocol(requested: &[&str], supported: &[&'static str]) -> Result<&'static str, Error> {
    if requested.is_empty() && supported.contains(&"") {
        return Ok("");
    }
    let mut both = requested.iter().filter_map(|requested| supported.iter().find(|supported| *supported == requested));
    both.next().copied().ok_or_else(|| unsupported_protocol(supported))
}

fn unsupported_protocol(supported: &[&str]) -> Error {
    let supported: Vec<&str> = supported.iter().copied().filter(|name| !name.is_empty()).collect();
    Error::bad_request(format!("requested protocol(s) are not supported; supports [{}]", supported.join(" ")))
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
        let mut chunk = vec![0; MAX_CHUNK_BYTES];
        while let Ok(length @ 1..) = reader.read(&mut chunk).await {
            let bytes = chunk.get(..length).unwrap_or_default().to_vec();
            if messages.send(Message::binary(bytes)).await.is_err() {
                return;
            }
        }
        drop(messages.send(channels::normal_close()).await);
    };
    tokio::select! {
        () = &mut receiving => return,
        () = sending => {}
    }
    drop(tokio::time::timeout(CLOSE_TIMEOUT, receiving).await);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_supported_requested_protocol_is_selected() {
        let supported = ["v5", "v4", ""];
        assert_eq!(select_protocol(&["v9", "v4", "v5"], &supported), Ok("v4"));
        assert_eq!(select_protocol(&[], &supported), Ok(""));
        assert!(select_protocol(&[], &["v5"]).is_err());
        let rejected = select_protocol(&["v9"], &supported).unwrap_err().to_string();
        assert_eq!(rejected, "requested protocol(s) are not supported; supports [v5 v4]");
    }
}
