//! Asks the [`Profiler`](crate::Profiler) what the program in a container does, and why it may fail to start.

use squall_api::Kind;
use squall_api::core::v1::{Container, Pod, Service};
use squall_objects::hosts::Hosts;

use super::finding::Finding;
use super::workload::{Workload, container};
use crate::profile::{Profile, ProfileRequest};
use crate::reason::Reason;
use crate::remedy::Target;
use crate::snapshot::{Snapshot, typed};
use crate::symptom::container_statuses;

/// Returns the failing container of `pod`. `own` is the pod's diagnosis so far.
pub fn suspect<'a>(pod: &'a Pod, own: &Finding) -> Option<&'a Container> {
    let started = container_statuses(pod).filter(|it| it.state.running.is_some() || it.restart_count > 0);
    let unready = started.min_by_key(|status| status.ready).map(|status| &status.name);
    container(&pod.spec, own.log.as_ref().map(|log| &log.container).or(unready)?)
}

/// Returns the Services of a namespace, and their host names.
pub fn services(snapshot: &Snapshot, namespace: &str) -> (Vec<Service>, Hosts) {
    let services: Vec<Service> = snapshot.all("services", namespace).into_iter().filter_map(typed).collect();
    let names = services.iter().map(|service| format!("{}.{namespace}", service.metadata.name)).collect();
    (services, Hosts { services: names, ..Hosts::default() })
}

/// Returns what the profiler infers about a container, or `None` if there is no profiler.
pub fn profile(workload: &Workload<'_>, pod: &Pod, container: &Container) -> Option<Profile> {
    let (snapshot, namespace) = (workload.snapshot, &pod.metadata.namespace);
    let profiler = snapshot.profiler?;
    let previous = workload.previous().filter(|_| !workload.is_old(pod)).map(|old| old.template.spec);
    let references = previous.iter().chain([&pod.spec]).flat_map(squall_objects::pod_references);
    // Skip `kube-root-ca.crt`, which every pod mounts.
    let references = references.filter(|it| it.kind == Kind::ConfigMap && it.name != "kube-root-ca.crt");
    let names: std::collections::BTreeSet<&str> = references.map(|it| it.name).collect();
    let config_maps = names.into_iter().filter_map(|name| snapshot.get(Kind::ConfigMap, namespace, name)).collect();
    let (services, hosts) = services(snapshot, namespace);
    let request = ProfileRequest {
        workload: &workload.meta().name,
        pod,
        container: &container.name,
        previous,
        config_maps,
        services,
        hosts,
    };
    snapshot.unanswered().is_empty().then(|| profiler(&request))?
}

/// Checks a failing container with the rules of `squall test`. Adds the results to `own`, the pod's diagnosis so far.
pub fn with_concerns(workload: &Workload<'_>, pod: &Pod, own: Finding) -> Finding {
    let Some(container) = suspect(pod, &own) else { return own };
    let Some(profile) = profile(workload, pod, container) else { return own };
    let endless = (profile.is_endless && matches!(own.reason, Reason::Init | Reason::Running)).then(|| {
        let message = format!(
            "needs its container {} to exit, but that seems to run a server or an endless command",
            container.name
        );
        Finding { outlook: own.outlook, ..Finding::stuck(own.reason, Target::of(pod), message) }
            .advise("give the container a command that ends, or make it a native sidecar (restartPolicy: Always)")
            .remedies(own.remedies.clone())
            .external()
    });
    let reason = own.reason;
    let concerns = profile.concerns.iter().filter(|_| reason != Reason::Running);
    own.because(endless)
        .also(concerns.map(|it| Finding::stuck(reason, Target::of(pod), format!("may fail because {it}"))))
}
