//! Service account tokens for pods. Each token is bound to its pod and is renewed before it expires.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::Mutex;
use prost::Message;
use serde_json::json;
use squall_api::Kind;
use squall_api::authentication::v1::TokenRequest;
use squall_api::core::v1::Pod;
use squall_api::timing::later;
use squall_client::{Client, Encoding, Manifest, ResourceRef, WriteOptions};
use tokio::time::Instant;

use crate::volumes::sources::TokenSpec;

/// The maximum time until a token is renewed. Kubernetes renews after a day, or after 80% of the token's lifetime.
const MAX_RENEWAL_SECONDS: u64 = 86_400;
/// The timeout of a token request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// The tokens of a node's pods.
#[derive(Default)]
pub struct Tokens {
    /// The cached tokens, by pod UID and token spec.
    issued: Mutex<HashMap<(String, TokenSpec), CachedToken>>,
}

struct CachedToken {
    text: String,
    renew_at: Instant,
}

impl Tokens {
    /// Returns a cached token for a pod, or requests a new one.
    pub async fn get(&self, client: &Client, pod: &Pod, spec: &TokenSpec) -> Result<String, String> {
        let key = (pod.metadata.uid.clone(), spec.clone());
        let cached =
            self.issued.lock().get(&key).filter(|cached| Instant::now() < cached.renew_at).map(CachedToken::text);
        if let Some(cached) = cached {
            return Ok(cached);
        }
        let text = request(client, pod, spec).await.map_err(|problem| format!("failed to fetch token: {problem}"))?;
        let lifetime = u64::try_from(spec.seconds).unwrap_or_default();
        let seconds = (lifetime.saturating_mul(4) / 5).min(MAX_RENEWAL_SECONDS);
        let renew_at = later(Instant::now(), Duration::from_secs(seconds));
        self.issued.lock().insert(key, CachedToken { text: text.clone(), renew_at });
        Ok(text)
    }

    /// Forgets the tokens of a pod.
    pub fn forget(&self, uid: &str) {
        self.issued.lock().retain(|(pod, _), _| pod != uid);
    }
}

impl CachedToken {
    fn text(&self) -> String {
        self.text.clone()
    }
}

async fn request(client: &Client, pod: &Pod, spec: &TokenSpec) -> Result<String, String> {
    let meta = &pod.metadata;
    let audiences: Vec<&String> = Some(&spec.audience).into_iter().filter(|audience| !audience.is_empty()).collect();
    let request = json!({
        "apiVersion": "authentication.k8s.io/v1",
        "kind": "TokenRequest",
        "spec": {
            "audiences": audiences,
            "expirationSeconds": spec.seconds,
            "boundObjectRef": {"apiVersion": "v1", "kind": "Pod", "name": meta.name, "uid": meta.uid},
        },
    });
    let manifest = Manifest { encoding: Some(Encoding::Json(request.to_string().into())) };
    let account =
        ResourceRef::object(Kind::ServiceAccount, &meta.namespace, &pod.spec.service_account_name).subresource("token");
    let reply = client.with_deadline(REQUEST_TIMEOUT).create(&account, manifest, WriteOptions::default()).await;
    let reply = reply.map_err(|error| error.to_string())?;
    TokenRequest::decode(reply.object.value.as_slice())
        .map(|issued| issued.status.token)
        .map_err(|error| error.to_string())
}
