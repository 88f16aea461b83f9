//! Rejects a request before it reaches its handler, in the client's protocol.

use axum::response::IntoResponse;
use http::header::CONTENT_TYPE;
use http::{Request, Response};
use squall_api::Error;
use tonic::body::Body;

use crate::{grpc, rest};

/// The protocol and format to use if a request has to be rejected.
pub struct Rejection {
    /// `None` for gRPC, which has only one format.
    format: Option<rest::StatusFormat>,
}

/// Captures the client's protocol and format, so that the request can be rejected later.
pub fn rejection_for<B>(request: &Request<B>) -> Rejection {
    let content_type = request.headers().get(CONTENT_TYPE);
    let is_grpc = content_type.is_some_and(|kind| kind.as_bytes().starts_with(b"application/grpc"));
    let format = (!is_grpc).then(|| rest::StatusFormat::negotiate(request.uri(), request.headers()));
    Rejection { format }
}

impl Rejection {
    /// Returns the response for `error`.
    pub fn into_response(self, error: Error) -> Response<Body> {
        match self.format {
            None => grpc::status(error).into_http(),
            Some(format) => rest::Failure { error, format }.into_response().map(Body::new),
        }
    }
}
