//! Prepares a cluster for the controller: runs the setup actions, and registers the controller's webhooks.

use anyhow::{bail, ensure};
use serde_json::{Value, json};
use squall_api::Kind;
use squall_lab::objects::Change;

use super::{MAX_PHASE_IDLE_TIMEOUTS, Run, SHORT_SETTLE_TIME, WebhookStatus};
use crate::project::{Project, UserAction};
use crate::webhooks::{self, Endpoint};

impl Run<'_> {
    /// Runs the setup actions that precede the controller's start.
    pub(super) async fn prepare(&mut self) -> anyhow::Result<()> {
        let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": self.project.namespace}});
        let namespace = UserAction::Objects(namespace.as_object().into_iter().cloned().collect());
        for action in
            (self.project.namespace != "default").then_some(&namespace).into_iter().chain(&self.project.before)
        {
            match self.finish_action(action, &[]).await {
                // Client-side apply copies each object into an annotation, which is too small for a large CRD.
                Err(_) if action.is_apply() => self.finish_action(action, &["--server-side"]).await?,
                result => result?,
            }
        }
        let is_served = |change: &Change| {
            let mut conditions = change.object["status"]["conditions"].as_array().into_iter().flatten();
            change.kind != Kind::CustomResourceDefinition
                || conditions.any(|condition| condition["type"] == "Established" && condition["status"] == "True")
        };
        // Changes are recorded slightly after the responses, so wait for the records of the setup actions.
        self.pause(SHORT_SETTLE_TIME).await?;
        self.poll_until(self.project.idle_timeout, |run| run.state.values().all(is_served)).await?;
        self.program.kill(&mut self.cluster)?;
        drop(self.tap.take_entries());
        self.trace.entries.clear();
        Ok(())
    }

    /// Points the project's webhooks at the controller.
    pub(super) async fn register_webhooks(&self) -> anyhow::Result<()> {
        let Some(endpoint) = &self.program.endpoint else { return Ok(()) };
        for object in self.pending_webhooks() {
            webhooks::register(&self.client, &object, endpoint).await?;
        }
        Ok(())
    }

    /// Starts the controller if the project has webhooks, and returns whether the controller serves them.
    pub(super) async fn probe_webhooks(&mut self) -> anyhow::Result<WebhookStatus> {
        if self.pending_webhooks().is_empty() {
            return Ok(WebhookStatus::Absent);
        }
        if self.project.fixed_webhook_port().is_some_and(webhooks::is_port_in_use) {
            return Ok(WebhookStatus::PortTaken);
        }
        // An invalid webhook manifest matters only if the controller serves webhooks.
        let registered = self.register_webhooks().await;
        self.start()?;
        let Project { settle_time, idle_timeout, .. } = *self.project;
        let is_served = |run: &Self| run.program.endpoint.as_ref().is_some_and(Endpoint::is_served);
        let is_idle = |run: &Self| !run.trace.entries.is_empty() && run.clock.idle >= settle_time.saturating_mul(3);
        self.poll_until(idle_timeout, |run| is_served(run) || is_idle(run)).await?;
        if is_served(self) { registered.map(|()| WebhookStatus::Served) } else { Ok(WebhookStatus::NotServed) }
    }

    /// Returns whether the apiserver may call the wrong copy of the controller. In networks of their own, all copies can
    /// listen on one port without an error, but only one of them gets that port on the host.
    pub(super) fn has_webhook_on_fixed_port(&self) -> bool {
        let assigned = self.program.endpoint.as_ref().map(Endpoint::ports).unwrap_or_default();
        let mut ports = self.trace.changes.iter().flat_map(|change| webhooks::local_ports(&change.object));
        self.project.sandbox.isolates_network()
            && !self.project.run.is_empty()
            && ports.any(|port| !assigned.contains(&port))
    }

    fn pending_webhooks(&self) -> Vec<Value> {
        self.project.served_webhooks.as_ref().map(|files| webhooks::pending(files, &self.state)).unwrap_or_default()
    }

    async fn finish_action(&mut self, action: &UserAction, flags: &[&str]) -> anyhow::Result<()> {
        self.start_action(action, flags)?;
        let limit = self.project.idle_timeout.saturating_mul(MAX_PHASE_IDLE_TIMEOUTS);
        if let Some(violation) = self.poll_until(limit, |run| run.command.is_none()).await? {
            bail!("setup failed before the controller started: {}", violation.text);
        }
        ensure!(self.command.is_none(), "\"{action}\" did not finish within {limit:?}; raise --idle-timeout");
        Ok(())
    }
}
