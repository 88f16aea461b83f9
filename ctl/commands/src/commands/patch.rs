//! `squall patch`.

use std::pin::pin;

use futures_util::{StreamExt, stream};
use serde_json::{Value, json};
use squall_api::autoscaling::v1::Scale;
use squall_api::{Object, manifest, patch};
use squall_client::files;
use squall_platform::process;

use super::change_cause::{
    CHANGE, CHANGE_CAUSE, Cause, command_line, describe_change, makes_revision, warn_record_deprecated,
};
use crate::cli::{DryRun, PatchArgs, PatchType, Subresource};
use crate::context::Context;
use crate::failure::Failure;
use crate::modify::{has_revisions, patch_locally, write_options};
use crate::output::{Changes, warnings};
use crate::selection::{self, Query, Selected};

/// How many objects of a file are read while earlier ones are still being patched.
const READ_AHEAD: usize = 8;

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
    let all = selection::select_required(context, query, "patch", &mut failures).await?;
    let may_be_recorded =
        args.subresource.is_none() && changes.dry_run != DryRun::Client && may_change_template(&patch);
    let read = async |selected: &Selected| match may_be_recorded && has_revisions(selected.resource.kind) {
        true => selected.live(context).await.map(Some),
        false => Ok(None),
    };
    let ahead = if all.iter().all(|selected| selected.manifest().is_some()) { READ_AHEAD } else { 1 };
    let mut objects = pin!(stream::iter(all.iter().map(read)).buffered(ahead).zip(stream::iter(&all)));
    while let Some((live, selected)) = objects.next().await {
        let patched = async { patch_one(context, &args, &changes, selected, live?, patch.clone()).await };
        failures.extend(patched.await.err());
    }
    Failure::all(failures)
}

/// Patches one object. With its `live` state, a change of its template is recorded.
async fn patch_one(
    context: &Context,
    args: &PatchArgs,
    changes: &Changes,
    selected: &Selected,
    live: Option<Object>,
    mut patch: Value,
) -> Result<(), Failure> {
    let content_type = match args.patch_type {
        PatchType::Strategic => patch::STRATEGIC,
        PatchType::Merge => patch::MERGE,
        PatchType::Json => patch::JSON,
    };
    let resource = selected.resource.clone().subresource(match args.subresource {
        Some(Subresource::Status) => "status",
        Some(Subresource::Scale) => "scale",
        Some(Subresource::EphemeralContainers) => "ephemeralcontainers",
        Some(Subresource::Resize) => "resize",
        None => "",
    });
    let is_scale = matches!(args.subresource, Some(Subresource::Scale));
    let before = match (selected.manifest(), &live) {
        (Some(manifest), _) if changes.dry_run == DryRun::Client || !is_scale => manifest.clone(),
        _ if is_scale => scale_json(&context.client.scale(&resource).await?),
        (_, Some(live)) => live.to_json(),
        (_, None) => selected.live(context).await?.to_json(),
    };
    let outcome = |after: &Value| if *after == before { "patched (no change)" } else { "patched" };
    if changes.dry_run == DryRun::Client {
        let after = patch_locally(resource.kind, before.clone(), content_type, &patch)?;
        return changes.report_json(after.clone(), outcome(&after));
    }
    let mut is_unrecorded = false;
    // A patch that fails here gets its error from the server.
    if let Some(live) = live
        && let Ok(result) = patch_locally(resource.kind, live.to_json(), content_type, &patch)
        && makes_revision(&live, &result)
    {
        // A JSON patch can only add the whole map, which would erase what others have annotated meanwhile.
        is_unrecorded = patch.is_array() && !result["metadata"]["annotations"].is_object();
        if !is_unrecorded {
            add_change(&mut patch);
        }
    }
    let options = write_options(changes.dry_run, args.change.field_manager.as_deref());
    let reply = context.client.patch_as(&resource, content_type, patch.to_string().into(), options.clone()).await?;
    warnings(&reply.warnings);
    let after = if is_scale { scale_json(&reply.scale()?) } else { reply.object()?.to_json() };
    if is_unrecorded {
        let change = json!({"metadata": {"annotations": {CHANGE: describe_change()}}});
        context.client.patch(&selected.resource, &change, options.clone()).await?;
    }
    if args.change.record {
        let cause = json!({"metadata": {"annotations": {CHANGE_CAUSE: command_line()}}});
        context.client.patch(&selected.resource, &cause, options).await?;
    }
    changes.report_json(after.clone(), outcome(&after))
}

/// Returns whether a patch reaches `spec.template`. Only then is the live object needed, to see whether the template changes.
fn may_change_template(patch: &Value) -> bool {
    const TEMPLATE: &str = "/spec/template";
    let overlaps = |path: &str| path.starts_with(TEMPLATE) || TEMPLATE.starts_with(path);
    // A directive, such as `$patch` or `$retainKeys`, can remove the fields beside it.
    let has_directive = |value: &Value| value.as_object().is_none_or(|map| map.keys().any(|key| key.starts_with('$')));
    match patch {
        Value::Array(operations) => {
            operations.iter().flat_map(|it| [&it["path"], &it["from"]]).filter_map(Value::as_str).any(overlaps)
        }
        _ => has_directive(patch) || patch.get("spec").is_some_and(has_directive) || patch.pointer(TEMPLATE).is_some(),
    }
}

fn scale_json(scale: &Scale) -> Value {
    let mut json = json!(scale);
    json["apiVersion"] = "autoscaling/v1".into();
    json["kind"] = "Scale".into();
    json
}

/// Extends a patch so that it also records the change.
fn add_change(patch: &mut Value) {
    if let Value::Array(operations) = patch {
        let path = format!("/metadata/annotations/{}", CHANGE.replace('/', "~1"));
        operations.push(json!({"op": "add", "path": path, "value": describe_change()}));
    } else if patch.pointer("/metadata/annotations") != Some(&Value::Null)
        && let Some(annotations) = manifest::annotations_mut(patch)
    {
        annotations.insert(CHANGE.to_owned(), describe_change().into());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_patch_that_reaches_the_template_is_recognized() {
        for (patch, expected) in [
            (json!({"spec": {"replicas": 2}, "metadata": {"labels": {"a": "b"}}}), false),
            (json!({"spec": {"template": {"metadata": {"labels": {"a": "b"}}}}}), true),
            (json!({"spec": {"template": null}}), true),
            (json!({"spec": null}), true),
            (json!({"spec": {"$retainKeys": ["selector"]}}), true),
            (json!({"$patch": "replace"}), true),
            (json!([{"op": "replace", "path": "/spec/replicas", "value": 2}]), false),
            (json!([{"op": "remove", "path": "/spec/template/spec/volumes"}]), true),
            (json!([{"op": "replace", "path": "/spec", "value": {}}]), true),
            (
                json!([{"op": "move", "from": "/spec/template/metadata/annotations", "path": "/metadata/annotations"}]),
                true,
            ),
        ] {
            assert_eq!(may_change_template(&patch), expected, "{patch}");
        }
    }
}
