//! `squall rollout status`: prints a line for each change, as kubectl does. On a terminal, it draws a bar for each
//! ReplicaSet instead.

use std::io::IsTerminal;
use std::time::Duration;

use serde_json::json;
use squall_api::apps::v1::{Deployment, ReplicaSet};
use squall_api::revision::REVISION;
use squall_api::{Kind, Object};
use squall_client::{Event, ResourceRef, Selection, Watch};
use squall_cluster::own_name;
use squall_platform::is_simulated;

use super::live::View;
use super::progress::{OutputFormat, Progress};
use super::{select_targets, undo, workload};
use crate::cli::{DryRun, RolloutStatusArgs};
use crate::context::Context;
use crate::failure::Failure;
use crate::modify::has_revisions;
use crate::output::{interrupted, is_broken, line, line_error};
use crate::selection;

const EXIT_INTERRUPTED: u8 = 130;

/// Waits for rollouts to finish.
pub async fn run(context: &Context, args: RolloutStatusArgs) -> Result<(), Failure> {
    let format = OutputFormat::parse(args.output.as_deref())?;
    if args.revision < 0 {
        return Err(Failure::error(format!("revision must be a positive integer: {}", args.revision)));
    }
    let unsupported = |object: &Object| {
        Failure::error(format!("no status viewer has been implemented for {}", object.kind().info().kind))
    };
    let (objects, mut failures) = select_targets(context, &args.targets, has_revisions, unsupported).await?;
    for object in objects {
        let resource = selection::reference(&object);
        let limit = args.timeout.filter(|limit| !limit.is_zero()).unwrap_or(Duration::MAX);
        let follow = async {
            match &object {
                Object::Deployment(first) => follow(context, &resource, first, &args, format).await,
                // As in Kubernetes, StatefulSets and DaemonSets have no progress deadline, so only `--timeout` ends the
                // wait early.
                _ => workload::follow(context, &resource, args.watch, format).await.map(|()| None),
            }
        };
        // Undo a rollout only if it failed or timed out. If the watch itself fails or is interrupted, leave the rollout
        // alone.
        let failure = match tokio::time::timeout(limit, follow).await {
            Ok(Ok(None)) => continue,
            Ok(Ok(Some(failure))) => failure,
            Ok(Err(failure)) if failure.code() == EXIT_INTERRUPTED => return Err(failure),
            Ok(Err(failure)) => {
                failures.push(failure);
                continue;
            }
            Err(_) => Failure::error("timed out waiting for the condition"),
        };
        if args.undo_on_failure {
            line_error(&failure.text());
            let undo = async {
                let live = selection::get(&context.client, resource.kind, &resource.namespace, &resource.name).await?;
                undo::undo(context, live, 0, DryRun::None).await
            };
            failures.extend(undo.await.err());
            return Failure::all(failures).and(Err(Failure::silent()));
        }
        failures.push(failure.with_hint(hint(&resource)));
    }
    Failure::all(failures)
}

/// Returns a hint to run `why` after a failed rollout.
fn hint(resource: &ResourceRef) -> String {
    let name = own_name();
    let kind = resource.kind.info().singular;
    let namespace = if resource.namespace == "default" { String::new() } else { format!(" -n {}", resource.namespace) };
    format!("\"{name} why {kind} {}{namespace}\" shows what it is waiting for", resource.name)
}

/// Follows a rollout until it ends. Returns the failure if the rollout failed.
async fn follow(
    context: &Context,
    resource: &ResourceRef,
    first: &Deployment,
    args: &RolloutStatusArgs,
    format: OutputFormat,
) -> Result<Option<Failure>, Failure> {
    if !args.watch {
        return Ok(match report(first, args.revision, format)? {
            RolloutState::Failed(failure) => Some(failure),
            RolloutState::Running | RolloutState::Done => None,
        });
    }
    let selection =
        |kind, fields: String| Selection { kind, namespace: resource.namespace.clone(), labels: String::new(), fields };
    let fields = format!("metadata.name={}", resource.name);
    let mut watch = Watch::new(context.client.clone(), selection(Kind::Deployment, fields));
    // Draw the live view only for text output on a terminal.
    let live = !is_simulated() && std::io::stdout().is_terminal() && format == OutputFormat::Text;
    let mut sets = live.then(|| Watch::new(context.client.clone(), selection(Kind::ReplicaSet, String::new())));
    let mut view = View::new(first);
    let mut exists = false;
    loop {
        let event = tokio::select! {
            event = watch.next() => event?,
            Ok(event) = next(&mut sets) => {
                if let Event::Applied(object, _) = event && let Ok(set) = ReplicaSet::try_from(*object) {
                    view.update_replica_set(set);
                    view.show();
                }
                continue;
            }
            () = interrupted() => return Err(Failure::silent().with_code(EXIT_INTERRUPTED)),
        };
        match event {
            Event::Applied(object, _) => {
                let deployment = Deployment::try_from(*object)
                    .map_err(|_| Failure::error("the watch returned an unexpected kind"))?;
                view.set_deployment(&deployment);
                exists = true;
                let state = match live {
                    true => draw(&deployment, args.revision, &mut view)?,
                    false => report(&deployment, args.revision, format)?,
                };
                match state {
                    RolloutState::Done => return Ok(None),
                    RolloutState::Failed(failure) => return Ok(Some(failure)),
                    RolloutState::Running if is_broken() => return Ok(None),
                    RolloutState::Running => {}
                }
            }
            // After reconnecting, the watch lists again. If that list ends without the Deployment, the Deployment was
            // deleted in the meantime.
            Event::Complete(_) if exists => {}
            Event::Deleted(..) | Event::Complete(_) => return Err(Failure::error("object has been deleted")),
            Event::Begin => exists = false,
            Event::Progress(_) => {}
        }
    }
}

async fn next(watch: &mut Option<Watch>) -> Result<Event, squall_client::Error> {
    match watch {
        Some(watch) => watch.next().await,
        None => std::future::pending().await,
    }
}

/// The state of a rollout after an update.
enum RolloutState {
    Running,
    Done,
    Failed(Failure),
}

/// Draws an update in the live view.
fn draw(deployment: &Deployment, requested: i64, view: &mut View) -> Result<RolloutState, Failure> {
    check_revision(deployment, requested)?;
    let progress = progress(deployment);
    let (Progress::Ongoing(text) | Progress::Done(text) | Progress::Failed(text)) = &progress;
    // The result is printed below the view.
    view.set_status_line(if matches!(progress, Progress::Ongoing(_)) { text } else { "" });
    view.show();
    match progress {
        Progress::Ongoing(_) => Ok(RolloutState::Running),
        Progress::Done(text) => {
            view.finish();
            line(&text);
            Ok(RolloutState::Done)
        }
        Progress::Failed(text) => {
            view.finish();
            Ok(RolloutState::Failed(Failure::error(text)))
        }
    }
}

/// Prints an update as a line.
fn report(deployment: &Deployment, requested: i64, format: OutputFormat) -> Result<RolloutState, Failure> {
    check_revision(deployment, requested)?;
    let progress = progress(deployment);
    match (format, &progress) {
        (OutputFormat::Json, _) => line(&event(deployment, &progress)),
        (OutputFormat::Text, Progress::Ongoing(text) | Progress::Done(text)) => line(text),
        // The caller prints the failure as the last line.
        (OutputFormat::Text, Progress::Failed(_)) => {}
    }
    Ok(match progress {
        Progress::Ongoing(_) => RolloutState::Running,
        Progress::Done(_) => RolloutState::Done,
        Progress::Failed(text) => RolloutState::Failed(Failure::error(text)),
    })
}

fn event(deployment: &Deployment, progress: &Progress) -> String {
    let status = &deployment.status;
    let (state, message) = progress.state_and_message();
    json!({
        "time": squall_platform::time::now().to_string(),
        "deployment": deployment.metadata.name,
        "namespace": deployment.metadata.namespace,
        "resourceVersion": deployment.metadata.resource_version,
        "revision": revision_of(deployment),
        "state": state,
        "message": message,
        "desired": deployment.spec.replicas.unwrap_or(1),
        "replicas": status.replicas,
        "updated": status.updated_replicas,
        "ready": status.ready_replicas,
        "available": status.available_replicas,
    })
    .to_string()
}

fn revision_of(deployment: &Deployment) -> i64 {
    deployment.metadata.annotations.get(REVISION).and_then(|text| text.parse().ok()).unwrap_or(0)
}

/// Fails if the running revision is not the requested one.
fn check_revision(deployment: &Deployment, requested: i64) -> Result<(), Failure> {
    let running = revision_of(deployment);
    if requested > 0 && requested != running {
        let text = format!("desired revision ({requested}) is different from the running revision ({running})");
        return Err(Failure::error(text));
    }
    Ok(())
}

/// Computes the progress like Kubernetes' `DeploymentStatusViewer`.
fn progress(deployment: &Deployment) -> Progress {
    let name = &deployment.metadata.name;
    let status = &deployment.status;
    let desired = deployment.spec.replicas.unwrap_or(1);
    if deployment.metadata.generation > status.observed_generation {
        return Progress::Ongoing("Waiting for deployment spec update to be observed...".to_owned());
    }
    if status
        .conditions
        .iter()
        .any(|condition| condition.r#type == "Progressing" && condition.reason == "ProgressDeadlineExceeded")
    {
        return Progress::Failed(format!("deployment {name:?} exceeded its progress deadline"));
    }
    let waiting =
        |detail: String| Progress::Ongoing(format!("Waiting for deployment {name:?} rollout to finish: {detail}..."));
    if status.updated_replicas < desired {
        return waiting(format!("{} out of {desired} new replicas have been updated", status.updated_replicas));
    }
    if status.replicas > status.updated_replicas {
        return waiting(format!("{} old replicas are pending termination", status.replicas - status.updated_replicas));
    }
    if status.available_replicas < status.updated_replicas {
        return waiting(format!(
            "{} of {} updated replicas are available",
            status.available_replicas, status.updated_replicas
        ));
    }
    Progress::Done(format!("deployment {name:?} successfully rolled out"))
}

#[cfg(test)]
mod tests {
    use squall_api::apps::v1::DeploymentCondition;

    use super::*;

    fn deployment(updated: i32, replicas: i32, available: i32) -> Deployment {
        let mut deployment = Deployment::default();
        deployment.metadata.name = "kubia".to_owned();
        deployment.spec.replicas = Some(3);
        deployment.status.updated_replicas = updated;
        deployment.status.replicas = replicas;
        deployment.status.available_replicas = available;
        deployment
    }

    fn text(progress: Progress) -> String {
        let (Progress::Ongoing(text) | Progress::Done(text) | Progress::Failed(text)) = progress;
        text
    }

    #[test]
    fn progress_reports_first_unmet_condition() {
        let message_for = |updated, replicas, available| text(progress(&deployment(updated, replicas, available)));
        assert!(message_for(2, 4, 4).ends_with("2 out of 3 new replicas have been updated..."));
        assert!(message_for(3, 4, 4).ends_with("1 old replicas are pending termination..."));
        assert!(message_for(3, 3, 2).ends_with("2 of 3 updated replicas are available..."));
        assert_eq!(message_for(3, 3, 3), "deployment \"kubia\" successfully rolled out");
    }

    #[test]
    fn unobserved_failed_or_wrong_revision_takes_precedence() {
        let mut unobserved = deployment(3, 3, 3);
        unobserved.metadata.generation = 2;
        assert!(text(progress(&unobserved)).contains("to be observed"));
        assert!(check_revision(&unobserved, 7).unwrap_err().text().contains("desired revision (7)"));
        let mut failed = deployment(1, 4, 3);
        let reason = "ProgressDeadlineExceeded".to_owned();
        failed.status.conditions.push(DeploymentCondition {
            r#type: "Progressing".to_owned(),
            reason,
            ..Default::default()
        });
        assert!(matches!(progress(&failed), Progress::Failed(_)));
    }
}
