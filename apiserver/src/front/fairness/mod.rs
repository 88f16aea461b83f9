//! Shares a member's capacity among callers, like Kubernetes' API Priority and Fairness. Each request holds a seat
//! until its response is read, and each response reserves a byte budget for its unread data. A caller that exceeds its
//! share gets 429 with a retry delay; other callers are unaffected.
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
