//! Starts the commands of an arm: `squall` commands and the user's programs.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use serde_json::{Value, json};
use squall_cluster::{Account, ClientCommand, Cluster, Guest, refuse_other_clusters};

use super::arm_state::ArmState;
use super::command_exit::wait_for_exit;
use super::record::NoteKind;
use super::workspace::Workspace;
use super::writes::ADMINS;
use crate::scenario::{Apply, Ctl, Exit, Objects, Run, Step};

/// The lifetime of the service account token for a `run` step's program. It is longer than any scenario.
const TOKEN_LIFETIME: Duration = Duration::from_secs(24 * 60 * 60);

/// Runs the `ctl`, `apply`, `run` and `program` steps of one arm.
pub struct Launcher {
    state: Arc<ArmState>,
    /// The number of commands so far, which makes the names of their files unique.
    count: usize,
    /// The files of the arm's sandboxed programs, once one has started.
    workspace: Option<Workspace>,
}

/// A command of a client that has started.
pub struct Started {
    /// Its name among the commands of the arm.
    pub name: String,
    pub exit: Exit,
    /// Whether the client goes on without waiting for it.
    pub is_in_background: bool,
}

impl Launcher {
    /// Creates the launcher for an arm.
    pub fn new(state: Arc<ArmState>) -> Self {
        Self { state, count: 0, workspace: None }
    }

    /// Adds the arm's namespace to a command. The words after `--` belong to a container.
    fn in_namespace(&self, mut words: Vec<String>) -> Vec<String> {
        let end = words.iter().position(|word| word == "--").unwrap_or(words.len());
        words.splice(end..end, ["--namespace".to_owned(), self.state.namespace.clone()]);
        words
    }

    /// Runs a `squall` command, and waits for it unless it runs in the background.
    pub async fn run_ctl(&mut self, step: &Ctl) -> anyhow::Result<()> {
        let Ctl { args, background, exit } = step;
        self.count += 1;
        let runner = &self.state.runner;
        let command = self.client_command(None, self.in_namespace(args.clone()));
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
        let process = {
            let cluster = self.state.runner.cluster.lock().await;
            let mut command = self.apply_command(step, &cluster)?;
            command.words = self.in_namespace(command.words);
            cluster.start_client(&command)?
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
        refuse_other_clusters(args, &self.state.runner.dir)?;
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

    /// Starts a step of a client, if it is a command. The arm's namespace is only the default, as in a user's kubeconfig.
    pub async fn start_for_client(&mut self, step: &Step) -> anyhow::Result<Option<Started>> {
        self.count += 1;
        let state = self.state.clone();
        let cluster = state.runner.cluster.lock().await;
        let start = |command: ClientCommand| {
            let (user, groups) = ("admin".to_owned(), [ADMINS.to_owned(), command.group()]);
            let guest = Guest { user, groups, namespace: state.namespace.clone(), environment: Vec::new() };
            cluster.start_guest(&command, &guest)
        };
        let (process, background, exit) = match step {
            Step::Ctl(ctl) => (start(self.client_command(None, ctl.args.clone()))?, ctl.background.clone(), ctl.exit),
            Step::Apply(apply) => {
                (start(self.apply_command(apply, &cluster)?)?, apply.background.clone(), Exit::Success)
            }
            Step::Program(program) => {
                let workspace = self.workspace.take().map_or_else(|| Workspace::create(&cluster, &state), Ok)?;
                let flags = self.workspace.insert(workspace).prepare(&program.args)?;
                (cluster.start_confined(flags, &self.log())?, None, program.exit)
            }
            _ => return Ok(None),
        };
        let is_in_background = background.is_some();
        let name = background.unwrap_or_else(|| format!("command-{}", self.count));
        state.commands.add(&name, process, None);
        state.note(format!("$ {step}   # {name}"));
        Ok(Some(Started { name, exit, is_in_background }))
    }

    /// Gives this launcher a copy of the files of another's programs.
    pub async fn copy_workspace(&mut self, other: &Self) -> anyhow::Result<()> {
        let cluster = self.state.runner.cluster.lock().await;
        self.workspace = other.workspace.as_ref().map(|it| it.copy(&cluster, &self.state)).transpose()?;
        Ok(())
    }

    /// Fails if a program has pointed its kubeconfig to another cluster.
    pub fn check_workspace(&self) -> anyhow::Result<()> {
        self.workspace.as_ref().map_or(Ok(()), |workspace| workspace.kubeconfig().map(drop))
    }

    /// Writes the objects to a file, and returns the command that applies it.
    fn apply_command(&self, step: &Apply, cluster: &Cluster) -> anyhow::Result<ClientCommand> {
        let list = match &step.objects {
            Objects::Many(objects) => json!({"apiVersion": "v1", "kind": "List", "items": objects}),
            Objects::One(object) => Value::Object(object.clone()),
        };
        // The command gets a relative path, so that neither its output nor the journal depends on the run's directory.
        let file = format!("{}-{}.json", self.state.name, self.count);
        let folder = cluster.dir().join("applied");
        std::fs::create_dir_all(&folder).context("creating a directory for manifests")?;
        std::fs::write(folder.join(&file), list.to_string()).context("writing a manifest")?;
        Ok(ClientCommand { folder, ..self.client_command(None, ["apply", "-f", &file].map(str::to_owned).into()) })
    }

    fn client_command(&self, program: Option<PathBuf>, args: Vec<String>) -> ClientCommand {
        let slot = self.state.slot;
        let inputs = self.state.runner.client_options.inputs.as_ref().filter(|_| program.is_none());
        let dir = inputs.unwrap_or(&self.state.runner.dir).clone();
        let sandbox = self.state.runner.client_options.access.sandbox;
        ClientCommand { program, words: args, slot, account: None, folder: dir, log: self.log(), sandbox }
    }

    fn log(&self) -> String {
        format!("{}-{}.log", self.state.name, self.count)
    }
}
