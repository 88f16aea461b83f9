//! Compares a failing container with working containers that run the same image.

use std::collections::BTreeSet;

use squall_api::Object;
use squall_api::apps::v1::StatefulSet;
use squall_api::core::v1::{Container, Pod};
use squall_api::kinds::is_pod_ready;

use super::workload::{Controller, Workload, containers};
use crate::finding::Finding;
use crate::remedy::Target;
use crate::snapshot::typed;
use crate::text::{listed, mentions};

/// In a log line, these words mean that the program lacks a setting or a file.
const ABSENCE: [&str; 8] =
    ["missing", "required", "not set", "must be set", "undefined", "is empty", "no such file", "keyerror"];

/// Compares a crashing container with working ones. Adds the differences to `own`, the pod's diagnosis so far.
pub fn with_difference(workload: &Workload<'_>, pod: &Pod, container: &Container, own: Finding) -> Finding {
    let (inputs, node) = (missing_inputs(workload, container, &own), only_node(workload, pod, &own));
    own.because(inputs).also(node)
}

/// Finds a ready workload that runs the same image with additional variables or mounts. Searches only if the log
/// reports something as missing.
fn missing_inputs(workload: &Workload<'_>, container: &Container, own: &Finding) -> Option<Finding> {
    own.log.as_ref()?.newest_first().find(|line| mentions(line, &ABSENCE))?;
    let (snapshot, present) = (workload.snapshot, inputs(container));
    let others =
        ["deployments", "statefulsets"].into_iter().flat_map(|kind| snapshot.all(kind, &workload.meta().namespace));
    others.filter(|other| other.meta().uid != workload.meta().uid).find_map(|other| {
        let (template, ready) = match other {
            Object::Deployment(it) => (it.spec.template.clone(), it.status.ready_replicas),
            _ => typed::<StatefulSet>(other).map(|it| (it.spec.template, it.status.ready_replicas))?,
        };
        let peer = containers(&template.spec).find(|peer| ready > 0 && peer.image == container.image)?;
        let absent = listed(&inputs(peer) - &present, ", ");
        let message = format!("lacks {absent}, with which {} runs the same image", Target::from(other));
        let finding = Finding { outlook: own.outlook, ..Finding::stuck(own.reason, workload.target(), message) };
        let advice = format!("if that is what the log asks for, give it to the container {} too", container.name);
        (!absent.is_empty()).then(|| finding.advise(advice).remedies(own.remedies.clone()).external())
    })
}

/// Returns the names of a container's variables, `envFrom` sources and mounts. Values are left out.
fn inputs(container: &Container) -> BTreeSet<String> {
    let sources = container.env_from.iter().flat_map(|from| {
        let map = from.config_map_ref.iter().map(|it| format!("envFrom configmap/{}", it.local_object_reference.name));
        map.chain(from.secret_ref.iter().map(|it| format!("envFrom secret/{}", it.local_object_reference.name)))
    });
    let variables = container.env.iter().map(|it| format!("the variable {}", it.name));
    sources
        .chain(variables)
        .chain(container.volume_mounts.iter().map(|it| format!("the mount {}", it.mount_path)))
        .collect()
}

/// Recognizes a revision that fails on only one node. StatefulSets are skipped, because the cause may be the pod's data
/// and not its node.
fn only_node(workload: &Workload<'_>, pod: &Pod, own: &Finding) -> Option<Finding> {
    let peers = || workload.active_pods().filter(|it| workload.is_old(it) == workload.is_old(pod));
    let node = &pod.spec.node_name;
    let is_local = peers().any(is_pod_ready) && peers().all(|it| is_pod_ready(it) != (it.spec.node_name == *node));
    let message = format!("runs on {node}, and the same revision is ready on every other node, so compare those nodes");
    (is_local && !matches!(workload.controller, Controller::StatefulSet(_)))
        .then(|| Finding::stuck(own.reason, Target::of(pod), message))
}
