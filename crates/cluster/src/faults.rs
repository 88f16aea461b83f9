//! Injects faults into members, and into the links between them.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, ensure};
use rustix::process::Signal;
use squall_client::{Client, ClusterEntry};
use squall_process::faults::Switch;

use crate::cluster::Cluster;
use crate::folder::{Folder, faults_socket};
use crate::links::{Backend, CLIENTS, End, Proxy, Way};
use crate::member::{CROWD, MemberName, Role};
use crate::programs::own_name;

/// The only member with this role.
const LINKS: MemberName = MemberName { role: Role::Links, index: 0 };

impl Cluster {
    /// Returns the switch that injects faults into a member.
    pub fn switch(&self, member: MemberName) -> anyhow::Result<Switch> {
        ensure!(member.role != Role::Runtime, "{member} can only be killed, stopped and paused");
        ensure!(
            !self.folder.is_in_crowd(member),
            "{member} shares a process with other nodes; break {CROWD}, or create the cluster with --processes"
        );
        Switch::of(self.folder(), &faults_socket(member))
    }

    /// Returns the switch that injects link faults. With the multi-node kubelet, the switch can only partition whole
    /// nodes.
    pub fn links(&self) -> anyhow::Result<Switch> {
        if self.options().crowd {
            return self.switch(CROWD);
        }
        ensure!(
            self.options().links,
            "this cluster has no links to break; create a cluster that has them with \"{} cluster up --links\"",
            own_name()
        );
        self.switch(LINKS)
    }

    /// Returns the kubeconfig entry of a client whose links can be faulted.
    pub fn linked_client(&self, index: usize) -> anyhow::Result<ClusterEntry> {
        let port = End::Client(index).port().filter(|_| index < CLIENTS).context("finding the port of the client")?;
        let mut entry = self.folder.admin()?;
        for endpoint in &mut entry.endpoints {
            if let Some((host, _)) = endpoint.rsplit_once(':') {
                *endpoint = format!("{host}:{port}");
            }
        }
        Ok(entry)
    }

    /// Appends half a frame to the log of a stopped API server, as a power cut may do.
    pub fn tear_log(&self, member: MemberName) -> anyhow::Result<()> {
        let mut command = self.launcher.programs.command("apiserver")?;
        let output = command.arg("tear").arg(self.folder.data(member)).output().context("starting apiserver")?;
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim_end());
        Ok(())
    }

    /// Notifies the link proxy that an API server was added, if the cluster has links.
    pub(super) fn links_have_grown(&self) -> anyhow::Result<()> {
        match self.signals().process(LINKS) {
            Some(process) => process.signal(Signal::HUP),
            None => Ok(()),
        }
    }

    /// Sets up the proxy for all links of this cluster: from members and clients to API servers, from API servers and
    /// nodes to nodes, and from pods to API servers.
    pub fn connect_links(&self, proxy: &Arc<Proxy>) -> anyhow::Result<()> {
        let clients = (0..CLIENTS).map(End::Client);
        let ends: Vec<End> = self.members().into_iter().map(End::Member).chain(clients).collect();
        let apiservers = self.members().into_iter().filter(|member| member.role == Role::Apiserver);
        for apiserver in apiservers {
            let target: SocketAddr = self.folder.description.network.apiserver(apiserver.index).parse()?;
            let to = End::Member(apiserver);
            for from in ends.iter().filter(|from| **from != to) {
                if let Some(port) = from.port() {
                    proxy.connect(Way { from: *from, to }, (target.ip(), port).into(), target)?;
                }
            }
        }
        for client in (0..CLIENTS).map(End::Client) {
            if let Some(port) = client.port() {
                let (entrance, folder) = (self.folder.network().any_apiserver(port), self.folder().to_owned());
                proxy.balance(client, entrance, move || backends(&folder))?;
            }
        }
        for from in self.members().into_iter().filter_map(End::at_gateway) {
            if let Some(port) = from.port() {
                let network = self.folder.description.network;
                let node = move |index| End::Member(MemberName { role: Role::Kubelet, index });
                let apiserver = move |index| End::Member(MemberName { role: Role::Apiserver, index });
                let whose = move |address| {
                    network.node_of(address).map(node).or_else(|| network.apiserver_of(address).map(apiserver))
                };
                proxy.gateway(from, network.gateway(port), whose)?;
            }
        }
        Ok(())
    }
}

/// Returns the current apiservers, and a client for their health checks.
fn backends(folder: &Path) -> anyhow::Result<(Vec<Backend>, Client)> {
    let folder = Folder::open(folder)?;
    let apiservers = folder.members().into_iter().filter(|member| member.role == Role::Apiserver);
    let backend = |member: MemberName| {
        let address = folder.network().apiserver(member.index).parse()?;
        anyhow::Ok(Backend { end: End::Member(member), url: folder.apiserver_url(member.index), address })
    };
    Ok((apiservers.map(backend).collect::<Result<_, _>>()?, Client::new(&folder.admin()?)?))
}
