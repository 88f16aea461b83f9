//! Checks the links, paths, commands and code excerpts in Markdown files.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use squall_lab::scenario::Scenario;
use squall_tests::Ctl;
use squall_tests::markdown::{CodeBlock, Document};
use squall_tests::modules::{files_with_extension, sources};

use crate::{root, text};

/// Returns every Markdown file under `dir`, by its path.
fn documents(dir: &Path) -> BTreeMap<PathBuf, Document> {
    let parse = |path: PathBuf| (path.canonicalize().unwrap(), Document::parse(&fs::read_to_string(path).unwrap()));
    let found: BTreeMap<PathBuf, Document> = files_with_extension(dir, "md").into_iter().map(parse).collect();
    assert!(!found.is_empty(), "{} has no Markdown files", dir.display());
    found
}

#[test]
fn relative_links_and_anchors_resolve() {
    let documents = documents(&root());
    let manual = root().join("docs").canonicalize().unwrap();
    let mut broken = Vec::new();
    for (path, document) in &documents {
        for link in document.relative_links() {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { path.clone() } else { path.parent().unwrap().join(file) };
            let lacks_anchor = |target: &Document| !anchor.is_empty() && !target.anchors.contains(anchor);
            let problem = match target.canonicalize() {
                Err(_) => "the file does not exist",
                Ok(target) if path.starts_with(&manual) && !target.starts_with(&manual) => "the link leaves the manual",
                Ok(target) if documents.get(&target).is_some_and(lacks_anchor) => "the anchor does not exist",
                Ok(_) => continue,
            };
            broken.push(format!("{}: {link}: {problem}", path.display()));
        }
    }
    assert!(broken.is_empty(), "{}", broken.join("\n"));
}

#[test]
fn summary_lists_every_page_of_the_manual() {
    let manual = root().join("docs").canonicalize().unwrap();
    let summary = Document::parse(&text("docs/SUMMARY.md"));
    let listed: BTreeSet<PathBuf> =
        summary.relative_links().chain(["SUMMARY.md"]).map(|link| manual.join(link)).collect();
    let unlisted: Vec<PathBuf> = documents(&manual).into_keys().filter(|page| !listed.contains(page)).collect();
    assert!(unlisted.is_empty(), "docs/SUMMARY.md does not list {unlisted:#?}");
}

/// Inline code that starts with one of these directories is a path in this repository.
const SOURCE_DIRS: [&str; 12] = [
    ".ci",
    "apiserver",
    "controller-manager",
    "crates",
    "ctl",
    "docs",
    "examples",
    "kubelet-sim",
    "packaging",
    "proto",
    "squall",
    "tests",
];

/// Returns whether inline code is a single path in this repository, as opposed to a pattern or a command.
fn is_source_path(code: &str) -> bool {
    code.split_once('/').is_some_and(|(dir, _)| SOURCE_DIRS.contains(&dir))
        && code.chars().all(|character| character.is_ascii_alphanumeric() || "/._-".contains(character))
}

#[test]
fn source_paths_in_markdown_exist() {
    let mut missing = Vec::new();
    for (path, document) in documents(&root()) {
        let exists = |code: &str| root().join(code).exists() || path.parent().unwrap().join(code).exists();
        let stale = document.inline_code.iter().filter(|code| is_source_path(code) && !exists(code));
        missing.extend(stale.map(|code| format!("{}: {code} does not exist", path.display())));
    }
    assert!(missing.is_empty(), "{}", missing.join("\n"));
}

/// Returns the code blocks of all guides, each with the file name of its guide.
fn guide_code_blocks() -> Vec<(String, CodeBlock)> {
    let mut blocks = Vec::new();
    for (path, document) in documents(&root().join("docs/guides")) {
        let name = path.file_name().unwrap().to_string_lossy().into_owned();
        blocks.extend(document.code_blocks.into_iter().map(|block| (name.clone(), block)));
    }
    blocks
}

#[test]
fn guide_excerpts_appear_in_the_source() {
    let python = ["packaging/python", "examples"].map(|dir| files_with_extension(&root().join(dir), "py"));
    let files = sources(&root()).into_iter().chain(python.into_iter().flatten());
    let all: Vec<String> = files.map(|path| fs::read_to_string(path).unwrap()).collect();
    let mut excerpts = guide_code_blocks();
    excerpts.retain(|(_, block)| ["rust", "python"].contains(&block.language.as_str()));
    assert!(!excerpts.is_empty(), "the guides have no excerpts");
    excerpts.retain(|(_, block)| !all.iter().any(|source| source.contains(&block.code)));
    assert!(excerpts.is_empty(), "no source file contains {excerpts:#?}");
}

#[test]
fn guide_scenarios_parse() {
    let mut scenarios = guide_code_blocks();
    scenarios.retain(|(_, block)| block.language == "yaml" && block.code.lines().any(|line| line == "arms:"));
    assert!(!scenarios.is_empty(), "the guides have no scenarios");
    for (guide, block) in scenarios {
        Scenario::read(&block.code, &guide, Path::new(".")).unwrap();
    }
}

#[tokio::test]
async fn guide_commands_and_flags_exist() {
    let dir = tempfile::tempdir().unwrap();
    let ctl = Ctl::in_dir(dir.path()).unwrap();
    let mut count = 0;
    for (guide, block) in guide_code_blocks() {
        for command in block.code.lines().filter_map(|line| line.trim_start_matches("$ ").strip_prefix("squall ")) {
            // Quoted text, and anything after these separators, is not parsed by `squall`.
            let unquoted: String = command.split('\'').step_by(2).collect();
            let is_separator = |arg: &str| ["--", "|", ">", "#", "&&"].contains(&arg);
            let args: Vec<&str> = unquoted.split_whitespace().take_while(|arg| !is_separator(arg)).collect();
            let help = command_help(&ctl, &args).await.unwrap_or_else(|error| panic!("{guide}: {error:#}"));
            for flag in args.iter().filter(|arg| arg.starts_with("--")).filter_map(|arg| arg.split('=').next()) {
                let is_listed = help.split([' ', '\n', '[', '=']).any(|word| word == flag);
                assert!(is_listed, "{guide}: squall {command}: the help does not list {flag}");
            }
            count += 1;
        }
    }
    assert!(count > 0, "the guides have no commands");
}

/// Returns the help of the command or subcommand that `args` starts with.
async fn command_help(ctl: &Ctl, args: &[&str]) -> anyhow::Result<String> {
    let help = ctl.succeed(&format!("{} --help", args[0])).await?.stdout;
    match args.get(1) {
        Some(subcommand) if help.contains("\nCommands:\n") && !subcommand.starts_with('-') => {
            Ok(ctl.succeed(&format!("{} {subcommand} --help", args[0])).await?.stdout)
        }
        _ => Ok(help),
    }
}
