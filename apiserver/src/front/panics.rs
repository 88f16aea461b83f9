//! Catches panics in handlers, counts them, and responds with an internal error.

use std::convert::Infallible;
use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use http::{Request, Response};
use prometheus_client::metrics::counter::Counter;
use squall_api::Error;
use squall_server::{Guarded, guarded};
use tonic::body::Body;
use tower::{Layer, Service};

use crate::front::rejection::rejection_for;

/// A layer that catches the panics of a service.
#[derive(Clone)]
pub struct CatchPanicLayer {
    /// Counts the panics.
    pub panics: Counter,
}

impl<S> Layer<S> for CatchPanicLayer {
    type Service = CatchPanic<S>;

    fn layer(&self, inner: S) -> CatchPanic<S> {
        CatchPanic { inner, panics: self.panics.clone() }
    }
}

/// A service that turns panics into error responses.
#[derive(Clone)]
pub struct CatchPanic<S> {
    inner: S,
    panics: Counter,
}

impl<S, B> Service<Request<B>> for CatchPanic<S>
where
    S: Service<Request<B>, Response = Response<Body>, Error = Infallible>,
    S::Future: Send + 'static,
{
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Response<Body>, Infallible>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: Request<B>) -> Self::Future {
        let rejection = rejection_for(&request);
        let request_line = format!("{} {}", request.method(), request.uri().path());
        let panics = self.panics.clone();
        let response = Guarded::new(self.inner.call(request));
        async move {
            match response.await {
                Ok(Ok(response)) => Ok(response.map(|body| Body::new(CatchPanicBody { body, request_line, panics }))),
                Err(panic) => {
                    record_panic(&request_line, &panic, &panics);
                    Ok(rejection.into_response(Error::internal(PANIC_MESSAGE)))
                }
            }
        }
        .boxed()
    }
}

const PANIC_MESSAGE: &str = "a handler panicked";

fn record_panic(request_line: &str, panic: &str, panics: &Counter) {
    tracing::error!(request = request_line, panic, PANIC_MESSAGE);
    panics.inc();
}

/// A streaming response body that catches panics while it is polled.
struct CatchPanicBody {
    body: Body,
    request_line: String,
    panics: Counter,
}

impl http_body::Body for CatchPanicBody {
    type Data = Bytes;
    type Error = tonic::Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<http_body::Frame<Bytes>, tonic::Status>>> {
        match guarded(|| Pin::new(&mut self.body).poll_frame(context)) {
            Ok(polled) => polled,
            Err(panic) => {
                record_panic(&self.request_line, &panic, &self.panics);
                // The error tells the client that the response is incomplete.
                Poll::Ready(Some(Err(tonic::Status::internal(PANIC_MESSAGE))))
            }
        }
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> http_body::SizeHint {
        self.body.size_hint()
    }
}

#[cfg(test)]
mod tests {
    use http::StatusCode;
    use http::header::CONTENT_TYPE;
    use http_body_util::BodyExt;
    use tower::ServiceExt;

    use super::*;

    #[tokio::test]
    async fn handler_panic_returns_500_and_is_counted() {
        let layer = CatchPanicLayer { panics: Counter::default() };
        let service = layer.layer(tower::service_fn(|request: Request<()>| async move {
            assert!(request.uri().path() != "/bad", "it is bad");
            if request.uri().path() == "/worse" {
                panic!("it is worse");
            }
            Ok(Response::new(Body::empty()))
        }));
        let send = |path: &str, kind: &str| {
            let request = Request::get(path).header(CONTENT_TYPE, kind).body(()).unwrap();
            service.clone().oneshot(request)
        };
        let response = send("/bad", "application/json").await.unwrap();
        assert_eq!(response.status(), StatusCode::INTERNAL_SERVER_ERROR);
        let body = response.into_body().collect().await.unwrap().to_bytes();
        let status: serde_json::Value = serde_json::from_slice(&body).unwrap();
        assert_eq!((&status["kind"], &status["code"]), (&"Status".into(), &500.into()));
        let grpc = send("/worse", "application/grpc").await.unwrap();
        assert_eq!(grpc.headers()["grpc-status"], "13");
        assert_eq!(send("/good", "").await.unwrap().status(), StatusCode::OK);
        assert_eq!(layer.panics.get(), 2);
    }
}
