//! The apiserver's background tasks. Each task sleeps until it may have work to do.

use std::convert::Infallible;
use std::time::Duration;

use futures_util::future::join;
use tokio::time::Instant;

use super::Registry;

/// The interval for recreating missing initial objects while the cluster is active. Kubernetes uses 10 s.
const RECONCILE_INTERVAL: Duration = Duration::from_secs(1);
/// The same in a simulation, where each pass costs as much as several writes.
const SIMULATED_RECONCILE_INTERVAL: Duration = Duration::from_secs(10);
/// The minimum interval between bootstrap passes, so that many new namespaces are handled in one pass.
const MIN_RECONCILE_INTERVAL: Duration = Duration::from_millis(50);
/// The interval for recounting quotas. A recount reads the objects in each quota's namespace. Kubernetes recounts every
/// 5 minutes and after deletions.
const RECOUNT_INTERVAL: Duration = Duration::from_secs(10);
/// The interval for removing expired events. The same pass releases the states that are kept for abandoned paginated
/// lists.
const EXPIRE_INTERVAL: Duration = Duration::from_secs(60);
/// Delay after a failed attempt.
const RETRY_DELAY: Duration = Duration::from_millis(100);

impl Registry {
    /// Runs all background tasks forever.
    pub async fn run_background_tasks(&self) -> Infallible {
        tokio::select! {
            never = run_bootstrap(self) => never,
            never = run_quota_recount(self) => never,
            never = run_expiry(self) => never,
            never = self.run_definition_reconciler() => never,
            never = self.monitor_quorum() => never,
        }
    }
}

/// Creates the initial objects as soon as there is a leader, and recreates them if they are deleted. Also populates
/// each new namespace immediately.
async fn run_bootstrap(registry: &Registry) -> Infallible {
    if registry.is_read_only() {
        return std::future::pending().await;
    }
    let mut namespaces = registry.watch_namespaces();
    let interval = if squall_platform::is_simulated() { SIMULATED_RECONCILE_INTERVAL } else { RECONCILE_INTERVAL };
    loop {
        namespaces.mark_unchanged();
        let changed = changed(registry);
        let group_changed = registry.member().group_changed();
        // Only the leader performs the first bootstrap. The other members wait for it, and then check that nothing is
        // missing.
        if !registry.is_bootstrapped() && !registry.is_leader() {
            changed.await;
            continue;
        }
        if let Err(error) = Box::pin(registry.bootstrap()).await {
            tracing::warn!(%error, "could not create the initial objects yet; retrying");
            tokio::time::sleep(RETRY_DELAY).await;
            continue;
        }
        tokio::time::sleep(MIN_RECONCILE_INTERVAL).await;
        tokio::select! {
            Ok(()) = namespaces.changed(), if registry.is_leader() => {}
            ((), ()) = join(tokio::time::sleep(RECONCILE_INTERVAL), group_changed) => {}
            ((), ()) = join(tokio::time::sleep(interval), changed) => {}
        }
    }
}

/// Returns a future that resolves when an object or the membership changes after this call.
fn changed(registry: &Registry) -> impl Future<Output = ()> + use<> {
    let mut activity = registry.member().view().watch_activity();
    let group_changed = registry.member().group_changed();
    async move {
        tokio::select! {
            Ok(()) = activity.changed() => {}
            () = group_changed => {}
        }
    }
}

/// Periodically removes expired events and pinned list states.
async fn run_expiry(registry: &Registry) -> Infallible {
    loop {
        tokio::time::sleep(EXPIRE_INTERVAL).await;
        registry.inner.pinned.expire(Instant::now());
        if let Err(error) = registry.expire_events(registry.now()).await {
            tracing::warn!(%error, "could not remove expired events; retrying");
        }
    }
}

/// Recounts quotas periodically. This is needed because a quota misses any write that was in progress when the quota
/// was created.
async fn run_quota_recount(registry: &Registry) -> Infallible {
    loop {
        tokio::time::sleep(RECOUNT_INTERVAL).await;
        if let Err(error) = registry.recount_quotas().await {
            tracing::warn!(%error, "could not recount the quotas; retrying");
        }
    }
}
