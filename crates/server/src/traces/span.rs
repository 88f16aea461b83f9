//! A guard that records a span when it is dropped.

use std::time::SystemTime;

use crate::traces::hop::{Hop, Request};
use crate::traces::tracer::{Attributes, tracer};

/// One stage (hop) of a write. The span starts when this value is created and ends when it is dropped.
#[derive(Debug)]
pub struct Span {
    hop: Hop,
    request: Request,
    start: SystemTime,
    is_root: bool,
    attributes: Attributes,
}

impl Span {
    /// Starts a hop. Returns `None` if tracing is off.
    #[must_use]
    pub fn start(hop: Hop, request: Request) -> Option<Self> {
        tracer().map(|_| Self { hop, request, start: SystemTime::now(), is_root: false, attributes: Vec::new() })
    }

    /// Makes this the root span of its trace, for a client that does not trace.
    #[must_use]
    pub fn into_root(mut self) -> Self {
        self.is_root = true;
        self
    }

    /// Adds an attribute.
    #[must_use]
    pub fn with(mut self, name: &'static str, value: String) -> Self {
        self.attributes.push((name, value));
        self
    }
}

impl Drop for Span {
    fn drop(&mut self) {
        let Some(tracer) = tracer() else { return };
        let attributes = std::mem::take(&mut self.attributes);
        match self.is_root {
            true => tracer.record_root(self.hop, &self.request, self.start, attributes),
            false => tracer.record(self.hop, &self.request, self.start, attributes),
        }
    }
}
