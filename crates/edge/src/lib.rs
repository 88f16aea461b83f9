//! Routes requests by Ingress and Gateway API objects, as ingress controllers and load balancers do. An *edge* is
//! whatever stands between clients and the pods of a Service.
//!
//! These parts are pure:
//!
//! - A [`Profile`] says how one kind of edge learns of endpoints, keeps connections and retries. [`Settings`] select a
//!   profile and override its values, and [`detect()`] derives settings from manifests.
//! - [`routes`] parses routes and matches requests. [`status`] says what an edge publishes in them.
//! - [`rule_table`] combines the routes of a cluster, and `table` resolves their backends to Services.
//! - `targets` tracks which pods an edge uses over time.
//!
//! [`Edge`] is the proxy that follows a cluster and forwards requests. It does not terminate TLS.

// Routes are untrusted input, so unchecked arithmetic is allowed only in tests.
#![cfg_attr(not(test), warn(clippy::arithmetic_side_effects))]

mod body;
mod detect;
mod edge;
mod endpoints;
pub mod headers;
mod inputs;
mod json;
mod kinds;
mod nginx_servers;
mod pod_network;
mod profile;
mod proxy;
mod router;
pub mod routes;
pub mod rule_table;
mod settings;
pub mod status;
mod table;
mod targets;
mod upstream;
mod watches;

pub use detect::{Refusal, detect, ingress_class, refusal};
pub use edge::{Config, Edge};
pub use endpoints::READINESS_GATE;
pub use inputs::{Changes, Inputs};
pub use kinds::{configures_edge, is_entry_point};
pub use profile::{Layer, Profile, ProfileName, Targets};
pub use settings::Settings;
pub use watches::Watches;
