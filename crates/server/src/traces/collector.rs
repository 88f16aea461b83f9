//! Exports spans to a collector. For gRPC, this uses OpenTelemetry's exporter. For HTTP, it uses the exporter in this
//! module. Both support TLS.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use bytes::Bytes;
use http::header::{CONTENT_TYPE, HOST, HeaderName, HeaderValue};
use http::{HeaderMap, Request, StatusCode};
use http_body_util::Full;
use opentelemetry_otlp::{WithExportConfig, WithTonicConfig};
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use opentelemetry_proto::transform::common::tonic::ResourceAttributesWithSchema;
use opentelemetry_proto::transform::trace::tonic::group_spans_by_resource_and_scope;
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::{OTelSdkError, OTelSdkResult};
use opentelemetry_sdk::trace::{SpanData, SpanExporter};
use prost::Message;
use squall_platform::net::TcpStream;
use tokio::runtime::Handle;
use tonic::transport::{Certificate, ClientTlsConfig, Endpoint, Identity};

use crate::tls;
use crate::traces::environment::Settings;
use crate::transport;

/// The environment variable that overrides the system's CA bundle. Without it, `CA_BUNDLE_PATHS` are searched.
const CA_BUNDLE_ENV: &str = "SSL_CERT_FILE";
const CA_BUNDLE_PATHS: [&str; 4] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
];
/// The initial delay before a batch is retried. It doubles with each attempt.
const INITIAL_BACKOFF: Duration = Duration::from_millis(250);

/// Returns OpenTelemetry's gRPC exporter. Must be called inside a Tokio runtime.
pub fn grpc_exporter(settings: &Settings) -> anyhow::Result<opentelemetry_otlp::SpanExporter> {
    let mut endpoint = Endpoint::from(settings.endpoint.clone()).timeout(settings.timeout);
    if settings.endpoint.scheme_str() == Some("https") {
        let mut tls = ClientTlsConfig::new().ca_certificate(Certificate::from_pem(ca_certificates(settings)?));
        if let Some((certificate, key)) = &settings.client {
            tls = tls.identity(Identity::from_pem(read(certificate)?, read(key)?));
        }
        endpoint = endpoint.tls_config(tls)?;
    }
    let exporter = opentelemetry_otlp::SpanExporter::builder().with_tonic().with_channel(endpoint.connect_lazy());
    Ok(exporter.with_timeout(settings.timeout).build()?)
}

fn ca_certificates(settings: &Settings) -> anyhow::Result<Vec<u8>> {
    let named = settings.certificate.clone().or_else(|| std::env::var_os(CA_BUNDLE_ENV).map(PathBuf::from));
    match named.or_else(|| CA_BUNDLE_PATHS.map(PathBuf::from).into_iter().find(|path| path.is_file())) {
        Some(path) => read(&path),
        None => bail!("no system CA bundle found; set the collector's CA in OTEL_EXPORTER_OTLP_CERTIFICATE"),
    }
}

fn read(path: &Path) -> anyhow::Result<Vec<u8>> {
    crate::files::bytes(path).with_context(|| format!("reading {}", path.display()))
}

/// Exports spans as protobuf over HTTP/1.1.
#[derive(Debug)]
pub struct HttpExporter {
    target: Arc<Target>,
    /// The Tokio runtime on which requests run. The SDK calls the exporter from its own thread, which has no runtime.
    runtime: Handle,
    resource: ResourceAttributesWithSchema,
}

struct Target {
    host: String,
    port: u16,
    path: String,
    headers: HeaderMap,
    tls: Option<tls::Client>,
    timeout: Duration,
}

impl std::fmt::Debug for Target {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // Omit the headers, which may contain API keys.
        write!(f, "{}:{}{}", self.host, self.port, self.path)
    }
}

/// Why a batch was not accepted.
enum Failure {
    /// A retry may succeed.
    Transient(String),
    Permanent(String),
}

impl HttpExporter {
    /// Creates an exporter. Must be called inside a Tokio runtime.
    pub fn new(settings: &Settings) -> anyhow::Result<Self> {
        let endpoint = &settings.endpoint;
        let is_secure = endpoint.scheme_str() == Some("https");
        let mut headers = HeaderMap::new();
        for (name, value) in &settings.headers {
            let name: HeaderName = name.parse().with_context(|| format!("invalid header name {name:?}"))?;
            headers.insert(name, HeaderValue::from_str(value).context("invalid header value")?);
        }
        headers.insert(HOST, endpoint.authority().map_or("", |authority| authority.as_str()).parse()?);
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/x-protobuf"));
        let identity = match &settings.client {
            Some((certificate, key)) => Some((read(certificate)?, read(key)?)),
            None => None,
        };
        let tls = match is_secure {
            true => Some(tls::Client::new(&ca_certificates(settings)?, identity)?),
            false => None,
        };
        let target = Target {
            host: endpoint.host().unwrap_or_default().trim_matches(['[', ']']).to_owned(),
            port: endpoint.port_u16().unwrap_or(if is_secure { 443 } else { 80 }),
            path: endpoint.path_and_query().map_or("/", |path| path.as_str()).to_owned(),
            headers,
            tls,
            timeout: settings.timeout,
        };
        let resource = ResourceAttributesWithSchema::default();
        Ok(Self { target: Arc::new(target), runtime: Handle::current(), resource })
    }
}

impl SpanExporter for HttpExporter {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        let resource_spans = group_spans_by_resource_and_scope(batch, &self.resource);
        let body = Bytes::from(ExportTraceServiceRequest { resource_spans }.encode_to_vec());
        let target = self.target.clone();
        let sent = self.runtime.spawn(async move { tokio::time::timeout(target.timeout, target.deliver(body)).await });
        match sent.await {
            Ok(Ok(delivered)) => delivered.map_err(OTelSdkError::InternalFailure),
            Ok(Err(_)) => Err(OTelSdkError::Timeout(self.target.timeout)),
            Err(error) => Err(OTelSdkError::InternalFailure(error.to_string())),
        }
    }

    fn set_resource(&mut self, resource: &Resource) {
        self.resource = resource.into();
    }
}

impl Target {
    /// Sends a batch, and retries as long as the failure is transient.
    async fn deliver(&self, body: Bytes) -> Result<(), String> {
        let mut backoff = INITIAL_BACKOFF;
        loop {
            match self.post(body.clone()).await {
                Ok(()) => return Ok(()),
                Err(Failure::Permanent(error)) => return Err(error),
                Err(Failure::Transient(error)) => tracing::debug!(error, "failed to export spans; retrying"),
            }
            tokio::time::sleep(backoff.mul_f64(0.5 + fastrand::f64())).await;
            backoff = backoff.saturating_mul(2);
        }
    }

    async fn post(&self, body: Bytes) -> Result<(), Failure> {
        let transient = |error: std::io::Error| Failure::Transient(error.to_string());
        let stream = TcpStream::connect_to_host(&self.host, self.port).await.map_err(transient)?;
        match &self.tls {
            Some(tls) => self.send(tls.handshake(stream, &self.host).await.map_err(transient)?, body).await,
            None => self.send(stream, body).await,
        }
    }

    async fn send(&self, stream: impl transport::Duplex, body: Bytes) -> Result<(), Failure> {
        let transient = |error: hyper::Error| Failure::Transient(error.to_string());
        let mut request =
            Request::post(&self.path).body(Full::new(body)).map_err(|e| Failure::Permanent(e.to_string()))?;
        request.headers_mut().clone_from(&self.headers);
        let (mut sender, connection) = transport::http1_client(transport::boxed(stream)).await.map_err(transient)?;
        // The connection task ends with the response. Connection errors surface through the response.
        drop(tokio::spawn(connection));
        let status = sender.send_request(request).await.map_err(transient)?.status();
        let error = || format!("the collector responded with {status}");
        match status {
            status if status.is_success() => Ok(()),
            StatusCode::TOO_MANY_REQUESTS
            | StatusCode::BAD_GATEWAY
            | StatusCode::SERVICE_UNAVAILABLE
            | StatusCode::GATEWAY_TIMEOUT => Err(Failure::Transient(error())),
            _ => Err(Failure::Permanent(error())),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use opentelemetry::InstrumentationScope;
    use opentelemetry::trace::{SpanContext, SpanId, SpanKind, Status};
    use opentelemetry_sdk::trace::{SpanEvents, SpanLinks};
    use squall_platform::net::TcpListener;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    fn span() -> SpanData {
        SpanData {
            span_context: SpanContext::NONE,
            parent_span_id: SpanId::INVALID,
            parent_span_is_remote: false,
            span_kind: SpanKind::Client,
            name: "write".into(),
            start_time: SystemTime::UNIX_EPOCH,
            end_time: SystemTime::UNIX_EPOCH,
            attributes: Vec::new(),
            dropped_attributes_count: 0,
            events: SpanEvents::default(),
            links: SpanLinks::default(),
            status: Status::Unset,
            instrumentation_scope: InstrumentationScope::builder("test").build(),
        }
    }

    /// Accepts one request and responds with `status`. Returns the request's head and body.
    async fn respond(listener: &TcpListener, status: &str) -> (String, Vec<u8>) {
        let (mut stream, _) = listener.accept().await.unwrap();
        let mut read = Vec::new();
        loop {
            assert!(stream.read_buf(&mut read).await.unwrap() > 0, "the request is truncated");
            let Some(end) = read.windows(4).position(|end| end == b"\r\n\r\n") else { continue };
            let head = String::from_utf8(read[..end].to_vec()).unwrap().to_lowercase();
            let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")).unwrap();
            if read.len() == end + 4 + length.parse::<usize>().unwrap() {
                stream.write_all(format!("HTTP/1.1 {status}\r\ncontent-length: 0\r\n\r\n").as_bytes()).await.unwrap();
                return (head, read.split_off(end + 4));
            }
        }
    }

    #[tokio::test]
    async fn export_retries_transient_failures_only() {
        let listener = TcpListener::bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let variables = [
            ("OTEL_EXPORTER_OTLP_ENDPOINT", format!("http://{}", listener.local_addr().unwrap())),
            ("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf".to_owned()),
            ("OTEL_EXPORTER_OTLP_HEADERS", "api-key=a%20b".to_owned()),
        ];
        let variable = |name: &str| variables.iter().find(|(known, _)| *known == name).map(|(_, value)| value.clone());
        let exporter = HttpExporter::new(&Settings::read(variable).0.unwrap()).unwrap();
        let collector = async {
            respond(&listener, "503 Service Unavailable").await;
            respond(&listener, "200 OK").await
        };
        let (exported, (head, body)) = tokio::join!(exporter.export(vec![span()]), collector);
        exported.unwrap();
        assert!(head.starts_with("post /v1/traces http/1.1\r\n"), "{head}");
        assert!(head.contains("api-key: a b") && head.contains("content-type: application/x-protobuf"), "{head}");
        let sent = ExportTraceServiceRequest::decode(body.as_slice()).unwrap();
        assert_eq!(sent.resource_spans[0].scope_spans[0].spans[0].name, "write");
        let (exported, _) = tokio::join!(exporter.export(vec![span()]), respond(&listener, "400 Bad Request"));
        assert!(exported.is_err());
    }
}
