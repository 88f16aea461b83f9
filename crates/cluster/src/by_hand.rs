//! The certificates of a cluster whose processes the user starts by hand.

use std::path::Path;

use anyhow::ensure;

use crate::addresses::Network;
use crate::certificates::issue_certificates;
use crate::cluster_dir::ClusterDir;
use crate::description::Description;
use crate::files::make_dir;
use crate::member::{MemberName, Role};
use crate::options::Options;
use crate::pki::ensure_service_account_key;

/// Writes `pki` and `kubeconfig` into a directory. Returns a line for each member, with the addresses that it must use.
pub fn write_certificates(path: &Path, apiservers: usize, nodes: usize) -> anyhow::Result<Vec<String>> {
    let options = Options { apiservers, controller_managers: 2, nodes, ..Options::default() };
    let mut description = Description::new(Network::BY_HAND, options);
    description.shared_address = false;
    let dir = ClusterDir::new(path.to_owned(), description);
    for taken in [dir.pki(), dir.kubeconfig()] {
        ensure!(!taken.exists(), "{} already exists; use another directory", taken.display());
    }
    make_dir(&dir.pki())?;
    issue_certificates(&dir)?;
    ensure_service_account_key(&dir.pki())?;
    let describe = |member: MemberName| match member.role {
        Role::Apiserver => Some(format!("{member} with --listen {}", dir.network().apiserver(member.index))),
        Role::Kubelet => {
            Some(format!("{member} with --node node-{} --pod-cidr {}", member.index, dir.node_range(member.index)))
        }
        Role::ControllerManager => Some(member.to_string()),
        Role::Links | Role::Runtime | Role::Crowd => None,
    };
    Ok(dir.members().into_iter().filter_map(describe).collect())
}
