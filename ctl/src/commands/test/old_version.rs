//! Finds the targets of a test, with the old version that `--from`, `--base` or `--from-cluster` names.

use anyhow::Context as _;
use squall_api::{Kind, Object};
use squall_client::{Error, Reason, ResourceRef};
use squall_ctl_core::cli::Global;
use squall_ctl_core::context::Context;
use squall_ctl_core::failure::{EXIT_USAGE, Failure};
use squall_ctl_core::output::line_error;
use squall_manifest_files::repository::Repository;
use squall_manifest_files::sources::running::{self, Collection, Listings};
use squall_manifest_files::sources::{self, Discovery, OldTree, OldVersion, Request, Role};
use squall_manifest_files::target::{Location, Skipped};
use squall_manifest_test::project::{FILE_NAME, Project};
use squall_manifest_test::report::visible;

use super::usage_error;
use crate::cli::OldVersionArgs;

/// Returns the targets to test. `flags` has the paths and options of the command line.
pub async fn discover(
    global: &Global,
    args: &OldVersionArgs,
    flags: &Request,
    project: &Project,
    repository: &Repository,
) -> Result<Discovery, Failure> {
    let found = if args.from_cluster {
        let context = Context::find(global).await.map_err(|failure| failure.with_code(EXIT_USAGE))?;
        from_cluster(&context, project.requests(flags, repository)).await
    } else {
        from_files(args, flags, project, repository).await
    };
    found.map_err(|error| usage_error(format!("{error:#}")))
}

async fn from_files(
    args: &OldVersionArgs,
    flags: &Request,
    project: &Project,
    repository: &Repository,
) -> anyhow::Result<Discovery> {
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
        return sources::discover(&requests, Role::Only).await;
    };
    let earlier = project.read_old(&tree).unwrap_or_else(|error| {
        line_error(&visible(&format!("warning: {error:#}; both versions use the current project file")));
        project.clone()
    });
    let mut project = project.clone();
    let (old_project, dropped) = project.pair_with(&earlier);
    let mut old_requests = tree.relocate(old_project.requests(flags, repository));
    for request in &mut old_requests {
        if !args.from_values.is_empty() {
            request.helm.values.clone_from(&args.from_values);
        }
        request.helm.set.extend(args.from_set.iter().cloned());
    }
    let old = OldVersion { tree, requests: old_requests, earlier_requests: earlier.requests(flags, repository) };
    let mut found = sources::compare(project.requests(flags, repository), old).await?;
    if let Some(base) = &mut found.base {
        let location = Location { file: project.directory.join(FILE_NAME).display().to_string(), line: 1 };
        let reason = format!("the change removes its entry from {FILE_NAME}");
        let skip =
            |entry| Skipped { what: format!("target {entry}"), location: location.clone(), reason: reason.clone() };
        base.tolerated.extend(dropped.into_iter().map(skip));
        let has_targets = !found.targets.is_empty() || !base.unchanged.is_empty();
        base.tolerated.extend(project.changed_settings(&earlier).iter().filter(|_| has_targets).map(|key| Skipped {
            what: format!("the change to `{key}`"),
            location: location.clone(),
            reason: "both versions get the new setting; to see its effect, test without an old version".to_owned(),
        }));
    }
    Ok(found)
}

async fn from_cluster(context: &Context, mut requests: Vec<Request>) -> anyhow::Result<Discovery> {
    for request in &mut requests {
        request.namespace.get_or_insert_with(|| context.namespace.clone());
    }
    let mut found = sources::discover(&requests, Role::New).await?;
    let mut listings = Listings::new();
    for collection in running::collections(&found.targets) {
        let what = format!("{} objects in the namespace {}", collection.kind, collection.namespace);
        match list(context, &collection).await {
            Ok(objects) => drop(listings.insert(collection, objects.iter().map(Object::to_json).collect())),
            Err(error) if error.is(Reason::Forbidden) && !collection.is_essential() => {
                line_error(&visible(&format!("warning: you may not list {what}, so they count as unchanged")));
            }
            Err(error) => return Err(error).with_context(|| format!("listing {what}")),
        }
    }
    running::attach(&mut found, &listings).await.context("comparing with the cluster")?;
    Ok(found)
}

/// Lists a collection. A cluster that does not serve the kind has no such objects.
async fn list(context: &Context, collection: &Collection) -> Result<Vec<Object>, Error> {
    let kind = match Kind::of_manifest(&collection.api_version, &collection.kind) {
        Some(kind) => Some(kind),
        None => context.kinds().await?.of_manifest(&collection.api_version, &collection.kind),
    };
    let Some(kind) = kind else { return Ok(Vec::new()) };
    let namespace = if kind.info().is_namespaced() { &collection.namespace } else { "" };
    match context.client.list(&ResourceRef::collection(kind, namespace), "", "", "").await {
        Err(error) if error.is(Reason::NotFound) => Ok(Vec::new()),
        result => result.map(|(_, objects)| objects),
    }
}
