//! `squall cluster add` and `squall cluster remove`.

use std::path::Path;

use squall_cluster::{Cluster, own_name};
use squall_lab::faults::ledger::Ledger;

use super::open;
use crate::cli::{AddArgs, MemberRole, RemoveArgs};
use crate::commands::fault::warn;
use crate::failure::Failure;
use crate::interruption::Interruption;
use crate::output::{line, line_error};

pub async fn add(args: &AddArgs, dir: &Path) -> Result<(), Failure> {
    let mut interruption = Interruption::listen()?;
    let mut cluster = open(dir)?;
    let added = async {
        finish_interrupted_change(&mut cluster).await?;
        anyhow::Ok(match args.role {
            MemberRole::Node => {
                let index = cluster.add_node()?;
                cluster.wait_for_node(index).await?;
                format!("node-{index} added: it is ready")
            }
            MemberRole::Apiserver => {
                format!("{} added: it has caught up and is a voter", cluster.add_apiserver().await?)
            }
        })
    };
    let signal = tokio::select! {
        added = added => {
            line(&added?);
            return Ok(());
        }
        signal = interruption.wait() => signal,
    };
    Err(Failure::error(match open(dir)?.in_transit() {
        Some(new) => format!(
            "interrupted by {signal}: {new} may be partially added; remove it with \"{} cluster remove {new}\"",
            own_name()
        ),
        None => format!("interrupted by {signal}; \"{} cluster status\" shows the members", own_name()),
    }))
}

/// Removes the member of an interrupted `cluster add` or `cluster remove`, and says so.
pub async fn finish_interrupted_change(cluster: &mut Cluster) -> anyhow::Result<()> {
    if let Some(name) = cluster.finish_interrupted_change().await? {
        line_error(&format!("removed {name}, whose addition or removal had been interrupted"));
    }
    Ok(())
}

pub async fn remove(args: &RemoveArgs, dir: &Path) -> Result<(), Failure> {
    let mut cluster = open(dir)?;
    let before = cluster.members();
    if cluster.in_transit().as_ref() != Some(&args.member) {
        finish_interrupted_change(&mut cluster).await?;
    }
    match args.member.strip_prefix("node-").and_then(|index| index.parse().ok()) {
        Some(index) => cluster.remove_node(index).await?,
        None => cluster.remove_apiserver(args.member.parse().map_err(Failure::error)?).await?,
    }
    let removed = Vec::from_iter(before.iter().copied().filter(|member| !cluster.has(*member)));
    let mut ledger = Ledger::lock(&cluster).await?;
    ledger.record_removal(&args.member, &removed, &before);
    ledger.update(&cluster).await;
    ledger.check_saved().unwrap_or_else(warn);
    line(&format!("{} removed", args.member));
    Ok(())
}
