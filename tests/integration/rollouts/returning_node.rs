//! Tests that a lost node returns without flapping: it becomes ready once, and its pods restart in place.

use std::cell::RefCell;
use std::collections::BTreeSet;

use squall_api::coordination::v1::Lease;
use squall_api::core::v1::{Node, Pod};
use squall_api::{Kind, Object};
use squall_client::{Api, Event, Selection, Watch};
use squall_cluster::{MemberName, Role};
use squall_tests::{Lab, holds, wait_for};

const KUBIA: &str = include_str!("../../../examples/chapter/kubia-deployment-and-service-v1.yaml");

fn ready(node: &Node) -> String {
    let ready = node.status.conditions.iter().find(|condition| condition.r#type == "Ready");
    ready.map(|condition| condition.status.clone()).unwrap_or_default()
}

/// What the watches observed: the values of the node's Ready condition, and the phases and restarts of its pods.
#[derive(Debug, Default)]
struct Observed {
    ready: Vec<String>,
    phases: Vec<String>,
    max_restarts: i32,
}

impl Observed {
    fn record(&mut self, object: &Object) {
        match object {
            Object::Node(node) if self.ready.last() != Some(&ready(node)) => self.ready.push(ready(node)),
            Object::Pod(pod) => {
                self.phases.push(pod.status.phase.clone());
                let restarts = pod.status.container_statuses.iter().map(|status| status.restart_count);
                self.max_restarts = self.max_restarts.max(restarts.sum());
            }
            _ => {}
        }
    }
}

#[tokio::test]
async fn returning_node_becomes_ready_once_and_its_pods_stay_running() {
    let mut lab = Lab::with_size(1, 1, 1).await.unwrap();
    lab.create(KUBIA).await.unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    let members = [Role::Kubelet, Role::Runtime].map(|role| MemberName { role, index: 0 });
    lab.cluster.kill_all(&members).unwrap();
    let nodes: Api<Node> = Api::new(lab.client.clone(), "");
    wait_for("the node's readiness to become Unknown", || async {
        let node = nodes.get("node-0").await.map_err(|error| error.to_string())?;
        holds(ready(&node) == "Unknown", ready(&node))
    })
    .await
    .unwrap();

    let mut observed = Observed::default();
    let mut watches = [Kind::Node, Kind::Pod].map(|kind| Watch::new(lab.client.clone(), Selection::all(kind)));
    // The watches must be established before the node returns.
    for watch in &mut watches {
        loop {
            match watch.next().await.unwrap() {
                Event::Applied(object, _) => observed.record(&object),
                Event::Complete(_) => break,
                _ => {}
            }
        }
    }
    let [node_watch, pod_watch] = &mut watches;
    members.iter().for_each(|member| lab.cluster.start(*member).unwrap());
    let pods: Api<Pod> = Api::new(lab.client.clone(), "default");
    let recovered = wait_for("the pods to run again", || async {
        let pods = pods.list("", "").await.map_err(|error| error.to_string())?;
        let restarted = |pod: &Pod| pod.status.container_statuses.iter().any(|s| s.ready && s.restart_count == 1);
        holds(pods.len() == 3 && pods.iter().all(restarted), format!("{pods:?}"))
    });
    let watching = async {
        loop {
            let event = tokio::select! {
                event = node_watch.next() => event,
                event = pod_watch.next() => event,
            };
            if let Event::Applied(object, _) = event.unwrap() {
                observed.record(&object);
            }
        }
    };
    // Wait for several heartbeats. In an earlier bug, the node's readiness flapped within 400 ms of its return, before
    // its second heartbeat.
    let leases: Api<Lease> = Api::new(lab.client.clone(), "kube-node-lease");
    let heartbeats = RefCell::new(BTreeSet::new());
    let recovered = async {
        recovered.await.unwrap();
        wait_for("three heartbeats", || async {
            let lease = leases.get("node-0").await.map_err(|error| error.to_string())?;
            heartbeats.borrow_mut().insert(lease.metadata.resource_version);
            let count = heartbeats.borrow().len();
            holds(count > 3, count.to_string())
        })
        .await
        .unwrap();
    };
    tokio::select! {
        () = recovered => {}
        never = watching => never,
    }
    assert_eq!(observed.ready, ["Unknown", "True"], "{observed:?}");
    assert!(observed.phases.iter().all(|phase| phase == "Running"), "{observed:?}");
    assert_eq!(observed.max_restarts, 1, "{observed:?}");
}

const WRITER: &str = "
{apiVersion: v1, kind: Pod, metadata: {name: writer}, spec: {
    volumes: [{name: ram, emptyDir: {medium: Memory}}, {name: disk, emptyDir: {}}],
    containers: [{name: main, image: busybox,
        command: [sh, -c, 'echo ram >> /ram/a; echo disk >> /disk/a; cat /ram/a /disk/a; sleep 100000'],
        volumeMounts: [{name: ram, mountPath: /ram}, {name: disk, mountPath: /disk}]}]}}";

#[tokio::test]
async fn only_a_reboot_clears_a_memory_volume() {
    let lab = Lab::with_size(1, 1, 1).await.unwrap();
    let ctl = lab.ctl().unwrap();
    lab.create(WRITER).await.unwrap();
    let logs = async |lines: &str| {
        ctl.wait_for_output("logs writer", |text| text.lines().eq(lines.split(' '))).await.unwrap();
    };
    logs("ram disk").await;
    ctl.succeed("wait pod/writer --for=condition=Ready").await.unwrap();
    ctl.succeed("fault kill pod/writer").await.unwrap();
    logs("ram ram disk disk").await;
    ctl.succeed("fault kill node-0 --for 1ms").await.unwrap();
    logs("ram disk disk disk").await;
}
