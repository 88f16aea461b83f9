//! Connects to the request interception hooks (taps) of all apiservers.
//!
//! An apiserver reports each stage of an intercepted request as a *step*, and waits for a *verdict* on how to continue.
//! This module passes each step to the active [`FaultRule`], and sends the verdict back.

use std::sync::Arc;
use std::time::Duration;

use anyhow::ensure;
use futures_util::StreamExt;
use futures_util::future::join_all;
use parking_lot::Mutex;
use squall_cluster::{Cluster, Role};
use squall_platform::task::JoinSet;
use squall_platform::time::Instant;
use squall_server::faults::FaultClient;
use squall_server::faults::taps::{Askers, Step, Steps, TapHandle, Verdict};
use tokio_util::sync::CancellationToken;

use super::rule::{Decision, FaultRule, Until};

/// The delay before reconnecting to an apiserver that has stopped.
const RECONNECT_DELAY: Duration = Duration::from_millis(20);
/// How long an apiserver may take to read the last verdicts.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);
/// The maximum number of recorded steps. The limit bounds memory use if a client never stops sending requests.
const MAX_ENTRIES: usize = 100_000;

/// A recorded step and its verdict.
#[derive(Debug, Clone)]
pub struct TapEntry {
    /// When the verdict was sent.
    pub at: Instant,
    /// The step.
    pub step: Step,
    /// What the client received instead of the real response, if anything.
    pub verdict: Option<Verdict>,
}

/// A step that is waiting for its verdict.
pub struct PendingStep {
    step: Step,
    verdicts: TapHandle,
    since: Instant,
}

/// Intercepts the requests of selected clients at all apiservers. Dropping the tap lets all requests proceed.
pub struct Tap {
    shared: Arc<Mutex<State>>,
    closing: CancellationToken,
    tasks: JoinSet<()>,
}

#[derive(Default)]
struct State {
    rule: Option<FaultRule>,
    waiting: Vec<(Until, PendingStep)>,
    /// Cancelled when the first step has to wait.
    first_wait: CancellationToken,
    /// The verdict channel of each apiserver, while it is connected.
    verdicts: Vec<Option<TapHandle>>,
    /// The recorded steps, or `None` if recording is disabled.
    entries: Option<Vec<TapEntry>>,
    /// The last known revision of the store.
    revision: u64,
}

impl Tap {
    /// Connects to the running apiservers. A stopped apiserver is connected when it starts again.
    pub async fn open(cluster: &Cluster, clients: &Askers) -> anyhow::Result<Self> {
        let apiservers =
            cluster.members().into_iter().filter(|apiserver_index| apiserver_index.role == Role::Apiserver);
        let fault_clients = apiservers
            .map(|apiserver_index| cluster.fault_client(apiserver_index))
            .collect::<anyhow::Result<Vec<FaultClient>>>()?;
        let first_attempts = join_all(fault_clients.iter().map(|fault_client| fault_client.tap(clients.clone()))).await;
        let problems: Vec<String> =
            first_attempts.iter().filter_map(|it| Some(it.as_ref().err()?.to_string())).collect();
        ensure!(
            problems.len() < first_attempts.len(),
            "could not intercept requests on any apiserver: {}",
            problems.join("; ")
        );
        let verdicts = first_attempts.iter().map(|opened| Some(opened.as_ref().ok()?.0.clone())).collect();
        let shared = Arc::new(Mutex::new(State { verdicts, ..State::default() }));
        let closing = CancellationToken::new();
        let mut tasks = JoinSet::new();
        for (apiserver_index, (fault_client, opened)) in fault_clients.into_iter().zip(first_attempts).enumerate() {
            let connection =
                Connection { apiserver_index, fault_client, clients: clients.clone(), shared: shared.clone() };
            tasks.spawn(connection.follow(opened.ok(), closing.clone()));
        }
        Ok(Self { shared, closing, tasks })
    }

    /// Enables the recording of every step.
    #[must_use]
    pub fn recording(self) -> Self {
        self.shared.lock().entries = Some(Vec::new());
        self
    }

    /// Returns the entries recorded since the last call.
    #[must_use]
    pub fn take_entries(&self) -> Vec<TapEntry> {
        self.shared.lock().entries.as_mut().map(std::mem::take).unwrap_or_default()
    }

    /// Activates `rule`. `revision` is the current revision of the store.
    pub async fn activate(&self, rule: FaultRule, revision: u64) {
        let to_notify: Vec<TapHandle> = {
            let mut state = self.shared.lock();
            let to_notify = state.verdicts.iter().flatten().filter(|_| rule.ends_watches()).cloned().collect();
            (state.rule, state.revision) = (Some(rule), revision);
            to_notify
        };
        join_all(to_notify.iter().map(TapHandle::recheck_watches)).await;
    }

    /// Waits until a rule has made a step wait.
    pub async fn suspended(&self) {
        let first_wait = self.shared.lock().first_wait.clone();
        first_wait.cancelled().await;
    }

    /// Returns whether the active fault first took effect on a component of the cluster.
    #[must_use]
    pub fn has_hit_component(&self) -> bool {
        self.shared.lock().rule.as_ref().is_some_and(FaultRule::has_hit_component)
    }

    /// Returns how often the active fault has taken effect.
    #[must_use]
    pub fn hits(&self) -> usize {
        self.shared.lock().rule.as_ref().map_or(0, |rule| rule.hits().0)
    }

    /// Releases the steps whose delay has elapsed or whose revision has been reached.
    ///
    /// Returns the step at which the client must be killed, if any. The caller passes it to [`Tap::drop_response`]
    /// after the kill.
    pub async fn poll(&self, revision: u64) -> Option<PendingStep> {
        let (due, crash) = {
            let mut state = self.shared.lock();
            state.revision = revision;
            let is_due = |(until, pending): &mut (Until, PendingStep)| match *until {
                Until::Time(time) => pending.since.elapsed() >= time,
                Until::Revision(target) => revision >= target,
                Until::Healed | Until::Crashed => false,
            };
            let due: Vec<_> = state.waiting.extract_if(.., is_due).collect();
            let crash = state.waiting.iter().position(|(until, _)| *until == Until::Crashed);
            (due, crash.map(|index| state.waiting.remove(index).1))
        };
        for (_, pending) in due {
            send_verdict(&self.shared, pending, None).await;
        }
        crash
    }

    /// Drops the client's connection at this step, so that the client gets no response.
    pub async fn drop_response(&self, pending: PendingStep) {
        send_verdict(&self.shared, pending, Some(Verdict::Lose(true))).await;
    }

    /// Deactivates the active rule and returns it.
    pub async fn heal(&self) -> Option<FaultRule> {
        let (rule, waiting) = {
            let mut state = self.shared.lock();
            (state.rule.take()?, std::mem::take(&mut state.waiting))
        };
        for (_, pending) in waiting {
            send_verdict(&self.shared, pending, rule.verdict_on_heal()).await;
        }
        Some(rule)
    }

    /// Closes the connections after the apiservers have received all verdicts.
    pub async fn close(mut self) {
        self.closing.cancel();
        while self.tasks.join_next().await.is_some() {}
    }
}

async fn send_verdict(
    shared: &Mutex<State>,
    PendingStep { step, verdicts, .. }: PendingStep,
    verdict: Option<Verdict>,
) {
    let id = step.id;
    if let Some(entries) = shared.lock().entries.as_mut().filter(|entries| entries.len() < MAX_ENTRIES) {
        entries.push(TapEntry { at: Instant::now(), step, verdict });
    }
    verdicts.rule(id, verdict).await;
}

/// The connection to one apiserver.
struct Connection {
    apiserver_index: usize,
    fault_client: FaultClient,
    clients: Askers,
    shared: Arc<Mutex<State>>,
}

impl Connection {
    async fn follow(self, mut opened: Option<(TapHandle, Steps)>, closing: CancellationToken) {
        while !closing.is_cancelled() {
            if let Some((verdicts, mut steps)) = opened {
                self.set_channel(Some(verdicts.clone()));
                while let Some(Some(step)) = closing.run_until_cancelled(steps.next()).await {
                    self.handle_step(PendingStep { step, verdicts: verdicts.clone(), since: Instant::now() }).await;
                }
                self.set_channel(None);
                drop(verdicts);
                // The apiserver ends its stream after it has read all verdicts. Dropping the stream earlier could lose
                // the last verdicts.
                tokio::time::timeout(CLOSE_TIMEOUT, steps.count()).await.ok();
            }
            let reconnect = async {
                tokio::time::sleep(RECONNECT_DELAY).await;
                self.fault_client.tap(self.clients.clone()).await.ok()
            };
            opened = closing.run_until_cancelled(reconnect).await.flatten();
        }
    }

    fn set_channel(&self, verdicts: Option<TapHandle>) {
        if let Some(slot) = self.shared.lock().verdicts.get_mut(self.apiserver_index) {
            *slot = verdicts;
        }
    }

    async fn handle_step(&self, pending: PendingStep) {
        let verdict = {
            let mut state = self.shared.lock();
            let revision = state.revision;
            match state.rule.as_mut().map(|rule| rule.decide(self.apiserver_index, &pending.step, revision)) {
                Some(Decision::Wait(until)) => {
                    state.first_wait.cancel();
                    return state.waiting.push((until, pending));
                }
                Some(Decision::Reply(verdict)) => verdict,
                None => None,
            }
        };
        send_verdict(&self.shared, pending, verdict).await;
    }
}
