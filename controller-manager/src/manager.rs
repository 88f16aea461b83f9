//! Keeps the caches in sync, takes part in leader election, and runs the controllers while this replica is the leader.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use squall_client::{Client, Elector, ElectorConfig, Gate, Rest, Term, over_tls};
use squall_process::faults::may_see;
use squall_process::faults::mutants::Mutant;
use squall_process::flags::ControllerManagerFlags;
use squall_process::{Timing, Work, tls};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::controllers::{self, Start};
use crate::runtime::{CachedKind, Caches};

/// Runs until `stopping` is cancelled.
pub fn run(flags: ControllerManagerFlags, stopping: CancellationToken) -> Work {
    Box::pin(work(flags, stopping))
}

async fn work(flags: ControllerManagerFlags, stopping: CancellationToken) -> anyhow::Result<()> {
    let timing = Timing::of(flags.timing);
    let chosen = controllers::chosen(&flags.controllers).map_err(anyhow::Error::msg)?;
    let connect = over_tls(tls::client(&flags.tls)?, flags.link_port);
    let gate: Gate = Arc::new(|kind, namespace, name| Box::pin(may_see(kind.info().kind, namespace, name)));
    let client = Client::connect(&flags.apiserver, connect).context("creating a client of the apiservers")?.gated(gate);
    squall_process::faults::begin(&flags.faults)?;
    let caches = Caches::new();
    let config = ElectorConfig {
        namespace: "kube-system".to_owned(),
        name: flags.leader_elect_resource_name.clone(),
        identity: flags.name.clone(),
        duration: timing.leader_lease,
        retry: timing.leader_retry,
        clock: squall_process::faults::now,
    };
    let (idle, is_idle) = watch::channel(false);
    let elector = Elector::new(config, client.clone(), caches.leases.clone()).resting(rest(&timing, is_idle));
    tracing::info!(name = flags.name, ?timing, "started");
    tokio::select! {
        never = note_idleness(&caches, timing.leader_lease.saturating_mul(2), idle) => match never {},
        error = caches.follow(&client) => bail!("a watch failed permanently: {error}"),
        error = client.follow_apiservers() => bail!("the watch of the apiservers failed permanently: {error}"),
        () = lead(elector, &client, &caches, &chosen, timing, &stopping) => Ok(()),
    }
}

/// Returns the Lease timing for an idle leader, which renews together with the nodes so that an idle cluster writes all
/// Leases at once. The Lease lasts three such periods, so a standby never takes over sooner than it would from a busy
/// leader. Returns `None` if nodes renew so rarely that failover would be slow.
fn rest(timing: &Timing, is_idle: watch::Receiver<bool>) -> Option<Rest> {
    let period = timing.node_renew;
    (period <= Duration::from_secs(1)).then(|| Rest { is_idle, period, duration: period.saturating_mul(3) })
}

/// Publishes whether the cluster is idle: for `idle_after`, nothing has changed except Leases and nodes, whose
/// heartbeats never stop.
async fn note_idleness(caches: &Caches, quiet: Duration, idle: watch::Sender<bool>) -> Infallible {
    loop {
        // Resubscribe in each iteration, because only the first change matters in a busy cluster.
        let mut changes = caches.changes();
        let activity = async {
            while changes.recv().await.is_ok_and(|change| matches!(change.kind, CachedKind::Lease | CachedKind::Node)) {
            }
        };
        if *idle.borrow() {
            activity.await;
            idle.send_replace(false);
        } else if tokio::time::timeout(quiet, activity).await.is_err() {
            idle.send_replace(true);
        }
    }
}

/// Repeatedly acquires leadership and runs the controllers, until `stopping` is cancelled.
async fn lead(
    mut elector: Elector,
    client: &Client,
    caches: &Caches,
    chosen: &[Start],
    timing: Timing,
    stopping: &CancellationToken,
) {
    tokio::select! {
        () = caches.complete() => {}
        () = stopping.cancelled() => return,
    }
    loop {
        let term = tokio::select! {
            term = elector.win() => term,
            () = stopping.cancelled() => return,
        };
        let fenced = client.fenced(elector.fence(&term)).persistent().writing_together();
        let controllers = async || {
            // Wait until the caches contain the previous leader's last writes before reconciling.
            if !Mutant::StaleReads.is_on() {
                caches.wait_for_all(term.revision).await;
            }
            chosen.iter().map(|start| start(caches, &fenced, timing)).collect::<Vec<_>>()
        };
        let stop = rule(&mut elector, &term, controllers, stopping).await;
        if stop {
            if let Err(error) = elector.resign(&term).await {
                tracing::warn!(%error, "failed to release the leader Lease");
            }
            return;
        }
    }
}

/// Runs the controllers for one leadership term, until the Lease is lost or `stopping` is cancelled. Returns `true` if
/// cancelled.
async fn rule<C>(
    elector: &mut Elector,
    term: &Term,
    controllers: impl AsyncFnOnce() -> C,
    stopping: &CancellationToken,
) -> bool {
    tracing::info!(transitions = term.transitions, "became leader");
    let working = async {
        let _handles = controllers().await;
        tracing::info!("the controllers are running");
        std::future::pending::<()>().await;
    };
    let stop = tokio::select! {
        () = elector.hold(term) => false,
        () = stopping.cancelled() => true,
        () = working => false,
    };
    tracing::info!("stopped leading");
    stop
}
