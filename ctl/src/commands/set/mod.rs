//! `squall set`: sets the images, variables and resources of containers, and the selectors of services.

mod env;
mod resources;

use squall_api::Object;
use squall_api::core::v1::{Container, PodSpec};

use crate::cli::{SetArgs, SetCommand};
use crate::commands::record::{Cause, note, record_cause, warn_of_record};
use crate::context::Context;
use crate::failure::Failure;
use crate::modify::{change_pod_spec, modify};
use crate::output::{Changes, line_error, named};
use crate::selection::{self, Wanted, labels};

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
    let (images, what): (Vec<String>, Vec<String>) = args.words.iter().cloned().partition(|word| word.contains('='));
    let images: Vec<(&str, &str)> = images.iter().filter_map(|word| word.split_once('=')).collect();
    if what.is_empty() && args.files.filename.is_empty() {
        return Err(Failure::error(NO_RESOURCES));
    }
    if images.is_empty() {
        return Err(Failure::error("at least one image update is required"));
    }
    images.iter().for_each(|(_, image)| doubt_image(image));
    let cause = Cause::of(args.change.record);
    each(context, &args, &what, "image updated", |object| {
        if change_pod_spec(object, |spec| set_images(spec, &images))? {
            note(object, cause);
        }
        Ok(())
    })
    .await
}

/// Warns if an image name looks misspelled. It is not an error, because the image may exist or be simulated.
pub fn doubt_image(image: &str) {
    if let Some(meant) = squall_why::meant(image) {
        line_error(&format!("note: {image} may be misspelled; did you mean {meant}?"));
    }
}

async fn selector(context: &Context, args: SetArgs) -> Result<(), Failure> {
    let Some((last, what)) = args.words.split_last().filter(|(last, _)| last.contains('=')) else {
        return Err(Failure::error("one resource and one selector are required: TYPE NAME KEY=VALUE,..."));
    };
    if what.is_empty() && args.files.filename.is_empty() {
        return Err(Failure::error(NO_RESOURCES));
    }
    let labels = labels(last)?;
    each(context, &args, what, "selector updated", |object| match object {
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

async fn each(
    context: &Context,
    args: &SetArgs,
    what: &[String],
    done: &str,
    change: impl Fn(&mut Object) -> Result<(), Failure>,
) -> Result<(), Failure> {
    warn_of_record(Cause::of(args.change.record));
    let changes = Changes::of(&args.change)?;
    let mut failures = Vec::new();
    let wanted = Wanted {
        what,
        files: Some(&args.files),
        selector: args.selector.as_deref(),
        all: args.all,
        ..Wanted::default()
    };
    for chosen in selection::choose(context, wanted, &mut failures).await? {
        let how = (changes.dry_run, args.change.field_manager.as_deref());
        match modify(context, &chosen.resource, how, &change).await {
            Ok(Some(object)) => changes.report(&object, done)?,
            // kubectl prints nothing when there is no change.
            Ok(None) => {}
            Err(failure) => failures.push(failure),
        }
    }
    Failure::all(failures)
}

/// Sets the images of the named containers.
fn set_images(spec: &mut PodSpec, images: &[(&str, &str)]) -> Result<(), Failure> {
    for (wanted, image) in images {
        let chosen = |container: &&mut Container| *wanted == "*" || container.name == *wanted;
        let mut found = false;
        for container in spec.init_containers.iter_mut().chain(&mut spec.containers).filter(chosen) {
            (*image).clone_into(&mut container.image);
            found = true;
        }
        if !found {
            return Err(Failure::error(format!("unable to find container named {wanted:?}")));
        }
    }
    Ok(())
}
