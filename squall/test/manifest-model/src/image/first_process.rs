//! Follows a container's command through wrappers, shells and entry scripts, to find what ends up as PID 1.
//!
//! The result is [`FirstProcess::Unknown`] if a script might install a signal handler, or might `exec` something that
//! this module cannot follow.

use std::path::Path;

use squall_workload::ending::{Ending, Last};
use squall_workload::hooks::base_name;
use squall_workload::knowledge::COMMANDS;
use squall_workload::script::{Command, STREAM};
use squall_workload::shell::names_shell;

use super::files::{Files, Lookup};
use crate::reading::package;

/// The maximum number of programs that a command is followed through.
const MAX_DEPTH: usize = 8;
/// The commands that only prepare for the app, and cannot be the app itself.
const PREPARATIONS: [&str; 7] = ["cd", "echo", "export", "mkdir", "set", "ulimit", "umask"];
/// The ways in which a script refers to all of its arguments.
const ALL_ARGUMENTS: [&str; 2] = ["$@", "$*"];

/// What receives the stop signal of a container.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FirstProcess {
    /// The program with this command line.
    Program(Vec<String>),
    /// A shell without a handler for the signal. As PID 1, it ignores the signal.
    Shell {
        /// The name of the shell.
        shell: String,
        /// The file that the shell runs; `None` for the script of `-c`.
        file: Option<String>,
        /// The script's last command, which starts the app. This is set only if adding `exec` to that command would
        /// make the app PID 1.
        last_command: Option<String>,
    },
    /// An init program or a package manager. Its child is a shell without a signal handler. That shell is not PID 1, so
    /// it exits on SIGTERM, which ends the container.
    Launcher {
        /// The name of the shell's parent.
        name: String,
        /// Whether the shell runs a script of `package.json`.
        is_package_script: bool,
        /// As in [`Self::Shell`].
        last_command: Option<String>,
    },
    /// The image's files do not show which process receives the signal.
    Unknown,
}

/// A script, and how it was started.
struct Invocation<'a> {
    shell: &'a Path,
    file: Option<&'a str>,
    text: &'a str,
    arguments: &'a [String],
}

/// Returns the process that ends up as PID 1 when a command line runs.
pub fn find(files: &Files<'_>, line: &[String]) -> FirstProcess {
    follow(files, line, MAX_DEPTH).unwrap_or(FirstProcess::Unknown)
}

/// Returns the script of a command line such as `sh -ec SCRIPT`.
pub fn inline_script(line: &[String]) -> Option<&str> {
    let (shell, rest) = line.split_first()?;
    let (flags, operands) = split_flags(rest).filter(|_| names_shell(shell))?;
    operands.first().filter(|_| flags.contains('c')).map(String::as_str)
}

fn follow(files: &Files<'_>, line: &[String], depth: usize) -> Option<FirstProcess> {
    let depth = depth.checked_sub(1)?;
    let (program, rest) = line.split_first()?;
    let Lookup::Found(path) = files.find(program) else { return None };
    let skip = |is_skipped: fn(&str) -> bool| rest.get(rest.iter().position(|word| !is_skipped(word))?..);
    match base_name(program) {
        "env" => follow(files, skip(|word| word.contains('='))?, depth),
        name if COMMANDS.user_switchers.contains(name) => follow(files, rest.get(1..)?, depth),
        name if COMMANDS.inits.contains(name) => {
            Some(match follow(files, skip(|word| word.starts_with('-'))?, depth)? {
                FirstProcess::Shell { last_command, .. } => {
                    FirstProcess::Launcher { name: name.to_owned(), is_package_script: false, last_command }
                }
                other => other,
            })
        }
        name if COMMANDS.script_runners.contains(name) => {
            let shell = package_script(files, rest).map(|script| ["sh".to_owned(), "-c".to_owned(), script]);
            Some(match shell.and_then(|shell| follow(files, &shell, depth)) {
                Some(FirstProcess::Shell { last_command, .. }) => {
                    FirstProcess::Launcher { name: name.to_owned(), is_package_script: true, last_command }
                }
                _ => FirstProcess::Program(line.to_vec()),
            })
        }
        name if names_shell(name) => {
            let (flags, operands) = split_flags(rest)?;
            let (operand, arguments) = operands.split_first()?;
            if flags.contains('c') {
                let arguments = arguments.get(1..).unwrap_or_default();
                return run(files, &Invocation { shell: &path, file: None, text: operand, arguments }, depth);
            }
            run(files, &Invocation { shell: &path, file: Some(operand), text: &files.text(operand)?, arguments }, depth)
        }
        _ => match files.script(&path).filter(|script| names_shell(&script.interpreter)) {
            Some(script) => {
                let Lookup::Found(shell) = files.find(&script.interpreter) else { return None };
                let file = path.to_str();
                run(files, &Invocation { shell: &shell, file, text: &script.text, arguments: rest }, depth)
            }
            None => Some(FirstProcess::Program(line.to_vec())),
        },
    }
}

/// Returns the `package.json` script that a package manager runs for `arguments`. Returns `None` if the script might
/// run in a shell other than `sh`.
fn package_script(files: &Files<'_>, arguments: &[String]) -> Option<String> {
    if files.text(".yarnrc.yml").is_some() || files.text(".npmrc").is_some_and(|text| text.contains("shell")) {
        return None;
    }
    let name =
        arguments.iter().find(|word| !word.starts_with('-') && !["run", "run-script"].contains(&word.as_str()))?;
    package::script(&files.text("package.json")?, name)
}

/// Splits the arguments of a shell into flag letters and operands. Returns `None` if the shell reads standard input or
/// startup files such as `.profile`.
fn split_flags(arguments: &[String]) -> Option<(String, &[String])> {
    let mut flags = String::new();
    let mut rest = arguments;
    while let Some(letters) = rest.first()?.strip_prefix('-') {
        flags.push_str(letters);
        rest = rest.get(if letters.contains('o') { 2 } else { 1 }..)?;
    }
    (!flags.contains(['i', 'l', 's'])).then_some((flags, rest))
}

fn run(files: &Files<'_>, script: &Invocation<'_>, depth: usize) -> Option<FirstProcess> {
    let ending = Ending::read(script.text)?;
    let parsed = &ending.script;
    if let Last::Exec(words) = &ending.last {
        let process = follow(files, &expand(words, script.arguments)?, depth)?;
        let names_init = parsed.statements().flat_map(|it| &it.words).any(|it| COMMANDS.inits.contains(base_name(it)));
        // An earlier `exec` or changed arguments could make the script start a different program. In that case, do not
        // claim that a shell receives the signal.
        let may_differ = parsed.is_partial || ending.replacements() > 1 || parsed.runs(&["shift"]) || names_init;
        return Some(process).filter(|process| !may_differ || matches!(process, FirstProcess::Program(_)));
    }
    let may_handle_signal = parsed.runs(&[".", "builtin", "eval", "source", "trap"]);
    if may_handle_signal || ending.replacements() > 0 || parsed.statements().any(|it| runs_variable(it, script)) {
        return None;
    }
    let shell = script.shell.file_name()?.to_str()?;
    let shell = if shell == "sh" && files.is_dash(script.shell) { "dash" } else { shell };
    if script.file.is_none() && !stays_after_inline_script(files, shell, &ending.last) {
        let Last::Simple(last) = &ending.last else { return None };
        return follow(files, &expand(&last.words, script.arguments).filter(|_| ending.is_alone)?, depth);
    }
    // The last command may be a cleanup, because any earlier command outside `PREPARATIONS` may be the app.
    let is_program = matches!(&ending.last, Last::Simple(last) if ALL_ARGUMENTS.contains(&last.name()))
        || parsed.statements().rev().skip(1).all(|it| PREPARATIONS.contains(&it.name()));
    Some(FirstProcess::Shell {
        shell: shell.to_owned(),
        file: script.file.map(str::to_owned),
        last_command: ending.source.filter(|_| is_program),
    })
}

/// Whether a shell certainly keeps running during the last statement of its `-c` script.
///
/// If that statement is a simple command, bash and BusyBox implicitly `exec` it. Since version 0.5.11, dash does too,
/// but Debian and Ubuntu remove that behavior.
fn stays_after_inline_script(files: &Files<'_>, shell: &str, last: &Last) -> bool {
    let joins_streams = matches!(last, Last::Simple(last) if last.redirects.iter().any(|target| target == STREAM));
    let is_debian = || files.text("/etc/os-release").is_none_or(|release| release.contains("debian"));
    matches!(last, Last::NeedsShell) || (shell == "dash" && is_debian()) || (shell == "bash" && joins_streams)
}

/// Whether a command comes from a variable, and so may be a builtin.
fn runs_variable(command: &Command, script: &Invocation<'_>) -> bool {
    match ALL_ARGUMENTS.contains(&command.name()) {
        true => script.arguments.first().is_some_and(|first| first == "exec"),
        false => command.words.first().is_some_and(|word| word.starts_with('$') && !word.contains('/')),
    }
}

/// Inserts the script's arguments into a command.
fn expand(words: &[String], arguments: &[String]) -> Option<Vec<String>> {
    let mut line = Vec::new();
    let mut arguments = Some(arguments);
    for word in words {
        match ALL_ARGUMENTS.contains(&word.as_str()) {
            // Insert the arguments only once. Otherwise a recursive script could multiply them without limit.
            true => line.extend_from_slice(arguments.take()?),
            false => line.push(word.clone()),
        }
    }
    Some(line)
}
