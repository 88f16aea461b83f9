//! Tests for the copy of a cluster: what it keeps, and when it cannot be trusted.

use serde_json::json;
use squall_api::core::v1::Pod;
use squall_api::meta::controller_reference;
use squall_api::{Kind, Object};

use super::ClusterCopy;
use super::read::Originals;
use crate::fixtures::{object, pod};
use crate::objects::field;

const APP: &str = "containers: [{name: app}]";

fn workload(metadata: &str, replicas: u32, spec: &str) -> Object {
    let template = format!("template: {{metadata: {{labels: {{app: web}}}}, spec: {{{spec}}}}}");
    let spec = format!("replicas: {replicas}, selector: {{matchLabels: {{app: web}}}}, {template}");
    let mut set = object("replicaset", &format!("metadata: {{name: web, {metadata}}}; spec: {{{spec}}}"));
    set.set_defaults();
    set
}

fn copy(workload: Object, pods: Vec<Pod>, environment: Vec<Object>) -> ClusterCopy {
    ClusterCopy::new(Originals { involved: vec![workload], pods, environment, ..Originals::default() }, [].iter())
}

fn of_kind(copy: &ClusterCopy, kind: Kind) -> Vec<&Object> {
    copy.objects.values().filter(|object| object.kind() == kind).collect()
}

#[test]
fn unrelated_pods_become_one_that_leaves_the_same_room() {
    let spec = "nodeName: a, containers: [{resources: {requests: {cpu: 250m, example.com/gpu: 1}}}]";
    let mut pods: Vec<Pod> = (0..101).map(|index| pod(&format!("p{index}"), spec)).collect();
    pods[0].status.phase = "Succeeded".to_owned();
    let node = object("node", "metadata: {name: a}; status: {allocatable: {pods: 110}}");
    let copy = copy(workload("", 1, APP), pods, vec![node]);
    let [total] = of_kind(&copy, Kind::Pod)[..] else { panic!("{copy:?}") };
    assert_eq!(
        field(total, "/spec/containers/0/resources/requests"),
        Some(json!({"cpu": "25", "example.com/gpu": "100"}))
    );
    assert_eq!(field(of_kind(&copy, Kind::Node)[0], "/status/allocatable/pods"), Some(json!("11")));
}

#[test]
fn pods_that_affect_the_workload_are_copied_individually() {
    let repels = |app: &str| {
        let terms = format!("[{{labelSelector: {{matchLabels: {{app: {app}}}}}}}]");
        format!("affinity: {{podAntiAffinity: {{requiredDuringSchedulingIgnoredDuringExecution: {terms}}}}}")
    };
    let port = "containers: [{ports: [{hostPort: 80}]}]";
    let claim = "volumes: [{persistentVolumeClaim: {claimName: data}}]";
    for (own, other, is_kept) in [
        (APP, port, false),
        (port, port, true),
        ("hostNetwork: true, containers: [{ports: [{containerPort: 80}]}]", port, true),
        (APP, claim, false),
        (claim, claim, true),
        (&repels("db"), APP, true),
        (APP, &repels("web"), true),
        (APP, &repels("db"), false),
        ("topologySpreadConstraints: [{labelSelector: {matchLabels: {app: db}}}]", APP, true),
    ] {
        let copy = copy(workload("", 1, own), vec![pod("db", &format!("nodeName: a, {other}"))], Vec::new());
        assert_eq!(of_kind(&copy, Kind::Pod)[0].meta().name == "db", is_kept, "{own} / {other}");
    }
}

#[test]
fn configuration_is_copied_without_values() {
    let map = object("configmap", "metadata: {name: settings}; data: {color: aHVzaA==}");
    let secret = object("secret", "metadata: {name: login, annotations: {a: aHVzaA==}}; data: {b: aHVzaA==}");
    let copy = copy(workload("", 1, APP), Vec::new(), vec![map, secret]);
    let text: String = copy.objects.values().map(|object| object.to_json().to_string()).collect();
    assert!(text.contains("color") && text.contains("login") && !text.contains("aHVzaA"), "{text}");
}

#[test]
fn changes_that_the_real_cluster_may_undo_or_reject_are_doubted() {
    let operator = "ownerReferences: [{kind: Shop, name: main, uid: x, controller: true}]";
    let autoscaler = object("hpa", "metadata: {name: h}; spec: {scaleTargetRef: {kind: ReplicaSet, name: web}}");
    let strict = object("namespace", "metadata: {name: shop, labels: {pod-security.kubernetes.io/enforce: baseline}}");
    let privileged = "containers: [{name: app, securityContext: {privileged: true}}]";
    let injected = "containers: [{name: app}, {name: proxy, resources: {requests: {cpu: 1}}}]";
    for (metadata, real_pod, environment, changed, expected) in [
        ("", APP, None, privileged, None),
        (operator, APP, None, APP, Some("Shop main manages")),
        ("", APP, Some(&autoscaler), APP, Some("HorizontalPodAutoscaler")),
        ("", APP, Some(&strict), APP, None),
        ("", APP, Some(&strict), privileged, Some("Pod Security")),
        ("", APP, Some(&strict), "securityContext: {runAsUser: 7}", Some("none has run")),
        ("", injected, None, APP, Some("adds the container proxy")),
    ] {
        let original = workload(metadata, 1, APP);
        let Object::ReplicaSet(set) = &original else { panic!() };
        let mut pod = pod("web", real_pod);
        squall_api::kinds::pod_spec::set_spec_defaults(&mut pod.spec);
        pod.metadata.owner_references.push(controller_reference(set.as_ref()));
        let copy = copy(original, vec![pod], environment.into_iter().cloned().collect());
        let doubt = copy.doubt_about(&workload(metadata, 2, changed));
        assert_eq!(doubt.is_some(), expected.is_some(), "{doubt:?} {expected:?}");
        assert!(doubt.unwrap_or_default().contains(expected.unwrap_or_default()), "{expected:?}");
    }
}
