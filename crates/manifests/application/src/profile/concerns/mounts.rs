//! Finds mounts with a surprising result: an empty directory in place of a file, or changed file permissions.

use std::path::Path;

use squall_objects::ObjectId;

use super::Concern;
use crate::failure::{Failure, Outcome};
use crate::profile::apps::View;
use crate::profile::data::lasting_mounts;
use crate::profile::knowledge::{self, KNOWLEDGE};
use crate::profile::settings::file_sources;

pub fn find(new: View<'_>, old: Option<View<'_>>) -> [Option<Failure>; 2] {
    [missing_sub_path(new), widened_permissions(new, old)]
}

/// Finds a `subPath` that a ConfigMap or Secret volume does not contain. A kubelet then mounts an empty directory.
fn missing_sub_path(view: View<'_>) -> Option<Failure> {
    let mut mounts = view.container().volume_mounts.iter().enumerate().filter(|(_, it)| !it.sub_path.is_empty());
    mounts.find_map(|(index, mount)| {
        let volume = &view.app.pod().volumes.iter().find(|volume| volume.name == mount.name)?.volume_source;
        let (kind, name, items) = file_sources(volume).pop().filter(|_| volume.projected.is_none())?;
        let wanted = mount.sub_path.trim_start_matches("./");
        let is_present = if items.is_empty() {
            let data =
                view.release.objects.get(&ObjectId::built_in(kind, &view.app.id.namespace, name))?.content.data();
            data.is_empty() || data.contains_key(wanted)
        } else {
            items.iter().any(|item| Path::new(item.path.trim_start_matches("./")).starts_with(wanted))
        };
        let path = Some(&mount.mount_path).filter(|_| !is_present)?;
        Concern {
            outcome: Outcome::PodsStart,
            key: path,
            field: &format!("/volumeMounts/{index}/subPath"),
            message: format!(
                "{path} of {} is an empty directory, because the volume {} has no file {wanted}",
                view.app.id.name, mount.name
            ),
            condition: "the app reads that file",
            hint: "Let `subPath` name a key of the object, or a `path` in the `items` of the volume.",
        }
        .about(view)
    })
}

/// Finds files that must not be group-writable, in a pod with `fsGroup`. With that field, the kubelet makes the files
/// group-writable each time it mounts the volume.
fn widened_permissions(new: View<'_>, old: Option<View<'_>>) -> Option<Failure> {
    let group = |view: View<'_>| view.app.pod().security_context.as_ref()?.fs_group;
    let restores_mode = |view: View<'_>| view.app.members.iter().any(|it| it.command_line().contains("chmod"));
    let mount =
        lasting_mounts(new).find(|it| new.member.is_main && KNOWLEDGE.private_paths.occurs_in(&it.mount_path))?;
    let policy = new.app.pod().security_context.as_ref().and_then(|it| it.fs_group_change_policy.as_deref());
    let is_exposed = |view: View<'_>| !restores_mode(view) && policy != Some("OnRootMismatch");
    let applies = match old {
        Some(old) if group(old) != group(new) || (is_exposed(new) && !is_exposed(old)) => true,
        // The entry points of the well-known images restore the mode.
        Some(_) | None => is_exposed(new) && knowledge::image(&new.container().image).is_none(),
    };
    group(new).filter(|_| applies)?;
    Concern {
        outcome: Outcome::PodsStart,
        key: "fsGroup",
        field: "/volumeMounts",
        message: format!(
            "`fsGroup` makes the existing files in {} writable for the group, which {} may refuse",
            mount.mount_path, new.app.id.name
        ),
        condition: "nothing restores their mode before the app starts",
        hint: "Run `chmod` in an init container at every start, and set `fsGroupChangePolicy: OnRootMismatch`.",
    }
    .about(new)
}
