//! The middleware that every request passes through before its handler.
//!
//! `connections` serves incoming connections, and `head_limits` limits the size of request heads. `authentication`
//! identifies the caller by client certificate or service account token. `flow_control` reserves a seat and a byte
//! budget for the request, or rejects a caller that exceeds its share (`fairness`). `panics` turns a handler's panic
//! into a response. `rejection` builds the error responses for all of them.

mod authentication;
pub mod connections;
pub mod fairness;
mod flow_control;
mod head_limits;
pub mod panics;
mod rejection;
