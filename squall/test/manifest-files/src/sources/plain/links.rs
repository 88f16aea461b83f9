//! Finds the units (usually directories of manifests) that belong together. Two units belong together when an object in
//! one refers to an object in the other.

use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap};
use std::path::Path;

use serde_json::Value;
use squall_api::Kind;
use squall_collections::Order;

use super::unit::Unit;
use crate::sources::references::{self, Reference};
use crate::target::Document;

/// Limits the search for a referenced object, which many units may define.
///
/// Only this many definitions are examined on each side of the referring unit. They are in nearby directories, because
/// units are sorted by path. The limit keeps the search linear.
const WINDOW: usize = 64;
/// The kinds that many independent apps use.
const SHARED_KINDS: [&str; 5] =
    ["CustomResourceDefinition", "Namespace", "PriorityClass", "RuntimeClass", "StorageClass"];
/// The kinds that apply to everything in their namespace.
const NAMESPACE_WIDE_KINDS: [&str; 3] = ["Namespace", "ResourceQuota", "LimitRange"];

/// A reason to test one unit with another. Links are ordered from the nearest to the farthest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Link {
    distance: Distance,
    /// The index of the unit that needs an object.
    pub consumer: usize,
    /// The index of the unit that provides the needed object.
    pub provider: usize,
    /// Whether the needed object is one that many apps share, such as a Namespace. Units are not merged into one app
    /// just because they all need such an object.
    pub is_shared: bool,
}

/// How far apart two directories are.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Distance {
    common_prefix: Reverse<usize>,
    /// `services/prod` is nearer to `deployments/prod` than `services/dev` is.
    common_suffix: Reverse<usize>,
}

#[derive(Clone, Copy)]
struct Definition<'a> {
    unit: usize,
    document: &'a Document,
}

#[derive(PartialEq, Eq, Hash)]
enum Key<'a> {
    Object { kind: &'a str, name: &'a str },
    PodLabel { key: &'a str, value: &'a str },
    CustomKind { group: &'a str, kind: &'a str },
    Quota { namespace: &'a str },
}

struct Linker<'a> {
    units: &'a [Unit],
    /// The definitions, in the order of the units.
    index: HashMap<Key<'a>, Vec<Definition<'a>>>,
    links: BTreeSet<Link>,
}

/// Returns the links between units. `units` must be sorted by path.
pub fn find(units: &[Unit]) -> BTreeSet<Link> {
    let mut linker = Linker { units, index: HashMap::new(), links: BTreeSet::new() };
    if units.len() < 2 {
        return linker.links;
    }
    let definitions = || {
        let all = units.iter().enumerate();
        all.flat_map(|(unit, content)| content.documents().map(move |document| Definition { unit, document }))
    };
    for definition in definitions() {
        for key in keys(definition.document) {
            linker.index.entry(key).or_default().push(definition);
        }
    }
    for definition in definitions() {
        linker.link_references(definition);
        linker.link_selector(definition);
    }
    linker.link_parents();
    linker.link_kind_directories();
    linker.links
}

fn keys(document: &Document) -> Vec<Key<'_>> {
    let mut keys = vec![Key::Object { kind: document.kind(), name: document.name() }];
    keys.extend(references::pod_labels(document).into_iter().flatten().map(|(key, value)| label(key, value)));
    match document.kind() {
        "CustomResourceDefinition" => {
            keys.push(Key::CustomKind { group: document.text("/spec/group"), kind: document.text("/spec/names/kind") });
        }
        "ResourceQuota" | "LimitRange" => keys.push(Key::Quota { namespace: document.namespace_or("") }),
        _ => {}
    }
    keys
}

fn label<'a>(key: &'a str, value: &'a Value) -> Key<'a> {
    Key::PodLabel { key, value: value.as_str().unwrap_or_default() }
}

/// Returns whether an object may be in `namespace`. An object without a namespace may be applied to any namespace.
fn may_be_in(document: &Document, namespace: &str) -> bool {
    namespace.is_empty() || document.namespace_or(namespace) == namespace
}

impl<'a> Linker<'a> {
    fn link_references(&mut self, Definition { unit, document }: Definition<'a>) {
        for Reference { kind, namespace, name } in references::references(document) {
            let nearest = self.nearest(unit, &Key::Object { kind, name }, |other| may_be_in(other, namespace));
            if SHARED_KINDS.contains(&kind) {
                self.share(unit, &nearest);
            } else if self.units[unit].has_workloads {
                self.join(unit, nearest.first().copied());
            } else {
                // A unit without workloads holds an autoscaler or an Ingress, for example. Link it to all of the
                // nearest units that define the referenced object.
                self.serve(unit, &nearest);
            }
        }
        let mut shared = vec![Key::CustomKind { group: document.group(), kind: document.kind() }];
        let namespace = document.namespace_or("");
        if !namespace.is_empty() {
            shared.extend([Key::Object { kind: "Namespace", name: namespace }, Key::Quota { namespace }]);
        }
        for key in shared {
            self.share(unit, &self.nearest(unit, &key, |_| true));
        }
    }

    fn link_selector(&mut self, Definition { unit, document }: Definition<'a>) {
        let Some(selector) = references::selector(document) else { return };
        let keys = selector.iter().map(|(key, value)| label(key, value));
        let Some(rarest) = keys.min_by_key(|key| self.index.get(key).map_or(0, Vec::len)) else { return };
        let is_selected = |workload: &Document| {
            let labels = references::pod_labels(workload);
            may_be_in(workload, document.namespace_or(""))
                && labels.is_some_and(|labels| selector.iter().all(|(key, value)| labels.get(key) == Some(value)))
        };
        self.serve(unit, &self.nearest(unit, &rarest, is_selected));
    }

    /// Links each unit to the parent directories that define its Namespace, ResourceQuota or LimitRange.
    fn link_parents(&mut self) {
        let mut parents: HashMap<&Path, Vec<Definition<'a>>> = HashMap::new();
        for (unit, content) in self.units.iter().enumerate().filter(|(_, unit)| !unit.is_named) {
            let wide = content.documents().filter(|document| NAMESPACE_WIDE_KINDS.contains(&document.kind()));
            parents.entry(&content.path).or_default().extend(wide.map(|document| Definition { unit, document }));
        }
        for (unit, content) in self.units.iter().enumerate().filter(|(_, unit)| !unit.is_alternative) {
            let mut namespaces: BTreeSet<&str> = content.documents().map(|it| it.namespace_or("")).collect();
            // If some objects have a namespace, the objects without one are usually cluster-scoped, so ignore them.
            if namespaces.len() > 1 {
                namespaces.remove("");
            }
            let applies = |parent: &&Definition<'_>| {
                let document = parent.document;
                let namespace =
                    if document.kind() == "Namespace" { document.name() } else { document.namespace_or("") };
                // If the parent directory has workloads of its own, its namespace may be meant only for them. Then link
                // a unit only if its namespace matches exactly.
                let is_open = namespace.is_empty() || namespaces.contains("");
                namespaces.contains(namespace) || is_open && !self.units[parent.unit].has_workloads
            };
            let above = content.path.ancestors().skip(1).filter_map(|directory| parents.get(directory));
            let applying: Vec<_> = above.filter_map(|directory| directory.iter().take(WINDOW).find(applies)).collect();
            for parent in applying {
                self.join(unit, Some(parent.unit));
            }
        }
    }

    /// Links sibling directories such as `deployments` and `services`, which are named after the kind of their objects.
    fn link_kind_directories(&mut self) {
        let mut first_sibling: HashMap<Option<&Path>, usize> = HashMap::new();
        for (unit, content) in self.units.iter().enumerate() {
            let name = content.path.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
            let Some(kind) = Kind::from_user_name(&name) else { continue };
            if content.documents().all(|document| document.kind() == kind.info().kind) {
                let first = *first_sibling.entry(content.path.parent()).or_insert(unit);
                self.join(unit, Some(first));
            }
        }
    }

    /// Returns the nearest units that define an object with `key` that passes `matches`. Returns no units if `unit`
    /// defines such an object itself.
    fn nearest(&self, unit: usize, key: &Key<'a>, matches: impl Fn(&Document) -> bool) -> Vec<usize> {
        let all = self.index.get(key).map_or(&[][..], Vec::as_slice);
        let position = all.partition_point(|definition| definition.unit < unit);
        let (before, after) = all.split_at(position);
        let mut own = after.iter().take_while(|definition| definition.unit == unit).take(WINDOW);
        if own.any(|definition| matches(definition.document)) {
            return Vec::new();
        }
        let window = before[position.saturating_sub(WINDOW)..].iter().chain(after.iter().take(WINDOW));
        let mut units: Vec<usize> = window.filter(|it| matches(it.document)).map(|it| it.unit).collect();
        units.dedup();
        let min_distance = units.iter().map(|other| self.distance(unit, *other)).min();
        units.retain(|other| Some(self.distance(unit, *other)) == min_distance);
        // Among equally near units, prefer one without workloads. The objects of such a unit are more likely meant for
        // other units.
        units.order_by_key(|other| (self.units[*other].has_workloads, self.units[*other].path.iter().count()));
        units
    }

    fn distance(&self, left: usize, right: usize) -> Distance {
        let left = &self.units[left].path;
        let right = &self.units[right].path;
        Distance {
            common_prefix: Reverse(left.iter().zip(right).take_while(|(a, b)| a == b).count()),
            common_suffix: Reverse(left.iter().rev().zip(right.iter().rev()).take_while(|(a, b)| a == b).count()),
        }
    }

    fn link(&self, consumer: usize, provider: usize) -> Link {
        Link { distance: self.distance(consumer, provider), consumer, provider, is_shared: false }
    }

    fn join(&mut self, consumer: usize, provider: Option<usize>) {
        if let Some(provider) = provider.filter(|provider| *provider != consumer) {
            self.links.insert(self.link(consumer, provider));
        }
    }

    fn serve(&mut self, provider: usize, users: &[usize]) {
        let count = if self.units[provider].has_workloads { 1 } else { users.len() };
        users.iter().take(count).for_each(|user| self.join(*user, Some(provider)));
    }

    fn share(&mut self, consumer: usize, providers: &[usize]) {
        if let Some(&provider) = providers.first() {
            self.links.insert(Link { is_shared: true, ..self.link(consumer, provider) });
        }
    }
}
