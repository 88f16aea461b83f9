//! Finds data that is probably not stored persistently, or that the next pod probably cannot use.

use std::path::Path;

use squall_manifest_model::knowledge::{NAMES, PORTS};
use squall_manifest_model::repository_name;

use super::{Concern, name_words};
use crate::failure::{Failure, Outcome};
use crate::profile::apps::{App, View};
use crate::profile::data::{self, is_path, lasting_mounts};
use crate::profile::knowledge::{self, KNOWLEDGE, major_version};
use crate::profile::settings::{Origin, Setting};

pub fn find(new: View<'_>, old: Option<View<'_>>) -> Vec<Option<Failure>> {
    if new.member.must_exit || new.app.id.is("DaemonSet") {
        return vec![attached_elsewhere(new), state_in_empty_dir(new, old)];
    }
    let upgrade = old.filter(|old| lasting_mounts(*old).next().is_some() && lasting_mounts(new).next().is_some());
    vec![
        unstored_data(new, old).or_else(|| state_in_empty_dir(new, old)),
        changing_identity(new),
        occupied_directory(new).filter(|_| upgrade.is_none()),
        attached_elsewhere(new),
        upgrade.and_then(|old| other_major_version(new, old)),
        upgrade.and_then(|old| changed_initial_setting(new, old)),
    ]
}

/// Returns whether a container's image name or port suggests a durable data store, as opposed to a cache.
fn seems_durable(view: View<'_>) -> bool {
    let (container, image) = (view.container(), repository_name(&view.container().image));
    let stores = &KNOWLEDGE.durable_stores;
    let has_port = |port: &i32| container.ports.iter().any(|it| it.container_port == *port);
    let is_named = stores.contains_key(image) && (container.command.is_empty() || !container.ports.is_empty());
    let has_store_port = stores.iter().any(|(name, port)| {
        has_port(port) && (name_words(image).any(|word| word == name) || PORTS.data_stores.contains(*port))
    });
    view.app.facts.data_store != Some(false)
        && !NAMES.data_tools.occurs_in(image)
        && !image.contains("pool")
        && (is_named || (has_store_port && view.member.is_main))
}

/// Returns the data directory or the embedded database file that a setting names.
fn data_path(setting: &Setting) -> Option<&str> {
    let value =
        Some(setting.value.split('?').next()?).filter(|it| !setting.is_secret() && !it.contains(['$', ' ', '{']))?;
    let file = ["sqlite:///", "jdbc:sqlite:", "file:"].iter().find_map(|it| value.strip_prefix(it)).unwrap_or(value);
    let is_database = file.starts_with('/') && KNOWLEDGE.database_files.suffix_of(file).is_some();
    (is_database || (is_path(setting) && KNOWLEDGE.data_settings.suffix_of(&setting.words.concat()).is_some()))
        .then_some(file)
}

/// Finds data without a persistent volume. Skips the data directories that the simulation already tests.
fn unstored_data(new: View<'_>, old: Option<View<'_>>) -> Option<Failure> {
    let simulated = Some(data::find(new, old)).filter(|_| new.app.facts.data_directories.is_empty())?;
    let is_volatile = |path: &str| {
        let is_related = |other: &str| Path::new(path).starts_with(other) || Path::new(other).starts_with(path);
        !lasting_mounts(new).any(|it| is_related(&it.mount_path))
            && !simulated.iter().any(|it| is_related(&it.path))
            && !name_words(path).any(|word| KNOWLEDGE.scratch_words.contains(word))
            && new.member.mount_of(path).is_none_or(|it| !it.read_only && it.sub_path_expr.is_empty())
    };
    let mut settings = new.settings().all.iter().filter(|_| new.member.is_main);
    let named = settings.find_map(|it| Some((it, data_path(it).filter(|path| is_volatile(path))?)));
    let has_no_disk = simulated.is_empty()
        && data::claim_templates(new.app).next().is_none()
        && !new.app.pod().volumes.iter().any(|it| data::is_lasting(&it.volume_source));
    let name = &new.container().name;
    let reason = match named {
        Some((setting, path)) => {
            format!("container {name} keeps data in {path} ({}), where it has no persistent volume", setting.title())
        }
        None if has_no_disk && seems_durable(new) => {
            format!("container {name} seems to be a data store, but has no persistent volume")
        }
        None => return None,
    };
    Concern {
        outcome: Outcome::DataSurvives,
        key: "volume",
        field: "/volumeMounts",
        message: format!("{reason}, so each new pod starts empty"),
        condition: "the data must last",
        hint: "Mount a claim at the data directory. Copy the data out of the running pod first.",
    }
    .about(new)
}

/// Finds an `emptyDir` whose name or path suggests state, in a container without a known data directory. Skips a volume
/// if several containers mount it, because such a volume only passes files between them.
fn state_in_empty_dir(new: View<'_>, old: Option<View<'_>>) -> Option<Failure> {
    let is_open = new.member.is_main
        && !new.member.must_exit
        && new.app.facts.data_store != Some(false)
        && data::find(new, old).is_empty();
    let mounts = || new.app.members.iter().flat_map(|member| &member.container.volume_mounts);
    let is_own_empty_dir = |name: &str| {
        let volume = new.app.pod().volumes.iter().find(|volume| volume.name == name);
        volume.and_then(|it| it.volume_source.empty_dir.as_ref()).is_some_and(|it| it.medium.is_empty())
            && mounts().filter(|mount| mount.name == name).count() == 1
    };
    let mount = new.container().volume_mounts.iter().filter(|mount| is_open && !mount.read_only).find(|mount| {
        let words = || name_words(&mount.name).chain(name_words(&mount.mount_path));
        words().any(|word| KNOWLEDGE.state_words.contains(word))
            && !words().any(|word| KNOWLEDGE.scratch_words.contains(word))
            && is_own_empty_dir(&mount.name)
    })?;
    Concern {
        outcome: Outcome::DataSurvives,
        key: "volume",
        field: "/volumeMounts",
        message: format!(
            "{} keeps {} in the emptyDir {}, so each new pod starts without it",
            new.app.id.name, mount.mount_path, mount.name
        ),
        condition: "the next pod needs those files",
        hint: "Mount a claim there, or a `hostPath` in a DaemonSet. Copy the data out of the running pod first.",
    }
    .about(new)
}

/// Finds a clustered data store that identifies each member by its pod's address or name. The store saves this identity
/// with the data. A replacement pod gets a new address, and also a new name unless it belongs to a StatefulSet.
fn changing_identity(view: View<'_>) -> Option<Failure> {
    lasting_mounts(view).next().filter(|_| !view.app.pod().host_network)?;
    let (variables, keeps_name) = (&view.container().env, view.app.id.is("StatefulSet"));
    let mut identities = variables.iter().filter(|it| KNOWLEDGE.identity_endings.suffix_of(&it.name).is_some());
    let changing = variables.iter().filter_map(|it| match &*it.value_from.as_ref()?.field_ref.as_ref()?.field_path {
        "status.podIP" => Some((&it.name, "IP address")),
        "metadata.name" if !keeps_name => Some((&it.name, "name")),
        _ => None,
    });
    let is_named_after_host = knowledge::image(&view.container().image).is_some_and(|it| it.is_named_after_host);
    let origin = match identities.next() {
        Some(own) => {
            changing.clone().find(|(name, _)| **name == own.name || own.value.contains(&format!("$({name})")))?.1
        }
        None if is_named_after_host && !keeps_name && view.app.pod().hostname.is_empty() => "name",
        None => return None,
    };
    Concern {
        outcome: Outcome::DataSurvives,
        key: "identity",
        field: "/env",
        message: format!("{} takes its identity from the {origin} of its pod, so each new pod is another member than the one that wrote its data", view.app.id.name),
        condition: "the app ties its data or its membership to that identity",
        hint: "Use a StatefulSet, and name each member after its pod in the headless Service.",
    }
    .about(view)
}

fn occupied_directory(view: View<'_>) -> Option<Failure> {
    knowledge::image(&view.container().image)
        .filter(|it| it.needs_own_directory && view.app.pod().init_containers.is_empty())?;
    let (path, disks) = (data::find(view, None).pop()?.path, &view.app.workload?.placement.disks);
    lasting_mounts(view).find(|it| Path::new(&it.mount_path) == Path::new(&path) && it.sub_path.is_empty())?;
    disks.iter().find(|disk| disk.kind.attaches())?;
    Concern {
        outcome: Outcome::PodsStart,
        key: "lost+found",
        field: "/volumeMounts",
        message: format!("{} refuses its data directory {path}, which is the root of a disk and so contains lost+found", view.app.id.name),
        condition: "the volume is new, and is formatted as ext4",
        hint: "Before the first installation, use a `subPath` or a data directory below the mount. Later, that would hide the data.",
    }
    .about(view)
}

/// Finds a pod whose `ReadWriteOnce` claim is held by another workload. The checks that test each workload alone find
/// this conflict only during a rolling update.
fn attached_elsewhere(view: View<'_>) -> Option<Failure> {
    let pod = view.app.pod();
    let is_free = pod.affinity.is_none() && pod.node_selector.is_empty() && pod.node_name.is_empty();
    let surges = |app: &App<'_>| app.workload.and_then(|it| it.limits()).is_some_and(|it| it.max_surge > 0);
    let mut others = view.release.apps.iter().filter(|it| {
        let is_unreported = view.member.must_exit || (it.id < view.app.id && !surges(it) && !surges(view.app));
        view.member.is_main && is_free && is_unreported && it.replicas > 0 && it.id.namespace == view.app.id.namespace
    });
    let (holder, claim) = others.find_map(|other| {
        let claim = &other.workload?.contended_disk()?.claim;
        let mut own = pod.volumes.iter().filter_map(|it| it.volume_source.persistent_volume_claim.as_ref());
        own.any(|it| it.claim_name == *claim).then_some((&other.id, claim))
    })?;
    Concern {
        outcome: if view.member.must_exit { Outcome::WorkFinishes } else { Outcome::PodsStart },
        key: claim,
        field: "/volumeMounts",
        message: format!(
            "{} waits for the ReadWriteOnce claim {claim}, which {holder} holds (Multi-Attach)",
            view.app.id
        ),
        condition: "both pods run at once, on different nodes",
        hint: "Keep both on one node with a required pod affinity, or use a `ReadWriteMany` claim.",
    }
    .about(view)
}

/// Finds a data store whose major version changes. Most stores can read the files of the previous major version, but
/// cannot skip a version or be downgraded.
fn other_major_version(new: View<'_>, old: View<'_>) -> Option<Failure> {
    let [before, after] = [old, new].map(|view| &view.container().image);
    let is_simulated = knowledge::image(after).is_some_and(|it| it.has_versioned_data);
    let is_same_store = seems_durable(new) && !is_simulated && repository_name(before) == repository_name(after);
    let (from, to) =
        major_version(before).zip(major_version(after)).filter(|(from, to)| is_same_store && from != to)?;
    Concern {
        outcome: Outcome::PodsStart,
        key: "version",
        field: "/image",
        message: format!("version {to} of {} starts on the data that version {from} wrote", repository_name(after)),
        condition: "the store needs a conversion or a version in between",
        hint: "Follow the upgrade path of the store, and back up the data first. A rollback may be unable to read it.",
    }
    .about(new)
}

/// Finds a change to the database name, user or identity of a data store. The store applies these settings only when
/// its data directory is empty, so existing data keeps the old values.
fn changed_initial_setting(new: View<'_>, old: View<'_>) -> Option<Failure> {
    let is_initial = |it: &&Setting| {
        let mut endings = KNOWLEDGE.initial_endings.iter().chain(KNOWLEDGE.identity_endings.iter());
        it.origin == Origin::Variable && it.is_known() && endings.any(|ending| it.name.ends_with(ending))
    };
    let differs =
        |it: &&Setting| old.settings().counterpart(it).is_some_and(|old| old.is_known() && old.value != it.value);
    let setting = new.settings().all.iter().filter(is_initial).find(differs).filter(|_| seems_durable(new))?;
    let concern = Concern {
        outcome: Outcome::DataSurvives,
        key: &setting.name,
        field: "/env",
        message: format!(
            "{} of {} changes, but its data was created with the old value",
            setting.name, new.app.id.name
        ),
        condition: "the store uses the value only at its first start",
        hint: "Keep the value, or change it inside the running store first.",
    };
    Some(Failure { is_about_secret: setting.is_secret(), ..concern.about(new)? })
}
