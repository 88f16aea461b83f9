//! Converts errors to gRPC statuses. A generic gRPC client can use the status code. Squall's clients read the
//! Kubernetes `Status` in the details instead.

use std::future::Future;

use futures_util::FutureExt;
use prost::Message;
use squall_api::Error;
use squall_api::error::Reason;
use tonic::{Code, Response, Status};

use crate::front::fairness::ResponseBytes;

/// Returns the result of `work` as a response annotated with its encoded length. As an `async fn`, this would have room
/// for `work` twice.
pub(super) fn unary_response<T: Message>(
    work: impl Future<Output = Result<T, Error>>,
) -> impl Future<Output = Result<Response<T>, Status>> {
    work.map(|reply| {
        let mut response = reply.map(Response::new).map_err(status)?;
        let bytes = ResponseBytes(response.get_ref().encoded_len());
        response.extensions_mut().insert(bytes);
        Ok(response)
    })
}

/// The number of bytes that flow control reserves for a stream. It is small, because a stream is idle most of the time.
const IDLE_STREAM_BYTES: ResponseBytes = ResponseBytes(1 << 10);

/// Awaits `work` and returns the stream that it opens as a response.
pub(super) async fn stream_response<T>(work: impl Future<Output = Result<T, Error>>) -> Result<Response<T>, Status> {
    let mut response = work.await.map(Response::new).map_err(status)?;
    response.extensions_mut().insert(IDLE_STREAM_BYTES);
    Ok(response)
}

/// Converts an error for the wire.
pub fn status(error: Error) -> Status {
    let code = error.reason().map_or(Code::Unknown, code);
    Status::with_details(code, error.status.message.clone(), error.status.encode_to_vec().into())
}

const fn code(reason: Reason) -> Code {
    match reason {
        Reason::NotFound => Code::NotFound,
        Reason::AlreadyExists => Code::AlreadyExists,
        Reason::Conflict => Code::Aborted,
        Reason::Invalid | Reason::BadRequest | Reason::UnsupportedMediaType | Reason::NotAcceptable => {
            Code::InvalidArgument
        }
        Reason::Unauthorized => Code::Unauthenticated,
        Reason::Forbidden => Code::PermissionDenied,
        Reason::MethodNotAllowed => Code::Unimplemented,
        Reason::Expired => Code::OutOfRange,
        Reason::Timeout => Code::DeadlineExceeded,
        Reason::ServiceUnavailable => Code::Unavailable,
        Reason::TooManyRequests | Reason::RequestEntityTooLarge => Code::ResourceExhausted,
        Reason::InternalError => Code::Internal,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn status_details_contain_kubernetes_status() {
        for reason in Reason::ALL {
            let error = Error::new(reason, format!("about {reason:?}"), None);
            let status = status(error.clone());
            assert_eq!(status.message(), error.to_string());
            assert_ne!(status.code(), Code::Unknown);
            assert_eq!(squall_proto::meta::v1::Status::decode(status.details()).unwrap(), *error.status);
        }
    }
}
