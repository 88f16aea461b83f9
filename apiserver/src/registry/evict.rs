//! Evictions: a pod is deleted if its PodDisruptionBudget allows it.
//!
//! The pod first gets a `DisruptionTarget` condition. The budget is charged in the same transaction, so that two
//! evictions cannot use the same allowed disruption. Then the pod is deleted.

use squall_api::core::v1::{Pod, PodCondition};
use squall_api::disruption::{self, is_for};
use squall_api::kinds::{is_pod_active, set_pod_condition};
use squall_api::policy::v1::PodDisruptionBudget;
use squall_api::{Error, Kind, Object};

use super::change::{ChangeRequest, Decision, DecisionContext, ObjectAction, ReadFrom};
use super::dedup::next_write;
use super::delete::is_gone;
use super::write::{Reply, require_existing};
use super::{Registry, decode_stored};
use crate::admission::{self, DeleteOptions};
use crate::request::{ResourceRef, WriteOptions};
use crate::store::State;
use crate::{keys, scan};

const CONDITION_TYPE: &str = "DisruptionTarget";
const CONDITION_REASON: &str = "EvictionByEvictionAPI";

impl Registry {
    /// Evicts a pod unless its budget forbids it. A non-empty `version` is a resource version precondition. Returns the
    /// pod as it was before its deletion.
    pub async fn evict(
        &self,
        resource: &ResourceRef,
        delete_options: &DeleteOptions,
        version: &str,
        options: &WriteOptions,
    ) -> Result<Reply, Error> {
        let request = ChangeRequest { resource, options, read_from: ReadFrom::MostRecent, version };
        let marked = self
            .change(&request, |old, context| mark_evicted(require_existing(old, resource)?, delete_options, context))
            .await?;
        let delete_options = DeleteOptions { uid: marked.object.meta().uid.clone(), ..delete_options.clone() };
        let reply = Reply::new(&marked, Vec::new());
        let options = if reply.is_unchanged { options } else { &next_write(options) };
        match self.delete(resource, &delete_options, "", options).await {
            Ok(deleted) => Ok(Reply { is_unchanged: reply.is_unchanged && deleted.is_unchanged, ..reply }),
            Err(error) if is_gone(&error) => Ok(reply),
            Err(error) => Err(error),
        }
    }
}

/// Decides the first write of an eviction: adds the condition and charges the budget.
fn mark_evicted(object: &Object, delete_options: &DeleteOptions, context: &DecisionContext) -> Result<Decision, Error> {
    let Object::Pod(pod) = object else { return Err(Error::not_found(Kind::Pod, &object.meta().name)) };
    // Check the deletion first, so that a failing delete does not use up the budget.
    admission::delete(object, delete_options, context.now)?;
    let related = charged_budget(pod, context)?.into_iter().collect();
    let mut marked = pod.as_ref().clone();
    let condition = PodCondition {
        r#type: CONDITION_TYPE.to_owned(),
        status: "True".to_owned(),
        reason: CONDITION_REASON.to_owned(),
        message: "Eviction API: evicting".to_owned(),
        ..PodCondition::default()
    };
    set_pod_condition(&mut marked, condition, context.now);
    Ok(Decision { action: ObjectAction::Store(Box::new(marked.into())), related })
}

/// Returns the pod's budget before and after the eviction, or `None` if no budget is charged.
fn charged_budget(pod: &Pod, context: &DecisionContext) -> Result<Option<(Object, Object)>, Error> {
    // Kubernetes: pending, terminal and terminating pods do not count against a budget.
    if !is_pod_active(pod) || pod.status.phase == "Pending" {
        return Ok(None);
    }
    let Some(budget) = budget_of(pod, &context.state)? else { return Ok(None) };
    let Some(status) = disruption::evict(&budget, pod, context.now)? else { return Ok(None) };
    let mut charged = PodDisruptionBudget { status, ..budget.clone() };
    charged.metadata.resource_version.clear();
    Ok(Some((budget.into(), charged.into())))
}

/// Returns the budget of a pod, if it has one.
fn budget_of(pod: &Pod, state: &State) -> Result<Option<PodDisruptionBudget>, Error> {
    let mut covering = Vec::new();
    for (_, entry) in state.range(&keys::collection(Kind::PodDisruptionBudget, &pod.metadata.namespace)) {
        if !scan::has_budget_labels(&entry.value, &pod.metadata.labels)? {
            continue;
        }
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
