//! Tests that kubelets enforce NetworkPolicies on the connections of simulated containers.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use squall_tests::{Ctl, Scratch, holds, wait_for};

/// Only friends may reach the server, and a pod with the label `role=isolated` may reach nothing.
const POLICIES: &str = "
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: server}
spec:
  podSelector: {matchLabels: {role: server}}
  ingress: [{from: [{podSelector: {matchLabels: {role: friend}}}], ports: [{port: http}]}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: isolated}
spec: {podSelector: {matchLabels: {role: isolated}}, policyTypes: [Egress]}
";

/// The server and the client are on different nodes.
const PODS: &str = "
apiVersion: v1
kind: Service
metadata: {name: server}
spec: {selector: {role: server}, ports: [{port: 8000, targetPort: http}]}
---
apiVersion: v1
kind: Pod
metadata: {name: server, labels: {role: server}}
spec:
  nodeName: node-0
  containers:
  - name: app
    image: luksa/kubia:v1
    ports: [{name: http, containerPort: 8080}]
    readinessProbe: {httpGet: {path: /, port: http}, periodSeconds: 1}
---
apiVersion: v1
kind: Pod
metadata: {name: client, labels: {role: friend}}
spec:
  nodeName: node-1
  containers:
  - {name: app, image: busybox, command: [sh, -c, 'while true; do nc -zv -w 2 server 8000; sleep 1; done']}
";

/// A pod that succeeds only if its very first packet is dropped.
const NEW_POD: &str = "
apiVersion: v1
kind: Pod
metadata: {name: new, labels: {role: isolated}}
spec:
  restartPolicy: Never
  containers: [{name: app, image: busybox, command: [sh, -c, 'nslookup server | grep timed']}]
";

async fn apply(ctl: &Ctl, manifest: &str) {
    let applied = ctl.run_with_input("apply -f -", manifest).await.unwrap();
    assert_eq!(applied.code, 0, "{applied:?}");
}

/// Waits until the client's latest attempt to connect to the Service prints `expected`.
async fn wait_for_connection(ctl: &Ctl, expected: &str) {
    wait_for(expected, || async {
        let output = ctl.run("logs client --tail 1").await.unwrap();
        holds(output.stdout.contains(expected), format!("{output:?}"))
    })
    .await
    .unwrap();
}

async fn check_enforcement(nodes: usize) {
    let (_dir, ctl) = Scratch::new().unwrap();
    ctl.succeed(&format!("cluster up --detach --apiservers 1 --controller-managers 1 --nodes {nodes}")).await.unwrap();
    let set_role = async |role: &str| ctl.succeed(&format!("label pod client role={role} --overwrite")).await;
    apply(&ctl, POLICIES).await;
    apply(&ctl, PODS).await;
    // The server becomes an endpoint, so its probe is not blocked.
    wait_for_connection(&ctl, ") open").await;
    set_role("stranger").await.unwrap();
    wait_for_connection(&ctl, "Connection timed out").await;
    set_role("isolated").await.unwrap();
    wait_for_connection(&ctl, "bad address").await;

    apply(&ctl, NEW_POD).await;
    ctl.wait_for_value("get pod new -o jsonpath={.status.phase}", "Succeeded").await.unwrap();

    ctl.succeed("delete networkpolicies server isolated").await.unwrap();
    wait_for_connection(&ctl, ") open").await;
}

#[tokio::test]
async fn separate_kubelets_enforce_policies() {
    check_enforcement(2).await;
}

#[tokio::test]
async fn multi_node_kubelet_enforces_policies() {
    check_enforcement(16).await;
}

#[tokio::test]
async fn cluster_request_is_a_client_outside_the_cluster() {
    let (_dir, ctl) = Scratch::new().unwrap();
    ctl.succeed("cluster up --detach --apiservers 1 --controller-managers 1 --nodes 2").await.unwrap();
    apply(&ctl, PODS).await;
    wait_for_connection(&ctl, ") open").await;
    let request = async || ctl.run("cluster request server --count 2").await.unwrap();
    wait_for("a response", || async { holds(request().await.code == 0, "the requests fail".to_owned()) })
        .await
        .unwrap();
    for (ingress, is_blocked) in [
        ("[]", true),
        ("[{from: [{podSelector: {}}]}]", true),
        ("[{ports: [{port: http}]}]", false),
        ("[{from: [{ipBlock: {cidr: 0.0.0.0/0}}]}]", false),
    ] {
        let head = "apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: only}";
        apply(&ctl, &format!("{{{head}, spec: {{podSelector: {{}}, ingress: {ingress}}}}}")).await;
        let output = request().await;
        let is_attributed = output.stdout.contains("the NetworkPolicy only");
        assert_eq!((output.code != 0, is_attributed), (is_blocked, is_blocked), "{ingress}: {output:?}");
    }
}
