//! `squall drain`: cordons nodes and evicts their pods, respecting PodDisruptionBudgets.

use std::collections::BTreeMap;
use std::time::Duration;

use squall_api::core::v1::Pod;
use squall_api::{Kind, duration, meta};
use squall_client::{Api, DeleteRequest, Error, Reason, ResourceRef, WriteOptions};
use squall_platform::time::Instant;

use super::filters::{self, DrainRules, Orphan, Selected, join_errors};
use super::{cordon, nodes};
use crate::cli::{DrainArgs, DryRun};
use crate::commands::delete::wait_gone;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::{line, line_error};

/// kubectl's delay before retrying an eviction that a PodDisruptionBudget blocks.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// Drains each node, and continues after a node that cannot be drained.
pub async fn drain(context: &Context, args: DrainArgs) -> Result<(), Failure> {
    let nodes = nodes(context, &args.nodes, "drain").await?;
    for node in &nodes {
        cordon::set_scheduling(context, node, cordon::Scheduling::Stopped, args.nodes.dry_run).await?;
    }
    let mut pending = Vec::new();
    let mut errors = Vec::new();
    for node in &nodes {
        match drain_node(context, node, &args).await {
            Ok(()) => line(&format!("node/{} drained{}", node.name, suffix(args.nodes.dry_run))),
            Err(node_errors) => {
                let name = &node.name;
                let error = join_errors(&node_errors);
                line_error(&format!(
                    "error: unable to drain node {name:?} due to error: {error}, continuing command..."
                ));
                pending.push(name);
                errors.push(node_errors);
            }
        }
    }
    if errors.is_empty() {
        return Ok(());
    }
    line_error("There are pending nodes to be drained:");
    pending.iter().for_each(|name| line_error(&format!(" {name}")));
    // As in kubectl, if only one node failed, print its errors one per line without a prefix.
    let lines = match errors.as_slice() {
        [one] => one.clone(),
        many => many.iter().map(|node_errors| join_errors(node_errors)).collect(),
    };
    Err(Failure::plain(lines.join("\n")))
}

const fn suffix(dry_run: DryRun) -> &'static str {
    match dry_run {
        DryRun::None => "",
        DryRun::Client => " (dry run)",
        DryRun::Server => " (server dry run)",
    }
}

/// Returns the error message without the prefix that kubectl adds to a command's final error.
fn error_message(error: Error) -> String {
    if let Error::Api(api) = &error {
        return api.status.message.clone();
    }
    Failure::from(error).text()
}

async fn drain_node(context: &Context, node: &ResourceRef, args: &DrainArgs) -> Result<(), Vec<String>> {
    let selected = select_pods(context, node, args).await?;
    if let Some(warning) = selected.warning {
        line_error(&format!("Warning: {warning}"));
    }
    if args.nodes.dry_run == DryRun::Client {
        selected.pods.iter().for_each(|pod| print_evicting(pod, args));
        return Ok(());
    }
    // Evict concurrently, so that the grace periods do not add up.
    let results = futures_util::future::join_all(selected.pods.iter().map(|pod| remove_pod(context, pod, args))).await;
    let errors: Vec<String> = results.into_iter().filter_map(Result::err).collect();
    if errors.is_empty() {
        return Ok(());
    }
    let error = join_errors(&errors);
    let remaining = select_pods(context, node, args).await?.pods;
    if !remaining.is_empty() {
        line_error(&format!("There are pending pods in node {:?} when an error occurred: {error}", node.name));
        remaining.iter().for_each(|pod| line_error(&format!("pod/{}", pod.metadata.name)));
    }
    Err(errors)
}

/// Selects the pods to remove from a node.
async fn select_pods(context: &Context, node: &ResourceRef, args: &DrainArgs) -> Result<Selected, Vec<String>> {
    let api: Api<Pod> = Api::new(context.client.clone(), "");
    let labels = args.pod_selector.as_deref().unwrap_or_default();
    let pods =
        api.list(labels, &format!("spec.nodeName={}", node.name)).await.map_err(|error| vec![error_message(error)])?;
    let rules = DrainRules {
        force: args.force,
        ignore_daemon_sets: args.ignore_daemonsets,
        delete_empty_dirs: args.delete_emptydir_data,
        skip_deleted_seconds: args.skip_wait_for_delete_timeout,
        now: squall_platform::time::now(),
        orphans: orphans(context, &pods).await,
    };
    filters::select_pods(pods, &rules)
}

/// Returns the pods whose DaemonSet cannot be read, keyed by pod UID.
async fn orphans(context: &Context, pods: &[Pod]) -> BTreeMap<String, Orphan> {
    let mut orphans = BTreeMap::new();
    let Some(kind) = Kind::of_manifest("apps/v1", "DaemonSet") else { return orphans };
    for pod in pods.iter().filter(|pod| filters::has_daemon_set(pod)) {
        let Some(owner) = meta::controller_of(&pod.metadata) else { continue };
        let set = ResourceRef::object(kind, &pod.metadata.namespace, &owner.name);
        if let Err(error) = context.client.get(&set, "").await {
            let orphan = Orphan { is_gone: error.is_not_found(), text: error_message(error) };
            orphans.insert(pod.metadata.uid.clone(), orphan);
        }
    }
    orphans
}

fn print_evicting(pod: &Pod, args: &DrainArgs) {
    let namespace = &pod.metadata.namespace;
    let name = &pod.metadata.name;
    line(&format!("evicting pod {namespace}/{name}{}", suffix(args.nodes.dry_run)));
}

/// Evicts or deletes a pod, and waits until it is gone.
async fn remove_pod(context: &Context, pod: &Pod, args: &DrainArgs) -> Result<(), String> {
    let namespace = &pod.metadata.namespace;
    let name = &pod.metadata.name;
    let resource = ResourceRef::object(Kind::Pod, namespace, name);
    let limit = if args.timeout.is_zero() { Duration::MAX } else { args.timeout };
    let start = Instant::now();
    let result = tokio::time::timeout(limit, request_removal(context, &resource, pod, args)).await;
    let timed_out = format!("global timeout reached: {}", duration::format(args.timeout));
    result
        .unwrap_or_else(|_| Err(timed_out.clone()))
        .map_err(|error| format!("error when evicting pods/{name:?} -n {namespace:?}: {error}"))?;
    if args.nodes.dry_run == DryRun::Server {
        return Ok(());
    }
    let remaining = limit.saturating_sub(start.elapsed());
    let deleted = tokio::time::timeout(remaining, wait_for_pod(context, &resource, pod, args)).await;
    deleted.unwrap_or(Err(timed_out)).map_err(|error| {
        format!("error when waiting for pod {name:?} in namespace {namespace:?} to terminate: {error}")
    })
}

/// Evicts or deletes a pod, retrying while a PodDisruptionBudget blocks the eviction.
async fn request_removal(context: &Context, resource: &ResourceRef, pod: &Pod, args: &DrainArgs) -> Result<(), String> {
    let grace = (args.grace_period >= 0).then_some(args.grace_period);
    let options = WriteOptions { dry_run: args.nodes.dry_run == DryRun::Server, ..WriteOptions::default() };
    loop {
        let done = if args.disable_eviction {
            let request =
                DeleteRequest { grace_period_seconds: grace, options: Some(options.clone()), ..Default::default() };
            context.client.delete(resource, request).await
        } else {
            print_evicting(pod, args);
            context.client.evict(resource, grace, options.clone()).await
        };
        match done {
            Ok(_) => return Ok(()),
            Err(error) if error.is_not_found() => return Ok(()),
            Err(Error::Api(error)) if error.is(Reason::TooManyRequests) => {
                let name = &resource.name;
                let namespace = &resource.namespace;
                let reason = &error.status.message;
                line_error(&format!(
                    "error when evicting pods/{name:?} -n {namespace:?} (will retry after 5s): {reason}"
                ));
                tokio::time::sleep(RETRY_INTERVAL).await;
            }
            Err(error) => return Err(error_message(error)),
        }
    }
}

/// Waits until a pod is gone, or until its deletion is overdue by `--skip-wait-for-delete-timeout`.
async fn wait_for_pod(context: &Context, resource: &ResourceRef, pod: &Pod, args: &DrainArgs) -> Result<(), String> {
    let skip = args.skip_wait_for_delete_timeout;
    let deleted = wait_gone(&context.client, resource, &pod.metadata.uid);
    let skip_timer = async {
        let current_pod: Option<Pod> =
            Api::new(context.client.clone(), &resource.namespace).get(&resource.name).await.ok();
        match current_pod.and_then(|pod| pod.metadata.deletion_timestamp).filter(|_| skip > 0) {
            Some(deleted) => {
                let overdue = squall_platform::time::now().duration_since(deleted.timestamp()).as_secs();
                let remaining = skip.saturating_sub(overdue).saturating_add(1);
                tokio::time::sleep(Duration::from_secs(u64::try_from(remaining).unwrap_or(0))).await;
            }
            None => std::future::pending().await,
        }
    };
    tokio::select! {
        deleted = deleted => deleted.map_err(|failure| failure.text())?,
        () = skip_timer => {
            line(&format!("pod {:?} has DeletionTimestamp older than {skip} seconds, skipping", resource.name));
            return Ok(());
        }
    }
    line(&format!("pod/{} {}", resource.name, if args.disable_eviction { "deleted" } else { "evicted" }));
    Ok(())
}
