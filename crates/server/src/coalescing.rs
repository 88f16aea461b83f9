//! Joins the small writes of an HTTP/2 connection, because h2 flushes after every message, and a system call costs more
//! than a message.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use squall_platform::is_simulated;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// A larger write is not worth copying.
const MAX_JOINED_WRITE_BYTES: usize = 8 << 10;
/// The most bytes that are held back.
const MAX_HELD_BYTES: usize = 32 << 10;

/// A stream that sends the first write after a read at once, and holds back further small writes until the next read.
///
/// A flush only wakes the task. That suffices for HTTP/2, whose task reads whenever it is woken.
pub(crate) struct Coalescing<S> {
    stream: S,
    is_enabled: bool,
    /// Whether a write has been sent since the last read.
    has_written: bool,
    held: Vec<u8>,
    /// How many of the held bytes the stream has taken.
    taken: usize,
}

impl<S: AsyncWrite + Unpin> Coalescing<S> {
    /// Wraps a stream. Nothing is held back for another protocol, or in a simulation, which makes no system calls.
    pub fn new(stream: S, is_http2: bool) -> Self {
        Self { stream, is_enabled: is_http2 && !is_simulated(), has_written: false, held: Vec::new(), taken: 0 }
    }

    fn poll_release(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.held.is_empty() {
            return Poll::Ready(Ok(()));
        }
        while let Some(rest @ [_, ..]) = self.held.get(self.taken..) {
            match ready!(Pin::new(&mut self.stream).poll_write(cx, rest))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                count => self.taken = self.taken.saturating_add(count),
            }
        }
        ready!(Pin::new(&mut self.stream).poll_flush(cx))?;
        // An idle connection keeps no buffer.
        (self.held, self.taken) = (Vec::new(), 0);
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncRead for Coalescing<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        self.has_written = false;
        // A peer that does not read may still write.
        let _: Poll<()> = self.poll_release(cx)?;
        Pin::new(&mut self.stream).poll_read(cx, buf)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Coalescing<S> {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let len: usize = slices.iter().map(|slice| slice.len()).sum();
        let fits = len <= MAX_JOINED_WRITE_BYTES && self.held.len().saturating_add(len) <= MAX_HELD_BYTES;
        if self.is_enabled && self.has_written && fits {
            slices.iter().for_each(|slice| self.held.extend_from_slice(slice));
            return Poll::Ready(Ok(len));
        }
        self.has_written = false;
        ready!(self.poll_release(cx))?;
        let written = ready!(Pin::new(&mut self.stream).poll_write_vectored(cx, slices));
        self.has_written = true;
        Poll::Ready(written)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.has_written && !self.held.is_empty() {
            cx.waker().wake_by_ref();
            return Poll::Ready(Ok(()));
        }
        ready!(self.poll_release(cx))?;
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_release(cx))?;
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use proptest::collection::vec;
    use proptest::prelude::*;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

    use super::*;

    /// Returns what has arrived so far.
    fn arrived(peer: &mut DuplexStream) -> String {
        let mut bytes = Vec::new();
        drop(peer.read_buf(&mut bytes).now_or_never());
        String::from_utf8(bytes).unwrap()
    }

    #[tokio::test]
    async fn only_http2_holds_writes_back_and_only_until_its_next_read() {
        for (is_http2, expected) in [(true, ["a", "bc", "d"]), (false, ["abc", "", "d"])] {
            let (ours, mut peer) = duplex(64);
            let mut stream = Coalescing::new(ours, is_http2);
            for message in [b"a", b"b", b"c"] {
                stream.write_all(message).await.unwrap();
                stream.flush().await.unwrap();
            }
            let before = arrived(&mut peer);
            assert!(stream.read_u8().now_or_never().is_none());
            let after = arrived(&mut peer);
            stream.write_all(b"d").await.unwrap();
            assert_eq!([before, after, arrived(&mut peer)], expected);
        }
    }

    proptest! {
        #[test]
        fn all_bytes_reach_a_slow_peer_in_order(
            lengths in vec(prop_oneof![1..2_000_usize, 1..20_000_usize], 1..40),
            capacity in 500..50_000_usize,
            shuts_down: bool,
        ) {
            let messages = Vec::from_iter(lengths.iter().zip(0_u8..).map(|(len, byte)| vec![byte; *len]));
            let mut received = vec![0; lengths.iter().sum()];
            let (ours, mut peer) = duplex(capacity);
            let send = async {
                let mut stream = Coalescing::new(ours, true);
                for message in &messages {
                    stream.write_all(message).await?;
                    stream.flush().await?;
                }
                if shuts_down { stream.shutdown().await } else { stream.read_u8().await.map(drop) }
            };
            let receive = async {
                peer.read_exact(&mut received).await?;
                if shuts_down { Ok(()) } else { peer.write_u8(0).await }
            };
            let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
            runtime.block_on(async { tokio::try_join!(send, receive) }).unwrap();
            prop_assert!(received == messages.concat());
        }
    }
}
