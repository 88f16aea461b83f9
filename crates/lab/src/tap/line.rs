//! Connects to the taps of all apiservers, passes their steps to the active [`FaultRule`], and sends the verdicts back.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::ensure;
use futures_util::StreamExt;
use futures_util::future::join_all;
use parking_lot::Mutex;
use squall_cluster::{Cluster, Role};
use squall_process::faults::Switch;
use squall_process::faults::taps::{Askers, Orders, Step, Steps, Verdict};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::aim::{Aim, Decision, Until};

/// The delay before reconnecting to an apiserver that has stopped.
const RETRY: Duration = Duration::from_millis(20);
/// How long an apiserver may take to read the last verdicts.
const FAREWELL: Duration = Duration::from_secs(2);
/// The maximum number of recorded steps. A client that exceeds it never settles.
const MOST: usize = 100_000;

/// A recorded step and its verdict.
#[derive(Debug, Clone)]
pub struct Note {
    /// When the verdict was sent.
    pub at: Instant,
    /// The step.
    pub step: Step,
    /// What the client received instead of the real response, if anything.
    pub verdict: Option<Verdict>,
}

/// A step that is waiting for its verdict.
pub struct Question {
    step: Step,
    orders: Orders,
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
    aim: Option<Aim>,
    waiting: Vec<(Until, Question)>,
    /// The verdict channel of each apiserver, while it is connected.
    orders: Vec<Option<Orders>>,
    /// The recorded steps, or `None` if recording is disabled.
    notes: Option<Vec<Note>>,
    /// The last known revision of the store.
    revision: u64,
}

impl Tap {
    /// Connects to the running apiservers. The others are connected once they run.
    pub async fn open(cluster: &Cluster, askers: &Askers) -> anyhow::Result<Self> {
        let apiservers = cluster.members().into_iter().filter(|member| member.role == Role::Apiserver);
        let switches = apiservers.map(|member| cluster.switch(member)).collect::<anyhow::Result<Vec<Switch>>>()?;
        let first = join_all(switches.iter().map(|switch| switch.tap(askers.clone()))).await;
        let problems: Vec<String> = first.iter().filter_map(|it| Some(it.as_ref().err()?.to_string())).collect();
        ensure!(problems.len() < first.len(), "could not intercept requests on any apiserver: {}", problems.join("; "));
        let orders = first.iter().map(|opened| Some(opened.as_ref().ok()?.0.clone())).collect();
        let shared = Arc::new(Mutex::new(State { orders, ..State::default() }));
        let (closing, mut tasks) = (CancellationToken::new(), JoinSet::new());
        for (member, (switch, opened)) in switches.into_iter().zip(first).enumerate() {
            let line = Line { member, switch, askers: askers.clone(), shared: shared.clone() };
            tasks.spawn(line.follow(opened.ok(), closing.clone()));
        }
        Ok(Self { shared, closing, tasks })
    }

    /// Enables the recording of every step.
    #[must_use]
    pub fn noting(self) -> Self {
        self.shared.lock().notes = Some(Vec::new());
        self
    }

    /// Returns the entries recorded since the last call.
    #[must_use]
    pub fn take_notes(&self) -> Vec<Note> {
        self.shared.lock().notes.as_mut().map(std::mem::take).unwrap_or_default()
    }

    /// Activates `rule`. `revision` is the current revision of the store.
    pub async fn aim(&self, aim: Aim, revision: u64) {
        let prodded: Vec<Orders> = {
            let mut state = self.shared.lock();
            let prodded = state.orders.iter().flatten().filter(|_| aim.ends_watches()).cloned().collect();
            (state.aim, state.revision) = (Some(aim), revision);
            prodded
        };
        join_all(prodded.iter().map(Orders::prod)).await;
    }

    /// Returns how often the active fault has taken effect.
    #[must_use]
    pub fn bites(&self) -> usize {
        self.shared.lock().aim.as_ref().map_or(0, |aim| aim.bites().0)
    }

    /// Releases the steps whose delay has elapsed or whose revision has been reached.
    ///
    /// Returns the step at which the client must be killed, if any. The caller passes it to [`Tap::drop_response`]
    /// after the kill.
    pub async fn attend(&self, revision: u64) -> Option<Question> {
        let (due, crash) = {
            let mut state = self.shared.lock();
            state.revision = revision;
            let is_due = |(until, question): &mut (Until, Question)| match *until {
                Until::Time(time) => question.since.elapsed() >= time,
                Until::Revision(wanted) => revision >= wanted,
                Until::Healed | Until::Crashed => false,
            };
            let due: Vec<_> = state.waiting.extract_if(.., is_due).collect();
            let crash = state.waiting.iter().position(|(until, _)| *until == Until::Crashed);
            (due, crash.map(|place| state.waiting.remove(place).1))
        };
        for (_, question) in due {
            rule(&self.shared, question, None).await;
        }
        crash
    }

    /// Ends a step without a response.
    pub async fn lose(&self, question: Question) {
        rule(&self.shared, question, Some(Verdict::Lose(true))).await;
    }

    /// Deactivates the active rule and returns it.
    pub async fn heal(&self) -> Option<Aim> {
        let (aim, waiting) = {
            let mut state = self.shared.lock();
            (state.aim.take()?, std::mem::take(&mut state.waiting))
        };
        for (_, question) in waiting {
            rule(&self.shared, question, aim.at_last()).await;
        }
        Some(aim)
    }

    /// Closes the connections after the apiservers have received all verdicts.
    pub async fn close(mut self) {
        self.closing.cancel();
        while self.tasks.join_next().await.is_some() {}
    }
}

async fn rule(shared: &Mutex<State>, Question { step, orders, .. }: Question, verdict: Option<Verdict>) {
    let id = step.id;
    if let Some(notes) = shared.lock().notes.as_mut().filter(|notes| notes.len() < MOST) {
        notes.push(Note { at: Instant::now(), step, verdict });
    }
    orders.rule(id, verdict).await;
}

/// The connection to one apiserver.
struct Line {
    member: usize,
    switch: Switch,
    askers: Askers,
    shared: Arc<Mutex<State>>,
}

impl Line {
    async fn follow(self, mut opened: Option<(Orders, Steps)>, closing: CancellationToken) {
        while !closing.is_cancelled() {
            if let Some((orders, mut steps)) = opened {
                self.reach_by(Some(orders.clone()));
                while let Some(Some(step)) = closing.run_until_cancelled(steps.next()).await {
                    self.take(Question { step, orders: orders.clone(), since: Instant::now() }).await;
                }
                self.reach_by(None);
                drop(orders);
                // The apiserver ends its stream after it has read all verdicts. Dropping the stream earlier could lose
                // some.
                tokio::time::timeout(FAREWELL, steps.count()).await.ok();
            }
            let again = async {
                tokio::time::sleep(RETRY).await;
                self.switch.tap(self.askers.clone()).await.ok()
            };
            opened = closing.run_until_cancelled(again).await.flatten();
        }
    }

    fn reach_by(&self, orders: Option<Orders>) {
        if let Some(known) = self.shared.lock().orders.get_mut(self.member) {
            *known = orders;
        }
    }

    async fn take(&self, question: Question) {
        let verdict = {
            let mut state = self.shared.lock();
            let revision = state.revision;
            match state.aim.as_mut().map(|aim| aim.decide(self.member, &question.step, revision)) {
                Some(Decision::Wait(until)) => return state.waiting.push((until, question)),
                Some(Decision::Rule(verdict)) => verdict,
                None => None,
            }
        };
        rule(&self.shared, question, verdict).await;
    }
}
