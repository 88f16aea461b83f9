//! Splits source text into tokens.

use crate::ast::Literal;
use crate::error::Problem;

/// A token and its character offset.
#[derive(Debug, Clone, PartialEq)]
pub struct Token {
    pub at: usize,
    pub kind: TokenKind,
}

#[derive(Debug, Clone, PartialEq)]
pub enum TokenKind {
    Literal(Literal),
    Ident(String),
    /// A name in backquotes, which is valid only as a field name.
    Quoted(String),
    Symbol(&'static str),
    End,
}

/// The operators and punctuation. The first match wins, so a symbol such as `<=` must come before its prefix `<`.
const SYMBOLS: [&str; 28] = [
    "&&", "||", "==", "!=", "<=", ">=", ".?", "[?", "<", ">", "+", "-", "*", "/", "%", "!", "(", ")", "[", "]", "{",
    "}", ".", ",", ":", "?", "=", "|",
];

/// Splits source text into tokens. The last token is [`TokenKind::End`].
pub fn tokenize(text: &str) -> Result<Vec<Token>, Problem> {
    let chars: Vec<char> = text.chars().collect();
    let mut lexer = Lexer { chars, at: 0 };
    let mut found = Vec::new();
    loop {
        lexer.skip_space();
        let at = lexer.at;
        let kind = lexer.token()?;
        let is_last = kind == TokenKind::End;
        found.push(Token { at, kind });
        if is_last {
            return Ok(found);
        }
    }
}

struct Lexer {
    chars: Vec<char>,
    at: usize,
}

impl Lexer {
    fn peek(&self, ahead: usize) -> Option<char> {
        self.chars.get(self.at.saturating_add(ahead)).copied()
    }

    fn skip(&mut self, count: usize) {
        self.at = self.at.saturating_add(count);
    }

    fn take_while(&mut self, is_taken: impl Fn(char) -> bool) -> String {
        let mut taken = String::new();
        while let Some(next) = self.peek(0).filter(|next| is_taken(*next)) {
            taken.push(next);
            self.skip(1);
        }
        taken
    }

    fn skip_space(&mut self) {
        loop {
            self.take_while(|next| matches!(next, ' ' | '\t' | '\n' | '\r' | '\u{c}'));
            if self.peek(0) != Some('/') || self.peek(1) != Some('/') {
                return;
            }
            self.take_while(|next| next != '\n');
        }
    }

    fn token(&mut self) -> Result<TokenKind, Problem> {
        let Some(next) = self.peek(0) else { return Ok(TokenKind::End) };
        if let Some(length) = self.string_prefix() {
            return self.string(length);
        }
        if next.is_ascii_digit() || (next == '.' && self.peek(1).is_some_and(|digit| digit.is_ascii_digit())) {
            return self.number();
        }
        if next.is_ascii_alphabetic() || next == '_' {
            let name = self.take_while(|next| next.is_ascii_alphanumeric() || next == '_');
            return Ok(keyword_or_ident(name));
        }
        if next == '`' {
            return self.quoted();
        }
        let symbol =
            SYMBOLS.iter().find(|symbol| symbol.chars().enumerate().all(|(index, c)| self.peek(index) == Some(c)));
        match symbol {
            Some(symbol) => {
                self.skip(symbol.len());
                Ok(TokenKind::Symbol(symbol))
            }
            None => Err(Problem::syntax(self.at, format!("token recognition error at: '{next}'"))),
        }
    }

    /// Returns the length of a string literal's prefix (`r`, `b` or both), or `None` if no string literal starts here.
    fn string_prefix(&self) -> Option<usize> {
        let is_quote = |ahead| matches!(self.peek(ahead), Some('"' | '\''));
        let is_prefix = |ahead| matches!(self.peek(ahead), Some('r' | 'R' | 'b' | 'B'));
        match () {
            () if is_quote(0) => Some(0),
            () if is_prefix(0) && is_quote(1) => Some(1),
            () if is_prefix(0) && is_prefix(1) && is_quote(2) => Some(2),
            () => None,
        }
    }

    fn string(&mut self, prefix: usize) -> Result<TokenKind, Problem> {
        let start = self.at;
        let letters: String = (0..prefix).filter_map(|ahead| self.peek(ahead)).collect::<String>().to_lowercase();
        self.skip(prefix);
        let is_raw = letters.contains('r');
        let is_bytes = letters.contains('b');
        let quote = self.peek(0).unwrap_or('"');
        let is_triple_quoted = (0..3).all(|ahead| self.peek(ahead) == Some(quote));
        let length = if is_triple_quoted { 3 } else { 1 };
        self.skip(length);
        let mut bytes = Vec::new();
        loop {
            match self.peek(0) {
                Some(next) if next == quote && (0..length).all(|ahead| self.peek(ahead) == Some(quote)) => break,
                None => return Err(unclosed(start, quote)),
                Some('\n' | '\r') if !is_triple_quoted => return Err(unclosed(start, quote)),
                Some('\\') if !is_raw => self.escape(is_bytes, &mut bytes)?,
                Some(next) => {
                    bytes.extend(next.encode_utf8(&mut [0; 4]).as_bytes());
                    self.skip(1);
                }
            }
        }
        self.skip(length);
        Ok(TokenKind::Literal(if is_bytes {
            Literal::Bytes(bytes)
        } else {
            let text = String::from_utf8(bytes).map_err(|_| Problem::syntax(start, "invalid string".to_owned()))?;
            Literal::String(text)
        }))
    }

    /// Reads an escape sequence. In a bytes literal, a numeric escape denotes a byte instead of a code point.
    fn escape(&mut self, is_bytes: bool, into: &mut Vec<u8>) -> Result<(), Problem> {
        let start = self.at;
        let invalid = || Problem::syntax(start, "invalid escape sequence".to_owned());
        let letter = self.peek(1).ok_or_else(invalid)?;
        let simple = match letter {
            'a' => '\u{7}',
            'b' => '\u{8}',
            'f' => '\u{c}',
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            'v' => '\u{b}',
            '\\' | '"' | '\'' | '`' | '?' => letter,
            _ => return self.numeric_escape(letter, is_bytes, into).ok_or_else(invalid),
        };
        into.extend(simple.encode_utf8(&mut [0; 4]).as_bytes());
        self.skip(2);
        Ok(())
    }

    fn numeric_escape(&mut self, letter: char, is_bytes: bool, into: &mut Vec<u8>) -> Option<()> {
        let (skipped, digits, radix) = match letter {
            'x' | 'X' => (2, 2, 16),
            'u' if !is_bytes => (2, 4, 16),
            'U' if !is_bytes => (2, 8, 16),
            '0'..='3' => (1, 3, 8),
            _ => return None,
        };
        self.skip(skipped);
        let text: String = (0..digits).map_while(|ahead| self.peek(ahead)).collect();
        let code = u32::from_str_radix(&text, radix).ok().filter(|_| text.len() == digits)?;
        self.skip(digits);
        if is_bytes {
            into.push(u8::try_from(code).ok()?);
        } else {
            into.extend(char::from_u32(code)?.encode_utf8(&mut [0; 4]).as_bytes());
        }
        Some(())
    }

    fn number(&mut self) -> Result<TokenKind, Problem> {
        let start = self.at;
        if self.peek(0) == Some('0') && matches!(self.peek(1), Some('x' | 'X')) {
            self.skip(2);
            let digits = self.take_while(|next| next.is_ascii_hexdigit());
            return self.integer(start, &digits, 16);
        }
        let digits = self.take_while(|next| next.is_ascii_digit());
        let mut text = digits.clone();
        if self.peek(0) == Some('.') && self.peek(1).is_some_and(|next| next.is_ascii_digit()) {
            self.skip(1);
            text = format!("{text}.{}", self.take_while(|next| next.is_ascii_digit()));
        }
        if matches!(self.peek(0), Some('e' | 'E')) {
            let signed = usize::from(matches!(self.peek(1), Some('+' | '-')));
            if self.peek(1_usize.saturating_add(signed)).is_some_and(|next| next.is_ascii_digit()) {
                text.extend((0..=signed).filter_map(|ahead| self.peek(ahead)));
                self.skip(1_usize.saturating_add(signed));
                text.push_str(&self.take_while(|next| next.is_ascii_digit()));
            }
        }
        if text == digits {
            return self.integer(start, &digits, 10);
        }
        let value = text.parse().map_err(|_| Problem::syntax(start, "invalid double literal".to_owned()))?;
        Ok(TokenKind::Literal(Literal::Double(value)))
    }

    /// Parses an integer literal without its sign. 9223372036854775808 is valid only after a minus sign. It is returned
    /// as `i64::MIN`, and the parser checks that the sign is present.
    fn integer(&mut self, start: usize, digits: &str, radix: u32) -> Result<TokenKind, Problem> {
        let value = u64::from_str_radix(digits, radix);
        if matches!(self.peek(0), Some('u' | 'U')) {
            self.skip(1);
            let value = value.map_err(|_| Problem::syntax(start, "invalid uint literal".to_owned()))?;
            return Ok(TokenKind::Literal(Literal::Uint(value)));
        }
        let invalid = || Problem::syntax(start, "invalid int literal".to_owned());
        let value = value.map_err(|_| invalid())?;
        if value == i64::MAX.unsigned_abs().saturating_add(1) {
            return Ok(TokenKind::Literal(Literal::Int(i64::MIN)));
        }
        Ok(TokenKind::Literal(Literal::Int(i64::try_from(value).map_err(|_| invalid())?)))
    }

    fn quoted(&mut self) -> Result<TokenKind, Problem> {
        let start = self.at;
        self.skip(1);
        let name = self.take_while(|next| next.is_ascii_alphanumeric() || matches!(next, '_' | '.' | '-' | '/' | ' '));
        if self.peek(0) != Some('`') || name.is_empty() {
            return Err(Problem::syntax(start, "token recognition error at: '`'".to_owned()));
        }
        self.skip(1);
        Ok(TokenKind::Quoted(name))
    }
}

fn unclosed(at: usize, quote: char) -> Problem {
    Problem::syntax(at, format!("token recognition error at: '{quote}'"))
}

fn keyword_or_ident(name: String) -> TokenKind {
    match name.as_str() {
        "true" => TokenKind::Literal(Literal::Bool(true)),
        "false" => TokenKind::Literal(Literal::Bool(false)),
        "null" => TokenKind::Literal(Literal::Null),
        "in" => TokenKind::Symbol("in"),
        _ => TokenKind::Ident(name),
    }
}
