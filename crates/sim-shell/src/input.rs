//! The standard input that a client sends to a command. The input is buffered until the command reads it. If the
//! command never does, the input is discarded.

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::sync::{mpsc, watch};

use super::value::{Provenance, Value};

/// The maximum number of bytes to buffer.
const MAX_INPUT_BYTES: usize = 1 << 25;

/// The buffered standard input of a command.
#[derive(Debug)]
pub struct StdinBuffer {
    bytes: Mutex<Vec<u8>>,
    progress: watch::Sender<Progress>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Progress {
    Open,
    Ended,
    /// The input exceeded the buffer limit.
    TooLong,
}

impl Default for StdinBuffer {
    fn default() -> Self {
        Self::new()
    }
}

impl StdinBuffer {
    /// Creates an empty buffer.
    pub fn new() -> Self {
        Self { bytes: Mutex::default(), progress: watch::Sender::new(Progress::Open) }
    }

    /// Buffers the input until it ends, so the sender is not blocked by a command that does not read.
    pub async fn collect(&self, mut stdin: mpsc::Receiver<Bytes>) {
        let mut end = Progress::Ended;
        while let Some(chunk) = stdin.recv().await {
            let mut bytes = self.bytes.lock();
            if bytes.len().saturating_add(chunk.len()) <= MAX_INPUT_BYTES {
                bytes.extend_from_slice(&chunk);
            } else {
                end = Progress::TooLong;
            }
        }
        self.progress.send_replace(end);
    }

    /// Waits for the end of the input and returns all unread bytes.
    pub async fn read(&self) -> Value {
        let mut progress = self.progress.subscribe();
        let end = progress.wait_for(|progress| *progress != Progress::Open).await.map(|end| *end);
        let value = Value::of_bytes(&std::mem::take(&mut *self.bytes.lock()));
        let provenance = if matches!(end, Ok(Progress::TooLong)) { Provenance::Assumed } else { Provenance::Simulated };
        Value { provenance, ..value }
    }
}
