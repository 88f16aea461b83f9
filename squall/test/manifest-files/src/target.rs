//! A *target* is a set of documents that are tested together. They come from one chart, one kustomize overlay or one
//! group of plain manifests.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use squall_objects::ObjectId;

use crate::boundary::Boundary;
pub use crate::chart::{ChartInput, HelmOptions, LostValue, Refusal};
use crate::customization::Customization;
use crate::deploy_tool::DeployTool;
pub use crate::document::{Deletion, Disposal, Document, StandIn};
pub use crate::location::{Location, ReadError, Skipped};
pub use crate::objection::{Objection, ObjectionKind, UnknownPart};

/// The namespace for objects that do not specify one, unless the user chooses another default.
pub const DEFAULT_NAMESPACE: &str = "default";
/// The name of a Helm release, unless the user chooses another one.
pub const DEFAULT_RELEASE: &str = "test";

/// Documents that are deployed together, and tested separately from all others.
#[derive(Debug, Clone, Default)]
pub struct Target {
    /// The path by which the user knows the target, such as `charts/web`.
    pub name: String,
    /// The *environment*: the name of the cluster that the target is deployed to. `None` if the files do not say.
    pub environment: Option<String>,
    /// The names of the owners that deploy the target, and of the targets that define those owners, outermost first. An
    /// *owner* is an object such as a Flux `Kustomization`.
    pub owners: Vec<String>,
    /// The Flux and Argo CD objects among those owners, outermost first.
    pub deployers: Vec<Arc<Deployer>>,
    /// Whether the repository has owners, but none of them deploys the target. It is tested only because it has changed.
    pub is_undeployed: bool,
    /// How the documents were produced.
    pub kind: TargetKind,
    /// The namespace for objects that do not specify one.
    pub namespace: String,
    /// The objects, in the order in which they would be applied.
    pub documents: Vec<Document>,
    /// The Flux and Argo CD objects that were taken out of `documents`, because they only deploy other targets.
    pub delegated: Vec<Document>,
    /// What could not be read. Each error fails the test, and the other documents are still tested.
    pub errors: Vec<ReadError>,
    /// The problems that the rendered objects do not show.
    pub objections: Vec<Objection>,
    /// The parts that could not be rendered. Whatever they might provide is unknown, not missing.
    pub unknown: Vec<UnknownPart>,
    /// The options that `kustomize build` needs for these files.
    pub build_options: BTreeSet<&'static str>,
    /// What was assumed in order to read the documents, such as the value of a placeholder.
    pub assumptions: Vec<String>,
    /// What the documents were rendered from, so that they can be rendered again with a fix.
    pub input: Input,
    /// The settings with which Flux or Argo CD builds the documents.
    pub customization: Option<Arc<Customization>>,
    /// The values that the user has given to placeholders, if Flux or Argo CD builds the documents.
    pub given_variables: BTreeMap<String, String>,
    /// The absolute paths of the local charts that helmfile rendered for the target.
    pub installed_charts: Vec<PathBuf>,
    /// The tool that deploys the documents.
    pub tool: DeployTool,
    /// Whether the user or an owner names that tool. Otherwise it is assumed.
    pub is_tool_stated: bool,
    /// The version to upgrade from or to.
    pub other_version: Option<OtherVersion>,
    /// The error that the chart raises in an upgrade, but not in an installation.
    pub refusal: Option<Refusal>,
    /// The user's values that have an effect in the old version of the chart, but not in this version.
    pub lost_values: Vec<LostValue>,
    /// Whether the chart calls Helm's `lookup` function for something that only the user's cluster knows.
    pub has_unknown_lookups: bool,
    /// The Secrets whose values were substituted into the documents. These Secrets belong to other targets.
    pub substituted_secrets: Vec<Document>,
    /// The files and servers that may be accessed while the target is rendered.
    pub boundary: Boundary,
}

/// A Flux or Argo CD object that deploys a target, directly or through other such objects.
#[derive(Debug)]
pub struct Deployer {
    /// The object. Its namespace is `default` if the manifest specifies none.
    pub id: ObjectId,
    /// The name of the target that defines the object.
    pub parent: String,
    /// The names of the charts, overlays and groups of plain manifests from which the object takes its manifests.
    pub sources: BTreeSet<String>,
}

/// Another version of a target.
#[derive(Debug, Clone)]
pub enum OtherVersion {
    /// The version that the target replaces, from files or a git revision. It has no documents if the target is new.
    Previous(Arc<Target>),
    /// The version that the target replaces, read from a cluster. Its objects have the fields that a server adds, and
    /// its Secrets have no data.
    Running(Arc<Target>),
    /// The same chart, rendered again with its chart version and app version increased. Each document has the same
    /// index, kind and location as in the current version.
    Next(Arc<Target>),
}

impl Target {
    /// Returns the identities of the documents, in order.
    pub fn ids(&self) -> impl Iterator<Item = ObjectId> {
        self.documents.iter().map(|document| document.id(&self.namespace))
    }

    /// Returns the documents, except those that were copied from other targets.
    pub fn own_documents(&self) -> impl Iterator<Item = &Document> {
        self.documents.iter().filter(|document| document.lender.is_none())
    }

    /// Returns the documents, followed by those in [`Self::delegated`].
    pub fn all_documents(&self) -> impl Iterator<Item = &Document> {
        self.documents.iter().chain(&self.delegated)
    }

    /// Returns the files in which the documents and the errors are.
    pub(crate) fn source_files(&self) -> BTreeSet<&String> {
        self.all_documents().map(|it| &it.file).chain(self.errors.iter().map(|it| &it.location.file)).collect()
    }

    /// Returns the name of the environment, or else that of the target.
    #[must_use]
    pub fn place(&self) -> &str {
        self.environment.as_ref().unwrap_or(&self.name)
    }

    /// Whether the files say that both targets are deployed to the same cluster.
    #[must_use]
    pub fn shares_environment(&self, other: &Self) -> bool {
        self.environment.is_some() && self.environment == other.environment
    }

    /// Whether the target is a release of a helmfile.
    #[must_use]
    pub fn is_helmfile_release(&self) -> bool {
        matches!((&self.kind, &self.input), (TargetKind::Chart { .. }, Input::Generated))
    }

    /// Whether [`operators`](crate::operators) has added the objects that the custom object `id` creates.
    #[must_use]
    pub fn has_products_of(&self, id: &ObjectId) -> bool {
        self.documents.iter().any(|document| document.creator() == Some(id))
    }

    /// Whether the documents were read from files, without any program.
    #[must_use]
    pub fn is_plain(&self) -> bool {
        self.kind == TargetKind::Manifests && matches!(self.input, Input::Files)
    }

    /// Adds documents in front of the others.
    pub fn prepend(&mut self, added: &[Document]) {
        self.edit_documents(|documents| drop(documents.splice(0..0, added.iter().cloned())));
    }

    /// Moves the selected documents to [`Self::delegated`].
    pub fn delegate(&mut self, is_selected: impl Fn(&Document) -> bool) {
        let selected: Vec<bool> = self.documents.iter().map(&is_selected).collect();
        self.delegated.extend(self.documents.iter().filter(|document| is_selected(document)).cloned());
        self.edit_documents(|documents| {
            let mut selected = selected.iter();
            documents.retain(|_| selected.next() != Some(&true));
        });
    }

    /// Applies `edit` to the documents. An [`OtherVersion::Next`] gets the same edit, so that the indexes of both
    /// versions still match.
    pub fn edit_documents(&mut self, edit: impl Fn(&mut Vec<Document>)) {
        edit(&mut self.documents);
        if let Some(OtherVersion::Next(next)) = &mut self.other_version {
            edit(&mut Arc::make_mut(next).documents);
        }
    }
}

/// Returns whether two targets with these [environments](Target::environment) may be in the same cluster.
#[must_use]
pub fn may_share_cluster(one: Option<&String>, other: Option<&String>) -> bool {
    one.zip(other).is_none_or(|(one, other)| one == other)
}

/// What the documents of a [`Target`] were rendered from.
#[derive(Debug, Clone, Default)]
pub enum Input {
    /// Plain files, which contain the documents exactly as they are applied.
    #[default]
    Files,
    /// The directory of a kustomization.
    Overlay(PathBuf),
    /// A chart.
    Chart(Box<ChartInput>),
    /// The output of a command, of helmfile or of an `ApplicationSet`. It is not stored in any file.
    Generated,
}

/// How the documents of a [`Target`] were produced.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum TargetKind {
    /// They were read from files or standard input.
    #[default]
    Manifests,
    /// kustomize built them.
    Kustomization,
    /// Helm rendered them.
    Chart {
        /// The release name that Helm was given.
        release: String,
    },
}
