//! Delivers one request to a pod, with the retries of its profile and route.

use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use hyper::body::Incoming;
use hyper::http::request::Parts;
use hyper::{Request, Response};
use squall_platform::time::Instant;

use super::dial;
use crate::body::ProxyBody;
use crate::headers::Failure;
use crate::upstream::{Connection, Protocol, Upstream};

/// A connection that fails this soon after a request was sent was already closing, so the pod never had the request.
const CLOSING_WINDOW: Duration = Duration::from_millis(5);

/// The body of a request.
pub enum Payload {
    /// A short body, which can be sent again.
    Buffered(Bytes),
    /// A long or open-ended body. It is `None` once it has been sent.
    Streamed(Option<ProxyBody>),
}

/// A request on its way to a pod.
pub struct Delivery<'a> {
    pub upstream: &'a Upstream,
    pub protocol: Protocol,
    pub head: Parts,
    pub payload: Payload,
    pub tries: u32,
    /// The response statuses that cause another try.
    pub retry_statuses: &'a [u16],
    /// The pods that were tried, in order.
    pub tried: Vec<SocketAddr>,
}

/// A try that failed.
#[derive(Debug, Clone, Copy)]
struct Failed {
    failure: Failure,
    /// Whether the pod may have received the request.
    was_sent: bool,
}

impl Delivery<'_> {
    /// Returns the response of the last pod in `tried`.
    pub async fn run(&mut self) -> Result<Response<Incoming>, Failure> {
        for _ in 1..self.tries {
            match self.try_once().await {
                Ok(response) if self.retry_statuses.contains(&response.status().as_u16()) && self.can_repeat() => {}
                Ok(response) => return Ok(response),
                Err(failed) if self.retries(failed) => {}
                Err(failed) => return Err(failed.failure),
            }
        }
        self.try_once().await.map_err(|failed| failed.failure)
    }

    /// Returns whether a failure leads to another try, if one is left.
    fn retries(&self, failed: Failed) -> bool {
        if !failed.was_sent {
            return failed.failure != Failure::NoTarget;
        }
        let is_covered = failed.failure == Failure::Refused || self.upstream.destination.profile.retries_sent_requests;
        is_covered && self.can_repeat()
    }

    /// Returns whether the request may be sent again after a pod has received it.
    fn can_repeat(&self) -> bool {
        self.head.method.is_idempotent() && matches!(self.payload, Payload::Buffered(_))
    }

    /// Sends the request over a kept connection if there is one, and otherwise over a new one.
    async fn try_once(&mut self) -> Result<Response<Incoming>, Failed> {
        let upstream = self.upstream;
        let unsent = |failure| Failed { failure, was_sent: false };
        // Through a Service, the pod is picked only when a connection is opened.
        let picked = match upstream.is_through_service() {
            true => None,
            false => Some(self.pick().map_err(unsent)?),
        };
        let kept = upstream.reuse(picked, self.protocol).filter(|(pod, _)| !upstream.is_blocked(*pod));
        if let Some((pod, connection)) = kept {
            self.tried.extend(picked.is_none().then_some(pod));
            let repeats = upstream.destination.profile.repeats_on_stale_connection() && self.can_repeat();
            match self.send(pod, connection, Failure::IdleClosed).await {
                Err(failed) if !failed.was_sent || repeats => {}
                result => return result,
            }
        }
        let pod = match picked {
            Some(pod) => pod,
            None => self.pick().map_err(unsent)?,
        };
        let connection = dial::http(upstream, pod, self.protocol).await.map_err(unsent)?;
        self.send(pod, connection, Failure::Refused).await
    }

    fn pick(&mut self) -> Result<SocketAddr, Failure> {
        let pod = self.upstream.pick(&self.tried).ok_or(Failure::NoTarget)?;
        self.tried.push(pod);
        Ok(pod)
    }

    /// Sends the request and waits for the head of the response. `if_closing` is the failure to report if the pod was
    /// already closing the connection.
    async fn send(
        &mut self,
        pod: SocketAddr,
        mut connection: Connection,
        if_closing: Failure,
    ) -> Result<Response<Incoming>, Failed> {
        let cut = Failed { failure: Failure::Cut, was_sent: true };
        let body = match &mut self.payload {
            Payload::Buffered(bytes) => ProxyBody::Whole(bytes.clone()),
            Payload::Streamed(body) => body.take().ok_or(cut)?,
        };
        let request = Request::from_parts(self.head.clone(), body);
        let sent_at = Instant::now();
        let sending = async {
            match &mut connection {
                Connection::Http1(sender) => sender.try_send_request(request).await,
                Connection::Http2(sender) => sender.try_send_request(request).await,
            }
        };
        let drained = self.upstream.cut(pod);
        let result = tokio::select! {
            biased;
            result = sending => result,
            () = drained => return Err(cut),
        };
        let mut error = match result {
            Ok(response) => {
                // An HTTP/2 connection has been kept since it was opened.
                if matches!(connection, Connection::Http1(_)) {
                    self.upstream.keep(pod, connection);
                }
                return Ok(response);
            }
            Err(error) => error,
        };
        match error.take_message() {
            Some(request) => {
                if let Payload::Streamed(body) = &mut self.payload {
                    *body = Some(request.into_body());
                }
                Err(Failed { failure: if_closing, was_sent: false })
            }
            None if sent_at.elapsed() <= CLOSING_WINDOW => Err(Failed { failure: if_closing, was_sent: true }),
            None => Err(cut),
        }
    }
}
