//! Queries that involve several objects of a [`Model`].

use std::collections::BTreeSet;

use squall_api::core::v1::{Probe, ServicePort};
use squall_api::labels::{Labels, Selector};
use squall_lab::scenario::WorkloadKind;
use squall_manifest_files::target::Document;
use squall_workload::object::Object;

use super::assembly::{Model, Upgrade};
use super::links::{Budget, Service, pod_labels};
use super::profile::service_selection::{self, IntrudingJob};
use super::profile::settings;
use super::profile::traffic::Entry;
use super::workload::Workload;

/// The likely reason why a Service sets `publishNotReadyAddresses`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UnreadyAddresses {
    /// Nothing suggests a reason.
    Unneeded,
    /// The workload's configuration names the Service, so the pods may find each other through that Service.
    Mentioned,
    /// The setting is probably deliberate: the Service is headless, the pods form a cluster, or the pods become ready
    /// only after the apiserver has reached them.
    Deliberate,
}

impl Model {
    /// Returns the valid objects, and a *stand-in* for each workload of a custom kind. A stand-in is an equivalent
    /// built-in workload, such as a Deployment for an Argo Rollout.
    pub fn objects_and_stand_ins(&self) -> impl Iterator<Item = &Object> {
        let custom = self.workloads.iter().filter(|workload| workload.custom.is_some());
        self.objects.iter().chain(custom.map(|workload| &workload.object))
    }

    /// Returns the documents of custom kinds, except for tested workloads and their autoscalers.
    pub fn uninterpreted(&self) -> impl Iterator<Item = &Document> {
        let autoscalers = self.workloads.iter().filter_map(|workload| Some(workload.autoscaler.as_ref()?.document));
        let known: BTreeSet<usize> = self.workloads.iter().map(|one| one.object.document).chain(autoscalers).collect();
        self.custom.iter().filter(move |index| !known.contains(index)).map(|index| self.document(*index))
    }

    /// Whether `labels` select the pods of any object other than `workload`.
    #[must_use]
    pub fn selects_others(&self, labels: &Labels, workload: &Workload) -> bool {
        let selector = Selector::from_map(labels);
        self.target.documents.iter().enumerate().any(|(index, document)| {
            index != workload.field("/spec/template").document
                && !self.superseded.contains(&index)
                && document.namespace_or(&self.target.namespace) == workload.object.namespace
                && pod_labels(self.content(index)).is_some_and(|labels| selector.matches(labels))
        })
    }

    /// Whether several nodes can mount the workload's claim `name`; `None` if the manifests do not define the claim.
    #[must_use]
    pub fn is_claim_shareable(&self, workload: &Workload, name: &str) -> Option<bool> {
        let mut claims = self.objects_of("PersistentVolumeClaim");
        let claim = claims.find(|claim| claim.name == name && claim.namespace == workload.object.namespace)?;
        Some(claim.content.claim()?.is_shareable())
    }

    /// Returns a budget that allows no eviction of the workload's pods. Returns `None` for a DaemonSet, because drains
    /// do not evict its pods.
    #[must_use]
    pub fn blocking_budget(&self, workload: &Workload) -> Option<&Budget> {
        let mut budgets = workload.budgets.iter().map(|index| &self.budgets[*index]);
        budgets.find(|budget| budget.allowed_evictions() == 0).filter(|_| workload.kind != WorkloadKind::DaemonSet)
    }

    /// Returns why the workload's user-facing Service sets `publishNotReadyAddresses`; `None` if the field is not set.
    #[must_use]
    pub fn unready_addresses(&self, workload: &Workload) -> Option<UnreadyAddresses> {
        let index = workload.entry.as_ref()?.service;
        let service = Some(&self.services[index]).filter(|service| service.spec.publish_not_ready_addresses)?;
        let is_clustered = workload.is_back_end || workload.kind == WorkloadKind::StatefulSet;
        Some(if service.is_headless() || is_clustered || self.is_called_by_apiserver(&service.object) {
            UnreadyAddresses::Deliberate
        } else if workload.settings.services.contains(&index) {
            UnreadyAddresses::Mentioned
        } else {
            UnreadyAddresses::Unneeded
        })
    }

    /// Returns the indexes of the workloads that the Service of `entry` selects, except any selected by mistake.
    pub fn servers(&self, entry: &Entry) -> impl Iterator<Item = usize> {
        let service = &self.services[entry.service];
        let selected = service.workloads.iter().copied();
        selected.filter(move |index| !self.is_intruder(service, &entry.port, &self.workloads[*index]))
    }

    /// Whether a change is being tested, and that change cannot affect `workload`.
    #[must_use]
    pub fn is_unaffected(&self, workload: &Workload) -> bool {
        self.upgrade.as_ref().is_some_and(|upgrade| upgrade.unaffected.contains(&workload.title))
    }

    /// Returns the upgrade from the old version; `None` unless the test simulates that upgrade for `workload`.
    #[must_use]
    pub fn upgrade_of(&self, workload: &Workload) -> Option<&Upgrade> {
        self.upgrade.as_ref().filter(|upgrade| upgrade.upgraded.contains(&workload.title))
    }

    /// Returns the Namespace of a workload, if the manifests define it.
    #[must_use]
    pub fn namespace_of(&self, workload: &Workload) -> Option<&Object> {
        self.namespace(&workload.object.namespace)
    }

    /// Whether `service` selects `workload` by mistake: another workload serves `port`, and `workload` evidently does
    /// not.
    #[must_use]
    pub fn is_intruder(&self, service: &Service, port: &ServicePort, workload: &Workload) -> bool {
        workload.intrusions.contains(service, port)
    }

    /// Returns the Jobs and CronJobs that the Service of `entry` selects by mistake. Their running pods receive
    /// requests, and refuse those requests.
    pub fn intruding_jobs(&self, entry: &Entry) -> impl Iterator<Item = IntrudingJob<'_>> {
        service_selection::intruding_jobs(self, &self.services[entry.service], &entry.port)
    }

    /// Returns the Service that an `exec` probe connects to. Considers only the Services of the workloads that
    /// `workload` depends on.
    #[must_use]
    pub fn probed_dependency(&self, workload: &Workload, probe: &Probe) -> Option<&Service> {
        let candidates = workload.dependencies.iter().flat_map(|index| &self.workloads[*index].services);
        settings::probed_among(&self.services, candidates.copied(), probe, &workload.object.namespace)
    }
}
