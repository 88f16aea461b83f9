//! Keeps `replace --force` and `apply --force` from losing an object. Both delete the object and then create it.
//!
//! [`check`] refuses a manifest before anything is deleted. If the creation fails nevertheless, [`restore`] creates the
//! former object again.

use std::io;
use std::path::PathBuf;

use serde_json::Value;
use squall_api::{Kind, Object};
use squall_client::{Reason, ResourceRef, WriteOptions};

use crate::context::Context;
use crate::failure::Failure;
use crate::manifests::{Document, for_creation};

/// The labels with which the server ties a Job to its UID.
const JOB_UID_LABELS: [&str; 2] = ["controller-uid", "batch.kubernetes.io/controller-uid"];
/// The kinds of the objects without which the server refuses to create a pod.
const PREREQUISITES: [&str; 3] = ["PriorityClass", "RuntimeClass", "ServiceAccount"];

/// Fails if a dry run shows that the server would refuse to create `document` once its object is deleted. `all` are the
/// documents that are replaced together.
pub async fn check(
    context: &Context,
    document: &Document,
    all: &[Document],
    options: WriteOptions,
) -> Result<(), Failure> {
    let is_kind = |document: &Document, kind: &str| document.kind.info().kind == kind;
    // The server would check a custom resource against the schema that is about to be replaced.
    if document.kind.is_custom() && all.iter().any(|other| is_kind(other, "CustomResourceDefinition")) {
        return Ok(());
    }
    let (manifest, options) = (for_creation(document.json.clone()), WriteOptions { dry_run: true, ..options });
    let Err(error) = context.client.create(&document.collection(), manifest, options).await else { return Ok(()) };
    // Kubernetes has no typed reason for these refusals, so only its messages tell them from lasting ones.
    let message = error.to_string();
    let provides = |other: &Document| {
        PREREQUISITES.iter().any(|kind| is_kind(other, kind))
            && message.split([' ', '"', '/', ':']).any(|word| word == other.name())
    };
    let may_succeed_later = match error.reason() {
        Some(Reason::AlreadyExists) => true,
        // The existing object still counts against a quota.
        Some(Reason::Forbidden) => message.contains("exceeded quota") || all.iter().any(provides),
        // The existing Service still has its address and ports.
        _ => document.kind == Kind::Service && message.contains("is already allocated"),
    };
    match may_succeed_later {
        true => Ok(()),
        false => Err(Failure::api_with_file(&error, "creating", &document.file)
            .with_hint("--force deleted nothing, because the object could not be created again".to_owned())),
    }
}

/// Creates a deleted object again after `failure` to create its replacement, and adds the outcome to the failure.
pub async fn restore(context: &Context, former: &Object, failure: Failure, options: WriteOptions) -> Failure {
    let collection = ResourceRef::collection(former.kind(), &former.meta().namespace);
    let mut json = former.to_json();
    if json["kind"] == "Job" && json["spec"]["manualSelector"] != true {
        remove_generated_selector(&mut json);
    }
    match context.client.create(&collection, for_creation(json.clone()), options).await {
        Ok(_) => failure.with_hint("--force deleted the object, and created it again as it was".to_owned()),
        // Its controller has been faster.
        Err(error) if error.is(Reason::AlreadyExists) => failure,
        Err(error) => {
            let copy = match save(&json) {
                Ok(path) => format!("a copy is in {}", path.display()),
                Err(error) => format!("saving a copy failed too: {error}"),
            };
            failure.with_hint(format!("--force deleted the object, and could not restore it: {error}; {copy}"))
        }
    }
}

/// Writes an object to a file that only the user can read.
fn save(object: &Value) -> io::Result<PathBuf> {
    let file = tempfile::Builder::new().prefix("deleted-").suffix(".json").tempfile()?;
    serde_json::to_writer_pretty(&file, object)?;
    Ok(file.keep()?.1)
}

/// Removes what names the UID of a Job. The server would refuse it in a new Job, and generates it again.
fn remove_generated_selector(job: &mut Value) {
    for path in ["/metadata/labels", "/spec/selector/matchLabels", "/spec/template/metadata/labels"] {
        if let Some(labels) = job.pointer_mut(path).and_then(Value::as_object_mut) {
            labels.retain(|key, _| !JOB_UID_LABELS.contains(&key.as_str()));
        }
    }
}
