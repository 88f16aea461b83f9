//! Tests the clients against small servers on the simulated network.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::HeaderMap;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use squall_platform::net::{TcpListener, TcpStream};
use squall_platform::sim;
use squall_platform::task::{self, Executor};
use squall_referee::evidence::FailureMode;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::sleep;

use super::*;

const OK: &str = "HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\npod web-a";
const SECOND: Duration = Duration::from_secs(1);

fn simulate(test: impl Future<Output = ()>) {
    sim::run(1, |_| None, test).unwrap();
}

/// Starts a server, and returns its address and the number of connections that it has accepted.
fn serve<F: Future<Output = ()> + Send + 'static>(
    handle: impl Fn(TcpStream) -> F + Send + 'static,
) -> (SocketAddr, Arc<AtomicUsize>) {
    let listener = TcpListener::bind(([127, 0, 0, 1], 0).into()).unwrap();
    let address = listener.local_addr().unwrap();
    let accepted = Arc::new(AtomicUsize::new(0));
    let counter = accepted.clone();
    task::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            counter.fetch_add(1, Ordering::Relaxed);
            task::spawn(handle(stream));
        }
    });
    (address, accepted)
}

/// Starts a server that sends one reply per request, each after `delay`, and closes the connection after the last one.
fn scripted(replies: &'static [&'static str], delay: Duration) -> (SocketAddr, Arc<AtomicUsize>) {
    serve(move |mut stream| async move {
        for reply in replies {
            if stream.read(&mut [0; 1_000]).await.unwrap_or(0) == 0 {
                return;
            }
            sleep(delay).await;
            drop(stream.write_all(reply.as_bytes()).await);
        }
    })
}

/// Starts an HTTP/2 server that sends `GOAWAY` on each connection after 20 ms. With a status, it is a gRPC server.
fn http2(grpc_status: Option<u16>) -> (SocketAddr, Arc<AtomicUsize>) {
    serve(move |stream| async move {
        let service = service_fn(move |_| async move {
            let trailers = grpc_status.map(|code| {
                let mut trailers = HeaderMap::new();
                trailers.insert("grpc-status", code.into());
                Ok::<_, Infallible>(trailers)
            });
            let body = Full::new(Bytes::from_static(b"\0\0\0\0\x04\x0a\x02hi"));
            let content_type = if grpc_status.is_some() { "application/grpc" } else { "text/plain" };
            let response = hyper::Response::builder().header("content-type", content_type);
            response.body(body.with_trailers(std::future::ready(trailers)))
        });
        let builder = hyper::server::conn::http2::Builder::new(Executor);
        let mut connection = std::pin::pin!(builder.serve_connection(TokioIo::new(stream), service));
        if tokio::time::timeout(Duration::from_millis(20), connection.as_mut()).await.is_err() {
            connection.as_mut().graceful_shutdown();
            drop(connection.await);
        }
    })
}

fn client(to: impl Into<Destination>, spec: RequestSpec) -> Client {
    Client::new(Arc::new(Plan::new(to.into(), spec)))
}

fn kept(protocol: Protocol) -> RequestSpec {
    RequestSpec { protocol, connections: Connections::Kept, ..RequestSpec::default() }
}

fn held(hold: Duration) -> RequestSpec {
    RequestSpec { hold: Some(hold), ..RequestSpec::default() }
}

#[test]
fn kept_client_reconnects_without_loss_if_it_saw_the_close() {
    simulate(async {
        let (address, accepted) = scripted(&[OK, OK], Duration::ZERO);
        let mut client = client(address, kept(Protocol::Http1));
        for _ in 0..6 {
            assert_eq!(client.send().await.unwrap(), "pod web-a");
            sleep(SECOND).await;
        }
        assert_eq!(accepted.load(Ordering::Relaxed), 3);
    });
}

#[test]
fn broken_connection_is_classified_by_what_the_request_was_doing() {
    simulate(async {
        let pod = || Some("web-a".to_owned());
        for (delay, mode) in
            [(Duration::ZERO, FailureMode::IdleClosed { pod: pod() }), (SECOND, FailureMode::Cut { pod: pod() })]
        {
            let mut client = client(scripted(&[OK, ""], delay).0, kept(Protocol::Http1));
            client.send().await.unwrap();
            assert_eq!(client.send().await.unwrap_err().mode, mode);
        }
        for (spec, delay, mode) in [
            (RequestSpec::default(), SECOND, FailureMode::ConnectionError),
            (kept(Protocol::Http1), Duration::ZERO, FailureMode::ConnectionError),
            (held(9 * SECOND), Duration::ZERO, FailureMode::ConnectionError),
            (held(9 * SECOND), 8 * SECOND, FailureMode::Cut { pod: None }),
            (held(9 * SECOND), 15 * SECOND, FailureMode::Timeout),
        ] {
            assert_eq!(client(scripted(&[""], delay).0, spec).send().await.unwrap_err().mode, mode, "{delay:?}");
        }
    });
}

#[test]
fn stream_fails_only_if_it_is_cut() {
    const CUT: &str = "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n5\r\npod a\r\n";
    const ENDED: &str = "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n5\r\npod a\r\n0\r\n\r\n";
    simulate(async {
        let spec = || RequestSpec { stream: true, ..held(60 * SECOND) };
        assert_eq!(client(scripted(&[ENDED], SECOND).0, spec()).send().await.unwrap(), "pod a");
        let error = client(scripted(&[CUT], SECOND).0, spec()).send().await.unwrap_err();
        assert!(matches!(error.mode, FailureMode::Cut { .. }), "{error:?}");
        let endless = scripted(&[CUT, ""], SECOND).0;
        assert_eq!(client(endless, RequestSpec { hold: None, ..spec() }).send().await.unwrap(), "pod a");
    });
}

#[test]
fn goaway_loses_no_call() {
    simulate(async {
        let (address, accepted) = http2(Some(0));
        let mut client = client(address, kept(Protocol::Grpc));
        for _ in 0..100 {
            assert_eq!(client.send().await.unwrap(), "hi");
        }
        assert!((2..20).contains(&accepted.load(Ordering::Relaxed)), "{accepted:?} connections");
    });
}

#[test]
fn unprocessed_stream_is_sent_again() {
    const SETTINGS: &[u8] = b"\0\0\0\x04\0\0\0\0\0";
    const GOAWAY_BEFORE_STREAM_1: &[u8] = b"\0\0\x08\x07\0\0\0\0\0\0\0\0\0\0\0\0\0";
    const REFUSED_STREAM_1: &[u8] = b"\0\0\x04\x03\0\0\0\0\x01\0\0\0\x07";
    simulate(async {
        for frame in [GOAWAY_BEFORE_STREAM_1, REFUSED_STREAM_1] {
            let (refusing, _) = serve(move |mut stream| async move {
                sleep(SECOND).await;
                stream.write_all(&[SETTINGS, frame].concat()).await.unwrap();
                sleep(SECOND).await;
            });
            let addresses = Mutex::new(vec![http2(Some(0)).0, refusing]);
            let to = Destination::new(move || addresses.lock().pop(), "web", "/");
            assert_eq!(client(to, kept(Protocol::Grpc)).send().await.unwrap(), "hi");
        }
    });
}

#[test]
fn kept_grpc_client_looks_up_a_headless_service_once_per_interval() {
    simulate(async {
        let dead = SocketAddr::from(([127, 0, 0, 1], 2_000));
        let lookups = Mutex::new(vec![vec![dead, http2(Some(0)).0], vec![dead], vec![dead]]);
        let to = Destination::headless(move || lookups.lock().pop().unwrap(), 30 * SECOND, "web", "/");
        let mut client = client(to, kept(Protocol::Grpc));
        for _ in 0..4 {
            assert_eq!(client.send().await.unwrap_err().mode, FailureMode::ConnectionError);
            sleep(11 * SECOND).await;
        }
        assert_eq!(client.send().await.unwrap(), "hi");
    });
}

#[test]
fn tcp_connection_must_stay_open() {
    simulate(async {
        let (resetting, _) = serve(|stream| async move { stream.set_zero_linger().unwrap() });
        let error = client(resetting, kept(Protocol::Tcp)).send().await.unwrap_err();
        assert_eq!(error.mode, FailureMode::ConnectionError);
        let (closing, _) = serve(|stream| async move {
            sleep(SECOND).await;
            drop(stream);
        });
        let mut client = client(closing, kept(Protocol::Tcp));
        client.send().await.unwrap();
        sleep(SECOND).await;
        assert_eq!(client.send().await.unwrap_err().mode, FailureMode::IdleClosed { pod: None });
    });
}

#[test]
fn error_headers_name_the_failure() {
    const REFUSED: &str = "HTTP/1.1 502 X\r\nsquall-edge-failure: refused\r\nsquall-edge-pod: 127.1.0.2\r\n\r\n";
    const NO_ROUTE: &str = "HTTP/1.1 404 X\r\nsquall-edge-failure: no-route\r\n\r\n";
    const CONTAINER: &str = "HTTP/1.1 502 X\r\nsquall-failed-container: db\r\n\r\nThis is pod a.";
    simulate(async {
        let spec = || RequestSpec { status: Status::Codes(vec![404, 502]), ..RequestSpec::default() };
        let (response, pod) = client(scripted(&[REFUSED], SECOND).0, spec()).send_with_pod().await;
        assert_eq!((response.unwrap_err().mode, pod), (FailureMode::ConnectionError, Some([127, 1, 0, 2].into())));
        let error = client(scripted(&[NO_ROUTE], SECOND).0, spec()).send().await.unwrap_err();
        assert_eq!(error.mode, FailureMode::EdgeRejected { reason: "no-route".to_owned() });
        let error = client(scripted(&[CONTAINER], SECOND).0, spec()).send().await.unwrap_err();
        assert_eq!(error.mode, FailureMode::ContainerError { pod: Some("a".to_owned()) });
        assert_eq!(error.container.as_deref(), Some("db"));
    });
}

/// Returns the plan after the first healthy response, or the last error.
async fn warm_up(address: SocketAddr, status: Status) -> Result<Plan, String> {
    let to = Destination::from(address);
    let mut warm_up = WarmUp::new(RequestSpec { protocol: Protocol::Auto, status, ..RequestSpec::default() });
    for _ in 0..3 {
        if warm_up.attempt(&to).await.is_ok() {
            return Ok(warm_up.finish(to));
        }
    }
    warm_up.attempt(&to).await.map(|()| warm_up.finish(to))
}

#[test]
fn warm_up_learns_protocol_and_baseline() {
    const NOT_FOUND: &str = "HTTP/1.1 404 Not Found\r\n\r\n";
    const UNAVAILABLE: &str = "HTTP/1.1 503 Service Unavailable\r\n\r\n";
    const TLS: &str = "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n";
    simulate(async {
        let replying = |replies| scripted(replies, Duration::ZERO).0;
        let (greeting, _) = serve(|mut stream| async move { drop(stream.write_all(b"220 mail ready\r\n").await) });
        for (case, address, protocol, baseline) in [
            ("an API", replying(&[NOT_FOUND]), Protocol::Http1, Some(404)),
            ("HTTP/2 only", http2(None).0, Protocol::Http2, Some(200)),
            ("gRPC without a health service", http2(Some(12)).0, Protocol::Grpc, None),
            ("TLS", replying(&[TLS]), Protocol::Tcp, None),
            ("Redis", replying(&["-ERR unknown command\r\n"]), Protocol::Tcp, None),
            ("PostgreSQL", replying(&[""]), Protocol::Tcp, None),
            ("SMTP", greeting, Protocol::Tcp, None),
            ("silent", scripted(&[""], 60 * SECOND).0, Protocol::Tcp, None),
        ] {
            let plan = warm_up(address, Status::Baseline).await.unwrap();
            assert_eq!((plan.spec().protocol, plan.baseline()), (protocol, baseline), "{case}");
            Client::new(Arc::new(plan)).send().await.unwrap();
        }
        let (resetting, _) = serve(|stream| async move { stream.set_zero_linger().unwrap() });
        for (address, status, error) in [
            (replying(&[NOT_FOUND]), Status::Success, "HTTP 404 Not Found at /; set `path`"),
            (replying(&[UNAVAILABLE]), Status::Baseline, "HTTP 503 Service Unavailable at /;"),
            (http2(Some(14)).0, Status::Baseline, "gRPC status 14 at /grpc.health.v1.Health/Check;"),
            (resetting, Status::Baseline, "Connection reset"),
        ] {
            let found = warm_up(address, status).await.err().unwrap();
            assert!(found.starts_with(error), "{found}");
        }
    });
}
