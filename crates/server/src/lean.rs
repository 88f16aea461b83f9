//! The switch for a *lean* simulation, whose components leave out work that no pod and no request depends on. The manual
//! lists that work under `cluster.lean` in the reference of scenarios.

use std::cell::Cell;

thread_local! {
    static IS_ENABLED: Cell<bool> = const { Cell::new(false) };
}

/// Makes the components that start from now on lean. Does nothing outside a simulation.
pub fn enable() {
    IS_ENABLED.set(squall_platform::is_simulated());
}

/// Returns whether Endpoints and Events of the type `Normal` are left out. A real program may read them.
#[must_use]
pub fn omits_objects() -> bool {
    IS_ENABLED.get() && !squall_platform::sim::is_bridged()
}

/// Returns whether this thread runs a lean simulation in which no fault affects the network. It leaves out more.
#[must_use]
pub fn is_without_network_faults() -> bool {
    IS_ENABLED.get() && crate::direct::is_allowed()
}
