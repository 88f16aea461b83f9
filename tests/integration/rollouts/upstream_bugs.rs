//! Regression tests, on real processes, for bugs reported against Kubernetes. Each test is named after its upstream
//! issue.
//!
//! Bugs that can be tested without processes are tested next to the code that avoids them:
//!
//! - kubernetes 129795 and cluster-api 13649: `runtime/controller.rs`
//! - 28145, 29357 and 98457: `deployment/traces.rs`, `proportional.rs`
//! - 29229 and 108266: `availability.rs`, `replicas/plan.rs`
//! - 42649, 45825 and 118724: `cron_job/traces.rs`, and `schedule/times.rs` in the API crate
//! - 118587, 118823, 123232 and 124388: `daemon_set/traces.rs`
//! - 57865, 67250, 75498, 78853, 123918 and 137409: `stateful_set` (67250 also in `stateful_set.rs` in this directory)
//! - 61998: `revisions.rs`

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::time::{Duration, Instant};

use squall_api::coordination::v1::Lease;
use squall_api::core::v1::{ConfigMap, Node, Pod};
use squall_api::kinds::is_pod_ready;
use squall_api::{Kind, Object};
use squall_client::{Api, Event, Selection, Watch};
use squall_cluster::{MemberName, Role};
use squall_tests::{Lab, holds, wait_for};

const KUBIA: &str = include_str!("../../../examples/chapter/kubia-deployment-and-service-v1.yaml");

/// Returns every version of the objects of a kind after the revision `since`.
async fn history(lab: &Lab, kind: Kind, since: u64) -> Vec<Object> {
    let selection = Selection { namespace: "default".to_owned(), ..Selection::all(kind) };
    let mut watch = Watch::after(lab.client.clone(), selection, since);
    let until = revision(lab).await;
    let mut versions = Vec::new();
    loop {
        match watch.next().await.unwrap() {
            Event::Applied(object, revision) if revision <= until => versions.push(*object),
            Event::Deleted(_, revision) if revision <= until => {}
            Event::Begin | Event::Complete(_) => {}
            Event::Progress(revision) if revision < until => {}
            _ => return versions,
        }
    }
}

/// Returns the current revision, by writing an object.
async fn revision(lab: &Lab) -> u64 {
    let maps: Api<ConfigMap> = Api::new(lab.client.clone(), "default");
    let mut map = ConfigMap::default();
    map.metadata.generate_name = "now-".to_owned();
    maps.create(map).await.unwrap().metadata.resource_version.parse().unwrap()
}

/// Waits until every node has renewed its Lease later than `after`.
async fn wait_for_heartbeats(lab: &Lab, nodes: usize, after: jiff::Timestamp) {
    let leases: Api<Lease> = Api::new(lab.client.clone(), "kube-node-lease");
    wait_for("all nodes to renew their Leases", || async {
        let all = leases.list("", "").await.map_err(|error| error.to_string())?;
        let renewed = |lease: &Lease| lease.spec.renew_time.is_some_and(|time| time.timestamp() > after);
        let renewed_count = all.iter().filter(|lease| renewed(lease)).count();
        holds(renewed_count == nodes, format!("{renewed_count} of {nodes}"))
    })
    .await
    .unwrap();
}

/// Upstream, a list from a lagging apiserver made a controller see older state.
#[tokio::test]
async fn kubernetes_59848_list_is_never_stale() {
    let lab = Lab::with_size(3, 1, 0).await.unwrap();
    let leader = lab.raft_leader().await.unwrap();
    let lagging = MemberName { role: Role::Apiserver, index: (leader.index + 1) % 3 };
    let other = lab.client.with_first_endpoint(leader.index);
    let maps: Api<ConfigMap> = Api::new(other, "default");
    let lagging_maps: Api<ConfigMap> = Api::new(lab.client.with_first_endpoint(lagging.index), "default");
    for round in 0..20 {
        lab.cluster.pause(lagging).unwrap();
        let mut map = ConfigMap::default();
        map.metadata.name = format!("round-{round}");
        maps.create(map).await.unwrap();
        lab.cluster.resume(lagging).unwrap();
        let names: Vec<String> =
            lagging_maps.list("", "").await.unwrap().into_iter().map(|map| map.metadata.name).collect();
        assert!(names.contains(&format!("round-{round}")), "{names:?}");
    }
}

/// As upstream, while no kubelet can report, every Service loses its endpoints. No pod is evicted, so they return.
#[tokio::test]
async fn kubernetes_77864_outage_empties_endpoints_but_evicts_nothing() {
    let lab = Lab::start().await.unwrap();
    lab.create(KUBIA).await.unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    let uids = |pods: Vec<Object>| pods.iter().map(|pod| pod.meta().uid.clone()).collect::<Vec<_>>();
    let before = uids(lab.list(Kind::Pod).await.unwrap());
    let since = revision(&lab).await;
    let kubelets: Vec<MemberName> =
        lab.cluster.members().into_iter().filter(|member| member.role == Role::Kubelet).collect();
    kubelets.iter().for_each(|member| lab.cluster.pause(*member).unwrap());
    let nodes: Api<Node> = Api::new(lab.client.clone(), "");
    wait_for("all nodes to be tainted", || async {
        let is_tainted = |node: &Node| node.spec.taints.iter().any(|taint| taint.key.ends_with("/unreachable"));
        let count =
            nodes.list("", "").await.map_err(|error| error.to_string())?.iter().filter(|n| is_tainted(n)).count();
        holds(count == 3, count.to_string())
    })
    .await
    .unwrap();
    // Let the controller check each node several more times.
    let start = Instant::now();
    wait_for("the controller to check the nodes again", || async {
        holds(start.elapsed() > Duration::from_secs(2), start.elapsed())
    })
    .await
    .unwrap();
    kubelets.iter().for_each(|member| lab.cluster.resume(*member).unwrap());
    wait_for_heartbeats(&lab, 3, jiff::Timestamp::now()).await;
    let is_empty = |object: &Object| {
        let Object::EndpointSlice(slice) = object else { unreachable!("expected an EndpointSlice") };
        slice.metadata.name.starts_with("kubia") && slice.endpoints.iter().all(|it| it.conditions.ready != Some(true))
    };
    assert!(history(&lab, Kind::EndpointSlice, since).await.iter().any(is_empty), "the Service kept a ready endpoint");
    lab.wait_for_rollout("kubia").await.unwrap();
    assert_eq!(uids(lab.list(Kind::Pod).await.unwrap()), before, "no pod should be evicted");
}

/// Upstream, a restarted kubelet reported its pods as not ready until it had probed them again.
#[tokio::test]
async fn kubernetes_100277_kubelet_restart_keeps_pods_ready() {
    let mut lab = Lab::with_size(1, 1, 1).await.unwrap();
    let probed = KUBIA.replace(
        "        name: nodejs",
        "        name: nodejs\n        readinessProbe: {httpGet: {path: /, port: 8080}, periodSeconds: 60}",
    );
    assert_ne!(probed, KUBIA);
    lab.create(&probed).await.unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    let original_uids: Vec<String> =
        lab.list(Kind::Pod).await.unwrap().iter().map(|pod| pod.meta().uid.clone()).collect();
    let since = revision(&lab).await;
    let kubelet: MemberName = "kubelet-0".parse().unwrap();
    for _ in 0..3 {
        lab.cluster.kill(kubelet).unwrap();
        let killed = jiff::Timestamp::now();
        lab.cluster.start(kubelet).unwrap();
        wait_for_heartbeats(&lab, 1, killed).await;
    }
    // Once the kubelet has handled a new pod, it has also sent its status updates for the existing pods.
    lab.deployments().patch("kubia", &serde_json::json!({"spec": {"replicas": 4}})).await.unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    for object in history(&lab, Kind::Pod, since).await {
        let pod = Pod::try_from(object).unwrap();
        assert!(
            is_pod_ready(&pod) || !original_uids.contains(&pod.metadata.uid),
            "{} is no longer ready",
            pod.metadata.name
        );
    }
}
