//! Finds the root cause of a blocked object, and proposes remedies.
//!
//! `graph` walks from an object to the objects that it waits for, and is the only module that recurses. At each object,
//! `dispatch` runs the step for its kind. A step is done, finds a cause, or names what it waits for through `wait`. The
//! graph follows those waits and repeats the step, which then appends its own object to the chain of causes.
//! `conclusion` derives the whole diagnosis from the resulting `Finding`.
//!
//! The step of a workload includes the pod that its controller waits for, because the remedies for a pod change its
//! workload. The `pod` module selects a module for the stage in which the pod is blocked, such as scheduling.
//!
//! A remedy never adds a new toleration, binds a volume that belongs to another claim, or disables an admission or
//! security control. Where only such a change would help, the finding has advice instead. `harm` checks what the user
//! would lose with each remedy, and `forecast` what the remedy does to requests. If no definite cause was found,
//! `observation` lists anything suspicious.

mod conclusion;
mod dispatch;
mod forecast;
mod graph;
mod harm;
mod observation;
mod time_limits;
mod typo;
mod wait;
mod workload;

// Releases, drains and deletions.
mod budget;
mod deletion;
mod drain;
mod finalizer;
mod flux;
mod gitops;
mod node;
mod release;

// What any object may wait for.
mod address;
mod conditions;
mod extension;
mod lease;
mod operator;
mod policy;
mod reference;
mod service;
mod staleness;

// The path of a request.
mod backend;
mod edge;
mod endpoints;
mod entrance;
mod gateway;
mod literal_path;
mod logged_errors;
mod route;
mod route_table;
mod service_port;
mod target_port;
mod workload_paths;

// Changes to a workload.
mod change;
mod rollback;

// Controllers.
mod argo;
mod controller;
mod cron_job;
mod custom;
mod daemon_set;
mod deployment;
mod job;
mod replica_set;
mod rolling_update;
mod stateful_set;

// The creation of a pod.
mod admission;
mod limit_range;
mod quota;
mod webhook;
mod webhook_match;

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
mod task;
mod termination;
mod unbound_claim;
mod volume;

#[cfg(test)]
mod tests;

pub use conclusion::{diagnose, diagnose_named};
pub use forecast::{Effect, FinalState, effect};
pub use observation::in_namespace as observations;
pub use route_table::{all as routes, serving as route_serving};
pub use time_limits::RECENT_SECONDS;
pub use webhook::is_irrelevant as is_irrelevant_webhook;
