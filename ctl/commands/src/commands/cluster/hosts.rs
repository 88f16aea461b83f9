//! `squall cluster plan`, `join` and `leave`: clusters on several hosts.

use squall_api::manifest;
use squall_client::files;
use squall_cluster::hosts::{self, HostsFile, Joined, MemberRestart};
use squall_cluster::{own_name, write_private};

use crate::cli::{JoinArgs, LeaveArgs, PlanArgs};
use crate::failure::Failure;
use crate::interruption::Interruption;
use crate::output::{indented, line, line_error};

/// Writes the plan and prints the next steps.
pub fn plan(args: &PlanArgs) -> Result<(), Failure> {
    let path = args.hosts.display().to_string();
    let text = files::text(&args.hosts).map_err(|error| Failure::error(format!("reading {path}: {error}")))?;
    let file: HostsFile = manifest::typed(&text).map_err(|error| Failure::error(error.in_file(&path)))?;
    let plan = hosts::plan(&args.plan, &file, own_name())?;
    if let Some(path) = &args.values {
        let values = serde_json::to_vec_pretty(&hosts::values(&args.plan)?).map_err(Failure::error)?;
        write_private(path, &values)?;
        line_error(&format!("wrote {}, which contains the cluster's secrets", path.display()));
        line(&format!("Next: helm install squall packaging/chart --values {}", path.display()));
        return Ok(());
    }
    if args.output.is_some() {
        line(&indented(&serde_json::to_value(&plan).map_err(Failure::error)?)?);
        return Ok(());
    }
    line(&format!(
        "{} hosts, {} apiservers, {} nodes: planned in {}",
        plan.hosts,
        plan.apiservers,
        plan.nodes,
        args.plan.display()
    ));
    line("Copy each directory to its host, then run this as root in the directory that contains the copy:");
    let width = plan.steps.iter().map(|step| step.host.len()).max().unwrap_or(0).max("here".len());
    for step in &plan.steps {
        let host = if step.host.is_empty() { "here" } else { &step.host };
        line(&format!("  {host:width$}  {}", step.command));
    }
    line(&format!("Then, from here: export KUBECONFIG={}/kubeconfig", args.plan.display()));
    Ok(())
}

/// Runs this host's members until interrupted by a signal.
pub async fn join(args: &JoinArgs) -> Result<(), Failure> {
    let mut interruption = Interruption::listen()?;
    let mut joined = Joined::start(&args.dir, args.copy_to.as_deref())?;
    let mut joining = Box::pin(joined.arrival().complete());
    let mut has_joined = false;
    while !interruption.is_triggered() {
        tokio::select! {
            result = &mut joining, if !has_joined => {
                result?;
                has_joined = true;
                let members: Vec<String> = joined.members().iter().map(ToString::to_string).collect();
                line(&format!("{} is ready: {}", joined.host(), members.join(", ")));
            }
            event = joined.supervise() => {
                let MemberRestart { member, end, log } = event?;
                line_error(&format!("{member} exited ({end}) and was restarted; its log is {}", log.display()));
            }
            _ = interruption.wait() => {}
        }
    }
    Ok(joined.stop()?)
}

/// Removes a host from the cluster.
pub async fn leave(args: &LeaveArgs) -> Result<(), Failure> {
    hosts::leave(args.plan(), &args.host).await?;
    line(&format!("{} has left the cluster", args.host));
    Ok(())
}
