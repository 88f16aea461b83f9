//! OpenID discovery, which lets other services verify service account tokens without a `TokenReview`.

use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use http::header::{CACHE_CONTROL, CONTENT_TYPE};
use serde_json::{Value, json};

use super::RestState;
use super::failure::Failure;
use crate::tokens::{ISSUER, KEYS_PATH};

/// `/.well-known/openid-configuration`.
pub(super) async fn configuration(State(rest): State<RestState>, request: Request) -> Result<Response, Failure> {
    rest.authorize(&request)?;
    let document = json!({
        "issuer": ISSUER,
        "jwks_uri": format!("{ISSUER}{KEYS_PATH}"),
        "response_types_supported": ["id_token"],
        "subject_types_supported": ["public"],
        "id_token_signing_alg_values_supported": ["ES256"],
    });
    Ok(cacheable("application/json", &document))
}

/// `/openid/v1/jwks`.
pub(super) async fn keys(State(rest): State<RestState>, request: Request) -> Result<Response, Failure> {
    rest.authorize(&request)?;
    Ok(cacheable("application/jwk-set+json", &json!({"keys": [rest.registry.tokens()?.public_key()]})))
}

fn cacheable(content_type: &'static str, document: &Value) -> Response {
    ([(CONTENT_TYPE, content_type), (CACHE_CONTROL, "public, max-age=3600")], document.to_string()).into_response()
}
