//! Runs `ctl` as a subprocess and captures its output and exit code.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, ensure};
use squall_client::wait_for;
use tokio::io::AsyncWriteExt;
use tokio::process::{Child, Command};

use crate::binaries;
use crate::transcript::Shell;

/// The timeout of a command. It only ends a hang, and must leave room for simulations that run at a low priority.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(900);

/// Runs `ctl` in a given working directory.
#[derive(Clone)]
pub struct Ctl {
    binary: PathBuf,
    dir: PathBuf,
    /// The user and group ID to run commands as, or `None` for the current user.
    user: Option<u32>,
    /// Extra environment variables for every command.
    env: Vec<(String, String)>,
}

/// The result of a command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Output {
    /// The exit code, or -1 if the command was killed by a signal.
    pub code: i32,
    /// The text on standard output.
    pub stdout: String,
    /// The text on standard error.
    pub stderr: String,
}

impl Ctl {
    /// Builds the `ctl` binary if it is out of date. Commands run in `dir`.
    pub fn in_dir(dir: &Path) -> anyhow::Result<Self> {
        Ok(Self { binary: binaries::directory()?.join("ctl"), dir: dir.to_owned(), user: None, env: Vec::new() })
    }

    /// Runs commands as another user, with the binary at the given path. Requires root.
    #[must_use]
    pub fn as_user(self, user: u32, binary: PathBuf) -> Self {
        Self { binary, user: Some(user), ..self }
    }

    /// Runs commands with another program, such as kubectl.
    #[must_use]
    pub fn with_binary(self, binary: &Path) -> Self {
        Self { binary: binary.to_owned(), ..self }
    }

    /// Sets an environment variable for every command.
    #[must_use]
    pub fn with_env(mut self, name: &str, value: &str) -> Self {
        self.env.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Returns a copy that runs commands in the subdirectory `name`.
    #[must_use]
    pub fn in_subdir(&self, name: &str) -> Self {
        Self { binary: self.binary.clone(), dir: self.dir.join(name), user: self.user, env: self.env.clone() }
    }

    /// Returns the path of the `ctl` binary.
    #[must_use]
    pub fn binary(&self) -> &Path {
        &self.binary
    }

    /// Returns a shell for running transcripts (recorded commands), in which the command `ctl` runs this binary.
    #[must_use]
    pub fn shell(&self, kubeconfig: &Path) -> Shell {
        Shell {
            name: "ctl".to_owned(),
            binary: self.binary.clone(),
            dir: self.dir.clone(),
            kubeconfig: kubeconfig.to_owned(),
        }
    }

    /// Returns a shell for running transcripts, in which the command `squall` runs the all-in-one binary.
    #[must_use]
    pub fn squall_shell(&self, kubeconfig: &Path) -> Shell {
        let binary = self.binary.with_file_name("squall");
        Shell { name: "squall".to_owned(), binary, ..self.shell(kubeconfig) }
    }

    /// Runs a command with empty input. `args` is split at spaces.
    pub async fn run(&self, args: &str) -> anyhow::Result<Output> {
        self.run_with_input(args, "").await
    }

    /// Runs a command that must succeed. On failure, the error includes the full output.
    pub async fn succeed(&self, args: &str) -> anyhow::Result<Output> {
        let output = self.run(args).await?;
        ensure!(output.code == 0, "ctl {args}: {output:?}");
        Ok(output)
    }

    /// Repeats a command until its standard output satisfies `predicate`, and returns that output.
    pub async fn wait_for_output(&self, args: &str, predicate: impl Fn(&str) -> bool) -> anyhow::Result<String> {
        let poll = || async {
            let output = self.run(args).await.map_err(|error| format!("{error:#}"))?;
            if predicate(&output.stdout) { Ok(output.stdout) } else { Err(format!("{output:?}")) }
        };
        Ok(wait_for(&format!("the expected output of \"ctl {args}\""), poll).await?)
    }

    /// Repeats a command until its standard output contains `text`, and returns that output.
    pub async fn wait_for_text(&self, args: &str, text: &str) -> anyhow::Result<String> {
        let found = self.wait_for_output(args, |stdout| stdout.contains(text)).await;
        found.with_context(|| format!("expected output that contains {text:?}"))
    }

    /// Repeats a command until its standard output equals `value`, ignoring leading and trailing whitespace.
    pub async fn wait_for_value(&self, args: &str, value: &str) -> anyhow::Result<()> {
        let found = self.wait_for_output(args, |stdout| stdout.trim() == value).await;
        found.map(drop).with_context(|| format!("expected the output {value:?}"))
    }

    /// Runs a command with its standard output redirected to `file`.
    pub async fn run_into(&self, file: &str, args: &str) -> anyhow::Result<Output> {
        let file = File::options().write(true).open(file)?;
        let child = self.command(args).stdin(Stdio::null()).stdout(file).spawn().context("starting ctl")?;
        Output::collect(child).await
    }

    /// Starts a command in the background; dropping the child kills it.
    pub fn start(&self, args: &str) -> anyhow::Result<Child> {
        self.command(args).stdin(Stdio::piped()).spawn().context("starting ctl")
    }

    /// Returns a command that has not started yet.
    #[must_use]
    pub fn command(&self, args: &str) -> Command {
        let mut command = Command::new(&self.binary);
        command.args(args.split(' ')).current_dir(&self.dir).env_remove("KUBECONFIG");
        command.env("SQUALL_KUBECONFIG_FALLBACK", "off").env("SQUALL_NO_CACHE", "1");
        command.envs(self.env.iter().map(|(name, value)| (name, value)));
        if let Some(user) = self.user {
            command.uid(user).gid(user);
        }
        command.stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
        command
    }

    /// Runs a command with `input` on its standard input.
    pub async fn run_with_input(&self, args: &str, input: &str) -> anyhow::Result<Output> {
        let mut child = self.start(args)?;
        let mut stdin = child.stdin.take().context("opening the stdin of ctl")?;
        // The write fails if the command exits without reading its input.
        drop(stdin.write_all(input.as_bytes()).await);
        drop(stdin);
        Output::collect(child).await.with_context(|| format!("ctl {args}"))
    }
}

impl Output {
    /// Waits for `child` to exit and collects its output.
    pub async fn collect(child: Child) -> anyhow::Result<Self> {
        let result = tokio::time::timeout(COMMAND_TIMEOUT, child.wait_with_output()).await;
        let output = result.with_context(|| format!("the command timed out after {COMMAND_TIMEOUT:?}"))??;
        Ok(Self {
            code: output.status.code().unwrap_or(-1),
            stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
            stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
        })
    }
}
