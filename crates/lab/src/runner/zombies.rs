//! Finds pods that were removed but still accept connections after a run.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use squall_referee::history::{ChangeType, History, Subject, World};
use squall_server::ports;

/// The timeout for connecting to a removed pod.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);

/// Returns an error message for each removed pod that still accepts connections.
pub async fn find(history: &History, world: &World) -> Vec<String> {
    let ips_in_use: BTreeSet<&str> = world.pods().map(|pod| pod.status.pod_ip.as_str()).collect();
    let mut removed: BTreeMap<SocketAddr, String> = BTreeMap::new();
    for change in history.changes.iter().filter(|change| change.change_type == ChangeType::Removed) {
        let Subject::Pod(pod) = &change.object else { continue };
        let ip = pod.status.pod_ip.as_str();
        let ports = pod.spec.containers.iter().flat_map(|container| &container.ports).map(|port| port.container_port);
        // The kubia example images listen on port 8080 without declaring it.
        for port in ports.chain([8080]).filter(|_| !ips_in_use.contains(ip)) {
            if let Ok(address) = format!("{ip}:{port}").parse() {
                removed.insert(address, pod.metadata.name.clone());
            }
        }
    }
    let probes = removed.iter().map(|(address, pod)| async move {
        let open = tokio::time::timeout(CONNECT_TIMEOUT, ports::connect(*address)).await;
        matches!(open, Ok(Ok(_))).then(|| format!("the pod {pod} was removed, but {address} still accepts connections"))
    });
    join_all(probes).await.into_iter().flatten().collect()
}
