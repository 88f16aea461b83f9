//! Command lines that run another command: `sh -c "…"`, `timeout 60 …`, `exec …`.

use crate::runtime::tools::{name_of, system_name};
use crate::runtime::value::text;

/// The wrapper programs that run the command after them, each with its number of positional arguments.
const PREFIXES: [(&str, usize); 16] = [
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
const WITH_VALUE: [&str; 5] = ["-c", "-k", "-n", "-s", "-u"];

/// The options of an interactive shell.
const INTERACTIVE: [&str; 5] = ["-i", "-l", "-il", "-li", "--login"];

/// A script and the options that it runs with.
pub struct Script<'a, T> {
    /// The script text.
    pub text: &'a str,
    /// The script's name and arguments.
    pub arguments: &'a [T],
    /// Whether the script exits when a command fails (`-e`).
    pub ends_on_failure: bool,
    /// Whether a pipeline fails if any of its commands fails (`-o pipefail`).
    pub fails_in_pipes: bool,
}

/// Whether a line is a shell without a command: `bash`, `/bin/sh -i`.
pub fn is_shell<T: AsRef<str>>(line: &[T]) -> bool {
    let Some((first, rest)) = line.split_first() else { return false };
    names_shell(first.as_ref()) && rest.iter().all(|flags| INTERACTIVE.contains(&flags.as_ref()))
}

/// Whether a word is the name of a shell.
pub fn names_shell(word: &str) -> bool {
    ["sh", "bash", "ash", "dash"].contains(&name_of(word))
}

/// Parses `sh -c "…"`. Returns `None` for any other command line.
pub fn script_of<T: AsRef<str>>(line: &[T]) -> Option<Script<'_, T>> {
    started(line).filter(|(_, is_command)| *is_command).map(|(script, _)| script)
}

/// Parses `sh FILE`, `. FILE`, or a path that is not a system command. The `text` of the result is the file's path,
/// which is also the script's name.
pub fn file_of<T: AsRef<str>>(line: &[T]) -> Option<Script<'_, T>> {
    if let Some((script, is_command)) = started(line) {
        return Some(script).filter(|_| !is_command);
    }
    let (first, rest) = line.split_first()?;
    let arguments = if is_source(first.as_ref()) { rest } else { line };
    let text = arguments.first()?.as_ref();
    let is_file = text.contains('/') && system_name(text).is_none();
    is_file.then_some(Script { text, arguments, ends_on_failure: false, fails_in_pipes: false })
}

/// Returns whether a command sources a file in the current shell.
pub fn is_source(word: &str) -> bool {
    [".", "source"].contains(&word)
}

/// Parses a shebang line such as `#!/bin/sh -e`. Returns whether it sets `-e`, or `None` if the interpreter is not a
/// shell.
pub fn first_line(text: &str) -> Option<bool> {
    let Some(rest) = text.strip_prefix("#!") else { return Some(false) };
    let mut words = rest.lines().next().unwrap_or_default().split_whitespace();
    words.any(names_shell).then(|| words.any(|flags| flags.starts_with('-') && flags.contains('e')))
}

/// Parses a shell invocation. Returns the script, and whether it is given inline with `-c`.
fn started<T: AsRef<str>>(line: &[T]) -> Option<(Script<'_, T>, bool)> {
    let (first, rest) = line.split_first()?;
    let mut words = rest.iter().map(text).enumerate().peekable();
    let (mut is_command, mut ends_on_failure, mut fails_in_pipes) = (false, false, false);
    while let Some((_, flags)) = words.next_if(|(_, word)| word.starts_with(['-', '+'])) {
        match flags {
            "--" | "-" => break,
            long if long.starts_with("--") => continue,
            _ => {}
        }
        is_command |= flags.contains('c');
        ends_on_failure |= flags.contains('e');
        if flags.ends_with('o') {
            fails_in_pipes |= words.next().is_some_and(|(_, option)| option == "pipefail");
        }
    }
    let (at, text) = words.next().filter(|_| names_shell(first.as_ref()))?;
    let arguments = rest.get(at.saturating_add(usize::from(is_command))..).unwrap_or_default();
    Some((Script { text, arguments, ends_on_failure, fails_in_pipes }, is_command))
}

/// Strips one wrapper program from a command line. Returns `None` if there is none.
pub fn inner<T: AsRef<str>>(line: &[T]) -> Option<&[T]> {
    let (first, rest) = line.split_first()?;
    let name = name_of(first.as_ref());
    let (_, own) = PREFIXES.iter().find(|(prefix, _)| *prefix == name)?;
    // `command -v` only looks up a program.
    let looks = name == "command" && rest.first().is_some_and(|word| word.as_ref().starts_with('-'));
    let rest = after_options(rest).get(*own..)?;
    let settings = rest.iter().take_while(|word| name == "env" && word.as_ref().contains('=')).count();
    rest.get(settings..).filter(|rest| !rest.is_empty() && !looks)
}

/// Parses `timeout 60 …` into the duration and the command.
pub fn timed<T: AsRef<str>>(line: &[T]) -> Option<(&str, &[T])> {
    let (first, rest) = line.split_first()?;
    if name_of(first.as_ref()) != "timeout" {
        return None;
    }
    // An older form passes the duration as an option.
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
        let skipped = usize::from(WITH_VALUE.contains(&option.as_ref()));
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
    fn the_text_of_a_shell_is_found_behind_its_options() {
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
            let found = script_of(&line);
            let found = found.map(|s| (s.text, s.arguments.len(), s.ends_on_failure, s.fails_in_pipes));
            assert_eq!(found, expected, "{line:?}");
        }
    }

    #[test]
    fn a_script_may_be_in_a_file() {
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
            let found = file_of(&line).map(|script| (script.text, script.arguments.len(), script.ends_on_failure));
            assert_eq!(found, expected, "{line:?}");
        }
        let first =
            ["echo", "#!/bin/sh\n-e", "#!/usr/bin/env bash", "#!/bin/sh -eu\n", "#!/usr/bin/python3"].map(first_line);
        assert_eq!(first, [Some(false), Some(false), Some(false), Some(true), None]);
    }

    #[test]
    fn the_command_behind_others_is_found() {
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
            assert_eq!(inner(&words(line)).map(|rest| rest.join(" ")).as_deref(), expected, "{line}");
        }
        assert_eq!(timed(&words("timeout -k 5 60 nc -z")), Some(("60", ["nc", "-z"].as_slice())));
        assert_eq!(timed(&words("timeout -t 60 nc")), Some(("60", ["nc"].as_slice())));
    }
}
