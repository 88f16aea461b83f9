//! Validates the parts that the statuses of several kinds share: counts, conditions and load balancer addresses.

use std::collections::HashSet;
use std::net::IpAddr;

use squall_proto::meta::v1::Condition;

use crate::field::{Errors, Path};
use crate::{addresses, names};

const MAX_REASON_BYTES: usize = 1024;
const MAX_MESSAGE_BYTES: usize = 32 * 1024;

/// The counts in the status of a Deployment, ReplicaSet or ReplicationController.
pub(super) struct ReplicaCounts {
    pub observed_generation: i64,
    pub replicas: i32,
    /// The name and value of the kind's own subset of the replicas, such as `updatedReplicas`.
    pub subset: (&'static str, i32),
    pub ready: i32,
    pub available: i32,
    pub terminating: Option<i32>,
}

impl ReplicaCounts {
    pub(super) fn validate(&self, errors: &mut Errors) {
        let path = Path::new("status");
        let subsets = [self.subset, ("readyReplicas", self.ready), ("availableReplicas", self.available)];
        errors.non_negative(&path.child("observedGeneration"), self.observed_generation);
        validate_counts(&[("replicas", self.replicas)], errors);
        validate_counts(&subsets, errors);
        validate_counts(&[("terminatingReplicas", self.terminating.unwrap_or(0))], errors);
        for (name, count) in subsets.into_iter().filter(|(_, count)| *count > self.replicas) {
            errors.invalid(&path.child(name), &count, "cannot be greater than status.replicas");
        }
        if self.available > self.ready {
            errors.invalid(&path.child("availableReplicas"), &self.available, "cannot be greater than readyReplicas");
        }
    }
}

/// Reports the negative values among these fields of a status.
pub(super) fn validate_counts(counts: &[(&str, i32)], errors: &mut Errors) {
    for (name, count) in counts.iter().filter(|(_, count)| *count < 0) {
        errors.non_negative(&Path::new("status").child(name), (*count).into());
    }
}

/// Validates that `collisionCount` is neither lowered nor removed.
pub(super) fn validate_collision_count(new: Option<i32>, old: Option<i32>, errors: &mut Errors) {
    let count = new.unwrap_or(0);
    validate_counts(&[("collisionCount", count)], errors);
    if new < old {
        errors.invalid(&Path::new("status.collisionCount"), &count, "cannot be decremented");
    }
}

/// Validates a list of standard conditions.
pub(super) fn validate_conditions(conditions: &[Condition], path: &Path, errors: &mut Errors) {
    let mut seen = HashSet::new();
    for (index, condition) in conditions.iter().enumerate() {
        let path = path.index(index);
        if !seen.insert(&condition.r#type) {
            errors.duplicate(&path.child("type"), &condition.r#type);
        }
        errors.named(&path.child("type"), &condition.r#type, names::qualified_name);
        errors.one_of(&path.child("status"), &condition.status, &["False", "True", "Unknown"]);
        if condition.observed_generation < 0 {
            let detail = "must be greater than or equal to zero";
            errors.invalid(&path.child("observedGeneration"), &condition.observed_generation, detail);
        }
        if condition.last_transition_time.is_zero() {
            errors.required(&path.child("lastTransitionTime"), "");
        }
        validate_reason(&condition.reason, &path.child("reason"), errors);
        errors.max_bytes(&path.child("message"), condition.message.len(), MAX_MESSAGE_BYTES);
    }
}

fn validate_reason(reason: &str, path: &Path, errors: &mut Errors) {
    if reason.is_empty() {
        return errors.required(path, "");
    }
    let is_valid = reason.starts_with(|c: char| c.is_ascii_alphabetic())
        && reason.chars().all(|c| c.is_ascii_alphanumeric() || "_,:".contains(c))
        && !reason.ends_with([',', ':']);
    if !is_valid {
        let detail = "a condition reason must start with alphabetic character, optionally followed by a string of \
                      alphanumeric characters or '_,:', and must end with an alphanumeric character or '_' (e.g. \
                      'my_name',  or 'MY_NAME',  or 'MyName',  or 'ReasonA,ReasonB',  or 'ReasonA:ReasonB', regex \
                      used for validation is '[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?')";
        errors.invalid(path, &reason, detail);
    }
    errors.max_bytes(path, reason.len(), MAX_REASON_BYTES);
}

/// Validates an entry of `status.loadBalancer.ingress`. Both the address and the hostname are optional.
pub(super) fn validate_load_balancer_ingress(ip: &str, hostname: &str, path: &Path, errors: &mut Errors) {
    if !ip.is_empty() {
        addresses::validate(ip, &path.child("ip"), errors);
    }
    if !hostname.is_empty() {
        errors.named(&path.child("hostname"), hostname, names::dns1123_subdomain);
    }
    if hostname.parse::<IpAddr>().is_ok() {
        errors.invalid(&path.child("hostname"), &hostname, "must be a DNS name, not an IP address");
    }
}
