//! `squall chaos replay`: serves a past cluster state from a journal, which is an apiserver's record of every change.

use std::time::Duration;

use squall_cluster::{Cluster, wait_until_ready};

use crate::cli::ReplayArgs;
use crate::failure::Failure;
use crate::interruption::Interruption;
use crate::output::line;

/// How long to wait for the replay's apiserver to start.
pub const REPLAY_START_TIMEOUT: Duration = Duration::from_secs(60);

/// Serves the journal until interrupted, and then deletes the replay directory.
pub async fn replay(args: ReplayArgs) -> Result<(), Failure> {
    let mut interruption = Interruption::listen()?;
    let (mut cluster, summary) = Cluster::replay(&args.dir, &args.journal, args.revision)?;
    let served = async {
        cluster.start_all()?;
        let client = cluster.client()?;
        wait_until_ready(&mut cluster, &client, REPLAY_START_TIMEOUT).await?;
        line(&format!("{} objects at revision {} (read-only)", summary.objects, summary.revision));
        line(&format!("kubeconfig: {}", cluster.kubeconfig().display()));
        line("press Ctrl-C to stop");
        std::future::pending::<anyhow::Result<()>>().await
    };
    let served = tokio::select! {
        served = served => served,
        _ = interruption.wait() => Ok(()),
    };
    cluster.delete()?;
    Ok(served?)
}
