//! Gets and lists.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use prost_types::Any;
use squall_api::error::Reason;
use squall_api::field_selector::FieldSelector;
use squall_api::labels::Selector;
use squall_api::timing::later;
use squall_api::{Error, Object};
use squall_server::faults::mutants::Mutant;
use tokio::time::Instant;

use super::contact::READ_LIMIT;
use super::freshness::{Freshness, VersionOptions};
use super::page::Continuation;
use super::{REVISION_TIMEOUT, Registry, decode_stored, stored_to_any};
use crate::front::fairness::acquire_turn;
use crate::journal::Journal;
use crate::request::{ResourceRef, ServedKind, Subresource};
use crate::store::{Entry, Revision, State, Term};
use crate::{keys, scan};

/// The number of objects that a list scans before it yields.
const ENTRIES_PER_TURN: usize = 1_000;

/// The objects of a collection that a request selects.
#[derive(Debug, Clone)]
pub struct Selection {
    /// Kind of the selected objects.
    pub served: ServedKind,
    /// The name of the collection, such as `deployments.apps`.
    collection: String,
    /// The common key prefix of the collection.
    pub prefix: String,
    labels: Selector,
    fields: FieldSelector,
    /// Key of the only object that can match.
    only_key: Option<String>,
}

impl Selection {
    /// Parses the selectors of a request.
    pub fn parse(resource: &ResourceRef, labels: &str, fields: &str) -> Result<Self, Error> {
        let kind = resource.kind;
        let mut fields = FieldSelector::parse(fields).map_err(Error::bad_request)?;
        if !resource.name.is_empty() {
            fields.require("metadata.name", &resource.name);
        }
        let mut sample = Object::decode(kind, &[])?;
        sample.attach_version(resource.version.as_ref());
        if let Some(field) = fields.unsupported(&sample) {
            return Err(Error::bad_request(format!("field label not supported: {field}")));
        }
        let name = fields.equalities().find(|(field, _)| *field == "metadata.name").map(|(_, name)| name);
        let is_single_scope = !kind.info().is_namespaced() || !resource.namespace.is_empty();
        let only_key = name.filter(|_| is_single_scope).map(|name| keys::object(kind, &resource.namespace, name));
        Ok(Self {
            served: resource.served(),
            collection: kind.info().plural_group(),
            only_key,
            prefix: keys::collection(kind, &resource.namespace),
            labels: Selector::parse(labels).map_err(Error::bad_request)?,
            fields,
        })
    }

    /// Whether every object of the collection matches, so that none needs to be decoded.
    #[must_use]
    pub fn is_everything(&self) -> bool {
        self.labels.is_everything() && self.fields.is_everything()
    }

    /// Whether a stored object matches.
    pub fn matches(&self, value: &[u8]) -> Result<bool, Error> {
        if self.is_everything() {
            return Ok(true);
        }
        if !self.labels.is_everything() && !self.labels.matches(&scan::labels(value)?) {
            return Ok(false);
        }
        for name in self.fields.fields() {
            let Some(field) = scan::find(self.served.kind, name) else {
                return Ok(self.fields.matches(&super::decode(&self.served, value, 0)?));
            };
            if !self.fields.holds(name, field.read(value)?) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Whether a stored object has to be converted before its fields can be compared.
    fn needs_conversion(&self, value: &[u8]) -> bool {
        let needs_decoding = |name: &str| scan::find(self.served.kind, name).is_none();
        self.served.version.as_ref().is_some_and(|version| version.webhook().is_some())
            && self.fields.fields().any(needs_decoding)
            && scan::version(value).is_ok_and(|version| version != self.served.kind.info().version)
    }

    /// Returns the entries that may match, in key order. Uses the index to skip entries where possible.
    pub fn candidates<'a>(
        &'a self,
        state: &'a State,
        start: &'a str,
    ) -> Box<dyn Iterator<Item = (&'a str, &'a Entry)> + Send + 'a> {
        match &self.only_key {
            Some(key) if key.as_str() >= start => {
                Box::new(state.range(key).take(1).filter(move |found| found.0 == key))
            }
            Some(_) => Box::new(std::iter::empty()),
            None => state.candidates(&self.prefix, start, &self.terms()),
        }
    }

    /// Returns the groups of terms to look up in the store's index. A term is one label or field value. Every matching
    /// object has at least one term of each group. For example, `app in (a,b)` gives the group `app=a`, `app=b`.
    fn terms(&self) -> Vec<Vec<Term>> {
        let of_label = |(key, values): (&str, &[String])| {
            values.iter().map(|value| Term::label(&self.collection, key, value)).collect()
        };
        let labels = self.labels.indexable_requirements().map(of_label);
        let indexed = |name: &str| scan::find(self.served.kind, name).is_some_and(|field| field.indexed);
        let fields = self.fields.equalities().filter(|(name, _)| indexed(name));
        labels.chain(fields.map(|(name, value)| vec![Term::field(&self.collection, name, value)])).collect()
    }
}

/// The options of a list besides its selectors.
#[derive(Debug, Clone, Copy, Default)]
pub struct ListOptions<'a> {
    /// Resource versions and the token of the previous page.
    pub versions: VersionOptions<'a>,
    /// Maximum number of objects; 0 means no limit.
    pub limit: usize,
    /// The list is truncated when its objects exceed this size.
    pub max_bytes: usize,
    /// Whether revisions that the store has compacted may be read from the journal, the on-disk record of all changes.
    pub allow_journal_history: bool,
}

/// The selected objects of a collection, as they are stored.
#[derive(Debug)]
pub struct Listing {
    /// The kind of the objects, with the schema used to read them.
    pub served: ServedKind,
    /// Revision of the state that was read.
    pub revision: Revision,
    /// Selected objects in key order.
    pub entries: Vec<Entry>,
    /// Start of the next page, if there is one.
    pub next: Option<Continuation>,
    /// Number of objects after these, if known.
    pub remaining: Option<usize>,
}

impl Registry {
    /// Returns a state that is fresh enough.
    pub async fn state(&self, freshness: Freshness) -> Result<Arc<State>, Error> {
        match freshness {
            Freshness::Any if self.is_caught_up() => Ok(self.member().view().state()),
            // Boxed so that this future does not enlarge the future of every request.
            freshness => Box::pin(self.fresh_state(freshness)).await,
        }
    }

    /// Waits until this apiserver has applied every write that was acknowledged before it started. Until then, its state
    /// is its last snapshot or empty, and so may be older than a state that it has already served.
    pub async fn catch_up(&self) -> Result<(), Error> {
        self.state(Freshness::Any).await.map(drop)
    }

    pub(super) fn is_caught_up(&self) -> bool {
        self.inner.is_caught_up.load(Ordering::Acquire)
    }

    async fn fresh_state(&self, freshness: Freshness) -> Result<Arc<State>, Error> {
        let needs_quorum = match freshness {
            Freshness::MostRecent => true,
            Freshness::Any | Freshness::NotOlderThan(_) => !self.is_caught_up(),
            Freshness::Exact(_) => false,
        };
        if needs_quorum && !Mutant::LocalReads.is_on() {
            self.with_quorum(READ_LIMIT, |deadline| self.member().read_barrier(deadline)).await?;
            self.inner.is_caught_up.store(true, Ordering::Release);
        }
        match freshness {
            Freshness::MostRecent | Freshness::Any => {}
            Freshness::NotOlderThan(revision) => self.wait_for_revision(revision).await?,
            Freshness::Exact(revision) => {
                self.wait_for_revision(revision).await?;
                return self.member().view().state_at(revision).map_err(|_| Error::expired_list());
            }
        }
        Ok(self.member().view().state())
    }

    async fn listed_state(&self, freshness: Freshness, options: &ListOptions<'_>) -> Result<Arc<State>, Error> {
        let (Freshness::Exact(revision), Some(journal), true) =
            (freshness, self.journal(), options.allow_journal_history)
        else {
            return self.state(freshness).await;
        };
        // A read-only apiserver replays a recorded journal, which can have later revisions than the store.
        if self.is_read_only() && revision > self.member().view().state().revision() {
            return Self::state_from_journal(journal, revision).await;
        }
        match self.state(freshness).await {
            Err(error) if error.is(Reason::Expired) => Self::state_from_journal(journal, revision).await,
            state => state,
        }
    }

    /// Returns an earlier state from the journal.
    async fn state_from_journal(journal: &Journal, revision: Revision) -> Result<Arc<State>, Error> {
        let state = journal.state_at(revision).await;
        let state = state.map_err(|error| Error::internal(format!("reading the journal: {error}")))?;
        state.ok_or_else(Error::expired_list)
    }

    /// Waits until this member has reached a revision.
    pub async fn wait_for_revision(&self, revision: Revision) -> Result<(), Error> {
        let mut reached = self.member().view().watch_revision();
        let deadline = later(Instant::now(), REVISION_TIMEOUT);
        match tokio::time::timeout_at(deadline, reached.wait_for(|reached| *reached >= revision)).await {
            Ok(Ok(_)) => Ok(()),
            _ => Err(Error::too_large_resource_version(revision, self.member().view().state().revision())),
        }
    }

    /// Returns an object or its scale.
    pub async fn get(&self, resource: &ResourceRef, resource_version: &str) -> Result<Any, Error> {
        let key = resource.key()?;
        let state = self.state(Freshness::for_get(resource_version)?).await?;
        Self::check_definition_current(&state, &resource.served())?;
        let entry = state.get(&key).ok_or_else(|| Error::not_found(resource.kind, &resource.name))?;
        match &resource.subresource {
            Subresource::Whole
            | Subresource::Status
            | Subresource::Approval
            | Subresource::EphemeralContainers
            | Subresource::Resize => Ok(stored_to_any(resource, &entry.value, entry.mod_revision)),
            Subresource::Scale => {
                let object = decode_stored(resource, entry)?;
                super::write::scale_any(&mut self.convert_to(object, &resource.served()).await?)
            }
            Subresource::Binding
            | Subresource::Eviction
            | Subresource::Finalize
            | Subresource::Token
            | Subresource::Log
            | Subresource::Streams(_)
            | Subresource::Proxy(_)
            | Subresource::Unknown(_) => Err(resource.unsupported_verb("get")),
        }
    }

    /// Lists a collection.
    pub async fn list(&self, selection: &Selection, options: &ListOptions<'_>) -> Result<Listing, Error> {
        let (state, start, remaining) = self.list_state(selection, options).await?;
        Self::check_definition_current(&state, &selection.served)?;
        let mut listing = Listing {
            served: selection.served.clone(),
            revision: state.revision(),
            entries: Vec::new(),
            next: None,
            remaining: None,
        };
        let mut bytes = 0;
        let limit = if options.limit == 0 { usize::MAX } else { options.limit };
        let mut range = selection.candidates(&state, &start);
        let mut last = "";
        // A turn limits how many long lists run at once. Take it only now, so that it is not held while waiting for a
        // quorum.
        let mut turn = acquire_turn().await;
        let mut scanned = 0usize;
        while let Some((key, entry)) = range.next() {
            scanned = scanned.saturating_add(1);
            if scanned.is_multiple_of(ENTRIES_PER_TURN) {
                drop(turn);
                turn = acquire_turn().await;
            }
            let is_selected = if selection.needs_conversion(&entry.value) {
                drop(turn);
                let is_selected = self.selects(selection, &entry.value).await?;
                turn = acquire_turn().await;
                is_selected
            } else {
                selection.matches(&entry.value)?
            };
            if !is_selected {
                continue;
            }
            if listing.entries.len() == limit || (bytes > options.max_bytes && !listing.entries.is_empty()) {
                let after = last.strip_prefix(&selection.prefix).unwrap_or(last);
                let counted = remaining.map(|remaining| remaining.saturating_sub(listing.entries.len()));
                listing.remaining =
                    selection.is_everything().then(|| counted.unwrap_or_else(|| range.count().saturating_add(1)));
                listing.next = Some(Continuation::after(after, state.revision()).with_remaining(listing.remaining));
                self.inner.pinned.pin(&state, Instant::now());
                break;
            }
            bytes = bytes.saturating_add(entry.value.len());
            listing.entries.push(entry.clone());
            last = key;
        }
        drop(turn);
        Ok(listing)
    }

    /// Whether a stored object matches the selection. If necessary, the object is first converted to the selection's
    /// API version.
    pub async fn selects(&self, selection: &Selection, value: &[u8]) -> Result<bool, Error> {
        if !selection.needs_conversion(value) {
            return selection.matches(value);
        }
        let object = super::decode(&selection.served, value, 0)?;
        let object = self.convert_to(object, &selection.served).await?;
        Ok(selection.labels.matches(&object.meta().labels) && selection.fields.matches(&object))
    }

    /// Returns the state to list, the start key, and the number of remaining objects if known.
    async fn list_state(
        &self,
        selection: &Selection,
        options: &ListOptions<'_>,
    ) -> Result<(Arc<State>, String, Option<usize>), Error> {
        let versions = &options.versions;
        let freshness = Freshness::for_list(versions, options.limit)?;
        if versions.continue_token.is_empty() {
            return Ok((self.listed_state(freshness, options).await?, selection.prefix.clone(), None));
        }
        if !matches!(versions.version, "" | "0") {
            return Err(Error::bad_request("specifying resource version is not allowed when using continue"));
        }
        let page = Continuation::parse(versions.continue_token)?;
        let start = format!("{}{}", selection.prefix, page.start());
        if let Some(state) = page.revision().and_then(|revision| self.inner.pinned.get(revision)) {
            return Ok((state, start, page.remaining()));
        }
        let freshness = page.revision().map_or(Freshness::MostRecent, Freshness::Exact);
        let state = self.listed_state(freshness, options).await.map_err(|error| match error.is(Reason::Expired) {
            true => Error::expired_continue(&page.inconsistent().token()),
            false => error,
        })?;
        Ok((state, start, page.remaining()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::{Store, Transaction, Write};
    use squall_api::Kind;
    use squall_api::core::v1::Pod;

    /// Returns pod `number`, with labels and fields derived from `variant`.
    fn pod(number: usize, variant: usize) -> Object {
        let mut pod = Pod::default();
        pod.metadata.name = format!("pod-{number}");
        pod.metadata.namespace = if variant.is_multiple_of(2) { "default" } else { "other" }.to_owned();
        let mut label = |key: &str, value: &str| pod.metadata.labels.insert(key.to_owned(), value.to_owned());
        match variant / 2 % 3 {
            0 => drop(label("app", "a")),
            1 => drop(label("app", "b")),
            _ => {}
        }
        match variant / 6 % 3 {
            0 => drop(label("tier", "")),
            1 => drop(label("tier", "7")),
            _ => {}
        }
        ["", "node-0"][variant / 18 % 2].clone_into(&mut pod.spec.node_name);
        ["Pending", "Running"][variant / 36 % 2].clone_into(&mut pod.status.phase);
        pod.into()
    }

    fn write(store: &mut Store, object: &Object, exists: bool) {
        let key = keys::object(Kind::Pod, &object.meta().namespace, &object.meta().name);
        let write = Write { key, value: exists.then(|| object.encode().into()) };
        let id = u128::try_from(store.changes.len()).unwrap().to_le_bytes();
        store.apply(Transaction {
            request_id: id,
            compares: Vec::new(),
            writes: vec![write],
            author: bytes::Bytes::new(),
        });
    }

    fn check(state: &State) {
        let labels =
            ["", "app=a", "app!=a", "app in (a,b)", "app", "!app", "app=a,tier=7", "tier=", "tier>6", "app=nosuch"];
        let fields = [
            "",
            "spec.nodeName=",
            "spec.nodeName=node-0,status.phase=Running",
            "status.phase!=Running",
            "metadata.name=pod-3",
            "metadata.name!=pod-3",
            "spec.restartPolicy=Always",
            "metadata.namespace=other",
        ];
        for (labels, fields) in labels.iter().flat_map(|labels| fields.iter().map(move |fields| (labels, fields))) {
            for namespace in ["", "default"] {
                let resource = ResourceRef::collection(Kind::Pod, namespace);
                let selection = Selection::parse(&resource, labels, fields).unwrap();
                let found: Vec<&str> = selection
                    .candidates(state, "")
                    .filter(|(_, entry)| selection.matches(&entry.value).unwrap())
                    .map(|(key, _)| key)
                    .collect();
                let is_selected = |entry: &Entry| {
                    let object = decode_stored(Kind::Pod, entry).unwrap();
                    selection.labels.matches(&object.meta().labels) && selection.fields.matches(&object)
                };
                let range = state.range(&selection.prefix);
                let expected: Vec<&str> = range.filter(|(_, entry)| is_selected(entry)).map(|(key, _)| key).collect();
                assert_eq!(found, expected, "{labels} {fields}");
            }
        }
    }

    #[test]
    fn index_lookup_matches_full_scan() {
        let mut store = Store::default();
        for number in 0..72 {
            write(&mut store, &pod(number, number), true);
        }
        check(&store.state);
        let revision = store.state.revision();
        let count = store.changes.len();
        // Every pod changes within its namespace, and some are removed.
        for number in 0..72 {
            write(&mut store, &pod(number, number * 10 + number % 2), number % 5 > 0);
        }
        check(&store.state);
        check(&store.state.before(revision, &store.changes[count..]));
        let mut restored = State::at_revision(store.state.revision());
        for (key, entry) in store.state.range("") {
            restored.restore_entry(key.into(), entry.clone());
        }
        check(&restored);
    }

    #[test]
    fn index_limits_the_number_of_candidates() {
        let mut store = Store::default();
        for number in 0..72 {
            write(&mut store, &pod(number, if number == 5 { 0 } else { 1 + number / 36 * 36 }), true);
        }
        let resource = ResourceRef::collection(Kind::Pod, "");
        let scanned = |labels: &str, fields: &str| {
            let selection = Selection::parse(&resource, labels, fields).unwrap();
            selection.candidates(&store.state, "").count()
        };
        assert_eq!(scanned("", ""), 72);
        assert_eq!(scanned("app=a", "status.phase=Running"), 36);
        assert_eq!(scanned("app=nosuch,app=a", ""), 0);
        assert_eq!(scanned("app in (nosuch,a)", "status.phase=Succeeded"), 0);
        assert_eq!(scanned("!app", ""), 72);
    }
}
