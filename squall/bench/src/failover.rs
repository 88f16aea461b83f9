//! Measures how long writes wait after the apiserver that is the Raft leader is killed.

use std::time::Instant;

use serde::Serialize;
use serde_json::json;
use squall_api::core::v1::ConfigMap;
use squall_checkers::agreement;
use squall_client::{Api, WAIT_TIMEOUT, wait_for};
use squall_cluster::{Cluster, Lifetime, Options, leaders, wait_until_ready};
use squall_collections::Order;

const NAME: &str = "failover";

/// The results of the failover benchmark.
#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// For each round, the time in milliseconds from the SIGKILL to the first acknowledged write. Sorted shortest
    /// first.
    pub first_write_ms: Vec<f64>,
}

/// Kills the leader `rounds` times and sends a write immediately after each kill. `on_progress` receives one line per
/// round.
pub async fn run(options: &Options, rounds: usize, mut on_progress: impl FnMut(String)) -> anyhow::Result<Report> {
    let dir = tempfile::tempdir()?;
    let mut cluster = Cluster::create(dir.path(), options.clone(), Lifetime::Attached)?;
    cluster.start_all()?;
    let client = cluster.client()?;
    wait_until_ready(&mut cluster, &client, WAIT_TIMEOUT).await?;
    let maps: Api<ConfigMap> = Api::new(client.clone(), "default");
    let mut map = ConfigMap::default();
    NAME.clone_into(&mut map.metadata.name);
    maps.create(map).await?;
    let mut first_write_ms = Vec::new();
    for round in 1..=rounds {
        let (leader, term) = wait_for("a Raft leader", || leaders::raft_leader(&client)).await?;
        wait_for("all members to agree", || agreement::check_agreement(&client)).await?;
        let start = Instant::now();
        cluster.kill(leader)?;
        maps.patch(NAME, &json!({"data": {"round": round.to_string()}})).await?;
        let milliseconds = start.elapsed().as_secs_f64() * 1_000.0;
        on_progress(format!(
            "round {round} of {rounds}: {leader} led term {term}; first write after {milliseconds:.0} ms"
        ));
        first_write_ms.push(milliseconds);
        cluster.start(leader)?;
    }
    cluster.down()?;
    first_write_ms.order_by(f64::total_cmp);
    Ok(Report { first_write_ms })
}
