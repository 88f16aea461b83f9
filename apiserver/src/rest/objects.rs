//! Requests for objects: translates HTTP requests to handler calls, and translates the results to HTTP responses.

use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use http::header::CONTENT_TYPE;
use http::{HeaderMap, HeaderValue, Method, StatusCode, Uri};
use squall_api::apply::OnConflict;
use squall_api::error::Reason;
use squall_api::metav1::v1::{DeleteOptions, Status, StatusDetails};
use squall_api::{Error, Kind, Object};

use super::accept::{Encoding, Format};
use super::body::read_body;
use super::encode::{ResponseWriter, success};
use super::failure::layout;
use super::options::{Write, delete_options, write_options};
use super::query::Query;
use super::warnings::add_warnings;
use super::{list, table, watch};
use crate::admission::orphan_warning;
use crate::authorization::Verb;
use crate::handlers::{Body, DeleteRequest, Handlers, LogQuery, PatchBody, WatchQuery, check_patch_type};
use crate::registry::Reply;
use crate::request::{ResourceRef, Subresource, WriteOptions};

/// The parsed head of a request.
pub(super) struct RequestHead {
    handlers: Handlers,
    pub(super) query: Query,
    pub(super) headers: HeaderMap,
    pub(super) writer: ResponseWriter,
}

impl RequestHead {
    /// Parses the head of a request.
    pub(super) fn read(handlers: Handlers, uri: &Uri, headers: HeaderMap) -> Result<Self, Error> {
        let query = Query::parse(uri)?;
        let writer = ResponseWriter {
            format: Format::negotiate(&headers)?,
            layout: layout(uri, &headers),
            include: table::Include::parse(query.text("includeObject"))?,
            version: None,
        };
        Ok(Self { handlers, query, headers, writer })
    }

    /// Returns the content type without its parameters.
    fn content_type(&self) -> &str {
        let text = self.headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
        text.split(';').next().unwrap_or_default().trim()
    }

    /// Reads the body in the encoding that the client declares.
    pub(super) async fn body(&self, body: axum::body::Body) -> Result<Body, Error> {
        let encoding = Encoding::parse(self.content_type()).ok_or_else(Error::unsupported_media_type)?;
        let bytes = read_body(body).await?;
        Ok(match encoding {
            Encoding::Json => Body::Json(bytes),
            Encoding::Yaml => Body::Yaml(bytes),
            Encoding::Protobuf => Body::Protobuf(bytes),
        })
    }

    /// Returns the options of a write. Call this after reading the body: an HTTP/1.1 connection is closed after a response
    /// that leaves the body unread, which fails the client's next request.
    pub(super) fn options(&self, write: Write<'_>) -> Result<WriteOptions, Error> {
        write_options(write, &self.query, &self.headers)
    }

    fn respond(&self, reply: &Reply) -> Result<Response, Error> {
        let code = if reply.created { StatusCode::CREATED } else { StatusCode::OK };
        let mut response = self.writer.object(&reply.object, code)?;
        add_warnings(&mut response, &reply.warnings);
        Ok(response)
    }
}

/// Serves a request for objects.
pub async fn serve(handlers: Handlers, resource: ResourceRef, request: Request) -> Result<Response, Error> {
    let (parts, body) = request.into_parts();
    let collection = resource.name.is_empty();
    // Authorize first, so that an unauthorized caller cannot make the server read a body.
    if let Some(verb) = write_verb(&parts.method, collection) {
        handlers.authorize_tapped(verb, &resource).await?;
    }
    if let Subresource::Unknown(part) = &resource.subresource {
        return Err(Error::no_such_subresource(resource.kind, &resource.name, part));
    }
    if !allows(&resource, &parts.method) {
        read_body(body).await?;
        return Err(Error::no_such_method());
    }
    let mut head = RequestHead::read(handlers, &parts.uri, parts.headers)?;
    head.writer.set_kind(&resource.served(), &head.headers)?;
    match parts.method {
        Method::GET | Method::HEAD if collection => head.list_or_watch(&resource).await,
        Method::GET | Method::HEAD if head.query.flag("watch") && resource.subresource.is_whole() => {
            head.watch(&resource).await
        }
        Method::GET if resource.subresource == Subresource::Log => head.logs(&resource).await,
        Method::GET | Method::HEAD => {
            let object = head.handlers.get(&resource, head.query.text("resourceVersion")).await?;
            head.writer.object(&object, StatusCode::OK)
        }
        Method::POST => head.create(&resource, body).await,
        Method::PUT if !collection => head.update(&resource, body).await,
        Method::PATCH if !collection => head.patch(&resource, body).await,
        Method::DELETE if collection => head.delete_collection(&resource, body).await,
        Method::DELETE => head.delete(&resource, body).await,
        _ => Err(Error::no_such_method()),
    }
}

/// Serves the legacy `bindings` resource, where the body names the pod.
pub async fn bind(handlers: Handlers, namespace: &str, request: Request) -> Result<Response, Error> {
    let (parts, body) = request.into_parts();
    if parts.method != Method::POST {
        return Err(Error::no_such_method());
    }
    handlers.authorize_binding(namespace)?;
    let head = RequestHead::read(handlers, &parts.uri, parts.headers)?;
    let reply = head.handlers.bind(namespace, head.body(body).await?, head.options(Write::Create)?).await?;
    head.created(&reply)
}

/// Returns whether a resource that has only some of the usual methods has this one.
fn allows(resource: &ResourceRef, method: &Method) -> bool {
    match resource.subresource {
        Subresource::Binding | Subresource::Eviction | Subresource::Token => method == Method::POST,
        Subresource::Finalize => method == Method::PUT,
        _ => !(resource.kind == Kind::Namespace && resource.name.is_empty() && method == Method::DELETE),
    }
}

/// Returns the verb of a request that has a body.
fn write_verb(method: &Method, collection: bool) -> Option<Verb> {
    match *method {
        Method::POST => Some(Verb::Create),
        Method::PUT => Some(Verb::Update),
        Method::PATCH => Some(Verb::Patch),
        Method::DELETE if collection => Some(Verb::DeleteCollection),
        Method::DELETE => Some(Verb::Delete),
        _ => None,
    }
}

impl RequestHead {
    async fn list_or_watch(&self, resource: &ResourceRef) -> Result<Response, Error> {
        if self.query.flag("watch") {
            return self.watch(resource).await;
        }
        let listing = self.handlers.list(resource, &self.query.list()?, usize::MAX).await?;
        list::respond(listing, &self.writer, self.handlers.registry().heavy())
    }

    async fn logs(&self, resource: &ResourceRef) -> Result<Response, Error> {
        let query = LogQuery {
            container: self.query.text("container").to_owned(),
            previous: self.query.flag("previous"),
            follow: self.query.flag("follow"),
            timestamps: self.query.flag("timestamps"),
            tail_lines: self.query.number("tailLines")?,
            since_seconds: self.query.number("sinceSeconds")?,
            since_time: self.query.text("sinceTime").to_owned(),
            limit_bytes: self.query.number("limitBytes")?,
        };
        let lines = self.handlers.logs(resource, &query).await?;
        let mut response = Response::new(axum::body::Body::from_stream(lines));
        response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("text/plain"));
        Ok(response)
    }

    async fn watch(&self, resource: &ResourceRef) -> Result<Response, Error> {
        let query: WatchQuery = self.query.watch()?;
        match self.handlers.watch(resource, &query).await {
            Ok(watcher) => watch::respond(watcher, &self.writer),
            Err(error) if error.is(Reason::Expired) => watch::expired(&error, &self.writer),
            Err(error) => Err(error),
        }
    }

    async fn create(&self, resource: &ResourceRef, body: axum::body::Body) -> Result<Response, Error> {
        if !resource.name.is_empty() && resource.subresource.is_whole() {
            return Err(Error::no_such_method());
        }
        let reply = self.handlers.create(resource, self.body(body).await?, self.options(Write::Create)?).await?;
        if resource.subresource.is_whole() || resource.subresource == Subresource::Token {
            return self.respond(&reply);
        }
        self.created(&reply)
    }

    /// Responds with a success `Status`, because Kubernetes does not return the Binding or Eviction.
    fn created(&self, reply: &Reply) -> Result<Response, Error> {
        self.success(Status { code: 201, ..Status::default() }, reply)
    }

    fn success(&self, status: Status, reply: &Reply) -> Result<Response, Error> {
        let mut response = self.writer.status(&success(status))?;
        add_warnings(&mut response, &reply.warnings);
        Ok(response)
    }

    async fn update(&self, resource: &ResourceRef, body: axum::body::Body) -> Result<Response, Error> {
        let reply = self.handlers.update(resource, self.body(body).await?, self.options(Write::Update)?).await?;
        self.respond(&reply)
    }

    async fn patch(&self, resource: &ResourceRef, body: axum::body::Body) -> Result<Response, Error> {
        let body = PatchBody {
            content_type: self.content_type().to_owned(),
            bytes: read_body(body).await?,
            on_conflict: OnConflict::of(self.query.flag("force")),
        };
        check_patch_type(resource.kind, &body.content_type)?;
        let options = self.options(Write::Patch(&body.content_type))?;
        let reply = self.handlers.patch(resource, body, options).await?;
        self.respond(&reply)
    }

    async fn delete(&self, resource: &ResourceRef, body: axum::body::Body) -> Result<Response, Error> {
        let given = self.read_delete_options(body).await?;
        let options = self.options(Write::Delete(&given))?;
        // Kubernetes reports an unfinished deletion with 202 only to a client that asks for cascading in this way.
        let unfinished = if given.orphan_dependents == Some(false) { StatusCode::ACCEPTED } else { StatusCode::OK };
        let reply = self.handlers.delete(resource, &given.into(), options).await?;
        if !reply.deleted {
            return Ok((unfinished, self.respond(&reply)?).into_response());
        }
        if resource.kind.is_returned_when_deleted() {
            return self.respond(&reply);
        }
        let object = Object::from_any(&reply.object)?;
        let info = resource.kind.info();
        let details = StatusDetails {
            name: object.meta().name.clone(),
            group: info.group.to_owned(),
            kind: info.plural.to_owned(),
            uid: object.meta().uid.clone(),
            ..StatusDetails::default()
        };
        self.success(Status { details: Some(details), ..Status::default() }, &reply)
    }

    async fn delete_collection(&self, resource: &ResourceRef, body: axum::body::Body) -> Result<Response, Error> {
        let given = self.read_delete_options(body).await?;
        let options = self.options(Write::Delete(&given))?;
        let request = DeleteRequest::from(given);
        let deleted = self.handlers.delete_collection(resource, &self.query.list()?, &request, options).await?;
        let mut response = list::respond(deleted, &self.writer, self.handlers.registry().heavy())?;
        add_warnings(&mut response, orphan_warning(resource.kind, &request.options).as_slice());
        Ok(response)
    }

    /// Reads the delete options from the body, falling back to the query parameters.
    async fn read_delete_options(&self, body: axum::body::Body) -> Result<DeleteOptions, Error> {
        delete_options(self.body(body).await?.message("meta.v1.DeleteOptions")?, &self.query)
    }
}
