//! The engine of `squall explore`, which tests a Kubernetes controller by injecting a fault at each of its writes and
//! watch events. The controller can be any program that reads a kubeconfig. It runs unmodified, with no proxy between
//! it and the apiserver.
//!
//! This crate is internal to Squall and has no stable API.
//!
//! # How an exploration works
//!
//! A [`Project`] defines the controller and the steps that a user takes. [`explore`] then does the following:
//!
//! 1. It runs the project three times without faults. These are the *baseline runs*. After each step, a run waits until
//!    the objects stop changing and records this *settled state*.
//! 2. It derives a list of [`Plan`]s from the requests in the baseline runs. A plan is one fault at one *fault point*,
//!    which is a write or a watch event.
//! 3. It runs each plan on a new cluster. It compares the settled states with the baseline, and checks rules such as
//!    "no duplicate children".
//! 4. It confirms each failure, repeats it with fewer steps, and returns the [`Finding`]s in a [`Report`].
//!
//! # Modules
//!
//! | Module | Purpose |
//! | --- | --- |
//! | `project`, `manifests` | Read `explore.yaml`, or build a project from a directory of manifests |
//! | `run`, `program`, `trace` | Perform one run, start and kill the controller, and record its requests |
//! | `webhooks` | Connect the apiserver to the controller's webhooks |
//! | `baseline`, `plan`, `order` | Summarize the baseline runs, derive the plans and order them |
//! | `state_diff`, `rules` | Compare settled states and check the rules |
//! | `search` | Run all plans, and find the fewest steps that reproduce each failure |
//! | `activity` | Describe what a controller did when it did not start working |
//! | `report` | Format the result as text, JSON or JUnit XML |
//!
//! The apiserver injects the faults, through [`squall_lab::tap`]. The command line is in `ctl`.

mod activity;
mod baseline;
mod manifests;
mod order;
mod plan;
mod program;
mod project;
mod report;
mod rules;
mod run;
#[cfg(test)]
mod schema;
mod search;
mod state_diff;
mod trace;
mod webhooks;

pub use manifests::{Document, MANIFEST_DIRS, ManifestSource};
pub use plan::Plan;
pub use project::Project;
pub use report::{Finding, Outcome, PlanResult, Report};
pub use search::{Options, Progress, ProgressCallback, ReproduceCommand, describe, explore};
