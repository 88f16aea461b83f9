//! Discovers the [targets](crate::target) of one version of the manifests.

use std::path::Path;

use super::request::{Discovery, Request, Role};
use super::version::Version;
use super::workspace::Workspace;
use super::{kustomize, rounds, surroundings};
use crate::boundary::{Boundary, NamedPaths, resolve};

/// Returns the [`Boundary`], which limits the files that a command may read.
///
/// The command line may name a kustomization that belongs to no git repository and no `squall.yaml`. The command may
/// then read that kustomization's bases too.
#[must_use]
pub fn boundary(working_directory: &Path, named: &NamedPaths) -> Boundary {
    let boundary = Boundary::new(working_directory, named);
    boundary.with(boundary.loose_directories().iter().flat_map(|directory| kustomize::bases_of(directory)))
}

/// Finds, renders and groups the requested manifests. Dropping the future kills the processes that it started.
///
/// # Errors
///
/// Fails on a usage error, such as a path that does not exist, and when a limit is exceeded. Errors in a manifest are
/// reported in [`Target::errors`](crate::target::Target::errors) instead.
pub async fn discover(requests: &[Request], role: Role) -> anyhow::Result<Discovery> {
    let workspace = Workspace::default();
    let mut version = Version::list(requests, str::to_owned).await?;
    version.render(role, &workspace).await?;
    for round in 0..rounds::MAX_ROUNDS {
        if !rounds::advance(round, &mut [&mut version], &resolve, &workspace).await? {
            break;
        }
        version.render(role, &workspace).await?;
    }
    let untested = version.assign_tools(&[]);
    version.skipped.extend(untested.into_iter().map(|sync| sync.skipped));
    version.record_targets();
    surroundings::share(&mut version.targets);
    Ok(version.finish(None, workspace))
}
