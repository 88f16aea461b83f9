//! Serves the requests for aggregated APIs, which [`crate::aggregation`] routes to extension apiservers.

use axum::extract::Request;
use axum::response::Response;
use squall_api::Error;
use squall_server::identity::Caller;

use super::query::Query;
use crate::aggregation::{Attributes, Backend, Route, route};
use crate::handlers::Handlers;
use crate::registry::Registry;

/// Returns who serves a path such as `/apis/GROUP/VERSION/...`, or `None` if the apiserver serves it itself.
pub(super) fn remote_route(registry: &Registry, path: &str) -> Result<Option<Route>, Error> {
    let mut segments = path.strip_prefix("/apis/").unwrap_or_default().split('/');
    let (Some(group), Some(version)) = (segments.next(), segments.next()) else { return Ok(None) };
    let found = route(&registry.member().view().state(), group, version)?;
    Ok(Some(found).filter(|found| !matches!(found, Route::Local)))
}

/// Authorizes a request and forwards it.
pub(super) async fn serve(handlers: &Handlers, route: Route, request: Request) -> Result<Response, Error> {
    let query = Query::parse(request.uri())?;
    let attributes = Attributes {
        method: request.method(),
        path: request.uri().path(),
        is_watch: query.flag("watch"),
        fields: query.text("fieldSelector"),
    };
    attributes.authorize(|action| handlers.authorize_action(action))?;
    forward(handlers.registry(), route, handlers.caller(), request).await
}

/// Forwards an authorized request.
pub(super) async fn forward(
    registry: &Registry,
    route: Route,
    caller: &Caller,
    request: Request,
) -> Result<Response, Error> {
    let Route::Backend(api) = route else {
        return Err(Error::unavailable("service unavailable; `kubectl get apiservices` shows the reason"));
    };
    let response = async { Backend::resolve(registry, &api)?.forward(caller, request).await };
    // Boxed so that this future does not enlarge the future of every request.
    Box::pin(response).await.map_err(|error| Error::unavailable(format!("error trying to reach service: {error:#}")))
}
