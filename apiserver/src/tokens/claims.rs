//! The JWT claims of a service account token, in Kubernetes' format.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::ISSUER;
use crate::authorization::SERVICE_ACCOUNT_PREFIX;

/// The claims of a token.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claims {
    /// The audiences.
    pub aud: Vec<String>,
    /// The expiry time, in Unix seconds.
    pub exp: i64,
    /// The issue time, in Unix seconds.
    pub iat: i64,
    /// The issuer.
    pub iss: String,
    /// The token's unique ID.
    pub jti: String,
    /// The service account and the bound object.
    #[serde(rename = "kubernetes.io")]
    pub kubernetes: KubernetesClaims,
    /// The start of validity, in Unix seconds.
    pub nbf: i64,
    /// The user name of the account.
    pub sub: String,
}

/// The Kubernetes-specific claims.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KubernetesClaims {
    /// The namespace of the account.
    pub namespace: String,
    /// The account.
    pub serviceaccount: Reference,
    /// The pod that the token is bound to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pod: Option<Reference>,
    /// The Secret that the token is bound to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<Reference>,
    /// The node that the token is bound to. With a pod, it is the node of that pod, and is only informative.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<Reference>,
}

/// A reference to an object by name and UID.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reference {
    /// The object's name.
    pub name: String,
    /// The object's UID.
    pub uid: String,
}

/// A service account.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Account {
    /// The account's namespace.
    pub namespace: String,
    /// The account's name.
    pub name: String,
    /// The account's UID.
    pub uid: String,
}

/// The object that a token is bound to. Deleting the object invalidates the token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BoundObject {
    /// A pod that runs as the account.
    Pod(Reference),
    /// A Secret in the account's namespace.
    Secret(Reference),
    /// A node.
    Node(Reference),
}

impl Claims {
    /// Creates the claims of a token that is issued at `now` and valid for `seconds`.
    #[must_use]
    pub fn new(
        account: &Account,
        bound: Option<BoundObject>,
        audiences: Vec<String>,
        now: Timestamp,
        seconds: i64,
    ) -> Self {
        let now = now.as_second();
        let Account { namespace, name, uid } = account.clone();
        let sub = format!("{SERVICE_ACCOUNT_PREFIX}{namespace}:{name}");
        let serviceaccount = Reference { name, uid };
        let mut kubernetes = KubernetesClaims { namespace, serviceaccount, pod: None, secret: None, node: None };
        match bound {
            Some(BoundObject::Pod(pod)) => kubernetes.pod = Some(pod),
            Some(BoundObject::Secret(secret)) => kubernetes.secret = Some(secret),
            Some(BoundObject::Node(node)) => kubernetes.node = Some(node),
            None => {}
        }
        Self {
            aud: audiences,
            exp: now.saturating_add(seconds),
            iat: now,
            iss: ISSUER.to_owned(),
            jti: Uuid::new_v4().to_string(),
            kubernetes,
            nbf: now,
            sub,
        }
    }

    /// Returns the token's service account.
    #[must_use]
    pub fn account(&self) -> Account {
        let KubernetesClaims { namespace, serviceaccount: Reference { name, uid }, .. } = self.kubernetes.clone();
        Account { namespace, name, uid }
    }

    /// Returns the extra user attributes that Kubernetes reports for a token: its ID, and its bound pod or node.
    #[must_use]
    pub fn extra(&self) -> Vec<(String, String)> {
        let attributes_of = |kind: &str, reference: &Option<Reference>| {
            let parts = reference.iter().flat_map(|found| [("name", &found.name), ("uid", &found.uid)]);
            let parts = parts.filter(|(_, value)| !value.is_empty());
            parts.map(|(part, value)| (format!("{kind}-{part}"), value.clone())).collect::<Vec<_>>()
        };
        let id = ("credential-id".to_owned(), format!("JTI={}", self.jti));
        let all = attributes_of("pod", &self.kubernetes.pod)
            .into_iter()
            .chain(attributes_of("node", &self.kubernetes.node))
            .chain([id]);
        all.map(|(name, value)| (format!("authentication.kubernetes.io/{name}"), value)).collect()
    }

    /// Returns the object that the token is bound to.
    #[must_use]
    pub fn bound(&self) -> Option<BoundObject> {
        let private = &self.kubernetes;
        let pod = private.pod.clone().map(BoundObject::Pod);
        pod.or_else(|| private.secret.clone().map(BoundObject::Secret))
            .or_else(|| private.node.clone().map(BoundObject::Node))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn extra_contains_credential_id_and_bound_pod() {
        let account = Account { namespace: "n".to_owned(), name: "a".to_owned(), uid: "1".to_owned() };
        let pod = BoundObject::Pod(Reference { name: "p".to_owned(), uid: "2".to_owned() });
        let claims = Claims::new(&account, Some(pod), Vec::new(), Timestamp::UNIX_EPOCH, 60);
        let found: Vec<String> = claims.extra().into_iter().map(|(name, value)| format!("{name}={value}")).collect();
        let expected = ["pod-name=p".to_owned(), "pod-uid=2".to_owned(), format!("credential-id=JTI={}", claims.jti)];
        assert_eq!(found, expected.map(|text| format!("authentication.kubernetes.io/{text}")));
    }
}
