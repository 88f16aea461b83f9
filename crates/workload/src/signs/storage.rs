//! Signs that a new pod cannot use the data of the old one, or that two pods change it at once.

use super::sign::{Concern, Sign};
use crate::knowledge::PROGRAMS;
use crate::program::data::claim_templates;
use crate::program::{data, work};
use crate::release::View;

/// Finds a claim of the pod that no container mounts.
pub fn unmounted_claim(view: View<'_>, _: Option<View<'_>>) -> Option<Sign> {
    let containers = || view.app.members.iter().map(|member| member.container);
    let is_used = |name: &str| {
        containers().any(|it| {
            it.volume_mounts.iter().any(|it| it.name == name) || it.volume_devices.iter().any(|it| it.name == name)
        })
    };
    let volumes = view.app.pod().volumes.iter().filter(|volume| volume.volume_source.persistent_volume_claim.is_some());

    let mut claims = claim_templates(view.app).chain(volumes.map(|volume| volume.name.as_str()));
    let claim =
        claims.find(|name| view.member.is_main && !is_used(name)).filter(|_| data::find(view, None).is_empty())?;
    Concern {
        key: "mount",
        field: "/volumeMounts",
        message: format!(
            "no container mounts the claim {claim}, so the data of {} is lost with each pod",
            view.app.id.name
        ),
        condition: "the claim is meant for that data",
        hint: "Mount the claim at the data directory, or remove it. Copy the data out of the running pod first.",
    }
    .about(view)
}

/// Finds a changed variable that a well-known image reads only when it creates its data.
pub fn changed_initial_setting(new: View<'_>, old: Option<View<'_>>) -> Option<Sign> {
    let old = old.filter(|old| [*old, new].iter().all(|view| data::lasting_mounts(*view).next().is_some()))?;
    let mut settings = new.server()?.value.initial_variables.iter().filter_map(|name| new.settings().variable(name));
    let setting = settings.find(|it| {
        let is_generated = it.source.as_ref().is_some_and(|source| new.release.regenerated.contains(source));
        !is_generated
            && it.is_known()
            && old.settings().counterpart(it).is_some_and(|old| old.is_known() && old.value != it.value)
    })?;
    let concern = Concern {
        key: &setting.name,
        field: "/env",
        message: format!(
            "{} of {} changes, but the image reads it only when it creates its data",
            setting.name, new.app.id.name
        ),
        condition: "nobody has made the same change inside the store",
        hint: "Keep the value, or change it inside the running store first.",
    };
    Some(Sign { is_about_secret: true, ..concern.about(new)? })
}

/// Finds a well-known image that stores its data under its host name, in a pod whose successor has another name.
pub fn changing_host_name(view: View<'_>, _: Option<View<'_>>) -> Option<Sign> {
    let pod = view.app.pod();
    let changes_name = view.app.id.is("Deployment") && pod.hostname.is_empty() && !pod.host_network;
    let variable = view
        .server()
        .filter(|_| changes_name && view.settings().unknown_sources.is_empty())?
        .value
        .host_name_override
        .as_ref()?;
    data::lasting_mounts(view).next().filter(|_| view.settings().variable(variable).is_none())?;
    Concern {
        key: "identity",
        field: "",
        message: format!(
            "{} stores its data under the name of its pod, so each new pod starts empty",
            view.app.id.name
        ),
        condition: "its configuration names no fixed directory",
        hint: "Use a StatefulSet, or set `hostname` in the pod. Export the data first.",
    }
    .about(view)
}

/// Finds a migration in an init container of a Deployment with several pods.
pub fn concurrent_migration(view: View<'_>, _: Option<View<'_>>) -> Option<Sign> {
    let starts_together = view.app.id.is("Deployment") && view.app.replicas > 1 && view.member.must_exit;
    let name = Some(&view.container().name).filter(|_| {
        starts_together && work::migrates(view) && !view.member.script.has_phrase(&PROGRAMS.waiting_commands)
    })?;
    Concern {
        key: "migration",
        field: "",
        message: format!("pods of {} that start together each run the migration in container {name}", view.app.id.name),
        condition: "a migration does not wait for one that is already running",
        hint: "Run the migration once, as a `pre-upgrade` or `PreSync` hook.",
    }
    .about(view)
}
