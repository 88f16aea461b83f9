//! Follows the requests that lead to a workload, and the calls that its pods make. A complete rollout says nothing
//! about either.

use std::collections::BTreeSet;

use squall_api::kinds::is_pod_ready;
use squall_api::labels::Labels;
use squall_api::{Kind, Object};
use squall_edge::routes;
use squall_workload::port_names::is_operational_port;

use super::service_port::MAX_REVISIONS;
use super::workload::Workload;
use super::{connection, endpoints, graph, lease, route_table, service, wait};
use crate::finding::{Finding, Loss, Outlook};
use crate::remedy::Target;
use crate::snapshot::{Snapshot, as_service};
use crate::walk::{Need, Requests};

const MAX_ENTRIES: usize = 10;

/// The Services and routes through which requests reach a workload.
pub struct Paths {
    /// The routes, followed by the Services.
    pub entries: Vec<Object>,
    need: Need,
}

/// Returns whether objects of this kind run pods that are meant to serve.
pub fn is_server(kind: Kind) -> bool {
    matches!(kind, Kind::Pod | Kind::ReplicationController)
        || matches!(
            (kind.info().group, kind.info().kind),
            ("apps", "Deployment" | "StatefulSet" | "DaemonSet" | "ReplicaSet")
        )
}

/// Adds the problems on the paths of a workload to its diagnosis. If the rollout is complete, an expired Lease or a
/// failing path becomes the diagnosis.
pub fn extend(snapshot: &Snapshot, object: &Object, rollout: Finding) -> Finding {
    if !is_server(object.kind()) || object.meta().deletion_timestamp.is_some() {
        return rollout;
    }
    // Request the Services together with the pods.
    snapshot.all("services", &object.meta().namespace);
    let Some(workload) = Workload::of(snapshot, object) else { return rollout };
    let paths = Paths::to(&workload, &[]);
    let entries = snapshot.at_most(MAX_ENTRIES, "routes and Services of a workload", &paths.entries);
    let mut found: Vec<Finding> = entries.map(|entry| paths.follow(snapshot, entry)).collect();
    // A path that fails because of the workload's own state adds nothing to the diagnosis of that state.
    let own = Target::from(object);
    let is_own_fault = |path: &Finding| path.chain.iter().any(|link| link.target == own) && own.kind != Kind::Pod;
    found.retain(|path| !is_own_fault(path));
    if rollout.outlook != Outlook::Complete {
        let root = rollout.chain.first().cloned();
        return rollout
            .also(found.into_iter().find(|path| path.loses_requests() && path.chain.first() != root.as_ref()));
    }
    found.extend(calls(&workload));
    // The state of a single pod does not depend on the controller-manager, nor on the other pods of its Services.
    let is_pod = own.kind == Kind::Pod;
    let (causes, others): (Vec<_>, Vec<_>) = found.into_iter().partition(|path| path.loses_requests() && !is_pod);
    let failing =
        causes.into_iter().next().map(|path| path.so(object, "is rolled out, but not all of its requests succeed"));
    let unattended = (!is_pod).then(|| lease::expired(snapshot, workload.pods())).flatten();
    let unattended =
        unattended.map(|lease| lease.so(object, "reports that it is rolled out, but nothing updates that"));
    let finding = match wait::worst(failing.into_iter().chain(unattended)) {
        Some(cause) => Finding { evidence: rollout.evidence, gate: None, ..cause },
        None => rollout,
    };
    let is_suspicious = |path: &Finding| path.outlook == Outlook::Stuck || path.loss != Loss::default();
    others
        .into_iter()
        .filter(is_suspicious)
        .fold(finding, |finding, path| finding.noting(path.other_causes.clone()).also(path.unless_complete()))
}

/// Follows the calls of one ready pod of each revision.
fn calls(workload: &Workload<'_>) -> Vec<Finding> {
    let snapshot = workload.snapshot;
    let ready: Vec<_> = workload.active_pods().filter(|pod| is_pod_ready(pod)).collect();
    let revisions = endpoints::examples(&ready, endpoints::revision);
    let calls = snapshot.at_most(MAX_REVISIONS, "revisions of a workload", revisions).filter_map(|(pod, part)| {
        let examine = || connection::of_ready_pod(snapshot, pod).unwrap_or_else(|| Finding::idle(Target::of(pod)));
        Some(graph::examine(snapshot, examine).unless_complete()?.threatening(part.share()))
    });
    calls.collect()
}

impl Paths {
    /// Finds the paths to the pods of a workload, or to pods with `future_labels`.
    pub fn to(workload: &Workload<'_>, future_labels: &[&Labels]) -> Self {
        let (snapshot, meta) = (workload.snapshot, workload.meta());
        let present =
            workload.active_pods().map(|pod| &pod.metadata.labels).chain([&workload.template.metadata.labels]);
        let labels: BTreeSet<&Labels> = present.chain(future_labels.iter().copied()).collect();
        let mut services = snapshot.all("services", &meta.namespace);
        services.retain(|object| {
            as_service(object).is_some_and(|it| {
                // A Service with the workload's name and without pods probably has a wrong selector.
                labels.iter().any(|labels| service::selects(it, labels))
                    || (it.metadata.name == meta.name
                        && service::pods(snapshot, it).is_some_and(|pods| pods.is_empty()))
            })
        });
        let targets: BTreeSet<Target> = services.iter().copied().map(Target::from).collect();
        let leads_here = |route: &&Object| {
            let mut backends = routes::parse(&route.to_json(), &meta.namespace).into_iter().flat_map(|it| it.backends);
            backends.any(|it| targets.contains(&Target::new(Kind::Service, &it.namespace, &it.service)))
        };
        let routes = if services.is_empty() { Vec::new() } else { route_table::all(snapshot, &meta.namespace) };
        let entries = routes.into_iter().filter(leads_here).chain(services).cloned().collect();
        Self { entries, need: Need::Requests(Requests::To(targets)) }
    }

    /// Diagnoses the requests that enter at one of the `entries`.
    pub fn follow(&self, snapshot: &Snapshot, entry: &Object) -> Finding {
        let found = graph::visit(snapshot, entry, &self.need);
        let ports = as_service(entry).map(|service| &service.spec.ports).filter(|ports| !ports.is_empty());
        // No user depends on a Service that has only ports for metrics or debugging.
        match ports.is_some_and(|ports| ports.iter().all(|port| is_operational_port(&port.name))) {
            true => Finding { loss: found.loss.as_doubt(), ..found },
            false => found,
        }
    }
}
