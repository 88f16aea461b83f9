//! Transport failures. After such a failure, the client does not know whether the request was applied.

use std::io;

use tonic::{Code, Status};

use crate::error::Error;

pub fn timed_out() -> Status {
    Status::deadline_exceeded("no response in time")
}

/// Returns whether a status comes from the connection. A status from an apiserver's handler always has details.
pub fn is_transport_error(status: &Status) -> bool {
    status.details().is_empty()
        && matches!(
            status.code(),
            Code::Unavailable | Code::Unknown | Code::Cancelled | Code::DeadlineExceeded | Code::Internal
        )
}

/// Returns the kind of the innermost I/O error behind a status.
pub fn io_error_kind(status: &Status) -> Option<io::ErrorKind> {
    let chain = std::iter::successors(Some(status as &dyn std::error::Error), |error| error.source());
    chain.filter_map(|error| error.downcast_ref()).map(io::Error::kind).last()
}

/// Returns whether the peer has refused or closed the connection.
pub fn is_refused_or_reset(status: &Status) -> bool {
    use io::ErrorKind::{BrokenPipe, ConnectionRefused, ConnectionReset, UnexpectedEof};
    matches!(io_error_kind(status), Some(ConnectionRefused | ConnectionReset | BrokenPipe | UnexpectedEof))
}

pub fn unreachable_error(endpoints: &[String], status: &Status) -> Error {
    Error::Unreachable {
        endpoints: endpoints.to_vec(),
        reason: status.message().to_owned(),
        refused: io_error_kind(status) == Some(io::ErrorKind::ConnectionRefused),
    }
}
