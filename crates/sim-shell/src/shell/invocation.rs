//! Command lines that run another command: `sh -c "…"`, `timeout 60 …`, `exec …`.

use crate::tools::{base_name, system_program_name};
use crate::value::text;

/// The wrapper programs that run the command after them, each with its number of positional arguments.
const WRAPPERS: [(&str, usize); 16] = [
    ("chroot", 1),
    ("command", 0),
    ("docker-entrypoint.sh", 0),
    ("dumb-init", 0),
    ("env", 0),
    ("exec", 0),
    ("gosu", 1),
    ("ionice", 0),
    ("nice", 0),
    ("nohup", 0),
    ("setsid", 0),
    ("stdbuf", 0),
    ("su-exec", 1),
    ("sudo", 0),
    ("time", 0),
    ("tini", 0),
];

/// The wrapper options that take a value.
const VALUE_OPTIONS: [&str; 5] = ["-c", "-k", "-n", "-s", "-u"];

/// The options of an interactive shell.
const INTERACTIVE_FLAGS: [&str; 5] = ["-i", "-l", "-il", "-li", "--login"];

/// A script and the options that it runs with.
pub struct Script<'a, T> {
    /// The script text. In the result of [`script_file`], this is the path of the file instead.
    pub text: &'a str,
    /// The script's name (`$0`), followed by its arguments.
    pub arguments: &'a [T],
    /// Whether the script exits when a command fails (`-e`).
    pub errexit: bool,
    /// Whether a pipeline fails if any of its commands fails (`-o pipefail`).
    pub pipefail: bool,
}

/// Returns whether a command line starts a shell without a command, for example `bash` or `/bin/sh -i`.
pub fn is_shell<T: AsRef<str>>(line: &[T]) -> bool {
    let Some((first, rest)) = line.split_first() else { return false };
    names_shell(first.as_ref()) && rest.iter().all(|flags| INTERACTIVE_FLAGS.contains(&flags.as_ref()))
}

/// Whether a word is the name of a shell.
pub fn names_shell(word: &str) -> bool {
    ["sh", "bash", "ash", "dash"].contains(&base_name(word))
}

/// Parses `sh -c "…"`. Returns `None` for any other command line.
pub fn inline_script<T: AsRef<str>>(line: &[T]) -> Option<Script<'_, T>> {
    parse_invocation(line).filter(|(_, is_command)| *is_command).map(|(script, _)| script)
}

/// Parses a command line that runs a script file: `sh FILE`, `. FILE`, or a path outside the system directories. In the
/// result, `text` holds the path of the file instead of the script text. That path is also `$0`.
pub fn script_file<T: AsRef<str>>(line: &[T]) -> Option<Script<'_, T>> {
    if let Some((script, is_command)) = parse_invocation(line) {
        return Some(script).filter(|_| !is_command);
    }
    let (first, rest) = line.split_first()?;
    let arguments = if is_source(first.as_ref()) { rest } else { line };
    let text = arguments.first()?.as_ref();
    let is_file = text.contains('/') && system_program_name(text).is_none();
    is_file.then_some(Script { text, arguments, errexit: false, pipefail: false })
}

/// Returns whether a command sources a file in the current shell.
pub fn is_source(word: &str) -> bool {
    [".", "source"].contains(&word)
}

/// Parses the shebang line of a script, such as `#!/bin/sh -e`, and returns whether it sets `-e`. Returns `Some(false)`
/// if there is no shebang line, and `None` if the interpreter is not a shell.
pub fn parse_shebang(text: &str) -> Option<bool> {
    let Some(rest) = text.strip_prefix("#!") else { return Some(false) };
    let mut words = rest.lines().next().unwrap_or_default().split_whitespace();
    words.any(names_shell).then(|| words.any(|flags| flags.starts_with('-') && flags.contains('e')))
}

/// Parses a shell invocation. Returns the script, and whether it is given inline with `-c`.
fn parse_invocation<T: AsRef<str>>(line: &[T]) -> Option<(Script<'_, T>, bool)> {
    let (first, rest) = line.split_first()?;
    let mut words = rest.iter().map(text).enumerate().peekable();
    let mut is_command = false;
    let mut errexit = false;
    let mut pipefail = false;
    while let Some((_, flags)) = words.next_if(|(_, word)| word.starts_with(['-', '+'])) {
        match flags {
            "--" | "-" => break,
            long if long.starts_with("--") => continue,
            _ => {}
        }
        is_command |= flags.contains('c');
        errexit |= flags.contains('e');
        if flags.ends_with('o') {
            pipefail |= words.next().is_some_and(|(_, option)| option == "pipefail");
        }
    }
    let (at, text) = words.next().filter(|_| names_shell(first.as_ref()))?;
    let arguments = rest.get(at.saturating_add(usize::from(is_command))..).unwrap_or_default();
    Some((Script { text, arguments, errexit, pipefail }, is_command))
}

/// Strips one wrapper program from a command line. Returns `None` if there is none.
pub fn unwrap_command<T: AsRef<str>>(line: &[T]) -> Option<&[T]> {
    let (first, rest) = line.split_first()?;
    let name = base_name(first.as_ref());
    let (_, positionals) = WRAPPERS.iter().find(|(prefix, _)| *prefix == name)?;
    // `command -v` only looks up a program.
    let is_lookup = name == "command" && rest.first().is_some_and(|word| word.as_ref().starts_with('-'));
    let rest = after_options(rest).get(*positionals..)?;
    let settings = rest.iter().take_while(|word| name == "env" && word.as_ref().contains('=')).count();
    rest.get(settings..).filter(|rest| !rest.is_empty() && !is_lookup)
}

/// Parses `timeout 60 …` into the duration and the command.
pub fn parse_timeout<T: AsRef<str>>(line: &[T]) -> Option<(&str, &[T])> {
    let (first, rest) = line.split_first()?;
    if base_name(first.as_ref()) != "timeout" {
        return None;
    }
    // Older versions take the duration as an option: `timeout -t 60 …`.
    let rest = match rest.split_first() {
        Some((option, rest)) if option.as_ref() == "-t" => rest,
        _ => after_options(rest),
    };
    let (time, command) = rest.split_first()?;
    Some((time.as_ref(), command))
}

fn after_options<T: AsRef<str>>(words: &[T]) -> &[T] {
    let mut rest = words;
    while let Some((option, after)) = rest.split_first().filter(|(word, _)| word.as_ref().starts_with('-')) {
        let skipped = usize::from(VALUE_OPTIONS.contains(&option.as_ref()));
        rest = after.get(skipped..).unwrap_or_default();
        if option.as_ref() == "--" {
            break;
        }
    }
    rest
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Vec<&str> {
        line.split(' ').collect()
    }

    #[test]
    fn inline_script_is_found_after_options() {
        for (line, expected) in [
            ("sh -c a b c", Some(("a", 2, false, false))),
            ("/bin/bash -ec a", Some(("a", 0, true, false))),
            ("bash -euo pipefail -c a", Some(("a", 0, true, true))),
            ("bash -e -o pipefail -c -- a", Some(("a", 0, true, true))),
            ("sh a.sh", None),
            ("sh", None),
            ("node -c a", None),
        ] {
            let line = words(line);
            let found = inline_script(&line);
            let found = found.map(|s| (s.text, s.arguments.len(), s.errexit, s.pipefail));
            assert_eq!(found, expected, "{line:?}");
        }
    }

    #[test]
    fn script_file_and_shebang_are_parsed() {
        for (line, expected) in [
            ("sh a.sh b", Some(("a.sh", 2, false))),
            ("/bin/bash -e /s/a.sh", Some(("/s/a.sh", 1, true))),
            (". /s/a.sh", Some(("/s/a.sh", 1, false))),
            ("/s/a.sh b c", Some(("/s/a.sh", 3, false))),
            ("sh -c a", None),
            ("sh", None),
            ("/bin/cat a", None),
            ("a.sh", None),
        ] {
            let line = words(line);
            let found = script_file(&line).map(|script| (script.text, script.arguments.len(), script.errexit));
            assert_eq!(found, expected, "{line:?}");
        }
        let first = ["echo", "#!/bin/sh\n-e", "#!/usr/bin/env bash", "#!/bin/sh -eu\n", "#!/usr/bin/python3"]
            .map(parse_shebang);
        assert_eq!(first, [Some(false), Some(false), Some(false), Some(true), None]);
    }

    #[test]
    fn wrappers_and_timeout_are_unwrapped() {
        for (line, expected) in [
            ("exec nc -z db 1", Some("nc -z db 1")),
            ("/sbin/tini -g -- app", Some("app")),
            ("gosu www app -x", Some("app -x")),
            ("nice -n 10 app", Some("app")),
            ("env A=b C=d app", Some("app")),
            ("env", None),
            ("command -v nc", None),
            ("app", None),
        ] {
            assert_eq!(unwrap_command(&words(line)).map(|rest| rest.join(" ")).as_deref(), expected, "{line}");
        }
        assert_eq!(parse_timeout(&words("timeout -k 5 60 nc -z")), Some(("60", ["nc", "-z"].as_slice())));
        assert_eq!(parse_timeout(&words("timeout -t 60 nc")), Some(("60", ["nc"].as_slice())));
    }
}
