//! The commands of `./check`, and the plan of each. `CONTRIBUTING.md` describes them.

use std::path::Path;

use crate::plan::{Plan, Priority, Stage, Step};
use crate::suites::{self, Budget, CARGO_TEST, Suite};
use crate::{comparisons, lints};

const SHORT: Budget = Budget(20);
const NIGHTLY: Budget = Budget(3600);
/// This test waits for 30 minutes.
const SLOWEST_TEST: &str = "lesson_works_at_any_pace";
/// On a busy machine, some runs of this test are inconclusive.
const QUIET_TEST: &str = "every_scenario_fails_without_its_protection_on_processes";

#[derive(Debug, PartialEq, Eq)]
pub enum Tier {
    Cluster,
    /// Like `Cluster`, in the configuration of macOS, which has no real processes.
    PortableCluster,
    Quick,
    Default,
    Lint,
    Remaining,
    Full,
    Build,
    Suites(Vec<&'static Suite>),
    Packages(Vec<String>),
}

impl Tier {
    /// Parses the command line. `packages_in` returns the names of the packages in a directory.
    pub fn parse(args: &[String], packages_in: impl Fn(&Path) -> Vec<String>) -> Result<Self, String> {
        Ok(match Vec::from_iter(args.iter().map(String::as_str)).as_slice() {
            [] => Self::Default,
            ["cluster"] if cfg!(target_os = "linux") => Self::Cluster,
            ["cluster"] | ["cluster", "--portable"] => Self::PortableCluster,
            ["quick"] => Self::Quick,
            ["lint"] => Self::Lint,
            ["remaining"] => Self::Remaining,
            ["full"] => Self::Full,
            ["build"] => Self::Build,
            ["suites", names @ ..] if !names.is_empty() => {
                Self::Suites(names.iter().map(|name| suites::named(name)).collect::<Result<_, _>>()?)
            }
            directories => {
                let found = Vec::from_iter(directories.iter().map(|directory| packages_in(Path::new(directory))));
                if let Some(index) = found.iter().position(Vec::is_empty) {
                    return Err(format!("{} is no command, and no directory with a crate", directories[index]));
                }
                Self::Packages(found.concat())
            }
        })
    }

    pub fn plan(&self) -> Plan {
        let suites = self.suites();
        let (build, run) = (suites::build(&suites), suites::run(&suites, SHORT));
        let cargo_test = || Stage::of([Step::new("cargo test", ["cargo test --locked --no-fail-fast"])]);
        let stages = match self {
            Self::Cluster => vec![cluster("")],
            Self::PortableCluster => vec![cluster("--features squall-ctl/portable -- simulated:: demo_passes")],
            Self::Quick => vec![cargo_test(), build, run],
            Self::Default => {
                let lints = lints::all().into_iter().chain([lints::go_with_kubernetes()]);
                vec![Stage::of(lints), cargo_test(), build, run]
            }
            Self::Lint => vec![Stage::of(lints::all())],
            Self::Remaining => remaining(),
            Self::Full => {
                let lints = lints::all().into_iter().chain([lints::go_with_kubernetes(), lints::doc_links()]);
                vec![Stage::of(lints), cargo_test(), build, nightly(&suites), Stage::of(steps_for_a_quiet_machine())]
            }
            Self::Build => vec![build],
            Self::Suites(_) => vec![build, run],
            Self::Packages(packages) => vec![Stage::of(steps_for_packages(packages))],
        };
        Plan { stages, note: self.note(&suites) }
    }

    /// Returns the suites that the tier builds with optimization.
    fn suites(&self) -> Vec<&'static Suite> {
        let is_included = |suite: &&Suite| match self {
            Self::Cluster | Self::PortableCluster | Self::Lint | Self::Remaining | Self::Packages(_) => false,
            Self::Quick => ["rules", "scenarios"].contains(&suite.name),
            Self::Default | Self::Full | Self::Build => true,
            Self::Suites(chosen) => chosen.contains(suite),
        };
        suites::ALL.iter().filter(is_included).collect()
    }

    fn note(&self, included: &[&Suite]) -> Option<String> {
        let others = suites::ALL.iter().filter(|suite| !included.contains(suite));
        let others = Vec::from_iter(others.map(|suite| suite.name)).join(" ");
        match self {
            Self::Cluster => Some("Left to cargo test: the unit tests. It lists the other suites.".to_owned()),
            Self::PortableCluster => Some("Not run: the tests on real processes, which need Linux.".to_owned()),
            Self::Quick => Some(format!("Left to ./check, or to: ./check suites {others}")),
            Self::Remaining => {
                Some("Left to ./check: the other suites, and the tests that were filtered out.".to_owned())
            }
            Self::Default => {
                Some("Left to ./check full: the packages, the comparisons and the ignored tests.".to_owned())
            }
            Self::Lint | Self::Full | Self::Build | Self::Suites(_) | Self::Packages(_) => None,
        }
    }
}

fn cluster(options: &str) -> Stage {
    let line = format!("cargo test --locked --no-fail-fast --test chapter --test demo {options}");
    Stage::of([Step::new("the chapter, the demo and the README", [line])])
}

/// What `.ci/run` adds to `cargo test`. It reuses that build, because an optimized one takes longer than all these steps.
fn remaining() -> Vec<Stage> {
    let steps = [
        suites::unoptimized("scenarios", "--test scenarios -- --skip every_incident_passes"),
        // Without optimization, these tests of memory would nearly double the time of the suite.
        suites::unoptimized("clusters", "--test clusters -- --skip resources::unread_ --skip memory::"),
        suites::unoptimized("earlier_releases", "--test earlier_releases"),
        suites::unoptimized("xtask", "-p squall -p squall-xtask"),
        comparisons::kubectl("{dev}"),
        comparisons::commands("{dev}", 100),
    ];
    vec![suites::build_unoptimized(), Stage::of(steps), Stage::of(lints::all())]
}

fn steps_for_packages(packages: &[String]) -> Vec<Step> {
    // With `squall` selected, any set of packages shares one build (see squall/Cargo.toml).
    let selection = format!("-p squall -p {}", packages.join(" -p "));
    let tests = Step::new("tests", [format!("cargo test --locked --no-fail-fast {selection}")]);
    let mut steps = vec![lints::formatting(), lints::clippy(&selection), tests];
    if packages.iter().any(|name| name.starts_with("squall-manifest-") || name == "squall-application") {
        steps.push(Step::new("rule cases", ["cargo test --locked --profile ci --test rules"]));
    }
    steps
}

/// Both commands only warn, because other work on a shared machine makes any measurement worse now and then.
fn costs() -> Step {
    let cpu = "{ci}/squall bench all --only cost --baseline tests/data/fixtures/cost.json";
    Step::new("the size of the code, and the CPU cost of a fixed load", ["tests/code-size {ci}/squall", cpu])
}

/// The simulation and the fuzzer go on during the comparisons and the ignored tests, many of which mostly wait.
fn nightly(suites: &[&Suite]) -> Stage {
    let mut stage = suites::run(suites, NIGHTLY);
    let targets = "--test clusters --test interfaces --test lab --test manifests --test rollouts";
    let ignored = format!("{CARGO_TEST} {targets} -- --ignored --nocapture --skip {SLOWEST_TEST} --skip {QUIET_TEST}");
    let slowest = format!("{CARGO_TEST} --test interfaces -- --ignored {SLOWEST_TEST}");
    stage.foreground.push(comparisons::kubectl("{ci}"));
    stage.foreground.extend(comparisons::real());
    stage.foreground.push(Step::new("ignored tests", [ignored]));
    stage.background.push((Priority::Low, comparisons::simulated()));
    stage.background.push((Priority::Normal, vec![Step::new("a lesson at a slow pace", [slowest])]));
    stage
}

fn steps_for_a_quiet_machine() -> Vec<Step> {
    let mutants = format!("{CARGO_TEST} --test lab -- --ignored {QUIET_TEST}");
    let portable = "--features squall/portable --test rules";
    let portable = [
        format!("cargo build --locked --profile ci --bins {portable}"),
        "packaging/try-portable {ci}/squall".to_owned(),
        format!("{CARGO_TEST} {portable}"),
    ];
    vec![
        costs(),
        Step::new("the mutants of the scenarios, on real processes", [mutants]),
        Step::new("the packages", ["./dist", "packaging/try"]),
        Step::new("the portable build", portable),
        Step::new("restoring the binaries", ["cargo build --locked --profile ci --bins --test rules"]),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<Tier, String> {
        let packages_in = |directory: &Path| match directory.to_str() {
            Some("why") => vec!["squall-why".to_owned(), "squall-remote".to_owned()],
            Some("manifests") => vec!["squall-manifest-test".to_owned()],
            _ => Vec::new(),
        };
        Tier::parse(&Vec::from_iter(line.split_whitespace().map(str::to_owned)), packages_in)
    }

    /// Returns the command lines of a tier.
    fn lines(line: &str) -> String {
        let stages = parse(line).unwrap().plan().stages;
        let steps = stages
            .iter()
            .flat_map(|stage| stage.foreground.iter().chain(stage.background.iter().flat_map(|(_, steps)| steps)));
        steps.flat_map(|step| &step.commands).map(|command| format!("{}\n", command.line)).collect()
    }

    #[test]
    fn mistakes_are_named() {
        for (line, problem) in [
            ("why docs", "docs is no command"),
            ("cluster --fast", "cluster is no command"),
            ("suites", "suites is no command"),
            ("suites lab labs", "labs is no suite; choose from rules, "),
        ] {
            assert!(parse(line).unwrap_err().starts_with(problem), "{line}");
        }
    }

    #[test]
    fn tiers_run_what_they_promise() {
        for (tier, text, is_run) in [
            ("cluster", "--profile ci", false),
            ("quick", "--test scenarios --", true),
            ("quick", "install-tools", false),
            ("remaining", "--test clusters", true),
            ("remaining", "cargo clippy", true),
            ("remaining", "--profile ci", false),
            ("remaining", "{ci}", false),
            ("", "--test rollouts --", true),
            ("", "--test manifests -- simulated", true),
            ("", "--workspace --all-targets", true),
            ("lint", "--workspace --test *", true),
            ("full", "SQUALL_SHARE=3600", true),
            ("build", "SQUALL_BUILT", false),
            ("suites lab", "--test rollouts", false),
            ("why", "-p squall -p squall-why -p squall-remote", true),
            ("why", "--test rules", false),
            ("manifests", "--test rules", true),
        ] {
            assert_eq!(lines(tier).contains(text), is_run, "./check {tier}: {text}");
        }
    }

    #[test]
    fn tier_names_the_suites_that_it_leaves_out() {
        let note = parse("quick").unwrap().plan().note.unwrap();
        assert!(note.contains("./check suites slow_simulations clusters ") && !note.contains("rules"), "{note}");
    }
}
