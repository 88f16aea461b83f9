//! Starts the commands of an arm: `squall` commands and the user's programs.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use serde_json::{Value, json};
use squall_cluster::{Account, ClientCommand};

use super::arm_state::ArmState;
use super::command_exit::wait_for_exit;
use super::record::NoteKind;
use crate::scenario::{Apply, Ctl, Exit, Objects, Run, Step};

/// The lifetime of the service account token for a `run` step's program. It is longer than any scenario.
const TOKEN_LIFETIME: Duration = Duration::from_secs(24 * 60 * 60);

/// Runs the `ctl`, `apply` and `run` steps of one arm.
pub struct Launcher {
    state: Arc<ArmState>,
    /// The number of commands so far, which makes the names of their files unique.
    count: usize,
}

impl Launcher {
    /// Creates the launcher for an arm.
    pub fn new(state: Arc<ArmState>) -> Self {
        Self { state, count: 0 }
    }

    /// Runs a `squall` command, and waits for it unless it runs in the background.
    pub async fn run_ctl(&mut self, step: &Ctl) -> anyhow::Result<()> {
        let Ctl { args, background, exit } = step;
        self.count += 1;
        let runner = &self.state.runner;
        let mut full_args = args.clone();
        full_args.extend(["--namespace".to_owned(), self.state.namespace.clone()]);
        let command = self.client_command(None, full_args);
        let process = runner.cluster.lock().await.start_client(&command)?;
        let line = format!("$ {}", step.command_line());
        let kind = NoteKind::CommandStarted { args: args.clone() };
        if let Some(name) = background {
            self.state.note_event(kind, format!("{line} &   # {name}"));
            self.state.commands.add(name, process, None);
            return Ok(());
        }
        self.state.note_event(kind, line.clone());
        wait_for_exit(process, &line, *exit).await
    }

    /// Writes the objects to a file and applies it, as a user would.
    pub async fn apply(&mut self, step: &Apply) -> anyhow::Result<()> {
        self.count += 1;
        let list = json!({"apiVersion": "v1", "kind": "List", "items": step.objects});
        let list = match &step.objects {
            Objects::Many(_) => list,
            Objects::One(object) => Value::Object(object.clone()),
        };
        // The command gets a relative path, so that neither its output nor the journal depends on the run's directory.
        let file = format!("{}-{}.json", self.state.name, self.count);
        let args = ["apply", "-f", &file, "--namespace", &self.state.namespace].map(str::to_owned).to_vec();
        let process = {
            let cluster = self.state.runner.cluster.lock().await;
            let folder = cluster.dir().join("applied");
            std::fs::create_dir_all(&folder).context("creating a directory for manifests")?;
            std::fs::write(folder.join(&file), list.to_string()).context("writing a manifest")?;
            cluster.start_client(&ClientCommand { folder, ..self.client_command(None, args) })?
        };
        let line = format!("$ {}", Step::Apply(step.clone()));
        self.state.note(line.clone());
        if let Some(name) = &step.background {
            self.state.commands.add(name, process, None);
            return Ok(());
        }
        wait_for_exit(process, &line, Exit::Success).await
    }

    /// Starts a user's program in the background.
    pub async fn run_program(&mut self, Run { args, name, service_account }: &Run) -> anyhow::Result<()> {
        self.count += 1;
        let (program, arguments) = args.split_first().context("`run` names no program")?;
        // A program name that contains a slash is a path relative to the scenario's directory. Any other name is looked
        // up in `PATH`.
        let relative = self.state.runner.dir.join(program);
        let program = if program.contains('/') { relative } else { PathBuf::from(program) };
        let mut command = self.client_command(Some(program), arguments.to_vec());
        command.slot = self.state.commands.slot(name).unwrap_or(command.slot);
        if let Some(account) = service_account {
            let client = &self.state.runner.client;
            let namespace = self.state.namespace.clone();
            let token = client.token(&namespace, account, TOKEN_LIFETIME).await;
            let token = token.with_context(|| format!("requesting a token for the service account {account}"))?;
            command.account = Some(Account { namespace, name: account.clone(), token });
        }
        let process = self.state.runner.cluster.lock().await.start_client(&command)?;
        self.state.note(format!("$ {} &   # {name}", args.join(" ")));
        self.state.commands.add(name, process, Some(command));
        Ok(())
    }

    fn client_command(&self, program: Option<PathBuf>, args: Vec<String>) -> ClientCommand {
        let slot = self.state.slot;
        let dir = self.state.runner.dir.clone();
        let log = format!("{}-{}.log", self.state.name, self.count);
        ClientCommand { program, words: args, slot, account: None, folder: dir, log }
    }
}
