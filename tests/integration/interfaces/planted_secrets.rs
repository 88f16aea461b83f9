//! Plants the values of Secrets in a cluster and in manifests, and looks for them in the output of every command that
//! reads. The commands and their formats come from the CLI reference, which is generated from their definitions.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use base64::prelude::{BASE64_STANDARD, Engine};
use regex::Regex;
use serde_json::{Value, json};
use squall_tests::runs::Workdir;
use squall_tests::walkthrough::in_repository;
use squall_tests::{Ctl, Output, Scratch, require};

use crate::ui::{Session, UiServer};

/// The commands that must show no value: the command, its arguments, and a text that proves that it did its work.
///
/// In the namespace `stored`, the kubelet has copied values into events and termination messages.
const HIDING: &[[&str; 3]] = &[
    ["api-resources", "", "secrets"],
    ["apply view-last-applied", "deployment/crash", "crash"],
    ["auth can-i", "get secrets", "yes"],
    ["auth whoami", "", "system:"],
    ["chaos explain", "scenario.yaml", "planted"],
    ["chaos judge", "", "Readiness probe failed"],
    ["chaos list", "", "bad-version"],
    ["chaos run", "scenario.yaml --backend simulation", "Readiness probe failed"],
    [
        "chaos sweep",
        "-f old.yaml --fault kill-client --cell update/kill-client@1 -- patch secret db -p PATCH",
        "kill-client",
    ],
    ["chaos sweep", "-f old.yaml --fault kill-client -- patch secret db -p PATCH", "kill-client"],
    ["chaos merge", "sweep.json", "kill-client"],
    ["cluster check", "", ""],
    ["cluster logs", "apiserver-0", ""],
    ["cluster metrics", "apiserver-0", "squall_"],
    ["cluster request", "crash --count 1", ""],
    ["cluster status", "", "apiserver-0"],
    ["config current-context", "", ""],
    ["config get-contexts", "", "NAME"],
    ["config view", "", "REDACTED"],
    ["describe", "secrets,deployments,replicasets,pods,services", "k40"],
    ["diff", "-f secret.json", "*** (before)"],
    ["events", "", "crash"],
    ["explain", "secret.data", "by key"],
    ["fault list", "", ""],
    ["get", "deployments,replicasets,pods,services,events", "crash"],
    ["history", "", "secret/db"],
    ["history", "secret db", "*** (after)"],
    ["history", "-A", "pod/failed"],
    ["history", "-n stored --since 1", "terminated"],
    ["rollout history", "deployment/crash", "REVISION"],
    ["rollout status", "deployment/crash --watch=false", "crash"],
    ["snapshot status", "backup", ""],
    ["test", "new.yaml --from old.yaml --only upgrade", "Secret db"],
    ["top node", "", "node-0"],
    ["top pod", "-A", ""],
    ["version", "", "ersion"],
    ["wait", "secret/db --for=create", "secret/db"],
    ["why", "deployment/crash --no-verify", "cannot log in ***"],
    ["why", "deployment/unready -n stored --no-verify", "Readiness probe failed"],
    ["why", "pod/failed -n stored --no-verify", "cannot log in ***"],
    ["why", "-A", "crash"],
];
/// The commands that ask for a Secret, a log or an object that holds a log, or for a container's output.
const SHOWING: [&str; 10] = [
    "apply view-last-applied secret/db",
    "describe pod failed -n stored",
    "diff -f secret.json --show-secrets",
    "events -n stored",
    "get secret db -o yaml",
    "logs deployment/crash",
    "logs failed -n stored",
    "why deployment/crash --no-verify --show-container-output",
    "why deployment/unready -n stored --no-verify --show-container-output",
    "why pod/failed -n stored --no-verify --no-logs --show-container-output",
];
/// The commands that need more than a command line. Each has a function below.
const INTERACTIVE: [&str; 3] = ["logs", "ui", "watch"];
/// The commands that change something, serve the API, or read neither a cluster nor manifests.
const NOT_READING: &str = "annotate, apply, autoscale, bench all, bench failover, bench partition, bench rollout, \
    bench scale, bench size, bench startup, bench store, chaos random, chaos replay, cluster add, cluster address, \
    cluster certificates, cluster down, cluster join, cluster leave, cluster plan, cluster remove, cluster up, completion, \
    config set-context, cordon, create, create clusterrole, create clusterrolebinding, create configmap, create cronjob, \
    create deployment, create ingress, create job, create namespace, create poddisruptionbudget, create priorityclass, \
    create quota, create role, create rolebinding, create secret docker-registry, create secret generic, \
    create secret tls, create service clusterip, create service externalname, create service loadbalancer, \
    create service nodeport, create serviceaccount, create token, delete, demo, doctor, drain, edit, envtest, explore, \
    expose, fault api, fault apply, fault clock, fault cut, fault delete, fault fail, fault full-disk, fault hang, \
    fault heal, fault hold, fault kill, fault lose-response, fault pause, fault restart, fault slow, fault slow-disk, \
    fault tear, fault terminate, fault unready, grpc credentials, grpc protos, image list, image load, image prune, \
    image pull, label, link, patch, replace, rolling-update, rollout pause, rollout restart, rollout resume, rollout undo, \
    run, scale, set env, set image, set resources, set selector, snapshot restore, snapshot save, soak, taint, uncordon";
/// The commands that have subcommands, and also work without one.
const PARENTS: [&str; 2] = ["apply", "create"];

/// The ways in which a command can write its result.
#[derive(Debug, Default)]
struct Formats {
    /// The values of `--output`.
    printed: Vec<String>,
    /// The flags that name a report file.
    files: Vec<String>,
}

/// Returns each command of the CLI reference.
fn commands() -> BTreeMap<String, Formats> {
    let page = fs::read_to_string(in_repository("docs/reference/cli.md")).unwrap();
    let captures = |pattern: &str, text: &str| {
        Vec::from_iter(Regex::new(pattern).unwrap().captures_iter(text).map(|found| found[1].to_owned()))
    };
    let mut all = BTreeMap::new();
    for section in Regex::new("(?m)^#+ squall ").unwrap().split(&page).skip(1) {
        let output = section.split("\n- ").find(|option| option.starts_with("`--output <")).unwrap_or_default();
        let listed = captures("Output format: (.*)", output).concat();
        let mut printed = captures("`([a-z]+)`", output);
        printed.extend(captures(r"(?:^|, | or )(json|yaml|wide|name|jsonpath|custom-columns)\b", &listed));
        assert_eq!(printed.is_empty(), output.is_empty(), "cannot read the formats of {section}");
        let files = captures("- `(--[a-z]+) <FILE>`\n\n  Write (?:an? |the results? )", section);
        all.insert(section.lines().next().unwrap().to_owned(), Formats { printed, files });
    }
    let names = Vec::from_iter(all.keys().cloned());
    all.retain(|name, _| {
        PARENTS.contains(&name.as_str()) || !names.iter().any(|it| it.starts_with(&format!("{name} ")))
    });
    all
}

#[test]
fn every_command_is_classified() {
    let reading = HIDING.iter().map(|[command, ..]| *command).chain(INTERACTIVE);
    let classified = BTreeSet::from_iter(reading.chain(NOT_READING.split(", ")));
    let commands = commands();
    let all = BTreeSet::from_iter(commands.keys().map(String::as_str));
    let unmatched = Vec::from_iter(all.symmetric_difference(&classified));
    assert!(unmatched.is_empty(), "add a new command to HIDING or NOT_READING, and remove an old one: {unmatched:?}");
    assert!(commands["test"].printed.len() >= 4 && commands["test"].files.len() >= 4, "{:?}", commands["test"]);
}

/// Two versions of a Secret, each with one value of every length from 4 to 40.
struct Planted {
    old: BTreeMap<String, String>,
    new: BTreeMap<String, String>,
}

impl Planted {
    fn new() -> Self {
        let mut random = fastrand::Rng::with_seed(1);
        let [old, new] = [(); 2].map(|()| {
            // Values with digits, and values of letters only, take turns. Neither occurs in a generated name.
            let mut value = |length: usize| {
                let rest = (1..length)
                    .map(|_| if length.is_multiple_of(2) { random.alphanumeric() } else { random.lowercase() });
                String::from_iter(['Q'].into_iter().chain(rest))
            };
            (4..=40).map(|length| (format!("k{length}"), value(length))).collect()
        });
        Self { old, new }
    }

    fn found_in(&self, text: &str) -> Vec<String> {
        let values = self.old.values().chain(self.new.values());
        values.flat_map(|value| [value.clone(), BASE64_STANDARD.encode(value)]).filter(|it| text.contains(it)).collect()
    }

    fn assert_hidden(&self, what: &str, text: &str) {
        let found = self.found_in(text);
        let line = found.first().and_then(|value| text.lines().find(|line| line.contains(value)));
        assert!(found.is_empty(), "{what} shows {found:?}: {line:?}");
    }

    fn patch(&self) -> String {
        json!({"stringData": self.new}).to_string()
    }

    /// Writes the manifests. In `new.yaml`, a container's arguments repeat the values.
    fn write_files(&self, directory: &Path) {
        let arguments = Vec::from_iter(self.new.values().map(|value| format!("--pin={value}")));
        let encoded = Vec::from_iter(self.old.values().map(|value| BASE64_STANDARD.encode(value)));
        let version = |values, arguments: &[String]| {
            let container = json!({"name": "shop", "image": "mine/shop:1", "args": arguments,
                "ports": [{"containerPort": 8080}], "env": [{"name": "A", "value": encoded.join(" ")}]});
            list(&[secret("db", values), deployment("shop", &json!({"containers": [container]})), service("shop")])
        };
        let scenario = json!({"name": "planted", "title": "planted", "arms": [{"name": "a", "steps": [
            {"ctl": "apply -f stored.yaml"}, {"await": {"rolledOut": {"deployment": "unready"}}, "within": "20s"}]}]});
        for (name, text) in [
            ("secret.json", secret("db", &self.old).to_string()),
            ("cluster.yaml", list(&self.objects(&[deployment("crash", &self.printing_pod()), service("crash")]))),
            ("stored.yaml", list(&self.objects(&self.storing_objects()))),
            ("old.yaml", version(&self.old, &[])),
            ("new.yaml", version(&self.new, &arguments)),
            ("scenario.yaml", scenario.to_string()),
        ] {
            fs::write(directory.join(name), text).unwrap();
        }
    }

    /// Returns `users` with the Secrets that they use. The second has each value in base64.
    fn objects(&self, users: &[Value]) -> Vec<Value> {
        let encoded = self.old.iter().map(|(key, value)| (format!("b{key}"), BASE64_STANDARD.encode(value)));
        [&[secret("db", &self.old), secret("encoded", &encoded.collect())][..], users].concat()
    }

    /// Returns the spec of a pod that prints each value, as text and in base64, and then fails.
    fn printing_pod(&self) -> Value {
        let words = Vec::from_iter(self.old.keys().map(|key| format!("shop/${key}@db ${key} $b{key}")));
        let lines = words.chunks(4).map(|words| format!("echo \"error: cannot log in as {}\"; ", words.join(" ")));
        let sources = ["db", "encoded"].map(|name| json!({"secretRef": {"name": name}}));
        json!({"containers": [{"name": "app", "image": "busybox", "envFrom": sources,
            "readinessProbe": {"tcpSocket": {"port": 8080}},
            "command": ["sh", "-c", String::from_iter(lines) + "exit 1"]}]})
    }

    fn storing_objects(&self) -> [Value; 2] {
        let (mut failed, mut unready) = (self.printing_pod(), self.printing_pod());
        failed["restartPolicy"] = json!("Never");
        failed["containers"][0]["terminationMessagePolicy"] = json!("FallbackToLogsOnError");
        let command = std::mem::replace(&mut unready["containers"][0]["command"], json!(["sleep", "3600"]));
        unready["containers"][0]["readinessProbe"] = json!({"exec": {"command": command}});
        let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "failed"}, "spec": failed});
        [pod, deployment("unready", &unready)]
    }
}

fn list(objects: &[Value]) -> String {
    Vec::from_iter(objects.iter().map(Value::to_string)).join("\n---\n")
}

fn secret(name: &str, values: &BTreeMap<String, String>) -> Value {
    json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": values})
}

fn deployment(name: &str, pod: &Value) -> Value {
    json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": {"replicas": 1,
        "selector": {"matchLabels": {"app": name}}, "template": {"metadata": {"labels": {"app": name}}, "spec": pod}}})
}

fn service(name: &str) -> Value {
    json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name},
        "spec": {"selector": {"app": name}, "ports": [{"port": 80, "targetPort": 8080}]}})
}

#[tokio::test]
async fn values_appear_only_where_they_are_asked_for() {
    let (directory, ctl) = Scratch::new().unwrap();
    let (root, planted) = (directory.path(), Planted::new());
    let ctl = ctl.with_env("TMPDIR", root.to_str().unwrap());
    planted.write_files(root);
    let start = "cluster up --detach --apiservers 1 --controller-managers 1 --nodes 1";
    for command in [start, "apply -f cluster.yaml", "create namespace stored", "apply -f stored.yaml -n stored"] {
        ctl.succeed(command).await.unwrap();
    }
    ctl.wait_for_text("why deployment/crash --no-verify", "exits with code 1").await.unwrap();
    ctl.wait_for_text("get pod failed -n stored", "Error").await.unwrap();
    ctl.wait_for_text("events -n stored", "Readiness probe failed").await.unwrap();
    ctl.succeed(&format!("patch secret db --record -p {}", planted.patch())).await.unwrap();
    ctl.succeed("snapshot save backup").await.unwrap();

    for command in SHOWING {
        ctl.wait_for_output(command, |text| !planted.found_in(text).is_empty()).await.unwrap();
    }
    check_terminal(&ctl, root, &planted).await;
    check_past_page(&ctl, &planted).await;
    check_page(&ctl, &planted).await;
    let commands = commands();
    for row in HIDING {
        check_command(&ctl, root, &planted, *row, &commands[row[0]]).await;
    }
}

/// Runs a command once for each format. The run with the default format also writes every report file.
async fn check_command(ctl: &Ctl, root: &Path, planted: &Planted, row: [&str; 3], formats: &Formats) {
    let [command, arguments, proof] = row;
    let arguments = arguments.replace("PATCH", &planted.patch());
    let run = async |flags: String| {
        let line = Vec::from_iter([command, &flags, &arguments].into_iter().filter(|it| !it.is_empty())).join(" ");
        let Output { stdout, stderr, .. } = ctl.run(&line).await.unwrap();
        let text = stdout + &stderr;
        planted.assert_hidden(&format!("{command} {flags} {}", row[1]), &text);
        // A command may fail because of what it finds, but must not reject its arguments.
        let is_rejected = text.contains("Usage:") || (text.starts_with("error:") && !text.contains(proof));
        assert!(!is_rejected, "{line}: {text}");
        text
    };
    let text = run(Vec::from_iter(formats.files.iter().map(|flag| format!("{flag} report{flag}"))).join(" ")).await;
    assert!(text.contains(proof), "{row:?}: {text}");
    for flag in &formats.files {
        let file = root.join(format!("report{flag}"));
        planted.assert_hidden(&format!("{command} {flag}"), &fs::read_to_string(&file).unwrap());
        if command == "chaos sweep" && flag == "--results" {
            fs::copy(&file, root.join("sweep.json")).unwrap();
        }
        fs::remove_file(file).unwrap();
    }
    for format in &formats.printed {
        let template = match format.as_str() {
            "jsonpath" => "={.items}",
            "custom-columns" => "=A:.metadata,B:.spec,C:.status",
            _ => "",
        };
        run(format!("-o {format}{template}")).await;
    }
}

/// Runs `watch` in a terminal until it shows the event of the probe.
async fn check_terminal(ctl: &Ctl, root: &Path, planted: &Planted) {
    let shell = ctl.shell(&root.join(".squall/kubeconfig"));
    if require("script, which provides a terminal", shell.run("command -v script").await.unwrap().code == 0) {
        for flag in ["", "--show-container-output"] {
            let script = format!(
                "rm -f screen; timeout 60 sh -c 'until grep -qs \"probe failed\" screen; do sleep 0.1; done; echo q' | \
                 script -qfec 'stty cols 300 rows 80 && ctl watch {flag}' screen"
            );
            let screen = shell.run(&script).await.unwrap().stdout;
            assert!(screen.contains("Readiness probe failed"), "{screen}");
            assert_eq!(planted.found_in(&screen).is_empty(), flag.is_empty(), "{screen}");
        }
    }
}

/// The owner's page shows no value. The read-only page and a recording show no advice, selector or command either.
async fn check_page(ctl: &Ctl, planted: &Planted) {
    let private = ["private-key", "private-label", "private-path"];
    let variable = json!({"name": "A", "valueFrom": {"secretKeyRef": {"name": "db", "key": private[0]}}});
    let pod = json!({"containers": [{"name": "app", "image": "busybox", "env": [variable]}]});
    let mut selecting = service("keyless");
    selecting["spec"]["selector"]["team"] = json!(private[1]);
    let objects = list(&[deployment("keyless", &pod), selecting]);
    assert_eq!(ctl.run_with_input("create -f -", &objects).await.unwrap().code, 0);

    let mut server = UiServer::start(ctl, "ui --share 127.0.0.1:0").unwrap();
    let owner = Session::open(&server.link().await.unwrap()).await.unwrap();
    let viewer = Session::read_only(&server.link().await.unwrap()).unwrap();
    owner.post("lesson=test").await.unwrap();
    owner.post(&format!("run=test+{}", private[2])).await.unwrap();
    owner.wait_for_texts(&["Fix: ", private[0], private[2], "data-phase"]).await.unwrap();
    let (card, recording) = ("card?key=services/default/keyless", owner.get("recording").await.unwrap());
    assert!(owner.get(card).await.unwrap().contains(private[1]));
    planted.assert_hidden("the owner's page", &owner.live().await.unwrap());
    for page in [viewer.live().await.unwrap(), viewer.get(card).await.unwrap(), recording] {
        assert!(page.contains("keyless"), "{page}");
        assert_eq!(private.iter().find(|text| page.contains(*text)), None);
        planted.assert_hidden("the read-only page", &page);
    }
    server.stop().await.unwrap();
}

/// The page of a past revision has the changed fields, among them the termination message. Only the owner can ask for it.
async fn check_past_page(ctl: &Ctl, planted: &Planted) {
    let changes = ctl.succeed("history pod failed -n stored -o json").await.unwrap().stdout;
    let change: Value = serde_json::from_str(changes.lines().find(|it| it.contains("terminated")).unwrap()).unwrap();
    let page = format!("at/{}", change["revision"].to_string().trim_matches('"'));
    for flag in ["", " --show-container-output"] {
        let mut server = UiServer::start(ctl, &format!("ui --share 127.0.0.1:0{flag}")).unwrap();
        let owner = Session::open(&server.link().await.unwrap()).await.unwrap();
        let viewer = Session::read_only(&server.link().await.unwrap()).unwrap();
        let explanation = owner.get("card?key=pods/stored/failed").await.unwrap();
        let shown = owner.get(&page).await.unwrap() + &explanation + &owner.live().await.unwrap();
        assert_eq!(planted.found_in(&shown).is_empty(), flag.is_empty(), "{shown}");
        planted
            .assert_hidden("the read-only page", &(viewer.get(&page).await.unwrap() + &viewer.live().await.unwrap()));
        server.stop().await.unwrap();
    }
}

#[tokio::test]
async fn report_is_the_same_if_a_secret_holds_its_words() {
    let workdir = Workdir::new();
    let container = json!({"name": "shop", "image": "mine/shop:1", "ports": [{"containerPort": 8080}]});
    let report = async |words: BTreeSet<&str>| {
        let values = words.into_iter().enumerate().map(|(index, word)| (format!("k{index}"), word.to_owned()));
        let objects = [deployment("shop", &json!({"containers": [container]})), service("shop")];
        fs::write(workdir.path().join("a.yaml"), list(&[&objects[..], &[secret("db", &values.collect())]].concat()))
            .unwrap();
        let output = workdir.ctl.run("test a.yaml --only rollout,drain --verbose").await.unwrap();
        // The last line has the duration.
        output.stdout.trim_end().rsplit_once('\n').unwrap().0.to_owned()
    };
    let usual = report(BTreeSet::new()).await;
    assert!(usual.contains("seconds: 5"), "{usual}");
    assert_eq!(report(usual.split(|letter: char| !letter.is_ascii_alphanumeric()).collect()).await, usual);
}
