//! Validates StatefulSets, DaemonSets, ControllerRevisions and PodTemplates.

use std::collections::BTreeSet;

use serde_json::Value;
use squall_proto::core::v1::{PersistentVolumeClaimSpec, PersistentVolumeClaimVolumeSource, PodTemplateSpec, Volume};
use squall_proto::intstr::IntOrString;
use squall_proto::meta::v1::LabelSelector;

use super::super::field_ref::FieldRef;
use super::super::object::SchemaDefinedObject;
use super::checks::{immutable, name, non_negative, one_of, required, selector};
use crate::field::{Errors, Path};
use crate::kinds::amount::{is_over_100_percent, number, validate_amount};
use crate::kinds::pod_spec::{self, volumes};
use crate::labels::Selector;
use crate::names;

const ROLLING_UPDATE: &str = "RollingUpdate";
const ON_DELETE: &str = "OnDelete";
/// The mutable fields of a StatefulSet's spec.
const MUTABLE_FIELDS: [&str; 7] = [
    "replicas",
    "template",
    "updateStrategy",
    "minReadySeconds",
    "ordinals",
    "revisionHistoryLimit",
    "persistentVolumeClaimRetentionPolicy",
];

pub(super) fn stateful_set(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let spec = new.field("spec");
    let management = spec.child("podManagementPolicy");
    if required(&management, "", errors) && !["OrderedReady", "Parallel"].contains(&management.text()) {
        errors.invalid(&management.path, &management.text(), "must be 'OrderedReady' or 'Parallel'");
    }
    stateful_strategy(&spec.child("updateStrategy"), errors);
    let retention = spec.child("persistentVolumeClaimRetentionPolicy");
    for field in ["whenDeleted", "whenScaled"] {
        one_of(&retention.child(field), &["Retain", "Delete"], errors);
    }
    if old.is_none() {
        for claim in spec.child("volumeClaimTemplates").items().map(|claim| claim.child("spec")) {
            if let Some(spec) = claim.typed::<PersistentVolumeClaimSpec>() {
                volumes::claim::claim(&spec, &claim.path, errors);
            }
        }
    }
    non_negative(&spec, &["replicas", "minReadySeconds"], errors);
    let start = spec.child("ordinals").child("start");
    errors.non_negative(&start.path, start.number());
    if old.is_none() {
        name(&spec.child("serviceName"), names::dns1123_label, errors);
    }
    if stateful_selector(&spec.child("selector"), errors) {
        stateful_template(&spec, errors);
    }
    long_running(&spec.child("template"), "StatefulSet", errors);
    if let Some(old) = old
        && immutable_fields(new) != immutable_fields(old)
    {
        let detail = "updates to statefulset spec for fields other than 'replicas', 'ordinals', 'template', \
                      'updateStrategy', 'revisionHistoryLimit', 'persistentVolumeClaimRetentionPolicy' and \
                      'minReadySeconds' are forbidden";
        errors.forbidden(&spec.path, detail);
    }
}

fn immutable_fields(set: &SchemaDefinedObject) -> Value {
    let mut spec = set.field("spec").value.clone();
    if let Value::Object(fields) = &mut spec {
        MUTABLE_FIELDS.iter().for_each(|field| drop(fields.remove(*field)));
    }
    spec
}

fn stateful_strategy(strategy: &FieldRef<'_>, errors: &mut Errors) {
    let rolling = strategy.child("rollingUpdate");
    match strategy.child("type").text() {
        "" => errors.required(&strategy.path, ""),
        ON_DELETE if rolling.is_set() => {
            errors.invalid_text(
                &rolling.path,
                rolling.to_go_string(),
                "only allowed for updateStrategy 'RollingUpdate'",
            );
        }
        ON_DELETE => {}
        ROLLING_UPDATE => non_negative(&rolling, &["partition"], errors),
        _ => errors.invalid_text(&strategy.path, strategy.to_go_string(), "must be 'RollingUpdate' or 'OnDelete'"),
    }
}

fn not_over_100_percent(amount: &IntOrString, path: &Path, errors: &mut Errors) {
    if is_over_100_percent(amount) {
        errors.invalid(path, amount, "must not be greater than 100%");
    }
}

/// Validates the selector of a StatefulSet. Returns whether the template can be validated against it.
fn stateful_selector(field: &FieldRef<'_>, errors: &mut Errors) -> bool {
    let is_valid = selector(field, errors);
    if !field.is_set() {
        errors.required(&field.path, "");
    } else if field.len() == 0 {
        errors.invalid(&field.path, field.value, "empty selector is invalid for statefulset");
    } else if !is_valid {
        errors.invalid(&field.path, field.value, "");
    }
    is_valid
}

/// Validates the pod template of a StatefulSet, taking into account that the controller sets the pods' hostname,
/// subdomain and claim volumes.
fn stateful_template(spec: &FieldRef<'_>, errors: &mut Errors) {
    let field = spec.child("template");
    let Some(mut template) = field.typed::<PodTemplateSpec>() else { return };
    let claims: BTreeSet<String> = spec
        .child("volumeClaimTemplates")
        .items()
        .map(|claim| claim.child("metadata").child("name").text().to_owned())
        .collect();
    let pod = &mut template.spec;
    pod.subdomain.clear();
    pod.hostname.clear();
    pod.volumes.retain(|volume| !claims.contains(&volume.name));
    let volumes = claims.into_iter().map(|name| {
        let mut volume = Volume { name: name.clone(), ..Volume::default() };
        let claim = PersistentVolumeClaimVolumeSource { claim_name: name, ..Default::default() };
        volume.volume_source.persistent_volume_claim = Some(claim);
        volume
    });
    pod.volumes.splice(0..0, volumes.collect::<Vec<Volume>>());
    let selector = Selector::from_label_selector(spec.child("selector").typed::<LabelSelector>().as_ref());
    let is_selected = selector.is_none_or(|selector| selector.matches(&template.metadata.labels));
    // As in Kubernetes, a missing selector selects nothing.
    matching_template(&template, spec.child("selector").is_set() && is_selected, &field.path, errors);
    pod_spec::validate_template_spec(&template, &field.path, errors);
}

fn matching_template(template: &PodTemplateSpec, is_selected: bool, path: &Path, errors: &mut Errors) {
    if !is_selected {
        let given = Some(&template.metadata.labels).filter(|labels| !labels.is_empty());
        let path = path.child("metadata").child("labels");
        errors.invalid(&path, &given, "`selector` does not match template `labels`");
    }
}

/// Validates the template of a workload whose pods run indefinitely.
fn long_running(template: &FieldRef<'_>, workload: &str, errors: &mut Errors) {
    let [policy, deadline] = ["restartPolicy", "activeDeadlineSeconds"].map(|name| template.child("spec").child(name));
    errors.one_of(&policy.path, policy.text(), &["Always"]);
    if deadline.is_set() {
        errors.forbidden(&deadline.path, &format!("activeDeadlineSeconds in {workload} is not Supported"));
    }
}

pub(super) fn daemon_set(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let spec = new.field("spec");
    let selector_field = spec.child("selector");
    if let Some(old) = old {
        immutable(&selector_field, &old.field("spec").child("selector"), errors);
    }
    let is_valid = selector(&selector_field, errors);
    let template_field = spec.child("template");
    let template: PodTemplateSpec = template_field.typed().unwrap_or_default();
    // As in Kubernetes, a missing selector selects nothing.
    let label_selector = selector_field.typed::<LabelSelector>();
    let label_selector = Selector::from_label_selector(label_selector.as_ref());
    let is_selected =
        label_selector.as_ref().is_some_and(|label_selector| label_selector.matches(&template.metadata.labels));
    matching_template(&template, is_selected || !is_valid, &template_field.path, errors);
    if label_selector.is_some_and(|label_selector| label_selector.is_everything()) {
        errors.invalid(&selector_field.path, selector_field.value, "empty selector is invalid for daemonset");
    }
    pod_spec::validate_template_spec(&template, &template_field.path, errors);
    long_running(&template_field, "DaemonSet", errors);
    non_negative(&spec, &["minReadySeconds"], errors);
    daemon_strategy(&spec.child("updateStrategy"), errors);
    non_negative(&spec, &["revisionHistoryLimit"], errors);
}

fn daemon_strategy(strategy: &FieldRef<'_>, errors: &mut Errors) {
    match strategy.child("type").text() {
        ON_DELETE => {}
        ROLLING_UPDATE => {
            let rolling = strategy.child("rollingUpdate");
            if !rolling.is_set() {
                return errors.required(&rolling.path, "");
            }
            let unavailable = rolling.child("maxUnavailable");
            let surge = rolling.child("maxSurge");
            let amounts = [&unavailable, &surge].map(|field| field.typed::<IntOrString>().unwrap_or_default());
            for (amount, field) in amounts.iter().zip([&unavailable, &surge]) {
                validate_amount(amount, &field.path, errors);
            }
            for (amount, field) in amounts.iter().zip([&unavailable, &surge]) {
                not_over_100_percent(amount, &field.path, errors);
            }
            let [some_unavailable, some_surge] = amounts.each_ref().map(|amount| number(amount) != 0);
            match (some_unavailable, some_surge) {
                (true, true) => {
                    errors.invalid(&surge.path, surge.value, "may not be set when maxUnavailable is non-zero");
                }
                (false, false) => errors.required(&unavailable.path, "cannot be 0 when maxSurge is 0"),
                _ => {}
            }
        }
        _ => errors.not_supported_text(&strategy.path, strategy.to_go_string(), &[ROLLING_UPDATE, ON_DELETE]),
    }
}

pub(super) fn revision(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let revision = new.field("revision");
    let data = new.field("data");
    errors.non_negative(&revision.path, revision.number());
    match old {
        Some(old) if data.value != old.field("data").value => {
            errors.invalid(&data.path, data.value, "field is immutable");
        }
        Some(_) => {}
        None if !data.is_set() => errors.required(&data.path, "data is mandatory"),
        None if !data.value.is_object() => errors.required(&data.path, "data must be a valid JSON object"),
        None => {}
    }
}

pub(super) fn pod_template(new: &SchemaDefinedObject, _: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let template = new.field("template");
    pod_spec::validate_template_spec(&template.typed().unwrap_or_default(), &template.path, errors);
}
