//! The signs that involve several objects or the deploy tool. [`squall_workload::signs`] has those of one container.
//! Each public function is a detector of one rule.

pub mod api_access;
pub mod autoscalers;
pub mod demands;
pub mod disks;
pub mod isolation;
pub mod jobs;
pub mod losses;
pub mod replacement;
pub mod routing;
pub mod trust;
