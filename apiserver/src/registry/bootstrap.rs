//! Creates the initial objects of every cluster: the system namespaces and their contents, the default roles, and the
//! `kubernetes` service.

use std::sync::LazyLock;
use std::sync::atomic::Ordering;

use futures_util::future::try_join_all;
use jiff::Timestamp;
use squall_api::core::v1::{
    ConfigMap, EndpointAddress, EndpointPort as SubsetPort, EndpointSubset, Endpoints, Namespace, Service,
    ServiceAccount, ServicePort,
};
use squall_api::decode::Decoded;
use squall_api::discovery::v1::{Endpoint, EndpointConditions, EndpointPort, EndpointSlice};
use squall_api::error::Reason;
use squall_api::intstr::IntOrString;
use squall_api::{Error, Kind, Object};
use squall_server::identity::Caller;
use tokio::sync::watch;

use super::api_services::built_in_api_services;
use super::classes::STORAGE;
use super::default_classes::{default_priority_classes, default_storage_class};
use super::default_roles::{CLUSTER_ADMIN_BINDING, cluster_admin_binding, default_roles};
use super::delegation::{authentication_map, delegation_roles};
use super::schema_defined::list_schema_defined;
use super::{Freshness, Registry};
use crate::admission::DeleteOptions;
use crate::keys;
use crate::request::{ResourceRef, Subresource, WriteOptions};
use crate::store::Revision;

const NAMESPACES: [&str; 4] = ["default", "kube-system", "kube-node-lease", "kube-public"];

/// The default roles, priority classes and APIServices. They are built once, because an active cluster checks for them
/// every second.
static DEFAULTS: LazyLock<Vec<Object>> = LazyLock::new(|| {
    [default_roles(), delegation_roles().into(), default_priority_classes(), built_in_api_services()].concat()
});

impl Registry {
    /// Returns whether all initial objects have been created. Stays true if one is deleted later.
    #[must_use]
    pub fn is_bootstrapped(&self) -> bool {
        if self.is_read_only() || self.inner.is_bootstrapped.load(Ordering::Relaxed) {
            return true;
        }
        let last = keys::object(Kind::ClusterRoleBinding, "", CLUSTER_ADMIN_BINDING);
        let exists = self.member().view().state().get(&last).is_some();
        self.inner.is_bootstrapped.fetch_or(exists, Ordering::Relaxed);
        exists
    }

    /// Returns a receiver that is notified whenever a namespace changes.
    #[must_use]
    pub fn watch_namespaces(&self) -> watch::Receiver<Revision> {
        self.member().view().watch_collection(&keys::collection(Kind::Namespace, ""))
    }

    /// Returns whether this member is the leader.
    #[must_use]
    pub fn is_leader(&self) -> bool {
        self.member().is_leader()
    }

    /// Creates missing initial objects. Every apiserver does this, so an object that already exists is not an error.
    ///
    /// The cluster-admin binding is created last, because [`Self::is_bootstrapped`] checks for it.
    pub async fn bootstrap(&self) -> Result<(), Error> {
        self.create_absent(NAMESPACES.map(|name| Object::from(namespace(name)))).await?;
        let storage = self.missing_storage_class().await?;
        let mut defaults = vec![token_tracking_map(self.now()).into()];
        for object in DEFAULTS.iter() {
            if !self.exists(object)? {
                defaults.push(object.clone());
            }
        }
        defaults.extend(storage);
        tokio::try_join!(
            self.populate_namespaces(),
            self.ensure_kubernetes_service(),
            self.ensure_service_cidr(),
            self.ensure_authentication_map(),
            self.create_absent(defaults)
        )?;
        self.inner.has_storage.store(true, Ordering::Relaxed);
        self.create_if_absent(cluster_admin_binding().into()).await
    }

    /// Returns a default StorageClass to create, if the cluster has no StorageClass. Earlier releases did not create
    /// one. This is only checked on the first pass after startup, because users may replace or delete the class.
    async fn missing_storage_class(&self) -> Result<Option<Object>, Error> {
        if self.is_bare || self.inner.has_storage.load(Ordering::Relaxed) {
            return Ok(None);
        }
        let state = if self.is_bootstrapped() {
            self.state(Freshness::MostRecent).await?
        } else {
            self.member().view().state()
        };
        Ok(if list_schema_defined(&state, STORAGE, "")?.is_empty() { default_storage_class() } else { None })
    }

    /// Concurrently creates the objects that do not exist yet.
    pub(super) async fn create_absent(&self, objects: impl IntoIterator<Item = Object>) -> Result<(), Error> {
        try_join_all(objects.into_iter().map(|object| self.create_if_absent(object))).await.map(drop)
    }

    /// Creates the ConfigMap for extension apiservers. A full quota in `kube-system` must not block the other objects.
    async fn ensure_authentication_map(&self) -> Result<(), Error> {
        match self.ensure(authentication_map(self.inner.ca.as_deref(), self.front_proxy()).into()).await {
            Err(error) if error.is(Reason::Forbidden) => {
                tracing::warn!(%error, "could not create the ConfigMap for extension apiservers");
                Ok(())
            }
            other => other,
        }
    }

    /// Creates the `kubernetes` service, whose endpoints are the apiservers.
    async fn ensure_kubernetes_service(&self) -> Result<(), Error> {
        let addresses: Vec<(String, i32)> =
            self.member().status().voters.values().filter_map(|url| host_and_port(url)).collect();
        let address = self.inner.service_range.address(1).to_string();
        let port = addresses.first().map_or(443, |(_, port)| *port);
        self.create_if_absent(kubernetes_service(address, port).into()).await?;
        if addresses.is_empty() {
            return Ok(());
        }
        self.ensure(kubernetes_endpoints(&addresses, port).into()).await?;
        self.ensure(kubernetes_slice(&addresses, port).into()).await
    }

    /// Creates an object if it is missing. The leader also reverts changes to its content.
    async fn ensure(&self, desired: Object) -> Result<(), Error> {
        let resource = resource_of(&desired);
        self.create_if_absent(desired.clone()).await?;
        if !self.is_leader() {
            return Ok(());
        }
        let stored = Object::from_any(&self.get(&resource, "0").await?)?;
        let Some(object) = with_content(stored, desired) else { return Ok(()) };
        let decoded = Decoded { object, warnings: Vec::new() };
        ignore_race(self.update(&resource, decoded, &server_options()).await)
    }

    /// Writes the status of an object that the apiserver maintains, unless the object has changed since it was read.
    pub(crate) async fn update_own_status(&self, object: Object) -> Result<(), Error> {
        let resource = resource_of(&object).with_subresource(Subresource::Status);
        ignore_race(Box::pin(self.update(&resource, Decoded { object, warnings: Vec::new() }, &server_options())).await)
    }

    /// Deletes an object that the apiserver maintains, unless the object has changed since it was read.
    pub(super) async fn delete_own(&self, object: &Object) -> Result<(), Error> {
        let version = &object.meta().resource_version;
        let resource = resource_of(object);
        ignore_race(Box::pin(self.delete(&resource, &DeleteOptions::default(), version, &server_options())).await)
    }

    /// Creates the default service account and the CA ConfigMap in every namespace.
    async fn populate_namespaces(&self) -> Result<(), Error> {
        if self.is_bare {
            return Ok(());
        }
        let state = self.member().view().state();
        for (_, entry) in state.range(&keys::collection(Kind::Namespace, "")) {
            let namespace = super::decode_stored(Kind::Namespace, entry)?;
            if namespace.meta().deletion_timestamp.is_some() {
                continue;
            }
            self.populate_namespace(&namespace.meta().name).await?;
        }
        Ok(())
    }

    /// Creates the default service account and the CA ConfigMap in one namespace.
    pub(super) async fn populate_namespace(&self, name: &str) -> Result<(), Error> {
        let mut account = ServiceAccount::default();
        "default".clone_into(&mut account.metadata.name);
        name.clone_into(&mut account.metadata.namespace);
        let mut outcomes = vec![self.create_if_absent(account.into()).await];
        if let Some(ca) = &self.inner.ca {
            outcomes.push(self.ensure(ca_map(name, ca).into()).await);
        }
        for outcome in outcomes {
            match outcome {
                // The namespace is being deleted, or is gone.
                Err(error) if error.is(Reason::Forbidden) || error.is(Reason::NotFound) => {}
                other => other?,
            }
        }
        Ok(())
    }

    /// Returns whether this member's state has an object with the kind and name of `object`.
    fn exists(&self, object: &Object) -> Result<bool, Error> {
        Ok(self.member().view().state().get(&resource_of(object).key()?).is_some())
    }

    async fn create_if_absent(&self, object: Object) -> Result<(), Error> {
        if self.exists(&object)? {
            return Ok(());
        }
        let resource = ResourceRef::object(object.kind(), &object.meta().namespace, "");
        match Box::pin(self.create(&resource, Decoded { object, warnings: Vec::new() }, &server_options())).await {
            Err(error) if error.is(Reason::AlreadyExists) => Ok(()),
            // An existing service fails with `Invalid`, because its cluster IP is already allocated.
            Err(error) if error.is(Reason::Invalid) && resource.kind == Kind::Service => Ok(()),
            other => other.map(drop),
        }
    }
}

fn resource_of(object: &Object) -> ResourceRef {
    ResourceRef::object(object.kind(), &object.meta().namespace, &object.meta().name)
}

/// Ignores that a concurrent write won. The next round tries again.
fn ignore_race<T>(result: Result<T, Error>) -> Result<(), Error> {
    match result {
        Err(error) if error.is(Reason::Conflict) || error.is(Reason::NotFound) => Ok(()),
        other => other.map(drop),
    }
}

/// Returns write options with the server as the caller. The server is exempt from the RBAC escalation check.
fn server_options() -> WriteOptions {
    WriteOptions { caller: Caller::server(), ..WriteOptions::default() }
}

/// Returns the stored object with the desired content, or `None` if it already has that content.
fn with_content(stored: Object, desired: Object) -> Option<Object> {
    match (stored, desired) {
        (Object::ConfigMap(mut stored), Object::ConfigMap(desired)) if stored.data != desired.data => {
            stored.data = desired.data;
            Some(Object::ConfigMap(stored))
        }
        (Object::Endpoints(mut stored), Object::Endpoints(desired)) if stored.subsets != desired.subsets => {
            stored.subsets = desired.subsets;
            Some(Object::Endpoints(stored))
        }
        (Object::EndpointSlice(mut stored), Object::EndpointSlice(desired))
            if (&stored.endpoints, &stored.ports) != (&desired.endpoints, &desired.ports) =>
        {
            (stored.endpoints, stored.ports) = (desired.endpoints, desired.ports);
            Some(Object::EndpointSlice(stored))
        }
        _ => None,
    }
}

fn namespace(name: &str) -> Namespace {
    let mut namespace = Namespace::default();
    name.clone_into(&mut namespace.metadata.name);
    namespace
}

fn ca_map(namespace: &str, ca: &str) -> ConfigMap {
    let mut map = ConfigMap::default();
    "kube-root-ca.crt".clone_into(&mut map.metadata.name);
    namespace.clone_into(&mut map.metadata.namespace);
    map.data.insert("ca.crt".to_owned(), ca.to_owned());
    map
}

/// Returns the ConfigMap that records when tracking of legacy tokens began. Squall has no legacy tokens, but
/// Kubernetes' controllers look for this object.
fn token_tracking_map(now: Timestamp) -> ConfigMap {
    let mut map = ConfigMap::default();
    "kube-apiserver-legacy-service-account-token-tracking".clone_into(&mut map.metadata.name);
    "kube-system".clone_into(&mut map.metadata.namespace);
    map.data.insert("since".to_owned(), now.strftime("%Y-%m-%d").to_string());
    map
}

fn host_and_port(url: &str) -> Option<(String, i32)> {
    let (host, port) = url.rsplit_once("//")?.1.rsplit_once(':')?;
    Some((host.to_owned(), port.parse().ok()?))
}

fn kubernetes_service(address: String, target: i32) -> Service {
    let mut service = Service::default();
    "kubernetes".clone_into(&mut service.metadata.name);
    "default".clone_into(&mut service.metadata.namespace);
    service.metadata.labels.insert("component".to_owned(), "apiserver".to_owned());
    service.metadata.labels.insert("provider".to_owned(), "kubernetes".to_owned());
    service.spec.cluster_ip = address;
    service.spec.ports.push(ServicePort {
        name: "https".to_owned(),
        protocol: "TCP".to_owned(),
        port: 443,
        target_port: IntOrString::int(target),
        ..ServicePort::default()
    });
    service
}

/// Returns the legacy Endpoints of the `kubernetes` service. As in Kubernetes, a label exempts it from EndpointSlice
/// mirroring.
fn kubernetes_endpoints(addresses: &[(String, i32)], port: i32) -> Endpoints {
    let mut endpoints = Endpoints::default();
    "kubernetes".clone_into(&mut endpoints.metadata.name);
    "default".clone_into(&mut endpoints.metadata.namespace);
    endpoints.metadata.labels.insert("endpointslice.kubernetes.io/skip-mirror".to_owned(), "true".to_owned());
    let address = |(ip, _): &(String, i32)| EndpointAddress { ip: ip.clone(), ..EndpointAddress::default() };
    endpoints.subsets.push(EndpointSubset {
        addresses: addresses.iter().map(address).collect(),
        ports: vec![SubsetPort { name: "https".to_owned(), port, protocol: "TCP".to_owned(), ..SubsetPort::default() }],
        ..EndpointSubset::default()
    });
    endpoints
}

fn kubernetes_slice(addresses: &[(String, i32)], port: i32) -> EndpointSlice {
    let mut slice = EndpointSlice { address_type: "IPv4".to_owned(), ..EndpointSlice::default() };
    "kubernetes".clone_into(&mut slice.metadata.name);
    "default".clone_into(&mut slice.metadata.namespace);
    slice.metadata.labels.insert("kubernetes.io/service-name".to_owned(), "kubernetes".to_owned());
    slice.ports.push(EndpointPort {
        name: Some("https".to_owned()),
        port: Some(port),
        protocol: Some("TCP".to_owned()),
        ..EndpointPort::default()
    });
    slice.endpoints.extend(addresses.iter().map(|(address, _)| Endpoint {
        addresses: vec![address.clone()],
        conditions: EndpointConditions { ready: Some(true), serving: Some(true), terminating: Some(false) },
        ..Endpoint::default()
    }));
    slice
}
