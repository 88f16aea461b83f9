//! The cluster client: connections, failover and per-client options.
//!
//! A client uses any apiserver and fails over to the next. Each write carries a request ID, so that a retry does not
//! apply it twice. The API methods are in `requests`, and `call` sends them.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use squall_api::{Kind, Object};
use squall_proto::squall::api::v1 as proto;
use squall_proto::squall::journal::v1::Shown;
use squall_server::flags::TlsFlags;
use squall_server::identity::Caller;
use squall_server::tls;
use tonic::Request;
use tonic::transport::{Certificate, ClientTlsConfig, Identity};

use crate::bearer::{AuthChannel, Bearer};
use crate::endpoints::{Connect, Endpoints, Origin, Route, connector};
use crate::error::Error;
use crate::exchange::Observer;
use crate::failover::OnOutage;
use crate::kubeconfig::ClusterEntry;
use crate::write_batch::WriteBatcher;

/// The name in every apiserver's certificate.
const SERVER_NAME: &str = "apiserver.squall";
/// The default deadline of a call, including retries.
pub(crate) const DEFAULT_DEADLINE: Duration = Duration::from_secs(15);
/// The deadline of a client from [`Client::persistent`]. It is effectively unlimited.
const PERSISTENT_DEADLINE: Duration = Duration::from_secs(24 * 60 * 60);

/// A hook that delays a watch event. It receives the object's kind, namespace and name, and resolves when the event may
/// be delivered.
pub type Gate = Arc<dyn Fn(Kind, &str, &str) -> Pin<Box<dyn Future<Output = ()> + Send>> + Send + Sync>;

/// A hook that delays a request or its response. It resolves when the message may proceed.
pub type RequestGate = Arc<dyn Fn() -> Pin<Box<dyn Future<Output = ()> + Send>> + Send + Sync>;

/// How often the apiserver says how far an unchanged collection is complete.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Bookmarks {
    /// Every few seconds.
    Frequent,
    /// Whenever the watch is opened, and otherwise only as often as it needs to resume.
    Rare,
}

/// A client of a cluster. Clones share their connections.
#[derive(Clone)]
pub struct Client {
    pub(crate) endpoints: Arc<Endpoints>,
    /// Identifies the leader election that this process won. The apiserver rejects writes with this fence once another
    /// leader is elected.
    fence: Option<proto::Fence>,
    /// The revisions of the caches on which this client's writes are based.
    based_on: Option<Shown>,
    /// The field manager recorded for writes. Empty means none.
    field_manager: &'static str,
    pub(crate) deadline: Duration,
    pub(crate) on_outage: OnOutage,
    /// Whether the cluster's recovery mode decides if a write is repeated after an error.
    pub(crate) follows_recovery: bool,
    /// Called when a call has failed at every apiserver, and tries them again.
    pub(crate) on_retry: Option<fn(&Error)>,
    /// Called after each request.
    pub(crate) observer: Option<Observer>,
    /// Delays the events of watches.
    gate: Option<Gate>,
    /// Delays requests and their responses.
    pub(crate) request_gate: Option<RequestGate>,
    /// Batches writes that are ready at the same time.
    pub(crate) batcher: Option<Arc<WriteBatcher>>,
    /// The revision to read at, or `None` for the latest revision.
    pub(crate) revision: Option<u64>,
    /// The user that the client impersonates.
    pub(crate) impersonation: Option<Arc<proto::Impersonation>>,
    /// Whether the status of an apiserver includes the checksums of its recent states.
    pub(crate) wants_checksums: bool,
    /// Whether a request ID that the caller has chosen is too recent for the store to have forgotten it.
    pub(crate) has_recent_request_ids: bool,
}

impl Client {
    /// Creates a client of the cluster. It connects on first use.
    pub fn new(entry: &ClusterEntry) -> Result<Self, Error> {
        Self::with_route(entry, Route::External)
    }

    /// Creates a client that faults on the cluster's clients do not affect. This function is not part of the stable API.
    #[doc(hidden)]
    pub fn internal(entry: &ClusterEntry) -> Result<Self, Error> {
        Self::with_route(entry, Route::Internal)
    }

    fn with_route(entry: &ClusterEntry, route: Route) -> Result<Self, Error> {
        let mut tls = ClientTlsConfig::new().ca_certificate(Certificate::from_pem(&entry.ca)).domain_name(SERVER_NAME);
        if !entry.certificate.is_empty() {
            tls = tls.identity(Identity::from_pem(&entry.certificate, &entry.key));
        }
        let origin = Caller::of_pem(&entry.certificate).map(|caller| Origin { caller, link_port: None });
        let endpoints = Endpoints::new(&entry.endpoints, connector(tls, route), origin)?;
        Ok(Self::with_endpoints(endpoints.with_bearer(Bearer::new(&entry.token)?)))
    }

    /// Creates the client of one of Squall's own components. This function is not part of the stable API.
    #[doc(hidden)]
    pub fn for_component(endpoints: &[String], files: &TlsFlags, link_port: Option<u16>) -> Result<Self, Error> {
        let unreadable = |error| Error::Config(format!("{error:#}"));
        let connect =
            connector(tls::client(files).map_err(unreadable)?, link_port.map_or(Route::Internal, Route::Proxied));
        let origin = tls::caller(files).map_err(unreadable)?.map(|caller| Origin { caller, link_port });
        Ok(Self::with_endpoints(Endpoints::new(endpoints, connect, origin)?).following_recovery(true))
    }

    /// Creates a client for `endpoints` that opens its connections with `connect`.
    pub fn connect(endpoints: &[String], connect: Connect) -> Result<Self, Error> {
        Endpoints::new(endpoints, connect, None).map(Self::with_endpoints)
    }

    fn with_endpoints(endpoints: Endpoints) -> Self {
        Self {
            endpoints: Arc::new(endpoints),
            fence: None,
            based_on: None,
            field_manager: "",
            deadline: DEFAULT_DEADLINE,
            on_outage: OnOutage::Retry,
            follows_recovery: false,
            on_retry: None,
            observer: None,
            gate: None,
            request_gate: None,
            batcher: None,
            revision: None,
            impersonation: None,
            wants_checksums: true,
            has_recent_request_ids: false,
        }
    }

    /// Returns a client that shares these connections and tries the endpoint at `index` first.
    #[must_use]
    pub fn with_first_endpoint(&self, index: usize) -> Self {
        Self { endpoints: Arc::new(self.endpoints.starting_at(index)), ..self.clone() }
    }

    /// Returns a client whose writes carry `fence`, so that they are rejected once another leader is elected.
    #[must_use]
    pub fn fenced(&self, fence: proto::Fence) -> Self {
        Self { fence: Some(fence), ..self.clone() }
    }

    /// Returns a client whose writes carry the cache revisions on which they are based. The journal (the cluster's log
    /// of all changes) records these revisions.
    #[must_use]
    pub fn based_on(&self, based_on: Shown) -> Self {
        Self { based_on: Some(based_on), ..self.clone() }
    }

    /// Returns a client whose writes record `field_manager` as the owner of the fields that they change.
    #[must_use]
    pub fn with_field_manager(&self, field_manager: &'static str) -> Self {
        Self { field_manager, ..self.clone() }
    }

    /// Returns a client with a different deadline for each call.
    #[must_use]
    pub fn with_deadline(&self, deadline: Duration) -> Self {
        Self { deadline, ..self.clone() }
    }

    /// Returns a client that retries each request with the same request ID until the outcome is known.
    ///
    /// A caller that gives up and sends a new write may find that both writes were applied, because a frozen apiserver
    /// applies the first write when it resumes.
    #[must_use]
    pub fn persistent(&self) -> Self {
        self.with_deadline(PERSISTENT_DEADLINE)
    }

    /// Returns a client for a caller that chooses request IDs itself, and repeats a write only at once. This function is
    /// not part of the stable API.
    #[doc(hidden)]
    #[must_use]
    pub fn with_recent_request_ids(&self) -> Self {
        Self { has_recent_request_ids: true, ..self.clone() }
    }

    /// Returns a client whose calls fail once every apiserver has refused or reset the connection, or has no quorum. A call
    /// that gets no response still waits until its deadline.
    #[must_use]
    pub fn failing_fast(&self) -> Self {
        Self { on_outage: OnOutage::Fail, ..self.clone() }
    }

    /// Like [`Self::failing_fast`], but a call waits for a quorum for a minute, as a read does in Kubernetes. This function
    /// is not part of the stable API.
    #[doc(hidden)]
    #[must_use]
    pub fn waiting_for_quorum(&self) -> Self {
        Self { on_outage: OnOutage::WaitForQuorum, ..self.clone() }
    }

    /// Sets whether a write is repeated after an error only in a cluster with `--recovery squall`. This function is not
    /// part of the stable API.
    #[doc(hidden)]
    #[must_use]
    pub fn following_recovery(self, follows_recovery: bool) -> Self {
        Self { follows_recovery, ..self }
    }

    /// Returns a client whose calls end with the first error of an attempt that may have reached an apiserver. A call that
    /// gets no response still waits until its deadline. This function is not part of the stable API.
    #[doc(hidden)]
    #[must_use]
    pub fn without_repeats(&self) -> Self {
        Self { on_outage: OnOutage::NeverRepeat, ..self.clone() }
    }

    /// Returns a client that calls `hook` whenever a call has failed at every apiserver and tries them again.
    #[must_use]
    pub fn with_retry_hook(&self, hook: fn(&Error)) -> Self {
        Self { on_retry: Some(hook), ..self.clone() }
    }

    /// Returns a client that reports each request to `observer`.
    #[must_use]
    pub fn observed_by(&self, observer: Observer) -> Self {
        Self { observer: Some(observer), ..self.clone() }
    }

    /// Returns a client whose watches wait for `gate` before they deliver a change.
    #[must_use]
    pub fn gated(&self, gate: Gate) -> Self {
        Self { gate: Some(gate), ..self.clone() }
    }

    /// Returns a client that waits for `gate` before it sends a request and before it returns a response.
    #[must_use]
    pub fn with_request_gate(&self, gate: RequestGate) -> Self {
        Self { request_gate: Some(gate), ..self.clone() }
    }

    /// Returns a client that batches concurrent writes into one request. Intended for write-heavy processes.
    #[must_use]
    pub fn with_write_batching(&self) -> Self {
        Self { batcher: Some(Arc::default()), ..self.clone() }
    }

    /// Returns a client that reads objects as they were at `revision`. The caller must be an administrator.
    #[must_use]
    pub fn at(&self, revision: u64) -> Self {
        Self { revision: Some(revision), ..self.clone() }
    }

    /// Returns a client that impersonates `user` as a member of `groups`. The caller needs permission to impersonate.
    #[must_use]
    pub fn acting_as(&self, user: &str, groups: &[&str]) -> Self {
        let groups = groups.iter().map(|group| (*group).to_owned()).collect();
        let impersonation = proto::Impersonation { user: user.to_owned(), groups };
        Self { impersonation: Some(Arc::new(impersonation)), ..self.clone() }
    }

    pub(crate) async fn wait_at_watch_gate(&self, object: &Object) {
        if let Some(gate) = &self.gate {
            gate(object.kind(), &object.meta().namespace, &object.meta().name).await;
        }
    }

    /// Returns the URLs of the apiservers.
    #[must_use]
    pub fn endpoints(&self) -> Vec<String> {
        self.endpoints.addresses()
    }

    pub(crate) fn replace_endpoints(&self, addresses: &[String]) -> Result<(), Error> {
        self.endpoints.replace(addresses)
    }

    /// Returns the connections to all apiservers, starting with the apiserver that responded last.
    pub(crate) fn channels(&self) -> Vec<(String, AuthChannel)> {
        self.endpoints.in_order()
    }

    pub(crate) fn field_manager(&self) -> &'static str {
        self.field_manager
    }

    pub(crate) fn deadline(&self) -> Duration {
        self.deadline
    }

    /// Switches away from the apiserver at `index`, unless another caller already has. A watch calls this when its
    /// stream breaks.
    pub(crate) fn fail_over(&self, index: usize) {
        self.endpoints.fail_over(index);
    }

    pub(crate) fn options(&self, options: proto::WriteOptions) -> proto::WriteOptions {
        proto::WriteOptions {
            fence: self.fence.clone().or(options.fence),
            shown: self.based_on.or(options.shown),
            field_manager: match options.field_manager.is_empty() {
                true => self.field_manager.to_owned(),
                false => options.field_manager,
            },
            ..options
        }
    }

    /// Wraps a message in a request and adds the impersonation headers.
    pub(crate) fn new_request<Q>(&self, request: Q) -> Result<Request<Q>, Error> {
        let mut request = Request::new(request);
        if let Some(proto::Impersonation { user, groups }) = self.impersonation.as_deref() {
            let header_value = |name: &str| {
                name.parse().map_err(|_| Error::Config(format!("{name:?} is not a valid user or group name")))
            };
            request.metadata_mut().insert("impersonate-user", header_value(user)?);
            for group in groups {
                request.metadata_mut().append("impersonate-group", header_value(group)?);
            }
        }
        Ok(request)
    }
}
