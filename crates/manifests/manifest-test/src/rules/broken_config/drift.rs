//! Finds the settings that differ between two versions of a chart, even with the same user values.
//!
//! Most such changes are intentional, so only two cases are reported:
//!
//! - The image stays the same, so a new version of the program cannot explain the change.
//! - The setting ties the app to its data or its peers.

use std::collections::{BTreeMap, BTreeSet};

use squall_api::core::v1::EnvVar;
use squall_collections::Order;
use squall_manifest_files::config;
use squall_manifest_model::knowledge::COMMANDS;
use squall_workload::settings::{variable_source, words};

use super::declaration::RULE;
use crate::finding::Finding;
use crate::rules::upgrade_case::UpgradeCase;
use crate::upgrade::Transition;
use crate::upgrade::release::{Item, Release};

/// The maximum number of changes that the finding lists.
const MAX_LISTED: usize = 10;
/// The length of the longest value that a finding quotes.
const MAX_QUOTED_LEN: usize = 100;
/// A removed setting counts as renamed if its value reappears in an added setting. The value must be at least this
/// long, because shorter values may be equal by chance.
const MIN_DISTINCT_LEN: usize = 6;

/// One configuration value of a program.
#[derive(Clone)]
struct Setting {
    /// The variable, the flag or the path in a file.
    name: String,
    /// `None` if the value is generated, or comes from outside the manifests.
    value: Option<String>,
    pointer: String,
    is_secret: bool,
    /// Whether the setting is part of a file or a command line.
    is_parsed: bool,
}

/// A setting that differs between two versions of an object.
struct Change<'t> {
    item: &'t Item<'t>,
    subject: String,
    /// The new setting, or the old one if it is removed.
    setting: Setting,
    kind: Kind,
    has_same_program: bool,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Replaced { old: String },
    Removed,
    Added,
}

/// Reports all suspicious changes in one finding. Skips the lines that the `reported` findings already point to.
pub fn find(case: &UpgradeCase<'_>, reported: &[Finding]) -> Option<Finding> {
    let all = case.transition.new.model.target.keeps_values.then(|| changes(case.transition))?;
    let added = || all.iter().filter(|it| it.kind == Kind::Added).map(|it| &it.setting);
    let names: BTreeSet<_> = added().map(|it| it.words().concat()).collect();
    let values: BTreeSet<_> =
        added().filter_map(|it| it.value.as_ref()).filter(|it| it.len() >= MIN_DISTINCT_LEN).collect();
    let removed = all.iter().filter(|it| it.kind == Kind::Removed);
    let removed: BTreeSet<_> = removed.map(|it| it.setting.words().concat()).collect();
    let is_suspicious = |change: &&Change<'_>| {
        let Change { setting, kind, has_same_program, .. } = change;
        let has_moved = || {
            names.contains(&setting.words().concat()) || setting.value.as_ref().is_some_and(|it| values.contains(it))
        };
        match kind {
            Kind::Added if removed.contains(&setting.words().concat()) => false,
            // A program ignores a variable that it does not know, but may reject a flag or a line of a file.
            Kind::Added => *has_same_program && (setting.is_parsed || setting.is_binding()),
            Kind::Removed if has_moved() => false,
            Kind::Removed | Kind::Replaced { .. } => *has_same_program || setting.is_binding(),
        }
    };
    let mut seen = BTreeSet::new();
    let mut found = Vec::from_iter(all.iter().filter(is_suspicious));
    found.retain(|it| seen.insert((&it.setting.name, &it.kind)));
    found.retain(|it| reported.iter().all(|other| other.location != it.item.location(&it.setting.pointer)));
    found.order_by_key(|it| (it.kind == Kind::Added, !it.setting.is_binding(), it.kind == Kind::Removed));
    let first = found.first()?;
    let reason = match first.kind {
        Kind::Added => "for an image that stays the same, and that may not support it",
        Kind::Removed | Kind::Replaced { .. } if first.has_same_program => {
            "although your values and the image stay the same"
        }
        Kind::Removed | Kind::Replaced { .. } => "although your values stay the same",
    };
    let message = format!("the chart {} {} {reason}", first.verb(), first.subject);
    let mut finding = case.finding(RULE, first.item, &first.setting.pointer, None, message).caused_by(&first.subject);
    finding.details.extend(found.iter().take(MAX_LISTED).map(|it| it.describe()));
    finding.details.extend((found.len() > MAX_LISTED).then(|| format!("and {} more", found.len() - MAX_LISTED)));
    let text = "Check each change against the chart's release notes. To keep a setting, state it in your values.";
    Some(finding.advice_if(true).with_decision(text, Vec::new()))
}

fn changes<'t>(transition: &'t Transition<'t>) -> Vec<Change<'t>> {
    let mut all = Vec::new();
    for item in transition.applied() {
        let old = transition.counterpart(item);
        let mut before = old.map(|old| settings(&transition.old, old)).unwrap_or_default();
        let mut own = Vec::new();
        for (subject, setting) in settings(&transition.new, item) {
            let kind = match (before.remove(&subject).map(|old| old.value), &setting.value) {
                (None, _) => Kind::Added,
                (Some(Some(old)), Some(new)) if is_replaced(&old, new) => Kind::Replaced { old },
                (Some(_), _) => continue,
            };
            own.push((subject, setting, kind));
        }
        before.retain(|_, old| old.value.as_deref() != Some("") && !is_generated(item, &old.pointer));
        own.extend(before.into_iter().map(|(subject, setting)| (subject, setting, Kind::Removed)));
        own.retain(|(_, setting, _)| !setting.has_word(|word| COMMANDS.harmless_words.contains(word)));
        let has_same_program =
            !own.is_empty() && old.is_some_and(|old| programs(&transition.old, old) == programs(&transition.new, item));
        all.extend(own.into_iter().map(|(subject, setting, kind)| Change {
            item,
            subject,
            setting,
            kind,
            has_same_program,
        }));
    }
    all
}

/// Whether a value changes, apart from version numbers and added lines.
fn is_replaced(old: &str, new: &str) -> bool {
    let is_version = |word: &&str| {
        let parts = word.trim_start_matches('v').split('.');
        parts.clone().count() == 3 && parts.into_iter().all(|part| part.parse::<u32>().is_ok())
    };
    let [old, new] = [old, new].map(|text| {
        let words = |line: &str| {
            Vec::from_iter(line.trim().split([':', '/', '-', ' ', '=']).filter(|it| !is_version(it))).join(" ")
        };
        BTreeSet::from_iter(text.split(['\n', ',']).map(words).filter(|line| !line.is_empty()))
    });
    !old.is_subset(&new)
}

/// Returns the images that may interpret the settings of an object.
fn programs<'r>(release: &'r Release<'r>, item: &Item<'_>) -> BTreeSet<&'r str> {
    let reads_it = |it: &&Item<'_>| it.key == item.key || it.needs().iter().any(|need| need.object == item.key);
    Some(images(release.items().filter(reads_it)))
        .filter(|all| !all.is_empty())
        .unwrap_or_else(|| images(release.items()))
}

fn images<'r>(items: impl Iterator<Item = &'r Item<'r>>) -> BTreeSet<&'r str> {
    items.flat_map(Item::containers).map(|container| container.image.as_str()).collect()
}

/// Returns the settings of `item`, keyed by the phrase that names each setting in messages.
fn settings(release: &Release<'_>, item: &Item<'_>) -> BTreeMap<String, Setting> {
    let mut all = BTreeMap::new();
    let is_custom = item.object.is_none() && item.pods().is_none() && !item.group().ends_with("k8s.io");
    for (path, text) in config::texts(item) {
        let is_setting = !item.data().is_empty()
            || ["/args", "/command"].iter().any(|field| text.pointer.ends_with(field))
            || (is_custom && path.starts_with("spec.") && !path.contains(".rules["));
        if !is_setting || item.regenerated_texts.contains(&path) || is_generated(item, &text.pointer) {
            continue;
        }
        let place = path.trim_start_matches("spec.template.spec.");
        for (name, value) in config::settings(&text.value) {
            let is_parsed = !name.is_empty();
            let (subject, name) = match name.is_empty() {
                true if item.pods().is_some() => continue,
                true => (format!("`{place}`"), path.clone()),
                false => (format!("`{name}` in `{place}`"), name),
            };
            let is_secret = item.key.is("Secret");
            all.insert(
                subject,
                Setting { name, value: Some(value), pointer: text.pointer.clone(), is_secret, is_parsed },
            );
        }
    }
    for (pointer, container) in item.pods().into_iter().flat_map(|pods| pods.containers()) {
        for (index, variable) in container.env.iter().enumerate() {
            let (name, pointer) = (variable.name.clone(), format!("{pointer}/env/{index}"));
            let subject = format!("the variable {name} of container {}", container.name);
            let is_secret = variable.value_from.is_some();
            all.insert(
                subject,
                Setting { name, value: value_of(release, item, variable), pointer, is_secret, is_parsed: false },
            );
        }
    }
    all
}

fn is_generated(item: &Item<'_>, pointer: &str) -> bool {
    item.regenerated.iter().any(|key| pointer.rsplit('/').next() == Some(key))
        || (item.regenerated_texts.iter()).any(|path| path.rsplit('.').next() == pointer.rsplit('/').next())
}

fn value_of(release: &Release<'_>, item: &Item<'_>, variable: &EnvVar) -> Option<String> {
    let Some(source) = &variable.value_from else {
        let is_random = item.regenerated_texts.iter().any(|path| path.contains(&format!("[{}]", variable.name)));
        return (!is_random).then(|| variable.value.clone());
    };
    let (id, key) = variable_source(source, &item.key.namespace)?;
    let object = release.get(&id).filter(|it| !it.regenerated.contains(key))?;
    Some(object.data().get(key)?.text()?.into_owned())
}

impl Setting {
    /// Splits the name into lower-case words. For example, `dataDir` and `DATA_DIR` give the same words.
    fn words(&self) -> Vec<String> {
        words(&self.name.replace(char::is_numeric, " "))
    }

    fn has_word(&self, matches: impl Fn(&str) -> bool) -> bool {
        self.words().iter().any(|word| matches(word))
    }

    /// Whether the setting ties the app to something that outlives the upgrade, such as a host or a path. Only the last
    /// two words of the name are checked, because they say what the value is.
    fn is_binding(&self) -> bool {
        self.words().iter().rev().take(2).any(|word| COMMANDS.binding_words.contains(word))
    }
}

impl Change<'_> {
    const fn verb(&self) -> &'static str {
        match self.kind {
            Kind::Replaced { .. } => "changes",
            Kind::Removed => "removes",
            Kind::Added => "adds",
        }
    }

    fn describe(&self) -> String {
        let is_plain = |text: &str| {
            text.len() <= MAX_QUOTED_LEN
                && !text.contains(['@', '\n'])
                && !COMMANDS.credential_words.occurs_in(&text.to_lowercase())
        };
        let Setting { name, value, is_secret, .. } = &self.setting;
        let values = match (&self.kind, value.as_deref().filter(|it| !is_secret && is_plain(name) && is_plain(it))) {
            (Kind::Replaced { old }, Some(new)) if is_plain(old) => format!(" from `{old}` to `{new}`"),
            (Kind::Removed | Kind::Added, Some(value)) => format!(" (`{value}`)"),
            (Kind::Replaced { .. } | Kind::Removed | Kind::Added, _) => String::new(),
        };
        format!("in {}, it {} {}{values}", self.item.key, self.verb(), self.subject)
    }
}
