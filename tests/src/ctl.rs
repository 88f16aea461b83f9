//! Runs `ctl` as a subprocess and captures its output and exit code.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, ensure};
use tokio::io::AsyncWriteExt;
use tokio::process::{Child, Command};

use crate::transcript::Shell;

/// The timeout of a command.
const LIMIT: Duration = Duration::from_secs(300);

/// Runs `ctl` in a given working directory.
pub struct Ctl {
    program: PathBuf,
    folder: PathBuf,
    /// The user and group ID to run commands as, or `None` for the current user.
    user: Option<u32>,
    /// Extra environment variables for every command.
    variables: Vec<(String, String)>,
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
    /// Locates the `ctl` binary. Commands run in `dir`.
    pub fn in_folder(folder: &Path) -> anyhow::Result<Self> {
        let own = std::env::current_exe().context("locating the test binary")?;
        let program = own.ancestors().map(|folder| folder.join("ctl")).find(|path| path.is_file());
        Ok(Self {
            program: program.context("ctl is not built; run ./check")?,
            folder: folder.to_owned(),
            user: None,
            variables: Vec::new(),
        })
    }

    /// Runs commands as another user, with the binary at the given path. Requires root.
    #[must_use]
    pub fn of_user(self, user: u32, program: PathBuf) -> Self {
        Self { program, user: Some(user), ..self }
    }

    /// Sets an environment variable for every command.
    #[must_use]
    pub fn with_variable(mut self, name: &str, value: &str) -> Self {
        self.variables.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Returns a copy that runs commands in the subdirectory `name`.
    #[must_use]
    pub fn in_subfolder(&self, name: &str) -> Self {
        Self {
            program: self.program.clone(),
            folder: self.folder.join(name),
            user: self.user,
            variables: self.variables.clone(),
        }
    }

    /// Returns the path of the `ctl` binary.
    #[must_use]
    pub fn program(&self) -> &Path {
        &self.program
    }

    /// Returns a transcript shell in which `ctl` runs this binary.
    #[must_use]
    pub fn shell(&self, kubeconfig: &Path) -> Shell {
        Shell {
            name: "ctl".to_owned(),
            program: self.program.clone(),
            folder: self.folder.clone(),
            kubeconfig: kubeconfig.to_owned(),
        }
    }

    /// Returns a transcript shell in which `squall` runs the all-in-one binary.
    #[must_use]
    pub fn squall_shell(&self, kubeconfig: &Path) -> Shell {
        let program = self.program.with_file_name("squall");
        Shell { name: "squall".to_owned(), program, ..self.shell(kubeconfig) }
    }

    /// Runs a command with empty input. `args` is split at spaces.
    pub async fn run(&self, words: &str) -> anyhow::Result<Output> {
        self.run_with(words, "").await
    }

    /// Runs a command that must succeed. On failure, the error includes the full output.
    pub async fn succeed(&self, words: &str) -> anyhow::Result<Output> {
        let output = self.run(words).await?;
        ensure!(output.code == 0, "ctl {words}: {output:?}");
        Ok(output)
    }

    /// Runs a command with its standard output redirected to `file`.
    pub async fn run_into(&self, file: &str, words: &str) -> anyhow::Result<Output> {
        let file = File::options().write(true).open(file)?;
        let child = self.command(words).stdin(Stdio::null()).stdout(file).spawn().context("starting ctl")?;
        Output::of(child).await
    }

    /// Starts a command in the background; dropping the child kills it.
    pub fn start(&self, words: &str) -> anyhow::Result<Child> {
        self.command(words).stdin(Stdio::piped()).spawn().context("starting ctl")
    }

    fn command(&self, words: &str) -> Command {
        let mut command = Command::new(&self.program);
        command.args(words.split(' ')).current_dir(&self.folder).env_remove("KUBECONFIG");
        command.envs(self.variables.iter().map(|(name, value)| (name, value)));
        if let Some(user) = self.user {
            command.uid(user).gid(user);
        }
        command.stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
        command
    }

    /// Runs a command with `input` on its standard input.
    pub async fn run_with(&self, words: &str, input: &str) -> anyhow::Result<Output> {
        let mut child = self.start(words)?;
        let mut stdin = child.stdin.take().context("opening the stdin of ctl")?;
        // The write fails if the command exits without reading its input.
        drop(stdin.write_all(input.as_bytes()).await);
        drop(stdin);
        Output::of(child).await
    }
}

impl Output {
    /// Waits for `child` to exit and collects its output.
    pub async fn of(child: Child) -> anyhow::Result<Self> {
        let ended = tokio::time::timeout(LIMIT, child.wait_with_output()).await;
        let output = ended.with_context(|| format!("the command timed out after {LIMIT:?}"))??;
        Ok(Self {
            code: output.status.code().unwrap_or(-1),
            stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
            stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
        })
    }
}
