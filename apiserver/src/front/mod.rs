//! The middleware that every request passes through before its handler.
//!
//! `connections` serves incoming connections. `head_limits` limits the size of the URL and the headers.
//! `authentication` identifies the caller by client certificate or service account token. `fairness` gives each caller
//! a share of seats (concurrent requests) and of response bytes. `flow_control` reserves these for each request, and
//! rejects a caller that exceeds its share. `panics` turns a handler's panic into a response. `rejection` builds the
//! error responses for all of these modules.

mod authentication;
pub mod connections;
pub mod fairness;
mod flow_control;
mod head_limits;
pub mod panics;
mod rejection;
