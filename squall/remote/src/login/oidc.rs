//! The `oidc` auth provider (client-go: `plugin/pkg/client/auth/oidc`).
//!
//! Like kubectl, it saves refreshed tokens in the kubeconfig. Many issuers accept a refresh token only once, so losing
//! the new token would log the user out.

use std::collections::HashMap;
use std::io::Write;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, anyhow, ensure};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::header::{AUTHORIZATION, CONTENT_TYPE};
use http::{Request, request};
use http_body_util::{BodyExt, Limited};
use jiff::Timestamp;
use serde_json::Value;
use squall_client::{Trust, files};
use squall_kubeconfig::{Kubeconfigs, Target, inline_or_file};
use tempfile::NamedTempFile;
use url::{Position, Url, form_urlencoded};

use super::credentials::Credentials;
use crate::connector::{self, HttpClient, Server};
use crate::proxy;

const TIMEOUT: Duration = Duration::from_secs(30);
const MAX_RESPONSE_BYTES: usize = 1 << 20;
/// A token is refreshed this many seconds before it expires.
const EXPIRY_MARGIN_SECONDS: i64 = 10;

type Settings = HashMap<String, String>;

/// Returns the ID token, after refreshing it if it has expired.
pub async fn log_in(target: &Target) -> anyhow::Result<Credentials> {
    let file = target.user_file.as_ref().context("the user has no kubeconfig")?;
    // Read the kubeconfig again, because kubectl or an earlier call may have saved newer tokens. Skip this if the
    // kubeconfig is a pipe, which cannot be read twice.
    let user = match file.is_file() {
        true => Kubeconfigs::read(std::slice::from_ref(file))?.user(&target.user_name)?,
        false => target.user.clone(),
    };
    let settings = user.auth_provider.map(|provider| provider.config).unwrap_or_default();
    let stored = settings.get("id-token").map(|token| credentials(token));
    if let Some(stored) = stored.filter(|stored| stored.expiry.is_none_or(|expiry| expiry > Timestamp::now())) {
        return Ok(stored);
    }
    let refresh_token = settings.get("refresh-token").context("the id-token has expired; log in again")?;
    // The issuer may accept the refresh token only once. So before using it, check that the new tokens can be saved.
    let saving = || format!("saving new tokens in {}", file.display());
    let update = file.canonicalize().map_err(Into::into).and_then(|path| Update::prepare(path, refresh_token));
    let update = update.with_context(saving)?;
    let tokens = tokio::time::timeout(TIMEOUT, refresh(&settings, refresh_token)).await;
    let tokens = tokens.context("the issuer did not respond")?.context("refreshing the id-token")?;
    update.save(&settings, &tokens).with_context(saving)?;
    Ok(credentials(tokens["id_token"].as_str().context("the issuer sent no id_token")?))
}

fn credentials(id_token: &str) -> Credentials {
    let expiry = || {
        let claims: Value = serde_json::from_slice(&URL_SAFE_NO_PAD.decode(id_token.split('.').nth(1)?).ok()?).ok()?;
        Timestamp::from_second((claims["exp"].as_f64()? as i64).saturating_sub(EXPIRY_MARGIN_SECONDS)).ok()
    };
    Credentials { authorization: Some(format!("Bearer {id_token}")), identity: None, expiry: expiry() }
}

async fn refresh(settings: &Settings, refresh_token: &str) -> anyhow::Result<Value> {
    let setting = |name: &str| settings.get(name).map(String::as_str);
    let issuer = setting("idp-issuer-url").context("idp-issuer-url is missing")?.trim_end_matches('/');
    let id = setting("client-id").context("client-id is missing")?;
    let secret = setting("client-secret");
    let field = "idp-certificate-authority";
    let data = setting("idp-certificate-authority-data");
    let authority = inline_or_file(field, data, setting(field).filter(|_| data.is_none()))?;
    let trust = authority.map_or(Trust::System, Trust::Authority);

    let url = format!("{issuer}/.well-known/openid-configuration");
    let metadata = exchange(&url, &trust, Request::builder(), &[]).await?;
    let url = metadata["token_endpoint"].as_str().context("the issuer has no token_endpoint")?;
    let post = || Request::builder().method("POST").header(CONTENT_TYPE, "application/x-www-form-urlencoded");
    let mut form = vec![("grant_type", "refresh_token"), ("refresh_token", refresh_token)];
    // Some issuers expect the client's credentials in a header, and others in the form. Like kubectl, try both.
    let escaped = |text: &str| form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>();
    let header = connector::basic_auth(&escaped(id), &escaped(secret.unwrap_or_default()));
    if let Ok(tokens) = exchange(url, &trust, post().header(AUTHORIZATION, header), &form).await {
        return Ok(tokens);
    }
    form.push(("client_id", id));
    form.extend(secret.map(|secret| ("client_secret", secret)));
    exchange(url, &trust, post(), &form).await
}

/// Sends one request to the issuer.
async fn exchange(url: &str, trust: &Trust, request: request::Builder, form: &[(&str, &str)]) -> anyhow::Result<Value> {
    let url = Url::parse(url).with_context(|| format!("invalid URL {url:?}"))?;
    let server = Server { url: url[..Position::BeforePath].to_owned(), ..Server::default() };
    let client = HttpClient::new(server, trust, None, proxy::find(&url, None)?.as_ref())?;
    let body = form_urlencoded::Serializer::new(String::new()).extend_pairs(form).finish().into_bytes();
    let response = client.send(request.uri(&url[Position::BeforePath..]).body(body.into())?).await;
    let response = response.map_err(|error| anyhow!(error))?;
    ensure!(response.status().is_success(), "{url} responded with {}; log in again", response.status());
    let body =
        Limited::new(response.into_body(), MAX_RESPONSE_BYTES).collect().await.map_err(|error| anyhow!(error))?;
    serde_json::from_slice(&body.to_bytes()).with_context(|| format!("reading {url}"))
}

/// A pending replacement of the tokens in a kubeconfig. The rest of the text, including comments, stays as it is.
struct Update {
    path: PathBuf,
    temporary: NamedTempFile,
}

impl Update {
    fn prepare(path: PathBuf, refresh_token: &str) -> anyhow::Result<Self> {
        let text = files::text(&path)?;
        ensure!(
            replace_value(&text, "refresh-token", refresh_token, "") != text,
            "the refresh-token is escaped or wrapped; run any kubectl command to refresh it"
        );
        let temporary = NamedTempFile::new_in(path.parent().unwrap_or(&path))?;
        temporary.as_file().set_permissions(path.metadata()?.permissions())?;
        Ok(Self { path, temporary })
    }

    fn save(mut self, old: &Settings, tokens: &Value) -> anyhow::Result<()> {
        let mut text = files::text(&self.path)?;
        for (setting, field) in [("id-token", "id_token"), ("refresh-token", "refresh_token")] {
            if let (Some(old), Some(new)) = (old.get(setting), tokens[field].as_str().filter(|new| !new.is_empty())) {
                text = replace_value(&text, setting, old, new);
            }
        }
        self.temporary.write_all(text.as_bytes())?;
        self.temporary.as_file().sync_all()?;
        self.temporary.persist(&self.path)?;
        Ok(())
    }
}

/// Replaces `old` wherever it is the value of `key` in YAML or JSON. The new value is always quoted, so that an issuer
/// cannot add fields to the kubeconfig.
fn replace_value(text: &str, key: &str, old: &str, new: &str) -> String {
    let forms = [format!("\"{old}\""), format!("'{old}'"), old.to_owned()];
    let ends_value = |rest: &&str| rest.chars().next().is_none_or(|next| next.is_whitespace() || ",}".contains(next));
    let replace = |after_key: &str| {
        let (quote, value) = after_key.split_once(':').filter(|(quote, _)| ["", "\"", "'"].contains(&quote.trim()))?;
        let rest = forms.iter().find_map(|form| value.trim_start().strip_prefix(form.as_str())).filter(ends_value)?;
        Some(format!("{quote}: {}{rest}", Value::from(new)))
    };
    text.split(key).map(|part| replace(part).unwrap_or_else(|| part.to_owned())).collect::<Vec<_>>().join(key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_token_is_replaced() {
        for (before, after) in [
            ("id-token: old # old\nname: old", "id-token: \"a\\\"\\n\" # old\nname: old"),
            (r#"{"id-token":"old"}"#, r#"{"id-token": "a\"\n"}"#),
            ("[{id-token: 'old'}, {id-token: older}]", r#"[{id-token: "a\"\n"}, {id-token: older}]"#),
        ] {
            assert_eq!(replace_value(before, "id-token", "old", "a\"\n"), after);
        }
    }
}
