//! Waits until the cluster of `cluster up` is ready, and names the faults that keep it from getting there.

use std::time::Duration;

use anyhow::{anyhow, ensure};
use squall_cluster::{Cluster, Failed, NotReady, wait_until_usable};
use squall_lab::faults::ledger::{ActiveFault, Obstruction, Selection, active_faults, heal};
use squall_lab::faults::{Fault, Target};
use squall_platform::time::{self, Instant};

use crate::commands::fault::notice::heal_command;
use crate::output::line_error;

/// How long to wait until a cluster is ready.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
/// How long to wait for one member while a fault may be obstructing it.
const OBSTRUCTED_TIMEOUT: Duration = Duration::from_secs(8);
/// How long to wait between two looks at the faults.
const FAULTS_INTERVAL: Duration = Duration::from_secs(1);
/// The pause between two waits, each of which returns at once while a member is frozen.
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// Waits until the cluster is usable, and returns the members that have exited.
pub async fn wait(cluster: &mut Cluster) -> anyhow::Result<Vec<Failed>> {
    let (client, start) = (cluster.client()?, Instant::now());
    revive_lone_runtimes(cluster).await?;
    let (mut awaited, mut awaited_since, mut mentioned) = (None, start, String::new());
    loop {
        let not_ready = match wait_until_usable(cluster, &client, FAULTS_INTERVAL).await {
            Ok(failed) => return Ok(failed),
            Err(error) => error.downcast::<NotReady>()?,
        };
        if awaited.replace(not_ready.member).is_some_and(|earlier| earlier != not_ready.member) {
            awaited_since = Instant::now();
        }
        let (faults, members) = (active_faults(cluster).await, cluster.members());
        let obstruction = |fault: &ActiveFault| fault.obstruction(not_ready.member, &members);
        let worst = faults.iter().filter_map(obstruction).max();
        let suspects = Vec::from_iter(faults.iter().filter(|fault| worst.is_some() && obstruction(fault) == worst));
        let advice: String = suspects.iter().map(|fault| advice(fault, cluster)).collect();
        let is_hopeless = match worst {
            None => false,
            Some(_)
                if suspects.iter().all(|fault| ends_within(fault, READY_TIMEOUT.saturating_sub(start.elapsed()))) =>
            {
                // The member needs time to recover once the faults have ended.
                awaited_since = Instant::now();
                false
            }
            Some(Obstruction::Possible) => awaited_since.elapsed() >= OBSTRUCTED_TIMEOUT,
            Some(Obstruction::Certain) => true,
        };
        if is_hopeless {
            return Err(anyhow!("{not_ready}{advice}"));
        }
        if start.elapsed() >= READY_TIMEOUT {
            return Err(anyhow!("not ready after {READY_TIMEOUT:?}: {not_ready}{advice}"));
        }
        if worst.is_some() && advice != mentioned {
            line_error(&format!("waiting: {not_ready}{advice}"));
            mentioned = advice;
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
}

/// Starts the runtimes that were stopped apart from their containers, and fails if one is paused. Their processes still run.
async fn revive_lone_runtimes(cluster: &mut Cluster) -> anyhow::Result<()> {
    for fault in active_faults(cluster).await.iter().filter(|fault| !fault.entry.is_armed()) {
        let Some(target @ Target::Members(victim)) = &fault.entry.target else { continue };
        let Some(runtime) = victim.lone_runtime() else { continue };
        if fault.entry.text == Fault::Pause(target.clone().into()).to_string() {
            ensure!(ends_within(fault, READY_TIMEOUT), "{runtime} is paused{}", advice(fault, cluster));
        } else {
            for healed in heal(cluster, Selection::Id(fault.entry.id)).await? {
                healed.describe()?;
            }
        }
    }
    Ok(())
}

fn advice(ActiveFault { entry, .. }: &ActiveFault, cluster: &Cluster) -> String {
    let command = heal_command(entry, cluster.dir());
    match entry.id {
        0 => format!("; run \"{command}\""),
        _ => format!("; the fault {} ({}) is active, and \"{command}\" ends it", entry.name, entry.text),
    }
}

fn ends_within(fault: &ActiveFault, limit: Duration) -> bool {
    let left = fault.entry.state.due().map(|until| until.saturating_sub(time::now().as_millisecond()));
    left.is_some_and(|left| Duration::from_millis(left.try_into().unwrap_or(0)) < limit)
}
