//! An HTTP server on loopback that can imitate a registry, and can fail in ways that a real one does not on demand.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::thread;

use parking_lot::Mutex;

use super::builder::{Blobs, ImageBuilder};
use crate::digest::sha256;

/// The first byte of a TLS connection.
const TLS_HANDSHAKE: u8 = 0x16;

/// A server that runs until the process exits.
#[derive(Debug)]
pub struct MockServer {
    pub address: SocketAddr,
    requests: Arc<Mutex<Vec<Request>>>,
}

/// A request that the server received.
#[derive(Debug, Clone)]
pub struct Request {
    pub method: String,
    /// The path with its query.
    pub path: String,
    pub body: String,
    headers: BTreeMap<String, String>,
}

/// A response to send.
#[derive(Debug, Clone)]
#[must_use]
pub struct Reply {
    pub body: Vec<u8>,
    status: u16,
    headers: String,
    stalls: bool,
}

impl MockServer {
    pub fn start(handler: impl Fn(&Request) -> Reply + Send + Sync + 'static) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let server = Self { address: listener.local_addr().unwrap(), requests: Arc::default() };
        let requests = Arc::clone(&server.requests);
        let handler = Arc::new(move |request: &Request| {
            requests.lock().push(request.clone());
            handler(request)
        });
        thread::spawn(move || {
            for stream in listener.incoming() {
                let handler = Arc::clone(&handler);
                thread::spawn(move || serve(&stream?, &*handler));
            }
        });
        server
    }

    /// Returns the requests so far whose path contains `text`.
    #[must_use]
    pub fn requests(&self, text: &str) -> Vec<Request> {
        self.requests.lock().iter().filter(|request| request.path.contains(text)).cloned().collect()
    }
}

impl Request {
    /// Returns the header with this lowercase name, or an empty string.
    #[must_use]
    pub fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", String::as_str)
    }
}

impl Reply {
    pub fn new(status: u16, body: impl Into<Vec<u8>>) -> Self {
        Self { body: body.into(), status, headers: String::new(), stalls: false }
    }

    pub fn header(self, name: &str, value: &str) -> Self {
        Self { headers: format!("{}{name}: {value}\r\n", self.headers), ..self }
    }

    /// Sends half of the body, and then closes the connection.
    pub fn truncated(mut self) -> Self {
        let length = self.body.len();
        self.body.truncate(length / 2);
        self.header("content-length", &length.to_string())
    }

    /// Sends half of the body, and then waits until the client closes the connection.
    pub fn stalled(self) -> Self {
        Self { stalls: true, ..self.truncated() }
    }

    /// Returns whether the body is a layer of an [`ImageBuilder`].
    #[must_use]
    pub fn is_layer(&self) -> bool {
        self.body.starts_with(&[0x1f, 0x8b])
    }
}

impl Blobs {
    /// Adds an image, and makes its manifest available under a tag.
    pub fn tag(&mut self, tag: &str, image: &ImageBuilder) {
        let manifest = image.manifest(self);
        self.0.insert(tag.to_owned(), manifest.to_string().into_bytes());
    }

    /// Responds as a registry does that has these blobs and tags in every repository.
    pub fn reply(&self, request: &Request) -> Reply {
        match request.path.rsplit('/').next().and_then(|reference| self.0.get(reference)) {
            Some(bytes) => Reply::new(200, bytes.clone()).header("docker-content-digest", &sha256(bytes)),
            None => Reply::new(404, r#"{"errors": [{"message": "manifest unknown"}]}"#),
        }
    }
}

fn serve(mut stream: &TcpStream, handler: &dyn Fn(&Request) -> Reply) -> io::Result<()> {
    let mut input = BufReader::new(stream);
    if input.fill_buf()?.first().is_none_or(|byte| *byte == TLS_HANDSHAKE) {
        return stream.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n");
    }
    let lines: Vec<_> = input.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
    let words: Vec<_> = lines[0].split(' ').collect();
    let headers = lines.iter().filter_map(|line| line.split_once(": "));
    let headers = headers.map(|(name, value)| (name.to_lowercase(), value.to_owned())).collect();
    let mut request = Request { method: words[0].to_owned(), path: words[1].to_owned(), body: String::new(), headers };
    input.by_ref().take(request.header("content-length").parse().unwrap_or(0)).read_to_string(&mut request.body)?;
    let reply = handler(&request);
    write!(stream, "HTTP/1.1 {} Mock\r\nconnection: close\r\n{}\r\n", reply.status, reply.headers)?;
    if request.method != "HEAD" {
        stream.write_all(&reply.body)?;
    }
    if reply.stalls {
        io::copy(&mut input, &mut io::sink())?;
    }
    Ok(())
}
