//! The crash lab: injects faults into clusters and records the results.
//!
//! A `scenario` lists what users do, which `faults` occur when, and what is expected. The `stage` runs it on its own
//! cluster; the referee judges it; `report` formats the result. `random` draws scenarios, `demo` is a rollout under
//! load with both leaders killed, `soak` tests the store for any length of time. `explore` tries each
//! crash point of a controller. `tap` breaks single requests, `objects` follows those of every kind, and `help` writes the examples of
//! commands.

pub mod bench;
pub mod demo;
pub mod explore;
pub mod faults;
pub mod help;
pub mod objects;
pub mod random;
pub mod report;
pub mod scenario;
pub mod soak;
pub mod stage;
pub mod tap;
