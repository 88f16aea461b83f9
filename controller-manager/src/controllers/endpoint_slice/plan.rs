//! Updates the slices of a Service with as few writes as possible. Existing endpoints stay in their slice, new
//! endpoints fill existing slices, and a slice is created only when all slices are full.

use std::collections::{BTreeMap, HashMap};

use squall_api::core::v1::Service;
use squall_api::discovery::v1::{Endpoint, EndpointPort, EndpointSlice};
use squall_api::{Kind, meta};
use squall_endpoints::members::Group;

use super::{MANAGED_BY, MANAGER, SERVICE_NAME};
use crate::runtime::Action;

/// Maximum number of endpoints in a slice (Kubernetes: `--max-endpoints-per-slice`).
const MAX_ENDPOINTS_PER_SLICE: usize = 100;
const HEADLESS: &str = "service.kubernetes.io/headless";

/// Returns the actions that bring the slices up to date. A Service always keeps at least one slice, even if it has no
/// endpoints.
pub fn reconcile(service: &Service, groups: Vec<Group>, slices: &[&EndpointSlice]) -> Vec<Action> {
    let empty_group =
        || Group { ports: slices.first().map(|slice| slice.ports.clone()).unwrap_or_default(), endpoints: vec![] };
    let groups = if groups.is_empty() { vec![empty_group()] } else { groups };
    let mut actions = Vec::new();
    let mut remaining: Vec<&EndpointSlice> = slices.to_vec();
    for group in groups {
        let (matching, others): (Vec<_>, Vec<_>) = remaining.into_iter().partition(|slice| slice.ports == group.ports);
        remaining = others;
        // If no slice has this group's ports, reuse an empty placeholder slice.
        let placeholder = remaining.iter().position(|slice| matching.is_empty() && slice.endpoints.is_empty());
        let matching = placeholder.map(|at| vec![remaining.remove(at)]).unwrap_or(matching);
        actions.extend(fill(service, group, &matching));
    }
    actions.extend(remaining.into_iter().map(delete));
    actions
}

fn uid(endpoint: &Endpoint) -> &str {
    endpoint.target_ref.as_ref().map_or("", |target| &target.uid)
}

fn fill(service: &Service, group: Group, slices: &[&EndpointSlice]) -> Vec<Action> {
    let ports = group.ports;
    let order: HashMap<String, usize> =
        group.endpoints.iter().enumerate().map(|(index, endpoint)| (uid(endpoint).to_owned(), index)).collect();
    let mut desired: BTreeMap<usize, Endpoint> = group.endpoints.into_iter().enumerate().collect();
    let mut assigned: Vec<Vec<Endpoint>> = slices
        .iter()
        .map(|slice| slice.endpoints.iter().filter_map(|old| desired.remove(order.get(uid(old))?)).collect())
        .collect();
    let mut new: Vec<Endpoint> = desired.into_values().collect();
    for endpoints in &mut assigned {
        let capacity = MAX_ENDPOINTS_PER_SLICE.saturating_sub(endpoints.len()).min(new.len());
        endpoints.extend(new.drain(..capacity));
    }
    let mut actions = Vec::new();
    // If there are no endpoints at all, one empty slice is enough.
    let mut may_be_empty = new.is_empty() && assigned.iter().all(Vec::is_empty);
    for (slice, endpoints) in slices.iter().zip(assigned) {
        if endpoints.is_empty() && !std::mem::take(&mut may_be_empty) {
            actions.push(delete(slice));
            continue;
        }
        let mut changed = (*slice).clone();
        set_labels(&mut changed, service);
        (changed.endpoints, changed.ports) = (endpoints, ports.clone());
        if changed != **slice {
            actions.push(Action::Update(Box::new(changed.into())));
        }
    }
    let chunks: Vec<&[Endpoint]> =
        if slices.is_empty() && new.is_empty() { vec![&[]] } else { new.chunks(MAX_ENDPOINTS_PER_SLICE).collect() };
    actions.extend(chunks.into_iter().map(|endpoints| create(service, &ports, endpoints)));
    actions
}

/// Sets the labels of a slice from its Service.
fn set_labels(slice: &mut EndpointSlice, service: &Service) {
    let labels = &mut slice.metadata.labels;
    labels.clone_from(&service.metadata.labels);
    labels.insert(SERVICE_NAME.to_owned(), service.metadata.name.clone());
    labels.insert(MANAGED_BY.to_owned(), MANAGER.to_owned());
    if service.spec.cluster_ip == "None" {
        labels.insert(HEADLESS.to_owned(), String::new());
    }
}

fn create(service: &Service, ports: &[EndpointPort], endpoints: &[Endpoint]) -> Action {
    let mut slice = EndpointSlice {
        address_type: "IPv4".to_owned(),
        endpoints: endpoints.to_vec(),
        ports: ports.to_vec(),
        ..EndpointSlice::default()
    };
    slice.metadata.generate_name = format!("{}-", service.metadata.name);
    slice.metadata.namespace.clone_from(&service.metadata.namespace);
    slice.metadata.owner_references.push(meta::controller_reference(service));
    set_labels(&mut slice, service);
    Action::Create(Box::new(slice.into()))
}

fn delete(slice: &EndpointSlice) -> Action {
    Action::Delete {
        kind: Kind::EndpointSlice,
        namespace: slice.metadata.namespace.clone(),
        name: slice.metadata.name.clone(),
        uid: slice.metadata.uid.clone(),
        propagation: "",
    }
}
