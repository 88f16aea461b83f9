//! The layout, which assigns members (the cluster's processes) to hosts. It is a pure function of the previous layout
//! and the user's hosts file. Member numbers are never reused, because a new API server with an old Raft ID but no data
//! would violate Raft's guarantees.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::path::Path;

use anyhow::{bail, ensure};
use serde::{Deserialize, Serialize};
use squall_server::flags::{Recovery, TimingProfile};

use super::Step;
use super::network::{MAX_NODES, Network};
use crate::addresses::MAX_APISERVERS;

/// The hosts file that a user writes.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct HostsFile {
    /// The address range of Services and pods: a /16 that nothing else uses.
    #[serde(default)]
    pub network: Network,
    /// The timing profile.
    #[serde(default = "default_timing")]
    pub timing: TimingProfile,
    /// How the members recover from faults. Without it, a cluster keeps its mode.
    #[serde(default)]
    pub recovery: Option<Recovery>,
    /// As in kubeadm: the address of a load balancer in front of the API servers, or a DNS name that resolves to all of
    /// them.
    #[serde(default)]
    pub control_plane_endpoint: Option<String>,
    /// The hosts.
    pub hosts: Vec<HostEntry>,
}

/// A host in the hosts file.
#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct HostEntry {
    /// The name of the host, which is also the name of its directory.
    pub name: String,
    /// The address at which the other hosts reach this host.
    pub address: Ipv4Addr,
    /// The address on which the API server listens, if it differs from `address`, for example behind NAT.
    #[serde(default)]
    pub listen: Option<Ipv4Addr>,
    /// Whether the host runs an API server.
    #[serde(default = "yes")]
    pub apiserver: bool,
    /// Whether the host runs a controller manager.
    #[serde(default = "yes")]
    pub controller_manager: bool,
    /// The number of nodes on the host.
    #[serde(default = "one")]
    pub nodes: usize,
}

/// Defaults to the Kubernetes timing, because the latency between hosts is higher than between local processes.
fn default_timing() -> TimingProfile {
    TimingProfile::K8s
}

fn yes() -> bool {
    true
}

fn one() -> usize {
    1
}

/// The assignment of members to hosts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Layout {
    pub network: Network,
    pub timing: TimingProfile,
    #[serde(default = "Recovery::of_unmarked_cluster")]
    pub recovery: Recovery,
    #[serde(default)]
    pub control_plane_endpoint: Option<String>,
    pub hosts: Vec<Host>,
    /// The hosts that were removed from the hosts file but whose members are still in the cluster.
    pub leaving: Vec<Host>,
    next_apiserver: usize,
    next_controller_manager: usize,
    next_node: usize,
}

/// A host and the numbers of its members.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Host {
    pub name: String,
    pub address: Ipv4Addr,
    pub listen: Ipv4Addr,
    pub apiserver: Option<usize>,
    /// Whether the host's API server is an initial member of the Raft group. Otherwise it is added to the group later.
    pub founds: bool,
    pub controller_manager: Option<usize>,
    pub nodes: Vec<usize>,
}

impl Layout {
    /// Computes the layout for a hosts file. Hosts that already exist keep their members.
    pub fn next(before: Option<&Self>, file: &HostsFile) -> anyhow::Result<Self> {
        check(file)?;
        let mut next = before.cloned().unwrap_or_else(|| Self {
            network: file.network,
            timing: file.timing,
            recovery: Recovery::default(),
            control_plane_endpoint: None,
            hosts: Vec::new(),
            leaving: Vec::new(),
            next_apiserver: 0,
            next_controller_manager: 0,
            next_node: 0,
        });
        ensure!(next.network == file.network, "the network of a cluster cannot change: it has {}", next.network);
        next.timing = file.timing;
        next.recovery = file.recovery.unwrap_or(next.recovery);
        next.control_plane_endpoint.clone_from(&file.control_plane_endpoint);
        let known = std::mem::take(&mut next.hosts);
        for entry in &file.hosts {
            let host = match known.iter().find(|host| host.name == entry.name) {
                Some(host) => require_unchanged(host, entry)?,
                None => next.assign(entry, before.is_none()),
            };
            next.hosts.push(host);
        }
        let is_listed = |host: &Host| file.hosts.iter().any(|entry| entry.name == host.name);
        let stays = known.iter().any(|host| host.apiserver.is_some() && is_listed(host));
        ensure!(
            before.is_none() || stays,
            "none of the existing apiservers would remain; replace the hosts in several steps"
        );
        next.leaving.extend(known.into_iter().filter(|host| !is_listed(host)));
        if let Some(name) = next.hosts.iter().find(|host| next.leaving.iter().any(|gone| gone.name == host.name)) {
            bail!("a host {:?} is still leaving the cluster; give the new one another name", name.name);
        }
        ensure!(
            next.next_node <= MAX_NODES,
            "this cluster has used all {MAX_NODES} node numbers; create a new cluster"
        );
        Ok(next)
    }

    /// Assigns members to a new host.
    fn assign(&mut self, entry: &HostEntry, founds: bool) -> Host {
        let take = |next: &mut usize| {
            let number = *next;
            *next += 1;
            number
        };
        Host {
            name: entry.name.clone(),
            address: entry.address,
            listen: entry.listen.unwrap_or(entry.address),
            apiserver: entry.apiserver.then(|| take(&mut self.next_apiserver)),
            founds: entry.apiserver && founds,
            controller_manager: entry.controller_manager.then(|| take(&mut self.next_controller_manager)),
            nodes: (0..entry.nodes).map(|_| take(&mut self.next_node)).collect(),
        }
    }

    /// Returns the steps that lead from the previous layout to this one.
    pub fn steps(&self, before: Option<&Self>, dir: &Path, name: &str) -> Vec<Step> {
        let path = dir.to_string_lossy();
        let quoted = shlex::try_quote(&path).unwrap_or_else(|_| path.as_ref().into());
        // If nothing changed, list all steps again.
        let before = before.filter(|before| before.hosts != self.hosts);
        let is_new = |host: &Host| !before.is_some_and(|before| before.hosts.contains(host));
        let (new, old): (Vec<&Host>, Vec<&Host>) = self.hosts.iter().partition(|host| is_new(host));
        let route_command = |host: &Host| format!("sh {}/network.sh", host.name);
        let routing = old.into_iter().map(|host| Step { host: host.name.clone(), command: route_command(host) });
        let joining = new.into_iter().map(|host| Step {
            host: host.name.clone(),
            command: format!("{} && {name} cluster join {}", route_command(host), host.name),
        });
        let leaving = self.leaving.iter().map(|host| Step {
            host: String::new(),
            command: format!("{name} cluster leave {} --plan {quoted}", host.name),
        });
        // Update the existing hosts first, because they need routes to the new hosts.
        routing.chain(leaving).chain(joining).collect()
    }
}

fn require_unchanged(host: &Host, entry: &HostEntry) -> anyhow::Result<Host> {
    let is_same = host.address == entry.address
        && host.listen == entry.listen.unwrap_or(entry.address)
        && host.apiserver.is_some() == entry.apiserver
        && host.controller_manager.is_some() == entry.controller_manager
        && host.nodes.len() == entry.nodes;
    ensure!(
        is_same,
        "host {:?} has changed in the list; remove it, and add it under another name: its members keep their numbers",
        host.name
    );
    Ok(host.clone())
}

/// Returns whether `text` is a host name or address, with an optional port.
fn is_endpoint(text: &str) -> bool {
    let (host, port) = text.split_once(':').map_or((text, None), |(host, port)| (host, Some(port)));
    let is_label = |label: &str| !label.is_empty() && label.bytes().all(|c| c.is_ascii_alphanumeric() || c == b'-');
    host.split('.').all(is_label) && port.is_none_or(|port| port.parse::<u16>().is_ok_and(|port| port > 0))
}

/// Returns whether `name` is a valid host name. It must also work as a directory name next to the plan's other files.
fn is_name(name: &str) -> bool {
    let is_inner = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    let ends_well = !name.starts_with('-') && !name.ends_with('-');
    (1..=63).contains(&name.len()) && name.chars().all(is_inner) && ends_well && !matches!(name, "pki" | "kubeconfig")
}

fn check(file: &HostsFile) -> anyhow::Result<()> {
    let apiservers = file.hosts.iter().filter(|host| host.apiserver).count();
    ensure!(
        (1..=MAX_APISERVERS).contains(&apiservers),
        "{apiservers} hosts have an apiserver; a cluster has 1 to {MAX_APISERVERS}"
    );
    ensure!(file.hosts.iter().any(|host| host.controller_manager), "no host has a controller-manager");
    if let Some(endpoint) = &file.control_plane_endpoint {
        ensure!(
            is_endpoint(endpoint),
            "controlPlaneEndpoint is {endpoint:?}; it must be like 192.0.2.9:6443 or squall.example"
        );
    }
    let mut names = BTreeSet::new();
    let mut addresses = BTreeSet::new();
    for host in &file.hosts {
        ensure!(
            is_name(&host.name),
            "{:?} is not a valid host name; use lower case letters and digits, with \"-\" between them",
            host.name
        );
        ensure!(names.insert(&host.name), "two hosts are named {:?}", host.name);
        ensure!(addresses.insert(host.address), "two hosts have the address {}", host.address);
        ensure!(!file.network.has(host.address), "{} is in the network of services and pods", host.address);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(names: &[&str]) -> HostsFile {
        let entry = |name: &&str| HostEntry {
            name: (*name).to_owned(),
            address: Ipv4Addr::new(10, 0, 0, name.as_bytes()[0]),
            listen: None,
            apiserver: true,
            controller_manager: true,
            nodes: 2,
        };
        HostsFile {
            network: Network::default(),
            timing: TimingProfile::K8s,
            recovery: None,
            control_plane_endpoint: None,
            hosts: names.iter().map(entry).collect(),
        }
    }

    #[test]
    fn stored_layout_keeps_its_recovery() {
        let file = file(&["a"]);
        let new = Layout::next(None, &file).unwrap();
        assert_eq!(new.recovery, Recovery::Kubernetes);
        let mut stored = serde_json::to_value(new).unwrap();
        stored.as_object_mut().unwrap().remove("recovery");
        let stored: Layout = serde_json::from_value(stored).unwrap();
        assert_eq!(Layout::next(Some(&stored), &file).unwrap().recovery, Recovery::Squall);
        let changed = HostsFile { recovery: Some(Recovery::Kubernetes), ..file };
        assert_eq!(Layout::next(Some(&stored), &changed).unwrap().recovery, Recovery::Kubernetes);
    }

    fn steps(after: &Layout, before: Option<&Layout>) -> Vec<String> {
        let steps = after.steps(before, Path::new("p"), "ctl");
        steps.into_iter().map(|step| format!("{}: {}", step.host, step.command)).collect()
    }

    #[test]
    fn hosts_keep_members_and_numbers_are_not_reused() {
        let first = Layout::next(None, &file(&["a", "b", "c"])).unwrap();
        assert!(first.hosts.iter().all(|host| host.founds));
        assert_eq!(steps(&first, None)[2], "c: sh c/network.sh && ctl cluster join c");
        let second = Layout::next(Some(&first), &file(&["a", "d", "c"])).unwrap();
        let d = &second.hosts[1];
        assert_eq!((d.apiserver, &d.nodes, d.founds), (Some(3), &vec![6, 7], false));
        assert_eq!([&second.hosts[0], &second.hosts[2]], [&first.hosts[0], &first.hosts[2]]);
        let expected = [
            "a: sh a/network.sh",
            "c: sh c/network.sh",
            ": ctl cluster leave b --plan p",
            "d: sh d/network.sh && ctl cluster join d",
        ];
        assert_eq!(steps(&second, Some(&first)), expected);
        let again = Layout::next(Some(&second), &file(&["a", "d", "c"])).unwrap();
        let all = steps(&again, Some(&second));
        assert!(all.len() == 4 && all[0] == expected[2] && all[2] == expected[3], "{all:?}");
        assert!(Layout::next(Some(&second), &file(&["a", "b", "c"])).is_err(), "b has not left yet");
    }

    #[test]
    fn endpoint_is_host_with_optional_port() {
        for valid in ["192.0.2.9", "192.0.2.9:6443", "squall.example", "lb:443"] {
            assert!(is_endpoint(valid), "{valid}");
        }
        for invalid in ["", ":6443", "lb:", "lb:0", "lb:65536", "https://lb", "lb/x", "a b", "a..b", "lb:1:2", "@lb"] {
            assert!(!is_endpoint(invalid), "{invalid}");
        }
        let mut file = file(&["a"]);
        file.control_plane_endpoint = Some("https://lb".to_owned());
        assert!(Layout::next(None, &file).unwrap_err().to_string().starts_with("controlPlaneEndpoint is"));
    }

    #[test]
    fn invalid_hosts_file_is_rejected_with_reason() {
        let error_for = |change: fn(&mut HostsFile)| {
            let mut file = file(&["a", "b"]);
            change(&mut file);
            Layout::next(None, &file).unwrap_err().to_string()
        };
        assert!(error_for(|file| file.hosts[1].name = "a".to_owned()).contains("two hosts are named"));
        for name in ["../a", "", "-a", "a-", "pki", "A"] {
            let mut file = file(&["a", "b"]);
            name.clone_into(&mut file.hosts[1].name);
            assert!(Layout::next(None, &file).unwrap_err().to_string().contains("not a valid host name"), "{name}");
        }
        assert!(error_for(|file| file.hosts[1].address = file.hosts[0].address).contains("two hosts have the address"));
        assert!(error_for(|file| file.hosts[1].address = [10, 77, 1, 1].into()).contains("network of services"));
        assert!(error_for(|file| file.hosts.iter_mut().for_each(|host| host.apiserver = false)).starts_with("0 hosts"));
        let first = Layout::next(None, &file(&["a"])).unwrap();
        assert!(Layout::next(Some(&first), &file(&["b"])).unwrap_err().to_string().contains("several steps"));
        let mut moved = file(&["a"]);
        moved.hosts[0].address = [10, 0, 0, 1].into();
        assert!(Layout::next(Some(&first), &moved).unwrap_err().to_string().contains("another name"));
    }
}
