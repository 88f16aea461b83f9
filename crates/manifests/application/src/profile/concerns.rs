//! Finds *concerns*: likely problems with a container's volumes, user or settings. The simulation cannot test these
//! problems, because it has no file owners, capabilities or Secret values.

mod api_access;
mod conflicts;
mod deadlines;
pub mod isolation;
mod jobs;
pub mod losses;
mod mounts;
mod overlap;
mod replacement;
pub mod routing;
mod state;
#[cfg(test)]
mod tests;
pub mod trust;

use std::collections::BTreeSet;

use squall_manifest_model::repository_name;
use squall_objects::hosts::Hosts;

use super::apps::View;
use super::calls;
use super::data::{self, claim_templates};
use super::knowledge::{self, KNOWLEDGE};
use super::needs;
use super::settings::{Origin, Setting};
use crate::failure::{Failure, Outcome, Weight};

/// Returns the concerns about a container. Each concern states the condition under which it is a real problem.
pub fn find(new: View<'_>, old: Option<View<'_>>, hosts: &Hosts) -> Vec<Failure> {
    let all = [
        unmounted_claim(new),
        foreign_files(new, old).or_else(|| directory_of_root(new)),
        missing_capability(new, old),
        missing_credential(new),
        unknown_password(new, hosts),
        template_error(new),
        old.and_then(|old| foreign_flags(new, old)),
        read_only_root(new, old),
    ];
    all.into_iter()
        .chain([old.and_then(|old| changed_credential(new, old)).map(|it| Failure { is_about_secret: true, ..it })])
        .chain(conflicts::find(new, old))
        .chain(deadlines::find(new, old))
        .chain(state::find(new, old))
        .chain(jobs::find(new, old))
        .chain(mounts::find(new, old))
        .chain(overlap::find(new))
        .chain(replacement::find(new, old))
        .chain([api_access::find(new)])
        .flatten()
        .chain(old.into_iter().flat_map(|old| losses::of_container(new, old, hosts)))
        .collect()
}

struct Concern<'a> {
    outcome: Outcome,
    key: &'a str,
    /// The JSON pointer of the field that has the problem, relative to the container.
    field: &'a str,
    message: String,
    condition: &'a str,
    hint: &'a str,
}

impl Concern<'_> {
    fn about(self, view: View<'_>) -> Option<Failure> {
        let (key, site) = (format!("{} {}", view.container().name, self.key), view.member.site.join(self.field));
        Some(Failure::new(self.outcome, site, key, self.message, self.hint).weighing(Weight::only_if(self.condition)))
    }
}

fn unmounted_claim(view: View<'_>) -> Option<Failure> {
    let containers = || view.app.members.iter().map(|member| member.container);
    let is_used = |name: &str| {
        containers().any(|it| {
            it.volume_mounts.iter().any(|it| it.name == name) || it.volume_devices.iter().any(|it| it.name == name)
        })
    };
    let volumes = view.app.pod().volumes.iter().filter(|volume| volume.volume_source.persistent_volume_claim.is_some());
    let is_claimed = |name: &str| {
        let volumes = view.release.apps.iter().flat_map(|app| &app.pod().volumes);
        volumes.filter_map(|it| it.volume_source.persistent_volume_claim.as_ref()).any(|it| it.claim_name == name)
    };
    let namesakes = view.release.model.objects_of("PersistentVolumeClaim").map(|claim| claim.name.as_str());
    let namesakes = namesakes.filter(|name| name.starts_with(&view.app.id.name) && !is_claimed(name));
    let mut claims = claim_templates(view.app).chain(volumes.map(|volume| volume.name.as_str())).chain(namesakes);
    let claim =
        claims.find(|name| view.member.is_main && !is_used(name)).filter(|_| data::find(view, None).is_empty())?;
    Concern {
        outcome: Outcome::DataSurvives,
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

/// Finds a volume whose files belong to another user. A new disk belongs to root, and the files on an existing disk
/// belong to the user of the old version.
fn foreign_files(new: View<'_>, old: Option<View<'_>>) -> Option<Failure> {
    let has_group = new.app.pod().security_context.as_ref().is_some_and(|pod| pod.fs_group.is_some());
    let is_prepared = new
        .app
        .members
        .iter()
        .any(|it| it.is_init && ["chown", "chmod"].iter().any(|tool| it.command_line().contains(tool)));
    let user = user(new).filter(|user| *user != 0 && !has_group && !is_prepared)?;
    let path = data::find(new, old).pop().filter(|data| new.member.mount_of(&data.path).is_some())?.path;
    Concern {
        outcome: Outcome::PodsStart,
        key: &format!("user {user}"),
        field: "/securityContext",
        message: format!(
            "container {} runs as user {user}, and nothing lets that user write to {path}",
            new.container().name
        ),
        condition: "the files belong to another user, as those of a new disk do",
        hint: "Set `fsGroup` in the security context of the pod.",
    }
    .about(new)
}

/// Finds a well-known image that runs as a non-root user, but writes to a root-owned directory. Data stores are
/// skipped, because their images support any user.
fn directory_of_root(view: View<'_>) -> Option<Failure> {
    let user = user(view).filter(|user| *user != 0)?;
    let image = knowledge::image(&view.container().image).filter(|it| it.is_root && it.data.is_none())?;
    let path =
        image.writes.first().filter(|path| needs::has_default_paths(view) && view.member.mount_of(path).is_none())?;
    Concern {
        outcome: Outcome::PodsStart,
        key: &format!("user {user}"),
        field: "/securityContext",
        message: format!(
            "container {} runs as user {user}, but writes to {path}, which belongs to root",
            view.container().name
        ),
        condition: "its configuration names no other directory",
        hint: "Mount an `emptyDir` there, or use the unprivileged variant of the image.",
    }
    .about(view)
}

/// Finds a Linux capability that a container lacks, although its command or image needs it. Also finds a capability
/// that is removed from `capabilities.add` while the program and the user stay unchanged.
fn missing_capability(new: View<'_>, old: Option<View<'_>>) -> Option<Failure> {
    let line = new.member.command_line();
    let is_tolerant = line.contains("||") || line.contains("id -u");
    let mut needed = Vec::from_iter(
        KNOWLEDGE
            .capabilities
            .iter()
            .filter(|(command, _)| !is_tolerant && line.contains(*command))
            .map(|(command, name)| (name.clone(), format!("`{}` needs", command.trim()))),
    );
    let switches_user = knowledge::image(&new.container().image)
        .is_some_and(|it| it.is_root && (it.data.is_some() || !it.writes.is_empty()));
    if switches_user
        && user(new).is_none_or(|user| user == 0)
        && new.container().command.is_empty()
        && new.member.is_main
    {
        needed.push(("SETUID".to_owned(), "the image needs to leave the user root".to_owned()));
    }
    let added =
        old.filter(|old| old.has_same_program(new) && user(*old) == user(new)).map(|old| capabilities(old)[0].clone());
    needed.extend(
        added
            .into_iter()
            .flatten()
            .filter(|it| !capabilities(new)[0].contains(it))
            .map(|name| (name, "the same image has in the old version".to_owned())),
    );
    let (name, reason) = needed.into_iter().find(|(name, _)| !has_capability(new, name))?;
    Concern {
        outcome: Outcome::PodsStart,
        key: &name,
        field: "/securityContext",
        message: format!("container {} lacks the capability {name}, which {reason}", new.container().name),
        condition: "the container depends on that operation",
        hint: "Run this container as root with the capability, or remove the need for it.",
    }
    .about(new)
}

/// Finds a Job that lacks a credential, although a workload with the same image has it. For example, the Job has
/// `DB_HOST`, but only the workload has `DB_PASSWORD`.
fn missing_credential(view: View<'_>) -> Option<Failure> {
    let own = Some(view.settings())
        .filter(|own| view.member.must_exit && view.member.is_main && own.unknown_sources.is_empty())?;
    let mut peers = view
        .release
        .apps
        .iter()
        .filter(|app| !app.main().must_exit && app.main().container.image == view.container().image);
    let is_missing = |it: &&Setting| {
        let host = it.name.rsplit_once('_').and_then(|(prefix, _)| own.variable(&format!("{prefix}_HOST")));
        is_credential(it) && host.is_some() && own.variable(&it.name).is_none()
    };
    let (peer, setting) = peers.find_map(|app| Some((app, app.main().settings.all.iter().find(is_missing)?)))?;
    Concern {
        outcome: Outcome::WorkFinishes,
        key: &setting.name,
        field: "/env",
        message: format!("{} has the image and a host of {}, but not its {}", view.app.id, peer.id, setting.name),
        condition: "it connects to that host",
        hint: "Give both the same variables.",
    }
    .about(view)
}

/// Finds a container that calls a data store, but has none of the store's passwords. The check applies only if the
/// manifests contain all settings of the container and of the store.
fn unknown_password(view: View<'_>, hosts: &Hosts) -> Option<Failure> {
    let own = view.settings();
    let is_open = own.unknown_sources.is_empty()
        && own.files.is_empty()
        && own.all.iter().all(|it| it.is_known() || !it.is_secret());
    let calls =
        if is_open && view.member.is_main { calls::find(view, None, hosts, &BTreeSet::new()) } else { Vec::new() };
    let mut callees = calls
        .iter()
        .filter(|it| !it.is_shared)
        .flat_map(|it| view.release.behind(&it.address.host, &view.app.id.namespace, hosts));
    let store = callees.find(|app| {
        let theirs = &app.main().settings;
        let passwords = Vec::from_iter(theirs.all.iter().filter(|it| is_credential(it) || it.name == "requirepass"));
        let is_unknown =
            |password: &&Setting| password.is_known() && !own.all.iter().any(|it| it.value.contains(&password.value));
        // An init script may create more users at the store's first start.
        let has_scripts = theirs.files.keys().any(|path| path.contains("init")) || !theirs.unknown_sources.is_empty();
        app.workload.is_some_and(|it| it.is_back_end)
            && !has_scripts
            && !passwords.is_empty()
            && passwords.iter().all(is_unknown)
    })?;
    let concern = Concern {
        outcome: Outcome::RequestsSucceed,
        key: &store.id.name,
        field: "/env",
        message: format!("{} calls {}, but has none of its passwords", view.app.id.name, store.id.name),
        condition: "the store has no other user for it",
        hint: "Take the password from the same Secret in both.",
    };
    Some(Failure { is_about_secret: true, ..concern.about(view)? })
}

fn template_error(view: View<'_>) -> Option<Failure> {
    let is_broken = |it: &&Setting| KNOWLEDGE.template_errors.occurs_in(&it.value) && !it.value.contains("{{");
    let title = view.settings().all.iter().find(is_broken)?.title();
    Concern {
        outcome: Outcome::PodsStart,
        key: &title,
        field: "",
        message: format!(
            "{title} of container {} has an error message of a template in place of a value",
            view.container().name
        ),
        condition: "the app reads that value",
        hint: "Set the value that the template lacks, or convert it to the type that the template prints.",
    }
    .about(view)
}

/// Finds a container that switches to another image but keeps its flags. The new image might not accept them.
fn foreign_flags(new: View<'_>, old: View<'_>) -> Option<Failure> {
    let [before, after] = [old, new].map(|view| repository_name(&view.container().image));
    let is_other = !before.contains(after) && !after.contains(before) && new.container().command.is_empty();
    let arguments = Some(&new.container().args).filter(|arguments| is_other && **arguments == old.container().args)?;
    let flag = arguments.first().filter(|it| it.starts_with("--"))?.split(['=', ' ']).next()?;
    Concern {
        outcome: Outcome::PodsStart,
        key: "flags",
        field: "/args",
        message: format!("container {} runs {after} with the flags of {before}, such as {flag}", new.container().name),
        condition: "the new image has other flags",
        hint: "Compare the arguments with the documentation of the new image.",
    }
    .about(new)
}

/// Finds a root file system that becomes read-only. The old version could write anywhere, so the program may need
/// temporary files.
fn read_only_root(new: View<'_>, old: Option<View<'_>>) -> Option<Failure> {
    old.filter(|old| new.has_read_only_root() && !old.has_read_only_root() && new.member.mount_of("/tmp").is_none())?;
    Concern {
        outcome: Outcome::PodsStart,
        key: "read-only",
        field: "/securityContext",
        message: format!(
            "container {} can no longer write outside its volumes, not even to /tmp",
            new.container().name
        ),
        condition: "the app writes such files",
        hint: "Mount an `emptyDir` at each directory to which the app writes.",
    }
    .about(new)
}

/// Finds a changed password or key. Many programs store such a value at their first start, or use it to encrypt data.
fn changed_credential(new: View<'_>, old: View<'_>) -> Option<Failure> {
    let differs = |it: &&Setting| {
        old.settings().counterpart(it).is_some_and(|old| old.value != it.value && old.is_known() && it.is_known())
    };
    // Skip a value that a chart generates, because the rule `regenerated-secret` reports it.
    let is_generated = |it: &Setting| {
        let source = it.source.as_ref().and_then(|source| new.release.objects.get(source).filter(|_| it.is_secret()));
        source.is_some_and(|secret| !new.release.model.document(secret.document).regenerated.is_empty())
    };
    let setting = new.settings().all.iter().filter(|it| is_credential(it) && !is_generated(it)).find(differs)?;
    let path = data::find(new, Some(old)).pop()?.path;
    Concern {
        outcome: Outcome::DataSurvives,
        key: &setting.name,
        field: "/env",
        message: format!(
            "{} of {} changes, but the data in {path} was written with the old value",
            setting.name, new.app.id.name
        ),
        condition: "the app stores the value at its first start",
        hint: "Keep the value, or change it inside the running app first.",
    }
    .about(new)
}

fn is_credential(setting: &Setting) -> bool {
    let is_switch = ["yes", "no", "true", "false", "1", "0"].contains(&setting.value.as_str());
    !is_switch && setting.origin == Origin::Variable && KNOWLEDGE.credential_endings.suffix_of(&setting.name).is_some()
}

fn name_words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_ascii_alphanumeric())
}

fn memory_limit_mib(view: View<'_>) -> Option<u64> {
    let thousandths = squall_api::quantity::parse(view.container().resources.limits.get("memory")?)?.0;
    u64::try_from((thousandths / 1_000) >> 20).ok().filter(|limit| *limit > 0)
}

fn user(view: View<'_>) -> Option<i64> {
    let own = view.container().security_context.as_ref().and_then(|it| it.run_as_user);
    let of_pod = view.app.pod().security_context.as_ref().and_then(|it| it.run_as_user);
    own.or(of_pod).or_else(|| knowledge::image(&view.container().image)?.user)
}

/// Returns the added and the dropped capabilities.
fn capabilities(view: View<'_>) -> [BTreeSet<String>; 2] {
    let lists = view.container().security_context.as_ref().and_then(|it| it.capabilities.as_ref());
    let normalized = |names: &Vec<String>| names.iter().map(|name| name.to_uppercase().replace("CAP_", "")).collect();
    lists.map(|it| [&it.add, &it.drop].map(normalized)).unwrap_or_default()
}

fn has_capability(view: View<'_>, name: &str) -> bool {
    let [added, dropped] = capabilities(view);
    let is_default =
        KNOWLEDGE.default_capabilities.contains(name) && !dropped.contains(name) && !dropped.contains("ALL");
    let is_privileged = view.container().security_context.as_ref().is_some_and(|it| it.privileged == Some(true));
    let is_added = added.contains(name) || (name == "DAC_OVERRIDE" && added.contains("DAC_READ_SEARCH"));
    user(view).is_none_or(|user| user == 0) && (is_privileged || is_added || is_default)
}
