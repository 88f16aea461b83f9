//! The in-memory network. It behaves like the loopback interface of Linux, which real clusters use: any process may
//! listen on any address, and several may share one.
//!
//! A connection is *refused* if nothing listens, *reset* if its peer closes it with unread data, and *silent* while its
//! peer is paused. Link faults are not part of this network. The link proxy injects them on both backends.

mod listener;
mod pipe;
mod stream;

pub use listener::{Address, Listener, Sharing, connect, reserve};
pub use stream::{ROUND_TRIP, Stream};
