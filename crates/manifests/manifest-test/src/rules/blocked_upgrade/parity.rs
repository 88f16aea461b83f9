//! Compares a Helm or Argo CD hook with the workloads of its release. Charts often pass a setting to every workload,
//! but forget the hook.

use std::collections::BTreeSet;

use super::suspicion::Suspicion;
use crate::upgrade::needs::Need;
use crate::upgrade::{Item, Release, Transition};

/// Finds a new hook that runs a workload's image without the workload's pull secret.
pub fn missing_pull_secret(transition: &Transition<'_>, hook: &Item<'_>) -> Option<Suspicion> {
    let has_secret = |item: &Item<'_>| item.pods().is_some_and(|it| !it.template.spec.image_pull_secrets.is_empty());
    transition.tool.stage(hook).filter(|_| !has_secret(hook) && transition.counterpart(hook).is_none())?;
    let image = &hook.containers().next()?.image;
    let peer = transition.applied().find(|item| has_secret(item) && item.containers().any(|it| it.image == *image))?;
    Some(Suspicion {
        cause: "pull",
        message: format!("the hook has the image of {}, but not its `imagePullSecrets`", peer.key),
        advice: "Give the hook the same pull secrets, unless its ServiceAccount has them.",
    })
}

/// Finds a Secret that a hook is probably missing.
///
/// The workloads that run the hook's image may have Secret references in common. If the hook has at least half of these
/// references, it probably needs the rest too.
pub fn missing_input(transition: &Transition<'_>, hook: &Item<'_>) -> Option<Suspicion> {
    let lacking = |release: &Release<'_>, hook: &Item<'_>| {
        let image = |item: &Item<'_>| item.containers().next().map(|it| it.image.clone());
        let has = |all: &[Need], need: &Need| {
            all.iter().any(|it| it.object == need.object && (it.key.is_none() || it.key == need.key))
        };
        let own = hook.needs();
        let peers =
            Vec::from_iter(release.items().filter(|it| !it.is_task() && image(it) == image(hook)).map(Item::needs));
        let mut common = peers.first().cloned().unwrap_or_default();
        common.retain(|it| it.object.is("Secret") && !it.is_optional && peers.iter().all(|peer| has(peer, it)));
        // A hook may have its own copy of a Secret, so accept a reference to the same key in another object.
        let (shared, missing): (Vec<_>, Vec<_>) = common
            .into_iter()
            .partition(|need| has(&own, need) || own.iter().any(|it| it.key.is_some() && it.key == need.key));
        (shared.len(), missing)
    };
    transition.tool.stage(hook).filter(|_| hook.is_task())?;
    let (shared, missing) = lacking(&transition.new, hook);
    let known = transition.counterpart(hook).map(|old| lacking(&transition.old, old).1).unwrap_or_default();
    let is_new = |need: &&Need| known.iter().all(|it| it.object != need.object || it.key != need.key);
    let need = missing.iter().find(is_new).filter(|_| shared >= missing.len())?;
    let entry = need.key.as_ref().map(|key| format!("the key `{key}` of ")).unwrap_or_default();
    Some(Suspicion {
        cause: "input",
        message: format!("the hook does not get {entry}{}, although every workload with its image does", need.object),
        advice: "If the program reads it at its start, give it to the hook too.",
    })
}

/// Finds a cluster-specific setting, such as a toleration, that every workload has but the hook lacks.
///
/// If the old hook ran without the setting during the installation, the cluster evidently does not need it, and the
/// setting is not reported.
pub fn missing_adaptation(transition: &Transition<'_>, hook: &Item<'_>) -> Option<Suspicion> {
    let tool = transition.tool;
    tool.stage(hook).filter(|_| hook.is_task())?;
    let lacking = |release: &Release<'_>, hook: &Item<'_>| {
        let workloads = release.items().filter(|it| it.key.is("Deployment") || it.key.is("StatefulSet"));
        let common = workloads.map(adaptations).reduce(|all, next| &all & &next).unwrap_or_default();
        &common - &adaptations(hook)
    };
    let proven = transition.counterpart(hook).filter(|old| tool.installation_stage(old).is_some());
    let missing =
        &lacking(&transition.new, hook) - &proven.map(|old| lacking(&transition.old, old)).unwrap_or_default();
    (!missing.is_empty()).then(|| Suspicion {
        cause: "adaptation",
        message: format!(
            "the hook lacks {}, which every workload has; if the cluster requires that, the upgrade hangs",
            Vec::from_iter(missing).join(" and ")
        ),
        advice: "Give the hook the same settings as the workloads.",
    })
}

fn adaptations(item: &Item<'_>) -> BTreeSet<String> {
    let Some(template) = item.pods().map(|pods| &pods.template) else { return BTreeSet::new() };
    let (pod, metadata) = (&template.spec, &template.metadata);
    let taints = pod.tolerations.iter().filter(|it| !it.key.is_empty() && it.toleration_seconds.is_none());
    let nodes = pod.node_selector.keys().filter(|key| !key.ends_with("kubernetes.io/os"));
    let marks = metadata.labels.iter().chain(&metadata.annotations);
    let opt_outs =
        marks.filter(|(key, value)| key.ends_with("/inject") && ["false", "disabled"].contains(&value.as_str()));
    let is_non_root = item.containers().all(|container| {
        let own = container.security_context.as_ref().and_then(|it| it.run_as_non_root);
        own.or_else(|| pod.security_context.as_ref()?.run_as_non_root) == Some(true)
    });
    (taints.map(|it| format!("the toleration of {}", it.key)))
        .chain(nodes.map(|key| format!("the node selector {key}")))
        .chain(opt_outs.map(|(key, value)| format!("`{key}: {value}`")))
        .chain(is_non_root.then(|| "`runAsNonRoot`".to_owned()))
        .chain(pod.image_pull_secrets.first().map(|_| "`imagePullSecrets`".to_owned()))
        .collect()
}
