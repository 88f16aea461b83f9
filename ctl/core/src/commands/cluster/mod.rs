//! `squall cluster`: starts, inspects and stops a local cluster and its members. A member is one process of the
//! cluster, such as `apiserver-0`.

mod hosts;
mod real_images;
mod signals;
mod status;

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::Path;
use std::time::Duration;

use squall_checkers::agreement::{Comparison, compare};
use squall_client::DIR;
use squall_cluster::{
    Cluster, Failed, Lifetime, MemberName, Options, Part, ProcessState, Role, ended, own_name, stop_all_in,
    stop_orphans_of, wait_until_usable,
};
use squall_lab::faults::manual_log::FaultLog;
use squall_platform::time::Instant;
use squall_server::ports;

use super::fault::warn;
use crate::cli::{
    AddArgs, CertificatesArgs, ClusterCommand, DownArgs, LogsArgs, MemberRole, RemoveArgs, TopologyArgs, UpArgs,
};
use crate::cluster_selection::{LocalCluster, other_kubeconfig};
use crate::failure::Failure;
use crate::interruption::Interruption;
use crate::output::{line, line_error, text};
use crate::topology::{DEFAULT_APISERVERS, DEFAULT_CONTROLLER_MANAGERS};
use real_images::RealImages;
use signals::Signal;

/// Default number of nodes in a cluster.
const DEFAULT_NODES: usize = 3;
/// How long to wait until a cluster is ready.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
/// How long to wait for the status of an apiserver.
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);

/// Runs a command.
pub async fn run(command: ClusterCommand, selected: &LocalCluster, namespace: Option<&str>) -> Result<(), Failure> {
    let dir = selected.dir.as_path();
    match command {
        ClusterCommand::Up(args) => up(args, selected).await,
        ClusterCommand::Status(args) => status::status(args, dir).await,
        ClusterCommand::Check => check(dir).await,
        ClusterCommand::Metrics(args) => metrics(&args, dir).await,
        ClusterCommand::Kill(args) => signals::send(Signal::Kill, &args, dir, namespace).await,
        ClusterCommand::Stop(args) => signals::send(Signal::Stop, &args, dir, namespace).await,
        ClusterCommand::Pause(args) => signals::send(Signal::Pause, &args, dir, namespace).await,
        ClusterCommand::Resume(args) => signals::send(Signal::Resume, &args, dir, namespace).await,
        ClusterCommand::Restart(args) => signals::send(Signal::Restart, &args, dir, namespace).await,
        ClusterCommand::Add(args) => add(&args, dir).await,
        ClusterCommand::Remove(args) => remove(&args, dir).await,
        ClusterCommand::Logs(args) => logs(&args, dir),
        ClusterCommand::Address { address } => {
            line(&ports::locate(address).to_string());
            Ok(())
        }
        ClusterCommand::Certificates(args) => certificates(&args),
        ClusterCommand::Plan(args) => hosts::plan(&args),
        ClusterCommand::Join(args) => hosts::join(&args).await,
        ClusterCommand::Leave(args) => hosts::leave(&args).await,
        ClusterCommand::Down(args) => down(&args, selected),
    }
}

fn open(dir: &Path) -> Result<Cluster, Failure> {
    // Members started by these commands keep running after the command exits.
    Ok(Cluster::open(dir, Lifetime::Detached)?)
}

async fn up(args: UpArgs, selected: &LocalCluster) -> Result<(), Failure> {
    let start = Instant::now();
    let mut interruption = Interruption::listen()?;
    let is_new = !Cluster::exists(&selected.dir);
    let mut cluster = find_or_create(&args, &selected.dir)?;
    let started = cluster.start_all()?;
    let log = FaultLog::of(cluster.dir());
    let logged = if started == cluster.members() {
        log.cluster_started()
    } else {
        started.iter().try_for_each(|member| log.ended(&member.to_string(), None))
    };
    logged.unwrap_or_else(warn);
    if !args.detach {
        cluster.enter_foreground()?;
    }
    let ready = async {
        let client = cluster.client()?;
        wait_until_usable(&mut cluster, &client, READY_TIMEOUT).await
    };
    let ready = tokio::select! {
        ready = ready => ready,
        signal = interruption.wait() => Err(anyhow::anyhow!("interrupted by {signal}")),
    };
    let failed = match ready {
        Ok(failed) => failed,
        Err(error) => {
            // Stop only the members that this command started.
            cluster.stop_only(&started)?;
            return Err(error.into());
        }
    };
    if !failed.is_empty() {
        let hint = repair_hint(selected, &failed);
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
        return Ok(cluster.leave_foreground()?);
    };
    line(&format!("the cluster ends with process {pid}"));
    tokio::select! {
        // Completes immediately if the process has already exited.
        _ = ended(pid) => {}
        _ = interruption.wait() => {}
    }
    if is_new {
        cluster.delete()?;
    } else {
        cluster.down()?;
    }
    Ok(())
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
fn repair_hint(selected: &LocalCluster, failed: &[Failed]) -> String {
    let dir_flag = if selected.is_named { format!(" --dir {}", selected.dir.display()) } else { String::new() };
    let name = own_name();
    let mut lines: Vec<String> = failed.iter().map(|failed| failed.reason.clone()).collect();
    lines.push("The other members are still running. Repair the cluster with:".to_owned());
    for Failed { member, .. } in failed {
        lines.push(match member.role {
            Role::Apiserver => {
                format!("  {name} cluster remove {member}{dir_flag}\n  {name} cluster add apiserver{dir_flag}")
            }
            _ => format!("  {name} cluster restart {member}{dir_flag}"),
        });
    }
    lines.join("\n")
}

/// Opens the cluster in the directory, or creates it. Fails if an existing cluster's options differ from the flags.
fn find_or_create(args: &UpArgs, dir: &Path) -> Result<Cluster, Failure> {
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
        Cluster::create(dir, RealImages::enable(&args.real_images, dir, expected.clone())?, lifetime)?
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
    if !has_patterns || !matches_flags(&Options { images, ..cluster.options().clone() }, &args.topology, &expected) {
        return Err(Failure::error(format!(
            "the cluster in {} was created with different options; remove it with \"{} cluster down --delete\", \
             or use another directory with --dir{hint}",
            dir.display(),
            own_name()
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
    Ok(Options { crowd: (options.crowd || topology.shared) && !topology.processes, ..options })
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
        && (!requested.shared || actual.crowd)
        && (!requested.strict_images || actual.strict_images)
        && requested.process_images.is_none_or(|mode| actual.process_images == mode)
        && (!requested.links || actual.links)
        && (!requested.retry_backends || actual.retry_backends)
        && (!requested.late_services || actual.late_services)
        && (!requested.no_journal || !actual.journal)
        && (!requested.write_log || actual.journal)
        && (requested.without.is_empty() || actual.without == expected.without)
}

fn certificates(args: &CertificatesArgs) -> Result<(), Failure> {
    let members = squall_cluster::write_certificates(&args.dir, args.apiservers.into(), args.nodes.into())?;
    line(&format!("wrote {0}/kubeconfig, and certificates in {0}/pki for:", args.dir.display()));
    members.iter().for_each(|member| line(&format!("  {member}")));
    Ok(())
}

async fn metrics(args: &LogsArgs, dir: &Path) -> Result<(), Failure> {
    let cluster = open(dir)?;
    let member: MemberName = args.member.parse().map_err(Failure::error)?;
    if member.role != Role::Apiserver || !cluster.members().contains(&member) {
        return Err(Failure::error(format!("this cluster has no apiserver {member}")));
    }
    let client = cluster.client()?.with_deadline(STATUS_TIMEOUT);
    text(&client.metrics(&cluster.apiserver_url(member.index)).await?);
    Ok(())
}

async fn add(args: &AddArgs, dir: &Path) -> Result<(), Failure> {
    let mut interruption = Interruption::listen()?;
    let mut cluster = open(dir)?;
    let before = cluster.members();
    let added = match args.role {
        MemberRole::Node => {
            let index = cluster.add_node()?;
            tokio::select! {
                ready = cluster.wait_for_node(index) => ready?,
                signal = interruption.wait() => return Err(Failure::error(format!("interrupted by {signal}: node-{index} was added"))),
            }
            line(&format!("node-{index} added: it is ready"));
            return Ok(());
        }
        MemberRole::Apiserver => tokio::select! {
            added = cluster.add_apiserver() => Ok(added?),
            signal = interruption.wait() => Err(signal),
        },
    };
    let added = match added {
        Ok(added) => added,
        Err(signal) => return Err(interrupted_add(dir, &before, signal)?),
    };
    line(&format!("{added} added: it has caught up and is a voter"));
    Ok(())
}

/// Describes the state after an interrupted `cluster add`, and how to clean it up.
fn interrupted_add(dir: &Path, before: &[MemberName], signal: &str) -> Result<Failure, Failure> {
    let new = open(dir)?.members().into_iter().find(|member| !before.contains(member));
    Ok(Failure::error(match new {
        Some(new) => format!(
            "interrupted by {signal}: {new} may be partially added; remove it with \"{} cluster remove {new}\"",
            own_name()
        ),
        None => format!("interrupted by {signal}: nothing was added"),
    }))
}

async fn remove(args: &RemoveArgs, dir: &Path) -> Result<(), Failure> {
    let mut cluster = open(dir)?;
    let before = cluster.members();
    match args.member.strip_prefix("node-").and_then(|index| index.parse().ok()) {
        Some(index) => cluster.remove_node(index).await?,
        None => cluster.remove_apiserver(args.member.parse().map_err(Failure::error)?).await?,
    }
    let log = FaultLog::of(cluster.dir());
    for member in before.iter().copied().filter(|member| !cluster.has(*member)) {
        // The removal is a fault that is over at once, and it ends the member's other faults.
        let logged = log.member_changed(member, ProcessState::Stopped, format!("{member} removed"), &before);
        logged.and_then(|()| log.ended(&member.to_string(), None)).unwrap_or_else(warn);
    }
    line(&format!("{} removed", args.member));
    Ok(())
}

fn logs(args: &LogsArgs, dir: &Path) -> Result<(), Failure> {
    let cluster = open(dir)?;
    for member in cluster.named(&args.member)? {
        let path = cluster.log(member);
        let unreadable = |error: io::Error| Failure::error(format!("reading {}: {error}", path.display()));
        // Read line by line, because the log may not fit in memory.
        for line in BufReader::new(File::open(&path).map_err(unreadable)?).split(b'\n') {
            text(&format!("{}\n", String::from_utf8_lossy(&line.map_err(unreadable)?)));
        }
    }
    Ok(())
}

/// Opens a cluster in order to stop it.
///
/// If the directory is missing or damaged, this function stops the processes that were running in the directory. It
/// then returns `None` if it stopped any and the cluster no longer exists. Otherwise, it fails.
fn open_for_shutdown(dir: &Path) -> Result<Option<Cluster>, Failure> {
    let failure = match open(dir) {
        Ok(cluster) => return Ok(Some(cluster)),
        Err(failure) => failure,
    };
    let stopped = stop_all_in(dir)?;
    if stopped > 0 {
        line_error(&format!("stopped {stopped} processes that were running in {}", dir.display()));
    }
    if stopped > 0 && !Cluster::exists(dir) { Ok(None) } else { Err(failure) }
}

fn down(args: &DownArgs, selected: &LocalCluster) -> Result<(), Failure> {
    let dir = &selected.dir;
    if args.delete && !selected.is_named && dir != Path::new(DIR) {
        let message =
            format!("the cluster is in {0}, outside this directory; to delete it, add --dir {0}", dir.display());
        return Err(Failure::error(message));
    }
    let dir = dir.display();
    let Some(mut cluster) = open_for_shutdown(&selected.dir)? else { return Ok(()) };
    if !args.delete {
        cluster.down()?;
        line("all members have stopped");
        return Ok(());
    }
    let dir_removed = cluster.delete()?;
    line("all members have stopped");
    line(&match dir_removed {
        true => format!("removed {dir}"),
        false => format!("removed the cluster from {dir}; other files in the directory were kept"),
    });
    Ok(())
}

/// Compares the apiservers at the newest revision that all of them have reached.
async fn check(dir: &Path) -> Result<(), Failure> {
    let client = open(dir)?.client()?.with_deadline(STATUS_TIMEOUT);
    match compare(&client).await.map_err(Failure::error)? {
        Comparison::Same { revision, hash, members } => {
            line(&format!("all {members} apiservers have the state {hash:016x} at revision {revision}"));
            Ok(())
        }
        Comparison::Different { revision, hashes } => Err(Failure::error(format!(
            "the apiservers differ at revision {revision}: {}",
            hashes.iter().map(|(name, hash)| format!("{name} has {hash:016x}")).collect::<Vec<_>>().join(", ")
        ))),
    }
}
