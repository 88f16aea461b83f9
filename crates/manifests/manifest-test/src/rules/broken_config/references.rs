//! Finds a new reference in a file to a variable that its pods lack, and variables that a container defines twice.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use squall_manifest_files::config::Damage;
use squall_workload::release::Member;

use crate::upgrade::{Item, Transition};

/// Returns the broken references in the object `new`. A reference is left out if it was already broken in the old
/// version.
pub fn damages(transition: &Transition<'_>, new: &Item<'_>) -> Vec<Damage> {
    let old = transition.counterpart(new);

    let known = old.map(repeated_variables).unwrap_or_default();
    let added = repeated_variables(new).into_values().filter(|damage| !known.contains_key(&damage.subject));
    added.chain(undefined_variable(transition, new)).collect()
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
    let mut imports = readers.iter().flat_map(|it| it.needs()).filter(|need| need.pointer.contains("/envFrom"));
    if imports.any(|need| transition.new.get(&need.object).is_none()) {
        return None;
    }
    let members = LazyCell::new(|| Vec::from_iter(readers.iter().flat_map(|it| transition.new.members(it))));
    let is_defined = |name: &str| ["HOME", "HOSTNAME"].contains(&name) || members.iter().any(|it| may_set(it, name));
    // Skip scripts, because they also use the variables of their image. Skip JSON, because dashboards define their own
    // variables.
    let mut files = new
        .data()
        .texts()
        .filter(|(key, text)| !key.ends_with("sh") && !text.starts_with("#!") && !text.starts_with('{'));
    files.find_map(|(key, text)| {
        let old = before.get(key)?.text()?;
        let known = BTreeSet::from_iter(references(&old));
        let name = references(&text).find(|name| !known.contains(name) && !is_defined(name))?;
        let problem = format!("refers to the variable {name}, which its pods do not get");
        Some(Damage { pointer: new.data_pointer(key), subject: format!("`{key}`"), problem })
    })
}

/// Whether a setting or a script of a container may define the variable `name`.
fn may_set(member: &Member<'_>, name: &str) -> bool {
    let Member { script, settings, .. } = member;
    script.is_partial || script.assigned.contains(name) || settings.all.iter().any(|it| it.name == name)
}

fn references(text: &str) -> impl Iterator<Item = &str> {
    let names = text.split("${").skip(1).filter_map(|rest| Some(rest.split_once('}')?.0.trim_start_matches("env:")));
    names.filter(|name| is_variable(name))
}

fn is_variable(name: &str) -> bool {
    name.len() > 1 && name.chars().all(|c| c.is_ascii_uppercase() || c.is_ascii_digit() || c == '_')
}
