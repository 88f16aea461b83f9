//! Imitates the lag of kube-proxy: a route that loses an endpoint keeps its old backends for a while. Each route has its
//! own delay, so what happens to one Service does not depend on changes of another.
//!
//! New backends never wait. A real proxy may apply any change at once, and a delay would spare a pod that is ready before
//! it listens.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::time::Duration;

use squall_api::timing::later;
use squall_proto::squall::cri::v1 as cri;
use tokio::time::Instant;

use super::routes::Route;

/// The routes whose update is being delayed.
pub struct ProxyLag {
    delay: Duration,
    /// When each delayed route is updated, by name.
    due: BTreeMap<String, Instant>,
}

impl ProxyLag {
    pub const fn new(delay: Duration) -> Self {
        Self { delay, due: BTreeMap::new() }
    }

    /// Returns the routes to use now, given those in use and those that the cluster's objects describe.
    pub fn apply(&mut self, in_use: &[Route], mut desired: Vec<Route>, now: Instant) -> Vec<Route> {
        if self.delay.is_zero() {
            return desired;
        }
        let remaining: HashSet<_> = endpoints(&desired).collect();
        let shrinking = endpoints(in_use).filter(|endpoint| !remaining.contains(endpoint)).map(|(name, ..)| name);
        let due = shrinking.map(|name| (name, self.due.get(name).copied().unwrap_or_else(|| later(now, self.delay))));
        self.due = due.filter(|(_, due)| now < *due).map(|(name, due)| (name.to_owned(), due)).collect();
        let is_delayed = |route: &Route| self.due.contains_key(&route.port.name);
        let pending: Vec<Route> = desired.extract_if(.., |route| is_delayed(route)).collect();
        let pending: HashMap<_, _> = pending.iter().map(|route| (entry(route), &route.port.backends)).collect();
        for old in in_use.iter().filter(|route| is_delayed(route)) {
            let known: HashSet<_> = old.port.backends.iter().collect();
            let backends = pending.get(&entry(old)).copied().into_iter().flatten();
            let mut route = old.clone();
            route.port.backends.extend(backends.filter(|backend| !known.contains(backend)).cloned());
            desired.push(route);
        }
        desired
    }

    /// Returns when the next delayed route is to be updated.
    pub fn next_due(&self) -> Option<Instant> {
        self.due.values().min().copied()
    }
}

/// Identifies a route. Those of one Service port share a name, and differ in their frontends or clients.
fn entry(Route { port, .. }: &Route) -> (&str, &[cri::Endpoint], &[String]) {
    (&port.name, &port.frontends, &port.client_nodes)
}

/// Returns the route name, address and port of each backend.
fn endpoints(routes: &[Route]) -> impl Iterator<Item = (&str, &str, u32)> {
    routes.iter().flat_map(|Route { port, .. }| {
        port.backends.iter().map(|backend| (port.name.as_str(), backend.address.as_str(), backend.port))
    })
}

#[cfg(test)]
mod tests {
    use squall_api::core::v1::Service;
    use squall_api::event_record::ObjectId;

    use super::*;

    /// Returns routes from text like `a=1,2 b=3`.
    fn routes(text: &str) -> Vec<Route> {
        let route = |route: &str| {
            let (name, addresses) = route.split_once('=').unwrap();
            let backend = |address: &str| cri::Endpoint { address: address.to_owned(), ..cri::Endpoint::default() };
            let backends = addresses.split(',').map(backend).collect();
            let port = cri::ServicePort { name: name.to_owned(), backends, ..cri::ServicePort::default() };
            Route { port, object: ObjectId::of(&Service::default()) }
        };
        text.split(' ').map(route).collect()
    }

    #[test]
    fn each_removal_waits_for_the_whole_delay_and_additions_do_not_wait() {
        let start = Instant::now();
        let mut lag = ProxyLag::new(Duration::from_secs(1));
        let mut in_use = routes("a=1 b=3");
        for (millisecond, desired, expected) in [
            (0, "a=2 b=3", "a=1,2 b=3"),
            (500, "a=2 b=3,4", "a=1,2 b=3,4"),
            (900, "a=2 b=4", "a=1,2 b=3,4"),
            (1_000, "a=2 b=4", "a=2 b=3,4"),
            (1_200, "a=2 b=4,5", "a=2 b=3,4,5"),
            (1_900, "a=2 b=4,5", "a=2 b=4,5"),
        ] {
            in_use = lag.apply(&in_use, routes(desired), start + Duration::from_millis(millisecond));
            let expected = routes(expected);
            assert_eq!(HashSet::<_>::from_iter(endpoints(&in_use)), endpoints(&expected).collect(), "{millisecond}");
        }
        assert_eq!(lag.next_due(), None);
    }
}
