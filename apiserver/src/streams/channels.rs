//! Streams in a WebSocket: each message starts with its channel number (Kubernetes: `channel.k8s.io`).

use std::pin::pin;

use axum::extract::ws::{CloseFrame, Message, Utf8Bytes, WebSocket, close_code};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use futures_util::{SinkExt, StreamExt};
use tokio::sync::mpsc;

use super::{CLOSE_TIMEOUT, InboundEvent, MAX_CHUNK_BYTES, OutboundEvent, PING_INTERVAL, StreamId};

/// The channel for close signals (since `v5`). Each message names the channel to close.
const CLOSE_CHANNEL: u8 = 255;

/// The message format of a subprotocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ChannelFormat {
    /// Whether messages are text: a channel digit followed by base64.
    pub is_text: bool,
    /// Whether the client can close a single channel.
    pub supports_close: bool,
}

impl ChannelFormat {
    /// Returns the format of a subprotocol such as `v5.channel.k8s.io` or `base64.channel.k8s.io`.
    pub fn for_protocol(protocol: &str) -> Self {
        Self { is_text: protocol.contains("base64."), supports_close: protocol.starts_with("v5.") }
    }

    /// Decodes a message. Returns `None` if it is empty or malformed.
    fn read(self, message: &Bytes) -> Option<InboundEvent> {
        let first = *message.first()?;
        let rest = message.slice(1..);
        if self.is_text {
            let data = BASE64_STANDARD.decode(&rest).ok()?;
            return Some(InboundEvent::Data(first.checked_sub(b'0')?.into(), data.into()));
        }
        if self.supports_close && first == CLOSE_CHANNEL {
            return rest.first().map(|channel| InboundEvent::Ended((*channel).into()));
        }
        Some(InboundEvent::Data(first.into(), rest))
    }

    /// Encodes an event. Returns `None` if the format has no message for it.
    fn write(self, sent: &OutboundEvent) -> Option<Message> {
        let number = |id: StreamId| u8::try_from(id).ok();
        match sent {
            OutboundEvent::Data(id, data) if self.is_text => {
                let digit = char::from(number(*id)?.checked_add(b'0')?);
                Some(Message::text(format!("{digit}{}", BASE64_STANDARD.encode(data))))
            }
            OutboundEvent::Data(id, data) => Some(Message::binary([&[number(*id)?], data.as_ref()].concat())),
            // In this protocol, only the client can close a single channel.
            OutboundEvent::End(_) => None,
        }
    }
}

/// Returns the payload of a message, or `None` for control messages such as pings.
pub fn content(message: Message) -> Option<Bytes> {
    match message {
        Message::Binary(bytes) => Some(bytes),
        Message::Text(text) => Some(text.into()),
        Message::Ping(_) | Message::Pong(_) | Message::Close(_) => None,
    }
}

/// Returns a normal close message. Clients treat any other way of closing as a failure.
pub fn normal_close() -> Message {
    Message::Close(Some(CloseFrame { code: close_code::NORMAL, reason: Utf8Bytes::default() }))
}

/// Relays streams until either side closes the connection.
pub async fn relay(
    socket: WebSocket,
    format: ChannelFormat,
    received: mpsc::Sender<InboundEvent>,
    mut sent: mpsc::Receiver<OutboundEvent>,
) {
    let (mut writer, mut reader) = socket.split();
    let mut reading = pin!(async {
        while let Some(Ok(message)) = reader.next().await {
            let mut event = content(message).and_then(|bytes| format.read(&bytes));
            // Split long messages into chunks. The queue limits only the number of items, so their size must be limited
            // here.
            while let Some(InboundEvent::Data(id, bytes)) = &mut event
                && bytes.len() > MAX_CHUNK_BYTES
            {
                let chunk = InboundEvent::Data(*id, bytes.split_to(MAX_CHUNK_BYTES));
                drop(received.send(chunk).await);
            }
            if let Some(event) = event {
                // If the command has exited, the remaining input is dropped.
                drop(received.send(event).await);
            }
        }
    });
    let writing = async {
        loop {
            let message = match tokio::time::timeout(PING_INTERVAL, sent.recv()).await {
                Ok(Some(event)) => format.write(&event),
                Ok(None) => break,
                Err(_) => Some(Message::Ping(Bytes::new())),
            };
            if let Some(message) = message
                && writer.send(message).await.is_err()
            {
                return;
            }
        }
        drop(writer.send(normal_close()).await);
    };
    tokio::select! {
        () = &mut reading => return,
        () = writing => {}
    }
    drop(tokio::time::timeout(CLOSE_TIMEOUT, reading).await);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn data(id: StreamId, text: &'static str) -> Bytes {
        assert!(id < 10);
        Bytes::from_static(text.as_bytes())
    }

    #[test]
    fn each_subprotocol_round_trips() {
        let binary = |bytes: &[u8]| Some(Message::binary(bytes.to_vec()));
        let hello = OutboundEvent::Data(1, data(1, "hi"));
        for (protocol, written) in [
            ("v5.channel.k8s.io", binary(b"\x01hi")),
            ("v4.channel.k8s.io", binary(b"\x01hi")),
            ("", binary(b"\x01hi")),
            ("v4.base64.channel.k8s.io", Some(Message::text("1aGk="))),
        ] {
            let format = ChannelFormat::for_protocol(protocol);
            assert_eq!(format.write(&hello), written, "{protocol}");
            let read = content(written.unwrap()).and_then(|bytes| format.read(&bytes));
            assert_eq!(read, Some(InboundEvent::Data(1, data(1, "hi"))), "{protocol}");
        }
    }

    #[test]
    fn malformed_messages_are_skipped() {
        let read = |protocol: &str, bytes: &'static [u8]| {
            ChannelFormat::for_protocol(protocol).read(&Bytes::from_static(bytes))
        };
        assert_eq!(read("v5.channel.k8s.io", b""), None);
        assert_eq!(read("v5.channel.k8s.io", b"\xff"), None);
        assert_eq!(read("v5.channel.k8s.io", b"\xff\x00"), Some(InboundEvent::Ended(0)));
        assert_eq!(read("base64.channel.k8s.io", b"0no base64"), None);
        assert_eq!(read("base64.channel.k8s.io", b"\x00aGk="), None);
    }
}
