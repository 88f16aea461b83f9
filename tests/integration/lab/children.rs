//! The commands and programs that a run starts reach no other cluster, and leave neither processes nor files behind.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::fs;

use rustix::process::Signal;
use squall_api::Kind;
use squall_tests::processes::{processes_in, send_signal, wait_for_no_processes_in};
use squall_tests::{Ctl, Lab, Scratch, holds, require_namespaces, wait_for};

/// Creates a directory with a scenario of these steps and with `program.sh`. The command's `TMPDIR` is `tmp` in it.
fn project(steps: &str, script: &str) -> (Scratch, Ctl) {
    let (dir, ctl) = Scratch::new().unwrap();
    let cluster = "{apiservers: 1, controllerManagers: 1, nodes: 1}";
    let scenario =
        format!("{{name: a, title: a, explain: a, cluster: {cluster}, arms: [{{name: a, steps: [{steps}]}}]}}");
    fs::write(dir.path().join("scenario.yaml"), scenario).unwrap();
    fs::write(dir.path().join("program.sh"), script).unwrap();
    fs::create_dir(dir.path().join("tmp")).unwrap();
    let ctl = ctl.with_env("TMPDIR", dir.path().join("tmp").to_str().unwrap());
    (dir, ctl)
}

#[tokio::test]
async fn killed_run_leaves_no_descendants() {
    if !require_namespaces() {
        return;
    }
    let steps = "{ctl: get pods --watch, as: watcher}, {run: sh program.sh, as: mine}, {sleep: 10m}";
    let script = "env -i sleep 600 & timeout 600 sleep 600 & setsid sh -c 'touch started; sleep 600' & wait";
    for args in ["chaos run scenario.yaml", "explore --clusters 1 -- sh program.sh"] {
        let (dir, ctl) = project(steps, script);
        let run = ctl.start(args).unwrap();
        wait_for("the program", || async { holds(dir.path().join("started").exists(), "it has not started") })
            .await
            .unwrap();
        send_signal(run.id(), Signal::KILL).unwrap();
        wait_for_no_processes_in(dir.path()).await.unwrap();
    }
}

#[tokio::test]
async fn controller_reaches_no_other_cluster_and_leaves_nothing() {
    if !require_namespaces() {
        return;
    }
    let other = Lab::with_size(1, 1, 0).await.unwrap();
    let script = r#"
        $CTL --kubeconfig "$HOME/.kube/config" create configmap by-home && echo home-is-own >> seen
        $CTL --kubeconfig .kube/config create configmap by-flag
        KUBECONFIG= $CTL create configmap by-directory
        echo "variables:$HELM_KUBEAPISERVER$MY_CLUSTER$KUBERNETES_SERVICE_HOST." >> seen
        mktemp; setsid sleep 600 &
        exit 7"#;
    let (dir, mut ctl) = project("", script);
    for name in [".kube/config", ".squall/kubeconfig"] {
        let copy = dir.path().join(name);
        fs::create_dir(copy.parent().unwrap()).unwrap();
        fs::copy(other.cluster.kubeconfig(), copy).unwrap();
    }
    let paths =
        [("CTL", ctl.binary().to_owned()), ("HOME", dir.path().into()), ("MY_CLUSTER", other.cluster.kubeconfig())];
    for (name, path) in paths {
        ctl = ctl.with_env(name, path.to_str().unwrap());
    }
    let ctl =
        ctl.with_env("HELM_KUBEAPISERVER", "https://127.0.0.1:1").with_env("KUBERNETES_SERVICE_HOST", "127.0.0.1");

    let output = ctl.run("explore --clusters 1 -- sh program.sh").await.unwrap();
    assert!(output.stderr.contains("exited with code 7"), "{output:?}");
    assert_eq!(fs::read_to_string(dir.path().join("seen")).unwrap(), "home-is-own\nvariables:.\n");
    let objects = other.list(Kind::ConfigMap).await.unwrap();
    assert!(!objects.iter().any(|object| object.meta().name.starts_with("by-")));
    assert_eq!(fs::read_dir(dir.path().join("tmp")).unwrap().count(), 0);
    assert_eq!(processes_in(dir.path()), [0; 0]);

    let output = ctl.run("explore -- sh program.sh --kubeconfig=.kube/config").await.unwrap();
    assert!(output.code == 2 && output.stderr.contains("the kubeconfig of another cluster"), "{output:?}");
}

#[tokio::test]
async fn step_cannot_name_another_cluster_on_either_backend() {
    if !require_namespaces() {
        return;
    }
    let kubeconfig = "{current-context: a, contexts: [{name: a, context: {cluster: a}}], \
                      clusters: [{name: a, cluster: {server: 'https://127.0.0.1:1'}}]}";
    for (step, backend, expected) in [
        ("{ctl: delete service web --kubeconfig prod}", "processes", "only the cluster of its run"),
        ("{ctl: delete service web --kubeconfig prod}", "simulation", "only the cluster of its run"),
        ("{run: sh program.sh --kubeconfig prod, as: mine}", "processes", "the kubeconfig of another cluster"),
    ] {
        let (dir, ctl) = project(step, "");
        fs::write(dir.path().join("prod"), kubeconfig).unwrap();
        let output = ctl.run(&format!("chaos run scenario.yaml --backend {backend} --no-shrink")).await.unwrap();
        let printed = format!("{}{}", output.stdout, output.stderr);
        assert!(output.code != 0 && printed.contains(expected), "{output:?}");
        for entry in fs::read_dir(dir.path().join("tmp")).unwrap() {
            let path = entry.unwrap().path();
            assert!(printed.contains(path.to_str().unwrap()), "{path:?} is not named: {output:?}");
        }
    }
}
