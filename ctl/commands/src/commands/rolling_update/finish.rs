//! The end of an update: deletes the old controller, and optionally gives its name to the new controller.

use std::time::Duration;

use squall_api::core::v1::ReplicationController;
use squall_platform::time::Instant;

use super::controllers::{Controllers, clear_server_fields};
use super::steps::Steps;
use super::{DESIRED, SOURCE, TIMEOUT};
use crate::failure::Failure;
use crate::output::line;

/// How often to check that a renamed controller is gone, and for how long.
const RENAME_POLL: Duration = Duration::from_secs(5);
const RENAME_TIMEOUT: Duration = Duration::from_secs(60);

/// What to do with the old controller.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cleanup {
    /// Delete it.
    Delete,
    /// Delete it, and give its name to the new controller.
    Rename,
}

/// Removes the update's annotations from the new controller, and deletes the old controller.
pub async fn clean_up(
    controllers: &Controllers,
    old: &str,
    new: &str,
    cleanup: Cleanup,
    poll_interval: Duration,
    steps: &mut Steps,
) -> Result<(), Failure> {
    let current = controllers.get(new).await?;
    let plain = controllers
        .change(current, |controller| {
            controller.metadata.annotations.remove(SOURCE);
            controller.metadata.annotations.remove(DESIRED);
        })
        .await?;
    steps.complete("unmarked").await;
    wait_for_size(controllers, &plain, poll_interval).await?;
    let renamed = controllers.get(new).await?;
    match cleanup {
        Cleanup::Delete => {
            line(&format!("Update succeeded. Deleting {old}"));
            controllers.delete(old).await?;
            steps.complete("deleted").await;
            Ok(())
        }
        Cleanup::Rename => {
            line(&format!("Update succeeded. Deleting old controller: {old}"));
            controllers.delete(old).await?;
            steps.complete("deleted").await;
            line(&format!("Renaming {new} to {old}"));
            rename(controllers, renamed, old, steps).await
        }
    }
}

/// Waits until the controller has observed the last change and has the right number of pods.
async fn wait_for_size(
    controllers: &Controllers,
    controller: &ReplicationController,
    poll_interval: Duration,
) -> Result<(), Failure> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        tokio::time::sleep(poll_interval).await;
        let current = controllers.get(&controller.metadata.name).await?;
        let is_observed = current.status.observed_generation >= controller.metadata.generation;
        if is_observed && Some(current.status.replicas) == current.spec.replicas {
            return Ok(());
        }
        if Instant::now() > deadline {
            return Err(Failure::error("timed out waiting for the condition"));
        }
    }
}

/// Renames a controller. Kubernetes cannot rename objects, so this function deletes the controller but keeps its pods.
/// It then creates a controller with the new name, which adopts the pods.
async fn rename(
    controllers: &Controllers,
    controller: ReplicationController,
    name: &str,
    steps: &mut Steps,
) -> Result<(), Failure> {
    let temporary = controller.metadata.name.clone();
    controllers.delete(&temporary).await?;
    steps.complete("unnamed").await;
    let deadline = Instant::now() + RENAME_TIMEOUT;
    loop {
        tokio::time::sleep(RENAME_POLL).await;
        if controllers.find(&temporary).await?.is_none() && controllers.find(name).await?.is_none() {
            break;
        }
        if Instant::now() > deadline {
            return Err(Failure::error("timed out waiting for the condition"));
        }
    }
    let mut renamed = controller;
    clear_server_fields(&mut renamed.metadata);
    name.clone_into(&mut renamed.metadata.name);
    controllers.create(renamed).await?;
    steps.complete("renamed").await;
    Ok(())
}

/// Resumes an update in which the new controller takes over the old name. The earlier command died after it deleted the
/// old controller, but before it renamed the new controller.
pub async fn resume_rename(controllers: &Controllers, old: &str, steps: &mut Steps) -> Result<(), Failure> {
    let all = controllers.list().await?;
    let replaces_old = |controller: &ReplicationController| {
        controller.metadata.annotations.get(SOURCE).is_some_and(|source| source.starts_with(old))
    };
    let found = all.into_iter().find(replaces_old);
    let found = found.ok_or_else(|| {
        let namespace = controllers.namespace();
        Failure::error(format!("couldn't find a replication controller with source id == {namespace}/{old}"))
    })?;
    rename(controllers, found, old, steps).await
}
