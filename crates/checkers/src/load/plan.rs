//! What all clients of one load share: where they send which request, and which statuses are healthy.

use std::collections::BTreeSet;
use std::time::Duration;

use super::destination::{Destination, Route};
use super::message::Message;
use super::spec::{Connections, Protocol, RequestSpec, Status};

/// The requests of a load, ready to be sent.
pub struct Plan {
    pub(crate) to: Destination,
    pub(super) spec: RequestSpec,
    /// The request, or why it is invalid.
    pub(super) message: Result<Message, String>,
    /// The HTTP or gRPC statuses that the server returned during the warm-up.
    pub(super) baseline: BTreeSet<u16>,
    /// Whether a client stops reading at the first data of a response.
    pub(super) reads_first_data_only: bool,
}

impl Plan {
    /// Creates a plan without a [`WarmUp`](super::WarmUp). It has no baseline, and [`Protocol::Auto`] means HTTP/1.1.
    #[must_use]
    pub fn new(to: Destination, spec: RequestSpec) -> Self {
        let message = Message::new(&spec, &to.host, &to.path);
        Self { to, spec, message, baseline: BTreeSet::new(), reads_first_data_only: false }
    }

    /// Returns what the clients send.
    #[must_use]
    pub fn spec(&self) -> &RequestSpec {
        &self.spec
    }

    /// Returns the HTTP status that the warm-up learned. If it saw several, this is the lowest.
    #[must_use]
    pub fn baseline(&self) -> Option<u16> {
        self.baseline.first().copied().filter(|_| self.spec.protocol != Protocol::Grpc)
    }

    /// Returns the minimum time between two lookups, if the clients keep the addresses of pods as grpc-go does.
    #[must_use]
    pub fn lookup_interval(&self) -> Option<Duration> {
        let Route::Headless { lookup_interval, .. } = &self.to.route else { return None };
        (self.spec.protocol == Protocol::Grpc && self.spec.connections == Connections::Kept).then_some(*lookup_interval)
    }

    /// Returns whether a status is healthy. For gRPC, `code` is the gRPC status.
    pub(super) fn accepts(&self, code: u16) -> bool {
        let is_success = if self.spec.protocol == Protocol::Grpc { code == 0 } else { (200..300).contains(&code) };
        match &self.spec.status {
            Status::Success => is_success,
            Status::Codes(codes) => codes.contains(&code),
            Status::Baseline => is_success || self.baseline.contains(&code),
        }
    }
}
