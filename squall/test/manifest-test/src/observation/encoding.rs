//! The binary form in which the cache keeps the result of a run.

use squall_lab::{wire_enum, wire_struct};

use super::trace::{LostRequest, Phase, PodTrace, Stream, Trace};
use super::{Cause, ClientKind, ClientObservation, Evidence, Observation, RunResult, StartFailure, WorkloadResult};

wire_struct! {
    RunResult { workloads, application, warnings }
    WorkloadResult { start_failure, serving_after, observation }
    Observation {
        requests, rate, outage, ends_in_outage, causes, clients, is_plain_tcp, healthy_status, stall, eviction_rejected,
        deadline_exceeded, is_concentrated, pods, surviving_pods, had_no_ready_pod, shrunk, restarts, overload,
        harmful_job, failed_hook, evidence,
    }
    ClientObservation { requests, causes, protocol, failure }
    Cause { breaker, lost, first, error, container, at, log }
    Evidence { run, same_as, seed, revisions, from, to, trace }
    Trace { start, service, pods, streams }
    PodTrace { name, node, phases }
    Stream { client, succeeded, failed }
    LostRequest { at, cause, revision }
}

wire_enum! {
    Phase { 0 => NotReady, 1 => Ready, 2 => Terminating, 3 => Gone }
    StartFailure { 0 => NotReady(obstacle), 1 => NoResponse(error) }
    ClientKind { 0 => Kept, 1 => Long, 2 => Stream, 3 => Edge }
}
