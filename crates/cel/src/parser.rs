//! A precedence-climbing parser with limits on length and depth.

use crate::ast::{Call, Element, Entry, Expr, Literal, Message, Node};
use crate::error::Problem;
use crate::lexer::{Token, TokenKind, tokenize};
use crate::nodes::{MAX_DEPTH, call, depth_of, expand, has, join, negative, node, select, too_deep};

/// Maximum length of an expression in characters, as in cel-go.
const MAX_LENGTH: usize = 100_000;

/// Reserved words, which cannot be used as identifiers.
pub const RESERVED: [&str; 16] = [
    "as",
    "break",
    "const",
    "continue",
    "else",
    "for",
    "function",
    "if",
    "import",
    "let",
    "loop",
    "package",
    "namespace",
    "return",
    "var",
    "void",
];

/// The tokens that can start an expression, as listed in errors from CEL's ANTLR grammar.
const EXPRESSION_START_TOKENS: &str = "{'[', '{', '(', '.', '-', '!', 'true', 'false', 'null', NUM_FLOAT, NUM_INT, \
                                       NUM_UINT, STRING, BYTES, IDENTIFIER}";

/// Binary operators as `(symbol, function name, precedence)`, lowest precedence first. All are left-associative.
const BINARY: [(&str, &str, u8); 14] = [
    ("||", "_||_", 1),
    ("&&", "_&&_", 2),
    ("<", "_<_", 3),
    ("<=", "_<=_", 3),
    (">", "_>_", 3),
    (">=", "_>=_", 3),
    ("==", "_==_", 3),
    ("!=", "_!=_", 3),
    ("in", "@in", 3),
    ("+", "_+_", 4),
    ("-", "_-_", 4),
    ("*", "_*_", 5),
    ("/", "_/_", 5),
    ("%", "_%_", 5),
];

/// Parses an expression.
pub fn parse(text: &str) -> Result<Expr, Problem> {
    let size = text.chars().count();
    if size > MAX_LENGTH {
        let message = format!("expression code point size exceeds limit: size: {size}, limit {MAX_LENGTH}");
        return Err(Problem::new(0, message));
    }
    let mut parser = Parser { tokens: tokenize(text)?, at: 0, depth: 0 };
    let found = parser.expr()?;
    match parser.peek().kind {
        TokenKind::End => Ok(found),
        _ => Err(parser.unexpected("<EOF>")),
    }
}

struct Parser {
    tokens: Vec<Token>,
    at: usize,
    /// The current recursion depth.
    depth: usize,
}

impl Parser {
    fn peek(&self) -> Token {
        self.tokens.get(self.at).or(self.tokens.last()).cloned().unwrap_or(Token { at: 0, kind: TokenKind::End })
    }

    fn next(&mut self) -> Token {
        let token = self.peek();
        self.at = self.at.saturating_add(1);
        token
    }

    fn is(&self, symbol: &str) -> bool {
        matches!(self.peek().kind, TokenKind::Symbol(found) if found == symbol)
    }

    /// Consumes a symbol if it is next, and returns its position.
    fn take(&mut self, symbol: &str) -> Option<usize> {
        self.is(symbol).then(|| self.next().at)
    }

    fn expect(&mut self, symbol: &str) -> Result<usize, Problem> {
        self.take(symbol).ok_or_else(|| self.unexpected(&format!("'{symbol}'")))
    }

    fn unexpected(&self, expected: &str) -> Problem {
        let Token { at, kind } = self.peek();
        let found = match kind {
            TokenKind::End => "<EOF>".to_owned(),
            TokenKind::Symbol(symbol) => symbol.to_owned(),
            TokenKind::Ident(name) | TokenKind::Quoted(name) => name,
            TokenKind::Literal(Literal::String(text)) => format!("\"{text}\""),
            TokenKind::Literal(Literal::Int(value)) => value.to_string(),
            TokenKind::Literal(Literal::Bool(value)) => value.to_string(),
            TokenKind::Literal(Literal::Null) => "null".to_owned(),
            TokenKind::Literal(_) => "a literal".to_owned(),
        };
        Problem::syntax(at, format!("mismatched input '{found}' expecting {expected}"))
    }

    fn expr(&mut self) -> Result<Expr, Problem> {
        self.depth = self.depth.saturating_add(1);
        if self.depth > MAX_DEPTH {
            return Err(too_deep(self.peek().at));
        }
        let condition = self.binary(1)?;
        let found = match self.take("?") {
            None => Ok(condition),
            Some(at) => {
                // CEL allows a nested conditional between `?` and `:` only in parentheses.
                let then = self.binary(1)?;
                self.expect(":")?;
                let otherwise = self.expr()?;
                call(at, "_?_:_", vec![condition, then, otherwise])
            }
        };
        self.depth = self.depth.saturating_sub(1);
        found
    }

    /// Parses operators whose precedence is at least `min_precedence`.
    fn binary(&mut self, min_precedence: u8) -> Result<Expr, Problem> {
        let mut left = self.unary()?;
        loop {
            let TokenKind::Symbol(symbol) = self.peek().kind else { return Ok(left) };
            let Some((_, name, precedence)) =
                BINARY.iter().find(|(known, _, precedence)| *known == symbol && *precedence >= min_precedence)
            else {
                return Ok(left);
            };
            let at = self.next().at;
            let right = self.binary(precedence.saturating_add(1))?;
            left = join(at, name, left, right)?;
        }
    }

    /// Parses `!` and `-`. As in cel-go, pairs of the same operator cancel out.
    fn unary(&mut self) -> Result<Expr, Problem> {
        let Token { at, kind: TokenKind::Symbol(symbol @ ("!" | "-")) } = self.peek() else { return self.member() };
        let mut count = 0_usize;
        while self.take(symbol).is_some() {
            count = count.saturating_add(1);
        }
        if symbol == "-"
            && let TokenKind::Literal(number @ (Literal::Int(_) | Literal::Double(_))) = self.peek().kind
        {
            let is_negative = count % 2 == 1;
            if let Some(Token { kind: TokenKind::Literal(literal), at: start }) = self.tokens.get_mut(self.at) {
                *literal = if is_negative { negative(number) } else { number };
                *start = if count == 1 { at } else { *start };
            }
            return self.member();
        }
        let operand = self.member()?;
        if count.is_multiple_of(2) {
            return Ok(operand);
        }
        call(at, if symbol == "!" { "!_" } else { "-_" }, vec![operand])
    }

    fn member(&mut self) -> Result<Expr, Problem> {
        let mut found = self.primary()?;
        loop {
            if let Some(at) = self.take(".") {
                found = self.field_or_call(at, found)?;
            } else if let Some(at) = self.take(".?") {
                let field = self.field_name()?;
                found = select(at, found, field, true)?;
            } else if let Some(at) = self.take("[") {
                found = self.index(at, found, false)?;
            } else if let Some(at) = self.take("[?") {
                found = self.index(at, found, true)?;
            } else if let Some(name) = found.name()
                && let Some(at) = self.take("{")
            {
                return self.message(at, name);
            } else {
                return Ok(found);
            }
        }
    }

    /// Parses the fields of an object after its opening brace.
    fn message(&mut self, at: usize, name: String) -> Result<Expr, Problem> {
        let mut fields = Vec::new();
        while self.take("}").is_none() {
            let is_optional = self.take("?").is_some();
            let field = self.field_name()?;
            self.expect(":")?;
            fields.push((field, Element { value: self.expr()?, is_optional }));
            if self.take(",").is_none() {
                self.expect("}")?;
                break;
            }
        }
        let depth = fields.iter().map(|(_, element)| element.value.depth).max().unwrap_or(0);
        node(at, depth, Node::Message(Message { name, fields }))
    }

    fn index(&mut self, at: usize, operand: Expr, is_optional: bool) -> Result<Expr, Problem> {
        let index = self.expr()?;
        self.expect("]")?;
        call(at, if is_optional { "_[?_]" } else { "_[_]" }, vec![operand, index])
    }

    fn field_name(&mut self) -> Result<String, Problem> {
        match self.peek().kind {
            TokenKind::Ident(name) | TokenKind::Quoted(name) => {
                self.next();
                Ok(name)
            }
            _ => Err(self.unexpected("IDENTIFIER")),
        }
    }

    fn field_or_call(&mut self, at: usize, target: Expr) -> Result<Expr, Problem> {
        let name = self.field_name()?;
        let Some(open) = self.take("(") else { return select(at, target, name, false) };
        let args = self.args(")")?;
        match expand(open, &name, &target, &args)? {
            Some(expanded) => Ok(expanded),
            None => node(
                open,
                depth_of(&args).max(target.depth),
                Node::Call(Call { target: Some(Box::new(target)), function: name, args }),
            ),
        }
    }

    fn args(&mut self, end: &str) -> Result<Vec<Expr>, Problem> {
        let mut args = Vec::new();
        while self.take(end).is_none() {
            args.push(self.expr()?);
            if self.take(",").is_none() {
                self.expect(end)?;
                break;
            }
            if self.is(end) && end == ")" {
                return Err(self.unexpected(EXPRESSION_START_TOKENS));
            }
        }
        Ok(args)
    }

    fn primary(&mut self) -> Result<Expr, Problem> {
        let Token { at, kind } = self.peek();
        match kind {
            TokenKind::Literal(Literal::Int(i64::MIN)) if !self.is_negated() => {
                Err(Problem::syntax(at, "invalid int literal".to_owned()))
            }
            TokenKind::Literal(literal) => {
                self.next();
                node(at, 0, Node::Literal(literal))
            }
            TokenKind::Ident(_) => self.ident(at),
            TokenKind::Symbol("(") => {
                self.next();
                let found = self.expr()?;
                self.expect(")")?;
                Ok(found)
            }
            TokenKind::Symbol(symbol @ ("[" | "[?")) => {
                self.next();
                self.list(at, symbol == "[?")
            }
            TokenKind::Symbol("{") => {
                self.next();
                self.map(at)
            }
            TokenKind::Symbol(".") => {
                self.next();
                match self.peek().kind {
                    TokenKind::Ident(_) => self.ident(at),
                    _ => Err(self.unexpected("IDENTIFIER")),
                }
            }
            _ => Err(self.unexpected(EXPRESSION_START_TOKENS)),
        }
    }

    /// Returns whether the previous token is a minus sign.
    fn is_negated(&self) -> bool {
        let before = self.at.checked_sub(1).and_then(|index| self.tokens.get(index));
        matches!(before, Some(Token { kind: TokenKind::Symbol("-"), .. }))
    }

    fn ident(&mut self, at: usize) -> Result<Expr, Problem> {
        let name = self.field_name()?;
        if RESERVED.contains(&name.as_str()) {
            return Err(Problem::new(at, format!("reserved identifier: {name}")));
        }
        let Some(open) = self.take("(") else {
            return node(at, 0, Node::Ident(name));
        };
        let args = self.args(")")?;
        if name == "has" && args.len() == 1 {
            return has(open, args);
        }
        call(open, &name, args)
    }

    /// Parses a list after its opening bracket. `is_optional` is set if that token was `[?`.
    fn list(&mut self, at: usize, mut is_optional: bool) -> Result<Expr, Problem> {
        let mut elements = Vec::new();
        while is_optional || self.take("]").is_none() {
            is_optional = is_optional || self.take("?").is_some();
            elements.push(Element { value: self.expr()?, is_optional });
            is_optional = false;
            if self.take(",").is_none() {
                self.expect("]")?;
                break;
            }
        }
        let depth = elements.iter().map(|element| element.value.depth).max().unwrap_or(0);
        node(at, depth, Node::List(elements))
    }

    fn map(&mut self, at: usize) -> Result<Expr, Problem> {
        let mut entries = Vec::new();
        while self.take("}").is_none() {
            let is_optional = self.take("?").is_some();
            let key = self.expr()?;
            self.expect(":")?;
            entries.push(Entry { key, value: Element { value: self.expr()?, is_optional } });
            if self.take(",").is_none() {
                self.expect("}")?;
                break;
            }
        }
        let depth = entries.iter().map(|entry| entry.key.depth.max(entry.value.value.depth)).max().unwrap_or(0);
        node(at, depth, Node::Map(entries))
    }
}

#[cfg(test)]
mod tests {
    use crate::parser::*;

    fn problem(text: &str) -> String {
        parse(text)
            .map(|_| "parsed".to_owned())
            .unwrap_or_else(|problem| format!("{}: {}", problem.at, problem.message))
    }

    #[test]
    fn syntax_errors_report_position() {
        for (text, expected) in [
            ("self.x >", &*format!("8: Syntax error: mismatched input '<EOF>' expecting {EXPRESSION_START_TOKENS}")),
            ("1 2", "2: Syntax error: mismatched input '2' expecting <EOF>"),
            ("(1", "2: Syntax error: mismatched input '<EOF>' expecting ')'"),
            ("'a", "0: Syntax error: token recognition error at: '''"),
            ("a # b", "2: Syntax error: token recognition error at: '#'"),
            ("has(1)", "4: invalid argument to has() macro"),
            ("x.all(1, true)", "6: argument must be a simple name"),
            ("x.all(k, k, true)", "9: duplicate variable name: k"),
            ("namespace == 'x'", "0: reserved identifier: namespace"),
            ("9223372036854775808", "0: Syntax error: invalid int literal"),
            ("-9223372036854775808", "parsed"),
            ("self.?a[?0].orValue({'k': [1, ?x]})", "parsed"),
        ] {
            assert_eq!(problem(text), expected, "{text}");
        }
    }

    #[test]
    fn depth_and_length_are_bounded() {
        for text in [
            format!("{}1{}", "(".repeat(5000), ")".repeat(5000)),
            format!("{}1{}", "f(".repeat(5000), ")".repeat(5000)),
            format!("{}1", "true?1:".repeat(5000)),
            format!("self{}", ".a".repeat(5000)),
            format!("1{}", "+1".repeat(5000)),
            format!("{}true{}", "[1].all(x,".repeat(5000), ")".repeat(5000)),
        ] {
            assert!(problem(&text).ends_with("expression recursion limit exceeded: 120"), "{}", problem(&text));
        }
        assert!(problem(&"1".repeat(100_001)).contains("size: 100001, limit 100000"));
        assert_eq!(problem(&format!("true{}", "&&true".repeat(5000))), "parsed");
        assert_eq!(problem(&format!("{}true", "!".repeat(5000))), "parsed");
    }
}
