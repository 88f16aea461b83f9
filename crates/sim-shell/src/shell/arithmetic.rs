//! Evaluates `$((…))` and `((…))`. An expression that a shell would reject evaluates to 0.

use crate::value::Value;
use crate::variables::Variables;

/// The maximum nesting depth of parentheses.
const MAX_DEPTH: usize = 16;

/// The binary operators by precedence level, from lowest to highest.
const OPERATORS: [&[&str]; 6] =
    [&["||"], &["&&"], &["==", "!="], &["<=", ">=", "<", ">"], &["+", "-"], &["*", "/", "%"]];

/// Evaluates an expression and applies its assignments.
pub fn evaluate(text: &str, variables: &mut Variables) -> i64 {
    Expression { rest: text, depth: 0, variables }.assignment()
}

struct Expression<'a> {
    rest: &'a str,
    depth: usize,
    variables: &'a mut Variables,
}

impl Expression<'_> {
    fn take(&mut self, text: &str) -> bool {
        self.rest = self.rest.trim_start();
        match self.rest.strip_prefix(text) {
            Some(rest) => {
                self.rest = rest;
                true
            }
            None => false,
        }
    }

    /// Reads a name or a number.
    fn word(&mut self) -> String {
        self.rest = self.rest.trim_start().trim_start_matches(['$', '{']);
        let length = self.rest.find(|ch: char| !ch.is_ascii_alphanumeric() && ch != '_');
        let (word, rest) = self.rest.split_at(length.unwrap_or(self.rest.len()));
        self.rest = rest.strip_prefix('}').unwrap_or(rest);
        word.to_owned()
    }

    fn value(&self, word: &str) -> i64 {
        let value = self.variables.get(word).map(|value| value.text);
        value.as_deref().unwrap_or(word).trim().parse().unwrap_or(0)
    }

    fn set(&mut self, name: &str, value: i64) -> i64 {
        self.variables.set(name, Value::known(value.to_string()));
        value
    }

    /// Reads `i = 1`, `i += 1`, `i++`, or an expression without an assignment.
    fn assignment(&mut self) -> i64 {
        let start = self.rest;
        let is_pre_increment = self.take("++");
        let name = self.word();
        let is_name = name.starts_with(|first: char| first.is_ascii_alphabetic() || first == '_');
        if is_name {
            let before = self.value(&name);
            if is_pre_increment || self.take("++") {
                let after = self.set(&name, before.saturating_add(1));
                return if is_pre_increment { after } else { before };
            }
            if self.take("--") {
                self.set(&name, before.saturating_sub(1));
                return before;
            }
            if self.take("+=") {
                let value = before.saturating_add(self.binary(0));
                return self.set(&name, value);
            }
            if self.take("-=") {
                let value = before.saturating_sub(self.binary(0));
                return self.set(&name, value);
            }
            self.rest = self.rest.trim_start();
            if !self.rest.starts_with("==") && self.take("=") {
                let value = self.binary(0);
                return self.set(&name, value);
            }
        }
        self.rest = start;
        self.binary(0)
    }

    /// Reads an expression with operators of precedence `level` or higher.
    fn binary(&mut self, level: usize) -> i64 {
        let Some(operators) = OPERATORS.get(level) else { return self.unary() };
        let next = level.saturating_add(1);
        let mut left = self.binary(next);
        while let Some(operator) = operators.iter().find(|operator| self.take(operator)) {
            let right = self.binary(next);
            left = apply_operator(left, operator, right);
        }
        left
    }

    fn unary(&mut self) -> i64 {
        self.depth = self.depth.saturating_add(1);
        let value = if self.depth > MAX_DEPTH {
            self.rest = "";
            0
        } else if self.take("!") {
            i64::from(self.unary() == 0)
        } else if self.take("-") {
            self.unary().saturating_neg()
        } else if self.take("(") {
            let value = self.binary(0);
            self.take(")");
            value
        } else {
            let word = self.word();
            self.value(&word)
        };
        self.depth = self.depth.saturating_sub(1);
        value
    }
}

fn apply_operator(left: i64, operator: &str, right: i64) -> i64 {
    match operator {
        "||" => i64::from(left != 0 || right != 0),
        "&&" => i64::from(left != 0 && right != 0),
        "==" => i64::from(left == right),
        "!=" => i64::from(left != right),
        "<=" => i64::from(left <= right),
        ">=" => i64::from(left >= right),
        "<" => i64::from(left < right),
        ">" => i64::from(left > right),
        "+" => left.saturating_add(right),
        "-" => left.saturating_sub(right),
        "*" => left.saturating_mul(right),
        "/" => left.checked_div(right).unwrap_or(0),
        _ => left.checked_rem(right).unwrap_or(0),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fakes;

    #[test]
    fn expressions_evaluate_as_in_shell() {
        let environment = fakes::environment();
        let mut variables = Variables::from_environment(&environment);
        variables.set("i", Value::known("3"));
        for (text, value) in [
            ("i+1", 4),
            ("$i * (2 + ${i})", 15),
            ("10 - 2 - 3", 5),
            ("i <= 3 && i != 4", 1),
            ("!i || 0", 0),
            ("-7 / 2 % 2", -1),
            ("1 / 0", 0),
            ("nothing", 0),
            ("i++", 3),
            ("++i", 5),
            ("i += 2", 7),
            ("i = i * 2", 14),
            ("i == 14", 1),
            ("", 0),
        ] {
            assert_eq!(evaluate(text, &mut variables), value, "{text}");
        }
        // Pathological input must neither hang nor overflow the stack.
        evaluate(&"(".repeat(100_000), &mut variables);
        evaluate(&"-".repeat(100_000), &mut variables);
    }
}
