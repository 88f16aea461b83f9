//! Polls a run and waits until the cluster has settled.

use std::time::{Duration, Instant};

use anyhow::bail;
use squall_api::Kind;

use super::{Clock, LONGEST, LOOK, MOMENT, Run};
use crate::explore::likeness::Difference;
use crate::explore::reference::watched;
use crate::explore::rules::{self, Breach};
use crate::explore::subject::Subject;
use crate::objects::Change;

impl Run<'_> {
    /// Waits until phase `number` has settled: the state matches the baseline and has not changed for `time`.
    pub(super) async fn settle(&mut self, number: usize, time: Duration) -> anyhow::Result<Option<Breach>> {
        let Subject { quiet, patience, .. } = *self.subject;
        let time = if self.reference.is_some() { time } else { quiet.saturating_mul(3) / 2 };
        let hot = |run: &Self| rules::looping(&run.trace.notes, Instant::now(), quiet).filter(|_| time > MOMENT);
        // Cache the comparison, so that each state is compared only once.
        let mut compared = (usize::MAX, false);
        let mut rests = |run: &Self| {
            let is_still = run.clock.quiet >= time && run.command.is_none() && run.has_started();
            if is_still && compared.0 != run.trace.changes.len() {
                compared = (run.trace.changes.len(), run.is_as_usual(number));
            }
            is_still && compared.1 && hot(run).is_none()
        };
        let limit = patience.saturating_mul(LONGEST);
        let sudden = self.until(limit, |run| rests(run) || run.clock.quiet >= patience).await?;
        if sudden.is_some() || rests(self) {
            return Ok(sudden);
        }
        if self.reference.is_none() && !self.has_started() {
            let hint = "check that it reads KUBECONFIG, or pass '$KUBECONFIG' to its kubeconfig flag";
            bail!("{} made no API request within {patience:?}: {hint}", self.subject.name());
        }
        if self.clock.quiet < patience {
            return Ok(rules::restless(self.trace.latest_changes(), limit));
        }
        let hanging = self.command.take().map(|(_, line)| format!("{line} did not finish"));
        let absent = (!self.has_started()).then(|| format!("the controller did not resume its watches within {patience:?}"));
        let other = absent.or(hanging).map(|text| Breach::of("same-end", &text, text.clone()));
        let refused = rules::refused_again(&self.trace.notes, Instant::now(), patience);
        Ok(refused.or_else(|| hot(self)).or_else(|| rules::same_end(&self.differences(number), patience)).or(other))
    }

    /// Returns whether the newest controller instance has sent a request and opened all the watches of the baseline.
    fn has_started(&self) -> bool {
        let notes = self.trace.notes.get(self.born..).unwrap_or_default();
        !notes.is_empty() && self.reference.is_none_or(|reference| reference.watched.is_subset(&watched(notes)))
    }

    /// Returns how the current objects differ from the baseline at the end of phase `number`.
    fn differences(&self, number: usize) -> Vec<Difference> {
        self.reference.map(|it| it.likeness.compare(number, &self.trace, &self.state)).unwrap_or_default()
    }

    /// Returns whether the objects match the baseline at the end of phase `number`. In a baseline run, returns whether
    /// no pod is pending and no object is terminating.
    pub(super) fn is_as_usual(&self, number: usize) -> bool {
        let is_busy = |it: &Change| {
            it.kind == Kind::Pod && it.object["status"]["phase"] == "Pending"
                || !it.meta("deletionTimestamp").is_empty()
        };
        if self.reference.is_some() { self.differences(number).is_empty() } else { !self.state.values().any(is_busy) }
    }

    pub(super) fn revision(&self) -> u64 {
        self.objects.read().revision
    }

    /// Waits until the user command has finished or is blocked on the controller, and then for `time`.
    pub(super) async fn pause(&mut self, time: Duration) -> anyhow::Result<()> {
        self.until(self.subject.patience, |run| run.command.is_none() || run.clock.quiet >= run.subject.quiet).await?;
        self.until(time, |_| false).await.map(drop)
    }

    /// Polls until `condition` holds, a rule is definitely violated, or `limit` has elapsed.
    pub(super) async fn until(
        &mut self,
        limit: Duration,
        mut holds: impl FnMut(&Self) -> bool,
    ) -> anyhow::Result<Option<Breach>> {
        self.clock.waited = Duration::ZERO;
        while self.clock.waited < limit {
            let began = Instant::now();
            tokio::time::sleep(LOOK).await;
            let passed = began.elapsed().min(LOOK.saturating_mul(2));
            self.clock = Clock { quiet: self.clock.quiet + passed, waited: self.clock.waited + passed };
            if let Some(breach) = self.look().await? {
                return Ok(Some(breach));
            }
            if holds(self) {
                break;
            }
        }
        Ok(None)
    }

    /// Processes new changes and requests, performs due kills and restarts, and checks for immediate violations.
    async fn look(&mut self) -> anyhow::Result<Option<Breach>> {
        let has_news = self.read()?;
        if let Some(question) = self.tap.attend(0).await {
            self.program.mark();
            self.kill().await?;
            self.tap.lose(question).await;
            self.start()?;
        }
        let refused = rules::rights(self.trace.latest_notes());
        match self.program.exit()? {
            Some(how) if self.reference.is_none() && refused.is_none() => bail!(self.program.failure(&how)),
            None if self.program.is_due() => self.kill().await.and_then(|()| self.start())?,
            _ => {}
        }
        let endless = rules::endless(&self.trace, if has_news { self.trace.latest_changes() } else { &[] });
        Ok(refused.or(endless).or(self.failed_command()?))
    }

    /// Reads the new changes and tap entries. Returns whether any object changed.
    pub(super) fn read(&mut self) -> anyhow::Result<bool> {
        let read = self.objects.read();
        if let Some(failure) = &read.failure {
            bail!("{failure}");
        }
        let (changes, notes) =
            (read.changes.get(self.trace.changes.len()..).unwrap_or_default(), self.tap.take_notes());
        // Node heartbeats do not count as changes.
        let has_news = changes.iter().any(|change| change.kind != Kind::Node || change.user == self.trace.user);
        let life = self.trace.notes.get(self.born..).unwrap_or_default();
        let opened = watched(&notes);
        let is_starting =
            life.is_empty() && !notes.is_empty() || !opened.is_empty() && !opened.is_subset(&watched(life));
        if has_news || is_starting {
            self.clock.quiet = Duration::ZERO;
        }
        changes.iter().for_each(|change| change.apply(&mut self.state));
        self.trace.changes.extend_from_slice(changes);
        self.trace.notes.extend(notes);
        Ok(has_news)
    }

    /// Checks whether the user command has exited. A failed command is reported again on every poll.
    pub(super) fn failed_command(&mut self) -> anyhow::Result<Option<Breach>> {
        let Some((process, line)) = &mut self.command else { return Ok(None) };
        match process.ended()? {
            None => Ok(None),
            Some(0) => {
                (self.command, self.clock.quiet) = (None, Duration::ZERO);
                Ok(None)
            }
            Some(_) if self.reference.is_none() => bail!("\"{line}\" failed: {}", process.last_line()),
            Some(_) => Ok(Some(Breach::of("same-end", line, format!("\"{line}\" failed: {}", process.last_line())))),
        }
    }
}
