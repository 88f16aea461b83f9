//! The users of a pod: the clients that its policies allow at one time, so that a later change can be seen to lock them out.

use std::net::{IpAddr, Ipv4Addr};

use squall_api::labels::Labels;

use crate::evaluate::{Peer, blocks_egress, blocks_ingress};
use crate::pod::{NAMESPACE_NAME_LABEL, PodView};
use crate::policy::{Direction, PeerSelector, Policy};

/// An address outside any cluster, and that of a pod which does not exist.
const OUTSIDE: IpAddr = IpAddr::V4(Ipv4Addr::new(198, 51, 100, 1));
const ABSENT_POD: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
/// The namespace of a client in no particular one. It is no valid name, so no selector names it.
const ELSEWHERE: &str = "(elsewhere)";

/// A pod, and the workload that replaces it.
#[derive(Debug, Clone)]
pub struct Member {
    /// The name of the workload, or of the pod if it has none.
    pub workload: String,
    /// The pod.
    pub pod: PodView,
}

/// The clients that one peer of an ingress rule allows. The user is served as long as any of them is.
#[derive(Debug)]
pub struct User(Vec<Client>);

#[derive(Debug)]
struct Client {
    peer: Peer,
    /// The workload whose present pods stand for the client, if it exists.
    workload: Option<String>,
}

impl User {
    /// Returns a client at an address outside the cluster.
    #[must_use]
    pub fn outside() -> Self {
        Self(vec![Client { peer: Peer::Address(OUTSIDE), workload: None }])
    }

    /// Returns the users of a TCP port. There are none if only the nodes may connect.
    #[must_use]
    pub fn all_of(server: &Member, port: u16, policies: &[Policy], pods: &[Member]) -> Vec<Self> {
        let namespace = &server.pod.namespace;
        let existing = |is_chosen: &dyn Fn(&Member) -> bool| {
            let chosen = pods.iter().filter(|member| is_chosen(member));
            Vec::from_iter(
                chosen.map(|it| Client { peer: Peer::Pod(it.pod.clone()), workload: Some(it.workload.clone()) }),
            )
        };
        let absent = |peer| Client { peer, workload: None };
        let anyone = || {
            let unlabelled = [namespace, ELSEWHERE].map(|name| absent_pod(name, Labels::new(), Labels::new()));
            let others = existing(&|it| it.workload != server.workload || it.pod.namespace != *namespace);
            Vec::from_iter([Peer::Address(OUTSIDE)].into_iter().chain(unlabelled).map(absent).chain(others))
        };
        let named = |selector: &PeerSelector| match existing(&|it| selector.selects(namespace, &it.pod)) {
            clients if clients.is_empty() => Vec::from_iter(example(selector, namespace).map(absent)),
            clients => clients,
        };
        let mut isolating = policies.iter().filter(|it| it.isolates(&server.pod, Direction::Ingress)).peekable();
        let mut groups = Vec::from_iter(isolating.peek().is_none().then(anyone));
        for rule in isolating.flat_map(|policy| policy.rules(Direction::Ingress).unwrap_or_default()) {
            match &rule.peers {
                Some(selectors) => groups.extend(selectors.iter().map(named)),
                None => groups.push(anyone()),
            }
        }
        for clients in &mut groups {
            clients.retain(|client| blocking_policy(&client.peer, &server.pod, port, policies).is_none());
        }
        groups.into_iter().filter(|clients| !clients.is_empty()).map(Self).collect()
    }

    /// Returns a policy that keeps the user from a TCP port, unless one of its clients gets through.
    #[must_use]
    pub fn blocked_by<'a>(
        &self,
        server: &PodView,
        port: u16,
        policies: &'a [Policy],
        pods: &[Member],
    ) -> Option<&'a Policy> {
        let mut blocking = None;
        for Client { peer, workload } in &self.0 {
            let is_successor = |it: &&Member| {
                Some(&it.workload) == workload.as_ref()
                    && matches!(peer, Peer::Pod(old) if old.namespace == it.pod.namespace)
            };
            let successors = Vec::from_iter(pods.iter().filter(is_successor).map(|it| Peer::Pod(it.pod.clone())));
            for peer in if successors.is_empty() { std::slice::from_ref(peer) } else { &successors } {
                blocking = blocking.or(Some(blocking_policy(peer, server, port, policies)?));
            }
        }
        blocking
    }
}

fn blocking_policy<'a>(client: &Peer, server: &PodView, port: u16, policies: &'a [Policy]) -> Option<&'a Policy> {
    let egress = || {
        let Peer::Pod(client) = client else { return None };
        blocks_egress(policies, client, &Peer::Pod(server.clone()), "TCP", port)
    };
    blocks_ingress(policies, client, server, "TCP", port).or_else(egress)?.policies.first().copied()
}

/// Returns a client that a selector of a policy in `namespace` probably matches.
fn example(selector: &PeerSelector, namespace: &str) -> Option<Peer> {
    Some(match selector {
        PeerSelector::Addresses(block) => Peer::Address(block.example()?),
        PeerSelector::LocalPods(pods) => absent_pod(namespace, Labels::new(), pods.example()),
        PeerSelector::Pods { namespaces, pods } => {
            let labels = namespaces.example();
            let name = labels.get(NAMESPACE_NAME_LABEL).map_or(ELSEWHERE, String::as_str).to_owned();
            absent_pod(&name, labels, pods.example())
        }
    })
}

fn absent_pod(namespace: &str, namespace_labels: Labels, labels: Labels) -> Peer {
    let (namespace, address) = (namespace.to_owned(), Some(ABSENT_POD));
    Peer::Pod(PodView { namespace, namespace_labels, labels, address, named_ports: Vec::new() })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn member(workload: &str, app: &str, address: u8) -> Member {
        let (labels, address) = ([("app".to_owned(), app.to_owned())].into(), Some([127, 64, 0, address].into()));
        Member {
            workload: workload.to_owned(),
            pod: PodView { namespace: "shop".to_owned(), labels, address, ..PodView::default() },
        }
    }

    fn allow(from: &Value) -> Vec<Policy> {
        let ingress = if from.is_null() { json!([]) } else { json!([{"from": from}]) };
        vec![Policy::from_spec(
            "p",
            "shop",
            &json!({"podSelector": {"matchLabels": {"app": "web"}}, "ingress": ingress}),
        )]
    }

    #[test]
    fn update_locks_out_the_users_that_it_no_longer_allows() {
        let app = |name: &str| json!({"podSelector": {"matchLabels": {"app": name}}});
        let of = |names: &[&str]| allow(&names.iter().copied().map(app).collect());
        let block = |cidr: &str| allow(&json!([{"ipBlock": {"cidr": cidr, "except": ["10.0.0.0/24"]}}]));
        let namespace =
            |name: &str| allow(&json!([{"namespaceSelector": {"matchLabels": {NAMESPACE_NAME_LABEL: name}}}]));
        let (open, closed) = (Vec::new, || allow(&Value::Null));
        let no_egress = Policy::from_spec("e", "shop", &json!({"podSelector": {}, "policyTypes": ["Egress"]}));
        let server = member("web", "web", 1);
        /// The policies before and after, the label of `front` afterwards, and which users are locked out.
        type Case = (Vec<Policy>, Vec<Policy>, &'static str, &'static [bool]);
        let cases: [Case; 15] = [
            (open(), closed(), "front", &[true]),
            (open(), of(&["front"]), "front", &[false]),
            (open(), of(&["web"]), "front", &[true]),
            (open(), allow(&json!([{"podSelector": {}}])), "front", &[false]),
            (open(), vec![no_egress.clone()], "front", &[false]),
            (closed(), closed(), "front", &[]),
            (of(&["absent"]), of(&["absent"]), "front", &[false]),
            (of(&["front", "absent"]), of(&["absent"]), "front", &[true, false]),
            (of(&["front"]), of(&["renamed"]), "renamed", &[false]),
            (of(&["front"]), of(&["front"]), "renamed", &[true]),
            (of(&["front"]), [of(&["front"]), vec![no_egress]].concat(), "front", &[true]),
            (block("10.0.0.0/8"), block("10.0.0.0/8"), "front", &[false]),
            (block("10.0.0.0/8"), of(&["front"]), "front", &[true]),
            (namespace("edge"), namespace("edge"), "front", &[false]),
            (namespace("edge"), namespace("other"), "front", &[true]),
        ];
        for (index, (before, after, label, expected)) in cases.into_iter().enumerate() {
            let users = User::all_of(&server, 80, &before, &[server.clone(), member("front", "front", 2)]);
            let pods = [server.clone(), member("front", label, 3)];
            let locked_out =
                Vec::from_iter(users.iter().map(|user| user.blocked_by(&server.pod, 80, &after, &pods).is_some()));
            assert_eq!(locked_out, expected, "case {index}");
        }
    }
}
