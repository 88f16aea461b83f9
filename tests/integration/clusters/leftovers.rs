//! Tests launchers (commands such as `cluster up`, which start a cluster's processes) that are interrupted, race each
//! other, or find a partly broken cluster. No process may be leaked, and no healthy process may be stopped.

use std::fs;

use rustix::process::Signal;
use squall_cluster::{Cluster, Lifetime};
use squall_tests::processes::{cluster_dir, processes_in, send_signal, wait_for_no_processes_in};
use squall_tests::{Output, Scratch, running_members, wait_for};
use tokio::io::{AsyncBufReadExt, BufReader};

const UP: &str = "cluster up --detach --apiservers 1 --controller-managers 1 --nodes 1";

#[tokio::test]
async fn concurrent_launchers_create_one_cluster() {
    let (dir, ctl) = Scratch::new().unwrap();
    let (one, other) = tokio::join!(ctl.run(UP), ctl.run(UP));
    for output in [one.unwrap(), other.unwrap()] {
        assert_eq!(output.code, 0, "{output:?}");
    }
    let mut known: Vec<i32> =
        running_members(&ctl).await.unwrap().into_values().map(|pid| pid.try_into().unwrap()).collect();
    let mut running = processes_in(dir.path());
    known.sort_unstable();
    running.sort_unstable();
    assert_eq!(running, known);
    assert_eq!(known.len(), 4);

    // A start that races with a delete yields a cluster or an error, but never leaks a process.
    let (down, up) = tokio::join!(ctl.run("cluster down --delete"), ctl.run(UP));
    let down = down.unwrap();
    let up = up.unwrap();
    assert_eq!(down.code, 0, "{down:?}");
    if dir.path().join(".squall").exists() {
        ctl.succeed("cluster down --delete").await.unwrap();
    }
    assert_eq!(processes_in(dir.path()), [0; 0], "{up:?}");
}

#[tokio::test]
async fn failed_up_stops_only_the_processes_it_started() {
    let (dir, ctl) = Scratch::new().unwrap();
    ctl.succeed(UP).await.unwrap();
    let mut healthy = running_members(&ctl).await.unwrap();
    ctl.succeed("fault kill kubelet-0").await.unwrap();
    healthy.remove("kubelet-0");
    fs::remove_file(dir.path().join(".squall/pki/kubelet-0.crt")).unwrap();

    let output = ctl.run(UP).await.unwrap();
    assert_eq!(output.code, 1, "{output:?}");
    assert!(output.stderr.starts_with("error: kubelet-0 ended: "), "{output:?}");
    assert!(!output.stdout.contains("ready"), "{output:?}");
    assert_eq!(running_members(&ctl).await.unwrap(), healthy);
    ctl.succeed("cluster down").await.unwrap();
    wait_for_no_processes_in(dir.path()).await.unwrap();
}

#[tokio::test]
async fn up_fails_if_a_member_is_paused() {
    let (_dir, ctl) = Scratch::new().unwrap();
    ctl.succeed(UP).await.unwrap();
    let before = running_members(&ctl).await.unwrap();
    for member in ["runtime-0", "controller-manager-0", "apiserver-0"] {
        ctl.succeed(&format!("fault pause {member}")).await.unwrap();
        let output = ctl.run(UP).await.unwrap();
        assert_eq!(output.code, 1, "{output:?}");
        let fault = format!("the fault pause-1 (pause {member}) is active, and \"ctl fault heal pause-1\" ends it");
        assert_eq!(output.stderr, format!("error: {member} is paused; {fault}\n"));
        assert_eq!(running_members(&ctl).await.unwrap(), before);
        ctl.succeed(&format!("fault heal {member}")).await.unwrap();
    }
    ctl.succeed(UP).await.unwrap();
    ctl.succeed("cluster down").await.unwrap();
}

#[tokio::test]
async fn blocked_up_names_the_fault_and_leaves_no_member_unexplained() {
    let (_dir, ctl) = Scratch::new().unwrap();
    ctl.succeed(UP).await.unwrap();
    ctl.succeed("fault cut node-0 any --name wall").await.unwrap();
    ctl.succeed("fault kill kubelet-0 --name outage").await.unwrap();
    // The members of a command in the foreground end with it.
    for (command, is_stopped) in [("cluster up", true), (UP, false)] {
        let output = ctl.run(command).await.unwrap();
        assert!(output.code == 1 && output.stderr.contains("fault heal wall"), "{output:?}");
        assert!(!output.stderr.contains("not ready after"), "{output:?}");
        let list = ctl.succeed("fault list").await.unwrap().stdout;
        assert!(list.contains("outage") == is_stopped && !list.contains("not caused"), "{command}: {list}");
        assert_eq!(running_members(&ctl).await.unwrap().contains_key("kubelet-0"), !is_stopped, "{command}");
    }
    ctl.succeed("cluster down").await.unwrap();
    assert_eq!(ctl.succeed("fault list").await.unwrap().stdout, "no active faults\n");
    ctl.succeed("fault heal apiserver-0").await.unwrap();
    assert_eq!(ctl.succeed("fault list").await.unwrap().stdout, "no active faults\n");
    ctl.succeed("cluster down").await.unwrap();
}

#[tokio::test]
async fn owners_of_a_deleted_cluster_leave_its_successor_alone() {
    let (dir, ctl) = Scratch::new().unwrap();
    let mut owner = ctl.start(&UP.replace("--detach", &format!("--exit-with {}", std::process::id()))).unwrap();
    let mut lines = BufReader::new(owner.stdout.take().unwrap()).lines();
    while !lines.next_line().await.unwrap().unwrap().starts_with("the cluster ends with") {}
    let mut stale = Cluster::open(&dir.path().join(".squall"), Lifetime::Attached).unwrap();
    let member = stale.members()[1];
    stale.restart(member).unwrap();
    ctl.succeed("cluster down --delete").await.unwrap();
    ctl.succeed(UP).await.unwrap();
    let before = running_members(&ctl).await.unwrap();

    send_signal(owner.id(), Signal::TERM).unwrap();
    assert!(owner.wait().await.unwrap().success());
    let results = [stale.pause(member), stale.kill(member), stale.reload_members(), stale.down()];
    for result in results.into_iter().chain([stale.delete().map(drop)]) {
        assert!(result.unwrap_err().to_string().contains("was removed meanwhile"));
    }
    assert_eq!(running_members(&ctl).await.unwrap(), before);
    ctl.succeed("cluster down").await.unwrap();
}

#[tokio::test]
async fn signal_during_startup_leaves_no_processes() {
    for (signal, name) in [(Signal::INT, "SIGINT"), (Signal::TERM, "SIGTERM"), (Signal::HUP, "SIGHUP")] {
        let (dir, ctl) = Scratch::new().unwrap();
        let output = loop {
            let launcher = ctl.start("cluster up --detach").unwrap();
            let first = dir.path().join(".squall/members/apiserver-0.json");
            let started = || async { first.exists().then_some(()).ok_or("the member record does not exist") };
            wait_for("the first member", started).await.unwrap();
            send_signal(launcher.id(), signal).unwrap();
            let output = launcher.wait_with_output().await.unwrap();
            if output.status.code() != Some(0) {
                break output;
            }
            // The cluster became ready before the signal arrived; try again.
            ctl.succeed("cluster down --delete").await.unwrap();
        };
        assert_eq!(output.status.code(), Some(1));
        assert_eq!(String::from_utf8(output.stderr).unwrap(), format!("error: interrupted by {name}\n"));
        assert_eq!(processes_in(dir.path()), [0; 0], "after {name}");
        // The next start recovers from whatever state was left.
        let output = ctl.run("cluster up --detach").await.unwrap();
        assert_eq!(output.code, 0, "after {name}: {output:?}");
        ctl.succeed("cluster down").await.unwrap();
    }
}

#[tokio::test]
async fn signal_to_demo_removes_processes_and_directory() {
    let (_dir, ctl) = Scratch::new().unwrap();
    let launcher = ctl.start("demo").unwrap();
    let dir = || async { cluster_dir(launcher.id()).ok_or("no cluster directory yet") };
    let cluster = wait_for("the demo's cluster", dir).await.unwrap();
    send_signal(launcher.id(), Signal::TERM).unwrap();
    let output = launcher.wait_with_output().await.unwrap();
    assert_eq!(output.status.code(), Some(4));
    assert!(!cluster.exists(), "{} still exists", cluster.display());
    assert_eq!(processes_in(&cluster), [0; 0]);
}

#[tokio::test]
async fn processes_without_member_records_are_rediscovered() {
    let (dir, ctl) = Scratch::new().unwrap();
    ctl.succeed(UP).await.unwrap();
    let before = running_members(&ctl).await.unwrap();
    let records = dir.path().join(".squall/members");
    for entry in fs::read_dir(&records).unwrap() {
        fs::remove_file(entry.unwrap().path()).unwrap();
    }
    ctl.succeed(UP).await.unwrap();
    assert_eq!(running_members(&ctl).await.unwrap(), before, "the same processes should be rediscovered");

    for entry in fs::read_dir(&records).unwrap() {
        fs::remove_file(entry.unwrap().path()).unwrap();
    }
    ctl.succeed("cluster down").await.unwrap();
    wait_for_no_processes_in(dir.path()).await.unwrap();
}

#[tokio::test]
async fn cluster_identity_follows_a_moved_directory() {
    let (dir, ctl) = Scratch::new().unwrap();
    let moved = dir.path().join("moved");
    let copied = dir.path().join("copied");
    ctl.succeed(UP).await.unwrap();
    let before = running_members(&ctl).await.unwrap();
    fs::rename(dir.path().join(".squall"), &moved).unwrap();

    // Neither a new cluster at the old path nor a copy of the directory may affect the running processes.
    ctl.succeed(UP).await.unwrap();
    ctl.succeed("cluster down --delete").await.unwrap();
    let copy = std::process::Command::new("cp").arg("-r").args([&moved, &copied]).status().unwrap();
    assert!(copy.success());
    let output = ctl.run("cluster up --detach --dir copied").await.unwrap();
    assert_eq!(output.code, 1, "{output:?}");
    assert!(output.stderr.contains("are in use by another cluster"), "{output:?}");
    ctl.succeed("cluster down --delete --dir copied").await.unwrap();

    assert_eq!(processes_in(&moved).len(), before.len());
    ctl.succeed("get nodes --kubeconfig moved/kubeconfig").await.unwrap();
    let output = ctl.run("fault restart kubelet-0 apiserver-0 --dir moved").await.unwrap();
    assert_eq!(output.code, 0, "{output:?}");
    ctl.succeed("cluster up --detach --dir moved").await.unwrap();
    ctl.succeed("cluster down --dir moved").await.unwrap();
    assert_eq!(processes_in(dir.path()), [0; 0]);
}

#[tokio::test]
async fn processes_of_a_deleted_directory_are_stopped() {
    let (dir, ctl) = Scratch::new().unwrap();
    let cluster = dir.path().join(".squall");
    for command in ["cluster down", UP] {
        ctl.succeed(UP).await.unwrap();
        let before = processes_in(dir.path());
        fs::remove_dir_all(&cluster).unwrap();
        let output = ctl.run(command).await.unwrap();
        assert_eq!(output.code, 0, "{output:?}");
        assert!(output.stderr.contains("4 processes "), "{output:?}");
        assert!(processes_in(dir.path()).iter().all(|pid| !before.contains(pid)), "after {command}");
    }
    ctl.succeed("cluster down --delete").await.unwrap();
    assert_eq!(processes_in(dir.path()), [0; 0]);
}

#[tokio::test]
async fn down_stops_all_processes_despite_corrupt_state_files() {
    let (dir, ctl) = Scratch::new().unwrap();
    let cluster_json = dir.path().join(".squall/cluster.json");
    let record = dir.path().join(".squall/members/kubelet-0.json");
    ctl.succeed(UP).await.unwrap();
    let original = fs::read_to_string(&cluster_json).unwrap();

    // A process is still found if its record in `members/` is corrupt.
    let before = running_members(&ctl).await.unwrap();
    for damaged in ["{", r#"{"process": {"pid": 1, "started": 0}}"#] {
        fs::write(&record, damaged).unwrap();
        assert_eq!(running_members(&ctl).await.unwrap(), before, "{damaged}");
        ctl.succeed(UP).await.unwrap();
    }
    assert_eq!(processes_in(dir.path()).len(), before.len());

    // `cluster.json` lists fewer members than are running.
    fs::write(&cluster_json, original.replace("\"nodes\": 1", "\"nodes\": 0")).unwrap();
    ctl.succeed("cluster down").await.unwrap();
    assert_eq!(processes_in(dir.path()), [0; 0]);

    // `cluster.json` is unreadable.
    fs::write(&cluster_json, &original).unwrap();
    ctl.succeed(UP).await.unwrap();
    fs::write(&cluster_json, "{").unwrap();
    let output = ctl.run("cluster down").await.unwrap();
    assert_eq!(output.code, 0, "{output:?}");
    assert!(output.stderr.contains("stopped 4 processes that were running in .squall"), "{output:?}");
    assert!(output.stderr.contains("is damaged"), "{output:?}");
    assert_eq!(processes_in(dir.path()), [0; 0]);
}

#[tokio::test]
async fn partly_created_directory_is_recreated() {
    let (dir, ctl) = Scratch::new().unwrap();
    fs::create_dir_all(dir.path().join(".squall/pki")).unwrap();
    // The file `unfinished` marks a partly created cluster. If a user's file happens to have that name, nothing must be
    // removed.
    fs::write(dir.path().join(".squall/unfinished"), "mine").unwrap();
    let rejected = ctl.run(UP).await.unwrap();
    assert!(rejected.code == 1 && rejected.stderr.contains("belongs to no cluster"), "{rejected:?}");
    fs::write(dir.path().join(".squall/unfinished"), "ctl is creating a cluster in this folder\n").unwrap();
    ctl.succeed(UP).await.unwrap();
    assert_eq!(ctl.run("cluster down --delete").await.unwrap().stdout, "all members have stopped\nremoved .squall\n");
}

#[tokio::test]
async fn foreground_up_ends_with_its_cluster_and_spares_the_next() -> anyhow::Result<()> {
    let (_dir, ctl) = Scratch::new()?;
    let mut foreground = ctl.start("cluster up --apiservers 1 --controller-managers 1 --nodes 0")?;
    let mut lines = BufReader::new(foreground.stdout.as_mut().unwrap()).lines();
    while !lines.next_line().await?.unwrap().contains("Ctrl-C") {}
    // The command must notice the end of its cluster even if it looks only after the next start.
    send_signal(foreground.id(), Signal::STOP)?;
    ctl.succeed("cluster down").await?;
    ctl.succeed("cluster up --detach").await?;
    send_signal(foreground.id(), Signal::CONT)?;
    assert_eq!(Output::collect(foreground).await?.code, 0);
    ctl.succeed("get namespaces").await.map(drop)
}
