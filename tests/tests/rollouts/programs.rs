//! Tests pods that run real programs, in namespace sandboxes where Linux allows them and as unsandboxed processes. The
//! programs come from the host.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Stdio};

use rustix::process::Signal;
use serde_json::{Value, json};
use squall_tests::kubectl::Kubectl;
use squall_tests::processes::{processes_in, send};
use squall_tests::{Ctl, Output, Scratch, holds, running, wait_for};
use tokio::io::AsyncWriteExt;

const EXAMPLES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/processes");

/// A cluster in its own directory.
struct Place {
    scratch: Scratch,
    ctl: Ctl,
}

impl Place {
    async fn up(flags: &str) -> Self {
        let (scratch, ctl) = Scratch::new().unwrap();
        ctl.succeed(&format!("cluster up --detach --apiservers 1 --controller-managers 1 --nodes 2 {flags}"))
            .await
            .unwrap();
        Self { scratch, ctl }
    }

    /// Starts a cluster with sandboxes. Returns `None` if `unshare` cannot create namespaces or kubectl is missing.
    #[expect(clippy::print_stderr, reason = "for the reader of the tests")]
    async fn with_rooms(flags: &str) -> Option<Self> {
        let tried = Command::new("unshare").args(["-Urnmpf", "--mount-proc", "true"]).status();
        if !tried.is_ok_and(|ended| ended.success()) || Kubectl::installed().is_empty() {
            eprintln!("this machine allows no namespaces, or has no kubectl: programs in rooms are not tested");
            return None;
        }
        Some(Self::up(format!("--process-images isolated {flags}").trim_end()).await)
    }

    async fn apply(&self, manifest: &str) {
        let applied = self.ctl.run_with("apply -f -", manifest).await.unwrap();
        assert_eq!(applied.code, 0, "{applied:?}");
    }

    /// Creates a pod that runs a Bash script. `container` and `spec` supply extra fields.
    async fn pod(&self, name: &str, script: &str, mut container: Value, mut spec: Value) {
        let own = json!({"name": "main", "image": "process:bash", "args": ["-c", script]});
        container.as_object_mut().unwrap().extend(own.as_object().unwrap().clone());
        spec["containers"] = json!([container]);
        let metadata = json!({"name": name, "labels": {"pod": name}});
        self.apply(&json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}).to_string()).await;
    }

    /// Deploys the Python example server behind the Service `web`, on the first node.
    async fn web(&self) {
        fs::copy(Path::new(EXAMPLES).join("server.py"), self.scratch.path().join("web")).unwrap();
        let manifest = fs::read_to_string(Path::new(EXAMPLES).join("web.yaml")).unwrap();
        let probed = "value: \"1\"}]\n        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}\n      nodeName: node-0";
        self.apply(&manifest.replace("replicas: 3", "replicas: 2").replace("value: \"\"}]", probed)).await;
        self.ctl.succeed("rollout status deployment web").await.unwrap();
    }

    /// Waits until the output of `command` contains `text`, and returns the output.
    async fn says(&self, command: &str, text: &str) -> String {
        let said = wait_for(text, || async {
            let output = self.ctl.run(command).await.unwrap();
            if output.stdout.contains(text) { Ok(output.stdout) } else { Err(output) }
        });
        said.await.unwrap()
    }

    /// Runs a script in a pod by piping it to a shell.
    async fn sh(&self, pod: &str, script: &str) -> Output {
        let kubectl = Kubectl::installed().pop().unwrap();
        let mut exec = tokio::process::Command::new(kubectl.program());
        exec.args(["--kubeconfig", ".squall/kubeconfig", "exec", "-i", pod, "-c", "main", "--", "bash"]);
        exec.current_dir(self.scratch.path()).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = exec.kill_on_drop(true).spawn().unwrap();
        child.stdin.take().unwrap().write_all(script.as_bytes()).await.unwrap();
        Output::of(child).await.unwrap()
    }

    /// Waits until a script in a pod prints `text`.
    async fn sh_says(&self, pod: &str, script: &str, text: &str) {
        let said = wait_for(text, || async {
            let output = self.sh(pod, script).await;
            holds(output.stdout.contains(text), output)
        });
        said.await.unwrap();
    }

    async fn down(self) {
        self.ctl.succeed("cluster down --delete").await.unwrap();
    }
}

/// Counts the processes whose command line contains `marker`.
fn marked(word: &str) -> usize {
    let lines =
        fs::read_dir("/proc").unwrap().flatten().filter_map(|entry| fs::read(entry.path().join("cmdline")).ok());
    lines.filter(|line| String::from_utf8_lossy(line).contains(word)).count()
}

async fn counts(word: &str, count: usize) {
    wait_for("the expected number of processes", || async { holds(marked(word) == count, marked(word)) }).await.unwrap();
}

/// Asserts that exit codes, start errors and OOM kills of real processes are reported, with or without a sandbox.
async fn ends_are_real(place: &Place, root: &str) {
    let state = |pod: &str| format!("get pod {pod} -o jsonpath={{.status.containerStatuses[0].state}}");
    let once = json!({"restartPolicy": "Never"});
    let message = format!("echo $A; echo bye > {root}/dev/termination-log; exit 3");
    place.pod("fails", &message, json!({"env": [{"name": "A", "value": "a b"}]}), once.clone()).await;
    place.pod("wrong", "", json!({"command": ["/nothing"]}), once.clone()).await;
    let greedy = "a=$(head -c 60000000 /dev/zero | tr '\\0' a); sleep 1000; :";
    place.pod("greedy", greedy, json!({"resources": {"limits": {"memory": "30Mi"}}}), once.clone()).await;
    place.pod("told", "trap 'exit 7' TERM; echo up; sleep 1000 & wait", json!({}), once.clone()).await;
    let ended = place.says(&state("fails"), r#""exitCode":3"#).await;
    assert!(ended.contains(r#""message":"bye\n""#), "{ended}");
    assert_eq!(place.says("logs fails", "\n").await, "a b\n");
    assert!(place.says(&state("wrong"), "StartError").await.contains("/nothing"));
    assert!(place.says(&state("greedy"), "OOMKilled").await.contains(r#""exitCode":137"#));
    place.says("logs told", "up").await;
    if !Kubectl::installed().is_empty() {
        let ran = place.sh("told", "echo $HOSTNAME; exit 5").await;
        assert_eq!((ran.code, ran.stdout.as_str()), (5, "told\n"));
    }
    place.ctl.succeed(r#"patch pod told -p {"spec":{"activeDeadlineSeconds":1}}"#).await.unwrap();
    place.says(&state("told"), r#""exitCode":7"#).await;
    fs::write(place.scratch.path().join("crlf"), "#!/bin/sh\r\n").unwrap();
    fs::set_permissions(place.scratch.path().join("crlf"), fs::Permissions::from_mode(0o755)).unwrap();
    place.ctl.succeed("run crlf --image=process:./crlf").await.unwrap();
    place.says("why pod crlf", "save it with Unix line endings").await;
    place.says("why pod crlf", "correct its command").await;
    place.ctl.succeed("run absent --image=process:./absent").await.unwrap();
    place.says(&state("absent"), "there is no file ./absent in /").await;
}

#[tokio::test]
async fn a_plain_program_serves_at_its_address_and_that_is_said() {
    let place = Place::up("--process-images plain").await;
    place.web().await;
    place.says("get events", "The program is a plain process with your rights").await;
    ends_are_real(&place, "$POD_ROOT").await;
    let word = format!("1000.{}", std::process::id());
    place.pod("parent", &format!("sleep {word}1 & sleep {word}1"), json!({}), json!({})).await;
    wait_for("the child processes to start", || async { holds(marked(&format!("sleep\0{word}1")) == 2, ()) }).await.unwrap();
    place.down().await;
    counts(&format!("{word}1"), 0).await;
}

#[tokio::test]
async fn a_cluster_may_refuse_all_programs() {
    let place = Place::up("--process-images off").await;
    place.ctl.succeed("run shell --image=process:sh").await.unwrap();
    place.says("get pod shell -o json", "the cluster has --process-images off").await;
    place.down().await;
}

#[tokio::test]
async fn an_ephemeral_container_runs_once_and_stays_as_it_is() {
    let place = Place::up("--process-images off").await;
    place.ctl.succeed("run app --image=luksa/kubia:v1").await.unwrap();
    let patch = async |container: Value| {
        let patch = json!({"spec": {"ephemeralContainers": [container]}});
        place.ctl.run(&format!("patch pod app --subresource ephemeralcontainers -p {patch}")).await.unwrap()
    };
    assert_eq!(patch(json!({"name": "look", "image": "busybox", "args": ["false"]})).await.code, 0);
    place.says("get pod app -o jsonpath={.status.ephemeralContainerStatuses[0].state}", r#""exitCode":1"#).await;
    place.says("get pod app", "1/1     Running   0").await;
    for (container, reason) in [
        (json!({"name": "look", "image": "alpine"}), "may not be changed"),
        (json!({"name": "app", "image": "alpine"}), "Duplicate value"),
        (json!({"name": "b", "image": "alpine", "targetContainerName": "look"}), "targetContainerName: Not found"),
        (json!({"name": "b", "image": "alpine", "ports": [{"containerPort": 1}]}), "cannot be set for an Ephemeral"),
    ] {
        let refused = patch(container).await;
        assert!(refused.code == 1 && refused.stderr.contains(reason), "{reason}: {refused:?}");
    }
    place.down().await;
}

#[tokio::test]
async fn a_program_in_a_room_has_its_files_and_nothing_of_the_machine() {
    let Some(place) = Place::with_rooms("").await else { return };
    ends_are_real(&place, "").await;
    place.ctl.succeed("create configmap settings --from-literal=color=red").await.unwrap();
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
    place
        .pod("closed", "echo up; sleep 1000; :", container, json!({"volumes": volumes, "initContainers": first}))
        .await;
    place.says("logs closed -c main", "up").await;
    let own = TcpListener::bind("0.0.0.0:0").unwrap();
    let (port, folder) = (own.local_addr().unwrap().port(), place.scratch.path().display());
    for (script, expected) in [
        ("cat /usr/share/squall/color; id -u; hostname", "red1234\nclosed\n"),
        ("(echo blue > /usr/share/squall/color) 2>&1 | grep -c Read-only", "1\n"),
        ("head -c 2000000 /dev/zero 2>&1 > /small/x | grep -c 'No space left'", "1\n"),
        ("ls /way", "out\n"),
        (&format!("test -e {folder} -o -w /proc/sys/kernel/hostname; echo $?"), "1\n"),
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
        let output = place.sh("closed", script).await;
        assert_eq!(output.stdout, expected, "{script}: {output:?}");
    }
    let debugger = json!({"spec": {"ephemeralContainers": [
        {"name": "look", "image": "process:cat", "args": ["/proc/1/cmdline"], "targetContainerName": "main"}]}});
    place.ctl.succeed(&format!("patch pod closed --subresource ephemeralcontainers -p {debugger}")).await.unwrap();
    place.says("logs closed -c look", "echo up; sleep 1000").await;
    place.says("get pod closed", "1/1     Running").await;
    place.down().await;
}

#[tokio::test]
async fn programs_reach_services_and_the_api_by_name_until_their_link_is_cut() {
    let Some(place) = Place::with_rooms("--links").await else { return };
    place.web().await;
    place.ctl.succeed("create deployment kubia --image=luksa/kubia:v1").await.unwrap();
    place.ctl.succeed("expose deployment kubia --port=80 --target-port=8080").await.unwrap();
    let echo = "python3 -c 'import socket as s; u = s.socket(2, 2); u.bind((\"\", 53)); l = s.create_server((\"localhost\", 99))
while 1: d, a = u.recvfrom(99); u.sendto(d.upper(), a)'";
    place.pod("echo", echo, json!({}), json!({})).await;
    place.ctl.succeed("expose pod echo --port=7 --target-port=53 --protocol=UDP").await.unwrap();
    place.pod("client", "sleep 1000", json!({}), json!({"nodeName": "node-1"})).await;
    let api = "A=/var/run/secrets/kubernetes.io/serviceaccount
curl -s --cacert $A/ca.crt -H \"Authorization: Bearer $(cat $A/token)\" https://kubernetes.default/api";
    for (script, text) in [
        ("curl -s web.default.svc.cluster.local", "This is python running in pod web-"),
        ("curl -s kubia", "This is v1 running in pod kubia-"),
        (api, "APIVersions"),
        ("exec 3<>/dev/udp/echo/7; printf hi >&3; timeout 1 head -c 2 <&3", "HI"),
        ("curl -s web:81; echo $?; curl -s example.com; echo $?", "7\n6\n"),
    ] {
        place.sh_says("client", script, text).await;
    }
    let address = place.says("get pod echo -o jsonpath={.status.podIP}", "127.").await;
    assert_eq!(place.sh("client", &format!("curl -s {address}:99; echo $?")).await.stdout, "7\n", "the port is bound to localhost only");
    place.ctl.succeed("fault cut node-0 node-1").await.unwrap();
    place.sh_says("client", "curl -s -m 0.3 web; echo $?", "28\n").await;
    place.ctl.succeed("fault heal --all").await.unwrap();
    place.sh_says("client", "curl -s web", "This is python").await;
    place.down().await;
}

#[tokio::test]
async fn programs_die_with_their_node_with_their_keeper_and_with_everything() {
    let Some(place) = Place::with_rooms("").await else { return };
    let word = format!("1000.{}2", std::process::id());
    let (script, sleeper) = (format!("trap '' TERM; setsid sleep {word} & wait"), format!("sleep\0{word}"));
    place.pod("stubborn", &script, json!({}), json!({"nodeName": "node-0"})).await;
    counts(&sleeper, 1).await;
    let kill = |pid: i64| send(u32::try_from(pid).ok(), Signal::KILL).unwrap();
    kill(running(&place.ctl).await.unwrap()["runtime-0"]);
    counts(&word, 0).await;
    place.ctl.succeed("cluster restart runtime-0").await.unwrap();
    counts(&sleeper, 1).await;
    let is_keeper = |pid: &i32| fs::read(format!("/proc/{pid}/cmdline")).is_ok_and(|line| line.ends_with(b"keeper\0"));
    kill(processes_in(place.scratch.path()).into_iter().find(is_keeper).unwrap().into());
    place.says("get pod stubborn -o jsonpath={.status.containerStatuses[0].restartCount}", "2").await;
    counts(&sleeper, 1).await;
    // Stop all processes before killing them, so that none can clean up after another.
    let all = processes_in(place.scratch.path());
    for signal in [Signal::STOP, Signal::KILL] {
        all.iter().for_each(|pid| send(u32::try_from(*pid).ok(), signal).unwrap());
    }
    counts(&word, 0).await;
}
