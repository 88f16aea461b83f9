//! The state that all processes of a simulation share: the calendar, and the programs that can be started.

use std::cell::Cell;
use std::time::Duration;

use jiff::Timestamp;
use tokio::time::Instant;

use super::process::Main;

/// The date at which a simulation starts: midnight on 1 January 2026, UTC.
pub const START: Timestamp = Timestamp::constant(1_767_225_600, 0);

/// Returns the entry point of the program with a given name.
pub type Programs = fn(&str) -> Option<Main>;

#[derive(Clone, Copy)]
struct World {
    programs: Programs,
    started: Instant,
    /// The time since [`START`] that [`now`] returned last.
    last_reading: Duration,
    /// The time by which the date has been set forward.
    skipped: Duration,
    /// How far the date stays behind the real one, if the simulation allows bridges.
    trail: Option<Duration>,
    last_process_id: u32,
}

thread_local! {
    static WORLD: Cell<Option<World>> = const { Cell::new(None) };
}

/// Runs `main` as the first process of a simulation on this thread. The simulation ends when `main` returns.
///
/// This function seeds only `fastrand`. The order of hash maps and of `select!` branches comes from `getrandom`, and
/// from a counter in tokio. For a run that repeats exactly, also seed `getrandom`, and use a new thread of a new
/// operating system process.
///
/// # Errors
/// If the runtime cannot be created.
#[cfg(any(test, feature = "simulation"))]
pub fn run<T>(seed: u64, programs: Programs, main: impl Future<Output = T>) -> std::io::Result<T> {
    use super::{Command, Owned, Process};

    fastrand::seed(seed);
    let mut builder = tokio::runtime::Builder::new_current_thread();
    let runtime = builder.enable_time().start_paused(true).build_local(tokio::runtime::LocalOptions::default())?;
    let result = runtime.block_on(async {
        let (started, last_reading, skipped) = (Instant::now(), Duration::ZERO, Duration::ZERO);
        WORLD.set(Some(World { programs, started, last_reading, skipped, trail: None, last_process_id: 0 }));
        let first = Process::new(Command::new("init"));
        let result = Owned::by(first.clone(), Box::pin(main)).await;
        first.kill();
        result
    });
    // Destructors still run in the simulation.
    drop(runtime);
    WORLD.set(None);
    Ok(result)
}

/// Returns whether this thread runs a simulation.
#[must_use]
pub fn is_simulated() -> bool {
    WORLD.get().is_some()
}

/// Lets real programs join this simulation over a [`Bridge`](crate::bridge::Bridge). The caller must not have seeded `getrandom`,
/// because their keys are real.
///
/// Now, and whenever a bridge opens, the date is set forward to `trail` before the real one. It never goes back, so a
/// simulation that must have the real date later needs a `trail` for the jumps of its clock until then.
pub fn allow_bridges(trail: Duration) {
    WORLD.set(WORLD.get().map(|world| World { trail: Some(trail), ..world }));
    catch_up_date();
}

/// Returns whether this thread runs a simulation that real programs can join.
#[must_use]
pub fn is_bridged() -> bool {
    WORLD.get().is_some_and(|world| world.trail.is_some())
}

/// Returns whether this thread runs a simulation that repeats exactly, and whose keys are therefore not secret.
#[must_use]
pub fn is_seeded() -> bool {
    is_simulated() && !is_bridged()
}

pub(crate) fn catch_up_date() {
    let Some(world @ World { trail: Some(trail), .. }) = WORLD.get() else { return };
    let real = Duration::try_from(Timestamp::now().duration_since(START)).unwrap_or_default();
    let skipped = real.saturating_sub(trail).saturating_sub(world.started.elapsed()).max(world.skipped);
    WORLD.set(Some(World { skipped, ..world }));
}

/// Returns the virtual date and time, or `None` outside a simulation. No two readings are equal, as with a real clock
/// of nanosecond resolution. The names of Events rely on that.
pub(crate) fn now() -> Option<Timestamp> {
    let world = WORLD.get()?;
    let elapsed = world.started.elapsed().saturating_add(world.skipped);
    let reading = elapsed.max(world.last_reading.saturating_add(Duration::from_nanos(1)));
    WORLD.set(Some(World { last_reading: reading, ..world }));
    Some(START.checked_add(reading).unwrap_or(Timestamp::MAX))
}

pub(super) fn find_program(name: &str) -> Option<Main> {
    (WORLD.get()?.programs)(name)
}

pub(super) fn next_process_id() -> u32 {
    let Some(world) = WORLD.get() else { return 0 };
    let id = world.last_process_id.wrapping_add(1);
    WORLD.set(Some(World { last_process_id: id, ..world }));
    id
}
