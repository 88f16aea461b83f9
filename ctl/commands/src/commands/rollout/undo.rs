//! `squall rollout undo`.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use squall_api::apps::v1::Deployment;
use squall_api::core::v1::PodTemplateSpec;
use squall_api::revision::{self, OWN_ANNOTATIONS};
use squall_api::{Object, manifest, patch};
use squall_cluster::own_name;
use squall_collections::CollectMap;

use super::revisions::{Revision, Workload};
use super::select_targets;
use crate::cli::{DryRun, RolloutUndoArgs};
use crate::commands::apply::LAST_APPLIED;
use crate::commands::change_cause::{CHANGE, describe_change};
use crate::commands::diff::unified;
use crate::context::Context;
use crate::failure::Failure;
use crate::modify::{has_revisions, write_options};
use crate::output::{Changes, line_error, named, text};
use crate::selection;

/// Restores the template of an earlier revision.
pub async fn run(context: &Context, args: RolloutUndoArgs) -> Result<(), Failure> {
    let unsupported = |object: &Object| {
        Failure::error(format!("no rollbacker has been implemented for {:?}", object.kind().info().kind))
    };
    let (objects, mut failures) = select_targets(context, &args.targets, has_revisions, unsupported).await?;
    for object in objects {
        failures.extend(undo(context, object, args.to_revision, args.dry_run).await.err());
    }
    Failure::all(failures)
}

/// Rolls back one workload. Revision 0 means the previous revision.
pub async fn undo(context: &Context, object: Object, to_revision: i64, dry_run: DryRun) -> Result<(), Failure> {
    let changes = Changes::new(None, dry_run)?;
    let (name, resource) = (named(&object), &selection::reference(&object));
    let workload = Workload::read(context, object).await?;
    let revision = find_revision(&workload, to_revision)?;
    if dry_run != DryRun::Client && matches!(&workload.object, Object::Deployment(it) if it.spec.paused) {
        return Err(Failure::error(format!(
            "you cannot rollback a paused deployment; resume it first with '{} rollout resume' and try again",
            own_name()
        )));
    }
    let template = revision::without_hash(&revision.template);
    if template == workload.template {
        changes
            .print_line(&format!("{name} skipped rollback (current template already matches revision {to_revision})"));
        return Ok(());
    }
    if dry_run == DryRun::Client {
        let earlier = format!("revision {}", revision.number);
        text(&differences(&workload.template, &template, "current", &earlier)?);
    } else {
        warn_if_applied(&workload.object);
        let patch = rollback_patch(&workload.object, revision, &template)?.to_string().into_bytes();
        context.client.patch_as(resource, patch::JSON, patch, write_options(dry_run, None)).await?;
    }
    changes.print_line(&format!("{name} rolled back"));
    Ok(())
}

/// Returns the differences between two templates in `diff -u` format.
pub fn differences(
    before: &PodTemplateSpec,
    after: &PodTemplateSpec,
    before_name: &str,
    after_name: &str,
) -> Result<String, Failure> {
    let yaml = |template: &PodTemplateSpec| {
        serde_json::to_value(template).map(|json| manifest::to_yaml(&json)).map_err(Failure::error)
    };
    Ok(unified(&yaml(before)?, &yaml(after)?, before_name, after_name))
}

/// Returns the rollback patch. As in Kubernetes, a Deployment's annotations are also restored from its ReplicaSet.
fn rollback_patch(workload: &Object, revision: &Revision, template: &PodTemplateSpec) -> Result<Value, Failure> {
    let template = serde_json::to_value(template).map_err(Failure::error)?;
    let template = json!({"op": "replace", "path": "/spec/template", "value": template});
    Ok(match workload {
        Object::Deployment(deployment) => {
            let annotations = annotations(deployment, revision);
            json!([template, {"op": "add", "path": "/metadata/annotations", "value": annotations}])
        }
        _ => json!([template]),
    })
}

/// Returns the Deployment's annotations after a rollback. The keys in `OWN_ANNOTATIONS` keep their current values, and
/// all other annotations come from the revision.
fn annotations(deployment: &Deployment, revision: &Revision) -> BTreeMap<String, String> {
    let is_own = |key: &str| OWN_ANNOTATIONS.contains(&key);
    let own = deployment.metadata.annotations.iter().filter(|(key, _)| is_own(key));
    let restored = revision.metadata.annotations.iter().filter(|(key, _)| !is_own(key));
    let mut annotations: BTreeMap<String, String> =
        own.chain(restored).map(|(key, value)| (key.clone(), value.clone())).collect_map();
    annotations.insert(CHANGE.to_owned(), describe_change());
    annotations
}

/// Warns, as kubectl does, that the last applied manifest will differ from the object.
fn warn_if_applied(workload: &Object) {
    if workload.meta().annotations.contains_key(LAST_APPLIED) {
        line_error(&format!(
            "Warning: resource {}/{} was previously managed with '{own} apply'. Rolling back will not update the \
             {LAST_APPLIED} annotation, which may cause unexpected behavior on the next '{own} apply'.",
            workload.kind().info().plural,
            workload.meta().name,
            own = own_name()
        ));
    }
}

/// Returns the revision with this number. 0 means the previous revision.
fn find_revision(workload: &Workload, to_revision: i64) -> Result<&Revision, Failure> {
    let revisions = &workload.revisions;
    let found = match to_revision {
        0 => revisions.iter().rev().nth(1),
        _ => revisions.iter().find(|revision| revision.number == to_revision),
    };
    found.ok_or_else(|| {
        Failure::error(match &workload.object {
            _ if to_revision != 0 => format!("unable to find specified revision {to_revision} in history"),
            Object::Deployment(deployment) => {
                format!("no rollout history found for deployment {:?}", deployment.metadata.name)
            }
            _ => "no last revision to roll back to".to_owned(),
        })
    })
}
