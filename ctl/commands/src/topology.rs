//! The default size of a cluster's control plane.

use squall_cluster::TimingProfile;

/// Default number of apiservers in a cluster.
pub const DEFAULT_APISERVERS: usize = 3;
/// Default number of controller-managers in a cluster.
pub const DEFAULT_CONTROLLER_MANAGERS: usize = 2;

/// Returns cluster options with the default numbers of apiservers and controller-managers.
pub fn cluster_options(nodes: usize, timing: TimingProfile) -> squall_cluster::Options {
    let options = squall_cluster::Options {
        apiservers: DEFAULT_APISERVERS,
        controller_managers: DEFAULT_CONTROLLER_MANAGERS,
        timing,
        ..squall_cluster::Options::default()
    };
    options.with_nodes(nodes)
}
