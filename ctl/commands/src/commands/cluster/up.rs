//! `squall cluster up`: creates or opens a cluster, starts its members, and waits until it is ready.

use std::collections::BTreeSet;

use squall_cluster::{Cluster, Failed, Lifetime, MemberName, Options, Part, Role, ended, own_name, stop_orphans_of};
use squall_lab::faults::ledger::{Entry, Ledger};
use squall_platform::time::Instant;

use super::members::finish_interrupted_change;
use super::readiness;
use super::real_images::RealImages;
use crate::cli::{TopologyArgs, UpArgs};
use crate::cluster_selection::{LocalCluster, other_kubeconfig};
use crate::commands::fault::warn;
use crate::failure::Failure;
use crate::interruption::Interruption;
use crate::output::{line, line_error};
use crate::topology::{DEFAULT_APISERVERS, DEFAULT_CONTROLLER_MANAGERS};

/// Default number of nodes in a cluster.
const DEFAULT_NODES: usize = 3;

pub async fn up(args: UpArgs, selected: &LocalCluster) -> Result<(), Failure> {
    let start = Instant::now();
    let mut interruption = Interruption::listen()?;
    let mut cluster = find_or_create(&args, selected)?;
    // People delete logs to free space. If this fails, so does the lock.
    drop(std::fs::create_dir(cluster.dir().join("logs")));
    let (mut started, faults) = start_members(&mut cluster).await?;
    if !args.detach {
        cluster.enter_foreground()?;
    }
    let ready = async {
        // A member in transit may never become ready. If its removal fails, the apiservers may still be starting.
        let removal = finish_interrupted_change(&mut cluster).await;
        let mut failed = readiness::wait(&mut cluster).await;
        // A member that was already exiting, as after a full disk, has not had its start yet.
        while cluster.failures().iter().any(|failed| !started.contains(&failed.member)) {
            let (more, _) = start_members(&mut cluster).await?;
            if more.is_empty() {
                break;
            }
            started.extend(more);
            failed = readiness::wait(&mut cluster).await;
        }
        let failed = failed?;
        if removal.is_err() {
            finish_interrupted_change(&mut cluster)
                .await
                .unwrap_or_else(|error| line_error(&format!("warning: {error:#}")));
        }
        Ok(failed)
    };
    let ready = tokio::select! {
        ready = ready => ready,
        signal = interruption.wait() => Err(anyhow::anyhow!("interrupted by {signal}")),
    };
    let failed = match ready {
        Ok(failed) => failed,
        Err(error) => {
            // A running cluster may already depend on the members that it has got back. Without --detach, they cannot
            // outlive this command.
            let was_running = cluster.members().iter().any(|member| !started.contains(member));
            if !(args.detach && was_running) {
                undo_start(&mut cluster, &started, &faults).await?;
            }
            return Err(error.into());
        }
    };
    if !failed.is_empty() {
        let hint = repair_hint(&cluster, selected, &failed);
        if args.detach {
            return Err(Failure::error(hint));
        }
        line_error(&hint);
    }
    let options = cluster.options();
    line(&format!(
        "ready after {:.2} s: {} apiservers, {} controller-managers, {} nodes, timing {}",
        start.elapsed().as_secs_f64(),
        options.apiservers,
        options.controller_managers,
        options.nodes,
        options.timing.as_str()
    ));
    line(&format!("kubeconfig: {}", cluster.kubeconfig().display()));
    if let Some(real) = RealImages::of(options)? {
        real.announce(options.process_images);
    }
    notices(&cluster).iter().for_each(|notice| line_error(notice));
    if args.detach {
        return Ok(());
    }
    let Some(pid) = args.exit_with else {
        line("press Ctrl-C to stop the cluster; its data is kept");
        tokio::select! {
            () = cluster.stopped_elsewhere() => line("another command has stopped the cluster"),
            _ = interruption.wait() => {}
        }
        // No timer may start a member while the cluster stops.
        let _ledger = Ledger::lock(&cluster).await;
        return Ok(cluster.leave_foreground()?);
    };
    line(&format!("the cluster ends with process {pid}"));
    tokio::select! {
        // Completes immediately if the process has already exited.
        _ = ended(pid) => {}
        _ = interruption.wait() => {}
    }
    match cluster.check_present() {
        Err(removed) => line_error(&removed.to_string()),
        Ok(()) if cluster.is_new() => drop(super::delete(cluster).await?),
        Ok(()) => super::stop(&mut cluster).await?,
    }
    Ok(())
}

/// Starts the members that are not running. Returns them, and the faults that were open before.
async fn start_members(cluster: &mut Cluster) -> anyhow::Result<(Vec<MemberName>, Vec<Entry>)> {
    let mut ledger = Ledger::lock(cluster).await?;
    // The faults of a cluster that has stopped are over.
    ledger.update(cluster).await;
    let faults = ledger.open_entries();
    let started = cluster.start_all()?;
    ledger.update(cluster).await;
    ledger.check_saved().unwrap_or_else(warn);
    Ok((started, faults))
}

/// Stops the members that this command has started, and lists them again under the faults that had stopped them.
async fn undo_start(cluster: &mut Cluster, started: &[MemberName], faults: &[Entry]) -> anyhow::Result<()> {
    let mut ledger = Ledger::lock(cluster).await;
    if let Ok(ledger) = &mut ledger {
        ledger.reinstate(faults, started);
        ledger.check_saved().unwrap_or_else(warn);
    }
    cluster.stop_only(started)
}

/// Returns notes about behavior that may surprise the user.
fn notices(cluster: &Cluster) -> Vec<String> {
    let other = other_kubeconfig(cluster.dir()).map(|other| {
        format!(
            "note: KUBECONFIG points to another cluster ({}); commands like get will use that cluster",
            other.display()
        )
    });
    let low_ports = cluster.carries_low_ports().then(|| {
        "note: unprivileged users cannot listen on ports below 1024, so these ports are remapped: 80 becomes 40080, \
         as in http://EXTERNAL-IP:40080"
            .to_owned()
    });
    other.into_iter().chain(low_ports).chain(taken_ports(cluster)).collect()
}

/// Says which ports to use in place of those that other programs have.
fn taken_ports(cluster: &Cluster) -> Option<String> {
    let substitutes = cluster.substitute_ports();
    let list: Vec<String> = substitutes.iter().map(|(port, used)| format!("{port} becomes {used}")).collect();
    (!list.is_empty()).then(|| {
        format!(
            "note: other programs listen on some ports, so these are remapped at the cluster's addresses: {}. The API is \
             at {}",
            list.join(", "),
            cluster.server()
        )
    })
}

/// Describes the members that exited unexpectedly, and the commands that repair the cluster.
fn repair_hint(cluster: &Cluster, selected: &LocalCluster, failed: &[Failed]) -> String {
    let dir_flag = selected.flag();
    let name = own_name();
    let mut lines: Vec<String> = failed.iter().map(|failed| failed.reason.clone()).collect();
    if let Some(advice) = cluster.full_disk_advice(failed) {
        lines.push(format!("The other members are still running, but {advice}."));
        return lines.join("\n");
    }
    lines.push("The other members are still running. Repair the cluster with:".to_owned());
    for Failed { member, .. } in failed {
        lines.push(match member.role {
            Role::Apiserver => {
                format!("  {name} cluster remove {member}{dir_flag}\n  {name} cluster add apiserver{dir_flag}")
            }
            _ => format!("  {name} fault heal {member}{dir_flag}"),
        });
    }
    lines.join("\n")
}

/// Opens the cluster in the directory, or creates it. Fails if an existing cluster's options differ from the flags.
fn find_or_create(args: &UpArgs, selected: &LocalCluster) -> Result<Cluster, Failure> {
    let dir = selected.dir.as_path();
    let lifetime = if args.detach { Lifetime::Detached } else { Lifetime::Attached };
    let expected = options_from_topology(&args.topology)?;
    let orphans = stop_orphans_of(dir)?;
    if orphans > 0 {
        line_error(&format!("stopped {orphans} processes of a cluster whose directory was removed"));
    }
    let found = Cluster::exists(dir);
    let cluster = if found {
        Cluster::open(dir, lifetime)?
    } else {
        let mut cluster =
            Cluster::create(dir, RealImages::enable(&args.real_images, dir, expected.clone())?, lifetime)?;
        args.topology.recovery.map_or(Ok(()), |recovery| cluster.set_recovery(recovery))?;
        cluster
    };
    let nodes = cluster.options().nodes;
    let hint = match args.topology.nodes.filter(|requested| *requested != nodes) {
        Some(_) => format!(". To start it with the {nodes} nodes that it has now, omit --nodes"),
        None => String::new(),
    };
    // Compare the options even for a new cluster, because another command may have created it at the same time.
    let real = RealImages::of(cluster.options())?;
    let has_patterns =
        args.real_images.is_empty() || real.as_ref().is_some_and(|real| real.patterns() == args.real_images);
    let images = real.map_or_else(|| cluster.options().images.clone(), |real| real.include);
    let has_recovery = args.topology.recovery.is_none_or(|recovery| recovery == cluster.recovery());
    if !has_patterns
        || !has_recovery
        || !matches_flags(&Options { images, ..cluster.options().clone() }, &args.topology, &expected)
    {
        return Err(Failure::error(format!(
            "the cluster in {} was created with different options; remove it with \"{} cluster down --delete{}\", \
             or use another directory with --dir{hint}",
            dir.display(),
            own_name(),
            selected.flag()
        )));
    }
    if found {
        line(&format!("found a cluster in {}", dir.display()));
    }
    Ok(cluster)
}

/// Returns the options for a new cluster.
pub fn options_from_topology(topology: &TopologyArgs) -> Result<Options, Failure> {
    let images = match &topology.images {
        Some(path) => {
            Some(path.canonicalize().map_err(|error| Failure::error(format!("{}: {error}", path.display())))?)
        }
        None => None,
    };
    let options = Options {
        apiservers: topology.apiservers.unwrap_or(DEFAULT_APISERVERS),
        controller_managers: topology.controller_managers.unwrap_or(DEFAULT_CONTROLLER_MANAGERS),
        timing: topology.timing.unwrap_or_default(),
        images,
        strict_images: topology.strict_images,
        process_images: topology.process_images.unwrap_or_default(),
        links: topology.links,
        retry_backends: topology.retry_backends,
        late_services: topology.late_services,
        losses: false,
        journal: !topology.no_journal,
        without: sorted(&topology.without),
        ..Options::default()
    };
    let options = options.with_nodes(topology.nodes.unwrap_or(DEFAULT_NODES));
    Ok(Options { crowd: (options.crowd || topology.multi_node_kubelet) && !topology.processes, ..options })
}

fn sorted(parts: &[Part]) -> Vec<Part> {
    parts.iter().copied().collect::<BTreeSet<_>>().into_iter().collect()
}

/// Returns whether the cluster has every option that was set explicitly.
fn matches_flags(actual: &Options, requested: &TopologyArgs, expected: &Options) -> bool {
    (requested.apiservers.is_none() || actual.apiservers == expected.apiservers)
        && (requested.controller_managers.is_none() || actual.controller_managers == expected.controller_managers)
        && (requested.nodes.is_none() || actual.nodes == expected.nodes)
        && (requested.timing.is_none() || actual.timing == expected.timing)
        && (requested.images.is_none() || actual.images == expected.images)
        && (!requested.processes || !actual.crowd)
        && (!requested.multi_node_kubelet || actual.crowd)
        && (!requested.strict_images || actual.strict_images)
        && requested.process_images.is_none_or(|mode| actual.process_images == mode)
        && (!requested.links || actual.links)
        && (!requested.retry_backends || actual.retry_backends)
        && (!requested.late_services || actual.late_services)
        && (!requested.no_journal || !actual.journal)
        && (requested.without.is_empty() || actual.without == expected.without)
}
