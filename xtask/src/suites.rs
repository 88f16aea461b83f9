//! The suites that `cargo test` leaves out, and how each runs.

use crate::plan::{Priority, Stage, Step};

/// Tests that are selected by one name.
#[derive(Debug, PartialEq, Eq)]
pub struct Suite {
    pub name: &'static str,
    source: Source,
    clock: Clock,
}

#[derive(Debug, PartialEq, Eq)]
enum Source {
    /// The test target with the name of the suite.
    Target,
    /// The tests of the chapter and the demo that an unoptimized build ignores.
    SlowSimulations,
    /// The package with this name after `squall-`.
    Package(&'static str),
}

/// The time that the tests depend on.
#[derive(Debug, PartialEq, Eq)]
enum Clock {
    Real,
    Simulated,
    /// Only the tests with `simulated` in their paths have a simulated clock.
    Both,
}

pub const ALL: [Suite; 14] = [
    Suite { name: "rules", source: Source::Target, clock: Clock::Real },
    Suite { name: "scenarios", source: Source::Target, clock: Clock::Simulated },
    Suite { name: "slow_simulations", source: Source::SlowSimulations, clock: Clock::Simulated },
    Suite { name: "clusters", source: Source::Target, clock: Clock::Real },
    Suite { name: "earlier_releases", source: Source::Target, clock: Clock::Real },
    Suite { name: "interfaces", source: Source::Target, clock: Clock::Real },
    Suite { name: "lab", source: Source::Target, clock: Clock::Both },
    Suite { name: "rollouts", source: Source::Target, clock: Clock::Real },
    Suite { name: "manifests", source: Source::Target, clock: Clock::Both },
    Suite { name: "deploys", source: Source::Target, clock: Clock::Real },
    Suite { name: "simulation", source: Source::Package("simulation"), clock: Clock::Simulated },
    Suite { name: "decoders", source: Source::Package("decoders"), clock: Clock::Simulated },
    Suite { name: "xtask", source: Source::Package("xtask"), clock: Clock::Real },
    Suite { name: "clients", source: Source::Package("client-tests"), clock: Clock::Real },
];

/// Starts the tests of a binary that [`build`] has built. With `SQUALL_BUILT`, they do not start Cargo again.
pub const CARGO_TEST: &str = "env SQUALL_BUILT=1 cargo test --locked --profile ci --no-fail-fast";

/// The CPU time in seconds for the simulation of the store, which has no natural end. The fuzzer gets a twentieth.
#[derive(Debug, Clone, Copy)]
pub struct Budget(pub u32);

pub fn named(name: &str) -> Result<&'static Suite, String> {
    let names = || ALL.map(|suite| suite.name).join(", ");
    ALL.iter().find(|suite| suite.name == name).ok_or_else(|| format!("{name} is no suite; choose from {}", names()))
}

/// Compiles the binaries and the suites.
pub fn build(suites: &[&Suite]) -> Stage {
    let (packages, targets): (Vec<&Suite>, Vec<&Suite>) =
        suites.iter().partition(|suite| matches!(suite.source, Source::Package(_)));
    let targets = Vec::from_iter(targets.iter().map(|suite| suite.selection())).join(" ");
    // With a test among its targets, Cargo selects the features of `cargo test`.
    let binaries = format!("cargo build --locked --profile ci --keep-going --bins --test left_out {targets}");
    let packages =
        packages.iter().map(|suite| format!("cargo test --locked --profile ci --no-run {}", suite.selection()));
    Stage::essential(Step::new("the optimized build", [binaries].into_iter().chain(packages)))
}

/// Runs the suites. The tests on real processes mostly wait, so the simulated ones run behind them.
pub fn run(suites: &[&Suite], Budget(seconds): Budget) -> Stage {
    let (mut real, mut simulated) = (Vec::new(), Vec::new());
    for suite in suites {
        let Suite { name, source, clock, .. } = suite;
        let test = |filter: &str| format!("env SQUALL_SHARE={seconds} {CARGO_TEST} {} -- {filter}", suite.selection());
        match clock {
            Clock::Real => real.push(Step::new(*name, [test("")])),
            Clock::Simulated if *source == Source::SlowSimulations => {
                simulated.push(Step::new(*name, [test("simulated_")]));
            }
            Clock::Simulated => simulated.push(Step::new(*name, [test("")])),
            Clock::Both => {
                real.push(Step::new(*name, [test("--skip simulated")]));
                simulated.push(Step::new(format!("{name}, simulated"), [test("simulated")]));
            }
        }
        if *name == "decoders" {
            let fuzz = format!("{{ci}}/decoders --seconds {} --seed {{day}}", seconds / 20);
            simulated.push(Step::new("fuzzing", [fuzz]));
        }
    }
    Stage { foreground: real, background: vec![(Priority::Low, simulated)], is_essential: false }
}

/// Returns a step that runs tests on the build of `cargo test`, after [`build_unoptimized`].
pub fn unoptimized(name: &str, selection: &str) -> Step {
    Step::new(name, [format!("env SQUALL_BUILT=1 cargo test --locked {selection}")])
}

/// Adds the binaries to the build of `cargo test`.
pub fn build_unoptimized() -> Stage {
    Stage::essential(Step::new("the binaries", ["cargo build --locked --bins --test left_out"]))
}

impl Suite {
    /// Returns the options that make Cargo select the tests.
    fn selection(&self) -> String {
        match self.source {
            Source::Target => format!("--test {}", self.name),
            Source::SlowSimulations => "--test chapter --test demo".to_owned(),
            Source::Package(name) => format!("-p squall -p squall-{name}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn names() -> BTreeSet<&'static str> {
        ALL.iter().map(|suite| suite.name).collect()
    }

    #[test]
    fn each_target_that_cargo_test_leaves_out_is_a_suite() {
        let manifests = concat!(include_str!("../../tests/Cargo.toml"), include_str!("../../squall/tests/Cargo.toml"));
        let targets =
            manifests.split("[[test]]").filter(|it| it.starts_with("\nname") && it.contains("\ntest = false"));
        let targets: BTreeSet<&str> = targets.filter_map(|target| target.split('"').nth(1)).collect();
        assert_eq!(targets, ALL.iter().filter(|it| it.source == Source::Target).map(|it| it.name).collect());
    }

    #[test]
    fn cargo_test_shows_each_suite_as_ignored() {
        let lines = include_str!("../../tests/integration/left_out.rs").lines();
        let listed = lines.filter_map(|line| line.trim().split_once(": \"run ./check suites "));
        assert_eq!(listed.map(|(name, _)| name).collect::<BTreeSet<_>>(), names());
    }

    #[test]
    fn hosted_workflow_has_each_suite_in_one_shard() {
        let shards = include_str!("../../.github/workflows/check.yml").lines();
        let mut listed = Vec::from_iter(
            shards.filter_map(|line| line.trim().strip_prefix("- suites ")).flat_map(str::split_whitespace),
        );
        listed.sort_unstable();
        assert_eq!(listed, Vec::from_iter(names()));
    }

    #[test]
    fn mixed_suite_runs_each_test_once() {
        let stage = run(&[named("lab").unwrap()], Budget(60));
        assert!(stage.foreground[0].commands[0].line.ends_with("--test lab -- --skip simulated"));
        assert!(stage.background[0].1[0].commands[0].line.ends_with("--test lab -- simulated"));
    }
}
