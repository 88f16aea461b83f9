//! Plans one reconciliation of a Rollout. Each precondition of the strategies takes a reconciliation of its own: owning
//! the right ReplicaSets, having the new one, and annotating the Rollout.

use jiff::Timestamp;
use serde::Deserialize;
use serde_json::Value;
use squall_api::apps::v1::ReplicaSet;
use squall_api::event_record::EventType;
use squall_api::field::Errors;
use squall_api::kinds::{CustomObject, Meta};
use squall_api::{Object, timing};
use squall_collections::Order;
use squall_server::Timing;

use super::draft::{Draft, event, update_status};
use super::observed::Observed;
use super::revision::{self, REVISION, revision_of};
use super::spec::{HASH_LABEL, MANAGED_BY, Spec};
use super::status::Status;
use super::{blue_green, canary, pod_metadata, progress, scaling, validation};
use crate::runtime::ownership::{Claim, claim, claim_action_for_reference};
use crate::runtime::{Action, Plan};

/// Returns the next actions for a Rollout.
pub fn plan(observed: &Observed, timing: &Timing, now: Timestamp) -> Plan {
    let Some(rollout) = &observed.rollout else { return Plan::of(release_services(observed, &Spec::default())) };
    let status = match rollout.field("status").map(Status::deserialize) {
        Some(Ok(status)) => status,
        Some(Err(error)) => {
            let message = format!("Cannot read the status: {error}; correct it with a patch");
            return Plan::of(vec![Action::Record(event(rollout, EventType::Warning, "InvalidStatus", message))]);
        }
        None => {
            let wait = timing::left(observed.head_start, rollout.meta().creation_timestamp.timestamp(), now);
            if !observed.head_start.is_zero() && !wait.is_zero() {
                return Plan { requeue_after: Some(wait), ..Plan::default() };
            }
            Status::default()
        }
    };
    reconcile(observed, rollout, &status, timing, now).unwrap_or_else(|mistake| {
        let invalid = progress::invalid(rollout.meta(), &status, &mistake, now);
        Plan::of((invalid != status).then(|| update_status(rollout, &invalid)).into_iter().collect())
    })
}

/// Fails with a description of the mistake if the spec is invalid.
fn reconcile(
    observed: &Observed,
    rollout: &CustomObject,
    status: &Status,
    timing: &Timing,
    now: Timestamp,
) -> Result<Plan, String> {
    let spec = &validation::read_spec(rollout, observed)?;
    let options = spec.options().ok_or("spec.strategy: is required")?;
    let selector = validation::selector(spec)?;
    let owner = revision::owner_reference(rollout.meta());
    let mut ownership = release_services(observed, spec);
    let mut sets = Vec::new();
    for set in &observed.replica_sets {
        let claim = claim(rollout.meta(), &selector, &set.metadata);
        ownership.extend(claim_action_for_reference(claim, &owner, set.as_ref()));
        sets.extend((claim == Claim::Keep).then(|| ReplicaSet::clone(set)));
    }
    if !ownership.is_empty() {
        return Ok(Plan::of(ownership));
    }

    sets.order_by_key(|set| (set.metadata.creation_timestamp.timestamp(), revision_of(&set.metadata)));
    let built = revision::build(rollout.meta(), spec, status);
    let synced = |set| revision::synced(set, &sets, rollout.meta(), spec, status);
    let Some(new) = revision::find(&sets, &built) else {
        return Ok(Plan::of(vec![create(observed, rollout, status, synced(built))?]));
    };
    sets[new] = synced(sets[new].clone());
    if let Some(action) = annotate(rollout, spec, revision_of(&sets[new].metadata)) {
        return Ok(Plan::of(vec![action]));
    }

    let is_managed = |name: &str| spec.services().values().any(|managed| *managed == name);
    let services = observed.services.iter().filter(|service| is_managed(&service.metadata.name));
    let mut draft = Draft {
        observed,
        rollout,
        spec,
        options,
        previous: status,
        timing,
        now,
        new,
        stable: sets
            .iter()
            .position(|set| !status.stable_hash.is_empty() && revision::hash_of(set) == status.stable_hash),
        sets,
        services: services.map(|service| service.as_ref().clone()).collect(),
        status: Status { selector: selector.to_string(), ..status.clone() },
        plan: Plan::default(),
        events: Vec::new(),
    };
    progress::begin(&mut draft);
    if let Some(strategy) = &spec.strategy.canary {
        canary::reconcile(&mut draft, strategy);
    } else if let Some(strategy) = &spec.strategy.blue_green {
        blue_green::reconcile(&mut draft, strategy);
    }
    pod_metadata::sync(&mut draft);
    scaling::scale_workload(&mut draft);
    scaling::limit_history(&mut draft);
    progress::finish(&mut draft);
    Ok(draft.into_plan())
}

/// Removes the version from the selectors of the Services that `spec` no longer names.
fn release_services(observed: &Observed, spec: &Spec) -> Vec<Action> {
    let named = spec.services();
    let unused = observed.services.iter().filter(|service| {
        service.metadata.annotations.get(MANAGED_BY) == Some(&observed.name)
            && !named.values().any(|name| *name == service.metadata.name)
    });
    let released = unused.map(|service| {
        let mut service = service.as_ref().clone();
        service.metadata.annotations.remove(MANAGED_BY);
        service.spec.selector.remove(HASH_LABEL);
        Action::Update(Box::new(service.into()))
    });
    released.collect()
}

/// Creates the new ReplicaSet, or changes its hash if the name is taken. Fails if the template is invalid.
fn create(observed: &Observed, rollout: &CustomObject, status: &Status, set: ReplicaSet) -> Result<Action, String> {
    let mut errors = Errors::default();
    revision::with_defaults(&set).validate(&mut errors);
    if let Some(error) = errors.iter().next() {
        return Err(error.to_string());
    }
    let name = &set.metadata.name;
    if observed.replica_sets.iter().any(|other| other.metadata.name == *name) {
        let collision_count = Some(status.collision_count.unwrap_or(0).wrapping_add(1));
        return Ok(update_status(rollout, &Status { collision_count, ..status.clone() }));
    }
    let created = format!("Created ReplicaSet {name} (revision {})", revision_of(&set.metadata));
    let failed = format!("Failed to create new replica set {name:?}: ");
    Ok(Action::WithEvent {
        action: Box::new(Action::Create(Box::new(set.into()))),
        done: event(rollout, EventType::Normal, "NewReplicaSetCreated", created),
        failed: Some(event(rollout, EventType::Warning, "ReplicaSetCreateError", failed)),
    })
}

/// Records the revision on the Rollout. Also sets the default replica count, which the scale subresource needs.
fn annotate(rollout: &CustomObject, spec: &Spec, revision: u64) -> Option<Action> {
    if revision_of(rollout.meta()) == revision && spec.replicas.is_some() {
        return None;
    }
    let mut updated = rollout.clone();
    updated.meta_mut().annotations.insert(REVISION.to_owned(), revision.to_string());
    let fields = updated.fields_mut().get_mut("spec").and_then(Value::as_object_mut)?;
    fields.insert("replicas".to_owned(), spec.replicas().into());
    Some(Action::Update(Box::new(Object::from(updated))))
}
