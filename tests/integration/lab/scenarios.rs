//! Tests `squall chaos run` with user-written scenarios that cause an outage, and checks the reasons that the verdict
//! gives. Also tests faults that are injected into API requests.
//!
//! A scenario has one or more arms: lists of steps that run in parallel, each in its own namespace.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use serde_json::{Value, json};
use squall_cluster::{Cluster, Lifetime};
use squall_lab::faults::{Commands, Fault, FaultContext};
use squall_tests::runs::{Runs, Workdir, outcome, reasons};
use squall_tests::{Ctl, Lab, Rest};

use crate::SERIAL;

/// Returns the steps that create a Deployment with the given spec, expose it as a Service and put it under load.
fn app(spec: &str) -> String {
    format!(
        "  - apply:
    - apiVersion: v1
      kind: Service
      metadata: {{name: web}}
      spec: {{selector: {{app: web, tier: front}}, ports: [{{port: 80, targetPort: 8080}}]}}
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {{name: web}}
      spec: {spec}
  - await: {{rolledOut: {{deployment: web}}}}
  - load: {{service: web}}
"
    )
}

fn spec(replicas: u32, strategy: &str, pod: &str) -> String {
    format!(
        "{{replicas: {replicas}, selector: {{matchLabels: {{app: web}}}}, strategy: {strategy}, template: {{
        metadata: {{labels: {{app: web, tier: front}}}}, spec: {pod}}}}}"
    )
}

fn pod(image: &str, extra: &str) -> String {
    format!("{{containers: [{{name: app, image: \"{image}\"{extra}}}]}}")
}

const IMAGES: &str = r#"images:
- {name: "web:v1", answer: {status: 200, body: "This is v1 running in pod {pod}\n"}}
- {name: "web:v2", answer: {status: 200, body: "This is v2 running in pod {pod}\n"}}
- {name: "web:slow", startTime: 5s, answer: {status: 200, body: "This is slow running in pod {pod}\n"}}
"#;

fn scenario(steps: &str, expect: &str) -> String {
    format!(
        "name: mine\ntitle: A scenario of a user\nexplain: It shows what it shows.\n{IMAGES}arms:\n- name: arm\n  \
         steps:\n{steps}{expect}"
    )
}

/// Returns a working directory with the scenario in `mine.yaml`.
fn workdir_with(text: &str) -> Workdir {
    let workdir = Workdir::new();
    std::fs::write(workdir.path().join("mine.yaml"), text).unwrap();
    workdir
}

async fn simulate(text: &str) -> Runs {
    workdir_with(text).simulate("chaos run mine.yaml").await
}

fn assert_verdict(run: &Runs, expected: &str, parts: &[&str]) {
    let reasons = reasons(&run.records[0]);
    assert_eq!(outcome(&run.records[0]), expected, "{reasons}\n{}", run.output.stderr);
    for part in parts {
        assert!(reasons.contains(part), "no {part:?} in:\n{reasons}");
    }
}

/// The scenario sets no limit on failed requests, but a period without a ready pod still prevents a pass.
#[tokio::test]
async fn single_replica_rollout_without_surge_is_degraded() {
    let _serial = SERIAL.lock().await;
    let strategy = "{rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}";
    let steps = app(&spec(1, strategy, &pod("web:v1", "")))
        + "  - ctl: set image deployment web app=web:v2\n  - await: {rolledOut: {deployment: web, image: \"web:v2\"}}\n";
    let run = simulate(&scenario(&steps, "")).await;
    assert_verdict(
        &run,
        "degraded",
        &["web had no ready endpoint", "attributed to the step \"ctl set image deployment web"],
    );
    assert_eq!(run.output.code, 3);
}

#[tokio::test]
async fn outage_from_drains_without_budget_is_charged_to_the_drains() {
    let _serial = SERIAL.lock().await;
    let probe = ", readinessProbe: {initialDelaySeconds: 20, periodSeconds: 1, httpGet: {path: /, port: 8080}}";
    let steps = "  - ctl: cordon node-2\n".to_owned()
        + &app(&spec(2, "{}", &pod("web:v1", probe)))
        + "  - ctl: uncordon node-2\n  - drain: node-0\n  - drain: node-1\n  - await: {rolledOut: {deployment: web}}\n";
    let expect = "  neverFewer:\n  - {ready: 1, labels: {app: web}}\n";
    let run = simulate(&scenario(&steps, expect)).await;
    let parts = [
        "web had no ready endpoint for",
        "attributed to the step \"drain node-1\"",
        "expected that there are never fewer than 1 ready pods with app=web; there were 0 ready pods at",
    ];
    assert_verdict(&run, "fail", &parts);
    assert!(run.output.stderr.contains("healed: drain node-0"), "{}", run.output.stderr);
}

#[tokio::test]
async fn service_that_selects_no_pod_fails_and_names_the_label() {
    let _serial = SERIAL.lock().await;
    let without = spec(2, "{}", &pod("web:v2", "")).replace(", tier: front", "");
    let steps = app(&spec(2, "{}", &pod("web:v1", "")))
        + &format!("  - apply: {{apiVersion: apps/v1, kind: Deployment, metadata: {{name: web}}, spec: {without}}}\n")
        + "  - await: {rolledOut: {deployment: web, image: \"web:v2\"}}\n  - await: {endpoints: {service: web, ready: 0}}\n";
    let run = simulate(&scenario(&steps, "")).await;
    let parts = [
        "its selector matches no pod: none has the label tier=front",
        "attributed to the step \"apply Deployment/web\"",
    ];
    assert_verdict(&run, "fail", &parts);
}

#[tokio::test]
async fn slow_start_restarts_are_attributed_to_the_liveness_probe() {
    let _serial = SERIAL.lock().await;
    let probe = ", livenessProbe: {periodSeconds: 3, failureThreshold: 3, httpGet: {path: /, port: 8080}}";
    let steps = app(&spec(2, "{rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}", &pod("web:v1", probe)))
        + "  - ctl: set image deployment web app=web:slow\n  - await: {restarts: {labels: {app: web}, count: '>=2'}}\n"
        + "  - await: {events: {reason: BackOff}}\n";
    let expect = "  expect:\n  - that: {rolledOut: {deployment: web, image: \"web:slow\"}}\n    within: 1s\n";
    let run = simulate(&scenario(&steps, expect)).await;
    let parts =
        ["of 2 pods available, because pod/web-", "is restarted if its probe fails for about 9s: Liveness probe"];
    assert_verdict(&run, "fail", &parts);
}

/// A node fails before a rollout in which every pod shuts down gracefully.
#[tokio::test]
async fn lost_requests_are_charged_to_dead_node_not_to_graceful_pods() {
    let _serial = SERIAL.lock().await;
    let probe = ", lifecycle: {preStop: {sleep: {seconds: 10}}}, readinessProbe: {httpGet: {path: /, port: 8080}}";
    let steps = app(&spec(3, "{rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}", &pod("web:v1", probe)))
        + "  - fault: {kill: node-1}\n    name: death\n    for: 4s\n  - ctl: set image deployment web app=web:v2\n"
        + "  - await: {rolledOut: {deployment: web, image: \"web:v2\"}}\n";
    let run = simulate(&scenario(&steps, "  expect:\n  - that: {failedRequests: 0}\n")).await;
    assert_verdict(&run, "fail", &["can no longer hold", "attributed to the fault death (kill node-1)"]);
    let lost = run.records[0]["arms"][0]["requests"]["failures"].as_array().unwrap();
    let charged_to_fault = lost.iter().filter(|lost| lost["chargedTo"].as_str().unwrap().contains("death")).count();
    assert!(charged_to_fault * 10 >= lost.len() * 9, "{charged_to_fault} of {}: {lost:?}", lost.len());
}

/// Each arm reaches its Service in a different way. The last arm runs a program that exits immediately.
#[tokio::test]
async fn load_reaches_every_service_type_and_exited_program_fails_its_arm() {
    let _serial = SERIAL.lock().await;
    let app = |spec: &str| {
        format!(
            "  steps:
  - apply:
    - apiVersion: apps/v1
      kind: Deployment
      metadata: {{name: web}}
      spec: {{selector: {{matchLabels: {{app: web}}}}, template: {{metadata: {{labels: {{app: web}}}}, spec: {{
        containers: [{{name: app, image: \"web:v1\"}}]}}}}}}
    - {{apiVersion: v1, kind: Service, metadata: {{name: web}}, spec: {{{spec}selector: {{app: web}}, ports: [
        {{port: 80, targetPort: 8080}}]}}}}
"
        )
    };
    let ingress = "    - {apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: web}, spec: {rules: [
        {host: shop.example.com, http: {paths: [{path: /cart, pathType: Prefix, backend: {
          service: {name: web, port: {number: 80}}}}]}}]}}
";
    let served = "  - await: {served: {version: v1, requests: '>=20'}}\n";
    let text = format!(
        "name: mine\ntitle: Services\nexplain: Clients reach them all.\n{IMAGES}arms:
- name: plain\n{}  - load: {{service: web, path: /about}}\n{served}
- name: headless\n{}  - load: {{host: web.headless.svc}}\n{served}
- name: ingress\n{}{ingress}  - load: {{host: shop.example.com, path: /cart}}\n{served}
- name: dead\n  steps:\n  - run: sh -c 'echo no settings; exit 3'\n    as: mine\n  - sleep: 60s\n",
        app(""),
        app("clusterIP: None, "),
        app(""),
    );
    let run = workdir_with(&text).run_on_processes("chaos run mine.yaml --no-sandbox").await;
    assert_verdict(&run, "fail", &["dead: a step failed: the program mine exited with 3: no settings"]);
    let reasons = reasons(&run.records[0]);
    assert!(["plain", "headless", "ingress"].iter().all(|arm| !reasons.contains(arm)), "{reasons}");
}

/// The test also limits the duration. If the arm continued after the failed step, it would wait for a minute.
#[tokio::test]
async fn failed_step_stops_its_arm_and_is_reported_with_its_last_line() {
    let _serial = SERIAL.lock().await;
    let steps = "  - ctl: create -f nowhere.yaml\n  - sleep: 60s\n";
    let expect = "  expect:\n  - that: {rolledOut: {deployment: web}}\n";
    let run = simulate(&scenario(steps, expect)).await;
    let parts = ["arm: a step failed: $ squall create -f nowhere.yaml exited with 1: error: the path \"nowhere.yaml\""];
    assert_verdict(&run, "fail", &parts);
    let record = &run.records[0];
    assert!(!reasons(record).contains("expected that"), "{}", reasons(record));
    assert!(record["seconds"].as_f64().unwrap() < 50.0, "it took {} simulated seconds", record["seconds"]);
}

#[tokio::test]
async fn failed_command_is_reported_with_its_error_and_not_with_the_advice_after_it() {
    let _serial = SERIAL.lock().await;
    let update =
        "  - fault: {cut: {from: client}}\n  - ctl: rolling-update old new --image=web:v2 --request-timeout=1s\n";
    let in_background = "    as: updater\n  - await: {command: {name: updater, is: stopped}}\n";
    for rest in ["", in_background] {
        let run = simulate(&scenario(&format!("{update}{rest}"), "cluster: {links: true}\n")).await;
        assert_verdict(&run, "fail", &["exited with 1: Unable to connect to the server"]);
    }
}

#[tokio::test]
async fn invalid_image_object_or_node_is_rejected_before_start() {
    let dir = tempfile::tempdir().unwrap();
    let ctl = Ctl::in_dir(dir.path()).unwrap();
    let good = scenario("  - drain: node-1\n  - apply: {apiVersion: v1, kind: ConfigMap, metadata: {name: a}}\n", "");
    for (from, to, expected) in [
        ("startTime: 5s", "startTime: soon", "mine.yaml: images: "),
        ("kind: ConfigMap, ", "", "mine.yaml:12:5: an object to apply has no kind"),
        ("drain: node-1", "drain: node-3", "mine.yaml:11:5: this cluster has no node \"node-3\": it has 3 nodes"),
        ("drain: node-1", "drain: node-1\n    for: 5s", "mine.yaml:12:5: unknown field `for`"),
    ] {
        assert!(good.contains(from), "{from}");
        std::fs::write(dir.path().join("mine.yaml"), good.replace(from, to)).unwrap();
        let output = ctl.run("chaos run mine.yaml").await.unwrap();
        assert_eq!(output.code, 2, "{output:?}");
        assert!(output.stderr.contains(expected), "no {expected:?} in {}", output.stderr);
    }
}

/// The bundled examples are ordinary scenario files.
#[tokio::test]
async fn example_runs_as_a_file_from_another_directory() {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir().unwrap();
    let ctl = Ctl::in_dir(dir.path()).unwrap();
    let example = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/chaos/late-endpoints.yaml");
    let output = ctl.run(&format!("chaos run {example} --backend simulation")).await.unwrap();
    assert_eq!(output.code, 0, "{}\n{}", output.stdout, output.stderr);
}

/// A cluster in which API faults are injected into the admin's ConfigMap requests.
struct FaultyApi {
    lab: Lab,
    cluster: tokio::sync::Mutex<Cluster>,
    commands: Commands,
}

const CONFIG_MAPS: &str = "/api/v1/namespaces/default/configmaps";

impl FaultyApi {
    /// Runs `work` while the fault is active. Returns the result and whether the fault took effect.
    async fn with_fault<T>(&self, mut fault: Value, work: impl Future<Output = T>) -> (T, bool) {
        (fault["user"], fault["kind"]) = ("admin".into(), "ConfigMap".into());
        let fault: Fault = serde_json::from_value(json!({"api": fault})).unwrap();
        let context = FaultContext {
            cluster: &self.cluster,
            client: &self.lab.client,
            commands: &self.commands,
            holds: &squall_lab::faults::Holds::default(),
            slot: 0,
            namespace: "default",
            resolved: &[],
        };
        let mut active = fault.inject("api", &context).await.unwrap();
        let mut result = None;
        active.poll_during(&context, async { result = Some(work.await) }).await;
        (result.unwrap(), active.heal(&context).await.unwrap().took_effect)
    }

    /// Creates a ConfigMap through one apiserver. Returns the status code, or 0 if there is no response.
    async fn create(&self, member: usize, name: &str) -> u16 {
        let rest = Rest::for_member(&self.lab, member).unwrap();
        let map = json!({"metadata": {"name": name}});
        rest.send("POST", CONFIG_MAPS, "application/json", &map).await.map_or(0, |(code, _)| code)
    }

    async fn text(&self, query: &str) -> String {
        Rest::new(&self.lab).unwrap().text(&format!("{CONFIG_MAPS}{query}")).await.unwrap()
    }
}

#[tokio::test]
async fn api_faults_have_the_configured_effect() {
    let lab = Lab::with_size(3, 1, 0).await.unwrap();
    let cluster = Cluster::open(lab.cluster.dir(), Lifetime::Detached).unwrap().into();
    let api = FaultyApi { lab, cluster, commands: Commands::default() };
    for (name, fault, second, is_stored) in [
        ("busy", json!({"answer": 429, "write": 2}), 429, false),
        ("broken", json!({"answer": 500, "request": "POST configmaps #2"}), 500, false),
        ("late", json!({"answer": 504, "name": "late-1"}), 504, true),
        ("lost", json!({"loseAnswer": true, "write": 2}), 0, true),
        ("slow", json!({"delay": "50ms"}), 201, true),
    ] {
        // Each write goes to another apiserver.
        let writes = async {
            let mut codes = Vec::new();
            for member in 0..3 {
                codes.push(api.create(member, &format!("{name}-{member}")).await);
            }
            codes
        };
        assert_eq!(api.with_fault(fault, writes).await, (vec![201, second, 201], true), "{name}");
        assert_eq!(api.text("").await.contains(&format!("{name}-1")), is_stored, "{name}");
    }
    let lists = async { [api.text("?resourceVersion=0").await, api.text("").await].map(|it| it.contains("slow-2")) };
    assert_eq!(api.with_fault(json!({"older": 20}), lists).await, ([false, true], true));
    assert_eq!(api.with_fault(json!({"answer": 409}), api.create(0, "new")).await, (201, false));

    let (_, list) = Rest::new(&api.lab).unwrap().send("GET", CONFIG_MAPS, "", &Value::Null).await.unwrap();
    let watch = format!("?watch=1&resourceVersion={}", list["metadata"]["resourceVersion"].as_str().unwrap());
    assert_eq!([api.create(0, "first").await, api.create(0, "second").await], [201; 2]);
    for (mode, is_expired) in [("expire", true), ("close", false)] {
        let fault = json!({"watch": mode, "request": "EVENT configmaps #2"});
        let (events, took_effect) = api.with_fault(fault, api.text(&watch)).await;
        assert_eq!(
            [took_effect, events.contains("first"), events.contains("second"), events.contains(":410")],
            [true, true, false, is_expired]
        );
    }
}

/// The clients and the condition both read the requests and the state of the cluster, from different threads.
#[tokio::test]
async fn condition_on_requests_does_not_deadlock_with_busy_clients() {
    let _serial = SERIAL.lock().await;
    let workdir = Workdir::new();
    let scenario = "{name: a, title: b, cluster: {apiservers: 1, controllerManagers: 1, nodes: 1}, arms: [{name: main, \
        steps: [{ctl: 'create deployment web --image=luksa/kubia:v1'}, {ctl: 'expose deployment web --port=8080'}, \
        {await: settled}, {load: {service: web, clients: 8, connections: kept, pause: 0s}}], \
        expect: [{that: {all: [{requests: {failed: 0%}}]}, stays: 10s}]}]}";
    std::fs::write(workdir.path().join("a.yaml"), scenario).unwrap();
    let record = workdir.run_on_processes("chaos run a.yaml").await.records.remove(0);
    assert_eq!(outcome(&record), "pass", "{}", reasons(&record));
}
