//! Finds the pods that get the requests of a Service. It reads the EndpointSlices with the code of the proxies, and
//! compares them with what the EndpointSlice controller should have written.

use std::collections::{BTreeMap, BTreeSet};

use squall_api::controller_revision::REVISION_LABEL;
use squall_api::core::v1::{Pod, Service, ServicePort};
use squall_api::discovery::v1::{Endpoint, EndpointSlice};
use squall_api::labels::{Labels, Selector};
use squall_api::meta::controller_of;
use squall_api::{Kind, Object};
use squall_endpoints::backends::{self, Backend};
use squall_endpoints::{SERVICE_NAME_LABEL, members};

use super::lease::{self, CHECK_CONTROLLER};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::Target;
use crate::snapshot::Snapshot;

/// The endpoints of a Service.
pub struct Endpoints<'a> {
    snapshot: &'a Snapshot,
    service: &'a Service,
    /// The pods that the Service selects, by name.
    selected: BTreeMap<&'a str, &'a Pod>,
    /// The slices that follow from `selected`.
    expected: Vec<EndpointSlice>,
    /// The slices in the cluster. If they are unknown, `expected` stands in for them.
    stored: Option<Vec<&'a EndpointSlice>>,
}

/// A pod that gets requests, with the port at which they arrive.
#[derive(Clone, Copy)]
pub struct Receiver<'a> {
    pub pod: &'a Pod,
    pub port: i32,
}

/// A part of the endpoints of a Service.
#[derive(Clone, Copy)]
pub struct Part {
    pub count: usize,
    pub total: usize,
}

impl<'a> Endpoints<'a> {
    /// Returns `None` if the pods of the Service could not be read, or its slices if it has no selector.
    pub fn of(snapshot: &'a Snapshot, service: &'a Service) -> Option<Self> {
        let (meta, selector) = (&service.metadata, Selector::from_map(&service.spec.selector));
        // No controller updates the slices in an assumed state.
        let is_stored = selector.is_everything() || !snapshot.is_hypothetical;
        let by_name = Selector::from_map(&Labels::from([(SERVICE_NAME_LABEL.to_owned(), meta.name.clone())]));
        let stored = is_stored.then(|| snapshot.matching(Kind::EndpointSlice, &meta.namespace, &by_name)).flatten();
        let pods = match selector.is_everything() {
            true => stored.as_ref().map(|_| Vec::new())?,
            false => snapshot.pods_matching(&meta.namespace, &selector)?,
        };
        snapshot.note_examined(stored.iter().flatten().copied().map(Target::from));
        snapshot.note_examined(pods.iter().copied().map(Target::of));
        Some(Self {
            snapshot,
            service,
            expected: expected_slices(service, &pods),
            selected: pods.into_iter().map(|pod| (pod.metadata.name.as_str(), pod)).collect(),
            stored: stored.map(|slices| slices.into_iter().filter_map(as_slice).collect()),
        })
    }

    /// Returns whether no slice lists an address.
    pub fn is_empty(&self) -> bool {
        self.slices().iter().all(|slice| slice.endpoints.is_empty())
    }

    /// Returns the pods whose endpoints count as ready, whichever ports they have.
    pub fn pods(&self) -> Vec<&'a Pod> {
        let all = self.slices().into_iter().flat_map(|slice| &slice.endpoints);
        let ready = all.filter(|it| it.conditions.ready.unwrap_or(true)).filter_map(|it| self.pod_of(it));
        ready.map(|pod| (&pod.metadata.name, pod)).collect::<BTreeMap<_, _>>().into_values().collect()
    }

    /// Returns the endpoints that get the connections to a port. `local_to` is as in [`backends::in_use`].
    pub fn in_use(&self, port: &ServicePort, local_to: Option<&str>) -> Vec<Backend<'_>> {
        backends::in_use(&backends::listed(self.slices(), &port.name), local_to)
    }

    /// Returns the selected pods among [`Self::in_use`]. A pod with several addresses counts once.
    pub fn receivers(&self, port: &ServicePort, local_to: Option<&str>) -> Vec<Receiver<'a>> {
        let receivers = self.in_use(port, local_to).into_iter().filter_map(|backend| {
            let pod = self.pod_of(backend.endpoint)?;
            Some((&pod.metadata.name, Receiver { pod, port: backend.port }))
        });
        receivers.collect::<BTreeMap<_, _>>().into_values().collect()
    }

    /// Returns the nodes that can serve a port with their own endpoints.
    pub fn nodes(&self, port: &ServicePort) -> BTreeSet<&str> {
        let listed = backends::listed(self.slices(), &port.name).into_iter();
        listed
            .filter(|it| it.is_ready() || it.is_draining())
            .filter_map(|it| it.endpoint.node_name.as_deref())
            .collect()
    }

    /// Diagnoses slices that the pods contradict, if that makes requests to `port` fail.
    pub fn outdated(&self, port: &ServicePort) -> Option<Finding> {
        let (in_use, due) = (self.in_use(port, None), backends::listed(&self.expected, &port.name));
        let due = backends::in_use(&due, None).into_iter().filter_map(|it| self.pod_of(it.endpoint));
        let due: BTreeSet<&str> = due.map(|pod| pod.metadata.name.as_str()).collect();
        let stale = in_use.iter().filter_map(|backend| {
            let reference = backend.endpoint.target_ref.as_ref().filter(|it| it.kind == "Pod")?;
            let state = match self.pod_of(backend.endpoint) {
                Some(_) if due.contains(reference.name.as_str()) => return None,
                Some(_) => "is not ready for it",
                None => "is gone or no longer selected",
            };
            Some(format!("port {} leads to pod/{}, which {state}", port.port, reference.name))
        });
        let stale: Vec<String> = stale.collect();
        let (fact, part) = match (stale.first(), due.first()) {
            (Some(fact), _) => (fact.clone(), Part { count: stale.len(), total: in_use.len() }),
            (None, Some(ready)) if in_use.is_empty() => {
                (format!("port {} has none, although pod/{ready} is ready", port.port), Part { count: 1, total: 1 })
            }
            (None, _) => return None,
        };
        let message = format!("has outdated endpoints: {fact}");
        let finding = Finding::progressing(Reason::Controller, Target::of(self.service), message)
            .advise(CHECK_CONTROLLER)
            .because(lease::expired(self.snapshot, self.selected.values().copied()));
        Some(part.describe(finding).failing(part.share()))
    }

    fn slices(&self) -> Vec<&EndpointSlice> {
        self.stored.clone().unwrap_or_else(|| self.expected.iter().collect())
    }

    fn pod_of(&self, endpoint: &Endpoint) -> Option<&'a Pod> {
        let reference = endpoint.target_ref.as_ref()?;
        let pod = *self.selected.get(reference.name.as_str())?;
        (reference.uid.is_empty() || reference.uid == pod.metadata.uid).then_some(pod)
    }
}

impl Part {
    pub fn share(self) -> f64 {
        self.count as f64 / self.total.max(1) as f64
    }

    /// Says in the last link of a finding how many endpoints are affected.
    pub fn describe(self, mut finding: Finding) -> Finding {
        if let Some(link) = finding.chain.last_mut().filter(|_| self.total > 1) {
            link.message += &format!("; this affects {} of {} endpoints", self.count, self.total);
        }
        finding
    }

    /// Limits a finding to this part of the endpoints. See [`Finding::threatening`].
    pub fn threatened_by(self, finding: Finding) -> Finding {
        self.describe(finding).threatening(self.share())
    }
}

/// Returns the slices that the EndpointSlice controller writes for the `pods` of a Service, without their metadata.
pub fn expected_slices(service: &Service, pods: &[&Pod]) -> Vec<EndpointSlice> {
    let slice = |members::Group { ports, endpoints }| EndpointSlice { ports, endpoints, ..EndpointSlice::default() };
    members::groups(service, pods.iter().copied()).into_iter().map(slice).collect()
}

/// Divides `items` by a key. Returns the first item of each group, with the size of that group.
pub fn examples<T: Copy, K: Ord>(items: &[T], key: impl Fn(T) -> K) -> Vec<(T, Part)> {
    let mut groups = BTreeMap::new();
    for item in items {
        groups.entry(key(*item)).or_insert((*item, Part { count: 0, total: items.len() })).1.count += 1;
    }
    groups.into_values().collect()
}

/// Returns a key that the pods of one revision of a workload share.
pub fn revision(pod: &Pod) -> (&str, Option<&String>) {
    let meta = &pod.metadata;
    (controller_of(meta).map_or(&meta.uid, |owner| &owner.uid).as_str(), meta.labels.get(REVISION_LABEL))
}

fn as_slice(object: &Object) -> Option<&EndpointSlice> {
    if let Object::EndpointSlice(slice) = object { Some(slice) } else { None }
}
