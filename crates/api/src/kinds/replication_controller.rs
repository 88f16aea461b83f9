//! ReplicationController: its rules and table columns.

use jiff::Timestamp;
use squall_proto::core::v1::ReplicationController;

use super::status_rules::ReplicaCounts;
use super::workload::{container_images, container_names, replica_owner_methods};
use super::{Kind, KindInfo, Resource, Scope};
use super::{pod_spec, pod_warnings};
use crate::field::{Errors, Path};
use crate::labels::Selector;
use crate::table::{Column, narrow, pairs, wide};
use crate::warnings::Warnings;
use crate::{age, names};

impl Resource for ReplicationController {
    const KIND: Kind = Kind::ReplicationController;
    const INFO: KindInfo = KindInfo {
        kind: "ReplicationController",
        group: "",
        version: "v1",
        plural: "replicationcontrollers",
        singular: "replicationcontroller",
        short_names: &["rc"],
        scope: Scope::Namespaced,
        message: "core.v1.ReplicationController",
        name_rule: names::dns1123_subdomain,
        create_on_update: false,
        in_all: true,
    };
    const COLUMNS: &'static [Column] = &[
        narrow("Name"),
        narrow("Desired").integer(),
        narrow("Current").integer(),
        narrow("Ready").integer(),
        narrow("Age"),
        wide("Containers"),
        wide("Images"),
        wide("Selector"),
    ];

    fn set_defaults(&mut self) {
        self.spec.replicas.get_or_insert(1);
        if let Some(template) = &mut self.spec.template {
            pod_spec::set_spec_defaults(&mut template.spec);
            if self.spec.selector.is_empty() {
                self.spec.selector.clone_from(&template.metadata.labels);
            }
            if self.metadata.labels.is_empty() {
                self.metadata.labels.clone_from(&template.metadata.labels);
            }
        }
    }

    fn validate(&self, errors: &mut Errors) {
        let path = Path::new("spec");
        errors.non_negative(&path.child("minReadySeconds"), self.spec.min_ready_seconds.into());
        if self.spec.selector.is_empty() {
            errors.required(&path.child("selector"), "");
        }
        errors.non_negative(&path.child("replicas"), self.spec.replicas.unwrap_or(1).into());
        match &self.spec.template {
            None => errors.required(&path.child("template"), ""),
            Some(template) => {
                let selector = Selector::from_map(&self.spec.selector);
                pod_spec::validate_template(
                    template,
                    Some(&selector),
                    "ReplicationController",
                    &path.child("template"),
                    errors,
                );
            }
        }
    }

    fn validate_status(&self, _old: &Self, errors: &mut Errors) {
        let status = &self.status;
        let counts = ReplicaCounts {
            observed_generation: status.observed_generation,
            replicas: status.replicas,
            subset: ("fullyLabeledReplicas", status.fully_labeled_replicas),
            ready: status.ready_replicas,
            available: status.available_replicas,
            terminating: None,
        };
        counts.validate(errors);
    }

    replica_owner_methods!();

    fn selectable(&self, field: &str) -> Option<String> {
        (field == "status.replicas").then(|| self.status.replicas.to_string())
    }

    fn warn(&self, old: Option<&Self>, warnings: &mut Warnings) {
        pod_warnings::warn_workload(
            &self.metadata,
            self.spec.template.as_ref(),
            old.map(|old| &old.metadata),
            warnings,
        );
    }

    fn row(&self, now: Timestamp) -> Vec<String> {
        let template = self.spec.template.clone().unwrap_or_default();
        vec![
            self.metadata.name.clone(),
            self.spec.replicas.unwrap_or(1).to_string(),
            self.status.replicas.to_string(),
            self.status.ready_replicas.to_string(),
            age::since(&self.metadata.creation_timestamp, now),
            container_names(&template.spec),
            container_images(&template.spec),
            pairs(&self.spec.selector),
        ]
    }
}
