//! The result of a login.

use jiff::Timestamp;

use crate::tls::Identity;

/// What identifies a user to the apiserver.
#[derive(Default, PartialEq, Eq)]
pub struct Credentials {
    /// The value of the `Authorization` header.
    pub authorization: Option<String>,
    pub identity: Option<Identity>,
    pub expiry: Option<Timestamp>,
}
