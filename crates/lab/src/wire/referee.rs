//! The encoding of the referee's types: histories, evidence and verdicts.

use std::sync::Arc;

use anyhow::Context;
use prost::Message;
use squall_api::Described;
use squall_api::apps::v1 as apps;
use squall_api::batch::v1 as batch;
use squall_api::coordination::v1::Lease;
use squall_api::core::v1 as core;
use squall_api::discovery::v1::EndpointSlice;
use squall_referee::evidence::{
    ArmRecord, Blocker, CauseKind, CheckerResults, CpuSample, DecidedBy, ExpectationResult, FailedRequest, FailureMode,
    FaultRecord, Floor, Harm, LeaderRole, LeaderTerm, LoadRecord, Obstacle, Problem, Receipt, Requests, Routing,
    StepRecord, TimedRequest,
};
use squall_referee::history::{ArgoRollout, Author, Change, ChangeType, History, RevisionSample, Subject, World};
use squall_referee::invariants;
use squall_referee::judge::{Judgement, ViolationRecord};
use squall_referee::verdict::{Dip, Outage, Outcome, Reason, Unfinished, Verdict};

use super::codec::{Wire, put_bytes, take_bytes};
use super::{wire_enum, wire_struct};

wire_struct! {
    History { start, changes, time_divisor, revision_samples, authors }
    Change { revision, object, change_type, at }
    RevisionSample { requested_at, responded_at, revision }

    ArmRecord { name, namespace, stopped, steps, expected, load, requests, clients_may_fail, floors }
    Problem { text, timed_out }
    Floor { ready, labels }
    LoadRecord { service, port, from, to, protocol, status, routing }
    StepRecord { text, from, to, missed, is_mutating, obstacle }
    Obstacle { state, diagnosis, blocker, log }
    ExpectationResult { text, instead, why, decided_by }
    Requests { succeeded, failed, slowest_ms, median_ms, p99_ms, failures, all }
    TimedRequest { at, duration, version }
    FailedRequest { at, duration, error, mode, pod_ip, container, attributed_to, cause_kind, may_be_overload }
    FaultRecord { arm, name, text, victims, from, to, receipt, harm }
    Receipt { took_effect, failed, text }
    LeaderTerm { role, leader, epoch, from, to }
    CheckerResults { acknowledged, unknown, reads, replies, steps, watched, longest_silence_seconds, violations }
    CpuSample { from, to, ran, waited, available }

    Verdict { outcome, reasons, is_cluster_at_fault, referee, checked, dips, outages, unfinished, agreed, cpu }
    Unfinished { namespace, workload, state, obstacle }
    Reason { outcome, text }
    Judgement { revisions, changes, invariants, violations }
    ViolationRecord { revision, writer, at, invariant, message, is_of_two_leaders }
    Dip { workload, from, to, fewest, required, attributed_to }
    Outage { arm, service, from, to, final_cause, attributed_to }
}

wire_enum! {
    Subject {
        0 => Deployment(object),
        1 => ReplicaSet(object),
        2 => Pod(object),
        3 => ReplicationController(object),
        4 => Service(object),
        5 => EndpointSlice(object),
        6 => Event(object),
        7 => Lease(object),
        8 => StatefulSet(object),
        9 => DaemonSet(object),
        10 => Job(object),
        11 => CronJob(object),
        12 => PersistentVolumeClaim(object),
        13 => Node(object),
        14 => Namespace(object),
        15 => ArgoRollout(object),
    }
    ChangeType { 0 => Stored, 1 => Removed }
    Blocker { 0 => PodsRejected, 1 => Unschedulable, 2 => ContainerFails, 3 => VolumeInUse }
    DecidedBy { 0 => Time(limit), 1 => FailedRequests, 2 => History }
    Routing { 0 => Nodes, 1 => Edge(delay), 2 => Client(delay) }
    FailureMode {
        0 => ErrorResponse { pod },
        1 => Timeout,
        2 => ConnectionError,
        3 => Cut { pod },
        4 => IdleClosed { pod },
        5 => ContainerError { pod },
        6 => NoTarget,
        7 => EdgeRejected { reason },
        8 => Blocked { policy },
    }
    CauseKind {
        0 => ErrorResponse,
        1 => EarlyStart,
        2 => EarlyEnd,
        3 => Crash,
        4 => Gap,
        5 => Fault,
        6 => Unknown,
        7 => CutShort,
        8 => IdleClosed,
        9 => ContainerEnded,
        10 => ContainerLate,
        11 => Unregistered,
        12 => EdgeRejected,
        13 => Blocked,
    }
    Harm {
        0 => ControlPlane,
        1 => Stops(nodes),
        2 => Restarts(nodes),
        3 => Resets(nodes),
        4 => Stalls(nodes),
        5 => StaleEndpoints(nodes),
        6 => Pods(pods),
    }
    LeaderRole { 0 => Raft, 1 => Controllers }
    Outcome { 0 => Pass, 1 => Degraded, 2 => Inconclusive, 3 => Fail }
}

/// Encodes recorded objects as protobuf. A generic implementation would compile prost's code for each kind again.
macro_rules! wire_objects {
    ($($kind:ty),* $(,)?) => {$(
        impl Wire for Arc<$kind> {
            fn put(&self, out: &mut Vec<u8>) {
                put_bytes(&self.to_protobuf(), out);
            }

            fn take(input: &mut &[u8]) -> anyhow::Result<Self> {
                Ok(Self::new(<$kind>::from_protobuf(take_bytes(input)?)?))
            }
        }
    )*};
}

wire_objects! {
    apps::Deployment, apps::ReplicaSet, apps::StatefulSet, apps::DaemonSet, batch::Job, batch::CronJob, core::Pod,
    core::ReplicationController, core::Service, core::Event, core::PersistentVolumeClaim, core::Node, core::Namespace,
    EndpointSlice, Lease,
}

impl Wire for Arc<ArgoRollout> {
    fn put(&self, out: &mut Vec<u8>) {
        put_bytes(&self.encode_to_vec(), out);
    }

    fn take(input: &mut &[u8]) -> anyhow::Result<Self> {
        Ok(Self::new(ArgoRollout::decode(take_bytes(input)?)?))
    }
}

impl Wire for Author {
    fn put(&self, out: &mut Vec<u8>) {
        put_bytes(&self.encode_to_vec(), out);
    }

    fn take(input: &mut &[u8]) -> anyhow::Result<Self> {
        Ok(Self::decode(take_bytes(input)?)?)
    }
}

impl Wire for World {
    fn put(&self, out: &mut Vec<u8>) {
        self.objects().put(out);
    }

    fn take(input: &mut &[u8]) -> anyhow::Result<Self> {
        Vec::<Subject>::take(input).map(Self::from_iter)
    }
}

/// The name of an invariant. A verdict has no other static strings.
impl Wire for &'static str {
    fn put(&self, out: &mut Vec<u8>) {
        put_bytes(self.as_bytes(), out);
    }

    fn take(input: &mut &[u8]) -> anyhow::Result<Self> {
        let name = take_bytes(input)?;
        let mut names = invariants::ALL.iter().map(|invariant| invariant.rule.name);
        names.find(|known| known.as_bytes() == name).context("an invariant is unknown")
    }
}
