//! Tests pods that run real programs from the host, with images named `process:PATH`. The programs run either
//! unsandboxed or, where Linux allows it, in a namespace sandbox.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Stdio};

use futures_util::future::join_all;
use rustix::process::Signal;
use serde_json::{Value, json};
use squall_tests::kubectl::Kubectl;
use squall_tests::processes::{processes_in, send_signal};
use squall_tests::{Ctl, Output, Scratch, holds, require, running_members, wait_for};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

const EXAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/processes");

/// A cluster in its own directory.
struct TestCluster {
    scratch: Scratch,
    ctl: Ctl,
}

impl TestCluster {
    async fn up(flags: &str) -> Self {
        let (scratch, ctl) = Scratch::new().unwrap();
        ctl.succeed(&format!("cluster up --detach --apiservers 1 --controller-managers 1 --nodes 2 {flags}"))
            .await
            .unwrap();
        Self { scratch, ctl }
    }

    /// Starts a cluster with sandboxes. Returns `None` if `unshare` cannot create namespaces or kubectl is missing.
    async fn with_sandboxes(flags: &str) -> Option<Self> {
        let tried = Command::new("unshare").args(["-Urnmpf", "--mount-proc", "true"]).status();
        if !require("user namespaces", tried.is_ok_and(|status| status.success())) {
            return None;
        }
        Kubectl::require_newest()?;
        Some(Self::up(format!("--process-images isolated {flags}").trim_end()).await)
    }

    async fn apply(&self, manifest: &str) {
        let applied = self.ctl.run_with_input("apply -f -", manifest).await.unwrap();
        assert_eq!(applied.code, 0, "{applied:?}");
    }

    /// Creates a pod that runs a Bash script. `container` and `spec` supply extra fields.
    async fn create_pod(&self, name: &str, script: &str, mut container: Value, mut spec: Value) {
        let defaults = json!({"name": "main", "image": "process:bash", "args": ["-c", script]});
        container.as_object_mut().unwrap().extend(defaults.as_object().unwrap().clone());
        spec["containers"] = json!([container]);
        let metadata = json!({"name": name, "labels": {"pod": name}});
        self.apply(&json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}).to_string()).await;
    }

    /// Deploys the Python example server behind the Service `web`, on the first node.
    async fn deploy_web(&self) {
        fs::copy(Path::new(EXAMPLES).join("server.py"), self.scratch.path().join("web")).unwrap();
        let manifest = fs::read_to_string(Path::new(EXAMPLES).join("web.yaml")).unwrap();
        let probed = "value: \"1\"}]\n        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}\n      nodeName: node-0";
        self.apply(&manifest.replace("replicas: 3", "replicas: 2").replace("value: \"\"}]", probed)).await;
        self.ctl.succeed("rollout status deployment web").await.unwrap();
    }

    /// Runs a script in a pod by piping it to a shell.
    async fn sh(&self, pod: &str, script: &str) -> Output {
        let kubectl = Kubectl::installed().pop().unwrap();
        let mut exec = tokio::process::Command::new(kubectl.binary());
        exec.args(["--kubeconfig", ".squall/kubeconfig", "exec", "-i", pod, "-c", "main", "--", "bash"]);
        exec.current_dir(self.scratch.path()).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = exec.kill_on_drop(true).spawn().unwrap();
        child.stdin.take().unwrap().write_all(script.as_bytes()).await.unwrap();
        Output::collect(child).await.unwrap()
    }

    /// Waits until a script in a pod prints `text`.
    async fn wait_for_script_output(&self, pod: &str, script: &str, text: &str) {
        let found = wait_for(text, || async {
            let output = self.sh(pod, script).await;
            holds(output.stdout.contains(text), output)
        });
        found.await.unwrap();
    }

    async fn down(self) {
        self.ctl.succeed("cluster down --delete").await.unwrap();
    }
}

/// Counts the processes whose command line contains `marker`.
fn count_processes(marker: &str) -> usize {
    let lines =
        fs::read_dir("/proc").unwrap().flatten().filter_map(|entry| fs::read(entry.path().join("cmdline")).ok());
    lines.filter(|line| String::from_utf8_lossy(line).contains(marker)).count()
}

async fn wait_for_process_count(marker: &str, count: usize) {
    wait_for("the expected number of processes", || async {
        holds(count_processes(marker) == count, count_processes(marker))
    })
    .await
    .unwrap();
}

/// Asserts that exit codes, start errors and OOM kills of real processes are reported, with or without a sandbox.
async fn check_terminations(cluster: &TestCluster, root: &str) {
    let state = |pod: &str| format!("get pod {pod} -o jsonpath={{.status.containerStatuses[0].state}}");
    let once = json!({"restartPolicy": "Never"});
    let message = format!("echo $A; echo bye > {root}/dev/termination-log; exit 3");
    cluster.create_pod("fails", &message, json!({"env": [{"name": "A", "value": "a b"}]}), once.clone()).await;
    cluster.create_pod("wrong", "", json!({"command": ["/nothing"]}), once.clone()).await;
    let greedy = "a=$(head -c 60000000 /dev/zero | tr '\\0' a); sleep 1000; :";
    cluster.create_pod("greedy", greedy, json!({"resources": {"limits": {"memory": "30Mi"}}}), once.clone()).await;
    cluster.create_pod("signaled", "trap 'exit 7' TERM; echo up; sleep 1000 & wait", json!({}), once.clone()).await;
    let terminated = cluster.ctl.wait_for_text(&state("fails"), r#""exitCode":3"#).await.unwrap();
    assert!(terminated.contains(r#""message":"bye\n""#), "{terminated}");
    assert_eq!(cluster.ctl.wait_for_text("logs fails", "\n").await.unwrap(), "a b\n");
    assert!(cluster.ctl.wait_for_text(&state("wrong"), "StartError").await.unwrap().contains("/nothing"));
    assert!(cluster.ctl.wait_for_text(&state("greedy"), "OOMKilled").await.unwrap().contains(r#""exitCode":137"#));
    cluster.ctl.wait_for_text("logs signaled", "up").await.unwrap();
    if Kubectl::require_newest().is_some() {
        let output = cluster.sh("signaled", "echo $HOSTNAME; exit 5").await;
        assert_eq!((output.code, output.stdout.as_str()), (5, "signaled\n"));
    }
    cluster.ctl.succeed(r#"patch pod signaled -p {"spec":{"activeDeadlineSeconds":1}}"#).await.unwrap();
    cluster.ctl.wait_for_text(&state("signaled"), r#""exitCode":7"#).await.unwrap();
    fs::write(cluster.scratch.path().join("crlf"), "#!/bin/sh\r\n").unwrap();
    fs::set_permissions(cluster.scratch.path().join("crlf"), fs::Permissions::from_mode(0o755)).unwrap();
    cluster.ctl.succeed("run crlf --image=process:./crlf").await.unwrap();
    cluster.ctl.wait_for_text("why pod crlf", "save it with Unix line endings").await.unwrap();
    cluster.ctl.wait_for_text("why pod crlf", "correct its command").await.unwrap();
    cluster.ctl.succeed("run absent --image=process:./absent").await.unwrap();
    cluster.ctl.wait_for_text(&state("absent"), "there is no file ./absent in /").await.unwrap();
}

#[tokio::test]
async fn unsandboxed_process_serves_on_pod_ip_with_warning() {
    let cluster = TestCluster::up("--process-images plain").await;
    cluster.deploy_web().await;
    cluster.ctl.wait_for_text("get events", "The program is a plain process with your rights").await.unwrap();
    check_terminations(&cluster, "$POD_ROOT").await;
    let marker = format!("1000.{}", std::process::id());
    cluster.create_pod("parent", &format!("sleep {marker}1 & sleep {marker}1"), json!({}), json!({})).await;
    wait_for("the child processes to start", || async {
        holds(count_processes(&format!("sleep\0{marker}1")) == 2, ())
    })
    .await
    .unwrap();
    cluster.down().await;
    wait_for_process_count(&format!("{marker}1"), 0).await;
}

#[tokio::test]
async fn process_images_off_rejects_all_programs() {
    let cluster = TestCluster::up("--process-images off").await;
    cluster.ctl.succeed("run shell --image=process:sh").await.unwrap();
    cluster.ctl.wait_for_text("get pod shell -o json", "the cluster has --process-images off").await.unwrap();
    cluster.down().await;
}

#[tokio::test]
async fn ephemeral_container_runs_once_and_is_immutable() {
    let cluster = TestCluster::up("--process-images off").await;
    cluster.ctl.succeed("run app --image=luksa/kubia:v1").await.unwrap();
    let patch = async |container: Value| {
        let patch = json!({"spec": {"ephemeralContainers": [container]}});
        cluster.ctl.run(&format!("patch pod app --subresource ephemeralcontainers -p {patch}")).await.unwrap()
    };
    assert_eq!(patch(json!({"name": "look", "image": "busybox", "args": ["false"]})).await.code, 0);
    cluster
        .ctl
        .wait_for_text("get pod app -o jsonpath={.status.ephemeralContainerStatuses[0].state}", r#""exitCode":1"#)
        .await
        .unwrap();
    cluster.ctl.wait_for_text("get pod app", "1/1     Running   0").await.unwrap();
    for (container, reason) in [
        (json!({"name": "look", "image": "alpine"}), "may not be changed"),
        (json!({"name": "app", "image": "alpine"}), "Duplicate value"),
        (json!({"name": "b", "image": "alpine", "targetContainerName": "look"}), "targetContainerName: Not found"),
        (json!({"name": "b", "image": "alpine", "ports": [{"containerPort": 1}]}), "cannot be set for an Ephemeral"),
    ] {
        let rejected = patch(container).await;
        assert!(rejected.code == 1 && rejected.stderr.contains(reason), "{reason}: {rejected:?}");
    }
    cluster.down().await;
}

#[tokio::test]
async fn sandboxed_process_sees_its_volumes_but_not_the_host() {
    let Some(cluster) = TestCluster::with_sandboxes("").await else { return };
    check_terminations(&cluster, "").await;
    cluster.ctl.succeed("create configmap settings --from-literal=color=red").await.unwrap();
    let mounts = json!([
        {"name": "settings", "mountPath": "/usr/share/squall/color", "subPath": "color"},
        {"name": "small", "mountPath": "/small"},
        {"name": "shared", "mountPath": "/way", "subPath": "out"},
    ]);
    let volumes = json!([
        {"name": "settings", "configMap": {"name": "settings"}},
        {"name": "small", "emptyDir": {"sizeLimit": "1Mi"}},
        {"name": "shared", "emptyDir": {}},
    ]);
    let first = json!([{"name": "first", "image": "process:ln", "args": ["-s", "/", "/shared/out"],
        "volumeMounts": [{"name": "shared", "mountPath": "/shared"}]}]);
    let container = json!({"volumeMounts": mounts, "securityContext": {"runAsUser": 1234}});
    cluster
        .create_pod("closed", "echo up; sleep 1000; :", container, json!({"volumes": volumes, "initContainers": first}))
        .await;
    cluster.ctl.wait_for_text("logs closed -c main", "up").await.unwrap();
    let listener = TcpListener::bind("0.0.0.0:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let dir = cluster.scratch.path().display();
    for (script, expected) in [
        ("cat /usr/share/squall/color; id -u; hostname", "red1234\nclosed\n"),
        ("(echo blue > /usr/share/squall/color) 2>&1 | grep -c Read-only", "1\n"),
        ("head -c 2000000 /dev/zero 2>&1 > /small/x | grep -c 'No space left'", "1\n"),
        ("ls /way", "out\n"),
        (&format!("test -e {dir} -o -w /proc/sys/kernel/hostname; echo $?"), "1\n"),
        ("tr '\\0' ' ' < /proc/1/cmdline | grep -c 'echo up'; cat /proc/*/comm | grep -c kubelet", "1\n0\n"),
        (
            &format!(
                "for to in 127.0.0.1 ${{POD_IP%.*}}.1; do (: > /dev/tcp/$to/{port}) 2>&1 | grep -c 'connect:.*refused'; done"
            ),
            "1\n1\n",
        ),
        ("ulimit -u", "1024\n"),
        ("grep -c ' /dev/null ro,' /proc/self/mountinfo", "1\n"),
    ] {
        let output = cluster.sh("closed", script).await;
        assert_eq!(output.stdout, expected, "{script}: {output:?}");
    }
    let debugger = json!({"spec": {"ephemeralContainers": [
        {"name": "look", "image": "process:cat", "args": ["/proc/1/cmdline"], "targetContainerName": "main"}]}});
    cluster.ctl.succeed(&format!("patch pod closed --subresource ephemeralcontainers -p {debugger}")).await.unwrap();
    cluster.ctl.wait_for_text("logs closed -c look", "echo up; sleep 1000").await.unwrap();
    cluster.ctl.wait_for_text("get pod closed", "1/1     Running").await.unwrap();
    cluster.down().await;
}

#[tokio::test]
async fn processes_reach_services_and_api_by_name_until_link_is_cut() {
    let Some(cluster) = TestCluster::with_sandboxes("--links").await else { return };
    cluster.deploy_web().await;
    cluster.ctl.succeed("create deployment kubia --image=luksa/kubia:v1").await.unwrap();
    cluster.ctl.succeed("expose deployment kubia --port=80 --target-port=8080").await.unwrap();
    let echo = "python3 -c 'import socket as s; u = s.socket(2, 2); u.bind((\"\", 53)); l = s.create_server((\"localhost\", 99))
while 1: d, a = u.recvfrom(99); u.sendto(d.upper(), a)'";
    cluster.create_pod("echo", echo, json!({}), json!({})).await;
    cluster.ctl.succeed("expose pod echo --port=7 --target-port=53 --protocol=UDP").await.unwrap();
    cluster.create_pod("client", "sleep 1000", json!({}), json!({"nodeName": "node-1"})).await;
    let api = "A=/var/run/secrets/kubernetes.io/serviceaccount
curl -s --cacert $A/ca.crt -H \"Authorization: Bearer $(cat $A/token)\" https://kubernetes.default/api";
    for (script, text) in [
        ("curl -s web.default.svc.cluster.local", "This is python running in pod web-"),
        ("curl -s kubia", "This is v1 running in pod kubia-"),
        (api, "APIVersions"),
        ("exec 3<>/dev/udp/echo/7; printf hi >&3; timeout 1 head -c 2 <&3", "HI"),
        ("curl -s web:81; echo $?; curl -s example.com; echo $?", "7\n6\n"),
    ] {
        cluster.wait_for_script_output("client", script, text).await;
    }
    let address = cluster.ctl.wait_for_text("get pod echo -o jsonpath={.status.podIP}", "127.").await.unwrap();
    assert_eq!(
        cluster.sh("client", &format!("curl -s {address}:99; echo $?")).await.stdout,
        "7\n",
        "the port is bound to localhost only"
    );
    cluster.ctl.succeed("fault cut node-0 node-1").await.unwrap();
    cluster.wait_for_script_output("client", "curl -s -m 0.3 web; echo $?", "28\n").await;
    cluster.ctl.succeed("fault heal --all").await.unwrap();
    cluster.wait_for_script_output("client", "curl -s web", "This is python").await;
    cluster.down().await;
}

#[tokio::test]
async fn ports_are_reachable_as_soon_as_the_pod_is_ready() {
    // The program opens port 8080 so late that the sandbox is polled only once a second. Then it reports that it is
    // ready, with a file that port 8081 has been trying to serve from the start.
    const PROGRAM: &str = r#"cd /tmp; python3 -m http.server 8081 & sleep 6
exec python3 -c 'import signal, socket; s = socket.create_server(("", 8080)); open("ready", "w"); signal.pause()'"#;
    let Some(cluster) = TestCluster::with_sandboxes("").await else { return };
    let exec = json!({"exec": {"command": ["test", "-e", "/tmp/ready"]}, "periodSeconds": 1, "failureThreshold": 9999});
    let http = json!({"httpGet": {"port": 8081, "path": "/ready"}, "periodSeconds": 1});
    let hook = json!({"exec": {"command": ["bash", "-c", "until test -e /tmp/ready; do sleep 0.05; done"]}});
    let cases = [
        ("exec-probe", json!({"readinessProbe": exec})),
        ("startup-probe", json!({"startupProbe": exec})),
        ("probe-of-another-port", json!({"readinessProbe": http})),
        ("post-start-hook", json!({"lifecycle": {"postStart": hook}})),
    ];
    let results = join_all(cases.map(async |(name, container)| {
        cluster.create_pod(name, PROGRAM, container, json!({})).await;
        let get_address = format!("get pod {name} -o jsonpath={{.status.podIP}}");
        let address = cluster.ctl.wait_for_text(&get_address, "127.").await.unwrap();
        cluster.ctl.succeed(&format!("wait pod/{name} --for=condition=Ready --timeout 120s")).await.unwrap();
        (name, TcpStream::connect((address.trim(), 8080)).await)
    }))
    .await;
    assert!(results.iter().all(|(_, connected)| connected.is_ok()), "{results:#?}");
    cluster.down().await;
}

#[tokio::test]
async fn processes_are_killed_with_their_runtime_supervisor_or_cluster() {
    let Some(cluster) = TestCluster::with_sandboxes("").await else { return };
    let marker = format!("1000.{}2", std::process::id());
    let script = format!("trap '' TERM; setsid sleep {marker} & wait");
    let sleeper = format!("sleep\0{marker}");
    cluster.create_pod("stubborn", &script, json!({}), json!({"nodeName": "node-0"})).await;
    wait_for_process_count(&sleeper, 1).await;
    let kill = |pid: i64| send_signal(u32::try_from(pid).ok(), Signal::KILL).unwrap();
    kill(running_members(&cluster.ctl).await.unwrap()["runtime-0"]);
    wait_for_process_count(&marker, 0).await;
    cluster.ctl.succeed("fault heal runtime-0").await.unwrap();
    wait_for_process_count(&sleeper, 1).await;
    let is_supervisor =
        |pid: &i32| fs::read(format!("/proc/{pid}/cmdline")).is_ok_and(|line| line.ends_with(b"supervisor\0"));
    kill(processes_in(cluster.scratch.path()).into_iter().find(is_supervisor).unwrap().into());
    cluster
        .ctl
        .wait_for_text("get pod stubborn -o jsonpath={.status.containerStatuses[0].restartCount}", "2")
        .await
        .unwrap();
    wait_for_process_count(&sleeper, 1).await;
    // Freeze all processes before killing them, so that no process can clean up after another.
    let all = processes_in(cluster.scratch.path());
    for signal in [Signal::STOP, Signal::KILL] {
        all.iter().for_each(|pid| send_signal(u32::try_from(*pid).ok(), signal).unwrap());
    }
    wait_for_process_count(&marker, 0).await;
}
