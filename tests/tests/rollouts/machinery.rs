//! Tests the observable behavior of pods, nodes and Services on real processes.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use serde_json::json;
use squall_api::apps::v1::ReplicaSet;
use squall_api::core::v1::{Endpoints, Node, Pod, Service};
use squall_api::kinds::{is_pod_ready, pod_condition};
use squall_api::policy::v1::PodDisruptionBudget;
use squall_api::{Kind, Object};
use squall_client::{Api, DeleteParams, Encoding, Manifest, ResourceRef, WriteOptions};
use squall_tests::{Lab, Traffic, holds, wait_for};

const KUBIA: &str = include_str!("../../../examples/chapter/kubia-deployment-and-service-v1.yaml");
const KUBIA_WITHOUT_SERVICE: &str = include_str!("../../../examples/chapter/kubia-deployment-v1.yaml");
const V3_PROBED: &str = include_str!("../../../examples/chapter/kubia-deployment-v3-with-readinesscheck.yaml");

fn pods(lab: &Lab) -> Api<Pod> {
    Api::new(lab.client.clone(), "default")
}

/// Returns the reasons of all events of an object.
async fn event_reasons(lab: &Lab, name: &str) -> Vec<String> {
    let events = lab.list(Kind::Event).await.unwrap();
    let reason_of = |object: Object| match object {
        Object::Event(event) if event.involved_object.name == name => Some(event.reason),
        _ => None,
    };
    events.into_iter().filter_map(reason_of).collect()
}

/// Chapter section 9.3.6: the readiness probe alone stops the rollout of a bad version.
#[tokio::test]
async fn bad_version_is_stopped_by_readiness_probe_and_undone() {
    let lab = Lab::start().await.unwrap();
    lab.create(KUBIA).await.unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    lab.set_image("kubia", "luksa/kubia:v2").await.unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    let address = lab.service_address().await.unwrap();
    let file = lab.cluster.dir().join("v3.yaml");
    std::fs::write(
        &file,
        V3_PROBED.replace("minReadySeconds: 10", "minReadySeconds: 10\n  progressDeadlineSeconds: 15"),
    )
    .unwrap();
    let ctl = lab.ctl().unwrap();
    ctl.run(&format!("apply -f {}", file.display())).await.unwrap();
    wait_for("the progress deadline to be exceeded", || async {
        let status = lab.deployments().get("kubia").await.map_err(|error| error.to_string())?.status;
        let exceeded = status.conditions.iter().any(|condition| condition.reason == "ProgressDeadlineExceeded");
        holds(exceeded, format!("{:?}", status.conditions))
    })
    .await
    .unwrap();
    let deployment = lab.deployments().get("kubia").await.unwrap();
    assert_eq!(
        (deployment.status.updated_replicas, deployment.status.available_replicas),
        (1, 3),
        "one canary, unready"
    );
    let traffic = Traffic::start(address, 2);
    wait_for("responses", || async { holds(traffic.tally().succeeded() > 200, traffic.tally()) }).await.unwrap();
    let undone = ctl.run("rollout undo deployment kubia").await.unwrap();
    assert_eq!(undone.code, 0, "{}", undone.stderr);
    lab.wait_for_rollout("kubia").await.unwrap();
    let tally = traffic.stop().await;
    assert_eq!(
        (tally.failed, tally.by_version.keys().map(String::as_str).collect::<Vec<_>>()),
        (0, vec!["v2"]),
        "{tally:?}"
    );
}

/// Chapter section 9.3.3: without a probe the bad version is rolled out, and then rolled back.
#[tokio::test]
async fn bad_version_without_probe_rolls_out_and_is_undone() {
    let lab = Lab::start().await.unwrap();
    lab.create(KUBIA).await.unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    lab.set_image("kubia", "luksa/kubia:v3").await.unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    let traffic = Traffic::start(lab.service_address().await.unwrap(), 2);
    wait_for("failures", || async { holds(traffic.tally().failed > 0, traffic.tally()) }).await.unwrap();
    traffic.stop().await;
    let undone = lab.ctl().unwrap().run("rollout undo deployment kubia").await.unwrap();
    assert_eq!(undone.code, 0, "{}", undone.stderr);
    lab.wait_for_rollout("kubia").await.unwrap();
    let address = lab.service_address().await.unwrap();
    // Without a readiness probe, a pod gets requests before it listens.
    wait_for("only v1 to respond", || async {
        let traffic = Traffic::start(address, 1);
        let enough = || async { holds(traffic.tally().succeeded() + traffic.tally().failed > 20, traffic.tally()) };
        wait_for("some responses", enough).await.map_err(|error| format!("{error:?}"))?;
        let tally = traffic.stop().await;
        holds(tally.failed == 0 && tally.by_version.keys().eq(["v1"]), format!("{tally:?}"))
    })
    .await
    .unwrap();
}

const IMAGES: &str = "
images:
- {name: 'job:v1', answer: {status: 200, body: x}, exitAfter: 100ms}
- {name: 'crash:v1', answer: {status: 200, body: x}, exitAfter: 50ms, exitCode: 3}
- {name: 'web:v1', answer: {status: 200, body: x}, exec: [{command: cat /ok, exitCode: 1, output: no such file, after: 600ms}]}
";
const PODS: &str = "
apiVersion: v1
kind: Pod
metadata: {name: init}
spec:
  initContainers:
  - {name: first, image: 'job:v1'}
  - {name: side, image: 'web:v1', restartPolicy: Always, ports: [{containerPort: 9001}], startupProbe: {tcpSocket: {port: 9001}, periodSeconds: 1}}
  containers: [{name: main, image: 'web:v1'}]
---
apiVersion: v1
kind: Pod
metadata: {name: crash}
spec: {containers: [{name: c, image: 'crash:v1'}]}
---
apiVersion: v1
kind: Pod
metadata: {name: live}
spec: {containers: [{name: c, image: 'web:v1', livenessProbe: {exec: {command: [cat, /ok]}, periodSeconds: 1, failureThreshold: 2}}]}
---
apiVersion: v1
kind: Pod
metadata: {name: missing}
spec: {containers: [{name: c, image: 'luksa/kubia:v9'}]}
---
apiVersion: v1
kind: Pod
metadata: {name: never}
spec: {containers: [{name: c, image: 'luksa/kubia:v1', imagePullPolicy: Never}]}
---
apiVersion: v1
kind: Pod
metadata: {name: job}
spec: {restartPolicy: Never, containers: [{name: c, image: 'job:v1'}]}
---
apiVersion: v1
kind: Pod
metadata: {name: late}
spec: {activeDeadlineSeconds: 1, containers: [{name: c, image: 'web:v1'}]}
---
apiVersion: v1
kind: Pod
metadata: {name: reads}
spec: {containers: [{name: c, image: 'web:v1', env: [{name: A, valueFrom: {configMapKeyRef: {name: settings, key: a}}}]}]}
---
apiVersion: v1
kind: Pod
metadata: {name: mounts}
spec:
  volumes: [{name: files, secret: {secretName: files}}]
  containers: [{name: c, image: 'web:v1', volumeMounts: [{name: files, mountPath: /files}]}]
";
const REFERENCED_OBJECTS: &str = "{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {a: b}}
---
{apiVersion: v1, kind: Secret, metadata: {name: files}}";

#[tokio::test]
async fn pod_status_and_events_follow_container_lifecycle() {
    let lab = Lab::with_images(IMAGES).await.unwrap();
    lab.create(PODS).await.unwrap();
    let wait_for_pod = async |name: &str, predicate: &dyn Fn(&Pod) -> bool| {
        wait_for(name, || async {
            let pod = pods(&lab).get(name).await.map_err(|error| error.to_string())?;
            holds(predicate(&pod), format!("{:?}", pod.status))
        })
        .await
        .unwrap();
    };
    let waiting_reason = |pod: &Pod| {
        let waiting = pod.status.container_statuses.first().and_then(|status| status.state.waiting.clone());
        waiting.map(|waiting| waiting.reason).unwrap_or_default()
    };
    let restarts = |pod: &Pod| pod.status.container_statuses.first().map_or(0, |status| status.restart_count);
    wait_for_pod("init", &is_pod_ready).await;
    wait_for_pod("crash", &|pod| restarts(pod) >= 2 && waiting_reason(pod) == "CrashLoopBackOff").await;
    wait_for_pod("live", &|pod| restarts(pod) >= 1).await;
    wait_for_pod("missing", &|pod| waiting_reason(pod) == "ImagePullBackOff").await;
    wait_for_pod("never", &|pod| waiting_reason(pod) == "ErrImageNeverPull").await;
    wait_for_pod("job", &|pod| pod.status.phase == "Succeeded").await;
    wait_for_pod("late", &|pod| pod.status.phase == "Failed" && pod.status.reason == "DeadlineExceeded").await;
    wait_for_pod("reads", &|pod| waiting_reason(pod) == "CreateContainerConfigError").await;
    wait_for_pod("mounts", &|pod| waiting_reason(pod) == "ContainerCreating").await;
    for (name, expected) in [
        ("crash", vec!["BackOff"]),
        ("live", vec!["Unhealthy", "Killing"]),
        ("missing", vec!["Pulling", "Failed", "BackOff"]),
        ("never", vec!["ErrImageNeverPull", "Failed"]),
        // `Pulling` is not expected: another pod may have pulled the image already.
        ("job", vec!["Scheduled", "Pulled", "Created", "Started"]),
        ("late", vec!["DeadlineExceeded", "Killing"]),
        ("reads", vec!["Pulled", "Failed"]),
        ("mounts", vec!["FailedMount"]),
    ] {
        wait_for("the events", || async {
            let actual = event_reasons(&lab, name).await;
            holds(expected.iter().all(|reason| actual.iter().any(|one| one == reason)), (name, actual))
        })
        .await
        .unwrap();
    }
    lab.create(REFERENCED_OBJECTS).await.unwrap();
    wait_for_pod("reads", &is_pod_ready).await;
    wait_for_pod("mounts", &is_pod_ready).await;
    for name in ["init", "crash", "missing", "late", "reads", "mounts"] {
        pods(&lab).delete(name, DeleteParams::default()).await.unwrap();
    }
    wait_for("the pods to be gone", || async {
        let names: Vec<String> =
            pods(&lab).list("", "").await.unwrap().into_iter().map(|pod| pod.metadata.name).collect();
        holds(names == ["job", "live", "never"], names)
    })
    .await
    .unwrap();
}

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
    let on_node = async || pods(&lab).list("", "spec.nodeName=node-2").await.unwrap();
    assert_eq!(on_node().await.len(), 1, "one pod on each node");
    let lost = lab.cluster.named("node-2").unwrap();
    lab.cluster.kill_all(&lost).unwrap();
    wait_for("the lost node's pod to be replaced", || async {
        let all = pods(&lab).list("", "").await.map_err(|error| error.to_string())?;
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
        let remaining = pods(&lab).list("", "spec.nodeName=node-2").await.map_err(|error| error.to_string())?;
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
async fn disruption_budget_and_endpoints_track_replicas() {
    let lab = Lab::with_size(1, 1, 2).await.unwrap();
    lab.create(KUBIA).await.unwrap();
    lab.create("apiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {name: kubia}\nspec: {minAvailable: 3, selector: {matchLabels: {app: kubia}}}")
        .await
        .unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    let budgets: Api<PodDisruptionBudget> = Api::new(lab.client.clone(), "default");
    let wait_for_budget = async |healthy: i32, allowed: i32| {
        wait_for("the budget", || async {
            let status = budgets.get("kubia").await.unwrap().status;
            if (status.current_healthy, status.disruptions_allowed) == (healthy, allowed) {
                Ok(())
            } else {
                Err(status)
            }
        })
        .await
        .unwrap();
    };
    wait_for_budget(3, 0).await;
    let shown = lab.ctl().unwrap().run("get pdb kubia").await.unwrap();
    assert!(shown.stdout.contains("N/A"), "{}", shown.stdout);
    lab.deployments().patch("kubia", &json!({"spec": {"replicas": 5}})).await.unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    wait_for_budget(5, 2).await;
    check_eviction(&lab).await;
    let endpoints: Api<Endpoints> = Api::new(lab.client.clone(), "default");
    wait_for("five endpoints", || async {
        let found = endpoints.get("kubia").await.map_err(|error| error.to_string())?;
        let ready: usize = found.subsets.iter().map(|subset| subset.addresses.len()).sum();
        holds(ready == 5, format!("{ready}"))
    })
    .await
    .unwrap();
    let services: Api<Service> = Api::new(lab.client.clone(), "default");
    services.delete("kubia", DeleteParams::default()).await.unwrap();
    wait_for("the endpoints of the deleted Service to be removed", || async {
        let slices = lab.list(Kind::EndpointSlice).await.unwrap();
        let remaining = endpoints.list("", "").await.unwrap();
        let kubia_slices = slices.iter().filter(|slice| slice.meta().name.starts_with("kubia")).count();
        holds(kubia_slices == 0 && remaining.iter().all(|one| one.metadata.name != "kubia"), kubia_slices)
    })
    .await
    .unwrap();
}

/// Evicts a pod that a finalizer keeps alive, and asserts that the pod has the `DisruptionTarget` condition.
async fn check_eviction(lab: &Lab) {
    let name = pods(lab).list("", "").await.unwrap()[0].metadata.name.clone();
    pods(lab).patch(&name, &json!({"metadata": {"finalizers": ["squall.dev/test"]}})).await.unwrap();
    let eviction = json!({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}).to_string();
    let resource = ResourceRef::object(Kind::Pod, "default", &name).subresource("eviction");
    let manifest = Manifest { encoding: Some(Encoding::Json(eviction.into())) };
    lab.client.create(&resource, manifest, WriteOptions::default()).await.unwrap();
    let pod = pods(lab).get(&name).await.unwrap();
    let reason = pod_condition(&pod, "DisruptionTarget").map(|condition| condition.reason.as_str());
    assert_eq!((reason, pod.metadata.deletion_timestamp.is_some()), (Some("EvictionByEvictionAPI"), true));
    pods(lab).patch(&name, &json!({"metadata": {"finalizers": null}})).await.unwrap();
}

#[tokio::test]
async fn session_affinity_keeps_client_on_one_pod() {
    let lab = Lab::with_size(1, 1, 2).await.unwrap();
    lab.create(KUBIA).await.unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    let services: Api<Service> = Api::new(lab.client.clone(), "default");
    let address = lab.service_address().await.unwrap();
    let responding_pods = async || {
        let mut names = std::collections::BTreeSet::new();
        for _ in 0..30 {
            names.insert(squall_checkers::traffic::get(address).await.map_err(|error| error.to_string())?);
        }
        Ok::<_, String>(names)
    };
    wait_for("several pods", || async {
        let names = responding_pods().await?;
        holds(names.len() > 1, format!("{names:?}"))
    })
    .await
    .unwrap();
    services.patch("kubia", &json!({"spec": {"sessionAffinity": "ClientIP"}})).await.unwrap();
    wait_for("one pod", || async {
        let names = responding_pods().await?;
        holds(names.len() == 1, format!("{names:?}"))
    })
    .await
    .unwrap();
}

#[tokio::test]
async fn orphaned_replica_set_is_adopted_and_foreground_delete_removes_all() {
    let lab = Lab::with_size(1, 1, 2).await.unwrap();
    lab.create(KUBIA_WITHOUT_SERVICE).await.unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    let ctl = lab.ctl().unwrap();
    let uids = async || {
        let mut uids: Vec<String> =
            lab.list(Kind::Pod).await.unwrap().iter().map(|pod| pod.meta().uid.clone()).collect();
        uids.sort();
        uids
    };
    let before = uids().await;
    ctl.run("delete deployment kubia --cascade=orphan").await.unwrap();
    let sets: Api<ReplicaSet> = Api::new(lab.client.clone(), "default");
    wait_for("the ReplicaSet to be orphaned", || async {
        let set = sets.list("", "").await.unwrap().remove(0);
        holds(set.metadata.owner_references.is_empty(), set.metadata.owner_references)
    })
    .await
    .unwrap();
    lab.create(KUBIA_WITHOUT_SERVICE).await.unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    assert_eq!(uids().await, before, "the pods should be adopted with their ReplicaSet");
    ctl.run("delete deployment kubia --cascade=foreground").await.unwrap();
    wait_for("everything to be gone", || async {
        let remaining = (lab.list(Kind::ReplicaSet).await.unwrap().len(), lab.list(Kind::Pod).await.unwrap().len());
        holds(remaining == (0, 0), remaining)
    })
    .await
    .unwrap();
}

#[tokio::test]
async fn namespace_deletion_removes_all_contents() {
    let lab = Lab::with_size(1, 1, 1).await.unwrap();
    let ctl = lab.ctl().unwrap();
    let file = lab.cluster.dir().join("kubia.yaml");
    std::fs::write(&file, "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}").unwrap();
    ctl.succeed(&format!("apply -f {}", file.display())).await.unwrap();
    std::fs::write(&file, KUBIA).unwrap();
    ctl.succeed(&format!("apply -n shop -f {}", file.display())).await.unwrap();
    let count = async |kind: Kind| {
        let collection = ResourceRef::collection(kind, "shop");
        lab.client.list(&collection, "", "", "").await.unwrap().1.len()
    };
    wait_for("pods and events", || async {
        let found = (count(Kind::Pod).await, count(Kind::Event).await);
        holds(found.0 == 3 && found.1 > 3, found)
    })
    .await
    .unwrap();
    ctl.succeed("delete namespace shop").await.unwrap();
    wait_for("the namespace to be gone", || async {
        let names = ctl.run("get namespaces").await.unwrap().stdout;
        holds(!names.contains("shop"), names)
    })
    .await
    .unwrap();
    for kind in Kind::all_stored().filter(|kind| kind.info().is_namespaced()) {
        assert_eq!(count(kind).await, 0, "{kind:?}");
    }
}

#[tokio::test]
async fn deleted_node_registers_again() {
    let lab = Lab::with_size(1, 1, 2).await.unwrap();
    lab.create(KUBIA).await.unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
    let nodes: Api<Node> = Api::new(lab.client.clone(), "");
    let before = nodes.get("node-1").await.unwrap().metadata.uid;
    nodes.delete("node-1", DeleteParams::default()).await.unwrap();
    wait_for("the node to register again", || async {
        let node = nodes.get("node-1").await.map_err(|error| error.to_string())?;
        let ready = node.status.conditions.iter().any(|c| c.r#type == "Ready" && c.status == "True");
        holds(ready && node.metadata.uid != before, node.metadata.uid)
    })
    .await
    .unwrap();
    lab.wait_for_rollout("kubia").await.unwrap();
}
