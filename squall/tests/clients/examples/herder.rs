//! An example operator, built with `kube`, that can be started with several classic bugs. Its arguments name the
//! bugs; without arguments, the operator is correct. `squall explore` must find each bug (see `tests/explore.rs`).
//!
//! The operator manages the custom resource Herd. A Herd owns three sorts of ConfigMaps: one "key", `size` "members",
//! and one "migration" for each version that the Herd has had.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use futures_util::StreamExt;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{Api, ObjectMeta, Patch, PatchParams, PostParams};
use kube::runtime::controller::{Action, Controller};
use kube::runtime::reflector::{self, Store};
use kube::runtime::{WatchStreamExt, watcher};
use kube::{Client, CustomResource, Resource, ResourceExt};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

/// The desired state.
#[derive(CustomResource, Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[kube(group = "example.com", version = "v1", kind = "Herd", namespaced, status = "HerdStatus")]
struct HerdSpec {
    size: usize,
    version: usize,
}

/// The observed state.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
struct HerdStatus {
    key: String,
    version: usize,
}

struct Herder {
    bugs: Vec<String>,
    herds: Api<Herd>,
    maps: Api<ConfigMap>,
    cache: Store<ConfigMap>,
}

impl Herder {
    fn has_bug(&self, name: &str) -> bool {
        self.bugs.iter().any(|bug| bug == name)
    }

    /// Creates a child object and returns its name. With a `number`, the name is deterministic, so creation is
    /// idempotent. Without one, the apiserver generates the name.
    async fn create_child(&self, herd: &Herd, part: &str, number: Option<usize>) -> kube::Result<String> {
        let prefix = format!("{}-{part}-", herd.name_any());
        let name = number.map(|number| format!("{prefix}{number}"));
        let metadata = ObjectMeta {
            generate_name: name.is_none().then_some(prefix),
            name: name.clone(),
            labels: Some([("part".to_owned(), part.to_owned())].into()),
            owner_references: herd.controller_owner_ref(&()).filter(|_| !self.has_bug("no-owner")).map(|it| vec![it]),
            ..ObjectMeta::default()
        };
        match self.maps.create(&PostParams::default(), &ConfigMap { metadata, ..ConfigMap::default() }).await {
            Err(kube::Error::Api(status)) if status.is_already_exists() => Ok(name.unwrap_or_default()),
            created => Ok(created?.name_any()),
        }
    }

    async fn patch_status(&self, herd: &Herd, status: serde_json::Value) -> kube::Result<()> {
        let patch = Patch::Merge(json!({"status": status}));
        self.herds.patch_status(&herd.name_any(), &PatchParams::default(), &patch).await.map(drop)
    }

    async fn reconcile(&self, name: &str) -> kube::Result<Action> {
        let Some(herd) = self.herds.get_opt(name).await? else { return Ok(Action::await_change()) };
        let status = herd.status.clone().unwrap_or_default();
        // The bug `records-late` uses a generated name. A crash between creating the key and recording it then leads to
        // a second key.
        if status.key.is_empty() {
            let key = self.create_child(&herd, "key", (!self.has_bug("records-late")).then_some(0)).await?;
            self.patch_status(&herd, json!({"key": key})).await?;
        }
        // The cache may not yet contain recently created objects. The bug `trusts-cache` uses generated names, so it
        // creates those objects again.
        let is_member = |map: &&Arc<ConfigMap>| map.labels().get("part").is_some_and(|part| part == "member");
        for number in self.cache.state().iter().filter(is_member).count()..herd.spec.size {
            self.create_child(&herd, "member", (!self.has_bug("trusts-cache")).then_some(number)).await?;
        }
        // A controller can miss intermediate versions. The bug `sees-all` creates the migration of the latest version
        // only.
        if herd.spec.version > status.version {
            let first = if self.has_bug("sees-all") { herd.spec.version } else { status.version + 1 };
            for version in first..=herd.spec.version {
                self.create_child(&herd, "migration", Some(version)).await?;
            }
            self.patch_status(&herd, json!({"version": herd.spec.version})).await?;
        }
        // The bug `notes-the-time` changes the status on every reconcile, and each change triggers another reconcile.
        if self.has_bug("notes-the-time") {
            self.patch_status(&herd, json!({"at": format!("{:?}", SystemTime::now())})).await?;
        }
        Ok(Action::await_change())
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> kube::Result<()> {
    let client = Client::try_default().await?;
    let herds: Api<Herd> = Api::default_namespaced(client.clone());
    let maps: Api<ConfigMap> = Api::default_namespaced(client);
    let (cache, writer) = reflector::store();
    let changes = watcher(maps.clone(), watcher::Config::default()).default_backoff().reflect(writer);
    tokio::spawn(changes.for_each(|_| std::future::ready(())));
    cache.wait_until_ready().await.ok();
    let herder = Herder { bugs: std::env::args().skip(1).collect(), herds: herds.clone(), maps, cache };
    let reconcile = |herd: Arc<Herd>, herder: Arc<Herder>| async move {
        // Simulates calls to external systems. The delay lets the cache catch up, so the bug shows only when a fault is
        // injected.
        tokio::time::sleep(Duration::from_millis(if herder.has_bug("trusts-cache") { 200 } else { 0 })).await;
        herder.reconcile(&herd.name_any()).await
    };
    Controller::new(herds, watcher::Config::default())
        .run(reconcile, |_, _, _| Action::requeue(Duration::from_millis(100)), Arc::new(herder))
        .for_each(|_| std::future::ready(()))
        .await;
    Ok(())
}
