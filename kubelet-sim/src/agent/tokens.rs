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

use crate::volumes::sources::Wanted;

/// The maximum time until a token is renewed. Kubernetes renews after a day, or after 80% of the token's lifetime.
const DAY: u64 = 86_400;
/// The timeout of a token request.
const PATIENCE: Duration = Duration::from_secs(5);

/// The tokens of a node's pods.
#[derive(Default)]
pub struct Tokens {
    /// The cached tokens, by pod UID and token spec.
    issued: Mutex<HashMap<(String, Wanted), Issued>>,
}

struct Issued {
    text: String,
    renewed_at: Instant,
}

impl Tokens {
    /// Returns a cached token for a pod, or requests a new one.
    pub async fn get(&self, client: &Client, pod: &Pod, wanted: &Wanted) -> Result<String, String> {
        let key = (pod.metadata.uid.clone(), wanted.clone());
        let known = self.issued.lock().get(&key).filter(|known| Instant::now() < known.renewed_at).map(Issued::text);
        if let Some(known) = known {
            return Ok(known);
        }
        let text = request(client, pod, wanted).await.map_err(|problem| format!("failed to fetch token: {problem}"))?;
        let life = u64::try_from(wanted.seconds).unwrap_or_default();
        let seconds = (life.saturating_mul(4) / 5).min(DAY);
        let renewed_at = later(Instant::now(), Duration::from_secs(seconds));
        self.issued.lock().insert(key, Issued { text: text.clone(), renewed_at });
        Ok(text)
    }

    /// Forgets the tokens of a pod.
    pub fn forget(&self, uid: &str) {
        self.issued.lock().retain(|(pod, _), _| pod != uid);
    }
}

impl Issued {
    fn text(&self) -> String {
        self.text.clone()
    }
}

async fn request(client: &Client, pod: &Pod, wanted: &Wanted) -> Result<String, String> {
    let meta = &pod.metadata;
    let audiences: Vec<&String> = Some(&wanted.audience).into_iter().filter(|audience| !audience.is_empty()).collect();
    let request = json!({
        "apiVersion": "authentication.k8s.io/v1",
        "kind": "TokenRequest",
        "spec": {
            "audiences": audiences,
            "expirationSeconds": wanted.seconds,
            "boundObjectRef": {"apiVersion": "v1", "kind": "Pod", "name": meta.name, "uid": meta.uid},
        },
    });
    let manifest = Manifest { encoding: Some(Encoding::Json(request.to_string().into())) };
    let account =
        ResourceRef::object(Kind::ServiceAccount, &meta.namespace, &pod.spec.service_account_name).part("token");
    let reply = client.with_deadline(PATIENCE).create(&account, manifest, WriteOptions::default()).await;
    let reply = reply.map_err(|error| error.to_string())?;
    TokenRequest::decode(reply.object.value.as_slice())
        .map(|issued| issued.status.token)
        .map_err(|error| error.to_string())
}
