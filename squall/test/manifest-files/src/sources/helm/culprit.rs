//! Finds the changed lines that keep a chart from rendering. Helm names only the template that fails. For invalid YAML,
//! Helm gives a line number in the rendered output, but does not print that output.

use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use similar::{DiffTag, TextDiff};
use squall_collections::Order;

use super::{circumstances, failure, output};
use crate::sources::contents::Contents;
use crate::sources::request::Request;
use crate::sources::workspace::Workspace;
use crate::target::{Input, Target};

/// The maximum number of hunks that are reverted. Each takes one rendering.
const MAX_TRIED: usize = 24;
/// The maximum length of a line that a message quotes.
const MAX_QUOTED_LEN: usize = 200;
/// The time limit for the diff of one file. A diff that reaches the limit has larger hunks.
const DIFF_TIMEOUT: Duration = Duration::from_secs(2);

/// Adjacent lines that differ between two versions of a file.
struct Hunk<'a> {
    path: &'a Path,
    old_text: &'a str,
    new_text: &'a str,
    old_lines: Range<usize>,
    new_lines: Range<usize>,
}

/// Finds the change that keeps `new` from rendering as an installation. Appends a description of that change to the
/// error message.
pub async fn explain_error(new: &mut Target, old: &Target, workspace: &Workspace) -> Result<()> {
    let (Input::Chart(after), Input::Chart(before), [error]) = (&new.input, &old.input, &new.errors[..]) else {
        return Ok(());
    };
    let (chart, old_chart) = (Contents::read_copy(&after.copy)?, Contents::read_copy(&before.copy)?);
    let request = Request::repeating(new, after.options.clone());
    if let Some(cause) = find(&chart, &old_chart, &error.message, |it| (it, request.clone()), workspace).await {
        new.errors[0].message = format!("{}\n{cause}", error.message.trim_end());
    }
    Ok(())
}

/// Reverts one hunk of `new` at a time, and describes the hunk that causes the error. `prepare` turns each edited chart
/// into the inputs for Helm.
pub async fn find(
    new: &Contents,
    old: &Contents,
    error: &str,
    prepare: impl Fn(Contents) -> (Contents, Request),
    workspace: &Workspace,
) -> Option<String> {
    let failing = failure::position(error)?;
    let is_failing = |path: &Path| failing.source.split_once('/').is_some_and(|(_, inner)| Path::new(inner) == path);
    let mut all = hunks(new, old);
    all.retain(|hunk| error.contains(&*hunk.path.to_string_lossy()) || is_shared(hunk.path));
    all.order_by_key(|hunk| (!is_failing(hunk.path), hunk.path.ends_with("values.yaml"), hunk.path.iter().count()));
    for hunk in all.iter().take(MAX_TRIED) {
        let mut chart = new.clone();
        chart.files.insert(hunk.path.to_owned(), hunk.reverted().into_bytes());
        let (chart, request) = prepare(chart);
        let is_cured = match output::of_contents(chart, &request, workspace).await {
            Ok(_) => true,
            // Helm stops at the first failing template, and a later template may have the same mistake. So a hunk also
            // counts as the cause when reverting it moves the error to another template.
            Err(next) => {
                is_failing(hunk.path)
                    && failure::position(&next.to_string()).is_some_and(|it| it.source != failing.source)
            }
        };
        if is_cured {
            return Some(hunk.describe());
        }
    }
    None
}

/// Whether every template of the chart can depend on `path`, as with `values.yaml` and `_helpers.tpl`.
fn is_shared(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name == "values.yaml" || name.to_string_lossy().starts_with('_'))
}

fn hunks<'a>(new: &'a Contents, old: &'a Contents) -> Vec<Hunk<'a>> {
    let mut all = Vec::new();
    for (path, bytes) in new.files.iter().filter(|(path, _)| circumstances::is_source(path)) {
        // A new file has no diff. Treat each line that calls `indent` or `nindent` as a hunk instead, because wrong
        // indentation can make the YAML invalid.
        if let (None, Ok(new_text)) = (old.files.get(path), str::from_utf8(bytes)) {
            let blocks = new_text.lines().enumerate().filter(|(_, line)| line.contains("indent ") && !is_shared(path));
            all.extend(blocks.map(|(at, _)| Hunk {
                path,
                old_text: "",
                new_text,
                old_lines: 0..0,
                new_lines: at..at + 1,
            }));
        }
        let before = old.files.get(path).map(|bytes| str::from_utf8(bytes));
        let (Ok(new_text), Some(Ok(old_text))) = (str::from_utf8(bytes), before) else { continue };
        let [before, after] = [old_text, new_text].map(|text| Vec::from_iter(text.lines()));
        let diff = TextDiff::configure().timeout(DIFF_TIMEOUT).diff_slices(&before, &after);
        let changes = diff.ops().iter().filter(|it| it.tag() != DiffTag::Equal);
        all.extend(changes.map(|it| Hunk {
            path,
            old_text,
            new_text,
            old_lines: it.old_range(),
            new_lines: it.new_range(),
        }));
    }
    all
}

impl Hunk<'_> {
    /// Returns the text of the new file with this hunk undone.
    fn reverted(&self) -> String {
        let old = self.old_text.lines().take(self.old_lines.end).skip(self.old_lines.start);
        let lines = self.new_text.lines().take(self.new_lines.start).chain(old);
        lines.chain(self.new_text.lines().skip(self.new_lines.end)).flat_map(|line| [line, "\n"]).collect()
    }

    /// Describes the hunk. Only template actions are quoted, because a literal value may be a password.
    fn describe(&self) -> String {
        let action = |verb: &str, text: &str, lines: &Range<usize>| {
            let mut lines = text.lines().take(lines.end).skip(lines.start).filter(|it| it.len() <= MAX_QUOTED_LEN);
            lines.find_map(|line| Some(format!("; it {verb} `{}}}}}`", line.get(line.find("{{")?..line.rfind("}}")?)?)))
        };
        format!(
            "the error goes away without the change at {}:{}{}{}",
            self.path.display(),
            self.new_lines.start + 1,
            action("removes", self.old_text, &self.old_lines).unwrap_or_default(),
            action("adds", self.new_text, &self.new_lines).unwrap_or_default()
        )
    }
}
