//! Polls the cluster's members (processes) and faults. It polls more often after a change.

use std::path::Path;
use std::time::{Duration, Instant};

use squall_client::Client;
use squall_cluster::{Cluster, Lifetime};
use squall_lab::faults::ledger::{ActiveFault, Log, active_faults};
use tokio::sync::{Notify, watch};
use tokio::time::sleep;

use crate::environment::Environment;

/// The interval between polls after a recent change. Otherwise `IDLE_POLL_INTERVAL` applies.
const ACTIVE_POLL_INTERVAL: Duration = Duration::from_millis(200);
const IDLE_POLL_INTERVAL: Duration = Duration::from_secs(3);
/// The interval between checks of whether the members' processes are running. These checks are cheap, because they send
/// no requests.
const PROCESS_CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// How long after a change to keep polling at the short interval.
const ACTIVE_PERIOD: Duration = Duration::from_secs(5);

/// Polls the members and publishes their state. Polls immediately when `poll_now` is notified.
pub async fn poll_members(dir: &Path, client: &Client, publisher: &watch::Sender<Environment>, poll_now: &Notify) {
    let mut last_change = Instant::now();
    let mut previous = Environment::default();
    loop {
        let ledger_size = ledger_size(dir);
        // The cluster is opened each time, because it may have been scaled.
        match Cluster::open(dir, Lifetime::Detached) {
            Ok(cluster) => {
                let found = poll(&cluster, client, &previous, publisher).await;
                if !found.renders_same(&previous) {
                    last_change = Instant::now();
                }
                previous = found;
            }
            Err(error) if Cluster::exists(dir) => {
                tracing::warn!(error = format!("{error:#}"), "failed to poll the cluster");
            }
            Err(_) => drop(publisher.send_replace(Environment::default())),
        }
        let delay = if last_change.elapsed() < ACTIVE_PERIOD { ACTIVE_POLL_INTERVAL } else { IDLE_POLL_INTERVAL };
        tokio::select! {
            () = poll_now.notified() => last_change = Instant::now(),
            () = wait_for_change(dir, &previous, ledger_size) => {}
            () = sleep(delay) => {}
        }
    }
}

/// Polls once, and returns all that it has found. The faults are published first, because the roles may wait for a quorum.
async fn poll(
    cluster: &Cluster,
    client: &Client,
    previous: &Environment,
    publisher: &watch::Sender<Environment>,
) -> Environment {
    let publish_faults = async {
        let faults = active_faults(cluster).await;
        // A poll that overlaps an injection can see the effect without its entry, so it takes two polls to believe that
        // nobody injected a fault.
        let is_certain = |fault: &&ActiveFault| fault.entry.id != 0 || previous.fault(&fault.entry.name).is_some();
        publisher.send_modify(|env| env.faults = faults.iter().filter(is_certain).cloned().collect());
        faults
    };
    let (members, faults) = tokio::join!(cluster.member_reports(client), publish_faults);
    publisher.send_modify(|env| env.members.clone_from(&members));
    Environment { members, faults, ..Environment::default() }
}

/// Completes when the ledger has grown, or a process is no longer in its last polled state.
async fn wait_for_change(dir: &Path, polled: &Environment, size: Option<u64>) {
    sleep(PROCESS_CHECK_INTERVAL).await;
    // The next poll reports why the cluster cannot be opened.
    let Ok(cluster) = Cluster::open(dir, Lifetime::Detached) else { return };
    while ledger_size(dir) == size && polled.members.iter().all(|it| cluster.state(it.member).0 == it.state) {
        sleep(PROCESS_CHECK_INTERVAL).await;
    }
}

fn ledger_size(dir: &Path) -> Option<u64> {
    std::fs::metadata(Log::path(dir)).ok().map(|metadata| metadata.len())
}
