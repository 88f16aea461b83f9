//! Tests that the requests of a `load` step meet what a real client would, and that a run which cannot tell is inconclusive.

use serde_json::{Value, json};
use squall_tests::runs::{Workdir, outcome, reasons};

use crate::SERIAL;

/// Runs `before`, starts a load on two pods of nginx, and runs `after`.
#[expect(clippy::unwrap_used, reason = "tests panic on failure")]
async fn simulate(is_headless: bool, before: &[Value], after: &[Value]) -> Value {
    let address = if is_headless { "--cluster-ip=None" } else { "" };
    let deploy = [
        json!({"ctl": "create deployment web --image=nginx:1.26 --replicas=2"}),
        json!({"ctl": format!("expose deployment web --port=80 {address}")}),
        json!({"await": {"rolledOut": {"deployment": "web"}}}),
    ];
    let load = [json!({"load": {"service": "web", "rate": 20}}), json!({"sleep": "500ms"})];
    let steps = [&deploy, before, &load, after, &[json!({"sleep": "3s"})]].concat();
    let scenario = json!({"name": "a", "title": "b", "arms": [{"name": "main", "steps": steps}],
        "cluster": {"apiservers": 1, "controllerManagers": 1, "nodes": 2}});
    let workdir = Workdir::new();
    std::fs::write(workdir.path().join("a.yaml"), scenario.to_string()).unwrap();
    workdir.simulate("chaos run a.yaml").await.records.remove(0)
}

fn allow(app: &str) -> Value {
    let ingress = json!([{"from": [{"podSelector": {"matchLabels": {"app": app}}}]}]);
    policy(&json!({"podSelector": {"matchLabels": {"app": "web"}}, "ingress": ingress}))
}

fn policy(spec: &Value) -> Value {
    json!({"apply": {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "only"},
        "spec": spec}})
}

#[tokio::test]
async fn update_that_locks_the_users_out_loses_requests() {
    let _serial = SERIAL.lock().await;
    for is_headless in [false, true] {
        for (before, after, expected) in [
            (vec![allow("front")], "front", "pass"),
            (vec![allow("front")], "other", "degraded"),
            (vec![], "other", "degraded"),
        ] {
            let record = simulate(is_headless, &before, &[allow(after)]).await;
            let reasons = reasons(&record);
            assert_eq!(outcome(&record), expected, "{is_headless}, {before:?}, {after}: {reasons}");
            assert_eq!(reasons.contains("the NetworkPolicy only"), expected == "degraded", "{reasons}");
        }
    }
}

#[tokio::test]
async fn policy_that_allows_nobody_loses_requests_from_the_start() {
    let _serial = SERIAL.lock().await;
    let no_egress =
        json!({"podSelector": {}, "policyTypes": ["Ingress", "Egress"], "ingress": [{"from": [{"podSelector": {}}]}]});
    for (spec, expected) in [
        (json!({"podSelector": {}, "policyTypes": ["Ingress"]}), "degraded"),
        (json!({"podSelector": {}, "ingress": [{"ports": [{"port": 81}]}]}), "degraded"),
        (no_egress, "degraded"),
        (json!({"podSelector": {}, "ingress": [{"ports": [{"port": 80}]}]}), "pass"),
        (json!({"podSelector": {"matchLabels": {"app": "other"}}}), "pass"),
    ] {
        for is_headless in [false, true] {
            let record = simulate(is_headless, &[policy(&spec)], &[]).await;
            let reasons = reasons(&record);
            assert_eq!(outcome(&record), expected, "{is_headless}, {spec}: {reasons}");
            assert_eq!(reasons.contains("the NetworkPolicy only"), expected == "degraded", "{reasons}");
        }
    }
}

#[tokio::test]
async fn response_has_the_version_of_its_pod() {
    let _serial = SERIAL.lock().await;
    let update =
        [json!({"ctl": "set image deployment web nginx=nginx:1.27"}), json!({"ctl": "rollout status deployment web"})];
    for is_headless in [false, true] {
        let record = simulate(is_headless, &[], &update).await;
        let versions = record["arms"][0]["requests"]["answered"].as_object().unwrap();
        assert_eq!(Vec::from_iter(versions.keys()), ["1.26", "1.27"]);
    }
}

#[tokio::test]
async fn containers_outlive_their_runtime() {
    let _serial = SERIAL.lock().await;
    for signal in ["kill", "terminate", "pause", "restart"] {
        let record = simulate(false, &[], &[json!({"fault": {signal: "runtime-0"}, "for": "1s"})]).await;
        assert_eq!(outcome(&record), "pass", "{signal}: {}", reasons(&record));
    }
}

#[tokio::test]
async fn difference_that_could_hide_an_outage_is_inconclusive() {
    let _serial = SERIAL.lock().await;
    let cut = json!({"fault": {"cut": {"from": "node-0", "to": "any"}}, "for": "2s"});
    let skew = json!({"fault": {"clock": {"of": "kubelets", "skew": "-1h"}}});
    let slow_start = json!({"ctl": r#"patch deployment web -p '{"spec":{"minReadySeconds":10}}'"#});
    for (is_headless, after, difference) in
        [(true, vec![cut], "straight to the pods"), (false, vec![skew, slow_start], "minReadySeconds")]
    {
        let record = simulate(is_headless, &[], &after).await;
        assert!(outcome(&record) == "inconclusive" && reasons(&record).contains(difference), "{}", reasons(&record));
    }
}

#[tokio::test]
async fn command_of_a_container_gets_no_flags_of_the_arm() {
    let _serial = SERIAL.lock().await;
    let has_arguments =
        json!({"kind": "Pod", "name": "client", "where": "object.spec.containers[0].args == ['sleep', '100']"});
    let steps =
        [json!({"ctl": "run client --image=busybox -- sleep 100"}), json!({"await": {"objects": has_arguments}})];
    let record = simulate(false, &[], &steps).await;
    assert_eq!(outcome(&record), "pass", "{}", reasons(&record));
}
