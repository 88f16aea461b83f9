//! Compile errors, formatted as cel-go formats them.

use std::fmt::Write;

/// A compile error and its character offset.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    pub at: usize,
    pub message: String,
}

impl Problem {
    pub fn new(at: usize, message: String) -> Self {
        Self { at, message }
    }

    pub fn syntax(at: usize, message: String) -> Self {
        Self { at, message: format!("Syntax error: {message}") }
    }
}

/// Maximum number of problems to report. Each problem repeats its source line, so the limit keeps the message from
/// growing much larger than the expression.
pub const MAX_SHOWN: usize = 16;

/// Formats problems in source order, each with its source line and a position marker.
pub fn display(text: &str, mut problems: Vec<Problem>) -> String {
    problems.sort_by_key(|problem| problem.at);
    problems.dedup();
    let shown = problems.iter().take(MAX_SHOWN).map(|problem| format_problem(text, problem)).collect::<Vec<_>>();
    shown.join("\n")
}

fn format_problem(text: &str, problem: &Problem) -> String {
    let before: Vec<char> = text.chars().take(problem.at).collect();
    let line = before.iter().filter(|c| **c == '\n').count();
    let column = before.iter().rev().take_while(|c| **c != '\n').count();
    let mut shown =
        format!("ERROR: <input>:{}:{}: {}", line.saturating_add(1), column.saturating_add(1), problem.message);
    if let Some(source) = text.split('\n').nth(line) {
        let _ = write!(shown, "\n | {}\n | {}^", source.replace('\t', " "), ".".repeat(column));
    }
    shown
}

#[cfg(test)]
mod tests {
    use crate::error::*;

    #[test]
    fn problem_shows_line_and_column() {
        let shown = display("a\nb.c", vec![Problem::new(3, "undefined field 'c'".to_owned())]);
        assert_eq!(shown, "ERROR: <input>:2:2: undefined field 'c'\n | b.c\n | .^");
    }
}
