//! Validates the status of a Job. These rules hold external Job controllers to the behavior of the built-in one.

use std::collections::BTreeSet;

use super::super::field_ref::FieldRef;
use super::super::object::SchemaDefinedObject;
use super::checks::non_negative;
use super::indexes::{self, is_indexed};
use crate::field::Errors;

const COMPLETE: &str = "Complete";
const FAILED: &str = "Failed";
const FAILURE_TARGET: &str = "FailureTarget";
const CRITERIA_MET: &str = "SuccessCriteriaMet";

pub(super) fn validate(new: &SchemaDefinedObject, old: &SchemaDefinedObject, errors: &mut Errors) {
    let update = Update { spec: new.field("spec"), status: new.field("status"), old: old.field("status") };
    non_negative(&update.status, &["active", "succeeded", "failed", "ready", "terminating"], errors);
    update.uncounted_pods(errors);
    update.conditions(errors);
    update.times(errors);
    update.counts(errors);
    update.indexes(errors);
}

fn has_condition(status: &FieldRef<'_>, name: &str, value: &str) -> bool {
    let mut conditions = status.value["conditions"].as_array().into_iter().flatten();
    conditions.any(|condition| condition["type"] == name && condition["status"] == value)
}

struct Update<'a> {
    spec: FieldRef<'a>,
    status: FieldRef<'a>,
    old: FieldRef<'a>,
}

impl Update<'_> {
    fn is(&self, condition: &str) -> bool {
        has_condition(&self.status, condition, "True")
    }

    fn was(&self, condition: &str) -> bool {
        has_condition(&self.old, condition, "True")
    }

    fn is_finished(&self) -> bool {
        self.is(COMPLETE) || self.is(FAILED)
    }

    fn uncounted_pods(&self, errors: &mut Errors) {
        let pods = self.status.child("uncountedTerminatedPods");
        let mut seen = BTreeSet::new();
        for uid in pods.child("succeeded").items().chain(pods.child("failed").items()) {
            let is_new = seen.insert(uid.text());
            if uid.text().is_empty() {
                errors.invalid(&uid.path, uid.value, "must not be empty");
            } else if !is_new {
                errors.duplicate(&uid.path, uid.value);
            }
        }
        if self.is_finished() && !seen.is_empty() {
            errors.invalid_text(&pods.path, pods.to_go_string(), "must be empty for finished job");
        }
    }

    fn conditions(&self, errors: &mut Errors) {
        let path = self.status.path.child("conditions");
        let mut reject = |detail: &str| errors.invalid_whole(&path, detail);
        for success in [COMPLETE, CRITERIA_MET].into_iter().filter(|name| self.is(name)) {
            for failure in [FAILED, FAILURE_TARGET].into_iter().filter(|name| self.is(name)) {
                reject(&format!("cannot set {success}=True and {failure}=true conditions"));
            }
        }
        for (terminal, interim) in [(FAILED, FAILURE_TARGET), (COMPLETE, CRITERIA_MET)] {
            if self.is(terminal) && !self.is(interim) {
                reject(&format!("cannot set {terminal}=True condition without the {interim}=true condition"));
            }
        }
        for name in [FAILED, COMPLETE, FAILURE_TARGET] {
            if self.was(name) && !self.is(name) {
                reject(&format!("cannot disable the terminal {name}=True condition"));
            }
        }
        if self.was(CRITERIA_MET) && !self.is(CRITERIA_MET) {
            reject("cannot disable the SuccessCriteriaMet=True condition");
        }
    }

    fn times(&self, errors: &mut Errors) {
        let [start, end] = ["startTime", "completionTime"].map(|name| self.status.child(name));
        let [old_start, old_end] = ["startTime", "completionTime"].map(|name| self.old.child(name));
        match (end.is_set(), self.is(COMPLETE)) {
            (true, false) => {
                let detail = "cannot set completionTime when there is no Complete=True condition";
                errors.invalid(&end.path, end.value, detail);
            }
            (false, true) => errors.required(&end.path, "completionTime is required for Complete jobs"),
            _ => {}
        }
        // Times are normalized to UTC, so their texts are in chronological order.
        if end.is_set() && end.text() < start.text() {
            errors.invalid(&end.path, end.value, "must be equal to or after `startTime`");
        }
        if end.is_set() && old_end.is_set() {
            errors.immutable(&end.path, end.value, old_end.value);
        }
        let is_suspended = self.spec.child("suspend").is_true();
        let never_starts = is_suspended && *self.spec.child("completions").value == 0;
        if self.is_finished() && !start.is_set() && !never_starts {
            errors.required(&start.path, "startTime is required for finished job");
        }
        let is_resuming = self.was("Suspended") && has_condition(&self.status, "Suspended", "False");
        if old_start.is_set() && start.value != old_start.value && !is_suspended && !is_resuming {
            errors.invalid(&start.path, start.value, "field is immutable for unsuspended job once set");
        }
    }

    fn counts(&self, errors: &mut Errors) {
        for name in ["active", "terminating"] {
            let count = self.status.child(name);
            if count.number() > 0 && self.is_finished() {
                errors.invalid(&count.path, count.value, &format!("{name}>0 is invalid for finished job"));
            }
        }
        let ready = self.status.child("ready");
        if ready.is_set() && ready.number() > self.status.child("active").number() {
            errors.invalid(&ready.path, ready.value, "cannot set more ready pods than active");
        }
        // Scaling an elastic Job down removes indexes that have succeeded.
        let is_elastic =
            is_indexed(&self.spec) && self.spec.child("completions").value == self.spec.child("parallelism").value;
        for name in std::iter::once("failed").chain((!is_elastic).then_some("succeeded")) {
            let count = self.status.child(name);
            if count.number() < self.old.child(name).number() {
                errors.invalid(&count.path, &count.number(), &format!("cannot decrease the {name} counter"));
            }
        }
    }

    fn indexes(&self, errors: &mut Errors) {
        let [completed, failed] = ["completedIndexes", "failedIndexes"].map(|name| self.status.child(name));
        let has_index_limit = self.spec.child("backoffLimitPerIndex").is_set();
        if let Some(completions) = self.spec.child("completions").value.as_i64() {
            for name in std::iter::once("completedIndexes").chain(has_index_limit.then_some("failedIndexes")) {
                let list = self.status.child(name);
                if let Err(problem) = indexes::count(list.text(), completions) {
                    errors.invalid(&list.path, list.value, &format!("error parsing {name}: {problem}"));
                }
            }
            if let Some(index) = indexes::first_common(completed.text(), failed.text(), completions) {
                let detail = format!("failedIndexes and completedIndexes overlap at index: {index}");
                errors.invalid(&failed.path, failed.value, &detail);
            }
        }
        if !completed.text().is_empty() && !is_indexed(&self.spec) {
            let detail = "cannot set non-empty completedIndexes when non-indexed completion mode";
            errors.invalid(&completed.path, completed.value, detail);
        }
        if failed.is_set() && !has_index_limit {
            let detail = "cannot set non-null failedIndexes when backoffLimitPerIndex is null";
            errors.invalid(&failed.path, failed.value, detail);
        }
    }
}
