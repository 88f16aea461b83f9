//! The work that an apiserver does without a request. Each chore sleeps until it may have something to do.

use std::convert::Infallible;
use std::time::Duration;

use futures_util::future::join;
use tokio::time::Instant;

use super::Registry;

/// Interval for recreating missing initial objects, while anything changes. Kubernetes uses 10 s.
const RECONCILE: Duration = Duration::from_secs(1);
/// The shortest interval: many new namespaces are looked after together.
const PACE: Duration = Duration::from_millis(50);
/// Interval for recounting quotas, which reads their namespaces' objects. Kubernetes: every 5 min and after deletions.
const RECOUNT: Duration = Duration::from_secs(10);
/// Interval for removing expired events, and the states of lists that nobody continues.
const EXPIRE: Duration = Duration::from_secs(60);
/// Delay after a failed attempt.
const RETRY: Duration = Duration::from_millis(100);

impl Registry {
    /// Does all chores for ever.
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

/// Creates the initial objects as soon as there is a leader, those of a new namespace at once, and recreates deleted ones.
async fn keep_first_objects(registry: &Registry) -> Infallible {
    if registry.is_read_only() {
        return std::future::pending().await;
    }
    let mut namespaces = registry.watch_namespaces();
    loop {
        namespaces.mark_unchanged();
        let changed = changed(registry);
        // One member is enough; the others look afterwards whether it has done all.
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

/// Returns a wait that ends when objects or members are others than at the time of this call.
fn changed(registry: &Registry) -> impl Future<Output = ()> + use<> {
    let (mut activity, regrouped) = (registry.member().view().watch_activity(), registry.member().regrouped());
    async move {
        tokio::select! {
            Ok(()) = activity.changed() => {}
            () = regrouped => {}
        }
    }
}

/// Removes what is too old.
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
