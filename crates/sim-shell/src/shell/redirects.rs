//! Redirects the streams of a command to files, other streams or here-documents.

use std::sync::Arc;

use futures_util::FutureExt;
use rustix::io::Errno;

use super::runner::Shell;
use super::syntax::{Channel, Redirect, Target};
use crate::files::{FileError, WriteMode};
use crate::streams::Sink;
use crate::tools::ports;
use crate::value::{Outcome, Provenance, Value};

impl Shell<'_> {
    /// Applies redirections. If a redirection fails, returns the failure as the outcome of the command.
    pub async fn redirect(&mut self, redirects: &[Redirect]) -> Option<Outcome> {
        for Redirect { channel, target } in redirects {
            let sink = match target {
                Target::Text(word) => {
                    let mut text = self.value(word).await;
                    if !text.text.ends_with('\n') {
                        text.push("\n");
                    }
                    self.streams.input = Some(Arc::new(text));
                    continue;
                }
                Target::Channel(Channel::Output) => self.streams.output.clone(),
                Target::Channel(Channel::Errors) => self.streams.errors.clone(),
                Target::Channel(_) => Sink::Discard,
                Target::File(word, mode) => {
                    let file = self.value(word).await;
                    match self.file(&file, *channel, *mode).await {
                        Ok(Some(sink)) => sink,
                        Ok(None) => continue,
                        Err(failed) => return Some(failed),
                    }
                }
            };
            match channel {
                Channel::Input => self.streams.input = None,
                Channel::Output => self.streams.output = sink,
                Channel::Errors => self.streams.errors = sink,
                Channel::Both => (self.streams.output, self.streams.errors) = (sink.clone(), sink),
                Channel::Other => {}
            }
        }
        None
    }

    /// Opens the file of a redirection. Returns the sink for an output stream, or `None` for input.
    async fn file(&mut self, file: &Value, channel: Channel, mode: WriteMode) -> Result<Option<Sink>, Outcome> {
        if let Some(address) = file.text.strip_prefix("/dev/tcp/") {
            let outcome = ports::open(&self.tool_call(&[]), file, address).boxed().await;
            return if outcome.succeeded() { Ok(Some(Sink::Discard)) } else { Err(outcome) };
        }
        match channel {
            // Other descriptors are never read or written.
            Channel::Other => return Ok(Some(Sink::Discard)),
            Channel::Input => {
                self.streams.input = Some(Arc::new(self.input_of(file)?));
                return Ok(None);
            }
            Channel::Output | Channel::Errors | Channel::Both => {}
        }
        match file.text.as_str() {
            "/dev/null" => return Ok(Some(Sink::Discard)),
            "/dev/stdout" | "/proc/1/fd/1" | "/proc/self/fd/1" => return Ok(Some(self.streams.output.clone())),
            "/dev/stderr" | "/proc/1/fd/2" | "/proc/self/fd/2" => return Ok(Some(self.streams.errors.clone())),
            _ => {}
        }
        if file.provenance == Provenance::Assumed {
            // The path comes from an unsimulated command and is unknown, so any file may be written.
            self.environment.files.mark_unknown_writes();
            return Ok(Some(Sink::Discard));
        }
        match self.tool_call(&[]).files().write(&file.text, mode) {
            Ok(writer) => Ok(Some(Sink::File(Arc::new(writer)))),
            Err(problem) => Err(self.open_failed("create", &file.text, problem, "nonexistent directory")),
        }
    }

    fn input_of(&self, file: &Value) -> Result<Value, Outcome> {
        let unknown = Value { text: String::new(), provenance: Provenance::Assumed };
        if file.provenance == Provenance::Assumed {
            return Ok(unknown);
        }
        match self.tool_call(&[]).read(&file.text) {
            Ok(value) => Ok(value),
            Err(FileError::Unknown) => Ok(unknown),
            Err(problem) => Err(self.open_failed("open", &file.text, problem, "no such file")),
        }
    }

    /// Reports that a file cannot be opened. `missing` is the shell's own message for a missing file.
    fn open_failed(&self, verb: &str, path: &str, problem: FileError, missing: &str) -> Outcome {
        let reason = if problem == FileError::Os(Errno::NOENT) { missing.to_owned() } else { problem.message() };
        self.streams.errors.print(&format!("{}: can't {verb} {path}: {reason}\n", self.name()));
        Outcome::from_code(1)
    }

    /// Turns the outcome of a command into a failure if its output did not fit into its file.
    pub fn check_write_error(&self, outcome: Outcome) -> Outcome {
        match &self.streams.output {
            Sink::File(file) if file.has_failed() => {
                self.streams.errors.print(&format!("{}: write error: No space left on device\n", self.name()));
                Outcome::from_code(1)
            }
            _ => outcome,
        }
    }
}
