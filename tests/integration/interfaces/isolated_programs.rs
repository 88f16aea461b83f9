//! The controller of `explore` and the program of a `run` step reach only their own cluster, and keep everything else.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::fs;
use std::path::Path;

use squall_api::Kind;
use squall_tests::{Ctl, Lab, Scratch, own_network, require};

use crate::unprivileged_user::{can_create_namespaces, unprivileged_ctl};

/// The commands that run `program.sh`. `FLAGS` stands for further flags.
const COMMANDS: [&str; 2] = ["explore --clusters=1FLAGS -- sh program.sh", "chaos run scenario.yamlFLAGS"];
const RUN_TO_END: &str = "{run: sh program.sh, as: mine}, {await: {command: {name: mine, is: ended}}, within: 5m}";

fn write_project(dir: &Path, steps: &str, script: &str) {
    let cluster = "{apiservers: 1, controllerManagers: 1, nodes: 1}";
    let arm = format!("{{name: a, namespace: default, steps: [{steps}]}}");
    fs::write(
        dir.join("scenario.yaml"),
        format!("{{name: a, title: a, explain: a, cluster: {cluster}, arms: [{arm}]}}"),
    )
    .unwrap();
    fs::write(dir.join("program.sh"), script).unwrap();
}

fn with_own_binary(ctl: Ctl) -> Ctl {
    let binary = ctl.binary().to_str().unwrap().to_owned();
    ctl.with_env("CTL", &binary)
}

#[tokio::test]
async fn another_cluster_is_reached_only_on_request() {
    if !require("user namespaces", can_create_namespaces()) {
        return;
    }
    let other = Lab::with_size(1, 1, 0).await.unwrap();
    let (dir, ctl) = Scratch::new().unwrap();
    // No argument or variable names the other cluster, and the command behaves like any other client.
    let script = format!(
        "unset SQUALL_RUN_KUBECONFIG; touch $NAME
         $CTL --kubeconfig {} --request-timeout 10s create configmap $NAME; exit 7",
        other.cluster.kubeconfig().display()
    );
    write_project(dir.path(), "{run: sh program.sh, as: mine}, {sleep: 5m}", &script);
    let cases = COMMANDS.iter().flat_map(|command| ["", " --allow-network", " --no-sandbox"].map(|it| (command, it)));
    for (index, (command, flags)) in cases.enumerate() {
        let (name, command) = (format!("case-{index}"), command.replace("FLAGS", flags));
        let ctl = with_own_binary(ctl.clone()).with_env("NAME", &name).with_env("TMPDIR", dir.path().to_str().unwrap());
        let output = ctl.run(&command).await.unwrap();
        let is_reached = other.list(Kind::ConfigMap).await.unwrap().iter().any(|object| object.meta().name == name);
        let has_hint = format!("{output:?}").contains("go mod download");
        assert!(dir.path().join(&name).exists(), "{command}: {output:?}");
        assert_eq!((is_reached, has_hint), (!flags.is_empty(), flags.is_empty()), "{command}: {output:?}");
    }
}

#[tokio::test]
async fn program_keeps_its_user_files_signals_and_cluster() {
    let script = r#"
        set -e
        $CTL create deployment web --image=luksa/kubia:v1 && $CTL expose deployment web --port 80 --target-port 8080
        $CTL rollout status deployment web
        pod=$($CTL get pods -o 'jsonpath={.items[0].status.podIP}')
        service=$($CTL get service web -o 'jsonpath={.spec.clusterIP}')
        curl -fsS --noproxy '*' http://$pod:8080
        curl -fsS --noproxy '*' --interface 127.0.0.9 http://$pod:8080
        until curl -fsS --noproxy '*' http://$service; do sleep 0.1; done
        trap '$CTL create configmap stopped && id -u > user; exit' TERM
        $CTL create configmap started
        while :; do sleep 0.1 || :; done"#;
    let steps = "{run: sh program.sh, as: mine}, \
                 {await: {objects: {kind: configmaps, name: started}}, within: 5m}, \
                 {fault: {terminate: command mine}}, {await: {objects: {kind: configmaps, name: stopped}}}";
    if !require("user namespaces", can_create_namespaces()) {
        return;
    }
    for user in [|scratch: &Scratch| Ctl::in_dir(scratch.path()).unwrap(), unprivileged_ctl] {
        let (dir, _) = Scratch::new().unwrap();
        let ctl = with_own_binary(user(&dir));
        write_project(dir.path(), steps, script);
        ctl.succeed("chaos run scenario.yaml").await.unwrap();
        let expected = ctl.with_binary(Path::new("id")).succeed("-u").await.unwrap().stdout;
        assert_eq!(fs::read_to_string(dir.path().join("user")).unwrap(), expected);
    }
}

#[tokio::test]
async fn without_namespaces_only_a_program_needs_no_sandbox() {
    if !own_network::enter() {
        return;
    }
    let (dir, ctl) = Scratch::new().unwrap();
    own_network::become_ordinary_user();
    write_project(dir.path(), RUN_TO_END, "touch started");
    for command in COMMANDS {
        let output = ctl.run(&command.replace("FLAGS", "")).await.unwrap();
        let is_refused = output.code != 0 && output.stderr.contains("add --no-sandbox") && output.stdout.is_empty();
        assert!(is_refused && !dir.path().join("started").exists(), "{output:?}");
    }
    ctl.succeed("chaos run scenario.yaml --no-sandbox").await.unwrap();
    assert!(dir.path().join("started").exists());
    write_project(dir.path(), "{ctl: create configmap own}", "");
    ctl.succeed("chaos run scenario.yaml").await.unwrap();
}
