//! Repeatable benchmarks. Each benchmark reports what it measured and how.

pub mod all;
mod bench_cluster;
pub mod failover;
mod fan_out;
pub mod load;
pub mod record;
pub mod rollout;
pub mod scale;
pub mod size;
pub mod startup;
pub mod store;
pub mod workloads;

pub use bench_cluster::BenchCluster;
