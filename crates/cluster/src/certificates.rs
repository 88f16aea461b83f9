//! Issues certificates for the members (the cluster's processes) and the admin, from the cluster's own CA.

use std::path::Path;

use squall_client::{ClusterEntry, Kubeconfig};
use squall_server::identity::MEMBER;

use crate::addresses::PORT;
use crate::cluster_dir::ClusterDir;
use crate::files::write_private;
use crate::member::{MemberName, Role};
use crate::pki::{APISERVER, Authority, Subject};

/// Issues all certificates. The members' certificates go into the cluster directory. The admin's certificate goes into
/// the kubeconfig.
pub fn issue_certificates(dir: &ClusterDir) -> anyhow::Result<()> {
    let authority = Authority::create(&dir.pki())?;
    dir.members().into_iter().try_for_each(|member| issue_certificate(dir, &authority, member))?;
    write_kubeconfig(dir, &admin(&authority, dir.apiserver_urls())?)
}

/// Issues an admin certificate and returns its kubeconfig entry.
pub fn admin(authority: &Authority, endpoints: Vec<String>) -> anyhow::Result<ClusterEntry> {
    let (certificate, key) =
        authority.issue(&Subject { user: "admin", group: "system:masters", addresses: &[], server_name: None })?;
    Ok(ClusterEntry {
        name: "squall".to_owned(),
        endpoints,
        ca: authority.certificate().as_bytes().to_vec(),
        certificate: certificate.into_bytes(),
        key: key.into_bytes(),
        token: String::new(),
        user: "admin".to_owned(),
        namespace: "default".to_owned(),
    })
}

/// Issues the certificate of one member into the cluster directory.
pub fn issue_certificate(dir: &ClusterDir, authority: &Authority, member: MemberName) -> anyhow::Result<()> {
    let nodes = dir.options().nodes;
    let address_of = |index| dir.description.network.node_address(index, nodes);
    let addresses = match member.role {
        Role::Apiserver => addresses_of_apiserver(dir, member.index),
        Role::Kubelet => vec![address_of(member.index)],
        Role::Crowd => (0..nodes).map(address_of).collect(),
        Role::ControllerManager | Role::Links | Role::Runtime => Vec::new(),
    };
    certify(&dir.pki(), authority, member, &addresses, nodes)
}

/// Issues the certificate of a member that serves at `addresses`. Does nothing for a member that needs no certificate.
/// `nodes` is the number of nodes in a multi-node kubelet.
pub fn certify(
    pki: &Path,
    authority: &Authority,
    member: MemberName,
    addresses: &[String],
    nodes: usize,
) -> anyhow::Result<()> {
    let node = format!("system:node:node-{}", member.index);
    let multi_node = format!("system:node-crowd:0..{nodes}");
    let (user, group) = match member.role {
        Role::Apiserver => (MEMBER, "system:masters"),
        Role::ControllerManager => ("system:kube-controller-manager", "system:controllers"),
        Role::Kubelet => (node.as_str(), "system:nodes"),
        Role::Crowd => (multi_node.as_str(), "system:node-crowds"),
        Role::Links | Role::Runtime => return Ok(()),
    };
    // Only API servers get this DNS name. Otherwise a kubelet could impersonate an API server.
    let server_name = (member.role == Role::Apiserver).then_some(APISERVER);
    authority.issue_to(pki, &member.to_string(), &Subject { user, group, addresses, server_name })
}

fn addresses_of_apiserver(dir: &ClusterDir, index: usize) -> Vec<String> {
    let network = dir.description.network;
    let address = network.apiserver(index);
    let host = address.split(':').next().unwrap_or_default();
    let shared = network.any_apiserver(PORT).ip().to_string();
    vec![host.to_owned(), shared, network.kubernetes_service(), "127.0.0.1".to_owned()]
}

/// Upgrades a cluster created by an earlier release to use the shared address, at which any running API server
/// responds. Does nothing while an API server is running.
pub fn enable_shared_address(dir: &mut ClusterDir, alive: &[MemberName]) -> anyhow::Result<()> {
    let is_running = alive.iter().any(|member| member.role == Role::Apiserver);
    let is_up_to_date = dir.description.shared_address || dir.description.simulated;
    // Without the CA key, no certificates can be issued, so leave the cluster unchanged.
    if is_up_to_date || is_running || !Authority::has_key(&dir.pki()) {
        return Ok(());
    }
    let authority = Authority::open(&dir.pki())?;
    let mut apiservers = dir.members().into_iter().filter(|member| member.role == Role::Apiserver);
    apiservers.try_for_each(|apiserver| issue_certificate(dir, &authority, apiserver))?;
    dir.set_shared_address()
}

/// Updates the kubeconfig to the current apiservers.
pub fn update_kubeconfig(dir: &ClusterDir) -> anyhow::Result<()> {
    let config = Kubeconfig::read(&dir.kubeconfig())?;
    let entry = config.current()?;
    if entry.endpoints == dir.apiserver_urls() && config.server()? == dir.server() {
        return Ok(());
    }
    write_kubeconfig(dir, &ClusterEntry { endpoints: dir.apiserver_urls(), ..entry })
}

fn write_kubeconfig(dir: &ClusterDir, entry: &ClusterEntry) -> anyhow::Result<()> {
    let config = Kubeconfig::of(entry).with_server(&dir.server());
    write_private(&dir.kubeconfig(), config.to_text().as_bytes())
}
