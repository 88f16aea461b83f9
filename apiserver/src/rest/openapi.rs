//! The OpenAPI documents `/openapi/v2` and `/openapi/v3`, including custom kinds.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use axum::extract::{Path, Request, State};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use http::header::{ACCEPT, CONTENT_TYPE, ETAG, IF_NONE_MATCH};
use http::{HeaderMap, StatusCode};
use prost::Message;
use serde_json::{Map, Value, json};
use squall_api::apiextensions::v1::CustomResourceDefinition;
use squall_api::kinds::{Definition, Version};
use squall_api::openapi::{self, Custom};
use squall_api::{Error, Kind, Object};
use squall_collections::CollectMap;

use super::RestState;
use super::accept::ranges;
use super::aggregated;
use super::failure::Failure;
use crate::aggregation::{Backend, available_services};
use crate::keys;
use crate::registry::decode_stored;

/// The protobuf encoding of the v2 document, which clients use for speed. It only has the built-in kinds.
const V2_PROTOBUF: &str = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf";

static V2_DOCUMENT: LazyLock<Bytes> = LazyLock::new(|| openapi::v2().encode_to_vec().into());

static V3_DOCUMENTS: LazyLock<Vec<(String, Value, Bytes)>> = LazyLock::new(|| {
    let documents = openapi::v3_groups().into_iter();
    documents
        .map(|(group, path)| {
            let document = openapi::v3(group);
            let text = Bytes::from(document.to_string());
            (path, document, text)
        })
        .collect()
});

/// The custom kind versions that each document describes. The key is the document's path, for example
/// `apis/stable.example.com/v1`.
type Documents = BTreeMap<String, Vec<(Arc<Definition>, Arc<Version>)>>;

impl RestState {
    fn custom_documents(&self) -> Documents {
        let mut documents = Documents::new();
        for definition in self.registry.definitions() {
            for version in definition.served() {
                let path = format!("apis/{}/{}", definition.group(), version.kind().info().version);
                documents.entry(path).or_default().push((definition.clone(), version.clone()));
            }
        }
        documents
    }

    /// Builds the document for these kinds. If a CRD changes during the build, its hash changes too, so the next
    /// request rebuilds the document.
    fn custom_document(&self, kinds: &[(Arc<Definition>, Arc<Version>)]) -> Value {
        let state = self.registry.member().view().state();
        let load = |(definition, version): &(Arc<Definition>, Arc<Version>)| {
            let name = format!("{}.{}", definition.names().plural, definition.group());
            let entry = state.get(&keys::object(Kind::CustomResourceDefinition, "", &name))?;
            match decode_stored(Kind::CustomResourceDefinition, entry) {
                Ok(Object::CustomResourceDefinition(stored)) => Some((stored, version.clone())),
                Ok(_) | Err(_) => None,
            }
        };
        let found: Vec<(Box<CustomResourceDefinition>, Arc<Version>)> = kinds.iter().filter_map(load).collect();
        let kinds: Vec<Custom<'_>> = found.iter().map(|(definition, version)| Custom { definition, version }).collect();
        openapi::custom(&kinds)
    }
}

/// Returns a hash that changes whenever one of a document's CRDs changes.
fn hash_of(kinds: &[(Arc<Definition>, Arc<Version>)]) -> u32 {
    let text: String = kinds.iter().map(|(d, _)| format!("{}@{};", d.names().plural, d.revision())).collect();
    crc32fast::hash(text.as_bytes())
}

/// `/openapi/v2`.
pub(super) async fn v2(State(rest): State<RestState>, request: Request) -> Result<Response, Failure> {
    rest.authorize(&request)?;
    rest.catch_up(request.uri(), request.headers()).await?;
    // Older clients write "@" for the dot before the version.
    let is_binary = ranges(request.headers()).iter().any(|range| range.media_type.replace('@', ".") == V2_PROTOBUF);
    if is_binary {
        return Ok(([(CONTENT_TYPE, V2_PROTOBUF)], V2_DOCUMENT.clone()).into_response());
    }
    let custom = rest.custom_documents();
    let hash = custom
        .iter()
        .fold(0u32, |hash, (path, kinds)| hash.rotate_left(1) ^ hash_of(kinds) ^ crc32fast::hash(path.as_bytes()));
    let tag = format!("\"{hash:08X}\"");
    if matches_etag(request.headers(), &tag) {
        return Ok((StatusCode::NOT_MODIFIED, [(ETAG, tag)]).into_response());
    }
    let builder = rest.clone();
    let build = move || {
        let documents: Vec<Value> = custom.values().map(|kinds| builder.custom_document(kinds)).collect();
        let built_in = V3_DOCUMENTS.iter().map(|(_, document, _)| document);
        openapi::swagger(built_in.chain(&documents)).to_string()
    };
    let text = rest.documents.get("", hash, rest.registry.heavy(), build).await?;
    Ok(([(CONTENT_TYPE, "application/json".to_owned()), (ETAG, tag)], text).into_response())
}

/// Returns whether the client's `If-None-Match` header matches this ETag.
fn matches_etag(headers: &HeaderMap, tag: &str) -> bool {
    let known = headers.get(IF_NONE_MATCH).and_then(|value| value.to_str().ok()).unwrap_or_default();
    known.split(',').any(|candidate| candidate.trim().trim_start_matches("W/") == tag)
}

/// `/openapi/v3`: the list of documents.
pub(super) async fn v3(State(rest): State<RestState>, request: Request) -> Result<Response, Failure> {
    rest.authorize(&request)?;
    rest.catch_up(request.uri(), request.headers()).await?;
    // A client's cached document stays valid as long as the hash is the same.
    let url = |path: &str, hash: u32| json!({"serverRelativeURL": format!("/openapi/v3/{path}?hash={hash:08X}")});
    let mut paths: Map<String, Value> =
        V3_DOCUMENTS.iter().map(|(path, _, text)| (path.clone(), url(path, crc32fast::hash(text)))).collect_map();
    for (path, kinds) in rest.custom_documents() {
        let entry = url(&path, hash_of(&kinds));
        paths.insert(path, entry);
    }
    for api in available_services(&rest.registry.member().view().state())? {
        let path = format!("apis/{}/{}", api.spec.group, api.spec.version);
        paths.insert(path.clone(), json!({"serverRelativeURL": format!("/openapi/v3/{path}")}));
    }
    Ok(([(CONTENT_TYPE, "application/json")], json!({"paths": paths}).to_string()).into_response())
}

/// `/openapi/v3/apis/apps/v1`: one of the documents.
pub(super) async fn v3_document(
    State(rest): State<RestState>,
    Path(path): Path<String>,
    request: Request,
) -> Result<Response, Failure> {
    rest.authorize(&request)?;
    rest.catch_up(request.uri(), request.headers()).await?;
    // The backend is asked as the aggregator, so nothing may follow `apis/GROUP/VERSION`.
    if path.split('/').count() == 3
        && let Some(route) = aggregated::remote_route(&rest.registry, &format!("/{path}"))?
    {
        let own = http::Request::get(format!("/openapi/v3/{path}")).header(ACCEPT, "application/json");
        let own = own.body(axum::body::Body::empty()).map_err(Error::internal)?;
        return Ok(aggregated::forward(&rest.registry, route, &Backend::aggregator(), own).await?);
    }
    let built_in = V3_DOCUMENTS.iter().find(|(known, ..)| *known == path);
    let text = match built_in {
        Some((_, _, text)) => text.clone(),
        None => {
            let kinds = rest.custom_documents().remove(&path).ok_or_else(Error::no_such_path)?;
            let hash = hash_of(&kinds);
            let builder = rest.clone();
            let build = move || builder.custom_document(&kinds).to_string();
            rest.documents.get(&path, hash, rest.registry.heavy(), build).await?
        }
    };
    Ok(([(CONTENT_TYPE, "application/json")], text).into_response())
}
