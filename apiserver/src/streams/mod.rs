//! Connections that multiplex byte streams, as used by `kubectl exec` and `kubectl port-forward`.
//!
//! `upgrade` negotiates one of two protocols with the client:
//!
//! - A WebSocket in which each message starts with a channel number (`channels`).
//! - SPDY, either directly or tunneled in a WebSocket (`spdy`, `frame` and `headers`).

mod channels;
mod frame;
mod headers;
mod malformed;
mod spdy;
mod upgrade;

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::mpsc;

pub use channels::normal_close;
pub use spdy::decode as decode_spdy;
pub use upgrade::{Upgrade, is_websocket, websocket};

/// The number of chunks that may be queued in each direction.
pub const QUEUE_CAPACITY: usize = 16;
/// The maximum length of a queued chunk.
const MAX_CHUNK_BYTES: usize = 16 << 10;
/// An idle connection is pinged after this long, to detect a client that has disappeared.
const PING_INTERVAL: Duration = Duration::from_secs(30);
/// How long a client has to read the end of its streams before the connection is closed.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// The ID of a stream. SPDY clients choose it; in a WebSocket it is the channel number.
pub type StreamId = u32;

/// The headers of a stream, with names in lower case. Only SPDY has them.
pub type Headers = BTreeMap<String, String>;

/// An event from the client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum InboundEvent {
    /// The client opened a stream.
    Opened(StreamId, Headers),
    /// Data on a stream.
    Data(StreamId, Bytes),
    /// The client closed its side of a stream.
    Ended(StreamId),
}

/// An event for the client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum OutboundEvent {
    /// Data on a stream.
    Data(StreamId, Bytes),
    /// The server closes its side of a stream.
    End(StreamId),
}

/// The streams of one connection. Dropping `sent` closes the connection, and `received` ends when the client
/// disconnects.
pub struct Streams {
    /// Events from the client.
    pub received: mpsc::Receiver<InboundEvent>,
    /// Events for the client.
    pub sent: mpsc::Sender<OutboundEvent>,
}
