//! The cluster and user entries of a kubeconfig. The types have no `Debug`, because they hold credentials.

use std::collections::HashMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Where an apiserver is, and how to verify it.
#[derive(Clone, Default, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct Cluster {
    pub server: Option<String>,
    pub tls_server_name: Option<String>,
    pub certificate_authority: Option<String>,
    pub certificate_authority_data: Option<String>,
    pub insecure_skip_tls_verify: Option<bool>,
    pub proxy_url: Option<String>,
    pub disable_compression: Option<bool>,
    pub extensions: Option<Vec<Extension>>,
}

/// Data that a tool has attached to an entry.
#[derive(Clone, Deserialize, Serialize)]
pub struct Extension {
    pub name: String,
    pub extension: Value,
}

/// The credentials of a user, and whom that user impersonates.
#[derive(Clone, Default, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct User {
    pub client_certificate: Option<String>,
    pub client_certificate_data: Option<String>,
    pub client_key: Option<String>,
    pub client_key_data: Option<String>,
    pub token: Option<String>,
    #[serde(rename = "tokenFile")]
    pub token_file: Option<String>,
    pub username: Option<String>,
    pub password: Option<String>,
    pub exec: Option<LoginPlugin>,
    pub auth_provider: Option<AuthProvider>,
    #[serde(rename = "as")]
    pub as_user: Option<String>,
    pub as_uid: Option<String>,
    pub as_groups: Option<Vec<String>>,
    pub as_user_extra: Option<HashMap<String, Vec<String>>>,
}

/// A program that prints credentials.
#[derive(Clone, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct LoginPlugin {
    pub api_version: Option<String>,
    pub command: Option<String>,
    pub args: Option<Vec<String>>,
    pub env: Option<Vec<HashMap<String, String>>>,
    pub install_hint: Option<String>,
    pub interactive_mode: Option<InteractiveMode>,
    #[serde(default)]
    pub provide_cluster_info: bool,
}

/// Whether a [`LoginPlugin`] reads from the terminal.
#[derive(Clone, Copy, Deserialize, Serialize)]
pub enum InteractiveMode {
    Never,
    IfAvailable,
    Always,
}

/// A login method that is built into kubectl, with its settings.
#[derive(Clone, Deserialize, Serialize)]
pub struct AuthProvider {
    pub name: String,
    #[serde(default)]
    pub config: HashMap<String, String>,
}

/// Removes null and empty fields, because kubectl treats them as missing. The contents of extensions are left as they
/// are.
pub fn remove_unset(value: &mut Value) {
    match value {
        Value::Object(fields) => fields.retain(|name, field| {
            match field.as_array_mut() {
                Some(extensions) if name == "extensions" => {
                    extensions.retain(|named| named["name"].is_string() && !named["extension"].is_null());
                }
                _ => remove_unset(field),
            }
            let is_empty = field.as_array().is_some_and(Vec::is_empty) || field == "";
            !field.is_null() && !is_empty
        }),
        Value::Array(items) => items.iter_mut().for_each(remove_unset),
        _ => {}
    }
}
