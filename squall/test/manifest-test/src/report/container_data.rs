//! The parts of a report that describe real containers.

use schemars::JsonSchema;
use serde::Serialize;

use crate::agreement::Agreement;
use crate::check::Check;

/// How a container took part in a test with real images.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ContainerReport {
    /// The name of the chart, overlay or group of manifests.
    pub target: String,
    /// The workload's name in the report.
    pub workload: String,
    /// The name of the container.
    pub name: String,
    /// Whether the container belongs to the old version.
    pub is_old: bool,
    /// The image, as the manifests name it.
    pub image: String,
    /// The ID of the image, if the image was read.
    pub image_id: Option<String>,
    /// How the container was tested.
    pub mode: ContainerMode,
    /// The container's measured behavior if it ran. Otherwise, why or how it was simulated.
    pub about: String,
    /// The end of the log, if the container's pod did not work in the test cluster.
    pub log: Vec<String>,
}

/// How a container was tested.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ContainerMode {
    /// Its image ran.
    Real,
    /// It was simulated from the configuration and the files of its image.
    Facts,
    /// It was simulated from the manifests alone.
    Simulated,
}

/// A simulated check that was repeated with real containers.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RealRunReport {
    /// The name of the chart, overlay or group of manifests.
    pub target: String,
    /// The workload's name in the report.
    pub workload: String,
    /// The check.
    pub check: Check,
    /// Whether the simulated and the real result agree. If they differ, the workload's `rows` show the real result.
    pub agreement: Agreement,
    /// A sentence that describes the real and the simulated result.
    pub about: String,
}
