//! Tracks node heartbeats and zone health, and limits the rate at which nodes are tainted for eviction.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use squall_api::core::v1::Node;
use squall_process::Timing;

const ZONE: &str = "topology.kubernetes.io/zone";

/// Node heartbeats, timed by the controller's clock.
#[derive(Default)]
pub struct Health {
    /// The last heartbeat of each node and when it was seen.
    heard: HashMap<String, (String, Instant)>,
    /// Nodes that `is_new` has been called for.
    known: HashSet<String>,
    /// When a node was last tainted for eviction, by zone.
    given_up: HashMap<String, Instant>,
    /// The cached zone summary, and when it was computed.
    survey: Option<(Instant, Arc<Survey>)>,
}

/// How long the zone summary is cached, per node. Every node's reconciliation needs the summary, and computing it
/// visits every node.
const SURVEY_FOR_A_NODE: Duration = Duration::from_micros(50);

/// How much of the cluster is unhealthy. As in Kubernetes, no pod is evicted if all nodes are unhealthy, because a
/// network fault is the likelier cause. If most of a zone is unhealthy, eviction slows down or stops.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Trouble {
    /// A minority of the zone is unhealthy, or the whole zone is while other zones are healthy.
    Some,
    /// Most of the zone is unhealthy.
    Most {
        /// Whether the zone has more than 50 nodes.
        large: bool,
    },
    /// All nodes of the cluster are unhealthy.
    All,
}

impl Health {
    /// Returns true on the first call for a node.
    pub fn is_new(&mut self, node: &str) -> bool {
        self.known.insert(node.to_owned())
    }

    /// Records a node's latest heartbeat, and returns the time since the heartbeat last changed.
    pub fn silence(&mut self, node: &str, beat: &str) -> Duration {
        match self.heard.get(node) {
            Some((last, since)) if last == beat => since.elapsed(),
            _ => {
                self.heard.insert(node.to_owned(), (beat.to_owned(), Instant::now()));
                Duration::ZERO
            }
        }
    }

    /// Returns the cached zone summary if it is recent enough for a cluster of `nodes` nodes, or else computes a new
    /// summary.
    pub fn survey(&mut self, nodes: usize, make: impl FnOnce(&mut Self) -> Survey) -> Arc<Survey> {
        let lasting = SURVEY_FOR_A_NODE.saturating_mul(u32::try_from(nodes).unwrap_or(u32::MAX));
        if let Some((at, survey)) = &self.survey
            && at.elapsed() < lasting
        {
            return survey.clone();
        }
        let survey = Arc::new(make(self));
        self.survey = Some((Instant::now(), survey.clone()));
        survey
    }

    /// Removes the state of nodes that no longer exist.
    pub fn keep(&mut self, there: &HashSet<&str>) {
        self.heard.retain(|node, _| there.contains(node.as_str()));
        self.known.retain(|node| there.contains(node.as_str()));
    }

    /// Returns whether another node in the zone may be tainted for eviction now and, if so, records the eviction. As in
    /// Kubernetes, the rate is one node every 10 seconds, or every 100 seconds in a large zone that is mostly
    /// unhealthy.
    pub fn may_give_up(&mut self, node: &Node, trouble: Trouble, timing: &Timing) -> bool {
        let seconds = match trouble {
            Trouble::Some => 10,
            Trouble::Most { large: true } => 100,
            Trouble::Most { large: false } | Trouble::All => return false,
        };
        let zone = zone(node);
        let waited = self.given_up.get(zone).is_none_or(|last| last.elapsed() >= timing.seconds(seconds));
        if waited {
            self.given_up.insert(zone.to_owned(), Instant::now());
        }
        waited
    }
}

fn zone(node: &Node) -> &str {
    node.metadata.labels.get(ZONE).map_or("", String::as_str)
}

/// The numbers of healthy and unhealthy nodes in each zone.
#[derive(Debug, Default)]
pub struct Survey {
    any_well: bool,
    /// The total and unhealthy node counts, by zone.
    zones: HashMap<String, (usize, usize)>,
}

impl Survey {
    /// Summarizes all nodes, each given with whether it is healthy.
    pub fn of<'a>(nodes: impl Iterator<Item = (&'a Node, bool)>) -> Self {
        let mut survey = Self::default();
        for (node, well) in nodes {
            survey.any_well |= well;
            let zone = zone(node);
            if !survey.zones.contains_key(zone) {
                survey.zones.insert(zone.to_owned(), (0, 0));
            }
            if let Some((size, unwell)) = survey.zones.get_mut(zone) {
                *size = size.saturating_add(1);
                *unwell = unwell.saturating_add(usize::from(!well));
            }
        }
        survey
    }

    /// Returns the disruption state that applies to a node.
    pub fn trouble(&self, node: &Node) -> Trouble {
        let (size, unwell) = self.zones.get(zone(node)).copied().unwrap_or_default();
        match () {
            () if !self.any_well => Trouble::All,
            // Kubernetes' threshold: at least 55% of the zone, and more than two nodes.
            () if unwell > 2 && unwell < size && unwell.saturating_mul(100) >= size.saturating_mul(55) => {
                Trouble::Most { large: size > 50 }
            }
            () => Trouble::Some,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_process::Timing;

    fn around(zones: &[(&str, bool)]) -> Trouble {
        let nodes: Vec<(Node, bool)> = zones
            .iter()
            .map(|(zone, well)| {
                let mut node = Node::default();
                node.metadata.labels.insert(ZONE.to_owned(), (*zone).to_owned());
                (node, *well)
            })
            .collect();
        Survey::of(nodes.iter().map(|(node, well)| (node, *well))).trouble(&nodes[0].0)
    }

    #[test]
    fn trouble_is_counted_by_zone() {
        assert_eq!(around(&[("a", false), ("a", true), ("a", true)]), Trouble::Some);
        assert_eq!(around(&[("a", false), ("a", false), ("a", true)]), Trouble::Some, "two nodes are below the threshold");
        assert_eq!(around(&[("a", false), ("a", false), ("a", false), ("a", true)]), Trouble::Most { large: false });
        assert_eq!(
            around(&[("a", false), ("a", false), ("a", false), ("b", true)]),
            Trouble::Some,
            "the whole zone is unhealthy"
        );
        assert_eq!(around(&[("a", false), ("b", false)]), Trouble::All);
        assert_eq!(around(&[("a", false)]), Trouble::All);
        let large: Vec<(&str, bool)> = (0..60).map(|number| ("a", number >= 40)).collect();
        assert_eq!(around(&large), Trouble::Most { large: true });
    }

    #[test]
    fn nodes_are_given_up_one_after_the_other() {
        let (mut health, timing, node) = (Health::default(), Timing::KUBERNETES, Node::default());
        assert!(!health.may_give_up(&node, Trouble::All, &timing));
        assert!(!health.may_give_up(&node, Trouble::Most { large: false }, &timing));
        assert!(health.may_give_up(&node, Trouble::Some, &timing));
        assert!(!health.may_give_up(&node, Trouble::Some, &timing), "ten seconds have not passed");
    }

    #[test]
    fn a_node_is_silent_since_its_last_heartbeat_was_seen() {
        let mut health = Health::default();
        assert!(health.is_new("a") && !health.is_new("a"));
        assert_eq!(health.silence("a", "1"), Duration::ZERO);
        // This loop ends as soon as the clock advances.
        while health.silence("a", "1").is_zero() {}
        assert_eq!(health.silence("a", "2"), Duration::ZERO);
        health.keep(&HashSet::new());
        assert!(health.is_new("a"));
    }
}
