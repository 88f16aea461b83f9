//! Tests `squall chaos sweep`. `tests/compare/sweep` has the comparisons that take longer.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use serde_json::Value;
use squall_tests::runs::Workdir;

async fn run(workdir: &Workdir, command: &str, args: &str, code: i32) -> Value {
    let output = workdir.ctl.run(&format!("chaos {command} -o json {args}")).await.unwrap();
    assert_eq!(output.code, code, "{args}: {output:?}");
    serde_json::from_str(&output.stdout).unwrap_or(output.stderr.into())
}

fn outcomes(grid: &Value) -> Vec<&str> {
    grid["cells"].as_array().unwrap().iter().map(|cell| cell["outcome"].as_str().unwrap()).collect()
}

#[tokio::test]
async fn only_rolling_update_is_left_half_done_and_a_cell_can_be_repeated() {
    let workdir = Workdir::new();
    let map = run(&workdir, "sweep", "--fault kill-client --report map.html", 3).await;
    let [by_client, by_controller] = [0, 1].map(|index| outcomes(&map["updates"][index]));
    let steps = map["updates"][0]["steps"].as_array().unwrap();
    let last_write = steps.iter().rposition(|step| step["text"].as_str().unwrap().starts_with("client")).unwrap();
    assert!(last_write > 10 && by_client[..last_write].iter().all(|outcome| *outcome == "halfDone"), "{map}");
    assert_eq!(by_client[last_write], "finished");
    // As with kubectl, a second run copies the annotation of a started update, and cannot resume a finished controller.
    let creation = steps.iter().position(|step| step["text"].as_str().unwrap().starts_with("client creates")).unwrap();
    for step in 0..last_write {
        let expected = if (creation..last_write - 1).contains(&step) { "repaired" } else { "needsPerson" };
        assert_eq!(map["updates"][0]["cells"][step]["secondRun"]["result"], expected, "{step}: {map}");
    }
    let worst = "`rolling-update` needs a person if the client is killed between the write of replicationcontroller/";
    assert!(map["summary"][0].as_str().unwrap().starts_with(worst), "{map}");
    assert!(
        by_controller.len() > 10 && by_controller.iter().all(|outcome| ["finished", "noEffect"].contains(outcome)),
        "{map}"
    );

    let cell = &map["updates"][0]["cells"][8];
    let command = cell["replay"].as_str().unwrap();
    assert!(std::fs::read_to_string(workdir.path().join("map.html")).unwrap().contains(command));
    let args = command.split_once(" sweep ").unwrap().1;
    let (first, second) = (run(&workdir, "sweep", args, 3).await, run(&workdir, "sweep", args, 3).await);
    assert!(first[0]["verdict"]["reasons"][0]["text"].as_str().unwrap().contains(cell["detail"].as_str().unwrap()));
    assert_eq!(first[0]["historyHash"], second[0]["historyHash"]);
}

#[tokio::test]
async fn shards_add_up_to_the_whole_and_a_missing_one_is_no_pass() {
    let workdir = Workdir::new();
    let args = "--arm deployment --pairs --fault kill-client --fault kill-raft-leader --sample 4";
    for shard in [1, 2] {
        run(&workdir, "sweep", &format!("{args} --shard {shard}/2 --results {shard}.json"), 0).await;
    }
    let whole = run(&workdir, "sweep", args, 0).await;
    assert!(whole["summary"].to_string().contains("left out, at random: a sample of 4"), "{whole}");
    assert_eq!(run(&workdir, "merge", "2.json 1.json", 0).await["updates"], whole["updates"]);
    run(&workdir, "merge", "1.json", 4).await;
    run(&workdir, "merge", "1.json 1.json", 2).await;
    let nothing = run(&workdir, "sweep", "--arm deployment --time-limit 0s", 4).await;
    assert!(nothing["summary"].to_string().contains("the time limit"), "{nothing}");
}

#[tokio::test]
async fn manifests_are_swept_unless_the_update_fails_by_itself() {
    let workdir = Workdir::new();
    let manifest = include_str!("../../../../examples/careful/deployment.yaml");
    std::fs::write(workdir.path().join("app.yaml"), manifest).unwrap();
    let update = "-f app.yaml --sample 2 -- ctl set image deployment/kubia nodejs=luksa/kubia:v2";
    for (flags, code, expected) in [("--fault kill-node", 3, "lostRequests"), ("--mutant no-floor", 1, "violation")] {
        let map = run(&workdir, "sweep", &format!("{flags} {update}"), code).await;
        assert_eq!(outcomes(&map["updates"][0]), [expected; 2]);
    }
    run(&workdir, "sweep", &format!(r#"--fault {{"kill":"pod/typo"}} {update}"#), 4).await;
    for (args, problem) in [
        ("-f app.yaml -- scale deployment/other --replicas=1", "not found"),
        ("-f app.yaml -- get pods", "changes nothing"),
        ("--fault meteor", "kill-client"),
        ("--arm deployment --cell deployment/kill-node@0", "a step from 1"),
    ] {
        let error = run(&workdir, "sweep", args, 2).await;
        assert!(error.to_string().contains(problem), "{args}: {error}");
    }
}

#[tokio::test]
async fn killed_client_runs_no_further_command_and_only_chosen_results_fail() {
    let workdir = Workdir::new();
    let example = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/blue-green");
    let scenario = format!(
        r#"{{name: n, title: t, cluster: {{lean: true}}, arms: [{{name: switch, steps: [
            ctl: apply -f {example}/blue.yaml, await: settled, load: {{service: web, rate: 10}},
            ctl: create -f {example}/green.yaml, ctl: rollout status deployment web-green,
            ctl: 'patch service web -p ''{{"spec": {{"selector": {{"color": "green"}}}}}}''',
            ctl: delete deployment web-blue]}}]}}"#
    );
    std::fs::write(workdir.path().join("switch.yaml"), scenario).unwrap();
    let map = run(&workdir, "sweep", "switch.yaml --fault kill-client --sample 6 --results map.json", 3).await;
    let cells = map["updates"][0]["cells"].as_array().unwrap();
    assert!(cells.iter().all(|cell| cell["failedRequests"] == 0), "{map}");
    let first = cells.iter().find(|cell| cell["outcome"] == "halfDone").unwrap();
    assert_eq!(first["secondRun"]["result"], "needsPerson");
    assert!(first["secondRun"]["error"].as_str().unwrap().contains("already exists"), "{first}");
    assert!(first["secondRun"]["left"].to_string().contains("Deployment switch/web-blue is left over"), "{first}");
    for (results, code) in [("lost-requests,two-leaders", 0), ("needs-person", 3), ("half-done", 3)] {
        run(&workdir, "merge", &format!("map.json --fail-on {results}"), code).await;
    }
}

#[tokio::test]
async fn loss_that_a_fault_causes_without_any_update_is_set_apart() {
    let workdir = Workdir::new();
    let args =
        "--arm deployment --quick --fault kill-node --fault kill-kubelet --fail-on added-loss --results map.json";
    let map = run(&workdir, "sweep", args, 0).await;
    assert!(map["updates"][0]["withoutUpdate"]["kill-node"].as_u64().unwrap() > 0, "{map}");
    assert_eq!(outcomes(&map["updates"][0]).len(), 4);
    let output = workdir.ctl.run("chaos merge map.json --details").await.unwrap();
    assert_eq!(output.code, 3);
    for text in ["o at each step tried", "without any update", "--quick tries"] {
        assert!(output.stdout.replace('\n', " ").contains(text), "{text}: {output:?}");
    }
}

#[tokio::test]
async fn copy_of_a_workload_gets_its_stand_ins() {
    let workdir = Workdir::new();
    // Without a stand-in, the init container never ends.
    let deployment = |name: &str, container: &str| {
        format!(
            r#"---
apiVersion: apps/v1
kind: Deployment
metadata: {{name: {name}}}
spec:
  selector: {{matchLabels: {{app: {name}}}}}
  template:
    metadata: {{labels: {{app: {name}}}}}
    spec:
      initContainers: [{{name: wait, image: busybox, command: [sh, -c, "until nc -z db 5432; do sleep 1; done"]}}]
      containers: [{{name: {container}, image: "example/{container}:v1"}}]
"#
        )
    };
    let old = [deployment("api", "api"), deployment("blue", "web"), deployment("admin", "web")].concat();
    std::fs::write(workdir.path().join("old.yaml"), old).unwrap();
    std::fs::write(workdir.path().join("green.yaml"), deployment("green", "web")).unwrap();
    let map = run(&workdir, "sweep", "-f old.yaml --fault kill-controller --sample 1 -- apply -f green.yaml", 0).await;
    assert_eq!(map["updates"][0]["withoutFaults"]["outcome"], "finished", "{map}");
}

#[tokio::test]
async fn manifests_get_the_stand_ins_of_a_test_in_both_versions() {
    let workdir = Workdir::new();
    let manifests = |kind: &str, tag: &str, strategy: &str| {
        format!(
            r#"
{{apiVersion: v1, kind: Service, metadata: {{name: other, namespace: data}}, spec: {{selector: {{app: other}}, ports: [port: 80]}}}}
---
{{apiVersion: v1, kind: Service, metadata: {{name: web}}, spec: {{selector: {{app: web}}, ports: [{{port: 80, targetPort: 9000}}]}}}}
---
{kind}
metadata: {{name: web}}
spec:
  replicas: 2
  {strategy}
  selector: {{matchLabels: {{app: web}}}}
  template:
    metadata: {{labels: {{app: web}}}}
    spec:
      nodeSelector: {{pool: apps}}
      priorityClassName: high
      initContainers: [{{name: wait, image: busybox, command: [sh, -c, "until nc -z db 5432; do sleep 1; done"]}}]
      containers:
      - name: app
        image: example/web:{tag}
        envFrom: [secretRef: {{name: elsewhere}}]
        readinessProbe: {{exec: {{command: [cat, /tmp/ready]}}}}
"#
        )
    };
    for (kind, strategy) in [
        ("apiVersion: apps/v1\nkind: Deployment", ""),
        ("apiVersion: argoproj.io/v1alpha1\nkind: Rollout", "strategy: {canary: {steps: [setWeight: 50, pause: {}]}}"),
    ] {
        for tag in ["v1", "v2"] {
            std::fs::write(workdir.path().join(format!("{tag}.yaml")), manifests(kind, tag, strategy)).unwrap();
        }
        // Without a preStop hook, `squall test` reports lost requests too.
        let map = run(&workdir, "sweep", "-f v1.yaml --fault lose-response --sample 1 -- apply -f v2.yaml", 3).await;
        let grid = &map["updates"][0];
        assert_eq!(
            (&grid["service"], &grid["withoutFaults"]["outcome"]),
            (&"web".into(), &"lostRequests".into()),
            "{map}"
        );
        assert_eq!(grid["steps"].to_string().matches("DELETE pods").count(), 2, "{map}");
    }
}

#[tokio::test]
async fn pairs_of_faults_raise_no_false_alarm() {
    let workdir = Workdir::new();
    let grow = (include_str!("../../../compare/sweep/deployment.yaml"), "scale deployment/web --replicas=7");
    let resume = (include_str!("../../../compare/sweep/job.yaml"), r#"patch job/work -p {"spec":{"suspend":false}}"#);
    for ((manifest, command), cell, code) in [
        // A pod becomes ready while the store is down, and the next leader dates this by the kubelet's report.
        (grow, "kill-raft-leader@3+lose-quorum@7 --seed 2", 0),
        (grow, "isolate-raft-leader@3+freeze-raft-leader@10 --seed 2", 0),
        // The controller counts a pod whose loss of readiness has not reached its cache yet.
        // The dead node loses requests, which gives the exit code 3.
        (grow, "kill-node@4+isolate-controller@5 --for 2s --seed 4", 3),
        // The last pod has finished, so no node is the busiest.
        (resume, "kill-controller@3+kill-kubelet@13 --seed 2", 0),
    ] {
        std::fs::write(workdir.path().join("app.yaml"), manifest).unwrap();
        run(&workdir, "sweep", &format!("--cell update/{cell} -f app.yaml -- {command}"), code).await;
    }
}

#[tokio::test]
async fn map_cell_merge_and_junit_agree_on_what_fails() {
    let workdir = Workdir::new();
    // Without a preStop hook, the update loses requests by itself.
    let manifest = "{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [port: 80]}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 2, selector: {matchLabels: {app: web}},
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: app, image: nginx, ports: [containerPort: 80]}]}}}}";
    std::fs::write(workdir.path().join("app.yaml"), manifest).unwrap();
    let update = "--fault lose-response -f app.yaml -- set image deployment/web app=nginx:2";
    for (gate, code) in [("added-loss", 0), ("lost-requests", 3)] {
        for (command, args) in [
            ("sweep", format!("--sample 1 --results map.json {update}")),
            ("sweep", format!("--cell update/lose-response@1 {update}")),
            ("merge", "map.json".to_owned()),
        ] {
            run(&workdir, command, &format!("--fail-on {gate} --junit junit.xml {args}"), code).await;
            let junit = std::fs::read_to_string(workdir.path().join("junit.xml")).unwrap();
            assert_eq!(junit.contains("<failure"), code != 0, "{args}: {junit}");
        }
    }
}

#[tokio::test]
async fn requests_count_until_the_end_of_the_second_run() {
    let workdir = Workdir::new();
    let example = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/blue-green");
    // After the switch, the first command of a second run deletes the pods that serve.
    let scenario = format!(
        "{{name: n, title: t, cluster: {{lean: true}}, arms: [{{name: switch, steps: [
            ctl: apply -f {example}/blue.yaml, await: settled, load: {{service: web, rate: 50}},
            ctl: delete deployment web-green --ignore-not-found --cascade=foreground,
            ctl: apply -f {example}/green.yaml, ctl: rollout status deployment web-green,
            ctl: set selector service web color=green, ctl: delete deployment web-blue --ignore-not-found]}}]}}"
    );
    std::fs::write(workdir.path().join("switch.yaml"), scenario).unwrap();
    let map = run(&workdir, "sweep", "switch.yaml --fault kill-client --fail-on added-loss", 3).await;
    assert!(map["summary"][0].as_str().unwrap().contains("needs a second run and loses requests"), "{map}");
    let args = "switch.yaml --fault kill-client --repair scale\tdeployments\t--all\t--replicas=0 --sample 2";
    let map = run(&workdir, "sweep", &format!("{args} --fail-on added-loss"), 3).await;
    assert!(map["summary"].to_string().contains("leaves a Service down"), "{map}");
}

/// Returns a working directory whose files `v1.yaml` to `v3.yaml` set the ConfigMaps `a` and `b` to their version.
fn with_versions() -> Workdir {
    let workdir = Workdir::new();
    for version in ["v1", "v2", "v3"] {
        let map = |name| {
            format!("---\n{{apiVersion: v1, kind: ConfigMap, metadata: {{name: {name}}}, data: {{a: {version}}}}}\n")
        };
        let extra = if version == "v2" { map("only-v2") + &map("only-v2-too") } else { String::new() };
        std::fs::write(workdir.path().join(format!("{version}.yaml")), extra + &map("a") + &map("b")).unwrap();
    }
    workdir
}

#[tokio::test]
async fn newer_version_may_end_with_or_without_the_interrupted_one_but_must_win_an_overlap() {
    let workdir = with_versions();
    let update = "--fail-on needs-person -f v1.yaml --next apply\t-f\tv3.yaml -- apply -f v2.yaml";
    let map = run(&workdir, "sweep", &format!("--fault kill-client --next-after 1h {update}"), 0).await;
    assert_eq!(outcomes(&map["updates"][0]), ["halfDone", "halfDone", "halfDone", "finished"]);
    let map = run(&workdir, "sweep", &format!("--fault overlap {update}"), 3).await;
    assert_eq!(outcomes(&map["updates"][0]), ["halfDone", "halfDone", "halfDone", "finished"]);
    let second_run = &map["updates"][0]["cells"][2]["secondRun"];
    assert_eq!(second_run["left"], serde_json::json!(["ConfigMap default/b has .data.a v2, not v3"]), "{map}");
}

#[tokio::test]
async fn summary_names_each_cause_once_and_keeps_the_users_text_as_text() {
    let workdir = with_versions();
    std::fs::rename(workdir.path().join("v2.yaml"), workdir.path().join("@team<b>```.yaml")).unwrap();
    let output =
        workdir.ctl.run("chaos sweep --fault client --markdown map.md -- create -f @team<b>```.yaml").await.unwrap();
    assert!(output.stdout.starts_with("DEGRADED: ") && !output.stdout.contains(" #1"), "{output:?}");
    assert_eq!(output.stdout.matches("already exists, so the second run cannot create it").count(), 1, "{output:?}");
    let markdown = std::fs::read_to_string(workdir.path().join("map.md")).unwrap();
    let blocks = squall_tests::markdown::Document::parse(&markdown).code_blocks;
    let in_code: usize = blocks.iter().map(|block| block.code.matches("@team<b>").count()).sum();
    assert!(in_code > 0 && in_code == markdown.matches("@team").count(), "{markdown}");
}
