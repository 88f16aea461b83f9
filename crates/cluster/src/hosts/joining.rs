//! Runs the members of this host, and restarts any member that exits.

use std::fs::File;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use rustix::process::Signal;
use squall_client::{Client, ClusterEntry};
use squall_process::flags::ProcessFlags;

use super::folders::{Duties, Duty, HOST, Newcomer, needed};
use crate::files::{make_folder, read_json, write_private};
use crate::found::{end, working_in};
use crate::member::{MemberName, Role};
use crate::process::ProcessId;
use crate::programs::{Programs, own_name};

/// How often the members are checked.
const LOOK: Duration = Duration::from_millis(100);
/// The minimum time between two starts of a member.
const REST: Duration = Duration::from_secs(1);
/// The timeout of one request to add an API server to the Raft group.
const TAKE_IN: Duration = Duration::from_secs(120);

/// The running members of this host. Dropping this stops them.
pub struct Joined {
    folder: PathBuf,
    duties: Duties,
    programs: Programs,
    running: Vec<Running>,
}

struct Running {
    duty: Duty,
    child: Child,
    since: Instant,
}

/// The remaining work to make a host part of its cluster.
#[derive(Debug)]
pub struct Arrival {
    folder: PathBuf,
    duties: Duties,
}

/// A report that a member exited and was restarted.
#[derive(Debug)]
pub struct News {
    /// The member.
    pub member: MemberName,
    /// The exit status.
    pub end: String,
    /// The path of the member's log.
    pub log: PathBuf,
}

impl Joined {
    /// Starts the members that the host directory lists. They run in that directory, or in a copy of it at `work_dir`,
    /// because the original may be read-only.
    ///
    /// # Errors
    /// Fails if the directory is incomplete, its members are already running, or a member cannot be started.
    pub fn start(folder: &Path, elsewhere: Option<&Path>) -> anyhow::Result<Self> {
        let folder = match elsewhere {
            Some(elsewhere) => {
                make_folder(&elsewhere.join("pki"))?;
                let mut files = needed(folder)?.into_iter();
                files.try_for_each(|(name, bytes)| write_private(&elsewhere.join(name), &bytes))?;
                elsewhere
            }
            None => folder,
        };
        let description = folder.join(HOST);
        ensure!(
            description.is_file(),
            "{} is not a host directory; \"{} cluster plan\" creates one",
            folder.display(),
            own_name()
        );
        let duties: Duties = read_json(&description)?;
        let folder = folder.canonicalize().with_context(|| format!("finding {}", folder.display()))?;
        let there = working_in(&folder);
        ensure!(there.is_empty(), "the members of {} are running already", duties.host);
        for needed in ["logs", "run", "data"] {
            make_folder(&folder.join(needed))?;
        }
        let mut joined = Self { folder, duties, programs: Programs::find()?, running: Vec::new() };
        for duty in joined.duties.members.clone() {
            let running = joined.run(duty)?;
            joined.running.push(running);
        }
        Ok(joined)
    }

    fn run(&self, duty: Duty) -> anyhow::Result<Running> {
        let path = self.log(duty.name);
        let log = File::options().create(true).append(true).open(&path);
        let log = log.with_context(|| format!("opening {}", path.display()))?;
        // If this process is killed, its members exit too.
        let process = ProcessFlags { end_with_stdin: true, ..ProcessFlags::default() };
        let mut command = self.programs.command(&duty.program)?;
        let arguments = duty.arguments(has_begun(&self.folder, duty.name));
        command.current_dir(&self.folder).args(arguments).args(process.to_args());
        command.env("OTEL_SERVICE_NAME", duty.name.to_string()).process_group(0);
        command.stdin(Stdio::piped()).stdout(log.try_clone()?).stderr(log);
        let child = command.spawn().with_context(|| format!("starting {}", duty.name))?;
        Ok(Running { duty, child, since: Instant::now() })
    }

    fn log(&self, member: MemberName) -> PathBuf {
        self.folder.join(format!("logs/{member}.log"))
    }

    /// Returns the name of this host.
    #[must_use]
    pub fn host(&self) -> &str {
        &self.duties.host
    }

    /// Returns the names of this host's members.
    #[must_use]
    pub fn members(&self) -> Vec<MemberName> {
        self.duties.members.iter().map(|duty| duty.name).collect()
    }

    /// Returns the remaining work to make this host part of the cluster.
    #[must_use]
    pub fn arrival(&self) -> Arrival {
        Arrival { folder: self.folder.clone(), duties: self.duties.clone() }
    }

    /// Waits until a member exits, and restarts it. The restart is delayed if the member had only just started.
    ///
    /// # Errors
    /// Fails if the member cannot be restarted.
    pub async fn look_after(&mut self) -> anyhow::Result<News> {
        loop {
            let ended = self.running.iter_mut().enumerate().find_map(|(place, running)| {
                let status = running.child.try_wait().ok()??;
                Some((place, status.to_string()))
            });
            let Some((place, end)) = ended else {
                tokio::time::sleep(LOOK).await;
                continue;
            };
            let Some(gone) = self.running.get(place) else { continue };
            let (duty, since) = (gone.duty.clone(), gone.since);
            tokio::time::sleep(REST.saturating_sub(since.elapsed())).await;
            let member = duty.name;
            let again = self.run(duty)?;
            if let Some(gone) = self.running.get_mut(place) {
                *gone = again;
            }
            return Ok(News { member, end, log: self.log(member) });
        }
    }

    /// Stops the members, with SIGTERM first.
    ///
    /// # Errors
    /// Fails if a member does not exit.
    pub fn stop(&mut self) -> anyhow::Result<()> {
        // Skip exited members, because their PIDs may have been reused.
        let still =
            self.running.iter_mut().filter_map(|it| matches!(it.child.try_wait(), Ok(None)).then(|| it.child.id()));
        let ids: Vec<ProcessId> = still.filter_map(|pid| ProcessId::of(pid).ok()).collect();
        ids.iter().try_for_each(|process| process.signal(Signal::CONT))?;
        end(&ids)?;
        self.running.iter_mut().for_each(|running| drop(running.child.wait()));
        self.running.clear();
        Ok(())
    }
}

/// Returns the name of the marker file that records that an API server has been part of the Raft group. From then on it
/// must not come back without its data, because it could violate Raft's guarantees.
fn begun(apiserver: MemberName) -> String {
    format!("{apiserver}.begun")
}

fn has_begun(folder: &Path, member: MemberName) -> bool {
    folder.join(begun(member)).exists()
}

impl Arrival {
    fn apiserver(&self) -> Option<MemberName> {
        self.duties.members.iter().map(|duty| duty.name).find(|member| member.role == Role::Apiserver)
    }

    /// Adds this host's API server to the Raft group if necessary, and waits until it is ready. Waits for a quorum
    /// without a timeout.
    ///
    /// # Errors
    /// Fails if the certificates of this host cannot be read.
    pub async fn complete(self) -> anyhow::Result<()> {
        let Some(own) = self.apiserver() else { return Ok(()) };
        self.be_taken_in(own).await?;
        self.serves(own).await?;
        write_private(&self.folder.join(begun(own)), b"")
    }

    async fn be_taken_in(&self, own: MemberName) -> anyhow::Result<()> {
        let newcomer = self.duties.newcomer.clone().filter(|_| !has_begun(&self.folder, own));
        let Some(Newcomer { id, url }) = newcomer else { return Ok(()) };
        let client = self.client()?.with_deadline(TAKE_IN);
        while let Err(error) = client.add_member(id, &url).await {
            tracing::debug!(%error, "the apiserver has not been added to the Raft group yet");
            tokio::time::sleep(REST).await;
        }
        Ok(())
    }

    /// Waits until the API server of this host is ready.
    async fn serves(&self, own: MemberName) -> anyhow::Result<()> {
        let client = self.client()?.with_deadline(REST);
        loop {
            for endpoint in client.endpoints() {
                let status = client.member_status(&endpoint).await;
                if status.is_ok_and(|status| status.ready && status.name == own.to_string()) {
                    return Ok(());
                }
            }
            tokio::time::sleep(LOOK).await;
        }
    }

    /// Returns a client with the certificate of this host's apiserver.
    fn client(&self) -> anyhow::Result<Client> {
        let read = |name: &str| {
            let path = self.folder.join("pki").join(name);
            std::fs::read(&path).with_context(|| format!("reading {}", path.display()))
        };
        let own = self.apiserver().context("this host has no apiserver")?;
        let entry = ClusterEntry {
            name: "squall".to_owned(),
            endpoints: self.duties.apiservers.clone(),
            ca: read("ca.crt")?,
            certificate: read(&format!("{own}.crt"))?,
            key: read(&format!("{own}.key"))?,
            token: String::new(),
            user: String::new(),
            namespace: String::new(),
        };
        Ok(Client::new(&entry)?)
    }
}

impl Drop for Joined {
    fn drop(&mut self) {
        // If this fails, the members still exit when their standard input closes.
        drop(self.stop());
    }
}
