//! A counter that several clients increment concurrently with conditional writes. No increment may be lost or applied
//! twice, and a read must return a value that was current at some time during the read.
//!
//! This is a complete linearizability check, because each value is written only once. Value N can be current only
//! between the start of the increment to N and the acknowledgement of the increment to N+1. A read that returns N must
//! overlap that period. In addition, successive reads must not decrease.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use squall_api::core::v1::ConfigMap;
use squall_client::{Api, Client, Error, Reason};
use squall_collections::Order;
use squall_platform::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::pace::pace_competing;

const NAME: &str = "counter";
const VALUE_KEY: &str = "value";
/// The pause between two increments by one client.
const PAUSE: Duration = Duration::from_millis(5);
/// The maximum number of reported violations.
const MAX_VIOLATIONS: usize = 10;

/// The counter and the responses that its clients received.
pub struct Counter {
    clients: usize,
    log: RefCell<OperationLog>,
    /// The number of increments with an unknown outcome.
    unknown: Cell<u64>,
}

/// The recorded increments and reads.
#[derive(Default)]
struct OperationLog {
    /// The increments, by the value that they write.
    steps: BTreeMap<u64, Increment>,
    reads: Vec<Read>,
}

/// One increment of the counter.
#[derive(Debug, Clone, Copy)]
struct Increment {
    /// When the first client attempted the increment.
    started: Instant,
    /// When the increment was first acknowledged.
    acknowledged: Option<Instant>,
    /// The number of clients that received an acknowledgement.
    acknowledgements: u32,
}

/// A read of the counter.
#[derive(Debug, Clone, Copy)]
struct Read {
    value: u64,
    started: Instant,
    ended: Instant,
}

impl Counter {
    pub fn new(clients: usize) -> Self {
        Self { clients, log: RefCell::default(), unknown: Cell::new(0) }
    }

    /// Increments the counter until `cancel` is cancelled.
    pub async fn run(&self, client: &Client, cancel: &CancellationToken) -> anyhow::Result<()> {
        let mut map = ConfigMap::default();
        map.metadata.name = NAME.to_owned();
        map.data.insert(VALUE_KEY.to_owned(), "0".to_owned());
        maps(client).create(map).await?;
        join_all((0..self.clients).map(|index| self.run_client(client, index, cancel.clone()))).await;
        Ok(())
    }

    async fn run_client(&self, client: &Client, index: usize, cancel: CancellationToken) {
        let maps = maps(&client.with_first_endpoint(index));
        while !cancel.is_cancelled() {
            let started = Instant::now();
            if let Ok(mut map) = maps.get(NAME).await {
                let read = Read { value: value(&map), started, ended: Instant::now() };
                self.log.borrow_mut().reads.push(read);
                let next = read.value + 1;
                map.data.insert(VALUE_KEY.to_owned(), next.to_string());
                self.log.borrow_mut().record_attempt(next, Instant::now());
                match maps.update(map).await {
                    Ok(_) => self.log.borrow_mut().record_acknowledgement(next, Instant::now()),
                    Err(Error::Api(error)) if error.is(Reason::Conflict) => {}
                    Err(_) => self.unknown.set(self.unknown.get() + 1),
                }
            }
            pace_competing(PAUSE).await;
        }
    }

    /// Returns the number of acknowledged increments and all violations.
    pub async fn verify(&self, client: &Client) -> anyhow::Result<(u64, Vec<String>)> {
        let started = Instant::now();
        let number = value(&maps(client).get(NAME).await?);
        let mut log = self.log.borrow_mut();
        log.reads.push(Read { value: number, started, ended: Instant::now() });
        Ok((log.acknowledged(), log.check(number, self.unknown.get())))
    }
}

impl OperationLog {
    fn record_attempt(&mut self, to: u64, at: Instant) {
        let step = self.steps.entry(to).or_insert(Increment { started: at, acknowledged: None, acknowledgements: 0 });
        step.started = step.started.min(at);
    }

    fn record_acknowledgement(&mut self, to: u64, at: Instant) {
        if let Some(step) = self.steps.get_mut(&to) {
            step.acknowledged.get_or_insert(at);
            step.acknowledgements += 1;
        }
    }

    fn acknowledged(&self) -> u64 {
        self.steps.values().map(|step| u64::from(step.acknowledgements)).sum()
    }

    fn check(&self, number: u64, unknown: u64) -> Vec<String> {
        let mut found = Vec::new();
        let acknowledged = self.acknowledged();
        if number < acknowledged {
            found.push(format!(
                "only {number} of {acknowledged} acknowledged counter steps are left: updates were lost"
            ));
        }
        if number > acknowledged + unknown {
            let text = format!(
                "a counter is at {number} after {acknowledged} acknowledged steps and {unknown} without a response"
            );
            found.push(text);
        }
        for (to, step) in self.steps.iter().filter(|(_, step)| step.acknowledgements > 1) {
            found.push(format!("the counter step to {to} was acknowledged to {} clients", step.acknowledgements));
        }
        found.extend(self.reads.iter().filter_map(|read| self.check_read(read)));
        found.extend(self.check_monotonic());
        found.truncate(MAX_VIOLATIONS);
        found
    }

    /// Returns an error if the value was not current at any time during the read.
    fn check_read(&self, read: &Read) -> Option<String> {
        let value = read.value;
        if value > 0 && self.steps.get(&value).is_none_or(|step| step.started > read.ended) {
            return Some(format!("a read of a counter showed {value} before any client had tried that step"));
        }
        let replaced_at = self.steps.get(&(value + 1)).and_then(|next| next.acknowledged)?;
        (replaced_at < read.started)
            .then(|| format!("a read of a counter showed {value} after the next step was acknowledged"))
    }

    /// Returns an error if a read returned a lower value than a read that finished before it started.
    fn check_monotonic(&self) -> Option<String> {
        let mut by_end: Vec<&Read> = self.reads.iter().collect();
        by_end.order_by_key(|read| read.ended);
        let mut by_start: Vec<&Read> = self.reads.iter().collect();
        by_start.order_by_key(|read| read.started);
        let mut ended = by_end.into_iter().peekable();
        let mut highest = 0;
        for read in by_start {
            while let Some(before) = ended.next_if(|before| before.ended < read.started) {
                highest = highest.max(before.value);
            }
            if read.value < highest {
                return Some(format!("a read of a counter showed {} after another had shown {highest}", read.value));
            }
        }
        None
    }
}

fn maps(client: &Client) -> Api<ConfigMap> {
    Api::new(client.clone(), "default")
}

fn value(map: &ConfigMap) -> u64 {
    map.data.get(VALUE_KEY).and_then(|text| text.parse().ok()).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the number of violations. Each of the `steps` is `(value, started, acknowledged)`, and each of the
    /// `reads` is `(value, started, ended)`. Times are in milliseconds. `number` is the final value.
    fn check(steps: &[(u64, u64, u64)], reads: &[(u64, u64, u64)], number: u64) -> usize {
        let start = Instant::now();
        let at = |milliseconds| start + Duration::from_millis(milliseconds);
        let mut log = OperationLog::default();
        for (to, started, acknowledged) in steps {
            log.record_attempt(*to, at(*started));
            log.record_acknowledgement(*to, at(*acknowledged));
        }
        log.reads = reads.iter().map(|(value, b, e)| Read { value: *value, started: at(*b), ended: at(*e) }).collect();
        log.check(number, 0).len()
    }

    #[test]
    fn linearizable_reads_are_accepted() {
        let steps = [(1, 10, 20), (2, 30, 40)];
        // During an increment, both values are possible.
        for read in
            [(0, 0, 5), (0, 12, 15), (1, 12, 15), (1, 25, 28), (1, 32, 35), (2, 32, 35), (2, 50, 60), (0, 5, 50)]
        {
            assert_eq!(check(&steps, &[read], 2), 0, "{read:?}");
        }
    }

    #[test]
    fn non_linearizable_histories_are_reported() {
        let steps = [(1, 10, 20), (2, 30, 40)];
        for read in [(0, 25, 28), (1, 0, 5), (2, 12, 25), (1, 45, 50), (3, 50, 60)] {
            assert_eq!(check(&steps, &[read], 2), 1, "{read:?}");
        }
        assert_eq!(check(&steps, &[(1, 11, 13), (0, 15, 18)], 2), 1, "it went back");
        assert_eq!(check(&steps, &[], 1), 1, "an update was lost");
        assert_eq!(check(&steps, &[], 3), 1, "one was executed without a request");
        assert_eq!(check(&[(1, 10, 20), (1, 15, 25)], &[], 2), 1, "the same step was acknowledged twice");
    }
}
