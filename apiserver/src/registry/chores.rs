//! The apiserver's background tasks. Each task sleeps until it may have work to do.

use std::convert::Infallible;
use std::time::Duration;

use futures_util::future::join;
use tokio::time::Instant;

use super::Registry;

/// The interval for recreating missing initial objects while the cluster is active. Kubernetes uses 10 s.
const RECONCILE: Duration = Duration::from_secs(1);
/// The minimum interval between passes, so that many new namespaces are handled together.
const PACE: Duration = Duration::from_millis(50);
/// Interval for recounting quotas, which reads their namespaces' objects. Kubernetes: every 5 min and after deletions.
const RECOUNT: Duration = Duration::from_secs(10);
/// The interval for removing expired events, and the pinned states of abandoned paginated lists.
const EXPIRE: Duration = Duration::from_secs(60);
/// Delay after a failed attempt.
const RETRY: Duration = Duration::from_millis(100);

impl Registry {
    /// Runs all background tasks forever.
    pub async fn do_chores(&self) -> Infallible {
        tokio::select! {
            never = keep_first_objects(self) => never,
            never = keep_quotas(self) => never,
            never = expire(self) => never,
            never = self.keep_definitions() => never,
            never = self.keep_contact() => never,
        }
    }
}

/// Creates the initial objects as soon as there is a leader, populates new namespaces immediately, and recreates
/// deleted objects.
async fn keep_first_objects(registry: &Registry) -> Infallible {
    if registry.is_read_only() {
        return std::future::pending().await;
    }
    let mut namespaces = registry.watch_namespaces();
    loop {
        namespaces.mark_unchanged();
        let changed = changed(registry);
        // Only the leader bootstraps. The other members check afterwards that nothing is missing.
        if !registry.has_begun() && !registry.leads() {
            changed.await;
            continue;
        }
        if let Err(error) = Box::pin(registry.bootstrap()).await {
            tracing::warn!(%error, "could not create the initial objects yet; retrying");
            tokio::time::sleep(RETRY).await;
            continue;
        }
        tokio::time::sleep(PACE).await;
        tokio::select! {
            Ok(()) = namespaces.changed(), if registry.leads() => {}
            ((), ()) = join(tokio::time::sleep(RECONCILE), changed) => {}
        }
    }
}

/// Returns a future that resolves when an object or the membership changes after this call.
fn changed(registry: &Registry) -> impl Future<Output = ()> + use<> {
    let (mut activity, regrouped) = (registry.member().view().watch_activity(), registry.member().regrouped());
    async move {
        tokio::select! {
            Ok(()) = activity.changed() => {}
            () = regrouped => {}
        }
    }
}

/// Periodically removes expired events and pinned list states.
async fn expire(registry: &Registry) -> Infallible {
    loop {
        tokio::time::sleep(EXPIRE).await;
        registry.inner.pinned.expire(Instant::now());
        if let Err(error) = registry.expire_events(registry.now()).await {
            tracing::warn!(%error, "could not remove expired events; retrying");
        }
    }
}

/// Recounts quotas: a change that was in progress when a quota was created is missing from its counts.
async fn keep_quotas(registry: &Registry) -> Infallible {
    loop {
        tokio::time::sleep(RECOUNT).await;
        if let Err(error) = registry.keep_quotas().await {
            tracing::warn!(%error, "could not recount the quotas; retrying");
        }
    }
}
