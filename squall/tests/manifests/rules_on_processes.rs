//! Tests that real processes and the simulation report the same errors for some of the cases.

use anyhow::{Context, ensure};
use futures_util::future::try_join_all;
use serde_json::{Value, json};
use squall_tool_tests::Case;

use crate::SERIAL;

/// The cases that take only seconds in real time.
const QUICK: [&str; 2] = ["pre-stop/no-hook", "selector/typo"];
/// The cases that cover the other checks and kinds of fixes.
const SLOW: [&str; 23] = [
    "autoscaled/replicas-set",
    "blocking-budget/max-unavailable",
    "blocking-budget/min-available",
    "budget/missing",
    "dead-node/every-taint",
    "dead-node/long-toleration",
    "deadline/short",
    "deep-liveness/probes-back-end",
    "deep-readiness/probes-back-end",
    "grace-period/zero",
    "min-ready/unset",
    "one-zone/zone-selector",
    "pre-stop/short-shell-sleep",
    "readiness/never-ready",
    "readiness/no-probe",
    "replicas/one-pod",
    "selector/extra-label",
    "spread/attracted",
    "startup/liveness-only",
    "strategy/all-unavailable",
    "strategy/recreate",
    "target-port/wrong-number",
    "webhook/default-policy",
];
/// The number of cases that run side by side on real processes, which mostly wait.
const PARALLEL_CASES: usize = 5;

#[tokio::test]
async fn both_backends_agree_on_quick_cases() -> anyhow::Result<()> {
    compare_backends(&QUICK).await
}

#[tokio::test]
#[ignore = "runs in real time for many minutes; ./check full runs it"]
async fn both_backends_agree_on_slow_cases() -> anyhow::Result<()> {
    compare_backends(&SLOW).await
}

async fn compare_backends(ids: &[&str]) -> anyhow::Result<()> {
    let _serial = SERIAL.lock().await;
    let all = Case::all()?;
    let find = |id: &&str| all.iter().find(|case| case.id == *id).with_context(|| format!("no case is named {id}"));
    for cases in ids.iter().map(find).collect::<anyhow::Result<Vec<_>>>()?.chunks(PARALLEL_CASES) {
        let real = try_join_all(cases.iter().map(|case| errors(case, "processes"))).await?;
        for (case, real) in cases.iter().zip(real) {
            let simulated = errors(case, "simulation").await?;
            ensure!(simulated == real, "{}: simulation: {simulated}, processes: {real}", case.id);
        }
    }
    Ok(())
}

/// Returns the verdict, and the rule, cause and remedy of each error.
async fn errors(case: &Case, backend: &str) -> anyhow::Result<Value> {
    let run = case.run(backend).await?;
    ensure!(run.report["targets"][0]["backend"] == backend, "{:#}", run.report);
    let errors = run.list("findings").filter(|finding| finding["severity"] == "error");
    let errors: Vec<Value> = errors.map(|error| json!([error["id"], error["fix"].is_object()])).collect();
    Ok(json!({"verdict": run.report["verdict"], "errors": errors}))
}

#[test]
fn slow_cases_exist() -> anyhow::Result<()> {
    let all = Case::all()?;
    let missing: Vec<&str> = SLOW.into_iter().filter(|id| all.iter().all(|case| case.id != *id)).collect();
    ensure!(missing.is_empty(), "no cases are named {missing:?}");
    Ok(())
}
