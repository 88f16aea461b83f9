//! Tests the multi-node kubelet: each node has its own identity, and can be killed, restarted and partitioned on its
//! own.

use squall_client::TimedOut;
use squall_tests::{Ctl, Scratch, holds, running, wait_for};

const UP: &str = "cluster up --detach --apiservers 1 --controller-managers 1 --nodes 16";

/// Waits until the output of a command satisfies `predicate`.
async fn shows(ctl: &Ctl, words: &str, wanted: impl Fn(&str) -> bool) -> Result<(), TimedOut> {
    wait_for(&format!("the expected output of \"ctl {words}\""), || async {
        let output = ctl.run(words).await.map_err(|error| error.to_string())?;
        holds(wanted(&output.stdout), format!("{output:?}"))
    })
    .await
}

/// Returns how many nodes are ready.
fn ready(nodes: &str) -> usize {
    nodes.lines().filter(|line| line.contains(" Ready ")).count()
}

#[tokio::test]
async fn a_node_among_many_ends_returns_and_is_cut_off_alone() {
    let (_folder, ctl) = Scratch::new().unwrap();
    ctl.succeed(UP).await.unwrap();
    assert_eq!(
        running(&ctl).await.unwrap().keys().collect::<Vec<_>>(),
        ["apiserver-0", "controller-manager-0", "crowd-0"]
    );
    ctl.succeed("create deployment web --image=luksa/kubia:v1 --replicas=32").await.unwrap();
    ctl.succeed("rollout status deployment/web --timeout=60s").await.unwrap();
    let of_node = "get pods --field-selector spec.nodeName=node-7 -o jsonpath={.items[0].status.podIP}";
    let address = ctl.succeed(of_node).await.unwrap().stdout;
    let answers = || async { tokio::net::TcpStream::connect(format!("{address}:8080")).await.is_ok() };
    // Without a readiness probe, the pod is ready before it listens.
    wait_for("the pod to listen", || async { holds(answers().await, "the pod accepts no connections") }).await.unwrap();

    let killed = ctl.succeed("cluster kill node-7").await.unwrap().stdout;
    assert_eq!(killed, "runtime-7 killed\nkubelet-7 killed\n");
    assert!(!answers().await, "pods stop with their node");
    assert!(ctl.run("cluster status").await.unwrap().stderr.contains("kubelet-7 is not running"));
    assert_eq!(ctl.run("cluster kill node-7").await.unwrap().code, 1, "the node is already stopped");
    shows(&ctl, "get nodes --no-headers", |nodes| nodes.contains("node-7 ") && ready(nodes) == 15).await.unwrap();

    // `cluster up` restarts the killed node.
    ctl.succeed(UP).await.unwrap();
    shows(&ctl, "get nodes --no-headers", |nodes| ready(nodes) == 16).await.unwrap();
    wait_for("the pod to run again", || async { holds(answers().await, "the pod accepts no connections") }).await.unwrap();

    // If only the kubelet is killed, its pods keep serving.
    ctl.succeed("cluster kill kubelet-7").await.unwrap();
    assert!(answers().await);
    ctl.succeed("cluster restart kubelet-7").await.unwrap();

    ctl.succeed("fault cut node-3 any --name alone").await.unwrap();
    shows(&ctl, "get nodes --no-headers", |nodes| ready(nodes) == 15).await.unwrap();
    let healed = ctl.succeed("fault heal alone").await.unwrap();
    assert!(healed.stdout.contains("were held") && !healed.stdout.contains(" 0 requests"), "{healed:?}");
    shows(&ctl, "get nodes --no-headers", |nodes| ready(nodes) == 16).await.unwrap();

    for refused in ["cluster pause node-3", "fault cut node-3 apiserver-0", "fault clock node-3 5s"] {
        let output = ctl.run(refused).await.unwrap();
        assert!(output.code == 1 && output.stderr.contains("--processes"), "{refused}: {output:?}");
    }

    // Each write is attributed to its own node.
    let writes = ctl.succeed("history -A -o json").await.unwrap().stdout;
    let of = |user: &str| writes.lines().filter(|line| line.contains(&format!("\"system:node:{user}\""))).count();
    assert!((0..16).all(|index| of(&format!("node-{index}")) > 2));
    ctl.succeed("cluster down --delete").await.unwrap();
}

#[tokio::test]
async fn nodes_have_processes_of_their_own_if_asked_for() {
    let (_folder, ctl) = Scratch::new().unwrap();
    let up = "cluster up --detach --apiservers 1 --controller-managers 1 --nodes 16 --processes";
    ctl.succeed(up).await.unwrap();
    assert_eq!(running(&ctl).await.unwrap().len(), 2 + 2 * 16);
    let refused = ctl.run("cluster up --detach --nodes 200 --processes --dir other").await.unwrap();
    assert!(refused.stderr.contains("0 to 192 nodes with processes of their own, not 200"), "{refused:?}");
    ctl.succeed("cluster down --delete").await.unwrap();
}

#[tokio::test]
async fn few_nodes_share_a_process_on_request_and_an_idle_leader_rests() {
    let (_folder, ctl) = Scratch::new().unwrap();
    ctl.succeed("cluster up --detach --apiservers 1 --nodes 2 --shared").await.unwrap();
    let processes = ["apiserver-0", "controller-manager-0", "controller-manager-1", "crowd-0"];
    assert_eq!(running(&ctl).await.unwrap().keys().collect::<Vec<_>>(), processes);

    let lease = |field| format!("get leases -n kube-system -o jsonpath={{.items[0].spec.{field}}}");
    let (seconds, holder) = (lease("leaseDurationSeconds"), lease("holderIdentity"));
    shows(&ctl, &seconds, |seconds| seconds == "3").await.unwrap();
    ctl.succeed("create deployment web --image=luksa/kubia:v1").await.unwrap();
    shows(&ctl, &seconds, |seconds| seconds == "1").await.unwrap();
    shows(&ctl, &seconds, |seconds| seconds == "3").await.unwrap();
    let leader = ctl.succeed(&holder).await.unwrap().stdout;
    ctl.succeed(&format!("cluster kill {leader}")).await.unwrap();
    shows(&ctl, &holder, |holder| holder.starts_with("controller-manager") && holder != leader).await.unwrap();
}
