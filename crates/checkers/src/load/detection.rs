//! Finds out which protocol a server speaks.
//!
//! A pod that does not listen yet must not look like a server that rejects HTTP. So each protocol is tried on a
//! connection that has already stayed open for a moment.

use std::sync::Arc;

use anyhow::{bail, ensure};
use hyper::StatusCode;

use super::client::Client;
use super::connection::{Connection, SETTLE_TIME};
use super::destination::Destination;
use super::plan::Plan;
use super::response::Response;
use super::spec::{DEFAULT_TIMEOUT, Protocol, RequestSpec};

/// A server counts as plain TCP once it has rejected HTTP this often. Once could be a pod that was just exiting.
const REJECTIONS: usize = 2;
/// The same for a server that does not respond to HTTP at all. It may be an HTTP server that is still loading its app.
const SILENCES: usize = 3;
/// What Go, nginx, Apache and Tomcat say in their response to plain HTTP on a TLS port, in lower case.
const TLS_NOTICES: [&str; 4] = ["to an https server", "sent to https port", "ssl-enabled server port", "requires tls"];

/// The progress of a detection.
#[derive(Default)]
pub struct Detection {
    rejections: usize,
    silences: usize,
}

/// How a server reacted to a request.
enum Reaction {
    /// It responded in the protocol of the request.
    Response(Response),
    /// It closed the connection, or sent something else.
    Rejection,
    /// It did nothing.
    Silence,
}

impl Detection {
    /// Tries each protocol once. An error means that the protocol is not known yet.
    pub async fn attempt(&mut self, to: &Destination, spec: &RequestSpec) -> anyhow::Result<Protocol> {
        match probe(to, RequestSpec { protocol: Protocol::Http1, ..spec.clone() }).await? {
            Reaction::Response(response) if demands_tls(&response) => return Ok(Protocol::Tcp),
            Reaction::Response(_) => return Ok(Protocol::Http1),
            Reaction::Silence => self.silences += 1,
            Reaction::Rejection => match probe(to, RequestSpec { protocol: Protocol::Grpc, ..spec.clone() }).await? {
                Reaction::Response(response) if response.is_grpc() => return Ok(Protocol::Grpc),
                Reaction::Response(_) => return Ok(Protocol::Http2),
                Reaction::Rejection => self.rejections += 1,
                // Asking again would take another timeout.
                Reaction::Silence => return Ok(Protocol::Tcp),
            },
        }
        ensure!(
            self.rejections >= REJECTIONS || self.silences >= SILENCES,
            "the server accepts connections, but does not respond to HTTP"
        );
        Ok(Protocol::Tcp)
    }
}

/// Sends one request on a connection that a pod has accepted. Fails if there is no such connection.
async fn probe(to: &Destination, spec: RequestSpec) -> anyhow::Result<Reaction> {
    let plan = Arc::new(Plan { reads_first_data_only: true, ..Plan::new(to.clone(), spec) });
    let mut client = Client::new(plan.clone());
    let Ok(stream) = tokio::time::timeout(DEFAULT_TIMEOUT, client.connect()).await else {
        bail!("no connection within {DEFAULT_TIMEOUT:?}")
    };
    let stream = stream?;
    let mut greeting = [0];
    if let Some(socket) = stream.socket()
        && let Ok(peeked) = tokio::time::timeout(SETTLE_TIME, socket.peek(&mut greeting)).await
    {
        ensure!(peeked? > 0, "the server closed the connection");
        // An HTTP/1.1 server never speaks first.
        if plan.spec.protocol == Protocol::Http1 {
            return Ok(Reaction::Rejection);
        }
    }
    let mut response = Response::default();
    let exchange = async {
        if let Ok(mut connection) = Connection::start(stream, plan.spec.protocol).await {
            // Only what has arrived matters, not how the exchange ended.
            drop(connection.exchange(&plan, &mut response).await);
        }
    };
    let has_ended = tokio::time::timeout(plan.spec.time_limit(), exchange).await.is_ok();
    Ok(match response.status {
        Some(_) => Reaction::Response(response),
        None if has_ended => Reaction::Rejection,
        None => Reaction::Silence,
    })
}

fn demands_tls(response: &Response) -> bool {
    let text = response.text().to_ascii_lowercase();
    response.status == Some(StatusCode::BAD_REQUEST) && TLS_NOTICES.iter().any(|notice| text.contains(notice))
}
