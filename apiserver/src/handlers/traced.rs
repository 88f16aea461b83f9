//! Tracing spans for the writes that this apiserver serves.

use squall_server::traces::{Hop, Span, tracer};
use uuid::Uuid;

use crate::request::{ResourceRef, WriteOptions};

/// Starts the span of a write. The span ends on drop. A write without a request ID is assigned one, so that the other
/// apiservers can link their spans to this write.
pub(super) fn start_write_span(
    verb: &str,
    resource: &ResourceRef,
    options: WriteOptions,
) -> (WriteOptions, Option<Span>) {
    if tracer().is_none() {
        return (options, None);
    }
    let id = options.request_id.unwrap_or_else(|| Uuid::new_v4().into_bytes());
    let name = resource.key().unwrap_or_else(|_| resource.kind.info().plural.to_owned());
    let span = Span::start(Hop::Serve, id).map(|span| span.with("verb", verb.to_owned()).with("object", name));
    let span = if options.request_id.is_none() { span.map(Span::into_root) } else { span };
    (WriteOptions { request_id: Some(id), ..options }, span)
}
