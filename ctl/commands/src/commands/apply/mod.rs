//! `squall apply`. Client-side apply is a three-way merge of the last applied manifest, the new manifest and the live
//! object. Server-side apply merges by field ownership.

mod migration;
mod prune;

use serde_json::{Value, json};
use squall_api::{Object, manifest, patch};
use squall_client::Reason;
use squall_cluster::own_name;

use super::change_cause::{Cause, makes_revision, record_change_in_manifest, warn_record_deprecated};
use super::delete::{self, Deletion};
use crate::cli::{ApplyArgs, ApplyCommand, DryRun};
use crate::context::{Context, FIELD_MANAGER};
use crate::failure::Failure;
use crate::manifests::{self, Document};
use crate::modify::{MAX_ATTEMPTS, patch_locally, patch_type, write_options};
use crate::output::values::{compact, escape_html};
use crate::output::{Changes, Format, ManagedFields, line, line_error, print_document, warnings};
use crate::recreation;
use crate::selection::{self, Query};

/// The default field manager for server-side apply.
pub const SERVER_SIDE_MANAGER: &str = FIELD_MANAGER;
/// The default field manager for client-side apply. Other commands use a different manager, so that a migration to
/// server-side apply takes over only the fields that apply wrote.
pub const CLIENT_SIDE_MANAGER: &str = "kubectl-client-side-apply";
/// The field manager that owns the last-applied annotation after a migration to server-side apply. The annotation is
/// kept so that the user can return to client-side apply.
const LAST_APPLIED_MANAGER: &str = "kubectl-last-applied";

/// The annotation with the last applied manifest.
pub const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// Applies each object; continues after a failure.
pub async fn run(context: &Context, args: ApplyArgs) -> Result<(), Failure> {
    if let Some(ApplyCommand::ViewLastApplied { resource, output }) = args.subcommand {
        return view_last_applied(context, &resource, &output).await;
    }
    warn_record_deprecated(Cause::of(args.change.record));
    let changes = Changes::of(&args.change)?;
    check_flags(&args)?;
    let deletion = Deletion::of(&args.deletion)?;
    let kinds_to_prune = prune::kinds(context, &args).await?;
    let applier = Applier {
        changes: &changes,
        validation: manifests::validation(&args.manifests.validate)?,
        field_manager: args.change.field_manager.as_deref().unwrap_or(match args.server_side {
            true => SERVER_SIDE_MANAGER,
            false => CLIENT_SIDE_MANAGER,
        }),
        cause: Cause::of(args.change.record),
    };
    let mut failures = Vec::new();
    let mut objects = Vec::new();
    let selector = args.selector.as_deref();
    for mut document in manifests::read_required(context, &args.manifests, selector, "apply", &mut failures).await? {
        if document.name().is_empty() {
            failures.push(Failure::error(format!("from {}: cannot use generate name with apply", document.file)));
            continue;
        }
        let applied = if args.server_side {
            applier.server_side(context, &document, args.force_conflicts).await
        } else {
            applier.client_side(context, &mut document).await
        };
        let applied = match applied {
            Ok(applied) => Ok(applied),
            Err(error) if args.force && (error.is(Reason::Invalid) || error.is(Reason::Conflict)) => {
                applier.recreate(context, &mut document, &deletion, &error).await.map(|json| (json, "configured"))
            }
            Err(error) if args.server_side && error.is(Reason::Conflict) => Err(conflict_failure(&error)),
            Err(error) => Err(Failure::api_with_file(&error, "applying", &document.file)),
        };
        match applied {
            Ok((json, outcome)) => {
                if !changes.prints_objects() {
                    changes.report_json(json.clone(), outcome)?;
                }
                objects.push(json);
            }
            Err(failure) => failures.push(failure),
        }
    }
    // An object that failed to apply would look as if it had been removed from the files.
    Failure::all(failures)?;
    match objects.as_slice() {
        _ if !changes.prints_objects() => {}
        [one] => changes.report_json(one.clone(), "")?,
        many => changes.report_json(json!({"apiVersion": "v1", "kind": "List", "metadata": {}, "items": many}), "")?,
    }
    prune::run(context, &args, &kinds_to_prune, &objects, &deletion).await
}

/// Refuses the combinations of flags that kubectl refuses.
fn check_flags(args: &ApplyArgs) -> Result<(), Failure> {
    let dry_run = args.change.dry_run;
    let has_selector = args.selector.as_ref().is_some_and(|selector| !selector.trim().is_empty());
    let refusals = [
        (args.force_conflicts && !args.server_side, "--force-conflicts only works with --server-side"),
        (
            args.server_side && dry_run == DryRun::Client,
            "--dry-run=client doesn't work with --server-side (did you mean --dry-run=server instead?)",
        ),
        (args.force && args.server_side, "--force cannot be used with --server-side"),
        (args.force && dry_run == DryRun::Server, "--dry-run=server cannot be used with --force"),
        (args.all && has_selector, "cannot set --all and --selector at the same time"),
        (args.prune && args.force, "--force cannot be used with --prune"),
        (args.prune && !args.all && !has_selector, "--prune requires a label selector, or --all to prune everything"),
        (args.prune && args.server_side, "--prune cannot be used with --server-side"),
    ];
    refusals.into_iter().find(|(applies, _)| *applies).map_or(Ok(()), |(_, message)| Err(Failure::error(message)))
}

struct Applier<'a> {
    changes: &'a Changes,
    validation: &'a str,
    field_manager: &'a str,
    cause: Cause,
}

impl Applier<'_> {
    fn options(&self) -> squall_client::WriteOptions {
        let mut options = write_options(self.changes.dry_run, Some(self.field_manager));
        self.validation.clone_into(&mut options.field_validation);
        options
    }

    async fn client_side(
        &self,
        context: &Context,
        document: &mut Document,
    ) -> Result<(Value, &'static str), squall_client::Error> {
        if self.cause == Cause::Command {
            record_change_in_manifest(document.kind, &mut document.json, Cause::Command);
        }
        set_last_applied(document);
        let live = match selection::get(&context.client, document.kind, &document.namespace, document.name()).await {
            Ok(live) => live,
            Err(error) if error.is_not_found() => return Ok((self.create(context, document).await?, "created")),
            Err(error) => return Err(error),
        };
        let mut patch = patch_for(document, &live);
        if patch.as_object().is_some_and(serde_json::Map::is_empty) {
            return Ok((live.to_json(), "unchanged"));
        }
        let content_type = patch_type(document.kind);
        let result = patch_locally(document.kind, live.to_json(), content_type, &patch);
        if self.changes.dry_run == DryRun::Client {
            return Ok((result?, "configured"));
        }
        if result.is_ok_and(|result| makes_revision(&live, &result)) {
            record_change_in_manifest(document.kind, &mut patch, self.cause);
        }
        let bytes = patch.to_string().into_bytes();
        let reply = context.client.patch_as(&document.object(), content_type, bytes, self.options()).await?;
        warnings(&reply.warnings);
        Ok((reply.object()?.to_json(), "configured"))
    }

    async fn create(&self, context: &Context, document: &mut Document) -> Result<Value, squall_client::Error> {
        manifest::remove_nulls(&mut document.json);
        if self.changes.dry_run == DryRun::Client {
            return Ok(document.json.clone());
        }
        record_change_in_manifest(document.kind, &mut document.json, self.cause);
        let manifest = manifests::for_creation(document.json.clone());
        let reply = context.client.create(&document.collection(), manifest, self.options()).await?;
        warnings(&reply.warnings);
        Ok(reply.object()?.to_json())
    }

    /// Deletes an object and creates it from its manifest, after `refusal` of its patch.
    async fn recreate(
        &self,
        context: &Context,
        document: &mut Document,
        deletion: &Deletion,
        refusal: &squall_client::Error,
    ) -> Result<Value, Failure> {
        let resource = document.object();
        let former = selection::get(&context.client, resource.kind, &resource.namespace, &resource.name).await;
        let former = former.map_err(|_| Failure::api_with_file(refusal, "applying", &document.file))?;
        manifest::remove_nulls(&mut document.json);
        recreation::check(context, document, std::slice::from_ref(document), self.options()).await?;
        if let Some(uid) = delete::delete(context, &resource, &deletion.request, self.changes.dry_run).await? {
            deletion.wait(context, &resource, &uid).await?;
        }
        let failure = match self.create(context, document).await {
            Ok(object) => return Ok(object),
            Err(error) => Failure::api_with_file(&error, "creating", &document.file),
        };
        Err(recreation::restore(context, &former, failure, self.options()).await)
    }

    async fn server_side(
        &self,
        context: &Context,
        document: &Document,
        force: bool,
    ) -> Result<(Value, &'static str), squall_client::Error> {
        let apply = async || {
            let bytes = document.json.to_string().into_bytes();
            context.client.apply(&document.object(), bytes, force, self.options()).await
        };
        let reply = apply().await?;
        warnings(&reply.warnings);
        let mut object = reply.object()?;
        if self.changes.dry_run == DryRun::None {
            if self.field_manager == SERVER_SIDE_MANAGER {
                object = keep_last_applied(context, document, object).await?;
            }
            if self.migrate(context, document, object.clone()).await? {
                object = apply().await?.object()?;
            }
        }
        Ok((object.to_json(), "serverside-applied"))
    }

    /// Transfers the fields owned by client-side apply to the server-side manager. Returns `true` if any were
    /// transferred, in which case the manifest must be applied again.
    async fn migrate(
        &self,
        context: &Context,
        document: &Document,
        mut object: Object,
    ) -> Result<bool, squall_client::Error> {
        for attempt in 1.. {
            let json = object.to_json();
            let entries = json.pointer("/metadata/managedFields").and_then(Value::as_array);
            let Some(entries) = entries.and_then(|all| migration::transfer_ownership(all, self.field_manager)) else {
                return Ok(false);
            };
            let patch = migration::patch(&entries, &object.meta().resource_version).to_string().into_bytes();
            match context.client.patch_as(&document.object(), patch::JSON, patch, self.options()).await {
                Ok(_) => return Ok(true),
                Err(error) if error.is(Reason::Conflict) && attempt < MAX_ATTEMPTS => {
                    let kind = document.kind;
                    let namespace = &document.namespace;
                    object = selection::get(&context.client, kind, namespace, document.name()).await?;
                }
                Err(error) => return Err(error),
            }
        }
        Ok(false)
    }
}

/// Gives the last-applied annotation an owner that a migration leaves alone. The server keeps the annotation current.
async fn keep_last_applied(
    context: &Context,
    document: &Document,
    object: Object,
) -> Result<Object, squall_client::Error> {
    let text =
        object.meta().annotations.get(LAST_APPLIED).filter(|_| !migration::applies_annotation(&object.to_json()));
    let Some(text) = text else { return Ok(object) };
    let config = json!({
        "apiVersion": document.kind.info().api_version(),
        "kind": document.kind.info().kind,
        "metadata": {"name": document.name(), "namespace": document.namespace, "annotations": {LAST_APPLIED: text}},
    });
    let options = write_options(DryRun::None, Some(LAST_APPLIED_MANAGER));
    context.client.apply(&document.object(), config.to_string().into_bytes(), false, options).await?.object()
}

/// Returns the patch from the live object to the manifest. Warns about an object that was not created by apply.
fn patch_for(document: &Document, live: &Object) -> Value {
    let applied = live.meta().annotations.get(LAST_APPLIED);
    if applied.is_none() {
        line_error(&format!(
            "Warning: resource {}/{} is missing the {LAST_APPLIED} annotation which is required by {own} apply. {own} \
             apply should only be used on resources created declaratively by either {own} create --save-config or \
             {own} apply. The missing annotation will be patched automatically.",
            document.kind.info().plural,
            document.name(),
            own = own_name()
        ));
    }
    let original = applied.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_else(|| json!({}));
    patch::three_way(document.kind, &original, &document.json, &live.to_json())
}

/// Prepares a manifest for comparison: ensures that it has an annotations map. Without the map, the three-way merge patch
/// would remove annotations that other clients set.
pub fn normalize(document: &mut Document) {
    if let Some(annotations) = manifest::annotations_mut(&mut document.json) {
        // kubectl reads a null annotation as an empty one.
        annotations.values_mut().filter(|value| value.is_null()).for_each(|value| *value = "".into());
    }
}

/// Returns whether a manifest has the annotation, as an exported one does. A write must then keep it current.
pub fn has_last_applied(document: &Document) -> bool {
    document.json["metadata"]["annotations"][LAST_APPLIED].as_str().is_some_and(|text| !text.is_empty())
}

/// Stores the manifest in its own last-applied annotation. The next apply compares its manifest with the stored one.
pub fn set_last_applied(document: &mut Document) {
    normalize(document);
    if let Some(annotations) = manifest::annotations_mut(&mut document.json) {
        annotations.remove(LAST_APPLIED);
    }
    let text = format!("{}\n", compact(&document.json));
    if let Some(annotations) = manifest::annotations_mut(&mut document.json) {
        annotations.insert(LAST_APPLIED.to_owned(), Value::String(text));
    }
}

/// Reports a conflict, with kubectl's advice.
fn conflict_failure(error: &squall_client::Error) -> Failure {
    Failure::error(format!(
        "{error}\nPlease review the fields above--they currently have other managers. Here\nare the ways you can \
         resolve this warning:\n* If you intend to manage all of these fields, please re-run the apply\n  command \
         with the `--force-conflicts` flag.\n* If you do not intend to manage all of the fields, please edit your\n  \
         manifest to remove references to the fields that should keep their\n  current managers.\n* You may co-own \
         fields by updating your manifest to match the existing\n  value; in this case, you'll become the manager if \
         the other manager(s)\n  stop managing the field (remove it from their configuration)."
    ))
}

async fn view_last_applied(context: &Context, resource: &[String], output: &str) -> Result<(), Failure> {
    let mut failures = Vec::new();
    let objects = selection::live(context, Query { resource, ..Query::default() }, &mut failures).await?;
    Failure::all(failures)?;
    let manifests = objects.iter().map(|object| {
        let meta = object.meta();
        let applied = meta.annotations.get(LAST_APPLIED).ok_or_else(|| {
            Failure::error(format!("no last-applied-configuration annotation found on resource: {}", meta.name))
        })?;
        manifest::parse(applied).map_err(Failure::error)
    });
    for json in manifests.collect::<Result<Vec<Value>, Failure>>()? {
        match output {
            "json" => line(&escape_html(&format!("{json:#}"))),
            "yaml" => print_document(json, ManagedFields::Shown, &Format::Yaml)?,
            other => {
                return Err(Failure::error(format!(
                    "Unexpected -o output mode: {other}, the flag 'output' must be one of yaml|json"
                )));
            }
        }
    }
    Ok(())
}
