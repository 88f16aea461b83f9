//! kubectl's connection flags, which override the kubeconfig.

use clap::Args;

use crate::Target;

const HEADING: &str = "Connection options";

// This struct has no doc comment, because clap would use it as the description of the command that includes these
// flags.
#[derive(Debug, Clone, Default, Args)]
pub struct Overrides {
    /// Kubeconfig context to use [default: the current context]
    #[arg(long, global = true, value_name = "NAME")]
    pub context: Option<String>,
    /// Send requests only to this apiserver
    #[arg(short, long, global = true, value_name = "URL")]
    pub server: Option<String>,
    /// Kubeconfig cluster to use
    #[arg(long, global = true, value_name = "NAME", help_heading = HEADING, hide_short_help = true)]
    pub cluster: Option<String>,
    /// Kubeconfig user to use
    #[arg(long, global = true, value_name = "NAME", help_heading = HEADING, hide_short_help = true)]
    pub user: Option<String>,
    /// User or service account to impersonate
    #[arg(long = "as", global = true, value_name = "USER", help_heading = HEADING, hide_short_help = true)]
    as_user: Option<String>,
    /// Group to impersonate; may be repeated
    #[arg(long, global = true, value_name = "GROUP", help_heading = HEADING, hide_short_help = true)]
    as_group: Vec<String>,
    /// UID to impersonate
    #[arg(long, global = true, value_name = "UID", help_heading = HEADING, hide_short_help = true)]
    as_uid: Option<String>,
    /// Bearer token for the apiserver
    #[arg(long, global = true, help_heading = HEADING, hide_short_help = true)]
    token: Option<String>,
    /// Client certificate for the apiserver
    #[arg(long, global = true, value_name = "FILE", help_heading = HEADING, hide_short_help = true)]
    client_certificate: Option<String>,
    /// Private key of the client certificate
    #[arg(long, global = true, value_name = "FILE", help_heading = HEADING, hide_short_help = true)]
    client_key: Option<String>,
    /// Certificate authority that signed the apiserver's certificate
    #[arg(long, global = true, value_name = "FILE", help_heading = HEADING, hide_short_help = true)]
    certificate_authority: Option<String>,
    /// Name to expect in the apiserver's certificate
    #[arg(long, global = true, value_name = "NAME", help_heading = HEADING, hide_short_help = true)]
    tls_server_name: Option<String>,
    /// Do not verify the apiserver's certificate
    #[arg(long, global = true, value_name = "BOOL", help_heading = HEADING, hide_short_help = true)]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "true", hide_possible_values = true)]
    insecure_skip_tls_verify: Option<bool>,
}

impl Overrides {
    /// Returns the value of `--context`, unless it is empty.
    #[must_use]
    pub fn context(&self) -> Option<&str> {
        self.context.as_deref().filter(|name| !name.is_empty())
    }

    /// Returns whether a flag chooses the cluster, and not only how to connect to it.
    #[must_use]
    pub fn selects_cluster(&self) -> bool {
        [&self.context, &self.cluster, &self.server].into_iter().any(|flag| given(flag).is_some())
    }

    /// Returns the names of the flags that are set.
    #[must_use]
    pub fn given(&self) -> Vec<&'static str> {
        let mut names: Vec<&str> = self.values().into_iter().map(|(name, _)| name).collect();
        names.dedup();
        names.extend(given(&self.token).map(|_| "token"));
        names
    }

    /// Returns these flags as unquoted words, for a command that is shown to the user. The token is left out.
    #[must_use]
    pub fn to_args(&self) -> Vec<String> {
        self.values().into_iter().map(|(name, value)| format!("--{name}={value}")).collect()
    }

    fn values(&self) -> Vec<(&'static str, String)> {
        let flags = [
            ("context", &self.context),
            ("server", &self.server),
            ("cluster", &self.cluster),
            ("user", &self.user),
            ("client-certificate", &self.client_certificate),
            ("client-key", &self.client_key),
            ("certificate-authority", &self.certificate_authority),
            ("tls-server-name", &self.tls_server_name),
            ("insecure-skip-tls-verify", &self.insecure_skip_tls_verify.map(|skip| skip.to_string())),
            ("as", &self.as_user),
            ("as-uid", &self.as_uid),
        ];
        let flags = flags.into_iter().filter_map(|(name, value)| Some((name, given(value)?)));
        flags.chain(self.as_group.iter().map(|group| ("as-group", group.clone()))).collect()
    }

    pub(crate) fn apply(&self, Target { cluster, user, .. }: &mut Target) {
        if let Some(server) = given(&self.server) {
            cluster.server = Some(server);
            cluster.tls_server_name = None;
        }
        cluster.tls_server_name = given(&self.tls_server_name).or(cluster.tls_server_name.take());
        if self.insecure_skip_tls_verify == Some(true) || given(&self.certificate_authority).is_some() {
            cluster.insecure_skip_tls_verify = self.insecure_skip_tls_verify;
            cluster.certificate_authority = given(&self.certificate_authority);
            cluster.certificate_authority_data = None;
        }
        if let Some(token) = given(&self.token) {
            user.token = Some(token);
            user.token_file = None;
        }
        if let Some(file) = given(&self.client_certificate) {
            user.client_certificate = Some(file);
            user.client_certificate_data = None;
        }
        if let Some(file) = given(&self.client_key) {
            user.client_key = Some(file);
            user.client_key_data = None;
        }
        user.as_user = given(&self.as_user).or(user.as_user.take());
        user.as_uid = given(&self.as_uid).or(user.as_uid.take());
        if !self.as_group.is_empty() {
            user.as_groups = Some(self.as_group.clone());
        }
    }
}

/// Returns the value of a flag. As in kubectl, an empty value means that the flag is not set.
fn given(flag: &Option<String>) -> Option<String> {
    flag.clone().filter(|value| !value.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn printed_flags_never_include_the_token() {
        let overrides = Overrides {
            context: Some("prod".to_owned()),
            token: Some("secret".to_owned()),
            as_user: Some("bob".to_owned()),
            as_group: vec!["a".to_owned(), "b".to_owned()],
            ..Overrides::default()
        };
        assert_eq!(overrides.to_args(), ["--context=prod", "--as=bob", "--as-group=a", "--as-group=b"]);
    }
}
