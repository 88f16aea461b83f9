//! Listens on the ports of a server, and serves each connection until its client or the shutdown closes it.

use std::io::Cursor;
use std::net::{IpAddr, SocketAddr};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use hyper::server::conn::{http1, http2};
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use squall_platform::is_simulated;
use squall_platform::net::{TcpListener, TcpStream};
use squall_platform::task::{Executor, JoinSet};
use squall_server::transport;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite};
use tokio::sync::{Notify, Semaphore};
use tokio::time::Instant;

use super::HttpServer;
use super::shutdown::{DRAIN_IDLE_TIME, Phase, Work, WorkGuard};
use crate::runtime::control::Exit;
use crate::runtime::network::bind_socket;
use crate::runtime::simulated::agnhost::{self, ClientProtocol};
use crate::runtime::simulated::site::Site;

const BACKLOG: u32 = 1_024;
/// The phases in which a server does not listen.
const NOT_LISTENING: &[Phase] = &[Phase::Lingering, Phase::Abandoning, Phase::Finishing];

/// A connection whose client has sent the preface of HTTP/2.
struct Http2Connection<S> {
    stream: S,
    /// The bytes that have already been read from `stream`.
    start: Bytes,
}

impl HttpServer {
    /// Waits for the image's `startTime`, then serves forever. Returns only if listening fails.
    pub async fn serve(self: Arc<Self>, ports: &[u16], listeners: &Semaphore) -> Exit {
        tokio::time::sleep(self.image.start_time).await;
        let mut accepting = JoinSet::new();
        let mut permits = Vec::new();
        for port in ports {
            let address = SocketAddr::new(self.environment.network.pod().address, *port);
            let Ok(permit) = listeners.try_acquire() else {
                self.log.write(format!("not listening on {address}: this process may not open more files (ulimit -n)"));
                continue;
            };
            permits.push(permit);
            let listening = bind_socket(address).and_then(|socket| socket.listen(BACKLOG));
            match listening.and_then(|listener| Ok((listener.local_addr()?, listener))) {
                Ok((at, listener)) => {
                    self.log.write(format!("{} listens on {at}", self.image.name));
                    accepting.spawn(self.clone().accept(listener));
                }
                Err(error) => {
                    self.log.write(format!("listening on {address}: {error}"));
                    return Exit::from_code(1);
                }
            }
        }
        std::future::pending().await
    }

    async fn accept(self: Arc<Self>, listener: TcpListener) {
        let mut connections = JoinSet::new();
        let mut stopped = pin!(self.activity.until_in(NOT_LISTENING));
        loop {
            tokio::select! {
                biased;
                Some(_) = connections.join_next() => {}
                accepted = listener.accept() => {
                    if let Ok((stream, from)) = accepted {
                        let open = self.activity.begin(Work::Connection);
                        let server = self.clone();
                        connections.spawn(async move {
                            server.freezer.run(pin!(server.handle_connection(stream, from.ip(), open))).await;
                        });
                    }
                    // A busy listener must not hide the shutdown.
                    if NOT_LISTENING.contains(&self.activity.phase()) {
                        break;
                    }
                }
                () = &mut stopped => break,
            }
        }
        drop(listener);
        while connections.join_next().await.is_some() {}
    }

    /// Serves a connection. Rare protocols are boxed to keep the task of an ordinary connection small.
    async fn handle_connection(self: &Arc<Self>, stream: TcpStream, client: IpAddr, _open: WorkGuard) {
        // For agnhost (the Kubernetes test image), also simulate the behavior towards TLS and non-HTTP clients. Other
        // servers always expect HTTP.
        let protocol = match self.site {
            Site::Image => ClientProtocol::Http,
            Site::Netexec | Site::Hostname | Site::Files | Site::Liveness | Site::Webhook => tokio::select! {
                biased;
                protocol = agnhost::detect_protocol(&stream) => protocol,
                () = self.activity.until_in(&[Phase::Finishing]) => return,
            },
        };
        match protocol {
            ClientProtocol::Http => {
                if let Some(connection) = self.serve_http1(stream, client).await {
                    Box::pin(self.serve_http2(connection, client)).await;
                }
            }
            ClientProtocol::Tls => Box::pin(self.serve_tls(stream, client)).await,
            ClientProtocol::Other => Box::pin(agnhost::reject(stream)).await,
        }
    }

    async fn serve_tls(self: &Arc<Self>, stream: TcpStream, client: IpAddr) {
        if let Some(stream) = agnhost::accept_tls(stream, &self.environment.files, self.identity.as_ref()).await {
            self.serve_http1(stream, client).await;
        }
    }

    /// Serves a connection with HTTP/1.1. Hands the connection back if its client speaks HTTP/2.
    async fn serve_http1<S>(self: &Arc<Self>, stream: S, client: IpAddr) -> Option<Http2Connection<S>>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let is_used = AtomicBool::new(false);
        let service = service_fn(|request| {
            is_used.store(true, Ordering::Relaxed);
            self.clone().handle(request, client)
        });
        // hyper takes the date from the real clock.
        let mut connection =
            http1::Builder::new().auto_date_header(!is_simulated()).serve_connection(TokioIo::new(stream), service);
        // Poll the connection first, so that a request which has already arrived counts as open.
        let result = tokio::select! {
            biased;
            result = &mut connection => result,
            () = self.activity.until_in(&[Phase::Finishing]) => {
                Pin::new(&mut connection).graceful_shutdown();
                (&mut connection).await
            }
        };
        // The application does not care about other errors, such as a client that disconnects.
        if result.is_err_and(|error| error.is_parse_version_h2()) {
            let parts = connection.into_parts();
            return Some(Http2Connection { stream: parts.io.into_inner(), start: parts.read_buf });
        }
        // A plain TCP client looks like a TCP probe. Count it unless cluster time runs so fast that probes alone would
        // keep a draining server alive.
        if !is_used.load(Ordering::Relaxed) && self.environment.second > DRAIN_IDLE_TIME {
            self.activity.record_arrival(Instant::now());
        }
        None
    }

    async fn serve_http2(self: &Arc<Self>, connection: Http2Connection<TcpStream>, client: IpAddr) {
        // Without this option, frames are only delayed.
        connection.stream.set_nodelay(true).ok();
        let (reader, writer) = connection.stream.into_split();
        let stream = tokio::io::join(Cursor::new(connection.start).chain(reader), writer);
        let used = Notify::new();
        let service = service_fn(|request| {
            used.notify_one();
            self.clone().handle(request, client)
        });
        let mut connection = http2::Builder::new(Executor)
            .auto_date_header(!is_simulated())
            .serve_connection(transport::boxed(stream), service);
        // A draining server still serves new connections, so it sends GOAWAY only after the first request.
        let draining = async {
            used.notified().await;
            self.activity.until_in(&[Phase::Draining]).await;
        };
        tokio::select! {
            biased;
            _ = &mut connection => return,
            () = self.activity.until_in(&[Phase::Finishing]) => {}
            () = draining => {}
        }
        Pin::new(&mut connection).graceful_shutdown();
        drop(connection.await);
    }
}
