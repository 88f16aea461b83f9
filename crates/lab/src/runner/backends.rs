//! The pods behind the Service of a load: their versions, and whether NetworkPolicies let its users in.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use squall_api::core::v1::Pod;
use squall_api::kinds::is_pod_terminal;
use squall_checkers::StateReader;
use squall_checkers::load::Pods;
use squall_client::{Cache, Client};
use squall_network_policy::{Member, PodView, Policy, User, WatchedPolicy};
use squall_platform::task::JoinSet;
use squall_referee::history::World;

use super::outside_client::watch_policies;
use super::view::version_of;
use crate::scenario::Load;

/// What the clients of a load know about the cluster.
pub struct Backends {
    reader: StateReader,
    policies: Cache<WatchedPolicy>,
    /// The clients that the requests come from, in turn by chance. They are chosen at the first connection that has any.
    /// An empty list stands for the pod's node, which no policy blocks.
    users: Mutex<Option<Vec<User>>>,
    /// Whether the node takes the place of the users if there are none at the first connection.
    may_use_node: bool,
    /// The latest pod at each address. A node may serve a pod that the apiservers have removed.
    known: Mutex<BTreeMap<IpAddr, Known>>,
    _watch: JoinSet<()>,
}

struct Known {
    uid: String,
    version: String,
}

impl Backends {
    /// Starts to watch the policies, and waits up to `limit` for their list.
    pub async fn start(client: &Client, reader: StateReader, load: &Load, limit: Duration) -> Arc<Self> {
        let mut watch = JoinSet::new();
        let policies = watch_policies(client, "", &mut watch);
        // The requests must also start during a fault that keeps the apiservers from responding.
        drop(tokio::time::timeout(limit, policies.wait_for(1)).await);
        let may_use_node = load.from_node_if_isolated;
        Arc::new(Self {
            reader,
            policies,
            users: Mutex::default(),
            may_use_node,
            known: Mutex::default(),
            _watch: watch,
        })
    }

    /// Returns the pod at an address, and remembers it.
    fn pod<'a>(&self, world: &'a World, address: IpAddr) -> Option<&'a Pod> {
        let mut known = self.known.lock();
        let search = || world.pods().find(|pod| !is_pod_terminal(pod) && pod.status.pod_ip.parse() == Ok(address));
        let remembered = known.get(&address).and_then(|known| world.pod(&known.uid));
        let pod = remembered.filter(|pod| !is_pod_terminal(pod)).or_else(search)?;
        if known.get(&address).is_none_or(|known| known.uid != pod.metadata.uid || known.version != version_of(pod)) {
            known.insert(address, Known { uid: pod.metadata.uid.clone(), version: version_of(pod).to_owned() });
        }
        Some(pod)
    }
}

impl Pods for Backends {
    fn version(&self, pod: IpAddr) -> Option<String> {
        self.reader.with_state(|world| self.pod(world, pod).is_some());
        self.known.lock().get(&pod).map(|known| known.version.clone())
    }

    fn blocking_policy(&self, address: SocketAddr) -> Option<String> {
        if self.policies.is_empty() && self.users.lock().is_some() {
            return None;
        }
        let policies: Vec<Policy> = self.policies.all().iter().map(|watched| watched.policy.clone()).collect();
        self.reader.with_state(|world| {
            // As on the nodes, no policy selects a pod in the host's network.
            let server = member(world, self.pod(world, address.ip()).filter(|pod| !pod.spec.host_network)?);
            // A pod can always reach itself, which says nothing about its users.
            let pods = world.active_pods().map(|pod| member(world, pod)).filter(|other| other.pod != server.pod);
            let pods: Vec<Member> = pods.collect();
            let mut users = self.users.lock();
            if users.is_none() {
                let allowed = User::all_of(&server, address.port(), &policies, &pods);
                *users = (self.may_use_node || !allowed.is_empty()).then_some(allowed);
            }
            let outside = [User::outside()];
            let user = fastrand::choice(users.as_deref().unwrap_or(&outside))?;
            Some(user.blocked_by(&server.pod, address.port(), &policies, &pods)?.name.clone())
        })
    }
}

fn member(world: &World, pod: &Pod) -> Member {
    let labels = world.namespace(&pod.metadata.namespace).map(|namespace| namespace.metadata.labels.clone());
    Member { workload: world.root_of(&pod.metadata).name.to_owned(), pod: PodView::of(pod, labels.unwrap_or_default()) }
}
