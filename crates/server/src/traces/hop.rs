//! The hops of a write, and the IDs of their spans. A hop is one stage on the write's way from the client to the
//! watches.

use std::hash::{DefaultHasher, Hash, Hasher};

use opentelemetry::trace::{SpanId, SpanKind, TraceId};

/// The ID of a request, or of one of the store transactions that the request attempts.
pub type Request = [u8; 16];

/// The number of leading bytes in which the transaction IDs of one request differ.
const ATTEMPT_BYTES: usize = 4;

/// A hop of a write.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Hop {
    /// The client, from its first attempt to the response.
    Client,
    /// The apiserver that serves the client.
    Serve,
    /// The leader, until a quorum has the write on disk and the leader has applied it.
    Commit,
    /// One apiserver's Raft log, until the write is on that apiserver's disk.
    Fsync,
    /// One apiserver's state machine, until the write is visible to readers.
    Apply,
    /// One watch, from the write becoming visible until it is sent on the stream.
    Watch,
}

impl Hop {
    /// Returns the span name.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Client => "write",
            Self::Serve => "serve",
            Self::Commit => "commit",
            Self::Fsync => "fsync",
            Self::Apply => "apply",
            Self::Watch => "watch",
        }
    }

    pub(crate) const fn kind(self) -> SpanKind {
        match self {
            Self::Client => SpanKind::Client,
            Self::Serve => SpanKind::Server,
            Self::Watch => SpanKind::Producer,
            Self::Commit | Self::Fsync | Self::Apply => SpanKind::Internal,
        }
    }

    /// Returns the parent hop.
    pub(crate) const fn parent(self) -> Option<Self> {
        match self {
            Self::Client => None,
            Self::Serve => Some(Self::Client),
            Self::Commit => Some(Self::Serve),
            Self::Fsync | Self::Apply => Some(Self::Commit),
            Self::Watch => Some(Self::Apply),
        }
    }

    /// Returns the span ID, which any process can compute from the trace ID. Only the `Apply` hop has a different ID on
    /// each apiserver.
    pub(crate) fn span(self, trace: TraceId, process: u64) -> SpanId {
        let mut hasher = DefaultHasher::new();
        trace.to_bytes().hash(&mut hasher);
        self.name().hash(&mut hasher);
        if self == Self::Apply {
            process.hash(&mut hasher);
        }
        SpanId::from(hasher.finish().max(1))
    }
}

/// Returns the trace ID of a request, which is the same for all of its transactions.
pub(crate) fn trace_of(request: &Request) -> TraceId {
    let mut id = *request;
    id.iter_mut().take(ATTEMPT_BYTES).for_each(|byte| *byte = 0);
    TraceId::from(u128::from_be_bytes(id).max(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transactions_of_request_share_trace() {
        let one = [7; 16];
        let other = [8; 16];
        let mut second = one;
        second[0] = 9;
        assert_eq!(trace_of(&one), trace_of(&second));
        assert_ne!(trace_of(&one), trace_of(&other));
        assert_ne!(trace_of(&[0; 16]), TraceId::INVALID);
    }

    #[test]
    fn every_hop_has_unique_span_and_descends_from_client() {
        let trace = trace_of(&[7; 16]);
        let hops = [Hop::Client, Hop::Serve, Hop::Commit, Hop::Fsync, Hop::Apply, Hop::Watch];
        for hop in hops {
            assert!(std::iter::successors(Some(hop), |hop| hop.parent()).any(|hop| hop == Hop::Client), "{hop:?}");
            let same = hops.iter().filter(|other| other.span(trace, 1) == hop.span(trace, 1));
            assert_eq!(same.count(), 1, "{hop:?}");
        }
        assert_ne!(Hop::Apply.span(trace, 1), Hop::Apply.span(trace, 2), "each member applies it");
        assert_eq!(Hop::Commit.span(trace, 1), Hop::Commit.span(trace, 2), "every member knows the leader's span");
    }
}
