//! Summarizes a map for a pull request, in GitHub Flavored Markdown. Whatever comes from the user stays text.

use squall_lab::report::markdown::{code_block, inline};
use squall_referee::verdict::Outcome as Verdict;

use crate::map::Map;
use crate::mark::FailOn;
use crate::problem::{self, Problem};
use crate::{remedy, summary, text};

/// With these limits, and those of each sentence and block, a summary fits in a comment.
const MAX_PROBLEMS: usize = 3;
const MAX_STEPS: usize = 30;

/// Returns the summary.
#[must_use]
pub fn markdown(map: &Map, verdict: Verdict, fail_on: &[FailOn]) -> String {
    let mut problems = problem::important(map, fail_on);
    let hidden = problems.split_off(problems.len().min(MAX_PROBLEMS)).len();
    let mut parts = vec![heading(verdict), list(&summary::results(map))];
    parts.extend(problems.iter().flat_map(describe));
    parts.extend((hidden > 0).then(|| format!("The HTML report has {hidden} more causes.")));
    let steps = map.updates.iter().flat_map(|grid| text::steps(grid, |by_client| by_client, MAX_STEPS));
    parts.push(code_block(
        "text",
        &Vec::from_iter(steps.chain([String::new()]).chain(text::grids(map, |_| true))).join("\n"),
    ));
    let remarks =
        Vec::from_iter(summary::gaps(map).into_iter().chain(map.updates.iter().flat_map(|it| text::remarks(map, it))));
    parts.extend((!remarks.is_empty()).then(|| list(&[remarks.join(" ")])));
    if problems.iter().any(Problem::names_script) {
        parts.push(format!(
            "<details><summary>{}</summary>\n\n```sh\n{}```\n\n</details>",
            remedy::NAME,
            remedy::SCRIPT
        ));
    }
    parts.retain(|part| !part.is_empty());
    parts.join("\n\n") + "\n"
}

/// Returns the summary of a sweep that has no map.
#[must_use]
pub fn incomplete(reason: &str) -> String {
    format!("{}\n\n{}\n", heading(Verdict::Inconclusive), list(&[reason.to_owned()]))
}

fn heading(verdict: Verdict) -> String {
    let symbol = match verdict {
        Verdict::Pass => "✅",
        Verdict::Inconclusive => "⚠️",
        Verdict::Degraded | Verdict::Fail => "❌",
    };
    format!("## {symbol} Sweep of the deploy: {verdict}")
}

fn describe(problem: &Problem<'_>) -> [String; 4] {
    let facts = problem.facts().into_iter().map(|(label, text)| format!("- **{label}:** {}", one_line(&text)));
    [
        format!("### {}: {}", problem.mark.legend().1, one_line(&problem.title())),
        Vec::from_iter(facts).join("\n"),
        code_block("text", &problem.last_output().join("\n")),
        code_block("sh", &problem.example().replay),
    ]
}

fn list(sentences: &[String]) -> String {
    Vec::from_iter(sentences.iter().map(|sentence| format!("- {}", one_line(sentence)))).join("\n")
}

fn one_line(text: &str) -> String {
    inline(&Vec::from_iter(text.split_whitespace()).join(" "))
}
