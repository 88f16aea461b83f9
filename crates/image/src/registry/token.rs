//! Answers a registry's `WWW-Authenticate` challenge with a password or a bearer token.

use base64::prelude::{BASE64_STANDARD, Engine};
use docker_credential::DockerCredential;
use http_auth::{ChallengeParser, ChallengeRef};
use reqwest::header::{AUTHORIZATION, CONTENT_TYPE, HeaderValue, WWW_AUTHENTICATE};
use reqwest::{Method, StatusCode};
use serde_json::Value;

use super::failure::Attempt;
use super::transport::{Request, Response, Transport, parse_url};
use crate::error::{Error, ErrorKind, Result};

/// Returns the `Authorization` header that a response with status 401 asks for, or `None` if there is none to offer.
pub fn authorize(
    transport: &Transport,
    denial: &Response,
    repository: &str,
    credential: Option<&DockerCredential>,
) -> Attempt<Option<HeaderValue>> {
    let challenges: Vec<_> = denial
        .headers(WWW_AUTHENTICATE)
        .flat_map(|header| ChallengeParser::new(header).map_while(Result::ok))
        .collect();
    let find = |scheme| challenges.iter().find(|challenge| challenge.scheme.eq_ignore_ascii_case(scheme));
    match (find("Bearer"), credential) {
        (Some(challenge), _) => fetch_token(transport, token_request(challenge, repository, credential)?).map(Some),
        (None, Some(DockerCredential::UsernamePassword(user, password))) if find("Basic").is_some() => {
            Ok(Some(basic(user, password)?))
        }
        (None, _) => Ok(None),
    }
}

fn token_request(challenge: &ChallengeRef, repository: &str, credential: Option<&DockerCredential>) -> Result<Request> {
    let parameter = |name| {
        challenge.params.iter().find(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value.to_unescaped())
    };
    let realm = parse_url(&parameter("realm").ok_or_else(|| Error::invalid("the registry names no token server"))?)?;
    let mut request = Request::get(realm.clone());
    let scope = parameter("scope").unwrap_or_else(|| format!("repository:{repository}:pull"));
    let service = parameter("service").map(|service| ("service", service));
    request.url.query_pairs_mut().extend_pairs(service).append_pair("scope", &scope);
    match credential {
        Some(DockerCredential::UsernamePassword(user, password)) => {
            request.headers.insert(AUTHORIZATION, basic(user, password)?);
        }
        // An identity token is an OAuth refresh token. The parameters move into a form, which is encoded like a query.
        Some(DockerCredential::IdentityToken(token)) => {
            let grant = [("grant_type", "refresh_token"), ("client_id", "squall"), ("refresh_token", token)];
            request.url.query_pairs_mut().extend_pairs(grant);
            let form = request.url.query().map(str::to_owned);
            request = Request { method: Method::POST, form, ..Request::get(realm) };
            request.headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/x-www-form-urlencoded"));
        }
        None => {}
    }
    Ok(request)
}

/// No error quotes the response, because it may contain a credential.
fn fetch_token(transport: &Transport, request: Request) -> Attempt<HeaderValue> {
    let response = transport.send(request)?;
    // OAuth reports an expired refresh token with this status.
    if response.status() == StatusCode::BAD_REQUEST {
        return Err(Error::new(ErrorKind::Unauthorized, response.failure(None).error).into());
    }
    let missing = || Error::invalid("the response of the token server contains no token");
    let body: Value = serde_json::from_slice(&response.successful()?.document()?).map_err(|_| missing())?;
    let token = ["token", "access_token"].iter().filter_map(|key| body[key].as_str()).find(|token| !token.is_empty());
    Ok(secret_header(&format!("Bearer {}", token.ok_or_else(missing)?))?)
}

fn basic(user: &str, password: &str) -> Result<HeaderValue> {
    secret_header(&format!("Basic {}", BASE64_STANDARD.encode(format!("{user}:{password}"))))
}

fn secret_header(text: &str) -> Result<HeaderValue> {
    let mut value = HeaderValue::from_str(text).map_err(|_| Error::invalid("the token has invalid characters"))?;
    value.set_sensitive(true);
    Ok(value)
}
