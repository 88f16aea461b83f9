//! Tests faults that are injected by hand with `squall fault`.

use serde_json::Value;
use squall_tests::{Scratch, wait_for};

#[tokio::test]
async fn fault_command_injects_lists_and_heals_faults() {
    let (_scratch, ctl) = Scratch::new().unwrap();
    let up = ctl.run("cluster up --detach --links --apiservers 1 --controller-managers 1 --nodes 1").await.unwrap();
    assert_eq!(up.code, 0, "{up:?}");
    assert_eq!(ctl.run("fault list").await.unwrap().stdout, "no active faults\n");
    let cut = ctl.run("fault cut client any").await.unwrap();
    assert_eq!((cut.code, cut.stdout.as_str()), (0, "cut-1: cut client ↔ any\n"), "{cut:?}");
    assert!(cut.stderr.contains("client-0.kubeconfig"), "{cut:?}");
    let linked = "--kubeconfig .squall/run/client-0.kubeconfig --request-timeout=1s get ns";
    let rejected = ctl.run(linked).await.unwrap();
    assert!(rejected.code == 1 && rejected.stderr.contains("Unable to connect"), "{rejected:?}");
    // The admin's kubeconfig does not go through the link proxy, so the cut does not affect it.
    ctl.succeed("get ns").await.unwrap();
    for command in ["clock kubelet-0 -1h", "hold controller-manager-0 --kind Pod", "slow-disk apiserver-0 --sync 5ms"] {
        let done = ctl.run(&format!("fault {command}")).await.unwrap();
        assert_eq!(done.code, 0, "{command}: {done:?}");
    }
    ctl.succeed("fault pause kubelet-0").await.unwrap();
    let list = ctl.run("fault list -o json").await.unwrap();
    let list: Value = serde_json::from_str(&list.stdout).unwrap();
    let names: Vec<&str> = list.as_array().unwrap().iter().filter_map(|fault| fault["name"].as_str()).collect();
    assert_eq!(names, ["cut-1/0", "clock-1", "hold-1", "disk-1", "kubelet-0"]);
    assert!(ctl.run("fault heal clock-1").await.unwrap().stderr.contains("kubelet-0 is frozen"));
    let healed = ctl.run("fault heal cut-1").await.unwrap();
    assert!(healed.stdout.contains("connections kept waiting"), "{healed:?}");
    ctl.succeed(linked).await.unwrap();
    let killed = ctl.run("fault kill node-0").await.unwrap();
    assert!(killed.stdout.starts_with("kill-1: "), "{killed:?}");
    let healed = ctl.run("fault heal kill-1").await.unwrap();
    assert_eq!(
        healed.stdout, "kill-1 healed (kill node-0): runtime-0 runs again; kubelet-0 runs again\n",
        "{healed:?}"
    );
    ctl.succeed("fault kill controller-manager-0").await.unwrap();
    ctl.succeed("fault heal --all").await.unwrap();
    assert_eq!(ctl.run("fault list").await.unwrap().stdout, "no active faults\n");
    let down = ctl.run("cluster down --delete").await.unwrap();
    assert_eq!(down.code, 0, "{down:?}");
}

#[tokio::test]
async fn node_partition_blocks_logs_and_history_shows_authors() {
    let (_scratch, ctl) = Scratch::new().unwrap();
    let size_flags = "--links --apiservers 1 --controller-managers 1 --nodes 1";
    let up = ctl.run(&format!("cluster up --detach {size_flags}")).await.unwrap();
    assert_eq!(up.code, 0, "{up:?}");
    for command in ["create deployment kubia --image=luksa/kubia:v1", "rollout status deployment kubia"] {
        let done = ctl.run(command).await.unwrap();
        assert_eq!(done.code, 0, "{done:?}");
    }
    let logs = "logs deployment/kubia --request-timeout=2s";
    // Without a readiness probe, the pod is ready before it listens.
    let listening = wait_for("the pod to listen", || async {
        let log_output = ctl.run(logs).await.unwrap();
        if log_output.stdout.contains("luksa/kubia:v1 listens") {
            Ok(log_output)
        } else {
            Err(format!("{log_output:?}"))
        }
    });
    let log_output = listening.await.unwrap();
    ctl.succeed("fault cut apiservers node-0 --one-way --reset").await.unwrap();
    let rejected = ctl.run(logs).await.unwrap();
    assert_eq!((rejected.code, rejected.stdout.as_str()), (1, ""), "{rejected:?}");
    let healed = ctl.run("fault heal --all").await.unwrap();
    assert!(
        healed.stdout.contains("apiservers → node-0") && healed.stdout.contains("connections broken off"),
        "{healed:?}"
    );
    assert_eq!(ctl.run(logs).await.unwrap().stdout, log_output.stdout);
    let history = ctl.succeed("history deployment kubia -o json").await.unwrap().stdout;
    let first: Value = serde_json::from_str(history.lines().next().unwrap()).unwrap();
    assert_eq!((&first["user"], &first["elected"]), (&Value::from("admin"), &Value::Null), "{first}");
    let pods = ctl.succeed("history po -o json").await.unwrap().stdout;
    let empty = ctl.succeed("history pods -n kube-public").await.unwrap();
    assert!(empty.stderr.starts_with("No changes found in kube-public namespace."), "{empty:?}");
    let is_controller_write = |line: &str| line.contains("pod/kubia-") && line.contains("controller-manager-0");
    assert!(pods.lines().any(is_controller_write), "{pods}");
    let down = ctl.run("cluster down --delete").await.unwrap();
    assert_eq!(down.code, 0, "{down:?}");
}

#[tokio::test]
async fn pods_and_nodes_are_broken_by_hand_and_judged_afterwards() {
    let (_scratch, ctl) = Scratch::new().unwrap();
    let wait_for_ready_pods = async |ready: &str| {
        let counted = wait_for("the ready pods", || async {
            let found = ctl.run("get deployment web -o jsonpath={.status.readyReplicas}").await.unwrap().stdout;
            squall_tests::holds(found.trim() == ready, found)
        });
        counted.await.unwrap();
    };
    for command in [
        "cluster up --detach --nodes 1",
        "create deployment web --image=luksa/kubia:v1 --replicas=2",
        "rollout status deployment web",
        "fault unready deployment/web",
    ] {
        ctl.succeed(command).await.unwrap();
    }
    wait_for_ready_pods("").await;
    // The fault must reach a node that did not exist, and pods that did not exist.
    for command in [
        "cluster add node",
        "drain node-0",
        "cluster remove node-0",
        "wait pods --all --for=jsonpath={.status.phase}=Running",
    ] {
        ctl.succeed(command).await.unwrap();
    }
    wait_for_ready_pods("").await;
    assert_eq!(ctl.run("get nodes -o name").await.unwrap().stdout, "node/node-1\n");
    assert_eq!(ctl.run("fault list").await.unwrap().stdout.matches("unready-1 ").count(), 1);
    ctl.succeed("fault heal unready-1").await.unwrap();
    wait_for_ready_pods("2").await;
    // No member knows of this fault, and yet the pods have their images back when it is healed.
    for command in [
        "run other --image=luksa/kubia:v1 -n kube-public",
        "fault pause node-1",
        "fault fail pod/other -n kube-public",
        "fault heal --all",
    ] {
        ctl.succeed(command).await.unwrap();
    }
    assert!(
        !ctl.run("get pods -n kube-public -o jsonpath={..spec.containers}").await.unwrap().stdout.contains("pause")
    );
    assert_eq!(ctl.run("fault pause pod/other").await.unwrap().code, 1);
    for command in [
        "fault kill deployment/web raft-leader",
        "wait pods --all --for=jsonpath={.status.containerStatuses[0].restartCount}=1",
        "rollout status deployment web",
    ] {
        ctl.succeed(command).await.unwrap();
    }
    // A stopped cluster cannot confirm its final state.
    for (code, next) in [(0, "cluster down"), (4, "cluster up --detach")] {
        let judged = ctl.run("chaos judge -o json").await.unwrap();
        assert_eq!(judged.code, code, "{judged:?}");
        let record = serde_json::from_str::<Value>(&judged.stdout).unwrap()[0].take();
        assert_eq!(record["faults"].as_array().unwrap().len(), 6, "{record}");
        assert!(record["verdict"]["dips"][0]["chargedTo"].to_string().contains("unready-1"), "{record}");
        ctl.succeed(next).await.unwrap();
    }
    ctl.succeed("cluster down --delete").await.unwrap();
}
