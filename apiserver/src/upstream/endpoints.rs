//! Finds the ready endpoints of a Service.

use squall_api::core::v1::Service;
use squall_api::discovery::v1::EndpointSlice;
use squall_api::{Error, Kind};

use crate::registry::{Selection, decode_stored};
use crate::request::ResourceRef;
use crate::store::State;

/// The label that links an EndpointSlice to its service.
const SERVICE_NAME: &str = "kubernetes.io/service-name";

/// An address and a port as an object states them. The address is not yet known to be that of a pod.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodPort {
    /// The IP address.
    pub address: String,
    /// The TCP port.
    pub port: u16,
}

/// Returns the EndpointSlices of a Service.
pub fn slices_of(state: &State, service: &Service) -> Result<Vec<EndpointSlice>, Error> {
    let collection = ResourceRef::collection(Kind::EndpointSlice, &service.metadata.namespace);
    let selection = Selection::parse(&collection, &format!("{SERVICE_NAME}={}", service.metadata.name), "")?;
    let mut slices = Vec::new();
    for (_, entry) in selection.candidates(state, "") {
        if selection.matches(&entry.value)? {
            slices.extend(EndpointSlice::try_from(decode_stored(Kind::EndpointSlice, entry)?));
        }
    }
    Ok(slices)
}

/// Returns the ready endpoints for the Service port called `port_name`.
pub fn ready_endpoints(slices: &[EndpointSlice], port_name: &str) -> Vec<PodPort> {
    let mut ready = Vec::new();
    for slice in slices {
        let named = slice.ports.iter().find(|port| port.name.as_ref().is_none_or(|name| name == port_name));
        let Some(port) = named.and_then(|port| u16::try_from(port.port?).ok()) else { continue };
        let serving = slice.endpoints.iter().filter(|endpoint| endpoint.conditions.ready != Some(false));
        let addresses = serving.filter_map(|endpoint| endpoint.addresses.first().cloned());
        ready.extend(addresses.map(|address| PodPort { address, port }));
    }
    ready
}
