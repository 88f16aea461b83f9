//! Finds Jobs that probably run too late, too often or forever.

use squall_manifest_files::deploy_tool::Program;

use super::Concern;
use crate::failure::{Failure, Outcome};
use crate::plan::ComponentKind;
use crate::profile::apps::{App, View};
use crate::profile::knowledge::KNOWLEDGE;
use crate::profile::work;

pub fn find(new: View<'_>, old: Option<View<'_>>) -> [Option<Failure>; 2] {
    match new.app.kind {
        _ if !new.member.is_main => [None, None],
        ComponentKind::Workload => [unordered_migration(new, old), None],
        ComponentKind::Job => {
            [injected_proxy(new), recreated(new).or_else(|| vanishing_hook(new)).or_else(|| applied_again(new, old))]
        }
        ComponentKind::CronJob => [injected_proxy(new), None],
    }
}

/// Returns whether a container is a database migration, judging by its command, image or Job name.
pub fn is_migration(view: View<'_>) -> bool {
    view.member.must_exit && (work::migrates(view) || KNOWLEDGE.migrations.occurs_in(&view.container().image))
}

/// Finds a workload whose new pods may start before the migration Job of the same release has finished.
fn unordered_migration(new: View<'_>, old: Option<View<'_>>) -> Option<Failure> {
    let (model, image) = (new.release.model, &new.container().image);
    let may_wait = !new.app.pod().init_containers.is_empty() || new.app.facts.ready_when.is_some();
    let (_, tag) =
        image.rsplit_once(':').filter(|_| old.is_none_or(|old| *image != old.container().image) && !may_wait)?;
    let stage = |app: &App<'_>| model.target.tool.stage(model.document(app.object.document));
    let job = new.release.apps.iter().filter(|it| it.kind == ComponentKind::Job && stage(it) >= stage(new.app)).find(
        |app| {
            app.members.iter().any(|member| {
                is_migration(View { app, member, ..new }) && member.container.image.rsplit(':').next() == Some(tag)
            })
        },
    )?;
    let message =
        format!("nothing makes new pods wait for the migration in {}, so they also run on the old schema", job.id);
    let hint = "Run the migration as a `pre-upgrade` or `PreSync` hook, or let an init container wait for it.";
    let condition = "the new version needs the new schema";
    Concern { outcome: Outcome::RequestsSucceed, key: "order", field: "", message, condition, hint }.about(View {
        app: job,
        member: job.main(),
        ..new
    })
}

/// Finds a Job that runs repeatedly: `ttlSecondsAfterFinished` deletes it, and Argo CD or Flux creates it again.
fn recreated(view: View<'_>) -> Option<Failure> {
    let (tool, document) = (view.release.model.target.tool, view.release.model.document(view.app.object.document));
    let is_synced = matches!(tool.program, Program::Argocd | Program::Flux) && !tool.is_hook(document);
    let seconds = document.json["spec"]["ttlSecondsAfterFinished"].as_u64().filter(|_| is_synced)?;
    Concern {
        outcome: Outcome::WorkFinishes,
        key: "expiry",
        field: "",
        message: format!(
            "{} runs again and again: ttlSecondsAfterFinished deletes it after {seconds} s, and {} creates it anew",
            view.app.id,
            tool.title()
        ),
        condition: "the tool syncs by itself",
        hint: "Remove `ttlSecondsAfterFinished`, or make the Job a hook.",
    }
    .about(view)
}

/// Finds a Job whose immutable template would make the next deploy fail. If there is an old version, the upgrade test
/// shows this failure instead.
fn applied_again(view: View<'_>, old: Option<View<'_>>) -> Option<Failure> {
    let (tool, document) = (view.release.model.target.tool, view.release.model.document(view.app.object.document));
    let options = document.annotation("argocd.argoproj.io/sync-options");
    let annotations = &view.app.object.content.metadata.annotations;
    let is_removed_first = tool.is_hook(document)
        || options.contains("Force=true")
        || annotations.keys().any(|key| key.ends_with("/hook") || key.ends_with("/force"))
        || document.json["spec"]["ttlSecondsAfterFinished"].is_number();
    let has_fixed_name =
        !view.app.id.name.contains(|c: char| c.is_ascii_digit()) && document.text("/metadata/generateName").is_empty();
    let is_released_with =
        |app: &App<'_>| app.kind == ComponentKind::Workload && app.main().container.image == view.container().image;
    let when = match () {
        () if is_removed_first || old.is_some() || !view.app.id.is("Job") => return None,
        () if options.contains("Replace=true") => "the next sync replaces",
        () if has_fixed_name && view.release.apps.iter().any(is_released_with) => {
            "the next version of its image updates"
        }
        () => return None,
    };
    Concern {
        outcome: Outcome::WorkFinishes,
        key: "update",
        field: "",
        message: format!("{when} {}, which fails because the template of a Job is immutable", view.app.id),
        condition: "nothing deletes the Job first",
        hint: "Make the Job a hook of your deploy tool.",
    }
    .about(view)
}

/// Finds an Argo CD hook that Kubernetes deletes as soon as it has finished. Argo CD polls its hooks, and so can miss
/// the result.
fn vanishing_hook(view: View<'_>) -> Option<Failure> {
    let (tool, document) = (view.release.model.target.tool, view.release.model.document(view.app.object.document));
    let is_polled = matches!(tool.program, Program::Argocd) && tool.is_hook(document);
    let id = Some(&view.app.id).filter(|_| is_polled && document.json["spec"]["ttlSecondsAfterFinished"] == 0)?;
    Concern {
        outcome: Outcome::WorkFinishes,
        key: "expiry",
        field: "",
        message: format!("the sync waits forever for the hook {id}, which ttlSecondsAfterFinished deletes at once"),
        condition: "the Job is gone before Argo CD has seen it finish",
        hint: "Replace `ttlSecondsAfterFinished` with a `hook-delete-policy`.",
    }
    .about(view)
}

fn injected_proxy(view: View<'_>) -> Option<Failure> {
    let namespace = view.release.model.objects_of("Namespace").find(|it| it.name == view.app.id.namespace);
    let scopes = [&view.app.template.metadata].into_iter().chain(namespace.map(|it| &it.content.metadata));
    let mut marks = scopes.flat_map(|it| it.labels.iter().chain(&it.annotations));
    let is_stopped = work::may_stop_others(view) || marks.clone().any(|(key, _)| key.contains("native"));
    let (key, _) = marks
        .find(|(key, _)| KNOWLEDGE.injection_switches.contains(key))
        .filter(|(_, value)| ["true", "enabled"].contains(&value.as_str()) && !is_stopped)?;
    Concern {
        outcome: Outcome::WorkFinishes,
        key: "proxy",
        field: "",
        message: format!("{} never completes, because the proxy that {key} adds keeps running", view.app.id),
        condition: "the mesh injects an ordinary container, and not a native sidecar",
        hint: "Turn on the native sidecars of the mesh, or turn off the injection for this pod.",
    }
    .about(view)
}
