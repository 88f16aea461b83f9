//! Checks what keeps the builds short. `CONTRIBUTING.md` describes the conventions.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use serde_json::Value;
use squall_tests::modules::files_with_extension;

use crate::root;

/// Returns each package that Cargo resolves for a selection, as `NAME VERSION|FEATURES`.
fn packages(selection: &[&str]) -> BTreeSet<String> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["tree", "--locked", "--color=never", "--prefix=none", "--format={p}|{f}"]).args(selection);
    let output = cargo.current_dir(root()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let lines = str::from_utf8(&output.stdout).unwrap().lines().filter(|line| !line.is_empty());
    lines.map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

/// Returns Cargo's description of each package of the workspace.
pub fn workspace_packages() -> Vec<Value> {
    let mut cargo = Command::new(env!("CARGO"));
    let output = cargo.args(["metadata", "--no-deps", "--format-version=1"]).current_dir(root()).output().unwrap();
    serde_json::from_value(serde_json::from_slice::<Value>(&output.stdout).unwrap()["packages"].take()).unwrap()
}

#[test]
fn ctl_compiles_everything_in_crates_and_nothing_in_squall() {
    let packages = packages(&["--package=squall-ctl", "--edges=normal"]);
    let has = |directory: &Path| packages.iter().any(|it| it.contains(&format!("({})", directory.display())));
    for package in workspace_packages() {
        let directory = Path::new(package["manifest_path"].as_str().unwrap()).parent().unwrap();
        let is_below = |name: &str| directory.starts_with(root().join(name));
        assert!(has(directory) || !is_below("crates"), "ctl does not need {}", directory.display());
        assert!(!has(directory) || !is_below("squall"), "ctl depends on {}", directory.display());
    }
}

#[test]
fn cargo_test_reuses_the_build_of_cargo_run() {
    let name = |package: &str| package.split('|').next().map(str::to_owned);
    let in_ctl: BTreeSet<_> = packages(&["--package=squall-ctl", "--edges=no-dev"]).iter().map(|it| name(it)).collect();
    let mut different = &packages(&["--edges=no-dev"]) - &packages(&[]);
    different.retain(|package| in_ctl.contains(&name(package)));
    assert!(different.is_empty(), "a test needs more features; enable them in Cargo.toml: {different:#?}");
}

#[test]
fn tests_of_one_package_share_the_build_of_cargo_test() {
    let pinned = packages(&["--package=squall"]);
    let others = ["decoders", "simulation"].map(|name| format!("--package=squall-{name}"));
    for selection in [Vec::new(), others.iter().map(String::as_str).chain(["--package=squall"]).collect()] {
        let different = &pinned - &packages(&selection);
        assert!(different.is_empty(), "a test needs more features; enable them in squall/Cargo.toml: {different:#?}");
    }
}

#[test]
fn plain_cargo_needs_no_shell_and_no_particular_line_ends() {
    let read = |path: &str| std::fs::read_to_string(root().join(path)).unwrap();
    assert!(!read(".cargo/config.toml").contains("wrapper"));
    assert!(read(".gitattributes").lines().any(|line| line == "* text=auto eol=lf"));
}

/// Starting `rustdoc` costs more than a second for each crate, so crates without examples turn it off.
#[test]
fn examples_in_documentation_are_tested() {
    let has_example = |source: &str| {
        let comments =
            source.lines().filter_map(|line| ["/// ", "//! "].iter().find_map(|it| line.trim().strip_prefix(it)));
        let mut openings = comments.filter_map(|comment| comment.strip_prefix("```")).step_by(2);
        openings.any(|language| !["text", "yaml"].contains(&language))
    };
    let packages = workspace_packages();
    let targets = packages.iter().flat_map(|it| it["targets"].as_array().unwrap());
    for library in targets.filter(|target| target["kind"][0] == "lib") {
        let directory = Path::new(library["src_path"].as_str().unwrap()).parent().unwrap();
        let sources = files_with_extension(directory, "rs");
        let is_needed = sources.iter().any(|path| has_example(&std::fs::read_to_string(path).unwrap()));
        assert_eq!(library["doctest"], is_needed, "`doctest` of {}", library["name"]);
    }
}
