//! Commands that connect to a port: `nc`, `telnet`, and bash's `/dev/tcp` redirection.

use squall_server::links::LinkStream;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::options::Options;
use super::target::Target;
use super::{Call, duration};
use crate::network::Connection;
use crate::value::{Outcome, Provenance, Value, bytes_of};

/// The names of these commands.
pub const NAMES: &[&str] = &["nc", "ncat", "netcat", "telnet"];

/// The maximum size of a response.
const MAX_RESPONSE_BYTES: u64 = 1 << 18;
/// The default timeout for a response.
const DEFAULT_TIMEOUT_MILLIS: u64 = 5_000;

/// Runs one of the commands in [`NAMES`].
pub async fn run(call: &Call<'_>) -> Outcome {
    let name = call.name();
    let options = Options::parse(call.arguments(), "w i p s q X x T I O o e");
    let (host, port) = match options.operands.as_slice() {
        [host, port, ..] => (*host, port.parse().ok()),
        [host] if name == "telnet" => (*host, Some(23)),
        _ => return call.fail(1, &format!("Usage: {name} [-z] [-w SECONDS] HOST PORT")),
    };
    let Some(port) = port else { return call.fail(1, &format!("{name}: bad port '{}'", options.operands.join(" "))) };
    let verbosity = options.count("v");
    match call.connect(&Target::new(Some(host), port), options.get(&["w"])).await {
        Connection::Open(stream, _) if !options.has(&["z"]) && call.streams.input.is_some() => {
            exchange_data(call, stream, options.get(&["w"])).await
        }
        Connection::Open(_, address) => {
            let message = if verbosity > 0 { format!("{host} ({address}) open") } else { String::new() };
            call.fail(0, &message)
        }
        Connection::Outside => call.assume(),
        Connection::Unknown => call.fail(1, &format!("{name}: bad address '{host}'")),
        Connection::Refused(address) if name == "telnet" => {
            call.fail(1, &format!("telnet: can't connect to remote host ({}): Connection refused", address.ip()))
        }
        // Busybox only prints this error with `-vv`.
        Connection::Refused(_) if verbosity < 2 => Outcome::from_code(1),
        Connection::Refused(address) => call.fail(1, &format!("{name}: {host} ({address}): Connection refused")),
        Connection::TimedOut(_) if verbosity < 1 => Outcome::from_code(1),
        Connection::TimedOut(address) => call.fail(1, &format!("{name}: {host} ({address}): Connection timed out")),
    }
}

/// Sends the input and prints the response.
async fn exchange_data(call: &Call<'_>, mut stream: LinkStream, seconds: Option<&str>) -> Outcome {
    let input = call.streams.input.as_deref().cloned().unwrap_or_default();
    if input.provenance == Provenance::Assumed || input.text.is_empty() {
        return call.assume();
    }
    let mut response = Vec::new();
    let exchange = async {
        stream.write_all(&bytes_of(&input.text)).await?;
        stream.take(MAX_RESPONSE_BYTES).read_to_end(&mut response).await
    };
    let limit = seconds.and_then(duration::millis).filter(|limit| *limit > 0).unwrap_or(DEFAULT_TIMEOUT_MILLIS);
    // Ignore a timeout, because many servers keep the connection open after responding.
    drop(tokio::time::timeout(call.environment.real_duration(limit), exchange).await);
    let response = Value::of_bytes(&response).text;
    if is_realistic(&response) {
        call.print(&response);
        return Outcome::from_code(0);
    }
    call.assume()
}

/// Returns whether a response is what the real server would send. Simulated servers only speak HTTP, and reject other
/// protocols with an empty 400 response. A real database, for example, would not respond that way.
fn is_realistic(response: &str) -> bool {
    let is_rejection = response.starts_with("HTTP/1.1 400") && !response.to_ascii_lowercase().contains("content-type");
    !response.is_empty() && !is_rejection
}

/// Opens a connection, as a redirection to `/dev/tcp/HOST/PORT` does.
pub async fn open(call: &Call<'_>, file: &Value, address: &str) -> Outcome {
    let Some((host, port)) = address.split_once('/') else { return Outcome::from_code(1) };
    if file.provenance == Provenance::Assumed {
        return Outcome::ASSUMED;
    }
    let Ok(port) = port.parse() else { return call.fail(1, &format!("bash: {port}: Servname not supported")) };
    let failed = |reason: &str| call.fail(1, &format!("bash: connect: {reason}\nbash: {}: {reason}", file.text));
    match call.connect(&Target::new(Some(host), port), None).await {
        Connection::Open(..) => Outcome::from_code(0),
        Connection::Outside => Outcome::ASSUMED,
        Connection::Unknown => call.fail(1, &format!("bash: {host}: Name or service not known")),
        Connection::Refused(_) => failed("Connection refused"),
        Connection::TimedOut(_) => failed("Connection timed out"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_400_response_is_not_realistic() {
        for (response, expected) in [
            ("", false),
            ("HTTP/1.1 400 Bad Request\r\ncontent-length: 0\r\n\r\n", false),
            ("HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\n\r\n400 Bad Request", true),
            ("HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n", true),
        ] {
            assert_eq!(is_realistic(response), expected, "{response}");
        }
    }
}
