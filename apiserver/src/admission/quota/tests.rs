//! Tests of quota charging, rejection and release.

use super::*;
use serde_json::{Value, json};
use squall_api::core::v1::{Container, Pod, Service, ServicePort};
use squall_api::metav1::v1::Time;

const NOW: Timestamp = Timestamp::UNIX_EPOCH;

fn quantities(list: &[(&str, &str)]) -> BTreeMap<String, Quantity> {
    list.iter().map(|(name, amount)| ((*name).to_owned(), Quantity { string: (*amount).to_owned() })).collect()
}

fn quota(hard: &[(&str, &str)]) -> ResourceQuota {
    let mut quota = ResourceQuota::default();
    quota.metadata.name = "q".to_owned();
    quota.spec.hard = quantities(hard);
    recount(&quota, std::iter::empty(), NOW)
}

fn pod(requests: &[(&str, &str)], limits: &[(&str, &str)]) -> Object {
    let mut pod = Pod::default();
    pod.metadata.name = "p".to_owned();
    let mut container = Container { name: "main".to_owned(), ..Container::default() };
    container.resources.requests = quantities(requests);
    container.resources.limits = quantities(limits);
    pod.spec.containers.push(container);
    pod.into()
}

fn used(quota: &ResourceQuota) -> Vec<(&str, &str)> {
    let mut used: Vec<(&str, &str)> =
        quota.status.used.iter().map(|(name, amount)| (name.as_str(), amount.string.as_str())).collect();
    used.sort_unstable();
    used
}

fn message(result: Result<Option<ResourceQuota>, Error>) -> String {
    result.unwrap_err().status.message.clone()
}

#[test]
fn usage_is_charged_on_create_and_released_on_delete() {
    let none = quota(&[("pods", "2"), ("requests.memory", "1Gi"), ("count/pods", "5")]);
    assert_eq!(used(&none), [("count/pods", "0"), ("pods", "0"), ("requests.memory", "0")]);
    let pod = pod(&[("memory", "64Mi")], &[]);
    let one = charge(&none, None, Some(&pod), NOW).unwrap().unwrap();
    assert_eq!(used(&one), [("count/pods", "1"), ("pods", "1"), ("requests.memory", "64Mi")]);
    let mut ended = pod.clone();
    if let Object::Pod(pod) = &mut ended {
        pod.status.phase = "Succeeded".to_owned();
    }
    let ended_one = charge(&one, Some(&pod), Some(&ended), NOW).unwrap().unwrap();
    assert_eq!(used(&ended_one), [("count/pods", "1"), ("pods", "0"), ("requests.memory", "0")]);
    let gone = charge(&ended_one, Some(&ended), None, NOW).unwrap().unwrap();
    assert_eq!(used(&gone), used(&none));
    assert!(charge(&one, Some(&pod), Some(&pod), NOW).unwrap().is_none(), "nothing changes");
}

#[test]
fn error_lists_only_exceeded_resources() {
    let full = charge(
        &quota(&[("pods", "1"), ("cpu", "500m"), ("count/pods", "9")]),
        None,
        Some(&pod(&[("cpu", "500m")], &[])),
        NOW,
    );
    let full = full.unwrap().unwrap();
    assert_eq!(
        message(charge(&full, None, Some(&pod(&[("cpu", "250m")], &[])), NOW)),
        "pods \"p\" is forbidden: exceeded quota: q, requested: cpu=250m,pods=1, used: cpu=500m,pods=1, limited: \
         cpu=500m,pods=1"
    );
}

#[test]
fn decrease_is_allowed_over_quota() {
    let mut over = quota(&[("cpu", "1")]);
    over.status.used = quantities(&[("cpu", "3")]);
    let before = pod(&[("cpu", "2")], &[]);
    let after = pod(&[("cpu", "1500m")], &[]);
    let less = charge(&over, Some(&before), Some(&after), NOW).unwrap().unwrap();
    assert_eq!(used(&less), [("cpu", "2500m")]);
}

#[test]
fn containers_must_specify_limited_resources() {
    let limited = quota(&[("limits.memory", "1Gi"), ("cpu", "1"), ("pods", "5")]);
    assert_eq!(
        message(charge(&limited, None, Some(&pod(&[], &[])), NOW)),
        "pods \"p\" is forbidden: failed quota: q: must specify cpu for: main; limits.memory for: main"
    );
    assert!(charge(&limited, None, Some(&pod(&[("cpu", "1")], &[("memory", "1Mi")])), NOW).is_ok());
}

#[test]
fn init_containers_count_when_they_request_more() {
    let Object::Pod(mut pod) = pod(&[("cpu", "1")], &[]) else { unreachable!() };
    let mut second = pod.spec.containers[0].clone();
    second.resources.requests = quantities(&[("cpu", "500m")]);
    pod.spec.containers.push(second.clone());
    pod.spec.init_containers.push(second);
    let count = |pod: &Pod| {
        let counted = recount(&quota(&[("cpu", "9")]), std::iter::once(pod.clone().into()), NOW);
        used(&counted)[0].1.to_owned()
    };
    assert_eq!(count(&pod), "1500m");
    pod.spec.init_containers[0].resources.requests = quantities(&[("cpu", "4")]);
    assert_eq!(count(&pod), "4");
}

#[test]
fn services_count_node_ports_and_load_balancers() {
    let mut service = Service::default();
    service.spec.r#type = "LoadBalancer".to_owned();
    service.spec.ports = vec![ServicePort::default(), ServicePort::default()];
    let all = quota(&[("services", "9"), ("services.nodeports", "9"), ("services.loadbalancers", "9")]);
    let counted = recount(&all, [Object::from(service.clone())].into_iter(), NOW);
    assert_eq!(used(&counted), [("services", "1"), ("services.loadbalancers", "1"), ("services.nodeports", "2")]);
    service.spec.allocate_load_balancer_node_ports = Some(false);
    service.spec.ports[1].node_port = 30_001;
    let counted = recount(&all, [Object::from(service.clone())].into_iter(), NOW);
    assert_eq!(used(&counted), [("services", "1"), ("services.loadbalancers", "1"), ("services.nodeports", "1")]);
    service.spec.r#type = "ClusterIP".to_owned();
    let counted = recount(&all, [Object::from(service)].into_iter(), NOW);
    assert_eq!(used(&counted), [("services", "1"), ("services.loadbalancers", "0"), ("services.nodeports", "0")]);
}

#[test]
fn claims_count_max_of_requested_and_allocated_storage() {
    let claim = |json: Value| Object::from_json(Kind::find("", "persistentvolumeclaims").unwrap(), json).unwrap();
    let request = |size: &str| json!({"resources": {"requests": {"storage": size}}, "storageClassName": "gold"});
    let all = quota(&[("requests.storage", "9Gi"), ("gold.storageclass.storage.k8s.io/requests.storage", "9Gi")]);
    for (json, whole, gold) in [
        (json!({"spec": request("1Gi")}), "1Gi", "1Gi"),
        (json!({"spec": request("1Gi"), "status": {"allocatedResources": {"storage": "2Gi"}}}), "2Gi", "2Gi"),
        (
            json!({"spec": request("1Gi"),
                "metadata": {"annotations": {"volume.beta.kubernetes.io/storage-class": "iron"}}}),
            "1Gi",
            "0",
        ),
    ] {
        let counted = recount(&all, std::iter::once(claim(json.clone())), NOW);
        let expected = [("gold.storageclass.storage.k8s.io/requests.storage", gold), ("requests.storage", whole)];
        assert_eq!(used(&counted), expected, "{json}");
    }
}

#[test]
fn scopes_select_pods() {
    let Object::Pod(mut pod) = pod(&[], &[]) else { unreachable!() };
    pod.spec.active_deadline_seconds = Some(60);
    pod.status.qos_class = "BestEffort".to_owned();
    pod.spec.priority_class_name = "high".to_owned();
    let is_counted = |scopes: &[&str]| {
        let mut quota = quota(&[("pods", "9"), ("configmaps", "9")]);
        quota.spec.scopes = scopes.iter().map(|scope| (*scope).to_owned()).collect();
        charge(&quota, None, Some(&Object::Pod(pod.clone())), NOW).unwrap().is_some()
    };
    for (scopes, expected) in [
        (&["Terminating"][..], true),
        (&["NotTerminating"], false),
        (&["BestEffort", "Terminating"], true),
        (&["BestEffort", "NotTerminating"], false),
        (&["NotBestEffort"], false),
        (&["PriorityClass"], true),
        (&["CrossNamespacePodAffinity"], false),
    ] {
        assert_eq!(is_counted(scopes), expected, "{scopes:?}");
    }
}

#[test]
fn pod_past_deletion_deadline_counts_only_as_object() {
    let Object::Pod(mut pod) = pod(&[("cpu", "1")], &[]) else { unreachable!() };
    pod.metadata.deletion_grace_period_seconds = Some(30);
    let used_at = |pod: &Pod, second| {
        let all = quota(&[("pods", "9"), ("requests.cpu", "9"), ("count/pods", "9")]);
        let now = Timestamp::from_second(second).unwrap();
        let counted = recount(&all, std::iter::once(pod.clone().into()), now);
        used(&counted).into_iter().map(|(_, amount)| amount.to_owned()).collect::<Vec<_>>().join(" ")
    };
    assert_eq!(used_at(&pod, 9_999), "1 1 1", "the pod is not being deleted");
    pod.metadata.deletion_timestamp = Some(Time { seconds: 100, nanos: 0 });
    for (second, expected) in [(99, "1 1 1"), (130, "1 1 1"), (131, "1 0 0")] {
        assert_eq!(used_at(&pod, second), expected, "{second}");
    }
}

#[test]
fn sidecars_overhead_and_pod_level_resources_count() {
    let Object::Pod(mut pod) = pod(&[("cpu", "100m")], &[("cpu", "100m")]) else { unreachable!() };
    let mut sidecar = pod.spec.containers[0].clone();
    sidecar.restart_policy = Some("Always".to_owned());
    pod.spec.init_containers.push(sidecar);
    let counts = |pod: &Pod| {
        let all = quota(&[("requests.cpu", "9"), ("limits.cpu", "9")]);
        let charged = charge(&all, None, Some(&Object::from(pod.clone())), NOW).unwrap().unwrap();
        used(&charged).into_iter().map(|(_, amount)| amount.to_owned()).collect::<Vec<_>>()
    };
    assert_eq!(counts(&pod), ["200m", "200m"]);
    pod.spec.overhead = quantities(&[("cpu", "50m")]);
    assert_eq!(counts(&pod), ["250m", "250m"]);
    pod.spec.resources = Some(squall_api::core::v1::ResourceRequirements {
        requests: quantities(&[("cpu", "1")]),
        limits: quantities(&[("cpu", "2")]),
        ..Default::default()
    });
    assert_eq!(counts(&pod), ["2050m", "1050m"], "sorted by name: limits.cpu, then requests.cpu");
    pod.spec.containers[0].resources = Default::default();
    assert_eq!(counts(&pod), ["2050m", "1050m"], "containers need not specify resources");
}

#[test]
fn resize_is_charged_at_once_and_released_when_it_is_done() {
    let pod = |desired: &str, actual: &str| {
        let containers = |cpu: &str| json!([{"name": "a", "resources": {"requests": {"cpu": cpu}}}]);
        let spec = json!({"containers": containers(desired)});
        let pod = json!({"spec": spec, "status": {"containerStatuses": containers(actual)}});
        Object::from(serde_json::from_value::<Pod>(pod).unwrap())
    };
    let full = recount(&quota(&[("cpu", "2")]), [pod("2", "2")].into_iter(), NOW);
    let change = |old: Object, new: Object| charge(&full, Some(&old), Some(&new), NOW);
    assert!(message(change(pod("2", "2"), pod("3", "2"))).contains("exceeded quota"));
    assert!(change(pod("2", "2"), pod("1", "2")).unwrap().is_none());
    assert_eq!(used(&change(pod("1", "2"), pod("1", "1")).unwrap().unwrap()), [("cpu", "1")]);
    assert_eq!(used(&change(pod("2", "2"), pod("2", "3")).unwrap().unwrap()), [("cpu", "3")]);
}
