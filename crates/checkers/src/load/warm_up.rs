//! The requests before a load starts. They show that the server responds, which protocol it speaks, and which statuses
//! it returns while it is healthy.

use std::collections::BTreeSet;
use std::sync::Arc;

use squall_referee::evidence::FailureMode;

use super::client::Client;
use super::destination::Destination;
use super::detection::Detection;
use super::judge::{End, app_status, describe_status, judge};
use super::message::effective_path;
use super::plan::Plan;
use super::spec::{Connections, DEFAULT_TIMEOUT, Protocol, RequestSpec, Status};

/// The gRPC status of a server that cannot serve.
const UNAVAILABLE: u16 = 14;

/// What the first requests of a load have shown so far.
pub struct WarmUp {
    spec: RequestSpec,
    detection: Detection,
    baseline: BTreeSet<u16>,
}

impl WarmUp {
    /// Starts the warm-up for the requests of `spec`.
    #[must_use]
    pub fn new(spec: RequestSpec) -> Self {
        Self { spec, detection: Detection::default(), baseline: BTreeSet::new() }
    }

    /// Sends one request, on a new connection and without a hold.
    ///
    /// # Errors
    /// Describes what the client saw instead of a healthy response.
    pub async fn attempt(&mut self, to: &Destination) -> Result<(), String> {
        let mut spec = RequestSpec { connections: Connections::New, hold: None, stream: false, ..self.spec.clone() };
        if self.spec.is_long() {
            let without_hold = self.spec.time_limit().saturating_sub(self.spec.hold.unwrap_or_default());
            spec.timeout = Some(without_hold.max(DEFAULT_TIMEOUT));
        }
        if spec.protocol == Protocol::Auto {
            let detected = Box::pin(self.detection.attempt(to, &spec)).await;
            spec.protocol = detected.map_err(|error| format!("{error:#}"))?;
            self.spec.protocol = spec.protocol;
        }
        let protocol = spec.protocol;
        let plan = Arc::new(Plan { reads_first_data_only: self.spec.stream, ..Plan::new(to.clone(), spec) });
        let attempt = Client::new(plan.clone()).attempt().await;
        // The stream of a real program may send nothing after its headers.
        let is_silent_stream = self.spec.stream && attempt.end == End::TimedOut;
        let status = app_status(protocol, &attempt.response);
        if let Some(code) = status.filter(|_| attempt.end == End::Complete || is_silent_stream) {
            let may_be_healthy = if protocol == Protocol::Grpc { code != UNAVAILABLE } else { code < 500 };
            if self.spec.status == Status::Baseline && may_be_healthy {
                self.baseline.insert(code);
                return Ok(());
            }
            if plan.accepts(code) {
                return Ok(());
            }
        }
        let Err(error) = judge(&plan, &attempt) else { return Ok(()) };
        match (&error.mode, describe_status(&attempt.response)) {
            (FailureMode::ErrorResponse { .. }, Some(status)) => Err(format!(
                "{status} at {}; set `path` to a path that works, or `status` to the expected status",
                effective_path(protocol, &to.path)
            )),
            _ => Err(error.message),
        }
    }

    /// Returns the plan for the load's own requests.
    #[must_use]
    pub fn finish(self, to: Destination) -> Plan {
        Plan { baseline: self.baseline, ..Plan::new(to, self.spec) }
    }
}
