//! Finds the changed lines of a chart's templates that none of the tested values render.
//!
//! A call of `fail` is put at the start of each block with changed lines. If Helm then fails, it has reached that block.

use std::collections::{BTreeMap, HashSet};
use std::path::{Path, PathBuf};

use super::{actions, output};
use crate::sources::contents::Contents;
use crate::sources::paths;
use crate::sources::request::Request;
use crate::sources::workspace::Workspace;
use crate::target::{Input, Location, Skipped, Target};

/// The maximum number of changed blocks of one chart that are examined. Each can take one run of Helm.
const MAX_BLOCKS: usize = 24;
const MARKER: &str = "squall-reached-";

/// The body of an `if`, `else`, `with`, `range` or `define` with a changed line.
#[derive(Debug)]
struct Block {
    file: PathBuf,
    /// The offset at which the body starts.
    start: usize,
    /// The first changed line.
    line: u64,
    /// The actions that lead into the block, outermost first.
    conditions: Vec<String>,
}

/// Lists the changes to the chart at `path` that none of its `targets` renders. `old` is a copy of the old chart.
pub async fn unrendered_changes(
    path: &Path,
    old: &Path,
    targets: &[&Target],
    workspace: &Workspace,
) -> anyhow::Result<Vec<Skipped>> {
    let inputs =
        || targets.iter().filter_map(|it| if let Input::Chart(input) = &it.input { Some((it, input)) } else { None });
    let Some((_, first)) = inputs().next() else { return Ok(Vec::new()) };
    let (new, old) = (Contents::read_copy(&first.copy)?, Contents::read_copy(old)?);
    let mut blocks = Vec::new();
    for (file, bytes) in new.files.iter().filter(|(file, _)| is_deployed_template(file)) {
        let before = String::from_utf8_lossy(old.files.get(file).map_or(&[], Vec::as_slice));
        blocks.extend(str::from_utf8(bytes).into_iter().flat_map(|text| changed_blocks(file, &before, text)));
    }
    let unexamined = blocks.split_off(blocks.len().min(MAX_BLOCKS));
    for (target, input) in inputs() {
        let request = Request::repeating(target, input.options.clone());
        while !blocks.is_empty() {
            let marked = with_markers(Contents::read_copy(&input.copy)?, &blocks);
            let Err(error) = output::of_contents(marked, &request, workspace).await else { break };
            let message = error.to_string();
            blocks.remove((0..blocks.len()).find(|index| message.contains(&format!("{MARKER}{index};"))).ok_or(error)?);
        }
    }
    let skipped = |block: &Block, reason| {
        let location = Location { file: paths::display(&path.join(&block.file)), line: block.line };
        Skipped { what: format!("the change at {location}"), location, reason }
    };
    let reason = |block: &Block| {
        format!(
            "no tested values reach `{}`; set them in a file such as ci/all-values.yaml",
            block.conditions.join("`, then `")
        )
    };
    let limit = format!("Squall checks only for the first {MAX_BLOCKS} changed blocks whether the values render them");
    Ok(blocks.iter().map(|it| skipped(it, reason(it))).chain(unexamined.first().map(|it| skipped(it, limit))).collect())
}

fn is_deployed_template(file: &Path) -> bool {
    file.starts_with("templates") && !file.starts_with("templates/tests") && !file.ends_with("NOTES.txt")
}

fn with_markers(mut chart: Contents, blocks: &[Block]) -> Contents {
    for (index, block) in blocks.iter().enumerate().rev() {
        if let Some(bytes) = chart.files.get_mut(&block.file).filter(|bytes| block.start <= bytes.len()) {
            bytes.splice(block.start..block.start, format!("{{{{ fail `{MARKER}{index};` }}}}").into_bytes());
        }
    }
    chart
}

/// Returns the innermost blocks around the changed lines of a template, in the order of their positions.
fn changed_blocks(file: &Path, old: &str, new: &str) -> Vec<Block> {
    let changed = changed_lines(old, new);
    let mut blocks = BTreeMap::new();
    let mut open: Vec<(usize, String)> = Vec::new();
    let (mut position, mut line) = (0, 1);
    for action in actions::positions(new).into_iter().filter(|_| !changed.is_empty()) {
        let inner = new[action.clone()].trim_matches(|c: char| "{}-".contains(c) || c.is_whitespace());
        let keyword = inner.split(|c: char| !c.is_ascii_alphabetic()).next().unwrap_or_default();
        let opens = ["block", "define", "else", "if", "range", "with"].contains(&keyword);
        let is_silent = opens || keyword == "end" || inner.starts_with("/*");
        let printed = &new[position..if is_silent { action.start } else { action.end }];
        let is_content = |text: &str| !text.trim().is_empty() && !text.trim_start().starts_with('#');
        let first = (line..).zip(printed.split('\n')).find(|(line, text)| changed.contains(line) && is_content(text));
        if let Some(((line, _), (start, _))) = first.zip(open.last()).filter(|_| blocks.len() <= MAX_BLOCKS) {
            let conditions = || open.iter().map(|(_, condition)| condition.clone()).collect();
            blocks.entry(*start).or_insert_with(|| Block {
                file: file.to_owned(),
                start: *start,
                line,
                conditions: conditions(),
            });
        }
        let closed = open.pop_if(|_| ["else", "end"].contains(&keyword));
        let after = closed.map(|(_, condition)| format!("{condition:.80} … ")).unwrap_or_default();
        open.extend(opens.then(|| (action.end, format!("{after}{inner:.120}"))));
        line += new[position..action.end].matches('\n').count() as u64;
        position = action.end;
    }
    blocks.into_values().collect()
}

/// Returns the numbers of the lines that are new, or that follow another line than before.
fn changed_lines(old: &str, new: &str) -> HashSet<u64> {
    let known: HashSet<_> = [""].into_iter().chain(old.lines()).zip(old.lines()).collect();
    let pairs = [""].into_iter().chain(new.lines()).zip(new.lines());
    (1..).zip(pairs).filter(|(_, pair)| !known.contains(pair)).map(|(line, _)| line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changed_lines_belong_to_their_innermost_block() {
        for (template, expected) in [
            ("a: X", ""),
            ("{{ if .a }}\nb: X\n{{ end }}", "2 if .a"),
            ("{{ if .X }}\nb: c\n{{ end }}", "2 if .2"),
            ("{{- if .a -}}\nb: c\n{{ else }}\n{{ X }}\n{{ end }}", "4 if .a … else"),
            ("{{ range .a }}\n{{ with \"}}\" }}\nX\n{{ end }}\n{{ end }}", "3 range .a, with \"}}\""),
            ("{{ if .a }}\n# X\n{{/* X */}}\n{{ end }}", ""),
            ("{{ end }}{{ else X é", ""),
        ] {
            let blocks = changed_blocks(Path::new(""), &template.replace('X', "1"), &template.replace('X', "2"));
            let found: String = blocks.iter().map(|it| format!("{} {}", it.line, it.conditions.join(", "))).collect();
            assert_eq!(found, expected, "{template}");
        }
    }
}
