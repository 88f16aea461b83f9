//! Checks the routes through which an Argo Rollout splits traffic.

use super::declaration::RULE;
use crate::finding::Finding;
use crate::rules::case::Case;
use squall_manifest_files::change::escape;
use squall_manifest_model::GATEWAY_PLUGIN;

/// Reports an HTTPRoute whose traffic weights cannot be set by Argo Rollouts' Gateway API plugin.
pub fn http_route(case: &Case<'_>) -> Option<Finding> {
    let rollout = case.workload.rollout()?;
    let pointer = format!("/trafficRouting/plugins/{}", escape(GATEWAY_PLUGIN));
    let names = rollout.options.http_routes.as_ref()?;
    let services = [rollout.stable_service()?, rollout.preview_service()?];
    let routes: Vec<usize> =
        case.model.custom.iter().copied().filter(|index| case.model.document(*index).kind() == "HTTPRoute").collect();
    names.iter().find_map(|name| {
        let named = routes.iter().filter(|index| case.model.document(**index).name() == name);
        let Some(first) = named.clone().next() else {
            let message = format!("a rollout cannot set its weights: the HTTPRoute {name} does not exist");
            let finding = case.finding(RULE, &format!("{}{pointer}", rollout.pointer()), message, Vec::new());
            let assumption = Some("no HTTPRoute with that name is defined elsewhere");
            return Some(Finding { assumption, ..finding }.caused_by(name).advice_if(routes.is_empty()));
        };
        let backends = named.filter_map(|index| case.model.content(*index).route()).flat_map(|route| &route.services);
        let missing = services.iter().find(|service| backends.clone().all(|backend| backend.name != **service))?;
        let message = format!("a rollout cannot set its weights: the route has no backend for the Service {missing}");
        let finding = case.finding_in(*first, RULE, "/spec/rules", message, Vec::new()).caused_by(name);
        Some(finding.with_decision("List both the stable and the canary Service in `backendRefs`.", Vec::new()))
    })
}
