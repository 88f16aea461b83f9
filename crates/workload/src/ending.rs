//! How a shell script ends. That decides whether the shell or a program receives the stop signal.

use squall_sim_shell::shell::parse;
use squall_sim_shell::shell::syntax::{CommandKind, List, Pipeline};

use crate::script::{Command, Script};

/// How many places are tried as the start of the last statement.
const MAX_STARTS: usize = 32;

/// A script and its last statement.
pub struct Ending {
    /// The commands. A variable appears in their words as `$NAME`.
    pub script: Script,
    pub last: Last,
    /// The last statement as it is written, if `exec` can be put before it.
    pub source: Option<String>,
    /// Whether the script has only one statement.
    pub is_alone: bool,
    /// Whether the last statement follows `&` on the same line.
    pub follows_background: bool,
}

/// The last statement of a script.
pub enum Last {
    /// `exec` with these words.
    Exec(Vec<String>),
    /// A simple command.
    Simple(Command),
    /// A pipeline, a loop or `wait`, during which every shell keeps running.
    NeedsShell,
    Other,
}

impl Ending {
    /// Returns `None` if the script is empty, or if its syntax is not supported and it does not end with `exec`.
    pub fn read(text: &str) -> Option<Self> {
        if let Some(list) = parse(text) {
            return Self::of(&list, text);
        }
        let line = text.trim_end().lines().next_back()?;
        let mut ending = Self::of(&parse(line)?, line).filter(|it| matches!(it.last, Last::Exec(_)))?;
        ending.script.is_partial = true;
        Some(ending)
    }

    /// Counts the uses of `exec` with a command. `exec 2>&1` only redirects.
    pub fn replacements(&self) -> usize {
        self.script.commands.iter().filter(|it| it.name() == "exec" && it.words.len() > 1).count()
    }

    fn of(list: &List, text: &str) -> Option<Self> {
        let line = ["sh", "-c", text].map(str::to_owned);
        let script = Script::read_with(&line, &|_| None, &|name| Some(format!("${name}")));
        let item = list.items.last()?;
        let pipeline = item.then.last().map_or(&item.first, |(_, pipeline)| pipeline);
        let mut written = None;
        let last = match &pipeline.commands.last()?.kind {
            _ if item.in_background => Last::Other,
            _ if pipeline.commands.len() > 1 => Last::NeedsShell,
            CommandKind::Loop { .. } | CommandKind::For { .. } => Last::NeedsShell,
            CommandKind::Simple(simple) if !simple.words.is_empty() && !pipeline.is_negated => {
                let command = script.statements().next_back()?;
                match command.name() {
                    "exec" => Last::Exec(command.words[1..].to_vec()),
                    "wait" => Last::NeedsShell,
                    "exit" => Last::Other,
                    _ => {
                        written = locate(pipeline, text).filter(|_| simple.assignments.is_empty());
                        Last::Simple(command.clone())
                    }
                }
            }
            _ => Last::Other,
        };
        Some(Self {
            is_alone: list.items.len() == 1 && item.then.is_empty(),
            follows_background: item.then.is_empty() && written.as_ref().is_some_and(|[it, _]| it.ends_with('&')),
            source: written.map(|[_, source]| source),
            script,
            last,
        })
    }
}

/// Splits the last line of a script before `pipeline`. The parser keeps no positions, so this looks for the shortest end
/// of the line that parses to the same commands.
fn locate(pipeline: &Pipeline, text: &str) -> Option<[String; 2]> {
    let joined = text.replace("\\\n", " ");
    let line = joined.lines().map(str::trim).rfind(|line| !line.is_empty() && !line.starts_with('#'))?;
    let starts = line.rmatch_indices([';', '&', '|']).map(|(index, _)| index + 1).chain([0]);
    starts.take(MAX_STARTS).find_map(|start| {
        let source = line[start..].trim_end_matches(';').trim();
        (parse(source)?.items.first()?.first.commands == pipeline.commands)
            .then(|| [&line[..start], source].map(str::to_owned))
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn last_statement_keeps_its_quotes() {
        for (text, expected) in [
            ("cd / && nginx -g 'daemon off;'", Some("nginx -g 'daemon off;'")),
            ("set -e\n\"$@\" 2>&1;\n# end\n", Some("\"$@\" 2>&1")),
            ("web $(a; b)", Some("web $(a; b)")),
            ("A=b web", None),
            ("web &", None),
            ("web|tee", None),
            ("read a < <(b)\nexec web", None),
        ] {
            assert_eq!(super::Ending::read(text).unwrap().source.as_deref(), expected, "{text}");
        }
    }
}
