//! `squall cluster request`: sends requests to a Service, and shows which versions respond.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::Path;

use futures_util::{StreamExt, stream};
use squall_api::core::v1::{Pod, Service};
use squall_checkers::Destination;
use squall_checkers::service::{Frontend, frontend};
use squall_client::{Api, WAIT_TIMEOUT};
use squall_lab::runner::{OutsideClient, version_of};

use crate::cli::RequestArgs;
use crate::failure::Failure;
use crate::output::{line, print_cells};

const CONCURRENCY: usize = 20;
/// The number of characters of an error that are shown.
const MAX_SHOWN: usize = 100;

/// Fails if a request does.
pub async fn run(args: &RequestArgs, dir: &Path, namespace: Option<&str>) -> Result<(), Failure> {
    let name = args.service.rsplit('/').next().unwrap_or_default();
    let (client, namespace) = (super::open(dir)?.client()?, namespace.unwrap_or("default"));
    let service = Api::<Service>::new(client.clone(), namespace).get(name).await?;
    let Frontend::Cluster(address) = frontend(&service, args.port.as_deref()).map_err(Failure::error)? else {
        return Err(Failure::error(format!(
            "the service {name} is headless, so it has no address to send requests to"
        )));
    };
    let outside = OutsideClient::start(&client, namespace);
    tokio::time::timeout(WAIT_TIMEOUT, outside.synced())
        .await
        .map_err(|_| Failure::error("timed out reading the pods and the NetworkPolicies"))?;
    // Pods may come and go while the requests are under way.
    let pods = Api::<Pod>::new(client, namespace);
    let before = pods.list("", "").await?;
    let destination = Destination::service(address, name, "/").with_pods(outside);
    let requests = stream::iter(0..args.count).map(|_| destination.get_with_pod()).buffer_unordered(CONCURRENCY);
    let responses: Vec<_> = requests.map(|(response, pod)| (response.map(drop), pod)).collect().await;
    // If a fault has struck the apiservers meanwhile, the counts are still worth showing.
    let after = pods.list("", "").await.unwrap_or_default();
    let versions: BTreeMap<IpAddr, _> = before
        .iter()
        .chain(&after)
        .filter_map(|pod| Some((pod.status.pod_ip.parse().ok()?, version_of(pod))))
        .collect();
    let (mut counts, mut failed) = (BTreeMap::<String, u32>::new(), 0);
    for (response, pod) in responses {
        failed += u32::from(response.is_err());
        let text = match (response, pod.and_then(|pod| versions.get(&pod))) {
            (Ok(()), Some(version)) => format!("served by {version}"),
            (Ok(()), None) => "served by no known pod".to_owned(),
            (Err(error), _) => format!("failed: {error}"),
        };
        *counts.entry(text.chars().take(MAX_SHOWN).collect()).or_default() += 1;
    }
    line(&format!("{} requests to {name}, {failed} failed", args.count));
    print_cells(&Vec::from_iter(counts.into_iter().map(|(text, count)| vec![format!("{count:5}"), text])), 1);
    if failed == 0 { Ok(()) } else { Err(Failure::silent()) }
}
