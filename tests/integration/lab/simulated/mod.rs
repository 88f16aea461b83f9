//! The tests that do not depend on real time. `./check` runs them at a low priority, beside the other tests.

mod argo_rollouts;
mod checkpoints;
mod clients;
mod lean;
mod mutants;
mod pod_faults;
mod request_path;
#[cfg(target_os = "linux")]
mod seeds;
mod stuck_rollouts;
mod sweeps;
