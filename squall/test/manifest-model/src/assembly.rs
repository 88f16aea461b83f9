//! The model of a [`Target`] (objects that are deployed together), and the order in which the model is built.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use squall_lab::runner::measurement::FailedJob;
use squall_manifest_files::target::{OtherVersion, Target};

use super::availability::Availability;
use super::cluster::placement;
use super::cluster::shape::ClusterShape;
use super::configuration::Configurations;
use super::context::Context;
use super::edge::Edge;
use super::image_inspection::ImageSet;
use super::links::{self, Budget, Service};
use super::manifests::Manifests;
use super::pod_security::{self, NamespacePolicy};
use super::profile::app::App;
use super::profile::clues::Clues;
use super::profile::{apps, container_analysis, old_version};
use super::reading::{custom_validation, validation};
use super::route_references::{self, DanglingBackend};
use super::workload::Workload;
use super::{collection, edge_choice, programs};

/// The typed model of a target. It dereferences to its [`Manifests`].
#[derive(Debug, Clone, Default)]
pub struct Model {
    /// The validated documents.
    pub manifests: Manifests,
    /// The workloads that are tested.
    pub workloads: Vec<Workload>,
    /// The Services that select their pods by label.
    pub services: Vec<Service>,
    /// The route backends whose Service is missing from the target.
    pub dangling_backends: Vec<DanglingBackend>,
    /// The PodDisruptionBudgets.
    pub budgets: Vec<Budget>,
    /// The namespaces that have a ResourceQuota.
    pub quota_namespaces: BTreeSet<String>,
    /// The Pod Security policies, by namespace.
    pub pod_security: BTreeMap<String, NamespacePolicy>,
    /// The real container images; `None` if the user has not asked to use real images.
    pub images: Option<Arc<ImageSet>>,
    /// The Kubernetes Jobs that did not succeed while Squall measured the real images.
    pub failed_jobs: Vec<FailedJob>,
    /// The minor version of the user's Kubernetes cluster; `None` to assume a current version.
    pub kubernetes_minor: Option<u32>,
    /// The nodes and the storage of the user's cluster.
    pub cluster: ClusterShape,
    /// How much downtime `squall.yaml` allows.
    pub availability: Vec<Availability>,
    /// The names of the rules whose advice counts as an error.
    pub enforced_rules: Vec<&'static str>,
    /// The upgrade from or to another version of the target.
    pub upgrade: Option<Upgrade>,
}

/// The other version of a target, and the workloads that the upgrade affects. `unaffected` and `upgraded` list
/// workloads by [title](crate::WorkloadSpec::title), which is a workload's unique name in reports.
#[derive(Debug, Clone, Default)]
pub struct Upgrade {
    /// The model of the other version.
    pub other: Arc<Model>,
    /// Maps the index of each new workload to the index of the old workload that it updates or replaces.
    pub predecessors: BTreeMap<usize, usize>,
    /// The workloads that the upgrade cannot affect. No check applies to them.
    pub unaffected: BTreeSet<String>,
    /// The workloads to which the check `upgrade` applies.
    pub upgraded: BTreeSet<String>,
    /// Whether a cluster accepts both the upgrade and its rollback.
    pub can_roll_back: bool,
}

impl Deref for Model {
    type Target = Manifests;

    fn deref(&self) -> &Manifests {
        &self.manifests
    }
}

impl DerefMut for Model {
    fn deref_mut(&mut self) -> &mut Manifests {
        &mut self.manifests
    }
}

impl Model {
    /// Builds the model of a target.
    #[must_use]
    pub fn new(target: Target, context: &Context) -> Self {
        Self::with_entries(target, context, 0)
    }

    /// Rebuilds the model so that requests enter each workload through a further Service. `choice` counts those Services from
    /// one. Also returns the indexes of the workloads that have such a Service.
    #[must_use]
    pub fn through_other_services(&self, choice: usize, context: &Context) -> Option<(Self, BTreeSet<usize>)> {
        self.workloads.iter().find(|workload| workload.entry.is_some() && workload.services.len() > choice)?;
        let other = Self::with_entries(self.target.clone(), context, choice);
        let service = |workload: &Workload| workload.entry.as_ref().map(|entry| entry.service);
        let pairs = self.workloads.iter().zip(&other.workloads).map(|(own, other)| service(own).zip(service(other)));
        let changed = pairs.zip(0..).filter(|(pair, _)| pair.is_some_and(|(own, other)| own != other));
        let changed = changed.map(|(_, index)| index).collect();
        Some((other, changed))
    }

    fn with_entries(target: Target, context: &Context, choice: usize) -> Self {
        let mut manifests = validation::classify(target, context.kubernetes_minor);
        custom_validation::check(&mut manifests);
        let specs = collection::collect(&mut manifests, &context.facts);
        let specs = programs::check(&mut manifests, specs, &context.programs);
        let mut cluster = context.cluster.clone();
        let placed = placement::place(&mut manifests, &mut cluster, specs);
        let links = links::connect(&manifests, placed);
        let routes = route_references::routes(&manifests, &links);
        let apps = apps::infer(&manifests, &links, &routes, choice);
        let edges = edge_choice::choose(&manifests, &links.services, &apps, &routes, &context.edge);
        Self {
            workloads: analyze(&manifests, &links.services, context.kubernetes_minor, apps, edges),
            availability: context.availability.clone(),
            enforced_rules: context.enforced_rules.clone(),
            pod_security: pod_security::policies(&manifests, &links.workloads, context),
            dangling_backends: routes.dangling,
            services: links.services,
            budgets: links.budgets,
            quota_namespaces: manifests.objects_of("ResourceQuota").map(|quota| quota.namespace.clone()).collect(),
            images: None,
            failed_jobs: Vec::new(),
            kubernetes_minor: context.kubernetes_minor,
            cluster,
            upgrade: None,
            manifests,
        }
    }

    /// Rebuilds the model on the assumption that each [lenient guess](crate::Profile::lenient_guesses) is wrong. Also
    /// returns the indexes of the affected workloads.
    ///
    /// A lenient guess, such as "this workload has no users", exempts a workload from part of the test, and so can hide
    /// a failure. The result is `None` if there are no such guesses.
    #[must_use]
    pub fn without_lenient_guesses(&self, context: &Context) -> Option<(Self, BTreeSet<usize>)> {
        let mut context = context.clone();
        let mut changed = BTreeSet::new();
        for (index, workload) in self.workloads.iter().enumerate() {
            if workload.profile.lenient_guesses().next().is_some() && !self.is_unaffected(workload) {
                let key = workload.qualified_name();
                context.facts.insert(key, workload.profile.strict_facts().or(workload.facts.clone()));
                changed.insert(index);
            }
        }
        let strict = (!changed.is_empty()).then(|| Self::new(self.target.clone(), &context))?;
        (strict.workloads.len() == self.workloads.len()).then_some((strict, changed))
    }

    /// Rebuilds the workloads after their images or measurements have changed. `app` is called with each workload and
    /// its index, and returns the workload's updated [`App`].
    pub(super) fn reanalyze(&mut self, app: impl Fn(&Self, usize, &Workload) -> App) {
        let workloads = self.workloads.iter().enumerate();
        let (apps, edges) = workloads.map(|(index, one)| (app(self, index, one), one.edge.clone())).unzip();
        self.workloads = analyze(&self.manifests, &self.services, self.kubernetes_minor, apps, edges);
        self.confirm_with_old_version();
    }

    /// Turns a guess about a workload into a known fact if the workload's old version has evidence for the guess.
    pub fn confirm_with_old_version(&mut self) {
        let is_upgraded = self.old_version().is_some();
        let Some(upgrade) = self.upgrade.as_ref().filter(|_| is_upgraded) else { return };
        for (new, old) in &upgrade.predecessors {
            if let Some((new, old)) = self.workloads.get_mut(*new).zip(upgrade.other.workloads.get(*old)) {
                new.profile = old_version::confirmed(new, &new.profile, old, &old.profile);
            }
        }
    }

    /// Returns the model of the version that this one replaces.
    #[must_use]
    pub fn old_version(&self) -> Option<&Self> {
        let is_next = matches!(self.target.other_version, Some(OtherVersion::Next(_)));
        self.upgrade.as_ref().filter(|_| !is_next).map(|upgrade| &*upgrade.other)
    }

    /// Returns the workload of the old version that `workload` updates or replaces.
    #[must_use]
    pub fn predecessor(&self, workload: &Workload) -> Option<&Workload> {
        self.old_version()?.workloads.iter().find(|old| old.title == workload.title)
    }

    /// Like [`Self::old_version`], but returns a mutable reference.
    pub fn old_version_mut(&mut self) -> Option<&mut Self> {
        self.old_version()?;
        self.upgrade.as_mut().map(|upgrade| Arc::make_mut(&mut upgrade.other))
    }
}

fn analyze(
    manifests: &Manifests,
    services: &[Service],
    kubernetes_minor: Option<u32>,
    apps: Vec<App>,
    edges: Vec<Option<Edge>>,
) -> Vec<Workload> {
    let mut configurations = Configurations::new(manifests, Clues::merge);
    let workload = |(app, edge): (App, Option<Edge>)| {
        let mesh = container_analysis::injected_proxy(manifests, &app, kubernetes_minor);
        let (chain, containers) = container_analysis::chain(&app, mesh, services, &mut configurations);
        Workload::new(app, edge, chain, containers)
    };
    apps.into_iter().zip(edges).map(workload).collect()
}
