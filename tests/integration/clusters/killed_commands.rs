//! Kills the commands that change a cluster after each of their steps. The next command must finish or undo the work, or
//! say how.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use squall_server::faults::crash::KILL_AFTER_STEP;
use squall_tests::{Ctl, Scratch};

const UP: &str = "cluster up --detach";

/// Runs a command until it is killed after a step. Returns false if it has fewer steps, and has succeeded.
async fn is_killed_after(step: usize, ctl: &Ctl, command: &str) -> bool {
    let output = ctl.clone().with_env(KILL_AFTER_STEP, &step.to_string()).run(command).await.unwrap();
    assert!(output.code == -1 || (output.code == 0 && step > 4), "{command}, step {step}: {output:?}");
    output.code == -1
}

/// Returns the members whose names start with `prefix`, after checking that the whole cluster works.
async fn members_of_healthy_cluster(ctl: &Ctl, prefix: &str) -> Vec<String> {
    ctl.succeed("get configmap kept").await.unwrap();
    ctl.succeed("annotate configmap kept --overwrite written=yes").await.unwrap();
    let checked = ctl.wait_for_text("cluster check", "have the state").await.unwrap();
    let status = ctl.succeed("cluster status").await.unwrap();
    assert!(status.stderr.is_empty() && !status.stdout.contains("stopped"), "{status:?}");
    let names = |prefix| {
        Vec::from_iter(status.stdout.split_whitespace().filter(|it| it.starts_with(prefix)).map(str::to_owned))
    };
    assert!(checked.starts_with(&format!("all {} ", names("apiserver-").len())), "{checked}{status:?}");
    let mut nodes = Vec::from_iter(names("kubelet-").iter().map(|kubelet| kubelet.replace("kubelet", "node")));
    nodes.sort();
    ctl.wait_for_value("get nodes -o jsonpath={.items[*].metadata.name}", &nodes.join(" ")).await.unwrap();
    names(prefix)
}

/// Kills the addition of a member after each step, and then its removal. The next command is `cluster up`, and at every
/// other step the cluster is stopped before.
async fn survives_kills(role: &str, prefix: &str) {
    let (_scratch, ctl) = Scratch::new().unwrap();
    ctl.succeed(&format!("{UP} --apiservers 1 --controller-managers 1 --nodes 1")).await.unwrap();
    ctl.succeed("create configmap kept").await.unwrap();
    let add = format!("cluster add {role}");
    let remove = |member: &str| format!("cluster remove {}", member.replace("kubelet", "node"));
    for is_addition in [true, false] {
        for step in 1.. {
            let command = match is_addition {
                true => add.clone(),
                false => {
                    ctl.succeed(&add).await.unwrap();
                    // The older apiserver is the leader.
                    remove(&members_of_healthy_cluster(&ctl, prefix).await[0])
                }
            };
            let is_killed = is_killed_after(step, &ctl, &command).await;
            if step % 2 == 0 {
                ctl.succeed("cluster down").await.unwrap();
            }
            ctl.succeed(UP).await.unwrap();
            let members = members_of_healthy_cluster(&ctl, prefix).await;
            assert!(members.len() == 1 || (is_addition && members.len() == 2), "{command}, step {step}: {members:?}");
            if let [_, added] = &members[..] {
                ctl.succeed(&remove(added)).await.unwrap();
            }
            if !is_killed {
                break;
            }
        }
    }
}

#[tokio::test]
async fn apiserver_is_added_and_removed_despite_a_kill_after_any_step() {
    survives_kills("apiserver", "apiserver-").await;
}

#[tokio::test]
async fn node_is_added_and_removed_despite_a_kill_after_any_step() {
    survives_kills("node", "kubelet-").await;
}

#[tokio::test]
async fn killed_command_can_be_repeated() {
    let (_scratch, ctl) = Scratch::new().unwrap();
    ctl.succeed(&format!("{UP} --controller-managers 1 --nodes 0")).await.unwrap();
    ctl.succeed("create configmap kept").await.unwrap();
    for command in ["cluster add apiserver", "cluster remove apiserver-0"] {
        assert!(is_killed_after(4, &ctl, command).await);
        let status = ctl.succeed("cluster status").await.unwrap();
        assert!(status.stderr.contains("is being added or removed"), "{status:?}");
        ctl.succeed(command).await.unwrap();
    }
    assert_eq!(members_of_healthy_cluster(&ctl, "apiserver-").await, ["apiserver-1", "apiserver-2", "apiserver-4"]);
}

#[tokio::test]
async fn killed_restore_never_becomes_an_empty_cluster() {
    let (_scratch, ctl) = Scratch::new().unwrap();
    let size = "--apiservers 2 --controller-managers 1 --nodes 0";
    for command in [&format!("{UP} {size}"), "create configmap kept", "snapshot save saved", "cluster down --delete"] {
        ctl.succeed(command).await.unwrap();
    }
    let restore = format!("snapshot restore saved --dir .squall {size}");
    for step in 1.. {
        let is_killed = is_killed_after(step, &ctl, &restore).await;
        let up = ctl.run(UP).await.unwrap();
        if up.code != 0 {
            assert!(up.stderr.contains("was interrupted; repeat it with"), "step {step}: {up:?}");
            if step % 2 == 0 {
                ctl.succeed("cluster down --delete").await.unwrap();
            }
            ctl.succeed(&restore).await.unwrap();
            ctl.succeed(UP).await.unwrap();
        }
        ctl.succeed("get configmap kept").await.unwrap();
        ctl.succeed("cluster down --delete").await.unwrap();
        if !is_killed {
            break;
        }
    }
}

#[tokio::test]
async fn cluster_with_a_damaged_description_stops_and_is_deleted() {
    let (scratch, ctl) = Scratch::new().unwrap();
    let dir = scratch.path().join(".squall");
    for damage in ["", "{\"formatVersion\": 2}", "\0\0\0"] {
        ctl.succeed(&format!("{UP} --apiservers 1 --nodes 1")).await.unwrap();
        std::fs::write(dir.join("cluster.json"), damage).unwrap();
        let stopped = ctl.succeed("cluster down").await.unwrap();
        assert!(stopped.stderr.contains("cluster.json is damaged"), "{stopped:?}");
        assert_eq!(squall_tests::processes::processes_in(&dir), [0; 0]);
        ctl.succeed("cluster down --delete").await.unwrap();
        assert!(!dir.exists());
    }
    // Another program's directory is not a damaged cluster.
    std::fs::create_dir_all(dir.join("data")).unwrap();
    std::fs::write(dir.join("cluster.json"), "{}").unwrap();
    assert_eq!(ctl.run("cluster down --delete").await.unwrap().code, 1);
    assert!(dir.join("data").exists());
}
