//! Tests where pods are scheduled, and which reason is reported for unschedulable pods.

use super::*;
use serde_json::{Value, json};
use squall_api::core::v1::Namespace;
use squall_api::{Kind, Object};

pub fn node(name: &str, overrides: Value) -> Arc<Node> {
    let mut json = json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": name, "labels": {"kubernetes.io/hostname": name}},
        "status": {"allocatable": {"cpu": "4", "memory": "8Gi", "pods": "9"}}});
    merge(&mut json, overrides);
    Arc::new(Node::try_from(Object::from_json(Kind::Node, json).unwrap()).unwrap())
}

pub fn pod(name: &str, overrides: Value) -> Arc<Pod> {
    let mut json = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "namespace": "default"},
        "spec": {"schedulerName": Scheduler::NAME, "containers": [{"name": "a", "image": "x"}]}});
    merge(&mut json, overrides);
    Arc::new(Pod::try_from(Object::from_json(Kind::Pod, json).unwrap()).unwrap())
}

pub fn merge(target: &mut Value, overrides: Value) {
    match (target, overrides) {
        (Value::Object(target), Value::Object(overrides)) => {
            overrides.into_iter().for_each(|(key, value)| merge(target.entry(key).or_insert(Value::Null), value));
        }
        (target, overrides) => *target = overrides,
    }
}

pub fn plain_nodes(names: &[&str]) -> Vec<Arc<Node>> {
    names.iter().map(|name| node(name, json!({}))).collect()
}

/// Runs one scheduling round. Returns the nodes chosen for the pods, in the order of the pod names, and the plan.
fn schedule(nodes: Vec<Arc<Node>>, waiting: Vec<Arc<Pod>>) -> (Vec<String>, Plan) {
    let existing = waiting.iter().filter(|pod| !pod.spec.node_name.is_empty()).cloned().collect();
    let waiting = waiting.into_iter().filter(|pod| pod.spec.node_name.is_empty()).collect();
    let plan = plan(Observed { nodes, scheduled: existing, waiting, ..Observed::default() }, Timestamp::UNIX_EPOCH);
    let bindings = plan.actions.iter().find_map(|action| match action {
        Action::Concurrent(bindings) => Some(bindings.clone()),
        _ => None,
    });
    let mut nodes: Vec<(String, String)> =
        bindings.unwrap_or_default().into_iter().map(|binding| bound(&binding)).collect();
    nodes.sort();
    (nodes.into_iter().map(|(_, node)| node).collect(), plan)
}

fn bound(action: &Action) -> (String, String) {
    match action {
        Action::WithEvent { action, .. } => match action.as_ref() {
            Action::Bind { name, node, .. } => (name.clone(), node.clone()),
            other => unreachable!("{other:?}"),
        },
        other => unreachable!("{other:?}"),
    }
}

fn failure_message(nodes: Vec<Arc<Node>>, pods: Vec<Arc<Pod>>) -> String {
    let (_, plan) = schedule(nodes, pods);
    let reported = plan.actions.into_iter().find_map(|action| match action {
        Action::Record(event) if event.reason == "FailedScheduling" => Some(event.message),
        _ => None,
    });
    reported.unwrap_or_default()
}

fn owned_pod(name: &str) -> Arc<Pod> {
    let owner = json!([{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "rs", "uid": "rs", "controller": true}]);
    pod(name, json!({"metadata": {"ownerReferences": owner}}))
}

#[test]
fn pods_are_spread_across_nodes() {
    let (mut nodes, _) =
        schedule(plain_nodes(&["a", "b", "c"]), vec![pod("1", json!({})), pod("2", json!({})), pod("3", json!({}))]);
    nodes.sort();
    assert_eq!(nodes, ["a", "b", "c"]);
    let big = json!({"spec": {"nodeName": "b", "containers": [{"name": "a", "image": "x", "resources": {"requests": {"cpu": "3"}}}]}});
    let (nodes, _) = schedule(plain_nodes(&["a", "b"]), vec![pod("0", big), owned_pod("1"), owned_pod("2")]);
    assert_eq!(nodes, ["a", "b"], "siblings are kept apart, though one node has more capacity left");
}

#[test]
fn free_resources_outweigh_default_spreading() {
    let chosen = |requests: &str| {
        let zoned = |(name, zone): (&str, &str)| {
            let annotations = json!({"squall.dev/background-requests": if name == "d" { "" } else { requests }});
            node(
                name,
                json!({"metadata": {"labels": {"topology.kubernetes.io/zone": zone}, "annotations": annotations}}),
            )
        };
        let nodes = [("a", "1"), ("b", "1"), ("c", "2"), ("d", "3")].map(zoned);
        schedule(nodes.into(), vec![owned_pod("1"), owned_pod("2")]).0
    };
    // A sibling costs 68 points. Nodes that are 78 % full lose 76 points, and nodes that are half full lose 48.
    assert_eq!(chosen("cpu=3120m,memory=6390Mi"), ["d", "d"]);
    assert_eq!(chosen("cpu=2,memory=4Gi"), ["d", "a"]);
}

#[test]
fn annotation_overrides_allocatable_resources() {
    let small = node("a", json!({"metadata": {"annotations": {"squall.dev/allocatable": "cpu=1,broken,memory=x"}}}));
    let large = json!({"spec": {"containers": [{"name": "a", "image": "x", "resources": {"requests": {"cpu": "2"}}}]}});
    assert_eq!(failure_message(vec![small], vec![pod("1", large)]), "0/1 nodes are available: 1 Insufficient cpu.");
}

#[test]
fn preferences_of_existing_pods_count() {
    let term = json!({"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"app": "x"}}});
    let rule = json!({"preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 1, "podAffinityTerm": term}]});
    let existing = pod("0", json!({"spec": {"nodeName": "b", "affinity": {"podAffinity": rule}}}));
    let new = pod("1", json!({"metadata": {"labels": {"app": "x"}}}));
    assert_eq!(schedule(plain_nodes(&["a", "b"]), vec![existing, new]).0, ["b"]);
}

#[test]
fn unschedulable_pod_reports_reason() {
    let full = |name: &str, pods: &str| node(name, json!({"status": {"allocatable": {"pods": pods}}}));
    let (nodes, _) = schedule(vec![full("a", "1"), full("b", "0")], vec![pod("1", json!({})), pod("2", json!({}))]);
    assert_eq!(nodes, ["a"]);
    assert_eq!(
        failure_message(vec![full("a", "0"), full("b", "0")], vec![pod("1", json!({}))]),
        "0/2 nodes are available: 2 Too many pods."
    );
    assert_eq!(failure_message(vec![], vec![pod("1", json!({}))]), "no nodes available to schedule pods");
    let large = |resource: &str| json!({"spec": {"containers": [{"name": "a", "image": "x", "resources": {"requests": {resource: "5000000000000"}}}]}});
    assert_eq!(
        failure_message(plain_nodes(&["a"]), vec![pod("1", large("memory"))]),
        "0/1 nodes are available: 1 Insufficient memory."
    );
    assert_eq!(
        failure_message(plain_nodes(&["a"]), vec![pod("1", large("example.com/gpu"))]),
        "0/1 nodes are available: 1 Insufficient example.com/gpu."
    );
    let taint = json!({"spec": {"taints": [{"key": "k", "effect": "NoSchedule"}]}});
    let cordoned = json!({"spec": {"unschedulable": true}});
    assert_eq!(
        failure_message(vec![node("a", taint), node("b", cordoned)], vec![pod("1", json!({}))]),
        "0/2 nodes are available: 1 node(s) had untolerated taint(s), 1 node(s) were unschedulable."
    );
}

#[test]
fn node_affinity_filters_and_scores_nodes() {
    let disk = |kind: &str| json!({"metadata": {"labels": {"disk": kind, "cores": "8"}}});
    let nodes = || vec![node("a", disk("hdd")), node("b", disk("ssd"))];
    let required = |key: &str, operator: &str, values: Value| {
        let terms = json!([{"matchExpressions": [{"key": key, "operator": operator, "values": values}]}]);
        json!({"spec": {"affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}}}}})
    };
    for (key, operator, values, expected) in [
        ("disk", "In", json!(["ssd"]), &["b"][..]),
        ("disk", "NotIn", json!(["hdd"]), &["b"]),
        ("cores", "Gt", json!(["7"]), &["a"]),
        ("cores", "Lt", json!(["8"]), &[]),
        ("disk", "DoesNotExist", json!([]), &[]),
    ] {
        let (chosen, _) = schedule(nodes(), vec![pod("1", required(key, operator, values))]);
        assert_eq!(chosen, expected, "{key} {operator}");
    }
    let nowhere = pod("1", json!({"spec": {"nodeSelector": {"disk": "tape"}}}));
    assert_eq!(
        failure_message(nodes(), vec![nowhere]),
        "0/2 nodes are available: 2 node(s) didn't match Pod's node affinity/selector."
    );
    let preferred = json!([{"weight": 5, "preference": {"matchExpressions": [{"key": "disk", "operator": "In", "values": ["ssd"]}]}}]);
    let prefers =
        json!({"spec": {"affinity": {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": preferred}}}});
    assert_eq!(schedule(nodes(), vec![pod("1", prefers)]).0, ["b"]);
}

#[test]
fn pod_selecting_nodes_by_name_gets_best_match_or_all_reasons() {
    let pinned = |names: &[&str]| {
        let terms = names.iter().map(|name| json!({"key": "metadata.name", "operator": "In", "values": [name]}));
        let terms: Vec<Value> = terms.map(|field| json!({"matchFields": [field]})).collect();
        let required = json!({"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": terms}});
        pod("1", json!({"spec": {"affinity": {"nodeAffinity": required}}}))
    };
    let existing = pod("0", json!({"spec": {"nodeName": "a"}}));
    assert_eq!(schedule(plain_nodes(&["a", "b", "c"]), vec![existing.clone(), pinned(&["a"])]).0, ["a"]);
    assert_eq!(schedule(plain_nodes(&["a", "b", "c"]), vec![existing, pinned(&["a", "c"])]).0, ["c"]);
    let full = node("b", json!({"status": {"allocatable": {"pods": "0"}}}));
    assert_eq!(
        failure_message(vec![node("a", json!({})), full], vec![pinned(&["b"])]),
        "0/2 nodes are available: 1 Too many pods, 1 node(s) didn't match Pod's node affinity/selector."
    );
}

#[test]
fn host_port_is_used_once_per_node() {
    let port = json!({"spec": {"containers": [{"name": "a", "image": "x", "ports": [{"containerPort": 80, "hostPort": 80}]}]}});
    let (nodes, _) = schedule(plain_nodes(&["a", "b"]), vec![pod("1", port.clone()), pod("2", port.clone())]);
    assert_eq!(nodes.len(), 2);
    assert_ne!(nodes[0], nodes[1]);
    assert_eq!(
        failure_message(plain_nodes(&["a"]), vec![pod("1", port.clone()), pod("2", port)]),
        "0/1 nodes are available: 1 node(s) didn't have free ports for the requested pod ports."
    );
}

#[test]
fn do_not_schedule_spread_constraint_is_enforced() {
    let zone = |zone: &str| json!({"metadata": {"labels": {"zone": zone}}});
    let nodes = || vec![node("a", zone("1")), node("b", zone("1")), node("c", zone("2"))];
    let spread = |name: &str| {
        let constraint = json!([{"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "DoNotSchedule",
            "labelSelector": {"matchLabels": {"app": "kubia"}}}]);
        pod(name, json!({"metadata": {"labels": {"app": "kubia"}}, "spec": {"topologySpreadConstraints": constraint}}))
    };
    let (chosen, _) = schedule(nodes(), (1..=6).map(|number| spread(&number.to_string())).collect());
    assert_eq!(chosen.iter().filter(|node| *node == "c").count(), 3, "{chosen:?}");
    let cordoned = node("c", json!({"metadata": {"labels": {"zone": "2"}}, "spec": {"unschedulable": true}}));
    let message = failure_message(vec![node("a", zone("1")), cordoned], vec![spread("1"), spread("2")]);
    assert_eq!(
        message,
        "0/2 nodes are available: 1 node(s) didn't match pod topology spread constraints, 1 node(s) were unschedulable."
    );
}

#[test]
fn pod_anti_affinity_separates_and_affinity_colocates() {
    let term = json!([{"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"app": "kubia"}}}]);
    let affine = |name: &str, how: &str| {
        let rule = json!({how: {"requiredDuringSchedulingIgnoredDuringExecution": term}});
        pod(name, json!({"metadata": {"labels": {"app": "kubia"}}, "spec": {"affinity": rule}}))
    };
    let apart = || (1..=3).map(|number| affine(&number.to_string(), "podAntiAffinity")).collect::<Vec<_>>();
    assert_eq!(schedule(plain_nodes(&["a", "b", "c"]), apart()).0.len(), 3);
    assert_eq!(
        failure_message(plain_nodes(&["a", "b"]), apart()),
        "0/2 nodes are available: 2 node(s) didn't match pod anti-affinity rules."
    );
    let unconstrained = pod("9", json!({"metadata": {"labels": {"app": "kubia"}}}));
    assert_eq!(
        failure_message(plain_nodes(&["a"]), vec![affine("1", "podAntiAffinity"), unconstrained]),
        "0/1 nodes are available: 1 node(s) didn't satisfy existing pods anti-affinity rules."
    );
    let (together, _) =
        schedule(plain_nodes(&["a", "b"]), vec![affine("1", "podAffinity"), affine("2", "podAffinity")]);
    assert_eq!(together[0], together[1]);
}

#[test]
fn pod_affinity_requires_one_pod_matching_all_terms() {
    let labelled = |name: &str, node: &str, labels: Value| {
        pod(name, json!({"metadata": {"labels": labels}, "spec": {"nodeName": node}}))
    };
    let term =
        |label: &str| json!({"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {label: "x"}}});
    let rule = json!({"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term("a"), term("b")]}});
    let new = || pod("9", json!({"spec": {"affinity": rule}}));
    let one_each = vec![labelled("1", "a", json!({"a": "x"})), labelled("2", "a", json!({"b": "x"})), new()];
    let expected = "0/2 nodes are available: 2 node(s) didn't match pod affinity rules.";
    assert_eq!(failure_message(plain_nodes(&["a", "b"]), one_each), expected);
    let both = vec![labelled("1", "b", json!({"a": "x", "b": "x"})), new()];
    assert_eq!(schedule(plain_nodes(&["a", "b"]), both).0, ["b"]);
}

#[test]
fn affinity_term_supports_namespace_selector() {
    let namespace = |name: &str, team: &str| {
        let json = json!({"metadata": {"name": name, "labels": {"team": team}}});
        Arc::new(Namespace::try_from(Object::from_json(Kind::Namespace, json).unwrap()).unwrap())
    };
    let namespaces = [namespace("default", "red"), namespace("shop", "blue"), namespace("till", "blue")];
    let term = json!([{"topologyKey": "kubernetes.io/hostname", "labelSelector": {},
        "namespaceSelector": {"matchLabels": {"team": "blue"}}}]);
    let mut anti_affine = pod(
        "9",
        json!({"spec": {"affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": term}}}}),
    );
    affinity::resolve_namespaces(&mut anti_affine, &namespaces);
    let other = |name: &str, namespace: &str, node: &str| {
        pod(name, json!({"metadata": {"namespace": namespace}, "spec": {"nodeName": node}}))
    };
    let all = vec![other("1", "default", "a"), other("2", "till", "b"), anti_affine.clone()];
    assert_eq!(schedule(plain_nodes(&["a", "b"]), all).0, ["a"], "only pods in the blue team's namespaces are avoided");
    // The anti-affinity of existing pods is matched against the labels of the new pod's namespace.
    let mut existing_anti_affine = anti_affine.as_ref().clone();
    existing_anti_affine.spec.node_name = "a".to_owned();
    let pinned = json!({"kubernetes.io/hostname": "a"});
    for (namespace, chosen) in [("default", &["a"][..]), ("shop", &[])] {
        let new = pod("1", json!({"metadata": {"namespace": namespace}, "spec": {"nodeSelector": pinned}}));
        assert_eq!(
            schedule(plain_nodes(&["a", "b"]), vec![Arc::new(existing_anti_affine.clone()), new]).0,
            chosen,
            "{namespace}"
        );
    }
}

#[test]
fn spread_constraint_honors_node_taints_policy() {
    let zoned = |name: &str, taints: Value| {
        node(name, json!({"metadata": {"labels": {"zone": name}}, "spec": {"taints": taints}}))
    };
    let nodes = || vec![zoned("a", json!([])), zoned("b", json!([{"key": "k", "effect": "NoSchedule"}]))];
    let existing = || pod("0", json!({"metadata": {"labels": {"app": "x"}}, "spec": {"nodeName": "a"}}));
    for (policy, nodes_chosen) in [("Ignore", &[][..]), ("Honor", &["a"])] {
        let constraint = json!([{"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "DoNotSchedule",
            "labelSelector": {"matchLabels": {"app": "x"}}, "nodeTaintsPolicy": policy}]);
        let new =
            pod("1", json!({"metadata": {"labels": {"app": "x"}}, "spec": {"topologySpreadConstraints": constraint}}));
        assert_eq!(schedule(nodes(), vec![existing(), new]).0, nodes_chosen, "{policy}");
    }
}

#[test]
fn node_is_not_overcommitted_within_round() {
    let half = json!({"spec": {"containers": [{"name": "a", "image": "x", "resources": {"requests": {"cpu": "2"}}}]}});
    let pods: Vec<Arc<Pod>> = (0..9).map(|number| pod(&number.to_string(), half.clone())).collect();
    let (nodes, _) = schedule(plain_nodes(&["a", "b"]), pods);
    assert_eq!(nodes.len(), 4, "each node has 4 cpus");
}

#[test]
fn higher_priority_pod_is_scheduled_first() {
    let one = node("a", json!({"status": {"allocatable": {"pods": "1"}}}));
    let (_, plan) = schedule(vec![one], vec![pod("1", json!({})), pod("2", json!({"spec": {"priority": 9}}))]);
    let first = plan.actions.iter().find_map(|action| match action {
        Action::Concurrent(bindings) => bindings.first().map(bound),
        _ => None,
    });
    assert_eq!(first, Some(("2".to_owned(), "a".to_owned())));
}

#[test]
fn unschedulable_pods_do_not_block_others() {
    let nowhere = json!({"spec": {"nodeSelector": {"disk": "tape"}, "priority": 9}});
    let mut pods: Vec<Arc<Pod>> = (0..300).map(|number| pod(&format!("a-{number}"), nowhere.clone())).collect();
    pods.push(pod("z", json!({})));
    assert_eq!(schedule(plain_nodes(&["a"]), pods).0, ["a"]);
}

#[test]
fn pod_with_scheduling_gate_is_not_scheduled() {
    let gated = pod("1", json!({"spec": {"schedulingGates": [{"name": "example.com/quota"}]}}));
    assert!(!is_waiting(&gated));
    assert!(is_waiting(&pod("1", json!({}))));
}

#[test]
fn fit_includes_sidecars_overhead_and_pod_level_requests() {
    let requests = |cpu: &str| json!({"requests": {"cpu": cpu}});
    let port = json!([{"containerPort": 80, "hostPort": 80}]);
    let sidecar = |overrides: Value| {
        let mut json = json!({"name": "s", "image": "x", "restartPolicy": "Always"});
        merge(&mut json, overrides);
        json!({"spec": {"initContainers": [json]}})
    };
    for (spec, missing) in [
        (sidecar(json!({"resources": requests("5")})), "Insufficient cpu"),
        (json!({"spec": {"overhead": {"cpu": "5"}}}), "Insufficient cpu"),
        (json!({"spec": {"resources": requests("5")}}), "Insufficient cpu"),
        (sidecar(json!({"ports": port})), "node(s) didn't have free ports for the requested pod ports"),
    ] {
        let neighbour =
            pod("0", json!({"spec": {"nodeName": "a", "containers": [{"name": "a", "image": "x", "ports": port}]}}));
        let reason = failure_message(plain_nodes(&["a"]), vec![neighbour, pod("1", spec)]);
        assert_eq!(reason, format!("0/1 nodes are available: 1 {missing}."));
    }
}

#[test]
fn shrinking_pod_holds_its_resources_until_its_status_follows() {
    let containers = |cpu: &str| json!([{"name": "a", "image": "x", "resources": {"requests": {"cpu": cpu}}}]);
    for (actual, expected) in [("3", "0/1 nodes are available: 1 Insufficient cpu."), ("1", "")] {
        let status = json!({"containerStatuses": containers(actual)});
        let shrinking = pod("0", json!({"spec": {"nodeName": "a", "containers": containers("1")}, "status": status}));
        let waiting = pod("1", json!({"spec": {"containers": containers("2")}}));
        assert_eq!(failure_message(plain_nodes(&["a"]), vec![shrinking, waiting]), expected);
    }
}
