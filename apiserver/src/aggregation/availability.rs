//! The `Available` condition of an APIService, with the reasons and messages of Kubernetes. Pure functions.

use jiff::Timestamp;
use squall_api::apiregistration::v1::{ApiService, ApiServiceCondition, ServiceReference};
use squall_api::core::v1::Service;
use squall_api::discovery::v1::EndpointSlice;
use squall_api::metav1::v1::Time;

use crate::upstream::{PodPort, ready_endpoints};

const AVAILABLE: &str = "Available";
const PASSED: &str = "Passed";

/// The result of checking an APIService.
#[derive(Debug)]
pub enum Availability {
    /// The apiserver serves the API itself. The message says why.
    Local(String),
    /// The backend responds.
    Passed,
    /// The backend cannot be used.
    Failed(Problem),
}

/// Why a backend cannot be used.
#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub struct Problem {
    pub reason: &'static str,
    pub message: String,
}

/// Returns whether the last check found that the backend responds.
pub fn has_passed(api: &ApiService) -> bool {
    let mut conditions = api.status.conditions.iter();
    conditions.any(|found| found.r#type == AVAILABLE && found.status == "True" && found.reason == PASSED)
}

/// Returns the ready endpoints of a backend. There is at least one.
pub fn backend_endpoints(
    reference: &ServiceReference,
    service: Option<&Service>,
    slices: &[EndpointSlice],
) -> Result<Vec<PodPort>, Problem> {
    let title = format!("service/{} in {:?}", reference.name, reference.namespace);
    let fail = |reason, message| Err(Problem { reason, message });
    let Some(service) = service else { return fail("ServiceNotFound", format!("{title} is not present")) };
    if service.spec.r#type == "ExternalName" {
        return fail("ServiceAccessError", format!("{title} is an ExternalName, but Squall connects only to pods"));
    }
    let number = reference.port.unwrap_or(443);
    let Some(port) = service.spec.ports.iter().find(|port| port.port == number) else {
        return fail("ServicePortError", format!("{title} is not listening on port {number}"));
    };
    if slices.is_empty() {
        return fail("EndpointsNotFound", format!("cannot find endpointslices for {title}"));
    }
    let ready = ready_endpoints(slices, &port.name);
    if ready.is_empty() {
        let message = format!("endpointslices for {title} have no addresses with port name {:?}", port.name);
        return fail("MissingEndpoints", message);
    }
    Ok(ready)
}

/// Returns the APIService with its new `Available` condition, or `None` if the condition is unchanged.
pub fn with_availability(mut api: ApiService, availability: Availability, now: Timestamp) -> Option<ApiService> {
    let (status, reason, message) = match availability {
        Availability::Local(message) => ("True", "Local", message),
        Availability::Passed => ("True", PASSED, "all checks passed".to_owned()),
        Availability::Failed(Problem { reason, message }) => ("False", reason, message),
    };
    let old = api.status.conditions.iter_mut().find(|condition| condition.r#type == AVAILABLE);
    let since = old.as_ref().filter(|old| old.status == status).map(|old| old.last_transition_time);
    let new = ApiServiceCondition {
        r#type: AVAILABLE.to_owned(),
        status: status.to_owned(),
        last_transition_time: since.unwrap_or_else(|| Time::from_timestamp(now)),
        reason: reason.to_owned(),
        message,
    };
    match old {
        Some(old) if *old == new => return None,
        Some(old) => *old = new,
        None => api.status.conditions.push(new),
    }
    Some(api)
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn first_missing_link_is_the_reason() {
        let service = |port: i32| json!({"spec": {"ports": [{"name": "https", "port": port}]}});
        let slices = |name: &str, ready: bool| {
            let endpoint = json!({"addresses": ["127.64.64.2"], "conditions": {"ready": ready}});
            json!([{"ports": [{"name": name, "port": 8443}], "endpoints": [endpoint]}])
        };
        for (service, slices, expected) in [
            (json!(null), json!([]), Err("ServiceNotFound")),
            (json!({"spec": {"type": "ExternalName"}}), json!([]), Err("ServiceAccessError")),
            (service(80), slices("https", true), Err("ServicePortError")),
            (service(443), json!([]), Err("EndpointsNotFound")),
            (service(443), slices("https", false), Err("MissingEndpoints")),
            (service(443), slices("other", true), Err("MissingEndpoints")),
            (service(443), slices("https", true), Ok(8443)),
        ] {
            let service: Option<Service> = from_value(service).unwrap();
            let slices: Vec<EndpointSlice> = from_value(slices).unwrap();
            let found = backend_endpoints(&ServiceReference::default(), service.as_ref(), &slices);
            assert_eq!(found.map(|ready| ready[0].port).map_err(|problem| problem.reason), expected);
        }
    }

    #[test]
    fn transition_time_changes_only_with_the_status() {
        let at = |second| Timestamp::from_second(second).unwrap();
        let failed = |reason| Availability::Failed(Problem { reason, message: String::new() });
        let since = |api: &ApiService| api.status.conditions[0].last_transition_time.timestamp();
        let api = with_availability(ApiService::default(), failed("A"), at(1)).unwrap();
        assert_eq!(with_availability(api.clone(), failed("A"), at(2)), None);
        let api = with_availability(api, failed("B"), at(3)).unwrap();
        assert_eq!((since(&api), has_passed(&api)), (at(1), false));
        let api = with_availability(api, Availability::Passed, at(4)).unwrap();
        assert_eq!((since(&api), has_passed(&api)), (at(4), true));
    }
}
