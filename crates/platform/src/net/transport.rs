//! The choice between a socket of the operating system and an in-memory connection, for reading and writing.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::sim::network::Stream;

#[derive(Debug)]
pub enum Transport<S> {
    System(S),
    /// The two halves of a split stream share the connection.
    Simulated(Arc<Stream>),
}

impl<S: AsyncRead + Unpin> AsyncRead for Transport<S> {
    fn poll_read(self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::System(stream) => Pin::new(stream).poll_read(context, buffer),
            Self::Simulated(stream) => stream.poll_read(context, buffer),
        }
    }
}

impl<S: AsyncWrite + Unpin> Transport<S> {
    pub fn poll_write(&mut self, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        match self {
            Self::System(stream) => Pin::new(stream).poll_write(context, bytes),
            Self::Simulated(stream) => stream.poll_write(context, &[IoSlice::new(bytes)]),
        }
    }

    pub fn poll_write_vectored(
        &mut self,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match self {
            Self::System(stream) => Pin::new(stream).poll_write_vectored(context, slices),
            Self::Simulated(stream) => stream.poll_write(context, slices),
        }
    }

    pub fn poll_shutdown(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self {
            Self::System(stream) => Pin::new(stream).poll_shutdown(context),
            Self::Simulated(stream) => {
                stream.shutdown();
                Poll::Ready(Ok(()))
            }
        }
    }
}

/// Implements `AsyncRead` for a newtype around a [`Transport`].
macro_rules! impl_read {
    ($name:ty) => {
        impl tokio::io::AsyncRead for $name {
            fn poll_read(
                mut self: std::pin::Pin<&mut Self>,
                context: &mut std::task::Context<'_>,
                buffer: &mut tokio::io::ReadBuf<'_>,
            ) -> std::task::Poll<io::Result<()>> {
                std::pin::Pin::new(&mut self.0).poll_read(context, buffer)
            }
        }
    };
}

/// Implements `AsyncWrite` for a newtype around a [`Transport`].
macro_rules! impl_write {
    ($name:ty) => {
        impl tokio::io::AsyncWrite for $name {
            fn poll_write(
                mut self: std::pin::Pin<&mut Self>,
                context: &mut std::task::Context<'_>,
                bytes: &[u8],
            ) -> std::task::Poll<io::Result<usize>> {
                self.0.poll_write(context, bytes)
            }

            fn poll_write_vectored(
                mut self: std::pin::Pin<&mut Self>,
                context: &mut std::task::Context<'_>,
                slices: &[io::IoSlice<'_>],
            ) -> std::task::Poll<io::Result<usize>> {
                self.0.poll_write_vectored(context, slices)
            }

            fn is_write_vectored(&self) -> bool {
                true
            }

            // Sockets have no buffer of their own.
            fn poll_flush(
                self: std::pin::Pin<&mut Self>,
                _: &mut std::task::Context<'_>,
            ) -> std::task::Poll<io::Result<()>> {
                std::task::Poll::Ready(Ok(()))
            }

            fn poll_shutdown(
                mut self: std::pin::Pin<&mut Self>,
                context: &mut std::task::Context<'_>,
            ) -> std::task::Poll<io::Result<()>> {
                self.0.poll_shutdown(context)
            }
        }
    };
}

pub(super) use {impl_read, impl_write};
