//! Dispatches a command to a shell function, a builtin, a simulated tool such as `wget`, or another shell.

use futures_util::FutureExt;
use futures_util::future::BoxFuture;

use super::builtins::Builtin;
use super::invocation::{
    Script, inline_script, is_shell, is_source, parse_shebang, parse_timeout, script_file, unwrap_command,
};
use super::parser::parse;
use super::runner::{Flow, Shell, Unwind, subshell_result};
use super::syntax::List;
use crate::files::{FileError, LastLink};
use crate::tools::{self, base_name, duration, waits};
use crate::value::{Outcome, Provenance, Value, text};
use crate::variables::rematch_name;

/// The maximum call depth of functions and nested shells.
const MAX_CALL_DEPTH: usize = 32;
/// The exit code of `timeout` for a command that timed out.
const TIMEOUT_EXIT_CODE: i32 = 124;

impl Shell<'_> {
    /// Runs a command with its arguments.
    pub fn call<'s>(&'s mut self, argv: &'s [Value]) -> BoxFuture<'s, Flow> {
        async move {
            if self.depth > MAX_CALL_DEPTH {
                return Err(Unwind::Exit(Outcome::from_code(2)));
            }
            self.depth = self.depth.saturating_add(1);
            let outcome = self.call_with_prefixes(argv).await;
            self.depth = self.depth.saturating_sub(1);
            outcome
        }
        .boxed()
    }

    async fn call_with_prefixes(&mut self, argv: &[Value]) -> Flow {
        if let Some(outcome) = self.run_predefined(&joined(argv)) {
            return Ok(outcome);
        }
        let mut command = argv;
        let mut replaces = false;
        while let Some(next) = unwrap_command(command) {
            let prefix_len = command.len().saturating_sub(next.len());
            replaces |= command.first().is_some_and(|first| first.text == "exec");
            for (name, value) in command.iter().take(prefix_len).skip(1).filter_map(|word| word.text.split_once('=')) {
                self.variables.set(name, Value::known(value));
            }
            command = next;
        }
        let outcome = self.dispatch(command).await?;
        if replaces { Err(Unwind::Exit(outcome)) } else { Ok(outcome) }
    }

    async fn dispatch(&mut self, argv: &[Value]) -> Flow {
        let Some(first) = argv.first() else { return Ok(Outcome::from_code(0)) };
        if let Some(body) = self.functions.get(&first.text).cloned() {
            return self.function(&body, argv).await;
        }
        if let Some(script) = inline_script(argv) {
            // Without arguments, `$0` is the name of the shell.
            let script_args =
                if script.arguments.is_empty() { argv.get(..1).unwrap_or_default() } else { script.arguments };
            return self.script(&Script { arguments: script_args, ..script }).await;
        }
        if let Some((time, command)) = parse_timeout(argv) {
            return self.timed(time, command).await;
        }
        if let Some(wait) = waits::parse_wait(argv) {
            let outcome = waits::run(&wait, &self.tool_call(argv)).await;
            let proceeds = outcome.succeeded() || !wait.is_strict;
            return if proceeds && !wait.command.is_empty() { self.call(wait.command).await } else { Ok(outcome) };
        }
        if let Some(builtin) = Builtin::from_argv(argv) {
            return self.builtin(builtin, argv).await;
        }
        if let Some(succeeds) = self.environment.image.intercept(argv) {
            return Ok(if succeeds.await { self.unsimulated(argv) } else { Outcome::from_code(1) });
        }
        if tools::is_server(argv) {
            self.environment.files.mark_unknown_writes();
            return Err(Unwind::Serve);
        }
        if let Some(outcome) = self.script_file(argv).await {
            return outcome;
        }
        if tools::reads_stdin(argv) {
            self.streams.read().await;
        }
        if first.text == "[["
            && let Some(parts) = tools::regex_captures(argv)
        {
            for (index, part) in parts.into_iter().enumerate() {
                self.variables.set(&rematch_name(&index.to_string()), part);
            }
        }
        let outcome = match tools::run(&self.tool_call(argv)).await {
            Some(outcome) => outcome,
            None => {
                if tools::may_write(argv) {
                    self.environment.files.mark_unknown_writes();
                }
                self.unsimulated(argv)
            }
        };
        self.streams.output.wait_for_capacity().await;
        Ok(outcome)
    }

    /// Returns the outcome of a command that is not simulated. In general, it is assumed to succeed with unknown
    /// output.
    pub fn unsimulated(&self, argv: &[Value]) -> Outcome {
        let is_without_input = |input: &Value| input.text.is_empty() && input.provenance == Provenance::Simulated;
        let texts: Vec<&str> = argv.iter().map(text).collect();
        if is_shell(&texts) {
            return Outcome::from_code(0);
        }
        // If the input is known to be empty, treat the command as a filter, which then produces no output.
        if self.streams.input.as_deref().is_some_and(is_without_input) {
            return Outcome::from_code(if texts.starts_with(&["jq", "-e"]) { 4 } else { 0 });
        }
        self.streams.output.mark_unknown();
        Outcome::ASSUMED
    }

    async fn function(&mut self, body: &List, argv: &[Value]) -> Flow {
        let before = std::mem::replace(&mut self.arguments, argv.into());
        let outcome = self.list(body).await;
        self.arguments = before;
        match outcome {
            Err(Unwind::Return(outcome)) => Ok(outcome),
            other => other,
        }
    }

    async fn script(&mut self, script: &Script<'_, Value>) -> Flow {
        let Some(list) = parse(script.text) else {
            self.environment.files.mark_unknown_writes();
            return Ok(self.unsimulated(&[]));
        };
        let mut shell = self.clone();
        shell.arguments = script.arguments.into();
        shell.errexit = script.errexit;
        shell.pipefail = script.pipefail;
        (shell.in_condition, shell.background_jobs) = (false, Vec::new());
        subshell_result(shell.list(&list).await)
    }

    /// Runs a script file. Returns `None` if the command does not name a script or its content is unknown.
    async fn script_file(&mut self, argv: &[Value]) -> Option<Flow> {
        let first = argv.first()?;
        let script = script_file(argv)?;
        let is_direct = first.text == script.text;
        let files = self.environment.files.seen_from(&self.dir);
        let mode = files.info(script.text, LastLink::Follow).map_or(0o111, |info| info.mode);
        let (code, problem) = match files.read(script.text) {
            // A file with unknown content may be a copy of one of the image's programs, whose mode is unknown too.
            Ok(text) if is_direct && mode & 0o111 == 0 && text.provenance == Provenance::Simulated => {
                (126, "Permission denied".to_owned())
            }
            Ok(text) if text.provenance == Provenance::Simulated => {
                let errexit = script.errexit || parse_shebang(&text.text)? && is_direct;
                // Yield, so a script that calls itself repeatedly cannot monopolize the CPU.
                self.throttle().await;
                if !is_source(&first.text) {
                    return Some(self.script(&Script { text: &text.text, errexit, ..script }).await);
                }
                let list = parse(&text.text)?;
                return Some(match self.list(&list).await {
                    Err(Unwind::Return(outcome)) => Ok(outcome),
                    other => other,
                });
            }
            Ok(_) | Err(FileError::Unknown) => return None,
            Err(problem) => (if is_direct { 127 } else { 2 }, problem.message()),
        };
        self.streams.errors.print(&format!("sh: {}: {problem}\n", script.text));
        Some(Ok(Outcome::from_code(code)))
    }

    async fn timed(&mut self, time: &str, command: &[Value]) -> Flow {
        let limit = duration::millis(time).filter(|limit| *limit > 0).unwrap_or(u64::MAX);
        let mut shell = self.clone();
        match tokio::time::timeout(self.environment.real_duration(limit), shell.call(command)).await {
            Ok(outcome) => subshell_result(outcome),
            Err(_) => Ok(Outcome::from_code(TIMEOUT_EXIT_CODE)),
        }
    }

    /// Looks up a program, as `command -v` does.
    pub fn which(&self, program: &Value) -> Outcome {
        let name = program.text.as_str();
        // Pass a dummy argument, because some builtins, such as `sleep`, are only recognized with one.
        if Builtin::from_argv(&[name, "1"]).is_some() || tools::simulates(&[name]) {
            self.streams.output.print(&format!("/usr/bin/{}\n", base_name(name)));
            return Outcome::from_code(0);
        }
        self.unsimulated(std::slice::from_ref(program))
    }
}

fn joined(argv: &[Value]) -> String {
    argv.iter().map(text).collect::<Vec<&str>>().join(" ")
}
