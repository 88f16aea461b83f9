//! Tests the multi-node kubelet: one process, named `crowd-0`, that runs all nodes. Each node must still have its own
//! identity, and it must be possible to kill, restart and partition a single node.

use squall_tests::{Scratch, holds, running_members, wait_for};

const UP: &str = "cluster up --detach --apiservers 1 --controller-managers 1 --nodes 16";

/// Returns how many nodes are ready.
fn count_ready(nodes: &str) -> usize {
    nodes.lines().filter(|line| line.contains(" Ready ")).count()
}

#[tokio::test]
async fn single_node_can_be_killed_restarted_and_partitioned() {
    let (_dir, ctl) = Scratch::new().unwrap();
    ctl.succeed(UP).await.unwrap();
    assert_eq!(
        running_members(&ctl).await.unwrap().keys().collect::<Vec<_>>(),
        ["apiserver-0", "controller-manager-0", "crowd-0"]
    );
    ctl.succeed("create deployment web --image=luksa/kubia:v1 --replicas=32").await.unwrap();
    ctl.succeed("rollout status deployment/web --timeout=60s").await.unwrap();
    let pod_ip_query = "get pods --field-selector spec.nodeName=node-7 -o jsonpath={.items[0].status.podIP}";
    let address = ctl.succeed(pod_ip_query).await.unwrap().stdout;
    let accepts_connections = || async { tokio::net::TcpStream::connect(format!("{address}:8080")).await.is_ok() };
    // Without a readiness probe, the pod is ready before it listens.
    wait_for("the pod to listen", || async { holds(accepts_connections().await, "the pod accepts no connections") })
        .await
        .unwrap();

    let killed = ctl.succeed("fault kill node-7").await.unwrap().stdout;
    assert!(killed.contains("runtime-7") && killed.contains("kubelet-7"), "{killed}");
    assert!(!accepts_connections().await, "pods stop with their node");
    assert!(ctl.run("cluster status").await.unwrap().stderr.contains("kubelet-7 is not running"));
    assert_eq!(ctl.run("fault kill node-7").await.unwrap().code, 1, "the node is already stopped");
    ctl.wait_for_output("get nodes --no-headers", |nodes| nodes.contains("node-7 ") && count_ready(nodes) == 15)
        .await
        .unwrap();

    // `cluster up` restarts the killed node.
    ctl.succeed(UP).await.unwrap();
    ctl.wait_for_output("get nodes --no-headers", |nodes| count_ready(nodes) == 16).await.unwrap();
    wait_for("the pod to run again", || async { holds(accepts_connections().await, "the pod accepts no connections") })
        .await
        .unwrap();

    // If only the kubelet is killed, its pods keep serving.
    ctl.succeed("fault kill kubelet-7").await.unwrap();
    assert!(accepts_connections().await);
    ctl.succeed("fault heal kubelet-7").await.unwrap();

    ctl.succeed("fault cut node-3 any --name alone").await.unwrap();
    ctl.wait_for_output("get nodes --no-headers", |nodes| count_ready(nodes) == 15).await.unwrap();
    let healed = ctl.succeed("fault heal alone").await.unwrap();
    assert!(healed.stdout.contains("were held") && !healed.stdout.contains(" 0 requests"), "{healed:?}");
    ctl.wait_for_output("get nodes --no-headers", |nodes| count_ready(nodes) == 16).await.unwrap();

    for unsupported in ["fault pause node-3", "fault cut node-3 apiserver-0", "fault clock node-3 5s"] {
        let output = ctl.run(unsupported).await.unwrap();
        assert!(output.code == 1 && output.stderr.contains("--processes"), "{unsupported}: {output:?}");
    }

    // Each write is attributed to its own node.
    let writes = ctl.succeed("history -A -o json").await.unwrap().stdout;
    let writes_by =
        |user: &str| writes.lines().filter(|line| line.contains(&format!("\"system:node:{user}\""))).count();
    assert!((0..16).all(|index| writes_by(&format!("node-{index}")) > 2));
    ctl.succeed("cluster down --delete").await.unwrap();
}

#[tokio::test]
async fn processes_flag_gives_each_node_its_own_processes() {
    let (_dir, ctl) = Scratch::new().unwrap();
    let up = "cluster up --detach --apiservers 1 --controller-managers 1 --nodes 16 --processes";
    ctl.succeed(up).await.unwrap();
    assert_eq!(running_members(&ctl).await.unwrap().len(), 2 + 2 * 16);
    let rejected = ctl.run("cluster up --detach --nodes 200 --processes --dir other").await.unwrap();
    assert!(rejected.stderr.contains("0 to 192 nodes with processes of their own, not 200"), "{rejected:?}");
    ctl.succeed("cluster down --delete").await.unwrap();
}

#[tokio::test]
async fn shared_flag_shares_one_process_and_idle_leader_extends_its_lease() {
    let (_dir, ctl) = Scratch::new().unwrap();
    ctl.succeed("cluster up --detach --apiservers 1 --nodes 2 --multi-node-kubelet --recovery squall").await.unwrap();
    let processes = ["apiserver-0", "controller-manager-0", "controller-manager-1", "crowd-0"];
    assert_eq!(running_members(&ctl).await.unwrap().keys().collect::<Vec<_>>(), processes);

    let lease = |field| format!("get leases -n kube-system -o jsonpath={{.items[0].spec.{field}}}");
    let seconds = lease("leaseDurationSeconds");
    let holder = lease("holderIdentity");
    ctl.wait_for_output(&seconds, |seconds| seconds == "3").await.unwrap();
    ctl.succeed("create deployment web --image=luksa/kubia:v1").await.unwrap();
    ctl.wait_for_output(&seconds, |seconds| seconds == "1").await.unwrap();
    ctl.wait_for_output(&seconds, |seconds| seconds == "3").await.unwrap();
    let leader = ctl.succeed(&holder).await.unwrap().stdout;
    ctl.succeed(&format!("fault kill {leader}")).await.unwrap();
    ctl.wait_for_output(&holder, |holder| holder.starts_with("controller-manager") && holder != leader).await.unwrap();
}
