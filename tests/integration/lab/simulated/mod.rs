//! The tests that do not depend on real time. `./check` runs them at a low priority, beside the other tests.

mod accounting;
mod argo_rollouts;
mod chart_upgrades;
mod checkout;
mod checkpoints;
mod clients;
mod code_scanning;
mod connections;
mod containers;
mod edges;
mod edits;
mod excuses;
mod exhaustive;
mod gitops;
mod lean;
mod mutants;
mod nodes;
mod old_versions;
mod placement;
mod pod_faults;
mod renaming;
mod repairs;
mod repositories;
mod run_cache;
pub mod secrets;
#[cfg(target_os = "linux")]
mod seeds;
mod shapes;
mod shards;
mod shortcuts;
mod sweeps;
#[cfg(target_os = "linux")]
mod untrusted;
mod upgrades;
mod workload_kinds;
