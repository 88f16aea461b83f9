//! Copies data between a client and a pod, so that each sees what it would see on a direct connection.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use squall_platform::net::TcpStream;
use squall_server::links::LinkStream;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf, copy_bidirectional};

/// Copies data until both sides have closed. A close is passed on at once. After an error, both sides see a reset.
pub async fn relay(mut client: TcpStream, pod: LinkStream) {
    // Disable Nagle's algorithm to avoid delaying small messages.
    drop((client.set_nodelay(true), pod.set_nodelay()));
    let mut pod = PodEnd { stream: pod, has_read_all: false, write_error: None };
    if copy_bidirectional(&mut client, &mut pod).await.is_err() {
        // Best effort: if this fails, the peer sees a normal close instead of a reset.
        drop((client.set_zero_linger(), pod.stream.socket().map(TcpStream::set_zero_linger)));
    }
}

/// The connection to a pod. It reports a failed write only after everything that the pod sent has been read. Otherwise,
/// a client that writes just after the pod has closed would lose the pod's last response.
struct PodEnd {
    stream: LinkStream,
    has_read_all: bool,
    write_error: Option<io::Error>,
}

impl PodEnd {
    /// Replaces an error by `success` while there may be something left to read.
    fn postpone_error<T>(&mut self, result: io::Result<T>, success: T) -> io::Result<T> {
        match result {
            Err(error) if !self.has_read_all => {
                self.write_error = Some(error);
                Ok(success)
            }
            result => result,
        }
    }
}

impl AsyncRead for PodEnd {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let room = buffer.remaining();
        ready!(Pin::new(&mut self.stream).poll_read(context, buffer))?;
        if room > 0 && buffer.remaining() == room {
            self.has_read_all = true;
            return Poll::Ready(self.write_error.take().map_or(Ok(()), Err));
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for PodEnd {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let written = ready!(Pin::new(&mut self.stream).poll_write(context, bytes));
        Poll::Ready(self.postpone_error(written, bytes.len()))
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let closed = ready!(Pin::new(&mut self.stream).poll_shutdown(context));
        Poll::Ready(self.postpone_error(closed, ()))
    }
}

#[cfg(test)]
mod tests {
    use squall_platform::net::TcpListener;
    use squall_platform::task;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    async fn connected_pair() -> (TcpStream, TcpStream) {
        let listener = TcpListener::bind(([127, 0, 0, 1], 0).into()).unwrap();
        let client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        (client, listener.accept().await.unwrap().0)
    }

    #[tokio::test]
    async fn client_receives_the_last_response_and_then_the_close_or_reset() {
        for (resets, expected) in [(false, Ok(3)), (true, Err(io::ErrorKind::ConnectionReset))] {
            let (mut client, front) = connected_pair().await;
            let (back, mut pod) = connected_pair().await;
            pod.set_nodelay(true).unwrap();
            pod.write_all(b"bye").await.unwrap();
            if resets {
                pod.set_zero_linger().unwrap();
                // The relay cannot deliver this.
                client.write_all(b"more").await.unwrap();
            }
            drop(pod);
            task::spawn(relay(front, back.into()));
            let mut response = Vec::new();
            let end = client.read_to_end(&mut response).await.map_err(|error| error.kind());
            assert_eq!((response.as_slice(), end), (&b"bye"[..], expected));
        }
    }
}
