//! Chooses among the login methods of a kubeconfig user, with the same precedence as kubectl.

use anyhow::{Context as _, bail};
use squall_client::files;
use squall_kubeconfig::{Target, User, inline_or_file};

use super::credentials::Credentials;
use super::oidc;
use super::plugin::{self, Prompts};
use crate::connector::basic_auth;
use crate::tls::Identity;

/// Returns current credentials. Each call reads the user's files again, or runs the login plugin.
pub async fn log_in(target: &Target, prompts: Prompts) -> anyhow::Result<Credentials> {
    // Like kubectl, never send credentials without TLS.
    if target.url()?.scheme() != "https" {
        return Ok(Credentials::default());
    }
    let user = &target.user;
    let stored = Credentials { authorization: authorization(user)?, identity: identity(user)?, expiry: None };
    match (&user.exec, &user.auth_provider) {
        (Some(exec), _) if stored == Credentials::default() => plugin::run(exec, target, prompts)
            .await
            .with_context(|| format!("logging in with {:?}", exec.command.as_deref().unwrap_or_default())),
        (_, Some(provider)) if stored.authorization.is_none() => match provider.name.as_str() {
            "oidc" => {
                let credentials = oidc::log_in(target).await.context("logging in with OpenID Connect")?;
                Ok(Credentials { identity: stored.identity, ..credentials })
            }
            "gcp" => bail!("the auth-provider \"gcp\" was removed from kubectl; use gke-gcloud-auth-plugin"),
            "azure" => bail!("the auth-provider \"azure\" was removed from kubectl; use kubelogin"),
            other => bail!("unknown auth-provider {other:?}"),
        },
        _ => Ok(stored),
    }
}

fn authorization(user: &User) -> anyhow::Result<Option<String>> {
    let read = |file: &String| files::text(file).with_context(|| format!("reading the tokenFile {file}"));
    // Prefer `tokenFile` to `token`, because the token in the file may have been renewed.
    let token = match (user.token_file.as_ref().map(read), &user.token) {
        (Some(Ok(token)), _) => token,
        (_, Some(token)) => token.clone(),
        (Some(Err(error)), None) => return Err(error),
        (None, None) => {
            let password = user.password.as_deref().unwrap_or_default();
            return Ok(user.username.as_ref().map(|name| basic_auth(name, password)));
        }
    };
    Ok(Some(format!("Bearer {}", token.trim())))
}

fn identity(user: &User) -> anyhow::Result<Option<Identity>> {
    let data = user.client_certificate_data.as_deref();
    let Some(certificate) = inline_or_file("client-certificate", data, user.client_certificate.as_deref())? else {
        return Ok(None);
    };
    let data = user.client_key_data.as_deref();
    let key = inline_or_file("client-key", data, user.client_key.as_deref())?;
    Ok(Some(Identity { certificate, key: key.context("the client certificate has no client-key")? }))
}
