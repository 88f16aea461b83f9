//! Tests that `chaos judge` passes only a cluster that ends well.

use anyhow::Result;
use squall_tests::{Ctl, Scratch, holds, wait_for};

const START: [&str; 4] = [
    "cluster up --detach --apiservers 1 --controller-managers 1 --nodes 1",
    "create deployment web --image=luksa/kubia:v1 --replicas=2",
    "expose deployment web --port=8080",
    "rollout status deployment web",
];

/// Runs commands, and waits for a verdict with this exit code and text.
async fn judge_after(ctl: &Ctl, commands: &[&str], code: i32, text: &str) -> Result<()> {
    for command in commands {
        ctl.succeed(command).await?;
    }
    let judged = wait_for(text, || async {
        let output = ctl.run("chaos judge").await.map_err(|error| error.to_string())?;
        holds(output.code == code && output.stdout.contains(text), format!("{output:?}"))
    });
    Ok(judged.await?)
}

#[tokio::test]
async fn final_state_decides_the_verdict() -> Result<()> {
    let (_scratch, ctl) = Scratch::new()?;
    judge_after(&ctl, &START, 0, "PASS").await?;
    let by_user = [
        "scale rs -l app=web --replicas=5",
        "scale deployment web --replicas=0",
        "wait pods --all --for=delete",
        "scale deployment web --replicas=2",
    ];
    judge_after(&ctl, &by_user, 0, "PASS").await?;
    judge_after(&ctl, &["set image deployment web kubia=luksa/kubia:missing"], 3, "is stuck").await?;
    judge_after(&ctl, &["rollout undo deployment web", "snapshot save saved"], 0, "PASS").await?;
    judge_after(&ctl, &["fault kill controller-managers"], 4, "no controller-manager is running").await?;
    judge_after(&ctl, &["fault kill node-0"], 4, "ready pods only on nodes that are down").await?;
    judge_after(&ctl, &["fault pause apiservers"], 4, "cannot be confirmed").await?;

    let restore = [
        "cluster down --delete",
        "snapshot restore saved --apiservers 1 --nodes 1",
        "cluster up --detach",
        "rollout status deployment web",
    ];
    judge_after(&ctl, &restore, 0, "PASS").await?;
    ctl.succeed("cluster down --delete").await.map(drop)
}

#[tokio::test]
async fn service_without_a_ready_pod_is_no_pass() -> Result<()> {
    let (_scratch, ctl) = Scratch::new()?;
    judge_after(&ctl, &START, 0, "PASS").await?;
    judge_after(&ctl, &["fault unready deployment/web"], 3, "has had no ready pod since").await?;
    judge_after(&ctl, &["fault heal --all", "rollout status deployment web"], 3, "had no ready pod for").await?;
    ctl.succeed("cluster down --delete").await.map(drop)
}
