//! The objects of one response, with the indexes that a survey of a large cluster needs.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use squall_api::Object;
use squall_api::labels::Selector;
use squall_collections::Order;
use squall_network_policy::{Direction, PodView, Policy};

/// Objects of one kind. Each index holds positions in `objects`.
#[derive(Debug, Default)]
pub struct Listing {
    pub objects: Vec<Object>,
    /// The key is the UID of an owner. An event counts as a child of the object that it describes.
    by_parent: BTreeMap<String, Vec<usize>>,
    /// The key is the value of any label.
    by_label: OnceLock<BTreeMap<String, Vec<usize>>>,
    policies: OnceLock<Vec<(usize, Policy)>>,
}

impl Listing {
    pub fn new(objects: Vec<Object>) -> Self {
        let by_parent = index(&objects, |object| {
            let subject = if let Object::Event(event) = object { Some(&event.involved_object.uid) } else { None };
            object.meta().owner_references.iter().map(|owner| &owner.uid).chain(subject)
        });
        Self { objects, by_parent, ..Self::default() }
    }

    pub fn children<'a>(&'a self, uid: &str) -> impl Iterator<Item = &'a Object> + use<'a> {
        self.by_parent.get(uid).into_iter().flatten().filter_map(|position| self.objects.get(*position))
    }

    pub fn matching(&self, namespace: &str, selector: &Selector) -> impl Iterator<Item = &Object> {
        let by_label = self.by_label.get_or_init(|| index(&self.objects, |object| object.meta().labels.values()));
        let candidates = selector.indexable_requirements().filter_map(|(_, values)| match values {
            [value] => Some(by_label.get(value).map_or(&[][..], Vec::as_slice)),
            _ => None,
        });
        let positions =
            candidates.min_by_key(|it| it.len()).map_or_else(|| (0..self.objects.len()).collect(), Vec::from);
        let objects = positions.into_iter().filter_map(|position| self.objects.get(position));
        objects.filter(move |it| it.meta().namespace == namespace && selector.matches(&it.meta().labels))
    }

    /// Parses the objects as NetworkPolicies. Those for a whole namespace come last, because they are the worst place for a fix.
    pub fn policies(&self) -> impl Iterator<Item = (&Object, &Policy)> {
        let policies = self.policies.get_or_init(|| {
            let parse = |object: &Object| Policy::from_json(&object.to_json(), &object.meta().namespace);
            let mut policies = Vec::from_iter(self.objects.iter().map(parse).enumerate());
            policies.order_by_key(|(_, policy)| {
                let unlabeled = PodView { namespace: policy.namespace.clone(), ..PodView::default() };
                [Direction::Ingress, Direction::Egress]
                    .into_iter()
                    .any(|direction| policy.isolates(&unlabeled, direction))
            });
            policies
        });
        policies.iter().filter_map(|(position, policy)| Some((self.objects.get(*position)?, policy)))
    }
}

fn index<'a, I: Iterator<Item = &'a String>>(
    objects: &'a [Object],
    keys: impl Fn(&'a Object) -> I,
) -> BTreeMap<String, Vec<usize>> {
    let mut index: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for (position, object) in objects.iter().enumerate() {
        for key in keys(object) {
            let positions = index.entry(key.clone()).or_default();
            if positions.last() != Some(&position) {
                positions.push(position);
            }
        }
    }
    index
}
