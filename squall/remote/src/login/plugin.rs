//! Runs the login plugin in the `exec` field of a kubeconfig user (client-go: `plugin/pkg/client/auth/exec`).

use std::io::{self, IsTerminal};
use std::process::Stdio;

use anyhow::{Context as _, bail, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use squall_api::manifest;
use squall_collections::CollectMap;
use squall_kubeconfig::{InteractiveMode, LoginPlugin, Target};
use squall_watchdog::{Guarded, Watchdog};
use tokio::io::AsyncReadExt;
use tokio::process::Command;

use super::credentials::Credentials;
use crate::tls::Identity;

const V1: &str = "client.authentication.k8s.io/v1";
const V1BETA1: &str = "client.authentication.k8s.io/v1beta1";
/// The name of the kubeconfig extension whose value is passed to the plugin.
const CLUSTER_EXTENSION: &str = "client.authentication.k8s.io/exec";
const MAX_OUTPUT_BYTES: u64 = 1 << 20;

/// Whether a plugin may read from the terminal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Prompts {
    Allowed,
    /// Squall's own command is reading the keyboard, so the plugin may not.
    Forbidden,
}

/// Runs the plugin without a time limit, because it may be waiting for the user.
pub async fn run(exec: &LoginPlugin, target: &Target, prompts: Prompts) -> anyhow::Result<Credentials> {
    let version = exec.api_version.as_deref().unwrap_or_default();
    ensure!([V1, V1BETA1].contains(&version), "invalid exec.apiVersion {version:?}; use {V1} or {V1BETA1}");
    let has_terminal = prompts == Prompts::Allowed && io::stdin().is_terminal();
    let is_interactive = match exec.interactive_mode {
        None if version == V1 => bail!("exec.interactiveMode is missing; set it to Never, IfAvailable or Always"),
        Some(InteractiveMode::Always) if !has_terminal => {
            bail!("exec.interactiveMode is Always, but no terminal is available as standard input")
        }
        Some(InteractiveMode::Never) => false,
        _ => has_terminal,
    };
    let mut spec = json!({"interactive": is_interactive});
    if exec.provide_cluster_info {
        spec["cluster"] = cluster_info(target)?;
    }

    let mut command = Command::new(exec.command.as_ref().context("exec.command is missing")?);
    for variable in exec.env.iter().flatten() {
        let name = variable.get("name").context("an entry of exec.env has no name")?;
        command.env(name, variable.get("value").map_or("", String::as_str));
    }
    command
        .args(exec.args.iter().flatten())
        .env("KUBERNETES_EXEC_INFO", json!({"apiVersion": version, "kind": "ExecCredential", "spec": spec}).to_string())
        .stdin(if is_interactive { Stdio::inherit() } else { Stdio::null() })
        .stdout(Stdio::piped())
        .kill_on_drop(true);
    // The plugin needs the terminal, and may open a browser. So it stays in this process group, and only it is guarded.
    let mut watchdog = Watchdog::start(Guarded::Tool)?;
    // `Command::output` would capture standard error, which carries the prompts.
    let mut child = match command.spawn() {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            let hint = exec.install_hint.as_ref().map(|hint| format!("\n\n{}", hint.trim()));
            bail!("this program is not installed{}", hint.unwrap_or_default())
        }
        child => child?,
    };
    child.id().into_iter().for_each(|pid| watchdog.watch(pid));
    let mut output = Vec::new();
    let mut stdout = child.stdout.take().context("opening the plugin's output")?.take(MAX_OUTPUT_BYTES);
    stdout.read_to_end(&mut output).await?;
    ensure!(stdout.limit() > 0, "the plugin printed more than {MAX_OUTPUT_BYTES} bytes");
    let status = child.wait().await?;
    ensure!(status.success(), "the plugin failed with {status}");
    parse(&String::from_utf8_lossy(&output), version)
}

fn cluster_info(target: &Target) -> anyhow::Result<Value> {
    let cluster = &target.cluster;
    let fields = [
        ("server", json!(cluster.server)),
        ("insecure-skip-tls-verify", json!(cluster.insecure_skip_tls_verify)),
        ("certificate-authority-data", json!(target.authority()?.map(|pem| STANDARD.encode(pem)))),
        ("proxy-url", json!(cluster.proxy_url)),
        ("tls-server-name", json!(cluster.tls_server_name)),
        ("config", json!(target.extension(CLUSTER_EXTENSION))),
    ];
    Ok(fields.into_iter().filter(|(_, value)| !value.is_null()).collect_map())
}

/// Parses an `ExecCredential`. The errors do not quote the output, because it may contain credentials.
fn parse(output: &str, version: &str) -> anyhow::Result<Credentials> {
    let output = manifest::parse(output).ok().filter(Value::is_object);
    let output = output.context("the plugin's standard output is not an ExecCredential")?;
    ensure!(
        output["apiVersion"].as_str().is_none_or(|printed| printed == version),
        "the plugin printed the apiVersion {}, but the kubeconfig has {version:?}",
        output["apiVersion"]
    );
    let field = |name: &str| output["status"][name].as_str().filter(|text| !text.is_empty());
    let identity = match (field("clientCertificateData"), field("clientKeyData")) {
        (Some(certificate), Some(key)) => Some(Identity { certificate: certificate.into(), key: key.into() }),
        (None, None) => None,
        _ => bail!("the plugin printed only one of clientCertificateData and clientKeyData"),
    };
    let authorization = field("token").map(|token| format!("Bearer {token}"));
    ensure!(authorization.is_some() || identity.is_some(), "the plugin printed neither a token nor a certificate");
    let expiry = field("expirationTimestamp").map(str::parse).transpose().context("invalid expirationTimestamp")?;
    Ok(Credentials { authorization, identity, expiry })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_output_is_explained_but_not_quoted() {
        for (output, problem) in [
            ("secret", "not an ExecCredential"),
            ("{\"secret", "not an ExecCredential"),
            ("{}", "neither a token nor a certificate"),
            ("status: secret", "neither a token nor a certificate"),
            ("status: {clientKeyData: secret}", "only one of"),
            ("{apiVersion: v0, status: {token: secret}}", "printed the apiVersion \"v0\""),
            ("status: {token: secret, expirationTimestamp: soon}", "invalid expirationTimestamp"),
        ] {
            let error = format!("{:#}", parse(output, V1).err().unwrap());
            assert!(error.contains(problem) && !error.contains("secret"), "{output}: {error}");
        }
    }
}
