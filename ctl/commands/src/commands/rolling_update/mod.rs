//! `squall rolling-update`: updates a ReplicationController step by step from the client, as kubectl did up to version
//! 1.17.
//!
//! The servers do not know about the update. If this command dies, the update stays half done, leaving two controllers,
//! mixed versions and extra labels. The command exists to demonstrate this problem; a Deployment does the same work
//! inside the cluster.
//!
//! The `prologue` module labels the old pods to distinguish them from the new pods. The `update` module then scales
//! both controllers to the sizes that the `arithmetic` module computes. Finally, the `finish` module cleans up.
//! `connection` decides when an outage ends the update, and `leftovers` then explains its state.

mod arithmetic;
mod connection;
mod controllers;
mod finish;
mod leftovers;
mod prologue;
mod steps;
mod update;

use std::time::Duration;

use squall_api::core::v1::ReplicationController;
use squall_api::error::Reason;
use squall_cluster::own_name;

use crate::cli::RollingUpdateArgs;
use crate::context::Context;
use crate::failure::{EXIT_USAGE, Failure};
use crate::output::{Format, PrintOptions, line, line_error, print_objects};
use connection::Connection;
use controllers::Controllers;
use finish::Cleanup;
use steps::Steps;
use update::Update;

/// The annotation on the old controller that names the new controller.
const NEXT: &str = "kubectl.kubernetes.io/next-controller-id";
/// The annotation on the old controller that stores its original size.
const ORIGINAL: &str = "kubectl.kubernetes.io/original-replicas";
/// The annotation on the new controller that stores its final size.
const DESIRED: &str = "kubectl.kubernetes.io/desired-replicas";
/// The annotation on the new controller that stores the name and UID of the controller that it replaces.
const SOURCE: &str = "kubectl.kubernetes.io/update-source-id";

/// An update times out after this long without progress. kubectl had a `--timeout` flag, but ignored its value.
const TIMEOUT: Duration = Duration::from_secs(300);

/// Checks the command line, without a cluster.
pub fn check(args: &RollingUpdateArgs) -> Result<(), Failure> {
    line_error("Command \"rolling-update\" is deprecated, use \"rollout\" instead");
    let help = |text: &str| format!("{text}\nSee '{} rolling-update -h' for help and examples", own_name());
    let mut problems = Vec::new();
    let image = !args.image.is_empty();
    let file = !args.filename.is_empty();
    if args.deployment_label_key.is_empty() {
        problems.push("--deployment-label-key can not be empty");
    }
    if args.filename.len() > 1 {
        problems.push("May only specify a single filename for new controller");
    }
    if !args.rollback {
        match (image, file) {
            (false, false) => problems.push("Must specify --filename or --image for new controller"),
            (true, true) => problems.push("--filename and --image can not both be specified"),
            _ => {}
        }
    } else if image || file {
        problems.push("Don't specify --filename or --image on rollback");
    }
    if args.names.is_empty() {
        problems.push("Must specify the controller to update");
    }
    match problems.as_slice() {
        [] => Ok(()),
        // In kubectl, a single error has the prefix `error:`, but multiple errors do not.
        [one] => Err(Failure::plain(format!("error: {}", help(one))).with_code(EXIT_USAGE)),
        many => {
            let many: Vec<String> = many.iter().map(|problem| help(problem)).collect();
            Err(Failure::plain(many.join("\n")).with_code(EXIT_USAGE))
        }
    }
}

/// Starts, continues or rolls back an update.
pub async fn run(context: &Context, args: RollingUpdateArgs) -> Result<(), Failure> {
    let controllers = Controllers::new(Connection::new(context, &args), &context.namespace);
    match drive(&controllers, context, &args).await {
        Err(failure) if failure.is_transient() => {
            let mut flags = context.connection_flags.clone();
            flags.extend(context.explicit_namespace.iter().flat_map(|namespace| ["-n".to_owned(), namespace.clone()]));
            let doubt = controllers.is_writing().then(|| "The last write may or may not have been applied.".to_owned());
            let leftovers = leftovers::explain(&controllers.into_last_seen(), &args, &flags);
            Err(doubt.into_iter().chain([leftovers]).fold(failure, Failure::with_hint))
        }
        result => result,
    }
}

async fn drive(controllers: &Controllers, context: &Context, args: &RollingUpdateArgs) -> Result<(), Failure> {
    let format = Format::parse(args.output.as_deref())?;
    let mut steps = Steps::new(args.stop_after.as_deref());
    let old_name = args.names.first().cloned().unwrap_or_default();
    // The new controller takes over the old name, unless a second argument or a file gives it another name.
    let keep_name = args.names.len() == 1 && args.filename.is_empty();
    let old = match controllers.get(&old_name).await {
        Ok(old) => old,
        Err(error) if error.is(Reason::NotFound) && !args.image.is_empty() && keep_name => {
            return finish::resume_rename(controllers, &old_name, &mut steps).await;
        }
        Err(error) => return Err(error.into()),
    };
    let prepared = prologue::prepare(controllers, context, args, old, &mut steps).await?;
    check_pair(args, &prepared.old, &prepared.new)?;
    if args.dry_run {
        return dry_run(&prepared.old, &prepared.new, &format);
    }
    let name = prepared.new.metadata.name.clone();
    let cleanup = if keep_name && !args.rollback { Cleanup::Rename } else { Cleanup::Delete };
    let update = Update { controllers, update_period: args.update_period, poll_interval: args.poll_interval, cleanup };
    if args.rollback {
        let (old, new) = update::swap_for_rollback(prepared.old, prepared.new)?;
        // Retry this write after a conflict. kubectl tried it only once and ignored errors, so a conflict made the next
        // step of its rollback fail.
        let annotations = new.metadata.annotations.clone();
        let new =
            controllers.change(new, |controller| controller.metadata.annotations.extend(annotations.clone())).await?;
        steps.complete("turned").await;
        update.run(old, new, &mut steps).await?;
    } else {
        update.run(prepared.old, prepared.new, &mut steps).await?;
    }
    match keep_name {
        true => report(controllers, &old_name, "", &format).await,
        false => report(controllers, &name, &format!(" to {name:?}"), &format).await,
    }
}

/// Checks that the two controllers have different names, and that their selectors have different values for a shared
/// key. With overlapping selectors, each controller would adopt the other's pods.
fn check_pair(
    args: &RollingUpdateArgs,
    old: &ReplicationController,
    new: &ReplicationController,
) -> Result<(), Failure> {
    let file = args.filename.first().map(|file| file.display().to_string()).unwrap_or_default();
    let old_name = &old.metadata.name;
    if *old_name == new.metadata.name {
        return Err(Failure::error(format!(
            "{file} cannot have the same name as the existing ReplicationController {old_name}"
        )));
    }
    let differs =
        old.spec.selector.iter().any(|(key, value)| new.spec.selector.get(key).is_some_and(|other| other != value));
    if !differs {
        return Err(Failure::error(format!(
            "{file} must specify a matching key with non-equal value in Selector for {old_name}"
        )));
    }
    Ok(())
}

fn dry_run(old: &ReplicationController, new: &ReplicationController, format: &Format) -> Result<(), Failure> {
    for (heading, controller) in [("Rolling from:", old), ("To:", new)] {
        line(heading);
        if format.is_table() {
            line(&controller.metadata.name);
        } else {
            print_objects(
                &[controller.clone().into()],
                PrintOptions { single: true, ..PrintOptions::default() },
                format,
            )?;
        }
    }
    Ok(())
}

/// Prints the controller that remains after the update. The default output format prints only a line with its name.
async fn report(controllers: &Controllers, name: &str, to: &str, format: &Format) -> Result<(), Failure> {
    // The controller may not exist, because a rollback deletes the new controller.
    let controller = match controllers.get(name).await {
        Ok(controller) => Some(controller),
        Err(error) if error.is_not_found() => None,
        Err(error) => return Err(error.into()),
    };
    match controller {
        Some(controller) if !format.is_table() => {
            print_objects(&[controller.into()], PrintOptions { single: true, ..PrintOptions::default() }, format)
        }
        _ => {
            line(&format!("replicationcontroller/{name} rolling updated{to}"));
            Ok(())
        }
    }
}
