//! Applies the service account of a new pod (Kubernetes: the ServiceAccount admission plugin).

use std::time::Duration;

use squall_api::core::v1::{Pod, ServiceAccount};
use squall_api::{Error, Kind, Object, token_volume};
use squall_server::identity::Caller;

use super::{Freshness, Registry, decode_stored};
use crate::admission::MIRROR_ANNOTATION;
use crate::keys;
use crate::store::Entry;

/// The number of lookups of a missing account, and the delay between them (Kubernetes: 10 times, 100 ms).
const LOOKUP_ATTEMPTS: usize = 10;
const LOOKUP_DELAY: Duration = Duration::from_millis(100);
const DEFAULT_ACCOUNT: &str = "default";

impl Registry {
    /// Applies the cluster's classes and LimitRanges to a new object, and rejects the object if they forbid it. Also
    /// rejects a pod whose service account does not exist.
    pub(super) async fn admit(&self, object: &mut Object, caller: &Caller) -> Result<(), Error> {
        self.apply_classes(object, caller).await?;
        self.apply_account(object).await
    }

    /// Gives a new pod the token volume and the image pull secrets of its service account. A second call only mounts
    /// the volume in containers that a webhook has added since the first.
    pub(crate) async fn apply_account(&self, object: &mut Object) -> Result<(), Error> {
        let Object::Pod(pod) = object else { return Ok(()) };
        if self.is_bare {
            return Ok(());
        }
        // A mirror pod must stay as its kubelet has defined it.
        if pod.metadata.annotations.contains_key(MIRROR_ANNOTATION) {
            if pod.spec.service_account_name.is_empty() && pod.spec.service_account.is_empty() {
                return Ok(());
            }
            let detail = "a mirror pod may not reference service accounts";
            return Err(Error::forbidden(Kind::Pod, &pod.metadata.name, detail));
        }
        let stored = decode_stored(Kind::ServiceAccount, &self.find_account(pod).await?)?;
        let account = ServiceAccount::try_from(stored).map_err(|_| Error::internal("expected a service account"))?;
        let spec = &mut pod.spec;
        spec.service_account_name = account.metadata.name;
        if spec.automount_service_account_token.or(account.automount_service_account_token) != Some(false) {
            token_volume::add(spec, |below| fastrand::usize(..below));
        }
        if spec.image_pull_secrets.is_empty() {
            spec.image_pull_secrets = account.image_pull_secrets;
        }
        Ok(())
    }

    async fn find_account(&self, pod: &Pod) -> Result<Entry, Error> {
        let namespace = &pod.metadata.namespace;
        let name = pod.spec.service_account_name.as_str();
        let name = match (name, pod.spec.service_account.as_str()) {
            ("", "") => DEFAULT_ACCOUNT,
            ("", deprecated) => deprecated,
            (name, _) => name,
        };
        let key = keys::object(Kind::ServiceAccount, namespace, name);
        if let Some(entry) = self.member().view().state().get(&key) {
            return Ok(entry.clone());
        }
        for attempt in 0..LOOKUP_ATTEMPTS {
            if let Some(entry) = self.state(Freshness::MostRecent).await?.get(&key) {
                return Ok(entry.clone());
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
