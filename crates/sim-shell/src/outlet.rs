//! Buffers the standard output and standard error of a command on their way to the client.

use std::collections::VecDeque;

use bytes::Bytes;
use parking_lot::Mutex;
use squall_proto::squall::cri::v1::exec_output::Output as Chunk;
use tokio::sync::Notify;

/// When more than this many bytes are buffered, the script pauses before its next command.
const MAX_BUFFERED_BYTES: usize = 1 << 20;

/// An output stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stream {
    /// Standard output.
    Output,
    /// Standard error.
    Errors,
}

/// The output buffer of a command.
#[derive(Debug, Default)]
pub struct Outlet {
    buffer: Mutex<Buffer>,
    /// Notified when data is written or the output ends.
    written: Notify,
    /// Notified when data is read.
    taken: Notify,
}

#[derive(Debug, Default)]
struct Buffer {
    chunks: VecDeque<(Stream, Vec<u8>)>,
    bytes: usize,
    has_ended: bool,
}

impl Outlet {
    /// Appends bytes to a stream.
    pub fn write(&self, stream: Stream, bytes: &[u8]) {
        let mut buffer = self.buffer.lock();
        buffer.bytes = buffer.bytes.saturating_add(bytes.len());
        match buffer.chunks.back_mut() {
            Some((last, chunk)) if *last == stream => chunk.extend_from_slice(bytes),
            _ => buffer.chunks.push_back((stream, bytes.to_vec())),
        }
        self.written.notify_one();
    }

    /// Marks the end of the output.
    pub fn end(&self) {
        self.buffer.lock().has_ended = true;
        self.written.notify_one();
    }

    /// Waits for the next chunk. Returns `None` at the end of the output.
    pub async fn next(&self) -> Option<Chunk> {
        loop {
            {
                let mut buffer = self.buffer.lock();
                if let Some((stream, chunk)) = buffer.chunks.pop_front() {
                    buffer.bytes = buffer.bytes.saturating_sub(chunk.len());
                    self.taken.notify_one();
                    let chunk = Bytes::from(chunk);
                    return Some(if stream == Stream::Output { Chunk::Stdout(chunk) } else { Chunk::Stderr(chunk) });
                }
                if buffer.has_ended {
                    return None;
                }
            }
            self.written.notified().await;
        }
    }

    /// Waits until the buffer is below its limit.
    pub(crate) async fn wait_for_capacity(&self) {
        while self.buffer.lock().bytes > MAX_BUFFERED_BYTES {
            self.taken.notified().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn chunks_arrive_in_order_then_end() {
        let outlet = Outlet::default();
        for (stream, text) in
            [(Stream::Output, "a"), (Stream::Output, "b"), (Stream::Errors, "c"), (Stream::Output, "d")]
        {
            outlet.write(stream, text.as_bytes());
        }
        outlet.end();
        let mut chunks = Vec::new();
        while let Some(chunk) = outlet.next().await {
            chunks.push(chunk);
        }
        let bytes = Bytes::from_static;
        assert_eq!(chunks, [Chunk::Stdout(bytes(b"ab")), Chunk::Stderr(bytes(b"c")), Chunk::Stdout(bytes(b"d"))]);
    }
}
