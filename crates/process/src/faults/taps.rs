//! Taps let an external process rule on each step of selected clients' requests, in order to observe, delay or fail
//! them.
//!
//! The apiserver only reports steps and applies the rulings. The tapping process decides what to do, and counts
//! requests across members. When a tap's stream ends, every waiting step continues.

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};

use futures_util::stream::{BoxStream, Stream, StreamExt};
use parking_lot::Mutex;
use squall_proto::squall::faults::v1::tap_order::Order;
use squall_proto::squall::faults::v1::{Ruling, TapOrder};
use tokio::sync::{mpsc, oneshot, watch};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Status, Streaming};

pub use squall_proto::squall::faults::v1::ruling::Verdict;
pub use squall_proto::squall::faults::v1::{Askers, Call, Sighting, Stage, Step};

use crate::identity::Caller;

/// The maximum number of queued messages in each direction.
const QUEUE: usize = 64;

/// The steps of the tapped requests. The stream ends when the apiserver exits.
pub type Steps = BoxStream<'static, Step>;

/// The tapping process's handle for sending rulings to an apiserver. The tap ends when the last clone is dropped.
#[derive(Debug, Clone)]
pub struct Orders(mpsc::Sender<TapOrder>);

impl Orders {
    /// Returns the handle, and the stream of messages that it sends, starting with `filter`.
    pub(super) fn beginning_with(askers: Askers) -> (Self, impl Stream<Item = TapOrder>) {
        let (sender, receiver) = mpsc::channel(QUEUE);
        let first = tokio_stream::once(TapOrder { order: Some(Order::Askers(askers)) });
        (Self(sender), first.chain(ReceiverStream::new(receiver)))
    }

    /// Rules on a step. Without a verdict, the step continues normally.
    pub async fn rule(&self, step: u64, verdict: Option<Verdict>) {
        self.send(Order::Ruling(Ruling { step, verdict })).await;
    }

    /// Makes each open watch request a ruling on whether it continues.
    pub async fn prod(&self) {
        self.send(Order::Prod(true)).await;
    }

    async fn send(&self, order: Order) {
        // If the apiserver has exited, no step is waiting for the message.
        drop(self.0.send(TapOrder { order: Some(order) }).await);
    }
}

/// One tap in this process.
struct Tap {
    askers: Askers,
    steps: mpsc::Sender<Result<Step, Status>>,
    /// The steps that are waiting for a ruling, or `None` after the tap has ended.
    waiting: Mutex<Option<HashMap<u64, oneshot::Sender<Option<Verdict>>>>>,
}

/// All taps in this process.
struct Taps {
    open: Mutex<Vec<Arc<Tap>>>,
    /// Whether any tap is open, so that requests take no lock otherwise.
    any: AtomicBool,
    prods: watch::Sender<()>,
    numbers: AtomicU64,
}

static TAPS: LazyLock<Taps> = LazyLock::new(|| Taps {
    open: Mutex::default(),
    any: AtomicBool::new(false),
    prods: watch::Sender::new(()),
    numbers: AtomicU64::new(0),
});

/// Returns an ID that is unique among the requests and steps of this process.
#[must_use]
pub fn number() -> u64 {
    TAPS.numbers.fetch_add(1, Ordering::Relaxed)
}

/// Returns a channel that signals when open watches must request a ruling.
#[must_use]
pub fn prods() -> watch::Receiver<()> {
    TAPS.prods.subscribe()
}

/// Returns whether any tap matches this client.
#[must_use]
pub fn is_tapped(caller: &Caller, agent: &str) -> bool {
    let fits = |tap: &Arc<Tap>| tap.fits(caller.user(), caller.groups(), agent);
    TAPS.any.load(Ordering::Acquire) && TAPS.open.lock().iter().any(fits)
}

/// Submits a step to each matching tap in turn, and returns the first verdict.
pub async fn ask(step: Step) -> Option<Verdict> {
    let call = step.call.as_ref()?;
    let fitting = |tap: &&Arc<Tap>| tap.fits(&call.user, &call.groups, &call.agent);
    let taps: Vec<Arc<Tap>> = TAPS.open.lock().iter().filter(fitting).cloned().collect();
    for tap in taps {
        if let Some(verdict) = tap.ask(Step { id: number(), ..step.clone() }).await {
            return Some(verdict);
        }
    }
    None
}

/// Opens a tap.
pub(super) async fn open(mut orders: Streaming<TapOrder>) -> Result<BoxStream<'static, Result<Step, Status>>, Status> {
    let Some(TapOrder { order: Some(Order::Askers(askers)) }) = orders.message().await? else {
        return Err(Status::invalid_argument("the first message of a tap must select the clients to tap"));
    };
    let (steps, asked) = mpsc::channel(QUEUE);
    let tap = Arc::new(Tap { askers, steps, waiting: Mutex::new(Some(HashMap::new())) });
    change(|open| open.push(tap.clone()));
    tokio::spawn(async move {
        while let Ok(Some(TapOrder { order })) = orders.message().await {
            match order {
                Some(Order::Ruling(ruling)) => tap.obey(ruling),
                Some(Order::Prod(_)) => TAPS.prods.send_replace(()),
                Some(Order::Askers(_)) | None => {}
            }
        }
        change(|open| open.retain(|other| !Arc::ptr_eq(other, &tap)));
        tap.waiting.lock().take();
    });
    Ok(ReceiverStream::new(asked).boxed())
}

fn change(how: impl FnOnce(&mut Vec<Arc<Tap>>)) {
    let mut open = TAPS.open.lock();
    how(&mut open);
    TAPS.any.store(!open.is_empty(), Ordering::Release);
}

impl Tap {
    fn fits(&self, user: &str, groups: &[String], agent: &str) -> bool {
        let wanted = &self.askers;
        (wanted.user.is_empty() || wanted.user == user)
            && (wanted.group.is_empty() || groups.contains(&wanted.group))
            && agent.contains(&wanted.agent)
    }

    async fn ask(&self, step: Step) -> Option<Verdict> {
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

    fn obey(&self, ruling: Ruling) {
        if let Some(sender) = self.waiting.lock().as_mut().and_then(|waiting| waiting.remove(&ruling.step)) {
            // The request may have been cancelled.
            sender.send(ruling.verdict).ok();
        }
    }
}
