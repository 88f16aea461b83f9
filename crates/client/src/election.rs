//! Leader election with a Lease. One of several processes is the leader. Its writes carry a fence, which names the
//! election that it won, so the apiserver rejects them once another process is elected.
//!
//! The rules are those of client-go's `leaderelection`, so Squall and client-go candidates can compete for one Lease.

use std::time::Duration;

use jiff::Timestamp;
use squall_api::coordination::v1::{Lease, LeaseSpec};
use squall_api::meta::parse_resource_version;
use squall_api::metav1::v1::MicroTime;
use squall_api::timing::later;
use squall_proto::squall::api::v1::Fence;
use squall_server::{recovery, until_next_tick};
use tokio::sync::watch;
use tokio::time::Instant;

use crate::api::Api;
use crate::cache::Cache;
use crate::client::Client;
use crate::error::Error;

/// The maximum extra wait of a candidate, as a multiple of `retry`. client-go: `JitterFactor`.
const JITTER: f64 = 1.2;

/// The configuration of an election.
#[derive(Debug, Clone)]
pub struct ElectorConfig {
    /// The Lease's namespace.
    pub namespace: String,
    /// The Lease's name.
    pub name: String,
    /// The unique identity of the candidate.
    pub identity: String,
    /// How long the Lease stays valid without renewal while this candidate holds it. Other candidates measure this time
    /// with their own clocks.
    pub duration: Duration,
    /// How often the holder renews the Lease. Other candidates check the Lease a little less often.
    pub retry: Duration,
    /// The clock for the timestamps in the Lease. Expiry does not depend on these timestamps, because each candidate
    /// measures elapsed time locally.
    pub clock: fn() -> Timestamp,
}

impl ElectorConfig {
    /// Returns whether this candidate may acquire a Lease. `unchanged` is how long the candidate has observed the same
    /// `record`. See `tryAcquireOrRenew` in client-go.
    fn may_acquire(&self, record: &LeaseSpec, unchanged: Duration) -> bool {
        let holder = record.holder_identity.as_deref().unwrap_or_default();
        // Each process of kube-controller-manager has a new identity, so it waits even for the Lease of its predecessor.
        let is_own = holder == self.identity && !recovery::follows_kubernetes();
        holder.is_empty() || is_own || unchanged >= self.validity(record)
    }

    /// Returns how long a record is valid. The holder's duration applies, not this candidate's. client-go:
    /// `isLeaseValid`.
    fn validity(&self, record: &LeaseSpec) -> Duration {
        match record.lease_duration_seconds.unwrap_or(0) {
            // The record stores only whole seconds. If they match this candidate's duration, assume that the holder has
            // the same configuration, including any fraction of a second.
            seconds if seconds == lease_seconds(self.duration) => self.duration,
            seconds => Duration::from_secs(u64::try_from(seconds).unwrap_or(0)),
        }
    }
}

/// Converts a duration to the whole seconds that a Lease stores.
fn lease_seconds(duration: Duration) -> i32 {
    i32::try_from(duration.as_secs()).unwrap_or(i32::MAX).max(1)
}

/// Renewal settings for an idle leader, which renews its Lease less often and for a longer duration.
#[derive(Debug, Clone)]
pub struct IdleRenewal {
    /// Whether the leader is idle.
    pub is_idle: watch::Receiver<bool>,
    /// The interval between renewals while idle.
    pub period: Duration,
    /// The Lease duration while idle, in whole seconds.
    pub duration: Duration,
}

/// A term of an elected leader.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Term {
    /// The number of the election: the `leaseTransitions` of the Lease.
    pub transitions: i32,
    /// The revision at which the election was won. Writes of earlier leaders are older.
    pub revision: u64,
}

/// A candidate for leadership.
pub struct Elector {
    config: ElectorConfig,
    api: Api<Lease>,
    leases: Cache<Lease>,
    /// The last observed record of the Lease, and when it was first observed.
    observed: Option<(LeaseSpec, Instant)>,
    idle: Option<IdleRenewal>,
}

impl Elector {
    /// Creates a candidate that reads the Lease from a cache. The caller keeps the cache up to date.
    #[must_use]
    pub fn new(config: ElectorConfig, client: Client, leases: Cache<Lease>) -> Self {
        // A write that takes longer than the Lease duration is useless.
        let client = client.with_deadline(config.duration);
        let api = Api::new(client, &config.namespace);
        Self { config, api, leases, observed: None, idle: None }
    }

    /// Enables slower renewals while the leader is idle. The settings are ignored unless their duration is longer than
    /// the normal Lease duration.
    #[must_use]
    pub fn with_idle_renewal(self, idle: Option<IdleRenewal>) -> Self {
        let idle = idle.filter(|idle| lease_seconds(idle.duration) > lease_seconds(self.config.duration));
        Self { idle, ..self }
    }

    /// Returns the fence that the holder's writes carry.
    #[must_use]
    pub fn fence(&self, term: &Term) -> Fence {
        Fence {
            lease_namespace: self.config.namespace.clone(),
            lease_name: self.config.name.clone(),
            holder: self.config.identity.clone(),
            transitions: term.transitions,
        }
    }

    /// Waits until this candidate is elected.
    pub async fn win(&mut self) -> Term {
        loop {
            let current = self.leases.get(&self.config.namespace, &self.config.name);
            let may_acquire = match current.as_deref() {
                Some(lease) => {
                    let unchanged = self.observe(&lease.spec).elapsed();
                    self.config.may_acquire(&lease.spec, unchanged)
                }
                None => true,
            };
            if may_acquire {
                match self.acquire(current.as_deref()).await {
                    Ok(term) => return term,
                    Err(error) => tracing::debug!(%error, "not elected"),
                }
            }
            tokio::time::sleep(self.config.retry.mul_f64(1.0 + fastrand::f64() * JITTER)).await;
        }
    }

    /// Returns when this record was first observed. Other changes to the Lease, such as a new label, do not count.
    fn observe(&mut self, record: &LeaseSpec) -> Instant {
        match &self.observed {
            Some((seen, since)) if seen == record => *since,
            earlier => {
                let leader = record.holder_identity.as_deref().unwrap_or_default();
                let is_new = earlier.as_ref().is_none_or(|(seen, _)| seen.holder_identity != record.holder_identity);
                if is_new && !leader.is_empty() && leader != self.config.identity {
                    tracing::info!(%leader, "standing by");
                }
                let now = Instant::now();
                self.observed = Some((record.clone(), now));
                now
            }
        }
    }

    async fn acquire(&self, current: Option<&Lease>) -> Result<Term, Error> {
        let transitions = current.map_or(0, |lease| lease.spec.lease_transitions.unwrap_or(0).saturating_add(1));
        let now = MicroTime::from_timestamp((self.config.clock)());
        let mut lease = current.cloned().unwrap_or_default();
        lease.metadata.name.clone_from(&self.config.name);
        lease.metadata.namespace.clone_from(&self.config.namespace);
        lease.spec = LeaseSpec {
            holder_identity: Some(self.config.identity.clone()),
            lease_duration_seconds: Some(lease_seconds(self.config.duration)),
            acquire_time: Some(now),
            renew_time: Some(now),
            lease_transitions: Some(transitions),
            ..LeaseSpec::default()
        };
        let won = match current {
            Some(_) => self.api.update(lease).await?,
            None => self.api.create(lease).await?,
        };
        Ok(Term { transitions, revision: parse_resource_version(&won.metadata.resource_version)? })
    }

    /// Renews the Lease as long as this candidate holds it. Returns when the Lease is lost.
    pub async fn hold(&mut self, term: &Term) {
        if recovery::follows_kubernetes() {
            return self.hold_as_client_go(term).await;
        }
        // As in Kubernetes, the renew deadline is two thirds of the Lease duration.
        let deadline_of = |duration: Duration| later(Instant::now(), duration.mul_f64(2.0 / 3.0));
        let mut deadline = deadline_of(self.config.duration);
        let mut last = None;
        loop {
            let duration = self.next_renewal(last.as_ref()).await;
            // A renewal may be applied even if its response is lost. If it requests a shorter duration, the Lease then
            // expires earlier.
            deadline = deadline.min(deadline_of(duration));
            match self.renew(term, last.take(), duration).await {
                Ok(Some(lease)) => (deadline, last) = (deadline_of(duration), Some(lease)),
                Ok(None) => return,
                Err(error) => tracing::debug!(%error, "failed to renew the lease"),
            }
            if Instant::now() >= deadline {
                return;
            }
        }
    }

    /// Renews the Lease as `renew` in client-go does. Its deadline starts anew with each renewal, and it keeps trying even
    /// if it sees another holder. A process that was frozen thus goes on leading for a while beside its successor.
    async fn hold_as_client_go(&self, term: &Term) {
        let ElectorConfig { duration, retry, .. } = self.config;
        let mut last = None;
        loop {
            tokio::time::sleep(retry).await;
            let renewed = async {
                loop {
                    match self.renew(term, last.take(), duration).await {
                        Ok(Some(lease)) => return lease,
                        Ok(None) => {}
                        Err(error) => tracing::debug!(%error, "failed to renew the lease"),
                    }
                    tokio::time::sleep(retry).await;
                }
            };
            let Ok(lease) = tokio::time::timeout(duration.mul_f64(2.0 / 3.0), renewed).await else { return };
            last = Some(lease);
        }
    }

    /// Waits until the next renewal is due and returns the Lease duration to request. The idle period applies only
    /// after a confirmed renewal with the idle duration, and only while the leader stays idle.
    async fn next_renewal(&mut self, last: Option<&Lease>) -> Duration {
        let next_tick = |period| tokio::time::sleep(until_next_tick(period, squall_platform::time::system_time()));
        let seconds = last.and_then(|lease| lease.spec.lease_duration_seconds);
        match self.idle.as_mut().filter(|idle| seconds == Some(lease_seconds(idle.duration))) {
            Some(idle) => tokio::select! {
                () = next_tick(idle.period) => {}
                Ok(_) = idle.is_idle.wait_for(|is_idle| !is_idle) => {}
            },
            None => next_tick(self.config.retry).await,
        }
        self.idle.as_ref().filter(|idle| *idle.is_idle.borrow()).map_or(self.config.duration, |idle| idle.duration)
    }

    /// Renews the Lease, starting from the last written version or else from a fresh read. Returns `None` if another
    /// process holds the Lease.
    async fn renew(&self, term: &Term, last: Option<Lease>, duration: Duration) -> Result<Option<Lease>, Error> {
        let mut lease = match last {
            Some(lease) => lease,
            None => self.api.get(&self.config.name).await?,
        };
        if !self.is_held_in_term(&lease, term) {
            return Ok(None);
        }
        lease.spec.renew_time = Some(MicroTime::from_timestamp((self.config.clock)()));
        lease.spec.lease_duration_seconds = Some(lease_seconds(duration));
        self.api.update(lease).await.map(Some)
    }

    fn is_held_in_term(&self, lease: &Lease, term: &Term) -> bool {
        lease.spec.holder_identity.as_deref() == Some(&self.config.identity)
            && lease.spec.lease_transitions == Some(term.transitions)
    }

    /// Releases the Lease, so that another candidate need not wait until it expires.
    pub async fn resign(&self, term: &Term) -> Result<(), Error> {
        let mut lease = self.api.get(&self.config.name).await?;
        if self.is_held_in_term(&lease, term) {
            let now = MicroTime::from_timestamp((self.config.clock)());
            lease.spec = LeaseSpec {
                holder_identity: Some(String::new()),
                lease_duration_seconds: Some(1),
                acquire_time: Some(now),
                renew_time: Some(now),
                ..lease.spec
            };
            self.api.update(lease).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config(duration: Duration) -> ElectorConfig {
        ElectorConfig {
            namespace: "kube-system".to_owned(),
            name: "controller".to_owned(),
            identity: "me".to_owned(),
            duration,
            retry: duration / 8,
            clock: squall_platform::time::now,
        }
    }

    #[test]
    fn lease_expires_after_holders_duration() {
        // Columns: the candidate's duration, the record's holder and seconds, and the milliseconds until the Lease may
        // be acquired.
        let fast = Duration::from_millis(1_500);
        let slow = Duration::from_secs(15);
        for (own, holder, lease_seconds, until) in [
            (fast, "other", Some(15), Some(15_000)),
            (slow, "other", Some(1), Some(1_000)),
            (slow, "other", Some(60), Some(60_000)),
            (slow, "other", Some(15), Some(15_000)),
            (fast, "other", Some(1), Some(1_500)),
            (slow, "other", None, None),
            (slow, "other", Some(-5), None),
            (slow, "", Some(15), None),
            (slow, "me", Some(15), None),
        ] {
            let record = LeaseSpec {
                holder_identity: Some(holder.to_owned()),
                lease_duration_seconds: lease_seconds,
                ..LeaseSpec::default()
            };
            let may_acquire = |millis| config(own).may_acquire(&record, Duration::from_millis(millis));
            let first = until.unwrap_or(0);
            assert!(may_acquire(first), "{own:?} {holder:?} {lease_seconds:?}");
            assert!(first == 0 || !may_acquire(first - 1), "{own:?} {holder:?} {lease_seconds:?}: too early");
        }
        let unheld = LeaseSpec { lease_duration_seconds: Some(15), ..LeaseSpec::default() };
        assert!(config(slow).may_acquire(&unheld, Duration::ZERO));
    }
}
