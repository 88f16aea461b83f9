//! `squall set`: sets the images, variables and resources of containers, and the selectors of services.

mod env;
mod resources;

use std::collections::BTreeSet;

use squall_api::Object;
use squall_api::core::v1::{Container, PodSpec};

use crate::cli::{SetArgs, SetCommand};
use crate::commands::change_cause::{Cause, record_cause, record_change, warn_record_deprecated};
use crate::context::Context;
use crate::failure::Failure;
use crate::modify::{change_pod_spec, modify};
use crate::output::{Changes, line_error, named};
use crate::selection::{self, Query, labels};

const NO_RESOURCES: &str = "one or more resources must be specified as <resource> <name> or <resource>/<name>";

/// Runs a command.
pub async fn run(context: &Context, command: SetCommand) -> Result<(), Failure> {
    match command {
        SetCommand::Image(args) => image(context, args).await,
        SetCommand::Selector(args) => selector(context, args).await,
        SetCommand::Env(args) => env::run(context, args).await,
        SetCommand::Resources(args) => resources::run(context, args).await,
    }
}

async fn image(context: &Context, args: SetArgs) -> Result<(), Failure> {
    let (images, resource): (Vec<String>, Vec<String>) = args.args.iter().cloned().partition(|arg| arg.contains('='));
    let images: Vec<(&str, &str)> = images.iter().filter_map(|arg| arg.split_once('=')).collect();
    let query = query(&args, &resource)?;
    if images.is_empty() {
        return Err(Failure::error("at least one image update is required"));
    }
    if images.iter().any(|(name, _)| *name == "*") && images.iter().any(|(name, _)| *name != "*") {
        return Err(Failure::error("all containers are already specified by *, but another container is named"));
    }
    images.iter().for_each(|(_, image)| warn_about_image(image));
    // As in kubectl, a missing container does not keep the others from being updated.
    let mut missing = BTreeSet::new();
    let mut failures = update_each(context, &args, query, "image updated", |spec| {
        for (name, image) in &images {
            // Unlike `--containers`, the name is no pattern.
            let mut selected = containers(spec, "*");
            selected.retain(|container| *name == "*" || container.name == *name);
            missing.extend(selected.is_empty().then_some(*name));
            selected.into_iter().for_each(|container| (*image).clone_into(&mut container.image));
        }
        Ok(())
    })
    .await?;
    failures.extend(missing.into_iter().map(no_container));
    Failure::all(failures)
}

/// Warns if an image name looks misspelled. This is only a warning, because an image with that name may exist or be
/// simulated.
pub fn warn_about_image(image: &str) {
    if let Some(suggestion) = squall_why::correct_image_name(image) {
        line_error(&format!("note: {image} may be misspelled; did you mean {suggestion}?"));
    }
}

async fn selector(context: &Context, args: SetArgs) -> Result<(), Failure> {
    let Some((last, resource)) = args.args.split_last().filter(|(last, _)| last.contains('=')) else {
        return Err(Failure::error("one resource and one selector are required: TYPE NAME KEY=VALUE,..."));
    };
    let (labels, changes) = (labels(&last.replace("==", "="))?, changes(&args)?);
    let mut failures = Vec::new();
    for live in selection::live(context, query(&args, resource)?, &mut failures).await? {
        let change = |object: &mut Object| match object {
            Object::Service(service) if service.spec.selector == labels => Ok(()),
            Object::Service(service) => {
                service.spec.selector.clone_from(&labels);
                record_cause(object, Cause::of(args.change.record));
                Ok(())
            }
            _ => Err(Failure::error(format!(
                "setting a selector is only supported for Services, not for {}",
                named(object)
            ))),
        };
        let stored = modify(context, live.clone(), changes.dry_run, args.change.field_manager.as_deref(), change).await;
        failures.extend(stored.and_then(|it| changes.report(&it.unwrap_or(live), "selector updated")).err());
    }
    Failure::all(failures)
}

fn query<'a>(args: &'a SetArgs, resource: &'a [String]) -> Result<Query<'a>, Failure> {
    if resource.is_empty() && args.files.filename.is_empty() {
        return Err(Failure::error(NO_RESOURCES));
    }
    let selector = args.selector.as_deref();
    Query { resource, files: Some(&args.files), selector, all: args.all, ..Query::default() }.unambiguous()
}

fn changes(args: &SetArgs) -> Result<Changes, Failure> {
    warn_record_deprecated(Cause::of(args.change.record));
    Changes::of(&args.change)
}

/// Fetches the selected objects. As in kubectl, nothing is changed if one is missing or is a custom resource.
async fn workloads(context: &Context, query: Query<'_>) -> Result<Vec<Object>, Failure> {
    let mut failures = Vec::new();
    let objects = selection::live(context, query, &mut failures).await?;
    let custom = objects.iter().filter(|object| object.kind().is_custom());
    failures.extend(custom.map(|object| Failure::error(format!("{} has no containers", named(object)))));
    Failure::all(failures).map(|()| objects)
}

/// Changes the pod spec of each object, and returns the failures of single objects.
async fn update_each(
    context: &Context,
    args: &SetArgs,
    query: Query<'_>,
    outcome: &str,
    mut change: impl FnMut(&mut PodSpec) -> Result<(), Failure>,
) -> Result<Vec<Failure>, Failure> {
    let changes = changes(args)?;
    let mut failures = Vec::new();
    for live in workloads(context, query).await? {
        let stored = modify(context, live, changes.dry_run, args.change.field_manager.as_deref(), |object| {
            if change_pod_spec(object, &mut change)? {
                record_change(object, Cause::of(args.change.record));
            }
            Ok(())
        });
        // kubectl prints nothing when there is no change.
        failures.extend(stored.await.and_then(|it| it.map_or(Ok(()), |it| changes.report(&it, outcome))).err());
    }
    Ok(failures)
}

/// Returns the containers whose names match a pattern, and then the init containers that do.
fn containers<'a>(spec: &'a mut PodSpec, pattern: &str) -> Vec<&'a mut Container> {
    spec.containers.iter_mut().chain(&mut spec.init_containers).filter(|it| matches(&it.name, pattern)).collect()
}

/// As in kubectl, a pattern with `*` need not match from the start of the name.
fn matches(name: &str, pattern: &str) -> bool {
    let Some((head, end)) = pattern.rsplit_once('*') else { return name == pattern };
    head.split('*').try_fold(name, |rest, part| Some(rest.split_once(part)?.1)).is_some_and(|rest| rest.ends_with(end))
}

fn no_container(name: &str) -> Failure {
    Failure::error(format!("unable to find container named {name:?}"))
}
