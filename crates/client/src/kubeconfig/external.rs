//! Reads the kubeconfig entry of an external cluster, which Squall did not create. Such a cluster is accessed over REST
//! and may use an exec credential plugin.

use serde::Deserialize;
use serde_json::Value;

use super::{ENDPOINTS_EXTENSION, Kubeconfig, inline_or_file, missing};
use crate::error::Error;

/// An external cluster and the credentials of its user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExternalCluster {
    /// The URL of the apiserver.
    pub server: String,
    /// The name in the server's certificate, if it differs from the host of the URL.
    pub server_name: String,
    /// How to verify the server's certificate.
    pub trust: Trust,
    /// The user's certificate and key (PEM). Both are empty if the user has none.
    pub identity: (Vec<u8>, Vec<u8>),
    /// The user's token, or empty.
    pub token: String,
    /// The exec credential plugin, if the user has no other credentials.
    pub login: Option<ExecPlugin>,
}

/// How to verify a server's certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Trust {
    /// Trust this certificate authority (PEM).
    Authority(Vec<u8>),
    /// Trust the system's root certificates.
    System,
    /// Skip verification (`insecure-skip-tls-verify`).
    Anybody,
}

/// An exec credential plugin (Kubernetes: `exec` of `client.authentication.k8s.io`).
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ExecPlugin {
    /// The API version of the plugin's `ExecCredential`.
    #[serde(default)]
    pub api_version: String,
    /// The command to run.
    pub command: String,
    /// The command's arguments.
    #[serde(default)]
    pub args: Option<Vec<String>>,
    /// Additional environment variables.
    #[serde(default)]
    pub env: Option<Vec<EnvVar>>,
    /// Installation instructions to show if the command is missing.
    #[serde(default)]
    pub install_hint: String,
}

/// An environment variable of an exec credential plugin.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub struct EnvVar {
    /// The variable's name.
    pub name: String,
    /// The variable's value.
    pub value: String,
}

impl Kubeconfig {
    /// Returns the current context's cluster as an external cluster, or `None` if it has Squall's endpoints extension.
    ///
    /// # Errors
    /// Fails if the kubeconfig is incomplete or refers to a file that cannot be read.
    pub fn external_cluster(&self) -> Result<Option<ExternalCluster>, Error> {
        let (context, cluster) = self.context()?;
        if cluster.extensions.iter().any(|extension| extension.name == ENDPOINTS_EXTENSION) {
            return Ok(None);
        }
        let user = self.users.iter().find(|user| user.name == context.user);
        let user = &user.ok_or_else(|| missing("user", &context.user))?.user;
        if !cluster.proxy_url.is_empty() {
            return Err(Error::Config("clusters behind a proxy (proxy-url) are not supported".to_owned()));
        }
        let authority = inline_or_file(
            "certificate-authority",
            &cluster.certificate_authority_data,
            &cluster.certificate_authority,
        )?;
        let trust = match (cluster.insecure_skip_tls_verify, authority.is_empty()) {
            (true, _) => Trust::Anybody,
            (false, true) => Trust::System,
            (false, false) => Trust::Authority(authority),
        };
        let login = match &user.exec {
            Some(exec) if user.exec_command().is_some() => {
                let problem = |error| {
                    Error::Config(format!("invalid exec configuration for kubeconfig user {:?}: {error}", context.user))
                };
                Some(ExecPlugin::deserialize(exec).map_err(problem)?)
            }
            _ => None,
        };
        let provided = user.auth_provider.as_ref().and_then(|provider| provider.pointer("/config/id-token"));
        let token = match user.token()? {
            token if token.is_empty() => provided.and_then(Value::as_str).unwrap_or_default().to_owned(),
            token => token,
        };
        Ok(Some(ExternalCluster {
            server: cluster.server.clone(),
            server_name: cluster.tls_server_name.clone(),
            trust,
            identity: (
                inline_or_file("client-certificate", &user.client_certificate_data, &user.client_certificate)?,
                inline_or_file("client-key", &user.client_key_data, &user.client_key)?,
            ),
            token,
            login,
        }))
    }

    /// Returns the namespace of the current context.
    #[must_use]
    pub fn namespace(&self) -> String {
        let named = self.context().ok().and_then(|(context, _)| context.namespace.clone());
        named.filter(|namespace| !namespace.is_empty()).unwrap_or_else(|| "default".to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn external_cluster_supports_all_auth_and_trust_modes() {
        let text = "
current-context: a
clusters:
- {name: a, cluster: {server: 'https://a.example.com', tls-server-name: kubernetes}}
- {name: b, cluster: {server: 'https://127.0.0.1:6443', insecure-skip-tls-verify: true}}
- {name: c, cluster: {server: 'https://c', certificate-authority-data: Y2E=}}
- {name: d, cluster: {server: 'https://d', proxy-url: 'http://proxy'}}
contexts:
- {name: a, context: {cluster: a, user: eks, namespace: shop}}
- {name: b, context: {cluster: b, user: oidc}}
- {name: c, context: {cluster: c, user: eks}}
- {name: d, context: {cluster: d, user: eks}}
users:
- {name: eks, user: {exec: {apiVersion: client.authentication.k8s.io/v1, command: aws, args: [eks, get-token], env: null}}}
- {name: oidc, user: {auth-provider: {name: oidc, config: {id-token: secret}}}}
";
        let config: Kubeconfig = serde_json::from_value(squall_api::manifest::parse(text).unwrap()).unwrap();
        let cluster = |name: &str| config.clone().in_context(name).unwrap().external_cluster();
        let [a, b, c] = ["a", "b", "c"].map(|name| cluster(name).unwrap().unwrap());
        let login = a.login.unwrap();
        assert_eq!((login.command.as_str(), login.args.unwrap().len(), login.env), ("aws", 2, None));
        assert_eq!(
            (a.server_name.as_str(), a.trust, config.namespace()),
            ("kubernetes", Trust::System, "shop".to_owned())
        );
        assert_eq!((b.trust, b.token.as_str(), b.login), (Trust::Anybody, "secret", None));
        assert_eq!(c.trust, Trust::Authority(b"ca".to_vec()));
        assert!(cluster("d").unwrap_err().to_string().contains("proxy"));
    }
}
