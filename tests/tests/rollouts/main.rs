//! Tests of rollouts and the controllers, kubelets and runtimes behind them, on real processes.

mod autoscaler;
mod claims;
mod deletion;
mod files;
mod job;
mod machinery;
mod placement;
mod process_images;
mod quota;
mod returning_node;
mod rolling_update;
mod rollout;
mod sandbox;
mod stacks;
mod stateful_set;
mod upstream_bugs;
mod web_stack;
