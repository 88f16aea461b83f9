//! The `proxy` subresource: forwards a request to a pod, or to a pod behind a service.

use axum::body::Body;
use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use http::header::{ACCEPT_ENCODING, CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, LOCATION, UPGRADE};
use http::{HeaderValue, Method, StatusCode};
use squall_api::core::v1::{Pod, Service};
use squall_api::{Error, Object};

use super::connect;
use super::links::Links;
use crate::authorization::Verb;
use crate::handlers::Handlers;
use crate::request::{ResourceRef, Subresource};
use crate::store::State;
use crate::upstream::{PodPort, Tls, Trust, Upstream, ready_endpoints, slices_of, strip_private_headers};

/// The maximum size of an HTML page whose links are rewritten. A larger page is forwarded unchanged.
const MAX_PAGE_BYTES: usize = 1 << 20;

/// The path segment before `proxy`: `NAME`, `NAME:PORT` or `SCHEME:NAME:PORT`.
struct Destination<'a> {
    is_https: bool,
    name: &'a str,
    port: &'a str,
}

impl<'a> Destination<'a> {
    fn parse(text: &'a str) -> Option<Self> {
        let (is_https, name, port) = match *text.split(':').collect::<Vec<_>>() {
            [name] => (false, name, ""),
            [name, port] | ["" | "http", name, port] => (false, name, port),
            ["https", name, port] => (true, name, port),
            _ => return None,
        };
        (!name.is_empty()).then_some(Self { is_https, name, port })
    }
}

/// Returns whether the resource is a `proxy` subresource.
pub fn is_proxy(resource: &ResourceRef) -> bool {
    matches!(resource.subresource, Subresource::Proxy(_))
}

/// Forwards a request and returns the response.
pub async fn serve(handlers: &Handlers, resource: &ResourceRef, mut request: Request) -> Result<Response, Error> {
    let invalid =
        || Error::bad_request(format!("invalid {} request {:?}", resource.kind.info().singular, resource.name));
    let destination = Destination::parse(&resource.name).ok_or_else(invalid)?;
    let named = ResourceRef { name: destination.name.to_owned(), ..resource.clone() };
    // Kubernetes compares `resourceNames` with the whole segment, as in `https:dashboard:`.
    let verb = Verb::of_method(request.method());
    handlers.authorize(verb, resource).or_else(|_| handlers.authorize(verb, &named))?;
    let uri = request.uri().clone();
    connect::admit(handlers, &named, &uri).await?;
    let registry = handlers.registry();
    let endpoint = match Object::from_any(&registry.get(&named.with_subresource(Subresource::Whole), "").await?)? {
        Object::Pod(pod) => pod_address(&pod, destination.port)?,
        Object::Service(service) => service_address(&registry.member().view().state(), &service, destination.port)?,
        _ => return Err(Error::no_such_path()),
    };
    let upstream = Upstream::new(registry, &endpoint).map_err(|error| Error::unavailable(error.to_string()))?;

    let (prefix, path) = split_path(uri.path());
    let query = uri.query().map(|query| format!("?{query}")).unwrap_or_default();
    let is_read = matches!(*request.method(), Method::GET | Method::HEAD) && !request.headers().contains_key(UPGRADE);
    if path.is_empty() && is_read {
        // Relative links work only below a path that ends with a slash.
        return Ok((StatusCode::MOVED_PERMANENTLY, [(LOCATION, format!("{prefix}/{query}"))]).into_response());
    }
    let target = format!("{}{query}", if path.is_empty() { "/" } else { path });
    *request.uri_mut() = target.parse().map_err(|error| Error::bad_request(format!("{target}: {error}")))?;
    let headers = request.headers_mut();
    strip_private_headers(headers);
    // Links cannot be rewritten in a compressed page.
    headers.remove(ACCEPT_ENCODING);
    headers.insert("x-forwarded-uri", HeaderValue::try_from(uri.path()).map_err(Error::internal)?);
    // As in Kubernetes, the pod's certificate is not verified.
    let tls = destination.is_https.then_some(Tls { name: endpoint.address, trust: Trust::Any, identity: None });
    let links = Links { prefix, host: &upstream.host() };
    let response = async { rewrite(upstream.send(tls, request).await?, &links).await };
    response.await.map_err(|error| Error::unavailable(format!("error trying to reach service: {error:#}")))
}

/// Splits `/api/v1/namespaces/NAMESPACE/pods/NAME/proxy/PATH` after `proxy`. Both parts stay percent-encoded.
fn split_path(path: &str) -> (&str, &str) {
    path.match_indices('/').nth(7).map_or((path, ""), |(index, _)| path.split_at(index))
}

/// Rewrites the target of a redirect, and the links in an HTML page.
async fn rewrite(response: Response, links: &Links<'_>) -> anyhow::Result<Response> {
    let (mut head, body) = response.into_parts();
    let headers = &mut head.headers;
    if let Some(url) = headers.get(LOCATION).and_then(|url| links.rewrite_url(url.to_str().ok()?)) {
        headers.insert(LOCATION, url.try_into()?);
    }
    let is_html = headers.get(CONTENT_TYPE).is_some_and(|value| value.as_bytes().starts_with(b"text/html"));
    if !is_html || headers.contains_key(CONTENT_ENCODING) || head.status == StatusCode::PARTIAL_CONTENT {
        return Ok(Response::from_parts(head, body));
    }
    let mut chunks = body.into_data_stream();
    let mut page = Vec::new();
    while let Some(chunk) = chunks.next().await {
        page.extend_from_slice(&chunk?);
        if page.len() > MAX_PAGE_BYTES {
            let whole = stream::iter([Ok(Bytes::from(page))]).chain(chunks);
            return Ok(Response::from_parts(head, Body::from_stream(whole)));
        }
    }
    head.headers.remove(CONTENT_LENGTH);
    Ok(Response::from_parts(head, links.rewrite_page(&page).into()))
}

/// Returns the IP and port to connect to. As in Kubernetes, the default port is the first one that the pod declares, or
/// 80 if it declares none.
fn pod_address(pod: &Pod, port: &str) -> Result<PodPort, Error> {
    let name = &pod.metadata.name;
    if pod.status.pod_ip.is_empty() {
        return Err(Error::unavailable(format!("address not allowed: pod {name} has no IP yet")));
    }
    let mut declared = pod.spec.containers.iter().flat_map(|container| &container.ports);
    let found = match port {
        "" => Some(declared.next().map_or(80, |declared| declared.container_port)),
        text => text.parse().ok().or_else(|| declared.find(|d| d.name == text).map(|d| d.container_port)),
    };
    let found = found.and_then(|port| u16::try_from(port).ok());
    let found = found.ok_or_else(|| Error::bad_request(format!("pod {name} has no port {port:?}")))?;
    Ok(PodPort { address: pod.status.pod_ip.clone(), port: found })
}

fn service_address(state: &State, service: &Service, port: &str) -> Result<PodPort, Error> {
    let meta = &service.metadata;
    let known = service.spec.ports.iter().find(|known| match port {
        "" => service.spec.ports.len() == 1,
        text => known.name == text || known.port.to_string() == text,
    });
    let no_port = || Error::unavailable(format!("no service port {port:?} found for service {:?}", meta.name));
    let port_name = &known.ok_or_else(no_port)?.name;
    fastrand::choice(ready_endpoints(&slices_of(state, service)?, port_name))
        .ok_or_else(|| Error::unavailable(format!("no endpoints available for service {:?}", meta.name)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_api::core::v1::{Container, ContainerPort};

    #[test]
    fn proxied_path_keeps_percent_encoding() {
        let prefix = "/api/v1/namespaces/a/pods/x:80/proxy";
        for path in ["", "/", "/a%2Fb//c%20d/"] {
            assert_eq!(split_path(&format!("{prefix}{path}")), (prefix, path));
        }
    }

    #[test]
    fn destination_parses_scheme_name_and_port() {
        for (text, expected) in [
            ("x", Some((false, "x", ""))),
            ("x:8080", Some((false, "x", "8080"))),
            ("http:x:web", Some((false, "x", "web"))),
            ("https:x:", Some((true, "x", ""))),
            ("https:443", Some((false, "https", "443"))),
            ("ftp:x:21", None),
            (":80", None),
        ] {
            assert_eq!(Destination::parse(text).map(|d| (d.is_https, d.name, d.port)), expected, "{text}");
        }
    }

    #[test]
    fn pod_port_resolves_by_number_name_or_default() {
        let mut pod = Pod::default();
        pod.status.pod_ip = "127.0.0.9".to_owned();
        let at = |port| PodPort { address: "127.0.0.9".to_owned(), port };
        assert_eq!(pod_address(&pod, "").unwrap(), at(80));
        let port = ContainerPort { name: "web".to_owned(), container_port: 8_080, ..ContainerPort::default() };
        pod.spec.containers.push(Container { ports: vec![port], ..Container::default() });
        assert_eq!(pod_address(&pod, "").unwrap(), at(8_080));
        assert_eq!(pod_address(&pod, "web").unwrap(), at(8_080));
        assert_eq!(pod_address(&pod, "9").unwrap(), at(9));
        assert!(pod_address(&pod, "nosuch").is_err() && pod_address(&pod, "70000").is_err());
    }
}
