//! Validates Jobs and CronJobs.

use serde_json::Value;
use squall_proto::core::v1::PodTemplateSpec;
use squall_proto::meta::v1::LabelSelector;

use super::super::field_ref::FieldRef;
use super::super::object::SchemaDefinedObject;
use super::checks::{immutable, manager, non_negative, required, required_one_of, selector};
use super::indexes::is_indexed;
use super::job_policies;
use crate::field::Errors;
use crate::kinds::pod_spec;
use crate::labels::Selector;
use crate::names;
use crate::schedule::Schedule;
use jiff::tz::TimeZoneDatabase;

/// Above this number of completions, a per-index backoff limit could make the Job's status too large, so stricter
/// limits apply.
const HIGH_COMPLETIONS: i64 = 100_000;
const MAX_PARALLELISM: i64 = 100_000;
const MAX_PARALLELISM_FOR_HIGH_COMPLETIONS: i64 = 10_000;
/// The domain-prefixed form of the Job UID label.
const UID_LABEL: &str = "batch.kubernetes.io/controller-uid";

pub(super) fn job(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let spec = new.field("spec");
    generated_selector(new, &spec, errors);
    job_spec(&spec, errors);
    job_selector(&spec, errors);
    if let Some(index) = spec.child("completions").number().checked_sub(1).filter(|index| *index >= 0)
        && is_indexed(&spec)
    {
        let name = &new.metadata.name;
        let host = format!("{name}-{index}");
        if !names::dns1123_label(&host).is_empty() {
            let detail = format!("will not able to create pod with invalid DNS label: {host}");
            errors.invalid(&crate::field::Path::new("metadata").child("name"), name, &detail);
        }
    }
    if let Some(old) = old {
        job_update(&spec, old, errors);
    }
}

/// Validates that a Job's pod labels and selector are the values that the server generated.
fn generated_selector(job: &SchemaDefinedObject, spec: &FieldRef<'_>, errors: &mut Errors) {
    if spec.child("manualSelector").is_true() || !spec.child("selector").is_set() {
        return;
    }
    let metadata = spec.child("template").child("metadata");
    let labels = metadata.child("labels");
    let name = job.metadata.name.as_str();
    let uid = job.metadata.uid.as_str();
    for (key, expected) in
        [("controller-uid", uid), ("job-name", name), (UID_LABEL, uid), ("batch.kubernetes.io/job-name", name)]
    {
        let path = labels.path.key(key);
        match labels.child(key).value {
            Value::String(found) if found == expected => {}
            Value::String(found) => errors.invalid(&path, found, &format!("must be '{expected}'")),
            _ => errors.required(&path, &format!("must be '{expected}'")),
        }
    }
    if !selector(&spec.child("selector"), &mut Errors::default()) {
        return;
    }
    let selector = spec.child("selector");
    let label_selector = Selector::from_label_selector(selector.typed::<LabelSelector>().as_ref());
    let generated_labels =
        [("controller-uid", uid), (UID_LABEL, uid), ("job-name", name), ("batch.kubernetes.io/job-name", name)];
    let generated_labels = generated_labels.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
    if label_selector.is_some_and(|label_selector| !label_selector.matches(&generated_labels)) {
        errors.invalid(&selector.path, selector.value, "`selector` not auto-generated");
    }
}

fn job_selector(spec: &FieldRef<'_>, errors: &mut Errors) {
    let field = spec.child("selector");
    if !field.is_set() {
        errors.required(&field.path, "");
    }
    if !selector(&field, errors) {
        return;
    }
    let labels = spec.child("template").child("metadata").child("labels");
    let label_selector = Selector::from_label_selector(field.typed::<LabelSelector>().as_ref());
    if !label_selector.is_some_and(|label_selector| label_selector.matches(&labels.typed().unwrap_or_default())) {
        errors.invalid(&labels.path, labels.value, "`selector` does not match template `labels`");
    }
}

/// Validates a Job spec, either in a Job or in a CronJob's template.
fn job_spec(spec: &FieldRef<'_>, errors: &mut Errors) {
    let counts = [
        "parallelism",
        "completions",
        "activeDeadlineSeconds",
        "backoffLimit",
        "ttlSecondsAfterFinished",
        "backoffLimitPerIndex",
        "maxFailedIndexes",
    ];
    non_negative(spec, &counts, errors);
    let limit = spec.child("backoffLimitPerIndex");
    let failed = spec.child("maxFailedIndexes");
    if failed.is_set() && !limit.is_set() {
        errors.required(&limit.path, "when maxFailedIndexes is specified");
    }
    manager(&spec.child("managedBy"), errors);
    let mode = spec.child("completionMode");
    if mode.is_set() {
        errors.one_of(&mode.path, mode.text(), &["NonIndexed", "Indexed"]);
    }
    if is_indexed(spec) {
        indexed(spec, errors);
    } else if !mode.is_set() || mode.text() == "NonIndexed" {
        for field in [&limit, &failed].into_iter().filter(|field| field.is_set()) {
            errors.invalid(&field.path, field.value, "requires indexed completion mode");
        }
    }
    job_policies::validate(spec, errors);
    let field = spec.child("template");
    let template: PodTemplateSpec = field.typed().unwrap_or_default();
    pod_spec::validate_template_spec(&template, &field.path, errors);
    let path = field.path.child("spec").child("restartPolicy");
    match template.spec.restart_policy.as_str() {
        "Always" | "" => errors.required(&path, "valid values: \"OnFailure\", \"Never\""),
        "Never" => {}
        "OnFailure" if spec.child("podFailurePolicy").is_set() => {
            errors.invalid(&path, &"OnFailure", "only \"Never\" is supported when podFailurePolicy is specified");
        }
        "OnFailure" => {}
        other => errors.not_supported(&path, &other, &["OnFailure", "Never"]),
    }
}

fn indexed(spec: &FieldRef<'_>, errors: &mut Errors) {
    let [completions, parallelism, failed] =
        ["completions", "parallelism", "maxFailedIndexes"].map(|name| spec.child(name));
    if !completions.is_set() {
        errors.required(&completions.path, "when completion mode is Indexed");
    }
    let at_most = |field: &FieldRef<'_>, max: i64, suffix: &str, errors: &mut Errors| {
        if field.number() > max {
            let detail = format!("must be less than or equal to {max}{suffix}");
            errors.invalid(&field.path, field.value, &detail);
        }
    };
    at_most(&parallelism, MAX_PARALLELISM, " when completion mode is Indexed", errors);
    if completions.is_set() && failed.number() > completions.number() {
        errors.invalid(&failed.path, failed.value, "must be less than or equal to completions");
    }
    at_most(&failed, MAX_PARALLELISM, "", errors);
    if completions.number() > HIGH_COMPLETIONS && spec.child("backoffLimitPerIndex").is_set() {
        if !failed.is_set() {
            let detail = format!("must be specified when completions is above {HIGH_COMPLETIONS}");
            errors.required(&failed.path, &detail);
        }
        let suffix = format!(" when completions are above {HIGH_COMPLETIONS} and used with backoff limit per index");
        at_most(&parallelism, MAX_PARALLELISM_FOR_HIGH_COMPLETIONS, &suffix, errors);
        at_most(&failed, MAX_PARALLELISM_FOR_HIGH_COMPLETIONS, &suffix, errors);
    }
}

fn job_update(new: &FieldRef<'_>, job: &SchemaDefinedObject, errors: &mut Errors) {
    let old = &job.field("spec");
    let completions = new.child("completions");
    let before = old.child("completions");
    if !is_indexed(new) {
        immutable(&completions, &before, errors);
    } else if completions.is_set()
        && completions.value != before.value
        && completions.number() != new.child("parallelism").number()
    {
        errors.invalid(&completions.path, completions.value, "can only be modified in tandem with spec.parallelism");
    }
    immutable(&new.child("selector"), &old.child("selector"), errors);
    let template = new.child("template");
    if !(old.child("suspend").is_true() && is_idle(job)) {
        if template.value != old.child("template").value {
            errors.invalid_whole(&template.path, "field is immutable");
        }
    } else if !can_change(new, old) {
        errors.invalid_whole(&template.path.child("spec"), "field is immutable");
    }
    for field in ["completionMode", "podFailurePolicy", "backoffLimitPerIndex", "managedBy", "successPolicy"] {
        immutable(&new.child(field), &old.child(field), errors);
    }
}

/// Returns whether the Job has no running pods: it has not started, or it is suspended with no active pods.
fn is_idle(job: &SchemaDefinedObject) -> bool {
    let is_suspended_condition = |condition: &Value| condition["type"] == "Suspended" && condition["status"] == "True";
    let conditions = job.at("status.conditions").and_then(Value::as_array);
    let has_stopped = conditions.into_iter().flatten().any(is_suspended_condition);
    let active = job.at("status.active").and_then(Value::as_i64).unwrap_or(0);
    active == 0 && (has_stopped || job.at("status.startTime").is_none())
}

/// Returns whether a template change is allowed. As in Kubernetes, a suspended Job can change its pods' scheduling
/// constraints, metadata and resources.
fn can_change(new: &FieldRef<'_>, old: &FieldRef<'_>) -> bool {
    let immutable_part = |spec: &FieldRef<'_>| {
        let mut template: PodTemplateSpec = spec.child("template").typed().unwrap_or_default();
        template.metadata = Default::default();
        let pod = &mut template.spec;
        pod.node_selector.clear();
        pod.tolerations.clear();
        pod.scheduling_gates.clear();
        if let Some(affinity) = &mut pod.affinity {
            affinity.node_affinity = None;
        }
        pod.affinity.take_if(|affinity| affinity.pod_affinity.is_none() && affinity.pod_anti_affinity.is_none());
        pod.containers.iter_mut().chain(&mut pod.init_containers).for_each(|c| c.resources = Default::default());
        template
    };
    immutable_part(new) == immutable_part(old)
}

pub(super) fn cron_job(new: &SchemaDefinedObject, old: Option<&SchemaDefinedObject>, errors: &mut Errors) {
    let spec = new.field("spec");
    let schedule = spec.child("schedule");
    let zone = spec.child("timeZone");
    if required(&schedule, "", errors) {
        if let Err(problem) = Schedule::parse(schedule.text()) {
            errors.invalid(&schedule.path, schedule.value, &problem);
        }
        let had_zone = old.is_some_and(|old| old.field("spec").child("schedule").text().contains("TZ"));
        if schedule.text().contains("TZ") {
            if !had_zone {
                let detail = "cannot use TZ or CRON_TZ in schedule, use timeZone field instead";
                errors.invalid(&schedule.path, schedule.value, detail);
            } else if zone.is_set() {
                let detail = "cannot use both timeZone field and TZ or CRON_TZ in schedule";
                errors.invalid(&schedule.path, schedule.value, detail);
            }
        }
    }
    non_negative(&spec, &["startingDeadlineSeconds"], errors);
    time_zone(&zone, errors);
    required_one_of(&spec.child("concurrencyPolicy"), &["Allow", "Forbid", "Replace"], errors);
    let template = spec.child("jobTemplate").child("spec");
    job_spec(&template, errors);
    let selector = template.child("selector");
    if selector.is_set() {
        errors.invalid(&selector.path, selector.value, "`selector` will be auto-generated");
    }
    let manual = template.child("manualSelector");
    if manual.is_true() {
        errors.not_supported(&manual.path, manual.value, &["nil", "false"]);
    }
    non_negative(&spec, &["successfulJobsHistoryLimit", "failedJobsHistoryLimit"], errors);
    let name = &new.metadata.name;
    if old.is_none() && name.len() > 52 {
        let path = crate::field::Path::new("metadata").child("name");
        errors.invalid(&path, name, "must be no more than 52 characters");
    }
}

/// Validates a time zone against the bundled database, so that all apiservers agree.
fn time_zone(zone: &FieldRef<'_>, errors: &mut Errors) {
    let name = zone.text();
    if !zone.is_set() {
        return;
    }
    if name.is_empty() {
        return errors.invalid(&zone.path, &name, "timeZone must be nil or non-empty string");
    }
    let is_part = |part: &str| {
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || ".-_+".contains(c);
        (1..=14).contains(&part.len())
            && !matches!(part, "." | "..")
            && !part.starts_with('-')
            && part.chars().all(is_allowed)
    };
    if !name.split('/').all(is_part) || TimeZoneDatabase::bundled().get(name).is_err() {
        errors.invalid(&zone.path, &name, &format!("unknown time zone {name}"));
    } else if name.eq_ignore_ascii_case("Local") {
        let detail = "timeZone must be an explicit time zone as defined in https://www.iana.org/time-zones";
        errors.invalid(&zone.path, &name, detail);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use squall_proto::batch::v1::Job;

    use crate::field::Errors;
    use crate::kinds::{Object, OneKind};

    #[test]
    fn job_resources_are_mutable_only_without_running_pods() {
        let job = |suspend: bool, cpu: &str, status: &Value| {
            let container = json!({"name": "c", "image": "i", "resources": {"requests": {"cpu": cpu}}});
            let pod = json!({"restartPolicy": "Never", "containers": [container]});
            let metadata = json!({"name": "j", "namespace": "default", "uid": "u"});
            let spec = json!({"suspend": suspend, "template": {"spec": pod}});
            let mut job = Object::from_json(Job::kind(), json!({"metadata": metadata, "spec": spec})).unwrap();
            job.set_defaults();
            job.prepare_create();
            let mut json = job.to_json();
            json["status"] = status.clone();
            Object::from_json(Job::kind(), json).unwrap()
        };
        let started = "2026-01-01T00:00:00Z";
        let suspended = json!([{"type": "Suspended", "status": "True"}]);
        for (suspend, status, expected) in [
            (true, json!({}), 0),
            (true, json!({"startTime": started}), 1),
            (true, json!({"startTime": started, "active": 1, "conditions": suspended}), 1),
            (true, json!({"startTime": started, "conditions": suspended}), 0),
            (false, json!({}), 1),
        ] {
            let old = job(suspend, "1", &status);
            let new = job(suspend, "2", &status);
            let mut errors = Errors::default();
            new.validate_update(&old, &mut errors);
            assert_eq!(errors.iter().count(), expected, "{suspend} {status}: {errors:?}");
        }
    }
}
