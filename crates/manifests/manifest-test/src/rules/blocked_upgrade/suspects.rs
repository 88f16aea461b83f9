//! Finds Helm or Argo CD hooks that probably run at the wrong time. The harm depends on what their programs do, or on
//! `helm upgrade --wait`, so the findings are only advice, not errors.

use squall_manifest_files::deploy_order::{Cleanup, Phase, Stage};
use squall_manifest_model::knowledge::COMMANDS;
use squall_manifest_model::{Details, repository_name};
use squall_workload::release::Member;

use super::declaration::RULE;
use super::parity;
use super::suspicion::Suspicion;
use crate::finding::Finding;
use crate::rules::upgrade_case::UpgradeCase;
use crate::upgrade::needs::Need;
use crate::upgrade::release::{Release, mentions};
use crate::upgrade::{Item, Transition};

/// Reports the first suspected problem of each hook. Skips the hooks that are already known to block the upgrade.
pub fn hooks(case: &UpgradeCase<'_>) -> Vec<Finding> {
    let transition = case.transition;
    let is_tested = !transition.is_version_bump && transition.old.items().next().is_some();
    let hooks = transition.new.items().filter(|it| is_tested && (transition.tool.is_hook(it) || it.is_install_only));
    let findings = hooks.filter(|hook| transition.obstacles.iter().all(|it| it.0 != hook.index)).filter_map(|hook| {
        let suspects = [
            awaited_by_pods,
            late_product,
            misplaced_migration,
            never_applied,
            late_permission,
            late_service,
            unrepeatable,
            recreated_owner,
            parity::missing_pull_secret,
            parity::missing_input,
            parity::missing_adaptation,
        ];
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

/// Returns the workloads that get new pods, including those with an API version that Squall does not serve.
fn rolled<'t>(transition: &'t Transition<'_>) -> impl Iterator<Item = &'t Item<'t>> {
    let is_workload = |it: &&Item<'_>| !it.is_task() && !it.key.is("CronJob") && !transition.tool.is_hook(it);
    transition.applied().filter(is_workload).filter(|new| {
        let old = transition.old.get(&new.key).and_then(Item::pods);
        new.pods().is_some_and(|new| old.is_none_or(|old| old.template != new.template))
    })
}

/// Finds a hook that does not exist when new pods need it. The hook is created too late, is deleted too early, or is
/// skipped in upgrades.
fn awaited_by_pods(transition: &Transition<'_>, hook: &Item<'_>) -> Option<Suspicion> {
    let tool = transition.tool;
    let stays = |it: &Item<'_>| tool.leaves_in_place(it) && !it.expires();
    let exists = transition.old.get(&hook.key).is_some_and(stays);
    let problem = match tool.stage(hook).map(|stage| stage.phase) {
        Some(Phase::After) if !exists => "it comes after them, so an upgrade that waits for them (`--wait`) hangs",
        Some(Phase::Before) if hook.is_task() && !tool.leaves_in_place(hook) => "it is deleted before they start",
        None if hook.is_task() && !exists => "an upgrade does not create it",
        Some(Phase::Before | Phase::Main | Phase::After) | None => return None,
    };
    let waits = |item: &&Item<'_>| {
        let containers = item.pods().into_iter().flat_map(|pods| &pods.template.spec.init_containers);
        let mut words =
            containers.flat_map(|it| it.command.iter().chain(&it.args).chain(it.env.iter().map(|it| &it.value)));
        match hook.is_task() {
            true => hook.key.name.contains('-') && words.any(|text| mentions(text, &hook.key.name)),
            false => tool.is_helm() && item.needs().iter().any(|need| need.object == hook.key && !need.is_optional),
        }
    };
    let waiting = rolled(transition).find(waits).filter(|_| transition.new.definitions(&hook.key).len() == 1)?;
    Some(Suspicion {
        cause: "awaited",
        message: format!("the new pods of {} wait for this hook, but {problem}", waiting.key.name),
        advice: "Make it a `pre-upgrade` hook that stays, or an ordinary object.",
    })
}

/// Finds a hook that creates an object or a key for the new pods, but runs too late or only in an installation.
fn late_product(transition: &Transition<'_>, hook: &Item<'_>) -> Option<Suspicion> {
    let Transition { old, new, tool, .. } = transition;
    let problem = match tool.stage(hook).map(|stage| stage.phase) {
        None => "an upgrade does not run the hook",
        Some(Phase::After) => "it comes after them, so an upgrade that waits for them (`--wait`) hangs",
        Some(Phase::Before | Phase::Main) => return None,
    };
    let is_lacking = |need: &Need| {
        let is_old_product = |task: &Item<'_>| {
            old.seems_to_create(task, &need.object)
                && need.key.as_ref().is_none_or(|it| old.instructions(task).contains(it))
        };
        let is_early = |task: &&Item<'_>| tool.stage(task) <= Some(Stage::MAIN);
        !need.is_optional
            && new.get(&need.object).is_none()
            && new.seems_to_create(hook, &need.object)
            && !old.items().flat_map(Item::needs).any(|it| it.object == need.object && it.key == need.key)
            && !old.items().any(is_old_product)
            && !transition.applied().filter(is_early).any(|task| new.seems_to_create(task, &need.object))
    };
    let (user, need) = rolled(transition).find_map(|it| Some((it, it.needs().into_iter().find(is_lacking)?)))?;
    let entry = need.key.map(|key| format!("the key `{key}` of ")).unwrap_or_default();
    Some(Suspicion {
        cause: "product",
        message: format!("the new pods of {} need {entry}{} from this hook, but {problem}", user.key.name, need.object),
        advice: "Make it a `pre-upgrade` hook too, and let it skip what exists.",
    })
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

/// Finds a migration hook that runs too late, after the new pods have started. Also finds a migration hook that the
/// upgrade skips.
fn misplaced_migration(transition: &Transition<'_>, hook: &Item<'_>) -> Option<Suspicion> {
    let migrates = |item: &Item<'_>| {
        let is_marked = |text: &str| COMMANDS.migration_jobs.occurs_in(text);
        let runs_it = |it: &Member<'_>| {
            is_marked(repository_name(&it.container.image))
                || it.script.programs().any(|it| !it.is_standard() && is_marked(&it.words.join(" ")))
        };
        item.is_task()
            && (is_marked(&item.key.name) || transition.new.members(item).iter().any(|it| !it.is_init && runs_it(it)))
    };
    let stage = transition.tool.stage(hook);
    let is_earlier = |other: &Item<'_>| stage.is_none() || transition.tool.stage(other) <= Some(Stage::MAIN);
    if !migrates(hook)
        || stage.is_some_and(|it| it.phase != Phase::After)
        || transition.applied().any(|it| migrates(it) && is_earlier(it))
    {
        return None;
    }
    // The images of one product share their version, so match the hook to its workloads by image tag.
    let (_, version) = hook.containers().next()?.image.rsplit_once(':')?;
    let has_version = |item: &Item<'_>| item.containers().any(|it| it.image.rsplit(':').next() == Some(version));
    let apps = rolled(transition)
        .filter(|new| has_version(new) && transition.old.get(&new.key).is_some_and(|old| !has_version(old)));
    let names =
        Some(Vec::from_iter(apps.map(|it| it.key.name.as_str()).take(3)).join(", ")).filter(|it| !it.is_empty())?;
    let message = match stage {
        Some(_) => format!(
            "this migration runs after the new pods of {names}; if they need it, they fail until then, and an upgrade that waits for them (`--wait`) hangs"
        ),
        None => format!("only an installation runs this migration, but the upgrade changes the version of {names}"),
    };
    Some(Suspicion {
        cause: "migration",
        message,
        advice: "If the new version needs the migration, make it a `pre-upgrade` hook.",
    })
}

/// Finds a new or changed hook whose ServiceAccount gets its permissions only after the hook has run.
fn late_permission(transition: &Transition<'_>, hook: &Item<'_>) -> Option<Suspicion> {
    let tool = transition.tool;
    let account = &hook.pods()?.template.spec.service_account_name;
    let stage = tool.stage(hook)?;
    let is_changed = transition.counterpart(hook).is_none_or(|old| {
        old.containers().map(|it| (&it.command, &it.args)).ne(hook.containers().map(|it| (&it.command, &it.args)))
            || words_run(&transition.old, old) != words_run(&transition.new, hook)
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

/// Finds a hook that refers to a new Service too early, before the upgrade has created the Service.
fn late_service(transition: &Transition<'_>, hook: &Item<'_>) -> Option<Suspicion> {
    let stage = transition.tool.stage(hook).filter(|_| hook.is_task())?;
    let settings = transition.new.instructions(hook).replace('.', " ");
    let mut added = transition.applied().filter(|it| it.key.is("Service") && transition.old.get(&it.key).is_none());
    let service = added.find(|it| transition.tool.stage(it) > Some(stage) && mentions(&settings, &it.key.name))?;
    Some(Suspicion {
        cause: "service",
        message: format!("the hook has the address of {}, which does not exist yet when it runs", service.key),
        advice: "Use two releases: add the Service in this one, and call it from the hook in the next.",
    })
}

/// Finds a hook that is not safe to run twice. The hook already ran during the installation, and does not check whether
/// its work is done.
fn unrepeatable(transition: &Transition<'_>, hook: &Item<'_>) -> Option<Suspicion> {
    transition.tool.stage(hook).filter(|_| hook.is_task())?;
    let old = transition.counterpart(hook).filter(|old| transition.tool.installation_stage(old).is_some())?;
    let (before, _) = words_run(&transition.old, old);
    let (now, may_check) = words_run(&transition.new, hook);
    let has = |all: &str, phrase: &str| all.contains(&format!(" {}", spaced(phrase)));
    let is_guarded = may_check || COMMANDS.repetition_guards.occurs_in(&now);
    let is_repeated = |command: &&str| !is_guarded && has(&now, command) && has(&before, command);
    let message = match has(&now, "--dry-run") || has(&now, "delete") {
        true => format!(
            "the hook uses `{}` again, and may replace a secret that is in use",
            COMMANDS.random_commands.iter().find(is_repeated)?
        ),
        false => format!(
            "the hook runs `{}` again, which fails if the installation has created the object",
            COMMANDS.creating_commands.iter().find(is_repeated)?
        ),
    };
    Some(Suspicion {
        cause: "repeated",
        message,
        advice: "Let the hook skip what exists, or run it only in an installation.",
    })
}

/// Returns the [`spaced`] words of a hook's commands and of their input, which may be SQL. Also returns whether a script
/// may check for earlier work.
fn words_run(release: &Release<'_>, hook: &Item<'_>) -> (String, bool) {
    let (members, objects, mut all) = (release.members(hook), release.inputs(hook), " ".to_owned());
    for Member { script, settings, .. } in &members {
        let commands = script.programs().filter(|it| !it.prints() || !it.is_awaited);
        let words = Vec::from_iter(commands.flat_map(|it| it.words.iter().chain(&it.redirects)));
        let named = settings.files.keys().filter(|path| words.iter().any(|word| word.ends_with(*path)));
        all.extend(words.iter().map(|word| spaced(word)));
        all.extend(named.filter_map(|path| Some(spaced(&settings.file(path, &objects)?))));
    }
    (all, members.iter().any(|it| it.script.has_branch || it.script.is_partial))
}

/// Returns the words of a text in lower case, each followed by a space.
fn spaced(text: &str) -> String {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '-').filter(|word| !word.is_empty());
    words.map(|word| word.to_lowercase() + " ").collect()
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
