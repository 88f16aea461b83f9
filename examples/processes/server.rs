//! A small server with a classic mistake: it fills a cache before it listens. Without a readiness probe, requests are
//! routed to it during that time, and they fail. With `FIXED=1`, the server listens first, so early requests wait
//! instead of failing.

use std::io::{BufRead, BufReader, Result, Write};
use std::net::{TcpListener, TcpStream};
use std::time::Duration;
use std::{env, thread};

fn main() -> Result<()> {
    let variable = |name| env::var(name).unwrap_or_default();
    let listen = || TcpListener::bind(format!("{}:{}", variable("POD_IP"), variable("PORT")));
    let is_fixed = !variable("FIXED").is_empty();
    let early = if is_fixed { Some(listen()?) } else { None };
    println!("filling the cache");
    thread::sleep(Duration::from_millis(300));
    let listener = early.map_or_else(listen, Ok)?;
    println!("listening");
    let body = format!("This is rust running in pod {}\n", variable("HOSTNAME"));
    thread::scope(|scope| {
        for stream in listener.incoming().flatten() {
            scope.spawn(|| respond(stream, &body).inspect_err(|error| println!("a client is gone: {error}")));
        }
    });
    Ok(())
}

fn respond(mut stream: TcpStream, body: &str) -> Result<()> {
    for line in BufReader::new(&stream).lines() {
        if line?.is_empty() {
            break;
        }
    }
    let response = format!("HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}", body.len());
    stream.write_all(response.as_bytes())
}
