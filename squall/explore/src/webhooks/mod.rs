//! Connects the apiserver to the admission and conversion webhooks that the controller serves.
//!
//! In a real cluster, the apiserver reaches them through a Service. Here, [`files`] finds their manifests,
//! [`registration`] replaces each Service with a URL, and [`endpoint`] forwards that URL to the controller's process.

mod endpoint;
mod files;
mod registration;

pub use endpoint::{Endpoint, is_port_in_use};
pub use files::{is_kubebuilder_project, read};
pub use registration::{CONFIGURATION_KINDS, CRD_KIND, calls_service, local_ports, pending, register};
