//! Downloads manifests from a web server on this machine.

use std::io::{Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::time::Duration;

use anyhow::{Context, ensure};
use squall_api::encoding;

/// The time to wait for the connection, and for each part of the response.
const TIMEOUT: Duration = Duration::from_secs(10);
/// The maximum size of a response.
const MAX_BYTES: usize = 8 << 20;

/// Returns whether a path on the command line is a URL.
pub fn is_url(path: &str) -> bool {
    path.starts_with("http://") || path.starts_with("https://")
}

/// Downloads the text at a URL. Only plain HTTP to a loopback address is allowed.
pub fn text(url: &str) -> anyhow::Result<String> {
    let rest = url.strip_prefix("http://").context("only http:// is supported")?;
    ensure!(!rest.contains(|c: char| c.is_whitespace() || c.is_control()), "the URL contains white space");
    let (authority, path) = rest.split_once('/').unwrap_or((rest, ""));
    let has_port = authority.rsplit_once(':').is_some_and(|(_, port)| !port.ends_with(']'));
    let address = if has_port { authority.to_owned() } else { format!("{authority}:80") };
    let local = address.to_socket_addrs()?.find(|address| address.ip().is_loopback());
    let mut stream =
        TcpStream::connect_timeout(&local.context("only addresses of this machine are allowed")?, TIMEOUT)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    // With HTTP/1.0 the body is not chunked, and ends with the connection.
    stream.write_all(format!("GET /{path} HTTP/1.0\r\nHost: {authority}\r\n\r\n").as_bytes())?;
    let mut response = Vec::new();
    stream.take(MAX_BYTES as u64 + 1).read_to_end(&mut response)?;
    ensure!(response.len() <= MAX_BYTES, "the response is larger than {} MiB", MAX_BYTES >> 20);
    let end = response.windows(4).position(|bytes| bytes == b"\r\n\r\n").context("the response is not HTTP")?;
    let head = String::from_utf8_lossy(&response[..end]);
    let status = head.lines().next().and_then(|line| line.split_once(' ')).map_or("", |(_, status)| status);
    ensure!(status.starts_with('2'), "the server reported {status}");
    encoding::text(&response[end + 4..]).map_err(anyhow::Error::msg)
}
