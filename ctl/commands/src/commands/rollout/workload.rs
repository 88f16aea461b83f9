//! Rollout progress and restarts for StatefulSets and DaemonSets.

use serde_json::{Value, json};
use squall_api::kinds::SchemaDefinedObject;
use squall_api::{Kind, Object};
use squall_client::{Event, ResourceRef, Selection, Watch};

use super::progress::{OutputFormat, Progress};
use crate::context::Context;
use crate::failure::Failure;
use crate::output::{is_broken, line};
use crate::selection;

/// Prints the progress of a rollout until it ends, or only once if `watch` is false.
pub async fn follow(
    context: &Context,
    resource: &ResourceRef,
    watch: bool,
    format: OutputFormat,
) -> Result<(), Failure> {
    if !watch {
        let object = selection::get(&context.client, resource.kind, &resource.namespace, &resource.name).await?;
        return report(&object, format).map(drop);
    }
    let fields = format!("metadata.name={}", resource.name);
    let selection =
        Selection { kind: resource.kind, namespace: resource.namespace.clone(), labels: String::new(), fields };
    let mut watch = Watch::new(context.client.clone(), selection);
    let mut exists = false;
    loop {
        match watch.next().await? {
            Event::Applied(object, _) => {
                exists = true;
                if report(&object, format)? || is_broken() {
                    return Ok(());
                }
            }
            Event::Complete(_) if exists => {}
            Event::Deleted(..) | Event::Complete(_) => return Err(Failure::error("object has been deleted")),
            Event::Begin => exists = false,
            Event::Progress(_) => {}
        }
    }
}

/// Prints the progress of a rollout. Returns whether the rollout is complete.
fn report(object: &Object, format: OutputFormat) -> Result<bool, Failure> {
    let Object::Kept(object) = object else { return Err(Failure::error("the server returned an unexpected kind")) };
    let progress = progress(object)?;
    match format {
        OutputFormat::Text => line(progress.state_and_message().1),
        OutputFormat::Json => line(&event(object, &progress)),
    }
    Ok(matches!(progress, Progress::Done(_)))
}

/// For each count in the JSON output: its name, the StatefulSet status field, and the DaemonSet status field.
const COUNTS: [(&str, &str, &str); 4] = [
    ("replicas", "replicas", "currentNumberScheduled"),
    ("updated", "updatedReplicas", "updatedNumberScheduled"),
    ("ready", "readyReplicas", "numberReady"),
    ("available", "availableReplicas", "numberAvailable"),
];

fn event(object: &SchemaDefinedObject, progress: &Progress) -> String {
    let number = |path: &str| object.at(path).and_then(Value::as_i64);
    let kind = Kind::Kept(object.kind()).info();
    let (state, message) = progress.state_and_message();
    let desired = number("spec.replicas").or_else(|| number("status.desiredNumberScheduled"));
    let mut event = json!({
        "time": squall_platform::time::now().to_string(),
        (kind.singular): object.metadata.name,
        "namespace": object.metadata.namespace,
        "resourceVersion": object.metadata.resource_version,
        "state": state,
        "message": message,
        "desired": desired.unwrap_or(0),
    });
    for (name, replicas, scheduled) in COUNTS {
        let count = number(&format!("status.{replicas}")).or_else(|| number(&format!("status.{scheduled}")));
        event[name] = count.unwrap_or(0).into();
    }
    event.to_string()
}

/// Computes the progress like Kubernetes' `StatefulSetStatusViewer` and `DaemonSetStatusViewer`.
fn progress(object: &SchemaDefinedObject) -> Result<Progress, Failure> {
    let number = |path: &str| object.at(path).and_then(Value::as_i64).unwrap_or(0);
    let text = |path: &str| object.at(path).and_then(Value::as_str).unwrap_or_default();
    if text("spec.updateStrategy.type") != "RollingUpdate" {
        return Err(Failure::error("rollout status is only available for RollingUpdate strategy type"));
    }
    let is_daemon = object.kind().name() == "DaemonSet";
    let observed = number("status.observedGeneration");
    if observed == 0 || object.metadata.generation > observed {
        let kind_name = if is_daemon { "daemon set" } else { "statefulset" };
        return Ok(Progress::Ongoing(format!("Waiting for {kind_name} spec update to be observed...")));
    }
    let name = &object.metadata.name;
    if is_daemon {
        let desired = number("status.desiredNumberScheduled");
        let updated = number("status.updatedNumberScheduled");
        let available = number("status.numberAvailable");
        let waiting = |detail: String| {
            Progress::Ongoing(format!("Waiting for daemon set {name:?} rollout to finish: {detail}..."))
        };
        return Ok(if updated < desired {
            waiting(format!("{updated} out of {desired} new pods have been updated"))
        } else if available < desired {
            waiting(format!("{available} of {desired} updated pods are available"))
        } else {
            Progress::Done(format!("daemon set {name:?} successfully rolled out"))
        });
    }
    let desired = object.at("spec.replicas").and_then(Value::as_i64).unwrap_or(1);
    let ready = number("status.readyReplicas");
    let updated = number("status.updatedReplicas");
    let revision = text("status.updateRevision");
    if ready < desired {
        return Ok(Progress::Ongoing(format!("Waiting for {} pods to be ready...", desired.saturating_sub(ready))));
    }
    if object.at("spec.updateStrategy.rollingUpdate").is_some_and(Value::is_object) {
        let due = desired.saturating_sub(number("spec.updateStrategy.rollingUpdate.partition"));
        return Ok(if updated < due {
            let text = format!("{updated} out of {due} new pods have been updated...");
            Progress::Ongoing(format!("Waiting for partitioned roll out to finish: {text}"))
        } else {
            Progress::Done(format!("partitioned roll out complete: {updated} new pods have been updated..."))
        });
    }
    Ok(if revision == text("status.currentRevision") {
        let current = number("status.currentReplicas");
        Progress::Done(format!("statefulset rolling update complete {current} pods at revision {revision}..."))
    } else {
        Progress::Ongoing(format!(
            "waiting for statefulset rolling update to complete {updated} pods at revision {revision}..."
        ))
    })
}

/// Sets the restart annotation in the pod template. Returns `true` if it already had this value.
pub fn restart(object: &mut SchemaDefinedObject, annotation: &str, now: &str) -> bool {
    let mut template = object.at("spec.template").cloned().unwrap_or_else(|| json!({}));
    let annotations = &mut template["metadata"]["annotations"];
    if annotations[annotation] == now {
        return true;
    }
    annotations[annotation] = now.into();
    object.set_in_spec("template", template);
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(plural: &str, status: Value, partition: Option<i64>) -> String {
        let rolling = partition.map(|partition| json!({"partition": partition}));
        let strategy = json!({"type": "RollingUpdate", "rollingUpdate": rolling});
        let json = json!({"metadata": {"name": "db", "generation": 2}, "status": status,
            "spec": {"replicas": 3, "updateStrategy": strategy}});
        let object = Object::from_json(Kind::find("apps", plural).unwrap(), json).unwrap();
        let Object::Kept(object) = object else { panic!("{object:?}") };
        progress(&object).unwrap().state_and_message().1.to_owned()
    }

    #[test]
    fn progress_messages_match_kubectl() {
        let set = |ready: i64, updated: i64, current: &str| {
            json!({"observedGeneration": 2, "replicas": 3, "readyReplicas": ready, "updatedReplicas": updated,
                "currentReplicas": 3, "currentRevision": current, "updateRevision": "db-2"})
        };
        for (status, partition, expected) in [
            (
                json!({"observedGeneration": 1, "replicas": 3}),
                None,
                "Waiting for statefulset spec update to be observed...",
            ),
            (set(1, 1, "db-1"), None, "Waiting for 2 pods to be ready..."),
            (set(3, 2, "db-1"), None, "waiting for statefulset rolling update to complete 2 pods at revision db-2..."),
            (set(3, 3, "db-2"), None, "statefulset rolling update complete 3 pods at revision db-2..."),
            (
                set(3, 2, "db-1"),
                Some(0),
                "Waiting for partitioned roll out to finish: 2 out of 3 new pods have been updated...",
            ),
            (set(3, 3, "db-2"), Some(0), "partitioned roll out complete: 3 new pods have been updated..."),
            (
                set(3, 0, "db-1"),
                Some(2),
                "Waiting for partitioned roll out to finish: 0 out of 1 new pods have been updated...",
            ),
            (set(3, 1, "db-1"), Some(2), "partitioned roll out complete: 1 new pods have been updated..."),
        ] {
            assert_eq!(message("statefulsets", status, partition), expected);
        }
        let daemons = |updated: i64, available: i64| {
            json!({"observedGeneration": 2, "desiredNumberScheduled": 3, "currentNumberScheduled": 3, "numberMisscheduled": 0,
                "numberReady": 3, "updatedNumberScheduled": updated, "numberAvailable": available})
        };
        for (updated, available, expected) in [
            (1, 3, "1 out of 3 new pods have been updated..."),
            (3, 2, "2 of 3 updated pods are available..."),
            (3, 3, "daemon set \"db\" successfully rolled out"),
        ] {
            assert!(message("daemonsets", daemons(updated, available), None).ends_with(expected));
        }
    }
}
