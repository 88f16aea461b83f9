//! `squall replace`: replaces objects with those in files.

use squall_api::{Object, manifest};
use squall_client::Error;

use super::apply::{has_last_applied, set_last_applied};
use super::change_cause::{
    CHANGE, CHANGE_CAUSE, Cause, command_line, makes_revision, record_change_in_manifest, warn_record_deprecated,
};
use super::delete::{self, Deletion};
use crate::cli::{DryRun, ReplaceArgs};
use crate::context::Context;
use crate::failure::Failure;
use crate::manifests::{self, Document};
use crate::modify::write_options;
use crate::output::{Changes, warnings};
use crate::recreation;
use crate::selection;

/// Replaces each object; continues after a failure.
pub async fn run(context: &Context, args: ReplaceArgs) -> Result<(), Failure> {
    warn_record_deprecated(Cause::of(args.change.record));
    if args.deletion.grace_period.is_some_and(|seconds| seconds >= 0) && !args.force {
        return Err(Failure::error("--grace-period must have --force specified"));
    }
    if args.deletion.timeout.is_some_and(|limit| !limit.is_zero()) && !args.force {
        return Err(Failure::error("--timeout must have --force specified"));
    }
    if args.force && args.change.dry_run != DryRun::None {
        return Err(Failure::error("--dry-run can not be used when --force is set"));
    }
    let mut deletion = Deletion::of(&args.deletion)?;
    // As in kubectl, a pod gets at least one second to terminate.
    deletion.request.grace_period_seconds = deletion.request.grace_period_seconds.map(|seconds| seconds.max(1));
    let changes = Changes::of(&args.change)?;
    let validation = manifests::validation(&args.manifests.validate)?;
    let mut failures = Vec::new();
    let documents = manifests::read_required(context, &args.manifests, None, "replace", &mut failures).await?;
    let mut options = write_options(changes.dry_run, args.change.field_manager.as_deref());
    validation.clone_into(&mut options.field_validation);
    let mut formers = Vec::new();
    for document in &documents {
        formers.push(if args.force { checked_former(context, document, &documents, &options).await? } else { None });
    }
    // From here on, a failure must not keep the other objects from being created again.
    let mut pending = Vec::new();
    for (document, former) in documents.into_iter().zip(formers) {
        if former.is_some()
            && let Err(failure) = remove(context, &document, &deletion, &changes).await
        {
            failures.push(failure);
            continue;
        }
        pending.push((document, former));
    }
    for (mut document, former) in pending {
        if args.save_config || has_last_applied(&document) {
            set_last_applied(&mut document);
        }
        if changes.dry_run == DryRun::Client {
            failures.extend(changes.report_json(document.json, "replaced").err());
            continue;
        }
        let cause = Cause::of(args.change.record);
        let replaced = match args.force {
            true => create(context, &mut document, cause, options.clone()).await,
            false => put(context, &mut document, cause, options.clone()).await,
        };
        match (replaced.map_err(|error| Failure::api_with_file(&error, "replacing", &document.file)), former) {
            (Ok(object), _) => failures.extend(changes.report(&object, "replaced").err()),
            (Err(failure), None) => failures.push(failure),
            (Err(failure), Some(former)) => {
                failures.push(recreation::restore(context, &former, failure, options.clone()).await);
            }
        }
    }
    Failure::all(failures)
}

/// Returns the object that `--force` will delete, if there is one. Fails if the document could not take its place.
async fn checked_former(
    context: &Context,
    document: &Document,
    all: &[Document],
    options: &squall_client::WriteOptions,
) -> Result<Option<Object>, Failure> {
    match selection::get(&context.client, document.kind, &document.namespace, document.name()).await {
        Ok(former) => recreation::check(context, document, all, options.clone()).await.map(|()| Some(former)),
        Err(error) if error.is_not_found() => Ok(None),
        Err(error) => Err(Failure::api_with_file(&error, "replacing", &document.file)),
    }
}

/// Deletes the object of a document, and waits until it is gone.
async fn remove(context: &Context, document: &Document, deletion: &Deletion, changes: &Changes) -> Result<(), Failure> {
    match delete::delete(context, &document.object(), &deletion.request, DryRun::None).await {
        Ok(pending_uid) => {
            delete::report(changes, &document.object(), "deleted");
            let Some(uid) = pending_uid else { return Ok(()) };
            let hint = "the object is still being deleted; run the command again to create it".to_owned();
            deletion.wait(context, &document.object(), &uid).await.map_err(|failure| failure.with_hint(hint))
        }
        Err(error) if error.is_not_found() => Ok(()),
        Err(error) => Err(Failure::api_with_file(&error, "deleting", &document.file)),
    }
}

async fn put(
    context: &Context,
    document: &mut Document,
    cause: Cause,
    options: squall_client::WriteOptions,
) -> Result<Object, Error> {
    match selection::get(&context.client, document.kind, &document.namespace, document.name()).await {
        Ok(live) => {
            match makes_revision(&live, &document.json) {
                true => record_change_in_manifest(document.kind, &mut document.json, cause),
                false => preserve_change_annotation(document, &live, cause),
            }
            // The server takes no update of a custom resource without a version.
            if document.kind.is_custom() && manifest::meta(&document.json, "resourceVersion").is_empty() {
                document.json["metadata"]["resourceVersion"] = live.meta().resource_version.as_str().into();
            }
        }
        // An update creates an object of some kinds, such as a Service.
        Err(error) if error.is_not_found() => {}
        Err(error) => return Err(error),
    }
    let reply = context.client.update(&document.object(), document.manifest(), options).await?;
    warnings(&reply.warnings);
    reply.object()
}

async fn create(
    context: &Context,
    document: &mut Document,
    cause: Cause,
    options: squall_client::WriteOptions,
) -> Result<Object, Error> {
    record_change_in_manifest(document.kind, &mut document.json, cause);
    let reply =
        context.client.create(&document.collection(), manifests::for_creation(document.json.clone()), options).await?;
    warnings(&reply.warnings);
    reply.object()
}

/// Copies the live object's [`CHANGE`] annotation into the manifest, so that the replace does not drop it. With
/// `--record`, also sets the change cause.
fn preserve_change_annotation(document: &mut Document, live: &Object, cause: Cause) {
    let change = live.meta().annotations.get(CHANGE).cloned();
    let Some(annotations) = manifest::annotations_mut(&mut document.json) else { return };
    if let Some(change) = change {
        annotations.entry(CHANGE).or_insert(change.into());
    }
    if cause == Cause::Command {
        annotations.insert(CHANGE_CAUSE.to_owned(), command_line().into());
    }
}
