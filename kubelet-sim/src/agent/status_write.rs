//! Writes the status of a pod. The write runs beside the pod's worker, as in the Kubernetes status manager, so containers
//! start and stop on time while the apiservers are unreachable.

use std::sync::Arc;
use std::time::Duration;

use squall_api::core::v1::{Pod, PodStatus};
use squall_api::meta::parse_resource_version;
use squall_client::{Api, Reason};

use super::context::WorkerContext;
use super::inbox::{Inbox, Message};
use super::status_permits::{StatusPermit, with_permit};
use super::tasks::spawn;
use crate::volumes::sources::without_token_volume;

/// Delay before a failed request is retried.
pub const RETRY_DELAY: Duration = Duration::from_millis(50);

/// The result of a status write.
#[derive(Default)]
pub struct StatusWrite {
    /// The stored pod, if the write has returned it or a conflict has revealed a newer one.
    pub pod: Option<Arc<Pod>>,
    /// The status, if writing it again would change nothing. It can differ from the stored one, for example if a webhook
    /// has changed it.
    pub accepted: Option<Box<PodStatus>>,
}

/// Starts a write, and sends its result to the worker. A failure that another attempt would repeat is sent after a delay.
pub fn start(inbox: &Inbox, context: WorkerContext, permit: StatusPermit, pod: Arc<Pod>, status: PodStatus) {
    let sender = inbox.clone();
    spawn(inbox, async move {
        let result = with_permit(permit, &context.link, write(&context, &pod, status)).await;
        if result.pod.is_none() && result.accepted.is_none() {
            tokio::time::sleep(RETRY_DELAY).await;
        }
        // Ignore the error, because the worker may have stopped.
        drop(sender.send(Box::new(Message::StatusWritten(result))).await);
    });
}

/// Writes the status. After a conflict, reads the pod again.
pub async fn write(context: &WorkerContext, pod: &Pod, status: PodStatus) -> StatusWrite {
    let api: Api<Pod> = Api::new(context.client.clone(), &pod.metadata.namespace);
    let update = Pod { metadata: pod.metadata.clone(), spec: pod.spec.clone(), status: status.clone() };
    let (stored, is_accepted) = match api.update_status(update).await {
        Ok(stored) => {
            context.log_readiness(pod, &stored);
            (Some(stored), true)
        }
        Err(error) if error.is(Reason::Conflict) => {
            let is_newer = |stored: &Pod| stored.metadata.uid == pod.metadata.uid && version(stored) > version(pod);
            (api.get(&pod.metadata.name).await.ok().filter(is_newer), false)
        }
        // The pod was force-deleted. The watch will report the deletion, so there is no need to retry.
        Err(error) if error.is_not_found() => (None, true),
        Err(error) => {
            tracing::debug!(%error, "could not report the pod status");
            (None, false)
        }
    };
    StatusWrite { pod: stored.map(without_token_volume).map(Arc::new), accepted: is_accepted.then(|| Box::new(status)) }
}

/// Returns the resource version of a pod as a number.
pub fn version(pod: &Pod) -> u64 {
    parse_resource_version(&pod.metadata.resource_version).unwrap_or(0)
}
