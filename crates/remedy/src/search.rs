//! Tries the proposed fixes (*candidates*) of a diagnosis, the least invasive first, until one is verified.

use std::collections::VecDeque;
use std::time::Duration;

use anyhow::{Context, bail};
use squall_api::{Kind, Object};
use squall_why::{Clients, Diagnosis, Outlook, Reason, Target};

use crate::candidate::{Candidate, Finding};
use crate::copy::{self, ClusterCopy};
use crate::judge::{self, Verdict};
use crate::operation::Operation;
use crate::trial::{Progress, Simulator};

/// If a fix uncovers another blocker, the search adds candidates that remove both blockers. It stops adding once there
/// are this many candidates.
const MAX_CANDIDATES: usize = 24;
/// These reasons mean that a rollout waits for a component outside the simulation. The simulated rollout would wait
/// forever, even if the real one is healthy.
const EXTERNAL_WAITS: [Reason; 5] =
    [Reason::Autoscaler, Reason::Finalizers, Reason::ReadinessGate, Reason::Scheduler, Reason::SchedulingGates];
const NOT_REPRODUCIBLE: &str =
    "the simulation cannot reproduce this cause: it has no containers, registries, webhooks, operators or Helm";

/// A candidate, and what is known about it.
#[derive(Debug, Clone)]
pub struct Attempt {
    pub(crate) candidate: Candidate,
    pub(crate) verdict: Verdict,
}

/// Tries the candidates of a diagnosis for at most `timeout`. If they cannot be tried, they are returned as unverified,
/// with the reason.
pub async fn verify(source: Clients<'_>, diagnosis: &Diagnosis, timeout: Duration) -> Vec<Attempt> {
    let real = Finding::of(diagnosis);
    if !real.is_reproducible || real.candidates.is_empty() {
        return skip_verification(diagnosis, NOT_REPRODUCIBLE);
    }
    if diagnosis.outlook == Outlook::Progressing && EXTERNAL_WAITS.contains(&diagnosis.reason) {
        return skip_verification(diagnosis, "the rollout waits for a controller that the simulation lacks");
    }
    let operation = Operation::of(&diagnosis.object);
    let is_simulated =
        |kind: Kind| !kind.is_custom() && kind != Kind::Service && !kind.info().group.contains("registration");
    if let Some(other) =
        diagnosis.other_causes.iter().find(|it| operation != Operation::Rollout && !is_simulated(it.target.kind))
    {
        return skip_verification(diagnosis, &format!("{} may block it too, and is not simulated", other.object));
    }
    let mut search = Search { queue: real.candidates.clone().into(), attempts: Vec::new() };
    let reason = match tokio::time::timeout(timeout, Box::pin(search.run(source, diagnosis, &real))).await {
        Ok(Ok(())) => "a less invasive fix was found first".to_owned(),
        Ok(Err(error)) => format!("{error:#}"),
        Err(_) => "the simulation ran out of time; raise --verify-timeout".to_owned(),
    };
    search.attempts.extend(unverified(search.queue, &reason));
    search.attempts
}

/// Returns the candidates of a diagnosis as unverified. `reason` explains why they were not tried. It is replaced with
/// `NOT_REPRODUCIBLE` if no simulation can reproduce the cause.
#[must_use]
pub fn skip_verification(diagnosis: &Diagnosis, reason: &str) -> Vec<Attempt> {
    unverified(Finding::of(diagnosis).candidates, if diagnosis.is_reproducible { reason } else { NOT_REPRODUCIBLE })
}

fn unverified(candidates: impl IntoIterator<Item = Candidate>, reason: &str) -> Vec<Attempt> {
    let attempt = |candidate| Attempt { candidate, verdict: Verdict::Unverified { reason: reason.to_owned() } };
    candidates.into_iter().map(attempt).collect()
}

/// The state of a search. It is consistent at every `await`, because the timeout can end the search there.
struct Search {
    queue: VecDeque<Candidate>,
    attempts: Vec<Attempt>,
}

impl Search {
    async fn run(&mut self, source: Clients<'_>, diagnosis: &Diagnosis, real: &Finding) -> anyhow::Result<()> {
        let targets = real.candidates.iter().flat_map(|candidate| &candidate.targets).collect();
        let originals = copy::read(source, diagnosis, targets).await?;
        let events = diagnosis.snapshot.objects().filter_map(|object| match object {
            Object::Event(event) => Some(event.as_ref()),
            _ => None,
        });
        let mut copy = ClusterCopy::new(originals, events);
        copy.other_roots =
            diagnosis.other_causes.iter().map(|link| link.object.clone()).filter(|it| *it != real.root).collect();
        if diagnosis.reason != Reason::PodSecurity {
            copy.lift_pod_security();
        }
        // The simulated cluster has no Helm release. If the user asked about a release, diagnose the blocked object in
        // that release instead.
        let member = diagnosis
            .chain
            .iter()
            .rev()
            .map(|link| &link.target)
            .find(|it| copy.operation == Operation::Release && copy.subjects.contains(it));
        let simulator = Simulator::new(&copy, member.cloned().unwrap_or_else(|| Target::from(&diagnosis.object)))?;
        // The first candidate usually works, so simulate it in parallel with the baseline (the run without a fix).
        let (baseline, mut outcome) = tokio::try_join!(simulator.run(None), simulator.run(self.queue.front()))?;
        if let Some(mismatch) = judge::mismatch(copy.operation, real, &baseline) {
            bail!(mismatch);
        }
        while let Some(candidate) = self.queue.front().cloned() {
            let mut verdict = judge::verdict(&copy, &candidate, &baseline, &outcome);
            // Whoever deletes an object expects its requests to end.
            if matches!(verdict, Verdict::Verified { .. }) && copy.operation != Operation::Deletion {
                let effect = squall_why::effect_on_requests(source, diagnosis, &outcome.ends).await;
                let effect = effect.context("following the requests to the workload")?;
                verdict = judge::objection(copy.operation, effect).unwrap_or(verdict);
            }
            self.queue.pop_front();
            let is_found = match verdict {
                Verdict::Verified { .. } => true,
                // A simulation cannot verify a workaround for a missing ConfigMap, Secret or key. End the search
                // anyway, because the workaround is better than a rollback.
                Verdict::Unverified { .. } => candidate.replaces_configuration,
                Verdict::Failed { .. } => false,
            };
            if matches!(verdict, Verdict::Failed { .. })
                || (copy.operation != Operation::Rollout && outcome.progress == Progress::Stuck)
            {
                judge::combinations(&copy, &candidate, &outcome).into_iter().for_each(|both| self.enqueue(both));
            }
            self.attempts.push(Attempt { candidate, verdict });
            if is_found || self.queue.is_empty() {
                break;
            }
            outcome = simulator.run(self.queue.front()).await?;
        }
        Ok(())
    }

    /// Queues a combined fix after the simpler fixes, but before any rollback.
    fn enqueue(&mut self, candidate: Candidate) {
        let mut known = self.queue.iter().chain(self.attempts.iter().map(|attempt| &attempt.candidate));
        if known.clone().count() >= MAX_CANDIDATES || known.any(|other| other.includes(&candidate)) {
            return;
        }
        let rollback = self.queue.iter().position(|queued| queued.is_rollback && !candidate.is_rollback);
        self.queue.insert(rollback.unwrap_or(self.queue.len()), candidate);
    }
}
