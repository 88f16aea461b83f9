//! Finds the directories in which a container keeps data.

use std::path::Path;

use serde_json::json;
use squall_api::core::v1::{VolumeMount, VolumeSource};
use squall_objects::ObjectId;

use super::model::DataDirectory;
use crate::content::json::{items, text};
use crate::fact::{Fact, Premise};
use crate::knowledge::{Known, KnownDirectory, NAMES, PROGRAMS, State};
use crate::known_images::{major_version, repository_name};
use crate::release::{App, View};
use crate::settings::Setting;

/// Returns the data directories of a container.
pub fn find(new: View<'_>, old: Option<View<'_>>) -> Vec<DataDirectory> {
    if new.member.must_exit || new.app.object.kind_name() == "DaemonSet" {
        return Vec::new();
    }
    let directory = |key: String, path: String, premise: Premise| DataDirectory {
        storage: describe_storage(new, &path),
        premise: premise.and(&premise_of_move(new, old, &path)),
        format: None,
        stays_on_node: stays_on_node(new, &path),
        key,
        path,
    };
    let known_key = if new.member.is_main { "data" } else { &new.container().name };
    let stated = new.app.traits.data_directories.iter().filter(|_| new.member.is_main).enumerate();
    let mut all: Vec<_> = stated
        .map(|(at, path)| directory(format!("stated {at}"), path.clone(), Premise::stated((), "dataDirectories")))
        .collect();
    let has_volume = |view: View<'_>| {
        lasting_mounts(view).next().is_some() || (view.member.is_main && claim_templates(view.app).next().is_some())
    };
    if !all.is_empty() {
        return all;
    }
    let key = |index| if index == 0 { known_key.to_owned() } else { format!("{known_key} {index}") };
    let known = known_directories(new).into_iter().enumerate();
    let mut known = known.map(|(index, path)| directory(key(index), path.value.clone(), path.implies(())));
    if !has_volume(new) && !old.is_some_and(has_volume) {
        // An `emptyDir` shows that the user accepts losing the data. A missing mount may be an oversight. So test a
        // database only if nothing is mounted at its data directory.
        let is_database =
            new.image().is_some_and(|it| it.value.state == Some(State::Store) && !it.value.volumes.is_empty());
        let unmounted = known.next().filter(|it| is_database && new.member.mount_of(&it.path).is_none());
        return Vec::from_iter(
            unmounted.map(|it| DataDirectory { premise: Premise::only_if("the data must last"), ..it }),
        );
    }
    all.extend(known.map(|it| DataDirectory { format: format(new, &it.path), ..it }));
    if !all.is_empty() || refused_mount(new).is_some() {
        return all;
    }
    let origin = old.unwrap_or(new);
    let sidecar = if new.member.is_main { "" } else { &new.container().name };
    for mount in lasting_mounts(origin) {
        let is_still_named =
            new.settings().all.iter().any(|it| is_path(it) && origin.member.mount_of(&it.value) == Some(mount));
        let path = match naming_setting(origin, mount).map(|setting| new.settings().counterpart(setting)) {
            Some(now) => now.filter(|now| is_path(now)).map(|now| now.value.clone()),
            None if is_still_named || (origin.has_same_program(new) && !new.settings().adds_to(origin.settings())) => {
                Some(mount.mount_path.clone())
            }
            // A changed program may keep its data elsewhere. So expect the old files only if the same path is still
            // mounted.
            None => new
                .container()
                .volume_mounts
                .iter()
                .find(|now| now.mount_path == mount.mount_path)
                .map(|now| now.mount_path.clone()),
        };
        let is_scratch = PROGRAMS.scratch_directories.iter().any(|it| Path::new(&mount.mount_path).starts_with(it));
        let premise = if is_scratch { Premise::only_if("the data must last") } else { Premise::presumed() };
        // The key includes a sidecar's name, because two containers may keep different data under the same mount path.
        all.extend(path.map(|path| directory(format!("{sidecar}{}", mount.mount_path), path, premise)));
    }
    all
}

/// Returns the `VOLUME` paths of a well-known image that lie below one of the container's mounts.
///
/// The container runtime mounts a new directory at each, which hides a part of the container's mount.
pub fn hiding_volumes(view: View<'_>) -> impl Iterator<Item = &'static String> {
    let volumes = view.image().into_iter().flat_map(|known| &known.value.volumes);
    volumes
        .filter(move |path| view.member.mount_of(path).is_some_and(|it| Path::new(&it.mount_path) != Path::new(path)))
}

/// Returns the path of a mount that makes the entry point of a well-known image exit.
pub fn refused_mount(view: View<'_>) -> Option<Fact<&'static str>> {
    let known = view.server().filter(|_| view.settings().unknown_sources.is_empty())?;
    let path = known.value.refused_mount.as_deref()?;
    let is_configured = known.value.data.iter().any(|directory| directory_setting(view, directory).is_some());
    (!is_configured && Path::new(&view.member.mount_of(path)?.mount_path) == Path::new(path))
        .then(|| known.implies(path))
}

/// Returns the major version of a program that reads only the files of that version.
fn format(view: View<'_>, path: &str) -> Option<Fact<String>> {
    let known = view.image().filter(|known| known.value.has_versioned_data)?;
    let version = major_version(&view.container().image).or(known.value.since)?.to_string();
    let volume = view.member.mount_of(path).map(|mount| &mount.name);
    let converter = view.app.members.iter().find(|it| {
        let runs_program =
            it.script.is_partial || it.script.commands.is_empty() || it.script.programs().any(|it| !it.is_standard());
        it.is_init
            && runs_program
            && it.container.volume_mounts.iter().any(|it| Some(&it.name) == volume && !it.read_only)
    });
    Some(match converter {
        Some(it) => {
            Fact::guessed(version, format!("the init container {} does not convert the data", it.container.name))
        }
        None => known.implies(version),
    })
}

/// Returns whether the files of a volume outlive its pod.
pub fn is_lasting(source: &VolumeSource) -> bool {
    let is_system =
        |path: &str| path == "/" || NAMES.node_system_paths.iter().any(|it| Path::new(path).starts_with(it));
    source.persistent_volume_claim.is_some()
        || source.nfs.is_some()
        || source.host_path.as_ref().is_some_and(|host| !is_system(&host.path))
        || ["awsElasticBlockStore", "azureDisk", "azureFile", "cephfs", "gcePersistentDisk", "iscsi", "rbd"]
            .iter()
            .any(|kind| json!(source).get(kind).is_some())
}

/// Returns the names of a StatefulSet's claim templates.
pub fn claim_templates<'a>(app: &App<'a>) -> impl Iterator<Item = &'a str> {
    items(&app.object.json, "/spec/volumeClaimTemplates").map(|claim| text(claim, "/metadata/name"))
}

fn source_of<'a>(view: View<'a>, mount: &VolumeMount) -> Option<&'a VolumeSource> {
    let volume = view.app.pod().volumes.iter().find(|volume| volume.name == mount.name)?;
    claim_templates(view.app).all(|name| name != mount.name).then_some(&volume.volume_source)
}

/// Returns the writable mounts whose files outlive the pod.
pub fn lasting_mounts(view: View<'_>) -> impl Iterator<Item = &VolumeMount> {
    let is_writable = |source: &VolumeSource| source.persistent_volume_claim.as_ref().is_none_or(|it| !it.read_only);
    view.container().volume_mounts.iter().filter(move |mount| {
        !mount.read_only
            && mount.sub_path_expr.is_empty()
            && source_of(view, mount).is_none_or(|source| is_lasting(source) && is_writable(source))
    })
}

pub fn is_path(setting: &Setting) -> bool {
    setting.value.starts_with('/') && !setting.value.contains(['$', ' ', ',', '{']) && !setting.is_secret()
}

/// Returns the setting that tells the program to keep its data in `mount`.
fn naming_setting<'a>(view: View<'a>, mount: &VolumeMount) -> Option<&'a Setting> {
    view.settings().all.iter().find(|setting| {
        let is_about_data = setting.words.iter().any(|word| PROGRAMS.data_words.contains(word));
        is_path(setting)
            && view.member.mount_of(&setting.value) == Some(mount)
            && (is_about_data || (setting.value == mount.mount_path && !setting.name.is_empty()))
    })
}

fn known_directories(view: View<'_>) -> Vec<Fact<String>> {
    let container = view.container();
    // A database's image also contains client programs, so a container with its own command may not be the server.
    let executable = container.command.first().or(container.args.first()).filter(|word| !word.starts_with('-'));
    let has_volume = |it: View<'_>| lasting_mounts(it).next().is_some();
    let is_helper = !has_volume(view)
        && view
            .siblings()
            .any(|it| repository_name(&it.container().image) == repository_name(&container.image) && has_volume(it));
    let is_server = executable.is_none() || (view.member.is_main && !view.app.services.is_empty() && !is_helper);
    let known = view.image().filter(|_| is_server && refused_mount(view).is_none());
    known
        .iter()
        .flat_map(|known| known.value.data.iter().filter_map(move |it| known_directory(view, known, it)))
        .collect()
}

fn directory_setting<'a>(view: View<'a>, directory: &KnownDirectory) -> Option<&'a Setting> {
    let named = |name: &String| {
        view.settings().all.iter().filter(|it| it.name.eq_ignore_ascii_case(name)).min_by_key(|it| &it.origin)
    };
    directory.settings.iter().find_map(named)
}

fn known_directory(view: View<'_>, known: &Fact<&Known>, directory: &KnownDirectory) -> Option<Fact<String>> {
    let (container, settings) = (view.container(), view.settings());
    let version = major_version(&container.image).or(known.value.since);
    if known.value.has_versioned_data && version.is_none() {
        return None;
    }
    if let Some(setting) = directory_setting(view, directory) {
        return is_path(setting).then(|| known.implies(setting.value.clone()));
    }
    // The entry point chooses the path for a flag, so a `command` bypasses that choice.
    let mut flags = container.args.iter().filter(|_| container.command.is_empty());
    let path = flags
        .find_map(|flag| directory.path_with_flag.get(flag.strip_prefix("--")?))
        .or(directory.path_with_arguments.as_ref().filter(|_| !settings.line.is_empty()))
        .or(directory.path.as_ref())
        .filter(|_| container.working_dir.is_empty())?
        .replace("{version}", &version.unwrap_or(0).to_string());
    let is_default =
        !known.value.volumes.is_empty() && container.command.is_empty() && settings.unknown_sources.is_empty();
    // If a volume is mounted inside the data directory, assume that the user means to keep only those files.
    let is_partial =
        |mount: &VolumeMount| Path::new(&mount.mount_path).parent().is_some_and(|it| it.starts_with(&path));
    let is_whole = view.member.mount_of(&path).is_some() || !lasting_mounts(view).any(is_partial);
    is_whole.then(|| if is_default { known.implies(path) } else { Premise::presumed().and(known).implies(path) })
}

/// Returns how certain it is that a change of volumes loses data. Squall cannot see whether someone has copied the data
/// to the new volume. It also cannot tell whether a removed volume is still needed.
fn premise_of_move(new: View<'_>, old: Option<View<'_>>, path: &str) -> Premise {
    let Some((old, before)) = old.and_then(|old| Some((old, old.member.mount_of(path)?))) else {
        return Premise::certain();
    };
    let is_prepared = |source: &VolumeSource| match &source.persistent_volume_claim {
        Some(claim) => {
            let id = ObjectId::built_in("PersistentVolumeClaim", &new.app.id.namespace, &claim.claim_name);
            let has_origin = |spec: &serde_json::Value| {
                ["dataSource", "dataSourceRef", "volumeName"].iter().any(|it| spec.get(it).is_some())
            };
            new.release.objects.get(&id).is_none_or(|claim| has_origin(&claim.json["spec"]))
        }
        None => is_lasting(source),
    };
    match new.member.mount_of(path).map(|mount| source_of(new, mount)) {
        Some(now) if now != source_of(old, before) && now.is_some_and(is_prepared) => {
            Premise::only_if("the data was not copied to the new volume")
        }
        None if source_of(old, before).is_some() && source_of(new, before).is_none() => {
            Premise::only_if("the app still uses the directory")
        }
        Some(_) | None => Premise::certain(),
    }
}

/// Returns whether a directory is on a `hostPath` volume although the pod is free to move to another node.
fn stays_on_node(view: View<'_>, path: &str) -> bool {
    let source = view.member.mount_of(path).and_then(|mount| source_of(view, mount));
    let chooses_nodes = view.app.pod().affinity.as_ref().is_some_and(|it| it.node_affinity.is_some());
    source.is_some_and(|source| source.host_path.is_some()) && !chooses_nodes && view.app.traits.may_change_node
}

fn describe_storage(view: View<'_>, path: &str) -> String {
    let Some(mount) = view.member.mount_of(path) else { return "no volume is mounted there".to_owned() };
    let hiding = hiding_volumes(view).find(|it| Path::new(path).starts_with(it) && it.len() > mount.mount_path.len());
    match (hiding, source_of(view, mount).is_none_or(is_lasting)) {
        (Some(volume), _) => {
            format!("the image declares a volume at {volume}, which hides the mount at {}", mount.mount_path)
        }
        (None, true) => format!("that is now another directory or another volume ({})", mount.name),
        (None, false) => format!("the volume {} is deleted with the pod", mount.name),
    }
}
