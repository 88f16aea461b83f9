//! Takes an application through each [`Event`], and returns the failures. A failure is left out if another failure
//! explains it.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::Context;
use futures_util::future::LocalBoxFuture;
use serde::{Deserialize, Serialize};
use squall_api::Kind;
use squall_client::Selection;
use squall_objects::ObjectId;
use tokio::time::sleep;

use super::cluster::{self, Cluster, PROPAGATION_TIME};
use super::process;
use super::world::World;
use crate::failure::{Event, Failure, Outcome};
use crate::plan::Plan;
use crate::timeline::Lane;

/// The argument that makes the simulator run [`simulate`].
pub const JOB_ARGUMENT: &str = "application";

/// What the simulator prints, as JSON.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Response {
    Finished {
        failures: Vec<Failure>,
        /// The workloads and Jobs that get stuck in the old version, each with the reason.
        excluded: Vec<(ObjectId, String)>,
    },
    /// The cluster has failed.
    Error(String),
}

impl Plan {
    /// Returns the request for [`simulate`]. The cluster keeps its files in `directory`.
    ///
    /// # Errors
    /// If the path is not Unicode.
    pub fn request(&self, directory: &Path) -> anyhow::Result<Vec<u8>> {
        serde_json::to_vec(&(self, directory)).context("encoding the application")
    }
}

impl Response {
    /// Reads the output of the simulator.
    ///
    /// # Errors
    /// If it is not a response.
    pub fn decode(output: &str) -> anyhow::Result<Self> {
        serde_json::from_str(output).context("reading the result of the simulation")
    }
}

/// Returns the future that the simulator runs as its first process. It simulates the plan in `request` (see
/// [`Plan::request`]), and prints a [`Response`].
///
/// # Errors
/// If the request cannot be decoded.
pub fn simulate(request: &[u8]) -> anyhow::Result<LocalBoxFuture<'static, ()>> {
    let (plan, directory): (Plan, PathBuf) = serde_json::from_slice(request).context("decoding the application")?;
    Ok(Box::pin(async move {
        let response = run(plan, &directory).await.unwrap_or_else(|error| Response::Error(format!("{error:#}")));
        // Writing fails only if the parent is gone.
        drop(writeln!(std::io::stdout(), "{}", serde_json::json!(response)));
    }))
}

async fn run(plan: Plan, directory: &Path) -> anyhow::Result<Response> {
    let (mut members, client) = cluster::start(directory).await?;
    // Leak the plan and the world, because the containers' programs refer to them until the simulator exits.
    let plan: &Plan = Box::leak(Box::new(plan));
    let world: &World = Box::leak(Box::new(World::new(plan, client.clone())));
    squall_sim_shell::hosted::install(move |launch| process::launch(world, launch));
    let cluster = Cluster::new(world);
    let response = tokio::select! {
        error = cluster.pods.follow(client, Selection::all(Kind::Pod), drop) => Err(error.into()),
        response = run_events(&cluster) => response,
    };
    let failure = members.first_failure();
    // Do not shut down the cluster's simulated processes. They end much faster when the simulator exits.
    std::mem::forget(members);
    failure.map_or(response, |failure| Err(anyhow::Error::msg(failure)))
}

async fn run_events(cluster: &Cluster) -> anyhow::Result<Response> {
    let (world, plan) = (cluster.world, cluster.world.plan);
    cluster.prepare().await?;
    if let Some(old) = &plan.old {
        cluster.deploy(old, None).await?;
        let postponed = std::mem::take(&mut world.state.lock().postponed);
        for (container, address) in postponed {
            // Record the connections that fail even in the old version, so that they are not reported later.
            drop(container.unless_tolerated(container.caller().connect(&address).await.map(drop)));
        }
        cluster.verify().await?;
    }
    let (mut timelines, mut interruptions) = (BTreeMap::new(), Vec::new());
    for event in [Event::Deploy].iter().chain(&plan.events).copied() {
        let applies = match event {
            Event::NewCluster => plan.leftovers().next().is_some() && cluster.is_healthy(),
            Event::Rollback => plan.old.is_some() && cluster.is_healthy(),
            Event::Deploy | Event::Restart | Event::Drain | Event::ColdStart => true,
        };
        if !applies {
            continue;
        }
        world.state.lock().event = Some(event);
        let (stuck, recording) = cluster.record(perform(cluster, event)).await?;
        // Skip the remaining events if the change certainly breaks a workload. An uncertain failure does not stop the
        // run, because stopping could hide other failures.
        let is_decided =
            plan.old.is_some() && stuck.iter().any(|it| it.outcome == Outcome::PodsStart && !it.premise.is_guessed());
        stuck.into_iter().for_each(|failure| world.report(Failure { is_stuck: true, ..failure }));
        sleep(PROPAGATION_TIME).await;
        cluster.verify().await?;
        if event == Event::Deploy {
            cluster.verify_permissions().await?;
        }
        // Report brief interruptions of calls only if there is no lasting failure, which would usually explain them.
        if world.state.lock().failures.iter().all(|it| it.outcome == Outcome::NeedsNothingNew) {
            interruptions.extend(recording.interruptions());
        }
        timelines.insert(event, recording.timeline);
        if is_decided {
            break;
        }
    }
    let all = std::mem::take(&mut world.state.lock().failures);
    interruptions.retain(|brief| all.iter().all(|lasting| !lasting.is_same(brief)));
    let causes = all.iter().filter(|failure| !is_consequence(failure, &all)).chain(&interruptions);
    let completed = causes.map(|failure| {
        let affected = plan.with_callers(&failure.subject);
        let is_involved = |lane: &Lane| match lane.pod {
            Some(_) => lane.object == failure.subject || failure.depends_on.contains(&lane.object),
            None => affected.contains(&&lane.object),
        };
        let timeline = timelines.get(&failure.event).map(|all| all.select(is_involved)).unwrap_or_default();
        Failure { callers: plan.callers(&failure.subject), timeline, ..failure.clone() }
    });
    let excluded = std::mem::take(&mut world.state.lock().excluded).into_iter().collect();
    Ok(Response::Finished { failures: completed.collect(), excluded })
}

/// Performs an event, and returns a failure for each workload or Job that gets stuck.
async fn perform(cluster: &Cluster, event: Event) -> anyhow::Result<Vec<Failure>> {
    let plan = cluster.world.plan;
    match event {
        Event::Deploy => cluster.deploy(&plan.new, plan.old.as_ref()).await,
        Event::Restart => cluster.restart_all().await,
        Event::Drain => cluster.drain_all().await,
        Event::ColdStart => cluster.start_from_zero().await,
        Event::NewCluster => cluster.start_without_leftovers().await,
        Event::Rollback => cluster.deploy(plan.old.as_ref().context("there is no old version")?, Some(&plan.new)).await,
    }
}

/// Returns whether a failure is just a consequence of another stuck workload or Job. If several workloads or Jobs wait
/// for each other in a cycle, only the first one is reported.
fn is_consequence(failure: &Failure, all: &[Failure]) -> bool {
    let stuck = || all.iter().filter(|it| it.is_stuck);
    let awaited_by = |start: &Failure| {
        let mut found: BTreeSet<&ObjectId> = BTreeSet::new();
        let mut open = Vec::from_iter(stuck().filter(|it| start.depends_on.contains(&it.subject)));
        while let Some(next) = open.pop() {
            if found.insert(&next.subject) {
                open.extend(stuck().filter(|it| next.depends_on.contains(&it.subject)));
            }
        }
        found
    };
    let awaited = awaited_by(failure);
    !awaited.is_empty() && (failure.outcome == Outcome::RequestsSucceed || awaited.first() != Some(&&failure.subject))
}
