//! Shares an apiserver's capacity among callers, like Kubernetes' API Priority and Fairness. A seat is the right to
//! have one request in progress. Each request holds a seat until the client has read the response. Each response also
//! reserves bytes from a budget for unread data. A caller that exceeds its share of seats or bytes gets 429 with a
//! retry delay, and other callers are unaffected.
//!
//! `level` defines the limits, and `share` tracks their usage. `turn` lets other work run while many long responses are
//! written.

mod level;
mod share;
mod turn;

pub use level::Level;
pub use share::{ByteReservation, Fairness, Seat};
pub use turn::acquire_turn;

/// The number of response bytes that are in memory at a time. A handler adds this extension if the body has no known
/// length.
#[derive(Debug, Clone, Copy)]
pub struct ResponseBytes(pub usize);
