//! Finds the variables, files and permissions that a container needs in order to start.

use std::path::Path;

use squall_api::quantity;
use squall_objects::hosts::Hosts;

use super::apps::View;
use super::calls::addresses;
use super::knowledge;
use super::ports::{configured, expected, is_reconfigured};
use super::settings::{Origin, Setting};
use crate::failure::Weight;
use crate::plan::{Address, Need, Resource};

/// The memory that a container runtime needs to start any container.
const MIN_MEMORY_BYTES: i128 = 4 << 20;
const STILL_NEEDED: &str = "the app has no default for it";

/// Returns the things that a container needs at its start but might lack.
pub fn find(new: View<'_>, old: Option<View<'_>>, hosts: &Hosts) -> Vec<Need> {
    let mut needs = named_files(new, old);
    needs.extend(writable_directories(new, old));
    needs.extend(denial(new).map(|lack| Need { resource: Resource::Denied, lack, weight: Weight::Certain }));
    if let Some(old) = old.filter(|old| new.settings().unknown_sources.is_subset(&old.settings().unknown_sources)) {
        needs.extend(old.settings().all.iter().filter_map(|setting| lost_variable(setting, new, old, hosts)));
        needs.extend(lost_files(new, old));
        needs.extend(new.settings().all.iter().filter_map(|setting| broken_address(setting, new, old, hosts)));
    }
    needs
}

/// Decides whether the container needs a variable that the new version removes. Most variables are optional. A variable
/// is needed in these cases:
/// - Another setting (a variable, an argument or a mounted file) still refers to it.
/// - It holds the address of a Service in the manifests.
/// - It is a credential, or it sets a port on which the container must listen.
fn lost_variable(setting: &Setting, new: View<'_>, old: View<'_>, hosts: &Hosts) -> Option<Need> {
    let (name, settings) = (&setting.name, new.settings());
    let is_set_in_script = |other: &Setting| other.origin == Origin::Argument && other.name == *name;
    if setting.origin != Origin::Variable || settings.all.iter().any(is_set_in_script) {
        return None;
    }
    let need = |lack: String, weight| Some(Need { resource: Resource::Variable(name.clone()), lack, weight });
    let expansion = format!("$({name})");
    if settings.variable(name).is_some() {
        let is_unexpanded = |view: View<'_>| {
            view.settings().all.iter().any(|other| other.origin == Origin::Variable && other.value.contains(&expansion))
        };
        let lack = format!("gets the text {expansion}, because the variable is defined only after its use");
        let is_late = is_unexpanded(new) && !is_unexpanded(old);
        return is_late.then_some(Need { resource: Resource::Denied, lack, weight: Weight::IfNew });
    }
    let refers = |other: &&Setting| {
        let is_whole = |rest: &str| !rest.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_');
        other.value.contains(&expansion)
            || other.value.contains(&format!("${{{name}}}"))
            || other.value.split(&format!("${name}")).skip(1).any(is_whole)
    };
    if let Some(user) = settings.all.iter().find(refers) {
        // A shell expands a missing variable to nothing, but a kubelet leaves the reference as it is.
        let weight =
            if user.value.contains(&expansion) { Weight::IfNew } else { Weight::only_if("it may not be empty") };
        return need(format!("lacks the variable {name}, which {} refers to", user.title()), weight);
    }
    let is_deployed = |key: String| {
        new.release.model.services.iter().any(|it| key == format!("{}.{}", it.object.name, it.object.namespace))
    };
    let called = addresses(setting, old.settings());
    let is_address = called.iter().filter_map(|to| hosts.find(&to.host, &old.app.id.namespace)).any(is_deployed);
    let is_port = || configured(old).any(|(other, port)| std::ptr::eq(other, setting) && expected(new).contains(&port));
    // A new setting may replace the variable. Merely renaming the variable does not replace it, because the unchanged
    // program still reads the old name.
    let is_replaced = settings.all.iter().any(|other| {
        old.settings().counterpart(other).is_none()
            && (other.origin != Origin::Variable || other.value != setting.value)
    });
    let weight = match () {
        () if !old.has_same_program(new) || is_replaced => return None,
        () if is_address => Weight::IfNew,
        () if setting.is_secret() || is_port() => Weight::only_if(STILL_NEEDED),
        () => return None,
    };
    need(format!("lacks the variable {name}, which the same image has in the old version"), weight)
}

/// Finds a setting that has lost the address of a Service. Its new value is empty, or refers to an undefined variable.
fn broken_address(setting: &Setting, new: View<'_>, old: View<'_>, hosts: &Hosts) -> Option<Need> {
    let before = old
        .settings()
        .counterpart(setting)
        .filter(|_| setting.origin == Origin::Variable && setting.source.is_none())?;
    let is_deployed = |to: &Address| !new.release.behind(&to.host, &new.app.id.namespace, hosts).is_empty();
    addresses(before, old.settings()).into_iter().find(is_deployed)?;
    let reference = setting.value.split_once("$(").and_then(|(_, rest)| rest.split_once(')'));
    let (lack, weight) = match reference {
        None if setting.value.is_empty() => {
            (format!("has no address in {}", setting.name), Weight::only_if(STILL_NEEDED))
        }
        Some((name, _)) if !name.contains("_SERVICE_") && new.settings().unknown_sources.is_empty() => (
            format!("gets the text $({name}) in {}, because no earlier variable has that name", setting.name),
            Weight::IfNew,
        ),
        Some(_) | None => return None,
    };
    Some(Need { resource: Resource::Denied, lack, weight })
}

/// Returns the files that a setting names, but that no volume provides. Such a file is normally assumed to be in the
/// image. It counts as missing if a mount hides its path, or if it came from a volume in the old version.
fn named_files(new: View<'_>, old: Option<View<'_>>) -> Vec<Need> {
    let has = |view: View<'_>, path: &str| {
        let mut later = view.settings().files.range(path.to_owned()..).map(|(file, _)| file);
        later.any(|file| Path::new(file).starts_with(path))
    };
    let is_mounted = |view: View<'_>, path: &str| has(view, path) && view.member.mount_of(path).is_some();
    let is_path = |text: &str| text.starts_with('/') && !text.contains(['*', '$', ' ', ':', ',', '{', '%', ')']);
    let is_script = new.member.command_line().contains(['\n', ';', '|']);
    let paths = new.settings().all.iter().filter(|it| is_path(&it.value) && !it.is_secret() && !has(new, &it.value));
    let needs = paths.filter(|setting| !is_script || setting.origin != Origin::Argument).filter_map(|setting| {
        let path = &setting.value;
        let was_mounted = old.is_some_and(|old| {
            let before = old.settings().counterpart(setting);
            before.is_some_and(|before| is_mounted(old, &before.value) && old.has_same_program(new))
        });
        let is_missing = match new.member.mount_of(path) {
            Some(mount) => {
                new.settings().directories.contains(mount.mount_path.trim_end_matches('/'))
                    && (was_mounted || setting.origin <= Origin::Variable)
            }
            None => was_mounted,
        };
        let lack = format!("lacks the file {path}, which {} names", setting.title());
        let is_unmounted = old.is_some_and(|old| !has(old, path) && old.settings().files != new.settings().files);
        let weight = if is_unmounted && new.member.mount_of(path).is_none() {
            Weight::only_if("the image lacks it too")
        } else {
            Weight::IfNew
        };
        is_missing.then(|| Need { resource: Resource::File(path.clone()), lack, weight })
    });
    needs.collect()
}

/// Returns one file from each old mount whose files are all gone. Returns nothing if the program has changed or has a
/// new setting, because it might then work without the files.
fn lost_files(new: View<'_>, old: View<'_>) -> Vec<Need> {
    let (before, after) = (old.settings(), new.settings());
    if !old.has_same_program(new) || after.adds_to(before) {
        return Vec::new();
    }
    let needs = old.container().volume_mounts.iter().filter_map(|mount| {
        let files =
            Vec::from_iter(before.files.iter().filter(|(file, _)| Path::new(file).starts_with(&mount.mount_path)));
        let (path, source) = *files.first()?;
        let was_named =
            before.all.iter().any(|it| it.value.contains(&mount.mount_path) && after.counterpart(it).is_none());
        if was_named || files.iter().any(|(file, _)| after.files.contains_key(*file)) {
            return None;
        }
        // If the volume or its source was removed too, the loss is probably intended. If a whole directory is still
        // mounted there, the program may read the files under new names. Any other loss looks like a mistake.
        let is_slip = new.release.objects.contains_key(source)
            && new.app.pod().volumes.iter().any(|volume| volume.name == mount.name)
            && new.member.mount_of(path).is_none_or(|now| !now.sub_path.is_empty() || !mount.sub_path.is_empty());
        let resource =
            if new.member.mount_of(path).is_some() { Resource::Denied } else { Resource::File(path.clone()) };
        let lack = format!("lacks the file {path}, which the same image has in the old version");
        Some(Need { resource, lack, weight: if is_slip { Weight::IfNew } else { Weight::only_if(STILL_NEEDED) } })
    });
    needs.collect()
}

/// Returns the directories that must be writable despite a read-only root file system. These are the known paths of a
/// well-known image, and the `emptyDir` mounts of the old version.
fn writable_directories(new: View<'_>, old: Option<View<'_>>) -> Vec<Need> {
    if !new.has_read_only_root() {
        return Vec::new();
    }
    let known = knowledge::image(&new.container().image).filter(|_| has_default_paths(new));
    let mut paths: Vec<&String> = known.iter().flat_map(|image| &image.writes).collect();
    let is_same = |old: &View<'_>| {
        old.has_same_program(new) && !is_reconfigured(new, *old) && old.app.members.len() == new.app.members.len()
    };
    if let Some(old) = old.filter(|old| old.has_read_only_root()).filter(is_same) {
        let is_scratch =
            |name: &str| old.app.pod().volumes.iter().any(|it| it.name == name && it.volume_source.empty_dir.is_some());
        let mounts = old.container().volume_mounts.iter().filter(|mount| !mount.read_only && is_scratch(&mount.name));
        paths.extend(mounts.map(|mount| &mount.mount_path));
    }
    let need = |path: &String| Need {
        resource: Resource::WritableDirectory(path.clone()),
        lack: format!("cannot write to {path}, because its root file system is read-only"),
        weight: Weight::IfNew,
    };
    paths.into_iter().map(need).collect()
}

/// Returns whether a container runs the server of its image, and no setting moves that server's files.
pub fn has_default_paths(view: View<'_>) -> bool {
    let has_own_paths = view.settings().all.iter().any(|it| it.name == "pid" || it.name.contains("socket"));
    view.container().command.is_empty() && !has_own_paths && !view.member.must_exit
}

/// Returns why a kubelet or its runtime refuses to start a container.
fn denial(view: View<'_>) -> Option<String> {
    let (container, pod) = (view.container(), view.app.pod().security_context.as_ref());
    let limit = container.resources.limits.get("memory");
    if let Some(limit) =
        limit.filter(|it| quantity::parse(it).is_some_and(|it| (1..=MIN_MEMORY_BYTES * 1_000).contains(&it.0)))
    {
        return Some(format!("has a memory limit of {}, which is too small for any container", limit.string));
    }
    let own = container.security_context.as_ref();
    own.and_then(|it| it.run_as_non_root).or(pod.and_then(|it| it.run_as_non_root)).filter(|is_set| *is_set)?;
    let user = own.and_then(|it| it.run_as_user).or(pod.and_then(|it| it.run_as_user));
    let is_root = user.map_or_else(|| knowledge::image(&container.image).is_some_and(|it| it.is_root), |id| id == 0);
    is_root.then(|| "has runAsNonRoot, but runs as root unless runAsUser names another user".to_owned())
}
