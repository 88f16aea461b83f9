//! The objects that were read from a cluster.
//!
//! A lookup never waits for the cluster. If the snapshot has no answer, it returns `None` and records the query. The
//! `reader` module then sends the recorded queries, and runs the diagnosis again. In this way, a diagnosis reads only
//! the objects that it needs.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use jiff::Timestamp;
use squall_api::core::v1::{Event, Node, Pod, Service};
use squall_api::kinds::{OneKind, last_seen};
use squall_api::labels::Selector;
use squall_api::metav1::v1::ObjectMeta;
use squall_api::{Kind, Object};
use squall_collections::Order;
use squall_network_policy::Policy;

use crate::listing::Listing;
use crate::log::Log;
use crate::masking::{ContainerOutput, Quoter, names_of};
use crate::query::Query;
use crate::remedy::Target;
use crate::walk::Walk;

/// With more objects of one kind and namespace than this, one list is cheaper than a request for each.
const MAX_SINGLE_READS: usize = 16;

/// The start of the UID of a pod that exists only in [`Changes`].
pub(crate) const ASSUMED_UID: &str = "assumed-";

/// The responses to the reads of a diagnosis.
#[derive(Debug, Default)]
pub struct Snapshot {
    /// The time that the ages of objects are measured against.
    pub(crate) now: Timestamp,
    /// The object that the user asked about.
    named: Option<Target>,
    responses: BTreeMap<Query, Arc<Response>>,
    /// Whether the objects show an assumed state instead of the cluster's. See [`Self::assuming`].
    pub(crate) is_hypothetical: bool,
    unanswered: Mutex<BTreeSet<Query>>,
    walk: Mutex<Walk>,
    /// Whether a read that keeps failing is only named. Otherwise it is an error, which the caller can retry.
    pub(crate) accepts_gaps: bool,
    pub(crate) container_output: ContainerOutput,
    /// The names in `responses`. They are collected when a quotation first needs them.
    names: OnceLock<Arc<BTreeSet<String>>>,
}

/// The objects that differ from those in the cluster. `None` stands for a deleted object.
pub(crate) type Changes = BTreeMap<Target, Option<Object>>;

/// Something that could not be read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unread {
    /// What was requested, like `nodes`.
    pub what: String,
    /// The error.
    pub reason: String,
}

/// The response to a [`Query`].
#[derive(Debug)]
pub(crate) enum Response {
    Objects(Listing),
    Log(Log),
    CustomKinds(Vec<ServedKind>),
    Failed(Unread),
    /// The query was not sent, because the response would contain the values of Secrets, or because logs are turned
    /// off.
    Withheld,
}

/// A custom kind that the cluster serves.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ServedKind {
    pub kind: Kind,
    /// Whether the kind has a status subresource. If so, a controller probably writes the status of its objects.
    pub has_status: bool,
}

impl Snapshot {
    /// Returns the objects that were read, without duplicates. Secrets are never included.
    pub fn objects(&self) -> impl Iterator<Item = &Object> {
        let mut seen = BTreeSet::new();
        let all =
            self.responses.values().filter_map(|response| response.listing()).flat_map(|listing| &listing.objects);
        all.filter(move |object| object.kind() != Kind::Secret && seen.insert(Target::from(*object)))
    }

    pub(crate) fn at(now: Timestamp) -> Self {
        Self { now, ..Self::default() }
    }

    /// Returns a snapshot that contains one object.
    pub(crate) fn of(object: &Object, now: Timestamp) -> Self {
        let mut snapshot = Self { named: Some(object.into()), ..Self::at(now) };
        snapshot.insert(Query::Get(object.into()), Response::objects(vec![object.clone()]));
        snapshot
    }

    pub(crate) fn accepting_gaps(self) -> Self {
        Self { accepts_gaps: true, ..self }
    }

    pub(crate) fn insert(&mut self, query: Query, response: Response) {
        self.responses.insert(query, Arc::new(response));
        self.names.take();
    }

    /// Returns the quoter for the output of `pod`, or of a pod that no longer exists.
    pub(crate) fn quoter<'a>(&self, pod: impl Into<Option<&'a Pod>>) -> Quoter {
        let objects = self.responses.values().filter_map(|response| response.listing()).flat_map(|it| &it.objects);
        let names = self.names.get_or_init(|| Arc::new(names_of(objects))).clone();
        pod.into().map(Quoter::of).unwrap_or_default().knowing(names).showing(self.container_output)
    }

    /// Returns a snapshot with the same responses, for another analysis.
    pub(crate) fn reuse(&self) -> Self {
        let (named, responses) = (self.named.clone(), self.responses.clone());
        let (accepts_gaps, container_output) = (self.accepts_gaps, self.container_output);
        Self { named, responses, accepts_gaps, container_output, ..Self::at(self.now) }
    }

    /// Runs `analyze` on the cluster as it would be after `changes`. That cluster has no logs. The reads that the
    /// analysis lacks are recorded in `self`.
    pub(crate) fn assuming<T>(&self, changes: &Changes, analyze: impl FnOnce(&Self) -> T) -> T {
        let mut assumed = Self { is_hypothetical: true, ..self.reuse() };
        for (query, response) in &mut assumed.responses {
            let Some(Listing { objects, .. }) = response.listing() else { continue };
            let is_changed = |object: &Object| changes.contains_key(&object.into());
            let added: Vec<&Object> = changes.values().flatten().filter(|object| query.selects(object)).collect();
            if !added.is_empty() || objects.iter().any(is_changed) {
                let kept = objects.iter().filter(|object| !is_changed(object));
                *response = Arc::new(Response::objects(kept.chain(added).cloned().collect()));
            }
        }
        let result = analyze(&assumed);
        self.unanswered().append(&mut assumed.unanswered());
        result
    }

    /// Records that the diagnosis rests on these objects.
    pub(crate) fn note_examined(&self, targets: impl IntoIterator<Item = Target>) {
        if !self.is_survey() {
            self.walk().examined.extend(targets);
        }
    }

    /// Returns the pods whose logs were read.
    pub(crate) fn pods_with_logs(&self) -> BTreeSet<&Target> {
        let pods = self.responses.iter().filter_map(|(query, response)| match (query, &**response) {
            (Query::Log { pod, .. }, Response::Log(_)) => Some(pod),
            _ => None,
        });
        pods.collect()
    }

    /// Returns the queries that were looked up, but have no response yet.
    pub(crate) fn unanswered(&self) -> MutexGuard<'_, BTreeSet<Query>> {
        self.unanswered.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns whether every lookup and every wait so far has its answer. Expensive fallbacks run only then.
    pub(crate) fn is_settled(&self) -> bool {
        self.unanswered().is_empty() && self.walk().open.is_empty()
    }

    pub(crate) fn walk(&self) -> MutexGuard<'_, Walk> {
        self.walk.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn unread(&self) -> Vec<Unread> {
        let mut by_subject = BTreeMap::new();
        for response in self.responses.values() {
            if let Response::Failed(unread) = &**response {
                by_subject.entry(&unread.what).or_insert(unread);
            }
        }
        let mut unread: Vec<Unread> = by_subject.into_values().cloned().collect();
        for (what, limit) in &self.walk().omissions {
            unread
                .push(Unread { what: format!("all {what}"), reason: format!("only the first {limit} were examined") });
        }
        unread
    }

    /// Yields at most `limit` items. If the caller asks for more and there are more, [`Self::unread`] names `what`.
    pub(crate) fn at_most<I: IntoIterator>(
        &self,
        limit: usize,
        what: &'static str,
        items: I,
    ) -> impl Iterator<Item = I::Item> {
        items.into_iter().enumerate().map_while(move |(index, item)| {
            if index == limit && self.is_settled() {
                self.walk().omissions.insert(what, limit);
            }
            (index < limit).then_some(item)
        })
    }

    /// Returns the `targets` that exist. Many objects of one kind and namespace are read with one list.
    pub(crate) fn existing(&self, targets: &[Target]) -> Vec<&Object> {
        let mut counts: BTreeMap<(Kind, &str), usize> = BTreeMap::new();
        for target in targets {
            *counts.entry((target.kind, &target.namespace)).or_default() += 1;
        }
        counts.retain(|(kind, namespace), count| {
            let is_listed = *count > MAX_SINGLE_READS && (namespace.is_empty() || !is_unsafe(namespace));
            !is_listed || self.list(*kind, namespace).is_some() || self.require_list(*kind, namespace).is_err()
        });
        let readable = targets.iter().filter(|target| counts.contains_key(&(target.kind, target.namespace.as_str())));
        readable.filter_map(|target| self.find(target)?).collect()
    }

    /// Returns the error if the request for a whole collection failed.
    pub(crate) fn require_list(&self, kind: Kind, namespace: &str) -> Result<(), &Unread> {
        let response = self.responses.get(&Query::list(kind, namespace, "", "")).map(Arc::as_ref);
        if let Some(Response::Failed(unread)) = response { Err(unread) } else { Ok(()) }
    }

    /// Looks up one object. `Some(None)` means that the object is known not to exist.
    pub(crate) fn find(&self, target: &Target) -> Option<Option<&Object>> {
        if is_unsafe(&target.name) || (target.kind.info().is_namespaced() && is_unsafe(&target.namespace)) {
            return None;
        }
        let listing = self.listing(target.kind, &target.namespace, Query::Get(target.clone()))?;
        let is_target = |meta: &ObjectMeta| meta.name == target.name && meta.namespace == target.namespace;
        Some(listing.objects.iter().find(|object| is_target(object.meta())))
    }

    /// Looks for an object in all earlier responses. If none has it and its kind is built in, falls back to
    /// [`Self::find`], which queries the cluster.
    pub(crate) fn known(&self, target: &Target) -> Option<&Object> {
        let listings =
            self.responses.values().filter_map(|response| response.listing()).map(|listing| &listing.objects);
        let mut all = listings.filter(|objects| objects.first().is_some_and(|it| it.kind() == target.kind)).flatten();
        all.find(|it| it.meta().name == target.name && it.meta().namespace == target.namespace)
            .or_else(|| (!target.kind.is_custom()).then(|| self.find(target))??)
    }

    /// Returns whether the user named no object. A survey skips the reads that it would need for each healthy pod.
    pub(crate) const fn is_survey(&self) -> bool {
        self.named.is_none()
    }

    pub(crate) fn is_named(&self, object: &Object) -> bool {
        self.named == Some(object.into())
    }

    /// Returns the objects with these labels in all namespaces. If the user may not read all namespaces, searches only
    /// `namespace`.
    pub(crate) fn labeled(&self, kind: Kind, namespace: &str, labels: &str) -> &[Object] {
        match self.lookup(Query::list(kind, "", labels, "")) {
            Some(Response::Objects(listing)) => &listing.objects,
            Some(_) if kind.info().is_namespaced() => self.selected(kind, namespace, labels, "").unwrap_or_default(),
            _ => &[],
        }
    }

    /// Returns an object if it exists and could be read.
    pub(crate) fn get(&self, kind: Kind, namespace: &str, name: &str) -> Option<&Object> {
        self.find(&Target::new(kind, namespace, name)).flatten()
    }

    /// Returns the objects of a kind in a namespace, or in all namespaces if `namespace` is empty.
    pub(crate) fn list(&self, kind: Kind, namespace: &str) -> Option<Vec<&Object>> {
        let objects = &self.listing(kind, namespace, Query::list(kind, namespace, "", ""))?.objects;
        Some(objects.iter().filter(|object| namespace.is_empty() || object.meta().namespace == namespace).collect())
    }

    /// Like [`Self::list`], but takes the [name of a kind](Self::kind). Returns nothing if the kind is unknown or
    /// cannot be read.
    pub(crate) fn all(&self, kind: &str, namespace: &str) -> Vec<&Object> {
        let list = |kind: Kind| self.list(kind, if kind.info().is_namespaced() { namespace } else { "" });
        self.kind(kind).and_then(list).unwrap_or_default()
    }

    /// Looks up a kind by a name like `jobs`, `Job` or `Certificate.cert-manager.io`.
    pub(crate) fn kind(&self, name: &str) -> Option<Kind> {
        Kind::from_user_name(name).or_else(|| {
            let (name, group) = name.split_once('.').unwrap_or((name, ""));
            self.custom_kinds().iter().map(|served| served.kind).find(|kind| {
                let info = kind.info();
                (name == info.plural || name.eq_ignore_ascii_case(info.kind)) && ["", info.group].contains(&group)
            })
        })
    }

    /// Returns the objects that match a label selector and a field selector.
    pub(crate) fn selected(&self, kind: Kind, namespace: &str, labels: &str, fields: &str) -> Option<&[Object]> {
        Some(&self.lookup(Query::list(kind, namespace, labels, fields))?.listing()?.objects)
    }

    /// Returns the objects that `owner` owns. The label selector only narrows the request.
    pub(crate) fn owned(&self, kind: Kind, owner: &ObjectMeta, labels: &str) -> Option<Vec<&Object>> {
        let listing = self.listing(kind, &owner.namespace, Query::list(kind, &owner.namespace, labels, ""))?;
        Some(listing.children(&owner.uid).collect())
    }

    /// Returns the pods that match a label selector and a field selector.
    pub(crate) fn pods(&self, namespace: &str, labels: &str, fields: &str) -> Option<Vec<&Pod>> {
        Some(self.selected(Kind::Pod, namespace, labels, fields)?.iter().filter_map(as_pod).collect())
    }

    /// Returns the objects that match a selector. Sends no request if the whole namespace has been read.
    pub(crate) fn matching(&self, kind: Kind, namespace: &str, selector: &Selector) -> Option<Vec<&Object>> {
        let listing = self.listing(kind, namespace, Query::list(kind, namespace, &selector.to_string(), ""))?;
        Some(listing.matching(namespace, selector).collect())
    }

    pub(crate) fn pods_matching(&self, namespace: &str, selector: &Selector) -> Option<Vec<&Pod>> {
        Some(self.matching(Kind::Pod, namespace, selector)?.into_iter().filter_map(as_pod).collect())
    }

    /// Returns the NetworkPolicies of a namespace, both as objects and parsed.
    pub(crate) fn policies(&self, namespace: &str) -> impl Iterator<Item = (&Object, &Policy)> {
        let kind = Kind::from_user_name("networkpolicies");
        let listing = kind.and_then(|kind| self.listing(kind, namespace, Query::list(kind, namespace, "", "")));
        let all = listing.into_iter().flat_map(Listing::policies);
        all.filter(move |(_, policy)| policy.namespace == namespace)
            .inspect(|(object, _)| self.note_examined([Target::from(*object)]))
    }

    pub(crate) fn pods_on(&self, node: &str) -> Option<Vec<&Pod>> {
        self.pods("", "", &format!("spec.nodeName={node}"))
    }

    pub(crate) fn nodes(&self) -> Option<Vec<&Node>> {
        Some(self.list(Kind::Node, "")?.into_iter().filter_map(as_node).collect())
    }

    pub(crate) fn node(&self, name: &str) -> Option<&Node> {
        self.get(Kind::Node, "", name).and_then(as_node)
    }

    /// Returns the events of an object, newest first.
    pub(crate) fn events(&self, object: &ObjectMeta) -> Vec<&Event> {
        let query = Query::list(Kind::Event, &object.namespace, "", &format!("involvedObject.uid={}", object.uid));
        let listing = self.listing(Kind::Event, &object.namespace, query);
        let mut events: Vec<&Event> =
            listing.into_iter().flat_map(|listing| listing.children(&object.uid)).filter_map(as_event).collect();
        events.order_by_key(|event| event_time(event));
        events.reverse();
        events
    }

    /// Returns an object's newest event that has one of these reasons.
    pub(crate) fn last_event(&self, object: &ObjectMeta, reasons: &[&str]) -> Option<&Event> {
        self.events(object).into_iter().find(|event| reasons.contains(&event.reason.as_str()))
    }

    pub(crate) fn custom_kinds(&self) -> &[ServedKind] {
        if let Some(Response::CustomKinds(kinds)) = self.lookup(Query::CustomKinds) { kinds } else { &[] }
    }

    /// Returns how many seconds ago a time was.
    pub(crate) fn seconds_since(&self, time: Timestamp) -> i64 {
        self.now.duration_since(time).as_secs()
    }

    /// Returns how many seconds ago an object was created.
    pub(crate) fn age(&self, object: &Object) -> i64 {
        self.seconds_since(object.meta().creation_timestamp.timestamp())
    }

    pub(crate) fn lookup(&self, query: Query) -> Option<&Response> {
        if self.is_hypothetical && matches!(query, Query::Log { .. }) {
            return None;
        }
        let response = self.responses.get(&query).map(Arc::as_ref);
        // A step with an open wait is repeated, and may then not need this query.
        if response.is_none() && self.walk().open.is_empty() {
            self.unanswered().insert(query);
        }
        response
    }

    /// Returns the whole collection if it was already read, or else the response to `query`.
    fn listing(&self, kind: Kind, namespace: &str, query: Query) -> Option<&Listing> {
        let whole = |namespace| self.responses.get(&Query::list(kind, namespace, "", ""))?.listing();
        whole(namespace).or_else(|| whole("")).or_else(|| self.lookup(query)?.listing())
    }
}

impl Response {
    pub fn objects(objects: Vec<Object>) -> Self {
        Self::Objects(Listing::new(objects))
    }

    fn listing(&self) -> Option<&Listing> {
        if let Self::Objects(listing) = self { Some(listing) } else { None }
    }
}

impl Display for Unread {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.what, self.reason)
    }
}

/// Returns when an event last occurred. kube-scheduler sets `eventTime` and `series` instead of `lastTimestamp`.
pub(crate) fn event_time(event: &Event) -> Timestamp {
    last_seen(event).timestamp()
}

/// Converts an object to its Rust type. Returns `None` for an object of another kind.
pub(crate) fn typed<K: OneKind + TryFrom<Object>>(object: &Object) -> Option<K> {
    (object.kind() == K::kind()).then(|| K::try_from(object.clone()).ok()).flatten()
}

pub(crate) fn as_pod(object: &Object) -> Option<&Pod> {
    if let Object::Pod(pod) = object { Some(pod) } else { None }
}

pub(crate) fn as_service(object: &Object) -> Option<&Service> {
    if let Object::Service(service) = object { Some(service) } else { None }
}

fn as_node(object: &Object) -> Option<&Node> {
    if let Object::Node(node) = object { Some(node) } else { None }
}

pub(crate) fn as_event(object: &Object) -> Option<&Event> {
    if let Object::Event(event) = object { Some(event) } else { None }
}

/// Returns whether a name would change the path of a request. Some names are parsed from messages.
fn is_unsafe(name: &str) -> bool {
    matches!(name, "" | "." | "..") || name.contains(['/', '%', '?', '#', ' '])
}
