//! The scenarios that break links and leaders. They run in a simulation, and so in every build.

use squall_tests::runs::{Workdir, outcome, reasons};

use crate::SERIAL;

const LINK_AND_LEADER_SCENARIOS: [&str; 11] = [
    "controller-killed",
    "controller-paused",
    "deaf-node",
    "held-watch",
    "lagging-apiserver",
    "late-successor",
    "leader-isolated",
    "node-isolated",
    "nodes-apart",
    "quorum-lost",
    "raft-leader-paused",
];

#[tokio::test]
async fn expectation_outlasts_its_evidence_and_merge_needs_every_shard() {
    let _serial = SERIAL.lock().await;
    let workdir = Workdir::new();
    let scenario = |expected: &str| {
        let text = format!(
            "{{name: a, title: b, cluster: {{apiservers: 1, controllerManagers: 1, nodes: 1}}, arms: [{{name: c, steps: [\
             {{ctl: create deployment web --image=luksa/kubia:v1}}, {{await: {{rolledOut: {{deployment: web}}}}}}, \
             {{fault: {{kill: deployment/web}}}}, {{await: {{restarts: {{count: 1}}}}}}, {{ctl: delete deployment web}}], \
             expect: [{{that: {expected}}}]}}]}}"
        );
        std::fs::write(workdir.path().join("a.yaml"), text).unwrap();
    };
    let run = async |flags: &str| {
        workdir.ctl.run(&format!("chaos run a.yaml --backend simulation --no-shrink{flags}")).await.unwrap()
    };
    let merge = async |files: &str| workdir.ctl.run(&format!("chaos merge {files}")).await.unwrap().code;
    scenario("{objects: {kind: Pod, where: has(object.stauts), count: 0}}");
    assert_eq!(run("").await.code, 2);
    scenario("{restarts: {count: 0}}");
    assert_eq!(run("").await.code, 1);
    scenario("{restarts: {count: 1}}");
    for shard in [1, 2] {
        assert_eq!(run(&format!(" --seeds 1..2 --shard {shard}/2 --results {shard}.json")).await.code, 0);
    }
    scenario("{restarts: {count: '>=1'}}");
    assert_eq!(run(" --seeds 1..2 --shard 2/2 --results other.json").await.code, 0);
    let codes = [
        merge("1.json 2.json").await,
        merge("1.json").await,
        merge("1.json other.json").await,
        merge("1.json 1.json").await,
    ];
    assert_eq!(codes, [0, 4, 4, 2]);
}

#[tokio::test]
#[cfg_attr(not(feature = "portable"), ignore = "run ./check suites scenarios")]
async fn link_and_leader_scenarios_pass() {
    let _serial = SERIAL.lock().await;
    let runs = Workdir::new().simulate(&format!("chaos run {}", LINK_AND_LEADER_SCENARIOS.join(" "))).await;
    assert_eq!(runs.records.len(), LINK_AND_LEADER_SCENARIOS.len());
    for record in &runs.records {
        assert_eq!(outcome(record), "pass", "{}: {}", record["scenario"], reasons(record));
    }
}
