//! Finds the root cause of a blocked object, and proposes remedies.
//!
//! `graph` walks from an object to the objects that it waits for. At each object, `dispatch` selects the module for its
//! kind. The modules for workloads find the pod that the controller waits for. The `pod` module then selects a module
//! for the stage in which that pod is blocked, such as scheduling or the image pull. Each module returns a `Finding`
//! with a chain of causes, and the caller appends its own object to the chain.
//!
//! A remedy never adds a new toleration, binds a volume that belongs to another claim, or disables an admission or
//! security control. Where only such a change would help, the finding has advice instead. `harm` checks what the user
//! would lose with each remedy. If no definite cause was found, `observation` lists anything suspicious.

mod dispatch;
mod finding;
mod graph;
mod harm;
mod known_errors;
mod observation;
mod time_limits;
mod typo;
mod workload;

// Releases, drains and deletions.
mod budget;
mod deletion;
mod drain;
mod flux;
mod gitops;
mod release;

// What any object may wait for.
mod extension;
mod operator;
mod reference;
mod service;
mod staleness;

// Changes to a workload.
mod change;
mod rollback;

// Controllers.
mod argo;
mod controller;
mod custom;
mod daemon_set;
mod deployment;
mod job;
mod rolling_update;
mod stateful_set;

// The creation of a pod.
mod admission;
mod limit_range;
mod quota;
mod webhook;

// The choice of a node.
mod fit;
mod scheduling;
mod scheduling_cause;
mod scheduling_edits;
mod scheduling_remedies;

// The other stages of a pod.
mod attachment;
mod claim;
mod command;
mod config;
mod connection;
mod crash;
mod image;
mod output;
mod peer;
mod pod;
mod probe;
mod program;
mod termination;

#[cfg(test)]
mod tests;

pub use dispatch::{diagnose, diagnose_named};
pub use observation::in_namespace as observations;
