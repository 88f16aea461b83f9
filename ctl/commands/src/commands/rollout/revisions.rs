//! A workload and the revisions of its template: the ReplicaSets of a Deployment, or the ControllerRevisions of a
//! StatefulSet or a DaemonSet.

use serde_json::Value;
use squall_api::apps::v1::{ControllerRevision, Deployment, ReplicaSet};
use squall_api::controller_revision::template_of;
use squall_api::core::v1::PodTemplateSpec;
use squall_api::kinds::{OneKind, SchemaDefinedObject};
use squall_api::labels::Selector;
use squall_api::metav1::v1::ObjectMeta;
use squall_api::{Object, meta, revision};
use squall_client::{Api, ResourceRef};
use squall_collections::Order;

use crate::context::Context;
use crate::failure::Failure;
use crate::output::named;

/// A workload that keeps a revision history.
pub struct Workload {
    /// The workload.
    pub object: Object,
    /// The current pod template.
    pub template: PodTemplateSpec,
    /// The revisions, sorted by number.
    pub revisions: Vec<Revision>,
}

/// A revision of a template.
#[derive(Debug, Clone)]
pub struct Revision {
    /// The revision number.
    pub number: i64,
    /// The metadata of the ReplicaSet or the ControllerRevision.
    pub metadata: ObjectMeta,
    /// The template as it is stored. For a ReplicaSet, it includes the `pod-template-hash` label.
    pub template: PodTemplateSpec,
    /// The object that kubectl shows for the revision: the ReplicaSet, or the workload with that revision's template.
    pub object: Object,
}

impl Workload {
    /// Reads the revisions of a workload.
    pub async fn read(context: &Context, object: Object) -> Result<Self, Failure> {
        let (template, revisions) = match &object {
            Object::Deployment(deployment) => {
                (deployment.spec.template.clone(), deployment_revisions(context, deployment).await?)
            }
            Object::Kept(workload) => (template_in(workload)?, controller_revisions(context, workload).await?),
            other => return Err(Failure::error(format!("{} has no revisions", named(other)))),
        };
        Ok(Self { object, template, revisions })
    }
}

async fn deployment_revisions(context: &Context, deployment: &Deployment) -> Result<Vec<Revision>, Failure> {
    let api: Api<ReplicaSet> = Api::new(context.client.clone(), &deployment.metadata.namespace);
    let selector = Selector::from_label_selector(deployment.spec.selector.as_ref()).unwrap_or_default();
    let mut sets = api.list(&selector.to_string(), "").await?;
    sets.retain(|set| revision::is_owned(set, deployment) && revision::revision(set) > 0);
    sets.order_by_key(revision::revision);
    let revision = |set: ReplicaSet| Revision {
        number: revision::revision(&set),
        metadata: set.metadata.clone(),
        template: set.spec.template.clone(),
        object: set.into(),
    };
    Ok(sets.into_iter().map(revision).collect())
}

async fn controller_revisions(context: &Context, workload: &SchemaDefinedObject) -> Result<Vec<Revision>, Failure> {
    let collection = ResourceRef::collection(ControllerRevision::kind(), &workload.metadata.namespace);
    let selector = workload.at("spec.selector").and_then(|it| serde_json::from_value(it.clone()).ok());
    let selector = Selector::from_label_selector(selector.as_ref()).unwrap_or_default();
    let (_, all) = context.client.list(&collection, &selector.to_string(), "", "").await?;
    let mut revisions = Vec::new();
    for object in all {
        if meta::controller_of(object.meta()).is_none_or(|owner| owner.uid != workload.metadata.uid) {
            continue;
        }
        let revision = ControllerRevision::try_from(object)
            .map_err(|_| Failure::error("the server returned an unexpected kind"))?;
        let unreadable = || Failure::error(format!("unable to parse history {}", revision.metadata.name));
        let template = template_of(&revision).ok_or_else(unreadable)?;
        let mut earlier = workload.clone();
        earlier.set_in_spec("template", serde_json::to_value(&template).map_err(Failure::error)?);
        let number = revision.revision;
        let metadata = revision.metadata;
        revisions.push(Revision { number, metadata, template, object: earlier.into() });
    }
    revisions.order_by_key(|revision| revision.number);
    Ok(revisions)
}

fn template_in(workload: &SchemaDefinedObject) -> Result<PodTemplateSpec, Failure> {
    let template = workload.at("spec.template").cloned().unwrap_or(Value::Null);
    serde_json::from_value(template).map_err(Failure::error)
}
