//! Discovers the [targets](crate::target) of one version of the manifests.

use std::collections::{BTreeMap, HashSet};
use std::path::Path;

use serde::Serialize;

use super::job::Job;
use super::request::{Discovery, Request, Role, check_aliases};
use super::rounds::Rounds;
use super::undeployed;
use super::version::{Record, Version};
use super::workspace::Workspace;
use super::{kustomize, paths, prerequisites, surroundings};
use crate::boundary::{Boundary, NamedPaths};
use crate::files::FileUse;

/// What a repository deploys, and where.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Environments {
    /// The targets of each environment, by its name.
    pub environments: BTreeMap<String, Vec<Deployed>>,
    /// The targets that are tested although the files name no cluster for them.
    pub without_environment: Vec<Deployed>,
    /// The charts, overlays and files that nothing deploys.
    pub not_deployed: Vec<String>,
}

/// A target with its owners.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Deployed {
    /// The kind and the name of each owner, outermost first.
    pub owners: Vec<String>,
    /// The directory or the chart in this repository that the innermost owner deploys.
    pub path: Option<String>,
    /// The name of the target.
    pub target: String,
    /// Why the target cannot be rendered, if that is known already.
    pub problem: Option<String>,
}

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
    let mut version = read(requests, role, &workspace, &|_, _| true).await?;
    let untested = version.assign_tools();
    version.skipped.extend(untested.into_iter().map(|sync| sync.skipped));
    for (name, record) in &version.records {
        record.definitions.iter().for_each(|file| version.files.record(file, FileUse::read_by(name)));
    }
    version.record_targets();
    prerequisites::check(&mut version, None);
    let mut targets = std::mem::take(&mut version.targets);
    version.skipped.extend(surroundings::overlaps(&targets));
    surroundings::share(&mut targets, &version.settings.operators, &surroundings::definitions(requests).await?);
    for target in &mut targets {
        let unlisted = Vec::from_iter(version.undeployed.iter().flat_map(|it| it.unlisted.needed_by(target, None)));
        target.objections.extend(unlisted);
        target.objections.iter_mut().for_each(|objection| objection.is_error = false);
        version.skipped.extend(target.unknown.iter().map(|part| part.skipped.clone()));
    }
    version.targets = targets;
    check_aliases(requests)?;
    Ok(version.finish(None, workspace))
}

/// Lists the environments. Only what may define owners is rendered.
///
/// # Errors
/// Fails in the same cases as [`discover`].
pub async fn environments(requests: &[Request]) -> anyhow::Result<Environments> {
    let has_releases =
        |_: &Job, record: &Record| record.print.as_ref().is_some_and(|print| print.may_define_releases());
    let version = read(requests, Role::Old, &Workspace::default(), &has_releases).await?;
    let mut result = Environments::default();
    let directories =
        BTreeMap::from_iter(version.owners.origins.iter().map(|it| (&it.target, it.directory.as_deref())));
    let errors = version.targets.iter().map(|it| (&it.name, it.errors.first().map(|error| &error.message)));
    let pending = version.jobs.iter().map(|job| (&job.name, None));
    for (name, problem) in
        errors.chain(pending).chain(version.unrendered.iter().map(|(name, it)| (name, Some(&it.reason))))
    {
        let Some(record) = version.records.get(name).filter(|it| !it.is_optional() || problem.is_none()) else {
            continue;
        };
        let lineage = version.owners.lineages.get(name);
        let list = match lineage.map_or(&record.environment, |it| &it.environment) {
            Some(environment) => result.environments.entry(environment.clone()).or_default(),
            None => &mut result.without_environment,
        };
        list.push(Deployed {
            owners: lineage.iter().flat_map(|it| &it.owners).map(ToString::to_string).collect(),
            path: directories.get(name).copied().flatten().map(paths::display),
            target: name.clone(),
            problem: problem.and_then(|text| text.lines().next()).map(|line| line.trim_end_matches(':').to_owned()),
        });
    }
    result.environments.values_mut().chain([&mut result.without_environment]).for_each(|list| list.sort());
    result
        .not_deployed
        .extend(version.undeployed.iter().flat_map(|it| &it.paths).map(|it| paths::display(&paths::shorten(it))));
    Ok(result)
}

/// Tells the [downloads](crate::downloads) about every source that the requested manifests name. Remote bases are downloaded
/// for that, because they may name further ones.
///
/// # Errors
/// Fails in the same cases as [`discover`].
pub async fn learn_sources(requests: &[Request], boundary: &Boundary) -> anyhow::Result<()> {
    let is_needed = |job: &Job, record: &Record| {
        job.overlay().is_some_and(|it| it.remotes().next().is_some())
            || record.print.as_ref().is_some_and(|it| it.may_name_sources())
    };
    let version = read(requests, Role::Old, &Workspace::default(), &is_needed).await?;
    version.jobs.iter().flat_map(Job::remote_charts).for_each(|chart| boundary.downloads.learn(&chart.repository));
    let repositories = version.targets.iter().flat_map(|it| &it.documents).filter(|it| it.kind() == "HelmRepository");
    repositories.for_each(|repository| boundary.downloads.learn(repository.text("/spec/url")));
    Ok(())
}

/// Finds all owners, and renders the jobs that `is_needed` selects.
async fn read(
    requests: &[Request],
    role: Role,
    workspace: &Workspace,
    is_needed: &(dyn Fn(&Job, &Record) -> bool + Sync),
) -> anyhow::Result<Version> {
    let mut version = Version::list(requests, &str::to_owned).await?;
    let mut rounds = Rounds { workspace, own_sources: HashSet::new() };
    loop {
        version.scan(&mut |_| Ok(()))?;
        let due = rounds.advance(&mut version, &str::to_owned).await?;
        if due.is_none() && version.undeployed.is_none() {
            undeployed::set_aside(&mut version, None);
        }
        let Some(due) = due.or_else(|| Some(version.select(is_needed)).filter(|names| !names.is_empty())) else {
            break;
        };
        version.render(&due, role, workspace).await?;
    }
    check_aliases(requests)?;
    version.check_selection()?;
    Ok(version)
}
