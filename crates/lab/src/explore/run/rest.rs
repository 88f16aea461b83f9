//! Watches a run, and waits until it rests.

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
    /// Waits until a scene has come to rest: as it does without faults, and has stayed so for a time.
    pub(super) async fn settle(&mut self, number: usize, time: Duration) -> anyhow::Result<Option<Breach>> {
        let Subject { quiet, patience, .. } = *self.subject;
        let time = if self.reference.is_some() { time } else { quiet.saturating_mul(3) / 2 };
        let hot = |run: &Self| rules::looping(&run.trace.notes, Instant::now(), quiet).filter(|_| time > MOMENT);
        // Objects are compared once for each state.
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
            let hint = "does it read KUBECONFIG? Else pass it '$KUBECONFIG' by its own flag";
            bail!("{} has asked for no object within {patience:?}: {hint}", self.subject.name());
        }
        if self.clock.quiet < patience {
            return Ok(rules::restless(self.trace.latest_changes(), limit));
        }
        let hanging = self.command.take().map(|(_, line)| format!("{line} does not end"));
        let absent = (!self.has_started()).then(|| format!("it has not come back within {patience:?}"));
        let other = absent.or(hanging).map(|text| Breach::of("same-end", &text, text.clone()));
        let refused = rules::refused_again(&self.trace.notes, Instant::now(), patience);
        Ok(refused.or_else(|| hot(self)).or_else(|| rules::same_end(&self.differences(number), patience)).or(other))
    }

    /// Whether the program's latest life has made a request, and watches all that it does without faults.
    fn has_started(&self) -> bool {
        let notes = self.trace.notes.get(self.born..).unwrap_or_default();
        !notes.is_empty() && self.reference.is_none_or(|reference| reference.watched.is_subset(&watched(notes)))
    }

    /// Returns how the objects differ from those at the end of a scene without faults.
    fn differences(&self, number: usize) -> Vec<Difference> {
        self.reference.map(|it| it.likeness.compare(number, &self.trace, &self.state)).unwrap_or_default()
    }

    /// Whether the objects are as at the end of a scene without faults. While that is being learned: nothing comes or goes.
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

    /// Waits until a user's command is over, or waits for the program, and then a little longer.
    pub(super) async fn pause(&mut self, time: Duration) -> anyhow::Result<()> {
        self.until(self.subject.patience, |run| run.command.is_none() || run.clock.quiet >= run.subject.quiet).await?;
        self.until(time, |_| false).await.map(drop)
    }

    /// Keeps everything going until something holds, a rule is broken for good, or a time is over.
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

    /// Takes in what has happened, and does what is due.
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

    /// Reads the latest changes and notes. Returns whether something has changed.
    pub(super) fn read(&mut self) -> anyhow::Result<bool> {
        let read = self.objects.read();
        if let Some(failure) = &read.failure {
            bail!("{failure}");
        }
        let (changes, notes) =
            (read.changes.get(self.trace.changes.len()..).unwrap_or_default(), self.tap.take_notes());
        // A node says from time to time that it is well.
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

    /// Notes the end of a user's command. One that fails does so again at each look.
    pub(super) fn failed_command(&mut self) -> anyhow::Result<Option<Breach>> {
        let Some((process, line)) = &mut self.command else { return Ok(None) };
        match process.ended()? {
            None => Ok(None),
            Some(0) => {
                (self.command, self.clock.quiet) = (None, Duration::ZERO);
                Ok(None)
            }
            Some(_) if self.reference.is_none() => bail!("\"{line}\" fails: {}", process.last_line()),
            Some(_) => Ok(Some(Breach::of("same-end", line, format!("\"{line}\" fails: {}", process.last_line())))),
        }
    }
}
