//! The command line of each member.

use std::net::SocketAddr;
use std::process::Command;

use anyhow::Context;
use squall_process::flags::{
    ApiserverFlags, ContainerFlags, ControllerManagerFlags, FaultFlags, KubeletFlags, LEASE, LinkProxyFlags, NodeRange,
    Part, ProcessFlags, RuntimeFlags, TlsFlags, Words,
};

use crate::addresses::PORT;
use crate::folder::{Folder, HANDOVER, data, faults_socket, raft_id, runtime_socket};
use crate::leaders::REMAINING;
use crate::links::End;
use crate::member::{MemberName, Role};
use crate::options::{Options, Suite};
use crate::pki::TOKENS;
use crate::process::Lifetime;
use crate::programs::Programs;

/// The file in which the nodes record lost connections, relative to the cluster directory.
pub const LOSSES: &str = "logs/lost-connections.jsonl";
/// How much of the journal each apiserver keeps.
pub const JOURNAL_MIB: u64 = 1024;

/// Returns the command that starts a member. Its working directory is the cluster directory, which identifies the
/// process. All paths are relative, because the directory may be moved and socket paths must be short.
pub fn command(
    folder: &Folder,
    programs: &Programs,
    member: MemberName,
    lifetime: Lifetime,
) -> anyhow::Result<Command> {
    let (program, words) = match member.role {
        Role::Links => ("link-proxy", links(member).to_args()),
        Role::Apiserver => ("apiserver", Words::default().word("serve").and(apiserver(folder, member)?.to_args())),
        Role::ControllerManager => ("controller-manager", controller_manager(folder, member).to_args()),
        Role::Runtime => ("kubelet-sim", Words::default().word("runtime").and(runtime(folder, member).to_args())),
        Role::Kubelet => ("kubelet-sim", Words::default().word("agent").and(kubelet(folder, member)?.to_args())),
        Role::Crowd => ("kubelet-sim", Words::default().word("agent").and(crowd(folder, member)?.to_args())),
    };
    let process = ProcessFlags { end_with_stdin: lifetime == Lifetime::Attached, ..ProcessFlags::default() };
    let mut command = programs.command(program)?;
    command.current_dir(folder.path()).args(words).args(process.to_args());
    // The service name in OpenTelemetry traces.
    command.env("OTEL_SERVICE_NAME", member.to_string());
    if matches!(member.role, Role::ControllerManager | Role::Kubelet | Role::Runtime) {
        // The allocator would otherwise start with two huge pages, a third of what these processes need.
        command.env("MIMALLOC_ALLOW_THP", "0");
    }
    Ok(command)
}

fn links(member: MemberName) -> LinkProxyFlags {
    LinkProxyFlags { name: member.to_string(), faults: faults_socket(member).into() }
}

fn apiserver(folder: &Folder, member: MemberName) -> anyhow::Result<ApiserverFlags> {
    let (options, description) = (folder.options(), &folder.description);
    let is_founder = member.index < description.founders;
    let founds = is_founder && !description.founded;
    let (network, is_shared) = (description.network, description.shared_address);
    let suite = options.suite.as_ref();
    let services = suite.and_then(|suite| suite.services.clone()).unwrap_or_else(|| network.services());
    Ok(ApiserverFlags {
        name: member.to_string(),
        id: raft_id(member.index),
        listen: network.apiserver(member.index).parse().context("building the address of an apiserver")?,
        shared_listen: is_shared.then(|| network.any_apiserver(PORT)),
        handover: is_shared.then(|| HANDOVER.into()),
        data_dir: data(member).into(),
        founder: if founds { folder.founders() } else { Vec::new() },
        // Join only on the first start. Afterwards, an API server must not come back without its data.
        join: !is_founder && !folder.record(member).exists(),
        link_port: link_port(folder, member),
        gateway: gateway(folder, member),
        faults: faults(folder, member),
        service_cidr: services.parse().map_err(anyhow::Error::msg)?,
        heartbeat_ms: None,
        election_ms: None,
        read_only: options.read_only,
        journal_mib: if options.journal { JOURNAL_MIB } else { 0 },
        service_account_key: Some(format!("pki/{TOKENS}").into()),
        suite_listen: suite.map(|suite| suite.listen),
        suite_certs: suite.map(|_| Suite::CERTIFICATES.into()),
        bare: suite.is_some_and(|suite| suite.controllers.is_some()),
        tls: tls(member),
    })
}

fn controller_manager(folder: &Folder, member: MemberName) -> ControllerManagerFlags {
    let chosen = folder.options().suite.as_ref().and_then(|suite| suite.controllers.as_ref());
    ControllerManagerFlags {
        name: member.to_string(),
        apiserver: folder.apiserver_urls(),
        timing: folder.options().timing,
        controllers: chosen.cloned().unwrap_or_else(|| controllers(&folder.options().without)),
        leader_elect_resource_name: lease(&folder.options().without).to_owned(),
        link_port: link_port(folder, member),
        faults: faults(folder, member),
        tls: tls(member),
    }
}

/// Returns the `--controllers` values for a cluster that runs without the given parts.
fn controllers(without: &[Part]) -> Vec<String> {
    let words: &[&str] = match (without.contains(&Part::Controllers), without.contains(&Part::Scheduler)) {
        (false, false) => &["*"],
        (false, true) => &["*", "-scheduler"],
        // In Kubernetes, the cloud provider does the work of the first three.
        (true, false) => &["service-lb-controller", "volume-attacher", "volume-provisioner", "scheduler"],
        (true, true) => &["service-lb-controller", "volume-attacher", "volume-provisioner"],
    };
    words.iter().map(|word| (*word).to_owned()).collect()
}

fn lease(without: &[Part]) -> &'static str {
    if without.contains(&Part::Controllers) { REMAINING } else { LEASE }
}

fn runtime(folder: &Folder, member: MemberName) -> RuntimeFlags {
    RuntimeFlags {
        socket: runtime_socket(member.index).into(),
        gateway: gateway(folder, member),
        containers: containers(folder),
        faults: FaultFlags { faults: None, ..faults(folder, member) },
    }
}

fn kubelet(folder: &Folder, member: MemberName) -> anyhow::Result<KubeletFlags> {
    Ok(KubeletFlags {
        node: Some(format!("node-{}", member.index)),
        nodes: None,
        pod_cidr: folder.node_range(member.index).parse().map_err(anyhow::Error::msg)?,
        runtime: Some(runtime_socket(member.index).into()),
        containers: ContainerFlags::default(),
        late_services: folder.options().late_services,
        apiserver: folder.apiserver_urls(),
        timing: folder.options().timing,
        link_port: link_port(folder, member),
        faults: faults(folder, member),
        tls: tls(member),
    })
}

fn crowd(folder: &Folder, member: MemberName) -> anyhow::Result<KubeletFlags> {
    Ok(KubeletFlags {
        node: None,
        nodes: Some(NodeRange(0..folder.options().nodes)),
        runtime: None,
        containers: containers(folder),
        ..kubelet(folder, member)?
    })
}

fn containers(folder: &Folder) -> ContainerFlags {
    let Options { images, strict_images, retry_backends, losses, process_images, program_folder, .. } =
        folder.options();
    ContainerFlags {
        images: images.clone(),
        strict_images: *strict_images,
        retry_backends: *retry_backends,
        losses: losses.then(|| LOSSES.into()),
        process_images: *process_images,
        program_folder: program_folder.clone(),
    }
}

/// Returns the link proxy port for a member's connections to API servers.
fn link_port(folder: &Folder, member: MemberName) -> Option<u16> {
    End::Member(member).port().filter(|_| folder.options().links)
}

/// Returns the link proxy gateway for a member's connections to nodes and pods.
fn gateway(folder: &Folder, member: MemberName) -> Option<SocketAddr> {
    let port = End::at_gateway(member).and_then(End::port).filter(|_| folder.options().links)?;
    Some(folder.description.network.gateway(port))
}

fn faults(folder: &Folder, member: MemberName) -> FaultFlags {
    FaultFlags { faults: Some(faults_socket(member).into()), mutant: folder.options().mutant.clone() }
}

/// Returns the certificate files of a member, relative to the cluster directory.
pub fn tls(member: MemberName) -> TlsFlags {
    TlsFlags {
        ca: "pki/ca.crt".into(),
        cert: format!("pki/{member}.crt").into(),
        key: format!("pki/{member}.key").into(),
    }
}
