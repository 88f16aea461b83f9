//! Tests the direct evaluation with tables, and the compiled rules against the direct evaluation.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use fastrand::Rng;
use serde_json::{Value, json};

use super::*;

const NAME_SERVER: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::new(169, 254, 1, 10)), 53);
const NODE: IpAddr = IpAddr::V4(Ipv4Addr::new(127, 1, 0, 250));

/// Returns a pod with the label `app`, whose namespace has the label `team`.
fn pod(namespace: &str, app: &str, last: u8, http_port: u16) -> PodView {
    PodView {
        namespace: namespace.to_owned(),
        namespace_labels: [("team".to_owned(), namespace.to_owned())].into(),
        labels: [("app".to_owned(), app.to_owned())].into(),
        address: Some([127, 1, 0, last].into()),
        named_ports: vec![("http".to_owned(), "TCP".to_owned(), http_port)],
    }
}

fn web() -> PodView {
    pod("shop", "web", 1, 8080)
}

fn policy(spec: Value) -> Policy {
    Policy::from_json(&json!({"metadata": {"name": "p"}, "spec": spec}), "shop")
}

fn filter(policies: &[Policy], pods: &[PodView]) -> Filter {
    Filter::new(compile(policies, Cluster { pods, node_addresses: &[NODE], name_server: NAME_SERVER }))
}

#[test]
fn policy_types_are_defaulted_and_pods_are_selected() {
    for (spec, expected) in [
        (json!(null), [true, false]),
        (json!({"podSelector": {"matchLabels": null}, "policyTypes": []}), [true, false]),
        (json!({"egress": []}), [true, false]),
        (json!({"egress": [{}]}), [true, true]),
        (json!({"policyTypes": ["Egress"], "ingress": [{}]}), [false, true]),
        (json!({"policyTypes": ["Ingress"], "egress": [{}]}), [true, false]),
        (json!({"podSelector": {"matchLabels": {"app": "web"}}}), [true, false]),
        (json!({"podSelector": {"matchLabels": {"app": "db"}}}), [false, false]),
        (json!({"podSelector": {"matchExpressions": [{"key": "app", "operator": "Exists"}]}}), [true, false]),
        (json!({"podSelector": {"matchExpressions": [{"key": "app", "operator": "Near"}]}}), [false, false]),
    ] {
        let policy = policy(spec.clone());
        let isolates = |pod| [Direction::Ingress, Direction::Egress].map(|direction| policy.isolates(&pod, direction));
        assert_eq!(isolates(web()), expected, "{spec}");
        assert_eq!(isolates(pod("other", "web", 2, 80)), [false, false], "{spec}");
    }
}

#[test]
fn ingress_rules_select_peers() {
    let peers = [
        ("self", Peer::Pod(web())),
        ("shop/api", Peer::Pod(pod("shop", "api", 2, 80))),
        ("ops/api", Peer::Pod(pod("ops", "api", 3, 80))),
        ("ops/db", Peer::Pod(pod("ops", "db", 4, 80))),
        ("10.1", Peer::Address([10, 1, 0, 1].into())),
        ("10.2", Peer::Address([10, 2, 0, 1].into())),
        ("pod?", Peer::AnyPodElsewhere),
        ("address?", Peer::AnyAddress),
    ];
    let all = "self shop/api ops/api ops/db 10.1 10.2 pod? address?";
    let api = json!({"matchLabels": {"app": "api"}});
    let ops = json!({"matchLabels": {"team": "ops"}});
    let named = |name: &str| json!({"matchLabels": {"kubernetes.io/metadata.name": name}});
    let from = |peers: Value| json!([{"from": peers}]);
    for (ingress, expected) in [
        (json!(null), "self"),
        (json!([]), "self"),
        (json!([{}]), all),
        (from(json!([])), all),
        (from(json!([{}])), "self"),
        (from(json!([{"podSelector": {}}])), "self shop/api"),
        (from(json!([{"podSelector": api, "namespaceSelector": null}])), "self shop/api"),
        (from(json!([{"namespaceSelector": {}}])), "self shop/api ops/api ops/db pod?"),
        (from(json!([{"namespaceSelector": ops, "podSelector": api}])), "self ops/api pod?"),
        (from(json!([{"namespaceSelector": ops}, {"podSelector": api}])), "self shop/api ops/api ops/db pod?"),
        (from(json!([{"namespaceSelector": named("ops")}])), "self ops/api ops/db pod?"),
        (from(json!([{"namespaceSelector": named("shop")}])), "self shop/api"),
        (from(json!([{"ipBlock": {"cidr": "10.0.0.0/8", "except": ["10.2.0.0/16"]}}])), "self 10.1 pod? address?"),
        (from(json!([{"ipBlock": {"cidr": "127.1.0.3/31"}}])), "self shop/api ops/api pod? address?"),
        (from(json!([{"ipBlock": {"cidr": "::/0"}}])), "self pod? address?"),
        (from(json!([{"ipBlock": {"cidr": "10.0.0.0/33"}}])), "self"),
    ] {
        let policies = [policy(json!({"ingress": ingress}))];
        let allowed = peers.iter().filter(|(_, peer)| blocks_ingress(&policies, peer, &web(), "TCP", 80).is_none());
        assert_eq!(allowed.map(|(name, _)| *name).collect::<Vec<_>>().join(" "), expected, "{ingress}");
    }
}

#[test]
fn rules_select_ports_of_the_accepting_pod() {
    let attempts = [("TCP", 80), ("TCP", 81), ("TCP", 8080), ("UDP", 80), ("UDP", 8080)];
    let client = pod("shop", "api", 2, 81);
    for (ports, expected) in [
        (json!([]), "TCP/80 TCP/81 TCP/8080 UDP/80 UDP/8080"),
        (json!([{}]), "TCP/80 TCP/81 TCP/8080"),
        (json!([{"protocol": "UDP"}]), "UDP/80 UDP/8080"),
        (json!([{"port": 80}, {"port": 8080, "protocol": "UDP"}]), "TCP/80 UDP/8080"),
        (json!([{"port": 80, "endPort": 81}]), "TCP/80 TCP/81"),
        (json!([{"port": "http"}]), "TCP/8080"),
        (json!([{"port": "http", "protocol": "UDP"}]), ""),
        (json!([{"port": "metrics"}]), ""),
        (json!([{"port": 65_616}]), ""),
    ] {
        let policies = [policy(json!({"ingress": [{"ports": ports}], "egress": [{"ports": ports}]}))];
        let mut allowed = Vec::new();
        for (protocol, port) in attempts {
            let ingress = blocks_ingress(&policies, &Peer::Pod(client.clone()), &web(), protocol, port);
            assert_eq!(ingress, blocks_egress(&policies, &client, &Peer::Pod(web()), protocol, port), "{ports}");
            allowed.extend(ingress.is_none().then(|| format!("{protocol}/{port}")));
        }
        assert_eq!(allowed.join(" "), expected, "{ports}");
    }
}

#[test]
fn policies_add_up_and_the_closest_is_named_first() {
    let policies = [policy(json!({})), policy(json!({"ingress": [{"ports": [{"port": 80}]}]}))];
    let blocked = |count: usize, port| blocks_ingress(&policies[..count], &Peer::AnyAddress, &web(), "TCP", port);
    assert_eq!(blocked(0, 80), None);
    assert_eq!(blocked(1, 80), Some(Blocked { policies: vec![&policies[0]], is_port_only: false }));
    assert_eq!(blocked(2, 80), None);
    assert_eq!(blocked(2, 81), Some(Blocked { policies: vec![&policies[1], &policies[0]], is_port_only: true }));
}

#[test]
fn egress_rules_decide_on_dns_and_external_hosts() {
    let dns_pods = json!([{"namespaceSelector": {}, "podSelector": {"matchLabels": {"k8s-app": "kube-dns"}}}]);
    for (rule, has_dns, may_leave) in [
        (json!({}), true, true),
        (json!({"to": dns_pods, "ports": [{"port": 53, "protocol": "UDP"}]}), true, false),
        (json!({"to": dns_pods, "ports": [{"port": "dns", "protocol": "UDP"}]}), true, false),
        (json!({"to": dns_pods}), true, false),
        (json!({"ports": [{"port": 53}]}), false, false),
        (json!({"to": [{"podSelector": {}}]}), false, false),
        (json!({"to": [{"ipBlock": {"cidr": "192.0.2.0/24"}}], "ports": [{"port": 443}]}), false, true),
    ] {
        let filter = filter(&[policy(json!({"egress": [rule]}))], &[web()]);
        let from = web().address.unwrap();
        assert_eq!(filter.allows(from, NAME_SERVER, "UDP"), has_dns, "{rule}");
        assert_eq!(filter.may_leave_cluster(from, "TCP", 443), may_leave, "{rule}");
    }
}

#[test]
fn replicas_share_their_rules_and_accept_nodes() {
    let pods: Vec<PodView> = (1..=100).map(|last| pod("shop", "web", last, 80)).collect();
    let policies = [policy(json!({"ingress": [{"from": [{"podSelector": {}}]}]}))];
    let rules = compile(&policies, Cluster { pods: &pods, node_addresses: &[NODE], name_server: NAME_SERVER });
    assert_eq!((rules.ingress.len(), rules.egress.len()), (1, 0));
    let filter = Filter::new(rules);
    let to = SocketAddr::from(([127, 1, 0, 1], 80));
    assert_eq!([NODE, [127, 1, 0, 251].into()].map(|from| filter.allows(from, to, "TCP")), [true, false]);
}

fn pick(rng: &mut Rng, choices: &Value) -> Value {
    rng.choice(choices.as_array().unwrap()).unwrap().clone()
}

fn random_list(rng: &mut Rng, item: impl Fn(&mut Rng) -> Value) -> Value {
    (0..rng.usize(..3)).map(|_| item(rng)).collect()
}

fn random_policy(rng: &mut Rng) -> Policy {
    let not_web = json!({"matchExpressions": [{"key": "app", "operator": "NotIn", "values": ["web"]}]});
    let pods = json!([null, {}, {"matchLabels": {"app": "web"}}, not_web]);
    let namespaces = json!([null, null, {}, {"matchLabels": {"team": "ops"}}]);
    let blocks = json!([{"cidr": "0.0.0.0/0", "except": ["127.1.0.2/31"]}, {"cidr": "127.1.0.0/30"}]);
    let ports =
        json!([{}, {"port": 80}, {"port": 81, "endPort": 82}, {"port": "http"}, {"port": "x"}, {"protocol": "UDP"}]);
    let peer = |rng: &mut Rng| match rng.u8(..4) {
        0 => json!({"ipBlock": pick(rng, &blocks)}),
        _ => json!({"podSelector": pick(rng, &pods), "namespaceSelector": pick(rng, &namespaces)}),
    };
    let rule = |rng: &mut Rng| {
        let peers = random_list(rng, peer);
        json!({"from": peers, "to": peers, "ports": random_list(rng, |rng| pick(rng, &ports))})
    };
    let spec = json!({
        "podSelector": pick(rng, &pods),
        "policyTypes": pick(rng, &json!([null, ["Ingress"], ["Egress"], ["Ingress", "Egress"]])),
        "ingress": random_list(rng, rule),
        "egress": random_list(rng, rule),
    });
    Policy::from_spec("p", rng.choice(["shop", "ops"]).unwrap(), &spec)
}

/// Returns whether the direct evaluation allows a connection at both ends.
fn is_allowed(policies: &[Policy], from: &Peer, to: &Peer, protocol: &str, port: u16) -> bool {
    !matches!(from, Peer::Pod(pod) if blocks_egress(policies, pod, to, protocol, port).is_some())
        && !matches!(to, Peer::Pod(pod) if blocks_ingress(policies, from, pod, protocol, port).is_some())
}

#[test]
fn compiled_rules_agree_with_direct_evaluation() {
    let mut outcomes = [0, 0];
    for seed in 0..300 {
        let mut rng = Rng::with_seed(seed);
        let policies: Vec<Policy> = (0..rng.usize(1..5)).map(|_| random_policy(&mut rng)).collect();
        let random_pod =
            |last| pod(rng.choice(["shop", "ops"]).unwrap(), rng.choice(["web", "db"]).unwrap(), last, rng.u16(80..83));
        let pods: Vec<PodView> = (1..=5).map(random_pod).collect();
        let filter = filter(&policies, &pods);
        let outside = IpAddr::from([192, 0, 2, 1]);
        let mut ends: Vec<(IpAddr, Peer)> =
            pods.into_iter().map(|pod| (pod.address.unwrap(), Peer::Pod(pod))).collect();
        ends.push((outside, Peer::Address(outside)));
        for ((source, from), (destination, to)) in ends.iter().flat_map(|from| ends.iter().map(move |to| (from, to))) {
            for (protocol, port) in [("TCP", 80), ("TCP", 81), ("TCP", 82), ("TCP", 83), ("UDP", 80)] {
                let expected = is_allowed(&policies, from, to, protocol, port);
                let actual = filter.allows(*source, SocketAddr::new(*destination, port), protocol);
                assert_eq!(actual, expected, "seed {seed}: {source} to {destination} on {protocol}/{port}");
                outcomes[usize::from(expected)] += 1;
            }
        }
    }
    assert!(outcomes.iter().all(|count| *count > 5_000), "denied and allowed: {outcomes:?}");
}
