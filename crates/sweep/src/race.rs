//! Takes chance out of the steps of a program. It races with the controllers and may write in parallel, so each run has
//! the same writes in another order. Their numbers must be the same in every sweep.

use std::ops::Range;
use std::time::Duration;

use squall_lab::runner::{Record, Write, Writer};

/// The delay of each of the program's writes in the run that shows which of them are parallel. Writes that are closer
/// together in that run have not waited for each other.
pub const WRITE_DELAY: Duration = Duration::from_millis(250);
/// A program *waits* if it writes nothing for this long.
const MIN_WAIT: Duration = Duration::from_secs(1);

/// Sorts writes. Those of the client come first, in the order in which they wait for each other, and by name if they do
/// not. `delayed` has the writes of the run with [`WRITE_DELAY`].
///
/// The other writes follow in rounds: the first of each kind for each workload, then the second, and so on.
///
/// Returns `false` if the client has made other writes in that run, as when it gives up on slow responses. Its writes then
/// keep their order.
#[must_use]
pub fn sort(writes: &mut [Write], delayed: &[Write]) -> bool {
    let mut order = of_client(delayed);
    for parallel in order.chunk_by_mut(|one, next| next.at < one.at + WRITE_DELAY) {
        parallel.sort_by_key(|write| &write.position);
    }
    let place = |write: &Write| order.iter().position(|other| other.position == write.position);
    let is_known = of_client(writes).into_iter().all(|write| place(write).is_some());
    writes.sort_by_cached_key(|write| match write.writer {
        Writer::Client => Ok(place(write).filter(|_| is_known)),
        Writer::Controller | Writer::Kubelet => Err((write.position.number, stage(write), write.position.clone())),
    });
    is_known
}

/// Returns the place of a write in a round of a rollout.
fn stage(Write { position, .. }: &Write) -> usize {
    match (position.method.as_str(), position.resource.as_str()) {
        ("POST", "pods") => 1,
        ("POST", "pods/binding") => 2,
        ("POST", _) => 0,
        ("DELETE", _) => 4,
        _ => 3,
    }
}

/// Returns the times of the writes that belong to each wait of the program in `record`. A pause that `other` lacks is
/// due to a busy machine. The controllers start while the program still writes, so a wait includes the moment before it.
#[must_use]
pub fn waits(record: &Record, other: &Record) -> Vec<Range<Duration>> {
    let is_long = |pause: &Range<Duration>| pause.end >= pause.start + MIN_WAIT;
    let both = pauses(record).into_iter().zip(pauses(other)).filter(|(own, other)| is_long(own) && is_long(other));
    both.map(|(pause, _)| pause.start.saturating_sub(MIN_WAIT)..pause.end).collect()
}

/// Returns the time from each write of the client to its next, or to its end.
fn pauses(record: &Record) -> Vec<Range<Duration>> {
    let writes = of_client(&record.writes).into_iter().map(|write| write.at);
    let times = Vec::from_iter(writes.chain(record.client.as_ref().map(|client| client.to)));
    times.windows(2).map(|pair| pair[0]..pair[1]).collect()
}

fn of_client(writes: &[Write]) -> Vec<&Write> {
    writes.iter().filter(|write| write.writer == Writer::Client).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(writer: Writer, position: &str, millis: u64) -> Write {
        let (at, position) = (Duration::from_millis(millis), position.parse().unwrap());
        let (arm, object, replicas, lease_seconds) = Default::default();
        Write { arm, at, position, writer, object, created: false, replicas, lease_seconds }
    }

    #[test]
    fn order_does_not_depend_on_who_wins_a_race() {
        let client = [
            ("POST secrets z #1", 1),
            ("POST configmaps a #1", 2),
            ("POST configmaps b #1", 2),
            ("PUT secrets a #1", 3),
        ];
        let controllers = [
            "POST replicasets api-? #1",
            "POST replicasets web-? #1",
            "POST pods web-? #1",
            "POST pods/binding web-? #1",
            "PUT replicasets web-? #1",
            "DELETE pods web-? #1",
            "POST pods web-? #2",
        ];
        let expected = Vec::from_iter(client.iter().map(|(position, _)| *position).chain(controllers));
        for seed in 0..100 {
            let mut random = fastrand::Rng::with_seed(seed);
            let mut delayed =
                client.map(|(position, round)| write(Writer::Client, position, round * 400 + random.u64(..100)));
            delayed.sort_by_key(|write| write.at);
            let mut writes = [delayed.to_vec(), controllers.map(|it| write(Writer::Controller, it, 0)).into()].concat();
            random.shuffle(&mut writes);
            assert!(sort(&mut writes, &delayed));
            assert_eq!(Vec::from_iter(writes.iter().map(|write| write.position.to_string())), expected, "seed {seed}");
        }
    }

    #[test]
    fn writes_keep_their_order_if_the_delayed_run_lacks_one() {
        let original =
            ["POST secrets c #1", "POST secrets a #1", "POST secrets b #1"].map(|it| write(Writer::Client, it, 0));
        let mut writes = original.clone();
        assert!(!sort(&mut writes, &original[..2]));
        assert_eq!(writes, original);
    }
}
