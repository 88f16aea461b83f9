//! `squall delete`, and the deletions of `apply` and `replace`.

use std::time::Duration;

use squall_client::{Client, DeleteRequest, Event, ResourceRef, Selection, Watch};

use crate::cli::{DeleteArgs, DeletionArgs, DryRun};
use crate::context::Context;
use crate::failure::Failure;
use crate::modify::write_options;
use crate::output::{Changes, line, line_error};
use crate::selection::{self, Query, Selected, Source};

/// How long `apply` and `replace` wait for a deleted object without `--timeout`.
const DEFAULT_DELETION_TIMEOUT: Duration = Duration::from_mins(5);

/// How `apply` and `replace` delete an object.
pub struct Deletion {
    pub request: DeleteRequest,
    timeout: Duration,
}

impl Deletion {
    /// Fails if `--cascade` is invalid.
    pub fn of(args: &DeletionArgs) -> Result<Self, Failure> {
        let request = DeleteRequest {
            propagation_policy: propagation_policy(&args.cascade)?.to_owned(),
            grace_period_seconds: args.grace_period.filter(|seconds| *seconds >= 0),
            ..DeleteRequest::default()
        };
        Ok(Self { request, timeout: args.timeout.filter(|limit| !limit.is_zero()).unwrap_or(DEFAULT_DELETION_TIMEOUT) })
    }

    /// Waits until the object with this uid is gone, or until the timeout.
    pub async fn wait(&self, context: &Context, resource: &ResourceRef, uid: &str) -> Result<(), Failure> {
        let gone = tokio::time::timeout(self.timeout, wait_gone(&context.client, resource, uid));
        gone.await.map_err(|_| timed_out(resource))?
    }
}

/// Deletes objects, and waits until they are gone.
pub async fn run(context: &Context, args: DeleteArgs) -> Result<(), Failure> {
    let request = delete_request(&args)?;
    let changes = Changes::new(args.output.as_deref(), args.dry_run)?;
    if changes.prints_objects() {
        return Err(Failure::error("delete supports only the output format name"));
    }
    if args.force {
        line_error(
            "Warning: Immediate deletion does not wait for confirmation that the running resource has been \
             terminated. The resource may continue to run on the cluster indefinitely.",
        );
    }
    let mut failures = Vec::new();
    let mut waiting = Vec::new();
    let query = Query { all: args.all, ..Query::of(&args.select, &args.files) }.unambiguous()?;
    let selected = selection::select(context, query, &mut failures).await?;
    if args.all && selected.iter().any(|selected| matches!(selected.source, Source::Name)) {
        return Err(Failure::error("name cannot be provided with --all"));
    }
    if selected.is_empty() && failures.is_empty() {
        line("No resources found");
    }
    let ignores_missing = args.ignore_not_found || args.all || query.has_selector();
    for Selected { resource, source } in selected {
        match delete(context, &resource, &request, args.dry_run).await {
            Ok(pending_uid) => {
                report(&changes, &resource, if args.force { "force deleted" } else { "deleted" });
                waiting.extend(pending_uid.map(|uid| (resource, uid)));
            }
            Err(error) if error.is_not_found() && ignores_missing => {}
            Err(error) => failures.push(match source {
                Source::File(document) => Failure::api_with_file(&error, "deleting", &document.file),
                Source::Name | Source::Listed(_) => error.into(),
            }),
        }
    }
    if args.wait && args.dry_run == DryRun::None {
        let limit = args.timeout.filter(|timeout| !timeout.is_zero()).unwrap_or(Duration::MAX);
        let deadline = tokio::time::Instant::now().checked_add(limit);
        for (resource, uid) in waiting {
            let gone = wait_gone(&context.client, &resource, &uid);
            match deadline {
                Some(deadline) => match tokio::time::timeout_at(deadline, gone).await {
                    Ok(gone) => gone?,
                    Err(_) => failures.push(timed_out(&resource)),
                },
                None => gone.await?,
            }
        }
    }
    Failure::all(failures)
}

/// Returns kubectl's error for an object that has not changed in time.
pub fn timed_out(resource: &ResourceRef) -> Failure {
    Failure::error(format!("timed out waiting for the condition on {}/{}", resource.kind.info().plural, resource.name))
}

/// Deletes an object. Returns its UID if the deletion is still in progress.
pub async fn delete(
    context: &Context,
    resource: &ResourceRef,
    request: &DeleteRequest,
    dry_run: DryRun,
) -> Result<Option<String>, squall_client::Error> {
    if dry_run == DryRun::Client {
        return Ok(None);
    }
    let request = DeleteRequest { options: Some(write_options(dry_run, None)), ..request.clone() };
    let reply = context.client.delete(resource, request).await?;
    if reply.deleted { Ok(None) } else { Ok(Some(reply.object()?.meta().uid.clone())) }
}

/// Prints a line like `pod "kubia" deleted from default namespace`.
pub fn report(changes: &Changes, resource: &ResourceRef, verb: &str) {
    let (kind, name) = (resource.kind.info().singular_group(), &resource.name);
    match resource.namespace.as_str() {
        _ if changes.names_only() => line(&format!("{kind}/{name}")),
        "" => changes.print_line(&format!("{kind} {name:?} {verb}")),
        namespace => changes.print_line(&format!("{kind} {name:?} {verb} from {namespace} namespace")),
    }
}

/// Translates `--cascade` to the value that the API uses.
fn propagation_policy(cascade: &str) -> Result<&'static str, Failure> {
    match cascade {
        "background" | "true" => Ok("Background"),
        "foreground" => Ok("Foreground"),
        "orphan" | "false" => Ok("Orphan"),
        other => Err(Failure::error(format!(
            "invalid cascade value ({other}). Must be \"background\", \"foreground\", or \"orphan\""
        ))),
    }
}

fn delete_request(args: &DeleteArgs) -> Result<DeleteRequest, Failure> {
    let propagation = propagation_policy(&args.cascade)?;
    let given = args.grace_period.filter(|seconds| *seconds >= 0);
    if args.now && given.is_some() {
        return Err(Failure::error("--now and --grace-period cannot be specified together"));
    }
    let requested = if args.now { Some(1) } else { given };
    if args.force && requested.is_some_and(|seconds| seconds > 0) {
        return Err(Failure::error("--force and --grace-period greater than 0 cannot be specified together"));
    }
    // As in kubectl, a pod gets at least one second to terminate unless `--force` is set.
    let grace = if args.force { Some(0) } else { requested.map(|seconds| seconds.max(1)) };
    Ok(DeleteRequest {
        propagation_policy: propagation.to_owned(),
        grace_period_seconds: grace,
        ..DeleteRequest::default()
    })
}

/// Waits until the object with this uid is gone.
pub async fn wait_gone(client: &Client, resource: &ResourceRef, uid: &str) -> Result<(), Failure> {
    let selection = Selection {
        kind: resource.kind,
        namespace: resource.namespace.clone(),
        labels: String::new(),
        fields: format!("metadata.name={}", resource.name),
    };
    let mut watch = Watch::new(client.clone(), selection);
    let mut exists = false;
    loop {
        match watch.next().await? {
            Event::Applied(object, _) => exists = object.meta().uid == uid,
            Event::Deleted(object, _) if object.meta().uid == uid => return Ok(()),
            Event::Complete(_) if !exists => return Ok(()),
            Event::Begin => exists = false,
            Event::Complete(_) | Event::Deleted(..) | Event::Progress(_) => {}
        }
    }
}
