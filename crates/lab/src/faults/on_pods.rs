//! Applies a fault to pods, and keeps it on the right pods while they come and go.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use anyhow::ensure;
use squall_api::core::v1::Pod;
use squall_client::ResourceRef;
use squall_platform::time::Instant;
use squall_referee::evidence::{Harm, Receipt};
use squall_server::faults::{LinkFault, PodEffect, PodFault};
use squall_server::flags::TimingProfile;

use super::links::in_real_time;
use super::pod_delivery::Delivery;
use super::pods::{Amount, Choice, PodWatch, Pods, Source, Victim, writes};
use super::{FaultContext, NotRunning};

/// How soon a member that has restarted gets the fault again.
const RESEND_INTERVAL: Duration = Duration::from_millis(250);
/// How long a signal may take to reach its containers. It never does if they have exited unnoticed.
const SIGNAL_TIMEOUT: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(10);
const MAX_LISTED_PODS: usize = 8;

/// What a fault does to pods.
#[derive(Debug, Clone, PartialEq)]
pub enum PodAction {
    Kill,
    Terminate,
    Freeze,
    Unready,
    /// Deletes the pods, with this grace period in seconds or with their own.
    Delete(Option<u32>),
    /// Replaces their images with one that does nothing.
    Fail,
    /// Disrupts the traffic between two ends.
    Link(LinkFault),
}

/// A fault on pods that has been injected.
pub struct ActivePodFault {
    action: PodAction,
    timing: TimingProfile,
    description: String,
    /// The victims, or the two ends of a link. An end without a choice is any peer.
    choices: [Option<Choice>; 2],
    watch: PodWatch,
    delivery: Delivery,
    /// Every victim so far, as `namespace/name`.
    struck: BTreeSet<String>,
    /// The pods whose images were replaced, by UID.
    failed: BTreeMap<String, Arc<Pod>>,
    pub since: Instant,
    error: Option<String>,
}

impl PodAction {
    /// Returns whether the fault is over as soon as it has struck.
    pub const fn is_instant(&self) -> bool {
        matches!(self, Self::Kill | Self::Terminate | Self::Delete(_))
    }

    /// Returns whether the fault aims at single containers.
    pub const fn is_signal(&self) -> bool {
        matches!(self, Self::Kill | Self::Terminate | Self::Freeze)
    }
}

impl ActivePodFault {
    pub async fn inject(
        action: PodAction,
        selections: [Option<&Pods>; 2],
        name: &str,
        description: String,
        context: &FaultContext<'_>,
    ) -> anyhow::Result<Self> {
        let timing = context.cluster.lock().await.options().timing;
        let [first, second] = selections
            .map(|pods| pods.map(|pods| Choice::new(pods, context.namespace)).transpose().map_err(anyhow::Error::msg));
        let choices = [first?, second?];
        let watch = PodWatch::start(context.client).await?;
        for Choice { selection, .. } in choices.iter().flatten() {
            if let (Source::Workload(kind, name), [namespace]) = (&selection.source, &selection.namespaces[..]) {
                context.client.get(&ResourceRef::object(*kind, namespace, name), "").await?;
            }
        }
        let delivery = Delivery::new(name, context).await;
        let (struck, failed) = Default::default();
        let mut fault = Self {
            action,
            timing,
            description,
            choices,
            watch,
            delivery,
            struck,
            failed,
            since: Instant::now(),
            error: None,
        };
        fault.choose();
        for choice in fault.choices.iter().flatten() {
            let selection = &choice.selection;
            let may_wait =
                !(fault.action.is_instant() || selection.is_fixed || matches!(selection.source, Source::Named(_)));
            let has_drawn_none = selection.amount == Amount::Percent(0);
            ensure!(
                may_wait || has_drawn_none || choice.victims().next().is_some(),
                NotRunning(format!("a pod that matches \"{selection}\""))
            );
        }
        if let Err(error) = fault.apply(context).await {
            fault.heal(context).await?;
            return Err(error);
        }
        Ok(fault)
    }

    pub const fn is_instant(&self) -> bool {
        self.action.is_instant()
    }

    /// Returns the names of all victims so far.
    pub fn victims(&self) -> Vec<String> {
        self.struck.iter().map(|pod| format!("pod {pod}")).collect()
    }

    pub fn harm(&self) -> Harm {
        Harm::Pods(self.struck.clone())
    }

    /// Follows the pods until `end` completes.
    pub async fn follow(&mut self, context: &FaultContext<'_>, end: impl Future<Output = ()>) {
        let mut end = std::pin::pin!(end);
        while !self.is_instant() {
            tokio::select! {
                biased;
                () = &mut end => return,
                _ = tokio::time::timeout(RESEND_INTERVAL, self.watch.changed()) => {}
            }
            self.choose();
            // Whatever has failed is tried again in the next round.
            self.error = self.apply(context).await.err().map(|error| format!("{error:#}"));
            if let Err(error) = self.watch.check() {
                self.error = Some(format!("{error:#}"));
                return end.await;
            }
        }
    }

    pub async fn heal(mut self, context: &FaultContext<'_>) -> anyhow::Result<Receipt> {
        let receipts = self.delivery.heal(context).await;
        if self.action == PodAction::Fail {
            writes::restore_all_images(context.client, &self.delivery.name).await?;
        }
        let receipts = receipts?;
        if let Some(error) = self.error {
            return Ok(Receipt::failed(error));
        }
        let is_write = matches!(self.action, PodAction::Delete(_) | PodAction::Fail);
        let took_effect = !self.struck.is_empty() && (is_write || !receipts.is_empty());
        let counts: Vec<String> =
            receipts.iter().map(|(process, receipt)| format!("{} at {process}", receipt.text)).collect();
        let effect = match self.action {
            _ if !took_effect => "nothing was affected",
            PodAction::Kill => "ended by SIGKILL",
            PodAction::Terminate => "sent the stop signal",
            PodAction::Freeze => "frozen",
            PodAction::Unready => "reported as not ready",
            PodAction::Delete(_) => "deleted",
            PodAction::Fail => "left without programs",
            PodAction::Link(_) => &counts.join("; "),
        };
        let mut text = format!("{}: {effect}", list(self.struck.iter().filter_map(|pod| pod.rsplit('/').next())));
        if !self.action.is_instant() {
            text += &format!(", for {:.1} s", self.since.elapsed().as_secs_f64());
        }
        Ok(Receipt { took_effect, failed: false, text })
    }

    fn current(&self) -> impl Iterator<Item = &Victim> {
        self.choices.iter().flatten().flat_map(Choice::victims)
    }

    fn choose(&mut self) {
        let is_eligible = |victim: &Victim| match self.action {
            PodAction::Fail => writes::failed_by(&victim.pod).is_none(),
            _ => !self.action.is_signal() || !victim.containers.is_empty(),
        };
        for choice in self.choices.iter_mut().flatten() {
            choice.update(self.watch.pods_of(&choice.selection), is_eligible);
            let pods = choice.victims().map(|victim| &victim.pod.metadata);
            self.struck.extend(pods.map(|pod| format!("{}/{}", pod.namespace, pod.name)));
        }
    }

    async fn apply(&mut self, context: &FaultContext<'_>) -> anyhow::Result<()> {
        if let PodAction::Delete(grace_period) = self.action {
            let pods: Vec<Arc<Pod>> = self.current().map(|victim| victim.pod.clone()).collect();
            for pod in pods {
                writes::delete(context.client, &pod, grace_period).await?;
            }
            return Ok(());
        }
        let message = self.message();
        self.delivery.send(&message, context).await?;
        while self.is_instant()
            && self.since.elapsed() < SIGNAL_TIMEOUT
            && self.delivery.count().await < message.ids.len() as u64
        {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        self.sync_images(context).await
    }

    /// Returns what the members must do now. Even a fault that needs nothing from them is listed there.
    fn message(&self) -> PodFault {
        let containers = self.current().flat_map(|victim| victim.containers.values().cloned());
        let (effect, ids) = match self.action {
            PodAction::Kill => (PodEffect::Kill, containers.collect()),
            PodAction::Terminate => (PodEffect::Terminate, containers.collect()),
            PodAction::Freeze => (PodEffect::Freeze, containers.collect()),
            PodAction::Unready => {
                (PodEffect::Unready, self.current().map(|victim| victim.pod.metadata.uid.clone()).collect())
            }
            PodAction::Delete(_) | PodAction::Fail | PodAction::Link(_) => (PodEffect::None, Vec::new()),
        };
        let [from, to] = self.choices.each_ref().map(|choice| choice.as_ref().map(addresses).unwrap_or_default());
        let link =
            if let PodAction::Link(link) = &self.action { Some(LinkFault { from, to, ..link.clone() }) } else { None };
        // The probes of a real program keep their full timeouts.
        let timing = if self.current().any(|victim| is_real(&victim.pod)) { TimingProfile::K8s } else { self.timing };
        let link = link.map(|link| in_real_time(link, timing));
        let names = list(self.current().map(|victim| victim.pod.metadata.name.as_str()));
        PodFault { description: format!("{}: {names}", self.description), effect: effect.into(), ids, link }
    }

    /// Replaces the images of the new victims of [`PodAction::Fail`], and restores those of its former victims.
    async fn sync_images(&mut self, context: &FaultContext<'_>) -> anyhow::Result<()> {
        let mut former = self.failed.clone();
        let victims = self.current().filter(|_| self.action == PodAction::Fail).map(|victim| victim.pod.clone());
        let new: Vec<Arc<Pod>> = victims.filter(|pod| former.remove(&pod.metadata.uid).is_none()).collect();
        for pod in new {
            writes::replace_images(context.client, &pod, &self.delivery.name).await?;
            self.failed.insert(pod.metadata.uid.clone(), pod);
        }
        for (uid, pod) in former {
            writes::restore_images(context.client, &pod, &self.delivery.name).await?;
            self.failed.remove(&uid);
        }
        Ok(())
    }
}

/// Returns whether a pod runs a real program or image, which the kubelet shows in the ID of the image.
fn is_real(pod: &Pod) -> bool {
    let mut ids = pod.status.container_statuses.iter().map(|status| &status.image_id);
    ids.any(|id| id.starts_with("process:") || id.starts_with("sha256:"))
}

/// Returns the victims as the end of a link. An empty end would mean any peer.
fn addresses(choice: &Choice) -> String {
    let all: Vec<&str> =
        choice.victims().map(|victim| victim.pod.status.pod_ip.as_str()).filter(|ip| !ip.is_empty()).collect();
    if all.is_empty() { "none".to_owned() } else { all.join(",") }
}

fn list<'a>(mut names: impl Iterator<Item = &'a str>) -> String {
    let listed = names.by_ref().take(MAX_LISTED_PODS).collect::<Vec<_>>().join(", ");
    match names.count() {
        _ if listed.is_empty() => "no pod".to_owned(),
        0 => listed,
        more => format!("{listed} and {more} more"),
    }
}
