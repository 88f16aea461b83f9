//! Tracks node heartbeats and zone health, and limits the rate at which nodes are tainted for eviction.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use squall_api::core::v1::Node;
use squall_platform::time::Instant;
use squall_server::Timing;

const ZONE: &str = "topology.kubernetes.io/zone";

/// Node heartbeats, timed by the controller's clock.
#[derive(Default)]
pub struct HealthMonitor {
    /// The last heartbeat of each node and when it was seen.
    heartbeats: HashMap<String, (String, Instant)>,
    /// Nodes that `is_new` has been called for.
    known: HashSet<String>,
    /// When a node was last tainted for eviction, by zone.
    last_eviction: HashMap<String, Instant>,
    /// The cached zone summary, and when it was computed.
    summary: Option<(Instant, Arc<ZoneSummary>)>,
}

/// The zone summary is cached for this long times the number of nodes. Every node's reconciliation needs the summary,
/// and computing it visits every node.
const SUMMARY_TTL_PER_NODE: Duration = Duration::from_micros(50);

/// How much of the cluster is unhealthy. As in Kubernetes, no pod is evicted if all nodes are unhealthy, because a
/// network fault is the likelier cause. If most of a zone is unhealthy, eviction slows down or stops.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Disruption {
    /// Eviction runs at the normal rate. Either a minority of the zone is unhealthy, or the whole zone is unhealthy
    /// while another zone has healthy nodes.
    Normal,
    /// Most of the zone is unhealthy.
    Partial {
        /// Whether the zone has more than 50 nodes.
        large: bool,
    },
    /// All nodes of the cluster are unhealthy.
    Full,
}

impl HealthMonitor {
    /// Returns true on the first call for a node.
    pub fn is_new(&mut self, node: &str) -> bool {
        self.known.insert(node.to_owned())
    }

    /// Records a node's latest heartbeat, and returns the time since the heartbeat last changed.
    pub fn heartbeat_age(&mut self, node: &str, heartbeat: &str) -> Duration {
        match self.heartbeats.get(node) {
            Some((last, since)) if last == heartbeat => since.elapsed(),
            _ => {
                self.heartbeats.insert(node.to_owned(), (heartbeat.to_owned(), Instant::now()));
                Duration::ZERO
            }
        }
    }

    /// Returns the cached zone summary if it is recent enough for a cluster of `nodes` nodes, or else computes a new
    /// summary.
    pub fn summary(&mut self, nodes: usize, compute: impl FnOnce(&mut Self) -> ZoneSummary) -> Arc<ZoneSummary> {
        let ttl = SUMMARY_TTL_PER_NODE.saturating_mul(u32::try_from(nodes).unwrap_or(u32::MAX));
        if let Some((at, summary)) = &self.summary
            && at.elapsed() < ttl
        {
            return summary.clone();
        }
        let summary = Arc::new(compute(self));
        self.summary = Some((Instant::now(), summary.clone()));
        summary
    }

    /// Removes the state of nodes that no longer exist.
    pub fn retain_nodes(&mut self, existing: &HashSet<&str>) {
        self.heartbeats.retain(|node, _| existing.contains(node.as_str()));
        self.known.retain(|node| existing.contains(node.as_str()));
    }

    /// Returns whether the zone's rate limit allows tainting `node` for eviction now. If so, records the eviction. As
    /// in Kubernetes, the limit is one node every 10 seconds. In a zone that is mostly unhealthy, the limit is one node
    /// every 100 seconds if the zone is large, and no node otherwise.
    pub fn try_start_eviction(&mut self, node: &Node, disruption: Disruption, timing: &Timing) -> bool {
        let seconds = match disruption {
            Disruption::Normal => 10,
            Disruption::Partial { large: true } => 100,
            Disruption::Partial { large: false } | Disruption::Full => return false,
        };
        let zone = zone(node);
        let waited = self.last_eviction.get(zone).is_none_or(|last| last.elapsed() >= timing.seconds(seconds));
        if waited {
            self.last_eviction.insert(zone.to_owned(), Instant::now());
        }
        waited
    }
}

fn zone(node: &Node) -> &str {
    node.metadata.labels.get(ZONE).map_or("", String::as_str)
}

/// The numbers of healthy and unhealthy nodes in each zone.
#[derive(Debug, Default)]
pub struct ZoneSummary {
    any_healthy: bool,
    /// The total and unhealthy node counts, by zone.
    zones: HashMap<String, (usize, usize)>,
}

impl ZoneSummary {
    /// Summarizes all nodes, given as `(node, is_healthy)` pairs.
    pub fn of<'a>(nodes: impl Iterator<Item = (&'a Node, bool)>) -> Self {
        let mut summary = Self::default();
        for (node, healthy) in nodes {
            summary.any_healthy |= healthy;
            let zone = zone(node);
            if !summary.zones.contains_key(zone) {
                summary.zones.insert(zone.to_owned(), (0, 0));
            }
            if let Some((size, unhealthy)) = summary.zones.get_mut(zone) {
                *size = size.saturating_add(1);
                *unhealthy = unhealthy.saturating_add(usize::from(!healthy));
            }
        }
        summary
    }

    /// Returns the disruption state that applies to a node.
    pub fn disruption(&self, node: &Node) -> Disruption {
        let (size, unhealthy) = self.zones.get(zone(node)).copied().unwrap_or_default();
        match () {
            () if !self.any_healthy => Disruption::Full,
            // Kubernetes' threshold: more than two nodes and at least 55% of the zone are unhealthy.
            () if unhealthy > 2 && unhealthy < size && unhealthy.saturating_mul(100) >= size.saturating_mul(55) => {
                Disruption::Partial { large: size > 50 }
            }
            () => Disruption::Normal,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_server::Timing;

    fn disruption_of_first(zones: &[(&str, bool)]) -> Disruption {
        let nodes: Vec<(Node, bool)> = zones
            .iter()
            .map(|(zone, healthy)| {
                let mut node = Node::default();
                node.metadata.labels.insert(ZONE.to_owned(), (*zone).to_owned());
                (node, *healthy)
            })
            .collect();
        ZoneSummary::of(nodes.iter().map(|(node, healthy)| (node, *healthy))).disruption(&nodes[0].0)
    }

    #[test]
    fn disruption_is_computed_per_zone() {
        assert_eq!(disruption_of_first(&[("a", false), ("a", true), ("a", true)]), Disruption::Normal);
        assert_eq!(
            disruption_of_first(&[("a", false), ("a", false), ("a", true)]),
            Disruption::Normal,
            "two nodes are below the threshold"
        );
        assert_eq!(
            disruption_of_first(&[("a", false), ("a", false), ("a", false), ("a", true)]),
            Disruption::Partial { large: false }
        );
        assert_eq!(
            disruption_of_first(&[("a", false), ("a", false), ("a", false), ("b", true)]),
            Disruption::Normal,
            "the whole zone is unhealthy"
        );
        assert_eq!(disruption_of_first(&[("a", false), ("b", false)]), Disruption::Full);
        assert_eq!(disruption_of_first(&[("a", false)]), Disruption::Full);
        let large: Vec<(&str, bool)> = (0..60).map(|number| ("a", number >= 40)).collect();
        assert_eq!(disruption_of_first(&large), Disruption::Partial { large: true });
    }

    #[test]
    fn evictions_are_rate_limited() {
        let mut health = HealthMonitor::default();
        let timing = Timing::KUBERNETES;
        let node = Node::default();
        assert!(!health.try_start_eviction(&node, Disruption::Full, &timing));
        assert!(!health.try_start_eviction(&node, Disruption::Partial { large: false }, &timing));
        assert!(health.try_start_eviction(&node, Disruption::Normal, &timing));
        assert!(!health.try_start_eviction(&node, Disruption::Normal, &timing), "ten seconds have not passed");
    }

    #[test]
    fn heartbeat_age_resets_on_new_heartbeat() {
        let mut health = HealthMonitor::default();
        assert!(health.is_new("a") && !health.is_new("a"));
        assert_eq!(health.heartbeat_age("a", "1"), Duration::ZERO);
        // This loop ends as soon as the clock advances.
        while health.heartbeat_age("a", "1").is_zero() {}
        assert_eq!(health.heartbeat_age("a", "2"), Duration::ZERO);
        health.retain_nodes(&HashSet::new());
        assert!(health.is_new("a"));
    }
}
