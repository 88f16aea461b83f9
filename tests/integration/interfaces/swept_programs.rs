//! Sweeps of real programs, and the sandbox that makes them safe to try. Squall's own commands are swept in `lab`.

#![expect(clippy::unwrap_used, clippy::panic, reason = "tests panic on failure")]

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixListener;

use serde_json::Value;
use squall_api::Kind;
use squall_tests::kubectl::Kubectl;
use squall_tests::processes::wait_for_no_processes_in;
use squall_tests::runs::Workdir;
use squall_tests::walkthrough::in_repository;
use squall_tests::{Ctl, Lab, Output, require};

/// A working directory, and a command that finds kubectl and Helm.
fn workdir() -> Option<(Workdir, Ctl)> {
    let kubectl = Kubectl::require_newest()?;
    let workdir = Workdir::new();
    let programs = workdir.path().join("programs");
    ["programs", "project"].iter().for_each(|name| std::fs::create_dir(workdir.path().join(name)).unwrap());
    std::os::unix::fs::symlink(kubectl.binary(), programs.join("kubectl")).unwrap();
    let path = format!("{}:{}:/usr/bin:/bin", programs.display(), in_repository("target/tools").display());
    let ctl = workdir.ctl.in_subdir("project").with_env("PATH", &path);
    require("namespaces", squall_lab::host::probe_namespaces().is_ok()).then_some((workdir, ctl))
}

fn write(workdir: &Workdir, name: &str, text: &str) {
    std::fs::write(workdir.path().join("project").join(name), text).unwrap();
}

/// Returns what a second run made of each cell, or `finished` if it needed none.
fn results(output: &Output) -> Vec<String> {
    let map: Value = serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
    let result = |cell: &Value| cell["secondRun"]["result"].as_str().unwrap_or("finished").to_owned();
    map["updates"][0]["cells"].as_array().unwrap().iter().map(result).collect()
}

#[tokio::test]
async fn only_the_careless_example_needs_a_person() {
    let Some((workdir, ctl)) = workdir() else { return };
    for name in ["blue.yaml", "green.yaml", "careless.sh", "careful.sh"] {
        let source = in_repository(&format!("examples/blue-green/{name}"));
        std::fs::copy(source, workdir.path().join("project").join(name)).unwrap();
    }
    for (script, result) in [("careless", "needsPerson"), ("careful", "repaired")] {
        let sweep = format!("chaos sweep -o json --quick -f blue.yaml --fault kill-client -- ./{script}.sh");
        let output = ctl.run(&sweep).await.unwrap();
        assert_eq!(results(&output)[..3], [result, result, "finished"]);
        assert_eq!(output.stdout.contains("repeatedCreate"), script == "careless", "{output:?}");
    }
}

#[tokio::test]
async fn killed_helm_leaves_its_release_pending_until_a_rollback() {
    let Some((workdir, ctl)) = workdir().filter(|_| require("Helm", in_repository("target/tools/helm").exists()))
    else {
        return;
    };
    std::fs::create_dir(workdir.path().join("project/templates")).unwrap();
    write(&workdir, "Chart.yaml", "{apiVersion: v2, name: web, version: 1.0.0}");
    write(
        &workdir,
        "templates/a.yaml",
        "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata: {a: v{{ .Values.a }}}",
    );
    write(&workdir, "install.sh", "helm install web .");
    write(&workdir, "rollback.sh", "helm rollback web");
    let sweep = "chaos sweep -o json --fault kill-client --install sh\tinstall.sh";
    let files = "--markdown ../map.md --report ../map.html";
    let repeated = ctl.run(&format!("{sweep} {files} -- helm upgrade web . --set a=2")).await.unwrap();
    for name in ["map.md", "map.html"] {
        let report = std::fs::read_to_string(workdir.path().join(name)).unwrap();
        assert!(report.contains("Verified in 3 cells") && report.contains("take_lease()"), "{report}");
    }
    assert_eq!(results(&repeated), ["needsPerson", "needsPerson", "needsPerson", "finished"]);
    for text in ["Helm release default/web is pending-upgrade", "another operation (install/upgrade/rollback)"] {
        assert!(repeated.stdout.contains(text), "{repeated:?}");
    }
    let undone = ctl.run(&format!("{sweep} --repair sh\trollback.sh -- helm upgrade web . --set a=2")).await.unwrap();
    assert_eq!(results(&undone), ["rolledBack", "rolledBack", "rolledBack", "finished"]);
}

#[tokio::test]
async fn signal_of_a_cancel_reaches_only_the_shell_and_that_of_an_interrupt_all_processes() {
    let Some((workdir, ctl)) = workdir() else { return };
    // The first run of the script takes longer than the 12.5 s that a cancel leaves it.
    let script = "#!/bin/bash\nset -e; trap 'kubectl delete configmap lock; exit 1' INT TERM
        setsid sleep 1000 >/dev/null 2>&1 &
        kubectl create configmap lock; if mkdir started; then for _ in $(seq 14); do sleep 1; done; fi
        kubectl create configmap done; trap - INT TERM; kubectl delete configmap lock";
    write(&workdir, "deploy.sh", script);
    std::fs::set_permissions(workdir.path().join("project/deploy.sh"), Permissions::from_mode(0o755)).unwrap();
    let faults = "--fault kill-client --fault cancel-client --fault interrupt-client";
    let first_step = async |command: &str| {
        results(&ctl.run(&format!("chaos sweep -o json {faults} -- {command}")).await.unwrap())[..3].join(" ")
    };
    let (as_shell, as_child, as_last_command, unconfined) = tokio::join!(
        first_step("bash deploy.sh"),
        first_step("./deploy.sh"),
        first_step("bash -c ./deploy.sh"),
        async {
            let sweep = "chaos sweep -o json --no-sandbox --fault cancel-client -- bash deploy.sh";
            results(&ctl.run(sweep).await.unwrap()).remove(0)
        }
    );
    assert_eq!(as_shell, "needsPerson repaired repaired");
    assert_eq!(as_child, "needsPerson needsPerson repaired");
    assert_eq!(as_last_command, as_child);
    assert_eq!(unconfined, "repaired");
}

/// Returns a Deployment whose pods are ready 8 s after their start, and a Service that selects them.
fn slow_pods(color: &str) -> String {
    format!(
        "{{apiVersion: v1, kind: Service, metadata: {{name: web}}, spec: {{selector: {{color: {color}}}, ports: [port: 80]}}}}
---
{{apiVersion: apps/v1, kind: Deployment, metadata: {{name: {color}}}, spec: {{selector: {{matchLabels: {{color: {color}}}}},
  template: {{metadata: {{labels: {{color: {color}}}}}, spec: {{containers: [{{name: app, image: nginx,
    readinessProbe: {{tcpSocket: {{port: 80}}, initialDelaySeconds: 8, periodSeconds: 1}}}}]}}}}}}}}"
    )
}

#[tokio::test]
async fn program_and_cluster_share_one_clock_and_faults_strike_while_it_waits() {
    let Some((workdir, ctl)) = workdir() else { return };
    ["blue", "green"].into_iter().for_each(|color| write(&workdir, &format!("{color}.yaml"), &slow_pods(color)));
    let script = r#"set -e; is_first=1; mkdir started || is_first=0
        before=$(date +%s); kubectl apply -f green.yaml
        created=$(date +%s -d "$(kubectl get deployment green -o jsonpath={.metadata.creationTimestamp})")
        kubectl rollout status deployment green
        [ $is_first = 0 ] || { [ "$created" -ge "$before" ] && [ "$(date +%s)" -ge $((created + 8)) ]; } || exit 9
        kubectl get endpoints web; kubectl get events | grep Normal; kubectl create configmap done"#;
    write(&workdir, "deploy.sh", script);
    let output = ctl.run("chaos sweep -o json --quick -f blue.yaml --fault kill-client -- sh deploy.sh").await.unwrap();
    let map: Value = serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
    // The Service has no ready pod for 8 s, at 10 requests per second.
    assert!(map["updates"][0]["withoutFaults"]["failedRequests"].as_u64().unwrap() >= 50, "{map}");
    assert_eq!(results(&output), ["repaired", "repaired", "finished", "repaired", "repaired", "repaired"], "{map}");
}

#[tokio::test]
async fn cells_get_the_files_of_the_installation_and_parallel_writes_keep_their_numbers() {
    let Some((workdir, ctl)) = workdir().filter(|_| require("Helm", in_repository("target/tools/helm").exists()))
    else {
        return;
    };
    let map = |name| format!("---\napiVersion: v1\nkind: ConfigMap\nmetadata: {{name: {name}}}\n");
    write(&workdir, "maps.yaml", &["d", "b", "a", "c"].map(map).concat());
    write(&workdir, "Chart.yaml", "{apiVersion: v2, name: web, version: 1.0.0}");
    write(&workdir, "install.sh", "mkdir templates; mv maps.yaml templates; touch ~/installed");
    write(&workdir, "deploy.sh", "test -e ~/installed && helm upgrade --install web .");
    for shard in [1, 2] {
        let flags = format!("--fault kill-client --shard {shard}/2 --results {shard}.json --install sh\tinstall.sh");
        ctl.run(&format!("chaos sweep {flags} -- sh deploy.sh")).await.unwrap();
    }
    let merged = ctl.run("chaos merge -o json 1.json 2.json").await.unwrap();
    assert_eq!((merged.code, results(&merged).len()), (3, 6), "{merged:?}");
    let map: Value = serde_json::from_str(&merged.stdout).unwrap();
    let steps = Vec::from_iter((1..=4).map(|step| map["updates"][0]["steps"][step]["text"].clone()));
    assert_eq!(steps, ["a", "b", "c", "d"].map(|name| format!("client creates configmap/{name}")));
}

#[tokio::test]
async fn program_reaches_another_apiserver_when_its_own_is_killed() {
    let Some((workdir, ctl)) = workdir() else { return };
    let script = "kubectl create configmap first; for _ in 1 2 3 4 5; do kubectl create configmap last && exit; sleep 1; done; exit 1";
    write(&workdir, "deploy.sh", script);
    let rows = "--fault kill:\tapiserver-0 --fault kill:\tapiserver-1 --fault kill:\tapiserver-2";
    let output = ctl.run(&format!("chaos sweep -o json --no-repair {rows} -- sh deploy.sh")).await.unwrap();
    let map: Value = serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
    let cells = map["updates"][0]["cells"].as_array().unwrap();
    let is_finished = |cell: &Value| cell["outcome"] == "finished" || cell["outcome"] == "noEffect";
    assert!(cells.len() >= 3 && cells.iter().all(is_finished), "{map}");
}

#[tokio::test]
async fn kubectl_means_kubectl() {
    let Some((workdir, ctl)) = workdir() else { return };
    for version in ["v1", "v2"] {
        let text = format!("{{apiVersion: v1, kind: ConfigMap, metadata: {{name: a}}, data: {{a: {version}}}}}");
        write(&workdir, &format!("{version}.yaml"), &text);
    }
    let sweep = "chaos sweep --fault kill-client --install kubectl\tapply\t-f\tv1.yaml -- kubectl apply --server-side";
    let applied = ctl.run(&format!("{sweep} -f v2.yaml")).await.unwrap();
    assert!(applied.stdout.contains("client changes configmap/a"), "{applied:?}");
    let created = ctl.run("chaos sweep --fault kill-client -- kubectl apply --server-side -f v1.yaml").await.unwrap();
    assert!(created.code == 0 && created.stdout.contains("client creates configmap/a"), "{created:?}");
    let missing = ctl.with_env("PATH", "/nowhere").run(&format!("{sweep} -f v2.yaml")).await.unwrap();
    assert!(missing.code == 2 && missing.stderr.contains("or write ctl"), "{missing:?}");
}

#[tokio::test]
async fn pod_with_a_real_program_keeps_a_sweep_out_of_the_simulation() {
    let Some((workdir, ctl)) = workdir() else { return };
    write(
        &workdir,
        "install.sh",
        "kubectl run web --image=process:sleep -- 1000; kubectl wait --for=condition=Ready pod/web",
    );
    let sweep = "--fault kill-client --install sh\tinstall.sh -- kubectl create configmap a";
    let refused = ctl.run(&format!("chaos sweep --backend simulation {sweep}")).await.unwrap();
    assert!(refused.code == 2 && refused.stderr.contains("process:sleep runs a real program"), "{refused:?}");
    let output = ctl.run(&format!("chaos sweep -o json {sweep}")).await.unwrap();
    assert!(output.code == 0 && output.stdout.contains(r#""backend": "processes""#), "{output:?}");
}

#[tokio::test]
async fn program_reaches_nothing_of_the_user_unless_a_flag_names_it() {
    let Some((workdir, ctl)) = workdir() else { return };
    let other = Lab::with_size(1, 1, 0).await.unwrap();
    let [home, socket] = ["home", "agent.sock"].map(|name| workdir.path().join(name));
    std::fs::create_dir(&home).and_then(|()| std::fs::write(home.join("key"), "private")).unwrap();
    let _agent = UnixListener::bind(&socket).unwrap();
    std::fs::copy(other.cluster.kubeconfig(), workdir.path().join("project/production")).unwrap();
    let ctl = ctl.with_env("HOME", home.to_str().unwrap()).with_env("CLOUD_LOGIN", "marked-login");
    let script = format!(
        "[ -e {home}/key ] && echo has-home; [ -S {socket} ] && echo has-socket; [ -n \"$CLOUD_LOGIN\" ] && echo has-$CLOUD_LOGIN
        kubectl --kubeconfig production create configmap $1 && echo has-network
        [ -n \"$(find /proc/self/fd/ -lname '*/cluster/*')\" ] && echo inherits-files
        echo changed >> deploy.sh; touch {home}/new; setsid sleep 1000 >/dev/null 2>&1 &
        kubectl create secret generic db --from-literal=a=$(echo marked-value); echo read marked-value; exit 7\n",
        home = home.display(),
        socket = socket.display(),
    );
    write(&workdir, "deploy.sh", &script);
    let allowing = format!(
        "--allow-path {} --allow-path {} --allow-env CLOUD_LOGIN --allow-network",
        home.display(),
        socket.display()
    );
    for (flags, name, is_allowed) in [("--quick", "denied", false), (allowing.as_str(), "allowed", true)] {
        let Output { code, stderr, .. } =
            ctl.run(&format!("chaos sweep {flags} -- sh deploy.sh {name}")).await.unwrap();
        assert!(code == 2 && stderr.contains("exited with 7") && stderr.contains("read ***"), "{stderr}");
        for text in ["has-home", "has-socket", "has-***", "has-network"] {
            assert_eq!(stderr.contains(text), is_allowed, "{text}: {stderr}");
        }
        let objects = other.list(Kind::ConfigMap).await.unwrap();
        assert_eq!(objects.iter().any(|object| object.meta().name == name), is_allowed);
        assert!(
            !stderr.contains("marked-") && !stderr.contains("inherits-files") && !home.join("new").exists(),
            "{stderr}"
        );
        assert_eq!(std::fs::read_to_string(workdir.path().join("project/deploy.sh")).unwrap(), script);
        wait_for_no_processes_in(workdir.path()).await.unwrap();
    }
}

#[tokio::test]
async fn sweep_stops_unless_the_first_run_updates_its_cluster() {
    let Some((workdir, ctl)) = workdir() else { return };
    for (flags, script, problem) in [
        ("--quick", "kubectl get pods", "wrote nothing"),
        ("--no-sandbox", "kubectl get pods", "wrote nothing"),
        (
            "--quick",
            "kubectl create configmap a; kubectl config set-cluster $(kubectl config current-context) --server https://127.0.0.1:1",
            "changed its kubeconfig, which now names https://127.0.0.1:1",
        ),
        ("--timeout 2s", "sleep 1000", "did not end within 2s"),
        ("--quick", "echo first; echo last; exit 1", "first\n    last"),
    ] {
        write(&workdir, "deploy.sh", script);
        let output = ctl.run(&format!("chaos sweep {flags} -- sh deploy.sh")).await.unwrap();
        assert!(output.code == 2 && output.stderr.contains(problem), "{script}: {output:?}");
    }
}

#[tokio::test]
async fn script_that_undoes_its_work_is_not_left_half_done() {
    let Some((workdir, ctl)) = workdir() else { return };
    let script = "trap 'kubectl delete configmap a b --ignore-not-found; exit 1' TERM
        kubectl create configmap a; kubectl create configmap b";
    write(&workdir, "deploy.sh", script);
    let sweep = "chaos sweep --fault interrupt-client --fail-on half-done -- bash deploy.sh";
    let output = ctl.run(sweep).await.unwrap();
    assert!(output.code == 0 && output.stdout.contains("b failed with the old version intact"), "{output:?}");
}
