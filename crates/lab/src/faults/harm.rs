//! Determines the *harm* of a fault: how it affects requests to Services. The harm depends on the cluster processes
//! (members) and network links that the fault targets. The referee uses it to decide which failed requests the fault
//! explains.

use std::collections::BTreeSet;

use squall_cluster::{End, MemberName, Role};
use squall_referee::evidence::Harm;
use squall_server::faults::{LinkFault, Passage, WatchFault};

fn node_name(member: &MemberName) -> String {
    format!("node-{}", member.index)
}

/// Returns the node names of those `members` that have `role`.
fn nodes_with_role(members: &[MemberName], role: Role) -> BTreeSet<String> {
    members.iter().filter(|member| member.role == role).map(node_name).collect()
}

/// Returns the harm of sending a signal to `members`. `all` lists every member of the cluster. If the signal affects
/// the pods of some nodes, `node_harm` builds the harm from the names of those nodes.
pub fn process_harm(node_harm: fn(BTreeSet<String>) -> Harm, members: &[MemberName], all: &[MemberName]) -> Harm {
    let every_node = || nodes_with_role(all, Role::Kubelet);
    let count_apiservers = |among: &[MemberName]| among.iter().filter(|member| member.role == Role::Apiserver).count();
    let runtimes = nodes_with_role(members, Role::Runtime);
    let kubelets = nodes_with_role(members, Role::Kubelet);
    if members.iter().any(|member| matches!(member.role, Role::Links | Role::Crowd)) {
        // The link proxy carries all traffic between nodes, and the multi-node kubelet runs all nodes.
        node_harm(every_node())
    } else if !runtimes.is_empty() {
        node_harm(runtimes)
    } else if !kubelets.is_empty() {
        Harm::StaleEndpoints(kubelets)
    } else if count_apiservers(members) * 2 >= count_apiservers(all) && count_apiservers(members) > 0 {
        // Without a quorum, no node learns of endpoint changes.
        Harm::StaleEndpoints(every_node())
    } else {
        Harm::ControlPlane
    }
}

/// Returns whether both ends of a link can be nodes. An end of `None` matches any end.
pub fn carries_pod_traffic(from: Option<End>, to: Option<End>) -> bool {
    [from, to].into_iter().flatten().all(|end| matches!(end, End::Member(member) if member.role == Role::Kubelet))
}

/// Returns the harm of a fault on `links`. An end of `None` matches any end.
pub fn link_harm(link: &LinkFault, links: &[(Option<End>, Option<End>)], all: &[MemberName]) -> Harm {
    let kubelet = |end: &Option<End>| match end {
        Some(End::Member(member)) if member.role == Role::Kubelet => Some(node_name(member)),
        _ => None,
    };
    let named_nodes: BTreeSet<String> =
        links.iter().flat_map(|(from, to)| [kubelet(from), kubelet(to)]).flatten().collect();
    let are_between_nodes = links.iter().any(|(from, to)| carries_pod_traffic(*from, *to));
    match (are_between_nodes, named_nodes.is_empty()) {
        (true, affects_all_nodes) => {
            let nodes = if affects_all_nodes { nodes_with_role(all, Role::Kubelet) } else { named_nodes };
            if link.passage() == Passage::Reset { Harm::Resets(nodes) } else { Harm::Stalls(nodes) }
        }
        (false, false) => Harm::StaleEndpoints(named_nodes),
        (false, true) => Harm::ControlPlane,
    }
}

/// Returns the harm of withholding watch events from `members`.
pub fn watch_harm(watch: &WatchFault, members: &[MemberName]) -> Harm {
    let kubelets = nodes_with_role(members, Role::Kubelet);
    match matches!(watch.kind.as_str(), "" | "EndpointSlice" | "Service") && !kubelets.is_empty() {
        true => Harm::StaleEndpoints(kubelets),
        false => Harm::ControlPlane,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn members(names: &str) -> Vec<MemberName> {
        names.split_whitespace().map(|name| name.parse().unwrap()).collect()
    }

    fn node_set(names: &str) -> BTreeSet<String> {
        names.split_whitespace().map(str::to_owned).collect()
    }

    const ALL: &str =
        "links-0 apiserver-0 apiserver-1 apiserver-2 controller-manager-0 runtime-0 runtime-1 kubelet-0 kubelet-1";

    #[test]
    fn process_harm_depends_on_role_of_victims() {
        for (killed, harm) in [
            ("runtime-1 kubelet-1", Harm::Stops(node_set("node-1"))),
            ("kubelet-1", Harm::StaleEndpoints(node_set("node-1"))),
            ("links-0", Harm::Stops(node_set("node-0 node-1"))),
            ("apiserver-1", Harm::ControlPlane),
            ("apiserver-1 apiserver-2", Harm::StaleEndpoints(node_set("node-0 node-1"))),
            ("controller-manager-0", Harm::ControlPlane),
        ] {
            assert_eq!(process_harm(Harm::Stops, &members(killed), &members(ALL)), harm, "{killed}");
        }
    }

    #[test]
    fn link_harm_affects_traffic_only_between_nodes() {
        let end = |name: &str| (name != "any").then(|| name.parse::<End>().unwrap());
        let reset = LinkFault { passage: Passage::Reset.into(), ..LinkFault::default() };
        let held = LinkFault { passage: Passage::Held.into(), ..LinkFault::default() };
        for (from, to, link, harm) in [
            ("kubelet-1", "any", &held, Harm::Stalls(node_set("node-1"))),
            ("kubelet-1", "kubelet-0", &reset, Harm::Resets(node_set("node-0 node-1"))),
            ("any", "any", &held, Harm::Stalls(node_set("node-0 node-1"))),
            ("apiserver-0", "kubelet-1", &held, Harm::StaleEndpoints(node_set("node-1"))),
            ("apiserver-0", "any", &held, Harm::ControlPlane),
            ("client-0", "any", &held, Harm::ControlPlane),
        ] {
            assert_eq!(link_harm(link, &[(end(from), end(to))], &members(ALL)), harm, "{from} {to}");
        }
    }
}
