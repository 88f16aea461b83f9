//! Writes the directory of each host: certificates, the command lines of its members (the cluster processes that it
//! runs), its routes, and a systemd unit. A host's directory contains only the credentials that its own members need.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::{Path, PathBuf};

use anyhow::Context;
use serde::{Deserialize, Serialize};
use squall_client::{ClusterEntry, Kubeconfig};
use squall_server::flags::{
    ApiserverFlags, ArgList, ContainerFlags, ControllerManagerFlags, FaultFlags, Founder, KubeletFlags, LEASE,
    RuntimeFlags, ServiceProxyFlags,
};

use super::layout::{Host, Layout};
use crate::addresses::PORT;
use crate::certificates::{admin, certify};
use crate::cluster_dir::{data, raft_id, runtime_socket};
use crate::command::{JOURNAL_MIB, tls};
use crate::files::{make_dir, write_json, write_private};
use crate::member::{MemberName, Role};
use crate::pki::{APISERVER, Authority, SERVICE_ACCOUNT_KEY, ensure_service_account_key};

/// The file that describes what runs on a host.
pub const HOST_FILE: &str = "host.json";
/// The paths at which the systemd unit expects the host directory and the binary.
const INSTALL_PATHS: [&str; 2] = ["/etc/squall", "/usr/bin/squall"];

/// The members that run on a host.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct HostSpec {
    /// The name of the host.
    pub host: String,
    /// The members, in start order.
    pub members: Vec<MemberSpec>,
    /// The host's API server, if it must be added to an existing Raft group.
    pub newcomer: Option<JoiningApiserver>,
    /// The URLs of all apiservers.
    pub apiservers: Vec<String>,
}

/// A member that runs on a host.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct MemberSpec {
    /// The member name.
    pub name: MemberName,
    /// The binary to run.
    pub program: String,
    /// The command-line arguments.
    pub arguments: Vec<String>,
}

impl MemberSpec {
    /// Returns the command-line arguments. A founder may start empty only until it has been part of its group. On a
    /// restart, `--founder` and `--join` are removed, so that an API server that has lost its data fails.
    pub fn arguments(&self, is_restart: bool) -> Vec<&str> {
        let mut args = self.arguments.iter().map(String::as_str);
        let mut filtered = Vec::new();
        while let Some(word) = args.next() {
            match word {
                "--founder" if is_restart => drop(args.next()),
                "--join" if is_restart => {}
                _ => filtered.push(word),
            }
        }
        if filtered.contains(&"--founder") {
            filtered.push("--new-cluster-if-empty");
        }
        filtered
    }
}

/// An API server that must be added to a Raft group.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct JoiningApiserver {
    /// The Raft ID.
    pub id: u64,
    /// The URL of the API server.
    pub url: String,
}

/// Reads the files that a host's members need, keyed by their paths in the host directory.
pub fn required_files(dir: &Path) -> anyhow::Result<BTreeMap<String, Vec<u8>>> {
    let mut files = BTreeMap::new();
    let mut take = |path: PathBuf, name: String| {
        let bytes = squall_server::files::bytes(&path).with_context(|| format!("reading {}", path.display()))?;
        files.insert(name, bytes);
        anyhow::Ok(())
    };
    take(dir.join(HOST_FILE), HOST_FILE.to_owned())?;
    let pki = dir.join("pki");
    for entry in std::fs::read_dir(&pki).with_context(|| format!("reading {}", pki.display()))? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        // Skip the `..data` directories that Kubernetes adds to a Secret volume.
        if !name.starts_with("..") {
            take(pki.join(&name), format!("pki/{name}"))?;
        }
    }
    Ok(files)
}

/// Writes the directories of all hosts and the admin's kubeconfig. Existing certificates are kept.
pub fn write(dir: &Path, layout: &Layout) -> anyhow::Result<()> {
    let pki = dir.join("pki");
    make_dir(&pki)?;
    let authority = if pki.join("ca.key").exists() { Authority::open(&pki)? } else { Authority::create(&pki)? };
    ensure_service_account_key(&pki)?;
    for host in &layout.hosts {
        let host_dir = dir.join(&host.name);
        make_dir(&host_dir.join("pki"))?;
        write_private(&host_dir.join("pki/ca.crt"), authority.certificate().as_bytes())?;
        if host.apiserver.is_some() {
            std::fs::copy(pki.join(SERVICE_ACCOUNT_KEY), host_dir.join("pki").join(SERVICE_ACCOUNT_KEY))
                .context("copying the service account key")?;
        }
        let spec = host_spec(layout, host)?;
        for member_spec in &spec.members {
            certify_once(&host_dir.join("pki"), &authority, layout, host, member_spec.name)?;
        }
        write_json(&host_dir.join(HOST_FILE), &spec)?;
        write_private(&host_dir.join("network.sh"), routes(layout, host).as_bytes())?;
        write_private(&host_dir.join("squall.service"), unit(&host.name).as_bytes())?;
    }
    write_kubeconfig(dir, &authority, layout)
}

fn write_kubeconfig(dir: &Path, authority: &Authority, layout: &Layout) -> anyhow::Result<()> {
    let path = dir.join("kubeconfig");
    let entry = match path.exists() {
        true => ClusterEntry { endpoints: urls(layout), ..Kubeconfig::read(&path)?.current()? },
        false => admin(authority, urls(layout))?,
    };
    let config = match &layout.control_plane_endpoint {
        Some(endpoint) => Kubeconfig::of(&entry).with_server(&url_of(endpoint)).with_tls_server_name(APISERVER),
        None => Kubeconfig::of(&entry),
    };
    write_private(&path, config.to_text().as_bytes())
}

/// Returns the URL of an endpoint, adding the default port if it has none.
fn url_of(endpoint: &str) -> String {
    if endpoint.contains(':') { format!("https://{endpoint}") } else { format!("https://{endpoint}:{PORT}") }
}

fn url(host: &Host) -> String {
    format!("https://{}:{PORT}", host.address)
}

fn urls(layout: &Layout) -> Vec<String> {
    layout.hosts.iter().filter(|host| host.apiserver.is_some()).map(url).collect()
}

/// Issues the certificate of a member, unless it has one.
fn certify_once(
    pki: &Path,
    authority: &Authority,
    layout: &Layout,
    host: &Host,
    member: MemberName,
) -> anyhow::Result<()> {
    // The key is written after the certificate, so both exist if the key does.
    if pki.join(format!("{member}.key")).exists() {
        return Ok(());
    }
    let addresses = match member.role {
        Role::Apiserver => {
            vec![host.address.to_string(), layout.network.kubernetes_service().to_string(), "127.0.0.1".to_owned()]
        }
        Role::Kubelet => vec![layout.network.node_address(member.index).to_string()],
        _ => Vec::new(),
    };
    certify(pki, authority, member, &addresses, 0)
}

/// Returns the members that run on a host.
fn host_spec(layout: &Layout, host: &Host) -> anyhow::Result<HostSpec> {
    let mut members = Vec::new();
    let mut add = |role, index, program: &str, args: ArgList| {
        let arguments = args.into_iter().map(|word| word.to_string_lossy().into_owned()).collect();
        members.push(MemberSpec { name: MemberName { role, index }, program: program.to_owned(), arguments });
    };
    if let Some(index) = host.apiserver {
        let flags = apiserver(layout, host, index)?;
        add(Role::Apiserver, index, "apiserver", ArgList::default().arg("serve").and(flags.to_args()));
    }
    if let Some(index) = host.controller_manager {
        add(Role::ControllerManager, index, "controller-manager", controller_manager(layout, index).to_args());
    }
    for index in &host.nodes {
        let kubelet = kubelet(layout, *index)?;
        let runtime = RuntimeFlags {
            socket: runtime_socket(*index).into(),
            gateway: None,
            proxy: ServiceProxyFlags::of(kubelet.clone()),
            containers: ContainerFlags::default(),
            faults: FaultFlags::of(layout.recovery, layout.timing),
        };
        add(Role::Runtime, *index, "kubelet-sim", ArgList::default().arg("runtime").and(runtime.to_args()));
        add(Role::Kubelet, *index, "kubelet-sim", ArgList::default().arg("agent").and(kubelet.to_args()));
    }
    let newcomer =
        host.apiserver.filter(|_| !host.founds).map(|index| JoiningApiserver { id: raft_id(index), url: url(host) });
    Ok(HostSpec { host: host.name.clone(), members, newcomer, apiservers: urls(layout) })
}

fn apiserver(layout: &Layout, host: &Host, index: usize) -> anyhow::Result<ApiserverFlags> {
    let member = MemberName { role: Role::Apiserver, index };
    let founders = layout.hosts.iter().filter(|host| host.founds);
    let founder = |host: &Host| Some(Founder { id: raft_id(host.apiserver?), url: url(host) });
    Ok(ApiserverFlags {
        name: member.to_string(),
        id: raft_id(index),
        listen: (host.listen, PORT).into(),
        shared_listen: None,
        handover: None,
        data_dir: data(member).into(),
        founder: if host.founds { founders.filter_map(founder).collect() } else { Vec::new() },
        // `Joined` adds the permission to start empty and the peers when it starts the member.
        new_cluster: false,
        new_cluster_if_empty: false,
        peer: Vec::new(),
        join: !host.founds,
        link_port: None,
        gateway: None,
        faults: FaultFlags::of(layout.recovery, layout.timing),
        service_cidr: layout.network.services().parse().map_err(anyhow::Error::msg)?,
        heartbeat_ms: None,
        election_ms: None,
        journal_mib: JOURNAL_MIB,
        read_only: false,
        service_account_key: Some(format!("pki/{SERVICE_ACCOUNT_KEY}").into()),
        suite_listen: None,
        suite_certs: None,
        bare: false,
        tls: tls(member),
    })
}

fn controller_manager(layout: &Layout, index: usize) -> ControllerManagerFlags {
    let member = MemberName { role: Role::ControllerManager, index };
    ControllerManagerFlags {
        name: member.to_string(),
        apiserver: urls(layout),
        timing: layout.timing,
        controllers: vec!["*".to_owned()],
        edge_on_nodes: false,
        leader_elect_resource_name: LEASE.to_owned(),
        leader_elect_slowdown: 1,
        link_port: None,
        faults: FaultFlags::of(layout.recovery, layout.timing),
        tls: tls(member),
    }
}

fn kubelet(layout: &Layout, index: usize) -> anyhow::Result<KubeletFlags> {
    Ok(KubeletFlags {
        node: Some(format!("node-{index}")),
        nodes: None,
        pod_cidr: layout.network.node(index).parse().map_err(anyhow::Error::msg)?,
        runtime: Some(runtime_socket(index).into()),
        containers: ContainerFlags::default(),
        late_services: false,
        apiserver: urls(layout),
        timing: layout.timing,
        link_port: None,
        faults: FaultFlags::of(layout.recovery, layout.timing),
        tls: tls(MemberName { role: Role::Kubelet, index }),
    })
}

/// Returns a script that sets up a host's routes to Services and pods.
fn routes(layout: &Layout, host: &Host) -> String {
    let mut script = "#!/bin/sh\n\
        # Sets up this host's routes to services and pods. Needs root and iproute2. Safe to run again.\n\
        set -eu\n"
        .to_owned();
    let mut route = |line: String| writeln!(script, "ip route replace {line}").unwrap_or_default();
    route(format!("local {} dev lo", layout.network.frontends()));
    for other in &layout.hosts {
        for node in &other.nodes {
            let pods = layout.network.node(*node);
            match other.name == host.name {
                true => route(format!("local {pods} dev lo")),
                false => route(format!("{pods} via {}", other.address)),
            }
        }
    }
    script
}

fn unit(host: &str) -> String {
    let [dir, program] = INSTALL_PATHS;
    format!(
        "# Expects this directory to be installed at {dir}.\n\
         [Unit]\n\
         Description=Squall members of {host}\n\
         Wants=network-online.target\n\
         After=network-online.target\n\
         # The network of a neighbour may come up late.\n\
         StartLimitIntervalSec=0\n\n\
         [Service]\n\
         ExecStartPre=/bin/sh {dir}/network.sh\n\
         ExecStart={program} cluster join {dir} --in /var/lib/squall\n\
         Restart=always\n\
         RestartSec=2\n\
         KillMode=mixed\n\
         LimitNOFILE=1048576\n\n\
         [Install]\n\
         WantedBy=multi-user.target\n"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn endpoint_defaults_to_apiserver_port() {
        assert_eq!(url_of("lb.example"), "https://lb.example:6443");
        assert_eq!(url_of("192.0.2.9:443"), "https://192.0.2.9:443");
    }

    #[test]
    fn restarted_apiserver_drops_founder_and_join_flags() {
        let args = ["serve", "--founder", "1=https://10.0.0.1:6443", "--id", "1", "--join"].map(str::to_owned);
        let name = MemberName { role: Role::Apiserver, index: 0 };
        let member_spec = MemberSpec { name, program: "apiserver".to_owned(), arguments: args.to_vec() };
        assert_eq!(member_spec.arguments(false), [&args[..], &["--new-cluster-if-empty".to_owned()]].concat());
        assert_eq!(member_spec.arguments(true), ["serve", "--id", "1"]);
    }
}
