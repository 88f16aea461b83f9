//! Authentication by client certificate. As in Kubernetes, the common name (CN) is the user name, and each organization
//! (O) is a group.
//!
//! Each server does its own authorization.

mod caller;
mod certificate;
mod connection;
mod slots;

pub use caller::{Caller, MEMBER, NODES};
pub use certificate::{is_valid_at, requested_groups};
pub use connection::{Connection, accepted, incoming};
