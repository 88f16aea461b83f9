//! `squall cordon` and `squall uncordon`.

use squall_api::Object;
use squall_client::ResourceRef;

use super::nodes;
use crate::cli::{CordonArgs, DryRun};
use crate::context::Context;
use crate::failure::Failure;
use crate::modify::modify;
use crate::output::Changes;
use crate::selection;

/// Whether new pods can be scheduled on a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scheduling {
    /// The node is cordoned.
    Stopped,
    /// The node is not cordoned.
    Allowed,
}

/// Cordons nodes, or uncordons them.
pub async fn cordon(context: &Context, args: CordonArgs, scheduling: Scheduling) -> Result<(), Failure> {
    let mut failures = Vec::new();
    let command = match scheduling {
        Scheduling::Stopped => "cordon",
        Scheduling::Allowed => "uncordon",
    };
    for node in nodes(context, &args, command).await? {
        if let Err(failure) = set_scheduling(context, &node, scheduling, args.dry_run).await {
            failures.push(failure);
        }
    }
    Failure::all(failures)
}

/// Sets whether new pods can be scheduled on a node.
pub async fn set_scheduling(
    context: &Context,
    node: &ResourceRef,
    scheduling: Scheduling,
    dry_run: DryRun,
) -> Result<(), Failure> {
    let changes = Changes::new(None, dry_run)?;
    let live = selection::get(&context.client, node.kind, "", &node.name).await?;
    let changed = modify(context, live, dry_run, None, |object| {
        if let Object::Node(node) = object {
            node.spec.unschedulable = scheduling == Scheduling::Stopped;
        }
        Ok(())
    })
    .await?;
    let outcome = match scheduling {
        Scheduling::Stopped => "cordoned",
        Scheduling::Allowed => "uncordoned",
    };
    let already = if changed.is_none() { "already " } else { "" };
    changes.print_line(&format!("node/{} {already}{outcome}", node.name));
    Ok(())
}
