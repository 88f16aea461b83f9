//! A container's profile: what `squall test` infers about the program in the container.
//!
//! The crates of `squall test` depend on this crate, so it cannot call them. Instead, the caller passes in a
//! `Profiler`.

use squall_api::Object;
use squall_api::core::v1::{Pod, PodSpec, Service};
use squall_objects::hosts::Hosts;

/// Infers the profile of a container. Returns `None` if the pod is not valid as a manifest.
pub type Profiler = fn(&ProfileRequest<'_>) -> Option<Profile>;

/// A live container, with the objects that configure it.
pub struct ProfileRequest<'a> {
    /// The name of the pod's workload.
    pub workload: &'a str,
    /// The pod.
    pub pod: &'a Pod,
    /// The name of the container.
    pub container: &'a str,
    /// The template of the last revision that worked.
    pub previous: Option<PodSpec>,
    /// The ConfigMaps that the current and the previous revision use.
    pub config_maps: Vec<&'a Object>,
    /// The Services of the namespace.
    pub services: Vec<Service>,
    /// The host names of those Services.
    pub hosts: Hosts,
}

/// What the program in a container does.
#[derive(Debug, Default)]
pub struct Profile {
    /// The addresses in its variables, arguments and mounted files.
    pub calls: Vec<Call>,
    /// Whether the container is expected to exit, but its program runs forever.
    pub is_endless: bool,
    /// The problems that may keep the program from starting, as sentences.
    pub concerns: Vec<String>,
}

/// An address to which a program connects.
#[derive(Debug)]
pub struct Call {
    /// The host name.
    pub host: String,
    /// `None` if the program chooses the port.
    pub port: Option<u16>,
}
