//! The displayed objects at one revision. Applying a change moves the view forward, and undoing it moves the view back.
//!
//! The `pod`, `workload`, `rollout`, `route` and `node` modules extract the displayed fields of an object. The `app`
//! module joins a workload with its pods, and `palette` gives each version a color.

mod app;
mod node;
mod palette;
mod pod;
mod rollout;
mod route;
mod untyped;
mod workload;

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;

use squall_api::Described;
use squall_api::apps::v1 as apps;
use squall_api::batch::v1 as batch;
use squall_api::core::v1 as core;
use squall_collections::Order;
use squall_why::ContainerOutput;

pub(crate) use app::App;
pub use node::{Event, Node, Service};
pub use palette::{Color, HUES, Palette};
pub use pod::{Counts, Pod, PodState, repository, tag};
pub use rollout::Rollout;
pub use route::{Route, Share};
pub(crate) use untyped::rollout_kind;
pub use workload::{Deployment, Set, WorkloadPhase};

/// The displayed objects of one kind, by store key.
type ByKey<T> = BTreeMap<Arc<str>, T>;

/// The displayed objects of a cluster at one revision.
#[derive(Debug, Clone, Default)]
pub struct ClusterView {
    /// The store revision of the view.
    pub revision: u64,
    /// All nodes.
    pub nodes: ByKey<Node>,
    /// All pods.
    pub pods: ByKey<Pod>,
    /// All workloads that own pods directly, and all CronJobs and Rollouts.
    pub sets: ByKey<Set>,
    /// All Deployments.
    pub deployments: ByKey<Deployment>,
    /// All services.
    pub services: ByKey<Service>,
    /// All events.
    pub events: ByKey<Event>,
    /// The rules of all Ingresses, HTTPRoutes and GRPCRoutes.
    pub routes: ByKey<Vec<Route>>,
    /// The colors of the versions.
    pub palette: Palette,
}

impl ClusterView {
    /// Sets a key to a value in the store's encoding, or removes the key if `value` is `None`.
    pub fn put(&mut self, key: &Arc<str>, value: Option<&[u8]>) {
        match key.split_once('/').map_or("", |(collection, _)| collection) {
            "pods" => self.put_pod(key, value),
            "nodes" => put(&mut self.nodes, key, value, |node: core::Node| Node::of(&node)),
            "services" => put(&mut self.services, key, value, |service: core::Service| Service::of(&service)),
            "events" => put(&mut self.events, key, value, Event::of),
            "deployments.apps" => put(&mut self.deployments, key, value, |one: apps::Deployment| Deployment::of(&one)),
            "replicasets.apps" => put(&mut self.sets, key, value, |set: apps::ReplicaSet| Set::of_replica_set(&set)),
            "replicationcontrollers" => {
                put(&mut self.sets, key, value, |one: core::ReplicationController| Set::of_controller(&one));
            }
            "statefulsets.apps" => {
                put(&mut self.sets, key, value, |set: apps::StatefulSet| Set::of_stateful_set(&set));
            }
            "daemonsets.apps" => put(&mut self.sets, key, value, |set: apps::DaemonSet| Set::of_daemon_set(&set)),
            "jobs.batch" => put(&mut self.sets, key, value, |job: batch::Job| Set::of_job(&job)),
            "cronjobs.batch" => put(&mut self.sets, key, value, |job: batch::CronJob| Set::of_cron_job(&job)),
            collection @ untyped::ROLLOUTS => {
                let rollout = value.map(|bytes| Ok(Set::of_rollout(&untyped::decode(collection, bytes)?)));
                put_decoded(&mut self.sets, key, rollout);
            }
            collection if untyped::kind_name(collection).is_some() => {
                let routes = value.map(|bytes| Ok(Route::all_of(&untyped::decode(collection, bytes)?)));
                put_decoded(&mut self.routes, key, routes);
            }
            _ => {}
        }
    }

    fn put_pod(&mut self, key: &Arc<str>, value: Option<&[u8]>) {
        if let Some(old) = self.pods.get(key) {
            self.palette.remove(old);
        }
        put(&mut self.pods, key, value, |pod: core::Pod| Pod::of(&pod));
        if let Some(new) = self.pods.get(key) {
            self.palette.add(new);
        }
    }

    /// The collections whose objects are shown, apart from routes and Rollouts.
    pub const COLLECTIONS: [&str; 11] = [
        "pods",
        "nodes",
        "services",
        "events",
        "deployments.apps",
        "replicasets.apps",
        "replicationcontrollers",
        "statefulsets.apps",
        "daemonsets.apps",
        "jobs.batch",
        "cronjobs.batch",
    ];

    /// Returns whether a change to this key affects the view.
    #[must_use]
    pub fn shows(key: &str) -> bool {
        key.split_once('/').is_some_and(|(collection, _)| {
            Self::COLLECTIONS.contains(&collection) || untyped::kind_name(collection).is_some()
        })
    }

    /// Returns the service `namespace/name`.
    #[must_use]
    pub fn service(&self, name: &str) -> Option<&Service> {
        self.services.get(format!("services/{name}").as_str())
    }

    /// Returns the message of an event, with as much of the output of a probe or a hook as `output` says.
    #[must_use]
    pub fn message_of(&self, event: &Event, output: ContainerOutput) -> String {
        let Some(key) = &event.pod else { return event.message.clone() };
        let quoter = self.pods.get(key.as_str()).map(|pod| pod.quoter.clone()).unwrap_or_default();
        quoter.showing(output).quote_event(&event.reason, &event.message)
    }

    /// Returns the ReplicaSets of a Deployment or the Jobs of a CronJob, given the owner's UID, oldest first.
    #[must_use]
    pub fn sets_of(&self, owner: &str) -> Vec<&Set> {
        let mut sets: Vec<_> = self.sets.values().filter(|set| set.owner == owner).collect();
        sets.order_by_key(|set| (set.revision, &set.name));
        sets
    }

    /// Returns the workloads that are not owned by another displayed workload.
    pub fn top_level_sets(&self) -> impl Iterator<Item = &Set> {
        let deployments = self.deployments.values().map(|one| one.uid.as_str());
        let owners: HashSet<&str> = deployments.chain(self.sets.values().map(|set| set.uid.as_str())).collect();
        self.sets.values().filter(move |set| !owners.contains(set.owner.as_str()))
    }
}

fn put<K: Described, T>(objects: &mut ByKey<T>, key: &Arc<str>, value: Option<&[u8]>, of: impl Fn(K) -> T) {
    put_decoded(objects, key, value.map(|bytes| Ok(of(K::from_protobuf(bytes)?))));
}

fn put_decoded<T>(objects: &mut ByKey<T>, key: &Arc<str>, decoded: Option<anyhow::Result<T>>) {
    match decoded {
        None => drop(objects.remove(key)),
        Some(Ok(object)) => drop(objects.insert(key.clone(), object)),
        Some(Err(error)) => tracing::error!(%error, %key, "failed to decode an object for display"),
    }
}
