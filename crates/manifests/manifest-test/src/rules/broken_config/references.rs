//! Finds new references to a variable or a file that the container does not have. Also finds variables that a container
//! defines twice.

use std::collections::{BTreeMap, BTreeSet};

use squall_manifest_files::config::Damage;

use crate::upgrade::{Item, Release, Transition};

/// Returns the broken references in the object `new`. A reference is left out if it was already broken in the old
/// version.
pub fn damages(transition: &Transition<'_>, new: &Item<'_>) -> Vec<Damage> {
    let old = transition.counterpart(new);
    let flaws = |release: &Release<'_>, item: &Item<'_>| {
        let mut all = repeated_variables(item);
        let others = unexpanded(release, item).into_iter().chain(missing_files(release, item));
        all.extend(others.map(|damage| (damage.subject.clone(), damage)));
        all
    };
    let known = old.map(|old| flaws(&transition.old, old)).unwrap_or_default();
    let added = flaws(&transition.new, new).into_values().filter(|damage| !known.contains_key(&damage.subject));
    added.chain(undefined_variable(transition, new)).collect()
}

/// Finds each `$(NAME)` that the kubelet cannot expand. The kubelet needs an earlier variable with that name.
fn unexpanded(release: &Release<'_>, item: &Item<'_>) -> Vec<Damage> {
    let mut all = Vec::new();
    let needs = item.needs();
    for (pointer, container) in item.pods().into_iter().flat_map(|pods| pods.containers()) {
        let sources = needs.iter().filter(|need| need.pointer.starts_with(&format!("{pointer}/envFrom")));
        let sources: Option<Vec<_>> = sources.map(|need| release.get(&need.object)).collect();
        let Some(sources) = sources.filter(|_| container.env_from.iter().all(|it| it.prefix.is_empty())) else {
            continue;
        };
        let mut defined = BTreeSet::from_iter(sources.iter().flat_map(|source| source.data().keys()));
        let arguments = container.command.iter().chain(&container.args).map(|text| ("", text));
        for (variable, text) in container.env.iter().map(|it| (it.name.as_str(), &it.value)).chain(arguments) {
            let text = text.replace("$$", "");
            let names = text.split("$(").skip(1).filter_map(|rest| Some(rest.split_once(')')?.0));
            // Skip names with `_SERVICE_`, because the kubelet adds such variables for each Service.
            let unknown = names.filter(|it| is_variable(it) && !defined.contains(it) && !it.contains("_SERVICE_"));
            all.extend(unknown.map(|name| Damage {
                pointer: pointer.clone(),
                subject: format!("`$({name})` in container {}", container.name),
                problem: "is not expanded, because no variable of that name is defined before it".to_owned(),
            }));
            defined.insert(variable);
        }
    }
    all
}

/// Finds each `subPath` that names no entry of its ConfigMap or Secret.
fn missing_files(release: &Release<'_>, item: &Item<'_>) -> Vec<Damage> {
    let is_single_source = |pointer: &str| {
        ["configMap", "secret"]
            .iter()
            .any(|it| item.has(&format!("{pointer}/{it}")) && !item.has(&format!("{pointer}/{it}/items")))
    };
    let mounts = item.needs().into_iter().filter(|need| !need.is_optional && is_single_source(&need.pointer));
    let missing = mounts.filter_map(|need| {
        let (key, data) = (need.key?, release.get(&need.object)?.data());
        (!data.is_empty() && !data.contains_key(&key)).then(|| Damage {
            pointer: need.pointer,
            subject: format!("the `subPath` {key}"),
            problem: format!("is no key of {}, so the container gets an empty directory there", need.object),
        })
    });
    missing.collect()
}

/// Returns the variables that a container defines twice, keyed by `Damage::subject`.
fn repeated_variables(item: &Item<'_>) -> BTreeMap<String, Damage> {
    let mut all = BTreeMap::new();
    for (pointer, container) in item.pods().into_iter().flat_map(|pods| pods.containers()) {
        let mut seen = BTreeSet::new();
        for (index, variable) in container.env.iter().enumerate().filter(|(_, it)| !seen.insert(&it.name)) {
            let subject = format!("the variable {} of container {}", variable.name, container.name);
            let problem = "is defined twice, so one value is lost and a patch may fail".to_owned();
            all.insert(subject.clone(), Damage { pointer: format!("{pointer}/env/{index}"), subject, problem });
        }
    }
    all
}

/// Finds a new `${NAME}` in a file of a ConfigMap or Secret, if none of the pods that use the file sets `NAME`.
fn undefined_variable(transition: &Transition<'_>, new: &Item<'_>) -> Option<Damage> {
    let before = transition.counterpart(new).filter(|old| !old.data().is_empty())?.data();
    let reads_it = |item: &&Item<'_>| item.needs().iter().any(|need| need.object == new.key);
    let readers = Some(Vec::from_iter(transition.new.items().filter(reads_it))).filter(|all| !all.is_empty())?;
    let mut defined = BTreeSet::from(["HOME", "HOSTNAME"]);
    let scripts: String = readers.iter().map(|reader| transition.new.scripts(reader)).collect();
    defined.extend(scripts.split_whitespace().filter_map(|word| Some(word.split_once('=')?.0)));
    for reader in readers {
        defined.extend(reader.containers().flat_map(|it| &it.env).map(|it| it.name.as_str()));
        for need in reader.needs().iter().filter(|need| need.pointer.contains("/envFrom")) {
            defined.extend(transition.new.get(&need.object)?.data().keys());
        }
    }
    // Skip scripts, because they also use the variables of their image. Skip JSON, because dashboards define their own
    // variables.
    let mut files = new
        .data()
        .texts()
        .filter(|(key, text)| !key.ends_with("sh") && !text.starts_with("#!") && !text.starts_with('{'));
    files.find_map(|(key, text)| {
        let old = before.get(key)?.text()?;
        let known = BTreeSet::from_iter(references(&old));
        let name = references(&text).find(|name| !defined.contains(name) && !known.contains(name))?;
        let problem = format!("refers to the variable {name}, which its pods do not get");
        Some(Damage { pointer: new.data_pointer(key), subject: format!("`{key}`"), problem })
    })
}

fn references(text: &str) -> impl Iterator<Item = &str> {
    let names = text.split("${").skip(1).filter_map(|rest| Some(rest.split_once('}')?.0.trim_start_matches("env:")));
    names.filter(|name| is_variable(name))
}

fn is_variable(name: &str) -> bool {
    name.len() > 1 && name.chars().all(|c| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '_')
}
