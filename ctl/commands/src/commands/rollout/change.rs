//! `squall rollout pause`, `resume` and `restart`.

use jiff::tz::TimeZone;
use squall_api::{Kind, Object};

use super::{select_targets, workload};
use crate::cli::RolloutChangeArgs;
use crate::commands::change_cause::{Cause, record_cause, record_change, warn_record_deprecated};
use crate::context::Context;
use crate::failure::Failure;
use crate::modify::{has_revisions, modify};
use crate::output::Changes;

/// The template annotation that holds the time of the last restart. Changing it triggers a rollout.
const RESTARTED_AT: &str = "kubectl.kubernetes.io/restartedAt";

/// A change to a rollout.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RolloutChange {
    Pause,
    Resume,
    Restart,
}

impl RolloutChange {
    const fn past_tense(self) -> &'static str {
        match self {
            Self::Pause => "paused",
            Self::Resume => "resumed",
            Self::Restart => "restarted",
        }
    }

    const fn progressive(self) -> &'static str {
        match self {
            Self::Pause => "pausing",
            Self::Resume => "resuming",
            Self::Restart => "restarting",
        }
    }
}

/// Applies the change to each selected workload.
pub async fn run(context: &Context, change: RolloutChange, args: RolloutChangeArgs) -> Result<(), Failure> {
    warn_record_deprecated(Cause::of(args.change.record));
    let changes = Changes::of(&args.change)?;
    let unsupported = |object: &Object| {
        let (kind, name) = (object.kind().info().plural_group(), &object.meta().name);
        Failure::error(format!("{kind} {name:?} {} is not supported", change.progressive()))
    };
    let is_supported = |kind| kind == Kind::Deployment || (change == RolloutChange::Restart && has_revisions(kind));
    let (objects, mut failures) = select_targets(context, &args.targets, is_supported, unsupported).await?;
    for live in objects {
        let unchanged = Failure::error(format!("failed to create patch for {}: no changes", live.meta().name));
        let stored = modify(context, live, changes.dry_run, args.change.field_manager.as_deref(), |object| {
            apply(object, change, Cause::of(args.change.record))
        });
        failures.extend(stored.await.and_then(|it| changes.report(&it.ok_or(unchanged)?, change.past_tense())).err());
    }
    Failure::all(failures)
}

fn apply(object: &mut Object, change: RolloutChange, cause: Cause) -> Result<(), Failure> {
    let deployment = match object {
        Object::Deployment(deployment) => deployment,
        Object::Kept(workload_object) => {
            if workload::restart(workload_object, RESTARTED_AT, &now()) {
                return Err(too_soon(&workload_object.metadata.name));
            }
            record_change(object, cause);
            return Ok(());
        }
        _ => return Ok(()),
    };
    let name = format!("deployments.apps {:?}", deployment.metadata.name);
    let paused = deployment.spec.paused;
    match (change, paused) {
        (RolloutChange::Pause, true) => return Err(Failure::error(format!("{name} is already paused"))),
        (RolloutChange::Resume, false) => return Err(Failure::error(format!("{name} is not paused"))),
        (RolloutChange::Restart, true) => {
            return Err(Failure::error(format!("{name} can't restart paused deployment (run rollout resume first)")));
        }
        (RolloutChange::Pause, false) | (RolloutChange::Resume, true) => {
            deployment.spec.paused = !paused;
            record_cause(object, cause);
        }
        (RolloutChange::Restart, false) => {
            let now = now();
            let annotations = &mut deployment.spec.template.metadata.annotations;
            if annotations.insert(RESTARTED_AT.to_owned(), now.clone()) == Some(now) {
                return Err(too_soon(&deployment.metadata.name));
            }
            record_change(object, cause);
        }
    }
    Ok(())
}

fn now() -> String {
    // The time zone of the machine must not influence a simulation.
    let zone = if squall_platform::is_simulated() { TimeZone::UTC } else { TimeZone::system() };
    let now = squall_platform::time::now().to_zoned_datetime(zone).strftime("%Y-%m-%dT%H:%M:%S%:z").to_string();
    now.replace("+00:00", "Z")
}

fn too_soon(name: &str) -> Failure {
    Failure::error(format!(
        "failed to create patch for {name}: if restart has already been triggered within the past second, please wait \
         before attempting to trigger another"
    ))
}
