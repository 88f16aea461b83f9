//! Chooses the [`Edge`] of each workload: the ingress controller, gateway or load balancer in front of it.
//!
//! The choice depends on what the user states, and on the routes and load balancers that lead to the workload's
//! *entry*. The entry is the Service port that serves the workload's users.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use squall_edge::{Layer, Profile, ProfileName, Refusal, Settings, Targets};
use squall_workload::knowledge::INFRASTRUCTURE;

use super::edge::{Edge, PolicyBlock};
use super::edge_policies::Policies;
use super::links::Service;
use super::manifests::Manifests;
use super::node_checks::{self, NodeChecks};
use super::profile::app::App;
use super::profile::state;
use super::profile::traffic::Entry;
use super::reading::edge::EdgeObjects;
use super::rollout::Rollout;
use super::route_references::{FaultKind, Reference, RouteFault, Routes};

/// The namespace label that makes the AWS Load Balancer Controller add readiness gates to new pods.
pub const GATE_LABEL: &str = "elbv2.k8s.aws/pod-readiness-gate-inject";
/// The label that has the same effect in EKS Auto Mode.
pub const AUTO_MODE_GATE_LABEL: &str = "eks.amazonaws.com/pod-readiness-gate-inject";

/// Returns the edge of each app. `project` holds the edge settings in `squall.yaml` that apply to all apps.
pub fn choose(
    manifests: &Manifests,
    services: &[Service],
    apps: &[App],
    routes: &Routes,
    project: &Settings,
) -> Vec<Option<Edge>> {
    let objects = EdgeObjects::new(manifests);
    let policies = Policies::new(manifests, apps);
    let finder = Finder { manifests, services, project, routes, objects, policies };
    apps.iter().map(|app| finder.edge(app)).collect()
}

/// The inputs from which the edges are chosen.
struct Finder<'a> {
    manifests: &'a Manifests,
    services: &'a [Service],
    project: &'a Settings,
    routes: &'a Routes,
    objects: EdgeObjects<'a>,
    policies: Policies<'a>,
}

/// One of the ways in which requests from outside reach an entry.
struct Candidate<'a> {
    /// The backend of the route; `None` for a load balancer.
    reference: Option<&'a Reference>,
    settings: Settings,
    basis: String,
    is_assumed: bool,
    node_checks: Option<NodeChecks>,
}

impl Finder<'_> {
    fn edge(&self, workload: &App) -> Option<Edge> {
        let entry = workload.entry.as_ref()?;
        let demand = |candidate: &Candidate<'_>| {
            let profile = candidate.settings.resolve();
            (profile.needed_hook(), profile.registration_delay, Reverse(profile.tries), !candidate.is_assumed)
        };
        let candidates = self.candidates(workload, entry);
        let Candidate { reference, settings, basis, is_assumed, node_checks } =
            candidates.into_iter().min_by_key(|candidate| Reverse(demand(candidate)))?;
        let profile = settings.resolve();
        let route_document = reference.map(|reference| reference.document);
        let mut edge = Edge {
            host: entry.host.clone(),
            path: entry.path.clone(),
            headers: BTreeMap::new(),
            faults: self.faults(workload),
            assumes_endpoint_groups: profile.name == ProfileName::Gce
                && settings.targets.is_none()
                && reference.is_some_and(|reference| self.may_use_instance_groups(reference)),
            block: None,
            is_broken: false,
            has_readiness_gates: false,
            settings,
            profile,
            basis,
            is_assumed,
            node_checks,
            route_document,
        };
        if let Some(reference) = reference {
            (edge.host, edge.path) = reference.request();
            edge.headers.clone_from(&reference.rule.sample_headers);
        }
        if is_assumed && reference.is_none() {
            return Some(Edge { is_broken: true, ..edge });
        }
        edge.faults.extend(self.timeout_fault(workload, entry, &edge));
        edge.block = self.policies.block(workload, entry, &edge);
        let answers_in = workload.facts.answers_in.unwrap_or_default();
        let breaks = |fault: &RouteFault| match fault.kind {
            FaultKind::Timeout { timeout, .. } => timeout < answers_in,
            // The user's cluster may have the named Service, but the test cluster does not.
            FaultKind::Name { .. } => true,
            // The route would work if the controller accepted it, so requests through the edge are still worth testing.
            FaultKind::Refused(Refusal::PathType(_)) => false,
            FaultKind::Refused(Refusal::ClassField(_) | Refusal::NoNodePort) => Some(fault.document) == route_document,
            FaultKind::Port { .. } | FaultKind::Grant { .. } => fault.is_certain,
        };
        edge.is_broken = entry.container_port.is_none()
            || edge.faults.iter().any(|fault| fault.service == entry.service && breaks(fault))
            || edge.block.as_ref().is_some_and(PolicyBlock::is_certain);
        // A pod can get a readiness gate only at its creation, and only if the Service already selects the pod. Some
        // Argo Rollouts point the Service at the new pods later, so these pods have no gate.
        let is_switched = workload.rollout().is_some_and(Rollout::switches_service);
        if workload.rollout().is_some_and(|rollout| rollout.options.has_ping_pong) {
            // With the `pingPong` option of Argo Rollouts, pods stay in their first target group. They never have to
            // register again.
            edge.settings.registration_delay = Some(Duration::ZERO);
            edge.profile.registration_delay = Duration::ZERO;
        }
        edge.has_readiness_gates = !edge.is_broken && !is_switched && self.has_gates(workload, &edge.profile);
        // Set `readinessGates: false` only if the profile has gates to turn off. The rule `readiness-gate` takes that
        // value to mean that the cluster adds no gates.
        if edge.has_readiness_gates || edge.profile.readiness_gates {
            edge.settings.readiness_gates = Some(edge.has_readiness_gates);
            edge.profile.readiness_gates = edge.has_readiness_gates;
        }
        Some(edge)
    }

    /// Returns what the user states about the edge of a workload. Unset fields come from the project-wide settings. The
    /// project-wide settings are ignored if they name a different `profile` than the workload does.
    fn stated(&self, workload: &App) -> Settings {
        layered(workload.facts.edge.clone(), self.project.clone())
    }

    /// Returns one candidate for each route to an entry, and one for the load balancer of the entry's Service.
    fn candidates(&self, workload: &App, entry: &Entry) -> Vec<Candidate<'_>> {
        let references = self.routes.backends(entry.service);
        let mut seen = BTreeSet::new();
        let routes = references
            .filter(|reference| reference.port_index.is_none_or(|index| index == entry.port_index))
            .filter(|reference| seen.insert(reference.document));
        let mut candidates: Vec<Candidate<'_>> =
            routes.filter_map(|reference| self.candidate(workload, entry.service, Some(reference))).collect();
        let service = &self.services[entry.service];
        let balancer = self.objects.detect(None, &service.object);
        let stated = self.stated(workload);
        let local = node_checks::find(workload, service, balancer.as_ref()).filter(|_| stated.profile.is_none());
        // The project-wide edge does not apply to a Service that the apiserver calls, such as a webhook. A project-wide
        // HTTP proxy does not apply to a data store either.
        let takes_project_edge = || {
            entry.is_exposed
                && !self.manifests.is_called_by_apiserver(&service.object)
                && !(state::is_data_store(workload).value && self.project.resolve().layer == Layer::Http)
        };
        let is_stated = workload.facts.edge != Settings::default() || takes_project_edge();
        if let Some((settings, checks)) = local {
            let node_checks = Some(if stated.removal_delay.is_some() { NodeChecks::Known } else { checks });
            let basis = format!("Service {} has `externalTrafficPolicy: Local`", service.object.name);
            let settings = stated.or(settings);
            candidates.push(Candidate { reference: None, settings, basis, is_assumed: false, node_checks });
        } else if balancer.is_some() || (candidates.is_empty() && is_stated) {
            candidates.extend(self.candidate(workload, entry.service, None));
        }
        // Mistakes in routes are reported as part of an edge. If no route leads to the entry, add an edge that gets no
        // requests and only holds the mistakes in the workload's other routes.
        let mut others = workload.services.iter().flat_map(|index| self.routes.backends(*index));
        if candidates.is_empty() && others.any(|reference| self.fault_kind(workload, reference).is_some()) {
            let basis = "no route leads to its entry".to_owned();
            candidates.push(Candidate {
                reference: None,
                settings: neutral(),
                basis,
                is_assumed: true,
                node_checks: None,
            });
        }
        candidates
    }

    /// Returns the candidate for a route, or for the Service's load balancer. A load balancer that behaves like the
    /// Service itself gets no candidate, because every check already tests the Service.
    fn candidate<'r>(&self, workload: &App, service: usize, reference: Option<&'r Reference>) -> Option<Candidate<'r>> {
        let service = &self.services[service].object;
        let route = reference.map(|reference| self.manifests.document(reference.document));
        let detected = self.objects.detect(reference.map(|reference| reference.document), service);
        let stated = self.stated(workload);
        let object = route.unwrap_or(self.manifests.document(service.document)).title();
        let is_assumed = stated.profile.is_none() && detected.is_none() && route.is_some();
        let basis = match (stated.profile, &detected) {
            (None, Some(_)) => format!("inferred from {object}"),
            (None, None) if is_assumed => format!("the controller of {object} is unknown"),
            (Some(_), _) | (None, None) => "stated by `edge`".to_owned(),
        };
        let own = reference.map(|reference| reference.own_settings(self.manifests)).unwrap_or_default();
        let settings = layered(stated.or(own), if is_assumed { neutral() } else { detected.unwrap_or_default() });
        let profile = settings.resolve();
        let is_plain = profile.name == ProfileName::KubeProxy
            && profile.removal_delay <= Settings::default().resolve().removal_delay;
        (route.is_some() || !is_plain).then_some(Candidate {
            reference,
            settings,
            basis,
            is_assumed,
            node_checks: None,
        })
    }

    /// Returns the mistakes in the routes to a workload's Services. This includes a misspelled Service name.
    fn faults(&self, workload: &App) -> Vec<RouteFault> {
        let references = workload.services.iter().flat_map(|index| self.routes.backends(*index));
        let mut seen = BTreeSet::new();
        let fault = |reference: &Reference| {
            let kind = self.fault_kind(workload, reference)?;
            let is_certain = match kind {
                // ingress-nginx also accepts the Service's `targetPort` as the port of a backend.
                FaultKind::Port { is_target_port, .. } => !(is_target_port && self.is_nginx(workload, reference)),
                FaultKind::Grant { has_all_grants } => has_all_grants,
                FaultKind::Name { is_typo, .. } => is_typo,
                FaultKind::Refused(_) | FaultKind::Timeout { .. } => true,
            };
            let may_be_nginx = matches!(kind, FaultKind::Port { is_target_port: true, .. })
                && self.manifests.document(reference.document).kind() == "Ingress"
                && self.candidate(workload, reference.service, Some(reference)).is_some_and(|one| one.is_assumed);
            let Reference { document, service, port_index, .. } = *reference;
            let pointer = reference.backend.pointer.clone();
            let repeats =
                self.routes.backends(service).filter(|it| it.document == document && it.backend.pointer == pointer);
            let requests = repeats.map(Reference::request).map(|(host, path)| host + &path).collect();
            Some(RouteFault { document, pointer, service, port_index, requests, kind, is_certain, may_be_nginx })
        };
        // Skip repeats. A backend is listed once for each host name and each match condition in its rule.
        references.filter(|one| seen.insert((one.document, &one.backend.pointer))).filter_map(fault).collect()
    }

    /// Returns what is wrong with a backend. The restrictions of the detected controller are ignored if the user states
    /// that another controller serves the route.
    fn fault_kind(&self, workload: &App, reference: &Reference) -> Option<FaultKind> {
        reference.fault.clone().or_else(|| {
            let service = &self.services[reference.service].object;
            let refusal = self.objects.refusal(reference.document, &reference.backend.pointer, service)?;
            let detected = self.objects.detect(Some(reference.document), service)?.profile?;
            let stated = self.stated(workload);
            let is_overruled = stated.profile.is_some_and(|profile| profile != detected)
                || (refusal == Refusal::NoNodePort && stated.targets == Some(Targets::Pods));
            (!is_overruled).then_some(FaultKind::Refused(refusal))
        })
    }

    /// Whether GKE may send the Ingress's requests to instance groups instead of directly to pods. This is the case if
    /// the manifests leave the choice to the cluster's settings.
    fn may_use_instance_groups(&self, reference: &Reference) -> bool {
        let service = &self.services[reference.service];
        self.manifests.document(reference.document).kind() == "Ingress"
            && ["NodePort", "LoadBalancer"].contains(&service.spec.r#type.as_str())
            && !service.object.content.metadata.annotations.contains_key("cloud.google.com/neg")
    }

    fn is_nginx(&self, workload: &App, reference: &Reference) -> bool {
        let candidate = self.candidate(workload, reference.service, Some(reference));
        self.manifests.document(reference.document).kind() == "Ingress"
            && candidate.is_some_and(|candidate| candidate.settings.profile == Some(ProfileName::IngressNginx))
    }

    /// Returns a fault if the edge times out before the app responds. A timeout below the app's usual response time
    /// (`answersIn`) is always a fault. A timeout below its `longestRequest` is a fault only if no route to the Service
    /// waits long enough.
    fn timeout_fault(&self, workload: &App, entry: &Entry, edge: &Edge) -> Option<RouteFault> {
        let answers_in = workload.facts.answers_in.unwrap_or_default();
        let needed = answers_in.max(workload.facts.traffic.longest_request.unwrap_or_default());
        let timeout = edge.profile.request_timeout.filter(|timeout| *timeout < needed)?;
        let references = || self.routes.backends(entry.service);
        let allows_it = |reference: &Reference| {
            let own = self.candidate(workload, entry.service, Some(reference));
            own.and_then(|own| own.settings.resolve().request_timeout).is_none_or(|limit| limit >= needed)
        };
        if timeout >= answers_in && references().any(allows_it) {
            return None;
        }
        let mut own = references().filter(|reference| Some(reference.document) == edge.route_document);
        let pointer =
            own.find(|one| one.rule.timeout == Some(timeout)).and_then(|one| one.rule.timeout_pointer.clone());
        Some(RouteFault {
            document: edge.route_document.unwrap_or(self.services[entry.service].object.document),
            pointer: pointer.unwrap_or_default(),
            service: entry.service,
            port_index: Some(entry.port_index),
            requests: Vec::new(),
            kind: FaultKind::Timeout { timeout, needed },
            // If the timeout is only the controller's default, the fault is uncertain: the cluster may override it.
            is_certain: edge.settings.request_timeout.is_some(),
            may_be_nginx: false,
        })
    }

    /// Whether the pods get a readiness gate for the edge.
    fn has_gates(&self, workload: &App, profile: &Profile) -> bool {
        let mut gates = workload.pod().readiness_gates.iter();
        let is_declared = gates
            .any(|gate| INFRASTRUCTURE.readiness_gates.iter().any(|prefix| gate.condition_type.starts_with(prefix)));
        let is_injected = || {
            let namespace = self.manifests.namespace(&workload.object.namespace);
            matches!(profile.name, ProfileName::AwsAlb | ProfileName::AwsNlb)
                && namespace.is_some_and(|namespace| {
                    let labels = &namespace.content.metadata.labels;
                    let mut values = [GATE_LABEL, AUTO_MODE_GATE_LABEL].into_iter().filter_map(|key| labels.get(key));
                    values.any(|value| value == "enabled")
                })
        };
        profile.targets == Targets::Pods && (profile.readiness_gates || is_declared || is_injected())
    }
}

/// Fills in the unset fields of `settings` from `fallback`. A `fallback` with a conflicting profile is ignored.
fn layered(settings: Settings, fallback: Settings) -> Settings {
    let is_other_profile = settings.profile.zip(fallback.profile).is_some_and(|(one, other)| one != other);
    if is_other_profile { settings } else { settings.or(fallback) }
}

/// Returns the settings of an unknown proxy, which keeps connections to the pods, does not retry and has no timeout.
fn neutral() -> Settings {
    Settings { request_timeout: Some(Duration::ZERO), ..Settings::of(ProfileName::Envoy) }
}
