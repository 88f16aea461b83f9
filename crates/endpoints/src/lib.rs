//! Decides where the traffic of a Service goes. The crate does no I/O.
//!
//! - [`members`] turns the pods that a Service selects into endpoints, as the EndpointSlice controller does.
//! - [`backends`] chooses among the endpoints in EndpointSlices, as kube-proxy does.
//!
//! The controllers, the proxies and `squall why` all use this code, so that they agree.

pub mod backends;
pub mod members;

/// The label of an EndpointSlice that names its Service.
pub const SERVICE_NAME_LABEL: &str = "kubernetes.io/service-name";
