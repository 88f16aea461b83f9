//! Turns the parsed manifests and a check into a *scenario*, which the crash lab (`squall_lab`) runs on a test cluster.
//!
//! A scenario consists of *arms*: lists of steps that run in parallel. It deploys one [`Batch`] of workloads, and its
//! [`Setup`] selects the kind of cluster.
//!
//! The user's objects are adapted before they are deployed:
//!
//! - `pods` replaces each container with a simulated one.
//! - `placement` removes what only the user's cluster can provide, and `nodes` describes the test cluster.
//! - `network` adapts Services, routes and NetworkPolicies.
//! - `size` shrinks large workloads.
//! - `argo` rebuilds the strategy of an Argo Rollout.
//! - `objects` chooses what to deploy.
//! - `references` adds the objects that the manifests expect to exist.
//! - `tasks` runs the Jobs and deploy hooks that have real images, in order.
//! - `secrets` replaces the values of Secrets.
//! - `assumptions` lists these changes for the report.
//!
//! Other modules build the scenario:
//!
//! - `images` describes the versions of each app.
//! - `timing` derives timeouts.
//! - `steps` defines the steps of each check, using the constructors in `step`.
//! - `clients` defines the requests.
//! - `upgrade` and `upgrade_objects` plan the checks that deploy two versions.
//! - `measurement` plans the run that measures real images.
//!
//! Two modules save time. `stages` lets several checks share one simulated deploy. `shape` finds similar workloads, so
//! that only one of them is simulated.
//!
//! `stand_ins` offers the same adaptations to a sweep, in which the user's own command writes the objects.

mod argo;
mod arms;
mod assumptions;
mod batch;
mod clients;
mod identity;
mod images;
mod measurement;
mod neighbors;
mod network;
mod nodes;
mod objects;
mod placement;
mod pods;
mod rates;
mod references;
mod scenario;
mod secrets;
mod setup;
mod shape;
mod size;
mod stages;
mod stand_ins;
mod step;
mod steps;
mod tasks;
#[cfg(test)]
mod tests;
mod timing;
mod upgrade;
mod upgrade_objects;

pub use argo::shortens_pauses;
pub use arms::{Window, WorkloadArm};
pub use assumptions::{assumptions, limits_for_real_containers, placeholders};
pub use batch::{Batch, batches};
pub use clients::{ClientArm, ClientKind};
pub use measurement::MeasurementPlan;
pub use neighbors::may_avoid_each_other;
pub use placement::has_impossible_request;
pub use pods::WORKLOAD_ANNOTATION;
pub(crate) use rates::edge_rate;
pub use scenario::Plan;
pub use setup::{Setup, Variant};
pub use shape::{ShapeFinder, has_shapes};
pub use size::tested_replicas;
pub use stand_ins::StandIns;
pub use steps::BROKEN_VERSION_SECONDS;
pub use tasks::Task;
pub use timing::{ASSUMED_PULL, skipped_toleration};
