//! Writes what a report says about rules as text, and compares the text with the snapshot of a case.
//!
//! The text comes from the JSON report, so the layout of the other formats can change without touching a snapshot.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context, ensure};
use regex::Regex;
use serde_json::Value;
use similar::TextDiff;

use super::case::{Case, Run};

/// The patterns of values that depend on the timing of the simulation and not on a rule, each with its replacement.
const MASKS: [(&str, &str); 6] = [
    (r"([a-z]|retries:) [1-9][0-9]* →", "$1 N →"),
    (r"[1-9][0-9]* requests", "N requests"),
    (r"\([0-9]+ s outage\)", "(N s outage)"),
    (r"deadline is in [0-9a-z]+", "deadline is in TIME"),
    (r"-[bcdf4-9]{7,10}(-[a-z0-9]{5})?", "-HASH"),
    (r"first error: .*", "first error: ERROR"),
];

/// Returns the verdict, every finding, and what was not tested.
pub fn render(case: &Case, run: &Run) -> anyhow::Result<String> {
    let mut blocks = vec![format!("{}\n", text(&run.report["verdict"]).to_uppercase())];
    blocks.extend(run.list("findings").map(|finding| render_finding(case, finding)));
    blocks.extend(run.list("untested").map(|sentence| format!("NOT TESTED {}\n", text(sentence))));
    blocks.extend(run.list("doubts").map(|sentence| format!("WARNING {}\n", text(sentence))));
    MASKS.into_iter().try_fold(blocks.join("\n"), |text, (pattern, replacement)| {
        Ok(Regex::new(pattern)?.replace_all(&text, replacement).into_owned())
    })
}

/// Fails with a diff unless the snapshot at `path` is `actual`. With `UPDATE_EXPECT`, writes the snapshot instead.
pub fn compare(path: &Path, actual: &str) -> anyhow::Result<()> {
    if std::env::var_os("UPDATE_EXPECT").is_some() {
        return fs::write(path, actual).with_context(|| format!("writing {}", path.display()));
    }
    let expected = match fs::read_to_string(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => String::new(),
        result => result.with_context(|| format!("reading {}", path.display()))?,
    };
    let diff = TextDiff::from_lines(expected.as_str(), actual);
    ensure!(
        expected == actual,
        "the snapshot differs; to accept it, set UPDATE_EXPECT=1\n{}",
        diff.unified_diff().header("expected", "actual")
    );
    Ok(())
}

fn render_finding(case: &Case, finding: &Value) -> String {
    let [severity, status, rule, file, object, message] =
        ["severity", "status", "rule", "file", "object", "message"].map(|key| text(&finding[key]));
    let status = if status == "new" { String::new() } else { format!(" ({status})") };
    let line = &finding["line"];
    let checks: Vec<&str> = items(&finding["checks"]).map(text).collect();
    let (fix, decision) = (&finding["fix"], &finding["decision"]);

    let mut output = format!("{} {rule}{status}: {message}\n", severity.to_uppercase());
    let mut add = |label: &str, value: &str| output.push_str(&field(label, value));
    add("at", format!("{file}:{line} {object}").trim_end());
    add("source", source_line(case, file, line).unwrap_or_default().trim());
    items(&finding["details"]).for_each(|detail| add("detail", text(detail)));
    add("checks", &checks.join(", "));
    add("basis", text(&finding["basis"]));
    add("id", text(&finding["id"]));
    add("decision", text(&decision["text"]));
    add("proposal", text(&decision["yaml"]));
    add("verified", text(&fix["verified"]));
    add("trade-off", text(&fix["tradeOff"]));
    let diffs: Option<String> = items(&fix["edits"]).map(|edit| edit["diff"].as_str()).collect();
    match diffs.filter(|diffs| !diffs.is_empty()) {
        Some(diffs) => add("fix", &diffs),
        None => add("fix without a diff", text(&fix["yaml"])),
    }
    output
}

/// Returns a labeled value, or nothing for an empty one. A value with line breaks is indented below its label.
fn field(label: &str, value: &str) -> String {
    if value.contains('\n') {
        let lines = value.lines().map(|line| format!("    {line}").trim_end().to_owned() + "\n");
        format!("  {label}:\n{}", lines.collect::<String>())
    } else if value.is_empty() {
        String::new()
    } else {
        format!("  {label}: {value}\n")
    }
}

fn source_line<'a>(case: &'a Case, file: &str, line: &Value) -> Option<&'a str> {
    let index = usize::try_from(line.as_u64()?).ok()?.checked_sub(1)?;
    case.files.get(file)?.lines().nth(index)
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
