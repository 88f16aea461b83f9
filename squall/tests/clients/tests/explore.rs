//! Tests that `squall explore` finds each bug of the example operator in `examples/herder.rs`. Also tests that a chaos
//! scenario can inject faults into single API requests.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::path::PathBuf;
use std::process::Stdio;

use futures_util::future::join_all;
use rustix::process::Signal;
use serde_json::Value;
use squall_tests::processes::send_signal;
use squall_tests::{Ctl, require_namespaces};
use tokio::io::{AsyncBufReadExt, BufReader};

const DEFINITION: &str = "
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: herds.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Herd, plural: herds}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
";
const HERD: &str = "{apiVersion: example.com/v1, kind: Herd, metadata: {name: one}, spec: {size: 2, version: 0}}";
const STEPS: &str = r#"
before: [apply -f crd.yaml]
steps:
- apply -f herd.yaml
- patch herd one --type=merge -p '{"spec":{"version":1}}'
- patch herd one --type=merge -p '{"spec":{"version":2}}'
settleTime: 600ms
idleTimeout: 3s
"#;
/// The bugs that only a fault exposes. Each entry has the bug, a fault plan (`--plan`) that exposes it, and the rule
/// that the operator then violates.
const PLANS: [(&str, &str, &str); 3] = [
    ("records-late", "1 crash-after POST configmaps one-key-* #1", "second-child"),
    ("trusts-cache", "1 hold EVENT configmaps one-member-* #1", "same-end"),
    ("sees-all", "2 miss EVENT herds one #1", "same-end"),
];

/// A project directory with the operator, its CRD and a sample object.
struct Project {
    ctl: Ctl,
    dir: PathBuf,
}

impl Project {
    fn new(name: &str) -> Self {
        let dir = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("explore-{name}"));
        drop(std::fs::remove_dir_all(&dir));
        std::fs::create_dir_all(&dir).unwrap();
        let project = Self { ctl: Ctl::in_dir(&dir).unwrap(), dir };
        let built = project.ctl.binary().with_file_name("examples").join("herder");
        std::os::unix::fs::symlink(built, project.dir.join("herder")).unwrap();
        project.write("crd.yaml", DEFINITION);
        project.write("herd.yaml", HERD);
        project
    }

    fn write(&self, name: &str, text: &str) {
        std::fs::write(self.dir.join(name), text).unwrap();
    }

    /// Runs `explore` and returns the exit code and the JSON report.
    async fn explore(&self, args: &[&str]) -> (i32, Value) {
        let mut command = tokio::process::Command::new(self.ctl.binary());
        let output = command.args(["explore", "-o", "json"]).args(args).current_dir(&self.dir).output().await.unwrap();
        let errors = || Value::from(String::from_utf8_lossy(&output.stderr));
        (output.status.code().unwrap(), serde_json::from_slice(&output.stdout).unwrap_or_else(|_| errors()))
    }
}

#[tokio::test]
async fn first_thirty_plans_find_all_three_bugs() {
    if !require_namespaces() {
        return;
    }
    let project = Project::new("order");
    project.write("explore.yaml", &format!("run: ./herder {}{STEPS}", PLANS.map(|(bug, ..)| bug).join(" ")));
    let (code, report) = project.explore(&["--plans", "30", "--no-shrink"]).await;
    assert!(code == 1 && report["untried"].as_u64() > Some(30), "{report:#}");
    for (bug, plan, rule) in PLANS {
        let tried = report["tried"].as_array().unwrap().iter().find(|tried| tried["plan"] == plan);
        let is_found =
            tried.is_some_and(|it| it["outcome"] == "fail" && it["text"].as_str().unwrap().starts_with(rule));
        assert!(is_found, "{bug}: {report:#}");
    }
}

#[tokio::test]
async fn fixed_operator_passes_with_a_crd_too_large_for_client_side_apply() {
    if !require_namespaces() {
        return;
    }
    let project = Project::new("fixed");
    let description = format!("description: {}, type: object", "x".repeat(300_000));
    project.write("crd.yaml", &DEFINITION.replace("type: object", &description));
    project.write("explore.yaml", &format!("run: ./herder{STEPS}"));
    let plans = PLANS.iter().flat_map(|(_, plan, _)| ["--plan", plan]);
    let (code, report) = project.explore(&plans.collect::<Vec<_>>()).await;
    let passed = report["tried"].as_array().unwrap().iter().filter(|tried| tried["outcome"] == "pass");
    assert_eq!((code, passed.count()), (0, PLANS.len()), "{report:#}");
}

#[tokio::test]
async fn explore_works_without_config_and_shrinks_failures() {
    if !require_namespaces() {
        return;
    }
    let project = Project::new("found");
    let (code, report) = project.explore(&["./herder", "no-owner", "--settle-time", "600ms", "--plans", "2"]).await;
    assert!(code == 1 && report["findings"][0]["rule"] == "left-over", "{report:#}");
    assert!(report["tried"].as_array().unwrap().len() == 2 && report["untried"].as_u64() > Some(20), "{report:#}");

    let steps = "steps: [create configmap other, apply -f herd.yaml, create configmap last]";
    project.write(
        "explore.yaml",
        &format!("run: ./herder records-late\nbefore: [apply -f crd.yaml]\n{steps}\nidleTimeout: 2s"),
    );
    let (code, report) = project.explore(&["--plans", "1", "--settle-time", "600ms"]).await;
    let repeat = report["findings"][0]["repeat"].as_str().unwrap_or_default();
    assert!(code == 1 && repeat.ends_with("one-key-* #1' --steps 2"), "{report:#}");
}

#[tokio::test]
async fn interrupted_run_says_that_its_finding_is_unconfirmed() {
    if !require_namespaces() {
        return;
    }
    let project = Project::new("interrupted");
    let [.., (bug, plan, rule)] = PLANS;
    project.write("explore.yaml", &format!("run: ./herder {bug}{STEPS}"));
    let mut command = tokio::process::Command::new(project.ctl.binary());
    command.args(["explore", "-o", "json", "--plan", plan, "--repeat", "2"]).current_dir(&project.dir);
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut progress = BufReader::new(child.stderr.take().unwrap()).lines();
    while !progress.next_line().await.unwrap().unwrap().ends_with("fails") {}
    send_signal(child.id(), Signal::INT).unwrap();
    let report: Value = serde_json::from_slice(&child.wait_with_output().await.unwrap().stdout).unwrap();
    assert_eq!(report["findings"][0]["rule"], rule, "{report:#}");
    assert!(report["notes"].to_string().contains(&format!("findings of {rule} were confirmed")), "{report:#}");
}

#[tokio::test]
async fn shard_reports_merge_into_one_report() {
    if !require_namespaces() {
        return;
    }
    let project = Project::new("shards");
    project.ctl.succeed("explore ./herder records-late --settle-time 600ms --idle-timeout 2s --new").await.unwrap();
    let mut plans = Vec::new();
    for shard in [1, 2] {
        let (_, report) = project.explore(&["--shard", &format!("{shard}/2"), "--plans", "2"]).await;
        plans.extend(report["tried"].as_array().unwrap().iter().map(|tried| tried["plan"].to_string()));
        project.write(&format!("{shard}.json"), &report.to_string());
    }
    assert_eq!(plans.iter().collect::<std::collections::BTreeSet<_>>().len(), 4, "{plans:?}");
    let (code, merged) = project.explore(&["--merge", "1.json", "2.json", "--junit", "all.xml"]).await;
    assert!(code == 1 && merged["tried"].as_array().unwrap().len() == 4, "{merged:#}");
    let junit = std::fs::read_to_string(project.dir.join("all.xml")).unwrap();
    assert!(junit.contains("<failure") && junit.contains("second-child"), "{junit}");
}

#[tokio::test]
async fn controller_that_fails_lacks_permission_or_never_settles_gets_clear_error() {
    if !require_namespaces() {
        return;
    }
    let project = Project::new("lines");
    let cases = [
        (&["./missing"][..], "starting \""),
        (
            &["--", "sh", "-c", "echo no luck; exit 3"],
            "exited with code 3\\nrequests for objects: none\\nlast log lines:\\n  no luck",
        ),
        (&["sleep", "60", "--idle-timeout", "2s"], "made no API request"),
        (&["./herder", "--then", "apply -f none.yaml"], "\\\"apply -f none.yaml\\\" failed"),
        (&["./herder", "--service-account", "nobody"], "not allowed to list resource"),
        (&["./herder", "notes-the-time"], "never settles"),
    ];
    let project = &project;
    join_all(cases.map(|(args, expected)| async move {
        let (code, report) = project.explore(args).await;
        let text = report.to_string();
        assert!(
            code == 1 && (text.contains(expected) || text.contains(&expected.replace('"', "\\\""))),
            "{args:?}: {text}"
        );
    }))
    .await;
}

#[tokio::test]
async fn controller_that_does_not_start_working_is_shown_with_its_requests() {
    if !require_namespaces() {
        return;
    }
    let project = Project::new("idle");
    project.write("explore.yaml", "run: ./herder\nsteps: [create configmap other]\nsettleTime: 600ms");
    let (code, report) = project.explore(&[]).await;
    let note = report["notes"][0].as_str().unwrap_or_default();
    for expected in
        ["GET /apis/example.com/v1/namespaces/default/herds -> 404", "LIST configmaps in namespace default -> 200"]
    {
        assert!(code == 4 && note.contains(expected), "{expected}: {report:#}");
    }
}

const SCENARIO: &str = "
name: api
title: Faults at the API
explain: A crash between a child and its record makes a second child, also with three apiservers.
cluster: {nodes: 1, links: false}
arms:
- name: default
  steps:
  - ctl: apply -f crd.yaml
  - await: {objects: {kind: CustomResourceDefinition, where: \"object.status.conditions.exists(it, it.type == 'Established')\"}}
  - run: ./herder records-late
    as: mine
  - fault: {api: {of: command mine, crash: after, write: 1}}
  - fault: {api: {of: controller-leader, answer: 500, request: 'POST pods #1'}}
  - ctl: apply -f herd.yaml
  - ctl: create deployment web --image=nginx
  - await: {objects: {kind: Herd, name: one, where: has(object.status.key)}}
  - fault: {api: {of: command mine, watch: expire, kind: Herd}}
  - await: {rolledOut: {deployment: web}}
  expect:
  - that: {objects: {kind: configmaps, labels: {part: key}, count: 2}}
";

#[tokio::test]
async fn scenario_injects_faults_into_single_requests_of_any_client() {
    if !require_namespaces() {
        return;
    }
    let project = Project::new("scenario");
    project.write("api.yaml", SCENARIO);
    let output = project.ctl.succeed("chaos run api.yaml").await.unwrap();
    let output = output.stdout + &output.stderr;
    for expected in ["at POST configmaps one-key-* by admin", "by system:kube-controller-manager", "WATCH herds"] {
        assert!(output.contains(expected), "{expected}: {output}");
    }
}
