//! Direct gRPC calls between simulated processes, without TLS and HTTP/2.
//!
//! Those two layers use half of a simulation's CPU time, and matter only while a connection is slow, cut or frozen. A
//! direct call is handed to the server's process, with the caller that the client's certificate names. Outside a
//! simulation that allows such calls, and while the server is not running, a [`Channel`] uses its real connection.
//!
//! - `routes` decides whether a call can be direct, and finds its server.
//! - `channel` passes any gRPC request as an HTTP message.
//! - `objects` passes the requests of the busiest service as values, which also saves their framing and routing.

mod channel;
mod objects;
mod routes;

pub use channel::{Channel, serve, unary};
pub use objects::{ObjectsRoute, Replies, serve_objects};
pub use routes::{add_link, allow, allow_on_healthy_links, is_allowed};
