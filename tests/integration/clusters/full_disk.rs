//! Tests an apiserver that cannot write to disk. It must stop while the other apiservers continue, and rejoin them once
//! it can write again.

use std::collections::BTreeSet;
use std::fs;

use squall_api::Kind;
use squall_api::core::v1::ConfigMap;
use squall_client::Api;
use squall_cluster::{MemberName, ProcessState};
use squall_tests::processes::limit_file_size;
use squall_tests::{Lab, Scratch, require, wait_for};

/// A file size limit above the size of the log after startup, and far below the total that the test writes.
const MAX_FILE_BYTES: u64 = 256 << 10;

/// Creates objects one by one until the member stops, and returns the names of the acknowledged objects.
async fn write_until_stopped(lab: &Lab, member: MemberName, round: usize) -> anyhow::Result<BTreeSet<String>> {
    let api: Api<ConfigMap> = Api::new(lab.client.clone(), "default");
    let mut acknowledged = BTreeSet::new();
    for number in 0..1_000 {
        let mut object = ConfigMap::default();
        object.metadata.name = format!("written-{round}-{number}");
        object.data.insert("value".to_owned(), "x".repeat(4_000));
        acknowledged.insert(api.create(object).await?.metadata.name);
        if lab.cluster.state(member).0 == ProcessState::Stopped {
            return Ok(acknowledged);
        }
    }
    anyhow::bail!("{member} is still running after {} writes", acknowledged.len())
}

#[tokio::test]
async fn member_with_full_disk_stops_and_rejoins() {
    let mut lab = Lab::with_size(3, 1, 0).await.unwrap();
    let mut acknowledged = BTreeSet::new();
    for round in 0..2 {
        let leader = lab.raft_leader().await.unwrap();
        let members = lab.cluster.members().into_iter().take(3);
        // First a follower, then the leader.
        let victim = members.into_iter().find(|member| (*member == leader) == (round == 1)).unwrap();
        limit_file_size(lab.cluster.state(victim).1.unwrap(), MAX_FILE_BYTES * (round as u64 + 1)).unwrap();
        let written = write_until_stopped(&lab, victim, round).await;
        acknowledged.extend(written.unwrap_or_else(|error| panic!("while {victim} could not write: {error:#}")));
        let log = fs::read_to_string(lab.cluster.log(victim)).unwrap();
        assert!(log.contains("raft stopped") && log.contains("File too large"), "{log}");
        lab.cluster.start(victim).unwrap();
        wait_for("the member to rejoin", || async { lab.wait_for_agreement().await }).await.unwrap();
    }
    let stored = lab.list(Kind::ConfigMap).await.unwrap();
    let stored: BTreeSet<String> = stored.iter().map(|object| object.meta().name.clone()).collect();
    assert_eq!(acknowledged.difference(&stored).collect::<Vec<_>>(), Vec::<&String>::new());
}

#[tokio::test]
async fn healing_restarts_a_member_that_meets_its_full_disk_meanwhile() {
    let (_scratch, ctl) = Scratch::new().unwrap();
    ctl.succeed("cluster up --detach --recovery squall --controller-managers 1 --nodes 1").await.unwrap();
    for round in 0..10 {
        ctl.succeed("fault full-disk apiserver-2").await.unwrap();
        let write = format!("create configmap c{round}");
        // The write may fail, if the member has taken it.
        let (written, healed) = tokio::join!(ctl.run(&write), ctl.succeed("fault heal --all"));
        written.and(healed).unwrap();
    }
    ctl.succeed("cluster down --delete").await.unwrap();
}

#[tokio::test]
async fn advice_for_a_full_disk_is_to_free_space() {
    let (scratch, ctl) = Scratch::new().unwrap();
    let script = format!(
        r#"mount -t tmpfs -o size=24m small disk && cd disk || exit 77
        ctl() {{ '{}' "$@"; }}
        ctl cluster up --detach --nodes 0 --controller-managers 1 && ctl create configmap kept || exit
        # A restart discards the torn last record, and so may find room for the few entries that it needs.
        for _ in {{1..50}}; do
            cat /dev/zero >> ballast
            while ctl create configmap "c$((n += 1))" --request-timeout=3s; do :; done
            ctl cluster up --detach > ../advice 2>&1 || break
        done
        rm ballast
        ctl cluster up --detach && ctl get configmap kept && ctl cluster down"#,
        ctl.binary().display()
    );
    fs::create_dir(scratch.path().join("disk")).unwrap();
    let mut shell = tokio::process::Command::new("unshare");
    shell
        .args(["--map-root-user", "--mount", "bash", "-c", &script])
        .current_dir(scratch.path())
        .env_remove("KUBECONFIG");
    let output = shell.output().await.unwrap();
    let advice = fs::read_to_string(scratch.path().join("advice"));
    if require("user namespaces", output.status.code() != Some(77) && !output.stderr.starts_with(b"unshare")) {
        assert!(output.status.success(), "{output:?}");
        let advice = advice.unwrap();
        assert!(
            advice.contains("free some space") && !advice.contains("restore") && !advice.contains("remove"),
            "{advice}"
        );
    }
}
