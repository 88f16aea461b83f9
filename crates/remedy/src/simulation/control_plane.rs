//! Starts a simulated control plane with objects copied from the real cluster, and runs commands against it.

use std::fs::File;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, ensure};
use squall_api::Kind;
use squall_client::{Client, DeleteRequest, ResourceRef, WAIT_TIMEOUT, wait_for};
use squall_cluster::{ClientCommand, Cluster, Lifetime, MemberName, Options, Role, TimingProfile, wait_until_ready};
use squall_platform::sim::{Command, Exit, Process, State};
use squall_server::flags::{Founder, RestoreFlags};
use squall_why::Target;

use crate::candidate;
use crate::objects::{get, list};

const APISERVER: MemberName = MemberName { role: Role::Apiserver, index: 0 };
const CONTROLLER_MANAGER: MemberName = MemberName { role: Role::ControllerManager, index: 0 };
/// The resource version of every imported object.
const IMPORTED: &str = "1";
/// How long a command may run. `rolling-update` takes a minute for each pod.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(60 * 60);

/// An apiserver and a controller-manager. There is no container runtime, so nothing can run a pod's program.
pub struct ControlPlane {
    cluster: Cluster,
    pub client: Client,
}

impl ControlPlane {
    /// Starts only the apiserver, so that the objects can be read before any controller changes them.
    pub async fn start(dir: &Path, objects: &Path) -> anyhow::Result<Self> {
        squall_server::direct::allow();
        let options = Options {
            apiservers: 1,
            controller_managers: 1,
            nodes: 0,
            timing: TimingProfile::K8s,
            journal: false,
            ..Options::default()
        };
        let mut cluster = Cluster::create(dir, options, Lifetime::Attached)?;
        import(&cluster, objects).await?;
        cluster.start(APISERVER)?;
        let client = cluster.client()?;
        // The apiserver creates this binding as the last of its initial objects.
        let binding = Target::new(Kind::ClusterRoleBinding, "", "cluster-admin");
        wait_for("the apiserver", || async { get(&client, &binding).await?.context("it is starting") }).await?;
        // Delete the default StorageClass that the apiserver has created, because the real cluster may lack it.
        for class in list(&client, "storageclasses", "", "").await? {
            if class.meta().resource_version != IMPORTED {
                client
                    .delete(&ResourceRef::object(class.kind(), "", &class.meta().name), DeleteRequest::default())
                    .await?;
            }
        }
        Ok(Self { cluster, client })
    }

    pub async fn start_controllers(&mut self) -> anyhow::Result<()> {
        self.cluster.start(CONTROLLER_MANAGER)?;
        wait_until_ready(&mut self.cluster, &self.client, WAIT_TIMEOUT).await
    }

    /// Fails if the apiserver or the controller-manager has exited, because even a correct fix would then seem to fail.
    pub fn check_running(&mut self) -> anyhow::Result<()> {
        self.cluster.first_failure().map_or(Ok(()), |failure| Err(anyhow::Error::msg(failure)))
    }

    /// Runs a command with Squall's own client in place of kubectl. The error is the command's own message.
    pub async fn run(&self, command: &candidate::Command) -> anyhow::Result<()> {
        let mut words = command.arguments.clone();
        // A simulated process has no standard input, so pass the input in a file.
        if let Some((input, dash)) = command.input.as_ref().zip(words.iter_mut().find(|word| *word == "-")) {
            "input.json".clone_into(dash);
            std::fs::write(self.cluster.dir().join(dash), input)?;
        }
        let mut process = self.cluster.start_client(&ClientCommand {
            words,
            folder: self.cluster.dir().to_owned(),
            log: "command.log".to_owned(),
            ..ClientCommand::default()
        })?;
        tokio::time::timeout(COMMAND_TIMEOUT, process.exited()).await.ok().context("it does not finish")?;
        ensure!(process.ended()? == Some(0), "{}", process.last_line());
        Ok(())
    }
}

async fn import(cluster: &Cluster, objects: &Path) -> anyhow::Result<()> {
    let founder = Founder { id: 1, url: cluster.apiserver_url(APISERVER.index) };
    let data_dir = cluster.dir().join(format!("data/{APISERVER}"));
    let flags =
        RestoreFlags { file: objects.to_owned(), id: founder.id, data_dir, founder: vec![founder], bump_revision: 0 };
    let args = std::iter::once("import".into()).chain(flags.to_args()).collect();
    let log = cluster.log(APISERVER);
    let process = Process::spawn(Command { args, log: Some(File::create(&log)?), ..Command::new("apiserver") })?;
    process.exited().await;
    ensure!(
        process.state() == State::Exited(Exit::Code(0)),
        "importing the objects: {}",
        squall_server::files::utf8(log)?.trim()
    );
    Ok(())
}
