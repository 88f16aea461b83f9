//! A client that repeatedly creates, updates and deletes a CRD. It checks that no apiserver reads or writes an object
//! with a schema that was replaced before the request.

use std::cell::RefCell;
use std::time::Duration;

use serde_json::{Value, json};
use squall_api::apiextensions::v1::CustomResourceDefinition;
use squall_api::kinds::{CustomKind, CustomName};
use squall_api::{Kind, Object};
use squall_client::{Client, DeleteRequest, Error, Reason, ResourceRef, WriteOptions, manifest};
use tokio_util::sync::CancellationToken;

use crate::ledger::Ledger;

const GROUP: &str = "soak.example.com";
const PLURAL: &str = "changelings";
/// The delay before a request is retried.
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// The only client that changes the CRD, and what it knows of the CRD's state.
struct CrdClient {
    clients: Vec<Client>,
    kind: Kind,
    /// The number of the latest acknowledged schema, or 0 if there is none.
    acknowledged: u64,
    /// The number of the latest schema that was sent.
    sent: u64,
    /// The number of attempted object creations.
    created: u64,
    stats: CrdStats,
}

/// The numbers of operations performed on the CRD.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CrdStats {
    /// The number of acknowledged schemas.
    pub schemas: u64,
    /// The number of objects that were written and read.
    pub objects: u64,
    /// The number of times that the CRD was deleted.
    pub removals: u64,
}

/// Changes and uses a CRD until `done` is cancelled.
pub async fn churn_crd(client: &Client, ledger: &RefCell<Ledger>, done: CancellationToken) -> CrdStats {
    let name = CustomName {
        group: GROUP.to_owned(),
        version: "v1".to_owned(),
        kind: "Changeling".to_owned(),
        plural: PLURAL.to_owned(),
        singular: "changeling".to_owned(),
        is_namespaced: true,
    };
    let Some(kind) = CustomKind::of(&name) else { return CrdStats::default() };
    let clients = (0..client.endpoints().len()).map(|index| client.with_first_endpoint(index)).collect();
    let mut crd_client = CrdClient {
        clients,
        kind: Kind::Custom(kind),
        acknowledged: 0,
        sent: 0,
        created: 0,
        stats: CrdStats::default(),
    };
    while !done.is_cancelled() {
        let violation = match fastrand::u8(..) {
            _ if crd_client.acknowledged == 0 => crd_client.define().await,
            0..30 => crd_client.define().await,
            30..40 => crd_client.remove().await,
            _ => crd_client.create_and_read().await,
        };
        if let Some(violation) = violation {
            ledger.borrow_mut().record_violation(violation);
        }
    }
    crd_client.stats
}

/// Returns the CRD versions for schema `number`. For example, schema 3 defaults the field `by3` and prunes all other
/// fields. Every object therefore shows which schema processed it.
fn versions(number: u64) -> Value {
    let field = json!({"type": "boolean", "default": true});
    let spec = json!({"type": "object", "properties": {format!("by{number}"): field}});
    let schema = json!({"openAPIV3Schema": {"type": "object", "properties": {"spec": spec}}});
    json!([{"name": "v1", "served": true, "storage": true, "schema": schema}])
}

/// Returns the number of the schema with which an object was written or read.
fn schema_of(object: &Object) -> Option<u64> {
    let json = object.to_json();
    let field = json["spec"].as_object()?.keys().next()?;
    field.strip_prefix("by")?.parse().ok()
}

impl CrdClient {
    /// Returns a client for a random apiserver.
    fn client(&self) -> &Client {
        &self.clients[fastrand::usize(..self.clients.len())]
    }

    fn definition() -> ResourceRef {
        ResourceRef::object(Kind::CustomResourceDefinition, "", &format!("{PLURAL}.{GROUP}"))
    }

    /// Creates the CRD, or replaces its schema with the next one.
    async fn define(&mut self) -> Option<String> {
        self.sent += 1;
        let number = self.sent;
        let changed = match self.acknowledged {
            0 => self.create(number).await,
            _ => {
                let patch = json!({"spec": {"versions": versions(number)}});
                let patched = self.client().patch(&Self::definition(), &patch, WriteOptions::default()).await;
                patched.map(drop)
            }
        };
        match changed {
            Ok(()) => {
                self.acknowledged = number;
                self.stats.schemas += 1;
            }
            Err(_) => tokio::time::sleep(RETRY_DELAY).await,
        }
        None
    }

    /// Creates the CRD and marks it as established, because no controller runs here.
    async fn create(&self, number: u64) -> Result<(), Error> {
        let definition = json!({"metadata": {"name": format!("{PLURAL}.{GROUP}")}, "spec": {"group": GROUP,
            "scope": "Namespaced", "names": {"plural": PLURAL, "singular": "changeling", "kind": "Changeling"},
            "versions": versions(number)}});
        let definition: CustomResourceDefinition =
            serde_json::from_value(definition).map_err(|error| Error::Config(error.to_string()))?;
        let all = ResourceRef::collection(Kind::CustomResourceDefinition, "");
        let options = WriteOptions::default;
        match self.client().create(&all, manifest(&definition.into()), options()).await {
            // An earlier attempt was applied although it reported an error. That attempt had an older schema, so update
            // the schema.
            Err(error) if error.is(Reason::AlreadyExists) => {
                let patch = json!({"spec": {"versions": versions(number)}});
                self.client().patch(&Self::definition(), &patch, options()).await?;
            }
            other => drop(other?),
        }
        let condition = |name: &str| json!({"type": name, "status": "True", "reason": "Accepted"});
        let status = json!({"status": {"conditions": [condition("NamesAccepted"), condition("Established")]}});
        self.client().patch(&Self::definition().subresource("status"), &status, options()).await.map(drop)
    }

    /// Creates an object through a random apiserver, and reads it through another random apiserver.
    async fn create_and_read(&mut self) -> Option<String> {
        self.created += 1;
        let oldest = self.acknowledged;
        let name = format!("it-{}", self.created);
        let object = Object::from_json(self.kind, json!({"metadata": {"name": name}, "spec": {}})).ok()?;
        let all = ResourceRef::collection(self.kind, "default");
        let created = self.client().create(&all, manifest(&object), WriteOptions::default()).await;
        let created = match created.and_then(|reply| reply.object()) {
            Ok(object) => object,
            Err(error) => return not_found_violation("created", &error),
        };
        let read = self.client().get(&ResourceRef::object(self.kind, "default", &name), "").await;
        let read = match read.and_then(|any| Ok(Object::from_any(&any)?)) {
            Ok(object) => object,
            Err(error) => return not_found_violation("read", &error),
        };
        for (verb, object) in [("created", created), ("read", read)] {
            let schema = schema_of(&object);
            if schema.is_none_or(|schema| schema < oldest || schema > self.sent) {
                return Some(format!(
                    "an object was {verb} with schema {schema:?}, after {oldest} had been acknowledged"
                ));
            }
        }
        self.stats.objects += 1;
        None
    }

    /// Deletes the CRD and its objects, and checks that the kind is no longer served.
    async fn remove(&mut self) -> Option<String> {
        let all = ResourceRef::collection(self.kind, "default");
        let emptied = self.client().delete_collection(&all, WriteOptions::default()).await;
        if emptied.is_err() || !self.delete_definition().await {
            return None;
        }
        self.acknowledged = 0;
        self.stats.removals += 1;
        let object = Object::from_json(self.kind, json!({"metadata": {"name": "late"}, "spec": {}})).ok()?;
        let created = self.client().create(&all, manifest(&object), WriteOptions::default()).await;
        created.is_ok().then(|| "an object was created after its CRD was deleted".to_owned())
    }

    /// Deletes the CRD and removes its finalizer, because no controller runs here. Returns whether the CRD is gone.
    async fn delete_definition(&self) -> bool {
        let definition = Self::definition();
        let remove_finalizers = json!({"metadata": {"finalizers": null}});
        loop {
            let deleted = self.client().delete(&definition, DeleteRequest::default()).await;
            let patched = self.client().patch(&definition, &remove_finalizers, WriteOptions::default()).await;
            match (deleted.err(), patched.err()) {
                (Some(error), _) | (_, Some(error)) if error.is(Reason::NotFound) => return true,
                _ => tokio::time::sleep(RETRY_DELAY).await,
            }
        }
    }
}

/// Returns a violation for a not-found error, because every apiserver must serve an acknowledged CRD. Other errors are
/// ignored, because injected faults can cause them.
fn not_found_violation(verb: &str, error: &Error) -> Option<String> {
    error.is(Reason::NotFound).then(|| format!("an object was not {verb}: {error}"))
}
