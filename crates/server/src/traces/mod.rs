//! Distributed traces of writes. A trace has a span for each hop of a write: from the client, through the disks of a
//! quorum, to the watches that deliver the write.
//!
//! Spans are exported over OTLP if `OTEL_EXPORTER_OTLP_ENDPOINT` is set. Otherwise tracing costs only one check of a
//! static variable per hop. The `environment` module reads the OpenTelemetry variables, and the `collector` module
//! sends the spans.
//!
//! No trace context is propagated between processes. Instead, the trace ID is derived from the request ID, which every
//! apiserver already sees. Each span ID is derived from the trace ID.

#![expect(clippy::disallowed_methods, reason = "only real processes export traces")]

mod collector;
mod environment;
mod hop;
mod recent;
mod span;
mod tracer;

pub use hop::{Hop, Request};
pub use span::Span;
pub use tracer::{Attributes, TraceGuard, Tracer, init, tracer};
