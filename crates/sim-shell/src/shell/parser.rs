//! The parser for lists, pipelines and compound commands. `lexer` reads the words.
//!
//! Each character is read once and nesting is bounded, so parsing takes linear time for any script.
//! `docs/decisions/index.md` explains why no library is used.

use std::sync::Arc;

use super::lexer::{Lexer, WordContext, normalize};
use super::syntax::{
    Channel, Command, CommandKind, Connector, Item, List, Pipeline, Redirect, Simple, Target, Until, Word,
};
use crate::files::WriteMode;

/// The reserved words that can only continue or end a compound command.
const RESERVED: [&str; 9] = ["then", "elif", "else", "fi", "do", "done", "esac", "in", "}"];

/// The redirection operators, longest first.
const REDIRECTS: [&str; 12] = ["<<<", "<<-", "<<", "<>", "<&", "<", "&>>", "&>", ">>", ">&", ">|", ">"];

/// Parses a script. Returns `None` on a syntax error or if the script is nested too deeply.
pub fn parse(text: &str) -> Option<List> {
    let mut lexer = Lexer::new(text);
    let list = lexer.list(&[])?;
    lexer.is_at_end().then_some(list)
}

impl Lexer<'_> {
    /// Reads commands up to one of the words in `ends`, or up to a closing parenthesis.
    pub fn list(&mut self, ends: &[&str]) -> Option<List> {
        self.enter()?;
        let mut list = List::default();
        loop {
            self.skip_separators();
            let is_done = self.is_at_end() || self.starts_with(")") || self.starts_with(";;");
            if is_done || ends.iter().any(|end| self.is_at_word(end)) {
                break;
            }
            if RESERVED.iter().any(|word| self.is_at_word(word)) {
                return None;
            }
            list.items.push(self.item()?);
        }
        self.leave();
        Some(list)
    }

    fn item(&mut self) -> Option<Item> {
        let first = self.pipeline()?;
        let mut then = Vec::new();
        loop {
            self.skip_blanks();
            let connector = if self.take("&&") {
                Connector::And
            } else if self.take("||") {
                Connector::Or
            } else {
                break;
            };
            self.skip_lines();
            then.push((connector, self.pipeline()?));
        }
        Some(Item { first, then, in_background: self.take("&") })
    }

    fn pipeline(&mut self) -> Option<Pipeline> {
        self.skip_blanks();
        let mut is_negated = false;
        while self.take_word("!") {
            is_negated = !is_negated;
            self.skip_blanks();
        }
        let start = self.position();
        let mut commands = vec![self.command()?];
        let mut end = self.position();
        loop {
            self.skip_blanks();
            if self.starts_with("||") || !self.take("|") {
                break;
            }
            self.take("&");
            self.skip_lines();
            commands.push(self.command()?);
            end = self.position();
        }
        let is_simple = commands.iter().all(|command| matches!(command.kind, CommandKind::Simple(_)));
        let text = if is_simple { normalize(self.between(start, end)) } else { String::new() };
        Some(Pipeline { is_negated, commands, text })
    }

    fn command(&mut self) -> Option<Command> {
        self.skip_blanks();
        let Some(kind) = self.compound()? else { return self.simple() };
        let mut redirects = Vec::new();
        self.skip_blanks();
        while let Some(redirect) = self.redirect()? {
            redirects.push(redirect);
            self.skip_blanks();
        }
        Some(Command { kind, redirects })
    }

    /// Reads a compound command. Returns `Some(None)` if no compound command follows, and `None` on a syntax error.
    fn compound(&mut self) -> Option<Option<CommandKind>> {
        let kind = if self.take("((") {
            CommandKind::Arithmetic(self.word(WordContext::Arithmetic)?)
        } else if self.take("(") {
            let list = self.list(&[])?;
            self.expect(")")?;
            CommandKind::Subshell(list)
        } else if self.take_word("{") {
            CommandKind::Group(self.list_before("}")?)
        } else if self.take_word("if") {
            self.conditional()?
        } else if self.take_word("while") {
            self.while_loop(Until::Failure)?
        } else if self.take_word("until") {
            self.while_loop(Until::Success)?
        } else if self.take_word("for") {
            self.for_loop()?
        } else if self.take_word("case") {
            self.case()?
        } else if self.take_word("function") {
            self.skip_blanks();
            let name = self.word(WordContext::Command)?.as_text()?;
            self.function(name)?
        } else {
            return Some(None);
        };
        Some(Some(kind))
    }

    /// Reads commands up to and including the word `end`.
    fn list_before(&mut self, end: &str) -> Option<List> {
        let list = self.list(&[end])?;
        self.take_word(end).then_some(list)
    }

    fn conditional(&mut self) -> Option<CommandKind> {
        let mut branches = Vec::new();
        loop {
            let condition = self.list_before("then")?;
            branches.push((condition, self.list(&["elif", "else", "fi"])?));
            if !self.take_word("elif") {
                break;
            }
        }
        if self.take_word("fi") {
            return Some(CommandKind::If { branches, otherwise: List::default() });
        }
        self.take_word("else").then_some(())?;
        Some(CommandKind::If { branches, otherwise: self.list_before("fi")? })
    }

    fn while_loop(&mut self, until: Until) -> Option<CommandKind> {
        let condition = self.list_before("do")?;
        Some(CommandKind::Loop { until, condition, body: self.list_before("done")? })
    }

    fn for_loop(&mut self) -> Option<CommandKind> {
        self.skip_blanks();
        if self.take("((") {
            return self.arithmetic_for_loop();
        }
        let name = self.name()?;
        let mut items = Vec::new();
        self.skip_lines();
        if self.take_word("in") {
            self.skip_blanks();
            while !self.ends_command() {
                items.push(self.word(WordContext::Command)?);
                self.skip_blanks();
            }
        } else {
            items.push(self.arguments());
        }
        self.skip_separators();
        self.take_word("do").then_some(())?;
        Some(CommandKind::For { name, items, body: self.list_before("done")? })
    }

    /// Reads `for ((i = 0; i < 9; i++)); do …; done` and returns the equivalent `while` loop.
    fn arithmetic_for_loop(&mut self) -> Option<CommandKind> {
        let head = self.until("))")?;
        // An empty condition is always true.
        let step = |text: &str| {
            single_item(CommandKind::Arithmetic(Word::literal(if text.trim().is_empty() { "1" } else { text })))
        };
        let mut parts = head.split(';').map(step);
        let first = parts.next()?;
        let condition = parts.next()?;
        let next = parts.next()?;
        self.skip_separators();
        self.take_word("do").then_some(())?;
        let mut body = self.list_before("done")?;
        body.items.push(next);
        let loop_command =
            CommandKind::Loop { until: Until::Failure, condition: List { items: vec![condition] }, body };
        Some(CommandKind::Group(List { items: vec![first, single_item(loop_command)] }))
    }

    fn case(&mut self) -> Option<CommandKind> {
        self.skip_blanks();
        let subject = self.word(WordContext::Command)?;
        self.skip_lines();
        self.take_word("in").then_some(())?;
        let mut arms = Vec::new();
        loop {
            self.skip_lines();
            if self.take_word("esac") {
                return Some(CommandKind::Case { subject, arms });
            }
            self.take("(");
            let mut patterns = Vec::new();
            loop {
                self.skip_blanks();
                patterns.push(self.word(WordContext::Command)?);
                self.skip_blanks();
                if !self.take("|") {
                    break;
                }
            }
            self.expect(")")?;
            arms.push((patterns, self.list(&["esac"])?));
            self.take(";;");
        }
    }

    /// Reads the rest of a function after its name.
    fn function(&mut self, name: String) -> Option<CommandKind> {
        self.skip_blanks();
        if self.take("(") {
            self.skip_blanks();
            self.expect(")")?;
        }
        self.skip_lines();
        self.enter()?;
        let body = self.command()?;
        self.leave();
        Some(CommandKind::Function(name, Arc::new(List { items: vec![command_item(body)] })))
    }

    fn simple(&mut self) -> Option<Command> {
        let mut simple = Simple::default();
        let mut redirects = Vec::new();
        loop {
            self.skip_blanks();
            if let Some(redirect) = self.redirect()? {
                redirects.push(redirect);
                continue;
            }
            if self.ends_command() {
                break;
            }
            if simple.words.is_empty()
                && let Some(name) = self.assigned()
            {
                let value = if self.take("(") { self.array()? } else { self.word(WordContext::Command)? };
                simple.assignments.push((name, value));
                continue;
            }
            let word = self.word(WordContext::Command)?;
            self.skip_blanks();
            if simple.words.is_empty() && self.starts_with("(") {
                let kind = self.function(word.as_text()?)?;
                return Some(Command { kind, redirects });
            }
            let is_test = simple.words.is_empty() && word.as_text().is_some_and(|text| text == "[[");
            simple.words.push(word);
            while is_test && !self.take_word("]]") {
                self.skip_lines();
                simple.words.push(self.word(WordContext::Test)?);
                self.skip_lines();
            }
        }
        let is_empty = simple.words.is_empty() && simple.assignments.is_empty() && redirects.is_empty();
        (!is_empty).then_some(Command { kind: CommandKind::Simple(simple), redirects })
    }

    /// Reads the values of `name=(…)` as one string.
    fn array(&mut self) -> Option<Word> {
        let mut all = Word::default();
        loop {
            self.skip_lines();
            if self.take(")") {
                return Some(all);
            }
            all.parts.extend(self.word(WordContext::Command)?.parts);
            all.push(" ", true);
        }
    }

    /// Reads a redirection. Returns `Some(None)` if no redirection follows, and `None` on a syntax error.
    fn redirect(&mut self) -> Option<Option<Redirect>> {
        let number = self.descriptor();
        let Some(operator) = REDIRECTS.into_iter().find(|operator| self.take(operator)) else { return Some(None) };
        let channel = match (number, operator.chars().next()) {
            (_, Some('&')) => Channel::Both,
            (Some(0), _) | (None, Some('<')) => Channel::Input,
            (Some(1) | None, _) => Channel::Output,
            (Some(2), _) => Channel::Errors,
            (Some(_), _) => Channel::Other,
        };
        self.skip_blanks();
        let word = self.word(WordContext::Command)?;
        let target = match operator {
            "<<<" => Target::Text(word),
            "<<" | "<<-" => Target::Text(self.document(&word)?),
            "<&" | ">&" => match word.as_text().as_deref() {
                Some("1") => Target::Channel(Channel::Output),
                Some("2") => Target::Channel(Channel::Errors),
                _ => Target::Channel(Channel::Other),
            },
            ">>" | "&>>" => Target::File(word, WriteMode::Append),
            _ => Target::File(word, WriteMode::Replace),
        };
        Some(Some(Redirect { channel, target }))
    }
}

fn single_item(kind: CommandKind) -> Item {
    command_item(Command { kind, redirects: Vec::new() })
}

fn command_item(command: Command) -> Item {
    let first = Pipeline { is_negated: false, commands: vec![command], text: String::new() };
    Item { first, then: Vec::new(), in_background: false }
}
