//! The syntax tree of a script.

use std::sync::Arc;

use crate::files::WriteMode;

/// Commands that run one after the other.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct List {
    /// The commands in order.
    pub items: Vec<Item>,
}

/// An AND-OR list: pipelines joined by `&&` and `||`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Item {
    /// The first pipeline.
    pub first: Pipeline,
    /// The remaining pipelines, each with the operator before it.
    pub then: Vec<(Connector, Pipeline)>,
    /// Whether the list runs in the background (`&`).
    pub in_background: bool,
}

/// The operator between two pipelines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Connector {
    /// `&&`: run if the previous pipeline succeeded.
    And,
    /// `||`: run if the previous pipeline failed.
    Or,
}

/// Commands joined by `|`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pipeline {
    /// Whether the pipeline is negated with `!`.
    pub is_negated: bool,
    /// The commands.
    pub commands: Vec<Command>,
    /// The normalized source text, or empty if the pipeline contains a compound command.
    pub text: String,
}

/// A command and its redirections.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Command {
    /// The command.
    pub kind: CommandKind,
    /// The redirections, in the order in which they apply.
    pub redirects: Vec<Redirect>,
}

/// The kind of a command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CommandKind {
    /// A program with its arguments.
    Simple(Simple),
    /// `{ …; }`
    Group(List),
    /// `(…)`
    Subshell(List),
    /// `if …; then …; elif …; then …; else …; fi`
    If {
        /// Each condition with its commands.
        branches: Vec<(List, List)>,
        /// The commands after `else`.
        otherwise: List,
    },
    /// `while …; do …; done`, `until …; do …; done`
    Loop {
        /// The outcome of the condition that ends the loop.
        until: Until,
        /// The condition.
        condition: List,
        /// The commands that are repeated.
        body: List,
    },
    /// `for name in …; do …; done`
    For {
        /// The variable.
        name: String,
        /// The values to iterate over.
        items: Vec<Word>,
        /// The commands that are repeated.
        body: List,
    },
    /// `case … in …) …;; esac`
    Case {
        /// The word that is compared.
        subject: Word,
        /// Patterns with their commands.
        arms: Vec<(Vec<Word>, List)>,
    },
    /// `((…))`
    Arithmetic(Word),
    /// `name() { …; }`
    Function(String, Arc<List>),
}

/// A program with its arguments.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Simple {
    /// The variable assignments. They apply to the program, or to the shell if there is no program.
    pub assignments: Vec<(String, Word)>,
    /// The program and its arguments.
    pub words: Vec<Word>,
}

/// The outcome of a condition that ends a loop.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Until {
    /// The loop ends when the condition succeeds (`until`).
    Success,
    /// The loop ends when the condition fails (`while`).
    Failure,
}

/// A redirection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Redirect {
    /// The stream that is redirected.
    pub channel: Channel,
    /// The destination or source.
    pub target: Target,
}

/// A stream of a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Channel {
    /// Standard input.
    Input,
    /// Standard output.
    Output,
    /// Standard error.
    Errors,
    /// Standard output and standard error.
    Both,
    /// Any other file descriptor.
    Other,
}

/// The target of a redirection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Target {
    /// A file, and how it is opened for writing.
    File(Word, WriteMode),
    /// A here-document or here-string.
    Text(Word),
    /// Another stream.
    Channel(Channel),
}

/// A word, which consists of parts that each expand to a string.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Word {
    /// The parts.
    pub parts: Vec<Part>,
}

/// A part of a word.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Part {
    /// The content of the part.
    pub piece: Piece,
    /// Whether the part is quoted, which prevents field splitting.
    pub is_quoted: bool,
}

/// The content of a word part.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Piece {
    /// Literal text.
    Text(String),
    /// `$name`, `${name}`
    Variable(Variable),
    /// `$(…)`
    Output(List),
    /// `$((…))`
    Arithmetic(Word),
}

/// A variable in a word.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Variable {
    /// The name, without the `$`.
    pub name: String,
    /// Whether the expansion is the length, as in `${#name}`.
    pub is_length: bool,
    /// The modifier and its operand, as in `${name:-default}`.
    pub modifier: Option<(Modifier, Word)>,
}

/// A parameter expansion modifier.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Modifier {
    /// `:-`: use the operand if the variable is empty.
    Default,
    /// `:=`: assign and use the operand if the variable is empty.
    Assign,
    /// `:+`: use the operand if the variable is not empty.
    Alternative,
    /// `:?`: fail if the variable is empty.
    Require,
    /// `#`: remove the shortest matching prefix.
    TrimPrefix,
    /// `##`: remove the longest matching prefix.
    TrimLongestPrefix,
    /// `%`: remove the shortest matching suffix.
    TrimSuffix,
    /// `%%`: remove the longest matching suffix.
    TrimLongestSuffix,
    /// A modifier that is not simulated.
    Other,
}

impl Word {
    /// Creates a literal word.
    pub fn literal(text: &str) -> Self {
        Self { parts: vec![Part { piece: Piece::Text(text.to_owned()), is_quoted: true }] }
    }

    /// Appends literal text.
    pub fn push(&mut self, text: &str, is_quoted: bool) {
        match self.parts.last_mut() {
            Some(Part { piece: Piece::Text(before), is_quoted: same }) if *same == is_quoted => before.push_str(text),
            _ => self.parts.push(Part { piece: Piece::Text(text.to_owned()), is_quoted }),
        }
    }

    /// Returns the text of the word if it contains no expansions.
    pub fn as_text(&self) -> Option<String> {
        let texts = self.parts.iter().map(|part| match &part.piece {
            Piece::Text(text) => Some(text.as_str()),
            Piece::Variable(_) | Piece::Output(_) | Piece::Arithmetic(_) => None,
        });
        texts.collect()
    }
}
