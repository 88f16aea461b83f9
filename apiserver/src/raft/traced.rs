//! Tracing spans for the transactions that a member commits, logs and applies. Does nothing if tracing is off.

use squall_server::traces::{Hop, Request, Span, tracer};

use super::codec::decode_command;
use super::types::Payload;
use crate::store::{Change, Transaction};

/// Starts one span per transaction. `hop` is the stage of the write, such as commit or fsync.
pub fn start_spans(hop: Hop, transactions: &[Transaction]) -> Vec<Span> {
    match tracer() {
        Some(_) => transactions.iter().filter_map(|transaction| Span::start(hop, transaction.request_id)).collect(),
        None => Vec::new(),
    }
}

/// Starts one span per transaction in a log entry. `hop` is the stage of the write.
pub fn start_entry_spans(hop: Hop, payload: &Payload) -> Vec<Span> {
    match (tracer(), payload) {
        // An undecodable entry is reported when it is applied.
        (Some(_), Payload::Normal(command)) => start_spans(hop, &decode_command(command).unwrap_or_default()),
        _ => Vec::new(),
    }
}

/// The spans of applied writes that are not yet visible to readers.
#[derive(Default)]
pub struct ApplySpans {
    spans: Vec<Span>,
    changes: Vec<(u64, Request)>,
}

impl ApplySpans {
    /// Records a transaction and the changes that it made.
    pub fn record(&mut self, request: Request, changes: &[Change]) {
        if let Some(span) = Span::start(Hop::Apply, request) {
            self.spans.push(span);
            self.changes.extend(changes.iter().map(|change| (change.revision, request)));
        }
    }

    /// Calls `publish` and then ends the spans. The changes are registered with the tracer first, because watches may
    /// deliver them as soon as they are published.
    pub fn end_with(self, publish: impl FnOnce()) {
        if let Some(tracer) = tracer() {
            self.changes.iter().for_each(|(revision, request)| tracer.record_visible(*revision, *request));
        }
        publish();
        drop(self.spans);
    }
}
