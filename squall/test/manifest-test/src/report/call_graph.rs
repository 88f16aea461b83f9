//! Draws who calls whom.
//!
//! Each peer (an object or an address) has its own row, below its callers. A caller's arrows run down on the left, and
//! the rows next to those arrows are indented to make room. The picture therefore stays narrow, and no arrow crosses a
//! name. An arrow that closes a cycle runs up on the right.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use squall_application::{Connection, Peer};
use squall_objects::escape::visible;

use super::data::FindingReport;

// The dimensions of the picture, in pixels.
const ROW: usize = 36;
const BOX_HEIGHT: usize = 24;
const INDENT: usize = 38;
const CHARACTER: usize = 7;

/// The position of a peer's box.
#[derive(Debug, Clone, Copy)]
struct Place {
    left: usize,
    right: usize,
    top: usize,
}

/// Returns a finding's failing connections, and all connections upstream of them. For example, if `web` calls `api` and
/// `api` cannot reach `db`, both connections are returned.
pub fn around<'a>(finding: &FindingReport, all: &'a [Connection]) -> Vec<&'a Connection> {
    let is_subject = |peer: &Peer| match peer {
        Peer::Object(id) => finding.impact.workload.as_ref() == Some(id) || finding.object == id.to_string(),
        Peer::Address(_) => false,
    };
    let (mut found, mut rest): (Vec<_>, Vec<_>) =
        all.iter().partition(|it| it.failure.is_some() && (is_subject(&it.caller) || is_subject(&it.callee)));
    let mut next = 0;
    while let Some(affected) = found.get(next).copied() {
        found.extend(rest.extract_if(.., |it| it.callee == affected.caller));
        next += 1;
    }
    found
}

/// Returns the picture, with a description of the failures next to it.
pub fn call_graph(connections: &[&Connection]) -> Markup {
    let places = layout(connections);
    let right = places.values().map(|place| place.right).max().unwrap_or(0) + INDENT / 2;
    let (broken, working): (Vec<&Connection>, Vec<_>) = connections.iter().partition(|it| it.failure.is_some());
    let failures: BTreeSet<&String> = broken.iter().flat_map(|it| &it.failure).collect();
    html! {
        div.calls {
            div {
                svg style={ "width: " (right + 2) "px; height: " (places.len() * ROW) "px" } role="img" aria-label="who calls whom" {
                    @for it in working.iter().chain(&broken) { (arrow(it, places[&it.caller], places[&it.callee], right)) }
                    @for (peer, place) in &places {
                        g.peer.missing[matches!(peer, Peer::Address(_))] {
                            rect x=(place.left) y=(place.top) width=(place.right - place.left) height=(BOX_HEIGHT) rx="5" {}
                            text x=(place.left + CHARACTER) y=(place.top + 16) { (label(peer)) }
                        }
                    }
                }
            }
            ul.reasons {
                @for failure in failures { li.no { "✕ " (visible(failure)) } }
                li.meta { "An arrow points from a caller to what it calls." }
            }
        }
    }
}

fn arrow(connection: &Connection, from: Place, to: Place, margin: usize) -> Markup {
    let is_broken = connection.failure.is_some();
    // Shift the arrow of a failing call, so that it does not overlap the arrows of working calls.
    let offset = if is_broken { 7 } else { 0 };
    let y = to.top + BOX_HEIGHT / 2 + 2 - offset;
    let (line, head, cross) = if from.top < to.top {
        let line = format!("M{} {}V{}q0 8 8 8H{}", from.left + 8 + offset, from.top + BOX_HEIGHT, y - 8, to.left);
        (line, format!("M{} {y}l-6 -3.5v7z", to.left), to.left - 17)
    } else {
        let line = format!("M{} {}H{margin}V{y}H{}", from.right, from.top + BOX_HEIGHT / 2, to.right);
        (line, format!("M{} {y}l6 -3.5v7z", to.right), to.right + 9)
    };
    html! {
        g.call.broken[is_broken] {
            title { (label(&connection.caller)) " → " (label(&connection.callee)) }
            path d=(line) {}
            path.head d=(head) {}
            @if is_broken { path d={ "M" (cross) " " (y - 5) "l8 10m0 -10l-8 10" } {} }
        }
    }
}

fn label(peer: &Peer) -> String {
    visible(&match peer {
        Peer::Object(id) if id.is("Deployment") || id.is("StatefulSet") => id.name.clone(),
        Peer::Object(id) => id.to_string(),
        Peer::Address(address) => address.clone(),
    })
}

fn layout<'a>(connections: &[&'a Connection]) -> BTreeMap<&'a Peer, Place> {
    let mut callers: BTreeMap<&Peer, BTreeSet<&Peer>> = BTreeMap::new();
    for connection in connections {
        callers.entry(&connection.caller).or_default();
        callers.entry(&connection.callee).or_default().insert(&connection.caller);
    }
    let mut places: BTreeMap<&Peer, Place> = BTreeMap::new();
    loop {
        // Prefer a peer whose callers are all placed. Among those, take the peer whose caller was placed last.
        let next = callers.iter().min_by_key(|(_, callers)| {
            let nearest = callers.iter().filter_map(|caller| places.get(caller)).map(|place| place.top).max();
            (callers.iter().any(|caller| !places.contains_key(caller)), std::cmp::Reverse(nearest))
        });
        let Some(peer) = next.map(|(peer, _)| *peer) else { return places };
        let passing = callers.values().flatten().filter_map(|caller| places.get(caller));
        let left = passing.map(|place| place.left + INDENT).max().unwrap_or(1);
        let right = left + (label(peer).chars().count() + 2) * CHARACTER;
        places.insert(peer, Place { left, right, top: places.len() * ROW + 6 });
        callers.remove(peer);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_arrow_crosses_a_name_in_any_graph_of_four_peers() {
        let peer = |number: u32| Peer::Address(number.to_string());
        let pairs = (0..16).filter(|pair| pair / 4 != pair % 4);
        let all = Vec::from_iter(pairs.map(|pair| Connection {
            caller: peer(pair / 4),
            callee: peer(pair % 4),
            failure: None,
        }));
        for subset in 0..1 << all.len() {
            let graph =
                Vec::from_iter(all.iter().enumerate().filter(|(bit, _)| subset >> bit & 1 == 1).map(|(_, it)| it));
            let places = layout(&graph);
            for connection in &graph {
                let (from, to) = (places[&connection.caller], places[&connection.callee]);
                let mut passed = places.values().filter(|place| from.top < place.top && place.top <= to.top);
                assert!(passed.all(|place| place.left >= from.left + INDENT), "{graph:?}");
            }
        }
    }
}
