//! Diagnoses API extensions. An aggregated API depends on its Service, and a custom kind on its conversion webhook.

use squall_api::{Kind, Object};

use super::{policy, service, wait};
use crate::finding::Finding;
use crate::reason::Reason;
use crate::remedy::Target;
use crate::snapshot::Snapshot;
use crate::text::{detail, items};

/// Finds an unavailable APIService, which makes API discovery fail.
pub fn unavailable_api(snapshot: &Snapshot) -> Option<Finding> {
    wait::worst(snapshot.all("apiservices", "").into_iter().filter_map(|api| of_api_service(snapshot, api)))
}

pub fn of_api_service(snapshot: &Snapshot, api: &Object) -> Option<Finding> {
    let json = api.to_json();
    let mut conditions = items(&json["status"]["conditions"]).iter();
    let condition = conditions.find(|it| it["type"] == "Available" && it["status"] != "True")?;
    let reference = &json["spec"]["service"];
    let cause =
        service::unreachable_reference(snapshot, reference).or_else(|| policy::from_apiserver(snapshot, reference));
    let finding = Finding::stuck(Reason::Api, api, format!("is unavailable{}", detail(condition)))
        .advise("repair the server of this API")
        .because(cause);
    Some(finding.external().last_resort(format!(
        "if its server was uninstalled for good, delete {}; its clients then lose this API",
        Target::from(api)
    )))
}

/// Diagnoses a CustomResourceDefinition whose conversion webhook is down.
pub fn of_definition(snapshot: &Snapshot, definition: &Object) -> Option<Finding> {
    let reference = &definition.to_json()["spec"]["conversion"]["webhook"]["clientConfig"]["service"];
    let cause = service::unreachable_reference(snapshot, reference)?;
    let finding = cause.so(definition, "cannot serve its objects, because its conversion webhook cannot be called");
    Some(finding.last_resort(
        "if the webhook is gone for good, set spec.conversion.strategy to None; objects are then served unconverted, \
         so a write may lose fields",
    ))
}

pub fn failed_conversion(snapshot: &Snapshot, kind: Kind) -> Option<Finding> {
    let name = kind.is_custom().then(|| kind.info().plural_group())?;
    of_definition(snapshot, snapshot.get(Kind::CustomResourceDefinition, "", &name)?)
}

/// Finds what keeps the garbage collector from watching all kinds.
pub fn blocked_collector(snapshot: &Snapshot) -> Option<Finding> {
    let definitions = snapshot.all("customresourcedefinitions", "");
    definitions.into_iter().find_map(|it| of_definition(snapshot, it)).or_else(|| unavailable_api(snapshot))
}
