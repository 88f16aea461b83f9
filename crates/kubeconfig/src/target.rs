//! The selected cluster and user, and the checks that kubectl applies to them.

use std::path::PathBuf;

use anyhow::{Context as _, bail, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use squall_client::{Client, Kubeconfig, files};
use url::Url;

use crate::entries::{Cluster, User, remove_unset};

/// The extension that marks the clusters in Squall's own kubeconfig files.
const SQUALL_EXTENSION: &str = "squall.dev/endpoints";

/// The cluster and the user to connect with, after the command-line flags were applied.
#[derive(Clone, Default)]
pub struct Target {
    /// The name of the context. There is none if the cluster comes from flags or from a pod's service account.
    pub context: Option<String>,
    /// The default namespace of the context.
    pub namespace: Option<String>,
    pub cluster_name: String,
    pub cluster: Cluster,
    pub user_name: String,
    pub user: User,
    /// The kubeconfig that defines the user.
    pub user_file: Option<PathBuf>,
}

impl Target {
    /// Returns whether Squall wrote this cluster's entry in the kubeconfig.
    #[must_use]
    pub fn is_squall(&self) -> bool {
        self.extension(SQUALL_EXTENSION).is_some()
    }

    /// Returns a kubeconfig with only this cluster and user, for Squall's own client.
    pub fn to_squall_kubeconfig(&self) -> anyhow::Result<Kubeconfig> {
        let context = json!({"cluster": self.cluster_name, "user": self.user_name, "namespace": self.namespace});
        let [mut cluster, mut user] = [json!(self.cluster), json!(self.user)];
        remove_unset(&mut cluster);
        remove_unset(&mut user);
        Ok(serde_json::from_value(json!({
            "current-context": "selected",
            "contexts": [{"name": "selected", "context": context}],
            "clusters": [{"name": self.cluster_name, "cluster": cluster}],
            "users": [{"name": self.user_name, "user": user}],
        }))?)
    }

    /// Returns whether requests are made in the name of another user.
    #[must_use]
    pub fn is_impersonating(&self) -> bool {
        self.user.as_user.is_some()
    }

    /// Applies the impersonation, if any, to the client of a Squall cluster.
    pub fn impersonate(&self, client: Client) -> anyhow::Result<Client> {
        self.validate_impersonation()?;
        let Some(user) = &self.user.as_user else { return Ok(client) };
        let groups: Vec<&str> = self.user.as_groups.iter().flatten().map(String::as_str).collect();
        Ok(client.acting_as(user, &groups))
    }

    /// Returns the URL of the apiserver. As in kubectl, the default scheme is `http`.
    pub fn url(&self) -> anyhow::Result<Url> {
        let server = self.cluster.server.as_deref().unwrap_or_default();
        let scheme = if server.contains("://") { "" } else { "http://" };
        let mut url = Url::parse(&format!("{scheme}{server}")).with_context(|| format!("invalid server {server:?}"))?;
        ensure!(["http", "https"].contains(&url.scheme()), "invalid server {server:?}: use https:// or http://");
        ensure!(
            url.password().is_none(),
            "the URL of the server contains a password; move it to the kubeconfig's user"
        );
        url.set_query(None);
        url.set_fragment(None);
        Ok(url)
    }

    /// Returns the cluster's certificate authority (PEM).
    pub fn authority(&self) -> anyhow::Result<Option<Vec<u8>>> {
        let Cluster { certificate_authority_data: data, certificate_authority: file, .. } = &self.cluster;
        inline_or_file("certificate-authority", data.as_deref(), file.as_deref())
    }

    /// Returns the value of one of the cluster's extensions.
    #[must_use]
    pub fn extension(&self, name: &str) -> Option<&Value> {
        self.cluster.extensions.iter().flatten().find(|named| named.name == name).map(|named| &named.extension)
    }

    /// Rejects conflicting settings in the user entry, such as a token together with a password.
    pub fn validate(&self) -> anyhow::Result<()> {
        let Self { user, user_name, .. } = self;
        let has_basic_auth = user.username.is_some() || user.password.is_some();
        ensure!(user.token.is_none() || !has_basic_auth, "the user {user_name:?} has both a token and a password");
        ensure!(
            user.exec.is_none() || user.auth_provider.is_none(),
            "the user {user_name:?} has both exec and auth-provider"
        );
        self.validate_impersonation()
    }

    fn validate_impersonation(&self) -> anyhow::Result<()> {
        let has_details = self.user.as_groups.is_some()
            || self.user.as_uid.is_some()
            || self.user.as_user_extra.as_ref().is_some_and(|extra| !extra.is_empty());
        ensure!(self.is_impersonating() || !has_details, "impersonating a group or UID requires a user; add --as");
        Ok(())
    }
}

/// Returns the contents of a field that is either inline (`FIELD-data`, in base64) or in a file (`FIELD`).
pub fn inline_or_file(field: &str, data: Option<&str>, file: Option<&str>) -> anyhow::Result<Option<Vec<u8>>> {
    Ok(Some(match (data, file) {
        (None, None) => return Ok(None),
        (Some(_), Some(_)) => bail!("the kubeconfig has both {field} and {field}-data; remove one"),
        (None, Some(file)) => files::bytes(file).with_context(|| format!("reading the {field} {file}"))?,
        (Some(data), None) => STANDARD
            .decode(data.replace(['\r', '\n'], ""))
            .with_context(|| format!("the kubeconfig's {field}-data is not base64"))?,
    }))
}
