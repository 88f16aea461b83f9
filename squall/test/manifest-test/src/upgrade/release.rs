//! Indexes the objects of one version of the manifests by their identity in a cluster.

use std::collections::{BTreeMap, HashMap};
use std::ops::Deref;

use squall_api::core::v1::Container;
use squall_api::labels::Labels;
use squall_manifest_files::deploy_tool::DeployTool;
use squall_manifest_files::target::Document;
use squall_manifest_model::knowledge::INFRASTRUCTURE;
use squall_manifest_model::{Content, Data, Model, Object, Pods, Service, Workload};
use squall_objects::ObjectId;
pub use squall_objects::ObjectId as Key;
use squall_workload::release::Member;
use squall_workload::settings::Objects;
use squall_workload::site::Site;

use super::needs::{self, Need};

/// An object of a [`Release`].
#[derive(Debug, Clone)]
pub struct Item<'a> {
    pub key: ObjectId,
    /// The index of the YAML document that defines the object.
    pub index: usize,
    pub document: &'a Document,
    pub content: &'a Content,
    /// The validated object, if the kind is built in and a cluster accepts it.
    pub object: Option<&'a Object>,
    /// The manifest's replica count, clamped to the autoscaler's minimum and maximum. `None` if there is no autoscaler,
    /// or if clamping does not change the count.
    pub scaled_to: Option<i32>,
}

/// The objects of one version.
#[derive(Debug)]
pub struct Release<'a> {
    pub model: &'a Model,
    /// The item of each document.
    all: Vec<Item<'a>>,
    /// The documents that define each object. A chart may define an object both as a Helm hook and as an ordinary
    /// object.
    definitions: BTreeMap<ObjectId, Vec<usize>>,
    /// The indexes of the documents that are CRDs.
    kinds: Vec<usize>,
}

impl Deref for Item<'_> {
    type Target = Document;

    fn deref(&self) -> &Document {
        self.document
    }
}

impl<'a> Item<'a> {
    /// Returns the pods that the object runs.
    pub fn pods(&self) -> Option<&'a Pods> {
        self.content.pods.as_ref().filter(|pods| !pods.template.spec.containers.is_empty())
    }

    /// Returns the labels of the pods; `None` if the object runs no pods.
    pub fn pod_labels(&self) -> Option<&'a Labels> {
        Some(&self.pods()?.template.metadata.labels)
    }

    /// Whether the object is a Job or a bare Pod.
    pub fn is_task(&self) -> bool {
        self.key.is("Job") || self.key.is("Pod")
    }

    /// Returns the containers and the init containers of the pods.
    pub fn containers(&self) -> impl Iterator<Item = &'a Container> + use<'a> {
        self.pods().into_iter().flat_map(Pods::containers).map(|(_, container)| container)
    }

    /// Returns what the pods refer to.
    pub fn needs(&self) -> Vec<Need> {
        let Some(pods) = self.pods() else { return Vec::new() };
        needs::of_spec(&pods.template.spec, &format!("{}/spec", pods.pointer), &self.key.namespace)
    }

    /// Returns the entries of a ConfigMap or a Secret.
    pub fn data(&self) -> &'a Data {
        self.content.data()
    }

    /// Returns the JSON pointer of an entry of a ConfigMap or a Secret.
    pub fn data_pointer(&self, key: &str) -> String {
        format!("/{}/{key}", self.data().get(key).map_or("data", |entry| entry.field))
    }
}

impl<'a> Release<'a> {
    pub fn new(model: &'a Model) -> Self {
        let objects: HashMap<usize, &Object> = model.objects.iter().map(|object| (object.document, object)).collect();
        let mut release = Self { model, all: Vec::new(), definitions: BTreeMap::new(), kinds: Vec::new() };
        for (index, document) in model.target.documents.iter().enumerate() {
            let key = document.id(&model.target.namespace);
            let object = objects.get(&index).copied().filter(|object| key.is(object.kind_name()));
            release.definitions.entry(key.clone()).or_default().push(index);
            release.all.push(Item { key, index, document, content: model.content(index), object, scaled_to: None });
        }
        for workload in &model.workloads {
            let declared = workload.declared_replicas.unwrap_or(1);
            let scaled = workload.autoscaler.as_ref().map(|it| declared.max(it.min).min(it.max));
            release.all[workload.object.document].scaled_to = scaled.filter(|scaled| *scaled != declared);
        }
        release.kinds = release.items().filter(|it| it.content.definition().is_some()).map(|it| it.index).collect();
        release.definitions.retain(|_, indexes| indexes.iter().any(|index| !model.superseded.contains(index)));
        release
    }

    /// Returns each object once, in the order of the documents.
    pub fn items(&self) -> impl Iterator<Item = &Item<'a>> {
        self.all.iter().filter(|item| !self.model.superseded.contains(&item.index))
    }

    /// Returns the documents that `tool` may send to the cluster: every hook, and each object's last definition that is
    /// not a hook.
    pub fn sent_by(&self, tool: DeployTool) -> impl Iterator<Item = &Item<'a>> {
        self.all.iter().filter(move |item| {
            let Some(indexes) = self.definitions.get(&item.key) else { return false };
            tool.is_hook(item) || indexes.iter().rfind(|index| !tool.is_hook(&self.all[**index])) == Some(&item.index)
        })
    }

    /// Returns the CustomResourceDefinitions.
    pub fn kind_definitions(&self) -> impl Iterator<Item = &Item<'a>> {
        self.kinds.iter().map(|index| &self.all[*index])
    }

    /// Returns the objects that the pods of `item` refer to.
    pub fn inputs(&self, item: &Item<'_>) -> Objects<'a> {
        item.needs().iter().filter_map(|need| Some((need.object.clone(), self.get(&need.object)?.object?))).collect()
    }

    /// Returns the containers of an object, with their settings and their parsed scripts.
    pub fn members<'b>(&'b self, item: &Item<'b>) -> Vec<Member<'b>> {
        let Some(pods) = item.pods() else { return Vec::new() };
        let site = Site::new(&item.key, format!("{}/spec", pods.pointer));
        Member::read_all(&pods.template.spec, &site, 0, &self.inputs(item))
    }

    /// Returns the last definition of an object.
    pub fn get(&self, key: &ObjectId) -> Option<&Item<'a>> {
        self.definitions.get(key)?.last().map(|index| &self.all[*index])
    }

    /// Returns all definitions of an object.
    pub fn definitions(&self, key: &ObjectId) -> Vec<&Item<'a>> {
        self.definitions.get(key).into_iter().flatten().map(|index| &self.all[*index]).collect()
    }

    /// Whether the manifests define the object `key` more than once in an upgrade. Hooks and the chart's `crds`
    /// directory are ignored.
    pub fn repeats(&self, tool: DeployTool, key: &ObjectId) -> bool {
        let is_ordinary = |it: &&Item<'_>| tool.manages(it) && !it.is_install_only && !it.is_from_crds;
        !key.name.is_empty() && self.definitions(key).into_iter().filter(is_ordinary).count() > 1
    }

    /// Returns the item of a document.
    pub fn item(&self, document: usize) -> &Item<'a> {
        &self.all[document]
    }

    /// Returns the item of a workload.
    pub fn of(&self, workload: &Workload) -> &Item<'a> {
        self.item(workload.object.document)
    }

    /// Returns the Service identified by `key`, if it selects pods by label.
    pub fn service(&self, key: &ObjectId) -> Option<&'a Service> {
        let document = self.get(key)?.index;
        self.model.services.iter().find(|service| service.object.document == document)
    }
}

/// Whether the pods restart anyway. Either a controller such as Reloader restarts them, or their template contains the
/// Helm release's revision.
pub fn is_restarted_otherwise(item: &Item<'_>, workload: &Workload) -> bool {
    let mut annotations = item.content.metadata.annotations.iter().chain(&workload.template.metadata.annotations);
    let asks_for_restart = |(name, value): (&String, &String)| {
        let is_opt_out =
            name.ends_with("/ignore") || name.ends_with("/exclude") || ["", "false"].contains(&value.as_str());
        INFRASTRUCTURE.reloader_annotations.occurs_in(name) && !is_opt_out
    };
    // `helm template` renders `.Release.Revision` as 1, even if the old version comes from a cluster. A real upgrade
    // increments the revision, which restarts the pods.
    let mut pod = workload.template.metadata.annotations.iter().chain(&workload.template.metadata.labels);
    let has_revision = pod.any(|(name, value)| name.to_lowercase().contains("revision") && value == "1");
    annotations.any(asks_for_restart) || has_revision
}
