//! `squall ui`: serves a web page that shows a cluster or an earlier run, until interrupted.

use std::path::Path;

use squall_cluster::{Cluster, Lifetime, wait_until_ready};
use squall_ui::{RecordedLoad, Ui};

use crate::cli::{Global, UiArgs};
use crate::cluster_selection::local_cluster;
use crate::commands::chaos::REPLAY_START_TIMEOUT;
use crate::failure::Failure;
use crate::interruption::Interruption;
use crate::output::line;

/// What the page shows.
#[derive(Clone, Copy)]
pub enum Source<'a> {
    Journal(&'a Path),
    ClusterDir(&'a Path),
}

/// Runs the command.
pub async fn run(global: &Global, args: UiArgs) -> Result<(), Failure> {
    match &args.journal {
        Some(journal) => serve(Source::Journal(journal), &args).await,
        None => serve(Source::ClusterDir(&local_cluster(global)?.dir), &args).await,
    }
}

/// Serves the page until interrupted.
pub async fn serve(source: Source<'_>, args: &UiArgs) -> Result<(), Failure> {
    let mut interruption = Interruption::listen()?;
    let scratch = tempfile::tempdir().map_err(Failure::error)?;
    let replay_dir = scratch.path().join("replay");
    let served = async {
        let (requests, cluster) = match source {
            Source::Journal(journal) => (RecordedLoad::read(journal)?, replay(journal, &replay_dir).await?),
            Source::ClusterDir(dir) => (None, Cluster::open(dir, Lifetime::Detached)?),
        };
        let mut ui =
            Ui::open(cluster, args.port).await?.with_requests(requests).showing(args.container_output.selected());
        let shared = match args.share {
            Some(address) => Some(ui.share(address).await?),
            None => None,
        };
        let fragment = args.revision.map(|revision| format!("#{revision}")).unwrap_or_default();
        line(&format!("Open this single-use link: {}{fragment}", ui.link()));
        shared.iter().for_each(|link| line(&format!("Read-only link to share: {link}")));
        line("Press Ctrl-C to stop.");
        Ok(ui.serve(move |next| line(&format!("Link used. For another browser: {next}{fragment}"))).await?)
    };
    let result = tokio::select! {
        served = served => served,
        _ = interruption.wait() => Ok(()),
    };
    let removed = match Cluster::exists(&replay_dir) {
        true => Cluster::open(&replay_dir, Lifetime::Detached).and_then(Cluster::delete).map(drop),
        false => Ok(()),
    };
    result.and(removed.map_err(Failure::from))
}

/// Starts a dedicated apiserver that serves the journal of an earlier run.
async fn replay(journal: &Path, dir: &Path) -> Result<Cluster, Failure> {
    let (mut cluster, _) = Cluster::replay(dir, journal, None)?;
    cluster.start_all()?;
    let client = cluster.client()?;
    wait_until_ready(&mut cluster, &client, REPLAY_START_TIMEOUT).await?;
    Ok(cluster)
}
