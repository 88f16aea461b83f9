//! `squall test`: takes the manifests that somebody is about to deploy, plays what may happen to them, and says what users
//! would have seen, why, and which line mends it.
//!
//! `stack` has the objects, with the `surroundings` that they take for granted, and `app` what users reach of them, whose
//! `behaviour` annotations describe, and whose `back_ends` their settings name. A `question` is what may happen, as data (`questions.yaml`), and `script` makes a scenario
//! of some of them. `run` plays it; `answer` reads from the record what users saw. `rules` propose a patch for each cause,
//! which a second run has to prove (`findings`). `report` formats the result.

mod answer;
mod app;
mod back_ends;
mod behaviour;
mod findings;
mod question;
pub mod report;
mod rules;
mod run;
mod script;
mod stack;
mod surroundings;

/// What is assumed of each app, unless an annotation or an entry in its images says otherwise.
pub const ASSUMED: [&str; 4] = [
    "an app listens a second after it starts (a new version without a readiness probe: three), and answers at once",
    "an app ends at once on SIGTERM",
    "a new version is like the present one, unless the question says otherwise",
    "an app answers without its back ends, and so do its probes",
];

pub use answer::{Answer, Cause};
pub use app::{App, Front};
pub use findings::{Finding, Proof, mended};
pub use question::{Question, questions};
pub use rules::{Change, Patch, Symptom};
pub use run::{News, Options, Outcome, rehearse};
pub use script::{Script, script};
pub use stack::{Part, Refused, Stack};
