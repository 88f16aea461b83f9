//! The simulated application in a container. It starts listening after a delay, responds to HTTP requests, and exits as
//! its image describes.

use std::convert::Infallible;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::header::{CONTENT_TYPE, HeaderValue, USER_AGENT};
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use squall_api::timing::later;
use squall_process::carried::carrier;
use squall_process::faults::mutants::Mutant;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::agnhost::{self, Greeting};
use super::log::Log;
use super::program::{Command, Identity, Program, Server};
use super::shell::{self, Ending};
use super::site::{self, Page, Site};
use super::streams::Streams;
use super::surroundings::{Surroundings, cluster_time};
use super::value::Basis;
use crate::catalogue::Shutdown;

/// A draining container exits when no request has arrived for this long.
const QUIET: Duration = Duration::from_millis(300);
const BACKLOG: u32 = 1_024;

/// The exit code of a container that was killed.
pub const KILLED: i32 = 137;

/// A control signal for a container.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Order {
    /// Keep running.
    Run,
    /// Terminate gracefully, as after SIGTERM.
    End,
    /// Exit with this code, because the user left the container's shell.
    Leave(i32),
    /// Exit immediately. A simulated container is dropped instead.
    Kill,
}

/// How a container exited.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Exit {
    /// The exit code.
    pub code: i32,
    /// The reason in the container status, if it is not derived from the exit code.
    pub reason: Option<&'static str>,
}

impl Exit {
    /// Creates an exit whose reason is derived from the code.
    pub const fn with(code: i32) -> Self {
        Self { code, reason: None }
    }
}

/// A simulated container that is ready to run.
pub struct Container {
    /// The program to run.
    pub program: Program,
    /// The environment that the program runs in.
    pub place: Surroundings,
    /// The container log.
    pub log: Arc<Log>,
    /// Limits the number of listening ports, with one permit per port.
    pub listeners: Arc<Semaphore>,
}

/// A simulated HTTP server.
struct App {
    place: Surroundings,
    site: Site,
    identity: Option<Identity>,
    log: Arc<Log>,
    began: Instant,
    requests: AtomicU64,
    /// The time of the last request that was not a probe.
    last_request: watch::Sender<Instant>,
    /// The exit code that a request has asked the server to exit with.
    told_to_exit: watch::Sender<Option<i32>>,
}

/// Binds a socket to `address`. If the port is in use or privileged, binds a substitute port instead.
pub fn open(address: SocketAddr) -> io::Result<TcpSocket> {
    let bind = |address| -> io::Result<TcpSocket> {
        let socket = TcpSocket::new_v4()?;
        socket.set_reuseaddr(true)?;
        socket.bind(address)?;
        Ok(socket)
    };
    match (bind(address), carrier(address)) {
        (Err(error), Some(carrier)) if error.kind() == io::ErrorKind::PermissionDenied => bind(carrier),
        (Err(error), _) if error.kind() == io::ErrorKind::AddrInUse => bind(SocketAddr::new(address.ip(), 0)),
        (result, _) => result,
    }
}

/// Runs a container until it exits.
pub async fn run(container: Container, mut orders: watch::Receiver<Order>) -> Exit {
    let Container { program, place, log, listeners } = container;
    let server = match program {
        Program::Server(server) => server,
        Program::Pause => {
            log.write("Paused".to_owned());
            drop(orders.wait_for(|order| *order == Order::End).await);
            return Exit::with(0);
        }
        Program::Terminal => {
            let left = |order: &Order| if let Order::Leave(code) = order { Some(*code) } else { None };
            // As PID 1, a shell ignores SIGTERM.
            let order = orders.wait_for(|order| left(order).is_some()).await.map(|order| *order);
            return Exit::with(order.ok().and_then(|order| left(&order)).unwrap_or(0));
        }
        // Box the future to keep the task small, because most containers are servers and never need it.
        Program::Command(command, server) => match Box::pin(commanded(&command, &place, &log, &mut orders)).await {
            Some(exit) => return exit,
            None => match server {
                Some(server) => server,
                None => {
                    drop(orders.wait_for(|order| *order == Order::End).await);
                    return Exit::with(0);
                }
            },
        },
    };
    let ip = place.network.pod().address;
    let app = Arc::new(App::new(place, &server, log));
    server.site.lay_out(&app.place.files);
    let own_end = async {
        match app.place.image.exit_after {
            Some(after) => tokio::time::sleep(after).await,
            None => std::future::pending().await,
        }
    };
    let serving = app.clone().serve(&server, ip, &listeners, orders.clone());
    let mut told_to_exit = app.told_to_exit.subscribe();
    let ended = async {
        tokio::select! {
            () = own_end => return Exit::with(app.place.image.exit_code),
            Ok(code) = told_to_exit.wait_for(Option::is_some) => return Exit::with(code.unwrap_or(0)),
            _ = orders.wait_for(|order| *order == Order::End) => {}
        }
        match app.place.image.shutdown {
            Shutdown::Immediate => {}
            Shutdown::Ignore => std::future::pending().await,
            Shutdown::Drain if Mutant::NoDraining.is_on() => {}
            Shutdown::Drain => app.drain().await,
        }
        Exit::with(0)
    };
    tokio::select! {
        exit = ended => exit,
        exit = serving => exit,
    }
}

/// Runs the command of a container. Returns the container's exit, or `None` if the container continues as a server.
async fn commanded(
    command: &Command,
    place: &Surroundings,
    log: &Arc<Log>,
    orders: &mut watch::Receiver<Order>,
) -> Option<Exit> {
    // PID 1 ignores SIGTERM unless it has installed a handler.
    let told = async {
        drop(orders.wait_for(|order| *order == Order::End).await);
        if !command.traps {
            std::future::pending::<()>().await;
        }
    };
    // Honor the image's `exitAfter` even if the command is still waiting for a Service that never comes up.
    let own_end = async {
        match place.image.exit_after.filter(|_| place.runs_once) {
            Some(after) => tokio::time::sleep(after).await,
            None => std::future::pending().await,
        }
    };
    let ending = tokio::select! {
        () = own_end => return Some(Exit::with(place.image.exit_code)),
        ending = shell::run(&command.words, place, Streams::to_log(log)) => ending,
        () = told => return Some(Exit::with(0)),
    };
    match ending {
        // A command that is not simulated is treated as a server, unless the container runs to completion. Even then,
        // the image's `exitAfter` may delay the exit.
        Ending::Exited(outcome) if outcome.basis == Basis::Assumed => {
            let ends = place.runs_once && place.image.exit_after.is_none();
            ends.then_some(Exit::with(outcome.code))
        }
        Ending::Exited(outcome) => Some(Exit::with(outcome.code)),
        Ending::Serves => None,
    }
}

async fn accept(app: Arc<App>, listener: TcpListener, orders: watch::Receiver<Order>) {
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => {
                if let Ok((stream, from)) = accepted {
                    connections.spawn(app.clone().answer_all(stream, from, orders.clone()));
                }
            }
            Some(_) = connections.join_next() => {}
        }
    }
}

impl App {
    fn new(place: Surroundings, server: &Server, log: Arc<Log>) -> Self {
        let now = Instant::now();
        Self {
            place,
            site: server.site,
            identity: server.identity.clone(),
            log,
            began: now,
            requests: AtomicU64::new(0),
            last_request: watch::Sender::new(now),
            told_to_exit: watch::Sender::new(None),
        }
    }

    /// Waits for the start time, then serves forever. Returns only if listening fails.
    async fn serve(
        self: Arc<Self>,
        server: &Server,
        ip: IpAddr,
        listeners: &Semaphore,
        orders: watch::Receiver<Order>,
    ) -> Exit {
        tokio::time::sleep(self.place.image.start_time).await;
        let (mut accepting, mut places) = (JoinSet::new(), Vec::new());
        for port in &server.ports {
            let address = SocketAddr::new(ip, *port);
            let Ok(place) = listeners.try_acquire() else {
                self.log.write(format!("not listening on {address}: this process may not open more files (ulimit -n)"));
                continue;
            };
            places.push(place);
            let listening = open(address).and_then(|socket| socket.listen(BACKLOG));
            match listening.and_then(|listener| Ok((listener.local_addr()?, listener))) {
                Ok((at, listener)) => {
                    self.log.write(format!("{} listens on {at}", self.place.image.name));
                    accepting.spawn(accept(self.clone(), listener, orders.clone()));
                }
                Err(error) => {
                    self.log.write(format!("listening on {address}: {error}"));
                    return Exit::with(1);
                }
            }
        }
        std::future::pending().await
    }

    async fn answer_all(self: Arc<Self>, stream: TcpStream, from: SocketAddr, orders: watch::Receiver<Order>) {
        // agnhost's behavior towards non-HTTP clients is known, so it is simulated too.
        let greeting = if self.site == Site::Image { Greeting::Http } else { agnhost::greeting(&stream).await };
        match greeting {
            Greeting::Http => self.converse(stream, from, orders).await,
            Greeting::Tls => {
                if let Some(stream) = agnhost::secured(stream, &self.place.files, self.identity.as_ref()).await {
                    self.converse(stream, from, orders).await;
                }
            }
            Greeting::Other => agnhost::refuse(stream).await,
        }
    }

    async fn converse<S>(self: Arc<Self>, stream: S, from: SocketAddr, orders: watch::Receiver<Order>)
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let service = service_fn(|request: Request<Incoming>| {
            let response = self.answer(&request, from, *orders.borrow());
            let app = self.clone();
            async move {
                tokio::time::sleep(app.place.image.answer_time).await;
                let answer = agnhost::respond(app.site, request, &app.place).await;
                let Some(answer) = answer else { return Ok::<_, Infallible>(response) };
                let mut response = response.map(|_| Full::new(Bytes::from(answer)));
                response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
                Ok(response)
            }
        });
        // The application does not care about a client that disconnects.
        drop(hyper::server::conn::http1::Builder::new().serve_connection(TokioIo::new(stream), service).await);
    }

    fn answer(&self, request: &Request<Incoming>, from: SocketAddr, order: Order) -> Response<Full<Bytes>> {
        let (is_probe, now) = (is_probe(request), Instant::now());
        if !is_probe {
            self.last_request.send_replace(now);
        }
        self.place.meter.add(self.place.image.request_cost(), now);
        let client = from.ip().to_string();
        let mut needed = self.place.image.probes_need.iter().filter(|_| is_probe);
        let Page { status, body, exit } = self.site.answer(
            &self.place.image,
            site::Request {
                path: request.uri().path(),
                query: request.uri().query().unwrap_or_default(),
                number: self.requests.fetch_add(1, Ordering::Relaxed),
                client: &client,
                pod: &self.place.network.pod().name,
                is_probe,
                missing: needed.find(|service| !self.place.network.is_up(service)).map(String::as_str),
                age: cluster_time(self.began.elapsed(), self.place.second),
                files: &self.place.files,
            },
        );
        self.log.write(format!("{} {} {status} {client}", request.method(), request.uri()));
        if exit.is_some() {
            self.told_to_exit.send_replace(exit);
        }
        let mut builder = Response::builder().status(status).header("content-type", "text/plain");
        if order == Order::End {
            // A client that keeps this connection open should reconnect to another pod.
            builder = builder.header("connection", "close");
        }
        builder.body(Full::new(Bytes::from(body))).unwrap_or_default()
    }

    /// Serves until no request has arrived for a while, because some may still be in flight. Probes do not count,
    /// because they continue until the container exits.
    async fn drain(&self) {
        let asked_at = Instant::now();
        loop {
            let quiet_at = later(asked_at.max(*self.last_request.borrow()), QUIET);
            if Instant::now() >= quiet_at {
                return;
            }
            tokio::time::sleep_until(quiet_at).await;
        }
    }
}

/// Returns whether a request is a kubelet probe, which has the user agent `kube-probe/<version>`.
fn is_probe<T>(request: &Request<T>) -> bool {
    let agent = request.headers().get(USER_AGENT);
    agent.is_some_and(|agent| agent.as_bytes().starts_with(b"kube-probe/"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalogue::Catalogue;

    fn app(shutdown: &str) -> Arc<App> {
        let text =
            format!("images: [{{name: a, answer: {{status: 200, body: x}}, shutdown: {shutdown}, startTime: 5s}}]");
        let image = Catalogue::parse(&text).unwrap().find("a").unwrap();
        let server = Server { ports: vec![0], site: Site::Image, identity: None };
        Arc::new(App::new(Surroundings::alone(image), &server, Arc::new(Log::new())))
    }

    fn request(agent: &str) -> Request<()> {
        Request::get("/").header(USER_AGENT, agent).body(()).unwrap()
    }

    #[test]
    fn only_requests_of_probes_are_probes() {
        let agents = ["kube-probe/1.36", "kube-probe/1.29+", "curl/8.5.0", "my-kube-probe/1"];
        assert_eq!(agents.map(|agent| is_probe(&request(agent))), [true, true, false, false]);
        assert!(!is_probe(&Request::get("/").body(()).unwrap()));
    }

    #[tokio::test(start_paused = true)]
    async fn it_drains_until_requests_stop() {
        let app = app("drain");
        let start = Instant::now();
        let requests = async {
            for _ in 0..5 {
                tokio::time::sleep(QUIET / 2).await;
                app.last_request.send_replace(Instant::now());
            }
        };
        tokio::join!(app.drain(), requests);
        assert_eq!(start.elapsed(), QUIET / 2 * 5 + QUIET);
    }

    #[tokio::test(start_paused = true)]
    async fn it_runs_before_it_listens_and_ends_when_it_is_told_to() {
        for (shutdown, ends_after) in [("immediate", Some(Duration::ZERO)), ("drain", Some(QUIET)), ("ignore", None)] {
            let app = app(shutdown);
            let orders = watch::Sender::new(Order::Run);
            let place = Surroundings::alone(app.place.image.as_ref().clone());
            let program = Program::Server(Server { ports: vec![0], site: Site::Image, identity: None });
            let listeners = Arc::new(Semaphore::new(1));
            let container = Container { program, place, log: app.log.clone(), listeners };
            let run = tokio::spawn(run(container, orders.subscribe()));
            tokio::time::sleep(Duration::from_secs(4)).await;
            assert_eq!(app.log.after(0).0.len(), 0, "the server is not listening yet");
            tokio::time::sleep(Duration::from_secs(2)).await;
            assert_eq!(app.log.after(0).0.len(), 1, "the server is listening");
            orders.send_replace(Order::End);
            let asked = Instant::now();
            let ended = tokio::time::timeout(Duration::from_secs(60), run).await;
            match ends_after {
                Some(after) => {
                    assert_eq!(ended.unwrap().unwrap(), Exit::with(0));
                    assert!(asked.elapsed() >= after && asked.elapsed() < after + QUIET, "{shutdown}");
                }
                None => assert!(ended.is_err(), "the server ignores SIGTERM"),
            }
        }
    }
}
