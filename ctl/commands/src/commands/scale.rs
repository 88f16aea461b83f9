//! `squall scale`.

use serde_json::json;
use squall_api::apiextensions::v1::CustomResourceSubresourceScale;
use squall_api::kinds::CustomObject;
use squall_api::{Object, patch};
use squall_client::{Event, ResourceRef, Selection, Watch};

use super::change_cause::{CHANGE_CAUSE, Cause, command_line, warn_record_deprecated};
use crate::cli::{DryRun, ScaleArgs};
use crate::context::Context;
use crate::failure::Failure;
use crate::modify::{patch_locally, write_options};
use crate::output::Changes;
use crate::selection::{self, Query, Selected};

/// Sets the number of replicas.
pub async fn run(context: &Context, args: ScaleArgs) -> Result<(), Failure> {
    if args.replicas < 0 {
        return Err(Failure::error(
            "The --replicas=COUNT flag is required, and COUNT must be greater than or equal to 0",
        ));
    }
    warn_record_deprecated(Cause::of(args.change.record));
    let changes = Changes::of(&args.change)?;
    let mut failures = Vec::new();
    let query = Query { all: args.all, ..Query::of(&args.select, &args.files) };
    let all = selection::select_required(context, query, "scale", &mut failures).await?;
    if args.resource_version.is_some() && all.len() > 1 {
        return Err(Failure::error("cannot use --resource-version with multiple resources"));
    }
    // As in kubectl, a missing object is skipped, but any other failure ends the command.
    let count = all.len();
    for selected in all {
        let mut json = match selected.manifest() {
            Some(manifest) if changes.dry_run == DryRun::Client => manifest.clone(),
            manifest => match selected.live(context).await {
                Err(squall_client::Error::Api(api))
                    if api.is(squall_client::Reason::NotFound) && manifest.is_none() && count == 1 =>
                {
                    failures.push(Failure::error(format!("no objects passed to scale {}", api.status.message)));
                    continue;
                }
                Err(error) if error.is_not_found() && manifest.is_none() => {
                    failures.push(error.into());
                    continue;
                }
                live => {
                    let live = live?;
                    if changes.dry_run != DryRun::Client
                        && let Err(failure) = scale(context, &args, &changes, &selected, &live).await
                    {
                        failures.push(failure);
                        break;
                    }
                    manifest.cloned().unwrap_or_else(|| live.to_json())
                }
            },
        };
        // Only the server knows where a custom resource has its replicas.
        let kind = selected.resource.kind;
        if ["", "apps"].contains(&kind.info().group) {
            json = patch_locally(kind, json, patch::MERGE, &json!({"spec": {"replicas": args.replicas}}))?;
        }
        changes.report_json(json, "scaled")?;
    }
    Failure::all(failures)
}

async fn scale(
    context: &Context,
    args: &ScaleArgs,
    changes: &Changes,
    Selected { resource, .. }: &Selected,
    before: &Object,
) -> Result<(), Failure> {
    let replicas = spec_replicas(before).ok_or_else(|| {
        Failure::error(format!("cannot scale {}: they have no replicas", resource.kind.info().plural_group()))
    })?;
    if let Some(expected) = args.current_replicas.filter(|expected| *expected >= 0 && *expected != replicas) {
        return Err(Failure::error(format!("Expected replicas to be {expected}, was {replicas}")));
    }
    let version = &before.meta().resource_version;
    if let Some(expected) = args.resource_version.as_ref().filter(|expected| *expected != version) {
        return Err(Failure::error(format!("Expected resource version to be {expected}, was {version}")));
    }
    let mut patch = json!({"spec": {"replicas": args.replicas}});
    if args.current_replicas.is_some_and(|expected| expected >= 0) || args.resource_version.is_some() {
        // Add a precondition, so that the write fails if the object has changed since the checks above.
        patch["metadata"] = json!({"resourceVersion": version});
    }
    let options = write_options(changes.dry_run, args.change.field_manager.as_deref());
    context.client.patch(&resource.clone().subresource("scale"), &patch, options.clone()).await?;
    if args.change.record && changes.dry_run == DryRun::None {
        let annotations = json!({"metadata": {"annotations": {CHANGE_CAUSE: command_line()}}});
        context.client.patch(resource, &annotations, options).await?;
    }
    if let Some(timeout) = args.timeout.filter(|timeout| !timeout.is_zero() && changes.dry_run == DryRun::None) {
        let waited = tokio::time::timeout(timeout, wait(context, resource, args.replicas)).await;
        waited.map_err(|_| Failure::error(format!("timed out waiting for {:?} to be synced", resource.name)))??;
    }
    Ok(())
}

fn spec_replicas(object: &Object) -> Option<i32> {
    match object {
        Object::Deployment(deployment) => deployment.spec.replicas,
        Object::ReplicaSet(set) => set.spec.replicas,
        Object::ReplicationController(controller) => controller.spec.replicas,
        Object::Kept(object) => object.scale().map(|(desired, _, _)| desired),
        Object::Custom(object) => custom_replicas(object, |scale| &scale.spec_replicas_path),
        _ => None,
    }
}

fn status_replicas(object: &Object) -> i32 {
    match object {
        Object::Deployment(deployment) => deployment.status.replicas,
        Object::ReplicaSet(set) => set.status.replicas,
        Object::ReplicationController(controller) => controller.status.replicas,
        Object::Kept(object) => object.scale().map_or(0, |(_, replicas, _)| replicas),
        Object::Custom(object) => custom_replicas(object, |scale| &scale.status_replicas_path).unwrap_or(0),
        _ => 0,
    }
}

/// Reads a replica count from a custom resource, at the path that its CRD's scale subresource defines.
fn custom_replicas(object: &CustomObject, path: impl Fn(&CustomResourceSubresourceScale) -> &str) -> Option<i32> {
    let count = object.at(path(object.version()?.scale()?))?.as_i64()?;
    i32::try_from(count).ok()
}

/// Waits until the replica count is reached, or until another client changes the desired count.
async fn wait(context: &Context, resource: &ResourceRef, replicas: i32) -> Result<(), Failure> {
    let selection = Selection {
        kind: resource.kind,
        namespace: resource.namespace.clone(),
        labels: String::new(),
        fields: format!("metadata.name={}", resource.name),
    };
    let mut watch = Watch::new(context.client.clone(), selection);
    loop {
        match watch.next().await? {
            Event::Applied(object, _) => {
                let object = context.with_printer_columns(*object);
                if spec_replicas(&object) != Some(replicas) || status_replicas(&object) == replicas {
                    return Ok(());
                }
            }
            Event::Deleted(..) => return Err(Failure::error("object has been deleted")),
            Event::Begin | Event::Complete(_) | Event::Progress(_) => {}
        }
    }
}
