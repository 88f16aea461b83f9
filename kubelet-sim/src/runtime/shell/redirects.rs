//! Redirects the streams of a command to files, other streams or here-documents.

use std::sync::Arc;

use futures_util::FutureExt;
use rustix::io::Errno;

use super::runner::Shell;
use super::syntax::{Channel, Redirect, Target};
use crate::runtime::files::{How, Problem};
use crate::runtime::streams::Sink;
use crate::runtime::tools::ports;
use crate::runtime::value::{Basis, Outcome, Value};

impl Shell<'_> {
    /// Applies redirections. Returns the outcome of the command if one fails.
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
                Target::Channel(_) => Sink::Nothing,
                Target::File(word, how) => {
                    let file = self.value(word).await;
                    match self.file(&file, *channel, *how).await {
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
    async fn file(&mut self, file: &Value, channel: Channel, how: How) -> Result<Option<Sink>, Outcome> {
        if let Some(address) = file.text.strip_prefix("/dev/tcp/") {
            let outcome = ports::open(&self.called(&[]), file, address).boxed().await;
            return if outcome.succeeded() { Ok(Some(Sink::Nothing)) } else { Err(outcome) };
        }
        match channel {
            // Other descriptors are never read or written.
            Channel::Other => return Ok(Some(Sink::Nothing)),
            Channel::Input => {
                self.streams.input = Some(Arc::new(self.input_of(file)?));
                return Ok(None);
            }
            Channel::Output | Channel::Errors | Channel::Both => {}
        }
        match file.text.as_str() {
            "/dev/null" => return Ok(Some(Sink::Nothing)),
            "/dev/stdout" | "/proc/1/fd/1" | "/proc/self/fd/1" => return Ok(Some(self.streams.output.clone())),
            "/dev/stderr" | "/proc/1/fd/2" | "/proc/self/fd/2" => return Ok(Some(self.streams.errors.clone())),
            _ => {}
        }
        if file.basis == Basis::Assumed {
            // The path is unknown, so any file may be written.
            self.place.files.open_up();
            return Ok(Some(Sink::Nothing));
        }
        match self.called(&[]).files().write(&file.text, how) {
            Ok(written) => Ok(Some(Sink::File(Arc::new(written)))),
            Err(problem) => Err(self.refused("create", &file.text, problem, "nonexistent directory")),
        }
    }

    fn input_of(&self, file: &Value) -> Result<Value, Outcome> {
        let unknown = Value { text: String::new(), basis: Basis::Assumed };
        if file.basis == Basis::Assumed {
            return Ok(unknown);
        }
        match self.called(&[]).read(&file.text) {
            Ok(value) => Ok(value),
            Err(Problem::Unknown) => Ok(unknown),
            Err(problem) => Err(self.refused("open", &file.text, problem, "no such file")),
        }
    }

    /// Reports that a file cannot be opened. `missing` is the shell's own message for a missing file.
    fn refused(&self, verb: &str, path: &str, problem: Problem, missing: &str) -> Outcome {
        let words = if problem == Problem::Refused(Errno::NOENT) { missing.to_owned() } else { problem.words() };
        self.streams.errors.print(&format!("{}: can't {verb} {path}: {words}\n", self.name()));
        Outcome::of(1)
    }

    /// Turns the outcome of a command into a failure if its output did not fit into its file.
    pub fn written(&self, outcome: Outcome) -> Outcome {
        match &self.streams.output {
            Sink::File(file) if file.has_failed() => {
                self.streams.errors.print(&format!("{}: write error: No space left on device\n", self.name()));
                Outcome::of(1)
            }
            _ => outcome,
        }
    }
}
