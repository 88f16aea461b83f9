//! A minimal JSON client for the REST API.

use std::path::Path;

use serde_json::Value;
use squall_client::{ClusterEntry, Kubeconfig};

use crate::Lab;
use crate::raw::{Identity, RawClient};

/// A REST client with admin credentials.
pub struct Rest(RawClient);

impl Rest {
    /// Connects to the first apiserver of a cluster.
    pub fn new(lab: &Lab) -> anyhow::Result<Self> {
        Ok(Self(RawClient::new(Kubeconfig::read(&lab.cluster.kubeconfig())?.current()?)?))
    }

    /// Connects to the `server` of a kubeconfig, as Kubernetes clients do.
    pub fn from_kubeconfig(kubeconfig: &Path) -> anyhow::Result<Self> {
        let config = Kubeconfig::read(kubeconfig)?;
        let endpoints = vec![config.server()?.to_owned()];
        Ok(Self(RawClient::new(ClusterEntry { endpoints, ..config.current()? })?))
    }

    /// Connects to the apiserver with the given index.
    pub fn for_member(lab: &Lab, index: usize) -> anyhow::Result<Self> {
        let entry = Kubeconfig::read(&lab.cluster.kubeconfig())?.current()?;
        Ok(Self(RawClient::new(ClusterEntry { endpoints: vec![lab.cluster.apiserver_url(index)], ..entry })?))
    }

    /// Sends a request with a body of the given content type. Returns the status code and the JSON response.
    pub async fn send(
        &self,
        method: &str,
        path: &str,
        content_type: &str,
        body: &Value,
    ) -> anyhow::Result<(u16, Value)> {
        let text = if body.is_null() { String::new() } else { body.to_string() };
        let (code, response) = self.0.request(Identity::User, method, path, content_type, text.as_bytes()).await?;
        let (head, body) = response.split_once("\r\n\r\n").unwrap_or_default();
        // The JSON contains no CRLF, so lines alternate between chunk size and chunk data.
        let body = if head.contains("transfer-encoding: chunked") {
            body.split("\r\n").skip(1).step_by(2).collect()
        } else {
            body.to_owned()
        };
        Ok((code, serde_json::from_str(&body).unwrap_or(Value::Null)))
    }

    /// Sends a GET request and returns the full response as text.
    pub async fn text(&self, path: &str) -> anyhow::Result<String> {
        Ok(self.0.request(Identity::User, "GET", path, "", b"").await?.1)
    }
}
