//! Tests of how the user's manifests are adapted for the test cluster.

use std::path::Path;

use serde_json::Value;
use squall_api::manifest;
use squall_lab::runner::Backend;
use squall_lab::scenario::Scenario;
use squall_manifest_model::{Context, Model};

use super::batch::BATCH_SIZE;
use super::*;
use crate::check::Check;
use crate::fixtures::{DATABASE, GOOD, edited, model, target, yaml};

/// Returns the objects that the check `drain` deploys in the namespace `default`. Also validates them.
fn deployed(edits: &[[&str; 2]]) -> Vec<Value> {
    let user = model(&edited(edits));
    let text = &Plan::new(&user, &batches(&user)[0], Check::Drain, Setup::default()).files["drain-in-default.yaml"];
    model(text);
    manifest::documents(text).unwrap()
}

fn pod(edits: &[[&str; 2]]) -> Value {
    deployed(edits).pop().unwrap()["spec"]["template"]["spec"].clone()
}

#[test]
fn scenario_of_every_check_round_trips() {
    let model =
        model(&edited(&[["+", DATABASE], ["image: shop/web:1", "image: '${IMAGE}'\n        args: ['db:5432']"]]));
    for check in Check::ALL {
        let setup = Setup { variant: Variant::TaintedNode, ..Setup::default() };
        let plan = Plan::new(&model, &batches(&model)[0], *check, setup);
        let text = plan.scenario.to_yaml();
        let read =
            Scenario::read(&text, "scenario.yaml", Path::new(".")).unwrap_or_else(|error| panic!("{error}\n{text}"));
        assert_eq!(read.to_yaml(), text);
    }
}

#[test]
fn container_listens_wherever_services_and_probes_point() {
    let pod = pod(&[
        ["ports: [{containerPort: 8080}]", "command: [/shared/server]"],
        ["targetPort: 8080", "targetPort: 3000"],
    ]);
    let container = &pod["containers"][0];
    assert_eq!(
        container["ports"],
        yaml("[{containerPort: 3000, protocol: TCP}, {containerPort: 8080, protocol: TCP}]")
    );
    assert_eq!(container.get("command"), None);
}

#[test]
fn repeated_variables_and_ports_get_unique_keys() {
    let variable = |path| format!("{{name: A, valueFrom: {{fieldRef: {{apiVersion: v1, fieldPath: {path}}}}}}}");
    let [old, new] = ["metadata.name", "spec.nodeName"].map(variable);
    let pod = pod(&[
        ["        image:", &format!("        env: [{old}, {new}, {{name: UNREAD, value: b}}]\n        image:")],
        ["{containerPort: 8080}", "{containerPort: 8080}, {name: metrics, containerPort: 8080}"],
    ]);
    assert_ne!(pod["containers"][0]["ports"][1]["containerPort"], 8080);
    assert_eq!(pod["containers"][0]["env"], yaml(&format!("[{new}]")));
}

#[test]
fn delays_are_kept_unless_they_are_absurd() {
    for (declared, tested, notes) in [("120", "120", 0), ("86400", "600", 1)] {
        let edits = [
            ["seconds: 5}}}", &format!("seconds: {declared}}}}}}}")],
            ["      containers:", "      terminationGracePeriodSeconds: 86400\n      containers:"],
        ];
        assert_eq!(pod(&edits)["containers"][0]["lifecycle"]["preStop"]["exec"]["command"][1], tested);
        assert_eq!(
            assumptions(&model(&edited(&edits))).iter().filter(|text| text.contains("shortened")).count(),
            notes
        );
    }
}

#[test]
fn toleration_is_shortened_only_in_real_time() {
    let user = model(&edited(&[["replicas: 3", "replicas: 1"]]));
    for (backend, skipped) in [(Backend::Simulation, 0), (Backend::Processes, 295)] {
        let plan = Plan::new(&user, &batches(&user)[0], Check::NodeLost, Setup { backend, ..Setup::default() });
        assert_eq!(plan.files["node-lost-in-default.yaml"].contains("tolerationSeconds"), skipped > 0);
        assert_eq!(skipped_toleration(&user.workloads[0], backend).as_secs(), skipped);
    }
}

#[test]
fn cluster_specific_requirements_are_removed() {
    let needs = "nodeSelector: {kubernetes.io/arch: arm64}\n      readinessGates: [{conditionType: example.com/lb}]\n      \
                 runtimeClassName: gvisor\n      volumes: [{name: a, persistentVolumeClaim: {claimName: shared}}]\n      containers:";
    let gpu = "image: a\n        resources: {limits: {nvidia.com/gpu: 1, cpu: 64}}";
    let text = pod(&[["containers:", needs], ["image: shop/web:1", gpu]]).to_string();
    for word in ["arm64", "readinessGates", "gvisor", "claimName", "gpu", "cpu"] {
        assert!(!text.contains(word), "{word}: {text}");
    }
}

#[test]
fn assumed_values_violate_no_limit_range_and_trip_no_probe() {
    let range = "{apiVersion: v1, kind: LimitRange, metadata: {name: a}, spec: {limits: [{type: Container, min: \
                 {memory: 64Mi}}]}}";
    let memory =
        ["image: shop/web:1", "image: a\n        resources: {requests: {memory: 128Mi}, limits: {memory: 256Mi}}"];
    let pod = pod(&[memory, ["failureThreshold: 30", "failureThreshold: 1"], ["+", range]]);
    assert_eq!(pod["containers"][0]["resources"]["requests"]["memory"], "128Mi");
    assert_eq!(pod["containers"][0]["startupProbe"]["initialDelaySeconds"], 10);
}

#[test]
fn missing_references_are_stubbed_and_listed() {
    let edits = [[
        "image: shop/web:1",
        "image: a\n        env: [{name: A, valueFrom: {secretKeyRef: {name: login, key: password}}}]",
    ]];
    assert_eq!(deployed(&edits)[0]["stringData"], yaml("password: assumed"));
    assert_eq!(assumptions(&model(&edited(&edits))).last().unwrap(), "Secret login exists, with password");
}

#[test]
fn large_workload_shrinks_with_its_budget_and_strategy() {
    let large = ["replicas: 3", "replicas: 100000\n  strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 100}}"];
    for (budget, allowed) in [("{minAvailable: 99999", 1), ("{minAvailable: 100000", 0)] {
        let objects = deployed(&[large, ["{maxUnavailable: 1, selector", &format!("{budget}, selector")]]);
        assert_eq!(objects[1]["spec"]["maxUnavailable"], allowed);
        assert_eq!(objects[2]["spec"]["replicas"], 8);
        assert_eq!(objects[2]["spec"]["strategy"]["rollingUpdate"], yaml("{maxSurge: 0, maxUnavailable: 1}"));
    }
}

#[test]
fn many_workloads_are_split_into_batches_that_cover_each_once() {
    let many: Vec<String> = (0..30).map(|index| GOOD.replace("web", &format!("web{index}"))).collect();
    let batches = batches(&model(&many.join("---\n")));
    assert!(batches.iter().all(|batch| batch.deployed.len() <= BATCH_SIZE));
    assert!(batches.iter().flat_map(|batch| batch.observed.clone()).eq(0..30));
}

#[test]
fn stated_nodes_keep_selectors_and_requests() {
    let cluster = "nodes: [{count: 2, zone: a, labels: {pool: web}, allocatable: {cpu: 4}, free: {cpu: 1}}]";
    let text = edited(&[
        ["      containers:", "      nodeSelector: {pool: web}\n      containers:"],
        ["image: shop/web:1", "image: a\n        resources: {requests: {cpu: 250m}}"],
    ]);
    let context = Context { cluster: manifest::typed(cluster).unwrap(), ..Context::default() };
    let user = Model::new(target(&text), &context);
    let plan = Plan::new(&user, &batches(&user)[0], Check::Rollout, Setup::default());
    assert_eq!(plan.scenario.cluster.nodes, 2);
    assert!(["pool: web", "cpu: 250m"].iter().all(|line| plan.files["in-default.yaml"].contains(line)));
    let node = &nodes::objects(&user, &batches(&user)[0], Check::Rollout, Setup::default())[1]["metadata"];
    assert_eq!(node["labels"]["pool"], "web");
    assert_eq!(node["annotations"]["squall.dev/background-requests"], "cpu=3");
}

#[test]
fn stateful_set_is_tested_without_max_unavailable() {
    let strategy = "spec: {updateStrategy: {rollingUpdate: {maxUnavailable: 3}}, ";
    let model = model(&DATABASE.replacen("spec: {", strategy, 1));
    let mentions_gate = |model: &Model| assumptions(model).concat().contains("MaxUnavailableStatefulSet");
    assert!(mentions_gate(&model));
    for harmless in ["spec: {".to_owned(), strategy.replace('3', "1")] {
        assert!(!mentions_gate(&self::model(&DATABASE.replacen("spec: {", &harmless, 1))), "{harmless}");
    }
}
