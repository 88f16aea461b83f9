//! `squall rollout`.

mod change;
mod history;
mod live;
mod progress;
mod revisions;
mod status;
mod undo;
mod workload;

use squall_api::{Kind, Object};

use crate::cli::{RolloutCommand, RolloutTargets};
use crate::context::Context;
use crate::failure::Failure;
use crate::output::line_error;
use crate::selection::{self, Query};

/// Runs a command.
pub async fn run(context: &Context, command: RolloutCommand) -> Result<(), Failure> {
    match command {
        RolloutCommand::Status(args) => status::run(context, args).await,
        RolloutCommand::History(args) => history::run(context, args).await,
        RolloutCommand::Undo(args) => undo::run(context, args).await,
        RolloutCommand::Pause(args) => change::run(context, change::RolloutChange::Pause, args).await,
        RolloutCommand::Resume(args) => change::run(context, change::RolloutChange::Resume, args).await,
        RolloutCommand::Restart(args) => change::run(context, change::RolloutChange::Restart, args).await,
    }
}

/// Returns the selected objects, and the failures for those that are missing or of a kind that is not supported.
async fn select_targets(
    context: &Context,
    targets: &RolloutTargets,
    is_supported: impl Fn(Kind) -> bool,
    unsupported: impl Fn(&Object) -> Failure,
) -> Result<(Vec<Object>, Vec<Failure>), Failure> {
    let mut failures = Vec::new();
    let query = Query {
        resource: &targets.resource,
        files: Some(&targets.files),
        selector: targets.selector.as_deref(),
        // As in kubectl, `rollout history deployment` selects all Deployments.
        all: true,
        ..Query::default()
    };
    let mut objects = selection::live(context, query, &mut failures).await?;
    failures.extend(objects.extract_if(.., |object| !is_supported(object.kind())).map(|object| unsupported(&object)));
    if objects.is_empty() && failures.is_empty() {
        line_error(&format!("No resources found in {} namespace.", context.namespace));
    }
    Ok((objects, failures))
}
