//! `squall rollout`.

mod change;
mod history;
mod live;
mod progress;
mod revisions;
mod status;
mod undo;
mod workload;

use squall_api::Kind;
use squall_api::apps::v1::Deployment;
use squall_client::{Api, ResourceRef};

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

/// Returns the selected objects. Fails with the `unsupported` error for each object whose kind is not supported.
async fn select_targets(
    context: &Context,
    targets: &RolloutTargets,
    is_supported: impl Fn(Kind) -> bool,
    unsupported: impl Fn(&ResourceRef) -> Failure,
) -> Result<Vec<ResourceRef>, Failure> {
    let mut failures = Vec::new();
    let query = Query {
        resource: &targets.resource,
        files: Some(&targets.files),
        selector: targets.selector.as_deref(),
        // As in kubectl, `rollout history deployment` selects all Deployments.
        all: true,
        ..Query::default()
    };
    let selected = selection::select(context, query, &mut failures).await?;
    let resources: Vec<ResourceRef> = selected.into_iter().map(|selected| selected.resource).collect();
    failures.extend(resources.iter().filter(|resource| !is_supported(resource.kind)).map(unsupported));
    Failure::all(failures)?;
    if resources.is_empty() {
        line_error(&format!("No resources found in {} namespace.", context.namespace));
    }
    Ok(resources)
}

async fn deployment(context: &Context, resource: &ResourceRef) -> Result<Deployment, Failure> {
    let api: Api<Deployment> = Api::new(context.client.clone(), &resource.namespace);
    Ok(api.get(&resource.name).await?)
}
