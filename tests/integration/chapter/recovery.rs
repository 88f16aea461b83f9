//! Tests that a cluster recovers as Kubernetes does by default, and that a run with `--recovery squall` names what it has
//! relied on.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use serde_json::Value;
use squall_tests::Lab;
use squall_tests::runs::{Workdir, outcome, reasons};

const UPDATE: &str = "{ctl: 'set image deployment web kubia=luksa/kubia:v2'}";
const ROLLED_OUT: &str = "{await: {rolledOut: {deployment: web, image: 'luksa/kubia:v2'}}, within: 5m}";

/// Runs steps on a Deployment of three pods, in a simulation with Kubernetes' timing: with Squall's recovery, and by default.
async fn simulate(steps: &str, seed: u64) -> [Value; 2] {
    let workdir = Workdir::new();
    let scenario = format!(
        "{{name: a, title: b, limit: 10m, cluster: {{nodes: 2}}, arms: [{{name: main, steps: [\
         {{ctl: 'create deployment web --image=luksa/kubia:v1 --replicas=3'}}, {{await: settled}}, {steps}]}}]}}"
    );
    std::fs::write(workdir.path().join("a.yaml"), scenario).unwrap();
    let mut records = Vec::new();
    for flag in [" --recovery squall", ""] {
        let record =
            workdir.simulate(&format!("chaos run a.yaml --timing k8s --seed {seed}{flag}")).await.records.remove(0);
        let differences = record["differences"].as_array().unwrap();
        assert_eq!(differences.is_empty(), flag.is_empty(), "{flag}: {differences:?}");
        records.push(record);
    }
    records.try_into().unwrap()
}

/// Returns how many virtual seconds a run has taken.
fn seconds(record: &Value) -> f64 {
    record["seconds"].as_f64().unwrap()
}

#[tokio::test]
#[cfg_attr(debug_assertions, ignore = "run ./check suites slow_simulations")]
async fn simulated_deposed_leader_breaks_an_invariant_as_the_effect_of_its_fault() {
    let steps = format!(
        "{{fault: {{pause: controller-leader}}, name: frozen}}, {{sleep: 25s}}, {{heal: frozen}}, {{sleep: 1s}}, {UPDATE}, {ROLLED_OUT}, {{sleep: 15s}}"
    );
    // The two leaders race, so either can create the extra pod.
    let mut degraded = 0;
    for seed in 1..=4 {
        let [fenced, unfenced] = simulate(&steps, seed).await;
        assert_eq!(outcome(&fenced), "pass", "seed {seed}: {}", reasons(&fenced));
        let is_excused =
            outcome(&unfenced) == "degraded" && reasons(&unfenced).contains("went on writing after the fault frozen");
        assert!(is_excused || outcome(&unfenced) == "pass", "seed {seed}: {}", reasons(&unfenced));
        degraded += usize::from(is_excused);
    }
    assert!(degraded > 0);
}

#[tokio::test]
#[cfg_attr(debug_assertions, ignore = "run ./check suites slow_simulations")]
async fn simulated_watches_back_off_after_the_apiservers_were_down() {
    let steps = format!(
        "{{fault: {{kill: apiservers}}, name: down}}, {{sleep: 20s}}, {{heal: down}}, {{sleep: 2s}}, {UPDATE}, {ROLLED_OUT}"
    );
    let [at_once, late] = simulate(&steps, 1).await;
    assert_eq!([outcome(&at_once), outcome(&late)], ["pass"; 2], "{}\n{}", reasons(&at_once), reasons(&late));
    let delay = seconds(&late) - seconds(&at_once);
    assert!((10.0..150.0).contains(&delay), "the two back-offs of client-go cannot take {delay} s");
}

#[tokio::test]
#[cfg_attr(debug_assertions, ignore = "run ./check suites slow_simulations")]
async fn simulated_write_is_not_repeated_after_a_lost_response() {
    let steps = "{fault: {loseResponse: 'POST configmaps #1'}}, {ctl: 'create configmap once'}";
    let [repeated, failed] = simulate(steps, 1).await;
    assert_eq!(outcome(&repeated), "pass", "{}", reasons(&repeated));
    assert!(reasons(&failed).contains("it is not repeated"), "{}", reasons(&failed));
}

#[tokio::test]
#[cfg_attr(debug_assertions, ignore = "run ./check suites slow_simulations")]
async fn simulated_containers_restart_on_time_while_their_status_cannot_be_written() {
    let container = "{name: kubia, image: nginx, livenessProbe: {tcpSocket: {port: 81}, periodSeconds: 2}}";
    for fault in ["{kill: apiservers}", "{pause: apiservers}", "{cut: {from: node-0}}"] {
        let workdir = Workdir::new();
        let pod =
            format!("{{apiVersion: v1, kind: Pod, metadata: {{name: web}}, spec: {{containers: [{container}]}}}}");
        std::fs::write(workdir.path().join("pod.yaml"), pod).unwrap();
        // The next two restarts are due after backoffs of 10 and 20 s.
        let scenario = format!(
            "{{name: a, title: b, limit: 5m, cluster: {{nodes: 1}}, arms: [{{name: main, steps: [\
             {{ctl: 'create -f pod.yaml'}}, {{await: {{restarts: {{count: 1}}}}}}, {{fault: {fault}, name: outage}}, \
             {{sleep: 60s}}, {{heal: outage}}, {{await: {{restarts: {{count: 3}}}}, within: 10s}}]}}]}}"
        );
        std::fs::write(workdir.path().join("a.yaml"), scenario).unwrap();
        let record = workdir.simulate("chaos run a.yaml --timing k8s").await.records.remove(0);
        assert_eq!(outcome(&record), "pass", "{fault}: {}", reasons(&record));
    }
}

#[tokio::test]
async fn write_waits_for_a_quorum_on_the_cluster_clock_and_counts_once() -> anyhow::Result<()> {
    let lab = Lab::with_size(3, 1, 0).await?;
    let ctl = lab.ctl()?;
    // A controller-manager's own writes would be counted too.
    ctl.succeed("fault kill controller-manager-0").await?;
    let leader = lab.raft_leader().await?.index;
    ctl.succeed(&format!("fault kill apiserver-{} apiserver-{}", (leader + 1) % 3, (leader + 2) % 3)).await?;
    // In real time, Kubernetes' limit would outlast this one, and the command would get no response.
    let failed = ctl.run("create configmap lost --request-timeout=6s").await?;
    assert!(failed.stderr.contains("no quorum") && failed.stderr.contains("it is not repeated"), "{failed:?}");
    let metrics = squall_tests::Rest::for_member(&lab, leader)?.text("/metrics").await?;
    assert!(metrics.contains("squall_proposals_total{outcome=\"Unconfirmed\"} 1\n"), "{metrics}");

    // A program's own client still repeats its write until the quorum is back.
    let (created, healed) =
        tokio::join!(lab.create("{apiVersion: v1, kind: ConfigMap, metadata: {name: kept}}"), async {
            ctl.run("create configmap lost --request-timeout=6s").await?;
            ctl.succeed("fault heal --all").await
        });
    healed.and(created)
}

#[tokio::test]
#[cfg_attr(debug_assertions, ignore = "run ./check suites slow_simulations")]
async fn simulated_outage_of_the_apiservers_loses_requests_with_some_seeds() {
    // The book's app would hide most losses, because it serves until its grace period ends.
    let steps = r#"{ctl: 'set image deployment web kubia=nginx:1.26'}, {ctl: 'expose deployment web --port=80'},
        {ctl: 'patch deployment web -p "{spec: {template: {spec: {containers: [{name: kubia, lifecycle: {preStop: {sleep: {seconds: 5}}}}]}}}}"'},
        {await: {rolledOut: {deployment: web}}}, {await: settled}, {load: {service: web, rate: 2}},
        {fault: {kill: apiservers}, at: 'POST replicasets #1', for: 20s}, {ctl: 'set image deployment web kubia=nginx:1.27'},
        {await: {rolledOut: {deployment: web, image: 'nginx:1.27'}}, within: 5m}, {sleep: 30s}"#;
    for seed in 1..=8 {
        let [at_once, late] = simulate(steps, seed).await;
        assert_eq!(outcome(&at_once), "pass", "seed {seed}: {}", reasons(&at_once));
        if reasons(&late).contains("exited while nodes still sent it requests") {
            return;
        }
    }
    panic!("no seed lost a request");
}
