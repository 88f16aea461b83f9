//! `curl` and `wget`.

use std::net::SocketAddr;

use bytes::Bytes;
use http_body_util::{BodyExt, Empty, Limited};
use hyper::Request;
use hyper::http::request;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};

use super::Call;
use super::duration::millis;
use super::options::Options;
use super::target::Target;
use crate::runtime::files::{How, Problem};
use crate::runtime::network::Connection;
use crate::runtime::value::Outcome;

/// The names of these commands.
pub const NAMES: &[&str] = &["curl", "wget"];

/// The maximum size of a response body.
const LONGEST: usize = 1 << 18;

/// The `curl` options that take a value.
const OF_CURL: &str = "A b c C d D e E F H K m o P Q r T u U w x X Y y z cacert capath cert connect-timeout cookie data \
                       data-binary data-raw data-urlencode form header key max-time output proxy request resolve retry \
                       retry-delay retry-max-time unix-socket url user user-agent write-out";
/// The `wget` options that take a value.
const OF_WGET: &str = "a i o O P t T U w Y header output-document output-file password post-data timeout tries user \
                       user-agent wait waitretry";

/// An HTTP response.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Answer {
    /// The status code.
    pub status: u16,
    reason: &'static str,
    /// The body.
    pub body: String,
}

/// The result of a request.
#[derive(Debug, PartialEq, Eq)]
pub enum Fetched {
    /// A response was received.
    Answer(Answer),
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
pub async fn fetch(call: &Call<'_>, method: &str, url: &str, seconds: Option<&str>) -> Fetched {
    let target = Target::read(url, 80);
    let rest = url.split_once("://").map_or(url, |(_, rest)| rest);
    let path = rest.find('/').and_then(|at| rest.get(at..)).unwrap_or("/");
    let exchange = async {
        let stream = match call.connect(&target, None).await {
            Connection::Open(stream, _) => stream,
            Connection::Refused(address) => return Fetched::Refused(address),
            Connection::TimedOut(_) => return Fetched::TimedOut,
            Connection::Unknown => return Fetched::Unknown,
            Connection::Outside => return Fetched::Outside,
        };
        let request = Request::builder().method(method).uri(path).header("host", target.to_string());
        match exchanged(stream, request.header("user-agent", call.name())).await {
            Some(answer) => Fetched::Answer(answer),
            // API servers use TLS, which is not simulated here, so a successful connection counts as success.
            None if url.starts_with("https") => Fetched::Outside,
            None => Fetched::Broken,
        }
    };
    let limit = seconds.and_then(millis).filter(|limit| *limit > 0).unwrap_or(u64::MAX);
    tokio::time::timeout(call.place.lasts(limit), exchange).await.unwrap_or(Fetched::TimedOut)
}

/// Sends a request over a connection, and closes the connection after the response.
pub async fn exchanged<S: AsyncRead + AsyncWrite + Unpin>(stream: S, request: request::Builder) -> Option<Answer> {
    let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await.ok()?;
    let request = request.header("connection", "close").body(Empty::<Bytes>::new()).ok()?;
    let exchange = async {
        let response = sender.send_request(request).await.ok()?;
        let status = response.status();
        let body = Limited::new(response.into_body(), LONGEST).collect().await.ok()?.to_bytes();
        let body = String::from_utf8_lossy(&body).into_owned();
        Some(Answer { status: status.as_u16(), reason: status.canonical_reason().unwrap_or_default(), body })
    };
    // The connection must be driven until the response is complete.
    let driven = async {
        drop(connection.await);
        std::future::pending::<()>().await;
    };
    tokio::select! {
        answer = exchange => answer,
        () = driven => None,
    }
}

/// Runs `curl` or `wget`.
pub async fn run(call: &Call<'_>) -> Outcome {
    if call.name() == "wget" { wget(call).await } else { curl(call).await }
}

async fn curl(call: &Call<'_>) -> Outcome {
    let options = Options::read(call.arguments(), OF_CURL);
    let Some(url) = options.get(&["url"]).or_else(|| options.others.first().copied()) else {
        return call.fail(2, "curl: (2) no URL specified");
    };
    let has_data = options.has(&["d", "data", "data-raw", "data-binary", "F", "form"]);
    let usual = match (options.has(&["I", "head"]), has_data) {
        (true, _) => "HEAD",
        (false, true) => "POST",
        (false, false) => "GET",
    };
    let method = options.get(&["X", "request"]).unwrap_or(usual);
    let seconds = options.get(&["m", "max-time"]).or_else(|| options.get(&["connect-timeout"]));
    let mut retries: u32 = options.get(&["retry"]).and_then(|count| count.parse().ok()).unwrap_or(0);
    let mut pause = 1_000_u64;
    let fetched = loop {
        let fetched = fetch(call, method, url, seconds).await;
        let is_worth_it = match &fetched {
            Fetched::Answer(answer) => [408, 429, 500, 502, 503, 504].contains(&answer.status),
            Fetched::Refused(_) => options.has(&["retry-connrefused", "retry-all-errors"]),
            Fetched::TimedOut => true,
            Fetched::Broken | Fetched::Unknown => options.has(&["retry-all-errors"]),
            Fetched::Outside => false,
        };
        if !is_worth_it || retries == 0 {
            break fetched;
        }
        retries = retries.saturating_sub(1);
        let wanted = options.get(&["retry-delay"]).and_then(millis).filter(|wanted| *wanted > 0);
        tokio::time::sleep(call.place.lasts(wanted.unwrap_or(pause))).await;
        pause = pause.saturating_mul(2).min(600_000);
    };
    curled(call, &options, url, &fetched)
}

/// Prints the result of a request as `curl` does.
fn curled(call: &Call<'_>, options: &Options<'_>, url: &str, fetched: &Fetched) -> Outcome {
    let Target { host, port } = Target::read(url, 80);
    let mut status = 0;
    let own_name = || options.has(&["O", "remote-name"]).then(|| url.rsplit('/').next()).flatten();
    let file = options.get(&["o", "output"]).or_else(own_name).filter(|file| *file != "-");
    let (code, message) = match fetched {
        Fetched::Outside => {
            drop(file.map(|file| save(call, file, None)));
            return call.assume();
        }
        Fetched::Answer(answer) => {
            status = answer.status;
            let fails = options.has(&["f", "fail", "fail-with-body"]) && status >= 400;
            let is_lost = fails && !options.has(&["fail-with-body"]);
            let is_kept = file.is_some() || is_lost;
            if let Some(file) = file.filter(|_| !is_lost)
                && let Err(problem) = save(call, file, Some(&answer.body))
            {
                return call.fail(23, &format!("curl: (23) client returned ERROR on write, {file}: {problem}"));
            }
            if !is_kept && options.has(&["I", "head", "i", "include"]) {
                call.print(&format!("HTTP/1.1 {status} {}\ncontent-type: text/plain\n\n", answer.reason));
            }
            if !is_kept {
                call.print(&answer.body);
            }
            let message = format!("The requested URL returned error: {status}");
            if fails { (22, message) } else { (0, String::new()) }
        }
        Fetched::Unknown => (6, format!("Could not resolve host: {host}")),
        Fetched::Refused(_) => (7, format!("Failed to connect to {host} port {port}: Connection refused")),
        Fetched::TimedOut => (28, "Connection timed out".to_owned()),
        Fetched::Broken => (52, "Empty reply from server".to_owned()),
    };
    if let Some(format) = options.get(&["w", "write-out"]) {
        let status = format!("{status:03}");
        let text = format.replace("%{http_code}", &status).replace("%{response_code}", &status);
        call.print(&text.replace("\\n", "\n"));
    }
    let is_silent = options.has(&["s", "silent"]) && !options.has(&["S", "show-error"]);
    call.fail(code, &if code == 0 || is_silent { String::new() } else { format!("curl: ({code}) {message}") })
}

/// Writes a response body to a file. `None` means that the body is unknown. The error is the message to print.
fn save(call: &Call<'_>, file: &str, body: Option<&str>) -> Result<(), String> {
    if file == "/dev/null" {
        return Ok(());
    }
    let written = call.files().write(file, How::Replace).map_err(Problem::words)?;
    match body {
        Some(body) => written.print(body),
        None => written.assume(),
    }
    if written.has_failed() { Err("No space left on device".to_owned()) } else { Ok(()) }
}

/// Runs the busybox version of `wget`.
async fn wget(call: &Call<'_>) -> Outcome {
    let options = Options::read(call.arguments(), OF_WGET);
    let Some(url) = options.others.first() else { return call.fail(1, "wget: missing URL") };
    let authority = url.split_once("://").map_or(*url, |(_, rest)| rest).split('/').next().unwrap_or_default();
    let say = |text: &str| if options.has(&["q", "quiet"]) { Outcome::of(0) } else { call.fail(0, text) };
    let method = if options.has(&["post-data"]) { "POST" } else { "GET" };
    let usual = url.rsplit('/').next().filter(|name| url.contains("://") && !name.is_empty());
    let usual = usual.filter(|name| *name != authority).unwrap_or("index.html");
    let file = options.get(&["O", "output-document"]).unwrap_or(usual);
    match fetch(call, method, url, options.get(&["T", "timeout"])).await {
        Fetched::Outside => {
            if file != "-" {
                drop(save(call, file, None));
            }
            call.assume()
        }
        Fetched::Unknown => call.fail(1, &format!("wget: bad address '{authority}'")),
        Fetched::Refused(address) => {
            say(&format!("Connecting to {authority} ({address})"));
            call.fail(1, &format!("wget: can't connect to remote host ({}): Connection refused", address.ip()))
        }
        Fetched::TimedOut => call.fail(1, "wget: download timed out"),
        Fetched::Broken => call.fail(1, "wget: error getting response"),
        Fetched::Answer(Answer { status, reason, .. }) if status >= 400 => {
            call.fail(1, &format!("wget: server returned error: HTTP/1.1 {status} {reason}"))
        }
        Fetched::Answer(answer) => {
            say(&format!("Connecting to {authority}"));
            if options.has(&["spider"]) {
                return say("remote file exists");
            }
            if file == "-" {
                call.print(&answer.body);
                return Outcome::of(0);
            }
            match save(call, file, Some(&answer.body)) {
                Ok(()) => say(&format!("saving to '{file}'\n'{file}' saved")),
                Err(problem) => call.fail(1, &format!("wget: can't open '{file}': {problem}")),
            }
        }
    }
}
