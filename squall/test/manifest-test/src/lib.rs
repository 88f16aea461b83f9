//! `squall test`: finds the manifests of a repository, deploys them to test clusters, and reports what users would see.
//!
//! A *target* is a set of objects that are deployed together, such as a chart. A *check* is an event that is applied to
//! a workload, such as a rollout. A *rule* turns the results of checks into *findings*.
//!
//! The modules, in the order in which data flows through them:
//!
//! 1. [`project`] reads `squall.yaml`, and [`squall_manifest_files`] turns its paths into targets.
//! 2. [`squall_manifest_model`] validates the documents of a target and builds its typed model.
//! 3. `schedule` splits the [`Check`]s into runs, and [`plan`] turns each run into a scenario for `squall_lab`.
//!    `runner` runs the scenario, and `observation` reads the record of the run. The [`Cache`] keeps that result for
//!    later tests.
//! 4. `rules` derives findings and proposes fixes, and `hazard` withholds a fix that would do harm if a guess were
//!    wrong. `verification` repeats all checks with the fixes applied, and `comparison` compares the results with and
//!    without the fixes. `upgrade` compares the old and the new version of the target, and `existing` their findings.
//!    [`History`] supplies earlier versions if the old one is broken.
//! 5. [`Baseline`] marks the known findings. [`report`] accounts for each part of a change, lets `verdict` judge that
//!    account, and writes the result in every format.
//! 6. [`Edits`] expresses the verified fixes in the user's files.
//!
//! The checks of a whole application take the same steps, after those of its workloads. [`squall_application`] supplies
//! their programs and events, and `application` holds their result.
//!
//! On request, [`real_images`] gets the container images, and the model reads facts from them. Before step 3, the
//! images run so that their startup and shutdown can be measured. `agreement` compares a rollout of the real containers
//! with the simulated rollout.
//!
//! [`test()`] drives steps 3 and 4. Otherwise, I/O happens only in `project`, `history`, `real_images`, `runner`, `cache`, `cause`,
//! `derived` and `edit`. [`manual`] renders the documentation of each check and rule.

mod acceptance;
mod agreement;
mod application;
mod baseline;
mod cache;
mod cause;
mod check;
mod comparison;
mod derived;
mod edit;
mod engine;
mod existing;
mod finding;
#[cfg(test)]
mod fixtures;
mod harm;
mod hazard;
mod history;
pub mod manual;
mod observation;
mod options;
mod parallel;
mod phrases;
pub mod plan;
pub mod project;
pub mod real_images;
mod redaction;
pub mod report;
mod rule;
mod rules;
mod runner;
mod schedule;
#[cfg(test)]
mod schemas;
mod timeline;
mod upgrade;
mod verdict;
mod verification;
mod victims;

pub use application::{describe as describe_application, plan as plan_application};
pub use baseline::Baseline;
pub use cache::Cache;
pub use check::{Check, Occasion};
pub use edit::{Delivery, Edits};
pub use engine::single_pods::measure_single_pods;
pub use engine::{Outcome, select_shard, test};
pub use harm::Downtimes;
pub use history::History;
pub use options::{FormerSettings, Options, Selection, Sharding};
pub use redaction::{SecretSources, SecretValues};
pub use rule::{Declaration, Harm, Proof, Property, Rule};
pub use runner::{Progress, ReportedRuns};
pub use squall_application::Neighbors;
pub use upgrade::model_of;
pub use verdict::ExistingGaps;

/// The assumptions about every simulated app. The user can override them with facts in the project file, `squall.yaml`.
pub const ASSUMPTIONS: [&str; 7] = [
    "an app listens wherever its Services and probes point, and keeps running",
    "an app listens one second after it starts (a new version without a readiness probe: three), and responds at once",
    "on SIGTERM, an unknown app stops accepting connections and finishes open requests; other behaviors are tried too",
    "clients send short requests, both on new connections and on connections that they keep",
    "an app calls each address in its settings, but its HTTP probes respond without them",
    "an unknown command succeeds, and a ReadWriteOnce claim attaches to one node at a time, as in a cloud",
    "a new version behaves like the current one, unless the check says otherwise",
];
