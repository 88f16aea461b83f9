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
fn ctl_does_not_compile_the_tools() {
    let packages = packages(&["--package=squall-lite", "--edges=normal"]);
    let has = |name: &str| packages.iter().any(|package| package.starts_with(&format!("squall-{name}")));
    assert!(has("apiserver"));
    for name in ["application", "bench", "explore", "manifest", "remote"] {
        assert!(!has(name), "ctl depends on squall-{name}");
    }
}

#[test]
fn cargo_test_reuses_the_build_of_cargo_run() {
    let name = |package: &str| package.split('|').next().map(str::to_owned);
    let in_ctl: BTreeSet<_> =
        packages(&["--package=squall-lite", "--edges=no-dev"]).iter().map(|it| name(it)).collect();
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
