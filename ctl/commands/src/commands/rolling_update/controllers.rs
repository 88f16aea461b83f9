//! Reads and writes replication controllers and their pods.

use std::cell::RefCell;
use std::time::Duration;

use squall_api::core::v1::{Pod, ReplicationController};
use squall_api::error::Reason;
use squall_api::labels::Selector;
use squall_api::metav1::v1::ObjectMeta;
use squall_api::{Kind, Object};
use squall_client::{Api, Client, DeleteRequest, Error, ResourceRef};
use squall_platform::time::Instant;

use super::TIMEOUT;
use super::connection::Connection;
use super::leftovers::LastSeen;
use crate::failure::Failure;

/// The first and the longest wait between two attempts. Each wait is twice as long as the one before.
const INITIAL_BACKOFF: Duration = Duration::from_millis(10);
const MAX_BACKOFF: Duration = Duration::from_secs(1);

/// A client for the ReplicationControllers of one namespace.
pub struct Controllers {
    connection: Connection,
    namespace: String,
    last_seen: RefCell<LastSeen>,
}

impl Controllers {
    pub fn new(connection: Connection, namespace: &str) -> Self {
        Self { connection, namespace: namespace.to_owned(), last_seen: RefCell::default() }
    }

    /// Returns whether the latest request was a write.
    pub fn is_writing(&self) -> bool {
        self.connection.is_writing()
    }

    pub fn into_last_seen(self) -> LastSeen {
        self.last_seen.into_inner()
    }

    fn remember(&self, controller: ReplicationController) -> ReplicationController {
        self.last_seen.borrow_mut().insert(controller.metadata.name.clone(), Some(controller.clone()));
        controller
    }

    fn api(&self, client: Client) -> Api<ReplicationController> {
        Api::new(client, &self.namespace)
    }

    fn pods(&self, client: Client) -> Api<Pod> {
        Api::new(client, &self.namespace)
    }

    pub fn namespace(&self) -> &str {
        &self.namespace
    }

    fn resource(&self, name: &str) -> ResourceRef {
        ResourceRef::object(Kind::ReplicationController, &self.namespace, name)
    }

    pub async fn get(&self, name: &str) -> Result<ReplicationController, Error> {
        Ok(self.remember(self.connection.read(async |client| self.api(client).get(name).await).await?))
    }

    /// Returns the controller, or `None` if it does not exist.
    pub async fn find(&self, name: &str) -> Result<Option<ReplicationController>, Error> {
        match self.get(name).await {
            Ok(controller) => Ok(Some(controller)),
            Err(error) if error.is_not_found() => Ok(None),
            Err(error) => Err(error),
        }
    }

    pub async fn list(&self) -> Result<Vec<ReplicationController>, Error> {
        self.connection.read(async |client| self.api(client).list("", "").await).await
    }

    pub async fn create(&self, controller: ReplicationController) -> Result<ReplicationController, Error> {
        Ok(self.remember(self.api(self.connection.writer()).create(controller).await?))
    }

    /// Deletes a controller and orphans its pods, which is kubectl's default for controllers.
    pub async fn delete(&self, name: &str) -> Result<(), Error> {
        let request = DeleteRequest { propagation_policy: "Orphan".to_owned(), ..DeleteRequest::default() };
        self.connection.writer().delete(&self.resource(name), request).await?;
        self.last_seen.borrow_mut().insert(name.to_owned(), None);
        Ok(())
    }

    /// Applies `change` to `controller` and writes the result. After a conflict, fetches the latest version and applies
    /// `change` to that version, so every edit must be made in `change`.
    pub async fn change(
        &self,
        controller: ReplicationController,
        change: impl Fn(&mut ReplicationController),
    ) -> Result<ReplicationController, Error> {
        let name = controller.metadata.name.clone();
        let update = async |controller| self.api(self.connection.writer()).update(controller).await;
        Ok(self.remember(update_with_retry(controller, change, update, || self.get(&name)).await?))
    }

    /// Like `change`, for a pod.
    pub async fn change_pod(&self, pod: Pod, change: impl Fn(&mut Pod)) -> Result<Pod, Error> {
        let name = pod.metadata.name.clone();
        let update = async |pod| self.pods(self.connection.writer()).update(pod).await;
        let get = async || self.connection.read(async |client| self.pods(client).get(&name).await).await;
        update_with_retry(pod, change, update, get).await
    }

    /// Waits until the controller-manager has seen this version of a controller. From then on, no pod is created from
    /// an older template.
    pub async fn wait_until_observed(&self, controller: &ReplicationController) -> Result<(), Failure> {
        let ObjectMeta { name, generation, .. } = &controller.metadata;
        let mut backoff = Backoff::new();
        while self.get(name).await?.status.observed_generation < *generation {
            if backoff.has_expired() {
                return Err(Failure::error(format!("timed out waiting for {name:?} to be synced")));
            }
            backoff.wait().await;
        }
        Ok(())
    }

    /// The pods that a controller selects.
    pub async fn pods_of(&self, controller: &ReplicationController) -> Result<Vec<Pod>, Error> {
        let selector = Selector::from_map(&controller.spec.selector).to_string();
        self.connection.read(async |client| self.pods(client).list(&selector, "").await).await
    }

    pub async fn delete_pod(&self, name: &str) -> Result<(), Error> {
        let resource = ResourceRef::object(Kind::Pod, &self.namespace, name);
        self.connection.writer().delete(&resource, DeleteRequest::default()).await.map(drop)
    }

    /// Returns a controller's replica counts as `(requested, actual)`.
    pub async fn sizes(&self, name: &str) -> Result<(i32, i32), Error> {
        let scale = self.connection.read(async |client| client.scale(&self.resource(name)).await).await?;
        Ok((scale.spec.replicas, scale.status.replicas))
    }

    /// Sets the requested replicas of a controller.
    pub async fn resize(&self, name: &str, replicas: i32) -> Result<(), Error> {
        let resource = self.resource(name);
        let mut scale = self.connection.read(async |client| client.scale(&resource).await).await?;
        scale.spec.replicas = replicas;
        self.connection.writer().set_scale(&resource, &scale).await?;
        if let Some(Some(controller)) = self.last_seen.borrow_mut().get_mut(name) {
            controller.spec.replicas = Some(replicas);
        }
        Ok(())
    }
}

/// Writes a changed object, and retries after each conflict until [`TIMEOUT`].
///
/// The number of attempts has no limit, because conflicts are normal: while pods start, the control plane keeps writing
/// their status and that of their controller.
async fn update_with_retry<T>(
    mut object: T,
    change: impl Fn(&mut T),
    update: impl AsyncFn(T) -> Result<T, Error>,
    get: impl AsyncFn() -> Result<T, Error>,
) -> Result<T, Error> {
    let mut backoff = Backoff::new();
    loop {
        change(&mut object);
        match update(object).await {
            Err(error) if error.is(Reason::Conflict) && !backoff.has_expired() => backoff.wait().await,
            done => return done,
        }
        // Read after the wait. Otherwise, any write during the wait would cause the next conflict.
        object = get().await?;
    }
}

/// The growing waits between the attempts of one operation.
struct Backoff {
    next_wait: Duration,
    deadline: Instant,
}

impl Backoff {
    fn new() -> Self {
        Self { next_wait: INITIAL_BACKOFF, deadline: Instant::now() + TIMEOUT }
    }

    fn has_expired(&self) -> bool {
        Instant::now() > self.deadline
    }

    async fn wait(&mut self) {
        tokio::time::sleep(self.next_wait).await;
        self.next_wait = self.next_wait.saturating_mul(2).min(MAX_BACKOFF);
    }
}

/// Clears the fields that the server sets, so that a new object can be created from this one.
pub fn clear_server_fields(meta: &mut ObjectMeta) {
    meta.resource_version.clear();
    meta.uid.clear();
    meta.managed_fields.clear();
    meta.generation = 0;
    meta.creation_timestamp = Default::default();
    meta.deletion_timestamp = None;
}

/// Returns the same hash as kubectl: the MD5 of the object, serialized as one line of JSON.
pub fn hash(controller: &ReplicationController) -> String {
    let json = Object::from(controller.clone()).to_json();
    format!("{:x}", md5::compute(format!("{json}\n")))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Updates an object that another writer changes every 5 ms, for the time `busy`. The object is just its version.
    async fn update_beside_another_writer(busy: Duration, latency: Duration) -> Result<u128, Error> {
        let start = Instant::now();
        let version = || start.elapsed().min(busy).as_millis() / 5 + 1;
        let update = async |sent: u128| {
            tokio::time::sleep(latency).await;
            let conflict = squall_api::Error::new(Reason::Conflict, "the object has been modified".to_owned(), None);
            if sent == version() { Ok(sent) } else { Err(Error::from(conflict)) }
        };
        update_with_retry(0, |_| {}, update, async || Ok(version())).await
    }

    #[tokio::test(start_paused = true)]
    async fn writes_during_the_backoff_cause_no_conflict() {
        update_beside_another_writer(Duration::MAX, Duration::ZERO).await.unwrap();
    }

    #[tokio::test(start_paused = true)]
    async fn slow_update_outlasts_another_writer_or_times_out() {
        let latency = Duration::from_millis(50);
        for seconds in [1, 10, 100] {
            update_beside_another_writer(Duration::from_secs(seconds), latency).await.unwrap();
        }
        assert!(update_beside_another_writer(Duration::MAX, latency).await.unwrap_err().is(Reason::Conflict));
    }
}
