//! Interrupts every command that gives a verdict. None may pass: not in its exit code, its files or a later merge.

use std::fs;
use std::path::Path;
use std::process::Stdio;

use anyhow::{Context, Result, ensure};
use futures_util::{StreamExt, TryStreamExt, stream};
use rustix::process::{Pid, Signal, kill_process, kill_process_group};
use serde_json::Value;
use squall_tests::processes::wait_for_no_processes_in;
use squall_tests::{Ctl, Output, Scratch, holds, wait_for};

const INCONCLUSIVE: i32 = 4;
/// How many commands run at once.
const PARALLELISM: usize = 3;
/// How many times the test waits for a moment, which may be minutes away on a busy machine.
const MAX_WAITS: usize = 10;
/// What an earlier run has left at the path of each result.
const STALE: &str = "an earlier PASS";
/// The flags that stand for `FILES` in each family of commands.
const CHAOS_FILES: &str = "--results result.json --junit result.xml --report result.html";
const TEST_FILES: &str = "--junit result.xml --report result.html --sarif result.sarif --markdown result.md -o json";
const EXPLORE_FILES: &str = "--junit result.xml -o json";
const SWEEP: &str = "chaos sweep FILES -f web.yaml --fail-on needs-person";
const UPDATE: &str = "-- set image deployment/web web=example/web:v2";
const WEB: &str = "
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: 'example/web:v1', ports: [{containerPort: 8080}]}]}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
";

/// When a command gets its signal.
#[derive(Debug, Clone, Copy)]
enum Moment {
    /// As soon as it handles signals, before it has any result.
    Start,
    /// Once a cluster has written a log.
    Cluster,
    /// Once it has printed this text.
    After(&'static str),
}
use Moment::{After, Cluster, Start};

/// Who gets which signal.
#[derive(Debug, Clone, Copy)]
enum Sender {
    /// Ctrl-C sends SIGINT to the whole process group.
    Terminal,
    /// `kill` sends SIGTERM to the process alone.
    Kill,
}

/// Returns the commands. `CLUSTER` stands for the directory of a cluster whose rollout never ends.
fn commands() -> Vec<(String, Moment)> {
    let rows = [
        ("demo", Cluster),
        ("soak", Start),
        ("bench --baseline baseline.json all --only cost", Cluster),
        ("why --kubeconfig CLUSTER/kubeconfig deployment/slow --wait", After("Waiting: ")),
        ("chaos run client-interrupted FILES -o json", Cluster),
        ("chaos run controller-killed --backend simulation --seeds 1..9999 --shard 1/1 FILES", After("history hash")),
        (
            "chaos random --seed 7 --duration 10s --mutant no-floor --backend simulation FILES",
            After("trying with --faults"),
        ),
        ("chaos random --backend simulation --runs 9999 FILES", Start),
        ("chaos judge --dir CLUSTER FILES", Start),
        ("chaos merge /dev/stdin FILES", Start),
        (&format!("{SWEEP} {UPDATE}"), Start),
        (&format!("{SWEEP} --pairs {UPDATE}"), After(" cells, ")),
        (&format!("{SWEEP} --backend processes --cell update/kill-node@1 {UPDATE}"), After("running update")),
        ("test - FILES", Start),
        ("test web.yaml --verbose --fail-on never FILES", After("serves requests")),
        ("test web.yaml --fix FILES", After("testing again")),
        ("test web.yaml --watch FILES", Cluster),
        ("test web.yaml --shard 1/1 --results ../shards", After("serves requests")),
        ("explore --builtin steps.yaml FILES", Start),
        ("explore --builtin steps.yaml --clusters 3 --repeat 99 FILES", After(" plans")),
        ("explore --merge /dev/stdin FILES", Start),
    ];
    let with_files = |command: &str| match command.split(' ').next() {
        Some("test") => command.replace("FILES", TEST_FILES),
        Some("explore") => command.replace("FILES", EXPLORE_FILES),
        _ => command.replace("FILES", CHAOS_FILES),
    };
    rows.iter().map(|(command, moment)| (with_files(command), *moment)).collect()
}

#[tokio::test]
async fn interrupted_command_is_inconclusive_everywhere() -> Result<()> {
    let (scratch, ctl) = Scratch::new()?;
    ctl.succeed("cluster up --detach --apiservers 3 --controller-managers 1 --nodes 1 --recovery squall").await?;
    fs::write(
        scratch.path().join("slow.yaml"),
        WEB.replace("web}", "slow}").replace("  selector: {m", "  minReadySeconds: 500\n  selector: {m"),
    )?;
    // "chaos judge" waits for this apiserver to catch up.
    ctl.succeed("fault cut apiserver-2 apiservers").await?;
    ctl.succeed("apply -f slow.yaml").await?;
    let cluster = &scratch.path().join(".squall").display().to_string();
    let cases = commands().into_iter().flat_map(|row| [Sender::Terminal, Sender::Kill].map(|it| (row.clone(), it)));
    let runs = stream::iter(cases).map(|((command, moment), sender)| async move {
        let result = check(&command.replace("CLUSTER", cluster), moment, sender).await;
        anyhow::Ok(result.err().map(|error| format!("{command} ({moment:?}, {sender:?}): {error:#}")))
    });
    let problems: Vec<_> = runs.buffer_unordered(PARALLELISM).try_collect().await?;
    ctl.succeed("cluster down --delete").await?;
    let problems = Vec::from_iter(problems.into_iter().flatten());
    ensure!(problems.is_empty(), "{}", problems.join("\n\n"));
    Ok(())
}

async fn check(command: &str, moment: Moment, sender: Sender) -> Result<()> {
    let (scratch, ctl) = Scratch::new()?;
    let (work, ctl) = (scratch.path().join("work"), ctl.in_subdir("work"));
    let results = Vec::from_iter(command.split(' ').filter(|word| word.starts_with("result.")));
    fs::create_dir(&work)?;
    fs::write(work.join("web.yaml"), WEB)?;
    fs::write(work.join("steps.yaml"), "steps: [create deployment web --image=example/web:v1]")?;
    fs::write(work.join("baseline.json"), r#"{"tables": []}"#)?;
    results.iter().try_for_each(|name| fs::write(work.join(name), STALE))?;

    let output = interrupt(&ctl, scratch.path(), command, moment, sender).await?;
    ensure!(output.code == INCONCLUSIVE, "{output:?}");
    wait_for_no_processes_in(scratch.path()).await?;
    for entry in fs::read_dir(scratch.path().join("tmp"))? {
        let path = entry?.path().display().to_string();
        ensure!(output.stderr.contains(&path), "{path} is left, and is not named in {output:?}");
    }
    for name in &results {
        let text = fs::read_to_string(work.join(name))?;
        ensure!(text.contains("interrupted") && !text.contains(STALE), "{name} has {text}");
        ensure!(*name != "result.xml" || text.contains("<error"), "{name} has {text}");
    }
    ensure!(!command.contains("-o json") || output.stdout.contains("interrupted"), "{output:?}");
    let merge = match command.split(' ').next() {
        Some("chaos") => "chaos merge result.json --fail-on needs-person --junit merged.xml",
        Some("explore") => {
            fs::write(work.join("result.json"), &output.stdout)?;
            "explore --merge result.json --junit merged.xml"
        }
        _ => return Ok(()),
    };
    ensure_inconclusive(&ctl, &work, merge).await
}

async fn ensure_inconclusive(ctl: &Ctl, work: &Path, merge: &str) -> Result<()> {
    let merged = ctl.run(merge).await?;
    ensure!(merged.code == INCONCLUSIVE, "{merge}: {merged:?}");
    ensure!(fs::read_to_string(work.join("merged.xml"))?.contains("<error"), "{merge}: the JUnit report has no error");
    Ok(())
}

/// Runs a command, and sends it a signal. Its standard input stays open, and its temporary directory is `tmp` in `root`.
async fn interrupt(ctl: &Ctl, root: &Path, command: &str, moment: Moment, sender: Sender) -> Result<Output> {
    let (temporary, log) = (root.join("tmp"), root.join("stderr"));
    fs::create_dir(&temporary)?;
    let mut process = ctl.command(command);
    process.env("TMPDIR", &temporary).process_group(0).stdin(Stdio::piped()).stderr(fs::File::create(&log)?);
    let mut child = process.spawn()?;
    let _input = child.stdin.take();
    let pid = child.id().and_then(|id| Pid::from_raw(id.cast_signed())).context("the command has no process")?;
    let is_due = || match moment {
        Start => handles_signals(pid),
        Cluster => has_log(&temporary),
        After(text) => fs::read_to_string(&log).is_ok_and(|log| log.contains(text)),
    };
    for waits in 1.. {
        if wait_for("the moment", || async { holds(is_due(), "it has not come") }).await.is_ok() {
            break;
        }
        ensure!(waits < MAX_WAITS, "the moment has not come: {}", fs::read_to_string(&log)?);
        ensure!(child.try_wait()?.is_none(), "it has ended by itself: {}", fs::read_to_string(&log)?);
    }
    match sender {
        Sender::Terminal => kill_process_group(pid, Signal::INT)?,
        Sender::Kill => kill_process(pid, Signal::TERM)?,
    }
    let output = Output::collect(child).await?;
    Ok(Output { stderr: fs::read_to_string(log)?, ..output })
}

fn handles_signals(pid: Pid) -> bool {
    let status = fs::read_to_string(format!("/proc/{}/status", pid.as_raw_pid())).unwrap_or_default();
    let caught = status.lines().find_map(|line| u64::from_str_radix(line.strip_prefix("SigCgt:")?.trim(), 16).ok());
    caught.is_some_and(|mask| mask & (1 << (Signal::TERM.as_raw() - 1)) != 0)
}

fn has_log(dir: &Path) -> bool {
    let mut paths = fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path());
    paths.any(|path| path.extension().is_some_and(|it| it == "log") || has_log(&path))
}

#[tokio::test]
async fn sweep_merges_as_a_pass_only_if_no_shard_was_interrupted() -> Result<()> {
    let (scratch, ctl) = Scratch::new()?;
    let work = scratch.path();
    fs::write(work.join("web.yaml"), WEB)?;
    let sweep = SWEEP.replace("FILES", "--results limited.json --fault kill-controller --sample 1");
    ctl.succeed(&format!("{sweep} {UPDATE}")).await?;
    ctl.succeed("chaos merge limited.json --fail-on needs-person").await?;

    // Earlier releases recorded an interruption only as text.
    let mut earlier: Value = serde_json::from_slice(&fs::read(work.join("limited.json"))?)?;
    earlier.as_object_mut().and_then(|map| map.remove("interrupted")).context("the map has no such field")?;
    earlier["leftOutBy"] = ["interrupted by SIGTERM"].into();
    fs::write(work.join("earlier.json"), earlier.to_string())?;
    // This is the file of a shard that was stopped before it had a map.
    interrupt(&ctl, work, "chaos sweep --results early.json", Start, Sender::Kill).await?;
    for files in ["earlier.json", "early.json limited.json"] {
        let merge = format!("chaos merge {files} --fail-on needs-person --junit merged.xml");
        ensure_inconclusive(&ctl, work, &merge).await?;
    }
    Ok(())
}

#[tokio::test]
async fn wait_fails_if_plain_why_is_stuck() -> Result<()> {
    let (scratch, ctl) = Scratch::new()?;
    ctl.succeed("cluster up --detach --apiservers 1 --controller-managers 1 --nodes 1").await?;
    for (target_port, code, outlook) in [("8080", 0, "complete"), ("htpp", 1, "stuck")] {
        fs::write(
            scratch.path().join("web.yaml"),
            WEB.replace("targetPort: 8080", &format!("targetPort: {target_port}")),
        )?;
        ctl.succeed("apply -f web.yaml").await?;
        ctl.succeed("rollout status deployment/web").await?;
        ctl.wait_for_text("why service/web --no-verify -o json", &format!(r#""outlook":"{outlook}""#)).await?;
        let commands = ["service/web ", "deployment/web ", ""].map(|it| format!("why {it}--wait --no-verify -o json"));
        for output in futures_util::future::try_join_all(commands.iter().map(|it| ctl.run(it))).await? {
            ensure!(output.code == code && output.stdout.contains(outlook), "{output:?}");
        }
    }
    ctl.succeed("cluster down --delete").await.map(drop)
}
