//! The simulated application in a container. It starts listening after a delay, responds to HTTP requests, and exits as
//! its image describes.

use std::convert::Infallible;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::header::{CONNECTION, CONTENT_TYPE, HeaderValue, USER_AGENT};
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use squall_api::timing::later;
use squall_platform::is_simulated;
use squall_platform::net::{TcpListener, TcpStream};
use squall_platform::task::JoinSet;
use squall_server::faults::mutants::Mutant;
use squall_sim_shell::environment::{Environment, cluster_time};
use squall_sim_shell::shell::{self, RunResult};
use squall_sim_shell::streams::Streams;
use squall_sim_shell::value::Provenance;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::{Semaphore, watch};
use tokio::time::Instant;

use super::agnhost::{self, ClientProtocol};
use super::program::{Command, Program, Server, TlsIdentity};
use super::site::{self, Site, SiteResponse};
use crate::catalog::{Image, Shutdown};
use crate::runtime::control::{Control, Exit};
use crate::runtime::log::Log;
use crate::runtime::network::bind_socket;
use crate::runtime::usage::Meter;

/// A draining container exits when no request has arrived for this long.
const DRAIN_IDLE_TIME: Duration = Duration::from_millis(300);
const BACKLOG: u32 = 1_024;

/// A simulated container that is ready to run.
pub struct Container {
    /// The program to run.
    pub program: Program,
    /// The environment that the program runs in.
    pub environment: Environment,
    pub image: Arc<Image>,
    pub meter: Arc<Meter>,
    /// The container log.
    pub log: Arc<Log>,
    /// Limits the number of listening ports, with one permit per port.
    pub listeners: Arc<Semaphore>,
}

/// A simulated HTTP server.
struct App {
    image: Arc<Image>,
    meter: Arc<Meter>,
    environment: Environment,
    site: Site,
    identity: Option<TlsIdentity>,
    log: Arc<Log>,
    started_at: Instant,
    requests: AtomicU64,
    /// The time of the last request that was not a probe.
    last_request: Mutex<Instant>,
    /// The exit code that a request has asked the server to exit with.
    requested_exit: watch::Sender<Option<i32>>,
}

/// Runs a container until it exits.
pub async fn run(container: Container, mut control: watch::Receiver<Control>) -> Exit {
    let Container { program, environment, image, meter, log, listeners } = container;
    let server = match program {
        Program::Server(server) => server,
        Program::Pause => {
            log.write("Paused".to_owned());
            drop(control.wait_for(|signal| *signal == Control::Terminate).await);
            return Exit::from_code(0);
        }
        Program::Terminal => {
            let leave_code = |signal: &Control| if let Control::Leave(code) = signal { Some(*code) } else { None };
            // As PID 1, a shell ignores SIGTERM.
            let signal = control.wait_for(|signal| leave_code(signal).is_some()).await.map(|signal| *signal);
            return Exit::from_code(signal.ok().and_then(|signal| leave_code(&signal)).unwrap_or(0));
        }
        // Box the future to keep the task small, because most containers are servers and never need it.
        Program::Command(command, server) => {
            match Box::pin(run_command(&command, &environment, &image, &log, &mut control)).await {
                Some(exit) => return exit,
                None => match server {
                    Some(server) => server,
                    None => {
                        drop(control.wait_for(|signal| *signal == Control::Terminate).await);
                        return Exit::from_code(0);
                    }
                },
            }
        }
    };
    let ip = environment.network.pod().address;
    let app = Arc::new(App::new(environment, image, meter, &server, log));
    server.site.create_files(&app.environment.files);
    let scheduled_exit = async {
        match app.image.exit_after {
            Some(after) => tokio::time::sleep(after).await,
            None => std::future::pending().await,
        }
    };
    let serving = app.clone().serve(&server, ip, &listeners, control.clone());
    let mut requested_exit = app.requested_exit.subscribe();
    let exited = async {
        tokio::select! {
            () = scheduled_exit => return Exit::from_code(app.image.exit_code),
            Ok(code) = requested_exit.wait_for(Option::is_some) => return Exit::from_code(code.unwrap_or(0)),
            _ = control.wait_for(|signal| *signal == Control::Terminate) => {}
        }
        match app.image.shutdown {
            Shutdown::Immediate => {}
            Shutdown::Ignore => std::future::pending().await,
            Shutdown::Drain if Mutant::NoDraining.is_on() => {}
            Shutdown::Drain => app.drain().await,
        }
        Exit::from_code(0)
    };
    tokio::select! {
        exit = exited => exit,
        exit = serving => exit,
    }
}

/// Runs the command of a container. Returns the container's exit, or `None` if the container continues as a server.
async fn run_command(
    command: &Command,
    environment: &Environment,
    image: &Image,
    log: &Arc<Log>,
    control: &mut watch::Receiver<Control>,
) -> Option<Exit> {
    // PID 1 ignores SIGTERM unless it has installed a handler.
    let terminated = async {
        drop(control.wait_for(|signal| *signal == Control::Terminate).await);
        if !command.traps {
            std::future::pending::<()>().await;
        }
    };
    // Honor the image's `exitAfter` even if the command is still waiting for a Service that never comes up.
    let scheduled_exit = async {
        match image.exit_after.filter(|_| environment.runs_once) {
            Some(after) => tokio::time::sleep(after).await,
            None => std::future::pending().await,
        }
    };
    let result = tokio::select! {
        () = scheduled_exit => return Some(Exit::from_code(image.exit_code)),
        result = shell::run(&command.args, environment, Streams::to_log(log.clone())) => result,
        () = terminated => return Some(Exit::from_code(0)),
    };
    match result {
        // `Assumed` means that the command is not simulated. Treat such a command as a server, unless the container is
        // expected to run to completion. If the image has `exitAfter`, keep running as a server in any case, so that
        // the container exits after that time.
        RunResult::Exited(outcome) if outcome.provenance == Provenance::Assumed => {
            let ends = environment.runs_once && image.exit_after.is_none();
            ends.then_some(Exit::from_code(outcome.code))
        }
        RunResult::Exited(outcome) => Some(Exit::from_code(outcome.code)),
        RunResult::Serves => None,
    }
}

async fn accept(app: Arc<App>, listener: TcpListener, control: watch::Receiver<Control>) {
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => {
                if let Ok((stream, from)) = accepted {
                    connections.spawn(app.clone().handle_connection(stream, from, control.clone()));
                }
            }
            Some(_) = connections.join_next() => {}
        }
    }
}

impl App {
    fn new(environment: Environment, image: Arc<Image>, meter: Arc<Meter>, server: &Server, log: Arc<Log>) -> Self {
        let now = Instant::now();
        Self {
            image,
            meter,
            environment,
            site: server.site,
            identity: server.identity.clone(),
            log,
            started_at: now,
            requests: AtomicU64::new(0),
            last_request: Mutex::new(now),
            requested_exit: watch::Sender::new(None),
        }
    }

    /// Waits for the image's `startTime`, then serves forever. Returns only if listening fails.
    async fn serve(
        self: Arc<Self>,
        server: &Server,
        ip: IpAddr,
        listeners: &Semaphore,
        control: watch::Receiver<Control>,
    ) -> Exit {
        tokio::time::sleep(self.image.start_time).await;
        let mut accepting = JoinSet::new();
        let mut permits = Vec::new();
        for port in &server.ports {
            let address = SocketAddr::new(ip, *port);
            let Ok(permit) = listeners.try_acquire() else {
                self.log.write(format!("not listening on {address}: this process may not open more files (ulimit -n)"));
                continue;
            };
            permits.push(permit);
            let listening = bind_socket(address).and_then(|socket| socket.listen(BACKLOG));
            match listening.and_then(|listener| Ok((listener.local_addr()?, listener))) {
                Ok((at, listener)) => {
                    self.log.write(format!("{} listens on {at}", self.image.name));
                    accepting.spawn(accept(self.clone(), listener, control.clone()));
                }
                Err(error) => {
                    self.log.write(format!("listening on {address}: {error}"));
                    return Exit::from_code(1);
                }
            }
        }
        std::future::pending().await
    }

    async fn handle_connection(
        self: Arc<Self>,
        stream: TcpStream,
        from: SocketAddr,
        control: watch::Receiver<Control>,
    ) {
        // For agnhost (the Kubernetes test image), also simulate the behavior towards TLS and non-HTTP clients. Other
        // servers always expect HTTP.
        let protocol =
            if self.site == Site::Image { ClientProtocol::Http } else { agnhost::detect_protocol(&stream).await };
        match protocol {
            ClientProtocol::Http => self.serve_http(stream, from, control).await,
            ClientProtocol::Tls => {
                if let Some(stream) = agnhost::accept_tls(stream, &self.environment.files, self.identity.as_ref()).await
                {
                    self.serve_http(stream, from, control).await;
                }
            }
            ClientProtocol::Other => agnhost::reject(stream).await,
        }
    }

    async fn serve_http<S>(self: Arc<Self>, stream: S, from: SocketAddr, control: watch::Receiver<Control>)
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let service = service_fn(|request: Request<Incoming>| {
            let response = self.respond(&request, from, *control.borrow());
            let app = self.clone();
            async move {
                if !app.image.response_time.is_zero() {
                    tokio::time::sleep(app.image.response_time).await;
                }
                let body = agnhost::respond(app.site, request, &app.environment).await;
                let Some(body) = body else { return Ok::<_, Infallible>(response) };
                let mut response = response.map(|_| Full::new(Bytes::from(body)));
                response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
                Ok(response)
            }
        });
        let mut server = hyper::server::conn::http1::Builder::new();
        // hyper takes the date from the real clock.
        server.auto_date_header(!is_simulated());
        // The application does not care about a client that disconnects.
        drop(server.serve_connection(TokioIo::new(stream), service).await);
    }

    fn respond(&self, request: &Request<Incoming>, from: SocketAddr, signal: Control) -> Response<Full<Bytes>> {
        let is_probe = is_probe(request);
        let now = Instant::now();
        if !is_probe {
            *self.last_request.lock() = now;
        }
        self.meter.add(self.image.request_cost(), now);
        let client = from.ip().to_string();
        let mut needed = self.image.probes_need.iter().filter(|_| is_probe);
        let SiteResponse { status, body, exit } = self.site.respond(
            &self.image,
            site::Request {
                path: request.uri().path(),
                query: request.uri().query().unwrap_or_default(),
                number: self.requests.fetch_add(1, Ordering::Relaxed),
                client: &client,
                pod: &self.environment.network.pod().name,
                is_probe,
                unavailable_service: needed
                    .find(|service| !self.environment.network.is_up(service))
                    .map(String::as_str),
                age: cluster_time(self.started_at.elapsed(), self.environment.second),
                files: &self.environment.files,
            },
        );
        self.log.write(format!("{} {} {status} {client}", request.method(), request.uri()));
        if exit.is_some() {
            self.requested_exit.send_replace(exit);
        }
        let mut builder =
            Response::builder().status(status).header(CONTENT_TYPE, HeaderValue::from_static("text/plain"));
        if signal == Control::Terminate {
            // A client that keeps this connection open should reconnect to another pod.
            builder = builder.header(CONNECTION, HeaderValue::from_static("close"));
        }
        builder.body(Full::new(Bytes::from(body))).unwrap_or_default()
    }

    /// Serves until no request has arrived for a while, because requests may still be on their way. Probes do not count
    /// as requests, because they continue until the container exits.
    async fn drain(&self) {
        let drain_start = Instant::now();
        loop {
            let idle_at = later(drain_start.max(*self.last_request.lock()), DRAIN_IDLE_TIME);
            if Instant::now() >= idle_at {
                return;
            }
            tokio::time::sleep_until(idle_at).await;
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
    use crate::catalog::Catalog;
    use crate::runtime::network::Network;

    fn app(shutdown: &str) -> Arc<App> {
        let text =
            format!("images: [{{name: a, answer: {{status: 200, body: x}}, shutdown: {shutdown}, startTime: 5s}}]");
        let image = Catalog::parse(&text).unwrap().find("a").unwrap();
        let server = Server { ports: vec![0], site: Site::Image, identity: None };
        let image = Arc::new(image);
        let environment = Environment::for_test(image.clone(), Arc::new(Network::for_test()));
        let meter = Arc::new(Meter::new(Duration::from_secs(1), Instant::now()));
        Arc::new(App::new(environment, image, meter, &server, Arc::new(Log::new())))
    }

    fn request(agent: &str) -> Request<()> {
        Request::get("/").header(USER_AGENT, agent).body(()).unwrap()
    }

    #[test]
    fn probes_are_detected_by_user_agent() {
        let agents = ["kube-probe/1.36", "kube-probe/1.29+", "curl/8.5.0", "my-kube-probe/1"];
        assert_eq!(agents.map(|agent| is_probe(&request(agent))), [true, true, false, false]);
        assert!(!is_probe(&Request::get("/").body(()).unwrap()));
    }

    #[tokio::test(start_paused = true)]
    async fn drain_waits_until_requests_stop() {
        let app = app("drain");
        let start = Instant::now();
        let requests = async {
            for _ in 0..5 {
                tokio::time::sleep(DRAIN_IDLE_TIME / 2).await;
                *app.last_request.lock() = Instant::now();
            }
        };
        tokio::join!(app.drain(), requests);
        assert_eq!(start.elapsed(), DRAIN_IDLE_TIME / 2 * 5 + DRAIN_IDLE_TIME);
    }

    #[tokio::test(start_paused = true)]
    async fn server_listens_after_start_time_and_follows_shutdown_mode() {
        for (shutdown, exits_after) in
            [("immediate", Some(Duration::ZERO)), ("drain", Some(DRAIN_IDLE_TIME)), ("ignore", None)]
        {
            let app = app(shutdown);
            let control = watch::Sender::new(Control::Run);
            let environment = app.environment.clone();
            let program = Program::Server(Server { ports: vec![0], site: Site::Image, identity: None });
            let listeners = Arc::new(Semaphore::new(1));
            let container = Container {
                program,
                environment,
                image: app.image.clone(),
                meter: app.meter.clone(),
                log: app.log.clone(),
                listeners,
            };
            let run = squall_platform::task::spawn(run(container, control.subscribe()));
            tokio::time::sleep(Duration::from_secs(4)).await;
            assert_eq!(app.log.lines_from(0).0.len(), 0, "the server is not listening yet");
            tokio::time::sleep(Duration::from_secs(2)).await;
            assert_eq!(app.log.lines_from(0).0.len(), 1, "the server is listening");
            control.send_replace(Control::Terminate);
            let signalled_at = Instant::now();
            let exited = tokio::time::timeout(Duration::from_secs(60), run).await;
            match exits_after {
                Some(after) => {
                    assert_eq!(exited.unwrap().unwrap(), Exit::from_code(0));
                    assert!(
                        signalled_at.elapsed() >= after && signalled_at.elapsed() < after + DRAIN_IDLE_TIME,
                        "{shutdown}"
                    );
                }
                None => assert!(exited.is_err(), "the server ignores SIGTERM"),
            }
        }
    }
}
