//! Publishes the address range of Services as the default ServiceCIDR.

use serde_json::json;
use squall_api::metav1::v1::Time;
use squall_api::{Error, Object};

use super::schema_defined::GroupResource;
use super::{Registry, decode_stored};
use crate::keys;

const SERVICE_CIDRS: GroupResource<'static> = GroupResource { group: "networking.k8s.io", plural: "servicecidrs" };
const NAME: &str = "kubernetes";

impl Registry {
    /// Creates the default ServiceCIDR and marks it as ready, if this apiserver is the leader.
    pub(super) async fn ensure_service_cidr(&self) -> Result<(), Error> {
        let Some(kind) = SERVICE_CIDRS.kind().filter(|_| self.is_leader()) else { return Ok(()) };
        let range = self.inner.service_range.to_string();
        let read = || {
            let state = self.member().view().state();
            state.get(&keys::object(kind, "", NAME)).map(|entry| decode_stored(kind, entry)).transpose()
        };
        if let Some(stored) = read()? {
            let json = stored.to_json();
            if json["spec"]["cidrs"][0] != range {
                // The object comes from the snapshot of another cluster, and its range is immutable.
                self.delete_own(&stored).await?;
            } else if json["status"]["conditions"].is_array() {
                return Ok(());
            }
        }
        let ready = json!({"type": "Ready", "status": "True", "message": "Kubernetes default Service CIDR is ready",
            "lastTransitionTime": Time::from_timestamp(self.now())});
        let desired =
            json!({"metadata": {"name": NAME}, "spec": {"cidrs": [range]}, "status": {"conditions": [ready]}});
        let mut desired = Object::from_json(kind, desired).map_err(Error::internal)?;
        self.create_absent([desired.clone()]).await?;
        let Some(stored) = read()?.filter(|stored| stored.meta().deletion_timestamp.is_none()) else { return Ok(()) };
        desired.meta_mut().clone_from(stored.meta());
        self.update_own_status(desired).await
    }
}
