//! A tap lets an external process observe, delay or fail the requests of selected apiserver clients.
//!
//! A request passes through several steps in the apiserver. The apiserver reports each step to the tapping process, and
//! waits for a decision, which is called a ruling. The apiserver has no other tap logic. The tapping process decides
//! what to do, and it can count a client's requests across all apiservers.
//!
//! When a tap's stream ends, every waiting step continues.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use futures_util::stream::{BoxStream, Stream, StreamExt};
use parking_lot::Mutex;
use squall_platform::process::ProcessLocal;
use squall_platform::task;
use squall_proto::squall::faults::v1::tap_order::Order;
use squall_proto::squall::faults::v1::{Ruling, TapOrder};
use tokio::sync::{mpsc, oneshot, watch};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Status, Streaming};

pub use squall_proto::squall::faults::v1::ruling::Verdict;
pub use squall_proto::squall::faults::v1::{Askers, Call, Sighting, Stage, Step};

use crate::identity::Caller;

/// The maximum number of queued messages in each direction.
const QUEUE_CAPACITY: usize = 64;

/// The value of [`Askers::writes_in`] that selects all namespaces, and what users write outside of any.
pub const ANY_NAMESPACE: &str = "*";

/// The steps of the tapped requests. The stream ends when the apiserver exits.
pub type Steps = BoxStream<'static, Step>;

/// The tapping process's handle for sending rulings to an apiserver. The tap ends when the last clone is dropped.
#[derive(Debug, Clone)]
pub struct TapHandle(mpsc::Sender<TapOrder>);

impl TapHandle {
    /// Returns the handle, and the stream of messages that it sends, starting with `filter`.
    pub(super) fn with_filter(filter: Askers) -> (Self, impl Stream<Item = TapOrder>) {
        let (sender, receiver) = mpsc::channel(QUEUE_CAPACITY);
        let first = tokio_stream::once(TapOrder { order: Some(Order::Askers(filter)) });
        (Self(sender), first.chain(ReceiverStream::new(receiver)))
    }

    /// Sends the ruling for a step. Without a verdict, the step continues normally.
    pub async fn rule(&self, step: u64, verdict: Option<Verdict>) {
        self.send(Order::Ruling(Ruling { step, verdict })).await;
    }

    /// Makes every open watch ask the tapping process whether the watch may continue.
    pub async fn recheck_watches(&self) {
        self.send(Order::Prod(true)).await;
    }

    async fn send(&self, message: Order) {
        // If the apiserver has exited, no step is waiting for the message.
        drop(self.0.send(TapOrder { order: Some(message) }).await);
    }
}

/// One tap in this process.
struct Tap {
    filter: Askers,
    steps: mpsc::Sender<Result<Step, Status>>,
    /// The steps that are waiting for a ruling, or `None` after the tap has ended.
    waiting: Mutex<Option<HashMap<u64, oneshot::Sender<Option<Verdict>>>>>,
}

/// All taps in this process.
struct Taps {
    open: Mutex<Vec<Arc<Tap>>>,
    /// Whether any tap is open. While none is, requests do not need to take the lock.
    is_any_open: AtomicBool,
    watch_rechecks: watch::Sender<()>,
    next_id: AtomicU64,
}

static TAPS: ProcessLocal<Taps> = ProcessLocal::new(|| Taps {
    open: Mutex::default(),
    is_any_open: AtomicBool::new(false),
    watch_rechecks: watch::Sender::new(()),
    next_id: AtomicU64::new(0),
});

/// Returns an ID that is unique among the requests and steps of this process.
#[must_use]
pub fn next_id() -> u64 {
    TAPS.next_id.fetch_add(1, Ordering::Relaxed)
}

/// Returns a channel that signals when open watches must request a ruling.
#[must_use]
pub fn watch_rechecks() -> watch::Receiver<()> {
    TAPS.watch_rechecks.subscribe()
}

/// Returns whether any tap matches a request of this client. `written` is the namespace, if the request is a write.
#[must_use]
pub fn is_tapped(caller: &Caller, agent: &str, written: Option<&str>) -> bool {
    let matches = |tap: &Arc<Tap>| tap.matches(caller.user(), caller.groups(), agent, written);
    TAPS.is_any_open.load(Ordering::Acquire) && TAPS.open.lock().iter().any(matches)
}

/// Returns the namespace of a request that writes. Leaves out the routine writes of the cluster's components: Leases,
/// Events, and objects without a namespace, such as Nodes.
#[must_use]
pub fn written_namespace<'a>(user: &str, verb: &str, plural: &str, namespace: &'a str) -> Option<&'a str> {
    let is_routine = user.starts_with("system:") && (namespace.is_empty() || matches!(plural, "leases" | "events"));
    (!matches!(verb, "get" | "list" | "watch") && !is_routine).then_some(namespace)
}

/// Submits a step to each matching tap in turn, and returns the first verdict.
pub async fn request_ruling(step: Step) -> Option<Verdict> {
    let call = step.call.as_ref()?;
    let written = written_namespace(&call.user, &call.verb, &call.plural, &call.namespace);
    let matches = |tap: &&Arc<Tap>| tap.matches(&call.user, &call.groups, &call.agent, written);
    let taps: Vec<Arc<Tap>> = TAPS.open.lock().iter().filter(matches).cloned().collect();
    for tap in taps {
        if let Some(verdict) = tap.request_ruling(Step { id: next_id(), ..step.clone() }).await {
            return Some(verdict);
        }
    }
    None
}

/// Opens a tap.
pub(super) async fn open(
    mut messages: Streaming<TapOrder>,
) -> Result<BoxStream<'static, Result<Step, Status>>, Status> {
    let Some(TapOrder { order: Some(Order::Askers(filter)) }) = messages.message().await? else {
        return Err(Status::invalid_argument("the first message of a tap must select the clients to tap"));
    };
    let (steps, receiver) = mpsc::channel(QUEUE_CAPACITY);
    let tap = Arc::new(Tap { filter, steps, waiting: Mutex::new(Some(HashMap::new())) });
    update_open_taps(|open| open.push(tap.clone()));
    task::spawn(async move {
        while let Ok(Some(TapOrder { order: message })) = messages.message().await {
            match message {
                Some(Order::Ruling(ruling)) => tap.apply_ruling(ruling),
                Some(Order::Prod(_)) => TAPS.watch_rechecks.send_replace(()),
                Some(Order::Askers(_)) | None => {}
            }
        }
        update_open_taps(|open| open.retain(|other| !Arc::ptr_eq(other, &tap)));
        tap.waiting.lock().take();
    });
    Ok(ReceiverStream::new(receiver).boxed())
}

fn update_open_taps(update: impl FnOnce(&mut Vec<Arc<Tap>>)) {
    let mut open = TAPS.open.lock();
    update(&mut open);
    TAPS.is_any_open.store(!open.is_empty(), Ordering::Release);
}

impl Tap {
    fn matches(&self, user: &str, groups: &[String], agent: &str, written: Option<&str>) -> bool {
        let filter = &self.filter;
        (filter.user.is_empty() || filter.user == user)
            && (filter.group.is_empty() || groups.contains(&filter.group))
            && agent.contains(&filter.agent)
            && (filter.writes_in.is_empty()
                || written.is_some_and(|namespace| [namespace, ANY_NAMESPACE].contains(&filter.writes_in.as_str())))
    }

    async fn request_ruling(&self, step: Step) -> Option<Verdict> {
        let (sender, ruling) = oneshot::channel();
        {
            let mut waiting = self.waiting.lock();
            let waiting = waiting.as_mut()?;
            // Drop the steps whose requests were cancelled.
            waiting.retain(|_, sender| !sender.is_closed());
            waiting.insert(step.id, sender);
        }
        self.steps.send(Ok(step)).await.ok()?;
        ruling.await.ok().flatten()
    }

    fn apply_ruling(&self, ruling: Ruling) {
        if let Some(sender) = self.waiting.lock().as_mut().and_then(|waiting| waiting.remove(&ruling.step)) {
            // The request may have been cancelled.
            sender.send(ruling.verdict).ok();
        }
    }
}
