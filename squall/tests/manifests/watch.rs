//! Tests the results that `squall test` shows while someone works: on every save, and before the first run.

use std::fs::{self, File};
use std::process::Stdio;

use anyhow::Context;
use squall_tests::{Ctl, holds, require, wait_for};

use crate::SERIAL;

/// A Deployment, and a Service that selects none of its pods.
const TYPO: &str = include_str!("../../test/manifest-test/src/rules/selector/cases/typo.yaml");
const WAITING: &str = "waiting for a file to change";

#[tokio::test]
async fn each_save_is_tested_once_until_the_user_stops() -> anyhow::Result<()> {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir()?;
    let (manifest, log) = (dir.path().join("shop.yaml"), dir.path().join("output.json"));
    fs::write(&manifest, TYPO)?;
    // Both the log and the report look like inputs, but must not start another test.
    let output = File::create(&log)?;
    let mut child = tokio::process::Command::new(Ctl::in_dir(dir.path())?.binary())
        .args(["test", "shop.yaml", "--only", "rollout", "--no-cache", "--watch", "--sarif", "sarif.json"])
        .current_dir(dir.path())
        .stdin(Stdio::null())
        .stdout(output.try_clone()?)
        .stderr(output)
        .kill_on_drop(true)
        .spawn()?;
    let result_of_test = async |number: usize| {
        let finished = || async {
            let text = fs::read_to_string(&log).unwrap_or_default();
            holds(text.matches(WAITING).count() == number, text)
        };
        wait_for("the test to finish", finished).await?;
        Ok::<_, anyhow::Error>(fs::read_to_string(&log)?.split(WAITING).nth(number - 1).unwrap_or_default().to_owned())
    };
    assert!(result_of_test(1).await?.contains("selects no pod"));
    fs::remove_file(&manifest)?;
    assert!(result_of_test(2).await?.contains("shop.yaml"));
    fs::write(&manifest, TYPO.replace("shpo", "shop"))?;
    let fixed = result_of_test(3).await?;
    assert!(fixed.contains("PASS"), "{fixed}");

    let pid = child.id().context("the test has ended")?.to_string();
    tokio::process::Command::new("sh").args(["-c", "kill -INT $0", &pid]).status().await?;
    assert!(child.wait().await?.success());
    assert_eq!(fs::read_to_string(&log)?.matches(WAITING).count(), 3);
    Ok(())
}

#[tokio::test]
async fn terminal_shows_an_error_of_the_manifests_before_any_run() -> anyhow::Result<()> {
    let _serial = SERIAL.lock().await;
    let dir = tempfile::tempdir()?;
    fs::write(dir.path().join("shop.yaml"), TYPO)?;
    let shell = Ctl::in_dir(dir.path())?.shell(&dir.path().join("kubeconfig"));
    if !require("script, which provides a terminal", shell.run("command -v script").await?.code == 0) {
        return Ok(());
    }
    let early = "shop.yaml:27: error: the Service selects no pod";
    let command = "ctl test shop.yaml --only rollout --no-cache";
    let shown = shell.run(&format!("script -qec '{command}' /dev/null")).await?;
    assert!(shown.stdout.split("FAIL").next().is_some_and(|progress| progress.contains(early)), "{shown:?}");
    let piped = shell.run(command).await?;
    assert!(piped.code == 1 && !piped.stderr.contains(early), "{piped:?}");
    Ok(())
}
