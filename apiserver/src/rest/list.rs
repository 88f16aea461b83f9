//! Encodes lists. Plain JSON and protobuf are written in batches, so that a long list is never encoded as a whole.

use std::collections::VecDeque;

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use futures_util::stream;
use http::StatusCode;
use prost::Message;
use prost::encoding::{encode_varint, encoded_len_varint};
use serde_json::json;
use squall_api::kinds::Typed;
use squall_api::metav1::v1::ListMeta;
use squall_api::{Error, Kind};
use squall_platform::task;
use tokio::runtime::Handle;
use tokio::sync::mpsc;

use super::accept::{Encoding, Shape};
use super::encode::{ResponseWriter, envelope_head};
use super::table;
use crate::front::fairness::{ResponseBytes, acquire_turn};
use crate::heavy::HEAVY_BYTES;
use crate::registry::{Listing, decode_stored, encoded_any_len, stored_to_any};
use crate::request::ServedKind;
use crate::store::Entry;

/// The size at which a batch is sent.
const BATCH_BYTES: usize = 16 << 10;
/// The tag of field 1, length-delimited: `metadata` of every list.
const METADATA: u8 = 1 << 3 | 2;
/// The tag of field 2, length-delimited: `items` of every list.
const ITEMS: u8 = 2 << 3 | 2;

/// Returns the metadata of a list.
fn list_meta(listing: &Listing) -> ListMeta {
    ListMeta {
        resource_version: listing.revision.to_string(),
        r#continue: listing.next.as_ref().map(|page| page.token()).unwrap_or_default(),
        remaining_item_count: listing.remaining.and_then(|count| i64::try_from(count).ok()),
        ..ListMeta::default()
    }
}

/// Responds to a list request. A list with large objects is encoded on the `heavy` runtime instead of the main thread.
/// It also reserves more of the caller's budget for unread response bytes.
pub fn respond(listing: Listing, writer: &ResponseWriter, heavy: Option<&Handle>) -> Result<Response, Error> {
    let largest = listing.entries.iter().map(|entry| entry.value.len()).max().unwrap_or(0);
    let heavy = heavy.filter(|_| largest >= HEAVY_BYTES);
    let mut response = encode_list(listing, writer, heavy)?;
    if largest >= BATCH_BYTES {
        // Reserve four times the largest object. Two objects are in memory at once (one is encoded while another waits
        // to be sent), and JSON takes about twice the stored size.
        response.extensions_mut().insert(ResponseBytes(largest.saturating_mul(4)));
    }
    Ok(response)
}

fn encode_list(listing: Listing, writer: &ResponseWriter, heavy: Option<&Handle>) -> Result<Response, Error> {
    let meta = list_meta(&listing);
    let served = listing.served;
    let entries = VecDeque::from(listing.entries);
    match (writer.format.shape, writer.format.encoding) {
        (Shape::Objects, Encoding::Protobuf) => Ok(protobuf(served.kind, &meta, entries, writer, heavy)),
        (shape, _) => {
            let (head, tail) = json_frame(&served, &meta, shape)?;
            let include = writer.include;
            let now = squall_platform::time::now();
            // Kubernetes only includes `kind` in the items of custom kinds.
            let typed = if served.version.is_some() { Typed::Yes } else { Typed::No };
            let item = move |entry: &Entry| -> Result<Vec<u8>, Error> {
                let object = decode_stored(&served, entry)?;
                match shape {
                    Shape::Objects => Ok(object.to_json_text(typed)),
                    Shape::Table => serde_json::to_vec(&table::row(&object, include, now)).map_err(Error::internal),
                    Shape::Metadata => serde_json::to_vec(&table::partial(&object)).map_err(Error::internal),
                }
            };
            if writer.is_plain_json() {
                return Ok(writer.stream(stream_batches(head, entries, tail, b",", item, heavy), StatusCode::OK));
            }
            let mut text = head;
            for (index, entry) in entries.iter().enumerate() {
                text.extend(if index == 0 { &b""[..] } else { &b","[..] });
                text.extend(item(entry)?);
            }
            text.extend(tail);
            writer.text(text, StatusCode::OK)
        }
    }
}

/// Returns the text before and after the items.
fn json_frame(served: &ServedKind, meta: &ListMeta, shape: Shape) -> Result<(Vec<u8>, Vec<u8>), Error> {
    let info = served.kind.info();
    let meta = serde_json::to_value(meta).map_err(Error::internal)?;
    let head = match shape {
        Shape::Objects => {
            let kind = served.list_kind();
            let version = info.api_version();
            format!("{{\"kind\":{kind:?},\"apiVersion\":{version:?},\"metadata\":{meta},\"items\":[")
        }
        Shape::Metadata => format!(
            "{{\"kind\":\"PartialObjectMetadataList\",\"apiVersion\":\"meta.k8s.io/v1\",\"metadata\":{meta},\"items\":["
        ),
        Shape::Table => {
            let columns = json!(served.columns());
            format!(
                "{{\"kind\":\"Table\",\"apiVersion\":\"meta.k8s.io/v1\",\"metadata\":{meta},\"columnDefinitions\":{columns},\"rows\":["
            )
        }
    };
    Ok((head.into_bytes(), b"]}\n".to_vec()))
}

/// Streams a list in batches. A separate task encodes the next batch once the connection has taken the previous one.
///
/// Encoding a batch needs a turn (see [`acquire_turn`]). The body cannot wait for the turn itself: it is not polled
/// while the client does not read, so it would keep its turn and block other responses.
fn stream_batches(
    head: Vec<u8>,
    entries: VecDeque<Entry>,
    tail: Vec<u8>,
    separator: &'static [u8],
    item: impl Fn(&Entry) -> Result<Vec<u8>, Error> + Send + 'static,
    heavy: Option<&Handle>,
) -> Body {
    let mut batches = Batches { entries, tail, separator, item };
    let (sender, receiver) = mpsc::channel(1);
    let work = async move {
        let mut chunk = head;
        // `reserve` fails once the client has disconnected.
        while let Ok(permit) = sender.reserve().await {
            let turn = acquire_turn().await;
            let result = batches.write(chunk);
            drop(turn);
            // An error aborts the response, so the client notices that the list is incomplete.
            let is_last = batches.entries.is_empty() || result.is_err();
            permit.send(result.map_err(std::io::Error::other));
            if is_last {
                return;
            }
            chunk = Vec::new();
        }
    };
    match heavy {
        #[expect(clippy::disallowed_methods, reason = "only a real process has a heavy thread")]
        Some(heavy) => drop(heavy.spawn(work)),
        None => drop(task::spawn(work)),
    }
    Body::from_stream(stream::unfold(receiver, |mut receiver| async move { Some((receiver.recv().await?, receiver)) }))
}

/// The part of a list that has not been encoded yet.
struct Batches<F> {
    entries: VecDeque<Entry>,
    tail: Vec<u8>,
    separator: &'static [u8],
    item: F,
}

impl<F: Fn(&Entry) -> Result<Vec<u8>, Error>> Batches<F> {
    /// Appends the next objects to `chunk`, and the tail after the last object. The first chunk starts with the list's
    /// head; later chunks start empty.
    fn write(&mut self, mut chunk: Vec<u8>) -> Result<Bytes, Error> {
        let mut is_first = !chunk.is_empty();
        while chunk.len() < BATCH_BYTES
            && let Some(entry) = self.entries.pop_front()
        {
            if !std::mem::take(&mut is_first) {
                chunk.extend(self.separator);
            }
            chunk.extend((self.item)(&entry)?);
        }
        if self.entries.is_empty() {
            chunk.extend(&self.tail);
        }
        Ok(chunk.into())
    }
}

/// Responds in Kubernetes' protobuf, which states the length of the list in advance.
fn protobuf(
    kind: Kind,
    meta: &ListMeta,
    entries: VecDeque<Entry>,
    writer: &ResponseWriter,
    heavy: Option<&Handle>,
) -> Response {
    let info = kind.info();
    let meta = meta.encode_to_vec();
    let framed = |length: usize| encoded_len_varint(length as u64).saturating_add(1).saturating_add(length);
    let items = entries.iter().map(|entry| framed(encoded_any_len(&entry.value, entry.mod_revision)));
    let length = items.fold(framed(meta.len()), usize::saturating_add);
    let mut head = envelope_head(length, &format!("{}List", info.kind), &info.api_version());
    put_framed(METADATA, &meta, &mut head);
    let item = move |entry: &Entry| {
        let mut framed = Vec::new();
        put_framed(ITEMS, &stored_to_any(kind, &entry.value, entry.mod_revision).value, &mut framed);
        Ok(framed)
    };
    let body = stream_batches(head, entries, Vec::new(), b"", item, heavy);
    writer.stream(body, StatusCode::OK)
}

fn put_framed(tag: u8, content: &[u8], out: &mut Vec<u8>) {
    out.push(tag);
    encode_varint(content.len() as u64, out);
    out.extend(content);
}
