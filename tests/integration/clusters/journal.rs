//! Tests the journal, which is an apiserver's record of every change and its author. Every apiserver must record every
//! change, even across crashes, and must be able to replay any revision.

use std::path::Path;

use anyhow::{Context, bail, ensure};
use rustix::process::Signal;
use squall_client::{Client, ClusterEntry, Kubeconfig};
use squall_journal::Step;
use squall_tests::processes::send_signal;
use squall_tests::{Ctl, Scratch, holds, wait_for};

const CRD: &str = r#"{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
 "metadata": {"name": "gates.lab.example.com"},
 "spec": {"group": "lab.example.com", "scope": "Namespaced", "names": {"plural": "gates", "kind": "Gate"},
  "versions": [{"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": {"type": "object",
   "properties": {"spec": {"type": "object", "properties": {"width": {"type": "integer"}}}}}}}]}}"#;

/// The revision, key and user of a change.
type Change = (u64, String, String);

/// Reads the journal of one apiserver. Fails unless the journal starts at the empty store and has no gaps.
async fn read_journal(entry: &ClusterEntry, endpoint: &str) -> anyhow::Result<Vec<Change>> {
    let entry = ClusterEntry { endpoints: vec![endpoint.to_owned()], ..entry.clone() };
    let mut journal = Client::new(&entry)?.journal(0, false);
    let mut changes = Vec::new();
    while let Some(step) = journal.next().await? {
        match step {
            Step::Changed(change) => {
                changes.push((change.revision, change.key.to_string(), change.author.user.clone()));
            }
            Step::State => {
                let first = journal.player().revision();
                ensure!(first == Some(0), "the journal starts at {first:?}");
            }
            Step::Missing(revisions) => bail!("{endpoint} is missing {revisions:?}"),
        }
    }
    Ok(changes)
}

fn gate(width: u32) -> String {
    format!(
        r#"{{"apiVersion": "lab.example.com/v1", "kind": "Gate", "metadata": {{"name": "g"}}, "spec": {{"width": {width}}}}}"#
    )
}

#[tokio::test]
async fn every_apiserver_journals_every_change_across_crashes() {
    let (dir, ctl) = Scratch::new().unwrap();
    // A write that follows the death of the leader may have to be repeated.
    ctl.succeed("cluster up --detach --nodes 1 --recovery squall").await.unwrap();
    assert_eq!(ctl.run_with_input("create -f -", CRD).await.unwrap().code, 0);
    wait_for("the kind to be served", || async {
        let created = ctl.run_with_input("apply -f -", &gate(0)).await.map_err(|error| error.to_string())?;
        holds(created.code == 0, format!("{created:?}"))
    })
    .await
    .unwrap();
    for index in 0..3 {
        ctl.succeed(&format!("fault kill apiserver-{index}")).await.unwrap();
        let applied = ctl.run_with_input("apply -f -", &gate(index + 1)).await.unwrap();
        assert_eq!(applied.code, 0, "{applied:?}");
        ctl.succeed(&format!("create deployment web-{index} --image=luksa/kubia:v1")).await.unwrap();
        ctl.succeed(&format!("fault heal apiserver-{index}")).await.unwrap();
    }

    let entry = Kubeconfig::read(&dir.path().join(".squall/kubeconfig")).unwrap().current().unwrap();
    let mut journals = Vec::new();
    for endpoint in &entry.endpoints {
        journals.push(read_journal(&entry, endpoint).await.unwrap());
    }
    // `read_journal` has already checked that the revisions are consecutive.
    let common = journals.iter().map(Vec::len).min().unwrap();
    assert!(journals.iter().all(|journal| journal[0].0 == 1 && journal[..common] == journals[0][..common]));
    let gates = journals[0].iter().filter(|(_, key, user)| key == "gates.lab.example.com/default/g" && user == "admin");
    assert_eq!(gates.count(), 4, "expected one create and three updates");

    let history = ctl.succeed("history gate g").await.unwrap().stdout;
    assert!(
        history.contains("gate.lab.example.com/g created by admin") && history.contains("spec.width: 2 → 3"),
        "{history}"
    );
    check_replay(&ctl, &dir.path().join(".squall/data/apiserver-1/journal")).await.unwrap();
    ctl.succeed("cluster down --delete").await.unwrap();
}

/// Replays the journal of a running cluster at the revision of the Gate's second change.
async fn check_replay(ctl: &Ctl, journal: &Path) -> anyhow::Result<()> {
    let history = ctl.succeed("history gate g").await?.stdout;
    let second =
        history.lines().filter(|line| line.contains(" by ")).nth(2).context("the history has no second change")?;
    let revision = second.split(' ').next().context("the history line has no revision")?;
    let past = ctl.succeed(&format!("get gate g -o jsonpath={{.spec.width}} --at {revision}")).await?;
    ensure!(past.stdout == "2", "{past:?}");

    let replay = ctl.start(&format!("chaos replay {} --revision {revision}", journal.display()))?;
    let read = "--kubeconfig replay/kubeconfig get gate g -o jsonpath={.spec.width}";
    wait_for("the replay to serve", || async {
        let output = ctl.run(read).await.map_err(|error| error.to_string())?;
        holds(output.stdout == "2", format!("{output:?}"))
    })
    .await?;
    let rejected = ctl.run("--kubeconfig replay/kubeconfig delete gate g").await?;
    ensure!(rejected.code == 1 && rejected.stderr.contains("nothing in it can be changed"), "{rejected:?}");
    let later = "--kubeconfig replay/kubeconfig get gate g -o jsonpath={.spec.width} --at 0s";
    ensure!(ctl.succeed(later).await?.stdout == "3", "the replay lacks later revisions");
    send_signal(replay.id(), Signal::INT)?;
    replay.wait_with_output().await?;
    let gone = ctl.run("--kubeconfig replay/kubeconfig get gate g").await?;
    ensure!(gone.stderr.contains("No such file"), "the replay left its kubeconfig behind: {gone:?}");
    Ok(())
}
