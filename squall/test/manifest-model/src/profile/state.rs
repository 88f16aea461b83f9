//! Decides whether a workload keeps data: as a data store, or inside its pod.

use squall_lab::scenario::WorkloadKind;
use squall_workload::fact::{Fact, Setting};
use squall_workload::knowledge::{NAMES, PORTS, State};
use squall_workload::known_images;
use squall_workload::known_images::repository_name;

use super::app::App;

/// Returns whether a workload is a third-party data store.
pub fn is_data_store(workload: &App) -> Fact<bool> {
    let fact = data_store(workload).unwrap_or_else(|| match workload.facts.data_store {
        Some(stated) => Fact::stated(stated, "dataStore"),
        None if workload.kind == WorkloadKind::StatefulSet && workload.is_needed => {
            Fact::guessed(true, "it is a StatefulSet that another workload connects to")
        }
        None => Fact::guessed(false, "neither its image nor its name or port suggests one"),
    });
    let setting = Setting::new(workload.app_key(), "dataStore", fact.value);
    fact.settled_by(setting)
}

/// Returns why a workload is taken for a data store; `None` if nothing suggests it.
pub fn data_store(workload: &App) -> Option<Fact<bool>> {
    if let Some(is_store) = workload.facts.data_store {
        return is_store.then(|| Fact::stated(true, "dataStore"));
    }
    let container = workload.container();
    let image = repository_name(&container.image);
    let known = known_images::fact(&container.image, "is a data store", |known| known.state == Some(State::Store));
    if known.is_some() {
        return known;
    }
    if NAMES.data_tools.suffix_of(image).is_some() {
        return None;
    }
    // Matches `postgres`, `postgresql`, `mongodb` and `mysql57`, but not `consulting`.
    let names_a_store = |word: &&str| {
        let mut endings = NAMES.data_stores.iter().filter_map(|store| word.strip_prefix(store));
        endings.any(|rest| rest.is_empty() || NAMES.data_store_endings.contains(rest))
    };
    let port = workload.entry.as_ref().and_then(|entry| entry.container_port);
    let probe = container.readiness_probe.as_ref().and_then(|probe| probe.handler.http_get.as_ref());
    // If the app serves HTTP, ignore a database-like name. For example, `litellm-database` is a web app.
    let serves_http = port.is_some() && probe.and_then(|http| workload.resolve_port(&http.port)) == port;
    let called_database = |subject: &str, name: &str| {
        let word = name.rsplit(['-', '_']).next().filter(|word| !serves_http && NAMES.databases.contains(word))?;
        Some(format!("{subject} ends with {word}"))
    };
    let reason = (known_images::words(image).find(names_a_store).map(|word| format!("its image name contains {word}")))
        .or_else(|| called_database("its image name", image))
        .or_else(|| called_database("its name", &workload.object.name))
        .or_else(|| {
            let port = port.filter(|port| PORTS.data_stores.contains(*port))?;
            Some(format!("{port} is the usual port of a data store"))
        })?;
    Some(Fact::guessed(true, reason))
}

/// Returns why a workload seems to keep state inside its pod; `None` if nothing suggests it.
pub fn local_state(workload: &App) -> Option<Fact<bool>> {
    let container = workload.container();
    let image = repository_name(&container.image);
    let known = known_images::fact(&container.image, "keeps state inside the pod by default", |known| {
        known.state == Some(State::Local)
    });
    if known.is_some() {
        return known;
    }
    let is_local = |name: &str| {
        let mut volumes = workload.pod().volumes.iter().filter(|volume| volume.name == name);
        volumes.any(|volume| volume.volume_source.empty_dir.is_some() || volume.volume_source.host_path.is_some())
    };
    let data_directory = container.volume_mounts.iter().find(|mount| {
        let path = mount.mount_path.trim_end_matches('/');
        let is_below_data_path = NAMES.data_path_prefixes.iter().any(|prefix| path.starts_with(prefix));
        let holds_data = NAMES.data_path_suffixes.suffix_of(path).is_some()
            || (is_below_data_path && !NAMES.cache_paths.occurs_in(path));
        holds_data && !mount.read_only && is_local(&mount.name)
    });
    let reason = (data_directory.map(|mount| format!("it mounts a local directory at {}", mount.mount_path)))
        .or_else(|| workload.settings.uses_sqlite.then(|| "its settings mention SQLite".to_owned()))
        .or_else(|| NAMES.local_state.contains(image).then(|| format!("its image is named {image}")))?;
    Some(Fact::guessed(true, reason))
}

/// Returns why a second pod is harmless. Returns `None` unless every container runs a well-known stateless server.
pub fn stateless(workload: &App) -> Option<Fact<bool>> {
    let fact = |image| known_images::fact(image, "keeps no state", |known| known.state == Some(State::None));
    let all = [workload.container()].into_iter().chain(workload.running_containers()).map(|it| fact(&it.image));
    all.collect::<Option<Vec<_>>>()?.into_iter().min_by_key(|fact| fact.evidence)
}
