//! Finds *signs*: problems of a container that its objects show without a run. Each follows from the rules of
//! Kubernetes or from a cited source, and never from what a name suggests.

mod configuration;
mod permissions;
mod refusals;
mod sign;
mod storage;

pub use configuration::{large_heap, missing_sub_path, service_link, template_error, unexpanded_variable};
pub use permissions::{foreign_files, missing_capability};
pub use refusals::{refused_by_entry_point, refused_by_kubelet};
pub use sign::{Concern, Finder, Sign};
pub use storage::{changed_initial_setting, changing_host_name, concurrent_migration, unmounted_claim};

/// The signs that can explain why a container has exited or is not ready.
pub const OF_FAILED_START: [Finder; 9] = [
    refused_by_kubelet,
    refused_by_entry_point,
    unexpanded_variable,
    missing_sub_path,
    template_error,
    service_link,
    large_heap,
    foreign_files,
    missing_capability,
];
