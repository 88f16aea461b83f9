//! Evictions: a pod is deleted if its PodDisruptionBudget allows it.
//!
//! The pod first gets a `DisruptionTarget` condition. The budget is charged in the same transaction, so that two
//! evictions cannot use the same allowed disruption. Then the pod is deleted.

use squall_api::core::v1::{Pod, PodCondition};
use squall_api::disruption::{self, is_for};
use squall_api::kinds::{is_pod_active, pod_condition, set_pod_condition};
use squall_api::policy::v1::PodDisruptionBudget;
use squall_api::{Error, Kind, Object};

use super::change::{Decided, Fate, Job, Moment, Start};
use super::write::{Reply, stored};
use super::{Registry, decode_stored};
use crate::admission::{self, DeleteOptions};
use crate::keys;
use crate::request::{Ownership, ResourceRef, WriteOptions};
use crate::store::{RequestId, State};

const TARGET: &str = "DisruptionTarget";
const REASON: &str = "EvictionByEvictionAPI";

impl Registry {
    /// Evicts a pod unless its budget forbids it. A non-empty `version` is a resource version precondition. Returns the
    /// pod as it was before its deletion.
    pub async fn evict(
        &self,
        resource: &ResourceRef,
        how: &DeleteOptions,
        version: &str,
        options: &WriteOptions,
    ) -> Result<Reply, Error> {
        // Adding the condition does not change field ownership.
        let noted = WriteOptions { ownership: Ownership::Noted, ..options.clone() };
        let first = WriteOptions { request_id: options.request_id.map(first_id), ..noted.clone() };
        let job = Job { resource, options: &first, start: Start::MostRecent, version };
        let announced = self.change(&job, |old, moment| announce(stored(old, resource)?, how, moment)).await?.object;
        if !is_announced(&announced) {
            // This is a retried request, and a different pod now has the name.
            return Err(Error::not_found(Kind::Pod, &resource.name));
        }
        let how = DeleteOptions { uid: announced.meta().uid.clone(), ..how.clone() };
        self.delete(resource, &how, "", &noted).await?;
        Ok(Reply::of(&announced, Vec::new()))
    }
}

/// Derives the request ID of the first write. The deletion uses the original ID.
fn first_id(mut id: RequestId) -> RequestId {
    if let Some(last) = id.last_mut() {
        *last ^= 1;
    }
    id
}

fn is_announced(pod: &Object) -> bool {
    let Object::Pod(pod) = pod else { return false };
    pod_condition(pod, TARGET).is_some_and(|condition| condition.reason == REASON)
}

/// Decides the first write of an eviction: adds the condition and charges the budget.
fn announce(object: &Object, how: &DeleteOptions, moment: &Moment) -> Result<Decided, Error> {
    let Object::Pod(pod) = object else { return Err(Error::not_found(Kind::Pod, &object.meta().name)) };
    // Check the deletion first, so that a failing delete does not use up the budget.
    admission::delete(object, how, moment.now)?;
    let beside = charged_budget(pod, moment)?.into_iter().collect();
    let mut announced = pod.as_ref().clone();
    let condition = PodCondition {
        r#type: TARGET.to_owned(),
        status: "True".to_owned(),
        reason: REASON.to_owned(),
        message: "Eviction API: evicting".to_owned(),
        ..PodCondition::default()
    };
    set_pod_condition(&mut announced, condition, moment.now);
    Ok(Decided { fate: Fate::Store(Box::new(announced.into())), beside })
}

/// Returns the pod's budget before and after the eviction, or `None` if no budget is charged.
fn charged_budget(pod: &Pod, moment: &Moment) -> Result<Option<(Object, Object)>, Error> {
    // Kubernetes: pending, terminal and terminating pods do not count against a budget.
    if !is_pod_active(pod) || pod.status.phase == "Pending" {
        return Ok(None);
    }
    let Some(budget) = budget_of(pod, &moment.state)? else { return Ok(None) };
    let Some(status) = disruption::evict(&budget, pod, moment.now)? else { return Ok(None) };
    let mut charged = PodDisruptionBudget { status, ..budget.clone() };
    charged.metadata.resource_version.clear();
    Ok(Some((budget.into(), charged.into())))
}

/// Returns the budget of a pod, if it has one.
fn budget_of(pod: &Pod, state: &State) -> Result<Option<PodDisruptionBudget>, Error> {
    let mut covering = Vec::new();
    for (_, entry) in state.range(&keys::collection(Kind::PodDisruptionBudget, &pod.metadata.namespace)) {
        let budget = PodDisruptionBudget::try_from(decode_stored(Kind::PodDisruptionBudget, entry)?);
        covering.extend(budget.ok().filter(|budget| is_for(budget, pod)));
    }
    if covering.len() > 1 {
        return Err(Error::internal(
            "This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.",
        ));
    }
    Ok(covering.pop())
}
