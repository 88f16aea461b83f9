//! Tests `ctl`, the binary of `cargo run`, with and without `squall` beside it.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use anyhow::ensure;
use squall_tests::{Ctl, Scratch};

use crate::SERIAL;

const INSTALL_COMMAND: &str = "cargo install --locked --path squall";
/// The commands that need `squall`, with their exit codes if it is missing.
const FULL_COMMANDS: [(&str, i32); 10] = [
    ("test", 2),
    ("test . --base origin/main", 2),
    ("test --explain rules", 2),
    ("explore --time-limit 5m -- ./operator", 2),
    ("envtest assets", 2),
    ("bench rollout", 2),
    ("get pods --server https://127.0.0.1:1", 1),
    ("--help", 0),
    ("test --help", 0),
    ("help bench", 0),
];

/// Installs `ctl` alone in a directory.
fn alone() -> anyhow::Result<(Scratch, Ctl)> {
    let (scratch, ctl) = Scratch::new()?;
    let (built, installed) = (ctl.binary().canonicalize()?, scratch.path().join("ctl"));
    fs::hard_link(&built, &installed).or_else(|_| fs::copy(&built, &installed).map(drop))?;
    Ok((scratch, ctl.with_binary(&installed)))
}

#[tokio::test]
async fn has_its_servers_and_the_crash_lab() -> anyhow::Result<()> {
    let _serial = SERIAL.lock().await;
    let (_scratch, ctl) = alone()?;
    for command in [
        "apiserver --help",
        "chaos run controller-killed --backend simulation",
        "cluster up --detach",
        "ctl create deployment kubia --image=luksa/kubia:v1",
        "rollout status deployment kubia",
        "why deployment kubia",
        "cluster down --delete",
    ] {
        ctl.succeed(command).await?;
    }
    Ok(())
}

#[tokio::test]
async fn says_how_to_get_what_it_lacks() -> anyhow::Result<()> {
    let _serial = SERIAL.lock().await;
    let (_scratch, ctl) = alone()?;
    for (command, code) in FULL_COMMANDS {
        let output = ctl.run(command).await?;
        let text = if code == 0 { &output.stdout } else { &output.stderr };
        ensure!(output.code == code && text.contains(INSTALL_COMMAND), "{command}: {output:?}");
    }
    Ok(())
}

#[tokio::test]
async fn hands_only_what_it_lacks_to_the_squall_beside_it() -> anyhow::Result<()> {
    let _serial = SERIAL.lock().await;
    let (scratch, ctl) = alone()?;
    let squall = scratch.path().join("squall");
    fs::write(&squall, "#!/bin/sh\necho \"squall $*\"\nexit 7\n")?;
    fs::set_permissions(&squall, fs::Permissions::from_mode(0o755))?;
    let scenario = "{name: a, title: b, arms: [{name: c, steps: [{application: a.yaml}]}]}";
    fs::write(scratch.path().join("a.yaml"), scenario)?;
    let others = [
        "get pods --kubeconfig /dev/stdin",
        "why deployment/web",
        "chaos run a.yaml --backend simulation",
        "chaos sweep -f a.yaml -- apply -f b",
    ];
    for command in FULL_COMMANDS.map(|(command, _)| command).into_iter().chain(others) {
        let output = ctl.run(command).await?;
        ensure!(output.code == 7 && output.stdout == format!("squall {command}\n"), "{command}: {output:?}");
    }
    ctl.succeed("version --client").await?;
    ensure!(ctl.run("get --no-such-flag").await?.code == 2);
    Ok(())
}
