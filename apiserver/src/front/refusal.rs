//! Rejects a request before it reaches its handler, in the client's protocol.

use axum::response::IntoResponse;
use http::header::CONTENT_TYPE;
use http::{Request, Response};
use squall_api::Error;
use tonic::body::Body;

use crate::{grpc, rest};

/// The format in which a request would be rejected.
pub struct Refusal {
    /// `None` for gRPC, which has only one format.
    form: Option<rest::Form>,
}

/// Captures the client's protocol and format, so that the request can be rejected later.
pub fn refusal<B>(request: &Request<B>) -> Refusal {
    let content_type = request.headers().get(CONTENT_TYPE);
    let is_grpc = content_type.is_some_and(|kind| kind.as_bytes().starts_with(b"application/grpc"));
    let form = (!is_grpc).then(|| rest::Form::of(request.uri(), request.headers()));
    Refusal { form }
}

impl Refusal {
    /// Returns the response for `error`.
    pub fn with(self, error: Error) -> Response<Body> {
        match self.form {
            None => grpc::status(error).into_http(),
            Some(form) => rest::Failure { error, form }.into_response().map(Body::new),
        }
    }
}
