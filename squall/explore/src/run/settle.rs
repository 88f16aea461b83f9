//! Polls a run and waits until the cluster has settled, which means that objects have stopped changing. The *baseline*
//! holds the expected states, which were recorded in runs without faults.

use std::time::Duration;

use anyhow::{bail, ensure};
use squall_api::Kind;
use squall_lab::objects::Change;
use squall_platform::time::Instant;

use super::{Clock, MAX_PHASE_IDLE_TIMEOUTS, POLL_INTERVAL, Run, SHORT_SETTLE_TIME};
use crate::baseline::watched;
use crate::project::Project;
use crate::rules::{self, Violation};
use crate::state_diff::Difference;

impl Run<'_> {
    /// Waits until phase `number` has settled: the state matches the baseline and has not changed for `time`.
    pub(super) async fn settle(&mut self, number: usize, time: Duration) -> anyhow::Result<Option<Violation>> {
        let Project { settle_time, idle_timeout, .. } = *self.project;
        let time = if self.baseline.is_some() { time } else { settle_time.saturating_mul(3) / 2 };
        let loop_violation = |run: &Self| {
            rules::looping(&run.trace.entries, Instant::now(), settle_time).filter(|_| time > SHORT_SETTLE_TIME)
        };
        // Cache the comparison, so that each state is compared only once.
        let mut compared = (usize::MAX, false);
        let mut is_settled = |run: &Self| {
            let is_still = run.clock.idle >= time && run.command.is_none() && run.has_started();
            if is_still && compared.0 != run.trace.changes.len() {
                compared = (run.trace.changes.len(), run.matches_baseline(number));
            }
            is_still && compared.1 && loop_violation(run).is_none()
        };
        let limit = idle_timeout.saturating_mul(MAX_PHASE_IDLE_TIMEOUTS);
        let immediate = self.poll_until(limit, |run| is_settled(run) || run.clock.idle >= idle_timeout).await?;
        if immediate.is_some() || is_settled(self) {
            return Ok(immediate);
        }
        if self.baseline.is_none() && !self.has_started() {
            let name = self.project.name();
            ensure!(self.trace.unserved.is_empty(), "{name} requested only unknown resources: pass their CRDs with -f");
            let hint = "check that its CRDs are installed and that it reads KUBECONFIG, or pass '$KUBECONFIG' to \
                        its kubeconfig flag";
            bail!("{name} made no API request for an object within {idle_timeout:?}: {hint}");
        }
        if self.clock.idle < idle_timeout {
            return Ok(rules::not_settled(self.trace.current_changes(), limit));
        }
        let hanging = self.command.take().map(|(_, line)| format!("{line} did not finish"));
        let absent =
            (!self.has_started()).then(|| format!("the controller did not resume its watches within {idle_timeout:?}"));
        let other = absent.or(hanging).map(|text| Violation::new("same-end", &text, text.clone()));
        let rejected = rules::repeated_rejection(&self.trace.entries, Instant::now(), idle_timeout);
        Ok(rejected
            .or_else(|| loop_violation(self))
            .or_else(|| rules::same_end(&self.differences(number), idle_timeout))
            .or(other))
    }

    /// Returns whether the newest controller process has started. It must have sent a request, and opened all the
    /// watches that it opens in the baseline.
    fn has_started(&self) -> bool {
        let entries = self.trace.entries.get(self.instance_start..).unwrap_or_default();
        !entries.is_empty() && self.baseline.is_none_or(|baseline| baseline.watched.is_subset(&watched(entries)))
    }

    /// Returns how the current objects differ from the baseline at the end of phase `number`.
    fn differences(&self, number: usize) -> Vec<Difference> {
        self.baseline.map(|it| it.state_diff.compare(number, &self.trace, &self.state)).unwrap_or_default()
    }

    /// Returns whether the objects match the baseline at the end of phase `number`. In a baseline run, returns whether
    /// no pod is pending and no object is terminating.
    pub(super) fn matches_baseline(&self, number: usize) -> bool {
        let is_busy = |it: &Change| {
            it.kind == Kind::Pod && it.object["status"]["phase"] == "Pending"
                || !it.meta("deletionTimestamp").is_empty()
        };
        if self.baseline.is_some() { self.differences(number).is_empty() } else { !self.state.values().any(is_busy) }
    }

    pub(super) fn revision(&self) -> u64 {
        self.objects.read().revision
    }

    /// Waits until the user command has finished or is blocked on the controller, and then for `time`.
    pub(super) async fn pause(&mut self, time: Duration) -> anyhow::Result<()> {
        self.poll_until(self.project.idle_timeout, |run| {
            run.command.is_none() || run.clock.idle >= run.project.settle_time
        })
        .await?;
        self.poll_until(time, |_| false).await.map(drop)
    }

    /// Polls until `condition` holds, a rule is definitely violated, or `limit` has elapsed.
    pub(super) async fn poll_until(
        &mut self,
        limit: Duration,
        mut condition: impl FnMut(&Self) -> bool,
    ) -> anyhow::Result<Option<Violation>> {
        self.clock.waited = Duration::ZERO;
        while self.clock.waited < limit {
            let started = Instant::now();
            tokio::time::sleep(POLL_INTERVAL).await;
            let command = self.command.as_ref().and_then(|(process, _)| process.process_group());
            let groups: Vec<i32> = self.program.process_groups().chain(command).collect();
            let passed = self.pace.usable(started.elapsed(), &groups);
            self.clock = Clock { idle: self.clock.idle + passed, waited: self.clock.waited + passed };
            if let Some(violation) = self.poll().await? {
                return Ok(Some(violation));
            }
            if condition(self) {
                break;
            }
        }
        Ok(None)
    }

    /// Processes new changes and requests, performs due kills and restarts, and checks for immediate violations.
    async fn poll(&mut self) -> anyhow::Result<Option<Violation>> {
        let has_changes = self.read_updates()?;
        if let Some(pending_write) = self.tap.poll(0).await {
            self.program.mark();
            self.kill().await?;
            self.tap.drop_response(pending_write).await;
            self.start()?;
        }
        let rejected = rules::rights(self.trace.current_entries());
        match self.program.poll_exit()? {
            Some(exit_reason) if self.baseline.is_none() && rejected.is_none() => {
                self.read_updates()?;
                bail!("{} {exit_reason}", self.project.name())
            }
            None if self.program.is_restart_due() => self.kill().await.and_then(|()| self.start())?,
            _ => {}
        }
        let endless = rules::endless_changes(&self.trace, if has_changes { self.trace.current_changes() } else { &[] });
        Ok(rejected.or(endless).or(self.failed_command()?))
    }

    /// Reads the new object changes and intercepted requests. Returns whether any object changed.
    pub(super) fn read_updates(&mut self) -> anyhow::Result<bool> {
        let object_log = self.objects.read();
        if let Some(failure) = &object_log.failure {
            bail!("{failure}");
        }
        let changes = object_log.changes.get(self.trace.changes.len()..).unwrap_or_default();
        let (entries, unserved): (Vec<_>, Vec<_>) =
            self.tap.take_entries().into_iter().partition(|it| it.step.call.iter().any(|call| !call.verb.is_empty()));
        self.trace.unserved.extend(unserved);
        // Node heartbeats do not count as changes.
        let has_changes = changes.iter().any(|change| change.kind != Kind::Node || change.user == self.trace.user);
        let instance_entries = self.trace.entries.get(self.instance_start..).unwrap_or_default();
        let opened = watched(&entries);
        let is_starting = instance_entries.is_empty() && !entries.is_empty()
            || !opened.is_empty() && !opened.is_subset(&watched(instance_entries));
        if has_changes || is_starting {
            self.clock.idle = Duration::ZERO;
        }
        changes.iter().for_each(|change| change.apply(&mut self.state));
        self.trace.changes.extend_from_slice(changes);
        self.trace.entries.extend(entries);
        Ok(has_changes)
    }

    /// Returns a violation if the user command has failed. A failed command is reported again on every poll.
    pub(super) fn failed_command(&mut self) -> anyhow::Result<Option<Violation>> {
        let Some((process, line)) = &mut self.command else { return Ok(None) };
        match process.ended()? {
            None => Ok(None),
            Some(0) => {
                (self.command, self.clock.idle) = (None, Duration::ZERO);
                Ok(None)
            }
            // A webhook may rightly reject a step while the controller is down or its cache is stale.
            Some(_) if self.baseline.is_none() || self.program.webhook_calls() > self.calls_before_command => {
                bail!("\"{line}\" failed: {}", process.last_line())
            }
            Some(_) => {
                Ok(Some(Violation::new("same-end", line, format!("\"{line}\" failed: {}", process.last_line()))))
            }
        }
    }
}
