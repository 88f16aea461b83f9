//! Dispatches a command to a function, a builtin, a tool or another shell.

use futures_util::FutureExt;
use futures_util::future::BoxFuture;

use super::builtins::Builtin;
use super::invocation::{Script, file_of, first_line, inner, is_shell, is_source, script_of, timed};
use super::parser::parse;
use super::runner::{Flow, Leave, Shell, apart};
use super::syntax::List;
use crate::runtime::files::{Last, Problem};
use crate::runtime::tools::{self, duration, name_of, waits};
use crate::runtime::value::{Basis, Outcome, Value, text};
use crate::runtime::variables::matched;

/// The maximum call depth of functions and nested shells.
const DEEPEST: usize = 32;
/// The exit code of `timeout` for a command that timed out.
const TOO_LONG: i32 = 124;

impl Shell<'_> {
    /// Runs a command with its arguments.
    pub fn call<'s>(&'s mut self, words: &'s [Value]) -> BoxFuture<'s, Flow> {
        async move {
            if self.depth > DEEPEST {
                return Err(Leave::Exit(Outcome::of(2)));
            }
            self.depth = self.depth.saturating_add(1);
            let outcome = self.prefixed(words).await;
            self.depth = self.depth.saturating_sub(1);
            outcome
        }
        .boxed()
    }

    async fn prefixed(&mut self, words: &[Value]) -> Flow {
        if let Some(outcome) = self.described(&joined(words)) {
            return Ok(outcome);
        }
        let (mut command, mut replaces) = (words, false);
        while let Some(next) = inner(command) {
            let own = command.len().saturating_sub(next.len());
            replaces |= command.first().is_some_and(|first| first.text == "exec");
            for (name, value) in command.iter().take(own).skip(1).filter_map(|word| word.text.split_once('=')) {
                self.variables.set(name, Value::of(value));
            }
            command = next;
        }
        let outcome = self.known(command).await?;
        if replaces { Err(Leave::Exit(outcome)) } else { Ok(outcome) }
    }

    async fn known(&mut self, words: &[Value]) -> Flow {
        let Some(first) = words.first() else { return Ok(Outcome::of(0)) };
        if let Some(body) = self.functions.get(&first.text).cloned() {
            return self.function(&body, words).await;
        }
        if let Some(script) = script_of(words) {
            // Without arguments, `$0` is the name of the shell.
            let own = if script.arguments.is_empty() { words.get(..1).unwrap_or_default() } else { script.arguments };
            return self.script(&Script { arguments: own, ..script }).await;
        }
        if let Some((time, command)) = timed(words) {
            return self.timed(time, command).await;
        }
        if let Some(wait) = waits::read(words) {
            let outcome = waits::run(&wait, &self.called(words)).await;
            let goes_on = outcome.succeeded() || !wait.is_strict;
            return if goes_on && !wait.command.is_empty() { self.call(wait.command).await } else { Ok(outcome) };
        }
        if let Some(builtin) = Builtin::of(words) {
            return self.builtin(builtin, words).await;
        }
        if tools::is_server(words) {
            self.place.files.open_up();
            return Err(Leave::Serve);
        }
        if let Some(outcome) = self.script_file(words).await {
            return outcome;
        }
        if tools::reads(words) {
            self.streams.read().await;
        }
        if first.text == "[["
            && let Some(parts) = tools::searched(words)
        {
            for (place, part) in parts.into_iter().enumerate() {
                self.variables.set(&matched(&place.to_string()), part);
            }
        }
        let outcome = match tools::run(&self.called(words)).await {
            Some(outcome) => outcome,
            None => {
                if tools::may_write(words) {
                    self.place.files.open_up();
                }
                self.unsimulated(words)
            }
        };
        self.streams.output.has_room().await;
        Ok(outcome)
    }

    /// Returns the outcome of a command that is not simulated.
    pub fn unsimulated(&self, words: &[Value]) -> Outcome {
        let is_without_input = |input: &Value| input.text.is_empty() && input.basis == Basis::Simulated;
        let texts: Vec<&str> = words.iter().map(text).collect();
        if is_shell(&texts) {
            return Outcome::of(0);
        }
        // A filter with empty input produces no output.
        if self.streams.input.as_deref().is_some_and(is_without_input) {
            return Outcome::of(if texts.starts_with(&["jq", "-e"]) { 4 } else { 0 });
        }
        self.streams.output.assume();
        Outcome::ASSUMED
    }

    async fn function(&mut self, body: &List, words: &[Value]) -> Flow {
        let before = std::mem::replace(&mut self.arguments, words.into());
        let outcome = self.list(body).await;
        self.arguments = before;
        match outcome {
            Err(Leave::Return(outcome)) => Ok(outcome),
            other => other,
        }
    }

    async fn script(&mut self, script: &Script<'_, Value>) -> Flow {
        let Some(list) = parse(script.text) else {
            self.place.files.open_up();
            return Ok(self.unsimulated(&[]));
        };
        let mut shell = self.clone();
        shell.arguments = script.arguments.into();
        shell.ends_on_failure = script.ends_on_failure;
        shell.fails_in_pipes = script.fails_in_pipes;
        (shell.is_asking, shell.waiting) = (false, Vec::new());
        apart(shell.list(&list).await)
    }

    /// Runs a script file. Returns `None` if the command does not name a script or its content is unknown.
    async fn script_file(&mut self, words: &[Value]) -> Option<Flow> {
        let (first, script) = (words.first()?, file_of(words)?);
        let is_direct = first.text == script.text;
        let files = self.place.files.seen_from(&self.folder);
        let mode = files.info(script.text, Last::Followed).map_or(0o111, |info| info.mode);
        let (code, problem) = match files.read(script.text) {
            Ok(_) if is_direct && mode & 0o111 == 0 => (126, "Permission denied".to_owned()),
            Ok(text) if text.basis == Basis::Simulated => {
                let ends_on_failure = script.ends_on_failure || first_line(&text.text)? && is_direct;
                // Yield, so a script that calls itself repeatedly cannot monopolize the CPU.
                self.rest().await;
                if !is_source(&first.text) {
                    return Some(self.script(&Script { text: &text.text, ends_on_failure, ..script }).await);
                }
                let list = parse(&text.text)?;
                return Some(match self.list(&list).await {
                    Err(Leave::Return(outcome)) => Ok(outcome),
                    other => other,
                });
            }
            Ok(_) | Err(Problem::Unknown) => return None,
            Err(problem) => (if is_direct { 127 } else { 2 }, problem.words()),
        };
        self.streams.errors.print(&format!("sh: {}: {problem}\n", script.text));
        Some(Ok(Outcome::of(code)))
    }

    async fn timed(&mut self, time: &str, command: &[Value]) -> Flow {
        let limit = duration::millis(time).filter(|limit| *limit > 0).unwrap_or(u64::MAX);
        let mut shell = self.clone();
        match tokio::time::timeout(self.place.lasts(limit), shell.call(command)).await {
            Ok(outcome) => apart(outcome),
            Err(_) => Ok(Outcome::of(TOO_LONG)),
        }
    }

    /// Looks up a program, as `command -v` does.
    pub fn found(&self, program: &Value) -> Outcome {
        let name = program.text.as_str();
        // Some builtins are only recognized with an argument.
        if Builtin::of(&[name, "1"]).is_some() || tools::simulates(&[name]) {
            self.streams.output.print(&format!("/usr/bin/{}\n", name_of(name)));
            return Outcome::of(0);
        }
        self.unsimulated(std::slice::from_ref(program))
    }
}

fn joined(words: &[Value]) -> String {
    words.iter().map(text).collect::<Vec<&str>>().join(" ")
}
