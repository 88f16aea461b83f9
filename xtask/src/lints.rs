//! The formatters, linters and type checkers.

use crate::plan::{Need, Step};

const WITH_TOOLS: &str = "env PATH={root}/target/tools:{path}";
const PYTHON: &str = "env PYTHONPATH={root}/target/python python3 -m";

pub fn all() -> Vec<Step> {
    let deny = Need::provided("cargo-deny", "env PATH={root}/target/tools:{path} cargo deny --version");
    let mdbook = Need::provided("mdbook", "env PATH={root}/target/tools:{path} mdbook --version");
    let licenses = format!("{WITH_TOOLS} cargo deny --log-level error check licenses bans sources");
    vec![
        formatting(),
        install_tools(),
        Step::new("licenses and sources of dependencies", [licenses]).needing(&[deny]),
        Step::new("the manual", [format!("{WITH_TOOLS} mdbook build docs")]).needing(&[mdbook]),
        python(),
        scripts_of_the_web_ui(),
        go(),
        clippy("--workspace"),
    ]
}

pub fn install_tools() -> Step {
    Step::new("installing Helm, kubectl and linters", ["tests/install-tools"])
}

pub fn formatting() -> Step {
    // A macro declares the modules of the rules, so `cargo fmt` does not find them.
    let rules = "rustfmt --edition 2024 --check squall/test/manifest-test/src/rules/*/mod.rs";
    Step::new("formatting", ["cargo fmt --all -- --check", rules])
}

pub fn clippy(selection: &str) -> Step {
    // `--all-targets` leaves out the suites with `test = false`.
    let has_suites =
        selection == "--workspace" || selection.contains("squall-tests") || selection.contains("squall-tool-tests");
    let targets = ["--all-targets"].into_iter().chain(has_suites.then_some("--test *"));
    Step::new(
        "Clippy",
        targets.map(|it| format!("cargo clippy --locked --keep-going {selection} {it} -- --deny warnings")),
    )
}

fn python() -> Step {
    let ruff = "ruff check --no-cache --config packaging/python/pyproject.toml";
    let mypy = "mypy --cache-dir /dev/null";
    let lines = [
        format!("env -C packaging/python {PYTHON} ruff check --no-cache"),
        format!("env -C packaging/python {PYTHON} ruff format --no-cache --check"),
        format!("env -C packaging/python {PYTHON} {mypy}"),
        format!("{PYTHON} {ruff} examples/grpc examples/processes tests/data/images"),
        format!("{PYTHON} {mypy} --strict examples/processes/server.py"),
        format!("{PYTHON} {mypy} --strict --ignore-missing-imports examples/grpc/*.py"),
        format!("{PYTHON} ruff check --no-cache tests/compare"),
        format!("{PYTHON} ruff format --no-cache --check tests/compare"),
        format!(
            "env MYPYPATH=tests {PYTHON} {mypy} --strict tests/compare/run tests/compare/*.py tests/compare/*/*.py \
             tests/compare/servers/servers/wsgi.py"
        ),
        format!("env MYPYPATH=tests/compare/application/programs {PYTHON} {mypy} --strict -m api -m front -m store"),
    ];
    let tools = Need::provided("ruff and mypy", "test -d target/python/ruff -a -d target/python/mypy");
    Step::new("Python", lines).needing(&[tools])
}

fn scripts_of_the_web_ui() -> Step {
    // Each script is loaded together with stage.js, but never with the other script.
    let lines = ["page", "player"].map(|script| {
        format!(
            "target/typescript/node_modules/.bin/tsc --noEmit --allowJs --checkJs --strict --target es2022 \
             --lib es2022,dom,dom.iterable crates/ui/assets/stage.js crates/ui/assets/{script}.js"
        )
    });
    let tsc = Need::provided("TypeScript", "test -x target/typescript/node_modules/.bin/tsc");
    Step::new("the scripts of the web UI", lines).needing(&[tsc])
}

fn go() -> Step {
    let lines = [
        "go vet examples/processes/server.go",
        "go vet tests/compare/servers/servers/http/main.go",
        "go vet tests/compare/nodes/app/main.go",
        "go vet tests/data/images/static/main.go",
        "go vet -C tests/compare/porcupine .",
    ];
    Step::new("Go", lines).needing(&[Need::GO])
}

/// Vets the Go programs that compile much of Kubernetes.
pub fn go_with_kubernetes() -> Step {
    // With these flags, the test of the Go operator reuses the compiled packages.
    let lines = ["apiserver/codec", "flux"].map(|directory| {
        format!("env CGO_ENABLED=0 GOGC=400 go vet -C tests/compare/{directory} -gcflags=all=-N\\ -l\\ -dwarf=false .")
    });
    Step::new("Go programs that use Kubernetes", lines).needing(&[Need::GO])
}

pub fn doc_links() -> Step {
    let line = "env RUSTDOCFLAGS=--deny=warnings\\ --allow=rustdoc::private_intra_doc_links \
                cargo doc --workspace --locked --lib --no-deps --document-private-items";
    Step::new("links in doc comments", [line])
}
