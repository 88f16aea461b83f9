//! One connection of a client, and the exchange of one request on it, for each protocol.

use std::future::pending;
use std::time::Duration;

use anyhow::{Context, ensure};
use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use http_body_util::{BodyExt, Full};
use hyper::Request;
use hyper::body::Incoming;
use hyper::client::conn::{http1, http2};
use squall_server::links::LinkStream;
use squall_server::transport;
use tokio::io::AsyncReadExt;

use super::plan::Plan;
use super::response::Response;
use super::spec::Protocol;

/// How long a TCP connection must stay open to count as established. Connecting proves nothing, because the Service
/// proxy accepts a connection first, and resets it if the pod refuses.
pub const SETTLE_TIME: Duration = Duration::from_millis(50);
/// How the `h2` crate describes `REFUSED_STREAM`, and a stream beyond the last one of a graceful `GOAWAY`. hyper does
/// not expose these errors in any other way.
const REFUSALS: [&str; 2] =
    ["stream error received: refused stream", "connection error received: not a result of an error"];

/// An established connection.
pub enum Connection {
    /// HTTP/1.1, HTTP/2 or gRPC.
    Http {
        sender: Sender,
        /// Reads and writes the connection. It is polled by the client's own task, and is `None` once it has ended.
        driver: Option<BoxFuture<'static, ()>>,
    },
    /// Plain TCP.
    Tcp {
        stream: LinkStream,
        /// Whether an earlier exchange has shown that a pod accepted the connection.
        is_settled: bool,
    },
}

/// Sends requests on an HTTP connection.
pub enum Sender {
    Http1(http1::SendRequest<Full<Bytes>>),
    Http2(http2::SendRequest<Full<Bytes>>),
}

/// Why an exchange failed.
pub enum ExchangeError {
    /// The connection was closed before the request was written.
    Unsent(anyhow::Error),
    /// An HTTP/2 server said that it has not processed the request.
    Refused(anyhow::Error),
    /// The server may have received the request.
    Broken(anyhow::Error),
}

impl Connection {
    /// Starts to speak `protocol` on a stream.
    pub async fn start(stream: LinkStream, protocol: Protocol) -> anyhow::Result<Self> {
        // An error of the connection also fails its request, so the driver can ignore it.
        let (sender, driver) = match protocol {
            Protocol::Tcp => return Ok(Self::Tcp { stream, is_settled: false }),
            Protocol::Http1 | Protocol::Auto => {
                let (sender, driver) = transport::http1_client(transport::boxed(stream)).await?;
                (Sender::Http1(sender), driver.map(drop).boxed())
            }
            Protocol::Http2 | Protocol::Grpc => {
                // HTTP/2 writes several small frames in a row, which Nagle's algorithm would delay.
                stream.set_nodelay()?;
                let (sender, driver) = transport::http2_client(transport::boxed(stream)).await?;
                (Sender::Http2(sender), driver.map(drop).boxed())
            }
        };
        Ok(Self::Http { sender, driver: Some(driver) })
    }

    /// Returns the connection, unless the server has told the client to use another one: by closing an HTTP connection
    /// between requests, with `Connection: close`, or with `GOAWAY`. Plain TCP has no way to say that.
    pub fn into_usable(mut self) -> Option<Self> {
        let is_usable = match &mut self {
            Self::Http { driver, .. } => driver.as_mut().is_some_and(|driver| driver.now_or_never().is_none()),
            Self::Tcp { .. } => true,
        };
        is_usable.then_some(self)
    }

    /// Sends one request. Whatever arrives is added to `response`, even if the exchange fails or is cancelled.
    pub async fn exchange(&mut self, plan: &Plan, response: &mut Response) -> Result<(), ExchangeError> {
        match self {
            Self::Http { sender, driver } => {
                let drive = async {
                    if let Some(running) = driver.as_mut() {
                        running.await;
                    }
                    // Dropping the driver fails a request that it has not written.
                    *driver = None;
                    pending().await
                };
                tokio::select! {
                    biased;
                    result = exchange_http(sender, plan, response) => result,
                    never = drive => never,
                }
            }
            Self::Tcp { stream, is_settled } => {
                let accepts_greeting = !std::mem::replace(is_settled, true) && plan.spec.hold.is_none();
                let reading = async {
                    let mut buffer = [0; 256];
                    loop {
                        ensure!(stream.read(&mut buffer).await? > 0, "the server closed the connection");
                        if accepts_greeting {
                            return Ok(());
                        }
                    }
                };
                let open_time = plan.spec.hold.unwrap_or_default().max(SETTLE_TIME);
                tokio::time::timeout(open_time, reading).await.unwrap_or(Ok(())).map_err(ExchangeError::Broken)
            }
        }
    }
}

async fn exchange_http(sender: &mut Sender, plan: &Plan, response: &mut Response) -> Result<(), ExchangeError> {
    let message = plan.message.as_ref().map_err(|error| ExchangeError::Broken(anyhow::Error::msg(error.clone())))?;
    let (head, mut body) = sender.send(message.to_request()).await?.into_parts();
    response.status = Some(head.status);
    response.headers = head.headers;
    while let Some(frame) = body.frame().await {
        match frame.context("reading the response").map_err(ExchangeError::Broken)?.into_data() {
            Ok(data) => response.push(&data),
            Err(other) => response.headers.extend(other.into_trailers().unwrap_or_default()),
        }
        if plan.reads_first_data_only && response.has_data() {
            break;
        }
    }
    Ok(())
}

impl Sender {
    async fn send(&mut self, request: Request<Full<Bytes>>) -> Result<hyper::Response<Incoming>, ExchangeError> {
        let sent = match self {
            Self::Http1(sender) => sender.try_send_request(request).await,
            Self::Http2(sender) => sender.try_send_request(request).await,
        };
        sent.map_err(|mut error| {
            let is_unsent = error.take_message().is_some();
            let error = anyhow::Error::new(error.into_error());
            let cause = error.root_cause().to_string();
            if REFUSALS.iter().any(|refusal| cause.starts_with(refusal)) {
                ExchangeError::Refused(error)
            } else if is_unsent {
                ExchangeError::Unsent(error)
            } else {
                ExchangeError::Broken(error)
            }
        })
    }
}
