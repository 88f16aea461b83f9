//! Decides who serves a version of an API group. Pure functions.

use squall_api::apiregistration::v1::ApiService;
use squall_api::{Error, metrics};

use super::availability::has_passed;
use crate::registry::{api_service, api_services, built_in_priority};
use crate::store::State;

/// Who serves a group version.
#[derive(Debug)]
pub enum Route {
    /// The apiserver itself, if anyone.
    Local,
    /// The backend of this APIService.
    Backend(Box<ApiService>),
    /// A backend that is not available.
    Unavailable,
}

/// Returns who serves a group version. A backend cannot take over a built-in group, because Squall's components would
/// still use the built-in one.
pub fn route(state: &State, group: &str, version: &str) -> Result<Route, Error> {
    if built_in_priority(group).is_some() {
        return Ok(Route::Local);
    }
    Ok(match api_service(state, group, version)?.filter(|api| api.spec.service.is_some()) {
        Some(api) if has_passed(&api) => Route::Backend(Box::new(api)),
        Some(api) if !has_local_fallback(&api) => Route::Unavailable,
        Some(_) | None => Route::Local,
    })
}

/// Returns the APIServices whose backends receive requests.
pub fn available_services(state: &State) -> Result<Vec<ApiService>, Error> {
    let mut all = api_services(state)?;
    all.retain(|api| api.spec.service.is_some() && built_in_priority(&api.spec.group).is_none() && has_passed(api));
    Ok(all)
}

/// Returns whether the apiserver serves the API while the backend does not, as with a simulated metrics-server.
pub(super) fn has_local_fallback(api: &ApiService) -> bool {
    api.spec.group == metrics::GROUP && api.spec.version == metrics::VERSION
}
