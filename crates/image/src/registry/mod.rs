//! Pulls images with the OCI distribution protocol.
//!
//! `download` fetches the manifest and the layers. `session` authenticates and retries requests, with a login from
//! `login` and a token from `token`. `transport` decides where a request and its credentials may go. `failure` explains
//! what went wrong.

mod download;
mod failure;
mod login;
mod session;
#[cfg(test)]
mod tests;
mod token;
mod transport;

pub use download::{Version, pull};
