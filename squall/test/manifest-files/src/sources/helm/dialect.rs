//! Rewrites invalid YAML that Helm's parser accepts, such as a comment with no space before its `#`. Templates produce
//! such YAML by trimming white space.

use std::borrow::Cow;

use squall_api::manifest::{self, SyntaxError};

/// The maximum number of lines of one template that are rewritten. Each takes another pass of the parser.
const MAX_REWRITTEN: usize = 20;

/// Returns the output of a template as standard YAML. Only the lines that the parser rejects are changed, starting with
/// the line of `error`.
pub fn standardized<'a>(text: &'a str, error: &SyntaxError) -> Cow<'a, str> {
    let (mut text, mut line) = (Cow::Borrowed(text), error.line);
    for _ in 0..MAX_REWRITTEN {
        let Some(rewritten) = rewrite_line(&text, line) else { break };
        text = Cow::Owned(rewritten);
        match manifest::located_documents_lenient(&text).1.first() {
            Some(next) => line = next.line,
            None => break,
        }
    }
    text
}

fn rewrite_line(text: &str, number: u64) -> Option<String> {
    let mut lines = Vec::from_iter(text.split('\n').map(str::to_owned));
    let line = lines.get_mut(usize::try_from(number).ok()?.checked_sub(1)?)?;
    match ["'#", "\"#", "}#", "]#", "|#", "|-#"].iter().filter_map(|it| Some(line.rfind(it)? + it.len() - 1)).max() {
        Some(comment) => line.insert(comment, ' '),
        None if line.contains("\\'") => *line = line.replace("\\'", "'"),
        None => return None,
    }
    Some(lines.join("\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_lines_with_an_error_are_rewritten() {
        let text = "a: '#1'#b\nc: |#d\n  'e'#f\ng: \"\\'\"\n";
        let error = &manifest::located_documents_lenient(text).1[0];
        assert_eq!(standardized(text, error), "a: '#1' #b\nc: | #d\n  'e'#f\ng: \"'\"\n");
    }
}
