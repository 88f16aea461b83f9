//! An HTTPS server at a pod address, behind the Service `rest/backend`.

use std::convert::Infallible;
use std::sync::Arc;

use axum::body::Body;
use axum::response::{Html, IntoResponse, Redirect, Response};
use futures_util::{StreamExt, stream};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use serde_json::json;
use squall_platform::net::TcpListener;
use squall_platform::task;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::{RootCertStore, ServerConfig};

use crate::server::Server;

/// An address that can be that of a pod.
pub const POD_ADDRESS: &str = "127.64.255.254";

/// Starts the server at `address` and creates its Service. Returns its certificate (PEM).
pub async fn start(server: &Server, address: &str) -> String {
    let published =
        server.read("/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication", &[]).await;
    let ca = published["data"]["requestheader-client-ca-file"].as_str().unwrap();
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_slice(ca.as_bytes()).unwrap()).unwrap();
    let verifier = WebPkiClientVerifier::builder(Arc::new(roots)).allow_unauthenticated().build().unwrap();
    let own = rcgen::generate_simple_self_signed(["backend.rest.svc".to_owned()]).unwrap();
    let key = PrivateKeyDer::Pkcs8(own.signing_key.serialize_der().into());
    let config = ServerConfig::builder().with_client_cert_verifier(verifier);
    let acceptor = TlsAcceptor::from(Arc::new(config.with_single_cert(vec![own.cert.der().clone()], key).unwrap()));
    let listener = TcpListener::bind(format!("{address}:0").parse().unwrap()).unwrap();
    let port = listener.local_addr().unwrap().port();
    task::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let Ok(stream) = acceptor.accept(stream).await else { continue };
            let is_front_proxy = stream.get_ref().1.peer_certificates().is_some();
            let service = service_fn(move |request| async move {
                let mut response = respond(&request);
                response.headers_mut().insert("front-proxy", u16::from(is_front_proxy).into());
                Ok::<_, Infallible>(response)
            });
            task::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
        }
    });
    let metadata = json!({"name": "backend", "labels": {"kubernetes.io/service-name": "backend"}});
    let service = json!({"metadata": metadata, "spec": {"ports": [{"port": 443}]}});
    server.create("/api/v1/namespaces/rest/services", service).await;
    let slice = json!({"metadata": metadata, "addressType": "IPv4", "ports": [{"port": port}],
        "endpoints": [{"addresses": [address]}]});
    server.create("/apis/discovery.k8s.io/v1/namespaces/rest/endpointslices", slice).await;
    own.cert.pem()
}

/// Responds according to the last segment of the URL. By default, returns the headers that identify the caller.
fn respond(request: &http::Request<Incoming>) -> Response {
    match request.uri().to_string().rsplit('/').next().unwrap() {
        "v1" => {
            let list = json!({"groupVersion": "sea.example.com/v1", "resources": [{"name": "fish", "kind": "Fish"}]});
            list.to_string().into_response()
        }
        "fish?watch=1" => {
            Body::from_stream(stream::iter([Ok::<_, Infallible>("event")]).chain(stream::pending())).into_response()
        }
        "moved" => Redirect::temporary("/page").into_response(),
        "page" => Html("<a href='/next'>").into_response(),
        _ => {
            let headers = request.headers().iter().map(|(name, value)| format!("{name}: {}", value.to_str().unwrap()));
            let is_identity = |line: &String| ["x-remote", "impersonate", "auth"].iter().any(|it| line.starts_with(it));
            let mut lines: Vec<String> = headers.filter(is_identity).collect();
            lines.sort();
            json!(lines).to_string().into_response()
        }
    }
}
