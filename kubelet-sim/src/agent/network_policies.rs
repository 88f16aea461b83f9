//! Keeps the runtime's firewall rules up to date, and holds back a container until the rules cover its pod.
//!
//! NetworkPolicies are always watched. All pods and namespaces are watched only while a policy exists.

use std::collections::HashSet;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use squall_api::Kind;
use squall_api::core::v1::{Namespace, Pod};
use squall_api::kinds::is_pod_terminal;
use squall_client::{Cache, Change, Client, Error, Selection};
use squall_network_policy::{Cluster, PodView, Policy, Rules, WatchedPolicy, compile};
use squall_proto::squall::cri::v1::firewall_client::FirewallClient;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep};
use tonic::{Code, Status};

use super::runtime_client::Transport;
use crate::environment::NAME_SERVER;
use crate::firewall_rules;

/// The delay before rules are sent again to a runtime that did not respond.
const RETRY_DELAY: Duration = Duration::from_millis(100);
/// The delay before a rejected watch is tried again.
const WATCH_RETRY_DELAY: Duration = Duration::from_secs(60);
/// The pause between two updates, as a multiple of the time that the last update took.
const SYNC_PAUSE_FACTOR: u32 = 4;
const MAX_SYNC_PAUSE: Duration = Duration::from_secs(1);

/// Enforces NetworkPolicies for the nodes of this process.
pub struct NetworkPolicies {
    firewall: FirewallClient<Transport>,
    coverage: watch::Sender<Coverage>,
    /// The number of container starts so far.
    starts: AtomicU64,
    /// Whether a policy, a pod or a namespace has changed since the rules were compiled.
    are_rules_stale: AtomicBool,
    /// Notified when the rules may have to be sent.
    changed: Notify,
}

/// Which containers may start.
enum Coverage {
    /// None, until the policies have been listed.
    Unknown,
    /// All, because there is nothing to enforce.
    NotNeeded,
    /// Those of the pods with these UIDs, if they are among the first `starts` container starts.
    Pods { uids: HashSet<String>, starts: u64 },
}

impl NetworkPolicies {
    /// Creates the enforcement for the runtime behind `transport`. [`Self::follow`] runs it.
    pub fn new(transport: Transport) -> Self {
        Self {
            firewall: FirewallClient::new(transport),
            coverage: watch::Sender::new(Coverage::Unknown),
            starts: AtomicU64::new(0),
            are_rules_stale: AtomicBool::new(true),
            changed: Notify::new(),
        }
    }

    /// Waits until a container of the pod may start.
    ///
    /// The rules cover a pod once its address has come back through the watch, which also delivers it to the other
    /// nodes. The rules are sent again for each start, because a restarted runtime has none.
    pub async fn wait_for_rules(&self, pod: &Pod) {
        let earlier_starts = self.starts.fetch_add(1, Ordering::SeqCst);
        self.changed.notify_one();
        let is_covered = |coverage: &Coverage| match coverage {
            Coverage::Unknown => false,
            Coverage::NotNeeded => true,
            Coverage::Pods { uids, starts } => *starts > earlier_starts && uids.contains(&pod.metadata.uid),
        };
        // This cannot fail, because `self` holds the sender.
        drop(self.coverage.subscribe().wait_for(is_covered).await);
    }

    /// Watches the policies and updates the rules. If the apiserver rejects a watch, pods run without policies.
    pub async fn follow(&self, client: &Client) -> Infallible {
        loop {
            if let Some(kind) = Kind::find("networking.k8s.io", "networkpolicies") {
                let error = self.enforce(client, kind).await;
                tracing::warn!(%error, "network policies are not enforced, because a watch failed");
            }
            self.lift_rules_until(sleep(WATCH_RETRY_DELAY)).await;
        }
    }

    async fn enforce(&self, client: &Client, kind: Kind) -> Error {
        let policies = Cache::<WatchedPolicy>::new();
        let policy_changed = Notify::new();
        let on_change = |_| {
            policy_changed.notify_one();
            self.invalidate_rules();
        };
        let first_policy = async || {
            while policies.is_empty() {
                policy_changed.notified().await;
            }
        };
        let enforcing = async {
            policies.wait_for(1).await;
            loop {
                if policies.is_empty() {
                    self.lift_rules_until(first_policy()).await;
                }
                if let Err(error) = Box::pin(self.enforce_while_policies_exist(client, &policies)).await {
                    return error;
                }
            }
        };
        tokio::select! {
            error = policies.follow(client.clone(), Selection::all(kind), on_change) => error,
            error = enforcing => error,
        }
    }

    /// Allows all connections until `end` completes. The runtime may still have the rules of a previous kubelet.
    async fn lift_rules_until(&self, end: impl Future<Output = ()>) {
        self.coverage.send_replace(Coverage::NotNeeded);
        let clearing = async {
            while !self.send(&Rules::default()).await {
                sleep(RETRY_DELAY).await;
            }
            std::future::pending::<Infallible>().await
        };
        tokio::select! {
            () = end => {}
            never = clearing => match never {},
        }
    }

    async fn enforce_while_policies_exist(
        &self,
        client: &Client,
        policies: &Cache<WatchedPolicy>,
    ) -> Result<(), Error> {
        self.coverage.send_replace(Coverage::Unknown);
        let pods = Cache::new();
        // With exactly this selector, the apiserver shows a kubelet the network fields of other nodes' pods.
        let bound = Selection { fields: "spec.nodeName!=".to_owned(), ..Selection::all(Kind::Pod) };
        let namespaces = Cache::new();
        let on_pod_change = |change: Change<Pod>| {
            if affects_rules(&change) {
                self.invalidate_rules();
            }
        };
        let on_change = |_| self.invalidate_rules();
        tokio::select! {
            error = pods.follow(client.clone(), bound, on_pod_change) => Err(error),
            error = namespaces.follow(client.clone(), Selection::all(Kind::Namespace), on_change) => Err(error),
            () = self.sync(policies, &pods, &namespaces) => Ok(()),
        }
    }

    fn invalidate_rules(&self) {
        self.are_rules_stale.store(true, Ordering::SeqCst);
        self.changed.notify_one();
    }

    /// Sends the rules after each change, until no policy is left.
    async fn sync(&self, policies: &Cache<WatchedPolicy>, pods: &Cache<Pod>, namespaces: &Cache<Namespace>) {
        pods.wait_for(1).await;
        namespaces.wait_for(1).await;
        self.are_rules_stale.store(true, Ordering::SeqCst);
        let mut compiled = Rules::default();
        let mut uids = HashSet::new();
        while !policies.is_empty() {
            let began = Instant::now();
            let starts = self.starts.load(Ordering::SeqCst);
            if self.are_rules_stale.swap(false, Ordering::SeqCst) {
                let mut pods = pods.all();
                pods.retain(|pod| !pod.status.pod_ip.is_empty());
                compiled = rules(&policies.all(), &pods, namespaces);
                uids = pods.into_iter().map(|pod| pod.metadata.uid.clone()).collect();
            }
            if !self.send(&compiled).await {
                sleep(RETRY_DELAY).await;
                continue;
            }
            self.coverage.send_replace(Coverage::Pods { uids: uids.clone(), starts });
            sleep(began.elapsed().saturating_mul(SYNC_PAUSE_FACTOR).min(MAX_SYNC_PAUSE)).await;
            self.changed.notified().await;
        }
    }

    /// Sends the rules to the runtime. Returns false if they should be sent again.
    async fn send(&self, rules: &Rules) -> bool {
        let Err(status) = self.firewall.clone().set_rules(firewall_rules::encode(rules)).await else { return true };
        if is_permanent(&status) && *rules != Rules::default() {
            tracing::warn!(%status, "network policies are not enforced, because the runtime rejected the rules");
            // The runtime would otherwise keep enforcing the last rules that it accepted.
            let cleared = self.firewall.clone().set_rules(firewall_rules::encode(&Rules::default())).await;
            return cleared.err().is_none_or(|status| is_permanent(&status));
        }
        tracing::debug!(%status, "could not send the firewall rules to the runtime");
        is_permanent(&status)
    }
}

/// Returns whether sending the same rules again cannot succeed, as when they exceed the maximum size of a message.
fn is_permanent(status: &Status) -> bool {
    matches!(status.code(), Code::OutOfRange | Code::InvalidArgument)
}

/// Returns whether the rules depend on this change. Most changes only affect a pod's conditions.
fn affects_rules(change: &Change<Pod>) -> bool {
    let (Some(old), Some(new)) = (&change.old, &change.new) else { return true };
    old.metadata.uid != new.metadata.uid
        || old.metadata.labels != new.metadata.labels
        || old.status.pod_ip != new.status.pod_ip
        || is_pod_terminal(old) != is_pod_terminal(new)
}

/// Returns the rules for the pods that are still running. The address of a finished pod may belong to another pod.
fn rules(policies: &[Arc<WatchedPolicy>], pods: &[Arc<Pod>], namespaces: &Cache<Namespace>) -> Rules {
    let policies: Vec<Policy> = policies.iter().map(|watched| watched.policy.clone()).collect();
    let mut views = Vec::new();
    let mut node_addresses = Vec::new();
    for pod in pods.iter().filter(|pod| !is_pod_terminal(pod)) {
        let namespace = namespaces.get("", &pod.metadata.namespace);
        let view = PodView::of(pod, namespace.map(|namespace| namespace.metadata.labels.clone()).unwrap_or_default());
        // As with most network plugins, a pod in the host's network counts as its node.
        if pod.spec.host_network {
            node_addresses.extend(view.address);
        } else {
            views.push(view);
        }
    }
    compile(&policies, Cluster { pods: &views, node_addresses: &node_addresses, name_server: NAME_SERVER.into() })
}
