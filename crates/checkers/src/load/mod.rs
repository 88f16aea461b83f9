//! Sends single requests as real clients do, and judges their results. [`crate::traffic`] repeats them.
//!
//! - `spec` says what a load sends and expects, and `destination` where it sends it. `validation` checks a spec.
//! - `warm_up` sends the first requests. It learns the healthy statuses, and the protocol with `detection`.
//! - `plan` is the result: everything that the clients of one load share. `message` builds its HTTP request.
//! - `client` opens and keeps connections, and `connection` speaks the protocols.
//! - `judge` decides whether a request succeeded, and how it failed. `response` reads what the server sent.

mod client;
mod connection;
mod destination;
mod detection;
mod judge;
mod message;
mod plan;
mod response;
mod spec;
#[cfg(test)]
mod tests;
mod validation;
mod warm_up;

pub(crate) use client::Client;
pub use destination::{Destination, Pods};
pub use judge::RequestError;
pub use plan::Plan;
pub use spec::{Connections, DEFAULT_TIMEOUT, Protocol, RequestSpec, Status};
pub use warm_up::WarmUp;
