//! `squall ui`: serves a web page that shows a cluster or an earlier run, until interrupted.

use std::path::Path;

use squall_cluster::{Cluster, Lifetime, wait_until_ready};
use squall_ui::Window;

use crate::cli::UiArgs;
use crate::commands::chaos::PATIENCE;
use crate::context::cluster_folder;
use crate::failure::Failure;
use crate::interruption::Interruption;
use crate::output::line;

/// Serves the page until interrupted.
pub async fn run(args: UiArgs) -> Result<(), Failure> {
    let mut interruption = Interruption::listen()?;
    let scratch = tempfile::tempdir().map_err(Failure::error)?;
    let replayed = scratch.path().join("replay");
    let served = async {
        let cluster = match &args.journal {
            Some(journal) => replay(journal, &replayed).await?,
            None => Cluster::open(&cluster_folder(&args.dir)?, Lifetime::Detached)?,
        };
        let mut window = Window::open(cluster, args.port).await?;
        let shared = match args.share {
            Some(address) => Some(window.share(address).await?),
            None => None,
        };
        let begin = args.revision.map(|revision| format!("#{revision}")).unwrap_or_default();
        line(&format!("Open this single-use link: {}{begin}", window.link()));
        shared.iter().for_each(|link| line(&format!("Read-only link to share: {link}")));
        line("Press Ctrl-C to stop.");
        Ok(window.serve(move |next| line(&format!("Link used. For another browser: {next}{begin}"))).await?)
    };
    let ended = tokio::select! {
        served = served => served,
        _ = interruption.wait() => Ok(()),
    };
    let removed = match Cluster::exists(&replayed) {
        true => Cluster::open(&replayed, Lifetime::Detached).and_then(Cluster::delete).map(drop),
        false => Ok(()),
    };
    ended.and(removed.map_err(Failure::from))
}

/// Starts a dedicated apiserver that serves the journal of an earlier run.
async fn replay(journal: &Path, folder: &Path) -> Result<Cluster, Failure> {
    let (mut cluster, _) = Cluster::replay(folder, journal, None)?;
    cluster.start_all()?;
    let client = cluster.client()?;
    wait_until_ready(&mut cluster, &client, PATIENCE).await?;
    Ok(cluster)
}
