//! Client commands that run against a cluster, such as `ctl`. Each command is a process that can be killed, paused and
//! partitioned like the cluster's own processes (its members).
//!
//! A cluster with links routes its connections through a proxy that can break them. The proxy has a fixed number of
//! client slots. Each slot has its own ports, so its connections can be broken separately.

use std::fmt;
use std::fs::File;
use std::io::{BufRead, BufReader, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use anyhow::ensure;
use rustix::process::Signal;
use squall_client::{ClusterEntry, Kubeconfig};
use squall_platform::bridge::Bridge;
use squall_platform::sim::Process;
use squall_server::flags::SandboxFlags;

use crate::backend::{ClientHandle, ClientSpec};
use crate::cluster::Cluster;
use crate::files::{open_log, write_private};
use crate::links::End;
use crate::pki::{Authority, Subject};
use crate::process::ProcessState;

/// The variable that holds Squall's own commands to the cluster of their run. It has the path of their kubeconfig.
pub const RUN_KUBECONFIG: &str = "SQUALL_RUN_KUBECONFIG";

/// The advice for a program that has failed while it could reach only its cluster.
const ISOLATION_HINT: &str = "the program can reach only its cluster. If it downloads packages as it starts, first run \
    \"go mod download\", \"cargo fetch\" or the like. If it needs other servers, add --allow-network";

/// Returns what to add to the failure of a program that has run with these flags.
#[must_use]
pub fn isolation_hint(sandbox: SandboxFlags) -> Option<&'static str> {
    sandbox.isolates_network().then_some(ISOLATION_HINT)
}

/// A running or exited client command. Dropping this kills the command.
pub struct ClientProcess {
    pub(crate) handle: ClientHandle,
    /// The file that receives the command's output.
    pub(crate) output: PathBuf,
    pub(crate) is_confined: bool,
    /// The way of a confined program into a simulation.
    pub(crate) bridge: Option<Bridge>,
}

/// How to start a command.
#[derive(Debug, Clone, Default)]
pub struct ClientCommand {
    /// The program to run, or `None` for `ctl`. A simulation can run only `ctl`.
    pub program: Option<PathBuf>,
    /// The arguments of the program.
    pub words: Vec<String>,
    /// The client slot through which the command connects, if the cluster has links.
    pub slot: usize,
    /// The service account to act as, or `None` for the admin.
    pub account: Option<Account>,
    /// The working directory.
    pub folder: PathBuf,
    /// The name of the output file in the cluster's `logs` directory.
    pub log: String,
    /// By default, a program can reach only this cluster, which needs Linux namespaces.
    pub sandbox: SandboxFlags,
}

impl ClientCommand {
    /// Returns the name of a user group that only this command belongs to, so that its requests can be identified. The
    /// group is not used if the command acts as a service account.
    #[must_use]
    pub fn group(&self) -> String {
        format!("squall:command:{}", self.log)
    }

    fn arguments(&self, kubeconfig: &Path) -> Vec<String> {
        match self.program {
            Some(_) => self.words.iter().map(|word| expand_kubeconfig(word, kubeconfig)).collect(),
            None => self.words.clone(),
        }
    }
}

/// Replaces `$KUBECONFIG` in `text`, for programs that take the kubeconfig from their own flag or variable.
fn expand_kubeconfig(text: &str, kubeconfig: &Path) -> String {
    text.replace("$KUBECONFIG", &kubeconfig.to_string_lossy())
}

/// A service account and its token.
#[derive(Clone)]
pub struct Account {
    /// The namespace of the service account.
    pub namespace: String,
    /// The name of the service account.
    pub name: String,
    /// A token for the service account.
    pub token: String,
}

impl fmt::Debug for Account {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.namespace, self.name)
    }
}

/// The identity of a client program, by which API servers can distinguish it from all other clients.
#[derive(Debug, Clone)]
pub struct Guest {
    /// The user name.
    pub user: String,
    /// Two groups: the first grants the program's permissions, and the second identifies this program.
    pub groups: [String; 2],
    /// The default namespace in the program's kubeconfig.
    pub namespace: String,
    /// Environment variables to set in addition to the inherited ones.
    pub environment: Vec<(String, String)>,
}

impl Cluster {
    /// Starts a command, with `KUBECONFIG` pointing to the cluster. A program gets a home directory of its own, and none
    /// of the variables that name another cluster. The command and its descendants end when this process exits.
    pub fn start_client(&self, command: &ClientCommand) -> anyhow::Result<ClientProcess> {
        let kubeconfig = match &command.account {
            Some(account) => self.account_kubeconfig(command.slot, account)?,
            None if command.program.is_some() && Authority::has_key(&self.dir.pki()) => {
                let [user, namespace] = ["admin", "default"].map(str::to_owned);
                let environment = Vec::new();
                let groups = ["system:masters".to_owned(), command.group()];
                return self.start_guest(command, &Guest { user, groups, namespace, environment });
            }
            None => self.client_kubeconfig(command.slot)?,
        };
        self.spawn_client(command, &kubeconfig, &[])
    }

    /// Starts a command with its own certificate. The command's `account` is ignored.
    pub fn start_guest(&self, command: &ClientCommand, guest: &Guest) -> anyhow::Result<ClientProcess> {
        let Guest { user, groups: [group, unique_group], namespace, .. } = guest;
        let subject = Subject { user, group, addresses: &[], server_name: None };
        let (certificate, key) = Authority::open(&self.dir.pki())?.issue_with_group(&subject, unique_group)?;
        let certificate = certificate.into_bytes();
        let key = key.into_bytes();
        let namespace = namespace.clone();
        let config = self.client_config(command.slot)?;
        let entry = ClusterEntry { certificate, key, namespace, ..config.current()? };
        let path = self.dir().join(format!("run/{}.kubeconfig", command.log));
        write_private(&path, config.for_user(&entry)?.to_text().as_bytes())?;
        self.spawn_client(command, &path, &guest.environment)
    }

    fn spawn_client(
        &self,
        command: &ClientCommand,
        kubeconfig: &Path,
        environment: &[(String, String)],
    ) -> anyhow::Result<ClientProcess> {
        let output = self.dir().join("logs").join(&command.log);
        // The command has another working directory.
        let kubeconfig = &std::path::absolute(kubeconfig)?;
        let env = environment.iter().map(|(name, value)| (name.clone(), expand_kubeconfig(value, kubeconfig).into()));
        let own = ["KUBECONFIG", RUN_KUBECONFIG].map(|name| (name.to_owned(), kubeconfig.into()));
        let run = std::path::absolute(self.dir().join("run"))?;
        let handle = self.backend.start_client(ClientSpec {
            program: command.program.as_deref(),
            args: command.arguments(kubeconfig),
            network: command.sandbox.isolates_network().then(|| self.dir.network().ranges()),
            env: env.chain(own).collect(),
            kubeconfig,
            home: run.join(format!("{}.home", command.log)),
            temp_dir: run.join("tmp"),
            dir: &command.folder,
            log: open_log(&output)?,
        })?;
        Ok(ClientProcess { handle, output, is_confined: false, bridge: None })
    }

    /// Returns the path of an admin kubeconfig. If the cluster has links, the kubeconfig connects through the client
    /// slot `slot`.
    pub fn client_kubeconfig(&self, slot: usize) -> anyhow::Result<PathBuf> {
        if !self.options().links {
            return Ok(self.kubeconfig());
        }
        let path = self.dir().join(format!("run/client-{slot}.kubeconfig"));
        // Rewrite the file each time, because the API servers may have changed.
        write_private(&path, self.client_config(slot)?.to_text().as_bytes())?;
        Ok(path)
    }

    /// Returns the path of a service account's kubeconfig. If the cluster has links, the kubeconfig connects through
    /// the client slot `slot`.
    fn account_kubeconfig(&self, slot: usize, account: &Account) -> anyhow::Result<PathBuf> {
        let Account { namespace, name, token } = account;
        let config = self.client_config(slot)?;
        let config = config.for_user(&config.current()?.of_account(namespace, name, token.clone()))?;
        let path = self.dir().join(format!("run/client-{slot}.{namespace}.{name}.kubeconfig"));
        write_private(&path, config.to_text().as_bytes())?;
        Ok(path)
    }

    fn client_config(&self, slot: usize) -> anyhow::Result<Kubeconfig> {
        if !self.options().links {
            return Ok(Kubeconfig::read(&self.kubeconfig())?);
        }
        let config = Kubeconfig::of(&self.linked_client(slot)?);
        let shared = End::Client(slot).port().and_then(|port| self.dir.shared_url(port));
        Ok(match shared {
            Some(server) => config.with_server(&server),
            None => config,
        })
    }
}

impl ClientProcess {
    /// Returns the state of the process.
    #[must_use]
    pub fn state(&self) -> ProcessState {
        self.handle.state()
    }

    /// Returns the ID of the command's process group, or `None` in a simulation.
    #[must_use]
    pub fn process_group(&self) -> Option<i32> {
        match &self.handle {
            ClientHandle::System { id, .. } => Some(id.pid()),
            ClientHandle::Simulated(_) | ClientHandle::Reaped(_) => None,
        }
    }

    /// Kills the process group with SIGKILL.
    pub fn kill(&self) -> anyhow::Result<()> {
        self.signal(Signal::KILL, Process::kill)
    }

    /// Asks the process group to terminate with SIGTERM.
    pub fn terminate(&self) -> anyhow::Result<()> {
        self.signal(Signal::TERM, Process::terminate)
    }

    /// Cancels a confined program as GitHub Actions would. Any other command is [terminated](Self::terminate).
    pub fn cancel(&self) -> anyhow::Result<()> {
        self.signal(if self.is_confined { Signal::INT } else { Signal::TERM }, Process::terminate)
    }

    /// Returns whether this is a [confined program](Cluster::start_confined).
    #[must_use]
    pub const fn is_confined(&self) -> bool {
        self.is_confined
    }

    /// Kills the command unless it has exited, and keeps only its exit code and its output. A simulation can be copied,
    /// and its clock can jump, only once its real programs have been reaped.
    pub fn reap(&mut self) {
        self.handle = ClientHandle::Reaped(self.ended().ok().flatten().unwrap_or(-1));
        self.bridge = None;
    }

    /// Pauses the process group with SIGSTOP.
    pub fn pause(&self) -> anyhow::Result<()> {
        self.signal(Signal::STOP, Process::pause)
    }

    /// Resumes the process group with SIGCONT.
    pub fn resume(&self) -> anyhow::Result<()> {
        self.signal(Signal::CONT, Process::resume)
    }

    fn signal(&self, signal: Signal, simulated: fn(&Process)) -> anyhow::Result<()> {
        ensure!(self.state() != ProcessState::Stopped, "the command has already exited");
        self.handle.signal(signal, simulated)
    }

    /// Returns the exit code of the command, or `None` if it is still running. The code is -1 if a signal killed the
    /// command.
    pub fn ended(&mut self) -> anyhow::Result<Option<i32>> {
        self.handle.exit_code()
    }

    /// Waits until the command has exited. [`ClientProcess::ended`] then returns its exit code.
    pub async fn exited(&mut self) {
        self.handle.exited().await;
    }

    /// Returns at most the last `max_bytes` bytes of the output.
    pub fn tail(&self, max_bytes: u64) -> std::io::Result<String> {
        let mut output = File::open(&self.output)?;
        let len = output.metadata()?.len();
        output.seek(SeekFrom::Start(len.saturating_sub(max_bytes)))?;
        let mut tail = Vec::new();
        output.take(max_bytes).read_to_end(&mut tail)?;
        Ok(String::from_utf8_lossy(&tail).into_owned())
    }

    /// Returns the first line of the output that reports an error.
    #[doc(hidden)]
    #[must_use]
    pub fn error_line(&self) -> Option<String> {
        let lines = BufReader::new(File::open(&self.output).ok()?).lines();
        lines.map_while(Result::ok).find(|line| line.starts_with("error: "))
    }

    /// Returns the line that says why a command has failed. That is its last, unless advice follows the error.
    #[doc(hidden)]
    #[must_use]
    pub fn failure_line(&self) -> String {
        const ERROR_PREFIXES: [&str; 4] = ["error: ", "Error from server", "Unable to connect", "The connection to"];
        const TAIL_BYTES: u64 = 64 << 10;
        const MAX_ADVICE_LINES: usize = 4;
        let text = self.tail(TAIL_BYTES).unwrap_or_default();
        let is_error = |line: &&str| ERROR_PREFIXES.iter().any(|prefix| line.starts_with(prefix));
        text.lines().rev().take(MAX_ADVICE_LINES + 1).find(is_error).map_or_else(|| self.last_line(), str::to_owned)
    }

    /// Returns the last non-blank line of the output.
    #[must_use]
    pub fn last_line(&self) -> String {
        const TAIL_BYTES: u64 = 1 << 20;
        let text = self.tail(TAIL_BYTES).unwrap_or_default();
        text.lines().rfind(|line| !line.trim().is_empty()).unwrap_or("it printed nothing").to_owned()
    }
}
