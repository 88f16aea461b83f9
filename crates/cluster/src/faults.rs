//! Injects faults into members (the cluster's processes) and into links (the connections between them, which pass
//! through the link proxy).

use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::{Context, ensure};
use squall_client::{Client, ClusterEntry};
use squall_server::faults::FaultClient;

use crate::cluster::Cluster;
use crate::cluster_dir::{ClusterDir, faults_socket};
use crate::links::{Backend, CLIENTS, Direction, End, Proxy};
use crate::member::{LINKS, MULTI_NODE, MemberName, Role};
use crate::programs::own_name;

impl Cluster {
    /// Returns a client for injecting faults into a member.
    pub fn fault_client(&self, member: MemberName) -> anyhow::Result<FaultClient> {
        ensure!(
            !self.dir.is_in_multi_node(member),
            "{member} shares a process with other nodes; break {MULTI_NODE}, or create the cluster with --processes"
        );
        self.check_present()?;
        FaultClient::of(self.dir(), &faults_socket(member))
    }

    /// Returns a client for injecting link faults. If the nodes share one process (the multi-node kubelet), this client
    /// can only partition whole nodes.
    pub fn links(&self) -> anyhow::Result<FaultClient> {
        if self.options().crowd {
            return self.fault_client(MULTI_NODE);
        }
        ensure!(
            self.options().links,
            "this cluster has no link proxy; create a cluster that has one with \"{} cluster up --links\"",
            own_name()
        );
        self.fault_client(LINKS)
    }

    /// Returns an admin kubeconfig entry that connects through the link proxy as `client-{index}`, so that faults can
    /// break its connections.
    pub fn linked_client(&self, index: usize) -> anyhow::Result<ClusterEntry> {
        let port = End::Client(index).port().filter(|_| index < CLIENTS).context("finding the port of the client")?;
        let mut entry = self.dir.admin()?;
        for endpoint in &mut entry.endpoints {
            if let Some((host, _)) = endpoint.rsplit_once(':') {
                *endpoint = format!("{host}:{port}");
            }
        }
        Ok(entry)
    }

    /// Returns the address at which the link proxy balances the connections of a client slot, if there is a link proxy.
    #[doc(hidden)]
    #[must_use]
    pub fn balancer(&self, slot: usize) -> Option<SocketAddr> {
        End::Client(slot).port().filter(|_| self.options().links).map(|port| self.dir.network().any_apiserver(port))
    }

    /// Appends an incomplete record to the Raft log of a stopped API server, as a power cut may do.
    pub fn tear_log(&self, member: MemberName) -> anyhow::Result<()> {
        self.check_present()?;
        self.backend.tear_log(&self.dir, member)
    }

    /// Sets up the proxy for all links of this cluster:
    ///
    /// - from members and clients to API servers
    /// - from API servers and nodes to nodes
    /// - from pods to API servers
    pub fn connect_links(&self, proxy: &Arc<Proxy>) -> anyhow::Result<()> {
        let clients = (0..CLIENTS).map(End::Client);
        let ends: Vec<End> = self.members().into_iter().map(End::Member).chain(clients).collect();
        let apiservers = self.members().into_iter().filter(|member| member.role == Role::Apiserver);
        for apiserver in apiservers {
            let target: SocketAddr = self.dir.description.network.apiserver(apiserver.index).parse()?;
            let to = End::Member(apiserver);
            for from in ends.iter().filter(|from| **from != to) {
                if let Some(port) = from.port() {
                    proxy.connect(Direction { from: *from, to }, (target.ip(), port).into(), target)?;
                }
            }
        }
        for client in (0..CLIENTS).map(End::Client) {
            if let Some(port) = client.port() {
                let listen_address = self.dir.network().any_apiserver(port);
                proxy.balance(client, listen_address, backends)?;
            }
        }
        for from in self.members().into_iter().filter_map(End::at_gateway) {
            if let Some(port) = from.port() {
                let network = self.dir.description.network;
                let node = move |index| End::Member(MemberName { role: Role::Kubelet, index });
                let apiserver = move |index| End::Member(MemberName { role: Role::Apiserver, index });
                let owner_of = move |address| {
                    network.node_of(address).map(node).or_else(|| network.apiserver_of(address).map(apiserver))
                };
                proxy.gateway(from, network.gateway(port), owner_of)?;
            }
        }
        Ok(())
    }
}

/// Returns the current apiservers, and a client for their health checks.
fn backends() -> anyhow::Result<(Vec<Backend>, Client)> {
    // The link proxy works in the cluster's directory. Its absolute path changes when a simulation is copied.
    let dir = ClusterDir::open(&squall_platform::process::resolve("."))?;
    let apiservers = dir.members().into_iter().filter(|member| member.role == Role::Apiserver);
    let backend = |member: MemberName| {
        let address = dir.network().apiserver(member.index).parse()?;
        anyhow::Ok(Backend { end: End::Member(member), url: dir.apiserver_url(member.index), address })
    };
    Ok((apiservers.map(backend).collect::<Result<_, _>>()?, Client::new(&dir.admin()?)?))
}
