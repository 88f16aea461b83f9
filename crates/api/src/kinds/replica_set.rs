//! ReplicaSet: its rules and table columns.

use jiff::Timestamp;
use squall_proto::apps::v1::ReplicaSet;

use super::status_rules::ReplicaCounts;
use super::workload::{
    container_images, container_names, replica_owner_methods, selector_text, validate_selector,
    validate_selector_update,
};
use super::{Kind, KindInfo, Resource, Scope};
use super::{pod_spec, pod_warnings};
use crate::field::{Errors, Path};
use crate::labels::Selector;
use crate::table::{Column, narrow, wide};
use crate::warnings::Warnings;
use crate::{age, names};

impl Resource for ReplicaSet {
    const KIND: Kind = Kind::ReplicaSet;
    const INFO: KindInfo = KindInfo {
        kind: "ReplicaSet",
        group: "apps",
        version: "v1",
        plural: "replicasets",
        singular: "replicaset",
        short_names: &["rs"],
        scope: Scope::Namespaced,
        message: "apps.v1.ReplicaSet",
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
        pod_spec::set_spec_defaults(&mut self.spec.template.spec);
    }

    fn validate(&self, errors: &mut Errors) {
        let path = Path::new("spec");
        errors.non_negative(&path.child("replicas"), self.spec.replicas.unwrap_or(1).into());
        errors.non_negative(&path.child("minReadySeconds"), self.spec.min_ready_seconds.into());
        if validate_selector(self.spec.selector.as_ref(), errors) {
            let selector = Selector::from_label_selector(self.spec.selector.as_ref());
            pod_spec::validate_template(
                &self.spec.template,
                selector.as_ref(),
                "ReplicaSet",
                &path.child("template"),
                errors,
            );
        }
    }

    fn validate_update(&self, old: &Self, errors: &mut Errors) {
        validate_selector_update(self.spec.selector.as_ref(), old.spec.selector.as_ref(), errors);
    }

    fn validate_status(&self, _old: &Self, errors: &mut Errors) {
        let status = &self.status;
        let counts = ReplicaCounts {
            observed_generation: status.observed_generation,
            replicas: status.replicas,
            subset: ("fullyLabeledReplicas", status.fully_labeled_replicas),
            ready: status.ready_replicas,
            available: status.available_replicas,
            terminating: status.terminating_replicas,
        };
        counts.validate(errors);
    }

    replica_owner_methods!();

    fn warn(&self, old: Option<&Self>, warnings: &mut Warnings) {
        pod_warnings::warn_workload(&self.metadata, Some(&self.spec.template), old.map(|old| &old.metadata), warnings);
    }

    fn row(&self, now: Timestamp) -> Vec<String> {
        vec![
            self.metadata.name.clone(),
            self.spec.replicas.unwrap_or(1).to_string(),
            self.status.replicas.to_string(),
            self.status.ready_replicas.to_string(),
            age::since(&self.metadata.creation_timestamp, now),
            container_names(&self.spec.template.spec),
            container_images(&self.spec.template.spec),
            selector_text(self.spec.selector.as_ref()),
        ]
    }
}
