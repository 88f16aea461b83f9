//! `./check`: runs the linters and tests, and never edits the tree.
//!
//! [`tiers`] turns the command line into a plan, which is plain data ([`plan`]). [`run`] executes it, and [`report`]
//! sums it up.

#![expect(clippy::print_stdout, clippy::print_stderr, reason = "this program talks to a terminal")]

mod comparisons;
mod lints;
mod plan;
mod report;
mod run;
mod suites;
mod tiers;

use std::fs;
use std::path::Path;
use std::process::ExitCode;

use tiers::Tier;

const USAGE: &str = r#"usage: ./check [COMMAND | DIRECTORY...]

  cluster         the chapter, the demo and the README's experiments, on the build of "cargo run"
  quick           "cargo test", and on an optimized build the rule cases and all simulated scenarios
  (nothing)       also the linters and all other suites; installs Helm and kubectl into target/
  lint            only the linters
  remaining       what .ci/run adds to "cargo test": the linters, and some suites and comparisons on the same build
  full            everything, with the packages, the other comparisons, rustdoc, the ignored tests, and longer
                  simulations and fuzzing
  build           only compiles the optimized binaries and suites
  suites NAME...  only these suites, on an optimized build
  DIRECTORY       the lints and tests of the crates in a directory, such as squall/test, and its rule cases

"cluster" and "quick" need only Rust and a C compiler. "cluster --portable" tests the configuration of macOS."#;

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    if matches!(args.as_slice(), [flag] if flag == "-h" || flag == "--help") {
        println!("{USAGE}");
        return ExitCode::SUCCESS;
    }
    let tier = match Tier::parse(&args, packages_in) {
        Ok(tier) => tier,
        Err(problem) => {
            eprintln!("error: {problem}\n{USAGE}");
            return ExitCode::from(2);
        }
    };
    match run::all(&tier.plan()) {
        Ok(report) => {
            println!("{report}");
            if report.has_passed() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
        }
        Err(error) => {
            eprintln!("error: running the checks: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Returns the names of the packages in a directory and in its direct subdirectories.
fn packages_in(directory: &Path) -> Vec<String> {
    let subdirectories = fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path());
    let name = |manifest: String| Some(manifest.split_once("\nname = \"")?.1.split_once('"')?.0.to_owned());
    let directories = [directory.to_owned()].into_iter().chain(subdirectories);
    directories.filter_map(|directory| name(fs::read_to_string(directory.join("Cargo.toml")).ok()?)).collect()
}

#[test]
fn directory_has_its_own_package_and_those_one_level_below() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    assert_eq!(packages_in(&root.join("ctl")), ["squall-ctl", "squall-ctl-commands"]);
    assert!(packages_in(&root.join("docs")).is_empty() && packages_in(&root.join("missing")).is_empty());
}
