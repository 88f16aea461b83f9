//! The errors that a failed request to another member reports to openraft.

use openraft::error::{NetworkError, RPCError, Unreachable};

use super::types::TypeConfig;

pub(super) type RpcError = RPCError<TypeConfig>;

pub(super) fn unreachable(error: impl ToString) -> RpcError {
    Unreachable::from_string(error).into()
}

pub(super) fn network(error: impl ToString) -> RpcError {
    NetworkError::from_string(error).into()
}

/// Converts a gRPC status to openraft's error. A transport failure means that the member is unreachable. Any other
/// status means that the member rejected the request.
pub(super) fn from_status(status: tonic::Status) -> RpcError {
    match status.code() {
        tonic::Code::Unavailable | tonic::Code::Unknown | tonic::Code::Cancelled => unreachable(status),
        _ => network(status),
    }
}
