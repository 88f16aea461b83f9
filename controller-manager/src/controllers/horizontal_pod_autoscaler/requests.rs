//! Reads the resource requests that an autoscaler compares with usage. Unlike the scheduler, the autoscaler requires a
//! request on every container.

use std::collections::BTreeMap;

use squall_api::core::v1::Pod;
use squall_api::kinds::pod_spec::{is_sidecar, pod_requests};
use squall_api::quantity;

/// Returns each pod's request for a resource in milli-units, by pod name. If `container` is set, only that container
/// counts. Fails if a container has no request for the resource.
pub fn by_pod<'a>(
    pods: impl Iterator<Item = &'a Pod>,
    resource: &str,
    container: Option<&str>,
) -> Result<BTreeMap<&'a str, i64>, String> {
    pods.map(|pod| {
        let amount = match container {
            None if has_pod_level_requests(pod) => pod_level_request(pod, resource),
            _ => container_requests(pod, resource, container),
        };
        amount.map(|amount| (pod.metadata.name.as_str(), amount))
    })
    .collect()
}

fn has_pod_level_requests(pod: &Pod) -> bool {
    pod.spec.resources.as_ref().is_some_and(|resources| !resources.requests.is_empty())
}

fn pod_level_request(pod: &Pod, resource: &str) -> Result<i64, String> {
    let requests = pod_requests(&pod.spec, &[]);
    let amount = requests.get(resource).and_then(|amount| i64::try_from(amount.0).ok());
    amount.ok_or_else(|| format!("missing pod-level request for {resource} in Pod {}", pod.metadata.name))
}

fn container_requests(pod: &Pod, resource: &str, container: Option<&str>) -> Result<i64, String> {
    let name = &pod.metadata.name;
    let sidecars = pod.spec.init_containers.iter().filter(|container| is_sidecar(container));
    let mut containers = pod.spec.containers.iter().chain(sidecars);
    let amount = |candidate: &squall_api::core::v1::Container| {
        let amount = candidate.resources.requests.get(resource).and_then(quantity::parse);
        let missing = || format!("missing request for {resource} in container {} of Pod {name}", candidate.name);
        amount.and_then(|amount| i64::try_from(amount.0).ok()).ok_or_else(missing)
    };
    match container {
        None => containers.try_fold(0_i64, |sum, candidate| Ok(sum.saturating_add(amount(candidate)?))),
        Some(container_name) => {
            let found = containers.find(|candidate| candidate.name == container_name);
            amount(found.ok_or_else(|| format!("container {container_name} not found in Pod {name}"))?)
        }
    }
}
