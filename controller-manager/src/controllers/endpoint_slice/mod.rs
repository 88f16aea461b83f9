//! The EndpointSlice controller, which publishes the pods behind each Service and their readiness.

mod plan;
mod topology;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;
use squall_api::core::v1::{Pod, Service};
use squall_api::discovery::v1::EndpointSlice;
use squall_api::metav1::v1::ObjectMeta;
use squall_client::Selects;
use squall_endpoints::members;

use crate::runtime::{CachedKind, Caches, Controller, Key, ObjectChange, Plan};

pub(super) const SERVICE_NAME: &str = squall_endpoints::SERVICE_NAME_LABEL;
pub(super) const MANAGED_BY: &str = "endpointslice.kubernetes.io/managed-by";
const MANAGER: &str = "endpointslice-controller.k8s.io";

/// Keeps the EndpointSlices of services up to date.
pub struct EndpointSliceController;

/// The observed state of a service.
pub struct Observed {
    service: Arc<Service>,
    pods: Vec<Arc<Pod>>,
    slices: Vec<Arc<EndpointSlice>>,
    /// The zones of the pods' nodes, by node name.
    zones: BTreeMap<String, String>,
}

impl Controller for EndpointSliceController {
    type Observed = Observed;
    const NAME: &'static str = "endpoint-slice-controller";
    const WORKERS: usize = 2;

    fn keys(&self, change: &ObjectChange, caches: &Caches) -> Vec<Key> {
        let service_of_slice =
            |meta: &ObjectMeta| meta.labels.get(SERVICE_NAME).map(|name| Key::new(&meta.namespace, name));
        match change.kind {
            CachedKind::EndpointSlice => change.old_and_new().filter_map(service_of_slice).collect(),
            CachedKind::Node => {
                let [old, new] = [&change.old, &change.new].map(|node| node.as_deref().and_then(topology::zone));
                if old == new { Vec::new() } else { self.all_keys(caches) }
            }
            _ => affected_services(change, caches),
        }
    }

    fn all_keys(&self, caches: &Caches) -> Vec<Key> {
        caches
            .services
            .all()
            .iter()
            .map(|service| Key::new(&service.metadata.namespace, &service.metadata.name))
            .collect()
    }

    fn observe(&self, caches: &Caches, key: &Key, _: Option<&str>) -> Option<Observed> {
        let service = caches.services.get(&key.namespace, &key.name)?;
        let pods = managed_pods(caches, &service);
        let slices = caches.endpoint_slices.controlled_by(&service.metadata.uid);
        let nodes: BTreeSet<&String> = pods.iter().map(|pod| &pod.spec.node_name).collect();
        let zone_of = |name: &String| topology::zone(&caches.nodes.get("", name)?.metadata).cloned();
        let zones = nodes.into_iter().filter_map(|name| zone_of(name).map(|zone| (name.clone(), zone))).collect();
        Some(Observed { service, pods, slices, zones })
    }

    fn plan(&self, observed: Observed, _: Timestamp) -> Plan {
        plan(&observed)
    }
}

/// Returns the Services affected by a change to a Service or a pod.
pub fn affected_services(change: &ObjectChange, caches: &Caches) -> Vec<Key> {
    let mut keys = Vec::new();
    for meta in change.old_and_new() {
        match change.kind {
            CachedKind::Service => keys.push(Key::new(&meta.namespace, &meta.name)),
            CachedKind::Pod => {
                let services = caches.services.selecting(&meta.namespace, &meta.labels);
                keys.extend(services.iter().map(|service| Key::new(&meta.namespace, &service.metadata.name)));
            }
            _ => {}
        }
    }
    keys.dedup();
    keys
}

fn plan(observed: &Observed) -> Plan {
    let service = observed.service.as_ref();
    // The endpoints of a Service without a selector are managed externally.
    if !is_managed(service) {
        return Plan::default();
    }
    let is_managed_slice =
        |slice: &&EndpointSlice| slice.metadata.labels.get(MANAGED_BY).is_some_and(|by| by == MANAGER);
    let slices: Vec<&EndpointSlice> = observed.slices.iter().map(AsRef::as_ref).filter(is_managed_slice).collect();
    let mut groups = members::groups(service, observed.pods.iter().map(AsRef::as_ref));
    for endpoint in groups.iter_mut().flat_map(|group| &mut group.endpoints) {
        endpoint.zone = endpoint.node_name.as_ref().and_then(|node| observed.zones.get(node)).cloned();
        endpoint.hints = topology::hints(service, endpoint);
    }
    let cooldown = Plan::reporting_cooldown(observed.pods.len());
    Plan { cooldown, ..Plan::of(plan::reconcile(service, groups, &slices)) }
}

/// Returns the pods that a Service selects, unless its endpoints are managed externally.
pub fn managed_pods(caches: &Caches, service: &Service) -> Vec<Arc<Pod>> {
    let selector = service.selector().filter(|_| is_managed(service));
    selector.map(|selector| caches.pods.selected_by(&service.metadata.namespace, &selector)).unwrap_or_default()
}

/// Returns whether the endpoint controllers manage the Service's endpoints.
pub fn is_managed(service: &Service) -> bool {
    !service.spec.selector.is_empty()
        && service.spec.r#type != "ExternalName"
        && service.metadata.deletion_timestamp.is_none()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runtime::Action;
    use squall_api::core::v1::{Container, ContainerPort, PodCondition, ServicePort};
    use squall_api::discovery::v1::Endpoint;
    use squall_api::intstr::IntOrString;
    use squall_api::metav1::v1::Time;

    fn pod(number: usize, ready: bool, deleting: bool) -> Arc<Pod> {
        let mut pod = Pod::default();
        pod.metadata.uid = number.to_string();
        pod.status.pod_ip = format!("127.1.{}.{}", number / 256, number % 256);
        pod.metadata.deletion_timestamp = deleting.then_some(Time { seconds: 1, nanos: 0 });
        let status = if ready { "True" } else { "False" }.to_owned();
        pod.status.conditions.push(PodCondition { r#type: "Ready".to_owned(), status, ..PodCondition::default() });
        Arc::new(pod)
    }

    fn service(target: IntOrString) -> Arc<Service> {
        let mut service = Service::default();
        service.metadata.name = "kubia".to_owned();
        service.spec.selector.insert("app".to_owned(), "kubia".to_owned());
        service.spec.ports.push(ServicePort { port: 80, target_port: target, ..ServicePort::default() });
        Arc::new(service)
    }

    /// A Service and its slices. Writes are applied immediately.
    struct Simulation {
        service: Arc<Service>,
        slices: Vec<EndpointSlice>,
        slices_created: usize,
    }

    impl Simulation {
        fn new(target: IntOrString) -> Self {
            Self { service: service(target), slices: Vec::new(), slices_created: 0 }
        }

        /// Applies the plan for these pods, and returns the number of writes.
        fn settle(&mut self, pods: Vec<Arc<Pod>>) -> usize {
            let slices = self.slices.iter().cloned().map(Arc::new).collect();
            let actions =
                plan(&Observed { service: self.service.clone(), pods, slices, zones: BTreeMap::new() }).actions;
            let count = actions.len();
            for action in actions {
                match action {
                    Action::Create(object) => {
                        let mut slice = EndpointSlice::try_from(*object).unwrap();
                        self.slices_created += 1;
                        slice.metadata.uid = self.slices_created.to_string();
                        self.slices.push(slice);
                    }
                    Action::Update(object) => {
                        let slice = EndpointSlice::try_from(*object).unwrap();
                        let at = self.slices.iter().position(|old| old.metadata.uid == slice.metadata.uid).unwrap();
                        self.slices[at] = slice;
                    }
                    Action::Delete { uid, .. } => self.slices.retain(|slice| slice.metadata.uid != uid),
                    other => unreachable!("{other:?}"),
                }
            }
            count
        }

        fn sizes(&self) -> Vec<usize> {
            self.slices.iter().map(|slice| slice.endpoints.len()).collect()
        }
    }

    #[test]
    fn terminating_pods_stay_but_are_not_ready() {
        let mut sim = Simulation::new(IntOrString::int(8080));
        let mut without_ip = pod(4, true, false).as_ref().clone();
        without_ip.status.pod_ip.clear();
        sim.settle(vec![pod(1, true, false), pod(2, true, true), pod(3, false, false), Arc::new(without_ip)]);
        let conditions = |e: &Endpoint| (e.conditions.ready, e.conditions.serving, e.conditions.terminating);
        let found: Vec<_> = sim.slices[0].endpoints.iter().map(conditions).collect();
        let expect = |ready, serving, terminating| (Some(ready), Some(serving), Some(terminating));
        assert_eq!(found, [expect(true, true, false), expect(false, true, true), expect(false, false, false)]);
        assert_eq!(sim.slices[0].ports[0].port, Some(8080));
    }

    #[test]
    fn slices_hold_at_most_100_endpoints_and_minimize_writes() {
        let mut sim = Simulation::new(IntOrString::int(8080));
        let all = |count: usize| (0..count).map(|number| pod(number, true, false)).collect::<Vec<_>>();
        assert_eq!((sim.settle(vec![]), sim.sizes()), (1, vec![0]), "one slice, even without endpoints");
        assert_eq!((sim.settle(all(250)), sim.sizes()), (3, vec![100, 100, 50]));
        assert_eq!(sim.settle(all(250)), 0);
        let mut changed = all(250);
        changed[120] = pod(120, false, false);
        assert_eq!(sim.settle(changed), 1, "only the changed pod's slice is written");
        assert_eq!((sim.settle(all(251)), sim.sizes()), (2, vec![100, 100, 51]));
        assert_eq!((sim.settle(all(100)), sim.sizes()), (2, vec![100]));
        assert_eq!((sim.settle(vec![]), sim.sizes()), (1, vec![0]));
    }

    #[test]
    fn pods_with_different_named_ports_get_separate_slices() {
        let mut sim = Simulation::new(IntOrString::string("http"));
        let named = |number: usize, port: i32| {
            let mut pod = pod(number, true, false).as_ref().clone();
            let ports =
                vec![ContainerPort { name: "http".to_owned(), container_port: port, ..ContainerPort::default() }];
            pod.spec.containers.push(Container { ports, ..Container::default() });
            Arc::new(pod)
        };
        sim.settle(vec![named(1, 8080), named(2, 9090), named(3, 8080)]);
        let mut found: Vec<(Option<i32>, usize)> =
            sim.slices.iter().map(|slice| (slice.ports[0].port, slice.endpoints.len())).collect();
        found.sort_unstable();
        assert_eq!(found, [(Some(8080), 2), (Some(9090), 1)]);
    }
}
