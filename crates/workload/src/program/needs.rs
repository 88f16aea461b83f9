//! Finds the variables, files and permissions that a container needs in order to start.

use std::path::Path;

use squall_objects::hosts::Hosts;

use super::calls::addresses;
use super::model::{Need, Resource};
use super::ports::{configured, expected, is_reconfigured};
use crate::fact::Premise;
use crate::release::View;
use crate::settings::{Origin, Setting};

const STILL_NEEDED: &str = "the app has no default for it";

/// Returns the things that a container needs at its start but might lack.
pub fn find(new: View<'_>, old: Option<View<'_>>, hosts: &Hosts) -> Vec<Need> {
    let mut needs = named_files(new, old);
    needs.extend(writable_directories(new, old));

    if let Some(old) = old.filter(|old| new.settings().unknown_sources.is_subset(&old.settings().unknown_sources)) {
        needs.extend(old.settings().all.iter().filter_map(|setting| lost_variable(setting, new, old, hosts)));
        needs.extend(lost_files(new, old));
    }
    needs
}

/// Decides whether the container needs a variable that the new version removes. Most variables are optional. A variable
/// is needed in these cases:
/// - A script, another variable or a mounted file still refers to it.
/// - It holds the address of a Service in the manifests.
/// - It is a credential, or it sets a port on which the container must listen.
fn lost_variable(setting: &Setting, new: View<'_>, old: View<'_>, hosts: &Hosts) -> Option<Need> {
    let (name, settings) = (&setting.name, new.settings());
    let is_reference = settings.unexpanded.iter().any(|reference| reference.name == *name);
    let is_set = settings.variable(name).is_some_and(|now| !now.value.is_empty() || setting.value.is_empty());
    if setting.origin != Origin::Variable || is_set || is_reference || new.member.script.assigned.contains(name) {
        return None;
    }
    let need = |lack: String, premise| Some(Need { resource: Resource::Variable(name.clone()), lack, premise });
    let is_deployed =
        |key: String| new.release.services.iter().any(|(it, _)| key == format!("{}.{}", it.name, it.namespace));
    let called = addresses(setting, old.settings());
    let is_address = called.iter().filter_map(|to| hosts.find(&to.host, &old.app.id.namespace)).any(is_deployed);
    if settings.variable(name).is_some() {
        return need(format!("has no address in {name}"), Premise::only_if(STILL_NEEDED)).filter(|_| is_address);
    }
    let refers = |other: &&Setting| other.origin != Origin::Argument && other.value.contains(&format!("${{{name}}}"));
    let in_script = new.member.script.variables.contains(name).then(|| "an argument".to_owned());
    if let Some(user) = in_script.or_else(|| settings.all.iter().find(refers).map(Setting::title)) {
        return need(
            format!("lacks the variable {name}, which {user} refers to"),
            Premise::only_if("it may not be empty"),
        );
    }
    let is_port = || configured(old).any(|(other, port)| std::ptr::eq(other, setting) && expected(new).contains(&port));
    // A new setting may replace the variable. Merely renaming the variable does not replace it, because the unchanged
    // program still reads the old name.
    let is_replaced = settings.all.iter().any(|other| {
        let may_replace = !is_address || !other.is_known() || !addresses(other, settings).is_empty();
        may_replace
            && old.settings().counterpart(other).is_none()
            && (other.origin != Origin::Variable || other.value != setting.value)
    });
    let premise = match () {
        () if !old.has_same_program(new) || is_replaced => return None,
        () if is_address => Premise::presumed(),
        () if setting.is_secret() || is_port() => Premise::only_if(STILL_NEEDED),
        () => return None,
    };
    need(format!("lacks the variable {name}, which the same image has in the old version"), premise)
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
    let is_script = new.member.script.is_compound();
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
        let premise = if is_unmounted && new.member.mount_of(path).is_none() {
            Premise::only_if("the image lacks it too")
        } else {
            Premise::presumed()
        };
        is_missing.then(|| Need { resource: Resource::File(path.clone()), lack, premise })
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
        let resource = Resource::File(path.clone());
        let lack = format!("lacks the file {path}, which the same image has in the old version");
        Some(Need {
            resource,
            lack,
            premise: if is_slip { Premise::presumed() } else { Premise::only_if(STILL_NEEDED) },
        })
    });
    needs.collect()
}

/// Returns the directories that must be writable despite a read-only root file system. These are the known paths of a
/// well-known image, and the `emptyDir` mounts of the old version.
fn writable_directories(new: View<'_>, old: Option<View<'_>>) -> Vec<Need> {
    if !new.has_read_only_root() {
        return Vec::new();
    }
    let known = new.image().filter(|_| has_default_paths(new));
    let mut paths: Vec<&String> = known.iter().flat_map(|image| &image.value.writes).collect();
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
        premise: known.iter().fold(Premise::presumed(), Premise::and),
    };
    paths.into_iter().map(need).collect()
}

/// Returns whether a container runs the server of its image, and no setting moves that server's files.
pub fn has_default_paths(view: View<'_>) -> bool {
    let has_own_paths = view.settings().all.iter().any(|it| it.name == "pid" || it.name.contains("socket"));
    view.container().command.is_empty() && !has_own_paths && !view.member.must_exit
}
