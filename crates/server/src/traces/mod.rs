//! Distributed traces of writes, with a span for each hop: from the client, through the disks of a quorum, to the
//! watches that deliver the write.
//!
//! Spans are exported over OTLP if `OTEL_EXPORTER_OTLP_ENDPOINT` is set. Otherwise a hop costs only one check of a
//! static. `environment` reads the OpenTelemetry variables, and `collector` sends the spans.
//!
//! No trace context is propagated. The request ID, which every member already sees, is the trace ID, and each span ID
//! is derived from it.

mod collector;
mod environment;
mod hop;
mod recent;
mod span;
mod tracer;

pub use hop::{Hop, Request};
pub use span::Span;
pub use tracer::{Attributes, TraceGuard, Tracer, init, tracer};
