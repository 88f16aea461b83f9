//! Tests snapshots: saved from a running cluster, verified, and restored as a new cluster.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use serde_json::Value;
use squall_tests::{Rest, Scratch};

const KUBIA: &str = include_str!("../../../examples/chapter/kubia-deployment-and-service-v1.yaml");
const SIZE_FLAGS: &str = "--apiservers 1 --controller-managers 1 --nodes 1";

#[tokio::test]
async fn restored_cluster_has_the_snapshot_state() {
    let (dir, ctl) = Scratch::new().unwrap();
    ctl.succeed(&format!("cluster up --detach {SIZE_FLAGS}")).await.unwrap();
    assert_eq!(ctl.run_with_input("create -f -", KUBIA).await.unwrap().code, 0);
    ctl.succeed("rollout status deployment kubia").await.unwrap();
    let service = ctl.run("get service kubia -o json").await.unwrap().stdout;
    let saved = ctl.run("snapshot save kept").await.unwrap();
    assert!(saved.stdout.starts_with("saved ") && saved.stdout.ends_with(" in kept\n"), "{saved:?}");
    ctl.succeed("delete deployment kubia").await.unwrap();

    let status = ctl.run("snapshot status kept -o json").await.unwrap();
    let status: Value = serde_json::from_str(&status.stdout).unwrap();
    let metadata = fs::metadata(dir.path().join("kept")).unwrap();
    assert_eq!(status["bytes"], metadata.len());
    // Only the owner may read snapshots and Raft logs, because they contain Secrets.
    assert_eq!(metadata.permissions().mode() & 0o777, 0o600);
    let data = dir.path().join(".squall/data/apiserver-0/log");
    for file in fs::read_dir(data).unwrap() {
        assert_eq!(file.unwrap().metadata().unwrap().permissions().mode() & 0o777, 0o600);
    }
    assert_eq!(status["members"].as_object().unwrap().len(), 1);

    // The snapshot's addresses are in use while the original cluster runs.
    let output = ctl.run("snapshot restore kept --dir again").await.unwrap();
    assert_eq!(output.code, 1);
    assert!(output.stderr.contains("stop that cluster first: the addresses 127."), "{}", output.stderr);
    ctl.succeed("cluster down").await.unwrap();

    let output = ctl.run("snapshot restore kept --dir again --nodes 1").await.unwrap();
    assert_eq!(output.code, 0, "{output:?}");
    let revision = &status["revision"];
    assert!(output.stdout.contains(&format!("objects at revision {revision}\n")), "{}", output.stdout);
    let output = ctl.run("cluster up --detach --dir again").await.unwrap();
    assert_eq!(output.code, 0, "{output:?}");
    let restored = "--kubeconfig again/kubeconfig";
    let output = ctl.run(&format!("rollout status deployment kubia {restored}")).await.unwrap();
    assert!(output.stdout.ends_with("deployment \"kubia\" successfully rolled out\n"), "{output:?}");
    assert_eq!(ctl.run(&format!("get service kubia -o json {restored}")).await.unwrap().stdout, service);
    // The three restored apiservers accept writes.
    let output = ctl.run(&format!("scale deployment kubia --replicas=2 {restored}")).await.unwrap();
    assert_eq!(output.code, 0, "{output:?}");
    ctl.succeed(&format!("rollout status deployment kubia {restored}")).await.unwrap();
    ctl.succeed("cluster down --dir again").await.unwrap();
}

#[tokio::test]
async fn watch_from_any_earlier_timeline_has_expired() -> anyhow::Result<()> {
    let (dir, ctl) = Scratch::new()?;
    ctl.succeed(&format!("cluster up --detach {SIZE_FLAGS}")).await?;
    ctl.succeed("snapshot save kept").await?;
    // The second round restores the same snapshot again.
    for _ in 0..2 {
        let lost = ctl.succeed("create configmap lost -o jsonpath={.metadata.resourceVersion}").await?.stdout;
        ctl.succeed("cluster down --delete").await?;
        ctl.succeed(&format!("snapshot restore kept {SIZE_FLAGS}")).await?;
        ctl.succeed("cluster up --detach").await?;
        let watch = format!("/api/v1/configmaps?watch=1&timeoutSeconds=1&resourceVersion={}", lost.trim());
        let response = Rest::from_kubeconfig(&dir.path().join(".squall/kubeconfig"))?.text(&watch).await?;
        anyhow::ensure!(response.contains(r#""code":410"#), "{response}");
    }
    Ok(())
}

#[tokio::test]
async fn bad_snapshots_are_rejected_and_leave_no_files() {
    let (dir, ctl) = Scratch::new().unwrap();
    let output = ctl.run("snapshot status nosuch").await.unwrap();
    assert_eq!((output.stderr.as_str(), output.code), ("error: the path \"nosuch\" does not exist\n", 1));

    ctl.succeed(&format!("cluster up --detach {SIZE_FLAGS}")).await.unwrap();
    ctl.succeed("snapshot save kept").await.unwrap();
    let output = ctl.run("snapshot save nosuch/kept").await.unwrap();
    assert_eq!(output.code, 1);
    assert!(output.stderr.contains("No such file or directory"), "{}", output.stderr);
    let output = ctl.run("snapshot restore kept").await.unwrap();
    assert_eq!(output.code, 1);
    assert!(output.stderr.contains("there is already a cluster in "), "{}", output.stderr);
    ctl.succeed("cluster down").await.unwrap();

    let intact = fs::read(dir.path().join("kept")).unwrap();
    let mut flipped = intact.clone();
    flipped[intact.len() / 2] ^= 1;
    for (damaged, problem) in [(&intact[..intact.len() / 2], "the file is truncated"), (&flipped, "checksum")] {
        fs::write(dir.path().join("damaged"), damaged).unwrap();
        for command in ["snapshot status damaged", "snapshot restore damaged --dir again"] {
            let output = ctl.run(command).await.unwrap();
            assert_eq!((output.stdout.as_str(), output.code), ("", 1), "{command}");
            assert!(output.stderr.starts_with("error: snapshot damaged: "), "{}", output.stderr);
            assert!(output.stderr.contains(problem), "{}", output.stderr);
        }
        assert!(!dir.path().join("again").exists());
    }
    let remaining: Vec<_> = fs::read_dir(dir.path()).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    assert!(remaining.iter().all(|name| !name.to_string_lossy().contains(".tmp")), "{remaining:?}");
}
