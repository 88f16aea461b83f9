//! The tests that do not depend on real time. `./check` runs them at a low priority, beside the other tests.

mod accounting;
mod chart_upgrades;
mod checkout;
mod code_scanning;
mod connections;
mod containers;
mod edges;
mod edits;
mod excuses;
mod exhaustive;
mod gitops;
mod nodes;
mod old_versions;
mod placement;
mod renaming;
mod repairs;
mod repositories;
mod run_cache;
pub mod secrets;
mod shapes;
mod shards;
mod shortcuts;
#[cfg(target_os = "linux")]
mod untrusted;
mod upgrades;
mod workload_kinds;
