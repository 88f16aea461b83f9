//! Tracing spans for the writes that this apiserver serves.

use squall_server::traces::{Hop, Span, tracer};
use uuid::Uuid;

use crate::request::{ResourceRef, WriteOptions};

/// Starts the span of a write. The span ends on drop. A write without a request ID is assigned one, which identifies
/// its transactions, and links the spans of the other apiservers to it.
pub(super) fn start_write_span(
    verb: &str,
    resource: &ResourceRef,
    options: WriteOptions,
) -> (WriteOptions, Option<Span>) {
    let id = options.request_id.unwrap_or_else(|| Uuid::new_v4().into_bytes());
    if tracer().is_none() {
        return (WriteOptions { request_id: Some(id), ..options }, None);
    }
    let name = resource.key().unwrap_or_else(|_| resource.kind.info().plural.to_owned());
    let span = Span::start(Hop::Serve, id).map(|span| span.with("verb", verb.to_owned()).with("object", name));
    let span = if options.request_id.is_none() { span.map(Span::into_root) } else { span };
    (WriteOptions { request_id: Some(id), ..options }, span)
}
