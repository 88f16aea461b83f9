//! Finds out how the controller must be run: whether it serves webhooks, and whether several copies can run at once.

use super::attempts::{record_baseline, run_once};
use super::failure::Failure;
use super::options::Options;
use crate::activity;
use crate::baseline::Baseline;
use crate::plan::FaultType;
use crate::program::PortConflict;
use crate::project::{PORT_VARIABLE, Project};
use crate::run::{Purpose, WebhookStatus};
use crate::webhooks;

/// A project and its options, adapted to the controller.
pub struct Startup {
    pub project: Project,
    pub options: Options,
    /// What the user should know about the adaptations.
    pub notes: Vec<String>,
    /// Whether only one copy of the controller can run at a time.
    is_exclusive: bool,
}

impl Startup {
    pub fn new(project: &Project, options: &Options) -> Self {
        Self { project: project.clone(), options: options.clone(), notes: Vec::new(), is_exclusive: false }
    }

    /// Adapts the project and the options, and performs the baseline runs.
    pub async fn record_baseline(&mut self) -> anyhow::Result<Result<Baseline, Failure>> {
        self.detect_webhooks().await?;
        let mut result = record_baseline(&self.project, &self.options).await;
        if self.options.parallelism > 1 && result.as_ref().is_err_and(|error| error.is::<PortConflict>()) {
            self.run_exclusively(match self.project.sandbox.isolates_network() {
                true => "let its webhooks name a Service instead of a URL",
                false => "disable its metrics and health ports",
            });
            result = record_baseline(&self.project, &self.options).await;
        }
        if let Ok(Ok(baseline)) = &mut result {
            baseline.plans.retain(|plan| !self.is_exclusive || plan.fault != FaultType::Rival);
            if let Some(trace) = baseline.traces.first().filter(|_| self.project.served_webhooks.is_some()) {
                self.notes.push(format!("webhook calls in a run without faults: {}", trace.webhook_calls));
            }
            if let Some(trace) = baseline.traces.first().filter(|_| !baseline.reacts_to_steps()) {
                let (activity, hint) = (activity::describe(trace), self.project.isolation_hint());
                self.notes.push(format!("the controller changed nothing in any step{activity}{hint}"));
            }
        }
        result.map_err(|error| match self.notes.as_slice() {
            [] => error,
            notes => anyhow::anyhow!("{error:#}\nnote: {}", notes.join("\nnote: ")),
        })
    }

    /// Starts the controller once, if the project has webhooks. A controller may have been told not to serve them, and
    /// registering them would then block every write.
    async fn detect_webhooks(&mut self) -> anyhow::Result<()> {
        if self.project.run.is_empty() || self.project.webhooks.as_ref().is_some_and(Vec::is_empty) {
            return Ok(());
        }
        let serving = Project { served_webhooks: Some(webhooks::read(&self.project)?), ..self.project.clone() };
        let probe = run_once(&serving, Purpose::ProbeWebhooks, &self.options);
        let Some(result) = self.options.cancel.run_until_cancelled(probe).await else { anyhow::bail!("interrupted") };
        let fixed_port = serving.fixed_webhook_port();
        let port = fixed_port.map_or_else(|| PORT_VARIABLE.to_owned(), |port| format!("port {port}"));
        let hint = format!("if it has a flag for its webhook port, pass '{PORT_VARIABLE}'");
        match result?.webhooks {
            WebhookStatus::Absent => {}
            WebhookStatus::PortTaken => {
                self.notes
                    .push(format!("the controller's webhooks are not called: another process uses {port}; {hint}"));
            }
            WebhookStatus::NotServed => {
                self.notes.push(format!("the controller's webhooks are not called: it does not listen on {port}"));
            }
            WebhookStatus::Served => {
                self.project = serving;
                if fixed_port.is_some() {
                    self.run_exclusively(&hint);
                }
            }
        }
        Ok(())
    }

    fn run_exclusively(&mut self, hint: &str) {
        self.options.parallelism = 1;
        self.is_exclusive = true;
        self.notes.push(format!(
            "the controller listens on a fixed port, so plans run one at a time and without the `rival` fault; {hint}"
        ));
    }
}
