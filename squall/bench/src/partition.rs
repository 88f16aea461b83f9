//! Measures the writes of new clients while one of three apiservers is cut off from the others.

use std::time::Instant;

use serde::Serialize;
use squall_api::core::v1::ConfigMap;
use squall_client::{Api, WAIT_TIMEOUT, wait_for};
use squall_cluster::{Cluster, Options, leaders, wait_until_ready};
use squall_collections::Order;
use squall_server::faults::{LinkFault, Passage};

use crate::BenchCluster;

const APISERVERS: usize = 3;

/// The results of the partition benchmark. Each list has the durations of the writes in milliseconds, shortest first.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// With all apiservers connected.
    pub healthy_ms: Vec<f64>,
    /// After the isolated apiserver has noticed that it has no quorum.
    pub isolated_ms: Vec<f64>,
}

/// Measures `writes` writes with a follower isolated, and as many without.
pub async fn run(writes: usize) -> anyhow::Result<Report> {
    let dir = tempfile::tempdir()?;
    let options = Options { apiservers: APISERVERS, controller_managers: 1, nodes: 0, ..Options::default() };
    let BenchCluster { mut cluster, client } = BenchCluster::start(dir.path(), &options).await?;
    let (leader, _) = wait_for("a Raft leader", || leaders::raft_leader(&client)).await?;
    let isolated = (leader.index + 1) % APISERVERS;
    let fault =
        LinkFault { from: format!("apiserver-{isolated}"), passage: Passage::Held.into(), ..LinkFault::default() };
    // The client of a `Cluster` is exempt from faults, so it still reaches that apiserver.
    cluster.inject_link_fault("isolate", fault).await?;
    // This write waits until the apiserver notices.
    write(&cluster, isolated).await?;
    let isolated_ms = measure(&cluster, writes).await?;
    cluster.heal_link_fault("isolate").await?;
    wait_until_ready(&mut cluster, &client, WAIT_TIMEOUT).await?;
    Ok(Report { healthy_ms: measure(&cluster, writes).await?, isolated_ms })
}

async fn measure(cluster: &Cluster, writes: usize) -> anyhow::Result<Vec<f64>> {
    let mut durations = Vec::new();
    for number in 0..writes {
        durations.push(write(cluster, number % APISERVERS).await?);
    }
    durations.order_by(f64::total_cmp);
    Ok(durations)
}

/// Writes over a new connection, as a command does, and returns the duration in milliseconds.
async fn write(cluster: &Cluster, first_apiserver: usize) -> anyhow::Result<f64> {
    let maps: Api<ConfigMap> = Api::new(cluster.client()?.with_first_endpoint(first_apiserver), "default");
    let mut map = ConfigMap::default();
    "partition-".clone_into(&mut map.metadata.generate_name);
    let start = Instant::now();
    maps.create(map).await?;
    Ok(start.elapsed().as_secs_f64() * 1_000.0)
}
