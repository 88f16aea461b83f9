//! The lexer for shell words: quotes, variables, substitutions and here-documents.

use super::syntax::{Modifier, Part, Piece, Variable, Word};
use crate::variables::{REMATCH, rematch_name};

/// The maximum nesting depth of commands and words. A real shell has no limit, but real scripts reach only about a
/// tenth of this depth.
const MAX_DEPTH: usize = 48;

/// The characters that may have a special meaning.
const SPECIAL: &[u8] = b" \t\r\n;&|()<>'\"\\$`}";

/// The context of a word, which determines where it ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WordContext {
    /// A command.
    Command,
    /// `[[ … ]]`
    Test,
    /// Double quotes.
    Quotes,
    /// `${name:-…}`
    Braces,
    /// `$((…))`
    Arithmetic,
    /// A here-document.
    Document,
}

/// A script and the current position in it.
pub struct Lexer<'a> {
    text: &'a str,
    offset: usize,
    depth: usize,
    /// If the current line has here-documents, the position after the last of them. Reading continues there when the
    /// line ends.
    next_line: Option<usize>,
}

impl<'a> Lexer<'a> {
    /// Creates a lexer at the start of `text`.
    pub const fn new(text: &'a str) -> Self {
        Self { text, offset: 0, depth: 0, next_line: None }
    }

    /// Enters a nesting level. Returns `None` if the depth limit is exceeded.
    pub fn enter(&mut self) -> Option<()> {
        self.depth = self.depth.saturating_add(1);
        (self.depth <= MAX_DEPTH).then_some(())
    }

    /// Leaves a nesting level.
    pub const fn leave(&mut self) {
        self.depth = self.depth.saturating_sub(1);
    }

    /// Returns the current position, for use with [`Self::between`].
    pub const fn position(&self) -> usize {
        self.offset
    }

    /// Returns the text between two positions.
    pub fn between(&self, start: usize, end: usize) -> &'a str {
        self.text.get(start..end).unwrap_or_default()
    }

    fn rest(&self) -> &'a [u8] {
        self.text.as_bytes().get(self.offset..).unwrap_or_default()
    }

    fn peek(&self) -> Option<u8> {
        self.rest().first().copied()
    }

    const fn skip(&mut self, count: usize) {
        self.offset = self.offset.saturating_add(count);
    }

    /// Returns whether all input has been consumed.
    pub fn is_at_end(&self) -> bool {
        self.rest().is_empty()
    }

    /// Returns whether the remaining input starts with `text`.
    pub fn starts_with(&self, text: &str) -> bool {
        self.rest().starts_with(text.as_bytes())
    }

    /// Consumes `text` if the remaining input starts with it.
    pub fn take(&mut self, text: &str) -> bool {
        let follows = self.starts_with(text);
        if follows {
            self.skip(text.len());
        }
        follows
    }

    /// Consumes `text`, or returns `None` if something else follows.
    pub fn expect(&mut self, text: &str) -> Option<()> {
        self.take(text).then_some(())
    }

    /// Returns whether `word` follows as a complete word.
    pub fn is_at_word(&self, word: &str) -> bool {
        self.starts_with(word) && self.rest().get(word.len()).is_none_or(|next| b" \t\r\n;&|()<>".contains(next))
    }

    /// Consumes `word` if it follows as a complete word.
    pub fn take_word(&mut self, word: &str) -> bool {
        self.is_at_word(word) && self.take(word)
    }

    /// Consumes the input up to and including `end`, and returns the part before `end`. Returns `None` if `end` is not
    /// found.
    pub fn until(&mut self, end: &str) -> Option<&'a str> {
        let (before, _) = self.text.get(self.offset..)?.split_once(end)?;
        self.skip(before.len().saturating_add(end.len()));
        Some(before)
    }

    /// Skips blanks and comments.
    pub fn skip_blanks(&mut self) {
        loop {
            match self.peek() {
                Some(b' ' | b'\t' | b'\r') => self.skip(1),
                Some(b'\\') if self.starts_with("\\\n") => self.skip(2),
                Some(b'#') => {
                    let comment = self.rest().iter().position(|byte| *byte == b'\n');
                    self.skip(comment.unwrap_or(self.rest().len()));
                }
                _ => return,
            }
        }
    }

    /// Skips blanks, comments and line breaks.
    pub fn skip_lines(&mut self) {
        self.skip_blanks();
        while self.take("\n") {
            // Skip the here-documents of this line. A multi-line quoted string may already have moved past them, so
            // never move backwards.
            self.offset = self.next_line.take().unwrap_or(0).max(self.offset);
            self.skip_blanks();
        }
    }

    /// Skips the separators between commands.
    pub fn skip_separators(&mut self) {
        self.skip_lines();
        while !self.starts_with(";;") && self.take(";") {
            self.skip_lines();
        }
    }

    /// Returns whether the current command has no more words.
    pub fn ends_command(&self) -> bool {
        self.peek().is_none_or(|next| b"\n;&|()".contains(&next))
    }

    /// Reads the name of a variable.
    pub fn name(&mut self) -> Option<String> {
        let length = self.rest().iter().take_while(|byte| byte.is_ascii_alphanumeric() || **byte == b'_').count();
        let name = self.between(self.offset, self.offset.saturating_add(length));
        if name.is_empty() || name.starts_with(|first: char| first.is_ascii_digit()) {
            return None;
        }
        self.skip(length);
        Some(name.to_owned())
    }

    /// Reads `name=` or `name+=`, if it follows.
    pub fn assigned(&mut self) -> Option<String> {
        let start = self.offset;
        let name = self.name();
        if name.is_some() && (self.take("=") || self.take("+=")) {
            return name;
        }
        self.offset = start;
        None
    }

    /// Reads a file descriptor number, if a redirection operator follows it.
    pub fn descriptor(&mut self) -> Option<u32> {
        let length = self.rest().iter().take_while(|byte| byte.is_ascii_digit()).count();
        let number = self.between(self.offset, self.offset.saturating_add(length)).parse().ok()?;
        let is_redirect = self.rest().get(length).is_some_and(|next| b"<>".contains(next));
        self.skip(if is_redirect { length } else { 0 });
        is_redirect.then_some(number)
    }

    /// Returns the word `$@`.
    pub fn arguments(&self) -> Word {
        let variable = Variable { name: "@".to_owned(), is_length: false, modifier: None };
        Word { parts: vec![Part { piece: Piece::Variable(variable), is_quoted: false }] }
    }

    /// Reads a here-document up to the delimiter `end`. If the delimiter is quoted, the document is literal.
    pub fn document(&mut self, end: &Word) -> Option<Word> {
        let text = self.lines_before(&end.as_text()?)?;
        if end.parts.iter().any(|part| part.is_quoted) {
            return Some(Word::literal(&text));
        }
        Lexer { depth: self.depth, ..Lexer::new(&text) }.word(WordContext::Document)
    }

    /// Reads from the next line up to the delimiter line.
    fn lines_before(&mut self, end: &str) -> Option<String> {
        let line_end = || self.rest().iter().position(|byte| *byte == b'\n').map(|length| length.saturating_add(1));
        let start = match self.next_line {
            Some(start) => start,
            None => self.offset.saturating_add(line_end()?),
        };
        let mut text = String::new();
        let mut offset = start;
        for line in self.text.get(start..)?.split_inclusive('\n') {
            offset = offset.saturating_add(line.len());
            if line.trim_end_matches('\n').trim_start_matches('\t') == end {
                break;
            }
            text.push_str(line);
        }
        self.next_line = Some(offset);
        Some(text)
    }

    /// Reads a word. Returns `None` if there is none or it is unterminated.
    pub fn word(&mut self, context: WordContext) -> Option<Word> {
        self.enter()?;
        let mut word = Word::default();
        let mut open = 0_usize;
        let start = self.offset;
        while !self.ends_word(context, open)? {
            match self.peek()? {
                b'(' if context == WordContext::Arithmetic => open = open.saturating_add(1),
                b')' if context == WordContext::Arithmetic => open = open.saturating_sub(1),
                _ => {}
            }
            self.part(context, &mut word)?;
        }
        self.leave();
        // The empty string is a valid value but not a valid word.
        let may_be_empty = !matches!(context, WordContext::Command | WordContext::Test) || self.follows_equals(start);
        (may_be_empty || self.offset > start).then_some(word)
    }

    fn follows_equals(&self, offset: usize) -> bool {
        self.text.as_bytes().get(..offset).is_some_and(|before| before.ends_with(b"="))
    }

    /// Returns whether the word ends here, and consumes its closing delimiter. Returns `None` if the input ends first.
    fn ends_word(&mut self, context: WordContext, open: usize) -> Option<bool> {
        let Some(next) = self.peek() else {
            return matches!(context, WordContext::Command | WordContext::Test | WordContext::Document).then_some(true);
        };
        Some(match context {
            WordContext::Command => b" \t\r\n;&|()<>".contains(&next),
            WordContext::Test => b" \t\r\n".contains(&next),
            WordContext::Quotes => self.take("\""),
            WordContext::Document => false,
            WordContext::Braces => self.take("}"),
            WordContext::Arithmetic => open == 0 && next == b')' && self.expect("))").map(|()| true)?,
        })
    }

    /// Reads a part of a word.
    fn part(&mut self, context: WordContext, word: &mut Word) -> Option<()> {
        let is_quoted = matches!(context, WordContext::Quotes | WordContext::Document);
        match self.peek()? {
            b'\'' if !is_quoted => {
                self.skip(1);
                word.push(self.until("'")?, true);
            }
            b'"' if !is_quoted => {
                self.skip(1);
                word.push("", true);
                word.parts.extend(self.word(WordContext::Quotes)?.parts);
            }
            b'\\' => self.escaped(is_quoted, word),
            b'$' => {
                self.skip(1);
                match self.dollar()? {
                    Some(piece) => word.parts.push(Part { piece, is_quoted }),
                    None => word.push("$", is_quoted),
                }
            }
            b'`' => {
                self.skip(1);
                let mut inner = Lexer { depth: self.depth, ..Lexer::new(self.until("`")?) };
                let list = inner.list(&[])?;
                inner.is_at_end().then_some(())?;
                word.parts.push(Part { piece: Piece::Output(list), is_quoted });
            }
            _ => {
                let start = self.offset;
                let further = self.rest().get(1..).unwrap_or_default();
                let length = further.iter().position(|byte| SPECIAL.contains(byte)).unwrap_or(further.len());
                self.skip(length.saturating_add(1));
                word.push(self.between(start, self.offset), is_quoted);
            }
        }
        Some(())
    }

    fn escaped(&mut self, is_quoted: bool, word: &mut Word) {
        self.skip(1);
        let next = self.text.get(self.offset..).and_then(|rest| rest.chars().next());
        self.skip(next.map_or(0, char::len_utf8));
        match next {
            Some('\n') => {}
            Some(next) if !is_quoted || "\"\\$`".contains(next) => word.push(next.encode_utf8(&mut [0; 4]), true),
            next => {
                word.push("\\", true);
                word.push(next.map(String::from).as_deref().unwrap_or_default(), true);
            }
        }
    }

    /// Reads the expansion after a `$`. The inner value is `None` if the `$` is literal.
    fn dollar(&mut self) -> Option<Option<Piece>> {
        if self.take("((") {
            return Some(Some(Piece::Arithmetic(self.word(WordContext::Arithmetic)?)));
        }
        if self.take("(") {
            let list = self.list(&[])?;
            self.expect(")")?;
            return Some(Some(Piece::Output(list)));
        }
        if self.take("{") {
            return Some(Some(Piece::Variable(self.braced()?)));
        }
        let named = |name| Piece::Variable(Variable { name, is_length: false, modifier: None });
        Some(self.parameter().map(named))
    }

    /// Reads the name of a variable, a positional parameter, or a special parameter such as `$?`.
    fn parameter(&mut self) -> Option<String> {
        let is_short = self.peek().is_some_and(|next| next.is_ascii_digit() || b"@*#?!$-".contains(&next));
        if !is_short {
            return self.name();
        }
        self.skip(1);
        Some(self.between(self.offset.saturating_sub(1), self.offset).to_owned())
    }

    /// Reads `name}` or `name:-default}`.
    fn braced(&mut self) -> Option<Variable> {
        let is_length = !self.starts_with("#}") && self.take("#");
        let mut name = self.parameter()?;
        if self.take("[") {
            let index = self.until("]")?;
            // Only `BASH_REMATCH` supports indexing. Any other array is simulated as one space-separated string, and
            // the index is ignored.
            if name == REMATCH {
                name = rematch_name(index);
            }
        }
        if self.take("}") {
            return Some(Variable { name, is_length, modifier: None });
        }
        let modifiers = [
            (":-", Modifier::Default),
            ("-", Modifier::Default),
            (":=", Modifier::Assign),
            ("=", Modifier::Assign),
            (":+", Modifier::Alternative),
            ("+", Modifier::Alternative),
            (":?", Modifier::Require),
            ("?", Modifier::Require),
            ("##", Modifier::TrimLongestPrefix),
            ("#", Modifier::TrimPrefix),
            ("%%", Modifier::TrimLongestSuffix),
            ("%", Modifier::TrimSuffix),
        ];
        let modifier = modifiers.into_iter().find(|(operator, _)| self.take(operator));
        let modifier = modifier.map_or(Modifier::Other, |(_, modifier)| modifier);
        Some(Variable { name, is_length, modifier: Some((modifier, self.word(WordContext::Braces)?)) })
    }
}

/// Normalizes a command for display and matching, by removing quotes and collapsing white space.
pub fn normalize(text: &str) -> String {
    let mut normalized = String::new();
    let mut quote = None;
    let mut chars = text.chars();
    while let Some(next) = chars.next() {
        match (quote, next) {
            (Some(open), next) if next == open => quote = None,
            (Some(_), next) => normalized.push(next),
            (None, '\'' | '"') => quote = Some(next),
            (None, '\\') => normalized.extend(chars.next().filter(|next| *next != '\n')),
            (None, next) if next.is_ascii_whitespace() => {
                if !normalized.ends_with(' ') {
                    normalized.push(' ');
                }
            }
            (None, next) => normalized.push(next),
        }
    }
    normalized.truncate(normalized.trim_end().len());
    normalized
}
