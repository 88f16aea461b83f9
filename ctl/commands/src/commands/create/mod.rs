//! `squall create`: creates objects from files or from arguments.

mod access;
mod app;
mod data;
mod ingress;
mod job;
mod limits;
mod token;

use serde_json::{Value, json};
use squall_api::{Kind, Object};
use squall_client::ResourceRef;

use super::apply::{LAST_APPLIED, has_last_applied, set_last_applied};
use super::change_cause::{Cause, record_change_in_manifest, warn_record_deprecated};
use crate::cli::{ChangeArgs, CreateArgs, CreateCommand, CreationArgs, DryRun};
use crate::context::Context;
use crate::failure::Failure;
use crate::manifests;
use crate::modify::write_options;
use crate::output::values::compact;
use crate::output::{Changes, warnings};

/// The outcome that is printed for a created object.
pub const CREATED: &str = "created";

/// Creates each object; continues after a failure.
pub async fn run(context: &Context, args: CreateArgs) -> Result<(), Failure> {
    match args.subcommand {
        Some(CreateCommand::Token(args)) => return token::run(context, args).await,
        Some(CreateCommand::Job(args)) => return job::run(context, args).await,
        Some(command) => return create_from_args(context, command).await,
        None => {}
    }
    warn_record_deprecated(Cause::of(args.change.record));
    let changes = Changes::of(&args.change)?;
    let validation = manifests::validation(&args.manifests.validate)?;
    let mut failures = Vec::new();
    let selector = args.selector.as_deref();
    for mut document in manifests::read_required(context, &args.manifests, selector, "create", &mut failures).await? {
        if args.save_config || has_last_applied(&document) {
            set_last_applied(&mut document);
        }
        if changes.dry_run == DryRun::Client {
            failures.extend(changes.report_json(document.json, CREATED).err());
            continue;
        }
        record_change_in_manifest(document.kind, &mut document.json, Cause::of(args.change.record));
        let create = Creation { context, changes: &changes, args: &args.change, validation };
        match create.send(&document.collection(), document.json.clone()).await {
            Ok(object) => failures.extend(changes.report(&object, CREATED).err()),
            Err(error) => failures.push(Failure::api_with_file(&error, "creating", &document.file)),
        }
    }
    Failure::all(failures)
}

/// The settings shared by the create requests of one command.
struct Creation<'a> {
    context: &'a Context,
    changes: &'a Changes,
    args: &'a ChangeArgs,
    validation: &'a str,
}

impl Creation<'_> {
    async fn send(&self, collection: &ResourceRef, json: Value) -> Result<Object, squall_client::Error> {
        if self.changes.dry_run == DryRun::Client {
            return manifests::decode_locally(collection.kind, json);
        }
        let mut options = write_options(self.changes.dry_run, self.args.field_manager.as_deref());
        self.validation.clone_into(&mut options.field_validation);
        let reply = self.context.client.create(collection, manifests::for_creation(json), options).await?;
        warnings(&reply.warnings);
        reply.object()
    }
}

async fn create_from_args(context: &Context, command: CreateCommand) -> Result<(), Failure> {
    let (kind, json, args) = build(context, command).await?;
    create_and_report(context, kind, json, &args, CREATED).await
}

/// Creates an object that was built from arguments. `outcome` is the word that is printed after its name, such as
/// "created".
pub async fn create_and_report(
    context: &Context,
    kind: Kind,
    mut json: Value,
    creation: &CreationArgs,
    outcome: &str,
) -> Result<(), Failure> {
    let args = &creation.change;
    let changes = Changes::of(args)?;
    let namespace = if kind.info().is_namespaced() { context.namespace.as_str() } else { "" };
    // The output of a dry run is often piped to `apply`, which must use the same namespace.
    if context.explicit_namespace.is_some()
        && !namespace.is_empty()
        && let Some(metadata) = json.get_mut("metadata").and_then(Value::as_object_mut)
    {
        metadata.entry("namespace").or_insert(namespace.into());
    }
    if creation.save_config {
        let mut object = manifests::decode_locally(kind, json)?;
        let text = format!("{}\n", compact(&object.to_json()));
        object.meta_mut().annotations.insert(LAST_APPLIED.to_owned(), text);
        json = object.to_json();
    }
    // Do not annotate the output of a client dry run, because users often save that output as a manifest.
    if changes.dry_run != DryRun::Client {
        record_change_in_manifest(kind, &mut json, Cause::of(args.record));
    }
    let error_subject = error_subject(&json).filter(|_| outcome == CREATED);
    let create = Creation { context, changes: &changes, args, validation: manifests::validation(&creation.validate)? };
    let sent = create.send(&ResourceRef::collection(kind, namespace), json).await;
    let object = sent.map_err(|error| match (error, error_subject) {
        (squall_client::Error::Api(api), Some(error_subject)) => {
            Failure::error(format!("failed to create {error_subject} {}", api.status.message))
        }
        (other, _) => other.into(),
    })?;
    changes.report(&object, outcome)
}

/// Returns the words that follow "failed to create" in kubectl's error for this kind. Returns `None` if kubectl prints
/// the kind's errors without that prefix.
fn error_subject(json: &Value) -> Option<String> {
    match json["kind"].as_str()? {
        "Secret" => Some("secret".to_owned()),
        "Service" => Some(format!("{} service:", json["spec"]["type"].as_str()?)),
        "ResourceQuota" => Some("quota:".to_owned()),
        "PodDisruptionBudget" => Some("poddisruptionbudgets:".to_owned()),
        kind @ ("ClusterRoleBinding" | "ConfigMap" | "CronJob" | "Deployment" | "Ingress" | "Job" | "PriorityClass"
        | "RoleBinding" | "ServiceAccount") => Some(format!("{}:", kind.to_lowercase())),
        _ => None,
    }
}

/// Builds the object that a subcommand describes.
async fn build(context: &Context, command: CreateCommand) -> Result<(Kind, Value, CreationArgs), Failure> {
    Ok(match command {
        CreateCommand::Namespace { name, creation } => {
            (Kind::Namespace, object("v1", "Namespace", &name, json!({})), creation)
        }
        CreateCommand::Serviceaccount { name, creation } => {
            (Kind::ServiceAccount, object("v1", "ServiceAccount", &name, json!({})), creation)
        }
        CreateCommand::Deployment(args) => (Kind::Deployment, app::deployment(&args)?, args.creation),
        CreateCommand::Configmap(args) => (Kind::ConfigMap, data::config_map(&args)?, args.creation),
        CreateCommand::Secret(command) => {
            let (secret, creation) = data::secret(command)?;
            (Kind::Secret, secret, creation)
        }
        CreateCommand::Token(_) | CreateCommand::Job(_) => {
            return Err(Failure::error("cannot build the object from flags alone"));
        }
        CreateCommand::Cronjob(args) => with_kind(job::build_cron_job(&args), args.creation)?,
        CreateCommand::Poddisruptionbudget(args) => with_kind(limits::budget(&args)?, args.creation)?,
        CreateCommand::Quota(args) => with_kind(limits::quota(&args)?, args.creation)?,
        CreateCommand::Priorityclass(args) => with_kind(limits::priority_class(&args), args.creation)?,
        CreateCommand::Ingress(args) => with_kind(ingress::ingress(&args)?, args.creation)?,
        CreateCommand::Role(args) => (Kind::Role, access::role(context.kinds().await?, &args)?, args.creation),
        CreateCommand::Clusterrole(args) => {
            (Kind::ClusterRole, access::cluster_role(context.kinds().await?, &args)?, args.creation)
        }
        CreateCommand::Rolebinding(args) => {
            (Kind::RoleBinding, access::binding(Kind::RoleBinding, &args)?, args.creation)
        }
        CreateCommand::Clusterrolebinding(args) => {
            (Kind::ClusterRoleBinding, access::binding(Kind::ClusterRoleBinding, &args)?, args.creation)
        }
        CreateCommand::Service(command) => {
            let (service, creation) = app::service(command)?;
            (Kind::Service, service, creation)
        }
    })
}

/// Looks up the kind of `json` from its `apiVersion` and `kind` fields.
fn with_kind(json: Value, creation: CreationArgs) -> Result<(Kind, Value, CreationArgs), Failure> {
    let text = |field: &str| json[field].as_str().unwrap_or_default();
    let kind = Kind::of_manifest(text("apiVersion"), text("kind"));
    kind.map(|kind| (kind, json, creation)).ok_or_else(|| Failure::error("the kind is unknown"))
}

fn object(api_version: &str, kind: &str, name: &str, fields: Value) -> Value {
    let mut object = json!({"apiVersion": api_version, "kind": kind, "metadata": {"name": name}});
    if let (Some(object), Value::Object(fields)) = (object.as_object_mut(), fields) {
        object.extend(fields);
    }
    object
}
