//! `squall set`: sets the images, variables and resources of containers, and the selectors of services.

mod env;
mod resources;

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
    if resource.is_empty() && args.files.filename.is_empty() {
        return Err(Failure::error(NO_RESOURCES));
    }
    if images.is_empty() {
        return Err(Failure::error("at least one image update is required"));
    }
    images.iter().for_each(|(_, image)| warn_about_image(image));
    let cause = Cause::of(args.change.record);
    update_each(context, &args, &resource, "image updated", |object| {
        if change_pod_spec(object, |spec| set_images(spec, &images))? {
            record_change(object, cause);
        }
        Ok(())
    })
    .await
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
    if resource.is_empty() && args.files.filename.is_empty() {
        return Err(Failure::error(NO_RESOURCES));
    }
    let labels = labels(last)?;
    update_each(context, &args, resource, "selector updated", |object| match object {
        Object::Service(service) => {
            if service.spec.selector != labels {
                service.spec.selector.clone_from(&labels);
                record_cause(object, Cause::of(args.change.record));
            }
            Ok(())
        }
        other => {
            Err(Failure::error(format!("setting a selector is only supported for Services, not for {}", named(other))))
        }
    })
    .await
}

async fn update_each(
    context: &Context,
    args: &SetArgs,
    resource: &[String],
    outcome: &str,
    change: impl Fn(&mut Object) -> Result<(), Failure>,
) -> Result<(), Failure> {
    warn_record_deprecated(Cause::of(args.change.record));
    let changes = Changes::of(&args.change)?;
    let mut failures = Vec::new();
    let query = Query {
        resource,
        files: Some(&args.files),
        selector: args.selector.as_deref(),
        all: args.all,
        ..Query::default()
    };
    for selected in selection::select(context, query, &mut failures).await? {
        let field_manager = args.change.field_manager.as_deref();
        match modify(context, &selected.resource, changes.dry_run, field_manager, &change).await {
            Ok(Some(object)) => changes.report(&object, outcome)?,
            // kubectl prints nothing when there is no change.
            Ok(None) => {}
            Err(failure) => failures.push(failure),
        }
    }
    Failure::all(failures)
}

/// Sets the images of the named containers.
fn set_images(spec: &mut PodSpec, images: &[(&str, &str)]) -> Result<(), Failure> {
    for (name, image) in images {
        let is_selected = |container: &&mut Container| *name == "*" || container.name == *name;
        let mut found = false;
        for container in spec.init_containers.iter_mut().chain(&mut spec.containers).filter(is_selected) {
            (*image).clone_into(&mut container.image);
            found = true;
        }
        if !found {
            return Err(Failure::error(format!("unable to find container named {name:?}")));
        }
    }
    Ok(())
}
