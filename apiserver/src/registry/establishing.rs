//! Reconciles CRDs on the Raft leader: establishes new CRDs, and deletes the objects of deleted CRDs.
//! `admission::reconcile_definition` makes the decisions.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::Duration;

use squall_api::apiextensions::v1::CustomResourceDefinition;
use squall_api::apiregistration::v1::ApiService;
use squall_api::decode::Decoded;
use squall_api::error::Reason;
use squall_api::kinds::{OneKind, has_condition};
use squall_api::{Error, Kind, Object};
use squall_server::identity::Caller;

use super::{Registry, decode_stored};
use crate::admission::{self, DeleteOptions};
use crate::keys;
use crate::request::{ResourceRef, Subresource, WriteOptions};
use crate::store::{Revision, State};

/// The retry interval while a CRD has unfinished work, such as objects with finalizers.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// The definitions by name, each with the revision at which it was read.
type Definitions = BTreeMap<String, (Revision, Box<CustomResourceDefinition>)>;

/// Returns the write options for status updates. As in Kubernetes, the field manager is `kube-apiserver`.
fn server_options() -> WriteOptions {
    let field_manager = "kube-apiserver".to_owned();
    WriteOptions { caller: Caller::server(), field_manager, ..WriteOptions::default() }
}

impl Registry {
    /// Reconciles the CRDs whenever one of them changes, as long as this apiserver is the leader. A new leader resumes
    /// its predecessor's unfinished work.
    pub async fn run_definition_reconciler(&self) -> Infallible {
        let mut changes = self.member().view().watch_collection(&keys::collection(Kind::CustomResourceDefinition, ""));
        let mut api_services = self.member().view().watch_collection(&keys::collection(ApiService::kind(), ""));
        let mut cache = Definitions::new();
        loop {
            // Mark the current CRDs as seen, so that any later change ends the wait below.
            changes.mark_unchanged();
            let group_changed = self.member().group_changed();
            let is_done = !self.is_leader() || self.is_read_only() || self.reconcile_definitions(&mut cache).await;
            tokio::select! {
                Ok(()) = changes.changed() => {}
                Ok(()) = api_services.changed(), if !cache.is_empty() => {}
                () = group_changed => {}
                () = tokio::time::sleep(RETRY_INTERVAL), if !is_done => {}
            }
        }
    }

    /// Reconciles every CRD. Returns `true` if all work is done, and `false` if a retry is needed.
    async fn reconcile_definitions(&self, cache: &mut Definitions) -> bool {
        let state = self.member().view().state();
        refresh_cache(&state, cache);
        let pending = cache.iter().filter(|(_, (_, definition))| !admission::is_reconciled(definition));
        let names: Vec<String> = pending.map(|(name, _)| name.clone()).collect();
        let mut is_done = true;
        for name in names {
            is_done &= self.reconcile_one(&state, cache, &name).await.unwrap_or_else(|error| {
                tracing::warn!(name, %error, "failed to reconcile CRD; retrying");
                false
            });
        }
        if let Err(error) = self.sync_custom_api_services().await {
            tracing::warn!(%error, "failed to update the APIServices of CRDs; retrying");
            return false;
        }
        is_done
    }

    async fn reconcile_one(&self, state: &State, cache: &mut Definitions, name: &str) -> Result<bool, Error> {
        let Some((revision, definition)) = cache.get(name) else { return Ok(true) };
        let has_objects = admission::awaits_objects(definition)
            && has_condition(definition, "Established")
            && self.remove_objects(state, definition).await?;
        let group = &definition.spec.group;
        let others = cache.iter().filter(|(other, (_, candidate))| *other != name && candidate.spec.group == *group);
        let others: Vec<&CustomResourceDefinition> = others.map(|(_, (_, other))| other.as_ref()).collect();
        let reconciled = admission::reconcile_definition(definition, &others, has_objects, self.now());
        if reconciled == **definition {
            return Ok(!has_objects);
        }
        let resource =
            ResourceRef::object(Kind::CustomResourceDefinition, "", name).with_subresource(Subresource::Status);
        let decoded = Decoded { object: reconciled.clone().into(), warnings: Vec::new() };
        let revision = *revision;
        match self.update(&resource, decoded, &server_options()).await {
            // Update the cache, so that the next CRD sees which names were accepted for this one.
            Ok(_) => drop(cache.insert(name.to_owned(), (revision, Box::new(reconciled)))),
            // The CRD changed concurrently, which triggers another pass.
            Err(error) if error.is(Reason::Conflict) || error.is(Reason::NotFound) => {}
            Err(error) => return Err(error),
        }
        Ok(!has_objects)
    }

    /// Deletes the objects of a custom kind. Returns whether any remain, for example because of finalizers.
    async fn remove_objects(&self, state: &State, definition: &CustomResourceDefinition) -> Result<bool, Error> {
        let group = &definition.spec.group;
        let plural = &definition.spec.names.plural;
        let Some(version) = self.definition(state, group, plural).and_then(|compiled| compiled.storage().cloned())
        else {
            return Err(Error::internal("cannot read the objects of the CRD"));
        };
        let all = ResourceRef::collection(Kind::Custom(version.kind()), "");
        let all = ResourceRef { version: Some(version), ..all };
        let mut any_remain = false;
        for (_, entry) in state.range(&keys::collection(all.kind, "")) {
            let object = decode_stored(&all, entry)?;
            let meta = object.meta();
            let target = ResourceRef { namespace: meta.namespace.clone(), name: meta.name.clone(), ..all.clone() };
            match self.delete(&target, &DeleteOptions::default(), "", &server_options()).await {
                Ok(reply) => any_remain |= !reply.deleted,
                Err(error) if error.is(Reason::NotFound) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(any_remain)
    }
}

/// Updates the cached CRDs from `state`. Only changed CRDs are decoded, and undecodable ones are skipped.
fn refresh_cache(state: &State, cache: &mut Definitions) {
    let mut before = std::mem::take(cache);
    let prefix = keys::collection(Kind::CustomResourceDefinition, "");
    for (key, entry) in state.range(&prefix) {
        let name = key.strip_prefix(&prefix).unwrap_or(key);
        let same = before.remove(name).filter(|(revision, _)| *revision == entry.mod_revision);
        let found = same.map(|(_, definition)| definition).or_else(|| {
            match decode_stored(Kind::CustomResourceDefinition, entry) {
                Ok(Object::CustomResourceDefinition(definition)) => Some(definition),
                Ok(_) | Err(_) => None,
            }
        });
        cache.extend(found.map(|found| (name.to_owned(), (entry.mod_revision, found))));
    }
}
