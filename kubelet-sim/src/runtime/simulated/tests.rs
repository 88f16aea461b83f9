//! Tests of simulated servers as their clients see them. They run on the virtual clock and the in-memory network.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::client::conn::{http1, http2};
use hyper::{HeaderMap, Request, Response};
use hyper_util::rt::TokioIo;
use squall_platform::net::TcpStream;
use squall_platform::task::{self, Executor, JoinHandle};
use squall_sim_shell::environment::Environment;
use squall_sim_shell::network::PodNetwork;
use tokio::io::AsyncReadExt;
use tokio::sync::{Semaphore, watch};
use tokio::time::{Instant, sleep, timeout};

use super::app::{self, Container};
use super::program::{Program, Server};
use super::site::Site;
use crate::catalog::Catalog;
use crate::runtime::control::{Control, Exit};
use crate::runtime::log::Log;
use crate::runtime::network::Network;
use crate::runtime::usage::Meter;

const PORT: u16 = 8080;
const ANSWER: &str = "answer: {status: 200, body: x}";
const GRPC: (&str, &str) = ("content-type", "application/grpc");
const STREAM: (&str, &str) = ("squall-stream", "1");
const HOLD_2500_MS: (&str, &str) = ("squall-hold", "2500");

fn simulate<T>(test: impl Future<Output = T>) -> T {
    squall_platform::sim::run(1, |_| None, test).unwrap()
}

async fn pass_millis(millis: u64) {
    sleep(Duration::from_millis(millis)).await;
}

/// Returns the time since `start`, rounded down to 100 ms, which hides the network's round trips.
fn millis_since(start: Instant) -> u128 {
    start.elapsed().as_millis() / 100 * 100
}

struct App {
    control: watch::Sender<Control>,
    exit: JoinHandle<Exit>,
}

impl App {
    /// Starts a container whose catalog entry has the given fields.
    async fn start(port: u16, fields: &str) -> Self {
        let image = Arc::new(Catalog::parse(&format!("images: [{{name: a, {fields}}}]")).unwrap().find("a").unwrap());
        let container = Container {
            network: Arc::new(Network::for_test()),
            freezer: crate::runtime::freezer::Freezer::default(),
            program: Program::Server(Server { ports: vec![port], site: Site::Image, identity: None }),
            environment: Environment::for_test(image.clone(), Arc::new(Network::for_test())),
            image,
            meter: Arc::new(Meter::new(Duration::from_secs(1), Instant::now())),
            log: Arc::new(Log::new()),
            listeners: Arc::new(Semaphore::new(1)),
        };
        let (control, receiver) = watch::channel(Control::Run);
        let exit = task::spawn(app::run(container, receiver));
        pass_millis(5).await;
        Self { control, exit }
    }

    /// Sends SIGTERM. The task returns the milliseconds until the exit, or `None` if the container keeps running.
    fn terminate(self) -> JoinHandle<Option<u128>> {
        let start = Instant::now();
        self.control.send_replace(Control::Terminate);
        task::spawn(async move {
            let Self { control: _control, exit } = self;
            let exit = timeout(Duration::from_secs(60), exit).await.ok()?;
            assert_eq!(exit.unwrap(), Exit::from_code(0));
            Some(millis_since(start))
        })
    }
}

async fn connect() -> Option<TcpStream> {
    TcpStream::connect(SocketAddr::new(Network::for_test().pod().address, PORT)).await.ok()
}

#[derive(Debug, Clone, Copy)]
enum Protocol {
    Http1,
    Http2,
}

/// A client with one connection.
enum Client {
    Http1(http1::SendRequest<Full<Bytes>>),
    Http2(http2::SendRequest<Full<Bytes>>),
}

/// A complete response. `headers` includes the trailers.
struct Received {
    status: u16,
    headers: HeaderMap,
    body: Bytes,
}

impl Client {
    async fn connect(protocol: Protocol) -> Option<Self> {
        let stream = TokioIo::new(connect().await?);
        Some(match protocol {
            Protocol::Http1 => {
                let (sender, connection) = http1::handshake(stream).await.ok()?;
                task::spawn(connection);
                Self::Http1(sender)
            }
            Protocol::Http2 => {
                let (sender, connection) = http2::handshake(Executor, stream).await.ok()?;
                task::spawn(connection);
                Self::Http2(sender)
            }
        })
    }

    async fn start(&mut self, headers: &[(&str, &str)]) -> Option<Response<Incoming>> {
        let mut request = Request::post("http://app/a.B/C");
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let request = request.body(Full::new(Bytes::from_static(&[0; 5]))).unwrap();
        match self {
            Self::Http1(sender) => {
                sender.ready().await.ok()?;
                sender.send_request(request).await.ok()
            }
            Self::Http2(sender) => sender.send_request(request).await.ok(),
        }
    }

    async fn send(&mut self, headers: &[(&str, &str)]) -> Option<Received> {
        let (mut head, body) = self.start(headers).await?.into_parts();
        let body = body.collect().await.ok()?;
        head.headers.extend(body.trailers().cloned().unwrap_or_default());
        Some(Received { status: head.status.as_u16(), headers: head.headers, body: body.to_bytes() })
    }
}

/// Sends one request on a new connection.
async fn request(protocol: Protocol, headers: &[(&str, &str)]) -> Option<Received> {
    Client::connect(protocol).await?.send(headers).await
}

#[test]
fn server_listens_after_start_time() {
    simulate(async {
        let _app = App::start(PORT, "startTime: 5s").await;
        pass_millis(4_900).await;
        assert!(connect().await.is_none());
        pass_millis(200).await;
        assert!(connect().await.is_some());
    });
}

#[test]
fn shutdown_decides_about_open_requests_and_new_connections() {
    // A request is open for 2.5 s after SIGTERM, and another client connects after 1 s.
    for (shutdown, finishes_open, accepts_new, exits_after) in [
        ("immediate", false, false, Some(0)),
        ("finish", true, false, Some(2_500)),
        ("finish, shutdownTimeout: 2s", false, false, Some(2_000)),
        ("finish, closesSilently: true", true, false, Some(2_500)),
        ("linger", true, false, Some(2_500)),
        ("delay", true, true, Some(5_000)),
        ("delay, shutdownDelay: 500ms", true, false, Some(2_500)),
        ("delay, shutdownDelay: 2s, shutdownTimeout: 0s", false, true, Some(2_000)),
        ("drain", true, true, Some(2_500)),
        ("drain, shutdownTimeout: 2s", false, true, Some(2_000)),
        ("ignore", true, true, None),
    ] {
        for protocol in [Protocol::Http1, Protocol::Http2] {
            for stream in ["0", "1"] {
                let actual = simulate(async {
                    let app = App::start(PORT, &format!("{ANSWER}, shutdown: {shutdown}")).await;
                    let headers = [("squall-hold", "2550"), ("squall-stream", stream)];
                    let open = task::spawn(async move { request(protocol, &headers).await.is_some() });
                    pass_millis(30).await;
                    let exit = app.terminate();
                    pass_millis(1_000).await;
                    let accepts_new = request(protocol, &[]).await.is_some();
                    (open.await.unwrap(), accepts_new, exit.await.unwrap())
                });
                assert_eq!(actual, (finishes_open, accepts_new, exits_after), "{shutdown} {protocol:?} {stream}");
            }
        }
    }
}

#[test]
fn shutdown_decides_about_kept_connections() {
    // The number of successful requests, out of three, on a connection that was idle at SIGTERM.
    for (shutdown, http1, http2) in [
        ("immediate", 0, 0),
        ("finish", 0, 0),
        ("linger", 3, 3),
        ("delay, shutdownDelay: 2500ms", 2, 2),
        ("drain", 1, 0),
        ("ignore", 3, 3),
    ] {
        let served = [Protocol::Http1, Protocol::Http2].map(|protocol| {
            simulate(async {
                let app = App::start(PORT, &format!("shutdown: {shutdown}")).await;
                let mut client = Client::connect(protocol).await.unwrap();
                client.send(&[]).await.unwrap();
                let _exit = app.terminate();
                let mut served = 0;
                for _ in 0..3 {
                    pass_millis(1_000).await;
                    served += usize::from(client.send(&[]).await.is_some());
                }
                served
            })
        });
        assert_eq!(served, [http1, http2], "{shutdown}");
    }
}

#[test]
fn graceful_shutdown_asks_busy_client_to_close() {
    for (shutdown, asks) in [("finish", true), ("drain", true), ("linger", false), ("delay", false), ("ignore", false)]
    {
        let response = simulate(async {
            let app = App::start(PORT, &format!("shutdown: {shutdown}, answerTime: 1s")).await;
            let open = task::spawn(request(Protocol::Http1, &[]));
            pass_millis(100).await;
            let _exit = app.terminate();
            open.await.unwrap().unwrap()
        });
        assert_eq!(response.headers.get("connection").is_some_and(|value| value == "close"), asks, "{shutdown}");
    }
}

#[test]
fn server_that_closes_silently_cuts_the_next_request() {
    simulate(async {
        let app = App::start(PORT, "shutdown: finish, closesSilently: true, answerTime: 1s").await;
        let mut client = Client::connect(Protocol::Http1).await.unwrap();
        let (response, _exit) = tokio::join!(client.send(&[]), async {
            pass_millis(100).await;
            Some(app.terminate())
        });
        assert!(!response.unwrap().headers.contains_key("connection"));
        assert!(client.send(&[]).await.is_none());
    });
}

#[test]
fn silent_connection_counts_as_idle() {
    for (shutdown, closed_after) in
        [("finish", Some(0)), ("delay", Some(5_000)), ("drain", Some(2_000)), ("linger", None), ("ignore", None)]
    {
        let actual = simulate(async {
            let app = App::start(PORT, &format!("shutdown: {shutdown}")).await;
            let mut stream = connect().await.unwrap();
            pass_millis(100).await;
            let start = Instant::now();
            let _exit = app.terminate();
            timeout(Duration::from_secs(30), stream.read_u8()).await.ok().map(|_| millis_since(start))
        });
        assert_eq!(actual, closed_after, "{shutdown}");
    }
}

#[test]
fn drain_waits_for_requests_but_not_for_probes() {
    for (agent, exits_after) in [("curl/8", 1_300), ("kube-probe/1.36", 300)] {
        let actual = simulate(async {
            let exit = App::start(PORT, "shutdown: drain").await.terminate();
            for _ in 0..5 {
                pass_millis(200).await;
                request(Protocol::Http1, &[("user-agent", agent)]).await;
            }
            exit.await.unwrap()
        });
        assert_eq!(actual, Some(exits_after), "{agent}");
    }
}

#[test]
fn stream_starts_at_once_and_sends_a_chunk_each_second() {
    simulate(async {
        let _app = App::start(PORT, ANSWER).await;
        let start = Instant::now();
        let mut client = Client::connect(Protocol::Http1).await.unwrap();
        let mut body = client.start(&[HOLD_2500_MS, STREAM]).await.unwrap().into_body();
        let mut times = Vec::new();
        while let Some(frame) = body.frame().await {
            assert_eq!(frame.unwrap().into_data().unwrap(), "x");
            times.push(millis_since(start));
        }
        assert_eq!((times, millis_since(start)), (vec![0, 1_000, 2_000], 2_500));
    });
}

#[test]
fn grpc_call_gets_messages_and_status() {
    let message = b"\0\0\0\0\x03\x0a\x01x";
    for (fields, headers, messages, status) in [
        (ANSWER, &[GRPC][..], 1, "0"),
        (ANSWER, &[GRPC, HOLD_2500_MS, STREAM], 3, "0"),
        ("answer: {status: 500, body: x}", &[GRPC], 0, "13"),
        ("answer: {status: 503, body: x}", &[GRPC], 0, "14"),
        ("forwardsTo: [{container: db, port: 5432}]", &[GRPC], 0, "14"),
    ] {
        let response = simulate(async {
            let _app = App::start(PORT, fields).await;
            request(Protocol::Http2, headers).await.unwrap()
        });
        assert_eq!((response.status, response.body.to_vec()), (200, message.repeat(messages)), "{fields}");
        assert_eq!(response.headers["grpc-status"], status, "{fields}");
    }
}

#[test]
fn chain_of_containers_names_the_one_that_fails() {
    simulate(async {
        let _proxy = App::start(PORT, "forwardsTo: [{container: app, port: 3000}]").await;
        let app = App::start(3000, &format!("{ANSWER}, forwardsTo: [{{container: db, port: 5432}}]")).await;
        let db = App::start(5432, "shutdown: immediate").await;
        let start = Instant::now();
        let response = request(Protocol::Http1, &[HOLD_2500_MS]).await.unwrap();
        assert_eq!((response.status, response.body.as_ref(), millis_since(start)), (200, &b"x"[..], 2_500));

        let held = task::spawn(request(Protocol::Http1, &[HOLD_2500_MS]));
        let streamed = task::spawn(request(Protocol::Http1, &[HOLD_2500_MS, STREAM]));
        pass_millis(500).await;
        db.terminate().await.unwrap();
        let response = held.await.unwrap().unwrap();
        assert_eq!((response.status, response.headers["squall-failed-container"].to_str().unwrap()), (502, "db"));
        assert_eq!(response.body, "container db does not respond in pod p\n");
        assert!(streamed.await.unwrap().is_none(), "the stream is cut");

        app.terminate().await.unwrap();
        pass_millis(5).await;
        assert_eq!(request(Protocol::Http1, &[]).await.unwrap().headers["squall-failed-container"], "app");
        assert_eq!(request(Protocol::Http1, &[("user-agent", "kube-probe/1.36")]).await.unwrap().status, 200);
    });
}

#[test]
fn error_of_upstream_is_passed_through_and_loops_end() {
    for (fields, status) in
        [("answer: {status: 500, body: x}", 500), ("forwardsTo: [{container: proxy, port: 8080}]", 200)]
    {
        let response = simulate(async {
            let _proxy = App::start(PORT, "forwardsTo: [{container: app, port: 3000}]").await;
            let _app = App::start(3000, fields).await;
            request(Protocol::Http1, &[]).await.unwrap()
        });
        assert_eq!(response.status, status, "{fields}");
        assert!(!response.headers.contains_key("squall-failed-container"), "{fields}");
    }
}
