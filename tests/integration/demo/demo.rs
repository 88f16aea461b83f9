//! Tests `squall demo`.

use serde_json::{Value, json};
use squall_lab::demo::Phase;
use squall_tests::Ctl;

use crate::SERIAL;

#[tokio::test]
async fn demo_passes_and_reports_its_figures() {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir().unwrap();
    let output = Ctl::in_dir(dir.path()).unwrap().run("demo -o json").await.unwrap();
    assert_eq!(output.code, 0, "{}", output.stderr);
    let summary: Value = serde_json::from_str(&output.stdout).unwrap();
    assert_eq!(summary["reasons"], Value::Array(Vec::new()));
    assert_eq!(summary["failedRequests"], 0);
    assert!(summary["requests"]["v1"].as_u64() > Some(0) && summary["requests"]["v2"].as_u64() > Some(0), "{summary}");
    let faults = summary["faults"].as_array().unwrap();
    let killed: Vec<&str> = faults.iter().filter_map(|fault| fault["killed"].as_str()).collect();
    assert!(killed[0].starts_with("apiserver-") && killed[1].starts_with("controller-manager-"), "{killed:?}");
    assert!(faults.iter().all(|fault| fault["killed"] != fault["successor"]), "{faults:?}");
    assert!(summary["verdict"]["changes"].as_u64() > Some(30), "{summary}");
    let ends = summary["updates"].as_array().unwrap().iter();
    let ends: Value = ends.map(|update| json!([update["method"], update["finished"], update["podsAtEnd"]])).collect();
    assert_eq!(ends, json!([["rolling-update", false, {"v1": 2, "v2": 2}], ["deployment", true, {"v2": 3}]]));
    // Without a terminal, standard error has one line per phase.
    let phases: Vec<&str> = output.stderr.lines().filter_map(|line| Some(line.split_once(" s  ")?.1)).collect();
    let expected = [
        Phase::Starting,
        Phase::Deploying,
        Phase::RollingOut,
        Phase::Leaderless,
        Phase::Rejoining,
        Phase::UpdatingTwice,
        Phase::CutOff,
    ];
    assert_eq!(phases, expected.map(Phase::as_str), "{}", output.stderr);
}

/// On a busy machine, the standby can take several times as long as usual to take over.
#[tokio::test]
#[cfg_attr(debug_assertions, ignore = "run ./check suites slow_simulations")]
async fn simulated_slow_takeover_loses_no_request() {
    let pause = "  - {fault: {pause: controller-standby}, for: 3500ms}\n  - ctl: set image";
    let scenario = include_str!("../../../crates/lab/src/demo/demo.yaml")
        .replace("../careful", "careful")
        .replace("  - ctl: set image", pause);
    assert!(scenario.contains(pause));
    let dir = tempfile::tempdir().unwrap();
    let examples = squall_tests::walkthrough::in_repository("examples/careful");
    std::os::unix::fs::symlink(examples, dir.path().join("careful")).unwrap();
    std::fs::write(dir.path().join("slow.yaml"), scenario).unwrap();
    let ctl = Ctl::in_dir(dir.path()).unwrap();
    ctl.succeed("chaos run slow.yaml --backend simulation --seeds 1..4 --no-shrink").await.unwrap();
}
