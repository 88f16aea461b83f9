//! Keeps one pod on each eligible node, regardless of its template. Creates missing pods, and deletes terminal and
//! surplus pods.

use std::cmp::Reverse;

use super::fit::Fit;
use super::place::{Changes, Daemon, Health, Place};

/// Plans the changes for all nodes (Kubernetes: `podsShouldBeOnNode`). With `allow_surge`, a node can temporarily run
/// two pods during an update.
pub fn upkeep(places: &[Place], surges: bool) -> Changes {
    let mut changes = Changes::default();
    for place in places {
        match place.fit {
            Fit::Runs if place.pods.is_empty() => changes.create.push(place.number),
            Fit::Runs | Fit::Keeps => keep_one(place, surges, &mut changes),
            Fit::Refuses => changes.delete.extend(place.staying().map(|pod| pod.number)),
            // The pod garbage collector deletes the bound pods.
            Fit::Gone => changes.delete.extend(place.staying().filter(|pod| !pod.is_bound).map(|pod| pod.number)),
        }
    }
    changes
}

fn keep_one(place: &Place, surges: bool, changes: &mut Changes) {
    let (ended, mut running): (Vec<Daemon>, Vec<Daemon>) =
        place.staying().partition(|pod| pod.health <= Health::Succeeded);
    let (waiting, ended): (Vec<Daemon>, Vec<Daemon>) =
        ended.into_iter().partition(|pod| matches!(pod.health, Health::Failed(wait) if !wait.is_zero()));
    changes.delete.extend(ended.iter().map(|pod| pod.number));
    // Wait for the backoff. In Kubernetes issue 124388, surge kept creating pods while failed pods waited for deletion.
    if surges && place.fit == Fit::Runs && running.is_empty() && waiting.is_empty() {
        changes.create.push(place.number);
    }
    // Prefer an available pod. Kubernetes keeps the oldest pod, even if only a newer pod is available.
    running.sort_by_key(|pod| Reverse(pod.health == Health::Available));
    if surges {
        changes.delete.extend(surplus_of_both(&running));
    } else {
        changes.delete.extend(running.iter().skip(1).map(|pod| pod.number));
    }
}

/// Returns the pods to delete during a surge. One new and one old pod are kept until the old pod is no longer needed.
fn surplus_of_both(running: &[Daemon]) -> Vec<usize> {
    let (new, old): (Vec<Daemon>, Vec<Daemon>) = running.iter().copied().partition(|pod| pod.is_new);
    let mut surplus: Vec<usize> = new.iter().skip(1).chain(old.iter().skip(1)).map(|pod| pod.number).collect();
    if let (Some(new), Some(old)) = (new.first(), old.first())
        && (old.health <= Health::Unready || new.health == Health::Available)
    {
        surplus.push(old.number);
    }
    surplus
}
