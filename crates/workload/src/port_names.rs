//! Infers the purpose of a port from its name.

use crate::knowledge::PORTS;

/// Whether the name of a port shows that the port is used for metrics, health checks or debugging.
#[must_use]
pub fn is_operational_port(name: &str) -> bool {
    name.split('-').any(|part| {
        let part = part.trim_start_matches("https").trim_start_matches("http");
        PORTS.operational_names.contains(part)
    })
}
