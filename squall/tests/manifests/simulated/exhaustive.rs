//! Tests that the shortcuts in verifying fixes change no result of a rule's case.

use anyhow::ensure;
use futures_util::{StreamExt, TryStreamExt, stream};
use squall_tool_tests::{Case, snapshot};

use crate::SERIAL;

#[tokio::test]
async fn exhaustive_verification_gives_the_same_snapshots() -> anyhow::Result<()> {
    let _serial = SERIAL.lock().await;
    let mut cases = Vec::new();
    for case in Case::all()? {
        // With at most one fix, a case has the same runs both ways unless nodes fail.
        let snapshot = std::fs::read_to_string(&case.snapshot)?;
        let fixes = snapshot.lines().filter(|line| line.starts_with("  fix:")).count();
        let has_failing_nodes = case.flags.iter().any(|flag| flag.contains("node-") || flag.contains("zone"));
        cases.extend((fixes > 1 || has_failing_nodes).then_some(case));
    }
    ensure!(!cases.is_empty(), "no case has several fixes");
    let results = stream::iter(&cases).map(|case| async move {
        let mut exhaustive = case.clone();
        exhaustive.flags.push("--exhaustive".to_owned());
        let actual = snapshot::render(case, &exhaustive.run("simulation").await?)?;
        ensure!(actual == std::fs::read_to_string(&case.snapshot)?, "{} differs with --exhaustive:\n{actual}", case.id);
        Ok(())
    });
    results.buffer_unordered(std::thread::available_parallelism()?.get()).try_collect().await
}
