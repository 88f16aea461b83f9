//! Tests how the processes of a cluster (its members) react when another process exits or freezes. That process can be
//! a member, or the launcher: the `cluster up` command that started the members.

use std::time::Duration;

use squall_api::Kind;
use squall_client::ResourceRef;
use squall_cluster::{Cluster, Lifetime, ProcessState};
use squall_tests::{Ctl, Lab, holds, running_members, wait_for};

const KUBIA: &str = include_str!("../../../examples/chapter/kubia-deployment-and-service-v1.yaml");

#[tokio::test]
async fn members_exit_when_launcher_is_killed() {
    let dir = tempfile::tempdir().unwrap();
    let ctl = Ctl::in_dir(dir.path()).unwrap();
    let up = "cluster up --apiservers 1 --controller-managers 1 --nodes 1";
    let mut launcher = ctl.start(up).unwrap();
    let cluster_dir = dir.path().join(".squall");
    wait_for("the cluster to be ready", || async {
        let output = ctl.run("get nodes --no-headers").await.map_err(|error| error.to_string())?;
        holds(output.stdout.contains(" Ready "), format!("{output:?}"))
    })
    .await
    .unwrap();
    launcher.kill().await.unwrap();
    wait_for("all members to exit", || async {
        let cluster = Cluster::open(&cluster_dir, Lifetime::Detached).map_err(|error| error.to_string())?;
        let running = cluster.members().into_iter().filter(|member| cluster.state(*member).0 != ProcessState::Stopped);
        let running: Vec<String> = running.map(|member| member.to_string()).collect();
        holds(running.is_empty(), format!("{running:?} are still running"))
    })
    .await
    .unwrap();

    // The stored objects survive a restart from the same directory.
    ctl.succeed("cluster up --detach").await.unwrap();
    assert!(ctl.run("get nodes --no-headers").await.unwrap().stdout.contains("node-0"));
    ctl.succeed("cluster down --delete").await.unwrap();
    assert!(!cluster_dir.exists());
}

#[tokio::test]
async fn cluster_up_reuses_detached_members() {
    let dir = tempfile::tempdir().unwrap();
    let ctl = Ctl::in_dir(dir.path()).unwrap();
    let up = "cluster up --detach --apiservers 1 --controller-managers 1 --nodes 1";
    let first = ctl.run(up).await.unwrap();
    assert_eq!(first.code, 0, "{first:?}");
    let before = running_members(&ctl).await.unwrap();
    assert_eq!(before.len(), 4, "{before:?}");
    ctl.succeed(up).await.unwrap();
    assert_eq!(running_members(&ctl).await.unwrap(), before);
    ctl.succeed("fault kill kubelet-0").await.unwrap();
    ctl.succeed(up).await.unwrap();
    let after = running_members(&ctl).await.unwrap();
    assert_eq!(after.iter().zip(&before).filter(|(one, other)| one != other).count(), 1, "only the kubelet is new");
    assert_eq!(ctl.run("cluster down").await.unwrap().stdout, "all members have stopped\n");
    assert!(running_members(&ctl).await.unwrap().is_empty());
}

#[tokio::test]
async fn two_clusters_run_side_by_side() {
    let one = Lab::with_size(1, 1, 1).await.unwrap();
    let other = Lab::with_size(1, 1, 1).await.unwrap();
    for lab in [&one, &other] {
        lab.create(KUBIA).await.unwrap();
        lab.wait_for_rollout("kubia").await.unwrap();
    }
    let ctl = one.ctl().unwrap();
    ctl.succeed("delete deployment kubia").await.unwrap();
    assert_eq!(one.list(Kind::Deployment).await.unwrap().len(), 0);
    assert_eq!(other.list(Kind::Deployment).await.unwrap().len(), 1);
}

#[tokio::test]
async fn rollout_completes_after_any_member_is_killed_and_restarted() {
    let mut lab = Lab::start().await.unwrap();
    lab.create(KUBIA).await.unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    for (round, member) in lab.cluster.members().into_iter().enumerate() {
        let image = if round % 2 == 0 { "luksa/kubia:v2" } else { "luksa/kubia:v1" };
        lab.set_image("kubia", image).await.unwrap();
        lab.cluster.kill(member).unwrap();
        lab.cluster.start(member).unwrap();
        lab.wait_for_rollout("kubia").await.unwrap_or_else(|error| panic!("after {member} was killed: {error:#}"));
        assert_eq!(lab.cluster.first_failure(), None);
    }
    // `cluster check` must work while the members keep writing.
    let ctl = lab.ctl().unwrap();
    wait_for("the members to be compared", || async {
        let output = ctl.run("cluster check").await.map_err(|error| error.to_string())?;
        holds(output.stdout.starts_with("all 3 apiservers have the state "), output.stderr)
    })
    .await
    .unwrap();
    lab.wait_for_agreement().await.unwrap();
}

#[tokio::test]
async fn cluster_delete_keeps_unrelated_files() {
    let dir = tempfile::tempdir().unwrap();
    let ctl = Ctl::in_dir(dir.path()).unwrap();
    std::fs::write(dir.path().join("thesis.txt"), "mine").unwrap();
    let up = "cluster up --detach --apiservers 1 --controller-managers 1 --nodes 1 --dir .";
    ctl.succeed(up).await.unwrap();
    let output = ctl.run("cluster down --delete --dir .").await.unwrap();
    assert_eq!(output.code, 0, "{}", output.stderr);
    let remaining: Vec<_> = std::fs::read_dir(dir.path()).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    assert_eq!(remaining, ["thesis.txt"]);

    std::fs::create_dir(dir.path().join("data")).unwrap();
    let output = ctl.run(up).await.unwrap();
    assert_eq!(output.code, 1);
    assert!(output.stderr.contains("data already exists and belongs to no cluster"), "{}", output.stderr);
}

#[tokio::test]
async fn client_fails_over_from_frozen_apiserver_within_deadline() {
    let lab = Lab::with_size(3, 1, 0).await.unwrap();
    for (index, member) in lab.cluster.members().into_iter().take(3).enumerate() {
        lab.cluster.pause(member).unwrap();
        // Use a new connection. The kernel accepts it on behalf of the frozen process, which never responds.
        let client = lab.cluster.client().unwrap().with_first_endpoint(index).with_deadline(Duration::from_secs(10));
        let nodes = client.list(&ResourceRef::collection(Kind::Node, ""), "", "", "").await;
        assert!(nodes.is_ok(), "{member} is frozen: {nodes:?}");
        lab.cluster.resume(member).unwrap();
    }
}
