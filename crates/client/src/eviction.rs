//! Pod eviction, which deletes a pod if its `PodDisruptionBudget` allows it.

use std::time::Duration;

use serde_json::json;
use squall_api::error::Reason;
use squall_proto::squall::api::v1::{Manifest, WriteOptions, manifest::Encoding};

use crate::client::Client;
use crate::error::Error;
use crate::requests::Reply;
use crate::resource::ResourceRef;

impl Client {
    /// Makes one attempt to evict a pod.
    ///
    /// # Errors
    /// Fails if a `PodDisruptionBudget` forbids the eviction (`TooManyRequests`), if the pod does not exist, or if no
    /// apiserver responds.
    pub async fn evict(
        &self,
        pod: &ResourceRef,
        grace_period: Option<i64>,
        options: WriteOptions,
    ) -> Result<Reply, Error> {
        let mut eviction = json!({
            "apiVersion": "policy/v1",
            "kind": "Eviction",
            "metadata": {"name": pod.name, "namespace": pod.namespace},
        });
        if let Some(grace) = grace_period {
            eviction["deleteOptions"] = json!({"gracePeriodSeconds": grace});
        }
        let manifest = Manifest { encoding: Some(Encoding::Json(eviction.to_string().into())) };
        self.create(&pod.clone().subresource("eviction"), manifest, options).await
    }

    /// Evicts a pod, retrying every `retry` while a `PodDisruptionBudget` forbids it. A missing pod counts as evicted.
    ///
    /// # Errors
    /// Fails if an apiserver rejects the eviction for another reason, or if no apiserver responds.
    pub async fn evict_when_allowed(&self, pod: &ResourceRef, retry: Duration) -> Result<(), Error> {
        loop {
            match self.evict(pod, None, WriteOptions::default()).await {
                Ok(_) => return Ok(()),
                Err(error) if error.is_not_found() => return Ok(()),
                Err(error) if error.is(Reason::TooManyRequests) => tokio::time::sleep(retry).await,
                Err(error) => return Err(error),
            }
        }
    }
}
