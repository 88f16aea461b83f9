//! Tests what a lean simulation leaves out, and what it must keep.

use std::path::Path;

use anyhow::ensure;
use squall_cluster::TimingProfile;
use squall_lab::runner::{self, Backend, Observer, Record, RunOptions};
use squall_lab::scenario::Scenario;
use squall_referee::history::Subject;
use squall_referee::verdict::Outcome;

const DEPLOY: &str = "{ctl: 'create deployment web --image=luksa/kubia:v1 --replicas=2'}, \
                      {await: {rolledOut: {deployment: web}}}";

/// Returns the record of a run, and the size of its apiserver's Raft log.
async fn run(is_lean: bool, steps: &str) -> anyhow::Result<(Record, u64)> {
    let cluster = format!("{{apiservers: 1, controllerManagers: 1, nodes: 2, links: false, lean: {is_lean}}}");
    let text = format!("{{name: a, title: b, explain: c, cluster: {cluster}, arms: [{{name: d, steps: [{steps}]}}]}}");
    let scenario = Scenario::read(&text, "a.yaml", Path::new(".")).map_err(anyhow::Error::msg)?;
    let directory = tempfile::tempdir()?;
    let options = RunOptions::new(TimingProfile::K8s, None, directory.path().to_owned());
    let options = RunOptions { backend: Backend::Simulation, ..options };
    let record = runner::run(&scenario, &options, Observer::for_notes(|_| {})).await?;
    ensure!(record.verdict.outcome == Outcome::Pass, "{:?}", record.verdict.reasons);
    let mut bytes = 0;
    for file in std::fs::read_dir(directory.path().join("cluster/data/apiserver-0/log"))? {
        bytes += std::fs::read(file?.path())?.iter().filter(|byte| **byte != 0).count() as u64;
    }
    Ok((record, bytes))
}

fn has_normal_events(record: &Record) -> bool {
    let mut objects = record.history.changes.iter().map(|change| &change.object);
    objects.any(|object| matches!(object, Subject::Event(event) if event.r#type == "Normal"))
}

#[tokio::test]
async fn lean_cluster_has_no_normal_events_and_no_log() -> anyhow::Result<()> {
    let ((full, full_log), (lean, lean_log)) = (run(false, DEPLOY).await?, run(true, DEPLOY).await?);
    assert!(has_normal_events(&full) && !has_normal_events(&lean));
    assert!(lean_log * 20 < full_log, "{lean_log} of {full_log} bytes");
    Ok(())
}

#[tokio::test]
async fn lean_apiserver_that_is_killed_keeps_its_writes() -> anyhow::Result<()> {
    let restart = "{fault: {kill: apiserver-0}, for: 2s}, {sleep: 10s}, {ctl: scale deployment web --replicas=3}, \
                   {await: {rolledOut: {deployment: web}}}";
    run(true, &format!("{DEPLOY}, {restart}")).await.map(drop)
}
