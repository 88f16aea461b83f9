//! Diagnoses admission webhooks. A write depends on the matching webhooks, and a webhook depends on its Service.

use serde_json::Value;
use squall_api::core::v1::Pod;
use squall_api::policy_expressions::Scope;
use squall_api::{Kind, Object};

use super::time_limits::RETRY_SECONDS;
use super::webhook_match::{Match, Selection, Write};
use super::workload::Workload;
use super::{policy, service, wait};
use crate::finding::Finding;
use crate::helm::{self, AWAITED};
use crate::reason::Reason;
use crate::remedy::Target;
use crate::snapshot::Snapshot;
use crate::text::{between, items, listed, string};

pub const CONFIGURATIONS: [&str; 2] = ["mutatingwebhookconfigurations", "validatingwebhookconfigurations"];

/// One webhook of a configuration.
struct Webhook<'a> {
    configuration: &'a Object,
    json: Value,
}

/// Diagnoses the rejection of a workload's pods. Returns `None` unless the cause is a failed call to a webhook.
pub fn diagnose(workload: &Workload<'_>, rejection: &str) -> Option<Finding> {
    let name = between(rejection, "failed calling webhook \"", "\"")?;
    if let Some(webhook) = all(workload.snapshot).find(|it| it.json["name"] == name && it.has_released(workload)) {
        let message =
            format!("had rejected the pods, but its webhook {name} no longer does; the controller tries again");
        return Some(Finding::progressing(Reason::Webhook, webhook.configuration, message).external());
    }
    let finding = in_error(workload.snapshot, rejection, &str::to_owned).unwrap_or_else(|| {
        let namespace = Target::new(Kind::Namespace, "", &workload.meta().namespace);
        Finding::stuck(Reason::Webhook, namespace, format!("admits no pod: {rejection}"))
            .advise(format!("repair the server or the certificate of the webhook {name}"))
    });
    // A webhook fails for a moment while it restarts, or until its certificate is issued.
    let is_lasting = finding.reason != Reason::Webhook || !finding.remedies.is_empty() || has_lasted(workload);
    Some(finding.only_if(is_lasting).external())
}

fn has_lasted(workload: &Workload<'_>) -> bool {
    let conditions = workload.new_set.into_iter().flat_map(|set| &set.status.conditions);
    let since = conditions.map(|condition| condition.last_transition_time).next();
    let since =
        since.or_else(|| Some(workload.snapshot.last_event(workload.meta(), &["FailedCreate"])?.first_timestamp));
    since.is_some_and(|since| workload.snapshot.seconds_since(since.timestamp()) > RETRY_SECONDS)
}

/// Diagnoses the webhook that is named in a "failed calling webhook" error.
/// The finding repeats the error through `quote`.
pub fn in_error(snapshot: &Snapshot, error: &str, quote: &dyn Fn(&str) -> String) -> Option<Finding> {
    let name = between(error, "failed calling webhook \"", "\"")?;
    let error = between(error, &format!("{name}\": "), "\n").unwrap_or(error);
    let webhook = all(snapshot).find(|webhook| webhook.json["name"] == name)?;
    let message = format!("admits no write while the webhook {name} fails: {}", quote(error));
    Some(webhook.failure(snapshot, &message).unwrap_or_else(|| {
        Finding::stuck(Reason::Webhook, webhook.configuration, &message)
            .advise(format!("repair the server or the certificate of the webhook {name}"))
            .because(policy::from_apiserver(snapshot, &webhook.json["clientConfig"]["service"]))
            .external()
    }))
}

/// Diagnoses a webhook configuration.
pub fn of_configuration(snapshot: &Snapshot, configuration: &Object) -> Option<Finding> {
    let mut used = webhooks_of(configuration).into_iter().filter(|it| it.selection().may_match(snapshot, "", "*"));
    used.find_map(|webhook| webhook.outage(snapshot))
}

/// Returns whether `object` is a configuration whose failing webhooks are not called for anything in `namespace`.
pub fn is_irrelevant(snapshot: &Snapshot, object: &Object, namespace: &str) -> bool {
    let matters =
        |it: &Webhook<'_>| it.outage(snapshot).is_some() && it.selection().may_match(snapshot, namespace, "*");
    CONFIGURATIONS.contains(&object.kind().info().plural)
        && object.meta().deletion_timestamp.is_none()
        && !webhooks_of(object).iter().any(matters)
}

/// Finds a webhook that blocks `write` because the webhook's server is down.
pub fn blocking(snapshot: &Snapshot, object: &Object, write: Write<'_>) -> Option<Finding> {
    let called = all(snapshot).filter(|webhook| webhook.selection().write(snapshot, object, write) == Match::Certain);
    wait::worst(called.filter_map(|webhook| webhook.outage(snapshot)))
}

/// Finds a webhook that is down, and blocks one of `writes` for an object of a Helm release or for its `record`.
pub fn blocking_release(
    snapshot: &Snapshot,
    release: &Object,
    record: &Object,
    writes: &[Write<'_>],
) -> Option<Finding> {
    let meta = release.meta();
    wait::worst(all(snapshot).filter_map(|webhook| {
        let outage = webhook.outage(snapshot)?;
        let kinds = webhook.resources().map(|resource| resource.trim_end_matches("/*"));
        let kinds = kinds.flat_map(|kind| if kind == "*" { AWAITED.to_vec() } else { vec![kind] });
        let objects = kinds.flat_map(|kind| snapshot.all(kind, &meta.namespace));
        let mut objects = objects.filter(|it| helm::release_of(it) == Some(&meta.name)).chain([record]);
        let is_called =
            |object| writes.iter().any(|it| webhook.selection().write(snapshot, object, *it) == Match::Certain);
        objects.any(is_called).then_some(outage)
    }))
}

/// Finds a webhook that is down, and may have kept an unknown object from being created in `namespace`.
pub fn suspect_of_creation(snapshot: &Snapshot, namespace: &str) -> Option<Finding> {
    let mut webhooks =
        all(snapshot).filter(|it| it.fails_closed() && it.selection().may_match(snapshot, namespace, "CREATE"));
    webhooks.find_map(|webhook| {
        let (name, resources) = (string(&webhook.json["name"]), listed(webhook.resources(), ", "));
        let message = format!("matters only if the chart has new {resources}: its webhook {name} cannot be called");
        webhook.failure(snapshot, &message)
    })
}

/// Finds a webhook or an admission policy that may apply to `write`, and so may reject it. Only sending the write would
/// show whether it is rejected.
pub fn judging(snapshot: &Snapshot, object: &Object, write: Write<'_>) -> Option<Finding> {
    let may_apply = |selection: Selection<'_>| selection.write(snapshot, object, write) != Match::Never;
    let is_skipped = |webhook: &Webhook<'_>| !webhook.fails_closed() && webhook.failure(snapshot, "").is_some();
    let webhook = all(snapshot).find(|webhook| may_apply(webhook.selection()) && !is_skipped(webhook));
    let webhook = webhook.map(|it| (it.configuration, format!("the webhook {}", string(&it.json["name"]))));
    let (judge, rule) = webhook.or_else(|| {
        snapshot.all("validatingadmissionpolicies", "").into_iter().find_map(|policy| {
            let spec = &policy.to_json()["spec"];
            let first = &spec["validations"][0];
            let rule = format!("the rule {}", first.get("message").unwrap_or(&first["expression"]));
            let scope = Scope::Policy { has_params: !spec["paramKind"].is_null() };
            let applies =
                |resources: &Value| may_apply(Selection { resources, conditions: &spec["matchConditions"], scope });
            let enforces = |binding: &Object| {
                let binding = &binding.to_json()["spec"];
                binding["policyName"] == policy.meta().name.as_str()
                    && items(&binding["validationActions"]).contains(&"Deny".into())
                    && binding.get("matchResources").is_none_or(applies)
            };
            let is_bound = || snapshot.all("validatingadmissionpolicybindings", "").into_iter().any(enforces);
            (applies(&spec["matchConstraints"]) && is_bound()).then_some((policy, rule))
        })
    })?;
    let noun = match write {
        Write::Create => "creation",
        Write::Update | Write::Finalize(_) => "update",
        Write::Delete => "deletion",
        Write::Evict => "eviction",
    };
    let message = format!("may reject the {noun} of {} with {rule}", Target::from(object));
    let advice = format!("try the {noun} with --dry-run=server, and do what the response demands");
    Some(Finding::progressing(Reason::Webhook, judge, message).advise(advice).external())
}

fn all(snapshot: &Snapshot) -> impl Iterator<Item = Webhook<'_>> {
    CONFIGURATIONS.map(|kind| snapshot.all(kind, "")).into_iter().flatten().flat_map(webhooks_of)
}

fn webhooks_of(configuration: &Object) -> Vec<Webhook<'_>> {
    let json = configuration.to_json();
    items(&json["webhooks"]).iter().map(|json| Webhook { configuration, json: json.clone() }).collect()
}

impl Webhook<'_> {
    fn selection(&self) -> Selection<'_> {
        Selection::of_webhook(&self.json)
    }

    fn fails_closed(&self) -> bool {
        self.json["failurePolicy"] != "Ignore"
    }

    fn resources(&self) -> impl Iterator<Item = &str> {
        items(&self.json["rules"]).iter().flat_map(|rule| items(&rule["resources"])).map(string)
    }

    /// Returns whether the configuration has changed, so that the webhook no longer blocks the pods that it has rejected.
    fn has_released(&self, workload: &Workload<'_>) -> bool {
        let (own, template) = (self.configuration.meta(), &workload.template);
        let mut pod = Pod { metadata: template.metadata.clone(), spec: template.spec.clone(), ..Pod::default() };
        pod.metadata.namespace.clone_from(&workload.meta().namespace);
        // Without a change, the rejection proves the call. An earlier webhook may add the label that this one selects.
        let has_changed =
            own.generation > 1 || own.creation_timestamp.seconds > workload.meta().creation_timestamp.seconds;
        has_changed
            && (!self.fails_closed()
                || self.selection().write(workload.snapshot, &pod.into(), Write::Create) == Match::Never)
    }

    fn outage(&self, snapshot: &Snapshot) -> Option<Finding> {
        if !self.fails_closed() {
            return None;
        }
        let resources = listed(self.resources(), ", ");
        let name = string(&self.json["name"]);
        self.failure(snapshot, &format!("rejects writes to {resources}, because its webhook {name} cannot be called"))
    }

    fn failure(&self, snapshot: &Snapshot, message: &str) -> Option<Finding> {
        let reference = &self.json["clientConfig"]["service"];
        let mut cause = service::unreachable_reference(snapshot, reference)?.so(self.configuration, message);
        if cause.reason == Reason::Deadlock {
            let namespace = string(&reference["namespace"]);
            return Some(cause.last_resort(format!(
                "exclude the namespace {namespace} in the webhook's namespaceSelector, so that its own pods can \
                 start; the webhook then checks nothing there"
            )));
        }
        if cause.reason == Reason::Service {
            cause = cause.last_resort(format!(
                "if the webhook was uninstalled for good, delete {}; what it checked is then no longer enforced",
                Target::from(self.configuration)
            ));
        }
        if matches!(cause.reason, Reason::Service | Reason::ScaledToZero) {
            cause.reason = Reason::Webhook;
        }
        Some(cause.external())
    }
}
