//! A timeout for request bodies. Without it, a request whose body never arrives would hold its seat (its share of the
//! limit on concurrent requests) forever.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use http_body::{Body, Frame, SizeHint};
use tokio::time::{Sleep, sleep};

/// The timeout for a whole body. It does not apply to the long-lived streams between the apiservers of a cluster.
pub const BODY_TIMEOUT: Duration = Duration::from_secs(30);
/// The error message for a body that does not arrive in time.
pub const BODY_TIMEOUT_MESSAGE: &str = "the request body did not arrive in time";

/// A request body that fails if it does not arrive in time.
pub struct TimeoutBody<B> {
    body: B,
    deadline: Option<Pin<Box<Sleep>>>,
}

impl<B: Body> TimeoutBody<B> {
    /// Wraps a body that must arrive within [`BODY_TIMEOUT`].
    pub fn with_timeout(body: B) -> Self {
        let deadline = (!body.is_end_stream()).then(|| Box::pin(sleep(BODY_TIMEOUT)));
        Self { body, deadline }
    }

    /// Wraps a body without a timeout.
    pub fn without_timeout(body: B) -> Self {
        Self { body, deadline: None }
    }
}

impl<B: Body + Unpin> Body for TimeoutBody<B>
where
    B::Error: Into<Box<dyn std::error::Error + Send + Sync>>,
{
    type Data = B::Data;
    type Error = Box<dyn std::error::Error + Send + Sync>;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<B::Data>, Self::Error>>> {
        if let Poll::Ready(frame) = Pin::new(&mut self.body).poll_frame(context) {
            return Poll::Ready(frame.map(|frame| frame.map_err(Into::into)));
        }
        let Some(deadline) = &mut self.deadline else { return Poll::Pending };
        ready!(deadline.as_mut().poll(context));
        let error = io::Error::new(io::ErrorKind::TimedOut, BODY_TIMEOUT_MESSAGE);
        Poll::Ready(Some(Err(error.into())))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::Bytes;
    use http_body_util::{BodyExt, StreamBody};
    use std::convert::Infallible;
    use tokio_stream::StreamExt;

    fn one_frame_and_no_end() -> impl Body<Data = Bytes, Error = Infallible> + Unpin {
        let frame = tokio_stream::once(Ok(Frame::data(Bytes::from_static(b"a"))));
        StreamBody::new(frame.chain(tokio_stream::pending()))
    }

    #[tokio::test(start_paused = true)]
    async fn incomplete_body_times_out() {
        let mut body = TimeoutBody::with_timeout(one_frame_and_no_end());
        assert!(body.frame().await.unwrap().is_ok());
        let started = tokio::time::Instant::now();
        assert_eq!(body.frame().await.unwrap().unwrap_err().to_string(), "the request body did not arrive in time");
        assert_eq!(started.elapsed(), BODY_TIMEOUT);
    }

    #[tokio::test(start_paused = true)]
    async fn body_without_timeout_stays_open() {
        let mut body = TimeoutBody::without_timeout(one_frame_and_no_end());
        assert!(body.frame().await.unwrap().is_ok());
        assert!(tokio::time::timeout(10 * BODY_TIMEOUT, body.frame()).await.is_err());
    }
}
