//! Runs the commands in a Markdown page and compares their output with the output that the page shows.

use crate::transcript::{Shell, masked};

/// The code fence whose commands are run. Commands in other fences are ignored.
const FENCE: &str = "```console";

/// A Markdown page, split into prose and commands.
#[derive(Debug)]
pub struct Page {
    segments: Vec<Segment>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Segment {
    /// Prose, including the code fence lines.
    Text(String),
    /// A command and its output.
    Command { command: String, output: String },
}

impl Segment {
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
        let mut segments = Vec::new();
        let mut in_fence = false;
        for line in text.lines() {
            match (in_fence, line.strip_prefix("$ "), segments.last_mut()) {
                (true, Some(command), _) => {
                    segments.push(Segment::Command { command: command.to_owned(), output: String::new() });
                }
                (true, None, Some(Segment::Command { output, .. })) if line != "```" => {
                    output.push_str(&format!("{line}\n"));
                }
                (_, _, Some(Segment::Text(prose))) => prose.push_str(&format!("{line}\n")),
                _ => segments.push(Segment::Text(format!("{line}\n"))),
            }
            in_fence = line == FENCE || (in_fence && line != "```");
        }
        Self { segments }
    }

    /// Returns the page's commands.
    #[must_use]
    pub fn commands(&self) -> Vec<&str> {
        self.segments.iter().filter_map(Segment::command).map(|(command, _)| command).collect()
    }

    /// Returns the outputs of the commands.
    #[must_use]
    pub fn outputs(&self) -> Vec<&str> {
        self.segments.iter().filter_map(Segment::command).map(|(_, output)| output).collect()
    }

    /// Runs the commands and returns the page with their current output.
    pub async fn run(&self, shell: &Shell) -> anyhow::Result<Self> {
        let mut segments = Vec::new();
        for segment in &self.segments {
            segments.push(match segment {
                Segment::Text(_) => segment.clone(),
                Segment::Command { command, .. } => {
                    // Interleave stdout and stderr, as a terminal does.
                    let printed = shell.run(&format!("{{ {command}\n}} 2>&1")).await?.stdout;
                    Segment::Command { command: command.clone(), output: dedup_progress_lines(&printed) }
                }
            });
        }
        Ok(Self { segments })
    }

    /// Returns the page's text.
    #[must_use]
    pub fn text(&self) -> String {
        let text = |segment: &Segment| match segment {
            Segment::Text(text) => text.clone(),
            Segment::Command { command, output } => format!("$ {command}\n{output}"),
        };
        self.segments.iter().map(text).collect()
    }

    /// Returns the text to compare: variable parts are masked and rollout progress lines are removed.
    pub fn normalized(&self) -> anyhow::Result<String> {
        let text = masked(&self.text())?;
        Ok(text
            .lines()
            .filter(|line| !line.starts_with("Waiting for deployment "))
            .map(|line| format!("{line}\n"))
            .collect())
    }
}

/// Collapses repeated rollout progress lines into one, and ends every line with a newline.
fn dedup_progress_lines(output: &str) -> String {
    let mut lines: Vec<&str> = output.lines().collect();
    lines.dedup_by(|line, before| line == before && line.starts_with("Waiting for deployment "));
    lines.into_iter().map(|line| format!("{line}\n")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_console_fences_contain_commands() {
        let text = "prose\n```sh\n$ not run\n```\n```console\n$ a\nout\n$ b\n```\nend\n";
        let page = Page::parse(text);
        assert_eq!((page.commands(), page.text()), (vec!["a", "b"], text.to_owned()));
    }
}
