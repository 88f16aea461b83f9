//! The `killContainer` fault: kills one container, which its kubelet then restarts in place.

use std::fmt::{self, Display};
use std::time::Duration;

use anyhow::Context;
use clap::Args;
use fastrand::Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_api::core::v1::{ContainerStatus, Pod};
use squall_api::kinds::is_pod_active;
use squall_client::Api;
use squall_cluster::{MULTI_NODE, MemberName};
use squall_referee::evidence::Receipt;
use squall_server::faults::{ContainerFault, Fault, FaultClient, InForce, What};

use super::kind::{FaultKind, Injector, Track};
use super::{FaultContext, NotRunning};
use crate::help::examples;

/// The time that a kubelet gets to kill the container.
const KILL_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Kills a running container of one pod. If several pods match, the first by name is chosen.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, Args, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[command(after_help = examples(&["fault kill-container web-0", "fault kill-container -l app=web -c proxy"]))]
pub struct KillContainer {
    /// Name of the pod [default: the first pod that matches]
    pod: Option<String>,
    /// Label selector for the pod
    #[arg(short = 'l', long)]
    selector: Option<String>,
    /// Node of the pod
    #[arg(long)]
    node: Option<String>,
    /// Name of the container [default: the pod's first container]
    #[arg(short, long)]
    container: Option<String>,
}

/// A container that has been killed. There is nothing to heal.
pub struct KilledContainer {
    pub pod: String,
    pub node: String,
    container: String,
}

impl FaultKind for KillContainer {
    const FORM: &'static str = "{pod, selector, node, container}";
    const EFFECT: &'static str = "Kill one container (SIGKILL); its kubelet restarts it";
    const TRACK: Track = Track::Others;
    const WEIGHT: u32 = 0;

    fn injector(&self) -> Injector<'_> {
        Injector::Container(self)
    }

    fn generate(random: &mut Rng) -> Self {
        Self { node: Some(format!("node-{}", random.usize(..3))), ..Self::default() }
    }
}

impl KillContainer {
    /// Has the pod's kubelet kill the container, and waits until it has done so.
    pub(super) async fn inject(&self, name: &str, context: &FaultContext<'_>) -> anyhow::Result<KilledContainer> {
        let api = Api::<Pod>::new(context.client.clone(), context.namespace);
        let pods = api.list(self.selector.as_deref().unwrap_or_default(), "").await.context("listing the pods")?;
        let found = pods.iter().find_map(|pod| Some((pod, self.victim_in(pod)?)));
        let (pod, status) =
            found.ok_or_else(|| NotRunning(format!("{} in namespace {}", self.victim(), context.namespace)))?;
        let node = pod.spec.node_name.clone();
        let id = status.container_id.rsplit('/').next().unwrap_or_default().to_owned();
        let what = What::Container(ContainerFault { node: node.clone(), id });
        let kubelet = kubelet_of(&node, context).await?;
        let operation = || format!("asking the kubelet of {node} to kill the container");
        kubelet.inject(Fault { name: name.to_owned(), what: Some(what) }).await.with_context(operation)?;
        let killed = tokio::time::timeout(KILL_TIMEOUT, wait_for_effect(&kubelet, name)).await;
        kubelet.heal(name).await.with_context(operation)?;
        killed.with_context(operation)??;
        Ok(KilledContainer { pod: pod.metadata.name.clone(), node, container: status.name.clone() })
    }

    fn victim_in<'a>(&self, pod: &'a Pod) -> Option<&'a ContainerStatus> {
        let is_selected = is_pod_active(pod)
            && self.pod.as_ref().is_none_or(|name| name.trim_start_matches("pod/") == pod.metadata.name)
            && self.node.as_ref().is_none_or(|node| *node == pod.spec.node_name);
        let name = self.container.as_ref().unwrap_or(&pod.spec.containers.first()?.name);
        let mut statuses = pod.status.container_statuses.iter().chain(&pod.status.init_container_statuses);
        statuses.find(|status| is_selected && status.name == *name && status.state.running.is_some())
    }

    fn victim(&self) -> String {
        let phrase = |word: &str, value: &Option<String>, default: &str| {
            value.as_ref().map_or_else(|| default.to_owned(), |value| format!("{word} {value}"))
        };
        [
            phrase("container", &self.container, "the first container"),
            phrase(" of", &self.pod, " of a pod"),
            phrase(" with", &self.selector, ""),
            phrase(" on", &self.node, ""),
        ]
        .concat()
    }
}

async fn kubelet_of(node: &str, context: &FaultContext<'_>) -> anyhow::Result<FaultClient> {
    let cluster = context.cluster.lock().await;
    let own: Option<MemberName> = node.replacen("node-", "kubelet-", 1).parse().ok();
    let own = own.with_context(|| format!("{node} is not one of the cluster's own nodes"))?;
    cluster.switch(if cluster.options().crowd { MULTI_NODE } else { own })
}

async fn wait_for_effect(kubelet: &FaultClient, name: &str) -> anyhow::Result<()> {
    let has_effect = |active: &InForce| {
        active.fault.as_ref().is_some_and(|fault| fault.name == name)
            && active.receipt.as_ref().is_some_and(|receipt| receipt.count > 0)
    };
    while !kubelet.list().await?.iter().any(has_effect) {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

impl KilledContainer {
    pub fn receipt(&self) -> Receipt {
        let text = format!("container {} of pod {} ended by SIGKILL", self.container, self.pod);
        Receipt { took_effect: true, failed: false, text }
    }
}

impl Display for KillContainer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "kill {}", self.victim())
    }
}
