//! The API's reads and writes on top of the store, shared by gRPC and REST. A member is one apiserver of the Raft
//! group.
//!
//! - `read` serves gets and lists. `freshness` selects the state to read, and `page` encodes continue tokens.
//! - `change` is the loop that every write goes through: read, decide, charge quota, write, and retry on conflict. The
//!   modules `write`, `delete` and `evict` supply the pure decision for each verb.
//! - `ownership` updates `managedFields`, `service` reserves IPs and node ports, and `quota` charges quotas.
//! - `grants` caches the stored RBAC objects. `definitions` caches the CRDs, and `establishing` reconciles the CRDs.
//! - `transaction` builds the transaction that the store executes. `fence` rejects writes from a controller that has
//!   lost its leader election. `dedup` executes a repeated request once.
//! - `background` runs the background tasks. Among these, `bootstrap` creates the initial objects, and `contact`
//!   detects a lost quorum.

mod accounts;
mod api_services;
mod background;
mod bootstrap;
mod change;
mod classes;
mod contact;
mod dedup;
mod default_classes;
mod default_roles;
mod definitions;
mod delegation;
mod delete;
mod establishing;
mod evict;
mod expiry;
mod fence;
mod freshness;
mod grants;
mod ownership;
mod page;
mod pinned;
mod plugins;
mod quota;
mod read;
mod resize;
mod schema_defined;
mod service;
mod service_cidr;
mod stored;
mod tokens;
mod topology;
mod transaction;
mod write;

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use futures_util::future::BoxFuture;
use squall_api::{Error, Object};
use tokio::runtime::Handle;

use crate::admission::Range;
use crate::front_proxy::FrontProxy;
use crate::heavy::HEAVY_BYTES;
use crate::journal::Journal;
use crate::keys;
use crate::platform::{Clock, Network};
use crate::raft::{Member, ProposeError};
use crate::request::{ResourceRef, ServedKind};
use crate::tokens::Tokens;

pub use api_services::{CUSTOM_GROUP_PRIORITY, CUSTOM_VERSION_PRIORITY, api_service, api_services, built_in_priority};
pub use dedup::{MISSING_AGE, Progress, reply_lost_error};
pub use definitions::definition_key;
pub use freshness::{Freshness, VersionOptions, WatchStart};
pub use page::Continuation;
pub use read::{ListOptions, Listing, Selection};
pub use schema_defined::{GroupResource, list_schema_defined};
pub use stored::{decode, decode_stored, encoded_any_len, stored_to_any};
pub use tokens::TokenError;
pub use write::{Reply, create_on_update, default_name_and_namespace, default_namespace};

/// How long to wait for a revision that this member has not reached yet.
const REVISION_TIMEOUT: Duration = Duration::from_secs(3);

/// Converts an object to another version of its kind. It is a callback because the registry itself calls no webhooks.
pub type Converter = fn(Registry, Object, ServedKind) -> BoxFuture<'static, Result<Object, Error>>;

/// The objects of a cluster, as one member serves them. Clones share the same state.
#[derive(Clone)]
pub struct Registry {
    inner: Arc<Inner>,
    /// The runtime for writes of large objects (see `crate::heavy`).
    heavy: Option<Handle>,
    /// The signing key for service account tokens, if configured.
    tokens: Option<Arc<Tokens>>,
    front_proxy: Option<Arc<FrontProxy>>,
    journal: Option<Arc<Journal>>,
    converter: Option<Converter>,
    is_read_only: bool,
    is_bare: bool,
}

struct Inner {
    member: Member,
    network: Arc<dyn Network>,
    service_range: Range,
    clock: Clock,
    /// The cluster's CA (PEM), which is published in a ConfigMap in every namespace.
    ca: Option<String>,
    /// Whether all initial objects are known to have been created.
    is_bootstrapped: AtomicBool,
    /// Whether this member has already ensured that a StorageClass exists.
    has_storage: AtomicBool,
    /// Whether this member has applied everything that was committed before it started.
    is_caught_up: AtomicBool,
    quota_lock: quota::QuotaLock,
    /// Held by one of the changes that keep losing to other writes.
    turn: tokio::sync::Mutex<()>,
    grants: grants::GrantsCache,
    definitions: definitions::DefinitionCache,
    parsed: schema_defined::ParsedCache,
    contact: contact::Contact,
    pinned: pinned::PinnedStates,
}

impl Registry {
    /// Creates the registry of a member. Service IPs are allocated from `service_range`, and timestamps come from
    /// `clock`. The CA certificate `ca` is published in every namespace.
    #[must_use]
    pub fn new(
        member: Member,
        network: Arc<dyn Network>,
        service_range: Range,
        clock: Clock,
        ca: Option<String>,
    ) -> Self {
        Self {
            inner: Arc::new(Inner {
                member,
                network,
                service_range,
                clock,
                ca,
                is_bootstrapped: AtomicBool::new(false),
                has_storage: AtomicBool::new(false),
                is_caught_up: AtomicBool::new(false),
                quota_lock: quota::QuotaLock::default(),
                turn: tokio::sync::Mutex::default(),
                grants: grants::GrantsCache::default(),
                definitions: definitions::DefinitionCache::default(),
                parsed: schema_defined::ParsedCache::default(),
                contact: contact::Contact::default(),
                pinned: pinned::PinnedStates::default(),
            }),
            heavy: None,
            tokens: None,
            front_proxy: None,
            journal: None,
            converter: None,
            is_read_only: false,
            is_bare: false,
        }
    }

    /// Sets the runtime for heavy writes.
    #[must_use]
    pub fn with_heavy_thread(self, heavy: Option<Handle>) -> Self {
        Self { heavy, ..self }
    }

    /// Sets the signing key for service account tokens.
    #[must_use]
    pub fn with_tokens(self, tokens: Option<Tokens>) -> Self {
        Self { tokens: tokens.map(Arc::new), ..self }
    }

    /// Sets the client certificate for extension apiservers.
    #[must_use]
    pub fn with_front_proxy(self, front_proxy: Option<FrontProxy>) -> Self {
        Self { front_proxy: front_proxy.map(Arc::new), ..self }
    }

    /// Returns the client certificate for extension apiservers.
    #[must_use]
    pub fn front_proxy(&self) -> Option<&FrontProxy> {
        self.front_proxy.as_deref()
    }

    /// Sets the journal (the on-disk record of all changes), from which compacted revisions are read.
    #[must_use]
    pub fn with_journal(self, journal: Option<Arc<Journal>>) -> Self {
        Self { journal, ..self }
    }

    /// Sets the converter for custom objects that are stored in an older version.
    #[must_use]
    pub fn with_converter(self, converter: Converter) -> Self {
        Self { converter: Some(converter), ..self }
    }

    /// Sets whether all writes are rejected.
    #[must_use]
    pub fn read_only(self, is_read_only: bool) -> Self {
        Self { is_read_only, ..self }
    }

    /// Sets whether the registry is bare. A bare registry creates only the objects that kube-apiserver creates without
    /// controllers, so there are no default service accounts. Controller tests need this, because they count the
    /// objects in a namespace and create pods without service accounts.
    #[must_use]
    pub fn bare(self, is_bare: bool) -> Self {
        Self { is_bare, ..self }
    }

    /// Returns whether the apiserver serves `metrics.k8s.io` itself, which kube-apiserver alone does not.
    #[must_use]
    pub fn serves_metrics(&self) -> bool {
        !self.is_bare
    }

    /// Returns whether all writes are rejected.
    #[must_use]
    pub fn is_read_only(&self) -> bool {
        self.is_read_only
    }

    /// Returns the member's journal, if it keeps one.
    #[must_use]
    pub fn journal(&self) -> Option<&Arc<Journal>> {
        self.journal.as_ref()
    }

    /// Returns whether an address can be a pod IP in this cluster.
    #[must_use]
    pub fn may_be_pod(&self, address: Ipv4Addr) -> bool {
        self.inner.service_range.may_be_pod(address)
    }

    /// Returns the runtime for writes of large objects, if there is one.
    #[must_use]
    pub fn heavy(&self) -> Option<&Handle> {
        self.heavy.as_ref()
    }

    /// Returns the runtime for heavy writes if this write is heavy, or `None` to use the current thread. A write is
    /// heavy if its body (`bytes`) or the stored object is large.
    #[must_use]
    pub fn heavy_thread(&self, resource: &ResourceRef, bytes: usize) -> Option<&Handle> {
        let heavy = self.heavy.as_ref()?;
        let stored = || {
            let key = keys::object(resource.kind, &resource.namespace, &resource.name);
            self.member().view().state().get(&key).map_or(0, |entry| entry.value.len())
        };
        (bytes >= HEAVY_BYTES || stored() >= HEAVY_BYTES).then_some(heavy)
    }

    /// Returns the network that connects to kubelets.
    #[must_use]
    pub fn network(&self) -> &dyn Network {
        self.inner.network.as_ref()
    }

    /// Returns the current time.
    #[must_use]
    pub fn now(&self) -> jiff::Timestamp {
        (self.inner.clock)()
    }

    /// Returns the Raft member that stores the objects.
    #[must_use]
    pub fn member(&self) -> &Member {
        &self.inner.member
    }
}

impl From<ProposeError> for Error {
    fn from(error: ProposeError) -> Self {
        match error {
            ProposeError::Overloaded => Self::too_many_requests(format!("{error}, please try again later")),
            error => Self::unavailable(format!("{error:#}")),
        }
    }
}
