//! Issues certificates for the members and the admin, from the cluster's own CA.

use std::path::Path;

use squall_client::{ClusterEntry, Kubeconfig};
use squall_process::identity::MEMBER;

use crate::addresses::PORT;
use crate::files::write_private;
use crate::folder::Folder;
use crate::member::{MemberName, Role};
use crate::pki::{APISERVER, Authority, Subject};

/// Issues all certificates. The members' certificates go into the cluster directory, and the admin's into the
/// kubeconfig.
pub fn issue_certificates(folder: &Folder) -> anyhow::Result<()> {
    let authority = Authority::create(&folder.pki())?;
    folder.members().into_iter().try_for_each(|member| issue_certificate(folder, &authority, member))?;
    write_kubeconfig(folder, &admin(&authority, folder.apiserver_urls())?)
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
pub fn issue_certificate(folder: &Folder, authority: &Authority, member: MemberName) -> anyhow::Result<()> {
    let nodes = folder.options().nodes;
    let address_of = |index| folder.description.network.node_address(index, nodes);
    let addresses = match member.role {
        Role::Apiserver => addresses_of_apiserver(folder, member.index),
        Role::Kubelet => vec![address_of(member.index)],
        Role::Crowd => (0..nodes).map(address_of).collect(),
        Role::ControllerManager | Role::Links | Role::Runtime => Vec::new(),
    };
    certify(&folder.pki(), authority, member, &addresses, nodes)
}

/// Issues the certificate of one member, if it needs one, for a server at `addresses`. `nodes` is the number of nodes
/// in a multi-node kubelet.
pub fn certify(
    pki: &Path,
    authority: &Authority,
    member: MemberName,
    addresses: &[String],
    nodes: usize,
) -> anyhow::Result<()> {
    let node = format!("system:node:node-{}", member.index);
    let crowd = format!("system:node-crowd:0..{nodes}");
    let (user, group) = match member.role {
        Role::Apiserver => (MEMBER, "system:masters"),
        Role::ControllerManager => ("system:kube-controller-manager", "system:controllers"),
        Role::Kubelet => (node.as_str(), "system:nodes"),
        Role::Crowd => (crowd.as_str(), "system:node-crowds"),
        Role::Links | Role::Runtime => return Ok(()),
    };
    // A kubelet's certificate must not contain the API servers' name.
    let server_name = (member.role == Role::Apiserver).then_some(APISERVER);
    authority.issue_to(pki, &member.to_string(), &Subject { user, group, addresses, server_name })
}

fn addresses_of_apiserver(folder: &Folder, index: usize) -> Vec<String> {
    let network = folder.description.network;
    let address = network.apiserver(index);
    let host = address.split(':').next().unwrap_or_default();
    let shared = network.any_apiserver(PORT).ip().to_string();
    vec![host.to_owned(), shared, network.kubernetes_service(), "127.0.0.1".to_owned()]
}

/// Enables the shared API server address in a cluster created by an earlier release, unless an API server is running.
pub fn share_address(folder: &mut Folder, alive: &[MemberName]) -> anyhow::Result<()> {
    let is_running = alive.iter().any(|member| member.role == Role::Apiserver);
    // Without the CA key, no certificates can be issued, so leave the cluster unchanged.
    if folder.description.shared_address || is_running || !Authority::has_key(&folder.pki()) {
        return Ok(());
    }
    let authority = Authority::open(&folder.pki())?;
    let mut apiservers = folder.members().into_iter().filter(|member| member.role == Role::Apiserver);
    apiservers.try_for_each(|apiserver| issue_certificate(folder, &authority, apiserver))?;
    folder.set_shared_address()
}

/// Updates the kubeconfig to the current apiservers.
pub fn update_kubeconfig(folder: &Folder) -> anyhow::Result<()> {
    let config = Kubeconfig::read(&folder.kubeconfig())?;
    let entry = config.current()?;
    if entry.endpoints == folder.apiserver_urls() && config.server()? == folder.server() {
        return Ok(());
    }
    write_kubeconfig(folder, &ClusterEntry { endpoints: folder.apiserver_urls(), ..entry })
}

fn write_kubeconfig(folder: &Folder, entry: &ClusterEntry) -> anyhow::Result<()> {
    let config = Kubeconfig::of(entry).behind(&folder.server());
    write_private(&folder.kubeconfig(), config.to_text().as_bytes())
}
