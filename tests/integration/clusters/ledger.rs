//! Tests that the list of faults is true, whatever commands run at once or are killed.

#![expect(clippy::unwrap_used, reason = "tests panic on failure")]

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Result, ensure};
use fastrand::Rng;
use futures_util::future::try_join_all;
use serde_json::{Value, json};
use squall_api::{Kind, Object};
use squall_client::{ResourceRef, WriteOptions, manifest};
use squall_cluster::ProcessState;
use squall_tests::{Ctl, Lab, Rest, Scratch, holds, wait_for};

const MEMBERS: [&str; 4] = ["apiserver-0", "controller-manager-0", "kubelet-0", "node-0"];
const NAMES: [&str; 2] = ["a", "b"];

/// Returns a command, and the time after which it is killed.
fn command(random: &mut Rng) -> (String, Option<Duration>) {
    let member = MEMBERS[random.usize(..MEMBERS.len())];
    let name = NAMES[random.usize(..NAMES.len())];
    let fault = match random.u8(..5) {
        0 => format!("fault kill {member}"),
        1 => format!("fault pause {member}"),
        2 => "fault clock apiserver-0 24h".to_owned(),
        _ => "fault cut client any --reset".to_owned(),
    };
    let line = match random.u8(..20) {
        0..4 => fault,
        4..7 => format!("{fault} --name {name}"),
        7..12 => format!("{fault} --name timed-{name} --for {}ms", random.u32(1..600)),
        12 => format!("fault heal {name}"),
        13 => format!("fault heal timed-{name}"),
        14 | 19 => format!("fault heal {member}"),
        15 => "fault heal --all".to_owned(),
        16 | 17 => format!("fault restart {member}"),
        _ => "cluster down".to_owned(),
    };
    (line, (random.u8(..3) == 0).then(|| Duration::from_millis(random.u64(..200))))
}

async fn listed(ctl: &Ctl) -> Result<Vec<Value>> {
    Ok(serde_json::from_str(&ctl.succeed("fault list -o json").await?.stdout)?)
}

/// Finds out what is broken without asking for faults.
async fn probe(lab: &Lab) -> Result<BTreeSet<String>> {
    let mut broken = BTreeSet::new();
    for member in lab.cluster.members() {
        match lab.cluster.state(member).0 {
            ProcessState::Stopped => broken.insert(format!("{member} not running")),
            ProcessState::Paused => broken.insert(format!("{member} frozen")),
            ProcessState::Running => false,
        };
    }
    if broken.iter().all(|text| !text.starts_with("apiserver")) {
        let object = Object::from_json(Kind::ConfigMap, json!({"metadata": {"name": "probe"}}))?;
        let (maps, options) =
            (ResourceRef::collection(Kind::ConfigMap, "default"), WriteOptions { dry_run: true, ..Default::default() });
        let created = lab.client.create(&maps, manifest(&object), options).await?.object()?;
        let skew = created.meta().creation_timestamp.timestamp().duration_since(jiff::Timestamp::now());
        broken.extend((skew.as_hours() > 12).then(|| "clock".to_owned()));
        let response = Rest::from_kubeconfig(&lab.cluster.kubeconfig())?.text("/api/v1/namespaces/default").await;
        broken.extend(response.is_err().then(|| "cut".to_owned()));
    }
    Ok(broken)
}

async fn compare(lab: &Lab, ctl: &Ctl) -> Result<()> {
    let rows = listed(ctl).await?;
    let observed = probe(lab).await?;
    // A frozen member ends its fault only when it resumes.
    let may_last = |row: &Value| {
        row["name"] != row["member"] && observed.contains(&format!("{} frozen", row["member"].as_str().unwrap()))
    };
    ensure!(
        rows.iter().all(|row| !row["fault"].to_string().contains("timed") || may_last(row)),
        "a timed fault lasts: {rows:?}"
    );
    let describe = |row: &Value| match (row["member"].as_str().unwrap(), row["text"].as_str().unwrap()) {
        (member, text) if row["name"] == member => format!("{member} {text}"),
        ("links-0", _) => "cut".to_owned(),
        _ => "clock".to_owned(),
    };
    let mut claimed: BTreeSet<String> = rows.iter().map(describe).collect();
    // Nothing can be seen behind an apiserver that does not run.
    if observed.iter().any(|text| text.starts_with("apiserver")) {
        claimed.retain(|text| text != "cut" && text != "clock");
    }
    ensure!(claimed == observed, "listed {rows:?}, but observed {observed:?}");
    Ok(())
}

async fn run_sequences(seeds: std::ops::Range<u64>) -> Result<()> {
    let lab = Lab::with_size(1, 1, 1).await?;
    let ctl = lab.ctl()?;
    for seed in seeds {
        let mut random = Rng::with_seed(seed);
        let users: Vec<Vec<_>> = (0..3).map(|_| (0..3).map(|_| command(&mut random)).collect()).collect();
        let act = async |commands: &Vec<(String, Option<Duration>)>| {
            for (line, lifetime) in commands {
                let mut child = ctl.start(line)?;
                if tokio::time::timeout(lifetime.unwrap_or(Duration::MAX), child.wait()).await.is_err() {
                    child.kill().await?;
                }
            }
            anyhow::Ok(())
        };
        try_join_all(users.iter().map(act)).await?;
        let context = format!("the list to be true after seed {seed}: {users:?}");
        wait_for(&context, || async { compare(&lab, &ctl).await.map_err(|error| format!("{error:#}")) }).await?;
        let healed = ctl.run("fault heal --all").await?;
        let left = (listed(&ctl).await?, probe(&lab).await?);
        ensure!(healed.code == 0 && left.0.is_empty() && left.1.is_empty(), "seed {seed}: {healed:?} left {left:?}");
    }
    Ok(())
}

#[tokio::test]
async fn listed_faults_are_those_that_a_probe_observes() -> Result<()> {
    run_sequences(0..6).await
}

#[tokio::test]
#[ignore = "takes minutes"]
async fn listed_faults_are_true_in_200_sequences() -> Result<()> {
    try_join_all((0..4).map(|part| run_sequences(part * 50..part * 50 + 50))).await.map(drop)
}

#[tokio::test]
async fn timer_ends_only_its_own_fault() -> Result<()> {
    let lab = Lab::with_size(1, 1, 1).await?;
    let ctl = lab.ctl()?;
    let start = async |line: &str, name: &str| {
        let child = ctl.start(line)?;
        ctl.wait_for_text("fault list", name).await.map(|_| child)
    };
    let mut timer = start("fault cut node-0 any --for 1h --name x", "cut node-0").await?;
    ensure!(ctl.run("fault cut client any --name x").await?.stderr.contains("is active"));
    ctl.succeed("fault heal x").await?;
    try_join_all(
        ["fault cut client any --name x", "fault cut node-0 any", "fault cut node-0 any"].map(|line| ctl.succeed(line)),
    )
    .await?;
    ensure!(timer.wait().await?.success());
    let ids = Vec::from_iter(listed(&ctl).await?.iter().map(|row| row["id"].to_string()));
    ensure!(ids == ["2", "3", "4"], "{ids:?}");

    // The waiting command has not timed out, and has already said why it waits.
    let waiting = ctl.run("get namespaces --request-timeout=4s").await?;
    ensure!(waiting.stderr.starts_with("warning: the fault x (cut client ↔ any)"), "{waiting:?}");

    let mut timer = start("fault kill controller-manager-0 --for 1h", "kill-1").await?;
    ctl.succeed("cluster down").await?;
    ensure!(timer.wait().await?.success());
    ensure!(lab.cluster.members().into_iter().all(|member| lab.cluster.state(member).0 == ProcessState::Stopped));
    Ok(())
}

#[tokio::test]
async fn overlapping_faults_end_separately() -> Result<()> {
    let lab = Lab::with_size(1, 1, 1).await?;
    let ctl = lab.ctl()?;
    for (first, second, effect) in [
        ("pause kubelet-0", "pause node-0", "kubelet-0 frozen"),
        ("kill kubelet-0", "terminate node-0", "kubelet-0 not running"),
        ("clock apiserver-0 24h", "clock apiservers 24h", "clock"),
        ("cut client any --reset", "cut client apiservers --reset", "cut"),
    ] {
        for (ending, left) in [(" --for 1ms", "a"), ("b", "a"), ("a", "b")] {
            ctl.succeed(&format!("fault {first} --name a")).await?;
            let is_timed = ending.contains("--for");
            ctl.succeed(&format!("fault {second} --name b{}", if is_timed { ending } else { "" })).await?;
            if !is_timed {
                ctl.succeed(&format!("fault heal {ending}")).await?;
            }
            let (rows, broken) = (listed(&ctl).await?, probe(&lab).await?);
            let is_left = !rows.is_empty() && rows.iter().all(|row| row["fault"] == left);
            ensure!(is_left && broken.contains(effect), "{second} ended by {ending}: {rows:?} {broken:?}");
            ctl.succeed(&format!("fault heal {left}")).await?;
            ensure!(probe(&lab).await?.is_empty(), "{second} ended by {ending}");
        }
    }
    Ok(())
}

#[tokio::test]
async fn healing_ends_a_delay_that_has_begun() -> Result<()> {
    let lab = Lab::with_size(1, 1, 0).await?;
    let ctl = lab.ctl()?;
    for (fault, effect) in
        [("slow-disk apiservers --sync 1h", "1 fsyncs"), ("slow client any --delay 1h", "bytes delayed")]
    {
        ctl.succeed(&format!("fault {fault}")).await?;
        let mut write = ctl.start("label namespace default --overwrite touched=yes")?;
        ctl.wait_for_text("fault list", effect).await?;
        ctl.succeed("fault heal --all").await?;
        ensure!(write.wait().await?.success(), "{fault}");
    }
    Ok(())
}

#[tokio::test]
async fn armed_faults_start_at_their_triggers_and_why_names_them() -> Result<()> {
    let lab = Lab::with_size(1, 1, 1).await?;
    let ctl = lab.ctl()?;
    for line in [
        "fault pause deployment/none --after 1h --name never",
        "fault clock kubelet-0 1s --at POST\treplicasets --name early",
        r#"fault unready deployment/web --when {"pods":{"ready":2}} --name late"#,
    ] {
        ensure!(ctl.succeed(line).await?.stdout.contains("armed"));
    }
    ensure!(listed(&ctl).await?.iter().all(|row| row["armed"] == true));
    ctl.succeed("create deployment web --image=luksa/kubia:v1 --replicas=2").await?;
    let started = wait_for("two faults to start", || async {
        let rows = listed(&ctl).await.map_err(|error| error.to_string())?;
        holds(rows.iter().map(|row| &row["armed"]).eq(&[true, false, false]), format!("{rows:?}"))
    });
    started.await?;
    let diagnosis = ctl.wait_for_text("why deployment/web", "heal the fault late").await?;
    ensure!(diagnosis.starts_with("The fault early") && diagnosis.contains("ctl fault heal late"), "{diagnosis}");
    ensure!(
        ctl.succeed("fault heal --all")
            .await?
            .stdout
            .contains("never healed (pause deployment/none): it had not started")
    );
    ctl.succeed("rollout status deployment web").await?;

    let logs = [
        ctl.succeed("cluster logs controller-manager-0").await?.stdout,
        ctl.succeed("cluster logs kubelet-0").await?.stdout,
    ];
    for line in [
        "is now the leader",
        "scaled up replica set web-",
        "created 2 pods",
        "Started container",
        "Pod is ready",
        "Pod is not ready",
    ] {
        ensure!(logs.concat().contains(line), "no {line:?} in {logs:?}");
    }
    Ok(())
}

#[tokio::test]
async fn healing_also_ends_a_fault_whose_injection_waits_for_a_frozen_member() {
    let (_dir, ctl) = Scratch::new().unwrap();
    ctl.succeed("cluster up --detach --apiservers 1").await.unwrap();
    ctl.succeed("fault pause kubelet-1").await.unwrap();
    let mut injection = ctl.start("fault hold kubelets --name held").unwrap();
    ctl.wait_for_text("fault list", "held ").await.unwrap();
    ctl.succeed("fault heal --all").await.unwrap();
    injection.wait().await.unwrap();
    assert_eq!(ctl.succeed("fault list").await.unwrap().stdout, "no active faults\n");
}
