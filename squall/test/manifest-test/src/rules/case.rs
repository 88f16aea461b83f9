//! [`Case`] is the input of each rule that looks at one workload. Its methods help to build findings.

use serde_json::Value;
use squall_manifest_files::change::Change;
use squall_manifest_model::{Entry, Field, Model, Role, Singleton, Workload};
use squall_referee::evidence::CauseKind;

use crate::check::Check;
use crate::finding::{Finding, Severity, Symptom};
use crate::observation::Behavior;
use crate::rule::Rule;

/// The JSON pointer of the pod specification in a workload.
pub const POD: &str = "/spec/template/spec";
/// The number of parts of a container's JSON pointer, including the empty part before the first slash.
const CONTAINER_POINTER_PARTS: usize = 6;

/// Everything that is known about one workload.
pub struct Case<'a> {
    pub model: &'a Model,
    pub index: usize,
    pub workload: &'a Workload,
    pub behavior: &'a Behavior,
}

impl Case<'_> {
    /// Whether the deploy tool sends the workload by server-side apply.
    pub fn is_applied_server_side(&self) -> bool {
        self.model.target.tool.applies_server_side(self.model.document(self.workload.object.document))
    }

    /// Returns those `checks` in which at least one run showed `symptom`; `None` if no run did. A [`Symptom`] is a
    /// measurable effect of a problem, such as failed requests.
    pub fn checks_showing(&self, symptom: Symptom, checks: &[Check]) -> Option<Vec<Check>> {
        let shows = |check: &Check| self.behavior.trials(*check).iter().any(|trial| symptom.measure(trial) > 0);
        Some(checks.iter().copied().filter(shows).collect::<Vec<_>>()).filter(|checks| !checks.is_empty())
    }

    /// Looks for an outage in `checks`. Returns its symptom, and the checks that showed it.
    ///
    /// If the app's startup time is only assumed, a period without a ready pod counts as an outage even if no request
    /// fails. Terminating pods may bridge that period in the simulation, but the real app may start more slowly.
    pub fn outage(&self, checks: &[Check]) -> Option<(Symptom, Vec<Check>)> {
        let gap = Symptom::Lost(CauseKind::Gap);
        self.checks_showing(gap, checks).map(|checks| (gap, checks)).or_else(|| {
            let routine: Vec<Check> = checks.iter().copied().filter(|check| check.is_routine()).collect();
            let is_assumed = self.workload.facts.starts_in.is_none() && !self.runs_real_program();
            Some((Symptom::NoReadyPod, self.checks_showing(Symptom::NoReadyPod, &routine).filter(|_| is_assumed)?))
        })
    }

    /// Returns an error finding that is located at a field of the workload.
    pub fn finding(&self, rule: Rule, pointer: &str, message: impl Into<String>, checks: Vec<Check>) -> Finding {
        let field = self.workload.field(pointer);
        let finding = self.finding_in(field.document, rule, &field.pointer, message, checks);
        let container_pointer: Vec<&str> = pointer.split('/').take(CONTAINER_POINTER_PARTS).collect();
        let is_in_container =
            ["containers", "initContainers"].iter().any(|list| pointer.starts_with(&format!("{POD}/{list}/")));
        let name = self.workload.field(&format!("{}/name", container_pointer.join("/")));
        match Some(self.model.document(name.document).text(&name.pointer))
            .filter(|it| is_in_container && !it.is_empty())
        {
            Some(name) => Finding { object: format!("{}, container {name}", finding.object), ..finding },
            None => finding,
        }
    }

    /// Returns an error finding that is located at a field of the given document.
    pub fn finding_in(
        &self,
        document: usize,
        rule: Rule,
        pointer: &str,
        message: impl Into<String>,
        checks: Vec<Check>,
    ) -> Finding {
        let document = self.model.document(document);
        let finding = Finding::new(rule, document.title(), document.location(pointer), message.into());
        Finding { workload: Some(self.index), checks, ..finding }
    }

    /// Returns a note about the workload. Its message omits the workload's name, so that reports can group notes.
    pub fn note(&self, rule: Rule, message: impl Into<String>) -> Finding {
        Finding { severity: Severity::Note, ..self.finding(rule, "", message, Vec::new()) }
    }

    /// Whether the workload showed `symptom` in `check`.
    pub fn shows(&self, symptom: Symptom, check: Check) -> bool {
        self.checks_showing(symptom, &[check]).is_some()
    }

    /// Whether the workload may have several pods that serve users.
    pub fn is_replicated(&self) -> bool {
        matches!(self.workload.role, Role::Server | Role::ReplicatedStore)
    }

    /// Returns the JSON pointer of a field of the main container.
    pub fn in_container(&self, pointer: &str) -> String {
        format!("{POD}/containers/{}{pointer}", self.workload.main_container_index)
    }

    /// Whether the workload's manifest sets the field at `pointer`.
    pub fn declares(&self, pointer: &str) -> bool {
        let field = self.workload.field(pointer);
        self.model.document(field.document).has(&field.pointer)
    }

    /// Returns a field of the workload as the user wrote it, without defaults. A fix can copy or edit this value.
    pub fn declared_field(&self, pointer: &str) -> Option<&Value> {
        let field = self.workload.field(pointer);
        self.model.document(field.document).json.pointer(&field.pointer).filter(|value| !value.is_null())
    }

    /// Returns the workload's label selector, for use in a fix. Returns `None` for a custom kind whose pod labels are
    /// known only to its controller.
    pub fn selector(&self) -> Option<&Value> {
        match &self.workload.custom {
            Some(custom) => custom.has_selector.then(|| &self.workload.object.json["spec"]["selector"]),
            None => self.declared_field("/spec/selector"),
        }
    }

    /// Returns the change that sets the workload's field at `pointer` to `value`.
    pub fn set(&self, pointer: &str, value: impl Into<Value>) -> Change {
        let Field { document, pointer } = self.workload.field(pointer);
        Change::Set { document, pointer, value: value.into() }
    }

    /// Whether the workload's pods are interchangeable and serve users.
    pub fn is_server(&self) -> bool {
        self.workload.role == Role::Server || self.only_resembles_data_store()
    }

    /// Whether the workload has users, and only its name or a port number suggests that it is a data store. Such a
    /// guess must not hide a failure, so the rules treat the workload as a server.
    pub fn only_resembles_data_store(&self) -> bool {
        let profile = &self.workload.profile;
        let has_no_other_reason = match self.workload.role {
            Role::ReplicatedStore => true,
            Role::Singleton(Singleton::DataStore) => profile.allows_second_pod.is_guessed(),
            Role::Singleton(_) | Role::Server | Role::Controller { .. } | Role::Worker => false,
        };
        has_no_other_reason && profile.role.is_guessed() && self.workload.entry.is_some()
    }

    /// Whether the workload serves users with one pod, and Squall only guesses that the pod keeps local state.
    pub fn may_keep_local_state(&self) -> bool {
        self.workload.role == Role::Singleton(Singleton::LocalState) && self.workload.profile.role.is_guessed()
    }

    /// Whether a rollout runs a new pod alongside the old one. Only then can probes and `preStop` hooks prevent all
    /// lost requests.
    pub fn overlaps_during_rollout(&self) -> bool {
        let workload = self.workload;
        let shares_disk =
            workload.role == Role::Singleton(Singleton::Disk) && workload.needs_surge() && workload.hang().is_none();
        self.is_server() || workload.role == Role::Singleton(Singleton::LocalState) || shares_disk
    }

    pub fn runs_real_program(&self) -> bool {
        self.workload.is_real()
    }

    /// Whether the user's Kubernetes version is at least 1.`minor`. An unknown version counts as new enough.
    pub fn has_kubernetes(&self, minor: u32) -> bool {
        self.model.kubernetes_minor.is_none_or(|cluster_minor| cluster_minor >= minor)
    }

    /// Whether the workload may have a volume that only one node can mount. Any claim may be such a volume, unless the
    /// manifests show that it can be shared.
    pub fn has_exclusive_volume(&self) -> bool {
        self.workload.has_inline_disk()
            || self.workload.claims().any(|claim| self.model.is_claim_shareable(self.workload, claim) != Some(true))
    }
}

/// Whether this workload is the first one that serves users through the Service of `entry`. Only that workload reports
/// the findings about the Service, so that they appear once.
pub fn is_first_server(case: &Case<'_>, entry: &Entry) -> bool {
    let has_entry = |index: &&usize| {
        case.model.workloads[**index].entry.as_ref().is_some_and(|other| other.service == entry.service)
    };
    case.model.services[entry.service].workloads.iter().find(has_entry) == Some(&case.index)
}
