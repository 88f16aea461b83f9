//! Reads APIServices, and maintains the local ones: one for each built-in group version and for each one of a CRD.

use std::collections::{BTreeMap, BTreeSet};

use prost::Message;
use squall_api::apiregistration::v1::{ApiService, ApiServiceSpec};
use squall_api::kinds::OneKind;
use squall_api::{Error, Kind, Object};

use super::Registry;
use crate::keys;
use crate::store::{Entry, State};

/// The label of the APIServices that the apiserver creates. It is `onstart` for a built-in group, and `true` for CRDs.
const MANAGED_LABEL: &str = "kube-aggregator.kubernetes.io/automanaged";
const GROUP: &str = "apiregistration.k8s.io";
/// The priority of a group that CRDs define.
pub const CUSTOM_GROUP_PRIORITY: i32 = 1_000;
/// The priority of a version that CRDs define.
pub const CUSTOM_VERSION_PRIORITY: i32 = 100;

/// The built-in groups with their priorities in Kubernetes. `metrics.k8s.io` is absent, because metrics-server must be
/// able to install its own APIService.
const PRIORITIES: [(&str, i32); 21] = [
    ("", 18_000),
    (GROUP, 18_000),
    ("apps", 17_800),
    ("events.k8s.io", 17_750),
    ("authentication.k8s.io", 17_700),
    ("authorization.k8s.io", 17_600),
    ("autoscaling", 17_500),
    ("batch", 17_400),
    ("certificates.k8s.io", 17_300),
    ("networking.k8s.io", 17_200),
    ("policy", 17_100),
    ("rbac.authorization.k8s.io", 17_000),
    ("storage.k8s.io", 16_800),
    ("admissionregistration.k8s.io", 16_700),
    ("apiextensions.k8s.io", 16_700),
    ("scheduling.k8s.io", 16_600),
    ("coordination.k8s.io", 16_500),
    ("node.k8s.io", 16_300),
    ("discovery.k8s.io", 16_200),
    ("resource.k8s.io", 16_200),
    ("flowcontrol.apiserver.k8s.io", 16_100),
];

/// Returns the priority of a built-in group in discovery, or `None` for any other group.
#[must_use]
pub fn built_in_priority(group: &str) -> Option<i32> {
    PRIORITIES.iter().find(|(known, _)| *known == group).map(|(_, priority)| *priority)
}

/// Returns the APIService of a group version.
pub fn api_service(state: &State, group: &str, version: &str) -> Result<Option<ApiService>, Error> {
    let entry = state.get(&keys::object(ApiService::kind(), "", &format!("{version}.{group}")));
    // The name alone is ambiguous, because the version in a URL may contain a dot.
    Ok(entry.map(decode).transpose()?.filter(|api| api.spec.group == group))
}

/// Returns all APIServices.
pub fn api_services(state: &State) -> Result<Vec<ApiService>, Error> {
    state.range(&keys::collection(ApiService::kind(), "")).map(|(_, entry)| decode(entry)).collect()
}

/// Decodes an APIService without a detour through JSON, because every request for a custom resource reads one.
fn decode(entry: &Entry) -> Result<ApiService, Error> {
    let decoded = ApiService::decode(entry.value.as_ref());
    let mut api = decoded.map_err(|error| Error::internal(format!("reading a stored APIService: {error}")))?;
    api.metadata.resource_version = entry.mod_revision.to_string();
    Ok(api)
}

/// Returns the APIServices of the built-in groups. As in Kubernetes, the group of APIServices has none.
pub(super) fn built_in_api_services() -> Vec<Object> {
    let of_kinds = Kind::ALL.iter().map(|kind| (kind.info().group, kind.info().version));
    let all: BTreeSet<(&str, &str)> = PRIORITIES.iter().map(|(group, _)| (*group, "v1")).chain(of_kinds).collect();
    all.into_iter().filter(|(group, _)| *group != GROUP).map(|(group, version)| local(group, version).into()).collect()
}

fn local(group: &str, version: &str) -> ApiService {
    let priority = built_in_priority(group);
    let spec = ApiServiceSpec {
        group: group.to_owned(),
        version: version.to_owned(),
        group_priority_minimum: priority.unwrap_or(CUSTOM_GROUP_PRIORITY),
        version_priority: match (group, version) {
            _ if priority.is_none() => CUSTOM_VERSION_PRIORITY,
            ("", _) => 1,
            ("autoscaling", "v2") => 30,
            ("flowcontrol.apiserver.k8s.io" | "resource.k8s.io", _) => 21,
            _ => 15,
        },
        ..ApiServiceSpec::default()
    };
    let mut api = ApiService { spec, ..ApiService::default() };
    api.metadata.name = format!("{version}.{group}");
    api.metadata.labels.insert(MANAGED_LABEL.to_owned(), priority.map_or("true", |_| "onstart").to_owned());
    api
}

impl Registry {
    /// Creates the missing APIServices of CRDs, and deletes those whose CRDs are gone.
    pub(super) async fn sync_custom_api_services(&self) -> Result<(), Error> {
        let mut missing = BTreeMap::new();
        for definition in self.definitions() {
            for version in definition.served() {
                let api = local(definition.group(), version.kind().info().version);
                missing.insert(api.metadata.name.clone(), api);
            }
        }
        for api in api_services(&self.member().view().state())? {
            let is_managed = api.metadata.labels.get(MANAGED_LABEL).is_some_and(|value| value == "true");
            if missing.remove(&api.metadata.name).is_none() && is_managed && api.spec.service.is_none() {
                self.delete_own(&api.into()).await?;
            }
        }
        self.create_absent(missing.into_values().map(Object::from).collect::<Vec<_>>()).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_built_in_group_has_a_priority() {
        for kind in Kind::ALL {
            assert!(built_in_priority(kind.info().group).is_some(), "{}", kind.info().group);
        }
    }
}
