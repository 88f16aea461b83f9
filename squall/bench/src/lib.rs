//! The benchmarks of `squall bench`. Each benchmark starts its own cluster and returns a serializable report, which
//! `ctl` prints. The measured figures are in `docs/reference/evidence.md`.
//!
//! This crate is internal to Squall and has no stable API.
//!
//! | Module | Measures |
//! | --- | --- |
//! | [`startup`] | The time until a cluster is ready, and its idle resource use |
//! | [`store`] | The throughput and latency of puts, gets and watches |
//! | [`size`] | Memory use and the time to list, snapshot and restart, with many objects |
//! | [`failover`] | How long writes wait after the Raft leader is killed |
//! | [`partition`] | The latency of writes while one apiserver is isolated |
//! | [`rollout`] | The creation and rollout of a large Deployment |
//! | [`workloads`] | The cost of other workload kinds relative to a Deployment |
//! | [`scale`] | A cluster with thousands of nodes, against the Kubernetes scalability objectives |
//!
//! [`all`] runs most of these at fixed sizes. It collects their metrics in a [`record::Record`], which formats
//! Markdown tables and finds regressions against a saved baseline. [`load`] generates load and records latencies, and
//! [`BenchCluster`] runs a cluster and reads its CPU and memory use.
//!
//! # Adding a metric
//!
//! Add a field to the benchmark's report, and call [`record::Table::record`] for it in [`all`]. JSON field names,
//! metric keys and the serialized names of [`unit::Unit`] identify values in saved baselines, so do not rename them.

pub mod all;
mod bench_cluster;
pub mod failover;
mod fan_out;
mod keys;
pub mod load;
pub mod partition;
pub mod record;
pub mod rollout;
pub mod scale;
pub mod size;
pub mod startup;
pub mod store;
pub mod unit;
pub mod workloads;

pub use bench_cluster::BenchCluster;
