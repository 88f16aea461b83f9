//! The standard streams of a simulated command.

use std::sync::Arc;

use parking_lot::Mutex;

use super::files::FileWriter;
use super::input::StdinBuffer;
use super::outlet::{Outlet, Stream};
use super::value::{Provenance, Value, bytes_of, readable};

/// The log of a container.
pub trait ContainerLog: Send + Sync {
    /// Appends text, which may end in the middle of a line.
    fn print(&self, text: &str);
}

/// The destination of a command's output.
#[derive(Clone)]
pub enum Sink {
    /// The container log.
    Log(Arc<dyn ContainerLog>),
    /// The client that runs the command.
    Outlet(Arc<Outlet>, Stream),
    /// A buffer, for a pipe or a command substitution.
    Buffer(Arc<Mutex<Value>>),
    /// A file.
    File(Arc<FileWriter>),
    /// The output is discarded.
    Discard,
}

impl Sink {
    /// Writes `text`.
    pub fn print(&self, text: &str) {
        match self {
            Self::Log(log) => log.print(&readable(text)),
            Self::Outlet(outlet, stream) => outlet.write(*stream, &bytes_of(text)),
            Self::Buffer(value) => value.lock().pipe(text),
            Self::File(file) => file.print(text),
            Self::Discard => {}
        }
    }

    /// Records that a real command would have written output here whose content the simulation does not know.
    pub(crate) fn mark_unknown(&self) {
        match self {
            Self::Buffer(value) => value.lock().provenance = Provenance::Assumed,
            Self::File(file) => file.mark_unknown(),
            Self::Log(_) | Self::Outlet(..) | Self::Discard => {}
        }
    }

    /// Waits until the client has read enough of the buffered output.
    pub(crate) async fn wait_for_capacity(&self) {
        if let Self::Outlet(outlet, _) = self {
            outlet.wait_for_capacity().await;
        }
    }
}

/// The streams of a command.
#[derive(Clone)]
pub struct Streams {
    /// The input from a pipe or a redirection.
    pub input: Option<Arc<Value>>,
    /// The client's input, which is used if `input` is not set.
    pub client_input: Option<Arc<StdinBuffer>>,
    /// Standard output.
    pub output: Sink,
    /// Standard error.
    pub errors: Sink,
}

impl Streams {
    /// Creates streams without input that write to a log.
    pub fn to_log(log: Arc<dyn ContainerLog>) -> Self {
        Self { input: None, client_input: None, output: Sink::Log(log.clone()), errors: Sink::Log(log) }
    }

    /// Creates streams without input that write to the client.
    pub fn to_outlet(outlet: &Arc<Outlet>) -> Self {
        let sink = |stream| Sink::Outlet(outlet.clone(), stream);
        Self { input: None, client_input: None, output: sink(Stream::Output), errors: sink(Stream::Errors) }
    }

    /// Reads the client's input into `input`, unless `input` is already set.
    pub async fn read(&mut self) {
        if self.input.is_none()
            && let Some(client_input) = &self.client_input
        {
            self.input = Some(Arc::new(client_input.read().await));
        }
    }
}
