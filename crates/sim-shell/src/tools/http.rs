//! `curl` and `wget`.

use std::net::SocketAddr;

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::Request;
use hyper::http::request;
use squall_server::transport;

use super::Call;
use super::duration::millis;
use super::options::Options;
use super::target::Target;
use crate::files::{FileError, WriteMode};
use crate::network::Connection;
use crate::value::Outcome;

/// The names of these commands.
pub const NAMES: &[&str] = &["curl", "wget"];

/// The maximum size of a response body.
const MAX_BODY_BYTES: usize = 1 << 18;

/// The `curl` options that take a value.
const CURL_VALUE_OPTIONS: &str = "A b c C d D e E F H K m o P Q r T u U w x X Y y z cacert capath cert \
    connect-timeout cookie data data-binary data-raw data-urlencode form header key max-time output proxy request \
    resolve retry retry-delay retry-max-time unix-socket url user user-agent write-out";
/// The `wget` options that take a value.
const WGET_VALUE_OPTIONS: &str = "a i o O P t T U w Y header output-document output-file password post-data timeout \
    tries user user-agent wait waitretry";

/// An HTTP response.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Response {
    /// The status code.
    pub status: u16,
    reason: &'static str,
    /// The body.
    pub body: String,
}

/// The result of a request.
#[derive(Debug, PartialEq, Eq)]
pub enum FetchResult {
    /// A response was received.
    Response(Response),
    /// The connection closed before a response arrived.
    Broken,
    /// The connection was refused.
    Refused(SocketAddr),
    /// The request timed out.
    TimedOut,
    /// Nothing in the cluster has this name.
    Unknown,
    /// The host is outside the cluster, or the protocol is not simulated.
    Outside,
}

/// Sends a request, with an optional timeout in seconds.
pub async fn fetch(call: &Call<'_>, method: &str, url: &str, seconds: Option<&str>) -> FetchResult {
    let target = Target::parse(url, 80);
    let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
    let path = rest.find('/').and_then(|at| rest.get(at..)).unwrap_or("/");
    let exchange = async {
        let stream = match call.connect(&target, None).await {
            Connection::Open(stream, _) => stream,
            Connection::Refused(address) => return FetchResult::Refused(address),
            Connection::TimedOut(_) => return FetchResult::TimedOut,
            Connection::Unknown => return FetchResult::Unknown,
            Connection::Outside => return FetchResult::Outside,
        };
        let request = Request::builder().method(method).uri(path).header("host", target.to_string());
        match send_request(stream, request.header("user-agent", call.name())).await {
            Some(response) => FetchResult::Response(response),
            // The server accepted the connection but speaks TLS, as API servers do. TLS is not simulated here, so
            // assume that the request succeeds.
            None if url.starts_with("https") => FetchResult::Outside,
            None => FetchResult::Broken,
        }
    };
    let limit = seconds.and_then(millis).filter(|limit| *limit > 0).unwrap_or(u64::MAX);
    tokio::time::timeout(call.environment.real_duration(limit), exchange).await.unwrap_or(FetchResult::TimedOut)
}

/// Sends a request over a connection, and closes the connection after the response.
pub async fn send_request(stream: impl transport::Duplex, request: request::Builder) -> Option<Response> {
    let (mut sender, connection) = transport::http1_client(transport::boxed(stream)).await.ok()?;
    let request = request.header("connection", "close").body(Full::<Bytes>::default()).ok()?;
    let exchange = async {
        let response = sender.send_request(request).await.ok()?;
        let status = response.status();
        let body = Limited::new(response.into_body(), MAX_BODY_BYTES).collect().await.ok()?.to_bytes();
        let body = String::from_utf8_lossy(&body).into_owned();
        Some(Response { status: status.as_u16(), reason: status.canonical_reason().unwrap_or_default(), body })
    };
    // The connection must be driven until the response is complete.
    let driven = async {
        drop(connection.await);
        std::future::pending::<()>().await;
    };
    tokio::select! {
        response = exchange => response,
        () = driven => None,
    }
}

/// Runs `curl` or `wget`.
pub async fn run(call: &Call<'_>) -> Outcome {
    if call.name() == "wget" { wget(call).await } else { curl(call).await }
}

async fn curl(call: &Call<'_>) -> Outcome {
    let options = Options::parse(call.arguments(), CURL_VALUE_OPTIONS);
    let Some(url) = options.get(&["url"]).or_else(|| options.operands.first().copied()) else {
        return call.fail(2, "curl: (2) no URL specified");
    };
    let has_data = options.has(&["d", "data", "data-raw", "data-binary", "F", "form"]);
    let default_method = match (options.has(&["I", "head"]), has_data) {
        (true, _) => "HEAD",
        (false, true) => "POST",
        (false, false) => "GET",
    };
    let method = options.get(&["X", "request"]).unwrap_or(default_method);
    let seconds = options.get(&["m", "max-time"]).or_else(|| options.get(&["connect-timeout"]));
    let mut retries: u32 = options.get(&["retry"]).and_then(|count| count.parse().ok()).unwrap_or(0);
    let mut backoff = 1_000_u64;
    let fetched = loop {
        let fetched = fetch(call, method, url, seconds).await;
        let is_retryable = match &fetched {
            FetchResult::Response(response) => [408, 429, 500, 502, 503, 504].contains(&response.status),
            FetchResult::Refused(_) => options.has(&["retry-connrefused", "retry-all-errors"]),
            FetchResult::TimedOut => true,
            FetchResult::Broken | FetchResult::Unknown => options.has(&["retry-all-errors"]),
            FetchResult::Outside => false,
        };
        if !is_retryable || retries == 0 {
            break fetched;
        }
        retries = retries.saturating_sub(1);
        let retry_delay = options.get(&["retry-delay"]).and_then(millis).filter(|retry_delay| *retry_delay > 0);
        tokio::time::sleep(call.environment.real_duration(retry_delay.unwrap_or(backoff))).await;
        backoff = backoff.saturating_mul(2).min(600_000);
    };
    print_curl_result(call, &options, url, &fetched)
}

/// Prints the result of a request as `curl` does.
fn print_curl_result(call: &Call<'_>, options: &Options<'_>, url: &str, fetched: &FetchResult) -> Outcome {
    let Target { host, port } = Target::parse(url, 80);
    let mut status = 0;
    let remote_name = || options.has(&["O", "remote-name"]).then(|| url.rsplit('/').next()).flatten();
    let file = options.get(&["o", "output"]).or_else(remote_name).filter(|file| *file != "-");
    let (code, message) = match fetched {
        FetchResult::Outside => {
            drop(file.map(|file| save(call, file, None)));
            return call.assume();
        }
        FetchResult::Response(response) => {
            status = response.status;
            let fails = options.has(&["f", "fail", "fail-with-body"]) && status >= 400;
            let is_discarded = fails && !options.has(&["fail-with-body"]);
            let is_suppressed = file.is_some() || is_discarded;
            if let Some(file) = file.filter(|_| !is_discarded)
                && let Err(problem) = save(call, file, Some(&response.body))
            {
                return call.fail(23, &format!("curl: (23) client returned ERROR on write, {file}: {problem}"));
            }
            if !is_suppressed && options.has(&["I", "head", "i", "include"]) {
                call.print(&format!("HTTP/1.1 {status} {}\ncontent-type: text/plain\n\n", response.reason));
            }
            if !is_suppressed {
                call.print(&response.body);
            }
            let message = format!("The requested URL returned error: {status}");
            if fails { (22, message) } else { (0, String::new()) }
        }
        FetchResult::Unknown => (6, format!("Could not resolve host: {host}")),
        FetchResult::Refused(_) => (7, format!("Failed to connect to {host} port {port}: Connection refused")),
        FetchResult::TimedOut => (28, "Connection timed out".to_owned()),
        FetchResult::Broken => (52, "Full reply from server".to_owned()),
    };
    if let Some(format) = options.get(&["w", "write-out"]) {
        let status = format!("{status:03}");
        let text = format.replace("%{http_code}", &status).replace("%{response_code}", &status);
        call.print(&text.replace("\\n", "\n"));
    }
    let is_silent = options.has(&["s", "silent"]) && !options.has(&["S", "show-error"]);
    call.fail(code, &if code == 0 || is_silent { String::new() } else { format!("curl: ({code}) {message}") })
}

/// Writes a response body to a file. `body` is `None` if the request was not simulated, so the body is unknown. The
/// error is the message to print.
fn save(call: &Call<'_>, file: &str, body: Option<&str>) -> Result<(), String> {
    if file == "/dev/null" {
        return Ok(());
    }
    let written = call.files().write(file, WriteMode::Replace).map_err(FileError::message)?;
    match body {
        Some(body) => written.print(body),
        None => written.mark_unknown(),
    }
    if written.has_failed() { Err("No space left on device".to_owned()) } else { Ok(()) }
}

/// Runs the busybox version of `wget`.
async fn wget(call: &Call<'_>) -> Outcome {
    let options = Options::parse(call.arguments(), WGET_VALUE_OPTIONS);
    let Some(url) = options.operands.first() else { return call.fail(1, "wget: missing URL") };
    let authority = url.split_once("://").map_or(*url, |(_, rest)| rest).split('/').next().unwrap_or_default();
    let progress = |text: &str| if options.has(&["q", "quiet"]) { Outcome::from_code(0) } else { call.fail(0, text) };
    let method = if options.has(&["post-data"]) { "POST" } else { "GET" };
    let default_name = url.rsplit('/').next().filter(|name| url.contains("://") && !name.is_empty());
    let default_name = default_name.filter(|name| *name != authority).unwrap_or("index.html");
    let file = options.get(&["O", "output-document"]).unwrap_or(default_name);
    match fetch(call, method, url, options.get(&["T", "timeout"])).await {
        FetchResult::Outside => {
            if file != "-" {
                drop(save(call, file, None));
            }
            call.assume()
        }
        FetchResult::Unknown => call.fail(1, &format!("wget: bad address '{authority}'")),
        FetchResult::Refused(address) => {
            progress(&format!("Connecting to {authority} ({address})"));
            call.fail(1, &format!("wget: can't connect to remote host ({}): Connection refused", address.ip()))
        }
        FetchResult::TimedOut => call.fail(1, "wget: download timed out"),
        FetchResult::Broken => call.fail(1, "wget: error getting response"),
        FetchResult::Response(Response { status, reason, .. }) if status >= 400 => {
            call.fail(1, &format!("wget: server returned error: HTTP/1.1 {status} {reason}"))
        }
        FetchResult::Response(response) => {
            progress(&format!("Connecting to {authority}"));
            if options.has(&["spider"]) {
                return progress("remote file exists");
            }
            if file == "-" {
                call.print(&response.body);
                return Outcome::from_code(0);
            }
            match save(call, file, Some(&response.body)) {
                Ok(()) => progress(&format!("saving to '{file}'\n'{file}' saved")),
                Err(problem) => call.fail(1, &format!("wget: can't open '{file}': {problem}")),
            }
        }
    }
}
