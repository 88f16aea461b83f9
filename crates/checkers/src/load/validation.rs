//! Rejects a [`RequestSpec`] that cannot be sent, or whose requests could never succeed.

use std::time::Duration;

use super::message::Message;
use super::spec::{Protocol, RequestSpec, Status};

/// The longest hold and the longest timeout.
const MAX_DURATION: Duration = Duration::from_secs(24 * 60 * 60);
/// The highest gRPC status code, `UNAUTHENTICATED`.
const MAX_GRPC_STATUS: u16 = 16;

impl RequestSpec {
    /// Validates the requests.
    ///
    /// # Errors
    /// Returns a message that names the invalid value.
    pub fn check(&self) -> Result<(), String> {
        Message::new(self, "localhost", "/")?;
        if self.hold.max(self.timeout).is_some_and(|longest| longest > MAX_DURATION) {
            return Err("`hold` and `timeout` must be at most 24h".to_owned());
        }
        if self.timeout.is_some_and(|timeout| timeout <= self.hold.unwrap_or_default()) {
            return Err("`timeout` must be longer than zero and than `hold`, or every request fails".to_owned());
        }
        let Status::Codes(codes) = &self.status else { return Ok(()) };
        let is_valid = |code: u16| match self.protocol {
            Protocol::Grpc => code <= MAX_GRPC_STATUS,
            Protocol::Http1 | Protocol::Http2 | Protocol::Tcp => (200..600).contains(&code),
            Protocol::Auto => code <= MAX_GRPC_STATUS || (200..600).contains(&code),
        };
        match codes.iter().find(|code| !is_valid(**code)) {
            Some(code) => Err(format!(
                "{code} is not a valid status: use 200 to 599 for HTTP, and 0 to {MAX_GRPC_STATUS} for gRPC"
            )),
            None if codes.is_empty() => Err("`status` must list at least one status code".to_owned()),
            None => Ok(()),
        }
    }
}
