//! Tests `ctl` with closed pipes, terminals, Ctrl-C, and a cluster that is down or has no quorum.

use squall_tests::{Lab, holds, require, wait_for};
use tokio::io::{AsyncBufReadExt, BufReader};

const KUBIA: &str = include_str!("../../../examples/chapter/kubia-deployment-v1.yaml");

#[tokio::test]
async fn commands_fail_promptly_without_quorum_or_cluster() {
    let mut lab = Lab::start().await.unwrap();
    let leader = lab.raft_leader().await.unwrap();
    let others: Vec<_> = lab.cluster.members().into_iter().filter(|m| m.role == leader.role && *m != leader).collect();
    for member in &others {
        lab.cluster.kill(*member).unwrap();
    }
    let ctl = lab.ctl().unwrap();
    for command in ["get po", "create namespace x", "rollout status deployment kubia", "why node node-0", "logs x"] {
        let output = ctl.run(&format!("--request-timeout=2s {command}")).await.unwrap();
        assert_eq!((output.code, output.stdout.as_str()), (1, ""), "{command}: {output:?}");
        // Kubernetes gives a write up before a read.
        let error = if command.starts_with("create") { "no quorum" } else { "Unable to connect to the server: " };
        assert!(output.stderr.contains(error), "{command}: {output:?}");
    }
    let diagnosis = ctl.run("--request-timeout=2s why").await.unwrap();
    assert!(diagnosis.stderr.contains("To heal it: "), "{diagnosis:?}");
    let status = ctl.run("cluster status").await.unwrap();
    assert!(status.stderr.contains("no apiserver has a quorum"), "{status:?}");
    lab.cluster.kill(leader).unwrap();
    let output = ctl.run("get po").await.unwrap();
    assert_eq!(output.code, 1);
    assert!(output.stderr.contains("was refused - did you specify the right host or port?"), "{output:?}");
}

#[tokio::test]
async fn closed_pipes_and_ctrl_c_exit_cleanly() {
    let lab = Lab::with_size(1, 1, 2).await.unwrap();
    lab.create(KUBIA).await.unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    let ctl = lab.ctl().unwrap();
    let shell = ctl.shell(&lab.cluster.kubeconfig());
    // A reader that closes the pipe is not an error.
    let piped = shell.run("set -o pipefail; ctl get po,rs,deploy -o yaml | head -1").await.unwrap();
    assert_eq!((piped.code, piped.stdout.as_str(), piped.stderr.as_str()), (0, "apiVersion: v1\n", ""));
    let watched = shell.run("ctl get po -w | head -2 | wc -l").await.unwrap();
    assert_eq!(watched.stdout, "2\n");
    // The same holds if the pipe is closed before there is any output.
    for command in ["get po --watch-only", "events --watch --for=pod/nosuch", "logs --follow deploy/kubia"] {
        let unread = shell.run(&format!("ctl {command} | true")).await.unwrap();
        assert_eq!(unread.code, 0, "{command}: {unread:?}");
    }
    // Output has no colors unless it goes to a terminal.
    for command in ["ctl --help", "ctl get po", "ctl rollout status deployment kubia", "NO_COLOR=1 ctl frobnicate"] {
        let output = shell.run(command).await.unwrap();
        assert!(!format!("{}{}", output.stdout, output.stderr).contains('\u{1b}'), "{command}");
    }
    // Ctrl-C stops a watch at a line boundary.
    let mut child = ctl.start("get po -w").unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
    for _ in 0..4 {
        lines.next_line().await.unwrap().unwrap();
    }
    let pid = rustix::process::Pid::from_raw(i32::try_from(child.id().unwrap()).unwrap()).unwrap();
    rustix::process::kill_process(pid, rustix::process::Signal::INT).unwrap();
    assert_eq!(lines.next_line().await.unwrap(), None);
    assert_eq!(child.wait().await.unwrap().code(), Some(0));
}

#[tokio::test]
async fn rollout_status_draws_progress_on_a_terminal() {
    let lab = Lab::with_size(1, 1, 2).await.unwrap();
    lab.create(KUBIA).await.unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    let shell = lab.ctl().unwrap().shell(&lab.cluster.kubeconfig());
    if !require("script, which provides a terminal", shell.run("command -v script").await.unwrap().code == 0) {
        return;
    }
    shell.run("ctl patch deployment kubia -p '{\"spec\":{\"minReadySeconds\":10}}'").await.unwrap();
    for (width, image, revision) in [(120, "v2", "#2"), (40, "v4", "#3")] {
        shell.run(&format!("ctl set image deployment kubia nodejs=luksa/kubia:{image}")).await.unwrap();
        let command = format!("script -qec 'stty cols {width} && ctl rollout status deployment kubia' /dev/null");
        let drawn = shell.run(&command).await.unwrap();
        assert_eq!(drawn.code, 0, "{drawn:?}");
        for part in ["deployment.apps/kubia", revision, "successfully rolled out"] {
            assert!(drawn.stdout.contains(part), "{part} is not in {}", drawn.stdout);
        }
    }
}

#[tokio::test]
async fn verbose_flag_logs_requests() {
    let lab = Lab::with_size(1, 1, 1).await.unwrap();
    lab.create(KUBIA).await.unwrap();
    let ctl = lab.ctl().unwrap();
    let quiet = ctl.run("get deploy kubia").await.unwrap();
    assert_eq!(quiet.stderr, "");
    let logged = ctl.run("get deploy kubia -v 6").await.unwrap();
    let path = "/apis/apps/v1/namespaces/default/deployments/kubia 200 OK in";
    assert!(logged.stderr.contains("Config loaded from file:  ") && logged.stderr.contains(path), "{logged:?}");
    assert!(!logged.stderr.contains("Body:"));
    let rejected = ctl.run("get deploy nosuch --v=6").await.unwrap();
    assert!(rejected.stderr.contains("404 Not Found in"), "{rejected:?}");
    let bodies = ctl.run("scale deploy kubia --replicas=2 -v 8").await.unwrap();
    let patch = "Request Body: {\"spec\":{\"replicas\":2}}";
    assert!(bodies.stderr.contains(patch) && bodies.stderr.contains("Response Body: {"), "{bodies:?}");
    wait_for("the Deployment to scale", || async {
        let status = lab.deployments().get("kubia").await.unwrap().status;
        holds(status.replicas == 2, status.replicas)
    })
    .await
    .unwrap();
}
