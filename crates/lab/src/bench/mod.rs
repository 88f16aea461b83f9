//! Repeatable benchmarks. Each benchmark reports what it measured and how.

pub mod all;
pub mod failover;
mod fan_out;
pub mod load;
mod raised;
pub mod record;
pub mod rollout;
pub mod scale;
pub mod size;
pub mod startup;
pub mod store;
pub mod workloads;

pub use raised::Raised;
