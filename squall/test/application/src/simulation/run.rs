//! Takes an application through each [`Event`], and returns the failures. A failure is left out if another failure
//! explains it.

use std::collections::BTreeSet;

use anyhow::Context;
use serde::{Deserialize, Serialize};
use squall_api::Kind;
use squall_client::{Client, Selection};
use squall_lab::runner::Record;
use squall_lab::runner::driver::{Driver, Observed};
use squall_lab::wire_json;
use squall_objects::ObjectId;
use tokio::time::sleep;

use super::cluster::{Cluster, PROPAGATION_TIME};
use super::process;
use super::world::World;
use crate::failure::{Event, Failure, Outcome};
use crate::plan::Plan;

/// What happened to an application in a simulation.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Observation {
    pub failures: Vec<Failure>,
    /// The workloads and Jobs that get stuck in the old version, each with the reason.
    pub excluded: Vec<(ObjectId, String)>,
}

impl Observation {
    /// Reads the record of a run whose scenario has the step `application`.
    ///
    /// # Errors
    /// If that step did not finish.
    pub fn read(record: &Record) -> anyhow::Result<Self> {
        let reasons = || Vec::from_iter(record.verdict.reasons.iter().map(|it| &*it.text)).join("; ");
        let mut observation: Self = serde_json::from_str(record.application.as_ref().with_context(reasons)?)?;
        for failure in &mut observation.failures {
            let earlier = record.history.authors.iter().filter(|(_, write)| write.time_ms <= failure.time_ms);
            failure.revision = earlier.map(|(revision, _)| *revision).max();
        }
        Ok(observation)
    }
}

wire_json!(Observation);

/// Runs the step `application`, whose file is a [`Plan`] as JSON.
pub const DRIVER: Driver = |file, client| Box::pin(run(file, client));

async fn run(file: &[u8], client: Client) -> anyhow::Result<Observed> {
    let plan: Plan =
        serde_json::from_slice(file).context("reading the application; export it again with this build")?;
    // Leak the plan and the world, because the containers' programs refer to them until the simulator exits.
    let plan: &Plan = Box::leak(Box::new(plan));
    let world: &World = Box::leak(Box::new(World::new(plan, client.clone())));
    squall_sim_shell::hosted::install(move |launch| process::launch(world, launch));
    let cluster = Cluster::new(world);
    let observation = tokio::select! {
        error = cluster.pods.follow(client, Selection::all(Kind::Pod), drop) => Err(error.into()),
        observation = run_events(&cluster) => observation,
    }?;
    let failures = observation.failures.iter().filter(|it| !it.premise.is_guessed());
    Ok(Observed { failures: failures.map(Failure::sentence).collect(), details: serde_json::to_string(&observation)? })
}

async fn run_events(cluster: &Cluster) -> anyhow::Result<Observation> {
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
        let stuck = perform(cluster, event).await?;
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

        if is_decided {
            break;
        }
    }
    let all = std::mem::take(&mut world.state.lock().failures);

    let causes = all.iter().filter(|failure| !is_consequence(failure, &all));
    let completed = causes.map(|failure| Failure { callers: plan.callers(&failure.subject), ..failure.clone() });
    let excluded = std::mem::take(&mut world.state.lock().excluded).into_iter().collect();
    Ok(Observation { failures: completed.collect(), excluded })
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
