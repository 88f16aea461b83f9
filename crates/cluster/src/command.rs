//! The command line of each member, that is, of each process of a cluster.

use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;

use anyhow::Context;
use squall_server::flags::{
    ApiserverFlags, ArgList, ContainerFlags, ControllerManagerFlags, FaultFlags, KubeletFlags, LEASE, LinkProxyFlags,
    NodeRange, Part, ProcessFlags, RuntimeFlags, ServiceProxyFlags, TlsFlags,
};

use crate::addresses::PORT;
use crate::cluster_dir::{ClusterDir, HANDOVER, LINK_FAULTS, data, faults_socket, raft_id, runtime_socket};
use crate::leaders::REMAINING;
use crate::links::End;
use crate::member::{MemberName, Role};
use crate::options::{Options, Suite};
use crate::pki::SERVICE_ACCOUNT_KEY;
use crate::process::Lifetime;
use crate::programs::Programs;

/// The file in which the nodes record the output of real programs, which can explain lost requests. It is relative to the
/// cluster directory.
pub const LOSSES: &str = "logs/programs.jsonl";
/// The maximum size of each apiserver's journal, which is its history of all changes to objects.
pub const JOURNAL_MIB: u64 = 1024;
/// How much less often a leader without rivals renews its Lease. Otherwise, most writes of an idle simulation would be
/// renewals.
const UNCONTESTED_SLOWDOWN: u32 = 30;
/// Raft's timing in a lean simulation without network faults, where heartbeats would be most of the apiservers' work. The
/// election timeout is that of etcd.
const CALM_HEARTBEAT_MS: u64 = 400;
const CALM_ELECTION_MS: u64 = 1_000;

/// Returns the command that starts a member. The command's working directory is the cluster directory, which is how a
/// process is later recognized as part of the cluster. All paths are relative, because the directory may be moved and
/// socket paths must be short.
pub fn command(
    dir: &ClusterDir,
    programs: &Programs,
    member: MemberName,
    lifetime: Lifetime,
) -> anyhow::Result<Command> {
    let (program, args) = command_line(dir, member)?;
    let end_with_stdin = lifetime == Lifetime::Attached;
    let rotate_log = dir.log(member).strip_prefix(dir.path()).ok().map(Path::to_owned);
    let process = ProcessFlags { end_with_stdin, hold: dir.network().anchor(), rotate_log, ..ProcessFlags::default() };
    let mut command = programs.command(program)?;
    command.current_dir(dir.path()).args(args).args(process.to_args());
    // The service name in OpenTelemetry traces.
    command.env("OTEL_SERVICE_NAME", member.to_string());
    if matches!(member.role, Role::ControllerManager | Role::Kubelet | Role::Runtime) {
        // With transparent huge pages, the allocator would start with two huge pages, which is a third of the memory
        // that these processes need.
        command.env("MIMALLOC_ALLOW_THP", "0");
    }
    Ok(command)
}

/// Returns the name of the program that a member runs, and its arguments.
pub fn command_line(dir: &ClusterDir, member: MemberName) -> anyhow::Result<(&'static str, ArgList)> {
    Ok(match member.role {
        Role::Links => ("link-proxy", links(member).to_args()),
        Role::Apiserver => ("apiserver", ArgList::default().arg("serve").and(apiserver(dir, member)?.to_args())),
        Role::ControllerManager => ("controller-manager", controller_manager(dir, member).to_args()),
        Role::Runtime => ("kubelet-sim", ArgList::default().arg("runtime").and(runtime(dir, member)?.to_args())),
        Role::Kubelet => ("kubelet-sim", ArgList::default().arg("agent").and(kubelet(dir, member)?.to_args())),
        Role::Crowd => ("kubelet-sim", ArgList::default().arg("agent").and(multi_node(dir, member)?.to_args())),
    })
}

fn links(member: MemberName) -> LinkProxyFlags {
    LinkProxyFlags { name: member.to_string(), faults: faults_socket(member).into() }
}

fn apiserver(dir: &ClusterDir, member: MemberName) -> anyhow::Result<ApiserverFlags> {
    let options = dir.options();
    let description = &dir.description;
    let is_founder = member.index < description.founders;
    let is_founding = is_founder && !description.founded;
    let network = description.network;
    let is_shared = description.shared_address;
    let suite = options.suite.as_ref();
    let services = suite.and_then(|suite| suite.services.clone()).unwrap_or_else(|| network.services());
    let is_calm = squall_server::lean::is_without_network_faults();
    Ok(ApiserverFlags {
        name: member.to_string(),
        id: raft_id(member.index),
        listen: network.apiserver(member.index).parse().context("building the address of an apiserver")?,
        shared_listen: is_shared.then(|| network.any_apiserver(PORT)),
        handover: is_shared.then(|| HANDOVER.into()),
        data_dir: data(member).into(),
        founder: if is_founding { dir.founders() } else { Vec::new() },
        new_cluster: false,
        new_cluster_if_empty: is_founding,
        // With a list of peers, a lone founder does not wait to hear from any others.
        peer: if is_founding { dir.founders().into_iter().map(|founder| founder.url).collect() } else { Vec::new() },
        // Join the Raft group only on the first start. An API server that has lost its data must not rejoin under the
        // same ID.
        join: !is_founder && !dir.record(member).exists(),
        link_port: link_port(dir, member),
        gateway: gateway(dir, member),
        faults: fault_flags(dir, member),
        service_cidr: services.parse().map_err(anyhow::Error::msg)?,
        heartbeat_ms: is_calm.then_some(CALM_HEARTBEAT_MS),
        election_ms: is_calm.then_some(CALM_ELECTION_MS),
        read_only: options.read_only,
        journal_mib: if options.journal { JOURNAL_MIB } else { 0 },
        service_account_key: Some(format!("pki/{SERVICE_ACCOUNT_KEY}").into()),
        suite_listen: suite.map(|suite| suite.listen),
        suite_certs: suite.map(|_| Suite::CERTIFICATES.into()),
        bare: suite.is_some_and(|suite| suite.controllers.is_some()),
        tls: tls(member),
    })
}

fn controller_manager(dir: &ClusterDir, member: MemberName) -> ControllerManagerFlags {
    let chosen = dir.options().suite.as_ref().and_then(|suite| suite.controllers.as_ref());
    let mut controllers = chosen.cloned().unwrap_or_else(|| controllers(&dir.options().without));
    // A test suite expects that nothing but its own controller writes the status of an Ingress or a Rollout.
    if dir.options().suite.is_some() {
        controllers.extend(["-ingress-controller", "-argo-rollouts-controller"].map(str::to_owned));
    }
    controllers.extend(squall_server::lean::omits_objects().then(|| "-endpoints-controller".to_owned()));
    ControllerManagerFlags {
        name: member.to_string(),
        apiserver: dir.apiserver_urls(),
        timing: dir.options().timing,
        controllers,
        edge_on_nodes: edge_identity(dir).is_some(),
        leader_elect_resource_name: lease(&dir.options().without).to_owned(),
        leader_elect_slowdown: if has_uncontested_leader(dir) { UNCONTESTED_SLOWDOWN } else { 1 },
        link_port: link_port(dir, member),
        faults: fault_flags(dir, member),
        tls: tls(member),
    }
}

/// Returns whether this is a simulation in which no other controller-manager waits for the leader's Lease, and no fault
/// can delay its renewal.
fn has_uncontested_leader(dir: &ClusterDir) -> bool {
    squall_server::direct::is_allowed() && dir.options().apiservers == 1 && dir.options().controller_managers == 1
}

/// Returns the `--controllers` values for a cluster that runs without the given parts.
fn controllers(without: &[Part]) -> Vec<String> {
    let names: &[&str] = match (without.contains(&Part::Controllers), without.contains(&Part::Scheduler)) {
        (false, false) => &["*"],
        (false, true) => &["*", "-scheduler"],
        // The first three keep running next to an external kube-controller-manager, because in Kubernetes their work is
        // done by the cloud provider.
        (true, false) => &["service-lb-controller", "volume-attacher", "volume-provisioner", "scheduler"],
        (true, true) => &["service-lb-controller", "volume-attacher", "volume-provisioner"],
    };
    names.iter().map(|word| (*word).to_owned()).collect()
}

fn lease(without: &[Part]) -> &'static str {
    if without.contains(&Part::Controllers) { REMAINING } else { LEASE }
}

fn runtime(dir: &ClusterDir, member: MemberName) -> anyhow::Result<RuntimeFlags> {
    Ok(RuntimeFlags {
        socket: runtime_socket(member.index).into(),
        gateway: gateway(dir, member),
        proxy: ServiceProxyFlags::of(kubelet(dir, MemberName { role: Role::Kubelet, ..member })?),
        containers: container_flags(dir),
        faults: fault_flags(dir, member),
    })
}

/// Returns the certificate with which the nodes read Ingresses and Gateways, if they serve them. A node's own
/// certificate does not permit that.
fn edge_identity(dir: &ClusterDir) -> Option<TlsFlags> {
    let options = dir.options();
    let has_edge = options.suite.is_none() && !options.without.contains(&Part::Controllers);
    (has_edge && options.controller_managers > 0 && options.nodes > 0)
        .then(|| tls(MemberName { role: Role::ControllerManager, index: 0 }))
}

fn kubelet(dir: &ClusterDir, member: MemberName) -> anyhow::Result<KubeletFlags> {
    Ok(KubeletFlags {
        node: Some(format!("node-{}", member.index)),
        nodes: None,
        pod_cidr: dir.node_range(member.index).parse().map_err(anyhow::Error::msg)?,
        runtime: Some(runtime_socket(member.index).into()),
        containers: ContainerFlags::default(),
        late_services: dir.options().late_services,
        apiserver: dir.apiserver_urls(),
        timing: dir.options().timing,
        link_port: link_port(dir, member),
        faults: fault_flags(dir, member),
        tls: tls(member),
    })
}

fn multi_node(dir: &ClusterDir, member: MemberName) -> anyhow::Result<KubeletFlags> {
    Ok(KubeletFlags {
        node: None,
        nodes: Some(NodeRange(0..dir.options().nodes)),
        runtime: None,
        containers: container_flags(dir),
        ..kubelet(dir, member)?
    })
}

fn container_flags(dir: &ClusterDir) -> ContainerFlags {
    let Options { images, strict_images, retry_backends, losses, process_images, program_folder: program_dir, .. } =
        dir.options();
    let (edge_cert, edge_key) = edge_identity(dir).map(|files| (files.cert, files.key)).unzip();
    ContainerFlags {
        images: images.clone(),
        strict_images: *strict_images,
        retry_backends: *retry_backends,
        losses: losses.then(|| LOSSES.into()),
        process_images: *process_images,
        program_dir: program_dir.clone(),
        edge_cert,
        edge_key,
    }
}

/// Returns the link proxy port for a member's connections to API servers.
fn link_port(dir: &ClusterDir, member: MemberName) -> Option<u16> {
    End::Member(member).port().filter(|_| dir.options().links)
}

/// Returns the link proxy gateway for a member's connections to nodes and pods.
fn gateway(dir: &ClusterDir, member: MemberName) -> Option<SocketAddr> {
    let port = End::at_gateway(member).and_then(End::port).filter(|_| dir.options().links)?;
    Some(dir.description.network.gateway(port))
}

fn fault_flags(dir: &ClusterDir, member: MemberName) -> FaultFlags {
    let applies_link_faults = dir.members_apply_link_faults();
    FaultFlags {
        faults: Some(faults_socket(member).into()),
        link_faults: applies_link_faults.then(|| LINK_FAULTS.into()),
        link_end: applies_link_faults.then(|| End::at_gateway(member).unwrap_or(End::Member(member)).to_string()),
        mutant: dir.options().mutant.clone(),
        ..FaultFlags::of(dir.description.recovery, dir.options().timing)
    }
}

/// Returns the certificate files of a member, relative to the cluster directory.
pub fn tls(member: MemberName) -> TlsFlags {
    TlsFlags {
        ca: "pki/ca.crt".into(),
        cert: format!("pki/{member}.crt").into(),
        key: format!("pki/{member}.key").into(),
    }
}
