//! Lines of text for a terminal: wrapped between words, and optionally in color.

use anstyle::{AnsiColor, Style};
use textwrap::core::display_width;
use textwrap::{Options, WordSplitter};

pub const PLAIN: Style = Style::new();
pub const BOLD: Style = PLAIN.bold();
pub const RED: Style = AnsiColor::Red.on_default();
pub const GREEN: Style = AnsiColor::Green.on_default();
pub const YELLOW: Style = AnsiColor::Yellow.on_default();
pub const CYAN: Style = AnsiColor::Cyan.on_default();

/// The prefix for a wrapped line that starts with `::`. Without it, a CI runner would take the line for a command such
/// as `::error::`.
const COMMAND_GUARD: &str = "| ";

/// The capabilities of the output device. The default suits a file or a CI log.
#[derive(Debug, Clone, Copy, Default)]
pub struct Terminal {
    /// The width at which sentences are wrapped; `None` to keep each on one line.
    pub columns: Option<usize>,
    /// Whether to use colors.
    pub has_color: bool,
}

/// A buffer that collects the lines of the output.
pub struct Page {
    terminal: Terminal,
    text: String,
}

impl Page {
    pub const fn new(terminal: Terminal) -> Self {
        Self { terminal, text: String::new() }
    }

    /// Returns `text` in `style`, if the terminal has colors.
    pub fn styled(&self, style: Style, text: &str) -> String {
        if self.terminal.has_color { format!("{style}{text}{style:#}") } else { text.to_owned() }
    }

    /// Whether a line needs no wrapping.
    pub fn fits(&self, line: &str) -> bool {
        self.terminal.columns.is_none_or(|columns| display_width(line) <= columns)
    }

    /// Adds a line that must stay as it is, such as a line of YAML.
    pub fn line(&mut self, line: &str) {
        self.text.extend([line.trim_end(), "\n"]);
    }

    /// Adds a sentence. Its continuation lines are indented by `indentation` spaces.
    pub fn sentence(&mut self, text: &str, indentation: usize) {
        self.sentence_after("", text, indentation);
    }

    /// Adds a sentence after `label`. The first word always stays on the label's line, however long the word is.
    pub fn sentence_after(&mut self, label: &str, text: &str, indentation: usize) {
        let Some(columns) = self.terminal.columns else { return self.line(&format!("{label}{text}")) };
        let spaces = " ".repeat(indentation);
        let options = Options::new(columns).break_words(false).word_splitter(WordSplitter::NoHyphenation);
        for line in textwrap::wrap(text, options.initial_indent(label).subsequent_indent(&spaces)) {
            match line.trim_start() {
                command if command.starts_with("::") => self.line(&format!("{spaces}{COMMAND_GUARD}{command}")),
                _ => self.line(&line),
            }
        }
    }

    pub fn finish(self) -> String {
        self.text
    }
}
