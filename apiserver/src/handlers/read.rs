//! Gets, lists and watches.

use std::time::Duration;

use prost_types::Any;
use squall_api::apiextensions::v1::{CustomResourceDefinition, CustomResourceValidation, JsonSchemaProps};
use squall_api::error::Reason;
use squall_api::timing::later;
use squall_api::{Error, Kind, Object};
use tokio::time::Instant;

use super::Handlers;
use super::tapped::{DryRun, RequestPayload, Watch};
use crate::admission;
use crate::authorization::{Verb, is_pod_network_watch, selected_name};
use crate::conversion::storage_resource;
use crate::keys;
use crate::registry::{Freshness, ListOptions, Listing, Selection, VersionOptions, WatchStart, decode_stored};
use crate::request::ResourceRef;
use crate::store::Revision;
use crate::watch::Watcher;

/// If the client sets no timeout, a watch ends after a random time between this many seconds and twice as many
/// (Kubernetes: 30 to 60 minutes).
const WATCH_SECONDS: u64 = 1_800;

/// The parameters of a list.
#[derive(Debug, Clone, Default)]
pub struct ListQuery {
    /// `labelSelector`.
    pub labels: String,
    /// `fieldSelector`.
    pub fields: String,
    /// `resourceVersion`.
    pub version: String,
    /// `resourceVersionMatch`.
    pub matching: String,
    /// `limit`; 0 means no limit.
    pub limit: usize,
    /// `continue`.
    pub continue_token: String,
    /// `sendInitialEvents`, valid only for watches.
    pub send_initial_events: Option<bool>,
    /// Whether an administrator may list at a compacted revision. Such a revision is read from the journal, the on-disk
    /// record of all changes. Kubernetes has no equivalent.
    pub allow_journal_history: bool,
}

/// The parameters of a watch.
#[derive(Debug, Clone, Default)]
pub struct WatchQuery {
    /// The parameters that watches share with lists.
    pub list: ListQuery,
    /// `allowWatchBookmarks`.
    pub bookmarks: bool,
    /// Whether the client reopens the watch when it needs a bookmark.
    pub has_rare_bookmarks: bool,
    /// `timeoutSeconds`; 0 selects a default.
    pub timeout_seconds: u64,
}

impl ListQuery {
    /// Returns the same query for exactly this revision, to simulate a stale read. The limit is removed, because only
    /// lists with `resourceVersion=0` can be stale, and Kubernetes does not paginate those.
    fn at_revision(&self, revision: Revision) -> Self {
        Self { version: revision.to_string(), matching: "Exact".to_owned(), limit: 0, ..self.clone() }
    }

    /// Returns the object to authorize instead of `collection`, if the field selector names one. A Namespace is
    /// excluded, because a RoleBinding inside it must not allow a request for the collection.
    pub(super) fn selected_object(&self, verb: Verb, collection: &ResourceRef) -> Option<ResourceRef> {
        let name = selected_name(verb, &self.fields)?;
        (collection.name.is_empty() && collection.kind != Kind::Namespace)
            .then(|| ResourceRef { name, ..collection.clone() })
    }

    /// Parses the selectors. `stored` is the resource in its storage version, if objects must be converted.
    fn selection(&self, resource: &ResourceRef, stored: Option<&ResourceRef>) -> Result<Selection, Error> {
        // Each version of a custom kind has its own selectable fields.
        let selected = stored.filter(|_| !resource.kind.is_custom()).unwrap_or(resource);
        Selection::parse(selected, &self.labels, &resource.kind.stored_fields(&self.fields))
    }

    fn versions(&self) -> VersionOptions<'_> {
        VersionOptions {
            version: &self.version,
            matching: &self.matching,
            continue_token: &self.continue_token,
            send_initial_events: self.send_initial_events,
        }
    }
}

impl Handlers {
    /// Returns an object, its status or its scale.
    pub async fn get(&self, resource: &ResourceRef, version: &str) -> Result<Any, Error> {
        let guard = self.start_request(Verb::Get, resource, RequestPayload::Nothing, DryRun::default()).await?;
        guard.finish(self.get_authorized(resource, version).await).await
    }

    async fn get_authorized(&self, resource: &ResourceRef, version: &str) -> Result<Any, Error> {
        match resource.kind {
            Kind::Lease => admission::restrict_node(&self.caller, resource, None)?,
            kind if admission::requires_pod_reference(kind) => self.restrict_reads(resource).await?,
            _ => {}
        }
        let found = self
            .retry_on_crd_change(resource, |resource| async move {
                match storage_resource(&self.registry, &resource)? {
                    Some(stored) => Box::pin(self.get_converted(&resource, &stored, version)).await,
                    None => self.registry.get(&resource, version).await,
                }
            })
            .await?;
        admission::restrict_node_get(&self.caller, resource, &found)?;
        Ok(found)
    }

    /// Restricts a kubelet to objects that a pod on its node references (Kubernetes: the node authorizer).
    async fn restrict_reads(&self, resource: &ResourceRef) -> Result<(), Error> {
        let Some(node) = self.caller.node() else { return Ok(()) };
        // A PersistentVolume is authorized through its claim.
        let referenced = if admission::is_volume(resource.kind) {
            let volume = self.registry.get(resource, "").await.ok();
            let claim = volume.and_then(|volume| admission::claim_of(&Object::from_any(&volume).ok()?));
            claim.ok_or_else(|| admission::no_relationship(node, resource))?
        } else {
            resource.clone()
        };
        let pods = ResourceRef::collection(Kind::Pod, &referenced.namespace);
        let selection = Selection::parse(&pods, "", &format!("spec.nodeName={node}"))?;
        let query = ListQuery::default();
        let options = ListOptions { versions: query.versions(), max_bytes: usize::MAX, ..ListOptions::default() };
        for entry in self.registry.list(&selection, &options).await?.entries {
            if matches!(decode_stored(Kind::Pod, &entry)?, Object::Pod(pod) if admission::pod_references(&pod, &referenced))
            {
                return Ok(());
            }
        }
        Err(admission::no_relationship(node, resource))
    }

    /// Returns the CRD called `name`. If `name` is empty, returns all CRDs without their schemas.
    pub fn kinds(&self, name: &str) -> Result<Vec<CustomResourceDefinition>, Error> {
        let established = self.registry.definitions().into_iter();
        let names = established.map(|definition| format!("{}.{}", definition.names().plural, definition.group()));
        let state = self.registry.member().view().state();
        let mut found = Vec::new();
        for crd_name in names.filter(|crd_name| name.is_empty() || crd_name == name) {
            let Some(entry) = state.get(&keys::object(Kind::CustomResourceDefinition, "", &crd_name)) else { continue };
            if let Object::CustomResourceDefinition(definition) = decode_stored(Kind::CustomResourceDefinition, entry)?
            {
                let definition =
                    CustomResourceDefinition { spec: definition.spec, ..CustomResourceDefinition::default() };
                found.push(if name.is_empty() { without_schemas(definition) } else { definition });
            }
        }
        Ok(found)
    }

    /// Lists a collection. The list is truncated when its objects exceed `max_bytes`.
    pub async fn list(&self, resource: &ResourceRef, query: &ListQuery, max_bytes: usize) -> Result<Listing, Error> {
        let guard = self.start_request(Verb::List, resource, RequestPayload::Query(query), DryRun::default()).await?;
        let stale_revision = guard.stale_revision().map(|revision| query.at_revision(revision));
        guard.finish(self.list_authorized(resource, stale_revision.as_ref().unwrap_or(query), max_bytes).await).await
    }

    async fn list_authorized(
        &self,
        resource: &ResourceRef,
        query: &ListQuery,
        max_bytes: usize,
    ) -> Result<Listing, Error> {
        admission::restrict_node_list(&self.caller, resource, &query.fields)?;
        // Only administrators may read from the journal, because replaying it is as expensive as a restart.
        let allow_journal_history = query.allow_journal_history && self.caller.is_master();
        let options = ListOptions { versions: query.versions(), limit: query.limit, max_bytes, allow_journal_history };
        let list = |resource: ResourceRef| async move {
            let stored = storage_resource(&self.registry, &resource)?;
            let selection = query.selection(&resource, stored.as_ref())?;
            match stored {
                Some(stored) => Box::pin(self.list_converted(&resource, &stored, &selection, &options)).await,
                None => self.registry.list(&selection, &options).await,
            }
        };
        self.retry_on_crd_change(resource, list).await
    }

    /// Runs `read`, and retries once if the resource's CRD changed in the meantime.
    async fn retry_on_crd_change<T, R: Future<Output = Result<T, Error>>>(
        &self,
        resource: &ResourceRef,
        read: impl Fn(ResourceRef) -> R,
    ) -> Result<T, Error> {
        match read(resource.clone()).await {
            Err(error) if resource.version.is_some() && error.is(Reason::ServiceUnavailable) => {
                match self.registry.refresh_resource(resource).await? {
                    Some(renewed) => read(renewed).await,
                    None => Err(error),
                }
            }
            other => other,
        }
    }

    /// Watches a collection.
    pub async fn watch(&self, resource: &ResourceRef, query: &WatchQuery) -> Result<Watch, Error> {
        let guard =
            self.start_request(Verb::Watch, resource, RequestPayload::Query(&query.list), DryRun::default()).await?;
        let watcher = self.watch_authorized(resource, query, guard.stale_revision()).await;
        Ok(self.tap_watch(guard.finish(watcher).await?, resource, &query.list))
    }

    async fn watch_authorized(
        &self,
        resource: &ResourceRef,
        query: &WatchQuery,
        stale_revision: Option<Revision>,
    ) -> Result<Watcher, Error> {
        let is_pod_network = is_pod_network_watch(&self.caller, resource.kind, &query.list.fields);
        if !is_pod_network {
            admission::restrict_node_list(&self.caller, resource, &query.list.fields)?;
        }
        let stored = storage_resource(&self.registry, resource)?;
        let selection = query.list.selection(resource, stored.as_ref())?;
        let start = match (WatchStart::from_options(&query.list.versions())?, stale_revision) {
            (WatchStart::Initial(_), Some(revision)) => WatchStart::Initial(Freshness::Exact(revision)),
            (start, _) => start,
        };
        let seconds = match query.timeout_seconds {
            0 => fastrand::u64(WATCH_SECONDS..2 * WATCH_SECONDS),
            seconds => seconds,
        };
        let deadline = later(Instant::now(), Duration::from_secs(seconds));
        let watcher = Watcher::start(self.registry.clone(), selection, start, query.bookmarks, deadline).await?;
        let watcher = if query.has_rare_bookmarks { watcher.with_rare_bookmarks() } else { watcher };
        Ok(match stored {
            Some(_) => watcher.convert_to(resource.served()),
            None if is_pod_network => watcher.reduce_to_network_fields(),
            None => watcher,
        })
    }
}

/// Replaces the schema of each version with a schema that accepts any value. The result is for clients that only need
/// names and printer columns.
fn without_schemas(mut definition: CustomResourceDefinition) -> CustomResourceDefinition {
    for version in &mut definition.spec.versions {
        let permissive = JsonSchemaProps {
            r#type: "object".to_owned(),
            x_kubernetes_preserve_unknown_fields: Some(true),
            ..JsonSchemaProps::default()
        };
        version.schema = Some(CustomResourceValidation { open_apiv3_schema: Some(permissive) });
        version.selectable_fields.clear();
    }
    definition
}
