//! Transport failures. After such a failure, the client does not know whether the request was applied.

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

pub fn is_connection_refused(status: &Status) -> bool {
    let mut source: Option<&dyn std::error::Error> = Some(status);
    while let Some(error) = source {
        if error
            .downcast_ref::<std::io::Error>()
            .is_some_and(|error| error.kind() == std::io::ErrorKind::ConnectionRefused)
        {
            return true;
        }
        source = error.source();
    }
    false
}

pub fn unreachable_error(endpoints: &[String], status: &Status) -> Error {
    Error::Unreachable {
        endpoints: endpoints.to_vec(),
        reason: status.message().to_owned(),
        refused: is_connection_refused(status),
    }
}
