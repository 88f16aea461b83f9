//! The body of a request or response that passes through an edge.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use hyper::body::{Body, Frame, Incoming, SizeHint};

pub enum ProxyBody {
    /// The bytes that have not been sent yet.
    Whole(Bytes),
    /// Frames are passed on as they arrive, including trailers. The body fails when `abort` completes.
    Stream { frames: Incoming, abort: Option<BoxFuture<'static, ()>> },
}

impl Body for ProxyBody {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        match self.get_mut() {
            Self::Whole(bytes) => Poll::Ready((!bytes.is_empty()).then(|| Ok(Frame::data(std::mem::take(bytes))))),
            Self::Stream { frames, abort } => {
                if abort.take_if(|abort| abort.as_mut().poll(context).is_ready()).is_some() {
                    return Poll::Ready(Some(Err(io::ErrorKind::TimedOut.into())));
                }
                Pin::new(frames).poll_frame(context).map_err(io::Error::other)
            }
        }
    }

    fn is_end_stream(&self) -> bool {
        match self {
            Self::Whole(bytes) => bytes.is_empty(),
            Self::Stream { frames, .. } => frames.is_end_stream(),
        }
    }

    fn size_hint(&self) -> SizeHint {
        match self {
            Self::Whole(bytes) => SizeHint::with_exact(bytes.len() as u64),
            Self::Stream { frames, .. } => frames.size_hint(),
        }
    }
}
