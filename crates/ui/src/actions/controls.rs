//! The actions on the cluster, which the user and the lessons share.

use anyhow::{Context, anyhow, ensure};
use squall_api::core::v1::Service;
use squall_api::meta::parse_resource_version;
use squall_client::{Api, Client};
use squall_cluster::own_name;
use squall_lab::faults::Fault;
use squall_lab::faults::ledger::{ActiveFault, Selection, active_faults};

use crate::environment::Command;
use crate::load::LoadGenerator;
use crate::marks::MarkKind;
use crate::present::Present;

/// Injects and heals faults, kills commands, and sends requests.
#[derive(Clone, Copy)]
pub struct Controls<'a> {
    pub present: &'a Present<'a>,
    pub client: &'a Client,
}

impl Controls<'_> {
    /// Injects a fault, and returns what `squall fault` says of it.
    pub async fn inject(self, fault: &Fault, name: Option<&str>) -> anyhow::Result<String> {
        ensure!(
            !fault.needs_polling() && !fault.is_on_pods(),
            "this fault must be run as a command: fault {} --help",
            fault.name()
        );
        let args = ["follow".to_owned(), serde_json::to_string(fault)?];
        self.fault_command(args.into_iter().chain(name.map(|name| format!("--name={name}")))).await
    }

    /// Heals the faults with this name, or all faults, and returns a line for each.
    pub async fn heal(self, name: Option<&str>) -> anyhow::Result<String> {
        let args = name.map_or(vec!["heal", "--all"], |name| vec!["heal", "--", name]);
        let healed = self.fault_command(args.into_iter().map(str::to_owned)).await;
        let is_selected = |fault: &ActiveFault| name.map_or(Selection::All, Selection::Name).touches(fault);
        // A second click, or another browser, has come too late.
        if healed.is_err() && name.is_some() && !active_faults(self.present.cluster).await.iter().any(is_selected) {
            return Ok(String::new());
        }
        healed
    }

    /// Runs `squall fault`, and returns its output. A member that the UI had started itself would get SIGHUP and SIGCONT if
    /// it were frozen when the UI exits.
    async fn fault_command(self, args: impl Iterator<Item = String>) -> anyhow::Result<String> {
        self.present.cluster.check_present()?;
        let mut command = tokio::process::Command::new(std::env::current_exe().context("finding this program")?);
        command.arg0(own_name()).arg("--dir").arg(self.present.cluster.dir()).arg("fault").args(args);
        let output = command.kill_on_drop(true).output().await.context("running the command for faults")?;
        self.present.poll_now.notify_one();
        let [text, errors] =
            [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes).trim().to_owned());
        ensure!(output.status.success(), if errors.is_empty() { output.status.to_string() } else { errors });
        Ok(text)
    }

    /// Kills the first running command that matches.
    pub fn kill(self, matches: impl Fn(&Command) -> bool) -> anyhow::Result<String> {
        let receipt = format!("killed squall {}", self.present.commands.lock().kill(matches)?);
        self.present.timeline.mark(self.present.now(), MarkKind::ClientKilled);
        Ok(receipt)
    }

    /// Sends requests to the Service `namespace/name`, or to none.
    pub async fn load(self, service: Option<String>) -> anyhow::Result<()> {
        *self.present.load.lock() = None;
        let Some(service) = service else { return Ok(()) };
        let (namespace, name) = service.split_once('/').unwrap_or(("default", &service));
        let timeline = self.present.timeline;
        let full_name = format!("{namespace}/{name}");
        let address = || timeline.with_latest(|view| view.service(&full_name).map(|service| service.address.clone()));
        if address().is_none() {
            // The timeline may lag slightly behind the apiserver.
            let fetched = Api::<Service>::new(self.client.clone(), namespace).get(name).await?;
            timeline.wait_for_revision(parse_resource_version(&fetched.metadata.resource_version)?).await;
        }
        let address = address().with_context(|| format!("there is no service {full_name}"))?;
        let address = address.map_err(|problem| anyhow!(problem))?;
        *self.present.load.lock() = Some(LoadGenerator::start(self.client, full_name, address));
        Ok(())
    }
}
