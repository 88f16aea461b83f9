//! Static analysis of a command before it runs: which parts are not simulated, and whether it handles signals.

use std::collections::BTreeSet;

use super::builtins::Builtin;
use super::invocation::{file_of, first_line, inner, is_shell, script_of, timed};
use super::parser::parse;
use super::syntax::{List, Part, Piece, Pipeline, Target, What, Word};
use crate::runtime::tools::{self, name_of, waits};

/// The maximum nesting depth of shells.
const DEEPEST: usize = 8;

/// The result of analyzing a command.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Survey {
    /// The first part that is not simulated.
    pub unsimulated: Option<String>,
    /// Whether a command name is only known at run time, as in `exec "$@"`.
    pub is_open: bool,
    /// Whether the script has a `trap`. Without one, a shell running as PID 1 ignores SIGTERM.
    pub traps: bool,
}

/// Analyzes a command line. `is_described` returns whether the image has a predefined result for a command, and `read`
/// returns the content of a file if it is known.
pub fn survey(line: &[String], is_described: &dyn Fn(&str) -> bool, read: &dyn Fn(&str) -> Option<String>) -> Survey {
    let (found, functions, files) = (Survey::default(), BTreeSet::new(), BTreeSet::new());
    let mut surveyor = Surveyor { found, functions, files, is_described, read, depth: 0 };
    if !is_described(&line.join(" ")) {
        surveyor.line(line, &line.join(" "));
    }
    surveyor.found
}

struct Surveyor<'a> {
    found: Survey,
    functions: BTreeSet<String>,
    /// The script files already visited, because they may refer to each other.
    files: BTreeSet<String>,
    is_described: &'a dyn Fn(&str) -> bool,
    read: &'a dyn Fn(&str) -> Option<String>,
    depth: usize,
}

impl Surveyor<'_> {
    fn report(&mut self, text: &str) {
        self.found.unsimulated.get_or_insert_with(|| text.to_owned());
    }

    fn line(&mut self, words: &[String], text: &str) {
        let mut words = words;
        while let Some(command) = timed(words).map(|(_, command)| command).or_else(|| inner(words)) {
            words = command;
        }
        let Some(first) = words.first() else { return };
        if let Some(script) = script_of(words) {
            self.script(script.text);
        } else if let Some(wait) = waits::read(words) {
            self.script(&wait.command.join(" "));
        } else if name_of(first) == "trap" {
            self.found.traps = true;
        } else if Builtin::of(words).is_none()
            && !is_shell(words)
            && !self.functions.contains(first)
            && !tools::simulates(words)
            && !self.file(words)
        {
            self.report(text);
        }
    }

    /// Analyzes the script file that a command runs. Returns whether there is one.
    fn file(&mut self, words: &[String]) -> bool {
        let Some(script) = file_of(words) else { return false };
        if self.files.contains(script.text) {
            return true;
        }
        let Some(text) = (self.read)(script.text).filter(|text| first_line(text).is_some()) else { return false };
        self.files.insert(script.text.to_owned());
        self.script(&text);
        true
    }

    fn script(&mut self, text: &str) {
        self.depth = self.depth.saturating_add(1);
        match parse(text).filter(|_| self.depth <= DEEPEST) {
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
            self.command(&command.what, &pipeline.text);
        }
    }

    fn command(&mut self, what: &What, text: &str) {
        match what {
            What::Simple(simple) => {
                simple.assignments.iter().for_each(|(_, word)| self.word(word));
                simple.words.iter().for_each(|word| self.word(word));
                let is_open = simple.words.first().is_some_and(|word| word.as_text().is_none());
                self.found.is_open |= is_open;
                if !is_open {
                    let words = simple.words.iter().map(|word| word.as_text().unwrap_or_else(|| "$".to_owned()));
                    self.line(&words.collect::<Vec<_>>(), text);
                }
            }
            What::Group(list) | What::Subshell(list) => self.list(list),
            What::If { branches, otherwise } => {
                for (condition, body) in branches {
                    self.list(condition);
                    self.list(body);
                }
                self.list(otherwise);
            }
            What::Loop { condition, body, .. } => {
                self.list(condition);
                self.list(body);
            }
            What::For { items, body, .. } => {
                items.iter().for_each(|word| self.word(word));
                self.list(body);
            }
            What::Case { subject, arms } => {
                self.word(subject);
                arms.iter().for_each(|(_, body)| self.list(body));
            }
            What::Arithmetic(word) => self.word(word),
            What::Function(name, body) => {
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
                Piece::Variable(variable) => variable.change.iter().for_each(|(_, word)| self.word(word)),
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
    fn the_first_command_that_is_not_simulated_is_named() {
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
    fn a_trap_is_found_wherever_it_is() {
        assert!(surveyed("trap 'exit 0' TERM; sleep 60").traps);
        assert!(!surveyed("echo trap; sleep 60").traps);
        assert!(surveyed("exec /s/a.sh").traps);
    }

    #[test]
    fn deep_and_long_scripts_are_read_without_deep_calls() {
        let deep = "while true; do ".repeat(50_000) + "sleep 1" + &"; done".repeat(50_000);
        let shells = "sh -c ".repeat(50_000) + "a";
        for text in [deep, "exec ".repeat(200_000) + "sleep 1", shells, "$(".repeat(100_000), "\"${a:-".repeat(9_000)] {
            surveyed(&text);
        }
        let documents = "cat <<A <<A\n\nA\n".repeat(20_000);
        assert_eq!(surveyed(&documents).unsimulated, None);
    }
}
