//! Records who the Raft leader and the controller leader are over time. A *term* is a period with the same leader.
//!
//! The controller leader comes from the recorded changes of its Lease. The Raft leader is not visible in the store, so
//! it is polled: often while an election is likely, and otherwise rarely.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use squall_api::apps::v1::ReplicaSet;
use squall_cluster::{MemberName, leaders};
use squall_platform::is_simulated;
use squall_platform::task::JoinSet;
use squall_referee::evidence::{LeaderRole, LeaderTerm};
use squall_referee::history::{RevisionSample, Subject, World};
use squall_server::flags::LEASE;
use squall_server::lean;

use super::state::Runner;

/// The poll intervals with `fast` timing.
const SHORT_INTERVAL: Duration = Duration::from_millis(25);
/// The interval during an election in a simulation, where each poll costs as much as several requests.
const SIMULATED_INTERVAL: Duration = Duration::from_millis(100);
const LONG_INTERVAL: Duration = Duration::from_secs(1);
/// How long an election is likely after a fault was injected or healed, with `fast` timing.
const ELECTION_WINDOW: Duration = Duration::from_secs(2);
/// The interval between two snapshots for the observer.
const VIEW_INTERVAL: Duration = Duration::from_millis(25);
/// The timeout of a query. An apiserver that does not respond in time is not counted as the leader.
const QUERY_TIMEOUT: Duration = Duration::from_millis(500);

/// The background tasks that record the leaders.
pub struct LeaderRecorder {
    runner: Arc<Runner>,
    log: Arc<Mutex<LeaderLog>>,
    tasks: JoinSet<Infallible>,
}

#[derive(Default)]
struct LeaderLog {
    raft: Vec<LeaderTerm>,
    controllers: Vec<LeaderTerm>,
    samples: Vec<RevisionSample>,
}

/// Starts recording a cluster with this many apiservers.
pub fn start(runner: Arc<Runner>, apiservers: usize) -> LeaderRecorder {
    let log = Arc::<Mutex<LeaderLog>>::default();
    let mut tasks = JoinSet::new();
    tasks.spawn(poll_raft(runner.clone(), log.clone(), apiservers));
    tasks.spawn(follow_lease(runner.clone(), log.clone()));
    if runner.wants_views() {
        tasks.spawn(publish_views(runner.clone(), log.clone()));
    }
    LeaderRecorder { runner, log, tasks }
}

impl LeaderRecorder {
    /// Stops recording. Returns the periods of each leader, and timed samples of the Raft leader's store revision.
    pub async fn finish(mut self) -> (Vec<LeaderTerm>, Vec<RevisionSample>) {
        self.tasks.shutdown().await;
        let LeaderLog { mut raft, mut controllers, samples } = std::mem::take(&mut *self.log.lock());
        for term in raft.last_mut().into_iter().chain(controllers.last_mut()) {
            term.to = self.runner.now();
        }
        ([raft, controllers].concat(), samples)
    }
}

async fn poll_raft(runner: Arc<Runner>, log: Arc<Mutex<LeaderLog>>, apiservers: usize) -> Infallible {
    let client = runner.client.with_deadline(QUERY_TIMEOUT).without_checksums();
    let reader = &runner.state_reader;
    let sets = reader.subscribe(|update| matches!(update.object, Subject::ReplicaSet(set) if needs_samples(set)));
    let mut alert_until = Duration::ZERO;
    // Such a run tests manifests, not the controllers or the elections.
    let is_coarse = lean::is_without_network_faults();
    loop {
        let requested_at = runner.now();
        let leading = leaders::leading(&client).await;
        let now = runner.now();
        let is_sampling = !is_coarse && reader.with_state(|world| world.replica_sets().any(needs_samples));
        let interval = match (is_sampling, leading.is_err() || (apiservers > 1 && now < alert_until && !is_coarse)) {
            (false, false) => LONG_INTERVAL,
            (false, true) if is_simulated() => SIMULATED_INTERVAL,
            _ => SHORT_INTERVAL,
        };
        {
            let mut log = log.lock();
            if let Ok(status) = &leading {
                log.samples.push(RevisionSample { requested_at, responded_at: now, revision: status.revision });
            }
            let (leader, term) = leading.map(|status| (status.name, status.term)).unwrap_or_default();
            extend(&mut log.raft, LeaderRole::Raft, leader, term, now);
        }
        tokio::select! {
            () = tokio::time::sleep(runner.scaled(interval)) => {}
            () = runner.fault_changed.notified() => alert_until = runner.now() + runner.scaled(ELECTION_WINDOW),
            () = sets.changed(), if !is_sampling && !is_coarse => {}
        }
    }
}

/// Returns whether the referee must know when the next pods of a ReplicaSet become ready, to check `minReadySeconds`.
fn needs_samples(set: &ReplicaSet) -> bool {
    set.spec.min_ready_seconds > 0 && set.status.ready_replicas < set.spec.replicas.unwrap_or(1)
}

async fn follow_lease(runner: Arc<Runner>, log: Arc<Mutex<LeaderLog>>) -> Infallible {
    let leases = runner.state_reader.subscribe(|update| matches!(update.object, Subject::Lease(_)));
    loop {
        // While nobody holds the Lease, the last holder still counts as the leader.
        runner.state_reader.with_state(|world| observe_controllers(&mut log.lock().controllers, world, runner.now()));
        leases.changed().await;
    }
}

/// Extends the periods of the controller leaders to the state at a time.
pub fn observe_controllers(terms: &mut Vec<LeaderTerm>, world: &World, at: Duration) {
    if let Some((member, epoch)) = elected(world) {
        extend(terms, LeaderRole::Controllers, member.to_string(), epoch, at);
    }
}

/// Returns the controller-manager that holds the Lease, and how often the Lease has changed hands.
fn elected(world: &World) -> Option<(MemberName, u64)> {
    let spec = &world.lease("kube-system", LEASE)?.spec;
    let transitions = u64::try_from(spec.lease_transitions.unwrap_or(0)).unwrap_or(0);
    Some((spec.holder_identity.as_ref()?.parse().ok()?, transitions))
}

async fn publish_views(runner: Arc<Runner>, log: Arc<Mutex<LeaderLog>>) -> Infallible {
    let leader = |terms: &[LeaderTerm]| terms.last().map(|term| term.leader.clone()).unwrap_or_default();
    loop {
        tokio::time::sleep(VIEW_INTERVAL).await;
        let raft = leader(&log.lock().raft);
        let controllers = leader(&log.lock().controllers);
        runner.publish_view(&raft, &controllers);
    }
}

/// Extends the current term, or starts a new one.
fn extend(terms: &mut Vec<LeaderTerm>, role: LeaderRole, leader: String, epoch: u64, now: Duration) {
    let last = terms.iter_mut().rev().find(|term| term.role == role);
    match last {
        Some(term) if term.leader == leader && term.epoch == epoch => term.to = now,
        Some(term) => {
            term.to = now;
            terms.push(LeaderTerm { role, leader, epoch, from: now, to: now });
        }
        None => terms.push(LeaderTerm { role, leader, epoch, from: now, to: now }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn term_ends_when_leader_changes() {
        let mut terms = Vec::new();
        let seen = [("a", 1, 1), ("a", 1, 2), ("", 0, 3), ("b", 2, 4), ("b", 2, 6)];
        for (leader, epoch, at) in seen {
            extend(&mut terms, LeaderRole::Raft, leader.to_owned(), epoch, Duration::from_secs(at));
        }
        let lasted: Vec<_> = terms.iter().map(|term| (term.leader.as_str(), (term.to - term.from).as_secs())).collect();
        assert_eq!(lasted, [("a", 2), ("", 1), ("b", 2)]);
    }
}
