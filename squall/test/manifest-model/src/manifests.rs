//! Sorts the documents of a [`Target`] into objects that a cluster accepts, rejected objects, and custom objects.

use std::collections::BTreeSet;
use std::sync::Arc;

use squall_api::core::v1::PodTemplateSpec;
use squall_manifest_files::operators;
use squall_manifest_files::target::{Document, Location, Skipped, Target};
use squall_network_policy::PodView;
use squall_objects::ObjectId;
use squall_workload::content::details::{Content, Details};
use squall_workload::content::webhooks::Webhook;
use squall_workload::object::Object;

/// The maximum number of workloads in one target.
pub const MAX_WORKLOADS: usize = 500;

/// The validated documents of a target, with their problems and the workloads that are not tested.
#[derive(Debug, Clone, Default)]
pub struct Manifests {
    /// The documents as the user wrote them. The other fields refer to a document by its index.
    pub target: Target,
    /// The content of each document.
    pub(crate) contents: Vec<Arc<Content>>,
    /// The built-in objects that a cluster accepts, in the order of their documents.
    pub objects: Vec<Object>,
    /// The indexes of the documents that have custom kinds.
    pub custom: Vec<usize>,
    /// The indexes of the documents that have no effect, because a duplicate replaces them or because a controller
    /// generated them.
    pub superseded: BTreeSet<usize>,
    /// The indexes of the documents that a tool such as Helm or kubectl would fail to apply.
    pub refused: BTreeSet<usize>,
    /// The indexes of the documents that only provide the pod template of an Argo Rollout, and run no pods themselves.
    pub template_sources: BTreeSet<usize>,
    /// The problems found by static validation.
    pub problems: Vec<Problem>,
    /// The workloads that are not tested.
    pub skipped: Vec<Skipped>,
    /// A one-line description of each local program that is allowed to run in place of a container.
    pub programs: Vec<String>,
}

/// A problem found by static validation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    /// The kind of problem.
    pub kind: ProblemKind,
    /// The object; empty for a file that cannot be read.
    pub object: String,
    /// The location of the problem.
    pub location: Location,
    /// What is wrong.
    pub message: String,
}

/// The kinds of [`Problem`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProblemKind {
    /// A file cannot be read, or a cluster rejects an object.
    Rejected,
    /// Only some tools or versions reject an object. For example, Helm 3 drops an unknown field with a warning.
    IgnoredField,
    /// Strict validation or server-side apply rejects an object. Its workload is still tested.
    NotApplicable,
    /// Two documents define the same object differently.
    Conflict,
    /// Two documents define the same object identically.
    Repetition,
    /// A part of the files silently has no effect.
    NotDeployed,
    /// Like [`Self::NotDeployed`], but it may be intentional.
    PossiblyNotDeployed,
}

impl Manifests {
    /// Returns a document by its index.
    #[must_use]
    pub fn document(&self, index: usize) -> &Document {
        &self.target.documents[index]
    }

    /// Returns the content of a document. The content of an accepted object includes Kubernetes' defaults.
    #[must_use]
    pub fn content(&self, index: usize) -> &Content {
        &self.contents[index]
    }

    /// Returns the indexes of the documents that a cluster accepts: the built-in objects, and then the custom ones.
    pub fn accepted(&self) -> impl Iterator<Item = usize> {
        self.objects.iter().map(|object| object.document).chain(self.custom.iter().copied())
    }

    /// Returns the accepted objects of a kind.
    pub fn objects_of<'a>(&'a self, kind: &'a str) -> impl Iterator<Item = &'a Object> {
        self.objects.iter().filter(move |object| object.kind_name() == kind)
    }

    /// Returns the admission webhook configurations.
    pub fn webhook_configurations(&self) -> impl Iterator<Item = &Object> {
        self.objects_of("MutatingWebhookConfiguration").chain(self.objects_of("ValidatingWebhookConfiguration"))
    }

    /// Returns each admission webhook as `(configuration, index in the configuration, webhook)`.
    pub fn webhooks(&self) -> impl Iterator<Item = (&Object, usize, &Webhook)> {
        self.webhook_configurations().flat_map(|object| {
            object.content.webhooks().iter().enumerate().map(move |(index, webhook)| (object, index, webhook))
        })
    }

    /// Returns the namespace and the name of each Service that the apiserver calls. Such a Service provides an
    /// admission webhook or an aggregated API.
    pub(super) fn apiserver_callees(&self) -> impl Iterator<Item = [&str; 2]> {
        let apis = self.objects.iter().filter_map(|object| {
            let Details::ApiService(service) = &object.content.details else { return None };
            Some([&*service.namespace, &service.name])
        });
        self.webhooks().map(|(.., webhook)| webhook.service.each_ref().map(String::as_str)).chain(apis)
    }

    /// Whether the apiserver sends requests to `service`, for an admission webhook or an aggregated API.
    #[must_use]
    pub fn is_called_by_apiserver(&self, service: &Object) -> bool {
        self.apiserver_callees().any(|callee| callee == [&service.namespace, &service.name])
    }

    /// Describes the pods of a template as a NetworkPolicy sees them.
    pub fn pod_view(&self, namespace: &str, template: &PodTemplateSpec) -> PodView {
        let namespace_labels = self.namespace(namespace).map(|object| object.content.metadata.labels.clone());
        PodView {
            namespace: namespace.to_owned(),
            namespace_labels: namespace_labels.unwrap_or_default(),
            labels: template.metadata.labels.clone(),
            address: None,
            named_ports: PodView::named_ports_of(&template.spec),
        }
    }

    /// Whether a custom object in its namespace names the Secret `id` as the one that it generates. No kind of a known operator
    /// counts, because the Secrets of that operator are among the documents.
    #[must_use]
    pub fn may_generate_secret(&self, id: &ObjectId) -> bool {
        let generates = |index: &usize| {
            let document = self.document(*index);
            let Details::SecretGenerator(names) = &self.content(*index).details else { return false };
            // The first name is the object's own, which says nothing for a kind such as `SecretStore`.
            let mut names = names.iter().skip(usize::from(!document.kind().ends_with("Secret")));
            let is_near =
                document.kind().starts_with("Cluster") || document.namespace_or(&self.target.namespace) == id.namespace;
            names.any(|name| *name == id.name)
                && is_near
                && !operators::is_known_group(document.group())
                && !self.target.has_products_of(&document.id(&self.target.namespace))
        };
        id.is("Secret") && self.custom.iter().any(generates)
    }

    /// Returns a Namespace, if the target defines it.
    #[must_use]
    pub fn namespace(&self, name: &str) -> Option<&Object> {
        self.objects_of("Namespace").find(|namespace| namespace.name == name)
    }

    /// Records that the workload in a document is not tested.
    pub(super) fn skip(&mut self, document: usize, reason: &str) {
        let document = self.document(document);
        let skipped = Skipped { what: document.title(), location: document.location(""), reason: reason.to_owned() };
        self.skipped.push(skipped);
    }

    /// Records that a workload cannot be tested because of a mistake in one of its fields.
    pub(super) fn reject(&mut self, index: usize, pointer: &str, message: String) {
        let document = self.document(index);
        let object = document.title();
        let location = document.location(pointer);
        self.problems.push(Problem { kind: ProblemKind::Rejected, object, location, message });
        self.skip(index, "it has a mistake, which is reported as an error");
    }
}
