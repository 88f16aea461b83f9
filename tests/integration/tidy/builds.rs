//! Checks what keeps the builds short. `CONTRIBUTING.md` describes the conventions.

use std::collections::BTreeSet;
use std::process::Command;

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

#[test]
fn lite_binary_does_not_compile_the_tools() {
    let packages = packages(&["--package=squall-lite", "--edges=normal"]);
    let has = |name: &str| packages.iter().any(|package| package.starts_with(&format!("squall-{name}")));
    assert!(has("apiserver"));
    for name in ["application", "bench", "explore", "manifest", "remote"] {
        assert!(!has(name), "squall-lite depends on squall-{name}");
    }
}

#[test]
fn all_tiers_of_tests_share_one_build() {
    let different = &packages(&["--package=squall"]) - &packages(&["--workspace"]);
    assert!(different.is_empty(), "a test needs more features; enable them in squall/Cargo.toml: {different:#?}");
}

#[test]
fn tests_reuse_the_macros_of_the_first_build() {
    let mut different = &packages(&["--edges=no-dev"]) - &packages(&["--workspace"]);
    different.retain(|package| ["proc-macro2 ", "quote ", "syn "].iter().any(|name| package.starts_with(name)));
    assert!(different.is_empty(), "a test needs more features; enable them in squall/lite/Cargo.toml: {different:#?}");
}

#[test]
fn cluster_tests_reuse_the_first_build() {
    let tested = packages(&["--package=squall-lite", "--package=squall-ctl", "--package=squall-tests"]);
    let mut different = &packages(&["--edges=no-dev"]) - &tested;
    different.retain(|package| !["squall ", "squall-application "].iter().any(|name| package.starts_with(name)));
    assert!(different.is_empty(), "\"./check cluster\" would compile these again: {different:#?}");
}

#[test]
fn plain_cargo_needs_no_shell_and_no_particular_line_ends() {
    let read = |path: &str| std::fs::read_to_string(root().join(path)).unwrap();
    assert!(!read(".cargo/config.toml").contains("wrapper"));
    assert!(read(".gitattributes").lines().any(|line| line == "* text=auto eol=lf"));
}
