//! The tracer of this process, which collects spans and exports them from a background thread.

use std::env;
use std::sync::OnceLock;
use std::time::{Duration, SystemTime};

use opentelemetry::trace::{SpanContext, SpanId, Status, TraceFlags, TraceId, TraceState};
use opentelemetry::{InstrumentationScope, KeyValue};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::trace::{BatchSpanProcessor, SpanData, SpanEvents, SpanLinks, SpanProcessor};

use crate::traces::collector::{HttpExporter, grpc_exporter};
use crate::traces::environment::{Protocol, Settings};
use crate::traces::hop::{Hop, Request, trace_of};
use crate::traces::recent::Recent;

/// How long to wait for the collector at shutdown.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_millis(500);

/// The attributes of a span, by name.
pub type Attributes = Vec<(&'static str, String)>;

static TRACER: OnceLock<Tracer> = OnceLock::new();

/// Sends spans to a collector.
#[derive(Debug)]
pub struct Tracer {
    processor: BatchSpanProcessor,
    scope: InstrumentationScope,
    /// Distinguishes this process from others that record the same hop.
    process: u64,
    /// A trace is sampled if its [`sampling_value`] is at most this threshold.
    sampling_threshold: u64,
    recent: Recent,
}

/// Returns this process's tracer, if tracing is on.
#[must_use]
pub fn tracer() -> Option<&'static Tracer> {
    TRACER.get()
}

/// A handle for flushing the remaining spans at shutdown.
#[derive(Debug)]
pub struct TraceGuard {
    /// Warnings about invalid OpenTelemetry variables.
    pub warnings: Vec<String>,
}

/// Starts the tracer if a collector is configured. `service` is the default service name. Must be called inside a Tokio
/// runtime. If the tracer fails to start, the process continues without it and gets a warning.
#[must_use]
pub fn init(service: &'static str) -> TraceGuard {
    let variable = |name: &str| env::var_os(name).map(|value| value.to_string_lossy().into_owned());
    let (settings, mut warnings) = Settings::read(variable);
    match settings.map(|settings| processor(&settings, service).map(|processor| (processor, settings.sample_ratio))) {
        Some(Ok((processor, ratio))) => {
            let scope = InstrumentationScope::builder("squall").with_version(env!("CARGO_PKG_VERSION")).build();
            let process = fastrand::u64(..);
            let sampling_threshold = threshold(ratio);
            let recent = Recent::default();
            // If a tracer already exists, it has the same settings.
            drop(TRACER.set(Tracer { processor, scope, process, sampling_threshold, recent }));
        }
        Some(Err(error)) => warnings.push(format!("no traces are sent: {error:#}")),
        None => {}
    }
    TraceGuard { warnings }
}

fn processor(settings: &Settings, service: &'static str) -> anyhow::Result<BatchSpanProcessor> {
    let mut processor = match settings.protocol {
        Protocol::Grpc => BatchSpanProcessor::builder(grpc_exporter(settings)?).build(),
        Protocol::Http => BatchSpanProcessor::builder(HttpExporter::new(settings)?).build(),
    };
    let is_named = env::var_os("OTEL_SERVICE_NAME").is_some_and(|name| !name.is_empty())
        || env::var("OTEL_RESOURCE_ATTRIBUTES").is_ok_and(|list| list.contains("service.name="));
    let resource = Resource::builder();
    let resource = if is_named { resource } else { resource.with_service_name(service) };
    processor.set_resource(&resource.build());
    Ok(processor)
}

impl TraceGuard {
    /// Flushes the remaining spans.
    pub async fn finish(self) {
        let Some(tracer) = tracer() else { return };
        // Wait on another thread, because this thread may have to keep running the connection that sends the spans.
        let sent = tokio::task::spawn_blocking(|| tracer.processor.shutdown_with_timeout(SHUTDOWN_TIMEOUT));
        // An unreachable collector is not a failure of the process.
        drop(sent.await);
    }
}

/// Returns the largest sampling value that is included at this ratio.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    clippy::cast_precision_loss,
    reason = "the product is within 0..=u64::MAX, and sampling need not be exact"
)]
fn threshold(ratio: f64) -> u64 {
    (ratio * u64::MAX as f64) as u64
}

/// Returns the value that decides whether a trace is sampled, which is the same in every process. As in W3C Trace
/// Context, only the last seven bytes are used; the byte before them holds the UUID variant and is not random.
fn sampling_value(trace: TraceId) -> u64 {
    let [.., a, b, c, d, e, f, g] = trace.to_bytes();
    u64::from_be_bytes([a, b, c, d, e, f, g, 0])
}

impl Tracer {
    /// Records a hop of a write that started at `start` and ends now.
    pub fn record(&self, hop: Hop, request: &Request, start: SystemTime, attributes: Attributes) {
        self.record_as(hop, hop.parent(), request, start, attributes);
    }

    /// Records the root hop of a write whose client does not trace.
    pub fn record_root(&self, hop: Hop, request: &Request, start: SystemTime, attributes: Attributes) {
        self.record_as(hop, None, request, start, attributes);
    }

    fn record_as(&self, hop: Hop, parent: Option<Hop>, request: &Request, start: SystemTime, attributes: Attributes) {
        let trace = trace_of(request);
        if sampling_value(trace) > self.sampling_threshold {
            return;
        }
        let span = match hop {
            // These hops occur many times on each apiserver. They have no child spans, so no other process has to
            // compute their IDs, and a random ID is enough.
            Hop::Watch | Hop::Fsync => SpanId::from(fastrand::u64(1..)),
            _ => hop.span(trace, self.process),
        };
        self.processor.on_end(SpanData {
            span_context: SpanContext::new(trace, span, TraceFlags::SAMPLED, false, TraceState::NONE),
            parent_span_id: parent.map_or(SpanId::INVALID, |parent| parent.span(trace, self.process)),
            parent_span_is_remote: matches!(hop, Hop::Serve | Hop::Fsync | Hop::Apply),
            span_kind: hop.kind(),
            name: hop.name().into(),
            start_time: start,
            end_time: SystemTime::now(),
            attributes: attributes.into_iter().map(|(name, value)| KeyValue::new(name, value)).collect(),
            dropped_attributes_count: 0,
            events: SpanEvents::default(),
            links: SpanLinks::default(),
            status: Status::Unset,
            instrumentation_scope: self.scope.clone(),
        });
    }

    /// Records which request wrote a revision that is about to become visible.
    pub fn record_visible(&self, revision: u64, request: Request) {
        self.recent.record(revision, request, SystemTime::now());
    }

    /// Records that a watch has delivered a revision.
    pub fn record_delivery(&self, revision: u64, attributes: Attributes) {
        if let Some((request, at)) = self.recent.find(revision) {
            self.record(Hop::Watch, &request, at, attributes);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Uses IDs with the version and variant bits of a UUID, because real request IDs are random UUIDs.
    #[test]
    fn sampling_matches_ratio() {
        let mut random = fastrand::Rng::with_seed(7);
        let mut request = || {
            let mut id: [u8; 16] = random.u128(..).to_be_bytes();
            id[6] = id[6] & 0x0f | 0x40;
            id[8] = id[8] & 0x3f | 0x80;
            id
        };
        for ratio in [0.01, 0.5, 1.0] {
            let limit = threshold(ratio);
            let traced = (0..10_000).filter(|_| sampling_value(trace_of(&request())) <= limit).count();
            let expected = ratio * 10_000.0;
            assert!((traced as f64 - expected).abs() < 200.0 && traced > 0, "{ratio}: {traced}");
        }
    }
}
