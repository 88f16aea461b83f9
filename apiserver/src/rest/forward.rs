//! `portforward`: carries connections to the ports of a pod.

use std::collections::BTreeMap;

use axum::extract::Request;
use axum::response::Response;
use bytes::Bytes;
use futures_util::StreamExt;
use squall_api::Error;
use squall_platform::task::JoinSet;
use tokio::sync::mpsc;

use super::query::Query;
use crate::handlers::{Handlers, Ports};
use crate::request::ResourceRef;
use crate::streams::{Headers, InboundEvent, OutboundEvent, QUEUE_CAPACITY, StreamId, Streams, Upgrade};

/// The WebSocket subprotocols. The first tunnels SPDY, and is the one that kubectl uses. The others have a pair of
/// channels per port.
const WEBSOCKET_PROTOCOLS: [&str; 4] =
    ["SPDY/3.1+portforward.k8s.io", "v4.channel.k8s.io", "v4.base64.channel.k8s.io", ""];
const SPDY_PROTOCOLS: [&str; 2] = ["portforward.k8s.io", ""];
/// The maximum number of concurrent forwarded connections per client.
const MAX_CONNECTIONS: usize = 1_024;

/// Serves a port-forward request.
pub async fn serve(handlers: Handlers, resource: ResourceRef, request: Request) -> Result<Response, Error> {
    let ports = handlers.ports(&resource).await?;
    let query = Query::parse(request.uri())?;
    let (mut parts, _) = request.into_parts();
    let upgrade = Upgrade::negotiate(&mut parts, &WEBSOCKET_PROTOCOLS, &SPDY_PROTOCOLS).await?;
    let fixed_ports = if upgrade.has_headers() { Vec::new() } else { parse_ports(&query)? };
    Ok(upgrade.accept(|streams| relay(ports, streams, fixed_ports)))
}

/// Parses the `ports` parameter, for example `ports=80,443`. Clients whose protocol cannot open streams list their
/// ports this way.
fn parse_ports(query: &Query) -> Result<Vec<u16>, Error> {
    let texts: Vec<&str> = query.all("ports").flat_map(|text| text.split(',')).collect();
    if texts.is_empty() || texts.len() > usize::from(u8::MAX / 2) {
        return Err(Error::bad_request("query parameter \"ports\" is required, with 1 to 127 ports"));
    }
    texts.into_iter().map(parse_port).collect()
}

fn parse_port(text: &str) -> Result<u16, Error> {
    let parsed = text.parse().ok().filter(|port| *port != 0);
    parsed.ok_or_else(|| Error::bad_request(format!("unable to parse {text:?} as a port")))
}

/// The data stream and the error stream of one forwarded connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct StreamPair {
    port: u16,
    data: StreamId,
    error: StreamId,
}

/// Streams that are waiting for the other stream of their pair. The key is the request ID, and the value is the
/// stream's ID and its port.
#[derive(Debug, Default)]
struct PendingStreams(BTreeMap<u64, (StreamId, u16)>);

impl PendingStreams {
    /// Adds a stream. Returns the pair once both streams are open.
    fn add(&mut self, id: StreamId, headers: &Headers) -> Option<StreamPair> {
        let text = |name: &str| headers.get(name).map_or("", String::as_str);
        let is_data = text("streamtype") == "data";
        let port = parse_port(text("port")).ok()?;
        let request = match text("requestid") {
            // Kubernetes: old clients send no request ID, and open the error stream directly before the data stream.
            "" => id.saturating_sub(if is_data { 2 } else { 0 }).into(),
            request_id => request_id.parse().ok()?,
        };
        match self.0.remove(&request) {
            Some((error, _)) if is_data => Some(StreamPair { port, data: id, error }),
            Some((data, port)) => Some(StreamPair { port, data, error: id }),
            None if self.0.len() < MAX_CONNECTIONS => {
                self.0.insert(request, (id, port));
                None
            }
            None => None,
        }
    }
}

/// Relays connections until the client disconnects.
async fn relay(ports: Ports, streams: Streams, fixed_ports: Vec<u16>) {
    let Streams { mut received, sent } = streams;
    let mut tasks = JoinSet::new();
    let mut pending = PendingStreams::default();
    let is_fixed = !fixed_ports.is_empty();
    let mut inputs: BTreeMap<StreamId, mpsc::Sender<Bytes>> = BTreeMap::new();
    for (channel_id, port) in (0_u32..).step_by(2).zip(fixed_ports) {
        let pair = StreamPair { port, data: channel_id, error: channel_id.saturating_add(1) };
        // Kubernetes: the first message on each channel is its port number.
        for channel in [pair.data, pair.error] {
            drop(sent.send(OutboundEvent::Data(channel, Bytes::copy_from_slice(&port.to_le_bytes()))).await);
        }
        inputs.insert(pair.data, connect(&mut tasks, &ports, pair, &sent));
    }
    loop {
        tokio::select! {
            Some(_) = tasks.join_next() => {
                inputs.retain(|_, input| !input.is_closed());
                // A client that lists its ports in the query opens no further connections.
                if is_fixed && tasks.is_empty() {
                    return;
                }
            }
            event = received.recv() => match event {
                Some(InboundEvent::Opened(id, headers)) => match pending.add(id, &headers) {
                    Some(pair) if tasks.len() < MAX_CONNECTIONS => {
                        inputs.insert(pair.data, connect(&mut tasks, &ports, pair, &sent));
                    }
                    Some(pair) => report_error(&sent, pair, "too many concurrent connections".to_owned()).await,
                    None => {}
                },
                Some(InboundEvent::Data(id, bytes)) => {
                    // As in Kubernetes, if the server behind one port does not read, all other ports are blocked too,
                    // because they share the client's connection.
                    if let Some(input) = inputs.get(&id) {
                        tokio::select! {
                            _ = input.send(bytes) => {}
                            () = sent.closed() => return,
                        }
                    }
                }
                Some(InboundEvent::Ended(id)) => drop(inputs.remove(&id)),
                None => return,
            }
        }
    }
}

fn connect(
    tasks: &mut JoinSet<()>,
    ports: &Ports,
    pair: StreamPair,
    sent: &mpsc::Sender<OutboundEvent>,
) -> mpsc::Sender<Bytes> {
    let (input, reading) = mpsc::channel(QUEUE_CAPACITY);
    let ports = ports.clone();
    let sent = sent.clone();
    tasks.spawn(async move {
        let mut output = match ports.connect(pair.port, reading).await {
            Ok(output) => output,
            Err(reason) => return report_error(&sent, pair, reason).await,
        };
        while let Some(chunk) = output.next().await {
            match chunk {
                Ok(bytes) => drop(sent.send(OutboundEvent::Data(pair.data, bytes)).await),
                Err(reason) => return report_error(&sent, pair, reason).await,
            }
        }
        close_pair(&sent, pair).await;
    });
    input
}

async fn report_error(sent: &mpsc::Sender<OutboundEvent>, pair: StreamPair, reason: String) {
    drop(sent.send(OutboundEvent::Data(pair.error, reason.into())).await);
    close_pair(sent, pair).await;
}

async fn close_pair(sent: &mpsc::Sender<OutboundEvent>, pair: StreamPair) {
    for id in [pair.error, pair.data] {
        drop(sent.send(OutboundEvent::End(id)).await);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(kind: &str, port: &str, request: &str) -> Headers {
        let pairs = [("streamtype", kind), ("port", port), ("requestid", request)];
        pairs.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }

    #[test]
    fn streams_are_paired_by_request_id() {
        let mut pending = PendingStreams::default();
        assert_eq!(pending.add(1, &headers("error", "80", "0")), None);
        assert_eq!(pending.add(3, &headers("error", "81", "1")), None);
        assert_eq!(pending.add(5, &headers("data", "81", "1")), Some(StreamPair { port: 81, data: 5, error: 3 }));
        assert_eq!(pending.add(7, &headers("data", "80", "0")), Some(StreamPair { port: 80, data: 7, error: 1 }));
        assert_eq!(pending.add(9, &headers("error", "90", "")), None);
        assert_eq!(pending.add(11, &headers("data", "90", "")), Some(StreamPair { port: 90, data: 11, error: 9 }));
        assert_eq!(pending.add(13, &headers("data", "no", "2")), None);
        assert!(pending.0.is_empty());
    }

    #[test]
    fn ports_parameter_is_validated() {
        let read = |query: &str| parse_ports(&Query::parse(&format!("/?{query}").parse().unwrap()).unwrap());
        assert_eq!(read("ports=80,443&ports=8080"), Ok(vec![80, 443, 8080]));
        for query in ["", "ports=", "ports=0", "ports=70000", &format!("ports=1{}", ",1".repeat(127))] {
            assert!(read(query).is_err(), "{query}");
        }
    }
}
