//! Sends requests to an apiserver. [`Transport`] has no way to send anything but GET.

mod errors;
mod impersonation;
mod requests;
mod session;

pub use errors::{PROTOBUF_PREFIX, from_status};
pub use requests::{JSON, Transport};
