//! `portforward`: carries connections to the ports of a pod.

use std::collections::BTreeMap;

use axum::extract::Request;
use axum::response::Response;
use bytes::Bytes;
use futures_util::StreamExt;
use squall_api::Error;
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use super::query::Query;
use crate::handlers::{Handlers, Ports};
use crate::request::ResourceRef;
use crate::streams::{Headers, Received, Sent, StreamId, Streams, Upgrade, WAITING};

/// The WebSocket subprotocols: tunneled SPDY, which kubectl uses, or a pair of channels per port.
const WEB: [&str; 4] = ["SPDY/3.1+portforward.k8s.io", "v4.channel.k8s.io", "v4.base64.channel.k8s.io", ""];
const SPDY: [&str; 2] = ["portforward.k8s.io", ""];
/// The maximum number of concurrent forwarded connections per client.
const MOST: usize = 1_024;

/// Serves a port-forward request.
pub async fn serve(handlers: Handlers, resource: ResourceRef, request: Request) -> Result<Response, Error> {
    let ports = handlers.ports(&resource).await?;
    let query = Query::parse(request.uri())?;
    let (mut parts, _) = request.into_parts();
    let upgrade = Upgrade::choose(&mut parts, &WEB, &SPDY).await?;
    let named = if upgrade.has_headers() { Vec::new() } else { numbers(&query)? };
    Ok(upgrade.accept(|streams| carry(ports, streams, named)))
}

/// Parses the ports of a client that does not open streams: `ports=80,443`.
fn numbers(query: &Query) -> Result<Vec<u16>, Error> {
    let texts: Vec<&str> = query.all("ports").flat_map(|text| text.split(',')).collect();
    if texts.is_empty() || texts.len() > usize::from(u8::MAX / 2) {
        return Err(Error::bad_request("query parameter \"ports\" is required, with 1 to 127 ports"));
    }
    texts.into_iter().map(number).collect()
}

fn number(text: &str) -> Result<u16, Error> {
    let parsed = text.parse().ok().filter(|port| *port != 0);
    parsed.ok_or_else(|| Error::bad_request(format!("unable to parse {text:?} as a port")))
}

/// The data stream and the error stream of one forwarded connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Pair {
    port: u16,
    data: StreamId,
    error: StreamId,
}

/// Streams that are waiting for the other stream of their pair, by request ID.
#[derive(Debug, Default)]
struct Halves(BTreeMap<u64, (StreamId, u16)>);

impl Halves {
    /// Adds a stream. Returns the pair once both streams are open.
    fn add(&mut self, id: StreamId, headers: &Headers) -> Option<Pair> {
        let text = |name: &str| headers.get(name).map_or("", String::as_str);
        let (is_data, port) = (text("streamtype") == "data", number(text("port")).ok()?);
        let request = match text("requestid") {
            // Kubernetes: old clients send no request ID, and open the error stream directly before the data stream.
            "" => id.saturating_sub(if is_data { 2 } else { 0 }).into(),
            named => named.parse().ok()?,
        };
        match self.0.remove(&request) {
            Some((error, _)) if is_data => Some(Pair { port, data: id, error }),
            Some((data, port)) => Some(Pair { port, data, error: id }),
            None if self.0.len() < MOST => {
                self.0.insert(request, (id, port));
                None
            }
            None => None,
        }
    }
}

/// Relays connections until the client disconnects.
async fn carry(ports: Ports, streams: Streams, named: Vec<u16>) {
    let Streams { mut received, sent } = streams;
    let (mut tasks, mut halves) = (JoinSet::new(), Halves::default());
    let is_fixed = !named.is_empty();
    let mut inputs: BTreeMap<StreamId, mpsc::Sender<Bytes>> = BTreeMap::new();
    for (place, port) in (0_u32..).step_by(2).zip(named) {
        let pair = Pair { port, data: place, error: place.saturating_add(1) };
        // Kubernetes: the first message on each channel is its port number.
        for channel in [pair.data, pair.error] {
            drop(sent.send(Sent::Data(channel, Bytes::copy_from_slice(&port.to_le_bytes()))).await);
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
            news = received.recv() => match news {
                Some(Received::Opened(id, headers)) => match halves.add(id, &headers) {
                    Some(pair) if tasks.len() < MOST => {
                        inputs.insert(pair.data, connect(&mut tasks, &ports, pair, &sent));
                    }
                    Some(pair) => report(&sent, pair, "too many concurrent connections".to_owned()).await,
                    None => {}
                },
                Some(Received::Data(id, bytes)) => {
                    // As in Kubernetes, a port that does not read blocks the others, because they share one connection.
                    if let Some(input) = inputs.get(&id) {
                        tokio::select! {
                            _ = input.send(bytes) => {}
                            () = sent.closed() => return,
                        }
                    }
                }
                Some(Received::Ended(id)) => drop(inputs.remove(&id)),
                None => return,
            }
        }
    }
}

fn connect(tasks: &mut JoinSet<()>, ports: &Ports, pair: Pair, sent: &mpsc::Sender<Sent>) -> mpsc::Sender<Bytes> {
    let (input, reading) = mpsc::channel(WAITING);
    let (ports, sent) = (ports.clone(), sent.clone());
    tasks.spawn(async move {
        let mut answer = match ports.connect(pair.port, reading).await {
            Ok(answer) => answer,
            Err(reason) => return report(&sent, pair, reason).await,
        };
        while let Some(piece) = answer.next().await {
            match piece {
                Ok(bytes) => drop(sent.send(Sent::Data(pair.data, bytes)).await),
                Err(reason) => return report(&sent, pair, reason).await,
            }
        }
        end(&sent, pair).await;
    });
    input
}

async fn report(sent: &mpsc::Sender<Sent>, pair: Pair, reason: String) {
    drop(sent.send(Sent::Data(pair.error, reason.into())).await);
    end(sent, pair).await;
}

async fn end(sent: &mpsc::Sender<Sent>, pair: Pair) {
    for id in [pair.error, pair.data] {
        drop(sent.send(Sent::End(id)).await);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(kind: &str, port: &str, request: &str) -> Headers {
        let words = [("streamtype", kind), ("port", port), ("requestid", request)];
        words.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }

    #[test]
    fn streams_find_the_other_one_of_their_pair() {
        let mut halves = Halves::default();
        assert_eq!(halves.add(1, &headers("error", "80", "0")), None);
        assert_eq!(halves.add(3, &headers("error", "81", "1")), None);
        assert_eq!(halves.add(5, &headers("data", "81", "1")), Some(Pair { port: 81, data: 5, error: 3 }));
        assert_eq!(halves.add(7, &headers("data", "80", "0")), Some(Pair { port: 80, data: 7, error: 1 }));
        assert_eq!(halves.add(9, &headers("error", "90", "")), None);
        assert_eq!(halves.add(11, &headers("data", "90", "")), Some(Pair { port: 90, data: 11, error: 9 }));
        assert_eq!(halves.add(13, &headers("data", "no", "2")), None);
        assert!(halves.0.is_empty());
    }

    #[test]
    fn ports_are_numbers() {
        let read = |query: &str| numbers(&Query::parse(&format!("/?{query}").parse().unwrap()).unwrap());
        assert_eq!(read("ports=80,443&ports=8080"), Ok(vec![80, 443, 8080]));
        for query in ["", "ports=", "ports=0", "ports=70000", &format!("ports=1{}", ",1".repeat(127))] {
            assert!(read(query).is_err(), "{query}");
        }
    }
}
