//! Service account tokens and credentials.

use std::time::Duration;

use prost::Message;
use serde_json::json;
use squall_api::Kind;
use squall_api::authentication::v1::TokenRequest;
use squall_proto::squall::api::v1::manifest::Encoding;
use squall_proto::squall::api::v1::{Manifest, WriteOptions};

use crate::client::Client;
use crate::error::Error;
use crate::kubeconfig::ClusterEntry;
use crate::resource::ResourceRef;

impl Client {
    /// Requests a service account token that is valid for `lifetime`.
    pub async fn token(&self, namespace: &str, account: &str, lifetime: Duration) -> Result<String, Error> {
        let request = json!({
            "apiVersion": "authentication.k8s.io/v1",
            "kind": "TokenRequest",
            "spec": {"expirationSeconds": lifetime.as_secs()},
        });
        let manifest = Manifest { encoding: Some(Encoding::Json(request.to_string().into())) };
        let account = ResourceRef::object(Kind::ServiceAccount, namespace, account).subresource("token");
        let reply = self.create(&account, manifest, WriteOptions::default()).await?;
        let issued = TokenRequest::decode(reply.object.value.as_slice());
        Ok(issued.map_err(|error| squall_api::Error::internal(error.to_string()))?.status.token)
    }
}

impl ClusterEntry {
    /// Returns an entry for the same cluster that authenticates as a service account with `token`.
    #[must_use]
    pub fn of_account(&self, namespace: &str, account: &str, token: String) -> Self {
        Self {
            certificate: Vec::new(),
            key: Vec::new(),
            token,
            user: format!("system:serviceaccount:{namespace}:{account}"),
            namespace: namespace.to_owned(),
            ..self.clone()
        }
    }
}
