//! Signs that the user or the capabilities of a container do not allow what it does.

use std::collections::BTreeSet;

use super::sign::{Concern, Sign};
use crate::knowledge::PROGRAMS;
use crate::program::{data, needs, ports};
use crate::release::View;

/// Finds a directory to which the user of a container may not write.
pub fn foreign_files(new: View<'_>, old: Option<View<'_>>) -> Option<Sign> {
    foreign_volume(new, old).or_else(|| directory_of_root(new))
}

/// Finds a volume whose files belong to another user. A new disk belongs to root, and the files on an existing disk
/// belong to the user of the old version.
fn foreign_volume(new: View<'_>, old: Option<View<'_>>) -> Option<Sign> {
    let has_group = new.app.pod().security_context.as_ref().is_some_and(|pod| pod.fs_group.is_some());
    let is_prepared = new.app.members.iter().any(|it| it.is_init && !it.container.volume_mounts.is_empty());
    let user = new.user().filter(|user| *user != 0 && !has_group && !is_prepared)?;
    let path = data::find(new, old).pop().filter(|data| new.member.mount_of(&data.path).is_some())?.path;
    Concern {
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
fn directory_of_root(view: View<'_>) -> Option<Sign> {
    let user = view.user().filter(|user| *user != 0)?;
    let image = Some(view.image()?.value).filter(|it| it.user.as_deref() == Some("root") && it.data.is_empty())?;
    let path =
        image.writes.first().filter(|path| needs::has_default_paths(view) && view.member.mount_of(path).is_none())?;
    Concern {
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
pub fn missing_capability(new: View<'_>, old: Option<View<'_>>) -> Option<Sign> {
    let commands = || new.member.script.commands.iter().filter(|it| !it.is_conditional);
    let is_run = |phrase: &str| {
        let (name, argument) = phrase.split_once(' ').map_or((phrase, None), |(name, rest)| (name, Some(rest)));
        commands()
            .any(|it| it.name() == name && argument.is_none_or(|wanted| it.words.iter().any(|word| word == wanted)))
    };
    let used = PROGRAMS.capabilities.iter().filter(|(command, _)| is_run(command));
    let mut needed = Vec::from_iter(used.map(|(command, name)| (name.clone(), format!("`{command}` needs"))));
    // A runtime can open the low ports to every user, but only in a network of the pod's own.
    let low_port = ports::declared(new).into_iter().find(|port| *port < 1_024 && new.app.pod().host_network);
    let low_port = low_port.filter(|_| !capabilities(new)[0].contains("NET_BIND_SERVICE"));
    needed.extend(low_port.map(|port| ("NET_BIND_SERVICE".to_owned(), format!("port {port} of the node needs"))));
    let switches_user = new.server().is_some_and(|it| it.value.needs_setuid);
    if switches_user && new.user().is_none_or(|user| user == 0) && new.member.is_main {
        needed.push(("SETUID".to_owned(), "the image needs to leave the user root".to_owned()));
    }
    let added =
        old.filter(|old| old.has_same_program(new) && old.user() == new.user()).map(|old| capabilities(old)[0].clone());
    needed.extend(
        added
            .into_iter()
            .flatten()
            .filter(|it| !capabilities(new)[0].contains(it))
            .map(|name| (name, "the same image has in the old version".to_owned())),
    );
    let (name, reason) = needed.into_iter().find(|(name, _)| !has_capability(new, name))?;
    Concern {
        key: &name,
        field: "/securityContext",
        message: format!("container {} lacks the capability {name}, which {reason}", new.container().name),
        condition: "the container depends on that operation",
        hint: "Run this container as root with the capability, or remove the need for it.",
    }
    .about(new)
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
        PROGRAMS.default_capabilities.contains(name) && !dropped.contains(name) && !dropped.contains("ALL");
    let is_privileged = view.container().security_context.as_ref().is_some_and(|it| it.privileged == Some(true));
    let is_added = added.contains(name)
        || (added.contains("ALL") && !dropped.contains(name))
        || (name == "DAC_OVERRIDE" && added.contains("DAC_READ_SEARCH"));
    view.user().is_none_or(|user| user == 0) && (is_privileged || is_added || is_default)
}
