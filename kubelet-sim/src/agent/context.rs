//! The state that the pod workers of a node share.

use std::sync::Arc;

use parking_lot::Mutex;
use squall_api::core::v1::Service;
use squall_client::events::Recorder;
use squall_client::{Cache, Client};
use squall_server::Timing;

use super::addresses::AddressPool;
use super::allocations::Allocations;
use super::network_policies::NetworkPolicies;
use super::runtime_client::Runtime;
use super::status_permits::StatusPermits;
use super::volumes::Volumes;
use crate::node_link::NodeLink;

/// The clients and settings that all workers share.
#[derive(Clone)]
pub struct WorkerContext {
    pub client: Client,
    pub runtime: Runtime,
    pub recorder: Recorder,
    pub timing: Timing,
    /// Whether the races between pods and their traffic end in the worst way (`--late-services`).
    pub assumes_worst_case: bool,
    pub host_ip: String,
    pub addresses: Arc<Mutex<AddressPool>>,
    pub allocations: Arc<Mutex<Allocations>>,
    pub services: Cache<Service>,
    pub network_policies: Arc<NetworkPolicies>,
    pub link: NodeLink,
    pub permits: StatusPermits,
    pub volumes: Arc<Volumes>,
}
