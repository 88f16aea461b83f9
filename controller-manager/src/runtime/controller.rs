//! Runs a controller. Each change to an object is mapped to the keys of the objects to reconcile. For each key, the
//! controller observes the caches and makes a plan, which the executor then performs.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use jiff::Timestamp;
use parking_lot::Mutex;
use squall_api::Kind;
use squall_api::metav1::v1::ObjectMeta;
use squall_client::events::Recorder;
use squall_client::{Client, Error, Reason, Shown};
use squall_platform::task::JoinSet;
use squall_platform::time::Instant;
use squall_server::Timing;
use squall_server::faults::mutants::Mutant;
use squall_server::lean;
use tokio::sync::broadcast::error::RecvError;

use super::action::{Action, Plan};
use super::cached_kind::CachedKind;
use super::caches::{Caches, ObjectChange};
use super::executor::{Executor, WrittenRevisions};
use super::queue::{Attempt, Key, Queue};

/// After a full resync, pause for this many times as long as the resync took.
const RESYNC_COOLDOWN_FACTOR: u32 = 10;
/// After a long reconciliation that found nothing to do, its key pauses for this many times as long. Otherwise, each change
/// to a pod of a large workload could cost a visit to all of them.
const IDLE_COOLDOWN_FACTOR: u32 = 20;
/// A shorter pause would only cost a timer, and a longer one would delay the next real change.
const MIN_IDLE_COOLDOWN: Duration = Duration::from_millis(2);
const MAX_IDLE_COOLDOWN: Duration = Duration::from_millis(100);
/// The maximum backoff of client-go's `DefaultControllerRateLimiter`.
const KUBERNETES_MAX_BACKOFF_SECONDS: i64 = 1_000;

/// A controller, which maps changes to keys, observes the state of a key, and plans actions from that state.
pub trait Controller: Send + Sync + 'static {
    /// All state that a plan depends on.
    type Observed: Send;

    /// The source component of the controller's events, such as `deployment-controller`.
    const NAME: &'static str;
    /// Number of keys that are reconciled in parallel.
    const WORKERS: usize = 1;
    /// The least pause after a write for a key, in a lean simulation without network faults. A controller without any
    /// latency would write its status again for each of several changes that follow each other closely.
    const LEAN_COOLDOWN: Duration = Duration::ZERO;

    /// Returns the schema-defined kinds that [`Self::observe`] reads. These are built-in kinds, such as Job, that are
    /// cached as JSON instead of in a typed cache. Reconciliation starts only after their caches have caught up with
    /// the typed caches.
    fn schema_defined_kinds(&self) -> Vec<Kind> {
        Vec::new()
    }

    /// Returns the keys that a change affects.
    fn keys(&self, change: &ObjectChange, caches: &Caches) -> Vec<Key>;

    /// Returns all existing keys. They are reconciled at startup and after missed changes.
    fn all_keys(&self, caches: &Caches) -> Vec<Key>;

    /// Queries the apiservers for state that is not in the caches. Runs before [`Self::observe`].
    fn prepare(&self, _: &Caches, _: &Key, _: &Client) -> impl Future<Output = ()> + Send {
        std::future::ready(())
    }

    /// Collects the state of a key, or returns `None` if there is nothing to do. `failure` is the error of the previous
    /// reconciliation.
    fn observe(&self, caches: &Caches, key: &Key, failure: Option<&str>) -> Option<Self::Observed>;

    /// Plans the actions for the observed state.
    fn plan(&self, observed: Self::Observed, now: Timestamp) -> Plan;
}

/// A running controller. Dropping the handle stops it.
pub struct Handle {
    _tasks: JoinSet<()>,
}

/// Starts a controller that writes through this client.
pub fn start<C: Controller>(controller: C, caches: &Caches, client: Client) -> Handle {
    start_with(controller, caches, client, Queue::default())
}

/// Starts a controller of pods. As in Kubernetes, only its backoff retries a pod that a quota or a webhook has refused.
pub fn start_for_pods<C: Controller>(controller: C, caches: &Caches, client: Client, timing: Timing) -> Handle {
    start_with(controller, caches, client, Queue::new(Some(timing.seconds(KUBERNETES_MAX_BACKOFF_SECONDS))))
}

fn start_with<C: Controller>(controller: C, caches: &Caches, client: Client, queue: Queue) -> Handle {
    let (recorder, recording) = Recorder::new(client.clone(), C::NAME, "");
    let runner = Arc::new(Runner {
        name: C::NAME,
        lean_cooldown: C::LEAN_COOLDOWN,
        schema_defined_kinds: controller.schema_defined_kinds(),
        controller: Box::new(controller),
        caches: caches.clone(),
        queue,
        executor: Executor::new(client, recorder),
        key_states: Mutex::default(),
    });
    let mut tasks = JoinSet::new();
    tasks.spawn(recording);
    tasks.spawn(runner.clone().watch_changes());
    for _ in 0..C::WORKERS {
        tasks.spawn(runner.clone().run_worker());
    }
    Handle { _tasks: tasks }
}

/// A [`Controller`] as a trait object, so that [`Runner`] is compiled only once.
trait AnyController: Send + Sync {
    fn affected_keys(&self, change: &ObjectChange, caches: &Caches) -> Vec<Key>;
    fn existing_keys(&self, caches: &Caches) -> Vec<Key>;
    fn prepare_boxed<'a>(&'a self, caches: &'a Caches, key: &'a Key, client: &'a Client) -> BoxFuture<'a, ()>;
    fn observe_and_plan(&self, caches: &Caches, key: &Key, failure: Option<&str>) -> Option<Plan>;
}

impl<C: Controller> AnyController for C {
    fn affected_keys(&self, change: &ObjectChange, caches: &Caches) -> Vec<Key> {
        self.keys(change, caches)
    }

    fn existing_keys(&self, caches: &Caches) -> Vec<Key> {
        self.all_keys(caches)
    }

    fn prepare_boxed<'a>(&'a self, caches: &'a Caches, key: &'a Key, client: &'a Client) -> BoxFuture<'a, ()> {
        Box::pin(self.prepare(caches, key, client))
    }

    fn observe_and_plan(&self, caches: &Caches, key: &Key, failure: Option<&str>) -> Option<Plan> {
        Some(self.plan(self.observe(caches, key, failure)?, squall_server::faults::now()))
    }
}

struct Runner {
    name: &'static str,
    lean_cooldown: Duration,
    schema_defined_kinds: Vec<Kind>,
    controller: Box<dyn AnyController>,
    caches: Caches,
    queue: Queue,
    executor: Executor,
    key_states: Mutex<HashMap<Key, KeyState>>,
}

/// State kept for a key between two reconciliations.
#[derive(Default)]
struct KeyState {
    written: WrittenRevisions,
    failure: Option<String>,
    /// The kinds for which a write failed with an unknown outcome, such as a timeout.
    uncertain: BTreeSet<CachedKind>,
}

impl Runner {
    /// Turns changes into queued keys. Queues all keys after missed changes.
    async fn watch_changes(self: Arc<Self>) {
        // The typed caches contain all writes of previous leaders, but the caches of schema-defined kinds may lag
        // behind. It is enough for them to reach the lowest revision of any typed cache. Waiting for the highest
        // revision would take seconds, because Leases advance it constantly and a cache without changes has to ask for
        // new revisions.
        let revision = CachedKind::ALL.iter().map(|kind| self.caches.reached(*kind)).min().unwrap_or_default();
        for &kind in &self.schema_defined_kinds {
            self.caches.wait_for(CachedKind::Untyped(kind), revision).await;
        }
        let mut changes = self.caches.changes();
        self.add_all();
        loop {
            match changes.recv().await {
                Ok(change) => {
                    self.controller
                        .affected_keys(&change, &self.caches)
                        .into_iter()
                        .for_each(|key| self.queue.add(key));
                }
                Err(RecvError::Lagged(_)) => {
                    // Drop the buffered changes, because the full resync covers them.
                    changes = self.caches.changes();
                    let start = Instant::now();
                    self.add_all();
                    // Pause, because back-to-back resyncs would make the controller fall behind again.
                    tokio::time::sleep(start.elapsed().saturating_mul(RESYNC_COOLDOWN_FACTOR)).await;
                }
                Err(RecvError::Closed) => return,
            }
        }
    }

    fn add_all(&self) {
        self.controller.existing_keys(&self.caches).into_iter().for_each(|key| self.queue.add(key));
    }

    async fn run_worker(self: Arc<Self>) {
        loop {
            let key = self.queue.next().await;
            let (attempt, cooldown) = self.reconcile(&key).await;
            self.queue.done(key, attempt, cooldown);
        }
    }

    /// Reconciles a key once. Returns the outcome and the key's cooldown.
    async fn reconcile(&self, key: &Key) -> (Attempt, Duration) {
        let Ok(failure) = self.catch_up(key).await else { return (Attempt::Failed, Duration::ZERO) };
        self.controller.prepare_boxed(&self.caches, key, self.executor.client()).await;
        // Read the cache revisions before observing, so that they are a lower bound on what the plan saw.
        let revisions = self.caches.revisions();
        let start = Instant::now();
        let plan = self.controller.observe_and_plan(&self.caches, key, failure.as_deref());
        let Some(plan) = plan else { return (Attempt::Succeeded, Duration::ZERO) };
        if let Some(after) = plan.requeue_after {
            self.queue.add_after(key.clone(), after);
        }
        if plan.actions.is_empty() {
            // In a simulation, planning takes no time.
            let pause = start.elapsed().saturating_mul(IDLE_COOLDOWN_FACTOR).min(MAX_IDLE_COOLDOWN);
            return (
                Attempt::Succeeded,
                if pause < MIN_IDLE_COOLDOWN { plan.cooldown } else { plan.cooldown.max(pause) },
            );
        }
        let least = if lean::is_without_network_faults() { self.lean_cooldown } else { Duration::ZERO };
        let attempt = self.execute(key, plan.actions, revisions).await;
        if let (Attempt::Succeeded, Some(scaling)) = (&attempt, plan.scaling) {
            tracing::info!(controller = %self.name, object = %key, why = scaling.why, "{}", scaling.what);
        }
        (attempt, plan.cooldown.max(least))
    }

    /// Waits until the caches contain all previous writes for the key, so that no plan uses state older than the
    /// controller's own last write. Returns the error of the previous reconciliation, if it failed.
    async fn catch_up(&self, key: &Key) -> Result<Option<String>, Error> {
        let mut key_state = self.take_state(key);
        if Mutant::StaleReads.is_on() {
            return Ok(key_state.failure);
        }
        if !key_state.uncertain.is_empty() {
            // A write that got no response may have been applied, so wait for the store's current revision.
            match self.executor.revision().await {
                Ok(revision) => key_state.written.extend(key_state.uncertain.iter().map(|kind| (*kind, revision))),
                Err(error) => {
                    tracing::debug!(
                        controller = self.name,
                        %key,
                        %error,
                        "failed to get the current revision after an uncertain write"
                    );
                    self.save_state(key, key_state);
                    return Err(error);
                }
            }
        }
        for (kind, revision) in &key_state.written {
            self.caches.wait_for(*kind, *revision).await;
        }
        Ok(key_state.failure)
    }

    async fn execute(&self, key: &Key, actions: Vec<Action>, revisions: Shown) -> Attempt {
        tracing::debug!(controller = self.name, %key, actions = actions.len(), "executing plan");
        let mut kinds = BTreeSet::new();
        actions.iter().for_each(|action| action.collect_kinds(&mut kinds));
        let mut written = WrittenRevisions::new();
        let result = self.executor.with_cache_revisions(revisions).perform(actions, &mut written).await;
        let uncertain = match &result {
            // Uncached kinds are never read, so there is nothing to wait for.
            Err(error) if !is_rejection(error) => kinds.into_iter().filter_map(CachedKind::of).collect(),
            Err(_) | Ok(()) => BTreeSet::new(),
        };
        // A conflict with another writer is retried without being reported as a failure.
        let failed = result.as_ref().err().filter(|error| !error.is(Reason::Conflict));
        let failure = failed.map(ToString::to_string);
        if let Some(failure) = &failure {
            tracing::debug!(controller = self.name, %key, failure, "will retry");
        }
        if !written.is_empty() || failure.is_some() {
            self.save_state(key, KeyState { written, failure, uncertain });
        }
        if result.is_ok() { Attempt::Succeeded } else { Attempt::Failed }
    }

    fn save_state(&self, key: &Key, key_state: KeyState) {
        self.key_states.lock().insert(key.clone(), key_state);
    }

    fn take_state(&self, key: &Key) -> KeyState {
        self.key_states.lock().remove(key).unwrap_or_default()
    }
}

/// Returns whether a failed write is known not to have been applied.
fn is_rejection(error: &Error) -> bool {
    use Reason::{
        AlreadyExists, BadRequest, Conflict, Forbidden, Invalid, MethodNotAllowed, NotFound, TooManyRequests,
        Unauthorized,
    };
    let rejections = [
        AlreadyExists,
        BadRequest,
        Conflict,
        Forbidden,
        Invalid,
        MethodNotAllowed,
        NotFound,
        TooManyRequests,
        Unauthorized,
    ];
    error.reason().is_some_and(|reason| rejections.contains(&reason))
}

impl ObjectChange {
    /// Iterates over the old and the new metadata, skipping whichever is absent.
    pub fn old_and_new(&self) -> impl Iterator<Item = &ObjectMeta> {
        self.old.as_deref().into_iter().chain(self.new.as_deref())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_api::core::v1::Pod;
    use squall_client::Connect;
    use squall_server::grpc;

    /// A controller that asserts that the cache contains the pod that it wrote.
    struct Counting;

    impl Controller for Counting {
        type Observed = ();
        const NAME: &'static str = "counting";

        fn keys(&self, _: &ObjectChange, _: &Caches) -> Vec<Key> {
            Vec::new()
        }

        fn all_keys(&self, _: &Caches) -> Vec<Key> {
            Vec::new()
        }

        fn observe(&self, caches: &Caches, _: &Key, _: Option<&str>) -> Option<()> {
            assert_eq!(caches.pods.all().len(), 1, "the cache does not contain the written pod yet");
            None
        }

        fn plan(&self, (): (), _: Timestamp) -> Plan {
            Plan::default()
        }
    }

    /// Kubernetes issue 129795 and cluster-api issue 13649: a controller whose watch lagged behind its writes created
    /// objects twice.
    #[tokio::test(start_paused = true)]
    async fn reconcile_waits_until_cache_contains_last_write() {
        let connect: Connect = Arc::new(|endpoint| Ok(grpc::channel(endpoint, grpc::connect_tcp)));
        let client = Client::connect(&["http://127.0.0.1:1".to_owned()], connect).unwrap();
        let (recorder, _) = Recorder::new(client.clone(), "counting", "");
        let caches = Caches::new();
        let runner = Runner {
            name: Counting::NAME,
            lean_cooldown: Duration::ZERO,
            schema_defined_kinds: Vec::new(),
            controller: Box::new(Counting),
            caches: caches.clone(),
            queue: Queue::default(),
            executor: Executor::new(client, recorder),
            key_states: Mutex::default(),
        };
        let key = Key::new("default", "kubia");
        runner.save_state(&key, KeyState { written: HashMap::from([(CachedKind::Pod, 10)]), ..KeyState::default() });
        let reconciling = runner.reconcile(&key);
        tokio::pin!(reconciling);
        let minutes = Duration::from_secs(600);
        assert!(tokio::time::timeout(minutes, &mut reconciling).await.is_err(), "the wait must not time out");
        let mut pod = Pod::default();
        pod.metadata.name = "kubia-1".to_owned();
        caches.pods.insert_for_test(pod, 10);
        assert_eq!(reconciling.await.0, Attempt::Succeeded);
    }

    #[test]
    fn only_rejection_is_known_not_to_be_applied() {
        assert!(is_rejection(&Error::Api(squall_api::Error::bad_request("no"))));
        assert!(!is_rejection(&Error::Config(String::new())));
        let lost = Error::Unreachable { endpoints: vec![], reason: String::new(), refused: false };
        assert!(!is_rejection(&lost));
    }
}
