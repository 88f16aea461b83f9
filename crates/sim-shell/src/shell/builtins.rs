//! Shell builtins, and commands that only wait, such as `sleep`.
//!
//! A value or outcome is assumed if it depends on a command that is not simulated, so that its real value is unknown.

use futures_util::FutureExt;
use futures_util::future::BoxFuture;

use super::arithmetic::evaluate;
use super::parser::parse;
use super::runner::{Flow, Shell, Unwind};
use crate::files::{FileError, FileKind, LastLink};
use crate::tools::{contents, duration, system_program_name};
use crate::value::{Outcome, Provenance, Value, text};
use crate::volumes::bundle::normalize_path;

/// A command that the shell runs itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Builtin {
    /// A command that has no effect in the simulation.
    NoOp,
    /// `false`
    False,
    /// `exit 3`
    Exit,
    /// `return 3`
    Return,
    /// `break`
    Break,
    /// `continue`
    Continue,
    /// `set -e`
    Set,
    /// `shift`
    Shift,
    /// `export NAME=value`
    Export,
    /// `unset NAME`
    Unset,
    /// `read NAME`
    Read,
    /// `cd /data`
    Cd,
    /// `eval "…"`
    Eval,
    /// `let i=1`
    Let,
    /// `expr 5 % 2`
    Expr,
    /// `command -v nc`
    Which,
    /// `wait`
    Wait,
    /// `sleep 5`
    Sleep,
    /// `tail -f FILE`
    TailFollow,
    /// A command that never exits.
    Forever,
}

impl Builtin {
    /// Returns the builtin that a command line runs, if any.
    pub fn from_argv<T: AsRef<str>>(line: &[T]) -> Option<Self> {
        let mut argv = line.iter().map(text);
        let name = system_program_name(argv.next()?)?;
        let argument = argv.next();
        Some(match name {
            ":" | "true" | "trap" | "umask" | "ulimit" | "alias" | "hash" | "exec" | "sync" => Self::NoOp,
            // File ownership is not simulated.
            "chown" | "chgrp" => Self::NoOp,
            "false" => Self::False,
            "exit" => Self::Exit,
            "return" => Self::Return,
            "break" => Self::Break,
            "continue" => Self::Continue,
            "set" | "shopt" => Self::Set,
            "shift" => Self::Shift,
            "export" | "readonly" | "local" | "declare" | "typeset" => Self::Export,
            "unset" => Self::Unset,
            "read" => Self::Read,
            "cd" => Self::Cd,
            "eval" => Self::Eval,
            "let" => Self::Let,
            "expr" if line.iter().skip(1).all(|word| is_expr_token(text(word))) => Self::Expr,
            "command" | "which" | "type" => Self::Which,
            "wait" => Self::Wait,
            "sleep" | "usleep" if argument.is_some_and(|time| ["infinity", "inf"].contains(&time)) => Self::Forever,
            "sleep" if argument.is_some() => Self::Sleep,
            "pause" => Self::Forever,
            "tail" if contents::follows(line) => {
                let is_idle = line.iter().any(|word| text(word) == "/dev/null");
                if is_idle { Self::Forever } else { Self::TailFollow }
            }
            _ => return None,
        })
    }
}

/// Returns whether a word can be part of an `expr` calculation. A bare `$` is accepted because the static analysis in
/// `survey` substitutes it for each word whose value is not known yet.
fn is_expr_token(word: &str) -> bool {
    const OPERATORS: [&str; 14] = ["+", "-", "*", "/", "%", "=", "!=", "<", "<=", ">", ">=", "(", ")", "$"];
    OPERATORS.contains(&word) || word.parse::<i64>().is_ok()
}

impl Shell<'_> {
    /// Runs a builtin.
    pub async fn builtin(&mut self, builtin: Builtin, argv: &[Value]) -> Flow {
        let arguments = argv.get(1..).unwrap_or_default();
        let number = || arguments.first().and_then(|word| word.text.parse::<i32>().ok());
        let count = || usize::try_from(number().unwrap_or(1)).unwrap_or(1);
        match builtin {
            Builtin::NoOp => {}
            Builtin::False => return Ok(Outcome::from_code(1)),
            Builtin::Exit => return Err(Unwind::Exit(self.exit_outcome(number()))),
            Builtin::Return => return Err(Unwind::Return(self.exit_outcome(number()))),
            Builtin::Break => return Err(Unwind::Break(count())),
            Builtin::Continue => return Err(Unwind::Continue(count())),
            Builtin::Set => self.set(arguments),
            Builtin::Shift => {
                let name = self.arguments.iter().take(1);
                let rest = self.arguments.iter().skip(1).skip(count());
                self.arguments = name.chain(rest).cloned().collect();
            }
            Builtin::Export => {
                for word in arguments {
                    if let Some((name, value)) = word.text.split_once('=') {
                        self.variables.set(name, Value { text: value.to_owned(), provenance: word.provenance });
                    }
                }
            }
            Builtin::Unset => arguments.iter().for_each(|name| self.variables.set(&name.text, Value::default())),
            Builtin::Read => {
                self.streams.read().await;
                return Ok(self.read(arguments));
            }
            Builtin::Cd => return Ok(self.change_dir(arguments)),
            Builtin::Eval => {
                let text: Vec<&str> = arguments.iter().map(text).collect();
                return match parse(&text.join(" ")) {
                    Some(list) => self.list(&list).await,
                    None => Ok(self.unsimulated(argv)),
                };
            }
            Builtin::Let => {
                let last = arguments.iter().fold(0, |_, word| evaluate(&word.text, &mut self.variables));
                return Ok(Outcome::from_code(i32::from(last == 0)));
            }
            Builtin::Expr => return Ok(self.expr(arguments)),
            Builtin::Which => return Ok(arguments.last().map_or(Outcome::from_code(1), |program| self.which(program))),
            Builtin::Wait => return self.wait().await,
            Builtin::Sleep => {
                let times = arguments.iter().map(|time| duration::millis(&time.text).unwrap_or(0));
                let millis = times.fold(0, u64::saturating_add);
                tokio::time::sleep(self.environment.real_duration(millis)).await;
            }
            Builtin::TailFollow => {
                self.wait().await?;
                match contents::follow(&self.tool_call(argv)).await {}
            }
            Builtin::Forever => {
                self.wait().await?;
                std::future::pending::<()>().await;
            }
        }
        Ok(Outcome::from_code(0))
    }

    /// Prints the value of an expression. Like `expr`, fails if the value is 0.
    fn expr(&mut self, arguments: &[Value]) -> Outcome {
        if arguments.iter().any(|word| word.provenance == Provenance::Assumed) {
            self.streams.output.mark_unknown();
            return Outcome::ASSUMED;
        }
        let argv: Vec<&str> = arguments.iter().map(|word| if word.text == "=" { "==" } else { text(word) }).collect();
        let value = evaluate(&argv.join(" "), &mut self.variables);
        self.streams.output.print(&format!("{value}\n"));
        Outcome::from_code(i32::from(value == 0))
    }

    /// Returns the outcome of `exit` or `return`. If the current branch was chosen by an assumed condition, the outcome
    /// is assumed too, and counts as success. For example, `pgrep x && exit 1` might not exit in a real container.
    fn exit_outcome(&self, code: Option<i32>) -> Outcome {
        let outcome = code.map_or(self.last, |code| Outcome::from_code(code & 0xff));
        match self.branch_provenance {
            Provenance::Simulated => outcome,
            Provenance::Assumed => Outcome::ASSUMED,
        }
    }

    /// Changes the working directory.
    fn change_dir(&mut self, arguments: &[Value]) -> Outcome {
        let path = arguments.iter().map(text).find(|word| !word.starts_with('-')).unwrap_or("/root");
        let files = self.environment.files.seen_from(&self.dir);
        let problem = match files.info(path, LastLink::Follow) {
            Ok(info) if info.kind == FileKind::Directory => {
                self.dir = info.path;
                return Outcome::from_code(0);
            }
            Err(FileError::Unknown) => {
                let start = if path.starts_with('/') { "" } else { files.dir() };
                self.dir = normalize_path(&format!("{start}/{path}"));
                return Outcome::from_code(0);
            }
            Ok(_) => "Not a directory".to_owned(),
            Err(problem) => problem.message(),
        };
        self.streams.errors.print(&format!("{}: cd: can't cd to {path}: {problem}\n", self.name()));
        Outcome::from_code(2)
    }

    fn set(&mut self, arguments: &[Value]) {
        let mut argv = arguments.iter();
        while let Some(word) = argv.next() {
            let is_on = word.text.starts_with('-');
            if word.text == "--" {
                let name = self.arguments.first().cloned().unwrap_or_default();
                self.arguments = std::iter::once(name).chain(argv.cloned()).collect();
                return;
            }
            if word.text.contains('e') && word.text.len() <= 6 {
                self.errexit = is_on;
            }
            if word.text.ends_with('o') && argv.next().is_some_and(|option| option.text == "pipefail") {
                self.pipefail = is_on;
            }
        }
    }

    /// Reads a line into variables.
    fn read(&mut self, arguments: &[Value]) -> Outcome {
        let Some(input) = self.streams.input.clone() else { return Outcome::from_code(1) };
        if input.text.is_empty() {
            return if input.provenance == Provenance::Assumed { Outcome::ASSUMED } else { Outcome::from_code(1) };
        }
        let (line, rest) = input.text.split_once('\n').unwrap_or((input.text.as_str(), ""));
        let names: Vec<&str> = arguments.iter().map(text).filter(|name| !name.starts_with('-')).collect();
        let mut remaining = line.trim();
        for (index, name) in names.iter().enumerate() {
            let is_last = index.saturating_add(1) == names.len();
            let (value, after) = remaining.split_once([' ', '\t']).filter(|_| !is_last).unwrap_or((remaining, ""));
            self.variables.set(name, Value { text: value.to_owned(), provenance: input.provenance });
            remaining = after.trim_start();
        }
        self.streams.input = Some(Value { text: rest.to_owned(), provenance: input.provenance }.into());
        Outcome::from_code(0)
    }

    /// Runs the commands that were sent to the background.
    fn wait(&mut self) -> BoxFuture<'_, Flow> {
        async move {
            let mut outcome = Outcome::from_code(0);
            for item in std::mem::take(&mut self.background_jobs) {
                outcome = self.item(&item).await?;
                // In a long-running container, treat an unsimulated background command as the container's server.
                if outcome.provenance == Provenance::Assumed && !self.environment.runs_once {
                    return Err(Unwind::Serve);
                }
            }
            Ok(outcome)
        }
        .boxed()
    }
}
