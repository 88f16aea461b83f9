//! Tests nodes that are lost or deleted, and then return.

use rustix::process::Signal;
use squall_api::core::v1::Node;
use squall_api::kinds::is_pod_ready;
use squall_client::{Api, DeleteParams};
use squall_tests::processes::send_signal;
use squall_tests::{Lab, holds, wait_for};

const KUBIA: &str = include_str!("../../../examples/chapter/kubia-deployment-and-service-v1.yaml");

#[tokio::test]
async fn pods_of_lost_node_are_replaced_and_removed_when_it_returns() {
    let mut lab = Lab::start().await.unwrap();
    let tolerant = KUBIA.replace(
        "      containers:",
        "      tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 5}]\n      containers:",
    );
    assert_ne!(tolerant, KUBIA);
    lab.create(&tolerant).await.unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    let on_node = async || lab.pods().list("", "spec.nodeName=node-2").await.unwrap();
    assert_eq!(on_node().await.len(), 1, "one pod on each node");
    let lost = lab.cluster.named("node-2").unwrap();
    lab.cluster.kill_all(&lost).unwrap();
    wait_for("the lost node's pod to be replaced", || async {
        let all = lab.pods().list("", "").await.map_err(|error| error.to_string())?;
        let elsewhere = all.iter().filter(|pod| pod.spec.node_name != "node-2" && is_pod_ready(pod)).count();
        holds(elsewhere == 3, format!("{elsewhere} of {}", all.len()))
    })
    .await
    .unwrap();
    let nodes: Api<Node> = Api::new(lab.client.clone(), "");
    let taints: Vec<String> =
        nodes.get("node-2").await.unwrap().spec.taints.into_iter().map(|taint| taint.effect).collect();
    assert_eq!(taints, ["NoSchedule", "NoExecute"]);
    for member in lost {
        lab.cluster.start(member).unwrap();
    }
    wait_for("the node to recover", || async {
        let node = nodes.get("node-2").await.map_err(|error| error.to_string())?;
        let remaining = lab.pods().list("", "spec.nodeName=node-2").await.map_err(|error| error.to_string())?;
        if remaining.is_empty() && node.spec.taints.is_empty() {
            Ok(())
        } else {
            Err(format!("{} {:?}", remaining.len(), node.spec.taints))
        }
    })
    .await
    .unwrap();
}

#[tokio::test]
async fn deleted_node_registers_again_only_when_its_kubelet_restarts() {
    let lab = Lab::with_size(1, 1, 2).await.unwrap();
    lab.create(KUBIA).await.unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    let nodes: Api<Node> = Api::new(lab.client.clone(), "");
    let before = nodes.get("node-1").await.unwrap().metadata.uid;
    nodes.delete("node-1", DeleteParams::default()).await.unwrap();
    // This takes longer than several heartbeats.
    wait_for("the node's pods to be removed", || async {
        let pods = lab.pods().list("", "spec.nodeName=node-1").await.map_err(|error| error.to_string())?;
        holds(pods.is_empty(), pods.len().to_string())
    })
    .await
    .unwrap();
    assert!(nodes.get("node-1").await.unwrap_err().is_not_found());
    lab.ctl().unwrap().succeed("fault restart kubelet-1").await.unwrap();
    wait_for("the node to register again", || async {
        let node = nodes.get("node-1").await.map_err(|error| error.to_string())?;
        let ready = node.status.conditions.iter().any(|c| c.r#type == "Ready" && c.status == "True");
        holds(ready && node.metadata.uid != before, node.metadata.uid)
    })
    .await
    .unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
}

#[tokio::test]
async fn node_that_is_frozen_from_outside_leaves_the_load_balancer() -> anyhow::Result<()> {
    let lab = Lab::with_size(1, 1, 2).await?;
    let ctl = lab.ctl()?;
    ctl.succeed("cordon node-1").await?;
    lab.create(KUBIA).await?;
    let address = lab.service_address().await?;
    let runtime =
        lab.cluster.state("runtime-1".parse().map_err(anyhow::Error::msg)?).1.and_then(|pid| pid.try_into().ok());
    for signal in [Signal::STOP, Signal::CONT, Signal::STOP] {
        send_signal(runtime, signal)?;
        let all_served = wait_for("30 responses in a row", || async {
            let responses =
                futures_util::future::join_all((0..30).map(|_| squall_checkers::traffic::get(address))).await;
            responses.into_iter().try_for_each(|response| response.map(drop)).map_err(|error| error.to_string())
        });
        all_served.await?;
    }
    send_signal(runtime, Signal::CONT)
}
