//! Picks the victims of a fault among the pods that match. A victim stays one for as long as it matches, also while it
//! terminates, and new pods make up for those that go.

use std::collections::BTreeMap;
use std::sync::Arc;

use squall_api::core::v1::Pod;
use squall_api::kinds::{is_pod_active, is_pod_terminal};
use squall_api::labels::Selector;

use super::selection::{Amount, Pods, Source};

/// The victims of one selection.
pub struct Choice {
    pub selection: Pods,
    selector: Selector,
    /// By the UID of the pod.
    victims: BTreeMap<String, Victim>,
    has_chosen: bool,
}

/// A chosen pod.
pub struct Victim {
    /// The pod's latest state.
    pub pod: Arc<Pod>,
    /// The ID of the first attempt of each selected container that was seen running, by name. A restart ends a freeze.
    pub containers: BTreeMap<String, String>,
}

impl Choice {
    /// Creates a choice without victims. `namespace` applies unless the selection names its own.
    pub fn new(selection: &Pods, namespace: &str) -> Result<Self, String> {
        let mut selection = selection.clone();
        if selection.namespaces.is_empty() {
            selection.namespaces.push(namespace.to_owned());
        }
        if let Amount::UpToPercent(limit) = selection.amount {
            selection.amount = Amount::Percent(fastrand::u8(..=limit));
        }
        Ok(Self {
            selector: Selector::parse(&selection.labels)?,
            selection,
            victims: BTreeMap::new(),
            has_chosen: false,
        })
    }

    pub fn victims(&self) -> impl Iterator<Item = &Victim> {
        self.victims.values()
    }

    /// Updates the victims from the pods of the selected workload. `is_eligible` says whether the fault can affect a pod.
    pub fn update(&mut self, mut pods: Vec<Arc<Pod>>, is_eligible: impl Fn(&Victim) -> bool) {
        pods.retain(|pod| self.matches(pod));
        let mut previous = std::mem::take(&mut self.victims);
        let mut candidates = Vec::new();
        for pod in pods {
            let mut victim = Victim { containers: self.running_containers(&pod), pod };
            if let Some((uid, known)) = previous.remove_entry(&victim.pod.metadata.uid) {
                victim.containers.extend(known.containers);
                self.victims.insert(uid, victim);
            } else if is_eligible(&victim) && (is_pod_active(&victim.pod) || self.selection.amount == Amount::All) {
                candidates.push(victim);
            }
        }
        if std::mem::replace(&mut self.has_chosen, true) && self.selection.is_fixed {
            return;
        }
        let active = self.victims().filter(|victim| is_pod_active(&victim.pod)).count();
        let wanted = match self.selection.amount {
            Amount::All => usize::MAX,
            Amount::Count(count) => count,
            Amount::Percent(share) | Amount::UpToPercent(share) => {
                ((active + candidates.len()) * usize::from(share)).div_ceil(100)
            }
        };
        fastrand::shuffle(&mut candidates);
        candidates.truncate(wanted.saturating_sub(active));
        self.victims.extend(candidates.into_iter().map(|victim| (victim.pod.metadata.uid.clone(), victim)));
    }

    fn matches(&self, pod: &Pod) -> bool {
        let Pods { source, nodes, .. } = &self.selection;
        !is_pod_terminal(pod)
            && !matches!(source, Source::Named(names) if !names.contains(&pod.metadata.name))
            && (nodes.is_empty() || nodes.contains(&pod.spec.node_name))
            && self.selector.matches(&pod.metadata.labels)
    }

    fn running_containers(&self, pod: &Pod) -> BTreeMap<String, String> {
        let names = &self.selection.containers;
        let mut running = BTreeMap::new();
        for status in pod.status.container_statuses.iter().chain(&pod.status.init_container_statuses) {
            if status.state.running.is_some() && (names.is_empty() || names.contains(&status.name)) {
                running
                    .insert(status.name.clone(), status.container_id.rsplit('/').next().unwrap_or_default().to_owned());
            }
        }
        running
    }
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use super::*;

    fn choose(choice: &mut Choice, pods: Range<usize>) -> Vec<usize> {
        let pod = |number: usize| {
            let mut pod = Pod::default();
            pod.metadata.uid = number.to_string();
            Arc::new(pod)
        };
        choice.update(pods.map(pod).collect(), |_| true);
        choice.victims.keys().map(|uid| uid.parse().unwrap()).collect()
    }

    #[test]
    fn victims_stay_and_are_replaced_through_a_rollout() {
        for (text, at_first, at_last) in [
            ("pods", 5, 5),
            ("2 of pods", 2, 2),
            ("9 of pods", 5, 5),
            ("50% of pods", 3, 3),
            ("1% of pods", 1, 1),
            ("2 of existing pods", 2, 0),
        ] {
            let mut choice = Choice::new(&text.parse().unwrap(), "default").unwrap();
            let mut victims = choose(&mut choice, 0..5);
            assert_eq!(victims.len(), at_first, "{text}");
            for oldest in 1..=5 {
                let next = choose(&mut choice, oldest..oldest + 5);
                assert!(victims.iter().all(|pod| *pod < oldest || next.contains(pod)), "{text}");
                victims = next;
            }
            assert_eq!(victims.len(), at_last, "{text}");
        }
    }
}
