//! Builds the environment of a tool, such as Helm or git, from an allowlist of variables.
//!
//! Nothing else is inherited. For example, kustomize runs git to fetch a remote base. In a git hook, `GIT_DIR` and
//! `GIT_INDEX_FILE` would make that fetch change the user's repository.

use std::collections::BTreeMap;
use std::ffi::OsString;

/// The user can extend the allowlist by setting this variable to a comma-separated list. An entry such as `VAULT_*`
/// matches by prefix.
const EXTRA_VARIABLES: &str = "SQUALL_TOOL_ENV";

/// The variables that any program needs in order to start. They include those of version managers such as asdf.
const BASIC: &str = "HOME,LOGNAME,PATH,TMPDIR,TZ,USER,XDG_*,LD_LIBRARY_PATH,NIX_*,SNAP*,CONDA_PREFIX,PYENV_*,PYTHONPATH,\
                     AQUA_*,ASDF_*,HERMIT_*,MISE_*,PROTO_*,DEVELOPER_DIR";
/// The variables that locate Helm's configuration. Helm's other variables are left out, because they select a cluster
/// or change the output.
const HELM: &str = "HELM_CACHE_HOME,HELM_CONFIG_HOME,HELM_CONTENT_CACHE,HELM_DATA_HOME,HELM_PLUGINS,HELM_REGISTRY_*,\
                    HELM_REPOSITORY_*,HELMFILE_*";
/// The variables that configure git. Those that select a repository are left out.
const GIT: &str = "GIT_ASKPASS,GIT_CONFIG_COUNT,GIT_CONFIG_GLOBAL,GIT_CONFIG_KEY_*,GIT_CONFIG_NOSYSTEM,GIT_CONFIG_SYSTEM,\
                   GIT_CONFIG_VALUE_*,GIT_EXEC_PATH,GIT_SSH*,GIT_SSL_*,SUDO_UID";
/// The variables for proxies, certificates, common credential helpers and decryption filters.
const LOGINS: &str = "ALL_PROXY,HTTPS_PROXY,HTTP_PROXY,NO_PROXY,all_proxy,https_proxy,http_proxy,no_proxy,CURL_CA_BUNDLE,\
                      SSL_CERT_*,SSH_*,NETRC,DBUS_SESSION_BUS_ADDRESS,DOCKER_*,AWS_*,AZURE_*,CLOUDSDK_*,GOOGLE_*,GCM_*,\
                      GH_*,GITHUB_TOKEN,GITLAB_TOKEN,CI_JOB_TOKEN,GNUPGHOME,SOPS_*";
/// A proxy that cannot be reached, because nothing can listen on port 0.
const UNREACHABLE_PROXY: &str = "http://127.0.0.1:0";

/// The commands that build a kustomization. They are tried in order.
pub const KUSTOMIZE_COMMANDS: [(Tool, &str); 2] = [(Tool::Kustomize, "build"), (Tool::Kubectl, "kustomize")];

/// A program that Squall runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tool {
    Git,
    Helm,
    Helmfile,
    Kubectl,
    Kustomize,
    Shell,
}

/// Whether a tool may open connections.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Network {
    Allowed,
    Denied,
}

impl Tool {
    /// Returns the name of the program.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Git => "git",
            Self::Helm => "helm",
            Self::Helmfile => "helmfile",
            Self::Shell => "sh",
            Self::Kubectl => "kubectl",
            Self::Kustomize => "kustomize",
        }
    }
}

impl Network {
    /// Returns `Denied` for a test with `--offline`, and `Allowed` otherwise.
    pub const fn unless_offline(is_offline: bool) -> Self {
        if is_offline { Self::Denied } else { Self::Allowed }
    }
}

/// Returns the whole environment of a tool. `own` is the environment of this process.
pub fn build(tool: Tool, network: Network, mut own: BTreeMap<OsString, OsString>) -> BTreeMap<OsString, OsString> {
    let extra = own.remove(&OsString::from(EXTRA_VARIABLES)).unwrap_or_default().to_string_lossy().into_owned();
    let lists = [
        BASIC,
        if tool == Tool::Helm { HELM } else { GIT },
        if matches!(tool, Tool::Helmfile | Tool::Shell) { HELM } else { "" },
        if network == Network::Allowed { LOGINS } else { "" },
        &extra,
    ];
    let patterns = || lists.iter().flat_map(|list| list.split(',')).map(str::trim);
    own.retain(|name, _| {
        let name = name.to_string_lossy();
        patterns().any(|pattern| pattern.strip_suffix('*').map_or(name == pattern, |start| name.starts_with(start)))
    });
    // Hide the kubeconfig, so that the result does not depend on the user's cluster. Disable git's prompts, because
    // nobody would answer them.
    let mut fixed =
        vec![("KUBECONFIG", "/nonexistent/kubeconfig"), ("GIT_TERMINAL_PROMPT", "0"), ("GIT_OPTIONAL_LOCKS", "0")];
    if network == Network::Denied {
        // These settings keep the tool offline even on systems where the `offline` module has no seccomp filter.
        fixed.extend(["HTTP_PROXY", "HTTPS_PROXY"].map(|name| (name, UNREACHABLE_PROXY)));
        fixed.push(("GIT_ALLOW_PROTOCOL", "none"));
    }
    own.extend(fixed.into_iter().map(|(name, value)| (name.into(), value.into())));
    own
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_listed_variables_are_inherited() {
        for (name, tool, network, expected) in [
            ("PATH", Tool::Helm, Network::Denied, true),
            ("GIT_DIR", Tool::Kustomize, Network::Allowed, false),
            ("GIT_INDEX_FILE", Tool::Kubectl, Network::Allowed, false),
            ("GIT_WORK_TREE", Tool::Git, Network::Allowed, false),
            ("GIT_COMMON_DIR", Tool::Kustomize, Network::Allowed, false),
            ("GIT_CONFIG_PARAMETERS", Tool::Git, Network::Allowed, false),
            ("GIT_SSH_COMMAND", Tool::Kustomize, Network::Allowed, true),
            ("HELM_NAMESPACE", Tool::Helm, Network::Allowed, false),
            ("HELM_REGISTRY_CONFIG", Tool::Helm, Network::Allowed, true),
            ("AWS_SECRET_ACCESS_KEY", Tool::Helm, Network::Allowed, true),
            ("AWS_SECRET_ACCESS_KEY", Tool::Helm, Network::Denied, false),
            ("DATABASE_PASSWORD", Tool::Helm, Network::Allowed, false),
            ("VAULT_ADDR", Tool::Helm, Network::Allowed, true),
        ] {
            let own = [(name, "own"), (EXTRA_VARIABLES, "OTHER, VAULT_*")].map(|(name, it)| (name.into(), it.into()));
            let built = build(tool, network, own.into());
            assert_eq!(built.contains_key(&OsString::from(name)), expected, "{name} {tool:?} {network:?}");
        }
    }
}
