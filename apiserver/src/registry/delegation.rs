//! The initial objects that let other servers rely on this cluster for authentication and authorization. Such servers
//! are extension apiservers, and services that verify tokens through OpenID discovery.

use serde_json::json;
use squall_api::Object;
use squall_api::core::v1::ConfigMap;
use squall_api::metav1::v1::ObjectMeta;
use squall_api::rbac::v1::{ClusterRole, PolicyRule, Role};

use super::default_roles::{READ, empty_role, group_binding, rule, strings};
use crate::front_proxy::{CLIENT_NAME, FrontProxy, GROUP_HEADER, UID_HEADER, USER_HEADER};
use crate::tokens::{CONFIGURATION_PATH, KEYS_PATH};

const NAMESPACE: &str = "kube-system";
const CONFIG_MAP: &str = "extension-apiserver-authentication";
const ISSUER_DISCOVERY: &str = "system:service-account-issuer-discovery";

/// Returns the roles, and the binding that lets every service account use OpenID discovery.
pub(super) fn delegation_roles() -> [Object; 4] {
    let reviews = vec![
        rule(&["create"], &["authentication.k8s.io"], &["tokenreviews"]),
        rule(&["create"], &["authorization.k8s.io"], &["subjectaccessreviews"]),
    ];
    let paths = [CONFIGURATION_PATH, KEYS_PATH].into_iter().flat_map(|path| [path.to_owned(), format!("{path}/")]);
    let discovery = PolicyRule { non_resource_urls: paths.collect(), ..rule(&["get"], &[], &[]) };
    let ClusterRole { metadata, .. } = empty_role(&format!("{CONFIG_MAP}-reader"), None);
    let reader = Role {
        metadata: ObjectMeta { namespace: NAMESPACE.to_owned(), ..metadata },
        rules: vec![PolicyRule { resource_names: strings(&[CONFIG_MAP]), ..rule(READ, &[""], &["configmaps"]) }],
    };
    [
        ClusterRole { rules: reviews, ..empty_role("system:auth-delegator", None) }.into(),
        ClusterRole { rules: vec![discovery], ..empty_role(ISSUER_DISCOVERY, None) }.into(),
        group_binding(ISSUER_DISCOVERY, "system:serviceaccounts").into(),
        reader.into(),
    ]
}

/// Returns the ConfigMap from which an extension apiserver learns which certificates and headers to trust.
pub(super) fn authentication_map(client_ca: Option<&str>, front_proxy: Option<&FrontProxy>) -> ConfigMap {
    let mut map = ConfigMap::default();
    CONFIG_MAP.clone_into(&mut map.metadata.name);
    NAMESPACE.clone_into(&mut map.metadata.namespace);
    map.data.extend(client_ca.map(|ca| ("client-ca-file".to_owned(), ca.to_owned())));
    let Some(front_proxy) = front_proxy else { return map };
    map.data.insert("requestheader-client-ca-file".to_owned(), front_proxy.ca.clone());
    for (key, value) in [
        ("requestheader-allowed-names", CLIENT_NAME),
        ("requestheader-username-headers", USER_HEADER),
        ("requestheader-uid-headers", UID_HEADER),
        ("requestheader-group-headers", GROUP_HEADER),
        ("requestheader-extra-headers-prefix", "X-Remote-Extra-"),
    ] {
        map.data.insert(key.to_owned(), json!([value]).to_string());
    }
    map
}
