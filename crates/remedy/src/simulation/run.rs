//! Drives one trial (the simulation of a fix): starts a simulated copy of the cluster, runs the fix's commands, and
//! waits until the rollout is complete or stuck.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::io::Write;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use futures_util::future::LocalBoxFuture;
use jiff::Timestamp;
use squall_api::core::v1::{Node, Pod};
use squall_api::kinds::{is_pod_active, is_pod_terminal};
use squall_api::meta::controller_of;
use squall_api::{Kind, Object};
use squall_client::{Cache, Change, Client, Reason, ResourceRef, Selection, WriteOptions};
use squall_platform::time::{Instant, now};
use squall_why::{FinalState, Target};
use tokio::sync::Notify;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::census::{Census, has_copied_owner};
use super::control_plane::ControlPlane;
use super::kubelets::Kubelets;
use super::progress::{partial_progress, quiet_period, remaining_blocker};
use crate::candidate::{Finding, Form};
use crate::objects::{field, get, is_evictable, list};
use crate::operation::Operation;
use crate::trial::{Outcome, Progress, Request};

/// How long to wait for the controllers to react to a change.
const REACTION_TIME: Duration = Duration::from_secs(2);
/// The pause between two commands of a fix. It imitates a user who pastes all commands into a shell at once.
const COMMAND_INTERVAL: Duration = Duration::from_millis(50);

/// Runs a trial inside the simulator, and prints its outcome. This is a [`squall_lab::simulator::Job`].
///
/// # Errors
/// If the request cannot be decoded.
pub fn trial_job(_: u64, request: &[u8], _: CancellationToken) -> anyhow::Result<LocalBoxFuture<'static, ()>> {
    let request: Request = serde_json::from_slice(request).context("decoding the trial")?;
    Ok(Box::pin(async move {
        let result = run(request).await.map_err(|error| format!("{error:#}"));
        // Writing fails only if the parent process is gone.
        drop(writeln!(std::io::stdout(), "{}", serde_json::json!(result)));
    }))
}

async fn run(request: Request) -> anyhow::Result<Outcome> {
    // Move the virtual clock to the present, so that the copied objects have their real ages.
    let present = Timestamp::from_second(request.unix_seconds)?;
    tokio::time::advance(present.duration_since(now()).try_into().unwrap_or_default()).await;
    let mut control_plane = ControlPlane::start(&request.dir, &request.objects).await?;
    let client = control_plane.client.clone();
    let mut subjects = Vec::new();
    for key in &request.subjects {
        subjects.push(get(&client, key).await?.with_context(|| format!("{key} is missing from the copy"))?);
    }
    let trial = Trial {
        request,
        client: client.clone(),
        census: RefCell::new(Census::new(&subjects)),
        subjects,
        pods: Cache::new(),
        nodes: Cache::new(),
        last_change: Cell::new(Instant::now()),
    };
    let pod_changed = Notify::new();
    let record = |change: Change<Pod>| {
        trial.census.borrow_mut().record(change.old.as_deref(), change.new.as_deref());
        trial.last_change.set(Instant::now());
        pod_changed.notify_one();
    };
    let work = async {
        tokio::join!(trial.pods.wait_for(1), trial.nodes.wait_for(1));
        trial.census.borrow_mut().reset_cost();
        let is_involved = |pod: &Pod| has_copied_owner(pod) || trial.census.borrow().includes(pod);
        let kubelets = Kubelets::new(
            client.clone(),
            trial.pods.clone(),
            trial.nodes.clone(),
            trial.request.knows_secrets,
            is_involved,
        )
        .await?;
        tokio::select! {
            Err(error) = kubelets.run(&pod_changed) => Err(error.context("simulating the kubelets")),
            outcome = trial.observe(&mut control_plane, &kubelets) => outcome,
        }
    };
    tokio::select! {
        error = trial.pods.follow(client.clone(), Selection::all(Kind::Pod), record) => Err(error.into()),
        error = trial.nodes.follow(client.clone(), Selection::all(Kind::Node), drop) => Err(error.into()),
        outcome = work => outcome,
    }
}

struct Trial {
    request: Request,
    client: Client,
    /// The objects whose rollout must complete, as they were copied from the real cluster.
    subjects: Vec<Object>,
    pods: Cache<Pod>,
    nodes: Cache<Node>,
    census: RefCell<Census>,
    /// When a pod last changed, or a command last ran.
    last_change: Cell<Instant>,
}

impl Trial {
    async fn observe(&self, control_plane: &mut ControlPlane, kubelets: &Kubelets) -> anyhow::Result<Outcome> {
        let quiet_period = quiet_period(&self.subjects, &self.pods.all(), &self.nodes.all());
        control_plane.start_controllers().await?;
        sleep(REACTION_TIME).await;
        let volumes_before = self.volumes().await?;
        let mut initial_finding = None;
        let mut is_interrupted = false;
        if let Some(candidate) = &self.request.candidate {
            self.census.borrow_mut().reset_cost();
            kubelets.assumptions.take();
            for command in &candidate.commands {
                let result = tokio::select! {
                    biased;
                    result = control_plane.run(command) => result,
                    // Give up a wait that cannot end, so that the outcome names what still blocks the rollout.
                    Ok(Some(_)) = self.wait_for_end(quiet_period), if command.form == Form::Wait => {
                        is_interrupted = true;
                        break;
                    }
                };
                if let Err(error) = result {
                    return Ok(Outcome { command_error: Some(format!("{error:#}")), ..Outcome::default() });
                }
                self.last_change.set(Instant::now());
                sleep(COMMAND_INTERVAL).await;
            }
        } else if let Some(object) = get(&self.client, &self.request.diagnosed).await? {
            initial_finding = Some(Finding::of(&squall_why::diagnose(&self.client, &object, now()).await?));
        }
        let blocker = self.wait_for_end(quiet_period).await?;
        control_plane.check_running()?;
        anyhow::ensure!(!is_interrupted || blocker.is_some(), "the rollout resumed after the wait for it was given up");
        let progress = match blocker.as_ref().and(self.request.subjects.first()) {
            Some(subject) if self.request.operation == Operation::Rollout => {
                partial_progress(&self.client, subject, &self.pods, &self.nodes).await?
            }
            _ if blocker.is_some() => Progress::Stuck,
            _ => Progress::Complete,
        };
        let volumes_after = self.volumes().await?;
        let objects = self.final_objects().await?;
        let ends = self.final_states().await?;
        let mut assumptions: Vec<String> = kubelets.assumptions.take().into_iter().collect();
        assumptions.extend(self.request.operation.assumption().map(str::to_owned));
        if !volumes_after.is_subset(&volumes_before) {
            assumptions.push("the provisioner creates the new volumes".to_owned());
        }
        let mut census = self.census.borrow_mut();
        census.cost.deleted_volumes = volumes_before.difference(&volumes_after).count();
        Ok(Outcome {
            finding: initial_finding.or(blocker).unwrap_or_default(),
            progress,
            cost: census.cost,
            started_pods: census.started,
            command_error: None,
            fails_like: self
                .pods
                .all()
                .iter()
                .filter(|pod| census.includes(pod))
                .find_map(|pod| kubelets.fails_like(pod)),
            assumptions,
            objects,
            ends,
        })
    }

    /// Waits until the rollout completes or no pod has changed for `quiet_period`. Returns the remaining blocker, if
    /// any.
    async fn wait_for_end(&self, quiet_period: Duration) -> anyhow::Result<Option<Finding>> {
        let mut checked = None;
        loop {
            self.evict().await?;
            let last_change = self.last_change.get();
            let quiet = last_change.elapsed();
            if quiet >= quiet_period || (quiet >= REACTION_TIME && checked != Some(last_change)) {
                checked = Some(last_change);
                let blocker = self.blocker().await?;
                if blocker.is_none() || quiet >= quiet_period {
                    return Ok(blocker);
                }
            }
            sleep(Duration::from_secs(1)).await;
        }
    }

    async fn blocker(&self) -> anyhow::Result<Option<Finding>> {
        if self.request.operation == Operation::Drain {
            if !self.pods_to_evict().is_empty() {
                let node = get(&self.client, &self.request.diagnosed).await?.context("the drained node is gone")?;
                return Ok(Some(Finding::of(&squall_why::diagnose(&self.client, &node, now()).await?)));
            }
            // Require only as many ready pods as before, because a workload may have been incomplete before the drain.
            let cost = self.census.borrow().cost;
            if cost.ready_after >= cost.ready_before {
                return Ok(None);
            }
        }
        remaining_blocker(&self.client, &self.subjects).await
    }

    fn pods_to_evict(&self) -> Vec<Arc<Pod>> {
        let mut pods = if self.request.operation == Operation::Drain { self.pods.all() } else { Vec::new() };
        pods.retain(|pod| pod.spec.node_name == self.request.diagnosed.name && is_evictable(pod));
        pods
    }

    /// Tries each eviction once, as `kubectl drain` does without `--force`.
    async fn evict(&self) -> anyhow::Result<()> {
        for pod in self.pods_to_evict() {
            let meta = &pod.metadata;
            if meta.deletion_timestamp.is_some() || (controller_of(meta).is_none() && !is_pod_terminal(&pod)) {
                continue;
            }
            let pod = ResourceRef::object(Kind::Pod, &meta.namespace, &meta.name);
            // The apiserver responds with an internal error if two PodDisruptionBudgets select the pod.
            let refusals = [Reason::TooManyRequests, Reason::InternalError, Reason::NotFound, Reason::Conflict];
            if let Err(error) = self.client.evict(&pod, None, WriteOptions::default()).await
                && !refusals.into_iter().any(|reason| error.is(reason))
            {
                return Err(error).context("evicting a pod");
            }
        }
        Ok(())
    }

    /// Returns the UIDs of the PersistentVolumes. Leaves out terminating volumes and the ephemeral volumes of pods.
    async fn volumes(&self) -> anyhow::Result<BTreeSet<String>> {
        let claims = list(&self.client, "persistentvolumeclaims", "", "").await?;
        let ephemeral =
            claims.iter().filter(|claim| controller_of(claim.meta()).is_some_and(|owner| owner.kind == "Pod"));
        let ephemeral: BTreeSet<String> = ephemeral.filter_map(|claim| field(claim, "/spec/volumeName")).collect();
        let mut volumes = list(&self.client, "persistentvolumes", "", "").await?;
        volumes.retain(|volume| !ephemeral.contains(&volume.meta().name));
        let remaining = volumes.iter().map(Object::meta).filter(|meta| meta.deletion_timestamp.is_none());
        Ok(remaining.map(|meta| meta.uid.clone()).collect())
    }

    async fn final_states(&self) -> anyhow::Result<Vec<FinalState>> {
        let (all_pods, mut ends) = (self.pods.all(), Vec::new());
        for subject in &self.subjects {
            let (workload, census) = (Target::from(subject), Census::new(std::slice::from_ref(subject)));
            let spec = get(&self.client, &workload).await?.and_then(|object| field(&object, "/spec"));
            let pods = all_pods.iter().filter(|pod| is_pod_active(pod) && census.includes(pod));
            ends.push(FinalState { workload, spec, pods: pods.map(|pod| Pod::clone(pod)).collect() });
        }
        Ok(ends)
    }

    async fn final_objects(&self) -> anyhow::Result<Vec<serde_json::Value>> {
        let targets = self.request.candidate.iter().flat_map(|candidate| &candidate.targets);
        let mut objects = Vec::new();
        for key in self.request.subjects.iter().chain(targets).collect::<BTreeSet<_>>() {
            objects.extend(get(&self.client, key).await?.as_ref().map(Object::to_json));
        }
        Ok(objects)
    }
}
