//! Tests that the shortcuts of the simulation change no outcome of a rule's case.
//!
//! Each scenario that a case exports runs as it is, and on a *full* cluster: one that is not lean, has three apiservers
//! with Raft, and sends every call through TLS and HTTP/2. The runs that verify fixes are not exported, and so are not
//! compared.

use std::collections::BTreeSet;
use std::fs;
use std::ops::RangeInclusive;
use std::path::Path;

use anyhow::{Context, bail, ensure};
use futures_util::{StreamExt, stream};
use serde_json::{Value, json};
use squall_api::manifest;
use squall_tests::{Ctl, require_for};
use squall_tool_tests::{Case, has_helm};

use crate::SERIAL;

/// The two clusters draw different random numbers from one seed, so they can place pods and route requests differently.
/// They disagree only if they have no outcome in common for all of these seeds.
const SEEDS: RangeInclusive<u64> = 1..=5;
const QUICK: [&str; 5] = [
    "budget/missing",
    "deep-liveness/probes-itself",
    "failed-calls/wrong-port",
    "pre-stop/no-hook",
    "strategy/recreate",
];

/// What happened in a run, without times, numbers of requests and names of pods.
type Outcome = BTreeSet<String>;

#[tokio::test]
async fn shortcuts_change_no_outcome_of_quick_cases() -> anyhow::Result<()> {
    let compared = compare_cases(|case| QUICK.contains(&&*case.id)).await?;
    ensure!(compared == QUICK.len(), "only {compared} of the cases {QUICK:?} export a scenario");
    Ok(())
}

#[tokio::test]
#[ignore = "simulates every case on a full cluster; ./check full runs it"]
async fn shortcuts_change_no_outcome_of_any_case() -> anyhow::Result<()> {
    compare_cases(|case| !case.is_chart() || require_for(&case.id, "Helm", has_helm())).await.map(drop)
}

/// Returns the number of selected cases that export a scenario.
#[expect(clippy::print_stdout, reason = "the log of the test names the cases that it cannot compare")]
async fn compare_cases(is_selected: fn(&Case) -> bool) -> anyhow::Result<usize> {
    let _serial = SERIAL.lock().await;
    let cases: Vec<Case> = Case::all()?.into_iter().filter(is_selected).collect();
    let results = stream::iter(&cases).map(compare_case).buffered(std::thread::available_parallelism()?.get());
    let (mut compared, mut failures) = (0, Vec::new());
    for (case, result) in cases.iter().zip(results.collect::<Vec<_>>().await) {
        match result {
            Ok(0) => println!("{} is not compared, because it exports no scenario", case.id),
            Ok(_) => compared += 1,
            Err(error) => failures.push(format!("{}: {error:#}", case.id)),
        }
    }
    ensure!(failures.is_empty(), "{}", failures.join("\n"));
    Ok(compared)
}

/// Returns the number of scenarios that the case exports.
async fn compare_case(case: &Case) -> anyhow::Result<usize> {
    let dir = tempfile::tempdir()?;
    let output = case.output(&format!("--backend simulation --export {}", dir.path().display())).await?;
    ensure!(output.code == 0, "exporting the scenarios: {output:?}");
    let ctl = Ctl::in_dir(dir.path())?.with_env("TMPDIR", &dir.path().to_string_lossy());
    let commands = output.stdout.lines().filter_map(|line| line.split(" chaos run ").nth(1));
    let scenarios: Vec<&str> = commands.filter_map(|arguments| arguments.split(' ').next()).collect();
    for scenario in &scenarios {
        compare_scenario(&ctl, Path::new(scenario)).await?;
    }
    Ok(scenarios.len())
}

async fn compare_scenario(ctl: &Ctl, lean_file: &Path) -> anyhow::Result<()> {
    let mut scenario = manifest::parse(&fs::read_to_string(lean_file)?).map_err(anyhow::Error::msg)?;
    let cluster = &mut scenario["cluster"];
    ensure!(cluster["lean"] == true, "the exported cluster is not lean: {cluster}");
    cluster["lean"] = json!(false);
    // Links rule out direct calls.
    cluster["links"] = json!(true);
    cluster["apiservers"] = json!(3);
    cluster["controllerManagers"] = json!(2);
    let full_file = lean_file.with_extension("full.yaml");
    fs::write(&full_file, manifest::to_yaml(&scenario))?;

    let (mut lean, mut full) = (BTreeSet::new(), BTreeSet::new());
    for seed in SEEDS {
        lean.insert(outcome(ctl, lean_file, seed).await?);
        full.insert(outcome(ctl, &full_file, seed).await?);
        if !lean.is_disjoint(&full) {
            return Ok(());
        }
    }
    bail!("{} differs for the seeds {SEEDS:?}\nwith shortcuts: {lean:#?}\nwithout them: {full:#?}", scenario["name"])
}

async fn outcome(ctl: &Ctl, scenario: &Path, seed: u64) -> anyhow::Result<Outcome> {
    let flags = format!("--timing k8s --backend simulation --seed {seed} --no-shrink -o json");
    let output = ctl.run(&format!("chaos run {} {flags}", scenario.display())).await?;
    let records: Value = serde_json::from_str(&output.stdout).with_context(|| format!("reading {output:?}"))?;
    let mut outcome = Outcome::from([format!("the verdict is {}", records[0]["verdict"]["outcome"])]);
    for arm in list(&records[0], "arms")? {
        let (name, requests) = (&arm["name"], &arm["requests"]);
        let steps = list(arm, "steps")?;
        outcome.extend((!arm["stopped"].is_null()).then(|| format!("{name} stopped after {} steps", steps.len())));
        let missed = steps.iter().filter(|step| !step["missed"].is_null());
        outcome.extend(missed.map(|step| format!("{name} missed the step {}", step["text"])));
        let failures = list(requests, "failures")?.iter();
        outcome.extend(failures.map(|failure| format!("{name} lost requests because of {}", failure["breaker"])));
    }
    Ok(outcome)
}

fn list<'a>(object: &'a Value, key: &str) -> anyhow::Result<&'a Vec<Value>> {
    object[key].as_array().with_context(|| format!("the result has no list `{key}`: {object}"))
}
