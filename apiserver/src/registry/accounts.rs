//! Checks the service account of a new pod (Kubernetes: the ServiceAccount admission plugin).

use std::time::Duration;

use squall_api::core::v1::Pod;
use squall_api::{Error, Kind, Object};
use squall_server::identity::Caller;

use super::{Freshness, Registry};
use crate::keys;

/// The number of lookups of a missing account, and the delay between them (Kubernetes: 10 times, 100 ms).
const LOOKUP_ATTEMPTS: usize = 10;
const LOOKUP_DELAY: Duration = Duration::from_millis(100);
const DEFAULT_ACCOUNT: &str = "default";

impl Registry {
    /// Applies the cluster's classes and LimitRanges to a new object, and rejects the object if they forbid it. Also
    /// rejects a pod whose service account does not exist.
    pub(super) async fn admit(&self, object: &mut Object, caller: &Caller) -> Result<(), Error> {
        self.apply_classes(object, caller).await?;
        match object {
            Object::Pod(pod) if !self.is_bare => self.check_account(pod).await,
            _ => Ok(()),
        }
    }

    async fn check_account(&self, pod: &Pod) -> Result<(), Error> {
        let namespace = &pod.metadata.namespace;
        let name = pod.spec.service_account_name.as_str();
        let name = match (name, pod.spec.service_account.as_str()) {
            ("", "") => DEFAULT_ACCOUNT,
            ("", deprecated) => deprecated,
            (name, _) => name,
        };
        let key = keys::object(Kind::ServiceAccount, namespace, name);
        if self.member().view().state().get(&key).is_some() {
            return Ok(());
        }
        for attempt in 0..LOOKUP_ATTEMPTS {
            if self.state(Freshness::MostRecent).await?.get(&key).is_some() {
                return Ok(());
            }
            if name == DEFAULT_ACCOUNT && attempt == 0 {
                Box::pin(self.populate_namespace(namespace)).await?;
            } else {
                tokio::time::sleep(LOOKUP_DELAY).await;
            }
        }
        let detail = format!("error looking up service account {namespace}/{name}: serviceaccount {name:?} not found");
        Err(Error::forbidden(Kind::Pod, &pod.metadata.name, &detail))
    }
}
