//! Keeps the `Available` condition of every APIService up to date. Only the Raft leader does this.

use std::convert::Infallible;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use squall_api::Error;
use squall_api::apiregistration::v1::{ApiService, ApiServiceSpec};
use squall_api::kinds::OneKind;

use super::availability::{Availability, with_availability};
use super::backend::Backend;
use super::routing::has_local_fallback;
use crate::keys;
use crate::registry::{Registry, api_services, built_in_priority};

/// The interval between checks of the backends (Kubernetes: 30 s, and when endpoints change).
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// The number of backends that are checked at once.
const CONCURRENT_CHECKS: usize = 16;

/// Checks the backends periodically, and as soon as one is added or changed. Sleeps while there are none.
pub async fn monitor_availability(registry: &Registry) -> Infallible {
    let mut changes = registry.member().view().watch_collection(&keys::collection(ApiService::kind(), ""));
    loop {
        let group_changed = registry.member().group_changed();
        if !registry.is_leader() || registry.is_read_only() {
            group_changed.await;
            continue;
        }
        let checked = backend_specs(registry);
        let result = Box::pin(check_all(registry)).await;
        if let Err(error) = &result {
            tracing::warn!(%error, "could not update the availability of APIServices; retrying");
        }
        // Status updates are ignored, because a check would otherwise trigger the next one.
        let spec_changed = async { while changes.changed().await.is_ok() && backend_specs(registry) == checked {} };
        tokio::select! {
            () = spec_changed => {}
            () = group_changed => {}
            () = tokio::time::sleep(CHECK_INTERVAL), if result.is_err() || !checked.is_empty() => {}
        }
    }
}

/// Returns the specs that name a backend. [`check_all`] reports it if they cannot be read.
fn backend_specs(registry: &Registry) -> Vec<ApiServiceSpec> {
    let all = api_services(&registry.member().view().state()).unwrap_or_default();
    all.into_iter().map(|api| api.spec).filter(|spec| spec.service.is_some()).collect()
}

async fn check_all(registry: &Registry) -> Result<(), Error> {
    let checks = stream::iter(api_services(&registry.member().view().state())?).map(|api| async move {
        let availability = check(registry, &api).await;
        match with_availability(api, availability, registry.now()) {
            Some(changed) => registry.update_own_status(changed.into()).await,
            None => Ok(()),
        }
    });
    checks.buffer_unordered(CONCURRENT_CHECKS).collect::<Vec<_>>().await.into_iter().collect()
}

async fn check(registry: &Registry, api: &ApiService) -> Availability {
    if api.spec.service.is_none() {
        return Availability::Local("Local APIServices are always available".to_owned());
    }
    if built_in_priority(&api.spec.group).is_some() {
        return Availability::Local("spec.service has no effect, because Squall serves this group itself".to_owned());
    }
    let discovery = async { Backend::resolve(registry, api)?.discover().await };
    match discovery.await {
        Ok(_) => Availability::Passed,
        Err(problem) if has_local_fallback(api) && registry.serves_metrics() => {
            Availability::Local(format!("Squall serves this API itself until the backend responds: {problem}"))
        }
        Err(problem) => Availability::Failed(problem),
    }
}
