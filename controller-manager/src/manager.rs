//! Keeps the caches in sync, takes part in leader election, and runs the controllers while this replica is the leader.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use squall_client::{Client, Elector, ElectorConfig, Gate, IdleRenewal, Term};
use squall_platform::task::JoinSet;
use squall_server::faults::mutants::Mutant;
use squall_server::faults::wait_for_delivery;
use squall_server::flags::ControllerManagerFlags;
use squall_server::{Timing, Work, recovery};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::controllers::{self, INGRESS_CONTROLLER, StartFn};
use crate::ingress::IngressController;
use crate::runtime::{CachedKind, Caches};

/// Runs until `stopping` is cancelled.
pub fn run(flags: ControllerManagerFlags, stopping: CancellationToken) -> Work {
    Box::pin(async move {
        squall_server::faults::init(&flags.faults)?;
        run_manager(&flags, &stopping).await?;
        while !stopping.is_cancelled() {
            tracing::warn!("lost the leader Lease; restarting without any state, as kube-controller-manager does");
            run_manager(&flags, &stopping).await?;
        }
        Ok(())
    })
}

/// Runs until `stopping` is cancelled. With Kubernetes' recovery, also returns when this replica loses its leadership.
async fn run_manager(flags: &ControllerManagerFlags, stopping: &CancellationToken) -> anyhow::Result<()> {
    recovery::set_standby(true);
    let timing = Timing::of(flags.timing);
    let enabled = controllers::select(&flags.controllers).map_err(anyhow::Error::msg)?;
    let watch_filter: Gate =
        Arc::new(|kind, namespace, name| Box::pin(wait_for_delivery(kind.info().kind, namespace, name)));
    let client = Client::for_component(&flags.apiserver, &flags.tls, flags.link_port)
        .context("creating a client of the apiservers")?
        .gated(watch_filter);
    let caches = Caches::new();
    let config = ElectorConfig {
        namespace: "kube-system".to_owned(),
        name: flags.leader_elect_resource_name.clone(),
        identity: flags.name.clone(),
        duration: timing.leader_lease.saturating_mul(flags.leader_elect_slowdown),
        retry: timing.leader_retry.saturating_mul(flags.leader_elect_slowdown),
        clock: squall_server::faults::now,
    };
    let (idle, is_idle) = watch::channel(false);
    let elector =
        Elector::new(config, client.clone(), caches.leases.clone()).with_idle_renewal(idle_renewal(&timing, is_idle));
    let ingress = IngressController::new(flags, &caches, timing)
        .filter(|_| controllers::is_selected(&flags.controllers, INGRESS_CONTROLLER));
    let serving = async {
        match &ingress {
            Some(ingress) => ingress.serve().await,
            None => std::future::pending().await,
        }
    };
    tracing::info!(name = %flags.name, "started");
    tracing::debug!(?timing);
    tokio::select! {
        never = track_idleness(&caches, timing.leader_lease.saturating_mul(2), idle) => match never {},
        never = serving => match never {},
        error = caches.follow(&client) => bail!("a watch failed permanently: {error}"),
        error = client.follow_apiservers() => bail!("the watch of the apiservers failed permanently: {error}"),
        () = lead(elector, &client, &caches, &enabled, ingress.as_ref(), timing, stopping) => Ok(()),
    }
}

/// Returns how the leader renews its Lease while the cluster is idle. It renews at the same time as the nodes, so that
/// all Lease writes happen together. The Lease then lasts for three renewal periods, so a standby never takes over
/// sooner than it would in a busy cluster. Returns `None` if nodes renew so rarely that failover would be slow.
fn idle_renewal(timing: &Timing, is_idle: watch::Receiver<bool>) -> Option<IdleRenewal> {
    let period = timing.node_renew;
    (period <= Duration::from_secs(1)).then(|| IdleRenewal { is_idle, period, duration: period.saturating_mul(3) })
}

/// Publishes whether the cluster is idle. It is idle when only Leases and nodes have changed for `idle_after`. Those
/// two kinds are ignored because their heartbeats never stop.
async fn track_idleness(caches: &Caches, idle_after: Duration, idle: watch::Sender<bool>) -> Infallible {
    loop {
        // Resubscribe in each iteration, which discards any backlog. One change is enough to show that the cluster is
        // busy.
        let mut changes = caches.changes();
        let activity = async {
            while changes.recv().await.is_ok_and(|change| matches!(change.kind, CachedKind::Lease | CachedKind::Node)) {
            }
        };
        if *idle.borrow() {
            activity.await;
            idle.send_replace(false);
        } else if tokio::time::timeout(idle_after, activity).await.is_err() {
            idle.send_replace(true);
        }
    }
}

/// Repeatedly acquires leadership and runs the controllers, until `stopping` is cancelled.
async fn lead(
    mut elector: Elector,
    client: &Client,
    caches: &Caches,
    enabled: &[StartFn],
    ingress: Option<&IngressController>,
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
        recovery::set_standby(false);
        let fenced = client.fenced(elector.fence(&term)).persistent().with_write_batching();
        let controllers = async || {
            // Wait until the caches contain the previous leader's last writes before reconciling.
            if !Mutant::StaleReads.is_on() {
                caches.wait_for_all(term.revision).await;
            }
            let mut publisher = JoinSet::new();
            if let Some(ingress) = ingress {
                publisher.spawn(ingress.clone().publish(fenced.clone()));
            }
            (enabled.iter().map(|start| start(caches, &fenced, timing)).collect::<Vec<_>>(), publisher)
        };
        let stop = run_term(&mut elector, &term, controllers, stopping).await;
        if stop && let Err(error) = elector.resign(&term).await {
            tracing::warn!(%error, "failed to release the leader Lease");
        }
        if stop || recovery::follows_kubernetes() {
            return;
        }
    }
}

/// Runs the controllers for one leadership term, until the Lease is lost or `stopping` is cancelled. Returns `true` if
/// cancelled.
async fn run_term<C>(
    elector: &mut Elector,
    term: &Term,
    controllers: impl AsyncFnOnce() -> C,
    stopping: &CancellationToken,
) -> bool {
    tracing::info!(election = term.transitions, "this controller-manager is now the leader");
    let working = async {
        let _handles = controllers().await;
        tracing::debug!("the controllers are running");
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
