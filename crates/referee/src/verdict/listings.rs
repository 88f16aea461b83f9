//! Finds *listings*: the periods in which a pod was listed as a ready endpoint of a Service, and therefore received
//! requests.

use std::collections::BTreeMap;
use std::time::Duration;

use squall_api::discovery::v1::EndpointSlice;

use crate::history::{History, World};

/// A period in which a pod was listed as a ready endpoint of a Service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listing {
    /// The pod's name.
    pub pod: String,
    /// The pod's node.
    pub node: String,
    /// The start of the period.
    pub from: Duration,
    /// The end of the period, or [`Duration::MAX`] if it lasted until the end of the recording.
    pub until: Duration,
}

/// Returns the ready endpoints in EndpointSlices, as a map from pod to node.
pub fn ready_endpoints<'a>(slices: impl Iterator<Item = &'a EndpointSlice>) -> BTreeMap<String, String> {
    let ready = slices.flat_map(|slice| &slice.endpoints).filter(|endpoint| endpoint.conditions.ready.unwrap_or(true));
    let named = ready.map(|endpoint| {
        let pod = endpoint.target_ref.as_ref().map_or_else(String::new, |target| target.name.clone());
        (pod, endpoint.node_name.clone().unwrap_or_default())
    });
    named.collect()
}

/// Returns all listings of a Service.
pub fn listings(history: &History, namespace: &str, service: &str) -> Vec<Listing> {
    let mut closed = Vec::new();
    let mut open: BTreeMap<String, Listing> = BTreeMap::new();
    let mut observe = |world: &World, at: Duration| {
        let now = ready_endpoints(world.slices_of(namespace, service));
        let (stay, gone): (BTreeMap<_, _>, BTreeMap<_, _>) =
            std::mem::take(&mut open).into_iter().partition(|(pod, _)| now.contains_key(pod));
        closed.extend(gone.into_values().map(|listing| Listing { until: at, ..listing }));
        open = stay;
        for (pod, node) in now {
            open.entry(pod.clone()).or_insert(Listing { pod, node, from: at, until: Duration::MAX });
        }
    };
    observe(&history.start, Duration::ZERO);
    history.walk_where(|object| object.is_slice_of(namespace, service), |step| observe(step.world, step.change.at));
    closed.extend(open.into_values());
    closed
}

#[cfg(test)]
mod tests {
    use super::super::fixtures::{history, ready};
    use super::*;

    #[test]
    fn listing_lasts_while_endpoint_is_ready() {
        let a = ("a", "node-0");
        let b = ("b", "node-1");
        let changes =
            vec![(1_000, ready(&[a])), (2_000, ready(&[a, b])), (5_000, ready(&[b])), (6_000, ready(&[a, b]))];
        let found = listings(&history(changes), "arm", "web");
        let found: Vec<_> =
            found.iter().map(|one| (one.pod.as_str(), one.from.as_secs(), one.until.as_secs())).collect();
        assert_eq!(found, [("a", 1, 5), ("a", 6, u64::MAX), ("b", 2, u64::MAX)]);
    }
}
