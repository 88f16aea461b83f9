//! The `etcd` replacement: a stub that only reports that it is healthy.

use std::convert::Infallible;

use http_body_util::Full;
use hyper::body::{Bytes, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use squall_ctl_commands::failure::Failure;
use tokio::net::TcpListener;

use super::Shutdown;
use super::flags::Flags;

/// Responds to every request with a healthy status, until shutdown.
pub async fn serve(flags: &Flags, mut shutdown: Shutdown) -> Result<(), Failure> {
    let missing =
        || Failure::error("--listen-client-urls is missing, as in --listen-client-urls=http://127.0.0.1:2379");
    let urls = flags.get("listen-client-urls").ok_or_else(missing)?;
    let address = urls.split(',').next().unwrap_or_default();
    let address = address.trim_start_matches("http://").trim_end_matches('/');
    let listener = TcpListener::bind(address).await;
    let listener = listener.map_err(|error| Failure::error(format!("listening on {address}: {error}")))?;
    loop {
        tokio::select! {
            accepted = listener.accept() => {
                let (stream, _) = accepted.map_err(Failure::error)?;
                // Connection errors are ignored.
                tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service_fn(healthy)));
            }
            () = shutdown.wait() => return Ok(()),
        }
    }
}

async fn healthy(_: Request<Incoming>) -> Result<Response<Full<Bytes>>, Infallible> {
    Ok(Response::new(Full::from(r#"{"health":"true"}"#)))
}
