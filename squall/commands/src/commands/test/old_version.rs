//! Finds the targets of a test, with the old version that `--from` or `--base` names.

use std::sync::Arc;

use anyhow::Context as _;
use squall_ctl_commands::output::line_error;
use squall_manifest_files::gap::Cause;
use squall_manifest_files::repository::Repository;
use squall_manifest_files::sources::{self, Discovery, OldTree, OldVersion, Request, Role};
use squall_manifest_files::target::{Location, Skipped};
use squall_manifest_test::History;
use squall_manifest_test::project::{FILE_NAME, Project};
use squall_manifest_test::report::visible;

use crate::cli::{OldVersionArgs, TestArgs};

/// The targets of a test, and what is known about their past.
#[derive(Default)]
pub struct Versions {
    pub found: Discovery,
    /// The old project file, if it may judge the same findings differently.
    pub former_project: Option<Project>,
    pub history: Option<History>,
}

/// Returns whether the old version is one installation of a chart, which has no counterpart for other values files.
pub fn is_one_installation(args: &OldVersionArgs) -> bool {
    let names_chart = args.from.iter().any(|path| !path.is_dir() || path.join("Chart.yaml").is_file());
    names_chart || args.from_cluster || !args.from_values.is_empty() || !args.from_set.is_empty()
}

/// Returns the targets to test. `flags` has the paths and options of the command line.
pub async fn discover(
    test: &TestArgs,
    flags: &Request,
    project: &Project,
    repository: &Repository,
) -> anyhow::Result<Versions> {
    let args = &test.change;
    let (requests, boundary) = (project.requests(flags, repository), &flags.boundary);
    let tree = if let Some(revision) = &args.base {
        let tree = OldTree::at_revision(revision, &requests, boundary).await;
        tree.with_context(|| format!("comparing with {revision}"))?
    } else if !args.from.is_empty() {
        let new = if flags.paths.is_empty() { std::slice::from_ref(&project.directory) } else { &flags.paths };
        OldTree::at_paths(new, &args.from, boundary)?
    } else if !args.from_values.is_empty() || !args.from_set.is_empty() {
        OldTree::same_files(boundary)
    } else {
        return Ok(Versions { found: sources::discover(&requests, Role::Only).await?, ..Versions::default() });
    };
    let earlier = project.read_old(&tree);
    if test.fetch && (args.base.is_some() || !args.from.is_empty()) {
        // Nothing of the new version may decide what is trusted, not even its project file.
        let mut trusted = earlier.as_ref().cloned().unwrap_or_default().requests(flags, repository);
        trusted.iter_mut().for_each(|request| Arc::make_mut(&mut request.shared).environments.clear());
        sources::learn_sources(&tree.relocate(trusted), boundary).await.context("reading the old version")?;
        boundary.downloads.restrict(&test.allow_source);
    }
    let earlier = earlier.unwrap_or_else(|error| {
        line_error(&visible(&format!("warning: {error:#}; both versions use the current project file")));
        project.clone()
    });
    let (current, mut project) = (project, project.clone());
    let (old_project, dropped) = project.pair_with(&earlier);
    let mut old_requests = tree.relocate(old_project.requests(flags, repository));
    for request in &mut old_requests {
        if !args.from_values.is_empty() {
            request.helm.values.clone_from(&args.from_values);
        }
        request.helm.set.extend(args.from_set.iter().cloned());
    }
    let old =
        OldVersion { tree, requests: old_requests, earlier_requests: earlier.requests(flags, repository), only: None };
    let mut found = sources::compare(project.requests(flags, repository), old).await?;
    if let Some(base) = &mut found.base {
        let location = Location { file: project.directory.join(FILE_NAME).display().to_string(), line: 1 };
        let reason = format!("the change removes its entry from {FILE_NAME}");
        let skip =
            |entry| Skipped { what: format!("target {entry}"), location: location.clone(), reason: reason.clone() };
        base.gaps.extend(dropped.into_iter().map(skip).map(|skipped| Cause::NotRead.of(skipped)));
        let has_targets = !found.targets.is_empty() || !base.unchanged.is_empty();
        let settings = project.changed_settings(&earlier).into_iter().filter(|_| has_targets).map(|key| Skipped {
            what: format!("the change to `{key}`"),
            location: location.clone(),
            reason: "both versions get the new setting; to see its effect, test without an old version".to_owned(),
        });
        base.gaps.extend(settings.map(|skipped| Cause::NoCheck.of(skipped)));
    }
    let history = History::of(&found, current, flags, repository).filter(|_| !is_one_installation(args));
    Ok(Versions { found, history, former_project: current.judges_differently(&earlier).then_some(earlier) })
}
