//! Runs the commands in a Markdown page and compares their output with the output that the page shows.

use crate::transcript::{Shell, masked};

/// The code fence whose commands are run. Commands in other fences are ignored.
const FENCE: &str = "```console";

/// A Markdown page, split into prose and commands.
#[derive(Debug)]
pub struct Page {
    pieces: Vec<Piece>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Piece {
    /// Prose, including the code fence lines.
    Text(String),
    /// A command and its output.
    Command { command: String, output: String },
}

impl Piece {
    fn command(&self) -> Option<(&str, &str)> {
        match self {
            Self::Command { command, output } => Some((command, output)),
            Self::Text(_) => None,
        }
    }
}

impl Page {
    /// Parses a page.
    #[must_use]
    pub fn parse(text: &str) -> Self {
        let mut pieces = Vec::new();
        let mut within = false;
        for line in text.lines() {
            match (within, line.strip_prefix("$ "), pieces.last_mut()) {
                (true, Some(command), _) => {
                    pieces.push(Piece::Command { command: command.to_owned(), output: String::new() });
                }
                (true, None, Some(Piece::Command { output, .. })) if line != "```" => {
                    output.push_str(&format!("{line}\n"));
                }
                (_, _, Some(Piece::Text(prose))) => prose.push_str(&format!("{line}\n")),
                _ => pieces.push(Piece::Text(format!("{line}\n"))),
            }
            within = line == FENCE || (within && line != "```");
        }
        Self { pieces }
    }

    /// Returns the page's commands.
    #[must_use]
    pub fn commands(&self) -> Vec<&str> {
        self.pieces.iter().filter_map(Piece::command).map(|(command, _)| command).collect()
    }

    /// Returns the outputs of the commands.
    #[must_use]
    pub fn outputs(&self) -> Vec<&str> {
        self.pieces.iter().filter_map(Piece::command).map(|(_, output)| output).collect()
    }

    /// Runs the commands and returns the page with their current output.
    pub async fn play(&self, shell: &Shell) -> anyhow::Result<Self> {
        let mut pieces = Vec::new();
        for piece in &self.pieces {
            pieces.push(match piece {
                Piece::Text(_) => piece.clone(),
                Piece::Command { command, .. } => {
                    // Interleave stdout and stderr, as a terminal does.
                    let printed = shell.run(&format!("{{ {command}\n}} 2>&1")).await?.stdout;
                    Piece::Command { command: command.clone(), output: without_repeats(&printed) }
                }
            });
        }
        Ok(Self { pieces })
    }

    /// Returns the page's text.
    #[must_use]
    pub fn text(&self) -> String {
        let text = |piece: &Piece| match piece {
            Piece::Text(text) => text.clone(),
            Piece::Command { command, output } => format!("$ {command}\n{output}"),
        };
        self.pieces.iter().map(text).collect()
    }

    /// Returns the text to compare: variable parts are masked and rollout progress lines are removed.
    pub fn compared(&self) -> anyhow::Result<String> {
        let text = masked(&self.text())?;
        Ok(text
            .lines()
            .filter(|line| !line.starts_with("Waiting for deployment "))
            .map(|line| format!("{line}\n"))
            .collect())
    }
}

/// Collapses repeated rollout progress lines into one, and ends every line with a newline.
fn without_repeats(output: &str) -> String {
    let mut lines: Vec<&str> = output.lines().collect();
    lines.dedup_by(|line, before| line == before && line.starts_with("Waiting for deployment "));
    lines.into_iter().map(|line| format!("{line}\n")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_are_those_in_the_right_fences() {
        let text = "prose\n```sh\n$ not run\n```\n```console\n$ a\nout\n$ b\n```\nend\n";
        let page = Page::parse(text);
        assert_eq!((page.commands(), page.text()), (vec!["a", "b"], text.to_owned()));
    }
}
