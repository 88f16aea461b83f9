//! Applies NetworkPolicies to requests that a user sends by hand, as for a client outside the cluster. To the nodes, these
//! requests come from the node itself, which no policy blocks.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use squall_api::core::v1::Pod;
use squall_api::kinds::{Meta, is_pod_terminal};
use squall_api::{Kind, Object};
use squall_checkers::load::Pods;
use squall_client::{Cache, Client, Selection};
use squall_network_policy::{Labels, PodView, User, WatchedPolicy};
use squall_platform::task::JoinSet;

use super::view::version_of;

const RETRY_DELAY: Duration = Duration::from_millis(500);

/// What a client outside the cluster meets at the pods of one namespace.
pub struct OutsideClient {
    policies: Cache<WatchedPolicy>,
    /// The pods, grouped by address.
    pods: Cache<Pod>,
    _watches: JoinSet<()>,
}

impl OutsideClient {
    /// Starts to watch the pods and the policies of a namespace.
    #[must_use]
    pub fn start(client: &Client, namespace: &str) -> Arc<Self> {
        let mut watches = JoinSet::new();
        let policies = watch_policies(client, namespace, &mut watches);
        let pods = Cache::grouped(|pod: &Pod| &pod.status.pod_ip);
        watches.spawn(follow(pods.clone(), client.clone(), Kind::Pod, namespace.to_owned()));
        Arc::new(Self { policies, pods, _watches: watches })
    }

    /// Waits until the pods and the policies are known. Until then, no connection is blocked.
    pub async fn synced(&self) {
        self.policies.wait_for(1).await;
        self.pods.wait_for(1).await;
    }

    fn pod(&self, address: IpAddr) -> Option<Arc<Pod>> {
        self.pods.group(&address.to_string()).into_iter().find(|pod| !is_pod_terminal(pod))
    }
}

impl Pods for OutsideClient {
    fn version(&self, pod: IpAddr) -> Option<String> {
        self.pod(pod).map(|pod| version_of(&pod).to_owned())
    }

    fn blocking_policy(&self, address: SocketAddr) -> Option<String> {
        // As on the nodes, no policy selects a pod in the host's network.
        let pod = self.pod(address.ip()).filter(|pod| !pod.spec.host_network)?;
        let policies = Vec::from_iter(self.policies.all().iter().map(|watched| watched.policy.clone()));
        // The labels of a namespace matter only if the client is a pod.
        let server = PodView::of(&pod, Labels::new());
        Some(User::outside().blocked_by(&server, address.port(), &policies, &[])?.name.clone())
    }
}

/// Returns a cache of the policies in a namespace, or in all if it is empty. A new task in `watches` fills it.
pub(super) fn watch_policies(client: &Client, namespace: &str, watches: &mut JoinSet<()>) -> Cache<WatchedPolicy> {
    let policies = Cache::new();
    if let Some(kind) = Kind::find("networking.k8s.io", "networkpolicies") {
        watches.spawn(follow(policies.clone(), client.clone(), kind, namespace.to_owned()));
    }
    policies
}

async fn follow<K>(cache: Cache<K>, client: Client, kind: Kind, namespace: String)
where
    K: Meta + TryFrom<Object, Error = Kind> + Send + Sync,
{
    let selection = Selection { namespace, ..Selection::all(kind) };
    loop {
        // Only a fault makes an apiserver reject this watch.
        drop(cache.follow(client.clone(), selection.clone(), drop).await);
        tokio::time::sleep(RETRY_DELAY).await;
    }
}
