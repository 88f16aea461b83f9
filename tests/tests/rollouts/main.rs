//! Tests of rollouts and the controllers, kubelets and runtimes behind them, on real processes.

mod autoscaler;
mod claims;
mod deletion;
mod field_bugs;
mod files;
mod job;
mod machinery;
mod placement;
mod programs;
mod quota;
mod returning_node;
mod rolling_update;
mod rollout;
mod sandbox;
mod stacks;
mod stateful_set;
mod web_stack;
