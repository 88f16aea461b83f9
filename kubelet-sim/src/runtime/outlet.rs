//! Buffers the standard output and standard error of a command on their way to the client.

use std::collections::VecDeque;

use bytes::Bytes;
use parking_lot::Mutex;
use squall_proto::squall::cri::v1::exec_output::Output as Chunk;
use tokio::sync::Notify;

/// The number of buffered bytes above which the next command must wait.
const FULL: usize = 1 << 20;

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
    waiting: Mutex<Waiting>,
    /// Notified when data is written or the output ends.
    written: Notify,
    /// Notified when data is read.
    taken: Notify,
}

#[derive(Debug, Default)]
struct Waiting {
    pieces: VecDeque<(Stream, Vec<u8>)>,
    bytes: usize,
    has_ended: bool,
}

impl Outlet {
    /// Appends bytes to a stream.
    pub fn write(&self, stream: Stream, bytes: &[u8]) {
        let mut waiting = self.waiting.lock();
        waiting.bytes = waiting.bytes.saturating_add(bytes.len());
        match waiting.pieces.back_mut() {
            Some((last, piece)) if *last == stream => piece.extend_from_slice(bytes),
            _ => waiting.pieces.push_back((stream, bytes.to_vec())),
        }
        self.written.notify_one();
    }

    /// Marks the end of the output.
    pub fn end(&self) {
        self.waiting.lock().has_ended = true;
        self.written.notify_one();
    }

    /// Waits for the next chunk. Returns `None` at the end of the output.
    pub async fn next(&self) -> Option<Chunk> {
        loop {
            {
                let mut waiting = self.waiting.lock();
                if let Some((stream, piece)) = waiting.pieces.pop_front() {
                    waiting.bytes = waiting.bytes.saturating_sub(piece.len());
                    self.taken.notify_one();
                    let piece = Bytes::from(piece);
                    return Some(if stream == Stream::Output { Chunk::Stdout(piece) } else { Chunk::Stderr(piece) });
                }
                if waiting.has_ended {
                    return None;
                }
            }
            self.written.notified().await;
        }
    }

    /// Waits until the buffer is below its limit.
    pub async fn has_room(&self) {
        while self.waiting.lock().bytes > FULL {
            self.taken.notified().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn what_is_written_arrives_in_order_and_then_the_end() {
        let outlet = Outlet::default();
        for (stream, text) in
            [(Stream::Output, "a"), (Stream::Output, "b"), (Stream::Errors, "c"), (Stream::Output, "d")]
        {
            outlet.write(stream, text.as_bytes());
        }
        outlet.end();
        let mut pieces = Vec::new();
        while let Some(piece) = outlet.next().await {
            pieces.push(piece);
        }
        let bytes = Bytes::from_static;
        assert_eq!(pieces, [Chunk::Stdout(bytes(b"ab")), Chunk::Stderr(bytes(b"c")), Chunk::Stdout(bytes(b"d"))]);
    }
}
