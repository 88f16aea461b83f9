//! Forwards HTTP requests to pods, for the `proxy` subresource and for API aggregation.
//!
//! `endpoints` finds the pods behind a Service, `headers` removes what a pod must not see, and `connection` sends the
//! request. The caller authorizes the request first.

mod connection;
mod endpoints;
mod headers;

pub use connection::{Tls, Trust, Upstream};
pub use endpoints::{PodPort, ready_endpoints, slices_of};
pub use headers::strip_private_headers;
