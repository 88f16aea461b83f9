//! `squall patch`.

use serde_json::{Value, json};
use squall_api::{Object, manifest, patch};
use squall_client::{ResourceRef, WriteOptions, files};
use squall_platform::process;

use super::change_cause::{CHANGE, CHANGE_CAUSE, Cause, command_line, describe_change, warn_record_deprecated};
use crate::cli::{DryRun, PatchArgs, PatchType, Subresource};
use crate::context::Context;
use crate::failure::Failure;
use crate::modify::{has_revisions, write_options};
use crate::output::{Changes, warnings};
use crate::selection::{self, Query};

/// Applies a patch to each object.
pub async fn run(context: &Context, args: PatchArgs) -> Result<(), Failure> {
    warn_record_deprecated(Cause::of(args.change.record));
    let changes = Changes::of(&args.change)?;
    let text = match (&args.patch, &args.patch_file) {
        (Some(text), _) => text.clone(),
        (None, Some(file)) => files::text(process::resolve(file))
            .map_err(|error| Failure::error(format!("unable to read patch file: {error}")))?,
        (None, None) => {
            return Err(Failure::error("must specify --patch or --patch-file containing the contents of the patch"));
        }
    };
    let patch =
        manifest::parse(&text).map_err(|problem| Failure::error(format!("unable to parse {text:?}: {problem}")))?;
    let mut failures = Vec::new();
    let query = Query { resource: &args.resource, files: Some(&args.files), ..Query::default() };
    for selected in selection::select_required(context, query, "patch", &mut failures).await? {
        if let Err(failure) = patch_one(context, &args, &changes, &selected.resource, &patch).await {
            failures.push(failure);
        }
    }
    Failure::all(failures)
}

async fn patch_one(
    context: &Context,
    args: &PatchArgs,
    changes: &Changes,
    object: &ResourceRef,
    patch: &Value,
) -> Result<(), Failure> {
    let content_type = match args.patch_type {
        PatchType::Strategic => patch::STRATEGIC,
        PatchType::Merge => patch::MERGE,
        PatchType::Json => patch::JSON,
    };
    let before = selection::get(&context.client, object.kind, &object.namespace, &object.name).await?;
    let options = write_options(changes.dry_run, args.change.field_manager.as_deref());
    let resource = match args.subresource {
        Some(Subresource::Status) => object.clone().subresource("status"),
        Some(Subresource::Scale) => object.clone().subresource("scale"),
        Some(Subresource::EphemeralContainers) => object.clone().subresource("ephemeralcontainers"),
        Some(Subresource::Resize) => object.clone().subresource("resize"),
        None => object.clone(),
    };
    // As in kubectl, the server computes the result even for a client dry run.
    let dry = WriteOptions { dry_run: changes.dry_run != DryRun::None, ..options.clone() };
    let reply = context.client.patch_as(&resource, content_type, patch.to_string().into_bytes(), dry).await?;
    warnings(&reply.warnings);
    if matches!(args.subresource, Some(Subresource::Scale)) {
        changes.print_line(&format!("scale.autoscaling/{} patched", object.name));
        return Ok(());
    }
    let after = reply.object()?;
    let same = after.meta().resource_version == before.meta().resource_version && changes.dry_run == DryRun::None;
    if changes.dry_run == DryRun::None
        && let Some(annotations) = annotation_patch(&before, &after, Cause::of(args.change.record))
    {
        context.client.patch(object, &annotations, options).await?;
    }
    changes.report(&after, if same { "patched (no change)" } else { "patched" })
}

/// Returns a patch that records a change to the pod template, if there was one.
pub fn template_change_patch(before: &Object, after: &Object) -> Option<Value> {
    annotation_patch(before, after, Cause::Unchanged)
}

/// Returns a follow-up patch that records the user's patch in annotations. The annotations need a separate request,
/// because only the server's response shows whether the pod template changed.
fn annotation_patch(before: &Object, after: &Object, cause: Cause) -> Option<Value> {
    let template = |object: &Object| match object {
        Object::Deployment(deployment) => serde_json::to_value(&deployment.spec.template).ok(),
        Object::Kept(object) => object.at("spec.template").cloned(),
        _ => None,
    };
    let mut annotations = serde_json::Map::new();
    if has_revisions(after.kind()) && template(before) != template(after) {
        annotations.insert(CHANGE.to_owned(), describe_change().into());
    }
    if cause == Cause::Command {
        annotations.insert(CHANGE_CAUSE.to_owned(), command_line().into());
    }
    (!annotations.is_empty()).then(|| json!({"metadata": {"annotations": annotations}}))
}
