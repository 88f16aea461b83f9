//! Turns a request into a response: computes the site's answer, forwards the request, and takes the required time.

use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::BodyExt;
use hyper::body::{Body as _, Incoming};
use hyper::header::{CONNECTION, HeaderValue};
use hyper::{Request, Response, StatusCode, Version};
use squall_api::timing::later;
use squall_sim_shell::environment::cluster_time;
use tokio::time::{Instant, sleep_until, timeout};

use super::reply::{Body, Encoding, Reply};
use super::shutdown::{Phase, Work, WorkGuard};
use super::{HttpServer, headers, upstream};
use crate::runtime::simulated::agnhost;
use crate::runtime::simulated::site::{self, Site, SiteResponse};

/// How long a server waits for a dependency. A probe usually gives up sooner.
const CALL_TIMEOUT: Duration = Duration::from_secs(30);

/// A request that cannot be answered at once.
struct SlowRequest {
    request: Request<Incoming>,
    /// The server's own answer.
    reply: Reply,
    /// The earliest time at which the response is complete.
    ends_at: Instant,
    /// `None` for a probe.
    open: Option<WorkGuard>,
}

impl HttpServer {
    /// Responds to a request. An error cuts the request without a response.
    pub(super) async fn handle(
        self: Arc<Self>,
        request: Request<Incoming>,
        client: IpAddr,
    ) -> io::Result<Response<Body>> {
        if self.image.closes_silently && self.activity.phase() == Phase::Abandoning {
            return Err(io::ErrorKind::ConnectionAborted.into());
        }
        let now = Instant::now();
        let is_probe = headers::is_probe(request.headers());
        if !is_probe {
            self.activity.record_arrival(now);
        }
        let version = request.version();
        let has_dependencies = is_probe && !self.image.probes_need.is_empty();
        let unavailable = if has_dependencies { Box::pin(self.unavailable_dependency()).await } else { None };
        let reply = self.answer(&request, client, now, unavailable);
        let is_spared = self.image.spares_probes && is_probe;
        let usual = if is_spared { Duration::ZERO } else { self.image.response_time };
        let duration = usual.max(headers::hold(request.headers()));
        let is_instant = duration == Duration::ZERO
            && self.site == Site::Image
            && request.body().is_end_stream()
            && (is_probe || self.image.forwards_to.is_empty());
        let mut response = if is_instant {
            reply.complete(Encoding::of(&request))
        } else {
            let open = (!is_probe).then(|| self.activity.begin(Work::Request));
            // Boxing keeps the future of an instant response small.
            Box::pin(self.respond_slowly(SlowRequest { request, reply, ends_at: later(now, duration), open })).await
        };
        if version != Version::HTTP_2 && self.activity.phase() == Phase::Draining {
            // A client that keeps this connection open should reconnect to another pod.
            response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
        }
        Ok(response)
    }

    /// Calls the Services that a probe needs, and returns the first that does not respond.
    async fn unavailable_dependency(&self) -> Option<&str> {
        for service in &self.image.probes_need {
            if !self.environment.network.is_up(service)
                || timeout(CALL_TIMEOUT, self.network.call(service)).await != Ok(true)
            {
                return Some(service);
            }
        }
        None
    }

    /// Returns the answer of the server's site, and records the request.
    fn answer(
        &self,
        request: &Request<Incoming>,
        client: IpAddr,
        now: Instant,
        unavailable_service: Option<&str>,
    ) -> Reply {
        self.meter.add(self.image.request_cost(), now);
        let is_probe = headers::is_probe(request.headers());
        let client = client.to_string();
        let SiteResponse { status, body, exit } = self.site.respond(
            &self.image,
            site::Request {
                path: request.uri().path(),
                query: request.uri().query().unwrap_or_default(),
                number: self.requests.fetch_add(1, Ordering::Relaxed),
                client: &client,
                pod: &self.environment.network.pod().name,
                is_probe,
                unavailable_service,
                age: cluster_time(now.saturating_duration_since(self.started_at), self.environment.second),
                files: &self.environment.files,
            },
        );
        self.log.write(format!("{} {} {status} {client}", request.method(), request.uri()));
        if exit.is_some() {
            self.requested_exit.send_replace(exit);
        }
        Reply::text(StatusCode::from_u16(status).unwrap_or_default(), body.into())
    }

    async fn respond_slowly(&self, slow: SlowRequest) -> Response<Body> {
        let SlowRequest { mut request, mut reply, ends_at, open } = slow;
        let encoding = Encoding::of(&request);
        let is_stream = headers::is_stream(request.headers());
        let upstreams = if open.is_some() { self.image.forwards_to.as_slice() } else { &[] };
        let forwarded = upstream::prepare(upstreams, &request);
        if self.site == Site::Image {
            // hyper closes a connection on which a request body is left unread.
            while let Some(Ok(_)) = request.body_mut().frame().await {}
        } else if let Some(json) = agnhost::respond(self.site, request, &self.environment).await {
            reply = Reply { content_type: "application/json", body: Bytes::from(json), ..reply };
        }
        let responses = match upstream::send(self.environment.network.pod(), forwarded).await {
            Ok(responses) => responses,
            Err(failure) => return failure.complete(encoding),
        };
        // A proxy has no answer of its own.
        if let Some(first) = responses.first().filter(|_| reply.body.is_empty()) {
            reply.body = first.start.clone();
        }
        let rest = upstream::finish(responses);
        if is_stream && reply.status.is_success() {
            return reply.stream(encoding, ends_at, async move {
                let _open = open;
                rest.await?;
                sleep_until(ends_at).await;
                Ok(())
            });
        }
        if let Err(failure) = rest.await {
            return failure.complete(encoding);
        }
        if Instant::now() < ends_at {
            sleep_until(ends_at).await;
        }
        reply.complete(encoding)
    }
}
