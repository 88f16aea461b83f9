//! Runs all arms of a scenario concurrently. An arm is one of the scenario's step lists.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use futures_util::future::join_all;
use squall_api::core::v1::Namespace;
use squall_client::{Api, Client, Reason};
use squall_referee::evidence::ArmRecord;
use tokio_util::sync::CancellationToken;

use super::arm::ArmRunner;
use super::arm_state::{TimeLimitExceeded, UserActivity};
use super::faults::Directive;
use super::protocol::Ending;
use super::state::Runner;
use crate::scenario::{Arm, Scenario};

/// The arms of a run, and their progress.
pub struct Arms {
    runner: Arc<Runner>,
    /// In the order of the latest scenario.
    arms: Vec<ArmRunner>,
}

impl Arms {
    pub fn new(runner: Arc<Runner>) -> Self {
        Self { runner, arms: Vec::new() }
    }

    /// Runs the steps that have not run yet. A later call may add steps and arms.
    pub async fn run_steps(&mut self, scenario: &Scenario) -> anyhow::Result<()> {
        self.prepare(scenario).await?;
        if let Err(error) = self.run_until(scenario, Ending::Pause, &CancellationToken::new()).await {
            self.arms.iter_mut().for_each(|arm| arm.stop_with_error(&error));
        }
        Ok(())
    }

    /// Runs the remaining steps, heals all faults, and checks the expectations.
    pub async fn finish(mut self, scenario: &Scenario, cancel: &CancellationToken) -> anyhow::Result<Vec<ArmRecord>> {
        self.prepare(scenario).await?;
        let ended = self.run_until(scenario, Ending::Finish, cancel).await;
        let Self { mut arms, .. } = self;
        // Heal every fault, whatever the result of the steps. A fault with a fixed duration first stays active for that
        // duration, unless the run timed out.
        let directive = if ended.is_err() { Directive::Heal } else { Directive::StepsFinished };
        arms.iter().for_each(|arm| arm.direct_faults(directive));
        join_all(arms.iter_mut().map(ArmRunner::wait_for_faults)).await.into_iter().collect::<anyhow::Result<()>>()?;
        if let Err(error) = ended {
            arms.iter_mut().for_each(|arm| arm.stop_with_error(&error));
        }
        join_all(arms.iter().map(|arm| arm.wait_for_terminating_pods(scenario.settle))).await;
        let user_activity = if arms.iter().any(ArmRunner::has_running_commands) {
            UserActivity::Ongoing
        } else {
            UserActivity::Finished
        };
        let expected = join_all(arms.iter().map(|arm| arm.expectations(user_activity))).await;
        for arm in &mut arms {
            arm.repair(scenario.settle).await?;
        }
        join_all(arms.iter_mut().map(ArmRunner::stop_load)).await;
        for arm in &mut arms {
            arm.conclude(scenario).await?;
        }
        Ok(arms.into_iter().zip(expected).map(|(arm, expected)| arm.finish(expected)).collect())
    }

    /// Gives each arm its steps, and creates the arms that are new.
    async fn prepare(&mut self, scenario: &Scenario) -> anyhow::Result<()> {
        let mut known = std::mem::take(&mut self.arms);
        self.runner.prepare(scenario);
        let is_new = |arm: &&Arm| known.iter().all(|known| known.namespace() != arm.namespace());
        create_namespaces(&self.runner.client, scenario.arms.iter().filter(is_new).map(Arm::namespace).collect())
            .await?;
        for (slot, arm) in scenario.arms.iter().enumerate() {
            self.arms.push(match known.iter().position(|known| known.name() == arm.name) {
                Some(index) => known.swap_remove(index).extended(arm.clone()),
                None => ArmRunner::new(self.runner.clone(), arm.clone(), slot),
            });
        }
        Ok(())
    }

    async fn run_until(
        &mut self,
        scenario: &Scenario,
        ending: Ending,
        cancel: &CancellationToken,
    ) -> anyhow::Result<()> {
        let run = async |arm: &mut ArmRunner| {
            arm.run().await?;
            if scenario.cluster.lean && ending == Ending::Finish && !arm.has_expectations() {
                arm.stop_load().await;
            }
            Ok(())
        };
        let steps = async {
            // A pod with a readiness gate becomes ready only while its edge runs.
            self.runner.edges.start(&scenario.arms, &self.runner.client).await?;
            join_all(self.arms.iter_mut().map(&run)).await.into_iter().collect::<anyhow::Result<()>>()
        };
        with_timeout(scenario.limit, async { cancel.run_until_cancelled(steps).await.unwrap_or(Ok(())) }).await
    }
}

/// Creates namespaces, unless they exist.
async fn create_namespaces(client: &Client, names: BTreeSet<&str>) -> anyhow::Result<()> {
    for name in names {
        let mut namespace = Namespace::default();
        name.clone_into(&mut namespace.metadata.name);
        match Api::new(client.clone(), "").create(namespace).await {
            Err(error) if !error.is(Reason::AlreadyExists) => return Err(error).context("creating a namespace"),
            _ => {}
        }
    }
    Ok(())
}

pub async fn with_timeout<T, E: Into<anyhow::Error>>(
    limit: Duration,
    work: impl Future<Output = Result<T, E>>,
) -> anyhow::Result<T> {
    match tokio::time::timeout(limit, work).await {
        Ok(result) => result.map_err(Into::into),
        Err(_) => Err(TimeLimitExceeded { text: format!("timed out after {limit:?}"), limit }.into()),
    }
}
