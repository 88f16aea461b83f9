//! Reads the settings of Istio's proxy from the YAML in a pod's annotation.

use std::time::Duration;

use squall_api::{duration, manifest};
use squall_workload::content::json::text;

/// The settings that decide when the proxy starts and stops.
#[derive(Debug, Default)]
pub struct IstioConfig {
    /// `terminationDrainDuration`.
    pub drain: Option<Duration>,
    /// `EXIT_ON_ZERO_ACTIVE_CONNECTIONS`.
    pub waits_for_connections: bool,
    /// `holdApplicationUntilProxyStarts`.
    pub holds_app: Option<bool>,
}

impl IstioConfig {
    pub fn read(annotation: &str) -> Self {
        let config = manifest::parse(annotation).unwrap_or_default();
        let on_zero = &config["proxyMetadata"]["EXIT_ON_ZERO_ACTIVE_CONNECTIONS"];
        Self {
            drain: duration::parse(text(&config, "/terminationDrainDuration")).ok(),
            waits_for_connections: *on_zero == true || *on_zero == "true",
            holds_app: config["holdApplicationUntilProxyStarts"].as_bool(),
        }
    }
}
