//! Static analysis of a command before it runs. It finds the parts that are not simulated, and whether the command
//! handles signals.

use std::collections::BTreeSet;

use super::builtins::Builtin;
use super::invocation::{inline_script, is_shell, parse_shebang, parse_timeout, script_file, unwrap_command};
use super::parser::parse;
use super::syntax::{CommandKind, List, Part, Piece, Pipeline, Target, Word};
use crate::tools::{self, base_name, waits};

/// The maximum nesting depth of shells.
const MAX_DEPTH: usize = 8;

/// The result of analyzing a command.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Survey {
    /// The first part that is not simulated.
    pub unsimulated: Option<String>,
    /// Whether a command name is only known at run time, as in `exec "$@"`.
    pub is_dynamic: bool,
    /// Whether the script has a `trap`. Without a `trap`, a shell running as PID 1 ignores SIGTERM.
    pub traps: bool,
}

/// Analyzes a command line. `is_described` returns whether the image has a predefined result for a command, and `read`
/// returns the content of a file if it is known.
pub fn survey(line: &[String], is_described: &dyn Fn(&str) -> bool, read: &dyn Fn(&str) -> Option<String>) -> Survey {
    let found = Survey::default();
    let functions = BTreeSet::new();
    let files = BTreeSet::new();
    let mut surveyor = Surveyor { found, functions, files, is_described, read, depth: 0 };
    if !is_described(&line.join(" ")) {
        surveyor.line(line, &line.join(" "));
    }
    surveyor.found
}

struct Surveyor<'a> {
    found: Survey,
    functions: BTreeSet<String>,
    /// The script files that were already visited. This prevents endless recursion when they refer to each other.
    files: BTreeSet<String>,
    is_described: &'a dyn Fn(&str) -> bool,
    read: &'a dyn Fn(&str) -> Option<String>,
    depth: usize,
}

impl Surveyor<'_> {
    fn report(&mut self, text: &str) {
        self.found.unsimulated.get_or_insert_with(|| text.to_owned());
    }

    fn line(&mut self, argv: &[String], text: &str) {
        let mut argv = argv;
        while let Some(command) = parse_timeout(argv).map(|(_, command)| command).or_else(|| unwrap_command(argv)) {
            argv = command;
        }
        let Some(first) = argv.first() else { return };
        if let Some(script) = inline_script(argv) {
            self.script(script.text);
        } else if let Some(wait) = waits::parse_wait(argv) {
            self.script(&wait.command.join(" "));
        } else if base_name(first) == "trap" {
            self.found.traps = true;
        } else if Builtin::from_argv(argv).is_none()
            && !is_shell(argv)
            && !self.functions.contains(first)
            && !tools::simulates(argv)
            && !self.file(argv)
        {
            self.report(text);
        }
    }

    /// Analyzes the script file that a command runs. Returns whether the command runs a shell script whose content is
    /// known.
    fn file(&mut self, argv: &[String]) -> bool {
        let Some(script) = script_file(argv) else { return false };
        if self.files.contains(script.text) {
            return true;
        }
        let Some(text) = (self.read)(script.text).filter(|text| parse_shebang(text).is_some()) else { return false };
        self.files.insert(script.text.to_owned());
        self.script(&text);
        true
    }

    fn script(&mut self, text: &str) {
        self.depth = self.depth.saturating_add(1);
        match parse(text).filter(|_| self.depth <= MAX_DEPTH) {
            Some(list) => self.list(&list),
            None => self.report(text),
        }
        self.depth = self.depth.saturating_sub(1);
    }

    fn list(&mut self, list: &List) {
        for item in &list.items {
            self.pipeline(&item.first);
            item.then.iter().for_each(|(_, pipeline)| self.pipeline(pipeline));
        }
    }

    fn pipeline(&mut self, pipeline: &Pipeline) {
        if !pipeline.text.is_empty() && (self.is_described)(&pipeline.text) {
            return;
        }
        for command in &pipeline.commands {
            for redirect in &command.redirects {
                if let Target::File(word, _) | Target::Text(word) = &redirect.target {
                    self.word(word);
                }
            }
            self.command(&command.kind, &pipeline.text);
        }
    }

    fn command(&mut self, kind: &CommandKind, text: &str) {
        match kind {
            CommandKind::Simple(simple) => {
                simple.assignments.iter().for_each(|(_, word)| self.word(word));
                simple.words.iter().for_each(|word| self.word(word));
                let is_dynamic = simple.words.first().is_some_and(|word| word.as_text().is_none());
                self.found.is_dynamic |= is_dynamic;
                if !is_dynamic {
                    let argv = simple.words.iter().map(|word| word.as_text().unwrap_or_else(|| "$".to_owned()));
                    self.line(&argv.collect::<Vec<_>>(), text);
                }
            }
            CommandKind::Group(list) | CommandKind::Subshell(list) => self.list(list),
            CommandKind::If { branches, otherwise } => {
                for (condition, body) in branches {
                    self.list(condition);
                    self.list(body);
                }
                self.list(otherwise);
            }
            CommandKind::Loop { condition, body, .. } => {
                self.list(condition);
                self.list(body);
            }
            CommandKind::For { items, body, .. } => {
                items.iter().for_each(|word| self.word(word));
                self.list(body);
            }
            CommandKind::Case { subject, arms } => {
                self.word(subject);
                arms.iter().for_each(|(_, body)| self.list(body));
            }
            CommandKind::Arithmetic(word) => self.word(word),
            CommandKind::Function(name, body) => {
                self.functions.insert(name.clone());
                self.list(body);
            }
        }
    }

    fn word(&mut self, word: &Word) {
        for Part { piece, .. } in &word.parts {
            match piece {
                Piece::Output(list) => self.list(list),
                Piece::Arithmetic(word) => self.word(word),
                Piece::Variable(variable) => variable.modifier.iter().for_each(|(_, word)| self.word(word)),
                Piece::Text(_) => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn surveyed(text: &str) -> Survey {
        let read =
            |path: &str| (path == "/s/a.sh").then(|| "#!/bin/sh\ntrap : TERM\n. /s/a.sh; exec node a.js".to_owned());
        survey(&["sh", "-c", text].map(str::to_owned), &|command| command == "npm test", &read)
    }

    #[test]
    fn survey_reports_first_unsimulated_command() {
        for (text, expected) in [
            ("npm start", Some("npm start")),
            ("echo a && exec node 'app.js'", Some("exec node app.js")),
            ("until nc -z db 1; do sleep 1; done", None),
            ("until nc -z db 1; do sleep 1; done; flyway  migrate", Some("flyway migrate")),
            ("x=$(kubectl get pods | wc -l)", Some("kubectl get pods | wc -l")),
            ("wait() { nc -z $1 1; }; wait db", None),
            ("timeout 60 sh -c 'alembic upgrade head'", Some("alembic upgrade head")),
            ("./wait-for-it.sh db:5432 -- rails s", Some("rails s")),
            ("npm test", None),
            ("[ -f /data/x ] || exit 1", None),
            ("echo 'a", Some("echo 'a")),
            ("sh /s/a.sh", Some("exec node a.js")),
            ("/s/b.sh 1", Some("/s/b.sh 1")),
        ] {
            assert_eq!(surveyed(text).unsimulated.as_deref(), expected, "{text}");
        }
    }

    #[test]
    fn survey_finds_trap_in_nested_scripts() {
        assert!(surveyed("trap 'exit 0' TERM; sleep 60").traps);
        assert!(!surveyed("echo trap; sleep 60").traps);
        assert!(surveyed("exec /s/a.sh").traps);
    }

    #[test]
    fn deep_and_long_scripts_do_not_overflow_stack() {
        let deep = "while true; do ".repeat(50_000) + "sleep 1" + &"; done".repeat(50_000);
        let shells = "sh -c ".repeat(50_000) + "a";
        for text in [deep, "exec ".repeat(200_000) + "sleep 1", shells, "$(".repeat(100_000), "\"${a:-".repeat(9_000)] {
            surveyed(&text);
        }
        let documents = "cat <<A <<A\n\nA\n".repeat(20_000);
        assert_eq!(surveyed(&documents).unsimulated, None);
    }
}
