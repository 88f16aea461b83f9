//! Finds Helm or Argo CD hooks that probably run at the wrong time. The harm depends on what their programs do, so the
//! findings are only advice, not errors.

use squall_manifest_files::deploy_order::Cleanup;
use squall_manifest_model::{Details, repository_name};

use super::declaration::RULE;
use crate::finding::Finding;
use crate::rules::upgrade_case::UpgradeCase;
use crate::upgrade::{Item, Transition};

/// What may be wrong with a hook.
struct Suspicion {
    cause: &'static str,
    message: String,
    advice: &'static str,
}

/// Reports the first suspected problem of each hook. Skips the hooks that are already known to block the upgrade.
pub fn hooks(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let is_tested = !transition.is_version_bump && transition.old.items().next().is_some();
    let hooks = transition.new.items().filter(|it| is_tested && (transition.tool.is_hook(it) || it.is_install_only));
    let findings = hooks.filter(|hook| transition.obstacles.iter().all(|it| it.0 != hook.index)).filter_map(|hook| {
        let suspects = [never_applied, late_permission, recreated_owner, missing_pull_secret];
        let Suspicion { cause, message, advice } = suspects.iter().find_map(|suspect| suspect(transition, hook))?;
        let finding = case.finding(RULE, hook, "/metadata/annotations", None, message).caused_by(cause);
        Some(finding.advice_if(true).with_decision(advice, Vec::new()).recurring())
    });
    findings.collect()
}

/// Reports the first hook that Helm deletes only if it succeeds. After one failure, the hook stays in the cluster and
/// blocks later upgrades.
pub fn leftovers(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let (transition, tool) = (case.transition, case.transition.tool);
    let stays = |hook: &&Item<'_>| {
        tool.cleans_up(hook, Cleanup::Succeeded)
            && !(tool.cleans_up(hook, Cleanup::Failed) || tool.always_recreates(hook) || hook.expires())
            && transition.counterpart(hook).is_none_or(|old| old.key == hook.key)
    };
    let mut hooks = transition.applied().filter(|it| it.is_task() && tool.is_helm() && !transition.fails);
    Vec::from_iter(hooks.find(stays).map(|hook| {
        let message = "if this hook fails once, it stays, and later upgrades fail because it already exists".to_owned();
        let finding = case.finding(RULE, hook, "/metadata/annotations/helm.sh~1hook-delete-policy", None, message);
        let text = "Add `before-hook-creation` to the deletion policy.";
        finding.caused_by("retry").advice_if(true).with_decision(text, Vec::new())
    }))
}

/// Finds a new hook that runs only in an installation. An existing release never gets such a hook.
fn never_applied(transition: &Transition<'_>, hook: &Item<'_>) -> Option<Suspicion> {
    let tool = transition.tool;
    let is_skipped = |item: &Item<'_>| {
        transition.new.definitions(&item.key).iter().all(|it| tool.stage(it).is_none())
            && tool.installation_stage(item).is_some()
            && transition.counterpart(item).is_none()
    };
    Some(hook).filter(|hook| is_skipped(hook))?;
    let image = |item: &Item<'_>| item.containers().next().map(|it| repository_name(&it.image).to_owned());
    let is_missed = match hook.is_task() {
        true => !transition.applied().chain(transition.old.items()).any(|it| it.is_task() && image(it) == image(hook)),
        // Other findings cover a hook that a pod refers to. They also cover a hook that may belong to a new, skipped
        // Job or Pod.
        false => {
            tool.leaves_in_place(hook)
                && !transition.new.items().any(|it| it.is_task() && is_skipped(it))
                && !transition.new.items().flat_map(Item::needs).any(|need| need.object == hook.key)
        }
    };
    is_missed.then(|| Suspicion {
        cause: "skipped",
        message: "the new version adds this object only to an installation, so an upgraded release never gets it"
            .to_owned(),
        advice: "If the new version needs it, make it a hook of upgrades too.",
    })
}

/// Finds a new or changed hook whose ServiceAccount gets its permissions only after the hook has run.
fn late_permission(transition: &Transition<'_>, hook: &Item<'_>) -> Option<Suspicion> {
    let tool = transition.tool;
    let account = &hook.pods()?.template.spec.service_account_name;
    let stage = tool.stage(hook)?;
    let is_changed = transition.counterpart(hook).is_none_or(|old| {
        old.containers().map(|it| (&it.command, &it.args)).ne(hook.containers().map(|it| (&it.command, &it.args)))
    });
    let is_late = |item: &&Item<'_>| {
        let old = transition.old.get(&item.key).filter(|old| tool.leaves_in_place(old));
        let grants_more = match (old.map(|old| &old.content.details), &item.content.details) {
            (Some(Details::Role(old)), Details::Role(new)) => is_changed && new.iter().any(|rule| !old.contains(rule)),
            (Some(Details::Binding { subjects, .. }), _) => subjects.iter().all(|it| it.name != *account),
            (old, _) => old.is_none() && (is_changed || tool.is_hook(item)),
        };
        grants_more && transition.new.definitions(&item.key).iter().all(|it| tool.stage(it).is_none_or(|it| it > stage))
    };
    let late = transition.new.items().find_map(|binding| {
        let Details::Binding { role, subjects } = &binding.content.details else { return None };
        subjects.iter().find(|it| it.kind == "ServiceAccount" && it.name == *account)?;
        let role = transition.new.items().find(|it| it.key.kind == role.kind && it.key.name == role.name);
        role.into_iter().chain([binding]).find(is_late)
    })?;
    Some(Suspicion {
        cause: "permission",
        message: format!(
            "the hook runs without the permissions of the new {}, which is not applied before it",
            late.key
        ),
        advice: "If the hook needs them, give it a role and a binding that are hooks of the same event, with a lower weight.",
    })
}

/// Finds a hook whose deletion also deletes other objects.
fn recreated_owner(transition: &Transition<'_>, hook: &Item<'_>) -> Option<Suspicion> {
    let lost = match hook.kind() {
        _ if !transition.recreated.contains(&hook.key) => return None,
        "Namespace" => "everything in the namespace",
        "ConfigMap" | "Secret" if hook.data().is_empty() && transition.tool.leaves_in_place(hook) => {
            "whatever a program has stored in it"
        }
        _ if hook.object.is_none() && hook.group().contains('.') && !hook.group().ends_with("k8s.io") => {
            "whatever its controller has created for it"
        }
        _ => return None,
    };
    Some(Suspicion {
        cause: "recreated",
        message: format!("the upgrade deletes this hook and creates it anew, which removes {lost}"),
        advice: "Make it a hook only of the installation.",
    })
}

/// Finds a new hook that runs a workload's image without the workload's pull secret.
fn missing_pull_secret(transition: &Transition<'_>, hook: &Item<'_>) -> Option<Suspicion> {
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
