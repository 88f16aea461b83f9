//! Tests adding and removing apiservers.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use squall_api::Kind;
use squall_api::core::v1::ConfigMap;
use squall_client::{Api, Client};
use squall_cluster::MemberName;
use squall_tests::{Lab, Scratch, holds, wait_for};

const KUBIA: &str = include_str!("../../../examples/chapter/kubia-deployment-and-service-v1.yaml");

/// Creates objects one by one until `stop` is set. `written` counts the acknowledged writes.
async fn write(client: Client, stop: Arc<AtomicBool>, written: Arc<AtomicU64>) -> anyhow::Result<()> {
    let api: Api<ConfigMap> = Api::new(client, "default");
    while !stop.load(Ordering::Relaxed) {
        let mut object = ConfigMap::default();
        object.metadata.name = format!("written-{}", written.load(Ordering::Relaxed));
        api.create(object).await?;
        written.fetch_add(1, Ordering::Relaxed);
    }
    Ok(())
}

#[tokio::test]
async fn all_apiservers_are_replaced_under_load() {
    let mut lab = Lab::start().await.unwrap();
    lab.create(KUBIA).await.unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    let stop = Arc::new(AtomicBool::new(false));
    let written = Arc::new(AtomicU64::new(0));
    let follower = lab.cluster.client().unwrap();
    let following = {
        let follower = follower.clone();
        tokio::spawn(async move { follower.follow_apiservers().await })
    };
    let writer = tokio::spawn(write(follower.clone(), stop.clone(), written.clone()));

    for index in 0..3 {
        let added = lab.cluster.add_apiserver().await.unwrap();
        assert_eq!(added.to_string(), format!("apiserver-{}", index + 3));
        let old: MemberName = format!("apiserver-{index}").parse().unwrap();
        // One member is already down when it is removed.
        if index == 1 {
            lab.cluster.kill(old).unwrap();
        }
        // The client must discover the new apiserver before the last original one is removed.
        let url = lab.cluster.apiserver_url(added.index);
        wait_for("the client to discover the new apiserver", || async {
            let known = follower.endpoints();
            holds(known.contains(&url), known)
        })
        .await
        .unwrap();
        lab.cluster.remove_apiserver(old).await.unwrap();
        let before = written.load(Ordering::Relaxed);
        wait_for("writes to continue", || async {
            let now = written.load(Ordering::Relaxed);
            holds(now > before, now)
        })
        .await
        .unwrap();
    }
    stop.store(true, Ordering::Relaxed);
    writer.await.unwrap().unwrap();
    following.abort();

    let names: Vec<String> = lab.cluster.members().into_iter().take(3).map(|member| member.to_string()).collect();
    assert_eq!(names, ["apiserver-3", "apiserver-4", "apiserver-5"]);
    // Commands find the new apiservers through the kubeconfig. Controllers and kubelets find them through the
    // `kubernetes` Service.
    lab.client = lab.cluster.client().unwrap();
    let stored = lab.list(Kind::ConfigMap).await.unwrap();
    let stored = stored.iter().filter(|object| object.meta().name.starts_with("written-")).count();
    assert_eq!(stored as u64, written.load(Ordering::Relaxed));
    lab.set_image("kubia", "luksa/kubia:v2").await.unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    lab.wait_for_agreement().await.unwrap();
}

#[tokio::test]
async fn invalid_membership_changes_are_rejected_without_effect() {
    let mut lab = Lab::with_size(1, 1, 0).await.unwrap();
    let ctl = lab.ctl().unwrap();
    for (command, expected) in [
        ("cluster remove apiserver-0", "error: apiserver-0 is the only apiserver; a cluster needs at least one\n"),
        ("cluster remove apiserver-7", "error: this cluster has no member apiserver-7\n"),
        (
            "cluster remove controller-manager-0",
            "error: controller-manager-0 is not an apiserver; only apiservers and nodes, such as node-1, can be removed\n",
        ),
    ] {
        let output = ctl.run(command).await.unwrap();
        assert_eq!((output.stderr.as_str(), output.code), (expected, 1), "{command}");
    }

    // The new apiserver cannot bind its address, so it is removed again. The next apiserver that is added gets a new
    // index.
    let address = lab.cluster.apiserver_url(1).trim_start_matches("https://").to_owned();
    let taken = std::net::TcpListener::bind(&address).unwrap();
    let output = ctl.run("cluster add apiserver").await.unwrap();
    assert_eq!(output.code, 1);
    assert!(output.stderr.contains(&format!("listening on {address}: Address already in use")), "{}", output.stderr);
    drop(taken);
    let output = ctl.run("cluster add apiserver").await.unwrap();
    assert_eq!((output.stdout.as_str(), output.code), ("apiserver-2 added: it has caught up and is a voter\n", 0));
    let output = ctl.run("cluster status").await.unwrap();
    assert!(output.stdout.contains("apiserver-2") && !output.stdout.contains("apiserver-1"), "{}", output.stdout);
    // The original apiserver can be removed, and the cluster still restarts.
    ctl.succeed("cluster remove apiserver-0").await.unwrap();
    ctl.succeed("get namespaces").await.unwrap();
    lab.cluster.down().unwrap();
    let output = ctl.run("cluster up --detach").await.unwrap();
    assert_eq!(output.code, 0, "{output:?}");
    ctl.succeed("get namespaces").await.unwrap();
    ctl.succeed("cluster down").await.unwrap();
}

#[tokio::test]
async fn removal_that_would_lose_quorum_is_rejected() {
    let mut lab = Lab::with_size(3, 1, 0).await.unwrap();
    let leader = lab.raft_leader().await.unwrap();
    let members = lab.cluster.members().into_iter().take(3);
    let others: Vec<MemberName> = members.filter(|member| *member != leader).collect();
    lab.cluster.kill(others[0]).unwrap();
    let ctl = lab.ctl().unwrap();
    let output = ctl.run(&format!("cluster remove {}", others[1])).await.unwrap();
    let expected = "error: this change would leave 2 voters, 1 responding: start the others, or remove them first\n";
    assert_eq!((output.stderr.as_str(), output.code), (expected, 1));
    ctl.succeed("create configmap after").await.unwrap();
    // The killed member can be removed, and then the other follower.
    for member in others {
        let output = ctl.run(&format!("cluster remove {member}")).await.unwrap();
        assert_eq!(output.code, 0, "{output:?}");
    }
    ctl.succeed("get namespaces").await.unwrap();
}

#[tokio::test]
async fn check_fails_while_a_member_lacks_a_write() {
    let (_scratch, ctl) = Scratch::new().unwrap();
    // The write may go to the isolated member first, and must then be repeated.
    let up = "cluster up --detach --nodes 0 --recovery squall";
    for command in [up, "fault cut raft-follower apiservers", "create configmap missed"] {
        ctl.succeed(command).await.unwrap();
    }
    let output = ctl.run("cluster check").await.unwrap();
    assert!(output.code == 1 && output.stderr.contains("not all apiservers have reached revision"), "{output:?}");
    ctl.succeed("fault heal --all").await.unwrap();
    ctl.wait_for_text("cluster check", "all 3 apiservers have the state").await.unwrap();
}
