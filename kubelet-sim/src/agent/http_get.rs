//! Sends the request of an HTTP probe or hook. As in Kubernetes, redirects are followed while they stay on the same host.

use std::fmt;
use std::net::SocketAddr;

use anyhow::{Context, anyhow, bail};
use bytes::Bytes;
use http_body_util::Full;
use hyper::header::LOCATION;
use hyper::{Request, Response};
use squall_api::core::v1::HttpHeader;
use squall_server::links::LinkStream;
use squall_server::transport;
use squall_server::{ports, tls};
use url::{Position, Url};

/// The number of redirects after which Go's HTTP client gives up.
const MAX_REDIRECTS: usize = 10;

/// A GET request.
#[derive(Clone)]
pub struct Get {
    pub address: SocketAddr,
    /// The path and the query.
    pub path: String,
    pub uses_tls: bool,
    pub headers: Vec<HttpHeader>,
}

impl Get {
    /// Returns the status of the last response.
    pub async fn status(mut self) -> anyhow::Result<u16> {
        for _ in 0..MAX_REDIRECTS {
            let response = self.send().await.map_err(|error| anyhow!("{self}: {error}"))?;
            match self.redirected(&response).with_context(|| self.to_string())? {
                Some(next) => self = next,
                None => return Ok(response.status().as_u16()),
            }
        }
        bail!("{self}: stopped after {MAX_REDIRECTS} redirects")
    }

    /// Returns the next request, if `response` is a redirect that a kubelet follows.
    fn redirected(&self, response: &Response<()>) -> anyhow::Result<Option<Self>> {
        let is_redirect = matches!(response.status().as_u16(), 301..=303 | 307 | 308);
        let Some(location) = response.headers().get(LOCATION).filter(|value| is_redirect && !value.is_empty()) else {
            return Ok(None);
        };
        let location = String::from_utf8_lossy(location.as_bytes());
        let current = Url::parse(&self.url())?;
        let target = current.join(&location).context("failed to parse Location header")?;
        if target.host_str() != current.host_str() {
            return Ok(None);
        }
        let (scheme @ ("http" | "https"), Some(port)) = (target.scheme(), target.port_or_known_default()) else {
            bail!("unsupported protocol scheme {:?}", target.scheme());
        };
        // A custom Host header survives only a relative redirect.
        let is_relative = Url::parse(&location).is_err();
        let headers = self.headers.iter().filter(|header| is_relative || !header.name.eq_ignore_ascii_case("host"));
        Ok(Some(Self {
            address: SocketAddr::new(self.address.ip(), port),
            path: target[Position::BeforePath..Position::AfterQuery].to_owned(),
            uses_tls: scheme == "https",
            headers: headers.cloned().collect(),
        }))
    }

    async fn send(&self) -> anyhow::Result<Response<()>> {
        let address = self.address;
        let stream = LinkStream::to_pod(None, address, ports::connect)
            .await
            .map_err(|error| anyhow!("dial tcp {address}: {error}"))?;
        if self.uses_tls {
            self.exchange(tls::Client::insecure().handshake(stream, &address.ip().to_string()).await?).await
        } else {
            self.exchange(stream).await
        }
    }

    async fn exchange(&self, stream: impl transport::Duplex) -> anyhow::Result<Response<()>> {
        let (mut sender, connection) = transport::http1_client(transport::boxed(stream)).await?;
        let mut request =
            Request::get(&self.path).header("user-agent", "kube-probe/1.36").header("connection", "close");
        for header in &self.headers {
            request = request.header(&header.name, &header.value);
        }
        if request.headers_ref().is_some_and(|headers| !headers.contains_key("host")) {
            request = request.header("host", self.address.to_string());
        }
        let request = request.body(Full::<Bytes>::default())?;
        tokio::select! {
            response = sender.send_request(request) => Ok(response?.map(drop)),
            Err(error) = connection => Err(error.into()),
        }
    }

    fn url(&self) -> String {
        format!("{}://{}{}", if self.uses_tls { "https" } else { "http" }, self.address, self.path)
    }
}

/// Names the request as Go's errors do.
impl fmt::Display for Get {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Get \"{}\"", self.url())
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use hyper::body::Incoming;
    use hyper::service::service_fn;
    use squall_platform::net::TcpListener;

    use super::*;

    fn get(address: SocketAddr, path: &str) -> Get {
        let headers = vec![HttpHeader { name: "Host".to_owned(), value: "shop.test".to_owned() }];
        Get { address, path: path.to_owned(), uses_tls: false, headers }
    }

    fn response(status: u16, location: &str) -> Response<()> {
        Response::builder().status(status).header(LOCATION, location).body(()).unwrap()
    }

    #[test]
    fn only_redirects_to_the_same_host_are_followed() {
        let first = get("127.64.64.2:8080".parse().unwrap(), "/app/health");
        for (status, location, expected) in [
            (302, "/login?next=1#top", "http://127.64.64.2:8080/login?next=1 with Host"),
            (308, "../live", "http://127.64.64.2:8080/live with Host"),
            (301, "https://127.64.64.2/", "https://127.64.64.2:443/"),
            (301, "http://shop.test/", "done"),
            (302, "//127.0.0.1:8080/", "done"),
            (302, "http://127.64.64.2@127.0.0.1/", "done"),
            (302, "", "done"),
            (304, "/other", "done"),
            (302, "ftp://127.64.64.2/", "unsupported protocol scheme \"ftp\""),
            (302, "http://[", "failed to parse Location header"),
        ] {
            let found = match first.redirected(&response(status, location)) {
                Ok(Some(next)) => next.url() + if next.headers.is_empty() { "" } else { " with Host" },
                Ok(None) => "done".to_owned(),
                Err(error) => error.to_string(),
            };
            assert_eq!(found, expected, "{status} {location}");
        }
    }

    #[tokio::test]
    async fn last_response_decides_and_loops_fail() {
        let listener = TcpListener::bind(SocketAddr::from(([127, 0, 0, 1], 0))).unwrap();
        let address = listener.local_addr().unwrap();
        let respond = service_fn(|request: Request<Incoming>| async move {
            let response = match request.uri().path() {
                "/health" => response(302, "/broken"),
                "/loop" => response(302, "/loop"),
                _ => response(500, ""),
            };
            Ok::<_, Infallible>(response.map(|()| Full::<Bytes>::default()))
        });
        squall_platform::task::spawn(async move {
            loop {
                let stream = transport::boxed(listener.accept().await.unwrap().0);
                hyper::server::conn::http1::Builder::new().serve_connection(stream, respond).await.unwrap();
            }
        });
        assert_eq!(get(address, "/health").status().await.unwrap(), 500);
        let error = get(address, "/loop").status().await.unwrap_err();
        assert_eq!(error.to_string(), format!("Get \"http://{address}/loop\": stopped after 10 redirects"));
    }
}
