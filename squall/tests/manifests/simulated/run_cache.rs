//! Tests that `squall test` reuses the results of simulations, and that this never changes its report.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use serde_json::Value;
use squall_tests::{Ctl, Output};
use tempfile::TempDir;

use crate::SERIAL;

/// The size of an entry with a checksum and one hash.
const HASH_ENTRY_BYTES: u64 = 64;
const MANIFEST: &str = "
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - {name: web, image: nginx, readinessProbe: {tcpSocket: {port: 80}, periodSeconds: 2}}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80}]}
";

/// A project and, beside it, the directories for the cache and for the runs.
struct Setup {
    root: TempDir,
    ctl: Ctl,
}

/// What a failing test has printed and left behind.
struct Tested {
    /// The report, without its duration.
    report: Value,
    stderr: String,
    /// The number of runs of the report that were simulated, as opposed to reused.
    simulated: usize,
    /// The content of the journal that the test offers to open.
    journal: Vec<Vec<u8>>,
}

impl Setup {
    fn new(cache: &str) -> anyhow::Result<Self> {
        let root = tempfile::tempdir()?;
        let path = |name: &str| root.path().join(name);
        fs::create_dir(path("project"))?;
        fs::create_dir(path("runs"))?;
        fs::write(path("project/web.yaml"), MANIFEST)?;
        let ctl = Ctl::in_dir(&path("project"))?
            .with_env("SQUALL_NO_CACHE", "0")
            .with_env("XDG_CACHE_HOME", &path(cache).to_string_lossy())
            .with_env("TMPDIR", &path("runs").to_string_lossy());
        Ok(Self { root, ctl })
    }

    fn entries(&self) -> anyhow::Result<Vec<PathBuf>> {
        files(&self.root.path().join("cache/squall/runs"))
    }

    /// Returns the entries, except for the hashes of Squall's programs. A program is hashed again when another test makes
    /// a hard link to it.
    fn results(&self) -> anyhow::Result<Vec<PathBuf>> {
        let is_result = |entry: &PathBuf| entry.metadata().is_ok_and(|it| it.len() > HASH_ENTRY_BYTES);
        Ok(self.entries()?.into_iter().filter(is_result).collect())
    }

    async fn test(&self, flags: &str) -> anyhow::Result<Tested> {
        let command = format!("test web.yaml --only rollout,undo -o json {flags}");
        let Output { code, stdout, stderr } = self.ctl.run(command.trim_end()).await?;
        ensure!(code == 1, "{stderr}");
        let mut report: Value = serde_json::from_str(&stdout)?;
        report["seconds"].take().as_f64().context("the report has no duration")?;
        report["sentence"].take();
        let runs = stderr.lines().find_map(|line| line.strip_prefix("the runs are in ")).context("no runs")?;
        let simulated = files(Path::new(runs))?.iter().filter(|run| run.join("simulator.log").exists()).count();
        let journal = stderr.split(' ').find(|word| word.ends_with("/journal")).context("no journal")?;
        let journal = files(Path::new(journal))?.iter().map(fs::read).collect::<Result<_, _>>()?;
        Ok(Tested { report, stderr, simulated, journal })
    }
}

fn files(directory: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let mut paths = fs::read_dir(directory)?.map(|entry| Ok(entry?.path())).collect::<anyhow::Result<Vec<_>>>()?;
    paths.sort();
    Ok(paths)
}

#[tokio::test]
async fn unchanged_test_simulates_nothing_and_reports_the_same() -> anyhow::Result<()> {
    let _serial = SERIAL.lock().await;
    let setup = Setup::new("cache")?;
    let uncached = setup.test("--no-cache").await?;
    assert!(setup.entries().is_err());
    let (first, concurrent) = tokio::try_join!(setup.test(""), setup.test(""))?;
    let results = setup.results()?;
    let again = setup.test("").await?;
    assert_eq!((uncached.simulated, again.simulated), (2, 0));
    assert_eq!(setup.results()?, results, "a fix was verified again");
    for tested in [&first, &concurrent, &again] {
        assert_eq!(tested.report, uncached.report);
        assert!(tested.journal == uncached.journal && !tested.journal.is_empty());
    }
    assert_eq!(setup.test("--seed 1").await?.simulated, 2);
    fs::write(setup.root.path().join("project/web.yaml"), MANIFEST.replace("Seconds: 2", "Seconds: 3"))?;
    assert_eq!(setup.test("").await?.simulated, 2);
    Ok(())
}

#[tokio::test]
async fn what_the_cache_lacks_is_simulated_again() -> anyhow::Result<()> {
    let _serial = SERIAL.lock().await;
    let setup = Setup::new("cache")?;
    let first = setup.test("").await?;
    let journal = setup.entries()?.into_iter().max_by_key(|entry| entry.metadata().map(|data| data.len()).ok());
    fs::remove_file(journal.context("the cache is empty")?)?;
    let without_journal = setup.test("").await?;
    assert!(without_journal.simulated == 1 && without_journal.journal == first.journal);
    for entry in setup.entries()? {
        let bytes = fs::read(&entry)?;
        fs::write(&entry, &bytes[..bytes.len() - 1])?;
    }
    let damaged = setup.test("").await?;
    assert_eq!((damaged.simulated, &damaged.report), (2, &first.report));
    // The first HTML report needs timelines, which the earlier tests did not keep.
    for simulated in [2, 0] {
        assert_eq!(setup.test("--report report.html").await?.simulated, simulated);
        assert!(fs::read_to_string(setup.root.path().join("project/report.html"))?.contains("id=\"run-1\""));
    }
    Ok(())
}

#[tokio::test]
async fn files_of_the_project_supply_no_result() -> anyhow::Result<()> {
    let _serial = SERIAL.lock().await;
    let setup = Setup::new("project/.cache")?;
    let outside = setup.root.path().join("cache");
    let filling = setup.ctl.in_subdir("").with_env("XDG_CACHE_HOME", &outside.to_string_lossy());
    assert_eq!(filling.run("test web.yaml --only rollout,undo").await?.code, 1);
    let inside = setup.root.path().join("project/.cache");
    std::os::unix::fs::symlink(&outside, &inside)?;
    let linked = setup.test("").await?;
    fs::remove_file(&inside)?;
    fs::rename(&outside, &inside)?;
    for tested in [linked, setup.test("").await?] {
        assert!(tested.simulated == 2 && tested.stderr.contains("is inside the project"), "{}", tested.stderr);
    }
    Ok(())
}
