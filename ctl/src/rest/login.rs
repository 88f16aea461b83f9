//! Gets credentials from the kubeconfig's exec plugin, as used for AWS, Google Cloud and Azure clusters.

use std::io;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use squall_client::{ExecPlugin, ExternalCluster};
use tokio::process::Command;

use crate::failure::Failure;

/// The credentials returned by an exec plugin: a token, or a PEM certificate and key.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Credentials {
    /// The bearer token, or empty.
    pub token: String,
    /// The client certificate and its private key. Both are empty if the user has no certificate.
    pub identity: (Vec<u8>, Vec<u8>),
}

/// Returns the credentials of a cluster's user.
pub async fn credentials(cluster: &ExternalCluster) -> Result<Credentials, Failure> {
    match &cluster.login {
        Some(login) => run_plugin(login, cluster).await,
        None => Ok(Credentials { token: cluster.token.clone(), identity: cluster.identity.clone() }),
    }
}

async fn run_plugin(login: &ExecPlugin, cluster: &ExternalCluster) -> Result<Credentials, Failure> {
    let failed = |problem: String| Failure::error(format!("logging in with {:?}: {problem}", login.command));
    let authority = match &cluster.trust {
        squall_client::Trust::Authority(pem) => STANDARD.encode(pem),
        _ => String::new(),
    };
    let spec =
        json!({"interactive": false, "cluster": {"server": cluster.server, "certificate-authority-data": authority}});
    let info = json!({"apiVersion": login.api_version, "kind": "ExecCredential", "spec": spec});
    let variables = login.env.iter().flatten().map(|variable| (&variable.name, &variable.value));
    let output = Command::new(&login.command)
        .args(login.args.iter().flatten())
        .envs(variables)
        .env("KUBERNETES_EXEC_INFO", info.to_string())
        .kill_on_drop(true)
        .stderr(std::process::Stdio::inherit())
        .output()
        .await;
    let output = match output {
        Ok(output) => output,
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            return Err(failed(format!("this program is not installed. {}", login.install_hint.trim())));
        }
        Err(error) => return Err(failed(error.to_string())),
    };
    if !output.status.success() {
        return Err(failed(format!("the plugin failed with {}", output.status)));
    }
    parse_credentials(&output.stdout).map_err(failed)
}

/// Parses the `ExecCredential` that an exec plugin prints.
fn parse_credentials(text: &[u8]) -> Result<Credentials, String> {
    let value: Value =
        serde_json::from_slice(text).map_err(|error| format!("the plugin printed no credentials: {error}"))?;
    let field = |name: &str| value.pointer(&format!("/status/{name}")).and_then(Value::as_str).unwrap_or_default();
    let pem = |name: &str| field(name).as_bytes().to_vec();
    let found = Credentials {
        token: field("token").to_owned(),
        identity: (pem("clientCertificateData"), pem("clientKeyData")),
    };
    if found == Credentials::default() {
        Err("the plugin printed neither a token nor a certificate".to_owned())
    } else {
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use squall_client::Trust;

    use super::*;

    fn cluster(script: &str) -> ExternalCluster {
        let login = json!({"apiVersion": "client.authentication.k8s.io/v1", "command": "sh", "args": ["-c", script],
            "env": [{"name": "REGION", "value": "eu"}], "installHint": "Install it."});
        ExternalCluster {
            server: "https://a".to_owned(),
            server_name: String::new(),
            trust: Trust::System,
            identity: Default::default(),
            token: String::new(),
            login: Some(serde_json::from_value(login).unwrap()),
        }
    }

    #[tokio::test]
    async fn exec_plugin_returns_credentials_or_clear_error() {
        let script =
            r#"echo "{\"status\": {\"token\": \"$REGION-$(echo "$KUBERNETES_EXEC_INFO" | grep -c https://a)\"}}""#;
        assert_eq!(credentials(&cluster(script)).await.unwrap().token, "eu-1");
        for (script, problem) in [("exit 3", "exit status: 3"), ("echo no", "no credentials"), ("echo '{}'", "neither")]
        {
            let error = credentials(&cluster(script)).await.unwrap_err().text();
            assert!(error.contains("logging in with \"sh\"") && error.contains(problem), "{error}");
        }
        let mut missing = cluster("");
        "no-such-program".clone_into(&mut missing.login.as_mut().unwrap().command);
        let error = credentials(&missing).await.unwrap_err().text();
        assert!(error.ends_with("this program is not installed. Install it."), "{error}");
    }
}
