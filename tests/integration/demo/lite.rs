//! Tests `squall-lite`, the binary of `cargo run`.

use anyhow::ensure;
use squall_tests::{Ctl, Scratch};

use crate::SERIAL;

const INSTALL_COMMAND: &str = "cargo install --locked --path squall";

fn lite() -> anyhow::Result<(Scratch, Ctl)> {
    let (scratch, ctl) = Scratch::new()?;
    let binary = ctl.binary().with_file_name("squall-lite");
    Ok((scratch, ctl.with_binary(&binary)))
}

#[tokio::test]
async fn runs_the_demo_the_crash_lab_and_a_cluster() -> anyhow::Result<()> {
    let _serial = SERIAL.lock().await;
    let (_scratch, lite) = lite()?;
    for command in [
        "demo",
        "chaos run controller-killed --backend simulation",
        "cluster up --detach",
        "ctl create deployment kubia --image=luksa/kubia:v1",
        "rollout status deployment kubia",
        "why deployment kubia",
        "cluster down --delete",
    ] {
        lite.succeed(command).await?;
    }
    Ok(())
}

#[tokio::test]
async fn says_how_to_get_what_it_lacks() -> anyhow::Result<()> {
    let (_scratch, lite) = lite()?;
    for (command, code) in [
        ("test", 2),
        ("test . --base origin/main", 2),
        ("test --explain rules", 2),
        ("explore --time 5m -- ./operator", 2),
        ("envtest assets", 2),
        ("bench rollout", 2),
        ("get pods --server https://127.0.0.1:1", 1),
        ("--help", 0),
        ("test --help", 0),
        ("help bench", 0),
    ] {
        let output = lite.run(command).await?;
        let text = if code == 0 { &output.stdout } else { &output.stderr };
        ensure!(output.code == code && text.contains(INSTALL_COMMAND), "{command}: {output:?}");
    }
    Ok(())
}
